//! Servers: steps and their effects, timers, disks, starts, crashes and pauses.

use std::time::Duration;

use super::super::agenda::{Event, Host, MS, Micros, SECOND};
use super::super::checker::{Order, order_of};
use super::super::links::end_of;
use super::super::machine::{Effect, Running, Wires, new_disk};
use super::super::plan::{Class, chance};
use super::super::time::WALL_START_MS;
use super::{World, instant};
use roundtable::domain::{Incarnation, NodeId, RoomId};
use roundtable::network::ConnId;
use roundtable::server::replicated_log::SnapshotCounts;
use roundtable::server::settings::{NodeConfig, Timing};
use roundtable::server::{Design, ServerNode, ServerState, Step, settings::AckRule};
use roundtable::storage::{LogEvent, LogIndex};
use roundtable::trace::event::Kind;

mod sleepers;

/// How often timeouts are checked, as in production.
const CHECK_INTERVAL: Micros = 50 * MS;
/// For this long after it wakes up, a server must not declare another one dead.
const ACCUSE_AFTER: Micros = 600 * MS;

impl World {
    /// Steps the server of `host`, and performs its effects. Returns `None` if it does not run.
    pub(super) fn step<R>(
        &mut self,
        host: Host,
        body: impl FnOnce(&mut ServerNode, &Step) -> R,
    ) -> Option<R> {
        let now = self.agenda.now();
        let machine = &mut self.machines[host];
        let local = machine.clock(now);
        let running = machine.running.as_mut()?;
        let traced = running.tracer.as_ref().map(|tracer| {
            tracer.begin(now);
            tracer.around(&running.cm)
        });
        let step = Step {
            now: instant(local),
            wall_ms: (WALL_START_MS + machine.wall_offset + local / MS)
                .saturating_add_signed(machine.wall_error),
            cm: traced.as_ref().map_or(&running.cm, |traced| traced),
            log: &machine.disk,
            trace: running.tracer.as_ref(),
        };
        let result = body(&mut running.node, &step);
        running.node.settle(&step);
        while running.node.has_more_to_do() {
            running.node.settle(&step);
        }
        if let Some(tracer) = &running.tracer {
            tracer.end(&running.node.standing());
        }
        let effects = running.cm.take();
        let counts = running.node.log_engine().map_or_default(|log| log.snapshots);
        let before = std::mem::replace(&mut running.snapshots, counts);
        let fatal = running.node.fatal().map(str::to_string);
        let has_old_copy = running.node.has_old_copy();
        self.tell_snapshots(host, before, counts);
        self.tell_state(host);
        self.check_step(host);
        for effect in effects {
            self.apply(host, effect);
        }
        self.begin_sync(host);
        self.await_log(host);
        self.await_store(host);
        if fatal.is_some() && has_old_copy {
            self.start_as_wiped(host);
        } else if let Some(reason) = fatal {
            let id = self.machines[host].id.to_string();
            self.violate("runs", format!("{id} ends itself: {reason}"), &[&id]);
        }
        Some(result)
    }

    /// Checks properties that users cannot see: a server never returns to an earlier term, and a server that was paused does not declare
    /// others dead because of its own pause.
    fn check_step(&mut self, host: Host) {
        let now = self.agenda.now();
        let cluster = self.cluster_of(host);
        let alone_asleep = self.plan.class == Class::OneAtATime;
        let machine = &mut self.machines[host];
        let Some(running) = &mut machine.running else { return };
        let term = running.node.term();
        if term != running.term.as_ref() {
            if term < running.term.as_ref() {
                let detail =
                    format!("{} goes back from {:?} to {term:?}", machine.id, running.term);
                self.violate("term", detail, &[]);
                return;
            }
            running.term = term.cloned();
        }
        let leads = running.node.state() == ServerState::Leader;
        if let Some(term) = term.filter(|_| leads && order_of(self.design) == Order::Total) {
            let leader = self.leaders.entry((cluster.start, term.counter));
            let first = leader.or_insert_with(|| machine.id.clone()).clone();
            if first != machine.id {
                let detail = format!("{} and {first} both lead in term {term}", machine.id);
                self.violate("one leader", detail, &[]);
                return;
            }
        }
        let just_woke = machine.woke_at.is_some_and(|at| now < at + ACCUSE_AFTER);
        if alone_asleep && just_woke && running.node.live_servers() < cluster.len() {
            let detail = format!("{} was suspended and declares others dead", machine.id);
            self.violate("accuses", detail, &[]);
        }
    }

    /// Whether the server of `host` believes that it leads in a term of Raft that has ended already.
    pub(super) fn is_deposed(&self, host: Host) -> bool {
        let Some(running) = &self.machines[host].running else { return false };
        let newest = self.leaders.last_key_value().map(|((_, term), _)| *term);
        let own = running.node.term().map(|term| term.counter);
        running.node.state() == ServerState::Leader && own < newest
    }

    /// Counts and records snapshots.
    fn tell_snapshots(&mut self, host: Host, before: SnapshotCounts, now: SnapshotCounts) {
        let kinds = [
            ("snapshot", now.made > before.made),
            ("snapshot recovered", now.recovered > before.recovered),
            ("snapshot installed", now.installed > before.installed),
            ("forgot", now.forgot > before.forgot),
            ("blocks installed", now.installed > before.installed && self.names_blocks(host)),
            ("blocks forgotten", now.forgot > before.forgot && self.names_blocks(host)),
        ];
        for (what, _) in kinds.into_iter().filter(|(_, happened)| *happened) {
            self.tell(|| format!("n{}: {what}", host + 1));
            self.count(what);
        }
    }

    /// Updates what servers can know. Must be called before each use, and before each change of a cut or of a server's state.
    pub(super) fn let_word_around(&mut self) {
        if order_of(self.design) != Order::Total {
            return;
        }
        let Self { machines, links, heard, .. } = self;
        let awake =
            |host: Host| machines[host].running.is_some() && machines[host].asleep.is_none();
        heard.advance(self.agenda.now(), awake, |from, to| links.is_cut(from, to));
    }

    /// Checks an acknowledgement by the server of `host` for `text`, which was written at `written`. With one order, a majority must have
    /// stored the message since then, and this server must have been able to learn that.
    pub(super) fn check_majority(&mut self, host: Host, text: &str, written: Micros) {
        if order_of(self.design) != Order::Total {
            return;
        }
        self.let_word_around();
        if !self.heard.of_majority(host, written) {
            let id = self.machines[host].id.to_string();
            let detail = format!(
                "{id} acknowledged {text}, but has not heard from a majority since it was written"
            );
            self.violate("majority", detail, &[text, &id]);
        }
    }

    /// Records a change of role.
    fn tell_state(&mut self, host: Host) {
        if !self.trace.is_on() {
            return;
        }
        let machine = &mut self.machines[host];
        let Some(running) = &mut machine.running else { return };
        let node = &running.node;
        let ring: Vec<String> = node.ring().iter().map(NodeId::to_string).collect();
        let leader = node.leader_id().map_or_else(|| "nobody".into(), |leader| leader.to_string());
        let ready = if node.is_ready() { "ready" } else { "starting" };
        let told = format!("{} {ready}, leader {leader}, ring {}", node.state(), ring.join(" "));
        if running.told != told {
            let line = format!("{} is {told}", machine.id);
            running.told = told;
            self.tell(|| line);
        }
    }

    fn apply(&mut self, host: Host, effect: Effect) {
        let Some(running) = &mut self.machines[host].running else { return };
        match effect {
            Effect::ToNode(id, frame) => {
                if let Some(conn) = running.peers.get(&id).copied() {
                    self.send(conn, frame);
                }
            }
            Effect::ToAll(frame) => {
                let conns: Vec<ConnId> = running.peers.values().copied().collect();
                for conn in conns {
                    self.send(conn, frame.clone());
                }
            }
            Effect::ToConn(conn, frame) => self.send(conn, frame),
            Effect::Close(conn) => self.close(conn),
            Effect::Resume(conn) => self.wake_reader(conn),
            Effect::BindPeer(conn, id) => {
                if let Some(former) = running.peers.insert(id, conn).filter(|old| *old != conn) {
                    self.close(former);
                }
            }
            Effect::BindClient(conn, session) => {
                let former = running.clients.insert(session, conn).filter(|old| *old != conn);
                if let Some(former) = former {
                    self.close(former);
                }
            }
            Effect::Dial(address) => self.dial_server(host, &address),
            Effect::Udp(frame, to) => {
                // With an address it would answer a client, but no simulated client sends requests over UDP.
                if to.is_none() {
                    self.broadcast(host, &frame);
                }
            }
        }
    }

    /// Removes `conn` from the server's peers and clients.
    pub(super) fn unbind(&mut self, host: Host, conn: ConnId) {
        if let Some(running) = &mut self.machines[host].running {
            running.peers.retain(|_, bound| *bound != conn);
            running.clients.retain(|_, bound| *bound != conn);
            running.cm.forget(conn);
        }
    }

    /// Lets a waiting reader try again soon. A reader that is not waiting skips its next wait.
    fn wake_reader(&mut self, conn: ConnId) {
        let (conn, side) = end_of(conn);
        let pause = self.rng.u64(1..100);
        let Some(link) = self.links.get(conn) else { return };
        let end = &mut link.ends[side];
        if end.held.is_some() && !end.token {
            self.agenda.after(pause, Event::Resume { conn, side });
        }
        end.token = true;
    }

    // ------------------------------------------------------------ ticks and disks

    pub(super) fn tick_heartbeat(&mut self, host: Host, life: u64) {
        if self.machines[host].life != life {
            return;
        }
        self.step(host, ServerNode::tick_heartbeat);
        let interval = Timing::default().detector.heartbeat_interval;
        let pause = self.machines[host].truly(micros(interval));
        self.agenda.after(pause, Event::Heartbeat { host, life });
    }

    pub(super) fn tick_timeouts(&mut self, host: Host, life: u64) {
        if self.machines[host].life != life {
            return;
        }
        self.step(host, ServerNode::tick_timeouts);
        let pause = self.machines[host].truly(CHECK_INTERVAL);
        self.agenda.after(pause, Event::Timeouts { host, life });
    }

    fn begin_sync(&mut self, host: Host) {
        let disks = self.plan.disks;
        let machine = &mut self.machines[host];
        let Some(index) = machine.disk.begin_sync() else { return };
        let late = chance(&mut machine.rng, disks.late);
        let takes = if late {
            machine.rng.u64(20..1000) * MS
        } else {
            machine.rng.u64(disks.sync.0..=disks.sync.1)
        };
        let life = machine.life;
        self.agenda.after(takes, Event::Synced { host, life, index });
        if std::mem::take(&mut machine.doomed) {
            machine.fated = true;
            let pause = machine.rng.u64(0..=takes);
            self.agenda.after(pause, Event::Crash { host, life });
        }
        if late {
            self.count("slow sync");
        }
    }

    pub(super) fn synced(&mut self, host: Host, life: u64, index: LogIndex) {
        if self.machines[host].life != life || self.machines[host].running.is_none() {
            return;
        }
        self.tell(|| format!("n{} has synced {index}", host + 1));
        self.machines[host].disk.end_sync(index);
        self.check_new_snapshot(host);
        self.step(host, |node, step| {
            step.trace_log(&LogEvent::Synced(index));
            node.on_synced(index);
        });
    }

    /// Schedules the delivery of the disk's events to the server, in a separate step.
    fn await_log(&mut self, host: Host) {
        let machine = &mut self.machines[host];
        if machine.disk.has_events() {
            let (life, pause) = (machine.life, machine.rng.u64(1..2 * MS));
            self.agenda.after(pause, Event::LogSaid { host, life });
        }
    }

    /// Delivers the disk's events to the server of `host`, in order.
    pub(super) fn hear_log(&mut self, host: Host, life: u64) {
        let machine = &self.machines[host];
        if machine.life != life || machine.running.is_none() {
            return;
        }
        for event in machine.disk.take_events() {
            if matches!(event, LogEvent::ReadRecords { .. }) {
                self.count("read from the disk");
            }
            self.step(host, |node, _| node.on_log_event(event));
        }
    }

    // ------------------------------------------------------------ lives

    /// The configuration of the server of `host` for its start as `incarnation`.
    fn config_of(&mut self, host: Host, incarnation: &Incarnation) -> NodeConfig {
        let (nodes, cluster) = (self.cluster_size, self.cluster_of(host));
        // Parts of a ring that were founded separately merge only if one of them is told about the other.
        let known = self.plan.known_peers.max(usize::from(self.design == Design::Ring));
        let peers: Vec<String> =
            self.machines[cluster].iter().take(known).map(|m| m.address.to_string()).collect();
        let machine = &mut self.machines[host];
        NodeConfig {
            server_id: machine.id.clone(),
            incarnation: incarnation.clone(),
            disk_id: machine.disk.id.clone(),
            address: machine.address.clone(),
            cluster: "sim".into(),
            key: self.plan.key.clone(),
            design: self.design,
            election: self.election,
            peers,
            rooms: self.plan.rooms.iter().take(usize::from(nodes > 2)).map(RoomId::from).collect(),
            discovery: self.plan.discovery,
            admission: self.admission,
            timing: Timing::default(),
            bootstrap_expect: Some(nodes),
            recover: machine.recover,
            ack: AckRule::default(),
            compact_after: self.plan.compact_after,
            retain: self.plan.retain,
            retain_rooms: Vec::new(),
            erase_within: roundtable::server::settings::ERASE_WITHIN,
            log_tail_bytes: self.plan.log_tail_bytes,
            uncommitted_bytes_max: self.plan.uncommitted_bytes_max,
            limits: roundtable::server::settings::ClientLimits::default(),
            seed: machine.rng.u64(..),
        }
    }

    /// Starts the server of `host` from its disk.
    pub(super) fn restart(&mut self, host: Host, life: u64) {
        if self.machines[host].life != life || self.machines[host].running.is_some() {
            return;
        }
        self.let_word_around();
        let window = self.plan.weather.client_window;
        let now = self.agenda.now();
        let machine = &mut self.machines[host];
        machine.life += 1;
        let life = machine.life;
        let incarnation = machine.disk.start(&machine.id, &mut machine.rng);
        let config = self.config_of(host, &incarnation);
        let machine = &mut self.machines[host];
        let begun = instant(machine.clock(now));
        let mut node = ServerNode::new(config.clone(), begun);
        // Sometimes the later of two snapshots is damaged.
        let mut damaged =
            usize::from(machine.disk.snapshots().len() == 2 && machine.rng.u8(0..4) == 0);
        let mut lost = machine.disk.recover(&mut node, damaged).err();
        if lost.is_some() && damaged > 0 {
            // The leader's snapshot has replaced entries that the older snapshot needs. The server would notice that and count as wiped,
            // and too many servers may be wiped at once. So the simulator does not damage the snapshot.
            damaged = 0;
            node = ServerNode::new(config, begun);
            lost = machine.disk.recover(&mut node, damaged).err();
        }
        machine.disk.set_aside(damaged);
        self.open_store(host, &mut node);
        let machine = &mut self.machines[host];
        let recovered = machine.disk.kept();
        let tracing = self.tracing.as_ref();
        let running = Running {
            node,
            cm: Wires::new(window),
            peers: std::collections::BTreeMap::new(),
            clients: std::collections::BTreeMap::new(),
            term: None,
            told: String::new(),
            snapshots: SnapshotCounts::default(),
            tracer: tracing.map(|tracing| tracing.start(&machine.id, &incarnation, now)),
        };
        machine.running = Some(Box::new(running));
        let ticks = [machine.rng.u64(0..100 * MS), machine.rng.u64(0..50 * MS)];
        self.tell(|| format!("n{} starts as {incarnation} with {recovered} records", host + 1));
        if damaged > 0 {
            self.count("snapshot damaged");
        }
        if let Some(lost) = lost {
            let id = self.machines[host].id.to_string();
            self.violate("runs", format!("{id} has lost something: {lost}"), &[&id]);
        }
        self.step(host, |node, step| node.start_failure_detection(step));
        self.agenda.after(ticks[0], Event::Heartbeat { host, life });
        self.agenda.after(ticks[1], Event::Timeouts { host, life });
    }

    /// Crashes the machine of `host`, if it has not restarted since.
    pub(super) fn crash_life(&mut self, host: Host, life: u64) {
        let machine = &mut self.machines[host];
        if machine.life == life && std::mem::take(&mut machine.fated) {
            self.crash(host, false);
        }
    }

    /// Crashes the machine of `host` at once. Its connections are reset, as far as the network allows.
    pub(super) fn crash(&mut self, host: Host, wipe: bool) {
        self.let_word_around();
        self.note(host, Kind::Crash, None, || {
            if wipe { "crashes and loses its disk" } else { "crashes" }.into()
        });
        self.crash_store(host);
        let machine = &mut self.machines[host];
        if machine.running.take().is_none() {
            return;
        }
        (machine.asleep, machine.woke_at, machine.doomed) = (None, None, false);
        machine.life += 1;
        let lost = machine.disk.crash(&mut machine.rng);
        if wipe {
            machine.disk = new_disk(&mut machine.rng);
        }
        let how = if wipe { "loses its disk" } else { "crashes" };
        self.tell(|| format!("n{} {how}; {lost} records were not synced and are lost", host + 1));
        self.count(if wipe { "wipe" } else { "crash" });
        if lost > 0 {
            self.count("lost tail");
        }
        for (conn, side) in self.links.ends_of(host) {
            self.shut(conn, side);
            self.send_reset(conn, 1 - side, "reset");
        }
    }

    /// The server of `host` learned that its disk is an old copy. It restarts with the same data under another disk id, once its old
    /// connections are closed.
    fn start_as_wiped(&mut self, host: Host) {
        self.crash(host, false);
        let machine = &mut self.machines[host];
        machine.disk.id = format!("{:016x}", machine.rng.u64(..));
        let life = machine.life;
        self.count("old copy found out");
        self.agenda.after(SECOND, Event::Restart { host, life });
    }

    /// Records a fault of `host`, or of the path from it to `to`, in the server's trace.
    pub(super) fn note(
        &self,
        host: Host,
        kind: Kind,
        to: Option<Host>,
        say: impl FnOnce() -> String,
    ) {
        let (Some(tracing), Some(machine)) = (&self.tracing, self.machines.get(host)) else {
            return;
        };
        let peer = to.and_then(|to| self.machines.get(to)).map(|machine| &machine.id);
        if to.is_none() || peer.is_some() {
            tracing.note(machine, self.agenda.now(), kind, peer, say);
        }
    }
}

fn micros(span: Duration) -> Micros {
    u64::try_from(span.as_micros()).unwrap_or(Micros::MAX)
}
