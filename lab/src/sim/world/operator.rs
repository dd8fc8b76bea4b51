//! An operator of the design `raft`, who removes random voters, even the leader, and adds them again.
//!
//! The operator removes only one voter at a time, and only if the number of voters is odd. Then the size of a majority does not change,
//! which the check of what servers can have [heard](super::super::heard) relies on.
//!
//! The operator relies on the list of members, and reads it again before each act. A leader that has just woken up and has been replaced
//! may show an old list for a moment.

use super::super::Options;
use super::super::agenda::{Host, MS, Micros, SECOND};
use super::super::plan::stream;
use super::{Stage, World};
use roundtable::protocol::content::{MemberContent, MemberList, MemberRole};
use roundtable::server::Design;
use roundtable::server::ServerState;

/// The state of the operator.
#[derive(Debug)]
pub(super) struct Operator {
    rng: fastrand::Rng,
    /// The time of the next act; `None` if the voters never change.
    next_at: Option<Micros>,
    /// The mean time between two acts.
    pause: Micros,
    /// The removed server.
    out: Option<Host>,
}

impl Operator {
    /// The operator of a cluster of `nodes` servers. It does nothing if `options` exclude it, and in every third run that is not a year.
    pub(super) fn new(seed: u64, options: &Options, nodes: usize, may_act: bool) -> Self {
        let mut rng = stream(seed, "operator", 0);
        let acts = may_act && options.design != Design::Ring && nodes >= 3 && nodes % 2 == 1;
        let acts = acts && (rng.u32(0..3) > 0 || options.year.is_some());
        let pause = rng.u64(500..8_000) * MS;
        let next_at = acts.then(|| rng.u64(3 * SECOND..15 * SECOND));
        Self { rng, next_at, pause, out: None }
    }

    /// Whether the server of `host` is removed, and need not accept clients.
    pub(super) fn has_out(&self, host: Host) -> bool {
        self.out == Some(host)
    }

    /// Whether a majority is left if one of the voters loses its disk. That is not so with two voters.
    pub(super) fn leaves_enough(&self, nodes: usize) -> bool {
        self.out.is_none() || nodes > 3
    }

    fn rest(&mut self, now: Micros) {
        self.next_at = Some(now + self.rng.u64(0..=2 * self.pause));
    }
}

impl World {
    /// Performs the operator's act if it is due. A refused request is repeated at the next check.
    pub(super) fn operate(&mut self) {
        let Some(next_at) = self.operator.next_at else { return };
        let (calm, due) = (self.stage != Stage::Faults, self.agenda.now() >= next_at);
        if !calm && !due {
            return;
        }
        let Some(leader) = self.present_leader() else { return };
        let Some(list) = self.ask_leader(leader, &MemberContent::List) else { return };
        if self.operator.out.is_none() {
            self.operator.out = self.missing(&list);
        }
        match self.operator.out {
            Some(host) => self.let_in(leader, host, &list),
            None if !calm => self.take_out(leader, &list),
            None => {}
        }
    }

    /// A server that is not a voter and is not about to become one.
    fn missing(&self, list: &MemberList) -> Option<Host> {
        let is_missing = |host: &Host| {
            let member = list.get(&self.machines[*host].id);
            member.is_none_or(|member| member.role == MemberRole::Learner)
        };
        (0..self.machines.len()).find(is_missing)
    }

    /// The server that leads in the highest term.
    pub(super) fn present_leader(&self) -> Option<Host> {
        self.leader_beside(0)
    }

    /// The same in the cluster of `host`.
    pub(super) fn leader_beside(&self, host: Host) -> Option<Host> {
        let leads = |host: &Host| {
            let machine = &self.machines[*host];
            let node = &machine.running.as_ref().filter(|_| machine.asleep.is_none())?.node;
            (node.state() == ServerState::Leader).then(|| (node.term().cloned(), *host))
        };
        self.cluster_of(host).filter_map(|host| leads(&host)).max().map(|(_, host)| host)
    }

    /// Sends a request to the leader; `None` if it refuses.
    pub(super) fn ask_leader(
        &mut self,
        leader: Host,
        request: &MemberContent,
    ) -> Option<MemberList> {
        match self.step(leader, |node, step| node.do_member_request(request, step))?? {
            MemberContent::Listed(list) => Some(list),
            MemberContent::Refused { reason, .. } => {
                self.tell(|| format!("n{} refuses the operator: {reason}", leader + 1));
                None
            }
            _ => None,
        }
    }

    /// Removes a voter, if all servers are voters.
    fn take_out(&mut self, leader: Host, list: &MemberList) {
        let all = self.machines.len();
        let votes = |host: Host| {
            let member = list.get(&self.machines[host].id);
            member.is_some_and(|member| member.role == MemberRole::Voter)
        };
        if !list.settled || !(0..all).all(votes) {
            return;
        }
        let takes_leader = self.operator.rng.u32(0..3) == 0;
        let host = if takes_leader { leader } else { self.operator.rng.usize(0..all) };
        let id = self.machines[host].id.clone();
        if self.ask_leader(leader, &MemberContent::Remove { id }).is_none() {
            return;
        }
        self.tell(|| format!("an operator removes n{} at n{}", host + 1, leader + 1));
        self.count(if host == leader { "leader removed" } else { "voter removed" });
        self.operator.out = Some(host);
        let now = self.agenda.now();
        self.operator.rest(now);
    }

    /// Adds the removed server again. If the removal was lost with its leader, the list shows that the server is still a voter.
    fn let_in(&mut self, leader: Host, host: Host, list: &MemberList) {
        let id = self.machines[host].id.clone();
        match list.get(&id).map(|member| member.role) {
            Some(MemberRole::Voter) if list.settled => {
                self.tell(|| format!("n{} votes again", host + 1));
                self.operator.out = None;
                let now = self.agenda.now();
                self.operator.rest(now);
            }
            Some(MemberRole::Voter | MemberRole::Joining | MemberRole::Wiped) => {}
            Some(MemberRole::Learner) | None => {
                // A server without other peers knows nobody after a wipe, so the leader must be given its address.
                let knows_nobody = host == 0 && self.plan.known_peers == 1 && !self.plan.discovery;
                let address = knows_nobody.then(|| self.machines[host].address.clone());
                let request = MemberContent::Add { id, address };
                if self.ask_leader(leader, &request).is_some() {
                    self.count("voter added");
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::super::Faults;
    use super::super::super::plan::Plan;
    use super::*;

    #[test]
    fn who_is_out_without_the_operators_knowledge_is_let_in() {
        let faults = Faults { member: true, ..Faults::NONE };
        let nodes = Some(3);
        let options = Options { design: Design::Raft, nodes, faults, ..Options::default() };
        let acts = |seed: &u64| Operator::new(*seed, &options, 3, true).next_at.is_some();
        let seed = (1..100).find(acts).expect("an operator who acts");
        let mut world = World::new(seed, Plan::draw(seed, &options), &options);
        world.start_all();
        let request = MemberContent::Remove { id: world.machines[0].id.clone() };
        loop {
            assert!(world.goes_on());
            let leader = world.present_leader();
            if leader.is_some_and(|leader| world.ask_leader(leader, &request).is_some()) {
                break;
            }
        }
        assert_eq!(world.operator.out, None);
        while world.goes_on() {}
        assert!(world.violation.is_none(), "{:?}", world.violation);
        assert!(world.counters.contains_key("voter added"));
    }
}
