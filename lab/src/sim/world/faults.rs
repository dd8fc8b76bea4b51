//! The faults of the plan, and the end of a run: healing, recovery, and final readers.

use super::super::agenda::{Event, Host, MS, Micros, SECOND};
use super::super::drafts;
use super::super::person::Stay;
use super::super::plan::{Class, Fault, FaultKind, Plan};
use super::{Stage, World};
use roundtable::domain::NodeId;
use roundtable::server::{Design, ServerNode, ServerState};

/// How often to check whether the next fault is due, or whether the cluster has recovered.
const LOOK: Micros = 100 * MS;
/// How long all servers must have been connected before the next one fails.
const REPAIR: Micros = 3 * SECOND;
/// How long a server that is stopped may take to hand over leadership, as in production.
const HAND_OVER: Micros = SECOND;
/// How long users continue after everything works again.
const TALK_ON: Micros = 2 * SECOND;
/// How long a cluster without faults may take to recover.
pub(super) const REST_LIMIT: Micros = 30 * SECOND;
/// How much longer a leader of `sequencer` may wait before it hands over to a higher id that it has often lost.
const HANDOVER_LIMIT: Micros = 64 * SECOND;
/// How long the final readers may take.
const READ_LIMIT: Micros = 120 * SECOND;
/// The final readers are done if none has received anything for this long. Live messages that arrive during the history come after it.
const READ_PAUSE: Micros = SECOND;
/// How long the final readers read at least, so that late and duplicate deliveries are noticed.
const READ_AT_LEAST: Micros = 5 * SECOND;

/// The state of the plan's faults.
#[derive(Debug)]
pub(super) struct Injector {
    next: usize,
    /// The active fault, if faults come one at a time.
    active: Option<usize>,
    /// Since when all servers are connected, or (partitions) since when the run waits for the next fault.
    since: Option<Micros>,
    /// Which cuts are active.
    cut: Vec<bool>,
    /// Which faults are over.
    over: Vec<bool>,
    /// Until when an election counts as the handover that the end of the run has waited for.
    hands_over_until: Micros,
}

impl Injector {
    pub(super) fn new(plan: &Plan) -> Self {
        let none = vec![false; plan.faults.len()];
        Self {
            next: 0,
            active: None,
            since: None,
            cut: none.clone(),
            over: none,
            hands_over_until: 0,
        }
    }
}

impl World {
    /// Checks whether something is due.
    pub(super) fn look(&mut self) {
        let now = self.agenda.now();
        self.operate();
        if self.plan.clients > 0 {
            self.manage_accounts();
        }
        self.look_at_stores();
        self.check_day_ends();
        self.look_at_clocks();
        match self.stage {
            Stage::Faults if now >= self.plan.lasts || self.events >= self.steps_max => {
                self.heal_all();
            }
            Stage::Faults => self.inject(),
            Stage::Healing(since) => self.await_rest(since),
            Stage::LastingCut => self.await_progress(),
            Stage::Reading(since) => self.await_readers(since),
        }
        if !self.over {
            self.agenda.after(LOOK, Event::Look);
        }
    }

    // ------------------------------------------------------------ faults

    fn inject(&mut self) {
        let now = self.agenda.now();
        let fault = self.plan.faults.get(self.injector.next);
        let Some(fault) = fault.filter(|fault| !fault.is_lasting_cut()).cloned() else { return };
        let calm = match self.plan.class {
            Class::Partitions => true,
            Class::OneAtATime => self.injector.active.is_none() && self.is_whole(),
        };
        if !calm {
            self.injector.since = None;
            return;
        }
        let since = *self.injector.since.get_or_insert(now);
        let repair = if self.plan.class == Class::OneAtATime { REPAIR } else { 0 };
        if now >= since + repair + fault.pause {
            self.injector.since = None;
            self.begin(self.injector.next, &fault);
            self.injector.next += 1;
        }
    }

    /// Whether every server runs, is ready, and is connected to all others. Servers that the operator removed need not be ready.
    fn is_whole(&self) -> bool {
        self.machines.iter().enumerate().all(|(host, machine)| {
            let Some(running) = machine.running.as_ref().filter(|_| machine.asleep.is_none())
            else {
                return false;
            };
            let servers = &running.node.servers;
            let linked = servers.values().filter(|info| info.conn.is_some() && info.is_live());
            let serves = running.node.is_ready() || self.operator.has_out(host);
            serves && linked.count() + 1 == self.machines.len()
        })
    }

    /// Adds a fault to a plan whose faults have all begun, and begins it.
    pub(super) fn strike(&mut self, kind: FaultKind, lasts: Micros) {
        let fault = Fault { pause: 0, lasts, kind };
        self.plan.faults.push(fault.clone());
        self.injector.cut.push(false);
        self.injector.over.push(false);
        self.begin(self.injector.next, &fault);
        self.injector.next += 1;
    }

    fn begin(&mut self, number: usize, fault: &Fault) {
        self.injector.active = Some(number);
        let copies: Vec<_> = self.machines.iter().map(|machine| machine.disk.copy()).collect();
        match &fault.kind {
            FaultKind::Crash(host) => self.doom(*host),
            FaultKind::Wipe(host) => {
                self.crash(*host, self.operator.leaves_enough(self.machines.len()));
            }
            FaultKind::Restore(host) => self.restore(*host),
            FaultKind::Sleep(host) => self.sleep(*host, fault.lasts),
            FaultKind::Stop(host) => self.stop(*host),
            FaultKind::Full(host) => self.set_full(*host, true),
            FaultKind::Clock(host, error) => {
                self.machines[*host].wall_error = *error;
                self.count("wrong clock");
            }
            FaultKind::Night => self.pass_night(),
            FaultKind::Cut { shape, pairs, flaps } => {
                self.tell(|| format!("{shape}: {pairs:?}"));
                self.count(shape);
                self.set_cut(number, pairs, true);
                if let Some((host, _)) = pairs.first().filter(|_| *shape == "isolation") {
                    self.shake_off_clients(*host);
                }
                if let Some(flaps) = flaps {
                    self.agenda.after(*flaps, Event::FaultTurns { fault: number, turn: 1 });
                }
            }
        }
        for (machine, copy) in self.machines.iter_mut().zip(copies) {
            machine.copy = Some(copy);
        }
        self.agenda.after(fault.lasts, Event::FaultTurns { fault: number, turn: 0 });
    }

    /// The server crashes, and its disk is replaced by an older copy. If too few other servers can vote, it only crashes.
    fn restore(&mut self, host: Host) {
        self.crash(host, false);
        let machine = &mut self.machines[host];
        let same = machine.copy.take_if(|copy| copy.id == machine.disk.id);
        if let Some(mut copy) = same.filter(|_| self.operator.leaves_enough(self.plan.nodes)) {
            copy.crash(&mut machine.rng);
            machine.disk = copy;
            self.tell(|| format!("n{} is put back to an older copy of its disk", host + 1));
            self.count("old copy");
        }
    }

    /// The server hands over leadership, and its process ends.
    fn stop(&mut self, host: Host) {
        self.step(host, ServerNode::resign);
        let machine = &mut self.machines[host];
        let leads = machine.running.as_ref().is_some_and(|running| running.node.hands_over());
        machine.fated = true;
        let ends = Event::Crash { host, life: machine.life };
        self.agenda.after(if leads { HAND_OVER } else { 0 }, ends);
        self.count("stop");
    }

    /// Fills the disk of `host`, or makes room on it.
    fn set_full(&mut self, host: Host, is_full: bool) {
        self.machines[host].disk.set_full(is_full);
        // After a step the disk reports its events, and syncs what waits.
        self.step(host, |_, _| ());
        if is_full {
            self.count("full disk");
        }
    }

    /// The server crashes now, or at the worst moment: during its next write.
    fn doom(&mut self, host: Host) {
        let machine = &mut self.machines[host];
        if machine.rng.bool() {
            self.crash(host, false);
        } else if machine.running.is_some() {
            machine.doomed = true;
        }
    }

    /// Some clients of a server that is being cut off lose their connection before all their messages are acknowledged. They send these
    /// again to another server, where the messages get a second stamp.
    fn shake_off_clients(&mut self, host: Host) {
        for (conn, side) in self.links.ends_of(host) {
            let Some(other) = self.links.get(conn).map(|link| link.ends[1 - side].host) else {
                continue;
            };
            if !self.is_server(other) && self.rng.bool() {
                let pause = self.rng.u64(0..SECOND);
                for side in [0, 1] {
                    self.agenda.after(pause, Event::Reset { conn, side, why: "reset" });
                }
            }
        }
    }

    pub(super) fn set_cut(&mut self, number: usize, pairs: &[(Host, Host)], on: bool) {
        if std::mem::replace(&mut self.injector.cut[number], on) == on {
            return;
        }
        for (from, to) in pairs {
            if on {
                self.cut(*from, *to);
            } else {
                self.heal(*from, *to);
            }
        }
    }

    /// A fault ends (`turn` 0), or its link flaps.
    pub(super) fn fault_turns(&mut self, number: usize, turn: u32) {
        let Some(fault) = self.plan.faults.get(number).cloned() else { return };
        // Turn 0 is the end of a fault, and also stops the flapping.
        if std::mem::replace(&mut self.injector.over[number], turn == 0) {
            self.injector.over[number] = true;
            return;
        }
        if turn == 0 && self.injector.active == Some(number) {
            self.injector.active = None;
        }
        match &fault.kind {
            FaultKind::Crash(host)
            | FaultKind::Wipe(host)
            | FaultKind::Restore(host)
            | FaultKind::Stop(host) => {
                // The server did not write anything in the meantime, so it does not crash.
                (self.machines[*host].doomed, self.machines[*host].fated) = (false, false);
                let life = self.machines[*host].life;
                self.restart(*host, life);
            }
            FaultKind::Full(host) => self.set_full(*host, false),
            FaultKind::Clock(host, _) => self.machines[*host].wall_error = 0,
            FaultKind::Sleep(_) | FaultKind::Night => {}
            FaultKind::Cut { pairs, flaps, .. } => {
                let on = turn > 0 && turn.is_multiple_of(2);
                self.tell(|| format!("{} {pairs:?}", if on { "cut again" } else { "healed" }));
                self.set_cut(number, pairs, on);
                if let Some(flaps) = flaps.filter(|_| turn > 0) {
                    self.agenda.after(flaps, Event::FaultTurns { fault: number, turn: turn + 1 });
                }
            }
        }
    }

    // ------------------------------------------------------------ the end

    /// Ends all faults.
    fn heal_all(&mut self) {
        self.tell(|| "everything works again".into());
        self.stage = Stage::Healing(self.agenda.now());
        for (number, fault) in self.plan.faults.clone().into_iter().enumerate() {
            self.injector.over[number] = true;
            if let FaultKind::Cut { pairs, .. } = &fault.kind {
                self.set_cut(number, pairs, false);
            }
        }
        for host in 0..self.machines.len() {
            (self.machines[host].doomed, self.machines[host].fated) = (false, false);
            self.machines[host].wall_error = 0;
            let life = self.machines[host].life;
            self.wake(host, life);
            self.restart(host, life);
        }
        if self.plan.class == Class::Partitions && self.plan.weather.join_resets > 0 {
            self.read_anew();
        }
    }

    /// Whether users have stopped sending messages.
    pub(super) fn is_quiet(&self) -> bool {
        matches!(self.stage, Stage::Healing(since) if self.agenda.now() > since + TALK_ON)
    }

    fn await_rest(&mut self, since: Micros) {
        let now = self.agenda.now();
        if now <= since + TALK_ON + SECOND {
            return;
        }
        self.widen_lines(since);
        if let Some(unrest) = self.unrest(self.rightful_leader()) {
            let awaits_handover =
                self.design == Design::Sequencer && self.unrest(self.leader_of_first()).is_none();
            if awaits_handover {
                self.injector.hands_over_until = now + SECOND;
            }
            let is_late_by_design = now < self.injector.hands_over_until;
            let limit = REST_LIMIT + if is_late_by_design { HANDOVER_LIMIT } else { 0 };
            if now > since + limit {
                let seconds = limit / SECOND;
                self.violate("rest", format!("{seconds} s after the last fault {unrest}"), &[]);
            }
            return;
        }
        if self.begin_lasting_cut() {
            return;
        }
        self.stage = Stage::Reading(now);
        let servers = self.machines.len();
        for reader in servers + self.plan.clients..servers * 2 + self.plan.clients {
            for room in self.plan.rooms.clone() {
                self.enter(reader, &room, u32::MAX);
            }
            self.read_drafts(reader);
            self.agenda.after(0, Event::Attempt { host: reader, attempt: 0 });
            self.agenda.after(0, Event::ClientTick { host: reader });
        }
    }

    /// The leader that a cluster without faults must have: the server with the highest id, or in `raft` any one that all agree on.
    pub(super) fn rightful_leader(&self) -> Option<NodeId> {
        match self.design {
            Design::Ring | Design::Sequencer => self.machines.last().map(|last| last.id.clone()),
            Design::Raft => self.leader_of_first(),
        }
    }

    fn leader_of_first(&self) -> Option<NodeId> {
        self.machines.first()?.running.as_ref()?.node.leader_id()
    }

    /// Why the cluster has not recovered under `leader` yet, if so.
    fn unrest(&self, leader: Option<NodeId>) -> Option<String> {
        let all: Vec<NodeId> = self.machines.iter().map(|machine| machine.id.clone()).collect();
        for machine in &self.machines {
            let Some(running) = &machine.running else {
                return Some(format!("{} does not run", machine.id));
            };
            let node = &running.node;
            if node.ring() != all {
                let ring: Vec<String> = node.ring().iter().map(NodeId::to_string).collect();
                return Some(format!("{} sees the ring {}", machine.id, ring.join(" ")));
            }
            if node.leader_id().is_none() || node.leader_id() != leader {
                return Some(format!("{} follows {:?}", machine.id, node.leader_id()));
            }
            // A server of the ring names its last leader during an election.
            if self.design == Design::Ring && node.state() == ServerState::ElectionInProgress {
                return Some(format!("{} is in an election", machine.id));
            }
            if !node.is_ready() {
                return Some(format!("{} accepts no clients", machine.id));
            }
        }
        for person in self.people.iter().filter(|person| !person.reads_only) {
            if let Some(chat) = person.session.outstanding().iter().next() {
                return Some(format!(
                    "{} of {} is not acknowledged",
                    chat.text.source(),
                    person.user
                ));
            }
            if let Some(change) = person.changes.first() {
                return Some(format!("{} has no answer", change.request.message_id));
            }
            if !person.session.is_online() {
                return Some(format!("{} is not connected", person.user));
            }
            if person.rooms.values().any(|stay| *stay == Stay::Leaving) {
                return Some(format!("{} cannot leave", person.user));
            }
        }
        None
    }

    fn await_readers(&mut self, since: Micros) {
        let now = self.agenda.now();
        let readers = self.people.iter().filter(|person| person.reads_only);
        let hosts: Vec<Host> = readers.clone().map(|reader| reader.host).collect();
        let rooms = self.plan.rooms.len();
        let reading = readers.clone().find(|reader| {
            let count = |what: &dyn Fn(&super::Act) -> bool| {
                reader.record.acts.iter().filter(|(_, act)| what(act)).count()
            };
            let joined = count(&|act| matches!(act, super::Act::Joined { .. }));
            // Counts what arrived, not what was shown to the user: duplicates are the checker's concern.
            let got = count(&|act| matches!(act, super::Act::Got { .. }));
            let reads_on = reader.record.acts.last().is_some_and(|(at, _)| now < at + READ_PAUSE);
            let lacks_drafts =
                reader.session.has_room(drafts::ROOM) && reader.screen.due != Some(0);
            joined < rooms
                || reads_on
                || lacks_drafts
                || got < reader.expects
                || reader.status.is_none()
        });
        let reading = reading.map(|reader| reader.user.clone()).or_else(|| self.lacks_blocks());
        if let Some(user) = reading {
            if now > since + READ_LIMIT {
                self.violate(
                    "rest",
                    format!("{user} cannot read everything within 120 s"),
                    &[&user],
                );
            }
            for host in hosts {
                let person = self.person(host);
                if person.session.is_online() && person.status.is_none() {
                    self.ask_status(host);
                }
            }
        } else if now > since + READ_AT_LEAST {
            self.over = true;
        }
    }
}
