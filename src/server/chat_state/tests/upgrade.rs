//! The same entries have their effect of version 0.3 before an UPGRADE, and the new one after it.

use serde_json::{Value, json};

use super::*;

/// Applies the next entry, to a state that has passed through a snapshot.
pub(super) fn append(
    state: &mut ReplicatedStorage,
    (kind, sender, id): (&str, &str, &str),
    content: Value,
) -> Effect {
    *state = ReplicatedStorage::from_snapshot(&state.to_snapshot()[..]).unwrap();
    let entry = json!({
        "type": kind, "sender_id": sender, "message_id": id, "room_id": "lobby", "content": content, "seq": state.applied() + 1,
    });
    let entry = Message::read(entry.to_string().as_bytes()).unwrap();
    state.apply_entry(&Message { session: Some("s".into()), ..entry }.into())
}

/// The account bob has sent the message 3.
pub(super) fn with_bob(is_upgraded: bool) -> ReplicatedStorage {
    let mut state = ReplicatedStorage::new();
    append(&mut state, ("NOOP", "n1", "blocks-4096"), json!({}));
    let registration =
        Registration { authenticated: true, verifier: Some("v".into()), ..Registration::default() };
    append(&mut state, ("CLIENT_JOIN", "bob", "j"), json!(registration));
    assert_eq!(append(&mut state, ("CHAT", "bob", "c"), json!("queued")), Effect::Stored);
    if is_upgraded {
        append(&mut state, ("UPGRADE", "", ""), json!({}));
    }
    state
}

#[test]
fn the_key_of_an_edit_counts_after_it() {
    for (is_upgraded, left) in [(false, "deploying"), (true, "deployed")] {
        let mut state = with_bob(is_upgraded);
        let [first, repeat] = [1, 2].map(|it| format!("key.5d0c1a9e51d20b7c.1ab29cad.{it}"));
        for (id, text) in [(&*first, "deploying"), ("e", "deployed"), (&repeat, "deploying")] {
            append(&mut state, ("EDIT", "bob", id), json!({"index": 3, "text": text}));
        }
        assert_eq!(state.messages("lobby")[0].content.text(), left);
    }
}

#[test]
fn a_removed_account_loses_its_uploads_and_can_be_erased_after_it() {
    let manage = |state: &mut _, kind| {
        append(state, ("ACCOUNT", "", "a"), json!({"kind": kind, "name": "bob"}))
    };
    for is_upgraded in [false, true] {
        let mut state = with_bob(is_upgraded);
        append(
            &mut state,
            ("UPLOAD", "bob", "u"),
            json!({"name": "a", "size": 1, "quota": 1 << 20}),
        );
        manage(&mut state, "remove");
        assert_eq!(state.files.waiting_files().count(), usize::from(!is_upgraded));
        if !is_upgraded {
            assert_eq!(manage(&mut state, "erase"), Effect::Refused(Denial::NoAccount));
            append(&mut state, ("UPGRADE", "", ""), json!({}));
        }
        assert_eq!(manage(&mut state, "erase"), Effect::Managed);
        assert_eq!(state.next_erasure().unwrap().since, if is_upgraded { 2 } else { 0 });
        assert_eq!(state.files.waiting_files().count(), 0);
    }
}

#[test]
fn languages_need_the_rules_of_0_8_and_are_in_snapshots_until_an_erasure() {
    let has_language = |state: &ReplicatedStorage| {
        String::from_utf8(state.to_snapshot()).unwrap().matches("pt-BR").count()
    };
    let profile = json!({"language": "pt-BR", "browser_language": "pt-BR"});
    let mut state = with_bob(true);
    for (rules, count) in [("MIGRATE", 0), ("RULES_0_7", 0), ("RULES_0_8", 2)] {
        append(&mut state, (rules, "", ""), json!({}));
        append(&mut state, ("PROFILE", "bob", rules), profile.clone());
        append(&mut state, ("NOOP", "n1", ""), json!({}));
        assert_eq!(has_language(&state), count, "{rules}");
    }
    append(&mut state, ("ACCOUNT", "", "a"), json!({"kind": "erase", "name": "bob"}));
    assert_eq!(has_language(&state), 0);
}

#[test]
fn sections_and_the_end_of_a_status_need_the_rules_of_0_8_and_go_with_an_erasure() {
    let count = |state: &ReplicatedStorage| {
        let snapshot = String::from_utf8(state.to_snapshot()).unwrap();
        ["Projects", "timed_status"].map(|word| snapshot.matches(word).count())
    };
    let section = json!({"kind": "add", "id": "a", "name": "Projects"});
    let profile = json!({"section": section, "status": "out", "status_lasts_ms": 9000});
    let mut state = with_bob(true);
    for (rules, expected) in [("MIGRATE", 0), ("RULES_0_7", 0), ("RULES_0_8", 1)] {
        append(&mut state, (rules, "", ""), json!({}));
        append(&mut state, ("PROFILE", "bob", rules), profile.clone());
        append(&mut state, ("NOOP", "n1", ""), json!({}));
        assert_eq!(count(&state), [expected; 2], "{rules}");
    }
    append(&mut state, ("ACCOUNT", "", "a"), json!({"kind": "erase", "name": "bob"}));
    assert_eq!(count(&state), [0, 0]);
}

#[test]
fn erased_reactions_pass_through_a_snapshot() {
    let mut state = with_bob(true);
    append(&mut state, ("REACT", "bob", "r"), json!({"index": 3, "emoji": "🎉"}));
    for (index, applied) in [(3, Effect::Noted), (5, Effect::Nothing), (3, Effect::Nothing)] {
        assert_eq!(
            append(&mut state, ("ERASE", "n1", ""), json!({"reactions_of": "bob", "index": index})),
            applied
        );
    }
    assert!(!String::from_utf8(state.to_snapshot()).unwrap().contains('🎉'));
}

#[test]
fn certificates_need_the_migration_and_an_operator_and_are_in_snapshots() {
    let mut state = with_bob(true);
    let request = json!({"kind": "start", "domain": "chat.test", "directory": "https://ca.test/"});
    let asked = || json!({"kind": "asked", "cluster": "00000000000000c1", "request": request});
    assert!(append(&mut state, ("CERTIFICATE", "", "1"), asked()).refusal().is_some());
    append(&mut state, ("MIGRATE", "", ""), json!({}));
    assert!(append(&mut state, ("CERTIFICATE", "bob", "2"), asked()).refusal().is_some());
    append(&mut state, ("CERTIFICATE", "", "3"), asked());
    let begin = json!({"kind": "attempt", "name": "chat.test", "stage": "begin"});
    assert_eq!(append(&mut state, ("CERTIFICATE", "", ""), begin), Effect::Noted);
    let loaded = ReplicatedStorage::from_snapshot(&state.to_snapshot()[..]).unwrap();
    assert_eq!(loaded.certificates, state.certificates);
}
