//! Tests which guest owns a name.

use super::*;
use crate::protocol::content::{AccountContent, NewLogin, NewName, Role};

/// The registration of a guest called `x`, whose name was free at the index `free_at`.
fn guest(seq: Index, session: &str, free_at: Index) -> Entry {
    let registration = Registration { since: 5, free_at, ..Registration::default() };
    let msg = entry(seq, RecordType::ClientJoin, session, "", 5).with_content(&registration);
    Message { sender_id: "x".into(), ..msg }.into()
}

fn renamed(seq: Index, session: &str, name: &str, free_at: Index) -> Entry {
    let name = NewName { name: name.parse().unwrap(), free_at };
    let msg = entry(seq, RecordType::Rename, session, "r", 5).with_content(&name);
    Message { sender_id: "x".into(), ..msg }.into()
}

#[test]
fn a_name_that_its_guest_gave_up_does_not_return_to_an_earlier_one() {
    let mut storage = ReplicatedStorage::new();
    storage.apply_entry(&guest(1, "first", 1));
    storage.apply_entry(&guest(2, "second", 1));
    assert_eq!((storage.reads_since("first"), storage.reads_since("second")), (None, Some(2)));
    storage.apply_entry(&renamed(3, "second", "y", 2));
    let copy = ReplicatedStorage::from_snapshot(&*storage.to_snapshot()).unwrap();
    for storage in [&storage, &copy] {
        assert_eq!((storage.owner_since("x"), storage.owner_since("y")), (None, Some(3)));
        assert_eq!(storage.reads_since("first"), None);
    }
    // The same if an account had the name.
    storage.apply_entry(&guest(4, "first", 3));
    assert_eq!(storage.reads_since("first"), Some(4));
    let (name, login) = ("x".parse().unwrap(), NewLogin::Verifier("v".into()));
    let add = AccountContent::Add { name, role: Role::Member, login };
    let remove = AccountContent::Remove { name: "x".parse().unwrap() };
    for (seq, change) in [(5, add), (6, remove)] {
        let mut msg = Message::of(RecordType::Account, "").with_content(&change);
        (msg.seq, msg.timestamp) = (Some(seq), Some(5));
        assert_eq!(storage.apply_entry(&msg.into()), Effect::Managed);
    }
    assert_eq!((storage.owner_since("x"), storage.reads_since("first")), (None, None));
}

#[test]
fn the_first_guest_that_takes_a_free_name_owns_it() {
    let mut storage = ReplicatedStorage::new();
    storage.apply_entry(&guest(1, "s", 1));
    assert_eq!(storage.apply_entry(&renamed(2, "s", "y", 1)), Effect::Noted);
    assert_eq!(storage.apply_entry(&renamed(3, "s", "y", 1)), Effect::Duplicate, "forwarded twice");
    storage.apply_entry(&guest(4, "t", 1));
    let refused = Effect::Refused(Denial::NotAllowed);
    assert_eq!(storage.apply_entry(&renamed(5, "t", "y", 1)), refused);
    assert_eq!(
        storage.apply_entry(&renamed(6, "t", "y", 5)),
        Effect::Noted,
        "the first one has left"
    );
    assert_eq!(storage.owner_since("y"), Some(6));
}
