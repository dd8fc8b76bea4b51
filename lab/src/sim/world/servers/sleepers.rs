//! Servers that are paused, and wake up later.

use roundtable::trace::event::Kind;

use crate::sim::agenda::{Event, Host, MS, Micros};
use crate::sim::world::World;

impl World {
    /// Pauses the server of `host` for a while.
    pub(in crate::sim::world) fn sleep(&mut self, host: Host, lasts: Micros) {
        self.let_word_around();
        let machine = &mut self.machines[host];
        if machine.running.is_none() || machine.asleep.is_some() {
            return;
        }
        machine.asleep = Some(Vec::new());
        let life = machine.life;
        self.note(host, Kind::Pause, None, || format!("sleeps for {} ms", lasts / MS));
        self.tell(|| format!("n{} falls asleep for {} ms", host + 1, lasts / MS));
        self.count("sleep");
        self.agenda.after(lasts, Event::Wake { host, life });
    }

    /// The server that `event` is for, if it is paused.
    pub(in crate::sim::world) fn sleeper_of(&mut self, event: &Event) -> Option<Host> {
        let host = match event {
            Event::Deliver { conn, side }
            | Event::Reset { conn, side, .. }
            | Event::Ended { conn, side }
            | Event::GaveUp { conn, side }
            | Event::Resume { conn, side } => self.links.get(*conn)?.ends[*side].host,
            Event::Connected { conn } | Event::DialFailed { conn, .. } => {
                self.links.get(*conn)?.ends[0].host
            }
            Event::Accept { conn } => self.links.get(*conn)?.ends[1].host,
            Event::Datagram { host, .. }
            | Event::Heartbeat { host, .. }
            | Event::Timeouts { host, .. }
            | Event::Synced { host, .. }
            | Event::Stored { host, .. }
            | Event::LogSaid { host, .. } => *host,
            _ => return None,
        };
        self.machines.get(host)?.asleep.as_ref().map(|_| host)
    }

    pub(in crate::sim::world) fn put_aside(&mut self, host: Host, event: Event) {
        if let Some(aside) = &mut self.machines[host].asleep {
            aside.push(event);
        }
    }

    /// Resumes the server of `host`. Its threads may run in any order, so the stored events are shuffled; only those of one connection stay
    /// in order.
    pub(in crate::sim::world) fn wake(&mut self, host: Host, life: u64) {
        self.let_word_around();
        let now = self.agenda.now();
        let machine = &mut self.machines[host];
        if machine.life != life {
            return;
        }
        let Some(aside) = machine.asleep.take() else { return };
        machine.woke_at = Some(now);
        for event in aside {
            let pause = machine.rng.u64(0..3 * MS);
            self.agenda.after(pause, event);
        }
        self.tell(|| format!("n{} wakes", host + 1));
        self.note(host, Kind::Wake, None, || "wakes".into());
    }
}
