//! Plays the histories of the [model](crate::model) in a [`World`] with one cluster for each site.
//!
//! The seed decides the weather, as in any run: delays, resets, slow syncs, snapshots, and stores that fill up or lose blocks.
//! The other faults are actions of the history, so that they shrink with it.

mod events;
mod workers;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use roundtable::protocol::content::{MemberContent, MemberRole};
use roundtable::server::Design;
use roundtable::server::settings::{Admission, Retain, UNCOMMITTED_BYTES_MAX};
use serde_json::Value;

use self::workers::Workers;
use super::World;
use crate::model::chat::{Chat, Place, Site};
use crate::model::driver::{Checked, Conn, Driver, Finding, Machines, Ms};
use crate::model::story::{Event, Mishap, SERVERS, Stage};
use crate::sim::agenda::{self, Host, MS, Micros};
use crate::sim::links::Packet;
use crate::sim::plan::{Class, Plan};
use crate::sim::time::{TimeStep, TrueTime};
use crate::sim::{Faults, Options};
use crate::testkit::disk::Disk;

/// How often the clients look at their connections.
const MOMENT: Micros = 4 * MS;
/// How often the operator looks for a server that is no voter.
const ROUND: Micros = 300 * MS;

#[derive(Debug)]
pub(crate) struct Simulation {
    world: World,
    /// The sites that are not removed.
    sites: Vec<Site>,
    /// The directions that are cut between sites.
    cuts: Vec<(Host, Host)>,
    backups: BTreeMap<Site, Vec<Disk>>,
    backed_up_at: BTreeMap<Site, Micros>,
    /// A fault that begins at this time, in the middle of the next action.
    next_fault: Option<(Micros, Site, Mishap, u8)>,
    faults_end: Micros,
    next_round: Micros,
    /// Whether all servers were voters at the last round, which came after the last fault.
    has_recovered: bool,
    workers: Option<Workers>,
}

fn hosts(site: Site) -> Range<Host> {
    site * SERVERS..(site + 1) * SERVERS
}

impl Simulation {
    pub(crate) fn new(stage: Stage, seed: u64) -> Self {
        let is_sequencer = stage == Stage::Sequencer
            || matches!(stage, Stage::Clocks | Stage::Unread) && seed % 2 == 1;
        let design = if is_sequencer { Design::Sequencer } else { Design::Raft };
        let (nodes, faults) =
            (Some(stage.sites() * SERVERS), Faults { member: false, ..Faults::ALL });
        let options = Options { design, nodes, faults, ..Options::default() };
        let mut plan = Plan {
            class: Class::Partitions,
            clients: 0,
            rooms: Vec::new(),
            known_peers: SERVERS,
            lasts: Micros::MAX,
            faults: Vec::new(),
            retain: Retain::Everything,
            uncommitted_bytes_max: UNCOMMITTED_BYTES_MAX,
            key: None,
            ..Plan::draw(seed, &options)
        };
        // The judge reads pages of history, which must fit into the cache.
        plan.habits.reads = 1;
        // A snapshot after each entry would take most of the time.
        plan.compact_after = plan.compact_after.max(5);
        let world = World::new(seed, plan, &options);
        let mut world = World { cluster_size: SERVERS, admission: Admission::Accounts, ..world };
        world.start_all();
        Self {
            world,
            sites: (0..stage.sites()).collect(),
            cuts: Vec::new(),
            backups: BTreeMap::new(),
            backed_up_at: BTreeMap::new(),
            next_fault: None,
            faults_end: 0,
            next_round: 0,
            has_recovered: false,
            workers: (stage == Stage::Stranger).then(Workers::default),
        }
    }

    /// Adds a server of `site` that is no voter. Returns whether all vote and serve.
    fn complete(world: &mut World, site: Site) -> bool {
        let Some(leader) = world.leader_beside(hosts(site).start) else { return false };
        let Some(list) = world.ask_leader(leader, &MemberContent::List) else { return false };
        let is_voter = |host: Host| {
            let id = world.machines[host].id.clone();
            let role = list.get(&id).map(|it| it.role);
            if role.is_none_or(|it| it == MemberRole::Learner) {
                world.ask_leader(leader, &MemberContent::Add { id, address: None });
            }
            role == Some(MemberRole::Voter)
                && world.machines[host].running.as_ref().is_some_and(|it| it.node.is_ready())
        };
        list.settled && hosts(site).all(is_voter)
    }
}

impl Driver for Simulation {
    fn now(&self) -> Ms {
        self.world.agenda.now() / MS
    }

    fn pass(&mut self) -> Checked {
        let now = self.world.agenda.now();
        if let Some((_, site, mishap, number)) = self.next_fault.take_if(|it| it.0 <= now) {
            self.strike(site, mishap, number);
        }
        if !self.has_recovered && now >= self.next_round.max(self.faults_end) {
            self.has_recovered =
                self.sites.iter().all(|site| Self::complete(&mut self.world, *site));
            self.next_round = now + ROUND;
        }
        if let Some(workers) = &mut self.workers {
            workers.work(&mut self.world);
        }
        while self.world.agenda.now() < now + MOMENT && self.world.goes_on() {}
        self.world.violation.take().map_or(Ok(()), |it| Err(Finding::new(it.invariant, it.detail)))
    }

    fn connect(&mut self, site: Site, turn: usize, _: bool) -> Option<Conn> {
        let (world, host) = (&mut self.world, hosts(site).start + turn % SERVERS);
        let machine = Some(&world.machines[host]).filter(|it| it.running.is_some())?;
        let conn = world.links.dial((world.machines.len(), 0), (host, machine.life), "");
        let link = world.links.get(conn)?;
        link.connected = true;
        link.ends.iter_mut().for_each(|end| end.open = true);
        link.ends[1].held = Some([].into());
        world.mailboxes.insert(conn, Vec::new());
        world.happen(agenda::Event::Accept { conn });
        Some(conn)
    }

    fn send(&mut self, conn: Conn, frame: &Value) {
        self.world.push(conn, 0, Packet::Frame(frame.to_string().into_bytes().into()));
    }

    fn receive(&mut self, conn: Conn) -> Option<Vec<Value>> {
        let frames = std::mem::take(self.world.mailboxes.get_mut(&conn)?);
        let is_open = !frames.is_empty() || self.world.links.get(conn)?.ends[0].open;
        is_open.then(|| {
            frames
                .iter()
                .map(|it| serde_json::from_slice(it).expect("a server sends JSON"))
                .collect()
        })
    }

    fn close(&mut self, conn: Conn) {
        self.world.push(conn, 0, Packet::End);
        self.world.shut(conn, 0);
        self.world.links.tidy(conn);
        self.world.mailboxes.remove(&conn);
    }

    fn perform(&mut self, event: &Event) -> Checked {
        self.let_happen(event);
        Ok(())
    }

    fn clock_lag(&self) -> Ms {
        let errors = self.world.machines.iter().map(|machine| machine.wall_error);
        errors.fold(0, i64::min).unsigned_abs()
    }

    fn has_recovered(&mut self) -> bool {
        self.has_recovered
    }

    fn export(&mut self, site: Site, name: &str) -> Checked<Vec<Value>> {
        let engines = hosts(site).filter_map(|host| Some((host, self.world.engine_of(host)?)));
        let mut lines = Vec::new();
        if let Some((host, engine)) = engines.max_by_key(|it| it.1.storage.applied()) {
            let storage =
                self.world.reload(host, engine).map_err(|why| Finding::new("history", why))?;
            storage.export(name, |line| lines.push(line));
        }
        Ok(lines)
    }

    fn inspect(&mut self, chat: &Chat, stored: &BTreeSet<(Site, Place)>) -> Checked {
        let mut states = BTreeMap::new();
        for (site, host) in
            self.sites.iter().flat_map(|site| hosts(*site).map(|host| (*site, host)))
        {
            let Some(engine) = self.world.engine_of(host) else { continue };
            let storage =
                self.world.reload(host, engine).map_err(|why| Finding::new("history", why))?;
            let messages: Vec<_> =
                storage.rooms().flat_map(|room| storage.messages(room)).collect();
            for said in &messages {
                let (sender, room) = (&said.sender_id, &said.room_id);
                if chat.people.contains_key(sender.as_str())
                    && storage.owner_since(sender).is_none_or(|it| Some(it) >= said.seq)
                {
                    return Err(Finding::new(
                        "unknown sender",
                        format!("s{site} has got a message of {sender} before the account"),
                    ));
                }
                if !stored.contains(&(site, room.to_string())) {
                    return Err(Finding::new(
                        "stored too far",
                        format!("s{site} stores {room}, which has had no member there"),
                    ));
                }
            }
            let (applied, state) = engine.state_without_messages();
            let whole = (state, messages);
            if *states.entry((site, applied)).or_insert_with(|| whole.clone()) != whole {
                return Err(Finding::new(
                    "state",
                    format!("servers of s{site} have applied {applied} entries, and differ"),
                ));
            }
        }
        Ok(())
    }

    fn take_mails(&mut self) -> Vec<(String, String)> {
        std::mem::take(&mut self.workers.get_or_insert_default().mails)
    }

    fn change_time(&mut self, step: TimeStep) {
        self.world.take_time_step(step);
    }

    fn true_time(&self) -> TrueTime {
        self.world.clocks.time.clone()
    }

    fn machines(&mut self) -> Option<&mut dyn Machines> {
        None
    }
}
