//! An entry that cannot be decoded has the effect that it has in version 0.6.

use serde_json::{Value, json};

use super::upgrade::{append, with_bob};
use super::*;

const REFUSED: Effect = Effect::Refused(Denial::NotAllowed);

/// A content that fits no type.
fn unreadable() -> Value {
    let fields = "kind index text members title remove until unused_at status act items change converts_names";
    Value::Object(fields.split(' ').map(|field| (field.into(), json!([[]]))).collect())
}

fn migrated() -> ReplicatedStorage {
    let mut state = with_bob(false);
    assert_eq!(append(&mut state, ("MIGRATE", "", ""), json!({})), Effect::Noted);
    state
}

#[test]
fn each_type_keeps_its_effect_and_is_counted() {
    use Effect::{Duplicate, Nothing};
    // The types, their effect for a user and for an operator, and whether the user's id is used up.
    let rows = [
        ("NOOP FORGET ERASE ACCOUNT SITE DELETE RENAME", Nothing, Nothing, false),
        ("CLIENT_JOIN CLIENT_LEAVE LEAVE_ROOM", Nothing, Nothing, false),
        ("JOIN_ROOM", Nothing, Effect::Refused(Denial::Expired), false),
        ("TOPIC MODE AWAY READ", Duplicate, Effect::Refused(Denial::Expired), false),
        (
            "EDIT REACT READ_THREAD FOLLOW INVITE ROOM UPLOAD CANCEL_UPLOAD",
            Duplicate,
            REFUSED,
            true,
        ),
        ("PIN MARK TIMER DELIVERED PROFILE TEAM", Duplicate, REFUSED, true),
        ("PERSON PUSH", Duplicate, Duplicate, true),
        ("LOGIN", Nothing, Nothing, true),
        ("FILE_SYNCED", REFUSED, Duplicate, false),
        ("AUDIT IMPORT", REFUSED, Nothing, false),
        ("MAIL ENROL CERTIFICATE SETTINGS", REFUSED, REFUSED, false),
    ];
    for (kinds, of_user, of_operator, uses_id) in rows {
        for kind in kinds.split(' ') {
            let mut state = migrated();
            assert_eq!(append(&mut state, (kind, "bob", "u"), unreadable()), of_user, "{kind}");
            assert_eq!(
                (state.contains("s", "u"), state.unreadable_entries),
                (uses_id, 1),
                "{kind}"
            );
            assert_eq!(append(&mut state, (kind, "", "o"), unreadable()), of_operator, "{kind}");
        }
    }
}

#[test]
fn a_kick_is_still_checked_and_a_create_has_no_members() {
    let mut state = migrated();
    assert!(append(&mut state, ("KICK", "bob", "k"), unreadable()).refusal().is_some());
    let create = Message::of(RecordType::Create, "bob").with_id("n").in_room("plans");
    let (seq, session) = (Some(state.applied() + 1), Some("s".into()));
    let create = Message { session, seq, ..create.with_content(&unreadable()) };
    assert_eq!(state.apply_entry(&create.into()), Effect::Noted);
    assert!(state.rooms.is_private("plans") && state.may_read("s", "plans"));
}

#[test]
fn an_outdated_account_entry_is_no_fault() {
    let mut state = migrated();
    assert_eq!(append(&mut state, ("ACCOUNT", "", "a"), Value::Null), Effect::Nothing);
    assert_eq!(state.unreadable_entries, 0);
}
