//! The checks of the stores, which users cannot see.
//!
//! * **durable**: a store has each block that a snapshot on its disk names, unless a fault took it;
//! * **bounded**: a block that nothing names leaves the store;
//! * **history**: at the end each server can read all its messages, and has the same messages and blocks as the others.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::sim::agenda::{Host, Micros, SECOND};
use crate::sim::world::World;
use roundtable::domain::Index;
use roundtable::protocol::Entry;
use roundtable::server::chat_state::ReplicatedStorage;
use roundtable::server::replicated_log::LogEngine;
use roundtable::storage::PackedBytes;
use roundtable::storage::history::{Block, BlockId, BlockSource, MemoryStore};

/// How long a server may take to remove blocks after a snapshot. It waits two seconds after its store has failed.
const REMOVAL_LIMIT: Micros = 3 * SECOND;
/// A block that nothing names is gone after so many snapshots. It may have been replaced just after the first one, and made anew by a
/// restart before the second one.
const STRAY_ROUNDS: u32 = 3;

/// What the checks remember of a store.
#[derive(Debug, Default)]
pub(super) struct Watch {
    /// The blocks that each snapshot on the disk names, by its index and checksum.
    named: BTreeMap<(Index, u32), BTreeSet<BlockId>>,
    /// Since when the server could have removed the blocks that a new snapshot has left over.
    pub(super) saved_at: Option<Micros>,
    /// The blocks that nothing names, and after how many snapshots that was so.
    strays: BTreeMap<BlockId, u32>,
}

/// The blocks that the lines of `snapshot` name.
fn named_by(snapshot: &[u8]) -> BTreeSet<BlockId> {
    let text = String::from_utf8_lossy(snapshot);
    let id = |rest: &str| serde_json::from_str(rest.split_once(',')?.0).ok();
    text.split(r#"{"block":["#).skip(1).filter_map(id).collect()
}

/// A store, with the blocks that faults took from it. A server may not have looked at these yet: it reads all blocks only once a day.
#[derive(Debug)]
struct Mended(MemoryStore, BTreeMap<BlockId, Block>);

impl BlockSource for Mended {
    fn get(&self, id: BlockId) -> Option<Block> {
        self.0.get(id).or_else(|| self.1.get(&id).cloned())
    }
}

/// The messages of a server, and its blocks if all of them are saved.
type Stored = (Vec<Entry>, Option<BTreeSet<BlockId>>);

impl World {
    pub(in crate::sim::world) fn engine_of(&self, host: Host) -> Option<&LogEngine> {
        self.machines[host].running.as_ref()?.node.log_engine()
    }

    /// Whether a snapshot on the disk of `host` names a block.
    pub(in crate::sim::world) fn names_blocks(&self, host: Host) -> bool {
        self.stores[host].watch.named.values().any(|ids| !ids.is_empty())
    }

    /// Checks the latest snapshot of `host`, if it is new.
    pub(in crate::sim::world) fn check_new_snapshot(&mut self, host: Host) {
        let latest = self.machines[host].disk.snapshots().last();
        let Some(((seq, file), store)) = latest.zip(self.stores.get_mut(host)) else { return };
        if !store.watch.named.contains_key(&(*seq, file.state.crc())) {
            store.watch.saved_at.get_or_insert(self.agenda.now());
            self.check_named_blocks(host);
        }
    }

    /// Checks that the store of `host` has the blocks of both snapshots.
    pub(super) fn check_named_blocks(&mut self, host: Host) {
        let (store, disk) = (&mut self.stores[host], &self.machines[host].disk);
        let Some(blocks) = &disk.store else { return };
        let mut known = std::mem::take(&mut store.watch.named);
        let mut absent = None;
        for (seq, file) in disk.snapshots() {
            let key = (*seq, file.state.crc());
            let ids =
                known.remove(&key).unwrap_or_else(|| named_by(&file.state.get(0, usize::MAX)));
            let is_absent =
                |id: &&BlockId| blocks.get(**id).is_none() && !store.hurt.contains_key(id);
            absent = absent.or(ids.iter().find(is_absent).map(|id| (*seq, id.to_string())));
            store.watch.named.insert(key, ids);
        }
        if let Some((seq, id)) = absent {
            let detail = format!("n{} lacks the block {id} of its snapshot {seq}", host + 1);
            self.violate("durable", detail, &[&id]);
        }
    }

    /// Counts the blocks of `host` that nothing names, once its server has had the time to remove them.
    pub(super) fn check_strays(&mut self, host: Host) {
        let (now, machine, store) =
            (self.agenda.now(), &self.machines[host], &mut self.stores[host]);
        let Some(saved_at) = &mut store.watch.saved_at else { return };
        if store.full_until.is_some() || machine.disk.is_full() || machine.asleep.is_some() {
            *saved_at = now;
        }
        let is_due = now > *saved_at + REMOVAL_LIMIT;
        let Some(blocks) = self.blocks_of(host).filter(|it| is_due && !it.has_work()) else {
            return;
        };
        let Some(engine) = self.engine_of(host) else { return };
        let current = named_by(&engine.storage.to_snapshot());
        let watch = &mut self.stores[host].watch;
        let is_named =
            |id: &BlockId| watch.named.values().chain([&current]).any(|it| it.contains(id));
        let strays = blocks.ids().into_iter().filter(|id| !is_named(id));
        watch.strays = strays.map(|id| (id, watch.strays.get(&id).unwrap_or(&0) + 1)).collect();
        watch.saved_at = None;
        if let Some((id, _)) = watch.strays.iter().find(|(_, rounds)| **rounds >= STRAY_ROUNDS) {
            let id = id.to_string();
            let detail = format!("n{} keeps the block {id}, which nothing names", host + 1);
            self.violate("bounded", detail, &[&id]);
        }
    }

    /// A server that knows of a block that it lacks.
    pub(in crate::sim::world) fn lacks_blocks(&self) -> Option<String> {
        let lacks =
            |host: &Host| self.engine_of(*host).is_some_and(|it| it.count_missing_blocks() > 0);
        (0..self.stores.len()).find(lacks).map(|host| format!("n{}", host + 1))
    }

    /// Reads the state of `engine` back from a snapshot and from the store of `host`.
    pub(in crate::sim::world) fn reload(
        &self,
        host: Host,
        engine: &LogEngine,
    ) -> Result<ReplicatedStorage, String> {
        let mut state = PackedBytes::new(&engine.storage.to_snapshot());
        let blocks = self.blocks_of(host).unwrap_or_default();
        state.set_blocks(Arc::new(Mended(blocks, self.stores[host].hurt.clone())));
        ReplicatedStorage::from_saved(&state).map_err(|error| error.to_string())
    }

    fn read_back(&self, host: Host, engine: &LogEngine) -> Result<Stored, String> {
        let (snapshot, storage) = (engine.storage.to_snapshot(), self.reload(host, engine)?);
        let messages = storage.rooms().flat_map(|room| storage.messages(room)).collect();
        let is_saved = !String::from_utf8_lossy(&snapshot).contains(r#"{"cut":"#);
        storage.fault().map_or_else(|| Ok((messages, is_saved.then(|| named_by(&snapshot)))), Err)
    }

    /// Compares all messages and blocks of the servers that have applied the same entries. The error says what is wrong.
    pub(in crate::sim::world) fn compare_stores(&self) -> Result<(), String> {
        let mut known: BTreeMap<Index, (Host, Stored)> = BTreeMap::new();
        for host in 0..self.stores.len() {
            let Some(engine) = self.engine_of(host) else { continue };
            let of_host = |reason| format!("n{}: {reason}", host + 1);
            let own = self.read_back(host, engine).map_err(of_host)?;
            self.check_drafts(&own.0).map_err(of_host)?;
            let (first, (messages, ids)) =
                known.entry(engine.storage.applied()).or_insert_with(|| (host, own.clone()));
            if *messages != own.0 {
                return Err(of_host(format!("its messages are not those of n{}", *first + 1)));
            }
            if ids.as_ref().zip(own.1).is_some_and(|(ids, own)| *ids != own) {
                return Err(of_host(format!("its blocks are not those of n{}", *first + 1)));
            }
        }
        Ok(())
    }
}
