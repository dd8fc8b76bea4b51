//! The verdict at the end of a run: compares the servers, and has the [checker](super::super::checker) judge what users saw.

use std::collections::BTreeMap;

use super::super::checker::{Order, Promise, Violation, check, check_answered, order_of};
use super::super::drafts;
use super::super::plan::Class;
use super::World;
use roundtable::domain::NodeId;
use roundtable::server::Design;
use roundtable::server::replicated_log::LogEngine;
use roundtable::server::settings::Retain;

impl World {
    /// Checks that servers with the same applied entries have the same state, except for discarded messages.
    fn compare_states(&mut self) {
        let mut known: BTreeMap<u64, (NodeId, Vec<u8>)> = BTreeMap::new();
        for machine in &self.machines {
            let log = machine.running.as_ref().and_then(|running| running.node.log_engine());
            let Some((applied, state)) = log.map(LogEngine::state_without_messages) else {
                continue;
            };
            if let Err(why) = self.members.check(&state) {
                self.violation =
                    Some(Violation::new("state", format!("{} {why}", machine.id), &[]));
                return;
            }
            let (first, same) =
                known.entry(applied).or_insert_with(|| (machine.id.clone(), state.clone()));
            if *same != state {
                let detail = format!("{first} and {} applied {applied} and differ", machine.id);
                self.violation = Some(Violation::new("state", detail, &[]));
                return;
            }
        }
    }

    /// Checks that all servers with a log know the same sessions, and that those are online whose clients are, in the rooms that their users
    /// entered.
    fn compare_presence(&mut self) {
        let online = self.people.iter().filter(|person| person.session.is_online());
        let mut there: Vec<(String, Vec<String>)> = online
            .map(|person| (person.user.clone(), person.rooms.keys().cloned().collect()))
            .collect();
        there.sort();
        let mut known = BTreeMap::new();
        for machine in &self.machines {
            let Some(node) = machine.running.as_ref().map(|running| &running.node) else {
                continue;
            };
            let Some(log) = node.log_engine() else { continue };
            let all = node.presence.all();
            let all: BTreeMap<&String, _> = all
                .map(|(id, info)| (id, (&info.user, &info.node, info.epoch, &info.rooms)))
                .collect();
            let here = node.presence.all().filter(|(_, info)| info.away_since.is_none());
            let mut told: Vec<_> = here
                .map(|(_, info)| {
                    (info.user.to_string(), info.rooms.iter().map(String::from).collect::<Vec<_>>())
                })
                .collect();
            told.iter_mut().for_each(|(_, rooms)| rooms.retain(|room| room != drafts::ROOM));
            told.sort();
            let is_same = *known.entry(log.storage.applied()).or_insert_with(|| all.clone()) == all;
            if told != there || !is_same {
                let detail =
                    format!("{} knows {all:?}, and {told:?} are online, not {there:?}", machine.id);
                self.violation.get_or_insert(Violation::new("online", detail, &[]));
                return;
            }
        }
    }

    /// Judges what users saw.
    pub(super) fn judge(&mut self) {
        let all: Vec<String> = self.machines.iter().map(|machine| machine.id.to_string()).collect();
        let leader = self.rightful_leader().map(|leader| leader.to_string());
        for reader in 0..self.machines.len() {
            let person = &self.people[self.plan.clients + reader];
            let status = person.status.clone();
            let one = status == Some((leader.clone(), all.clone()));
            if !one {
                let detail = format!("n{} says of leader and ring: {status:?}", reader + 1);
                self.violate("one ring", detail, &[]);
                return;
            }
        }
        self.compare_states();
        self.compare_presence();
        if self.violation.is_some() {
            return;
        }
        let judged =
            check(&self.history, self.promise()).and_then(|()| check_answered(&self.history));
        let stored = || self.compare_stores().map_err(|why| Violation::new("history", why, &[]));
        self.violation = judged.and_then(|()| self.check_screens()).and_then(|()| stored()).err();
    }

    /// The guarantees that the plan leaves.
    pub(super) fn promise(&self) -> Promise {
        let order = order_of(self.design);
        let one_at_a_time = self.plan.class == Class::OneAtATime && self.plan.nodes > 1;
        let strict = one_at_a_time || order == Order::Total;
        let whole = self.plan.class == Class::OneAtATime;
        // What was dropped cannot be read.
        let linearizable = self.design != Design::Ring && self.plan.retain == Retain::Everything;
        Promise { order, shown_survives: strict, whole, linearizable }
    }
}
