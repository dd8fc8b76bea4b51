//! Component 4, the election manager: the Bully algorithm (Garcia-Molina, 1982).
//!
//! 1. A candidate sends ELECTION to all higher ids.
//! 2. If one answers ELECTION_OK, the candidate waits for COORDINATOR.
//! 3. If none answers in time, it leads in the next term, and sends COORDINATOR to all.
//! 4. A node that gets ELECTION from a lower id answers, and becomes a candidate itself.
//!
//! Nobody counts votes, and nobody looks at the logs. Most of the protocol's failures begin here.

use crate::membership::MembershipManager;
use crate::message::{Millis, Term};
use crate::node::Outbox;
use crate::{Id, Message};

/// How long a candidate waits for ELECTION_OK. For COORDINATOR it waits twice as long.
pub const ELECTION_TIMEOUT_MS: Millis = 1000;

/// What a candidate waits for, and until when.
#[derive(Clone, Copy, Debug)]
enum Wait {
    Answer(Millis),
    Coordinator(Millis),
}

#[derive(Debug, Default)]
pub(crate) struct ElectionManager {
    /// The highest term that this node knows. It is not saved.
    pub(crate) term: Term,
    wait: Option<Wait>,
}

impl ElectionManager {
    pub(crate) fn is_running(&self) -> bool {
        self.wait.is_some()
    }

    /// Step 1. Like the other steps, it returns whether this node has just won.
    pub(crate) fn start(
        &mut self,
        members: &mut MembershipManager,
        now: Millis,
        out: &mut Outbox,
    ) -> bool {
        // LAB total-order: Rule 1. Ask the higher ids and wait, or `win` if there is none.
        let higher = members.get_higher_priority_peers();
        if higher.is_empty() {
            return self.win(members, out);
        }
        (members.leader_id, self.wait) = (None, Some(Wait::Answer(now + ELECTION_TIMEOUT_MS)));
        out.extend(higher.into_iter().map(|id| (id, Message::Election)));
        false
        // END LAB
    }

    /// Step 2.
    pub(crate) fn on_election_ok(&mut self, now: Millis) {
        // LAB total-order: Rule 3. Wait for COORDINATOR from now on.
        self.wait = Some(Wait::Coordinator(now + 2 * ELECTION_TIMEOUT_MS));
        // END LAB
    }

    /// Step 3.
    pub(crate) fn tick(
        &mut self,
        members: &mut MembershipManager,
        now: Millis,
        out: &mut Outbox,
    ) -> bool {
        // LAB total-order: Rules 2 and 3. What follows depends on which wait has ended.
        match self.wait {
            Some(Wait::Answer(until)) if now >= until => self.win(members, out),
            // The higher id has died in the meantime.
            Some(Wait::Coordinator(until)) if now >= until => self.start(members, now, out),
            _ => false,
        }
        // END LAB
    }

    /// Step 4.
    pub(crate) fn on_election(
        &mut self,
        from: Id,
        members: &mut MembershipManager,
        now: Millis,
        out: &mut Outbox,
    ) -> bool {
        // LAB total-order: Rule 4. Answer a lower id, and perhaps `start`.
        if from >= members.node_id {
            return false;
        }
        out.push((from, Message::ElectionOk));
        !self.is_running() && !members.is_leader() && self.start(members, now, out)
        // END LAB
    }

    /// Ends the election, unless the leader's `term` is old. Returns whether it is accepted.
    pub(crate) fn accept_leader(&mut self, term: Term) -> bool {
        // LAB total-order: Rule 5. Compare the terms.
        if term < self.term {
            return false;
        }
        (self.term, self.wait) = (term, None);
        true
        // END LAB
    }

    fn win(&mut self, members: &mut MembershipManager, out: &mut Outbox) -> bool {
        (self.term, self.wait) = (self.term.saturating_add(1), None);
        members.leader_id = Some(members.node_id);
        out.extend(members.others().map(|id| (id, Message::Coordinator(self.term))));
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of_two(node_id: Id) -> (ElectionManager, MembershipManager, Outbox) {
        let members = MembershipManager {
            node_id,
            peers: [(1, None), (2, None)].into(),
            ..Default::default()
        };
        (ElectionManager::default(), members, Outbox::new())
    }

    #[test]
    fn the_highest_id_answers_and_leads_at_once() {
        let (mut election, mut members, mut out) = of_two(2);
        assert!(election.on_election(1, &mut members, 0, &mut out));
        assert_eq!(out, [(1, Message::ElectionOk), (1, Message::Coordinator(1))]);
        assert!(!election.accept_leader(0) && election.accept_leader(2));
    }

    #[test]
    fn a_candidate_that_was_answered_asks_again_before_it_leads() {
        let (mut election, mut members, mut out) = of_two(1);
        election.start(&mut members, 0, &mut out);
        election.on_election_ok(0);
        let has_won = [1000, 2000, 3000].map(|now| election.tick(&mut members, now, &mut out));
        assert_eq!(has_won, [false, false, true]);
        assert_eq!(
            out,
            [(2, Message::Election), (2, Message::Election), (2, Message::Coordinator(1))]
        );
    }
}
