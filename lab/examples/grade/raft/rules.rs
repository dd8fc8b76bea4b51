//! Checks the rules of Figure 2 of the Raft paper for votes and commits, and the promises of Figure 3.

use std::collections::BTreeMap;

use roundtable::protocol::Envelope;
use roundtable::protocol::content::raft::RequestVote;

use super::server::Server;
use crate::moves::{Host, id};
use crate::search::Record;

/// The rule of Figure 8.
pub(crate) const OWN_TERM_RULE: &str = "only entries of the leader's term are counted";

/// A request for a vote, as it reached a voter.
pub(super) struct Ballot {
    candidate: Host,
    term: u64,
    /// The term and the index of the candidate's last entry.
    end: (u64, u64),
    pub(super) is_pre_vote: bool,
    /// Whether the voter had a live leader, so that it may refuse any candidate.
    has_leader: bool,
}

impl Ballot {
    /// The request in `msg`, before `voter` has handled it.
    pub(super) fn of(candidate: Host, msg: &Envelope, voter: &Server) -> Option<Self> {
        let is_vote = msg.type_name() == "REQUEST_VOTE";
        let content = is_vote.then(|| msg.content.parse().ok())??;
        let RequestVote::Request { term, last_log_index, last_log_term, pre_vote, .. } = content
        else {
            return None;
        };
        let (end, has_leader) =
            ((last_log_term, last_log_index), voter.leads() || voter.hears_leader);
        Some(Self { candidate, term, end, is_pre_vote: pre_vote, has_leader })
    }
}

/// What has happened in the cluster.
#[derive(Default)]
pub(super) struct Rules {
    /// The vote of each server in each term.
    votes: BTreeMap<(Host, u64), Host>,
    /// The leader of each term.
    leaders: BTreeMap<u64, Host>,
    /// For each committed index, the term of its entry and the term in which it was committed.
    committed: BTreeMap<u64, (u64, u64)>,
}

impl Rules {
    /// Checks the answer of `voter`, which is the server `host`, to `ballot`.
    pub(super) fn check_vote(
        &mut self,
        host: Host,
        voter: &Server,
        ballot: &Ballot,
        is_granted: bool,
        record: &mut Record,
    ) {
        let (name, candidate, term) = (id(host), id(ballot.candidate), ballot.term);
        record.tell(match (is_granted, ballot.is_pre_vote) {
            (true, true) => format!("{name} would vote for {candidate} in term {term}"),
            (true, false) => format!("{name} votes for {candidate} in term {term}"),
            (false, _) => format!("{name} refuses {candidate} in term {term}"),
        });
        match self.objection(host, voter, ballot) {
            Some((rule, why)) if is_granted => {
                record.mistake(rule, format!("{name} said yes to {candidate}, although {why}"));
            }
            None if !is_granted && !ballot.has_leader => {
                let why = if self.votes.contains_key(&(host, term)) {
                    "it had voted for that same candidate, whose request was only repeated"
                } else if ballot.end.0 > voter.log_end().0 {
                    "that log ends in a later term than its own: the term counts before the length"
                } else {
                    "its vote was free, and that log is as up to date as its own"
                };
                let what = format!("{name} refused {candidate}, although {why}");
                record.mistake("a fit candidate gets the vote", what);
            }
            _ => {}
        }
        if is_granted && !ballot.is_pre_vote {
            self.votes.entry((host, term)).or_insert(ballot.candidate);
            if voter.vote_on_disk() != Some((term, candidate)) {
                let what = format!(
                    "{name} sent a vote that is not on its disk, and a restart would forget it"
                );
                record.mistake("a vote is on disk before it is sent", what);
            }
        }
    }

    /// The rule that forbids this vote, and why.
    fn objection(
        &self,
        host: Host,
        voter: &Server,
        ballot: &Ballot,
    ) -> Option<(&'static str, String)> {
        let (current, (last_term, last)) = (voter.node.current_term(), voter.log_end());
        let earlier = self.votes.get(&(host, ballot.term)).filter(|it| **it != ballot.candidate);
        let (rule, (its_term, its_last)) = ("the candidate's log is up to date", ballot.end);
        if ballot.term < current + u64::from(ballot.is_pre_vote) {
            Some(("no vote in an old term", format!("it is in term {current} already")))
        } else if let Some(earlier) = earlier {
            let why = format!("it had already voted for {} in term {}", id(*earlier), ballot.term);
            Some(("one vote in a term", why))
        } else if its_term < last_term {
            let why =
                "that log ends in an earlier term than its own: the term counts before the length"
                    .to_string();
            Some((rule, why))
        } else if its_term == last_term && its_last < last {
            Some((rule, "that log ends in the same term as its own, and is shorter".into()))
        } else {
            None
        }
    }

    /// Checks `host` after a step, before which it had committed up to `before`.
    pub(super) fn check_leader(
        &mut self,
        host: Host,
        before: u64,
        all: &[Server],
        record: &mut Record,
    ) {
        let (server, name) = (&all[host], id(host));
        if let Some((term, _)) = server.vote_on_disk().filter(|(_, vote)| *vote == name) {
            self.votes.entry((host, term)).or_insert(host);
        }
        if !server.leads() {
            return;
        }
        let (term, terms) = (server.node.current_term(), server.terms());
        let term_at = |index: u64| terms.get(index as usize - 1).copied();
        let known = self.leaders.insert(term, host);
        if known != Some(host) {
            record.tell(format!("{name} leads in term {term}: {server}"));
        }
        if let Some(other) = known.filter(|other| *other != host) {
            record.harm(
                "election safety",
                format!("{} and {name} both lead in term {term}", id(other)),
            );
        }
        let mut earlier = self.committed.iter().filter(|(_, (_, when))| *when < term);
        if let Some((index, _)) = earlier.find(|(index, (of, _))| term_at(**index) != Some(*of)) {
            let what = format!("{name} leads without entry {index}, which was committed");
            record.harm("leader completeness", what);
        }
        let index = server.node.committed();
        if index > before {
            record.tell(format!("{name} commits up to entry {index}"));
            check_commit(host, index, all, record);
            for (index, of_term) in (1..=index).zip(&terms) {
                self.committed.entry(index).or_insert((*of_term, term));
            }
        }
    }
}

/// Checks that the leader `host` may commit `index`. Entry 1 is in every log from the start.
fn check_commit(host: Host, index: u64, all: &[Server], record: &mut Record) {
    let (name, leader, at) = (id(host), &all[host], index as usize - 1);
    let of_term = leader.terms().get(at).copied();
    let has_it = |server: &Server| of_term.is_some() && server.on_disk.get(at).copied() == of_term;
    let (disks, count) = (all.iter().filter(|server| has_it(server)).count(), all.len());
    if 2 * disks <= count {
        let why = if !has_it(leader) && 2 * (disks + 1) > count {
            "it counted its own copy, which is not synced"
        } else {
            "that is no majority"
        };
        let what = format!("{name} committed entry {index} on {disks} of {count} disks: {why}");
        record.mistake("a committed entry is on a majority of disks", what);
    } else if index > 1 && of_term != Some(leader.node.current_term()) {
        let what = format!(
            "{name} committed entry {index}, which is of an earlier term, by counting its copies"
        );
        record.mistake(OWN_TERM_RULE, what);
    }
}
