//! What the `indexer` reads from the store. Each function takes a bounded time, because the node is locked meanwhile.

use crate::domain::{Index, RoomId};
use crate::protocol::Message;
use crate::protocol::content::Cause;
use crate::search::index::{Origin, Part, Progress};
use crate::server::chat_state::store::{Item, Key, MessageStore, Read, Seek, WhichRooms};

/// The most rooms, or entries of a room, that are read at once.
pub(super) const READ_MAX: usize = 256;
/// The same in bytes of text.
const READ_BYTES_MAX: usize = 128 * 1024;
/// All rooms are indexed up to a multiple of this index before any goes on. So rows are appended to the index, which is much faster.
pub(super) const WINDOW: Index = 8192;

/// The next rooms with an entry after the index `after`, by their last entry. For each, the progress of a complete index.
pub(super) fn changed_rooms(store: &impl MessageStore, after: Index) -> Vec<(RoomId, Progress)> {
    let rooms = store.rooms(WhichRooms::Changed { after }).take(READ_MAX).map(|room_id| {
        let room = store.summary(room_id).unwrap_or_default();
        (room_id.clone(), Progress { up_to: room.last, forgotten: room.forgotten })
    });
    rooms.collect()
}

/// The next entries of `room_id` after the index `after`, on the way to `goal`. They are all in one [window](WINDOW).
pub(super) fn next_part(
    store: &impl MessageStore,
    room_id: &str,
    mut after: Index,
    goal: Progress,
) -> Read<Part> {
    let mut part = Part { room_id: room_id.into(), ..Part::default() };
    let (mut bytes, mut last) = (0, None);
    let window = after / WINDOW;
    for _ in 0..READ_MAX {
        let entry = store.seek(room_id, Seek::Entry { after })?;
        let Some(entry) = entry.filter(|entry| entry.seq() <= goal.up_to) else {
            after = after.max(goal.up_to);
            break;
        };
        if (entry.seq() - 1) / WINDOW > window {
            after = entry.seq() - 1;
            break;
        }
        match entry {
            Item::Message(seq) => {
                let found = with_file_names(store, room_id, seq)?;
                bytes += found.as_ref().map_or(0, |msg| msg.content.text().len());
                if found.as_ref().is_some_and(|msg| !msg.post().files().is_empty()) {
                    part.files.insert(seq, store.details(room_id, seq)?.files);
                }
                part.messages.extend(found.map(|msg| (seq, msg)));
            }
            Item::Deletion { of, .. } => part.deleted.push(of),
            Item::Change { seq, of } if store.details(room_id, seq)?.cause == Some(Cause::Edit) => {
                let found = with_file_names(store, room_id, of)?;
                let found = found.filter(Message::is_chat);
                bytes += found.as_ref().map_or(0, |msg| msg.content.text().len());
                part.edited.extend(found.map(|msg| (of, msg)));
            }
            Item::Tombstone { .. } | Item::Change { .. } => {}
        }
        (after, last) = (entry.seq(), Some(entry.seq()));
        if bytes >= READ_BYTES_MAX {
            break;
        }
    }
    part.last = last.map_or(Ok(None), |seq| origin_at(store, room_id, seq))?;
    part.progress = Progress { up_to: after, ..goal };
    Ok(part)
}

/// The names of the files of `msg`, which is at the index `seq`. A space precedes each.
pub(super) fn file_names(store: &impl MessageStore, msg: &Message, seq: Index) -> Read<String> {
    if msg.post().files().is_empty() {
        return Ok(String::new());
    }
    let files = store.details(&msg.room_id, seq)?.files;
    Ok(files.iter().flat_map(|file| [" ", &file.upload.name]).collect())
}

/// The message at `seq`, with the names of its files after its text, and the time at which it was written.
fn with_file_names(store: &impl MessageStore, room_id: &str, seq: Index) -> Read<Option<Message>> {
    let Some(mut msg) = store.find(room_id, Key::Index(seq))?.pop() else { return Ok(None) };
    msg.timestamp = store.details(room_id, seq)?.written_ms.or(msg.timestamp);
    let names = file_names(store, &msg, seq)?;
    if !names.is_empty() {
        msg.content = [msg.content.text(), &names].concat().as_str().into();
    }
    Ok(Some(msg))
}

/// The entry at the index `seq` of `room_id`, if there is one. A message is known by its time, which its tombstone keeps.
pub(super) fn origin_at(
    store: &impl MessageStore,
    room_id: &str,
    seq: Index,
) -> Read<Option<Origin>> {
    let entry = store.seek(room_id, Seek::Entry { after: seq.saturating_sub(1) })?;
    let stamp = match entry.filter(|entry| entry.seq() == seq) {
        None => None,
        Some(Item::Deletion { of, .. } | Item::Change { of, .. }) => Some(of),
        Some(_) => {
            store.find(room_id, Key::WithoutText(seq))?.pop().map(|it| it.timestamp.unwrap_or(0))
        }
    };
    Ok(stamp.map(|stamp| Origin { seq, room_id: room_id.into(), stamp }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::RecordType;
    use crate::server::chat_state::MessageStorage;

    #[test]
    fn the_parts_of_a_room_have_each_message_and_deletion_once() {
        let mut store = MessageStorage::default();
        for seq in 1..=600 {
            let room_id = if seq == 300 { "quiet" } else { "lobby" };
            store.store(seq, &Message::of(RecordType::Chat, "bob").in_room(room_id), seq);
        }
        let origin = |store: &MessageStorage, seq| origin_at(store, "lobby", seq).unwrap();
        let before = origin(&store, 20);
        store.delete("lobby", 20, 601);
        store.forget(Some("lobby"), 10);
        assert!(before.is_some() && origin(&store, 20) == before, "a tombstone is the same entry");
        assert_eq!([0, 10, 300, 602].map(|seq| origin(&store, seq)), [None, None, None, None]);

        let goal = Progress { up_to: 601, forgotten: 10 };
        assert_eq!(changed_rooms(&store, 299).len(), 2);
        assert_eq!(changed_rooms(&store, 300), [("lobby".into(), goal)]);
        let (mut after, mut messages, mut deleted) = (0, Vec::new(), Vec::new());
        while after < goal.up_to {
            let part = next_part(&store, "lobby", after, goal).unwrap();
            assert!(part.messages.len() <= READ_MAX);
            assert_eq!(part.last, origin(&store, part.progress.up_to));
            messages.extend(part.messages.iter().map(|(seq, _)| *seq));
            deleted.extend(part.deleted);
            after = part.progress.up_to;
        }
        let kept = (11..=600).filter(|seq| ![20, 300].contains(seq));
        assert_eq!((messages, deleted), (kept.collect(), vec![20]));
    }

    #[test]
    fn a_part_ends_with_its_window_and_skips_the_empty_ones() {
        let mut store = MessageStorage::default();
        let all = [1, WINDOW, WINDOW + 1, 9 * WINDOW];
        for seq in all {
            store.store(seq, &Message::of(RecordType::Chat, "bob").in_room("lobby"), seq);
        }
        let (goal, mut after) = (Progress { up_to: all[3], forgotten: 0 }, 0);
        for expected in [&all[..2], &all[2..3], &all[3..]] {
            let part = next_part(&store, "lobby", after, goal).unwrap();
            assert!(part.messages.iter().map(|(seq, _)| seq).eq(expected), "after {after}");
            after = part.progress.up_to;
        }
        assert_eq!(after, goal.up_to);
    }
}
