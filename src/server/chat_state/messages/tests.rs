//! Compares the packed history of rooms with a plain implementation.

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
        let about = |place: &RoomEntry| match place {
            RoomEntry::Deletion { of, .. } => *of,
            _ => place.seq(),
        };
        self.places.retain(|place| place.seq() > seq && about(place) > seq);
        self.texts.retain(|at, _| *at > seq);
    }

    fn said(&self) -> impl DoubleEndedIterator<Item = usize> {
        let places = self.places.iter().enumerate();
        places.filter(|(_, place)| matches!(place, RoomEntry::Message(_))).map(|(at, _)| at)
    }

    fn first_of_last(&self, limit: usize) -> usize {
        let others = limit.checked_sub(1);
        others.map_or(self.places.len(), |others| self.said().rev().nth(others).unwrap_or(0))
    }
}

fn check(storage: &MessageStorage, room: &Room, plain: &Plain) {
    assert_eq!(room.places().collect::<Vec<_>>(), plain.places);
    assert_eq!(room.len(), plain.places.len());
    for at in 0..=plain.places.len() {
        assert_eq!(room.place(at), plain.places.get(at).copied());
        let next = plain.said().find(|said| *said >= at).unwrap_or(room.len());
        assert_eq!(room.next_message(at), next);
        let rest = &plain.places[at..];
        let said = rest.iter().filter(|place| matches!(place, RoomEntry::Message(_))).count();
        assert_eq!(room.count_messages_from(at), said);
        let first = rest.first().map_or(0, |place| place.seq());
        let is_news =
            |place: &&RoomEntry| matches!(place, RoomEntry::Deletion { of, .. } if *of < first);
        assert_eq!(room.count_news_from(at), said + rest.iter().filter(is_news).count());
    }
    for limit in 0..plain.places.len() + 2 {
        assert_eq!(room.first_of_last(limit), plain.first_of_last(limit), "the last {limit}");
    }
    let last = plain.places.last().map_or(0, |place| place.seq());
    for seq in 0..=last + 1 {
        let first = plain.places.partition_point(|place| place.seq() <= seq);
        assert_eq!(room.first_after(seq), first);
        let text = plain.texts.get(&seq).map(String::as_str);
        assert_eq!(room.at(seq).as_ref().map(|msg| msg.content.text()), text);
        let found = room.with_id("alice", &format!("s-{seq}"));
        assert_eq!(found.len(), usize::from(text.is_some()));
        let mut behind = 0;
        room.visit_after(seq, |_, msg| {
            behind += usize::from(msg.is_some());
            true
        });
        assert_eq!(behind, plain.said().filter(|at| plain.places[*at].seq() > seq).count());
    }
    let left = plain.said().map(|at| plain.texts[&plain.places[at].seq()].len() as u64);
    let (messages, bytes) = left.fold((0, 0), |(count, bytes), text| (count + 1, bytes + text));
    let found = room.statistics("lobby");
    assert_eq!((found.messages, found.bytes, found.senders), (messages, bytes, messages.min(1)));
    assert_eq!(storage.len(), plain.texts.len() as u64);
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
                    storage.forget_up_to(None, about);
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
        check(&storage, storage.room("lobby").unwrap(), &plain);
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
    storage.forget_up_to(None, 4500);
    plain.forget_up_to(4500);
    assert!(texts(&storage).iter().eq(plain.texts.values()));
    let room = storage.room("lobby").unwrap();
    assert_eq!(room.places().collect::<Vec<_>>(), plain.places);
    assert_eq!((room.messages(), storage.deleted(), room.forgotten()), (1499, 1, 4500));
    assert!(
        room.with_id("alice", "s-4500").is_empty() && room.with_id("alice", "s-4501").len() == 1
    );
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
    storage.forget_up_to(None, count + 1);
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
    let room = storage.room("lobby").unwrap();
    let places =
        |id: &str| room.with_id("alice", id).iter().filter_map(|msg| msg.seq).collect::<Vec<_>>();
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
    let all = (Bound::Unbounded, Bound::Unbounded);
    assert_eq!(storage.rooms_in(all).collect::<Vec<_>>(), ["lobby"]);
    assert_eq!(storage.rooms().count(), 4);
}
