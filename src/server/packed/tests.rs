//! Packed entries can be read back unchanged, however the storage was cut or changed.

use proptest::prelude::*;

use super::*;
use crate::domain::Term;
use crate::domain::checked::NUMBER_MAX;
use crate::protocol::content::Deletion;
use crate::protocol::{Content, RecordType};

fn chat(seq: Index, session: &str, id: &str, text: &str) -> Message {
    let mut msg = Message::of(RecordType::Chat, format!("user of {session}")).with_id(id);
    msg.room_id = "lobby".into();
    msg.content = text.into();
    (msg.session, msg.seq, msg.timestamp) = (Some(session.into()), Some(seq), Some(1000 + seq));
    msg
}

fn all(packed: &Packed) -> Vec<Message> {
    let mut found = Vec::new();
    packed.visit_from(0, |row| {
        found.push(row.to_message().unwrap());
        true
    });
    found
}

/// Any entry of a log, in the compact form or not.
fn arbitrary() -> impl Strategy<Value = Message> {
    let ids = prop::sample::select(vec!["", "s", "s-1", "s-", "\"'\\", "s--1", "t-99"]);
    let texts = prop::sample::select(vec!["", "s", "s-1", "Grüße\n\"", "t-99"]);
    let (id, sender, text, room) = (ids.clone(), texts.clone(), texts.clone(), texts);
    let term = prop::option::weighted(0.9, (1..3u64, prop::sample::select(vec!["n1.1", "n2.4"])));
    let ms = prop::option::weighted(0.9, 0..=NUMBER_MAX);
    let more = (0..12u8, prop::option::weighted(0.9, ids), 1..1000u64);
    (id, sender, text, room, term, ms, more).prop_map(
        |(id, sender, text, room, term, ms, (kind, session, gap))| {
            let mut msg = Message::of(RecordType::Chat, sender).with_id(id).in_room(room);
            msg.content = text.into();
            msg.session = session.map(str::to_string);
            msg.term = term.map(|(counter, leader)| Term { counter, leader: leader.into() });
            (msg.timestamp, msg.seq) = (ms, Some(gap));
            match kind {
                0 => msg.content = Content::empty(RecordType::Delete),
                1 => msg.content = Content::with(RecordType::Noop, &text),
                2 => msg.content = Content::with(RecordType::Chat, &Deletion::default()),
                3 => msg.origin = Some("n1.1-00ff".into()),
                4 => msg.content = Content::empty(RecordType::Chat),
                _ => {}
            }
            msg
        },
    )
}

proptest! {
    #[test]
    fn what_was_packed_comes_out_as_it_was(
        messages in proptest::collection::vec(arbitrary(), 1..150),
        sealed in proptest::bool::ANY,
    ) {
        let (mut packed, mut seq) = (Packed::default(), 0);
        let mut messages = messages;
        for msg in &mut messages {
            seq += msg.seq.unwrap();
            msg.seq = Some(seq);
            packed.push(seq, msg, msg.timestamp);
        }
        if sealed {
            let block = std::mem::take(Arc::make_mut(&mut packed.tail)).seal();
            packed.blocks.push_back(Arc::new(block.pack().unwrap()));
        }
        prop_assert_eq!(&all(&packed), &messages);
        let mut reader = Reader::default();
        for msg in &messages {
            let seq = msg.seq.unwrap();
            let found = packed.get(seq, &mut reader).unwrap().to_message();
            prop_assert_eq!(found.as_ref(), Some(msg));
            let before = packed.get(seq - 1, &mut reader).map(|row| row.seq);
            prop_assert_eq!(before.is_some(), messages.iter().any(|msg| msg.seq == Some(seq - 1)));
        }
        prop_assert!(packed.get(seq + 1, &mut reader).is_none());
    }
}

/// More than five blocks, with the indexes 2, 4, 6 …
fn long() -> (Packed, Vec<Message>) {
    let mut packed = Packed::default();
    let messages: Vec<Message> = (1..=4000)
        .map(|n| chat(2 * n, "s", &format!("s-{n}"), &format!("said {n}: {}", "words ".repeat(10))))
        .collect();
    for msg in &messages {
        packed.push(msg.seq.unwrap(), msg, msg.timestamp);
    }
    assert!(packed.blocks.len() >= 5);
    (packed, messages)
}

#[test]
fn old_blocks_are_compressed_and_the_newest_is_not() {
    let (packed, messages) = long();
    let is_packed: Vec<bool> = packed.blocks.iter().map(|block| block.is_packed()).collect();
    let (newest, old) = is_packed.split_last().unwrap();
    assert!(!newest && old.iter().all(|packed| *packed));
    assert!(packed.blocks[0].bytes() < BLOCK_BYTES / 3);
    assert!(all(&packed) == messages);
}

#[test]
fn what_is_forgotten_is_not_there_and_its_blocks_go() {
    let (mut packed, messages) = long();
    let blocks = packed.blocks.len();
    packed.forget_up_to(1501);
    assert!(all(&packed) == messages[750..]);
    assert!(packed.blocks.len() < blocks);
    let mut reader = Reader::default();
    assert!(packed.get(1500, &mut reader).is_none());
    assert_eq!(packed.get(1502, &mut reader).unwrap().seq, 1502);
    packed.forget_up_to(7999);
    assert!(packed.blocks.is_empty() && all(&packed) == messages[3999..]);
    packed.forget_up_to(8000);
    assert!(all(&packed).is_empty() && packed.tail.is_empty());
    packed.push(9000, &chat(9000, "s", "x", "again"), Some(7));
    assert_eq!(all(&packed)[0].timestamp, Some(7));
}

#[test]
fn what_is_cut_off_is_gone_and_others_take_its_place() {
    let (long, messages) = long();
    for seq in [8000, 7999, 7990, 6001, 2000, 3, 2, 0] {
        let mut cut = long.clone();
        cut.cut_after(seq);
        let kept = usize::try_from(seq / 2).unwrap();
        assert!(all(&cut) == messages[..kept], "cut after {seq}");
        let next = chat(seq + 1, "t", "x", "another");
        cut.push(seq + 1, &next, next.timestamp);
        let found = cut.get(seq + 1, &mut Reader::default()).unwrap().to_message();
        assert_eq!((found, all(&cut).len()), (Some(next), kept + 1));
    }
}

#[test]
fn a_long_text_is_not_unpacked_or_copied_to_read_anything_else() {
    let mut packed = Packed::default();
    for (seq, bytes) in (1..).zip([5, 130_000, 5, BLOCK_BYTES, BLOCK_BYTES]) {
        let mut msg = Message::of(RecordType::Chat, "alice").with_id("a-1");
        (msg.content, msg.session) = ("x".repeat(bytes).as_str().into(), Some("a".into()));
        packed.push(seq, &Message { seq: Some(seq), ..msg }, Some(7));
    }
    let blocks: Vec<_> = packed.blocks.iter().map(|it| (it.last, it.is_packed())).collect();
    assert_eq!(blocks, [(1, true), (2, false), (4, true), (5, false)]);
    let long = packed.get(2, &mut Reader::default()).unwrap().without_text().unwrap();
    assert_eq!((&*long.message_id, long.content.text()), ("a-1", ""));
}
