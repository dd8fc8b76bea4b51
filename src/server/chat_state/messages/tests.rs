//! Compares the answers of the store with those of a plain list.

use std::time::Duration;

use proptest::prelude::*;

use super::*;
use crate::domain::{Content, MessageType};
use crate::testing::processor_time;

fn chat(seq: Index, room_id: &str, text: &str) -> Message {
    let mut msg = Message::new(MessageType::Chat, "alice").with_id(format!("s-{seq}"));
    msg.room_id = room_id.into();
    msg.content = text.into();
    (msg.session, msg.seq, msg.timestamp) = (Some("s".into()), Some(seq), Some(seq));
    msg
}

/// A room as a plain list of its entries.
#[derive(Default)]
struct Plain {
    places: Vec<RoomEntry>,
    texts: BTreeMap<Index, String>,
}

impl Plain {
    fn delete(&mut self, of: Index, by: Index) -> bool {
        let Some(place) = self.places.iter_mut().find(|place| **place == RoomEntry::Message(of))
        else {
            return false;
        };
        *place = RoomEntry::Tombstone { seq: of, by };
        self.places.push(RoomEntry::Deletion { seq: by, of });
        self.texts.insert(of, String::new());
        true
    }

    fn forget_up_to(&mut self, seq: Index) {
        self.places.retain(|place| about(place) > seq);
        self.texts.retain(|at, _| *at > seq);
    }

    fn after(&self, after: Index) -> impl Iterator<Item = RoomEntry> {
        self.places.iter().copied().filter(move |place| place.seq() > after)
    }

    fn seek(&self, seek: Seek) -> Option<RoomEntry> {
        match seek {
            Seek::Entry { after } => self.after(after).next(),
            Seek::Message { after } => self.after(after).find(is_message),
            Seek::Last { count: 0, before } => self.after(0).find(|place| place.seq() >= before),
            Seek::Last { count, before } => {
                let said = self.places.iter().copied().filter(is_message).rev();
                said.filter(|place| place.seq() < before).nth(count - 1).or(self.after(0).next())
            }
            Seek::Discarded { after, up_to } => self.after(after).find(|it| about(it) <= up_to),
        }
    }
}

fn is_message(place: &RoomEntry) -> bool {
    matches!(place, RoomEntry::Message(_))
}

/// The index of the message that `place` is, was, or has deleted.
fn about(place: &RoomEntry) -> Index {
    if let RoomEntry::Deletion { of, .. } = place { *of } else { place.seq() }
}

fn with_id(store: &impl MessageStore, message_id: &str) -> Vec<Index> {
    let found = store.find("lobby", Key::Id { user: "alice", message_id }, &mut Cursor::default());
    found.iter().filter_map(|msg| msg.seq).collect()
}

/// Compares the answers about the index `after`.
fn check(store: &impl MessageStore, plain: &Plain, after: Index) {
    let mut seeks = vec![Seek::Entry { after }, Seek::Message { after }];
    seeks.extend([0, 1, 2, 7, 60].map(|count| Seek::Last { count, before: after }));
    seeks.extend([0, 9, 30, after, after + 2].map(|up_to| Seek::Discarded { after, up_to }));
    for seek in seeks {
        assert_eq!(store.seek("lobby", seek), plain.seek(seek), "{seek:?}");
    }
    let count = |count| store.count(count) as usize;
    let said = plain.after(after).filter(is_message).count();
    let undone = plain.after(after).filter(|place| about(place) <= after).count();
    assert_eq!(count(Count::Entries("lobby", after)), plain.after(after).count());
    assert_eq!(count(Count::Messages("lobby", after)), said);
    assert_eq!(count(Count::News("lobby", after)), said + undone);

    let text_of = |msg: Message| msg.content.text().to_string();
    let find = |key| store.find("lobby", key, &mut Cursor::default()).pop().map(text_of);
    let text = plain.texts.get(&after);
    assert_eq!(find(Key::Index(after)).as_ref(), text);
    assert_eq!(find(Key::WithoutText(after)), text.map(|_| String::new()));
    assert_eq!(with_id(store, &format!("s-{after}")), Vec::from_iter(text.map(|_| after)));
    let mut page = Vec::new();
    store.page("lobby", after, |seq, msg| {
        page.push((seq, msg.map(text_of)));
        page.len() < 5
    });
    let rows = plain.after(after).filter(|place| about(place) == place.seq()).take(5);
    let rows = rows.map(|it| (it.seq(), is_message(&it).then(|| plain.texts[&it.seq()].clone())));
    assert_eq!(page, rows.collect::<Vec<_>>());
    // The time of each message is its index.
    let earlier = plain.texts.range(..after).next_back().map_or(0, |(seq, _)| *seq);
    assert_eq!(store.oldest(End::BeforeMs(after)).up_to, earlier);
}

fn check_totals(store: &impl MessageStore, plain: &Plain) {
    let messages = plain.after(0).filter(is_message).count() as u64;
    let (kept, bytes) =
        (plain.texts.len() as u64, plain.texts.values().map(|it| it.len() as u64).sum());
    let room = store.summary("lobby").unwrap();
    assert_eq!((room.messages, room.bytes, room.senders), (messages, bytes, messages.min(1)));
    let deletions = plain.after(0).filter(|place| about(place) < place.seq());
    assert_eq!(room.last_deletion, deletions.last().map_or(0, RoomEntry::seq));
    let totals = [Count::Kept, Count::Tombstones, Count::TextBytes].map(|it| store.count(it));
    assert_eq!(totals, [kept, kept - messages, bytes]);
}

proptest! {
    #[test]
    fn a_room_is_what_a_list_of_its_places_would_be(
        steps in proptest::collection::vec((0..20u8, 1..4u64, 0..60u64), 1..60),
    ) {
        let (mut storage, mut plain, mut seq) = (MessageStorage::default(), Plain::default(), 0);
        storage.store(1, &chat(1, "lobby", "one"), 1);
        plain.places.push(RoomEntry::Message(1));
        plain.texts.insert(1, "one".into());
        for (what, gap, about) in steps {
            seq = seq.max(1) + gap;
            match what {
                0 => {
                    storage.forget(None, about);
                    plain.forget_up_to(about);
                }
                1..8 => prop_assert_eq!(storage.delete("lobby", about, seq), plain.delete(about, seq)),
                _ => {
                    let text = "x".repeat(about as usize);
                    storage.store(seq, &chat(seq, "lobby", &text), seq);
                    plain.places.push(RoomEntry::Message(seq));
                    plain.texts.insert(seq, text);
                }
            }
        }
        (0..=seq + 1).for_each(|after| check(&storage, &plain, after));
        check_totals(&storage, &plain);
    }
}

#[test]
fn a_long_room_is_read_deleted_in_and_forgotten_block_by_block() {
    let (mut storage, mut plain) = (MessageStorage::default(), Plain::default());
    for seq in 1..=6000 {
        let text = format!("text {seq} {}", "words ".repeat(6));
        storage.store(seq, &chat(seq, "lobby", &text), seq);
        plain.places.push(RoomEntry::Message(seq));
        plain.texts.insert(seq, text);
    }
    for (of, by) in [(3, 6001), (4000, 6002), (5999, 6003), (3, 6004)] {
        assert_eq!(storage.delete("lobby", of, by), plain.delete(of, by));
    }
    let texts = |storage: &MessageStorage| -> Vec<String> {
        storage.all().iter().map(|msg| msg.content.text().to_string()).collect()
    };
    assert!(texts(&storage).iter().eq(plain.texts.values()));
    assert_eq!(storage.last_before(2000), 1999);
    storage.forget(None, 4500);
    plain.forget_up_to(4500);
    assert!(texts(&storage).iter().eq(plain.texts.values()));
    for after in [0, 4500, 4501, 5998, 6001] {
        check(&storage, &plain, after);
    }
    check_totals(&storage, &plain);
    assert_eq!(storage.summary("lobby").unwrap().forgotten, 4500);
}

#[test]
fn what_is_shown_of_a_room_takes_no_longer_for_many_deletions() {
    let (mut storage, count) = (MessageStorage::default(), 50_000);
    storage.restore("lobby", RoomEntry::Message(1), Some(&chat(1, "lobby", "text"))).unwrap();
    for seq in 2..2 + count {
        let gone = Message { message_type: MessageType::Delete, ..chat(seq, "lobby", "") };
        storage
            .restore("lobby", RoomEntry::Tombstone { seq, by: seq + count }, Some(&gone))
            .unwrap();
    }
    for of in 2..2 + count {
        storage.restore("lobby", RoomEntry::Deletion { seq: of + count, of }, None).unwrap();
    }
    let (room, began) = (storage.room("lobby").unwrap(), processor_time());
    for _ in 0..100 {
        assert_eq!(room.first_of_last(1), 0);
        assert_eq!((room.next_message(1), room.count_messages_from(0)), (room.len(), 1));
    }
    let took = processor_time().saturating_sub(began);
    assert!(took < Duration::from_secs(1), "{took:?}");
}

#[test]
fn conversations_without_news_cost_nothing() {
    let (mut storage, count) = (MessageStorage::default(), 5_000);
    for seq in 1..=count {
        storage.store(seq, &chat(seq, &format!("alice+b{seq}"), "text"), seq);
    }
    storage.store(count + 1, &chat(count + 1, "alice+b7", "news"), count + 1);
    let news = |storage: &MessageStorage| -> Vec<String> {
        storage.conversations_of("alice", count).map(|(room_id, _)| room_id.clone()).collect()
    };
    let began = processor_time();
    for _ in 0..1000 {
        assert_eq!(news(&storage), ["alice+b7"]);
    }
    let took = processor_time().saturating_sub(began);
    assert!(took < Duration::from_secs(1), "{took:?}");
    storage.forget(None, count + 1);
    assert_eq!(news(&storage), ["alice+b7"], "this message was missed");
    assert_eq!(storage.conversations_of("alice", 0).count(), 5_000);
}

#[test]
fn an_id_of_two_sessions_is_found_twice_and_one_that_only_looks_alike_is_not() {
    let mut storage = MessageStorage::default();
    for (seq, session, id) in [(1, "s", "x"), (2, "t", "x"), (3, "s-1", "s-1-2"), (4, "s", "s-1-2")]
    {
        let mut msg = chat(seq, "lobby", "text").with_id(id);
        msg.session = Some(session.into());
        storage.store(seq, &msg, seq);
    }
    let places = |id| with_id(&storage, id);
    assert_eq!(places("x"), [1, 2]);
    assert_eq!(places("s-1-2"), [3, 4]);
    assert_eq!((places("s-1"), places("2")), (vec![], vec![]));
}

#[test]
fn places_of_a_snapshot_that_do_not_ascend_are_refused() {
    let mut storage = MessageStorage::default();
    let msg = chat(7, "lobby", "text");
    assert_eq!(storage.restore("lobby", RoomEntry::Message(7), Some(&msg)), Ok(()));
    let again = storage.restore("lobby", RoomEntry::Message(7), Some(&msg)).unwrap_err();
    assert_eq!(again, "the place 7 of lobby stands behind 7");
    assert!(storage.restore("lobby", RoomEntry::Message(8), None).is_err());
    let mut gone = msg.clone();
    (gone.message_type, gone.content) = (MessageType::Delete, Content::Empty);
    let place = RoomEntry::Tombstone { seq: 9, by: 10 };
    assert_eq!(storage.restore("lobby", place, Some(&Message { seq: Some(9), ..gone })), Ok(()));
    assert_eq!((storage.len(), storage.deleted(), storage.count("lobby")), (2, 1, 1));
}

#[test]
fn a_list_of_rooms_does_not_look_at_conversations() {
    let mut storage = MessageStorage::default();
    for (seq, room_id) in (1..).zip(["alice+bob", "lobby", "alice+eve", "lobby", "zoe+zoe"]) {
        storage.store(seq, &chat(seq, room_id, "text"), seq);
    }
    let all = (Unbounded, Unbounded);
    assert_eq!(storage.rooms_in(all).collect::<Vec<_>>(), ["lobby"]);
    assert_eq!(storage.rooms().count(), 4);
}
