//! Users who read the whole history again after a partition, on connections that keep breaking.

use crate::sim::agenda::{Event, Host, Micros, SECOND};
use crate::sim::history::Act;
use crate::sim::plan::WIDE_WINDOW;
use crate::sim::world::{Stage, World};

/// How long connections of users who read everything again keep breaking, after everything works again.
const BREAK_ON: Micros = 10 * SECOND;
/// Such a connection breaks after fewer messages than this.
const PAST_PART: u32 = 30;

impl World {
    /// After a partition, half of the users start new sessions and read the whole history. Their connections break repeatedly, so
    /// that they resume from positions in the middle of a history that has repeated messages.
    pub(in crate::sim::world) fn read_anew(&mut self) {
        for host in self.machines.len()..self.machines.len() + self.plan.clients {
            if !self.person(host).rng.bool() {
                continue;
            }
            self.count("history read again");
            if let Some(conn) = self.person(host).conn() {
                self.shut(conn, 0);
                self.send_reset(conn, 1, "reset");
            }
            self.record(host, Act::Quit);
            self.next_session(host);
            for room in self.plan.rooms.clone() {
                self.enter(host, &room, u32::MAX);
            }
            let person = self.person(host);
            person.breaks_after = Some(person.rng.u32(1..PAST_PART));
        }
    }

    /// Gives the clients ordinary lines, once their connections have stopped breaking. The narrowest line of a plan carries some 110
    /// messages a second, so a long history would outlast the time for recovery, whatever the servers do.
    pub(in crate::sim::world) fn widen_lines(&mut self, healed_at: Micros) {
        if self.agenda.now() > healed_at + BREAK_ON {
            for running in self.machines.iter_mut().filter_map(|machine| machine.running.as_mut()) {
                running.cm.window = WIDE_WINDOW;
            }
        }
    }

    /// The connection breaks after it has delivered enough messages; for a while the next one does, too.
    pub(super) fn breaks_in_the_middle(&mut self, host: Host, conn: u64) {
        let now = self.agenda.now();
        let still = matches!(self.stage, Stage::Healing(since) if now < since + BREAK_ON);
        let person = self.person(host);
        let Some(left) = person.breaks_after.filter(|_| still) else { return };
        if left > 1 {
            person.breaks_after = Some(left - 1);
            return;
        }
        person.breaks_after = Some(person.rng.u32(1..PAST_PART));
        self.count("reset during history");
        for side in [0, 1] {
            self.agenda.after(0, Event::Reset { conn, side, why: "reset" });
        }
    }
}
