//! What the events of a history do to the machines and the network of a simulation.

use fastrand::Rng;
use roundtable::protocol::content::MemberContent;

use super::{Simulation, hosts};
use crate::model::chat::Site;
use crate::model::story::{Cut, Event, Mishap, SERVERS};
use crate::sim::agenda::{self, MS, Micros, SECOND};
use crate::sim::machine::new_disk;
use crate::sim::plan::{FaultKind, Plan};
use crate::testkit::disk::Disk;

/// A server with an old disk needs a moment to find that out, and looks healthy until then.
const AFTERMATH: Micros = 2 * SECOND;

impl Simulation {
    pub(super) fn let_happen(&mut self, event: &Event) {
        match *event {
            Event::Strike(site, mishap, number) => {
                let at = self.world.agenda.now() + Micros::from(number % 32) * MS;
                self.next_fault = Some((at, site, mishap, number));
                self.disturb(SECOND);
            }
            Event::Cut(site, cut) => self.cut(site, cut),
            Event::Heal => self.cuts.drain(..).for_each(|(from, to)| self.world.heal(from, to)),
            Event::Day => self.world.skip_confirmed_time(3_600_000),
            Event::BackUp(site) => {
                self.backed_up_at.insert(site, self.world.agenda.now());
                let copies = hosts(site).map(|host| self.world.whole_copy(host));
                self.backups.insert(site, copies.collect());
            }
            Event::RollBack(site) => {
                let copies = self.backups[&site].iter().map(Disk::copy).collect();
                self.replace_disks(site, copies);
                // A snapshot of a machine may bring its clock back, too.
                let back_ms = (self.world.agenda.now() - self.backed_up_at[&site]) / MS
                    * self.world.rng.u64(..2);
                hosts(site)
                    .for_each(|host| self.world.machines[host].wall_error = -back_ms.cast_signed());
            }
            Event::Restore(site) => {
                let first = &mut self.world.machines[hosts(site).start];
                first.recover = first.running.as_ref().and_then(|it| it.node.cluster_id());
                let mut disks = self.backups.remove(&site).unwrap_or_default();
                disks[1..].fill_with(|| new_disk(&mut self.world.rng));
                self.replace_disks(site, disks);
            }
            Event::RemoveSite(site, _) => self.sites.retain(|it| *it != site),
            Event::LoseSite(site, _) => {
                self.sites.retain(|it| *it != site);
                hosts(site).for_each(|host| self.world.crash(host, false));
            }
            _ => {}
        }
    }

    fn disturb(&mut self, lasts: Micros) {
        (self.has_recovered, self.faults_end) =
            (false, self.world.agenda.now() + lasts + AFTERMATH);
    }

    fn cut(&mut self, site: Site, cut: Cut) {
        let others = self.sites.iter().filter(|it| **it != site);
        let directions = match cut {
            Cut::FromAll => others.flat_map(|far| [(site, *far), (*far, site)]).collect(),
            Cut::From(far) => vec![(site, far), (far, site)],
            Cut::Towards(far) => vec![(site, far)],
        };
        for (from, to) in directions {
            self.cuts.extend(hosts(from).flat_map(|one| hosts(to).map(move |other| (one, other))));
        }
        self.cuts.iter().for_each(|(from, to)| self.world.cut(*from, *to));
    }

    /// Stops all servers of `site`, and starts them on these `disks`.
    fn replace_disks(&mut self, site: Site, disks: Vec<Disk>) {
        let world = &mut self.world;
        world.leaders.retain(|(first, _), _| *first != hosts(site).start);
        for (host, mut disk) in hosts(site).zip(disks) {
            world.crash(host, false);
            disk.crash_after(disk.unsynced(), || false);
            let machine = &mut world.machines[host];
            (machine.disk, machine.copy) = (disk, None);
            // The server that recovers a cluster starts first.
            let pause = if host == hosts(site).start { SECOND } else { 3 * SECOND };
            world.agenda.after(pause, agenda::Event::Restart { host, life: machine.life });
        }
        self.disturb(3 * SECOND);
    }

    pub(super) fn strike(&mut self, site: Site, mishap: Mishap, number: u8) {
        let (mut rng, first) = (Rng::with_seed(number.into()), hosts(site).start);
        let lasts = [1100, 1500, 3000, 6000, 13_000][rng.usize(..5)] * MS;
        self.disturb(lasts);
        let world = &mut self.world;
        let leader = world.leader_beside(first).unwrap_or(first);
        let host = if rng.bool() { leader } else { rng.usize(hosts(site)) };
        let kind = match mishap {
            Mishap::Crash => FaultKind::Crash(host),
            Mishap::Stop => FaultKind::Stop(host),
            Mishap::Pause => FaultKind::Sleep(host),
            Mishap::Wipe => FaultKind::Wipe(host),
            Mishap::OldCopy => FaultKind::Restore(host),
            Mishap::FullDisk => FaultKind::Full(host),
            Mishap::WrongClock => FaultKind::Clock(host, rng.i64(-60_000..60_000)),
            Mishap::Partition => {
                let mut cut =
                    Plan { nodes: SERVERS, ..world.plan.clone() }.cut(&mut rng, host - first);
                if let FaultKind::Cut { pairs, .. } = &mut cut {
                    pairs.iter_mut().for_each(|it| *it = (it.0 + first, it.1 + first));
                }
                cut
            }
            Mishap::PowerCut => {
                return hosts(site).for_each(|host| world.strike(FaultKind::Crash(host), lasts));
            }
            Mishap::Replace => {
                let id = world.machines[host].id.clone();
                world.ask_leader(leader, &MemberContent::Remove { id });
                return;
            }
        };
        world.strike(kind, lasts);
    }
}
