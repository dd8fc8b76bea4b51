//! Tests which logins an account accepts, and who may change it.

use super::*;
use crate::domain::Token;
use crate::protocol::Message;
use crate::protocol::RecordType;
use crate::protocol::content::Registration;
use crate::server::chat_state::SESSION_KEPT_MS;
use crate::server::chat_state::{Effect, ReplicatedStorage};

use serde::Serialize;

const NOW_MS: u64 = 1000;

/// Applies the next entry: `content` by `session` of `user`.
fn apply(
    storage: &mut ReplicatedStorage,
    record_type: RecordType,
    (user, session): (&str, &str),
    content: &impl Serialize,
) -> Effect {
    let mut msg = Message::of(record_type, user).with_content(content);
    msg.session = Some(session.into());
    (msg.seq, msg.timestamp) = (Some(storage.applied() + 1), Some(NOW_MS));
    storage.apply_entry(&msg.into())
}

fn by_operator(storage: &mut ReplicatedStorage, change: &AccountContent) -> Effect {
    apply(storage, RecordType::Account, ("", "operator"), change)
}

fn add(name: &str, role: Role) -> AccountContent {
    let (name, login) = (name.parse().unwrap(), NewLogin::Verifier("v".into()));
    AccountContent::Add { name, role, login }
}

/// A login that was checked after `checked` entries.
fn login(checked: Index, token: Option<TokenId>) -> Registration {
    Registration { since: NOW_MS, authenticated: true, checked, token, ..Registration::default() }
}

#[test]
fn a_login_counts_only_if_the_password_has_not_changed_since_it_was_checked() {
    let mut storage = ReplicatedStorage::new();
    let alice = ("alice", "s");
    assert_eq!(by_operator(&mut storage, &add("alice", Role::Member)), Effect::Managed);
    let refused = Effect::Refused(Denial::NotAuthenticated);
    let early = apply(&mut storage, RecordType::ClientJoin, alice, &login(0, None));
    assert_eq!(early, refused, "checked before the account had this password");
    let applied = apply(&mut storage, RecordType::ClientJoin, alice, &login(1, None));
    assert_eq!((applied, storage.is_logged_in("s", "alice")), (Effect::Registered, true));
    let renewal = Registration { since: NOW_MS, ..Registration::default() };
    let renewed = apply(&mut storage, RecordType::ClientJoin, alice, &renewal);
    assert_eq!((renewed, storage.is_logged_in("s", "alice")), (Effect::Registered, true));
    let login = NewLogin::Verifier("w".into());
    let reset = AccountContent::Reset { name: "alice".parse().unwrap(), login };
    by_operator(&mut storage, &reset);
    assert!(!storage.is_logged_in("s", "alice") && !storage.may_stay("s", "alice"));
    let renewed = apply(&mut storage, RecordType::ClientJoin, alice, &renewal);
    assert_eq!(renewed, refused);
}

#[test]
fn a_token_expires_by_log_time() {
    let mut storage = ReplicatedStorage::new();
    by_operator(&mut storage, &add("bot", Role::Member));
    let id = Token::new([1; 16]).id();
    let token = NewToken { id, lasts_ms: Some(SESSION_KEPT_MS / 2) };
    by_operator(&mut storage, &AccountContent::Token { name: "bot".parse().unwrap(), token });
    apply(&mut storage, RecordType::ClientJoin, ("bot", "s"), &login(2, Some(id)));
    assert!(storage.is_logged_in("s", "bot"));
    let mut later = Message::of(RecordType::Noop, "n1");
    (later.seq, later.timestamp) = (Some(4), Some(NOW_MS + SESSION_KEPT_MS / 2));
    storage.apply_entry(&later.into());
    assert!(!storage.is_logged_in("s", "bot") && storage.session("s").is_some());
}

#[test]
fn an_account_of_version_0_1_is_a_member_with_its_password() {
    let old = r#"{"version":1,"applied":3,"log_time_ms":1000,"digest":7,"accounts":{"alice":{"verifier":"v","since":2}},"lines":1}
{"session":["s",{"user":"alice","authenticated":true,"ids":[],"forgotten":0,"used_ms":1000}]}
"#;
    let storage = ReplicatedStorage::from_snapshot(old.as_bytes()).unwrap();
    let account = storage.account("alice").unwrap();
    assert_eq!((account.role, account.password()), (Role::Member, Some("v")));
    assert!(storage.is_logged_in("s", "alice"));
    let again = ReplicatedStorage::from_snapshot(&*storage.to_snapshot()).unwrap();
    assert_eq!(again.to_snapshot(), storage.to_snapshot());
    assert_eq!(again.account("alice"), Some(account));
}

#[test]
fn an_admin_who_was_demoted_changes_nothing_more() {
    let mut storage = ReplicatedStorage::new();
    by_operator(&mut storage, &add("root", Role::Admin));
    apply(&mut storage, RecordType::ClientJoin, ("root", "s"), &login(1, None));
    let adds = |storage: &mut ReplicatedStorage, name| {
        apply(storage, RecordType::Account, ("root", "s"), &add(name, Role::Admin))
    };
    assert_eq!(adds(&mut storage, "eve"), Effect::Managed);
    let role = Role::Moderator;
    by_operator(&mut storage, &AccountContent::Role { name: "root".parse().unwrap(), role });
    assert_eq!(adds(&mut storage, "mallory"), Effect::Refused(Denial::needs(Role::Admin)));
    assert_eq!(storage.count_accounts(), 2);
}
