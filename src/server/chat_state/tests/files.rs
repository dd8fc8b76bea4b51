//! Tests how long the state has a file.

use super::*;
use crate::protocol::RecordType;
use crate::protocol::content::{FileHash, FileSynced, Upload};
use crate::server::chat_state::files::Reservation;

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// Applies `msg` as the next entry.
fn append(storage: &mut ReplicatedStorage, msg: Message, at_ms: u64) -> Effect {
    let (seq, timestamp) = (Some(storage.applied() + 1), Some(at_ms));
    storage.apply_entry(&Message { seq, timestamp, ..msg }.into())
}

/// The session `s` uploads a file, and n1 syncs it. Returns its number.
fn upload(storage: &mut ReplicatedStorage, at_ms: u64) -> Index {
    let (file, hash) = (storage.applied() + 1, FileHash([7; 32]));
    let upload = Upload { name: "计划.png".into(), size: 9, ..Upload::default() };
    let mut reserves = Message::of(RecordType::Upload, "user of s").with_id(format!("u{file}"));
    reserves.session = Some("s".into());
    let synced = FileSynced { file, hash, media: None, node: "n1".into(), in_bucket: false };
    for msg in [
        reserves.with_content(&Reservation { upload, quota: u64::MAX }),
        Message::of(RecordType::FileSynced, "").with_content(&synced),
    ] {
        assert_eq!(append(storage, msg, at_ms), Effect::Noted);
    }
    file
}

#[test]
fn a_file_stays_with_its_message_or_for_a_day_also_after_a_snapshot() {
    let mut storage = storage();
    let noop = Message::of(RecordType::Noop, "n1");
    let conversion = messages::Conversion { block_bytes: 4096 };
    append(&mut storage, noop.clone().with_id(conversion.id()), 5);
    let [sent, abandoned] = [10, 10].map(|at_ms| upload(&mut storage, at_ms));
    let mut chat = entry(0, RecordType::Chat, "s", "a", 0);
    chat.content = format!("\u{1}TAGS +roundtable/files={sent}\u{1}look").as_str().into();
    assert_eq!(append(&mut storage, chat, DAY_MS / 2), Effect::Stored);

    let loaded = ReplicatedStorage::from_snapshot(&storage.to_snapshot()[..]).unwrap();
    assert_eq!(loaded.files.by_number(), storage.files.by_number());
    for mut state in [storage, loaded] {
        let numbers = |state: &ReplicatedStorage| -> Vec<Index> {
            state.files.needed_files().into_keys().map(|(number, _)| number).collect()
        };
        append(&mut state, noop.clone(), 10 + DAY_MS);
        assert_eq!(numbers(&state), [sent, abandoned]);
        append(&mut state, noop.clone(), 11 + DAY_MS);
        assert_eq!(numbers(&state), [sent]);
        state.apply_entry(&delete(state.applied() + 1, "s", "a"));
        assert!(numbers(&state).is_empty());
    }
}
