//! The records of members: what the migration makes of the old lists, and that a right ends with its membership.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::rights::append;
use super::*;
use crate::domain::RoomId;
use crate::server::chat_state::rooms::members::Rank;

const USERS: [&str; 5] = ["ann", "bob", "cy", "dee", "eve"];
const ROOMS: [&str; 3] = ["one", "two", "three"];

/// Five members, after the entry `rules`.
fn team(rules: RecordType) -> ReplicatedStorage {
    let mut state = ReplicatedStorage::new();
    append(&mut state, (RecordType::Noop, "n1", ""), json!({}));
    append(&mut state, (rules, "", ""), json!({}));
    let login =
        Registration { authenticated: true, verifier: Some("v".into()), ..Registration::default() };
    USERS
        .iter()
        .for_each(|user| _ = append(&mut state, (RecordType::ClientJoin, user, ""), json!(login)));
    state
}

fn append_any(state: &mut ReplicatedStorage, rng: &mut fastrand::Rng) {
    let [user, other, third] = [(); 3].map(|()| USERS[rng.usize(..USERS.len())]);
    let (room, on) = (ROOMS[rng.usize(..ROOMS.len())], rng.u8(..3) > 0);
    let role = rng.choice(["guest", "member", "member", "moderator", "admin"]);
    let access =
        json!(["private", "public", "read_only", "open", {"invite": other}, {"exclude": other}]);
    let change = json!([{"is_new": true, "private": on}, {"private": rng.bool()}, {"archived": !on}, {"leave": true}]);
    let (kind, content) = match rng.u8(..16) {
        0 => (
            RecordType::Account,
            json!({"kind": "role", "name": other, "role": role, "restricted": on}),
        ),
        1 | 2 => (
            RecordType::Account,
            json!({"kind": "access", "room": room, "change": access[rng.usize(..6)]}),
        ),
        3 => (RecordType::Create, json!({"members": [other, third]})),
        4 | 5 => (RecordType::Invite, json!({"user": other, "remove": !on})),
        6 => (RecordType::Kick, json!({"user": other})),
        7 | 8 => {
            (RecordType::Mode, json!({"change": {if on { "moderator" } else { "member" }: other}}))
        }
        9..13 => (RecordType::Room, change[rng.usize(..4)].clone()),
        _ => (RecordType::Follow, json!({"remove": !on})),
    };
    let (user, room) = (
        if kind == RecordType::Account { "" } else { user },
        if kind == RecordType::Create && on { "" } else { room },
    );
    append(state, (kind, user, room), content);
}

/// Whether `user` may read, write, manage, and be notified.
fn rights_of(state: &ReplicatedStorage, user: &str, room: &str) -> [bool; 4] {
    let it = state.rights();
    [
        it.may_read(user, room),
        it.check_writing(user, user, room).is_ok(),
        it.check_managing(user, room).is_ok(),
        it.is_notified(user, room),
    ]
}

fn reloaded(state: &ReplicatedStorage) -> ReplicatedStorage {
    ReplicatedStorage::from_snapshot(&state.to_snapshot()[..]).unwrap()
}

#[test]
fn the_migration_gives_nobody_a_right_and_takes_none_from_a_member() {
    let mut seen = BTreeSet::new();
    for seed in 0..300 {
        let (mut old, mut rng) = (team(RecordType::Upgrade), fastrand::Rng::with_seed(seed));
        (0..100).for_each(|_| append_any(&mut old, &mut rng));
        assert!(old.to_snapshot().starts_with(br#"{"version":6"#));
        let mut new = reloaded(&old);
        append(&mut new, (RecordType::Migrate, "", ""), json!({}));
        let new = reloaded(&new);
        for room in old.rooms.access().keys().map(RoomId::as_str).chain(ROOMS) {
            for user in USERS.into_iter().chain(["stranger"]) {
                let [had, has] = [&old, &new].map(|it| rights_of(it, user, room));
                let [was_in, is_in] =
                    [&old, &new].map(|it| it.rights().members(room).contains(user));
                let case = format!("seed {seed}: {user} in {room} had {had:?}, and has {has:?}");
                assert!(has.iter().zip(had).all(|(has, had)| had || !has), "{case}");
                assert!(!was_in || !had[0] || is_in && has == had, "{case}");
                assert!(was_in || !is_in || old.rooms.member(user, room).is_some(), "{case}");
                seen.insert((was_in, had));
            }
        }
    }
    assert!(seen.len() >= 10, "{seen:?}");
}

#[test]
fn no_list_or_right_is_left_without_its_membership() {
    for seed in 0..50 {
        let (mut state, mut rng) = (team(RecordType::Upgrade), fastrand::Rng::with_seed(seed));
        (0..seed).for_each(|_| append_any(&mut state, &mut rng));
        append(&mut state, (RecordType::Migrate, "", ""), json!({}));
        let mut copy = reloaded(&state);
        for _ in 0..100 {
            append_any(&mut copy, &mut rng.clone());
            append_any(&mut state, &mut rng);
            assert!(state.rooms.access().values().all(|it| it.invited.is_empty()));
            for (user, room) in USERS.iter().flat_map(|user| ROOMS.map(|room| (user, room))) {
                let rights = state.rights();
                let holds =
                    state.rooms.member(user, room).map_or(!state.marks.follows(user, room), |it| {
                        !rights.is_operator(user, room)
                            && (it.rank > Rank::Joined || !rights.needs_invitation(user, room))
                    });
                assert!(holds, "seed {seed}: {user} in {room}");
            }
        }
        assert_eq!(copy.to_snapshot(), state.to_snapshot(), "seed {seed}");
    }
}

#[track_caller]
fn must(state: &mut ReplicatedStorage, user: &str, kind: RecordType, content: Value) {
    assert_eq!(append(state, (kind, user, "one"), content).refusal(), None);
}

/// The private room of ann with bob and cy. The admin eve is no member.
fn board(rules: RecordType) -> ReplicatedStorage {
    let mut state = team(rules);
    must(
        &mut state,
        "",
        RecordType::Account,
        json!({"kind": "role", "name": "eve", "role": "admin"}),
    );
    must(&mut state, "ann", RecordType::Create, json!({"members": ["bob", "cy"]}));
    state
}

fn set_access(state: &mut ReplicatedStorage, change: Value) {
    must(
        state,
        "",
        RecordType::Account,
        json!({"kind": "access", "room": "one", "change": change}),
    );
}

fn last_acts(state: &ReplicatedStorage) -> Vec<String> {
    state
        .trail
        .records(Index::MAX, 1, |_| true)
        .iter()
        .map(|it| format!("{} {}", it.by, it.phrase()))
        .collect()
}

#[test]
fn a_member_that_was_removed_before_the_migration_does_not_return() {
    let mut state = board(RecordType::Upgrade);
    must(&mut state, "ann", RecordType::Mode, json!({"change": {"moderator": "bob"}}));
    must(&mut state, "ann", RecordType::Room, json!({"private": false}));
    must(&mut state, "ann", RecordType::Kick, json!({"user": "bob"}));
    must(&mut state, "", RecordType::Migrate, json!({}));
    assert_eq!(rights_of(&state, "bob", "one"), [true, true, false, true]);
    must(&mut state, "ann", RecordType::Room, json!({"private": true}));
    assert_eq!(state.rights().members("one").to_vec(), ["ann", "cy"]);
}

#[test]
fn only_a_writer_writes_in_a_read_only_room_and_only_while_it_is_a_member() {
    let mut state = board(RecordType::Migrate);
    set_access(&mut state, json!("read_only"));
    assert_eq!(state.rights().check_writing("bob", "bob", "one"), Err(Denial::READ_ONLY));
    assert_eq!(state.rights().check_writing("dee", "dee", "one"), Err(Denial::NO_READER));
    set_access(&mut state, json!({"invite": "bob"}));
    assert!(state.rights().check_writers("bob", "one").is_ok());
    must(&mut state, "bob", RecordType::Room, json!({"leave": true}));
    must(&mut state, "ann", RecordType::Invite, json!({"user": "bob"}));
    assert_eq!(rights_of(&state, "bob", "one"), [true, false, false, true]);
}

#[test]
fn the_released_way_to_close_a_room_keeps_only_the_invited() {
    let mut state = board(RecordType::Migrate);
    set_access(&mut state, json!("public"));
    must(&mut state, "dee", RecordType::Follow, json!({}));
    set_access(&mut state, json!("private"));
    assert_eq!(last_acts(&state), [" removed dee from #one", " made #one private"]);
    must(
        &mut state,
        "eve",
        RecordType::Account,
        json!({"kind": "access", "room": "one", "change": "private"}),
    );
    assert_eq!(state.rights().members("one").to_vec(), ["ann", "bob", "cy"]);
}

#[test]
fn a_private_room_gets_a_moderator_when_its_last_one_goes() {
    for (by, kind, content) in [
        ("ann", RecordType::Room, json!({"leave": true})),
        ("eve", RecordType::Kick, json!({"user": "ann"})),
        ("eve", RecordType::Account, json!({"kind": "disable", "name": "ann", "disabled": true})),
        ("eve", RecordType::Account, json!({"kind": "remove", "name": "ann"})),
    ] {
        let mut state = board(RecordType::Migrate);
        assert_eq!(last_acts(&state), ["ann invited cy to #one", "ann invited bob to #one"]);
        must(&mut state, by, kind, content);
        assert_eq!(["bob", "cy"].map(|it| state.moderates(it, "one")), [true, false]);
        assert!(
            last_acts(&state)
                .contains(&format!("{by} left #one without a moderator, so bob became one"))
        );
    }
}

#[test]
fn a_link_ends_with_the_right_of_its_maker() {
    for change in [
        json!({"kind": "role", "name": "eve", "role": "moderator"}),
        json!({"kind": "disable", "name": "eve", "disabled": true}),
        json!({"kind": "remove", "name": "eve"}),
    ] {
        let (mut state, id) = (board(RecordType::Migrate), "ab".repeat(16));
        must(
            &mut state,
            "eve",
            RecordType::Team,
            json!({"kind": "invite", "id": id, "lasts_ms": 9, "uses": 5}),
        );
        let login = json!({"since": 0, "authenticated": true, "verifier": "v", "token": id});
        must(&mut state, "fay", RecordType::ClientJoin, login.clone());
        assert_eq!(
            last_acts(&state),
            ["fay added the account fay as member with an invitation link"]
        );
        let mut state = reloaded(&state);
        must(&mut state, "", RecordType::Account, change);
        assert_eq!(
            append(&mut state, (RecordType::ClientJoin, "gus", ""), login).refusal(),
            Some(Denial::NotAuthenticated)
        );
    }
}

#[test]
fn a_site_of_an_earlier_version_reads_each_refusal() {
    assert_eq!(json!(Denial::READ_ONLY), "not_allowed");
    assert_eq!(serde_json::from_value::<Denial>(json!("not_allowed")).unwrap(), Denial::NotAllowed);
}

#[test]
fn a_read_only_room_stays_so_through_the_archive() {
    let mut state = board(RecordType::Migrate);
    set_access(&mut state, json!("read_only"));
    must(&mut state, "ann", RecordType::Room, json!({"archived": true}));
    let mut state = reloaded(&state);
    must(&mut state, "ann", RecordType::Room, json!({"archived": false}));
    assert_eq!(state.rights().check_writing("bob", "bob", "one"), Err(Denial::READ_ONLY));
}

#[test]
fn no_account_gets_a_right_that_it_could_not_use_or_that_no_list_shows() {
    let (mut state, promotion) =
        (board(RecordType::Migrate), json!({"change": {"moderator": "dee"}}));
    assert_eq!(
        append(&mut state, (RecordType::Mode, "ann", "one"), promotion.clone()).refusal(),
        Some(Denial::NO_MEMBER)
    );
    must(&mut state, "ann", RecordType::Mode, json!({"change": {"rule": {"ban": "eve"}}}));
    assert_eq!(
        append(&mut state, (RecordType::Invite, "ann", "one"), json!({"user": "eve"})).refusal(),
        Some(Denial::OTHER_BANNED)
    );
    set_access(&mut state, json!("public"));
    must(&mut state, "ann", RecordType::Mode, promotion);
    assert!(state.rooms.member("dee", "one").unwrap().moderates);
}

#[test]
fn a_former_title_of_a_private_room_is_taken_only_on_purpose() {
    let mut state = board(RecordType::Migrate);
    ["Pay Q1", "Pay Q2"]
        .iter()
        .for_each(|it| must(&mut state, "ann", RecordType::Room, json!({"title": it})));
    let joined =
        append(&mut state, (RecordType::JoinRoom, "bob", "pay-q1"), json!({"unused_at": 1}));
    assert_eq!(joined.refusal(), Some(Denial::NO_READER));
    assert_eq!(
        append(
            &mut state,
            (RecordType::Room, "bob", "two"),
            json!({"is_new": true, "title": "Pay Q1"})
        ),
        Effect::Noted
    );
}
