//! The rules that one step of one server can break.
//!
//! The simulator knows a server's clock and disk. So it can name the step that makes a mistake,
//! where `safety` would have to wait for the harm.

use std::collections::BTreeSet;
use std::rc::Rc;

use super::lines::Saved;
use super::record::Event;
use crate::harness::Rule;
use crate::raft::history::{History, end_of};
use crate::raft::message::{AppendEntries, Body, Post};
use crate::raft::safety::{LOG_MATCHING, SAVE_FIRST, STATE_MACHINE_SAFETY, Verdict};

const HIGHER_TERM: Rule = Rule(1, 1, "adopt a higher term");
const LOWER_TERM: Rule = Rule(1, 2, "refuse a lower term");
const TIMER: Rule = Rule(1, 3, "the election timer");
const VOTE: Rule = Rule(1, 5, "when a vote is granted");
const UP_TO_DATE: Rule = Rule(2, 1, "vote only for a log that is up to date");
const PREVIOUS: Rule = Rule(2, 4, "the previous entry must match");
const COMMIT_INDEX: Rule = Rule(2, 6, "the commit index");
const READ: Rule = Rule(2, 10, "READ shows the chat");
const POSITION: Rule = Rule(4, 2, "a message has one position");
const ANSWER: Rule = Rule(5, 2, "answer in the same step");

#[derive(Clone, Copy, Default, PartialEq)]
pub(super) enum Role {
    #[default]
    Follower,
    Candidate,
    Leader,
}

impl Role {
    pub(super) fn name(self) -> &'static str {
        ["follower", "candidate", "leader"][self as usize]
    }
}

/// What the simulator knows of a server.
#[derive(Clone, Default)]
pub(super) struct Server {
    pub(super) id: &'static str,
    pub(super) role: Role,
    pub(super) saved: Rc<Saved>,
    pub(super) commit: usize,
    pub(super) now: u64,
    /// When it last had to restart its election timer.
    timer_restarted: u64,
    /// When it last was allowed to.
    timer_may_have_restarted: u64,
}

impl Server {
    pub(super) fn new(id: &'static str) -> Server {
        Server { id, ..Server::default() }
    }

    /// The server as an event finds it.
    pub(super) fn at(&self, event: &Event) -> Server {
        match event {
            Event::Start | Event::Restart => {
                Server { saved: Rc::clone(&self.saved), ..Server::new(self.id) }
            }
            Event::Tick(millis) => Server { now: self.now + millis, ..self.clone() },
            Event::Message(..) => self.clone(),
        }
    }

    pub(super) fn after(
        &self,
        event: &Event,
        save: Option<Saved>,
        commit: usize,
        sent: &[(String, Body)],
    ) -> Server {
        let saved = save.map_or_else(|| Rc::clone(&self.saved), Rc::new);
        let (mut next, term) = (Server { saved, commit, ..self.clone() }, self.saved.term);
        let has_new_term = next.saved.term > term;
        match event {
            Event::Tick(_) if has_new_term => {
                (next.role, next.timer_restarted) = (Role::Candidate, self.now);
            }
            Event::Message(it, _) if matches!(&it.body, Body::AppendEntries(it) if it.term >= term) =>
            {
                (next.role, next.timer_restarted) = (Role::Follower, self.now);
            }
            _ if has_new_term => {
                (next.role, next.timer_may_have_restarted) = (Role::Follower, self.now);
            }
            _ => {}
        }
        for (_, body) in sent {
            match body {
                Body::AppendEntries(_) => next.role = Role::Leader,
                Body::Vote { granted: true, .. } => next.timer_restarted = self.now,
                _ => {}
            }
        }
        next
    }

    /// The committed messages, without repeats.
    fn chat(&self) -> Vec<Post> {
        let posts = self.saved.log.iter().take(self.commit).filter_map(|entry| entry.post.as_ref());
        let mut seen = BTreeSet::new();
        posts.filter(|post| seen.insert((&post.client, post.seq))).cloned().collect()
    }
}

pub(super) struct Transition<'a> {
    pub(super) before: &'a Server,
    pub(super) event: &'a Event,
    pub(super) after: &'a Server,
    pub(super) sent: &'a [(String, Body)],
}

impl Transition<'_> {
    /// `text` continues a sentence that begins with the server's id.
    fn require(&self, rule: Rule, holds: bool, text: &str) -> Verdict {
        rule.require(holds, || format!("{} {text}", self.after.id))
    }

    fn answer(&self, asker: &str) -> Option<&Body> {
        let is_request =
            |body: &Body| matches!(body, Body::RequestVote { .. } | Body::AppendEntries(_));
        self.sent.iter().find(|(to, body)| to == asker && !is_request(body)).map(|(_, body)| body)
    }

    pub(super) fn check_raft(&self) -> Verdict {
        let (old, new) = (&self.before.saved, &self.after.saved);
        self.require(HIGHER_TERM, new.term >= old.term, "lowers its term.")?;
        let keeps_vote =
            new.term > old.term || old.voted_for.is_none() || old.voted_for == new.voted_for;
        self.require(VOTE, keeps_vote, "forgets or changes its vote within a term.")?;
        self.require(
            COMMIT_INDEX,
            self.after.commit >= self.before.commit,
            "lowers its commit index.",
        )?;
        self.sent.iter().try_for_each(|(to, body)| self.check_saved(to, body))?;
        match self.event {
            Event::Tick(_) => self.check_timer()?,
            Event::Message(message, _) => {
                let adopts = message.body.term() <= Some(new.term);
                self.require(
                    HIGHER_TERM,
                    adopts,
                    "sees a higher term, and does not adopt and save it.",
                )?;
                match message.body {
                    Body::AppendEntries(ref request) => {
                        return self.check_append(&message.from, request);
                    }
                    Body::RequestVote { term, last_log_index, last_log_term } => {
                        self.check_vote(&message.from, term, (last_log_term, last_log_index))?;
                    }
                    _ => {}
                }
            }
            Event::Start | Event::Restart => {}
        }
        let keeps_log = Rc::ptr_eq(old, new) || new.log.starts_with(&old.log);
        self.require(LOG_MATCHING, keeps_log, "removes entries that no leader has replaced.")
    }

    /// All that a message says must be on the disk.
    fn check_saved(&self, to: &str, body: &Body) -> Verdict {
        let saved = &self.after.saved;
        let has_term = body.term().is_none_or(|term| term == saved.term);
        self.require(SAVE_FIRST, has_term, "sends another term than the one that it has saved.")?;
        let has_voted = |id| {
            self.require(
                SAVE_FIRST,
                saved.voted_for.as_deref() == Some(id),
                "has not saved its vote.",
            )
        };
        match body {
            Body::Vote { granted: true, .. } => has_voted(to),
            Body::RequestVote { last_log_index, last_log_term, .. } => {
                has_voted(self.after.id)?;
                let is_true = (*last_log_term, *last_log_index) == saved.last();
                self.require(
                    UP_TO_DATE,
                    is_true,
                    "campaigns with another last entry than that of its saved log.",
                )
            }
            Body::AppendEntries(it) => {
                let has_them = saved.term_at(it.prev_log_index) == Some(it.prev_log_term)
                    && saved.log[it.prev_log_index..].starts_with(&it.entries);
                self.require(
                    SAVE_FIRST,
                    has_them,
                    "sends entries, or a previous one, that its saved log does not have there.",
                )
            }
            _ => Ok(()),
        }
    }

    fn check_timer(&self) -> Verdict {
        let Server { id, role, now, timer_restarted, timer_may_have_restarted, .. } = *self.before;
        if self.after.saved.term > self.before.saved.term {
            self.require(TIMER, role != Role::Leader, "campaigns while it leads.")?;
            let waited = now - timer_restarted;
            TIMER.require(waited >= 1000, || {
                format!("{id} campaigns only {waited} ms after it had to restart its timer.")
            })
        } else {
            let waited = now - timer_restarted.max(timer_may_have_restarted);
            TIMER.require(waited <= 2000 || self.after.role == Role::Leader, || {
                format!("{id} has had no reason to restart its timer for {waited} ms, and does not campaign.")
            })
        }
    }

    fn check_vote(&self, candidate: &str, term: u64, last: (u64, usize)) -> Verdict {
        let Some(&Body::Vote { granted, .. }) = self.answer(candidate) else {
            return self.require(ANSWER, false, "does not answer REQUEST_VOTE.");
        };
        let old = &self.before.saved;
        if term < old.term {
            self.require(LOWER_TERM, !granted, "votes for the candidate of an old term.")
        } else if last < old.last() {
            self.require(UP_TO_DATE, !granted, "votes for a log that is behind its own.")
        } else {
            let is_free =
                term > old.term || old.voted_for.as_ref().is_none_or(|id| id == candidate);
            self.require(
                VOTE,
                granted || !is_free,
                "refuses an up-to-date candidate, and has voted for no other in this term.",
            )
        }
    }

    fn check_append(&self, leader: &str, request: &AppendEntries) -> Verdict {
        let Some(&Body::Appended { success, index, .. }) = self.answer(leader) else {
            return self.require(ANSWER, false, "does not answer APPEND_ENTRIES.");
        };
        let (old, new, previous) = (&self.before.saved, &self.after.saved, request.prev_log_index);
        if request.term < old.term {
            return self.require(
                LOWER_TERM,
                !success && new.log == old.log,
                "accepts the leader of an old term.",
            );
        }
        if old.term_at(previous) != Some(request.prev_log_term) {
            self.require(
                PREVIOUS,
                !success,
                "accepts a request without having its previous entry.",
            )?;
            return self.require(
                PREVIOUS,
                index < previous,
                "refuses with an index that is not lower than prev_log_index.",
            );
        }
        self.require(PREVIOUS, success, "refuses a request although it has the previous entry.")?;
        if old.log[previous..].starts_with(&request.entries) {
            self.require(
                LOG_MATCHING,
                new.log == old.log,
                "changes its log for a request with nothing new. Only a conflict shortens the log.",
            )?;
        } else {
            self.require(
                SAVE_FIRST,
                new.log != old.log,
                "acknowledges entries that it has not saved.",
            )?;
            let is_right = new.log.iter().eq(old.log[..previous].iter().chain(&request.entries));
            self.require(
                LOG_MATCHING,
                is_right,
                "should now have a log that ends with the request's entries.",
            )?;
        }
        let expected = self.before.commit.max(request.leader_commit.min(end_of(request).0));
        let Server { id, commit, .. } = self.after;
        COMMIT_INDEX.require(*commit == expected, || {
            format!("{id} has the commit index {commit}, not {expected}.")
        })
    }

    pub(super) fn check_chat(&self, history: &History) -> Verdict {
        let Server { saved, commit, .. } = self.after;
        let own = saved.log.iter().take(*commit).map(|entry| entry.term);
        let agrees = own.eq(history.committed.iter().take(*commit).map(|(entry, _)| entry.term));
        self.require(
            STATE_MACHINE_SAFETY,
            agrees,
            "has other entries up to its commit index than those that were committed.",
        )?;
        for (to, body) in self.sent {
            if let Body::Posted { seq, position } = body {
                let place =
                    self.after.chat().iter().position(|it| it.client == *to && it.seq == *seq);
                let is_right = place.is_some_and(|place| place + 1 == *position);
                self.require(
                    POSITION,
                    is_right,
                    "confirms a wrong position. No-ops and repeats take none.",
                )?;
            }
        }
        if let Event::Message(message, _) = self.event
            && let Body::Read { after } = message.body
        {
            let Some(Body::Messages { posts }) = self.answer(&message.from) else {
                return self.require(ANSWER, false, "does not answer READ.");
            };
            let chat = self.after.chat();
            let rest = chat.get(after..).unwrap_or_default();
            let is_right = rest.starts_with(posts) && posts.is_empty() == rest.is_empty();
            self.require(
                READ,
                is_right,
                "does not show its committed messages after that position, each once.",
            )?;
        }
        Ok(())
    }
}
