//! What a server must do for `READ_LATEST` in each step. `safety::reads` checks that it answers no earlier.

use super::{Role, Transition};
use crate::checks::Event;
use crate::checks::Rule;
use crate::checks::safety::reads::{LATEST, MAJORITY, NO_ENTRY, ONLY_LEADERS, PROBED, Read};
use crate::checks::safety::{Safety, Verdict};
use crate::message::Body;

const ROUND: Rule = Rule(6, 3, "a read starts a new round");

impl Transition<'_> {
    pub(crate) fn check_reads(&self, safety: &Safety) -> Verdict {
        if let Event::Message(message, _) = self.event {
            match message.body {
                Body::Probe { term, round } => self.check_probe(&message.from, term, round)?,
                Body::ReadLatest { .. } => {
                    let is_unchanged = self.after.saved.log.len() == self.before.saved.log.len();
                    self.require(NO_ENTRY, is_unchanged, "appends an entry for a read.")?;
                }
                _ => {}
            }
        }
        let waiting = safety.waiting_reads(self.after.id);
        waiting.iter().try_for_each(|(reader, read)| self.check_waiting(reader, read, safety))
    }

    /// The answers to the `reads` that waited before this step.
    pub(crate) fn check_answers(&self, reads: &[(String, Read)]) -> Verdict {
        for (reader, read) in reads {
            let Some((place, answer)) = self.answer(reader) else { continue };
            let is_wrong =
                matches!(answer, Body::NotLeader { .. }) && self.after.role == Role::Leader;
            let text = "leads, and answers a read with NOT_LEADER. The read must wait.";
            self.require(ONLY_LEADERS, !is_wrong, text)
                .and_then(|()| read.check_latest(self.after.id, reader, answer))
                .map_err(|breach| breach.by(place))?;
        }
        Ok(())
    }

    fn check_probe(&self, leader: &str, term: u64, round: u64) -> Verdict {
        let Some((place, &Body::Probed { round: answered, .. })) = self.answer(leader) else {
            return self.require(PROBED, false, "does not answer PROBE.");
        };
        let right = if term < self.before.saved.term { 0 } else { round };
        let text = format!("answers with the round {answered}, not {right}.");
        self.require(PROBED, answered == right, &text).map_err(|breach| breach.by(place))
    }

    /// A read that still has no answer after this step.
    fn check_waiting(&self, reader: &str, read: &Read, safety: &Safety) -> Verdict {
        let saved = &self.after.saved;
        let text = format!("does not lead, and lets {reader} wait. The answer is NOT_LEADER.");
        self.require(ONLY_LEADERS, self.after.role == Role::Leader, &text)?;
        let is_fresh = |(_, body): &&(String, Body)| matches!(body, Body::Probe { term, round } if (*term, *round) > read.earlier && *round > 0);
        let probes = self.sent.iter().filter(is_fresh).count();
        let has_majority = safety.witnesses(saved.term, read).len() > safety.size / 2;
        match self.event {
            Event::Message(message, _) if message.from == reader => {
                let text =
                    format!("does not send all peers a new round of PROBE for {reader}'s read.");
                self.require(ROUND, probes + 1 >= safety.size, &text)
            }
            Event::Tick(101..) if !has_majority => self.require(
                ROUND,
                probes > 0,
                &format!("does not repeat the PROBE for {reader}'s read."),
            ),
            _ => {
                let is_ready = has_majority && saved.term_at(self.after.commit) == Some(saved.term);
                let text = format!(
                    "lets {reader} wait, although a majority has answered that read's round or a later one, and an entry of its term is committed."
                );
                let is_probed = matches!(self.request(), Some(Body::Probed { .. }));
                self.require(if is_probed { MAJORITY } else { LATEST }, !is_ready, &text)
            }
        }
    }
}
