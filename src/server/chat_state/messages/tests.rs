//! Compares the answers of the store with those of a plain list.

use std::time::Duration;

use proptest::prelude::*;

use super::parking::{PARKED_MAX, Parking};
use super::*;
use crate::protocol::{Content, RecordType};
use crate::storage::history::{BlockStore, Job, MemoryStore};
use crate::testing::processor_time;

fn chat(seq: Index, room_id: &str, text: &str) -> Message {
    let mut msg = Message::of(RecordType::Chat, "alice").with_id(format!("s-{seq}"));
    msg.room_id = room_id.into();
    msg.content = text.into();
    (msg.session, msg.seq, msg.timestamp) = (Some("s".into()), Some(seq), Some(seq));
    msg
}

/// A room as a plain list of its entries.
#[derive(Default)]
struct Plain {
    places: Vec<Item>,
    texts: BTreeMap<Index, String>,
}

impl Plain {
    fn delete(&mut self, of: Index, by: Index) -> bool {
        let Some(place) = self.places.iter_mut().find(|place| **place == Item::Message(of)) else {
            return false;
        };
        *place = Item::Tombstone { seq: of, by };
        self.places.push(Item::Deletion { seq: by, of });
        self.texts.insert(of, String::new());
        true
    }

    fn forget_up_to(&mut self, seq: Index) {
        self.places.retain(|place| about(place) > seq);
        self.texts.retain(|at, _| *at > seq);
    }

    fn after(&self, after: Index) -> impl Iterator<Item = Item> {
        self.places.iter().copied().filter(move |place| place.seq() > after)
    }

    fn seek(&self, seek: Seek) -> Option<Item> {
        match seek {
            Seek::Entry { after } => self.after(after).next(),
            Seek::Message { after } => self.after(after).find(is_message),
            Seek::Last { count: 0, before } => self.after(0).find(|place| place.seq() >= before),
            Seek::Last { count, before } => {
                let said = self.places.iter().copied().filter(is_message).rev();
                said.filter(|place| place.seq() < before).nth(count - 1).or(self.after(0).next())
            }
        }
    }
}

fn is_message(place: &Item) -> bool {
    matches!(place, Item::Message(_))
}

/// The index of the message that `place` is, was, or has deleted.
fn about(place: &Item) -> Index {
    if let Item::Deletion { of, .. } = place { *of } else { place.seq() }
}

/// Messages whose blocks go to a store, with a cache that is as small as can be.
struct Stored {
    messages: MessageStorage,
    store: MemoryStore,
}

impl Stored {
    fn new() -> Self {
        let (messages, store) = (MessageStorage::default(), MemoryStore::default());
        messages.cache.set_source(store.source());
        messages.cache.set_bytes_max(0);
        Self { messages, store }
    }

    fn save(&mut self) {
        let blocks: Vec<history::Block> = self.messages.unsaved().cloned().collect();
        self.store.submit(Job::Write(blocks.clone()));
        self.messages.note_saved(&blocks);
    }

    /// Loads the messages from their own snapshot, with an empty cache.
    fn reload(&mut self) {
        let (frozen, cache) = (self.messages.freeze(), Cache::default());
        cache.set_source(self.store.source());
        cache.set_bytes_max(0);
        let (mut loader, mut lines) = (Loader::new(frozen.history.clone(), cache.into()), 0);
        frozen.forgotten().for_each(|(room_id, seq)| loader.forgotten(room_id, seq));
        frozen.visit(|room_id, line| {
            let line = serde_json::from_str(&serde_json::to_string(&line).unwrap()).unwrap();
            loader.line(room_id, line).unwrap();
            lines += 1;
        });
        assert_eq!(lines, self.messages.count_lines());
        self.messages = loader.finish().unwrap();
    }

    fn delete(&mut self, of: Index, seq: Index) -> bool {
        read(&self.messages, |it| it.prepare(Some("lobby"), Needs::Entry(of)));
        self.messages.delete("lobby", of, seq)
    }

    fn park(&mut self, parking: Parking) {
        read(&self.messages, |messages| messages.prepare_parking(parking));
        self.messages.park(parking);
    }

    fn forget(&mut self, seq: Index) {
        read(&self.messages, |it| it.prepare(None, Needs::Forgetting(seq)));
        self.messages.forget(None, seq);
    }
}

fn read<T>(store: &MessageStorage, mut question: impl FnMut(&MessageStorage) -> Read<T>) -> T {
    store.cache.patiently(|| question(store)).unwrap()
}

fn with_id(store: &MessageStorage, message_id: &str) -> Vec<Index> {
    let mut found = read(store, |store| store.find("lobby", Key::Id { user: "alice", message_id }));
    let mut before = Index::MAX;
    while let Some(older) =
        read(store, |store| store.find_older("lobby", ("alice", message_id), &mut before))
    {
        found.splice(..0, older);
    }
    found.iter().filter_map(|msg| msg.seq).collect()
}

/// Compares the answers about the index `after`.
fn check(store: &MessageStorage, plain: &Plain, after: Index) {
    let mut seeks = vec![Seek::Entry { after }, Seek::Message { after }];
    seeks.extend([0, 1, 2, 7, 60].map(|count| Seek::Last { count, before: after }));
    for seek in seeks {
        assert_eq!(read(store, |it| it.seek("lobby", seek)), plain.seek(seek), "{seek:?}");
    }
    for up_to in [0, 9, 30, after, after + 2] {
        read(store, |it| it.prepare(None, Needs::Forgetting(up_to)));
        let is_lost = plain.after(after).any(|it| about(&it) <= up_to);
        assert_eq!(store.would_discard("lobby", after, up_to), is_lost, "{after} {up_to}");
    }
    let messages = plain.after(after).filter(is_message).count() as u64;
    let undone = plain.after(after).filter(|place| about(place) <= after).count() as u64;
    let entries = plain.after(after).count() as u64;
    let following =
        Following { changes: 0, unread: messages, entries, messages, news: messages + undone };
    assert_eq!(read(store, |it| it.following("lobby", after)), following);
    assert_eq!(read(store, |messages| messages.count_unread("lobby", after)), messages);

    let text_of = |msg: Message| msg.content.text().to_string();
    let find = |key| read(store, |it| it.find("lobby", key)).pop().map(text_of);
    let text = plain.texts.get(&after);
    assert_eq!(find(Key::Index(after)).as_ref(), text);
    assert_eq!(find(Key::WithoutText(after)), text.map(|_| String::new()));
    assert_eq!(with_id(store, &format!("s-{after}")), Vec::from_iter(text.map(|_| after)));
    let page = read(store, |it| {
        let mut page = Vec::new();
        it.page("lobby", after, |seq, msg| {
            page.push((seq, msg.map(text_of)));
            page.len() < 5
        })?;
        Ok(page)
    });
    let rows = plain.after(after).filter(|place| about(place) == place.seq()).take(5);
    let rows = rows.map(|it| (it.seq(), is_message(&it).then(|| plain.texts[&it.seq()].clone())));
    assert_eq!(page, rows.collect::<Vec<_>>());
    // The time of each message is its index.
    let earlier = plain.texts.range(..after).next_back().map_or(0, |(seq, _)| *seq);
    assert_eq!(store.oldest(End::BeforeMs(after)).up_to, earlier);
    // As if the marks of times were thinned out.
    let room = &store.rooms["lobby"];
    assert_eq!(read(store, |_| room.last_before(after, 0, &Times::default())), earlier);
}

fn check_totals(store: &impl MessageStore, plain: &Plain) {
    let messages = plain.after(0).filter(is_message).count() as u64;
    let (kept, bytes) =
        (plain.texts.len() as u64, plain.texts.values().map(|it| it.len() as u64).sum());
    let room = store.summary("lobby").unwrap();
    assert_eq!((room.messages, room.bytes), (messages, bytes));
    assert!((messages.min(1)..=1).contains(&room.senders));
    let deletions = plain.after(0).filter(|place| about(place) < place.seq());
    assert_eq!(room.last_deletion, deletions.last().map_or(0, Item::seq));
    let totals = [Count::Kept, Count::Tombstones, Count::TextBytes].map(|it| store.count(it));
    assert_eq!(totals, [kept, kept - messages, bytes]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]
    /// Of two servers with the same entries, one saves blocks and loads snapshots at any time, and one never does.
    #[test]
    fn a_room_is_what_a_list_of_its_places_would_be_and_the_same_on_all_servers(
        steps in proptest::collection::vec((0..32u8, 1..4u64, 0..90u64), 1..90),
        block_bytes in prop_oneof![Just(70), Just(3000)],
    ) {
        let (mut servers, mut plain, mut seq) = ([Stored::new(), Stored::new()], Plain::default(), 0);
        for (what, gap, about) in [(27, 1, 3)].into_iter().chain(steps) {
            seq += gap;
            match what {
                0 => {
                    servers.iter_mut().for_each(|it| it.forget(about.min(seq)));
                    plain.forget_up_to(about.min(seq));
                }
                1..8 => {
                    let deleted = plain.delete(about, seq);
                    prop_assert_eq!(servers.each_mut().map(|it| it.delete(about, seq)), [deleted; 2]);
                }
                8 => servers.iter_mut().for_each(|it| it.messages.convert(Conversion { block_bytes })),
                28.. => servers.iter_mut().for_each(|server| server.park(Parking { up_to: seq, merges: about % 4 > 0 })),
                9..12 => servers[0].save(),
                12 => servers[0].reload(),
                // As if another size had cut it.
                13 if !servers[0].messages.has_shared_blocks() => servers[0].messages.change("lobby", |it| it.cut(false)),
                _ => {
                    let text = "x".repeat(1 + about as usize);
                    servers.iter_mut().for_each(|it| it.messages.store(seq, &chat(seq, "lobby", &text), seq));
                    plain.places.push(Item::Message(seq));
                    plain.texts.insert(seq, text);
                }
            }
        }
        let [saving, other] = servers.map(|it| it.messages);
        (0..=seq + 1).for_each(|after| check(&saving, &plain, after));
        check_totals(&saving, &plain);
        prop_assert_eq!(saving.block_ids(true), other.block_ids(true));
        prop_assert!(saving.has_same_messages(&other));
    }
}

#[test]
fn the_tails_of_all_rooms_have_a_bound_and_a_slow_room_keeps_one_block() {
    const WEEK_MS: u64 = 7 * 24 * 3_600_000;
    let (mut server, mut seq, rooms) = (Stored::new(), 0, 3 * PARKED_MAX as u64);
    server.messages.convert(Conversion { block_bytes: BLOCK_BYTES });
    server.messages.cache.set_bytes_max(CACHE_BYTES);
    for week in 1..=20 {
        for room in 0..rooms {
            seq += 1;
            let msg = Message {
                timestamp: Some(week * WEEK_MS),
                ..chat(seq, &format!("r{room}"), "news")
            };
            server.messages.store(seq, &msg, week * WEEK_MS);
        }
        // Busy rooms may take more.
        let bytes = server.messages.tail_bytes();
        assert_eq!(server.messages.due_parking(bytes / 4, week * WEEK_MS, true), None);
        assert!(server.messages.due_parking(bytes / 9, week * WEEK_MS, false).is_some());
        while server.messages.tail_bytes() > 0 {
            read(&server.messages, |messages| {
                messages.prepare_parking(Parking { up_to: seq, merges: true })
            });
            let (parking, count) =
                server.messages.due_parking(0, (week + 1) * WEEK_MS, true).unwrap();
            assert_eq!(count, PARKED_MAX);
            assert_eq!(
                Parking::of(&Message::of(RecordType::Noop, "").with_id(parking.id())),
                Some(parking)
            );
            server.park(parking);
        }
        server.save();
    }
    server.reload();
    let messages = &server.messages;
    assert_eq!((messages.block_ids(true).len() as u64, messages.count_lines()), (rooms, 2 * rooms));
    // The cache is empty, so a question that needs a block fails.
    assert!(messages.following("r0", 15 * rooms).is_err());
    assert_eq!(messages.count_unread("r0", 15 * rooms), Ok(5));
    assert_eq!(messages.last_quiet("r0", 15 * rooms), Ok(15 * rooms));
    assert_eq!(messages.all().len() as u64, seq);
}

#[test]
fn a_long_history_is_converted_in_parts_and_then_needs_little_memory() {
    let mut servers = [Stored::new(), Stored::new()];
    let mut rng = fastrand::Rng::with_seed(1);
    for seq in 1..=3000 {
        let text: String = std::iter::repeat_with(|| rng.alphabetic()).take(100).collect();
        let msg = chat(seq, ["lobby", "other", "a+b"][seq as usize % 3], &text);
        servers.iter_mut().for_each(|it| it.messages.store(seq, &msg, seq));
    }
    servers.iter_mut().for_each(|it| assert!(it.delete(300, 3001)));
    // Its blocks end elsewhere now.
    servers[0].reload();
    let (all, before) = (servers[0].messages.all(), servers[0].messages.count(Count::MemoryBytes));
    let mut parts = 0;
    while servers[0].messages.needs_conversion(2000) {
        servers.iter_mut().for_each(|it| it.messages.convert(Conversion { block_bytes: 2000 }));
        assert_eq!(servers[0].messages.block_ids(true), servers[1].messages.block_ids(true));
        servers[0].save();
        servers[0].reload();
        parts += 1;
    }
    let converted = &servers[0].messages;
    assert_eq!((parts, converted.all()), (4, all));
    assert!(
        converted.count(Count::MemoryBytes) < before / 10,
        "{} of {before}",
        converted.count(Count::MemoryBytes)
    );
}

#[test]
fn a_long_room_is_read_deleted_in_and_forgotten_block_by_block() {
    let (mut storage, mut plain) = (MessageStorage::default(), Plain::default());
    for seq in 1..=6000 {
        let text = format!("text {seq} {}", "words ".repeat(6));
        storage.store(seq, &chat(seq, "lobby", &text), seq);
        plain.places.push(Item::Message(seq));
        plain.texts.insert(seq, text);
    }
    for (of, by) in [(3, 6001), (4000, 6002), (5999, 6003), (3, 6004)] {
        assert_eq!(storage.delete("lobby", of, by), plain.delete(of, by));
    }
    let texts = |storage: &MessageStorage| -> Vec<String> {
        storage.all().iter().map(|msg| msg.content.text().to_string()).collect()
    };
    assert!(texts(&storage).iter().eq(plain.texts.values()));
    assert_eq!(storage.last_before("lobby", 2000), Ok(1999));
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
    let (mut loader, count) = (Loader::new(None, Arc::default()), 50_000);
    loader.entry("lobby", Item::Message(1), Some(&chat(1, "lobby", "text"))).unwrap();
    for seq in 2..2 + count {
        let mut gone = chat(seq, "lobby", "");
        gone.content = Content::empty(RecordType::Delete);
        loader.entry("lobby", Item::Tombstone { seq, by: seq + count }, Some(&gone)).unwrap();
    }
    for of in 2..2 + count {
        loader.entry("lobby", Item::Deletion { seq: of + count, of }, None).unwrap();
    }
    let storage = loader.finish().unwrap();
    let began = processor_time();
    for _ in 0..100 {
        let last = Seek::Last { count: 1, before: Index::MAX };
        assert_eq!(storage.seek("lobby", last), Ok(Some(Item::Message(1))));
        assert_eq!(storage.seek("lobby", Seek::Message { after: 1 }), Ok(None));
        assert_eq!(storage.following("lobby", 0).unwrap().messages, 1);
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
        MessageStore::rooms(storage, WhichRooms::Conversations { user: "alice", after: count })
            .cloned()
            .map(String::from)
            .collect()
    };
    let began = processor_time();
    for _ in 0..1000 {
        assert_eq!(news(&storage), ["alice+b7"]);
    }
    let took = processor_time().saturating_sub(began);
    assert!(took < Duration::from_secs(1), "{took:?}");
    storage.forget(None, count + 1);
    assert_eq!(news(&storage), ["alice+b7"], "this message was missed");
    assert_eq!(
        MessageStore::rooms(&storage, WhichRooms::Conversations { user: "alice", after: 0 })
            .count(),
        5_000
    );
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
    let (mut loader, msg) = (Loader::new(None, Arc::default()), chat(7, "lobby", "text"));
    assert_eq!(loader.entry("lobby", Item::Message(7), Some(&msg)), Ok(()));
    let again = loader.entry("lobby", Item::Message(7), Some(&msg)).unwrap_err();
    assert_eq!(again, "the place 7 of lobby stands behind 7");
    assert!(loader.entry("lobby", Item::Message(8), None).is_err());
    let mut gone = chat(9, "lobby", "");
    gone.content = Content::empty(RecordType::Delete);
    assert_eq!(loader.entry("lobby", Item::Tombstone { seq: 9, by: 10 }, Some(&gone)), Ok(()));
    assert!(loader.entry("lobby", Item::Deletion { seq: 10, of: 7 }, None).is_err());
    assert_eq!(loader.entry("lobby", Item::Deletion { seq: 10, of: 9 }, None), Ok(()));
    let storage = loader.finish().unwrap();
    assert_eq!(
        (
            storage.count(Count::Kept),
            storage.count(Count::Tombstones),
            storage.summary("lobby").unwrap().messages
        ),
        (2, 1, 1)
    );
}

#[test]
fn a_list_of_rooms_does_not_look_at_conversations() {
    let mut storage = MessageStorage::default();
    for (seq, room_id) in (1..).zip(["alice+bob", "lobby", "alice+eve", "lobby", "zoe+zoe"]) {
        storage.store(seq, &chat(seq, room_id, "text"), seq);
    }
    let all = (Unbounded, Unbounded);
    assert_eq!(
        MessageStore::rooms(&storage, WhichRooms::Public(all)).collect::<Vec<_>>(),
        ["lobby"]
    );
    assert_eq!(storage.rooms().count(), 4);
}
