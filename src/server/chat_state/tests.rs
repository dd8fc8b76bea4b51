//! Tests the effect of each entry on the state, and that a snapshot contains the whole state.

use super::store::{Item, Key, MessageStore as _, Seek};
use super::*;
use crate::domain::ids::{Name, Named};
use crate::protocol::content::{Deletion, Registration, TermStart};
use crate::protocol::{Content, Entry, Message, RecordType};

mod files;
mod guests;
mod members;
mod old_logs;
mod random;
mod rights;
mod unreadable;
mod upgrade;

fn entry(seq: Index, record_type: RecordType, session: &str, id: &str, at_ms: u64) -> Message {
    let user = format!("user of {session}");
    let mut msg = Message::of(record_type, user).with_id(id).in_room("lobby");
    (msg.seq, msg.session, msg.timestamp) = (Some(seq), Some(session.into()), Some(at_ms));
    msg
}

/// The first entry of a term.
fn first_of_term(at_ms: u64) -> Message {
    let start = TermStart { converts_names: true, ..TermStart::default() };
    let noop = Message::of(RecordType::Noop, "n1").with_id(KEEPS_APART).with_content(&start);
    Message { timestamp: Some(at_ms), ..noop }
}

fn chat(seq: Index, session: &str, id: &str, at_ms: u64) -> Entry {
    let mut msg = entry(seq, RecordType::Chat, session, id, at_ms);
    msg.content = format!("text of {id}").as_str().into();
    msg.into()
}

fn join(seq: Index, session: &str, at_ms: u64, since: u64) -> Entry {
    let registration = Registration { since, ..Registration::default() };
    entry(seq, RecordType::ClientJoin, session, "", at_ms).with_content(&registration).into()
}

fn delete(seq: Index, session: &str, target: &str) -> Entry {
    let deletion = Deletion { target: target.into(), ..Deletion::default() };
    entry(seq, RecordType::Delete, session, "d", 0).with_content(&deletion).into()
}

/// A state with the sessions `s` and `t`, registered by entries 1 and 2.
fn storage() -> ReplicatedStorage {
    let mut storage = ReplicatedStorage::new();
    assert_eq!(storage.apply_entry(&join(1, "s", 5, 5)), Effect::Registered);
    assert_eq!(storage.apply_entry(&join(2, "t", 5, 5)), Effect::Registered);
    storage
}

/// The indexes of the lobby's messages, tombstones and deletions.
fn indexes_in_lobby(storage: &ReplicatedStorage) -> Vec<Index> {
    let next = |after| storage.messages.seek("lobby", Seek::Entry { after }).unwrap();
    std::iter::successors(next(0), |item| next(item.seq())).map(Item::seq).collect()
}

#[test]
fn a_message_counts_once() {
    let mut storage = storage();
    assert_eq!(storage.apply_entry(&chat(3, "s", "a", 5)), Effect::Stored);
    assert_eq!(storage.apply_entry(&chat(4, "s", "a", 6)), Effect::Duplicate);
    assert_eq!(storage.apply_entry(&chat(5, "t", "a", 6)), Effect::Stored, "another session's");
    assert_eq!(storage.apply_entry(&chat(5, "t", "b", 6)), Effect::Nothing, "applied before");
    assert_eq!((storage.messages("lobby").len(), storage.applied()), (2, 5));
}

#[test]
fn a_session_that_nobody_knows_says_nothing() {
    let mut storage = storage();
    assert_eq!(storage.apply_entry(&chat(3, "x", "a", 5)), Effect::Refused(Denial::Expired));
    assert!(storage.messages("lobby").is_empty());
    storage.apply_entry(&join(4, "x", 5, 5));
    assert_eq!(storage.apply_entry(&chat(5, "x", "a", 5)), Effect::Stored);
}

#[test]
fn a_session_that_may_have_been_forgotten_is_not_taken_for_a_new_one() {
    let mut storage = ReplicatedStorage::new();
    storage.apply_entry(&join(1, "s", 1000, 900));
    storage.apply_entry(&chat(2, "s", "a", 1000));
    // A day later another session sends a message, and `s` expires.
    storage.apply_entry(&join(3, "t", 1001 + SESSION_KEPT_MS, 1001));
    assert_eq!(storage.session("s"), None);
    let late = 1002 + SESSION_KEPT_MS;
    assert_eq!(storage.apply_entry(&join(4, "s", late, 900)), Effect::Refused(Denial::Expired));
    assert_eq!(storage.apply_entry(&chat(5, "s", "a", late)), Effect::Refused(Denial::Expired));
    // A session that began within the last day is certainly new.
    assert_eq!(storage.apply_entry(&join(6, "u", late, 1002)), Effect::Registered);
}

#[test]
fn after_a_quiet_week_a_new_session_is_taken() {
    let mut storage = ReplicatedStorage::new();
    storage.apply_entry(&join(1, "s", 1000, 1000));
    let week = 7 * SESSION_KEPT_MS;
    assert_eq!(storage.apply_entry(&join(2, "t", week, 1000)), Effect::Registered);
    assert_eq!(storage.apply_entry(&chat(3, "t", "a", week)), Effect::Stored);
}

#[test]
fn sessions_are_forgotten_by_log_time_unless_they_go_on() {
    let mut storage = ReplicatedStorage::new();
    storage.apply_entry(&join(1, "s", 1000, 1000));
    storage.apply_entry(&join(2, "t", 1000, 1000));
    storage.apply_entry(&chat(3, "s", "a", 1000));
    storage.apply_entry(&join(4, "t", 1000 + SESSION_KEPT_MS, 1000));
    assert!(storage.contains("s", "a"));
    storage.apply_entry(&chat(5, "t", "b", 1001 + SESSION_KEPT_MS));
    assert!(!storage.contains("s", "a") && storage.contains("t", "b"));
    let far = 1001 + 9 * SESSION_KEPT_MS;
    assert_eq!(
        storage.apply_entry(&chat(6, "t", "c", far)),
        Effect::Stored,
        "still known when it speaks"
    );
}

#[test]
fn an_id_that_no_longer_fits_the_memory_is_refused_rather_than_applied_again() {
    let mut storage = storage();
    for n in 1..=SESSION_IDS_MAX as u64 + 1 {
        assert_eq!(storage.apply_entry(&chat(n + 2, "s", &format!("s-{n}"), 5)), Effect::Stored);
    }
    let next = storage.applied() + 1;
    assert_eq!(storage.apply_entry(&chat(next, "s", "s-1", 5)), Effect::Refused(Denial::Expired));
    assert_eq!(storage.apply_entry(&chat(next + 1, "s", "s-2", 5)), Effect::Duplicate);
}

#[test]
fn what_is_forgotten_leaves_sessions_and_accounts() {
    let mut storage = storage();
    for (seq, id) in [(3, "a"), (4, "b"), (5, "c")] {
        storage.apply_entry(&chat(seq, "s", id, 5));
    }
    storage.apply_entry(&delete(6, "s", "b"));
    storage.apply_entry(&delete(7, "s", "c"));
    let digest = storage.digest();
    storage.forget_up_to(4);
    let places = indexes_in_lobby(&storage);
    assert_eq!(places, [5, 7], "the deletion of 4 is gone with it");
    assert_eq!(storage.forgotten_in("lobby"), 4);
    assert_eq!((storage.statistics().deleted, storage.digest()), (1, digest));
    assert!(storage.contains("s", "a"));
    assert_eq!(storage.apply_entry(&chat(8, "s", "a", 5)), Effect::Duplicate, "not said again");
    assert_eq!(storage.apply_entry(&delete(9, "s", "a")), Effect::Refused(Denial::NotFound));
    assert_eq!(storage.apply_entry(&chat(10, "s", "d", 9)), Effect::Stored);
    assert_eq!(storage.messages.last_before("lobby", 9), Ok(5));
    // The same after saving and loading it.
    let again = ReplicatedStorage::from_snapshot(&*storage.to_snapshot()).unwrap();
    assert_eq!(again.to_snapshot(), storage.to_snapshot());
    assert_eq!(again.forgotten_in("lobby"), 4);
    assert_eq!(again.statistics(), storage.statistics());
    storage.forget_up_to(10);
    assert_eq!((indexes_in_lobby(&storage).len(), storage.statistics().messages), (0, 0));
    assert_eq!(storage.rooms().count(), 1, "the room is still there");
}

#[test]
fn what_is_known_without_messages_is_the_same_whenever_they_are_forgotten() {
    let entries = [
        join(1, "s", 5, 5),
        chat(2, "s", "a", 6),
        chat(3, "s", "b", 7),
        join(4, "t", 8, 8),
        chat(5, "t", "c", 9),
    ];
    let (mut at_once, mut late) = (ReplicatedStorage::new(), ReplicatedStorage::new());
    for entry in &entries {
        at_once.apply_entry(entry);
        at_once.forget_up_to(at_once.applied());
        late.apply_entry(entry);
    }
    late.forget_up_to(5);
    assert_eq!(at_once.to_snapshot(), late.to_snapshot());
}

#[test]
fn a_deleted_message_leaves_its_place() {
    let mut storage = storage();
    for (seq, id) in [(3, "a"), (4, "b")] {
        storage.apply_entry(&chat(seq, "s", id, 5));
    }
    let before = storage.statistics();
    assert_eq!(storage.apply_entry(&delete(5, "s", "a")), Effect::Deleted(3));
    let places = indexes_in_lobby(&storage);
    assert_eq!(places, [3, 4, 5]);
    assert_eq!(storage.messages("lobby").len(), 1);
    assert_eq!(
        storage.messages.find("lobby", Key::Index(3)).unwrap()[0].content,
        Content::empty(RecordType::Delete)
    );
    let after = storage.statistics();
    assert_eq!((before.messages, after.messages, after.deleted), (2, 1, 1));
    assert_eq!(before.bytes - after.bytes, "text of a".len() as u64);
    assert_eq!(storage.apply_entry(&delete(6, "s", "a")), Effect::Duplicate);
}

#[test]
fn only_who_said_a_message_deletes_it() {
    let mut storage = storage();
    storage.apply_entry(&chat(3, "s", "a", 5));
    assert_eq!(storage.apply_entry(&delete(4, "t", "a")), Effect::Refused(Denial::NotFound));
    assert_eq!(storage.apply_entry(&delete(5, "s", "x")), Effect::Refused(Denial::NotFound));
    let mut elsewhere = (*delete(6, "s", "a")).clone();
    elsewhere.room_id = "kitchen".into();
    assert_eq!(storage.apply_entry(&elsewhere.into()), Effect::Refused(Denial::NotFound));
    storage.apply_entry(&delete(7, "s", "a"));
    assert_eq!(
        storage.apply_entry(&delete(8, "t", "a")),
        Effect::Refused(Denial::NotFound),
        "gone"
    );
}

/// CLIENT_JOIN of `alice` with a correct password.
fn login(seq: Index, session: &str, verifier: Option<&str>) -> Entry {
    let verifier = verifier.map(Into::into);
    let registration =
        Registration { since: 5, verifier, authenticated: true, ..Registration::default() };
    let mut msg = entry(seq, RecordType::ClientJoin, session, "", 5).with_content(&registration);
    msg.sender_id = "alice".into();
    msg.into()
}

fn by_alice(entry: Entry) -> Entry {
    let mut entry = (*entry).clone();
    entry.sender_id = "alice".into();
    entry.into()
}

#[test]
fn the_first_password_of_a_name_counts_and_without_it_nobody_speaks_under_the_name() {
    let mut storage = ReplicatedStorage::new();
    storage.apply_entry(&by_alice(join(1, "early", 5, 5)));
    assert_eq!(storage.apply_entry(&login(2, "s", Some("v1"))), Effect::Registered);
    let refused = Effect::Refused(Denial::NotAuthenticated);
    assert_eq!(storage.apply_entry(&login(3, "t", Some("v2"))), refused, "another was first");
    assert_eq!(storage.account("alice").unwrap().password(), Some("v1"));
    assert_eq!(storage.apply_entry(&login(4, "t", None)), Effect::Registered);
    assert_eq!(storage.apply_entry(&by_alice(join(5, "u", 5, 5))), refused);
    assert_eq!(storage.apply_entry(&by_alice(chat(6, "early", "x", 5))), refused);
    assert_eq!(storage.apply_entry(&by_alice(chat(7, "t", "x", 5))), Effect::Stored);
    assert_eq!(
        storage.apply_entry(&by_alice(delete(8, "s", "x"))),
        Effect::Deleted(7),
        "the user's own"
    );
    assert_eq!(storage.apply_entry(&by_alice(join(9, "t", 6, 5))), Effect::Registered, "goes on");
    assert!(storage.is_logged_in("t", "alice"), "still");
}

#[test]
fn who_only_knows_a_session_deletes_nothing_of_it() {
    let mut storage = ReplicatedStorage::new();
    storage.apply_entry(&login(1, "s", Some("v1")));
    storage.apply_entry(&by_alice(chat(2, "s", "x", 5)));
    // As another user, through a server that does not check the name.
    assert_eq!(storage.apply_entry(&delete(3, "s", "x")), Effect::Refused(Denial::NotFound));
    storage.apply_entry(&join(4, "t", 5, 5));
    let refused = Effect::Refused(Denial::NotYours);
    assert_eq!(
        storage.apply_entry(&by_alice(delete(5, "t", "x"))),
        refused,
        "without the password"
    );
    assert_eq!(storage.apply_entry(&by_alice(delete(6, "s", "x"))), Effect::Deleted(2));
}

#[test]
fn what_was_said_under_a_name_before_it_had_a_password_is_not_the_accounts() {
    let mut storage = ReplicatedStorage::new();
    storage.apply_entry(&by_alice(join(1, "other", 5, 5)));
    storage.apply_entry(&by_alice(chat(2, "other", "x", 5)));
    storage.apply_entry(&login(3, "s", Some("v1")));
    assert_eq!(
        storage.apply_entry(&by_alice(delete(4, "s", "x"))),
        Effect::Refused(Denial::NotYours)
    );
}

fn by(user: &str, room: &str, entry: Entry) -> Entry {
    Message { sender_id: user.into(), room_id: room.into(), ..(*entry).clone() }.into()
}

/// A state with three users and two rooms whose names differ only in case.
fn with_old_names() -> ReplicatedStorage {
    let mut storage = ReplicatedStorage::new();
    storage.apply_entry(&by("Bob", "", login(1, "owner", Some("first"))));
    storage.apply_entry(&by("bob", "", login(2, "other", Some("second"))));
    storage.apply_entry(&by("BOB", "", join(3, "guest", 5, 5)));
    // A guest beside the accounts: its messages were accepted, and stay.
    for (seq, session, user, room) in
        [(4, "guest", "BOB", "Lobby"), (5, "owner", "Bob", "lobby"), (6, "other", "bob", "Lobby")]
    {
        let said = by(user, room, chat(seq, session, &format!("m{seq}"), 5));
        assert_eq!(storage.apply_entry(&said), Effect::Stored);
    }
    let term_of_old = Message { content: Content::empty(RecordType::Noop), ..first_of_term(5) };
    assert_eq!(
        storage.apply_entry(&Message { seq: Some(7), ..term_of_old }.into()),
        Effect::Nothing
    );
    storage
}

#[test]
fn old_names_stay_apart_also_across_snapshots() {
    let reloaded = |it: &ReplicatedStorage| ReplicatedStorage::from_snapshot(&*it.to_snapshot());
    let mut storage = reloaded(&with_old_names()).unwrap();
    assert_eq!(storage.apply_entry(&by("bob", "a+b", chat(8, "other", "m8", 5))), Effect::Stored);
    let term = Message { seq: Some(9), ..first_of_term(5) };
    assert_eq!(storage.apply_entry(&term.into()), Effect::Renamed);
    let storage = reloaded(&storage).unwrap();
    let owner = storage.old_names.kept_apart(Named::User, "Bob").unwrap();
    let passwords = [&**owner, "bob"].map(|name| storage.account(name).unwrap().password());
    assert_eq!(passwords, [Some("first"), Some("second")]);
    assert!(storage.is_logged_in("owner", owner) && storage.is_logged_in("other", "bob"));
    let rooms = [
        "lobby",
        storage.old_names.kept_apart(Named::Room, "Lobby").unwrap(),
        &Name::of_old("a+b"),
    ]
    .map(|room| storage.messages(room).len());
    assert_eq!(rooms, [1, 2, 1]);
}

#[test]
fn an_entry_of_version_0_2_merges_old_names_where_its_term_begins_and_not_before() {
    let mut storage = with_old_names();
    let term = |seq| Message { seq: Some(seq), ..first_of_term(5).with_id("") }.into();
    assert_eq!(storage.apply_entry(&term(8)), Effect::Renamed);
    assert_eq!(storage.apply_entry(&term(9)), Effect::Nothing, "there is none left");

    let said = storage.messages("lobby");
    let said: Vec<_> =
        said.iter().map(|msg| (msg.seq.unwrap(), &*msg.sender_id, &*msg.room_id)).collect();
    assert_eq!(said, [4, 5, 6].map(|seq| (seq, "bob", "lobby")));
    assert_eq!(storage.rooms().collect::<Vec<_>>(), ["lobby"]);
    assert_eq!(storage.account("bob").unwrap().password(), Some("first"));
    assert_eq!(storage.statistics().accounts, 1);
    let refused = Effect::Refused(Denial::NotAuthenticated);
    for (seq, session, applied) in
        [(10, "owner", Effect::Stored), (11, "other", refused), (12, "guest", refused)]
    {
        let said = by("bob", "lobby", chat(seq, session, "later", 5));
        assert_eq!(storage.apply_entry(&said), applied, "{session}");
    }
}

#[test]
fn the_history_since_a_time_starts_there_and_time_does_not_run_backwards() {
    let mut storage = storage();
    for (seq, at_ms) in [(3, 100), (4, 200), (5, 150), (6, 300)] {
        storage.apply_entry(&chat(seq, "s", &format!("m{seq}"), at_ms));
    }
    let since = |ms, after| {
        let earlier = storage.messages.last_before("lobby", ms).unwrap().max(after);
        indexes_in_lobby(&storage).into_iter().filter(|index| *index > earlier).collect::<Vec<_>>()
    };
    assert_eq!(since(200, 0), [4, 5, 6]);
    assert_eq!(since(201, 0), [6]);
    assert_eq!(since(0, 4), [5, 6]);
    assert_eq!(since(301, 0), [0; 0]);
}

#[test]
fn the_digest_tells_orders_apart() {
    let of = |ids: [&str; 2]| {
        let mut storage = storage();
        for (seq, id) in (3..).zip(ids) {
            storage.apply_entry(&chat(seq, "s", id, 0));
        }
        storage.digest()
    };
    assert_eq!(of(["a", "b"]), of(["a", "b"]));
    assert_ne!(of(["a", "b"]), of(["b", "a"]));
}

#[test]
fn a_damaged_snapshot_is_refused_by_its_line() {
    let mut storage = storage();
    storage.apply_entry(&chat(3, "s", "a", 5));
    let whole = storage.to_snapshot();
    let lines: Vec<&[u8]> = whole.split_inclusive(|byte| *byte == b'\n').collect();
    assert_eq!(ReplicatedStorage::from_snapshot(&whole[..whole.len() - 1]).unwrap_err().line, 4);
    assert_eq!(ReplicatedStorage::from_snapshot(&*lines[..3].concat()).unwrap_err().line, 1);
    assert_eq!(ReplicatedStorage::from_snapshot(&b""[..]).unwrap_err().line, 1);
    let later =
        String::from_utf8(whole.clone()).unwrap().replace("\"version\":4", "\"version\":14");
    let error = ReplicatedStorage::from_snapshot(later.as_bytes()).unwrap_err();
    assert_eq!(
        error.to_string(),
        "line 1 of the snapshot: version 14; this program reads up to 13; fetch it again"
    );
}

#[test]
fn a_snapshot_with_two_messages_at_one_place_is_refused() {
    let mut storage = storage();
    storage.apply_entry(&chat(3, "s", "a", 5));
    let elsewhere = Message { room_id: "team".into(), ..(*chat(4, "s", "b", 5)).clone() };
    storage.apply_entry(&elsewhere.into());
    let whole = String::from_utf8(storage.to_snapshot()).unwrap();
    let twice = whole.replace("\"seq\":4", "\"seq\":3");
    assert_ne!(whole, twice);
    let error = ReplicatedStorage::from_snapshot(twice.as_bytes()).unwrap_err().to_string();
    assert!(error.contains("two rooms have the place 3"), "{error}");
}

#[test]
fn a_snapshot_whose_places_contradict_each_other_is_refused() {
    let mut storage = storage();
    for (seq, id) in [(3, "a"), (4, "b")] {
        storage.apply_entry(&chat(seq, "s", id, 5));
    }
    let elsewhere = Message { room_id: "team".into(), ..(*chat(5, "s", "c", 5)).clone() };
    storage.apply_entry(&elsewhere.into());
    storage.apply_entry(&delete(6, "s", "a"));
    let whole = String::from_utf8(storage.to_snapshot()).unwrap();
    assert!(ReplicatedStorage::from_snapshot(whole.as_bytes()).is_ok());
    let changes = [
        ("a deleted message that is none", r#""type":"DELETE""#, r#""type":"CHAT""#),
        ("a message that is a tombstone", r#""type":"CHAT""#, r#""type":"DELETE""#),
        ("one of another room", r#""room_id":"team""#, r#""room_id":"lobby""#),
        ("two rooms with one place", r#""seq":5"#, r#""seq":6"#),
        ("a deletion of nothing", r#""of":3"#, r#""of":4"#),
        ("a tombstone of another deletion", r#""by":6"#, r#""by":5"#),
        ("a place from later", r#""applied":6"#, r#""applied":5"#),
    ];
    for (what, old, new) in changes {
        let changed = whole.replace(old, new);
        assert_ne!(changed, whole, "{what}");
        assert!(ReplicatedStorage::from_snapshot(changed.as_bytes()).is_err(), "{what}");
    }
    // The deletion alone is missing.
    let lines: Vec<&str> = whole.lines().filter(|line| !line.contains(r#""deletion""#)).collect();
    let count = |lines| format!(r#""lines":{lines}"#);
    let cut = lines.join("\n") + "\n";
    let cut = cut.replace(&count(lines.len()), &count(lines.len() - 1));
    let error = ReplicatedStorage::from_snapshot(cut.as_bytes()).unwrap_err().to_string();
    assert!(error.contains("a deletion is missing in lobby"), "{error}");
}

#[test]
fn numbers_may_begin_with_zero() {
    let mut storage = storage();
    assert_eq!(storage.apply_entry(&chat(3, "s", "s-0", 5)), Effect::Stored);
    assert_eq!(storage.apply_entry(&chat(4, "s", "s-0", 5)), Effect::Duplicate);
    for number in 1..=SESSION_IDS_MAX as u64 {
        storage.apply_entry(&chat(4 + number, "s", &format!("s-{number}"), 5));
    }
    let seq = storage.applied() + 1;
    let again = storage.apply_entry(&chat(seq, "s", "s-0", 5));
    assert_eq!(again, Effect::Refused(Denial::Expired), "it is forgotten, not new");
}

#[test]
fn a_frozen_state_does_not_change_with_the_one_that_goes_on() {
    let mut storage = storage();
    storage.apply_entry(&chat(3, "s", "s-1", 5));
    let (frozen, before) = (storage.freeze(), storage.to_snapshot());
    storage.apply_entry(&chat(4, "s", "s-2", 6));
    let mut deletion = (*chat(5, "s", "s-3", 6)).clone();
    deletion.content = Content::empty(RecordType::Delete);
    let target = Deletion { target: "s-1".into(), ..Deletion::default() };
    storage.apply_entry(&deletion.with_content(&target).into());
    assert_ne!(storage.to_snapshot(), before);
    assert_eq!(frozen.to_bytes().get(0, usize::MAX), before);
}
