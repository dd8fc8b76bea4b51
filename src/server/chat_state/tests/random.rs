//! Tests with random entries that a snapshot contains the whole state.

use super::*;
use crate::domain::ids::Name;
use crate::protocol::content::{Away, Entrance, Kick, NewName, ReadMarker, TopicChange};

/// Any entry of a log, with so few different names that they collide.
fn arbitrary_entry() -> impl proptest::strategy::Strategy<Value = Message> {
    use proptest::prelude::*;
    let session = prop::sample::select(vec!["s", "t", "u"]);
    let id = (0..40u64).prop_map(|n| format!("s-{n}"));
    let room = prop::sample::select(vec!["lobby", "Lobby", "kitchen"]);
    let step_ms = prop_oneof![8 => 0..5u64, 1 => Just(SESSION_KEPT_MS / 2)];
    let kind = prop_oneof![20 => 0..10u8, 1 => Just(10), 8 => 11..17u8];
    (kind, session, id, room, step_ms).prop_map(|(kind, session, id, room, step_ms)| {
        let record_type = match kind {
            0..6 => RecordType::Chat,
            6..8 => RecordType::Delete,
            10 => return first_of_term(step_ms),
            11 => RecordType::Topic,
            12 => RecordType::Away,
            13 => RecordType::Read,
            14 => RecordType::Rename,
            15 => RecordType::Kick,
            16 => RecordType::JoinRoom,
            _ => RecordType::ClientJoin,
        };
        // The step of time; the test adds them up.
        let mut msg = entry(0, record_type, session, &id, step_ms).in_room(room);
        msg.sender_id = match session {
            "s" => "Ann",
            "t" => "ann",
            _ => "Ann Lee",
        }
        .into();
        msg.content = match (record_type, kind) {
            (RecordType::Chat, _) => id.as_str().into(),
            (RecordType::Delete, _) => {
                Content::with(record_type, &Deletion { target: id, ..Deletion::default() })
            }
            (RecordType::Topic, _) => Content::with(record_type, &TopicChange { text: id }),
            (RecordType::Away, _) => Content::with(record_type, &Away { text: id }),
            (RecordType::Read, _) => Content::with(record_type, &ReadMarker { until: 4 }),
            (RecordType::Rename, _) => {
                let name = if id.len() > 3 { "ann" } else { "bob" }.parse().unwrap();
                Content::with(record_type, &NewName { name, free_at: step_ms * 40 })
            }
            (RecordType::Kick, _) => {
                let user = "ann".parse().unwrap();
                Content::with(record_type, &Kick { user, reason: String::new() })
            }
            (RecordType::JoinRoom, _) => {
                let unused_at = Some(step_ms * 40);
                Content::with(record_type, &Entrance { unused_at, key: None })
            }
            (_, kind) => {
                let right = kind == 9;
                let verifier = (right && step_ms == 0).then(|| "v".into());
                Content::with(
                    record_type,
                    &Registration {
                        verifier,
                        authenticated: right,
                        free_at: step_ms * 40,
                        ..Registration::default()
                    },
                )
            }
        };
        msg
    })
}

proptest::proptest! {
    #[test]
    fn a_snapshot_is_the_whole_state(
        entries in proptest::collection::vec(arbitrary_entry(), 0..200),
        cut in 0..200usize,
    ) {
        let (mut original, mut at_ms) = (ReplicatedStorage::new(), 0);
        let (mut copy, mut has_grammar) = (None, false);
        for (place, mut msg) in entries.into_iter().enumerate() {
            has_grammar |= msg.record_type() == RecordType::Noop;
            if has_grammar && msg.record_type() != RecordType::Noop {
                msg.sender_id = Name::of_old(&msg.sender_id).into();
                msg.room_id = Name::of_old(&msg.room_id).into();
            }
            let known = msg.session.as_ref().and_then(|session| original.session(session));
            if let Some(known) = known {
                msg.sender_id.clone_from(&known.user);
            }
            at_ms += msg.timestamp.unwrap();
            (msg.seq, msg.timestamp) = (Some(place as Index + 1), Some(at_ms));
            if place == cut {
                copy = Some(ReplicatedStorage::from_snapshot(&*original.to_snapshot()).unwrap());
            }
            let entry: Entry = msg.into();
            let applied = original.apply_entry(&entry);
            proptest::prop_assert!(!has_grammar || !Overview(&original).has_old_names());
            if let Some(copy) = &mut copy {
                proptest::prop_assert_eq!(copy.apply_entry(&entry), applied);
            }
        }
        let copy = match copy {
            Some(copy) => copy,
            None => ReplicatedStorage::from_snapshot(&*original.to_snapshot()).unwrap(),
        };
        for name in ["Ann", "ann", "ann-lee", "bob"] {
            proptest::prop_assert_eq!(copy.owner_since(name), original.owner_since(name));
        }
        for session in ["s", "t", "u"] {
            proptest::prop_assert_eq!(copy.reads_since(session), original.reads_since(session));
        }
        proptest::prop_assert_eq!(copy.digest(), original.digest());
        proptest::prop_assert_eq!(copy.statistics(), original.statistics());
        proptest::prop_assert_eq!(copy.messages.all(), original.messages.all());
        proptest::prop_assert_eq!(copy.to_snapshot(), original.to_snapshot());
    }
}
