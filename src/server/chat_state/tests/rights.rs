//! A property: whatever entries of version 0.3 have made, the same people read the same rooms before and after an UPGRADE.

use serde_json::{Value, json};

use super::*;
use crate::domain::RoomId;
use crate::server::chat_state::upgrade::RulesVersion::V0_4;

const USERS: [&str; 4] = ["ann", "bob", "cy", "dee"];
const ROOMS: [&str; 3] = ["one", "two", "three"];

/// Applies the next entry. A session has the name of its user.
pub(super) fn append(
    state: &mut ReplicatedStorage,
    (kind, user, room): (RecordType, &str, &str),
    content: Value,
) -> Effect {
    let seq = state.applied() + 1;
    let id = if kind == RecordType::Noop { "blocks-4096".into() } else { format!("m{seq}") };
    let entry = Message::of(kind, user).with_id(id).in_room(room).with_content(&content);
    state.apply_entry(&Message { seq: Some(seq), session: Some(user.into()), ..entry }.into())
}

fn random_state(rng: &mut fastrand::Rng) -> ReplicatedStorage {
    let mut state = ReplicatedStorage::new();
    append(&mut state, (RecordType::Noop, "n1", ""), json!({}));
    let login =
        Registration { authenticated: true, verifier: Some("v".into()), ..Registration::default() };
    USERS
        .iter()
        .for_each(|user| _ = append(&mut state, (RecordType::ClientJoin, user, ""), json!(login)));
    for _ in 0..40 {
        let [user, other, third] = [(); 3].map(|()| USERS[rng.usize(..4)]);
        let room = ROOMS[rng.usize(..3)];
        let role = rng.choice(["guest", "member", "member", "moderator", "admin"]);
        let change = rng.choice([
            json!("private"),
            json!("public"),
            json!({"invite": other}),
            json!({"exclude": other}),
        ]);
        let (head, content) = match rng.u8(..8) {
            0 => (
                (RecordType::Account, "", ""),
                json!({"kind": "role", "name": other, "role": role}),
            ),
            1 | 2 => (
                (RecordType::Account, "", ""),
                json!({"kind": "access", "room": room, "change": change}),
            ),
            3 => (
                (RecordType::Create, user, if rng.bool() { room } else { "" }),
                json!({"members": [other, third]}),
            ),
            4 => ((RecordType::Invite, user, room), json!({"user": other, "remove": rng.bool()})),
            5 => ((RecordType::Kick, user, room), json!({"user": other})),
            _ => ((RecordType::Follow, user, room), json!({"remove": rng.u8(..4) == 0})),
        };
        append(&mut state, head, content);
    }
    state
}

/// The rule of version 0.3, on the first line of its snapshot.
fn could_read(head: &Value, user: &str, room: &str) -> bool {
    let (access, role) = (&head["access"][room], &head["accounts"][user]["role"]);
    let is_invited = access["invited"].as_array().is_some_and(|all| all.contains(&json!(user)));
    access["is_private"] != true
        || role == "admin" && access["is_group"] != true
        || role != "guest" && is_invited
}

#[test]
fn an_upgrade_gives_nobody_a_right_and_takes_none() {
    let mut verdicts = [0, 0];
    for seed in 0..100 {
        let old = random_state(&mut fastrand::Rng::with_seed(seed));
        let snapshot = String::from_utf8(old.to_snapshot()).unwrap();
        let head: Value = snapshot.lines().next().unwrap().parse().unwrap();
        assert_eq!(head["version"], 5);
        let mut new = ReplicatedStorage::from_snapshot(snapshot.as_bytes()).unwrap();
        append(&mut new, (RecordType::Upgrade, "", ""), json!({}));
        assert!(new.now.has_rules(V0_4));
        for room in old.rooms.access().keys().map(RoomId::as_str).chain(ROOMS) {
            assert_eq!(
                old.rights().members(room).to_vec(),
                new.rights().members(room).to_vec(),
                "seed {seed}"
            );
            for user in USERS.into_iter().chain(["stranger"]) {
                let could = could_read(&head, user, room);
                assert_eq!(
                    [&old, &new].map(|it| it.may_read(user, room)),
                    [could; 2],
                    "seed {seed}: {user} in {room}"
                );
                assert!(could || !new.rights().is_notified(user, room), "seed {seed}");
                verdicts[usize::from(could)] += 1;
            }
        }
    }
    assert!(verdicts.iter().all(|count| *count > 300), "{verdicts:?}");
}
