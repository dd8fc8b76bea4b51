//! The fuzz target for the blocks of the history, and for a snapshot that names them.

use std::sync::LazyLock;

use serde_json::{Value, json};

use super::{EVENTS_MAX, Play, count_values, replace};
use crate::domain::Index;
use crate::protocol::content::Deletion;
use crate::protocol::content::raft::{Erase, Forget};
use crate::protocol::{Message, RecordType};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::store::{End, Key, MessageStore, Seek};
use crate::storage::PackedBytes;
use crate::storage::history::{Block, BlockSource, BlockStore, Job, MemoryStore};

/// The snapshot and the blocks of a server with old messages, some of them deleted.
static TRUE_ONES: LazyLock<(String, Vec<Block>)> = LazyLock::new(|| {
    let cluster = Play::with_blocks(b"raft");
    let (engine, store) = (cluster.node("n2").log_engine(), &cluster.stores[&"n2".into()]);
    let snapshot = engine.expect("it has a log").storage.to_snapshot();
    let blocks = store.ids().into_iter().filter_map(|id| store.get(id));
    (String::from_utf8(snapshot).expect("it is JSON"), blocks.collect())
});

/// A true snapshot and its blocks, as the lines of the input change them. The state is asked every question, changed, and saved again.
///
/// ```text
///   ~4 7 {"a":1}   in line 4 of the snapshot, the 7th value is this one
///   #2 30 bytes    block 2 has these bytes from its 30th on, and the snapshot names it by its new hash
/// ```
pub fn history(data: &[u8]) {
    let Some(storage) = forged(data) else { return };
    let (applied, ms) = (storage.applied(), storage.log_time_ms());
    let places: Vec<Index> = (0..=applied.min(40)).step_by(3).chain([applied]).collect();
    for room_id in storage.rooms() {
        storage.messages(room_id);
        places.iter().for_each(|seq| ask(&storage, room_id, *seq));
        let _ = [1, ms, u64::MAX].map(|ms| storage.messages.history().last_before(room_id, ms));
    }
    let _ = (storage.statistics(), storage.memory_bytes(), storage.has_same_chat(&storage));
    let _ = [End::BeforeMs(ms), End::BeforeBytes(500)].map(|end| storage.messages.oldest(end));
    let mut changed = storage.clone();
    for seq in places {
        let entry = |kind| Message::of(kind, "bob").in_room("lobby");
        let forget = Forget { up_to: seq / 2, until_ms: 0 };
        for mut entry in [
            entry(RecordType::Erase).with_content(&Erase::Message(seq)),
            entry(RecordType::Forget).with_content(&forget),
            entry(RecordType::Noop).with_id("blocks-100"),
        ] {
            entry.seq = changed.applied().checked_add(1);
            changed.apply_entry(&entry.into());
        }
    }
    let said = Message::of(RecordType::Chat, "bob").in_room("lobby");
    let seq = changed.applied().saturating_add(1);
    changed.messages.store(seq, &said, ms);
    let _ = (changed.statistics(), changed.to_snapshot());
}

/// The state that `data` describes, if it is accepted.
fn forged(data: &[u8]) -> Option<ReplicatedStorage> {
    let (snapshot, mut blocks) = TRUE_ONES.clone();
    let mut lines: Vec<String> = snapshot.lines().map(|line| format!("{line}\n")).collect();
    for line in data.split(|byte| *byte == b'\n').take(EVENTS_MAX) {
        let Some((kind, words)) = line.split_first() else { continue };
        let mut words = words.splitn(3, |byte| *byte == b' ');
        let mut number = || str::from_utf8(words.next()?).ok()?.parse::<usize>().ok();
        let (which, place) = (number().unwrap_or(0), number().unwrap_or(0));
        let rest = words.next().unwrap_or_default();
        if *kind == b'#' {
            let at = which % blocks.len();
            let mut bytes = blocks[at].unpack();
            let from = place % (bytes.len() + 1);
            bytes.splice(from..bytes.len().min(from + rest.len()), rest.iter().copied());
            let old = std::mem::replace(&mut blocks[at], Block::new(&bytes)).id().to_string();
            lines.iter_mut().for_each(|it| *it = it.replace(&old, &blocks[at].id().to_string()));
        } else if let Ok(value) = serde_json::from_slice::<Value>(rest) {
            let at = which % lines.len();
            let mut json = serde_json::from_str(&lines[at]).unwrap_or(json!(null));
            let count = count_values(&json);
            replace(&mut json, &mut (place % count), value);
            lines[at] = format!("{json}\n");
        }
    }
    let (mut state, store) = (PackedBytes::new(lines.concat().as_bytes()), MemoryStore::default());
    store.submit(Job::Write(blocks));
    state.set_blocks(store.source());
    ReplicatedStorage::from_saved(&state).ok()
}

/// Asks all questions about the index `seq` of a room.
fn ask(storage: &ReplicatedStorage, room_id: &str, seq: Index) {
    let history = storage.messages.history();
    let last = Seek::Last { count: 3, before: seq };
    let _ = [Seek::Entry { after: seq }, Seek::Message { after: seq }, last]
        .map(|seek| history.seek(room_id, seek));
    let _ = [Key::Index(seq), Key::WithoutText(seq)].map(|key| history.find(room_id, key));
    let _ = (history.following(room_id, seq), history.would_discard(room_id, seq / 2, seq));
    let deletion = Deletion { target: "m5".into(), ..Deletion::default() };
    let _ = storage.messages.find_target(
        &storage.people,
        room_id,
        &deletion,
        ("session", "bob"),
        &mut { seq },
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_number_in_a_snapshot_and_no_byte_in_a_block_makes_a_state_panic() {
        assert_eq!(forged(b"").unwrap().messages("lobby").len(), 18);
        let numbers = [0, 1, 9, 20, u64::from(u32::MAX), (1 << 53) - 1, u64::MAX];
        let (mut rng, mut accepted) = (fastrand::Rng::with_seed(1), 0);
        for _ in 0..300 {
            let mut data = Vec::new();
            for _ in 0..rng.u8(1..3) {
                let (which, place) = (rng.u8(..), rng.u8(..));
                if rng.u8(..3) == 0 {
                    data.extend(format!("#{which} {} ", place >> rng.u8(..8)).bytes());
                    data.extend(vec![rng.u8(..); rng.usize(1..10)]);
                } else {
                    data.extend(
                        format!("~{which} {place} {}", rng.choice(numbers).unwrap()).bytes(),
                    );
                }
                data.push(b'\n');
            }
            println!("{}", data.escape_ascii());
            accepted += u32::from(forged(&data).is_some());
            history(&data);
        }
        assert!(accepted > 50, "{accepted}");
    }
}
