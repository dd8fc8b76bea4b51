//! The servers' [stores of old messages](roundtable::storage::history): their delays and their faults.
//!
//! Most seeds have blocks of a few messages, so that a short run reaches the store. With the faults `disk` a job may take a second, a store
//! may be full, and blocks are lost or damaged. Enough other servers have such a block that one more of them may lose its disk.

use std::collections::BTreeMap;

use super::super::Options;
use super::super::agenda::{Event, Host, MS, Micros, SECOND};
use super::super::plan::{Plan, chance, stream};
use super::{Stage, World};
use crate::testkit::disk::Disk;
use roundtable::server::{Design, ServerNode};
use roundtable::storage::history::{Block, BlockId, BlockSource, BlockStore, Job, MemoryStore};

mod checks;

/// A cache that holds most pages of HISTORY with the simulator's messages, in bytes.
const PAGE_CACHE_BYTES: usize = 32 << 10;

/// What the simulator knows about the store of a machine. The blocks are on its disk.
#[derive(Debug)]
pub(super) struct Store {
    rng: fastrand::Rng,
    /// The sizes of a block and of the cache, in bytes; `None` for the defaults.
    sizes: Option<(usize, usize)>,
    /// How many of a thousand jobs take up to a second.
    late: u32,
    /// At how many of a thousand looks the store becomes full, and at how many it loses a block.
    fills: u32,
    rots: u32,
    /// The start of the server for which a job is being done.
    works_for: Option<u64>,
    /// Until when it is full, although the log has room.
    full_until: Option<Micros>,
    /// The blocks that a fault has ever taken from this disk.
    hurt: BTreeMap<BlockId, Block>,
    watch: checks::Watch,
}

impl Store {
    /// The stores of all machines; none in the design `ring`.
    pub(super) fn all(seed: u64, plan: &Plan, options: &Options) -> Vec<Self> {
        let mut rng = stream(seed, "stores", 0);
        let cache_bytes = if plan.habits.reads > 0 { PAGE_CACHE_BYTES } else { 0 };
        let is_tuned = rng.u32(0..10) > 0;
        let [late, fills, rots] = [50, 10, 100]
            .map(|most| if options.faults.disk && rng.bool() { rng.u32(1..most) } else { 0 });
        let store = |host| Self {
            rng: stream(seed, "store", host as u64),
            sizes: is_tuned.then(|| (rng.usize(100..=600), cache_bytes)),
            late,
            fills,
            rots,
            works_for: None,
            full_until: None,
            hurt: BTreeMap::new(),
            watch: checks::Watch::default(),
        };
        (0..plan.nodes).filter(|_| options.design != Design::Ring).map(store).collect()
    }
}

impl World {
    /// The blocks on the disk of `host`.
    pub(super) fn blocks_of(&self, host: Host) -> Option<MemoryStore> {
        self.machines[host].disk.store.clone()
    }

    /// A copy of the disk of `host` that has the blocks which faults took, as a verified backup does.
    pub(super) fn whole_copy(&self, host: Host) -> Disk {
        let copy = self.machines[host].disk.copy();
        if let Some(blocks) = &copy.store {
            blocks.submit(Job::Write(self.stores[host].hurt.values().cloned().collect()));
            blocks.work();
            blocks.take_done();
        }
        copy
    }

    /// Prepares the store of `host` for the start of `node`. An empty disk gets an empty one.
    pub(super) fn open_store(&mut self, host: Host, node: &mut ServerNode) {
        let Some(store) = self.stores.get_mut(host) else { return };
        if let Some((block_bytes, cache_bytes)) = store.sizes {
            node.tune_history(block_bytes, cache_bytes);
        }
        self.machines[host].disk.store.get_or_insert_with(|| {
            store.hurt.clear();
            MemoryStore::slow()
        });
        self.check_named_blocks(host);
    }

    /// The machine of `host` crashes. The job that is being done may have reached the disk.
    pub(super) fn crash_store(&mut self, host: Host) {
        let Some(blocks) = self.blocks_of(host) else { return };
        self.stores[host].watch.saved_at = None;
        if blocks.has_work() && self.stores[host].rng.bool() {
            blocks.work();
        }
        blocks.crash();
    }

    /// Schedules the end of the next job of the store of `host`, unless one is being done.
    pub(super) fn await_store(&mut self, host: Host) {
        let (machine, goes_wrong) = (&self.machines[host], self.stage == Stage::Faults);
        let Some(blocks) = machine.disk.store.as_ref().filter(|it| it.has_work()) else { return };
        let (store, life) = (&mut self.stores[host], machine.life);
        if store.works_for.replace(life) == Some(life) {
            return;
        }
        blocks.put_reads_first();
        let (least, most) = match blocks.next_job() {
            _ if goes_wrong && chance(&mut store.rng, store.late) => (20 * MS, SECOND),
            Some(Job::Read(..) | Job::Check(_)) => (20, MS),
            _ => self.plan.disks.sync,
        };
        self.agenda.after(store.rng.u64(least..=most), Event::Stored { host, life });
    }

    /// The store of `host` does its next job, and the server hears of it.
    pub(super) fn stored(&mut self, host: Host, life: u64) {
        let Some(blocks) = self.blocks_of(host).filter(|_| self.machines[host].life == life) else {
            return;
        };
        let (store, job) = (&mut self.stores[host], blocks.next_job());
        store.works_for = None;
        let is_full = store.full_until.is_some() || self.machines[host].disk.is_full();
        let heals = |it: &Block| store.hurt.contains_key(&it.id()) && blocks.get(it.id()).is_none();
        let removes = matches!(job, Some(Job::KeepOnly(_))).then(|| blocks.ids().len());
        let what = match &job {
            Some(Job::Write(_)) if is_full => "block not saved",
            Some(Job::Write(written)) if written.iter().any(heals) => "block healed",
            Some(Job::Write(_)) => "block saved",
            Some(Job::Read(..)) => "block read",
            _ => "",
        };
        blocks.set_full(is_full);
        blocks.work();
        self.tell(|| format!("n{}: its store has done {job:?}", host + 1));
        if !what.is_empty() {
            self.count(what);
        }
        if removes.is_some_and(|before| blocks.ids().len() < before) {
            self.count("block removed");
            self.check_named_blocks(host);
        }
        self.step(host, |_, _| ());
    }

    /// Begins and ends the faults of the stores, and looks for blocks that they should have removed.
    pub(super) fn look_at_stores(&mut self) {
        let (now, goes_wrong) = (self.agenda.now(), self.stage == Stage::Faults);
        for host in 0..self.stores.len() {
            let store = &mut self.stores[host];
            store.full_until.take_if(|until| now >= *until || !goes_wrong);
            let (fills, rots) =
                (chance(&mut store.rng, store.fills), chance(&mut store.rng, store.rots));
            if goes_wrong && fills {
                store.full_until = Some(now + store.rng.u64(100 * MS..5 * SECOND));
                self.tell(|| format!("n{}: its store is full", host + 1));
            }
            if goes_wrong && rots {
                self.hurt_block(host);
            }
            self.check_strays(host);
        }
    }

    /// Loses or damages a block of `host`, if two other servers have it, or the only other one.
    fn hurt_block(&mut self, host: Host) {
        let Some(blocks) = self.blocks_of(host) else { return };
        let rng = &mut self.stores[host].rng;
        let Some(block) = rng.choice(blocks.ids()).and_then(|id| blocks.get(id)) else { return };
        let (id, is_lost) = (block.id(), rng.bool());
        let copies = self.cluster_of(host).filter_map(|any| self.blocks_of(any)?.get(id));
        if copies.count() < self.cluster_size.clamp(2, 3) {
            return;
        }
        if is_lost {
            blocks.lose(id);
        } else {
            blocks.damage(id);
        }
        self.stores[host].hurt.insert(id, block);
        let what = if is_lost { "block lost" } else { "block damaged" };
        self.tell(|| format!("n{}: {what}: {id}", host + 1));
        self.count(what);
    }
}
