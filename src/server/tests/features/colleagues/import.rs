//! IMPORT.

use super::*;

/// A time long before the cluster's, in milliseconds since 1970.
const OLD_MS: u64 = 1000;

impl Team {
    /// The type of the first answer to an operator's `items` at `n1`, or its code.
    pub(super) fn import(&mut self, items: Value) -> Value {
        let operator = self.cluster.connect("n1");
        let told = self.send(&operator, "IMPORT", "", json!({ "items": items }));
        let first = told.iter().find(|it| it["type"] != "HEARTBEAT").unwrap();
        first["content"].get("code").unwrap_or(&first["type"]).clone()
    }

    /// Makes dana, and the room `old` with her and bob.
    fn import_room(&mut self, readers: &str) {
        let items = json!([
            {"person": {"source": "b", "name": "bob", "exists": true, "role": "member"}},
            {"person": {"source": "d", "name": "dana", "role": "member"}},
            {"room": {"source": "0", "name": "old", "readers": readers, "members": ["b", "d"]}},
        ]);
        assert_eq!(self.import(items), "ACK");
    }

    fn history(&mut self, user: &End, since: u64) -> Vec<Value> {
        let page = self.done(user, "HISTORY", "old", json!({ "since": since }));
        page["messages"].as_array().unwrap().clone()
    }
}

/// Dana's post with this `number`, which follows the one before it.
fn post(number: u64, root: Option<u64>) -> Value {
    let key = |number| json!([OLD_MS + number, 0, 0]);
    let (after, text) = (number.checked_sub(1).map(key), format!("@bob {}", "old ".repeat(20)));
    json!({"post": {"room": "0", "key": key(number), "after": after, "by": "dana", "text": text, "root": root.map(key)}})
}

#[test]
fn imported_messages_are_stored_once_with_their_times_and_are_no_news() {
    let mut team = Team::new();
    let [alice, bob, _] = &team.users.clone();
    team.import_room("public");
    let first: Value = (0..10).map(|number| post(number, None)).collect();
    assert_eq!(team.import(first.clone()), "ACK");
    team.fill(alice);
    team.check_states();
    assert_eq!(team.import(first), "ACK");
    assert_eq!(team.import(json!([post(11, None)])), "CHANGE_REFUSED", "it would leave a gap");
    assert_eq!(team.import(json!([post(10, Some(0))])), "ACK");

    let bob = &{
        let again = team.cluster.connect(bob.0.as_str());
        team.log_in(&again, "bob", json!({"password": "sesame"}));
        again
    };
    let listed = &team.done(bob, "ROOMS", "old", json!({}))["rooms"][0];
    assert_eq!(
        (&listed["followed"], &listed["unread"], &listed["mentions"]),
        (&json!(true), &Value::Null, &Value::Null)
    );
    team.done(bob, "JOIN_ROOM", "old", json!({}));
    let all = team.history(bob, 0);
    let times: Vec<u64> = all.iter().map(|it| it["timestamp"].as_u64().unwrap() - OLD_MS).collect();
    assert_eq!(times, (0..=10).collect::<Vec<_>>());
    assert_eq!(team.history(bob, OLD_MS + 7), all[7..]);
    let thread = team.done(bob, "THREAD", "old", json!({"index": all[0]["seq"]}));
    assert_eq!(thread["messages"], json!([all[0], all[10]]));
}

#[test]
fn a_message_stays_unread_and_recent_when_older_ones_are_imported_after_it() {
    let mut team = Team::new();
    let [alice, bob, _] = &team.users.clone();
    team.import_room("public");
    assert_eq!(team.import(json!([post(0, None)])), "ACK");
    team.done(alice, "JOIN_ROOM", "old", json!({}));
    let live = team.say(alice, "old", "hello");
    assert_eq!(team.import((1..8).map(|number| post(number, None)).collect()), "ACK");
    team.done(bob, "JOIN_ROOM", "old", json!({}));
    team.done(bob, "READ", "old", json!({"until": OLD_MS + 100}));
    assert_eq!(team.done(bob, "ROOMS", "old", json!({}))["rooms"][0]["unread"], 1);
    assert_eq!(team.history(bob, OLD_MS + 100)[0]["seq"], live);
    team.check_states();
}

#[test]
fn only_an_operator_imports_and_nobody_gets_the_history_of_a_namesake() {
    let mut team = Team::new();
    let [alice, _, carol] = &team.users.clone();
    assert_eq!(team.refused(alice, "IMPORT", "", json!({"survey": true})), "NOT_ALLOWED");
    let namesake = json!({"person": {"source": "c", "name": "carol", "role": "member"}});
    assert_eq!(team.import(json!([namesake])), "CHANGE_REFUSED");
    team.import_room("private");
    assert_eq!(team.refused(carol, "JOIN_ROOM", "old", json!({})), "NOT_ALLOWED");
    let talk = |name: &str| json!({"room": {"source": "1", "name": name, "readers": "partners", "members": ["b", "c", "d"]}});
    assert_eq!(team.import(json!([talk("carol+dana")])), "CHANGE_REFUSED");
    assert_eq!(team.import(json!([talk("bob+dana")])), "ACK");

    let name = "bob".parse().unwrap();
    team.cluster.manage("n1", &crate::protocol::content::AccountContent::Remove { name });
    team.cluster.namesake("n3", "bob", "another person");
    let secret =
        json!({"post": {"room": "1", "key": [OLD_MS, 0, 0], "by": "dana", "text": "secret"}});
    assert_eq!(team.import(json!([secret])), "CHANGE_REFUSED");
}

#[test]
fn imported_reactions_are_exported_and_erased() {
    let mut team = Team::new();
    team.import_room("public");
    let mut liked = post(0, None);
    liked["post"]["reactions"] = json!([{"emoji": "🎉", "by": ["bob"]}]);
    assert_eq!(team.import(json!([liked])), "ACK");
    let count = |team: &Team| {
        let mut count = 0;
        assert!(
            team.state().export("bob", |line| count += usize::from(line["reaction"].is_object()))
        );
        count
    };
    assert_eq!(count(&team), 1);
    team.erase("bob");
    assert_eq!(count(&team), 0);
}
