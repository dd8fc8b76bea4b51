//! Requests that could hit the wrong target, and the erasure of removed accounts.

use super::*;
use crate::protocol::content::AccountContent;
use crate::server::chat_state::export::Exporter;
use crate::server::chat_state::store::MessageStore;

impl Team {
    pub(super) fn state(&self) -> &ReplicatedStorage {
        &self.cluster.node("n3").log_engine().unwrap().storage
    }

    fn texts(&self) -> Vec<String> {
        let all = self.state().messages("lobby");
        all.iter()
            .map(|it| it.content.text().to_string())
            .filter(|it| !it.starts_with("filler"))
            .collect()
    }

    /// A connection of bob at `n1` that is in `lobby`.
    fn bob_with(&mut self, session: &str) -> End {
        let bob = self.cluster.connect("n1");
        self.log_in(
            &bob,
            "bob",
            json!({"password": "sesame", "secret": Secret::named(session), "epoch": 9}),
        );
        self.done(&bob, "JOIN_ROOM", "lobby", json!({}));
        bob
    }

    pub(super) fn erase(&mut self, name: &str) {
        assert_eq!(
            self.cluster.manage("n1", &AccountContent::Erase { name: name.parse().unwrap() }),
            ["ACCOUNT"]
        );
        self.cluster.advance(15_000);
        assert!(self.state().next_erasure().is_none());
    }
}

#[test]
fn a_delete_means_the_message_of_its_own_session_or_else_the_latest() {
    let mut team = Team::new();
    let runs = ["a", "b", "c"].map(|run| {
        let bob = team.bob_with(run);
        team.send_as(&bob, "1", ("CHAT", "lobby", json!(run)));
        bob
    });
    for (bob, left) in [(runs[1].clone(), &["a", "c"][..]), (team.users[1].clone(), &["a"])] {
        for _ in 0..2 {
            team.done(&bob, "DELETE", "lobby", json!({"target": "1"}));
            assert_eq!(team.texts(), left);
            team.fill(&bob);
        }
    }
}

#[test]
fn an_edit_does_not_follow_the_one_that_its_session_made_at_the_next_server() {
    let mut team = Team::new();
    let bob = team.users[1].clone();
    let index = team.say(&bob, "lobby", "queued");
    team.cluster.stall("n2", "n3", true);
    team.send(&bob, "EDIT", "lobby", json!({"index": index, "text": "deploying"}));
    let moved = team.bob_with("bob");
    team.done(&moved, "EDIT", "lobby", json!({"index": index, "text": "deployed"}));
    team.cluster.stall("n2", "n3", false);
    team.cluster.advance(1000);
    assert_eq!(team.texts(), ["deployed"]);
}

#[test]
fn no_row_names_the_reactions_of_an_erased_account() {
    let mut team = Team::new();
    let [alice, bob, carol] = &team.users.clone();
    let asked = ["lobby", "alice+bob"].map(|room| (room, team.say(alice, room, "who agrees?")));
    for (room, index) in asked {
        for (user, emoji, remove) in
            [(bob, "🎉", false), (alice, "🎉", false), (bob, "👀", false), (bob, "👀", true)]
        {
            team.done(
                user,
                "REACT",
                room,
                json!({"index": index, "emoji": emoji, "remove": remove}),
            );
        }
    }
    team.fill(alice);
    team.erase("bob");
    let left = json!({"reactions": [{"emoji": "🎉", "by": ["alice"]}], "text": "who agrees?"});
    assert_eq!(team.updates(carol), [(asked[0].1, left)]);
    let state = team.state();
    for (room, first) in asked {
        let details =
            |seq| state.messages.cache().patiently(|| state.messages.details(room, seq)).unwrap();
        let count = |user| {
            (first..state.applied()).filter(|seq| details(*seq).has_reaction_of(user)).count()
        };
        assert_eq!((count("bob"), count("alice")), (0, 2));
    }
    team.check_states();
}

#[test]
fn a_guest_with_the_name_of_an_erased_account_keeps_its_messages_and_learns_nothing() {
    let mut team = Team::new();
    let bob = team.users[1].clone();
    for room in ["lobby", "alice+bob"] {
        team.say(&bob, room, "of the account");
    }
    team.cluster.manage("n1", &AccountContent::Remove { name: "bob".parse().unwrap() });
    team.check_states();
    let guest = team.cluster.connect("n1");
    team.log_in(&guest, "bob", json!({"secret": Secret::named("guest")}));
    team.done(&guest, "JOIN_ROOM", "lobby", json!({}));
    team.say(&guest, "lobby", "of the guest");
    for _ in 0..2 {
        team.erase("bob");
        assert_eq!(team.texts(), ["of the guest"]);
    }
    assert!(team.state().messages("alice+bob").is_empty());
    assert!(team.take(&guest).iter().all(|it| it["room_id"] != "alice+bob"));
}

#[test]
fn an_export_and_an_erasure_skip_the_reactions_of_other_owners_of_the_name() {
    let mut team = Team::new();
    let [alice, earlier, _] = &team.users.clone();
    let react = |team: &mut Team, user: &End, reactions: &[(Index, &str)]| {
        for (index, emoji) in reactions {
            team.done(user, "REACT", "lobby", json!({"index": index, "emoji": emoji}));
        }
    };
    let remove = AccountContent::Remove { name: "bob".parse().unwrap() };
    let [old, shared] = ["old", "shared"].map(|text| team.say(alice, "lobby", text));
    react(&mut team, earlier, &[(old, "🎉"), (shared, "🎉")]);
    team.cluster.manage("n1", &remove);
    team.cluster.namesake("n3", "bob", "sesame");
    let (erased, new) = (team.bob_with("erased"), team.say(alice, "lobby", "new"));
    react(&mut team, &erased, &[(shared, "👀"), (shared, "🚀"), (new, "👀")]);
    team.cluster.manage("n1", &remove);
    let guest = team.cluster.connect("n1");
    team.log_in(&guest, "bob", json!({"secret": Secret::named("guest")}));
    team.done(&guest, "JOIN_ROOM", "lobby", json!({}));
    react(&mut team, &guest, &[(new, "🎉")]);
    team.fill(alice);
    let mut exported = Vec::new();
    Exporter { state: team.state(), former: None }.export("bob", |line| {
        exported.extend(line.get("reaction").map(|own| json!([own["seq"], own["emoji"]])));
    });
    assert_eq!(json!(exported), json!([[shared, "👀"], [shared, "🚀"], [new, "👀"]]));
    team.erase("bob");
    let messages = &team.state().messages;
    for index in [old, shared, new] {
        let details = messages.cache().patiently(|| messages.details("lobby", index)).unwrap();
        assert_eq!(json!(details.reactions), json!([{"emoji": "🎉", "by": ["bob"]}]));
    }
    team.check_states();
}

#[test]
fn the_erasure_of_a_name_without_a_known_account_removes_all_its_reactions() {
    let mut team = Team::new();
    let index = team.say(&team.users[0].clone(), "lobby", "who agrees?");
    let guest = team.cluster.connect("n1");
    team.log_in(&guest, "dave", json!({"secret": Secret::named("guest")}));
    team.done(&guest, "JOIN_ROOM", "lobby", json!({}));
    team.done(&guest, "REACT", "lobby", json!({"index": index, "emoji": "🎉"}));
    team.say(&guest, "lobby", "hello");
    team.erase("dave");
    let messages = &team.state().messages;
    assert!(
        messages
            .cache()
            .patiently(|| messages.details("lobby", index))
            .unwrap()
            .reactions
            .is_empty()
    );
}

#[test]
fn no_new_account_gets_the_name_of_a_removed_one() {
    let mut team = Team::new();
    let operator = team.cluster.connect("n1");
    team.done(&operator, "SETTINGS", "", json!({"values": {"registration": "open"}}));
    let alice = team.users[0].clone();
    team.cluster.account("n1", "bob-2", "sesame");
    team.done(&alice, "ACCOUNT", "", json!({"kind": "remove", "name": "bob"}));
    team.erase("carol");
    let token = json!({"id": crate::domain::Token::new([7; 16]).id()});
    for (name, free) in [("bob", "bob-3"), ("carol", "carol-2")] {
        let hook = json!({"kind": "token", "name": name, "token": token, "webhook": {"room": "lobby", "salt": token["id"]}});
        for change in [json!(add_account(name, "sesame", Role::Member)), hook] {
            let refusal = &team.answer(&alice, "ACCOUNT", "", change)["content"];
            assert!(
                refusal["reason"].as_str().unwrap().ends_with(&format!("{free} is free")),
                "{refusal}"
            );
        }
        let asked = json!({"of": "person", "names": [name]});
        assert_eq!(team.done(&alice, "RESOLVE", "", asked)["found"][0]["free_name"], free);
        let stranger = team.cluster.connect("n2");
        assert_eq!(
            team.log_in(&stranger, name, json!({"password": "open sesame"})),
            ["ERROR INVALID_NAME"]
        );
        assert_eq!(
            team.import(json!([{"person": {"source": "e", "name": name, "role": "member"}}])),
            "INVALID_NAME"
        );
        assert!(team.state().account(name).is_none());
    }
    let free = team.state().people.free_name(&"e".repeat(32).parse().unwrap());
    assert_eq!(free.as_str(), "e".repeat(24) + "-2");
}

#[test]
fn a_server_that_has_not_applied_a_removal_cannot_give_out_its_name() {
    let mut team = Team::new();
    team.cluster.stall("n3", "n2", true);
    team.cluster.manage("n1", &AccountContent::Remove { name: "carol".parse().unwrap() });
    assert!(team.cluster.node("n2").log_engine().unwrap().storage.account("carol").is_some());
    team.cluster.manage("n2", &add_account("carol", "another person", Role::Member));
    team.cluster.stall("n3", "n2", false);
    team.cluster.advance(1000);
    assert!(team.state().account("carol").is_none());
}

#[test]
fn an_archive_keeps_apart_two_owners_of_a_name_in_old_data() {
    let mut team = Team::new();
    let index = team.say(&team.users[1].clone(), "alice+bob", "of the first bob");
    team.cluster.manage("n1", &AccountContent::Remove { name: "bob".parse().unwrap() });
    team.cluster.namesake("n3", "bob", "sesame");
    let archived = crate::server::chat_state::archive::Archivist(team.state())
        .message_at("alice+bob", index)
        .unwrap();
    assert_eq!((&*archived.by, &*archived.room), ("bob~former", "alice+bob~former"));
}

#[test]
fn the_erasure_of_an_earlier_owner_leaves_the_present_account() {
    let mut team = Team::new();
    let [alice, earlier, _] = &team.users.clone();
    team.say(earlier, "lobby", "of the first bob");
    team.cluster.manage("n1", &AccountContent::Remove { name: "bob".parse().unwrap() });
    team.cluster.namesake("n3", "bob", "sesame");
    let present = team.bob_with("present");
    team.say(&present, "lobby", "of the second bob");
    assert!(
        team.done(alice, "PEOPLE", "", json!({"names": ["bob"]}))["people"][0]["since"].is_u64()
    );
    team.done(alice, "ACCOUNT", "", json!({"kind": "erase_former", "name": "bob"}));
    team.cluster.advance(15_000);
    assert_eq!(team.texts(), ["of the second bob"]);
    assert!(team.state().account("bob").is_some() && team.state().next_erasure().is_none());
    team.check_states();
}
