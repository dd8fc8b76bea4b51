//! The rules that one step of one server can break.
//!
//! The referee knows a server's clock and disk. So it can name the step that makes a mistake,
//! where `safety` would have to wait for the harm.

mod chat;
mod reads;
pub(crate) mod snapshots;

use std::rc::Rc;

use super::Event;
use super::lines::Saved;
use crate::checks::Rule;
use crate::checks::history::end_of;
use crate::checks::safety::{LOG_MATCHING, RESTART, SAVE_FIRST, Verdict};
use crate::message::{AppendEntries, Body};

const HIGHER_TERM: Rule = Rule(1, 1, "adopt a higher term");
const LOWER_TERM: Rule = Rule(1, 2, "refuse a lower term");
const TIMER: Rule = Rule(1, 3, "the election timer");
const CAMPAIGN: Rule = Rule(1, 4, "a campaign");
const VOTE: Rule = Rule(1, 5, "when a vote is granted");
pub(crate) const UP_TO_DATE: Rule = Rule(2, 1, "vote only for a log that is up to date");
pub(crate) const PREVIOUS: Rule = Rule(2, 4, "the previous entry must match");
const COMMIT_INDEX: Rule = Rule(2, 6, "the commit index");
pub(crate) const ANSWER: Rule = Rule(5, 2, "answer in the same step");

#[derive(Clone, Copy, Default, PartialEq)]
pub(crate) enum Role {
    #[default]
    Follower,
    Candidate,
    Leader,
}

impl Role {
    pub(crate) fn name(self) -> &'static str {
        ["follower", "candidate", "leader"][self as usize]
    }
}

/// What the referee knows of a server.
#[derive(Clone, Default)]
pub(crate) struct Server {
    pub(crate) id: &'static str,
    pub(crate) role: Role,
    pub(crate) saved: Rc<Saved>,
    /// How many entries at the start of `saved.log` the referee has put back for the snapshot.
    pub(crate) restored: usize,
    pub(crate) commit: usize,
    pub(crate) now: u64,
    /// When it last had to restart its election timer.
    timer_restarted: u64,
    /// When it last was allowed to.
    timer_may_have_restarted: u64,
    /// If its chat comes from a snapshot that it has loaded or installed: the rule for doing that.
    pub(crate) origin: Option<Rule>,
}

impl Server {
    pub(crate) fn new(id: &'static str) -> Server {
        Server { id, ..Server::default() }
    }

    /// The server as an event finds it.
    pub(crate) fn at(&self, event: &Event) -> Server {
        match event {
            Event::Start | Event::Restart => Server {
                saved: Rc::clone(&self.saved),
                restored: self.restored,
                ..Server::new(self.id)
            },
            Event::Tick(millis) => Server { now: self.now + millis, ..self.clone() },
            Event::Message(..) => self.clone(),
        }
    }

    pub(crate) fn after(
        &self,
        event: &Event,
        save: Option<Saved>,
        commit: usize,
        sent: &[(String, Body)],
    ) -> Server {
        let restored = if save.is_some() { 0 } else { self.restored };
        let saved = save.map_or_else(|| Rc::clone(&self.saved), Rc::new);
        let (mut next, term) =
            (Server { saved, restored, commit, ..self.clone() }, self.saved.term);
        let has_new_term = next.saved.term > term;
        next.origin = snapshots::origin(self, event, &next);
        match event {
            Event::Tick(_) if has_new_term => {
                (next.role, next.timer_restarted) = (Role::Candidate, self.now);
            }
            Event::Message(message, _)
                if is_replication(&message.body) && message.body.term() >= Some(term) =>
            {
                (next.role, next.timer_restarted) = (Role::Follower, self.now);
            }
            Event::Message(message, _) if matches!(message.body, Body::Probe { term: theirs, .. } if theirs == term) =>
            {
                next.timer_may_have_restarted = self.now;
            }
            _ if has_new_term => {
                (next.role, next.timer_may_have_restarted) = (Role::Follower, self.now);
            }
            _ => {}
        }
        for (_, body) in sent {
            match body {
                _ if is_replication(body) => next.role = Role::Leader,
                Body::Vote { granted: true, .. } => next.timer_restarted = self.now,
                _ => {}
            }
        }
        next
    }
}

pub(crate) fn is_replication(body: &Body) -> bool {
    matches!(body, Body::AppendEntries(_) | Body::InstallSnapshot { .. })
}

pub(crate) struct Transition<'a> {
    pub(crate) before: &'a Server,
    pub(crate) event: &'a Event,
    pub(crate) after: &'a Server,
    pub(crate) sent: &'a [(String, Body)],
    /// The number of servers, and their option `--keep`.
    pub(crate) size: usize,
    pub(crate) keep: Option<usize>,
}

impl Transition<'_> {
    /// `text` continues a sentence that begins with the server's id.
    pub(crate) fn require(&self, rule: Rule, holds: bool, text: &str) -> Verdict {
        rule.require(holds, || format!("{} {text}", self.after.id))
    }

    /// The message that this step handles.
    pub(crate) fn request(&self) -> Option<&Body> {
        if let Event::Message(message, _) = self.event { Some(&message.body) } else { None }
    }

    /// The answer to `asker`, and its index in `sent`.
    pub(crate) fn answer(&self, asker: &str) -> Option<(usize, &Body)> {
        let is_request = |body: &Body| {
            is_replication(body) || matches!(body, Body::RequestVote { .. } | Body::Probe { .. })
        };
        let place = self.sent.iter().position(|(to, body)| to == asker && !is_request(body))?;
        Some((place, &self.sent[place].1))
    }

    pub(crate) fn check_raft(&self) -> Verdict {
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
        for (place, (to, body)) in self.sent.iter().enumerate() {
            self.check_saved(to, body).map_err(|breach| breach.by(place))?;
        }
        match self.event {
            Event::Tick(_) => self.check_timer()?,
            Event::Message(message, _) => {
                let adopts = message.body.term() <= Some(new.term);
                self.require(
                    HIGHER_TERM,
                    adopts,
                    "sees a higher term, and does not adopt and save it.",
                )?;
                let is_fresh = new.voted_for.as_ref().is_none_or(|id| *id == message.from);
                let forgets = new.term == old.term || is_fresh;
                self.require(
                    HIGHER_TERM,
                    forgets,
                    "adopts a higher term, and keeps its old vote.",
                )?;
                match message.body {
                    Body::InstallSnapshot { term, ref snapshot } => {
                        return self.check_install(&message.from, term, snapshot);
                    }
                    Body::AppendEntries(ref request) => {
                        return self.check_append(&message.from, request);
                    }
                    Body::RequestVote { term, last_log_index, last_log_term } => {
                        self.check_vote(&message.from, term, (last_log_term, last_log_index))?;
                    }
                    _ => {}
                }
            }
            Event::Start | Event::Restart => {
                let (commit, expected) = (self.after.commit, old.compacted());
                let rule = if expected == 0 { RESTART } else { snapshots::LOAD };
                let text = format!("starts with the commit index {commit}, not {expected}.");
                self.require(rule, commit == expected, &text)?;
            }
        }
        let keeps_log = Rc::ptr_eq(old, new) || new.log.starts_with(&old.log);
        self.require(LOG_MATCHING, keeps_log, "removes entries that no leader has replaced.")
    }

    /// All that a message says must be on the disk.
    fn check_saved(&self, to: &str, body: &Body) -> Verdict {
        let saved = &self.after.saved;
        let has_term = body.term().is_none_or(|term| term == saved.term);
        let is_refusal = self.request().and_then(Body::term).is_some_and(|term| term < saved.term);
        let rule = if is_refusal { LOWER_TERM } else { SAVE_FIRST };
        self.require(rule, has_term, "sends another term than the one that it has saved.")?;
        if is_replication(body) || matches!(body, Body::RequestVote { .. }) {
            self.check_own_vote()?;
        }
        match body {
            Body::Vote { granted: true, .. } => self.require(
                SAVE_FIRST,
                saved.voted_for.as_deref() == Some(to),
                "has not saved its vote.",
            ),
            Body::RequestVote { last_log_index, last_log_term, .. } => {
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

    /// A candidate or a leader has voted for itself in its term.
    fn check_own_vote(&self) -> Verdict {
        let has_voted = self.after.saved.voted_for.as_deref() == Some(self.after.id);
        if matches!(self.event, Event::Tick(_)) && self.after.saved.term > self.before.saved.term {
            return self.require(CAMPAIGN, has_voted, "campaigns, and saves no vote for itself.");
        }
        self.require(
            HIGHER_TERM,
            has_voted,
            "has adopted a higher term, and has not become a follower.",
        )
    }

    fn check_timer(&self) -> Verdict {
        let Server { id, role, now, timer_restarted, timer_may_have_restarted, .. } = *self.before;
        if self.after.saved.term > self.before.saved.term {
            self.require(CAMPAIGN, role != Role::Leader, "campaigns while it leads.")?;
            let is_next = self.after.saved.term - self.before.saved.term == 1;
            self.require(CAMPAIGN, is_next, "raises its term by more than one.")?;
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
        let Some((place, &Body::Vote { granted, .. })) = self.answer(candidate) else {
            return self.require(ANSWER, false, "does not answer REQUEST_VOTE.");
        };
        let old = &self.before.saved;
        let verdict = if term < old.term {
            self.require(LOWER_TERM, !granted, "votes for the candidate of an old term.")
        } else if last < old.last() {
            self.require(UP_TO_DATE, !granted, "votes for a log that is behind its own.")
        } else {
            let is_free =
                term > old.term || old.voted_for.as_ref().is_none_or(|id| id == candidate);
            // Empty logs leave nothing to compare, and a repeat has passed the comparison before.
            let is_repeat = term == old.term && old.voted_for.is_some();
            self.require(
                if last.1 == 0 || is_repeat { VOTE } else { UP_TO_DATE },
                granted || !is_free,
                "refuses an up-to-date candidate, and has voted for no other in this term.",
            )
        };
        verdict.map_err(|breach| breach.by(place))
    }

    fn check_append(&self, leader: &str, request: &AppendEntries) -> Verdict {
        let Some((place, &Body::Appended { success, index, .. })) = self.answer(leader) else {
            return self.require(ANSWER, false, "does not answer APPEND_ENTRIES.");
        };
        self.check_appended(request, success, index).map_err(|breach| breach.by(place))?;
        let told = if success { request.leader_commit.min(end_of(request).0) } else { 0 };
        let (Server { id, commit, .. }, expected) = (self.after, self.before.commit.max(told));
        COMMIT_INDEX.require(*commit == expected, || {
            format!("{id} has the commit index {commit}, not {expected}.")
        })
    }

    fn check_appended(&self, request: &AppendEntries, success: bool, index: usize) -> Verdict {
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
        Ok(())
    }
}
