//! A leader answers `READ_LATEST` only when it has evidence that its chat is the latest.

use std::collections::{BTreeMap, BTreeSet};

use super::{Safety, Verdict};
use crate::checks::Rule;
use crate::message::{Body, Message};

pub(crate) const ONLY_LEADERS: Rule = Rule(6, 1, "only a leader answers READ_LATEST");
pub(crate) const NO_ENTRY: Rule = Rule(6, 2, "a read appends no entry");
pub(crate) const PROBED: Rule = Rule(6, 4, "the answer to PROBE");
pub(crate) const MAJORITY: Rule = Rule(6, 5, "a read waits for a majority");
const OWN_ENTRY: Rule = Rule(6, 6, "a read waits for the leader's no-op");
pub(crate) const LATEST: Rule = Rule(6, 7, "a read shows the latest chat");

/// A term, and a round in it.
type Round = (u64, u64);

/// The reads and probes of one server.
#[derive(Default)]
pub(crate) struct Reads {
    /// Each client's latest read. It stays after a restart, because its answer may be seen late.
    by_client: BTreeMap<String, Read>,
    /// The highest round that the server has sent.
    latest: Round,
    /// The probes that have reached it.
    probes: BTreeSet<Round>,
    /// Whether any `READ_LATEST` has reached it.
    pub(super) has_read_latest: bool,
}

#[derive(Clone, Copy)]
pub(crate) struct Read {
    pub(crate) after: usize,
    /// It is a `READ_LATEST` that has no answer yet.
    is_waiting: bool,
    /// The highest round that was sent before the read arrived. Only later rounds count for it.
    pub(crate) earlier: Round,
    /// The highest position that any server had shown or confirmed by then.
    position: usize,
}

impl Reads {
    pub(crate) fn restart(&mut self) {
        self.by_client.values_mut().for_each(|read| read.is_waiting = false);
    }

    pub(crate) fn after(&self, client: &str) -> usize {
        self.by_client.get(client).map_or(0, |read| read.after)
    }
}

impl Safety {
    pub(crate) fn waiting_reads(&self, id: &str) -> Vec<(String, Read)> {
        let reads = self.servers[id].reads.by_client.iter().filter(|(_, read)| read.is_waiting);
        reads.map(|(client, read)| (client.clone(), *read)).collect()
    }

    /// The leader of `term`, and the followers that have answered a round that began after `read`.
    pub(crate) fn witnesses(&self, term: u64, read: &Read) -> Vec<&str> {
        let Some(led) = self.terms.get(&term) else { return Vec::new() };
        let fresh = led.probed.iter().filter(|(_, round)| (term, **round) > read.earlier);
        [led.leader.as_str()].into_iter().chain(fresh.map(|(id, _)| id.as_str())).collect()
    }

    pub(crate) fn arrived_for_read(&mut self, from: &str, to: &str, body: &Body) {
        let Some(server) = self.servers.get_mut(to) else { return };
        match *body {
            Body::Read { after } | Body::ReadLatest { after } => {
                let is_waiting = matches!(body, Body::ReadLatest { .. });
                let position = self.chat.keys().next_back().copied().unwrap_or(0);
                let read = Read { after, is_waiting, earlier: server.reads.latest, position };
                server.reads.by_client.insert(from.into(), read);
                server.reads.has_read_latest |= is_waiting;
            }
            Body::Probe { term, round } => drop(server.reads.probes.insert((term, round))),
            Body::Probed { term, round: round @ 1.. } if from != to => {
                if let Some(led) = self.terms.get_mut(&term).filter(|led| led.leader == to) {
                    let highest = led.probed.entry(from.into()).or_default();
                    *highest = round.max(*highest);
                }
            }
            _ => {}
        }
    }

    pub(crate) fn sent_for_read(&mut self, from: &str, to: &str, body: &Body) -> Verdict {
        let reads = &mut self.servers.get_mut(from).expect("it has started").reads;
        match *body {
            Body::Probe { term, round } => {
                reads.latest = reads.latest.max((term, round));
                self.leads(from, term)
            }
            Body::Probed { term, round } => {
                PROBED.require(round == 0 || reads.probes.contains(&(term, round)), || format!(
                    "{from} answers the round {round} in term {term}, and has got no such PROBE. A refusal has the round 0."
                ))
            }
            Body::Messages { .. } | Body::Forgotten { .. } | Body::NotLeader { .. } => {
                let Some(read) = reads.by_client.get_mut(to).filter(|read| read.is_waiting) else {
                    return Ok(());
                };
                read.is_waiting = false;
                let read = *read;
                self.answers(from, to, &read, body).map_err(|breach| breach.about(concerns_reads))
            }
            _ => Ok(()),
        }
    }

    fn answers(&self, id: &str, client: &str, read: &Read, answer: &Body) -> Verdict {
        if matches!(answer, Body::NotLeader { .. }) {
            return Ok(());
        }
        // The answer may be seen after messages of a later term, so any term of this leader will do.
        let led = self.terms.range(read.earlier.0..).filter(|(_, led)| led.leader == id);
        let evidence = led.map(|(term, led)| {
            let witnesses = self.witnesses(*term, read);
            (witnesses.len() > self.size / 2, led.has_committed, *term, witnesses)
        });
        let Some((has_majority, has_committed, term, witnesses)) = evidence.max() else {
            return ONLY_LEADERS.require(false, || {
                format!("{id} does not lead, and must answer READ_LATEST with NOT_LEADER.")
            });
        };
        MAJORITY.require(has_majority, || format!(
            "{id} answers {client}'s READ_LATEST with the evidence of {}. Only a PROBED of term {term} counts, for a round that began after the read arrived.",
            self.minority(&witnesses)
        ))?;
        OWN_ENTRY.require(has_committed, || format!(
            "{id} answers {client}'s READ_LATEST before an entry of term {term} is committed. Until then its commit index may lag."
        ))?;
        read.check_latest(id, client, answer)
    }
}

impl Read {
    /// Checks that `answer` has all that was shown or confirmed before this read.
    pub(crate) fn check_latest(&self, id: &str, client: &str, answer: &Body) -> Verdict {
        let Body::Messages { posts } = answer else { return Ok(()) };
        let end = self.after.saturating_add(posts.len());
        LATEST.require(end >= self.position || posts.len() >= 32, || format!(
            "{id} shows {client} a chat that ends{} at position {end}. Position {} was shown or confirmed before that read began.",
            posts.last().map_or_else(String::new, |post| format!(" with “{:.20}”", post.text)),
            self.position
        ))
    }
}

fn concerns_reads(message: &Message) -> bool {
    !matches!(message.body, Body::GetStatus | Body::Status { .. } | Body::RequestVote { .. })
}
