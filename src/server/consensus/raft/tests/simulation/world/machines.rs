//! Starting servers, and the requests of clients.

use super::*;

impl World {
    pub(super) fn start(&mut self, host: usize) -> Result<(), String> {
        self.start_from_disk(host)?;
        if let Some(node) = &mut self.machines[host].node {
            (node.tuning.batch_bytes, node.tuning.chunk_bytes) = (self.batch_bytes, 64);
            node.tuning.unpacked_bytes = 700;
        }
        let life = self.machines[host].life;
        let pause = self.rng.u64(0..25 * MS);
        self.plan(pause, Event::Tick { host, life });
        self.plan(pause, Event::Heartbeat { host, life });
        for peer in 0..self.machines.len() {
            self.connect_anew(host, peer);
        }
        self.take_results(host)
    }

    /// Starts the server from its disk. Sometimes the newest snapshots are damaged. Then either nothing is missing, or
    /// the server must detect the loss and start as a wiped one, if Raft tolerates that.
    pub(super) fn start_from_disk(&mut self, host: usize) -> Result<(), String> {
        let machine = &mut self.machines[host];
        let all = machine.disk.snapshots().len();
        let damaged = if self.rng.u8(0..4) == 0 { self.rng.usize(0..=all) } else { 0 };
        let mut trial = self.rng.clone();
        machine.start(&mut trial, TIMING, 0)?;
        // A snapshot without its journal record was never acknowledged.
        let end = machine
            .node
            .take()
            .and_then(|mut node| node.snapshots.take_to_mark().is_none().then(|| node.log.end()));
        machine.life -= 1;
        if damaged > 0 && machine.start(&mut self.rng, TIMING, damaged).is_ok() {
            if end.is_some_and(|end| machine.node.as_ref().is_some_and(|n| n.log.end() != end)) {
                return Err(format!("{} lost entries with a snapshot, and went on", machine.id));
            }
            self.count("snapshot damaged");
            return Ok(());
        }
        if damaged > 0 && self.may_wipe(host) {
            self.forget_disk(host);
            self.count("snapshots lost");
        }
        self.machines[host].start(&mut self.rng, TIMING, 0)
    }

    /// Messages between the two servers are lost. Both are told about the new connection, if there is one.
    pub(super) fn connect_anew(&mut self, a: usize, b: usize) {
        if a == b {
            return;
        }
        let epoch = self.epoch(a, b) + 1;
        self.epochs.insert((a.min(b), a.max(b)), epoch);
        for (host, peer) in [(a, b), (b, a)] {
            self.last_at.remove(&(host, peer));
            if self.rng.u8(0..4) == 0 {
                self.plan(0, Event::LinkDown { host, peer, epoch });
            }
            let pause = self.rng.u64(0..=5 * MS);
            self.plan(pause, Event::LinkUp { host, peer, epoch });
        }
    }

    pub(super) fn client_acts(&mut self) -> Result<(), String> {
        let pause = self.rng.u64(MS..40 * MS);
        self.plan(pause, Event::Client);
        let host = self.rng.usize(0..self.machines.len());
        if self.rng.u8(0..8) == 0 {
            self.compact(host)?;
        }
        self.tokens += 1;
        let token = self.tokens;
        if self.rng.u8(0..3) == 0 {
            if self.machines[host].node.is_some() {
                self.reads
                    .insert((host, self.machines[host].life, token), self.checker.committed());
            }
            return self.step(host, |node, _| node.read_index(token));
        }
        for host in 0..self.machines.len() {
            let size = self.rng.usize(0..300);
            let mut chat =
                Message::of(RecordType::Chat, "alice").with_id(format!("m{token}.{host}"));
            chat.content = "x".repeat(size).as_str().into();
            // A sleeping machine takes no requests.
            if self.machines[host].asleep_until <= self.now {
                self.step(host, |node, step| _ = node.propose(chat, step))?;
            }
        }
        Ok(())
    }

    /// Whether all members have applied the same entries, beyond `committed`, and no membership change is pending.
    pub(super) fn has_converged(&mut self, committed: Index) -> bool {
        let leader = self.machines.iter().filter_map(|machine| machine.node.as_ref());
        let Some(leader) = leader.filter(|node| node.is_leader()).max_by_key(|n| n.current_term)
        else {
            return false;
        };
        let configuration = leader.configuration();
        let rest = configuration.learners.is_empty()
            && configuration.voters.iter().all(|(node_id, disk)| {
                let of = |m: &&Machine| m.id == *node_id && m.disk.id == *disk;
                self.machines.iter().find(of).is_some_and(|m| m.state.seq > committed)
            });
        if rest {
            for disk in configuration.voters.values() {
                if disk.contains('-') && self.happened.contains_key("wipe") {
                    *self.happened.entry("voter replaced").or_default() += 1;
                }
            }
        }
        rest
    }

    pub(super) fn describe(&self) -> String {
        let machines = self.machines.iter().map(|machine| match &machine.node {
            None => format!("{} is down", machine.id),
            Some(node) => format!(
                "{} {} term {} last {} committed {} of {:?}",
                machine.id,
                node.state(),
                node.current_term,
                node.log.last(),
                node.commit_index,
                node.configuration().voters
            ),
        });
        machines.collect::<Vec<_>>().join("; ")
    }
}
