//! A change of an account concerns only the clients that know the account, and quiet rooms leave the memory.

use super::*;

impl Team {
    /// Another client of `name` at `n1`, which wants the names of changed people.
    fn page_of(&mut self, name: &str) -> End {
        let page = self.cluster.connect("n1");
        self.log_in(&page, name, json!({"password": "sesame", "changed_people": true}));
        page
    }

    /// The content of each notice PEOPLE that `user` has received.
    fn notices(&mut self, user: &End) -> Vec<Value> {
        self.cluster.advance(300);
        let notices = self.take(user).into_iter().filter(|frame| frame["type"] == "PEOPLE");
        notices.map(|notice| notice["content"]["changed"].clone()).collect()
    }

    fn rename(&mut self, name: &str, shown: &str) {
        self.done(
            &self.users[0].clone(),
            "PERSON",
            "",
            json!({"user": name, "display_name": shown}),
        );
    }
}

#[test]
fn a_page_is_told_only_about_the_people_that_it_knows() {
    let mut team = Team::new();
    let ([admin, page], released) =
        (["alice", "bob"].map(|name| team.page_of(name)), team.users[2].clone());
    team.done(&admin, "PEOPLE", "", json!({"names": ["alice"]}));
    team.done(&page, "PEOPLE", "", json!({"names": ["bob", "dora"]}));
    team.rename("carol", "Carol Berg");
    assert_eq!(team.notices(&page), [Value::Null; 0]);
    assert_eq!(team.notices(&admin), [json!(["carol"])]);
    assert_eq!(team.notices(&released), [Value::Null]);

    team.done(&page, "ROSTER", "lobby", json!({}));
    team.rename("carol", "Carol Lund");
    team.cluster.account("n1", "dora", "sesame");
    team.cluster.account("n1", "emil", "sesame");
    team.done(&released, "PROFILE", "", json!({"status": "at lunch"}));
    assert_eq!(team.notices(&page), [json!(["carol"]), json!(["dora"])]);
}

#[test]
fn a_restricted_guest_learns_no_name_from_a_notice() {
    let mut team = Team::new();
    let (alice, page) = (team.users[0].clone(), team.page_of("bob"));
    team.done(&page, "PEOPLE", "", json!({"names": ["carol"]}));
    team.done(
        &alice,
        "ACCOUNT",
        "",
        json!({"kind": "role", "name": "bob", "role": "guest", "restricted": true}),
    );
    team.done(&page, "PEOPLE", "", json!({"names": ["alice"]}));
    team.rename("alice", "Alice Berg");
    assert_eq!(team.notices(&page), [Value::Null; 0]);
    team.rename("carol", "Carol Berg");
    assert_eq!(team.notices(&page), [Value::Null]);
}

#[test]
fn an_operator_invites_an_account_to_a_private_room() {
    let mut team = Team::new();
    let (operator, bob) = (team.cluster.connect("n2"), team.users[1].clone());
    for change in [json!("private"), json!({"invite": "bob"})] {
        let access = json!({"kind": "access", "room": "board", "change": change});
        team.done(&operator, "ACCOUNT", "", access);
    }
    team.done(&bob, "JOIN_ROOM", "board", json!({}));
}

#[test]
fn people_outside_a_room_do_not_slow_down_its_invitations() {
    let mut team = Team::new();
    let alice = team.users[0].clone();
    team.done(&alice, "CREATE", "board", json!({"members": []}));
    for number in 0..200 {
        team.cluster.client("n2", &format!("guest{number}"));
    }
    for number in 0..100 {
        let invite = Envelope::typed("INVITE", "").with_id(format!("i{number}")).in_room("board");
        let content = json!({"user": "bob", "remove": number % 2 == 1});
        team.cluster.say(&alice, invite.with_content(&content));
    }
    assert_eq!(team.take(&alice).iter().filter(|frame| frame["type"] == "ACK").count(), 100);
}

#[test]
fn quiet_rooms_are_parked_alike_on_all_servers() {
    let mut team = Team::new();
    let [alice, bob, _] = team.users.clone();
    team.say(&alice, "alice+bob", "one");
    team.cluster.advance(3000);
    team.say(&alice, "alice+bob", "two");
    team.cluster.advance(3000);
    assert_eq!(team.state().messages.tail_bytes(), 0);
    let history = team.done(&bob, "HISTORY", "alice+bob", json!({}));
    let texts = history["messages"].as_array().unwrap().iter().map(|said| &said["content"]);
    assert!(texts.eq(["one", "two"]), "{history}");
    team.check_states();
}
