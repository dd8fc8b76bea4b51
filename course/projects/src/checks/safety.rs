//! The safety properties of the paper's Figure 3, and the majority behind each election and commit.
//!
//! All but [`Safety::holds_committed`] is judged from messages, so it serves processes and cores alike.

pub(crate) mod reads;
pub(crate) mod snapshots;

use std::collections::{BTreeMap, BTreeSet};

use super::history::{History, Point, end_of};
use super::state::State;
use super::view::View;
use crate::checks::{Breach, Observer, Rule};
use crate::message::{AppendEntries, Body, Entry, Message};

pub(crate) const FIELDS: Rule = Rule(0, 1, "frames and their fields");
const ONE_VOTE: Rule = Rule(1, 5, "one vote in a term");
pub(crate) const ELECTION_SAFETY: Rule = Rule(1, 6, "Election Safety");
pub(crate) const LEADER_COMPLETENESS: Rule = Rule(2, 1, "Leader Completeness");
const APPEND_ONLY: Rule = Rule(2, 2, "Leader Append-Only");
const ONE_NO_OP: Rule = Rule(2, 2, "a new leader appends one no-op");
const BATCH: Rule = Rule(2, 3, "at most 32 entries");
pub(crate) const LOG_MATCHING: Rule = Rule(2, 5, "Log Matching");
const FOLLOWER_COMMIT: Rule = Rule(2, 6, "a follower commits what its leader says");
const COMMIT: Rule = Rule(2, 7, "a commit needs a majority");
const OWN_TERM: Rule = Rule(2, 7, "an old entry commits only with one of the leader's term");
pub(crate) const STATE_MACHINE_SAFETY: Rule = Rule(2, 8, "State Machine Safety");
pub(crate) const CONFIRM: Rule = Rule(2, 9, "confirm only what is applied");
pub(crate) const SAVE_FIRST: Rule = Rule(3, 2, "save before you send");
pub(crate) const RESTART: Rule = Rule(3, 3, "a restart begins with a commit index of 0");

pub(crate) type Verdict = Result<(), Breach<Message>>;

#[derive(Default)]
pub(crate) struct Safety {
    /// The number of servers, with those that the grader plays.
    pub(crate) size: usize,
    /// The servers' option `--keep`.
    pub(crate) keep: Option<usize>,
    pub(crate) history: History,
    servers: BTreeMap<String, Server>,
    /// The terms that a server of the student has led.
    terms: BTreeMap<u64, Term>,
    /// The message that was first shown or confirmed at each position of the chat.
    chat: BTreeMap<usize, (String, u64)>,
    /// At each index: the first entry that a core has taken as committed, and the id of that core.
    applied: Vec<(Entry, String)>,
}

#[derive(Default)]
struct Server {
    view: View,
    starts: usize,
    /// Its vote in each term, and `starts` at that time.
    votes: BTreeMap<u64, (String, usize)>,
    /// The peers whose votes have reached it, by term.
    voters: BTreeMap<u64, BTreeSet<String>>,
    /// The term and the last index of each APPEND_ENTRIES that has reached it, and the term there.
    requests: BTreeMap<(u64, usize), u64>,
    /// The highest commit index that the messages to it justify.
    may_commit: usize,
    /// Whether it has got a vote or a leader's request since its start.
    has_heard: bool,
    /// The clients whose POST has reached it.
    writers: BTreeSet<String>,
    reads: reads::Reads,
}

#[derive(Default)]
struct Term {
    leader: String,
    /// The terms of the leader's entries, as far as it has sent them.
    log: Vec<u64>,
    /// The highest success of each follower that has reached the leader.
    matched: BTreeMap<String, usize>,
    /// Whether a majority has acknowledged an entry of this term.
    has_committed: bool,
    /// The highest round that each follower has answered.
    probed: BTreeMap<String, u64>,
}

impl Observer<Message> for Safety {
    fn blank(&self) -> Safety {
        Safety { size: self.size, keep: self.keep, ..Safety::default() }
    }

    fn started(&mut self, id: &str) {
        let server = self.servers.entry(id.into()).or_default();
        server.starts += 1;
        server.has_heard = false;
        server.view.restart();
        server.reads.restart();
    }

    fn sent(&mut self, from: &str, to: &str, Message { from: named, body }: &Message) -> Verdict {
        let learned =
            if let Body::AppendEntries(it) = body { self.history.learn(it) } else { Ok(()) };
        let Some(server) = self.servers.get_mut(from) else { return Ok(()) };
        FIELDS.require(named == from, || {
            format!("{from} sends a message whose `from` is {named:.64?}, and not its own id.")
        })?;
        server.view.sent(from, body, &self.history);
        match *body {
            Body::RequestVote { term, .. } => self.votes(from, from, term),
            Body::Vote { term, granted: true } => self.votes(from, to, term),
            Body::Status { term, leader: Some(ref leader) } if leader == from => {
                self.leads(from, term)
            }
            Body::AppendEntries(ref request) => {
                self.leads(from, request.term)?;
                let (index, term) = learned.err().unwrap_or_default();
                self.at_index(index, LOG_MATCHING, learned.is_ok(), || format!(
                    "{from} sends an entry {index}@{term} that was sent before with another content, or after another entry."
                ))?;
                self.replicates(from, request)
            }
            Body::Appended { term, success: true, index } => {
                let last_term = server.requests.get(&(term, index)).copied();
                if let Some(last_term) = last_term {
                    server.view.holds((index, last_term), &self.history);
                }
                LOG_MATCHING.require(last_term.is_some(), || format!(
                    "{from} reports success with index {index}, where no request of term {term} has ended. The index is that of the request's last entry."
                )).map_err(Breach::symptom)
            }
            Body::Posted { seq, position } => {
                self.confirms(from, to, seq)?;
                self.applies(from, (to, seq), position)
            }
            Body::Messages { ref posts } => {
                let mut shown = (server.reads.after(to) + 1..).zip(posts);
                self.sent_for_read(from, to, body)?;
                shown.try_for_each(|(at, post)| self.applies(from, (&post.client, post.seq), at))
            }
            Body::InstallSnapshot { term, ref snapshot } => {
                self.leads(from, term)?;
                self.check_snapshot(from, snapshot)
            }
            _ => self.sent_for_read(from, to, body),
        }
    }

    fn arrived(&mut self, from: &str, to: &str, Message { body, .. }: &Message) {
        self.arrived_for_read(from, to, body);
        let Some(server) = self.servers.get_mut(to) else { return };
        match *body {
            Body::Vote { term, granted: true } if from != to => {
                server.voters.entry(term).or_default().insert(from.into());
                server.has_heard = true;
            }
            Body::Post { .. } => drop(server.writers.insert(from.into())),
            Body::AppendEntries(ref request) => {
                server.request(
                    request.term,
                    end_of(request),
                    request.leader_commit,
                    &mut self.history,
                );
            }
            Body::InstallSnapshot { term, ref snapshot } => {
                let end = (snapshot.last_index, snapshot.last_term);
                server.request(term, end, end.0, &mut self.history);
            }
            Body::Appended { term, success: true, index } if from != to => {
                let Some(led) = self.terms.get_mut(&term).filter(|it| it.leader == to) else {
                    return;
                };
                let matched = led.matched.entry(from.into()).or_default();
                *matched = index.max(*matched);
                for &index in led.matched.values() {
                    let copies = 1 + led.matched.values().filter(|other| **other >= index).count();
                    if copies > self.size / 2 && self.history.entry((index, term)).is_some() {
                        server.may_commit = server.may_commit.max(index);
                        self.history.commit((index, term), index, term);
                        led.has_committed = true;
                    }
                }
            }
            _ => {}
        }
    }

    fn state(&self, id: &str) -> Option<State> {
        Some(self.servers.get(id)?.view.state(&self.history))
    }
}

impl Server {
    /// A leader's request that ends at `end` reaches this server.
    fn request(&mut self, term: u64, end: Point, leader_commit: usize, history: &mut History) {
        let commit = leader_commit.min(end.0);
        self.requests.insert((term, end.0), end.1);
        (self.may_commit, self.has_heard) = (self.may_commit.max(commit), true);
        history.commit(end, commit, term);
    }
}

impl Safety {
    fn votes(&mut self, voter: &str, candidate: &str, term: u64) -> Verdict {
        let server = self.servers.entry(voter.into()).or_default();
        let (first, starts) = server.votes.entry(term).or_insert((candidate.into(), server.starts));
        let (rule, reason) = if *starts == server.starts {
            (ONE_VOTE, "")
        } else {
            (SAVE_FIRST, " It has forgotten its vote.")
        };
        in_term(term, rule, first == candidate, || {
            format!(
                "{voter} votes twice in one term: for {first} and for {candidate} in term {term}.{reason}"
            )
        })
        .map_err(|breach| if rule == SAVE_FIRST { breach.symptom() } else { breach })
    }

    fn leads(&mut self, id: &str, term: u64) -> Verdict {
        let others = self.servers[id].voters.get(&term).into_iter().flatten();
        let voters: Vec<_> = [id].into_iter().chain(others.map(String::as_str)).collect();
        in_term(term, ELECTION_SAFETY, voters.len() > self.size / 2, || {
            format!(
                "{id} leads term {term} with the votes of {}. A repeated vote counts once. A refusal, or a vote of an earlier term, does not count.",
                self.minority(&voters)
            )
        })?;
        let new = || Term { leader: id.into(), ..Term::default() };
        let first = &self.terms.entry(term).or_insert_with(new).leader;
        in_term(term, ELECTION_SAFETY, first == id, || {
            format!("{first} and {id} both lead term {term}.")
        })
    }

    fn replicates(&mut self, id: &str, request: &AppendEntries) -> Verdict {
        let (term, count) = (request.term, request.entries.len());
        BATCH.require(count <= 32, || format!("{id} sends {count} entries in one message."))?;
        let log = self.history.terms(end_of(request)).unwrap_or_default();
        for ((index, own), (entry, since)) in (1..).zip(&log).zip(&self.history.committed) {
            self.at_index(index, LEADER_COMPLETENESS, *own == entry.term || term <= *since, || format!(
                "{id} leads term {term} without the committed entry {index} of term {}. A voter has not compared the logs, or has lost that entry.",
                entry.term
            )).map_err(Breach::symptom)?;
        }
        for ((index, own), earlier) in (1..).zip(&log).zip(&self.terms[&term].log) {
            self.at_index(index, APPEND_ONLY, own == earlier, || {
                format!("{id} has replaced its entry {index}@{earlier} while it leads term {term}.")
            })?;
        }
        let known = &mut self.terms.entry(term).or_default().log;
        known.extend(log.iter().skip(known.len()));
        self.has_one_no_op(id, request)?;
        self.commits(id, term, request.leader_commit)
    }

    /// Only the first entry of a term is a no-op. Scenarios rely on that for the index of a client's entry.
    fn has_one_no_op(&self, id: &str, request: &AppendEntries) -> Verdict {
        // A wrong `prev_log_term` names no entry, and must not look like an earlier no-op.
        let known = self.history.entry((request.prev_log_index, request.prev_log_term));
        let (term, mut previous) = (request.term, known.map(|entry| entry.term));
        let (rule, cause) = if self.servers[id].reads.has_read_latest {
            (reads::NO_ENTRY, "A read needs no entry.")
        } else {
            (
                ONE_NO_OP,
                "Only a candidate counts votes: a late vote does not elect the leader again.",
            )
        };
        for (offset, entry) in (1..).zip(&request.entries) {
            let index = request.prev_log_index.saturating_add(offset);
            let is_second = entry.post.is_none() && entry.term == term && previous == Some(term);
            self.at_index(index, rule, !is_second, || {
                format!("{id} appends a second no-op in term {term}, at index {index}. {cause}")
            })?;
            previous = Some(entry.term);
        }
        Ok(())
    }

    /// Checks that the first `commit` entries of a core's `log` are those that all cores have committed there.
    pub(crate) fn holds_committed(&mut self, id: &str, log: &[Entry], commit: usize) -> Verdict {
        let own = &log[..commit.min(log.len())];
        let show = |entry: &Entry| match &entry.post {
            Some(post) => format!("“{:.20}” of term {}", post.text, entry.term),
            None => format!("the no-op of term {}", entry.term),
        };
        for ((index, entry), (first, server)) in (1..).zip(own).zip(&self.applied) {
            STATE_MACHINE_SAFETY.require(entry == first, || format!(
                "At index {index}, {server} has committed {}, and now {id} has {} committed there.", show(first), show(entry)
            ))?;
        }
        let new = own.iter().skip(self.applied.len());
        self.applied.extend(new.map(|entry| (entry.clone(), id.into())));
        STATE_MACHINE_SAFETY.require(commit <= log.len(), || {
            format!("{id} has the commit index {commit}, and its log ends at index {}.", log.len())
        })
    }

    /// Checks that a server in `term` has a reason to take `index` as committed.
    pub(crate) fn commits(&self, id: &str, term: u64, index: usize) -> Verdict {
        let server = &self.servers[id];
        if index <= server.may_commit {
            return Ok(());
        }
        self.at_index(index, RESTART, server.starts == 1 || server.has_heard, || format!(
            "{id} takes index {index} as committed after a restart, before it has heard from any leader. An entry on disk is not yet a committed one."
        )).map_err(Breach::symptom)?;
        let Some(led) = self.terms.get(&term).filter(|it| it.leader == id) else {
            return self.at_index(index, FOLLOWER_COMMIT, false, || format!(
                "{id} takes index {index} as committed, and no leader has told it so. A follower commits no further than leader_commit, and than the last entry of the request."
            ));
        };
        let others = led.matched.iter().filter(|(_, matched)| **matched >= index);
        let holders: Vec<_> = [id].into_iter().chain(others.map(|(id, _)| id.as_str())).collect();
        let has_majority = holders.len() > self.size / 2;
        self.at_index(index, if has_majority { OWN_TERM } else { COMMIT }, false, || if has_majority {
            format!("{id} commits index {index}, an entry of an earlier term, because a majority has it. See Figure 8 of the paper.")
        } else {
            format!("{id} takes index {index} as committed, but knows of it only on {}. Only a success of term {term} counts, once for each follower.", self.minority(&holders))
        })
    }

    /// A leader that miscounts has some acknowledgement. One that has none has not waited at all.
    fn confirms(&self, id: &str, client: &str, seq: u64) -> Verdict {
        let server = &self.servers[id];
        let is_it = |entry: &Entry| {
            entry.post.as_ref().is_some_and(|post| post.client == client && post.seq == seq)
        };
        let led = self.terms.values().filter(|led| led.leader == id);
        let acknowledged = led.flat_map(|led| led.matched.values()).max().copied().unwrap_or(0);
        let committed = self.history.committed.iter().map(|(entry, _)| entry);
        let has_reason =
            committed.chain(server.view.log(&self.history).take(acknowledged)).any(is_it);
        CONFIRM.require(has_reason || !server.writers.contains(client), || {
            format!(
                "{id} confirms {client}'s #{seq} before any follower has acknowledged its entry."
            )
        })
    }

    /// A server shows or confirms a client's message at a position of the chat.
    fn applies(&mut self, id: &str, (client, seq): (&str, u64), position: usize) -> Verdict {
        let view = &self.servers[id].view;
        let committed = self.history.committed.iter().map(|(entry, _)| entry);
        let entries = (1..).zip(committed).chain((1..).zip(view.log(&self.history)));
        let mut posts = entries.filter_map(|(index, entry)| Some((index, entry.post.as_ref()?)));
        let Some((index, _)) = posts.find(|(_, it)| it.client == client && it.seq == seq) else {
            return STATE_MACHINE_SAFETY
                .require(false, || {
                    format!("{id} shows or confirms {client}'s #{seq}, which is not committed.")
                })
                .map_err(Breach::symptom);
        };
        drop(posts);
        let term = view.term;
        self.servers.entry(id.into()).and_modify(|it| it.view.commit = it.view.commit.max(index));
        self.commits(id, term, index)?;
        let first = self.chat.entry(position).or_insert((client.into(), seq)).clone();
        self.at_index(index, STATE_MACHINE_SAFETY, (&*first.0, first.1) == (client, seq), || format!(
            "{id} has {client}'s #{seq} at position {position}, where {}'s #{} was shown or confirmed. Only the same client with the same seq may have that position.", first.0, first.1
        )).map_err(Breach::symptom)
    }

    fn minority(&self, ids: &[&str]) -> String {
        format!("{}: {} of {} servers, which is no majority", ids.join(" "), ids.len(), self.size)
    }

    /// A check whose diagram shows the votes, and the messages about one index.
    fn at_index(
        &self,
        index: usize,
        rule: Rule,
        holds: bool,
        text: impl FnOnce() -> String,
    ) -> Verdict {
        rule.require(holds, text).map_err(|breach| {
            let entries = self.terms.keys().filter_map(|term| self.history.entry((index, *term)));
            let posts: Vec<_> = entries.filter_map(|entry| entry.post.clone()).collect();
            breach.about(move |Message { from, body }| match body {
                Body::AppendEntries(it) => it.prev_log_index < index && index <= end_of(it).0,
                Body::Appended { index: answered, .. } => *answered >= index,
                Body::Post { seq, .. } => {
                    posts.iter().any(|it| it.seq == *seq && it.client == *from)
                }
                Body::Posted { seq, .. } => posts.iter().any(|it| it.seq == *seq),
                _ => matches!(body, Body::Vote { granted: true, .. }),
            })
        })
    }
}

/// A check whose diagram shows the messages of one term, and the votes of the term before it.
fn in_term(term: u64, rule: Rule, holds: bool, text: impl FnOnce() -> String) -> Verdict {
    let concerns = move |Message { body, .. }: &Message| match body {
        Body::Vote { term: voted, .. } => (term.saturating_sub(1)..=term).contains(voted),
        _ => body.term() == Some(term),
    };
    rule.require(holds, text).map_err(|breach| breach.about(concerns))
}

#[cfg(test)]
mod tests;
