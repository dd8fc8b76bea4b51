//! Elections at the worst moments: rivals that do not hear each other, leaders that are cut off before they have done
//! anything, and storms, which produce Figure 8. In some storms, operators change the members at every turn.
//!
//! ```text
//!   a turn      s1 campaigns, all vote    s1 leads, s2 and s3 hear it    s1 crashes: as it commits, or when s5's turn comes
//! ```

use super::*;

/// A leader of a storm, and the servers that hear it.
#[derive(Debug)]
pub(super) struct Turn {
    leader: usize,
    hearers: BTreeSet<usize>,
}

impl World {
    /// Campaigns without a pre-vote, as if the leader had asked for it.
    pub(super) fn start_election(&mut self, host: usize) -> Result<(), String> {
        self.step(host, |node, step| {
            if node.is_own_voter() && !node.is_leader() {
                node.start_election(true, step);
            }
        })
    }

    /// Two servers that do not hear each other campaign, at once or one after the other, while a voter crashes as it
    /// writes. It may have lost its vote for the first one, which it does not hear when it is back.
    pub(super) fn ambush(&mut self, host: usize, other: usize) -> Result<(), String> {
        self.count("rivals");
        self.cuts.separate(host, other);
        self.plan(400 * MS, Event::Heal { everything: false });
        let voter = self.rng.usize(0..self.machines.len());
        self.doomed = Some(voter).filter(|voter| *voter != host && *voter != other);
        self.forgotten = self.doomed.map(|_| host);
        let pause = self.rng.u64(0..=2 * self.weather.delay_max + 20 * MS);
        self.plan(pause, Event::Stand { host: other });
        self.start_election(host)
    }

    /// Two servers campaign in turn, each connected to all but the other, and with hardly any time to lead: Figure 8.
    pub(super) fn seesaw(&mut self, up: usize, down: usize, left: u32) -> Result<(), String> {
        if left == 0 || self.now >= FAULTS_END {
            return self.heal(false);
        }
        self.count("see-saw");
        self.cuts.heal_all();
        for other in 0..self.machines.len() {
            self.connect_anew(up, other);
            if other != down {
                self.connect_anew(down, other);
                self.cuts.separate(down, other);
            }
        }
        let pause = self.rng.u64(0..=6 * self.weather.delay_max + 2 * self.weather.sync_max);
        self.plan(pause + MS, Event::Seesaw { up: down, down: up, left: left - 1 });
        self.start_election(up)
    }

    pub(super) fn cut_off(&mut self, host: usize) {
        for other in (0..self.machines.len()).filter(|other| *other != host) {
            self.cuts.separate(host, other);
        }
        let pause = self.rng.u64(200 * MS..900 * MS);
        self.plan(pause, Event::Heal { everything: false });
        self.count("short reign");
    }

    /// The next turn of a storm: one of two rivals, or sometimes another server, campaigns while all servers hear each
    /// other. Half of the time the previous leader crashes first.
    pub(super) fn next_turn(&mut self) -> Result<(), String> {
        if self.now >= FAULTS_END {
            self.turn = None;
            return Ok(());
        }
        self.count("turn");
        let pause = self.rng.u64(0..=8 * self.weather.delay_max + 4 * self.weather.sync_max);
        self.plan(pause + 2 * MS, Event::Turn);
        for (a, b) in self.cuts.heal_all() {
            self.connect_anew(a, b);
        }
        if let Some(last) = self.turn.take().filter(|_| self.rng.bool()) {
            self.crash_for(last.leader, 20 * MS);
        }
        let leader =
            if self.rng.u8(0..4) == 0 { self.rng.usize(0..5) } else { 4 * self.rng.usize(0..2) };
        if self.machines[leader].node.is_none() {
            self.start(leader)?;
        }
        let hearers = (0..self.rng.usize(0..=2)).map(|_| self.rng.usize(0..5)).collect();
        self.turn = Some(Turn { leader, hearers });
        self.start_election(leader)
    }

    /// The leader of the turn was elected: from now on only its hearers receive its messages. It still receives all
    /// messages.
    pub(super) fn few_hear(&mut self, host: usize) {
        let on = self.now < FAULTS_END;
        let Some(turn) = self.turn.as_ref().filter(|turn| on && turn.leader == host) else {
            return;
        };
        let others = (0..self.machines.len()).filter(|other| !turn.hearers.contains(other));
        others.for_each(|other| self.cuts.cut(host, other));
        if self.weather.meddlers {
            let pause = self.rng.u64(0..=self.weather.delay_max);
            self.plan(pause, Event::Meddle);
        }
    }

    /// Operators remove two servers, or add them again, at the current leader, without waiting.
    pub(super) fn meddle(&mut self) -> Result<(), String> {
        self.count("meddlers");
        for _ in 0..2 {
            let other = self.rng.usize(0..self.machines.len());
            self.change(other)?;
        }
        Ok(())
    }

    /// Whether the leader of the turn crashes now, after it has committed something and before it tells another server.
    pub(super) fn ends_a_turn(&mut self, host: usize) -> bool {
        let leads = self.turn.as_ref().is_some_and(|turn| turn.leader == host);
        leads && self.now < FAULTS_END && self.rng.bool()
    }
}
