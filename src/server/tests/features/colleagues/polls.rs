//! The servers count a poll, and send a page only what has changed.

use super::*;

const POLL: &str = "\u{1}TAGS +roundtable/poll\u{1}📊 Where?\n1️⃣ Hall\n2️⃣ Garden";

impl Team {
    fn vote(&mut self, user: &End, index: Index, emoji: &str) -> Value {
        self.answer(user, "REACT", "lobby", json!({"index": index, "emoji": emoji}))
    }

    /// Another connection of carol, which wants short updates.
    fn short_page(&mut self, session: &str) -> End {
        let page = self.cluster.connect("n1");
        self.log_in(
            &page,
            "carol",
            json!({"password": "sesame", "secret": Secret::named(session), "short_updates": true}),
        );
        page
    }
}

#[test]
fn a_vote_replaces_the_former_one_until_the_maker_closes_the_poll() {
    let mut team = Team::new();
    let [alice, bob, carol] = &team.users.clone();
    let index = team.say(bob, "lobby", POLL);
    for (user, emoji) in [(alice, "1️⃣"), (bob, "1️⃣"), (alice, "🎉"), (alice, "2️⃣")]
    {
        team.vote(user, index, emoji);
    }
    assert_eq!(team.updates(carol).pop().unwrap().1["poll"], json!({"votes": [1, 1], "voters": 2}));
    let closing = json!({"index": index, "text": "poll", "close_poll": true});
    assert_eq!(team.refused(alice, "EDIT", "lobby", closing.clone()), "NOT_ALLOWED");
    team.done(bob, "EDIT", "lobby", closing);
    assert_eq!(
        team.updates(carol).pop().unwrap().1["poll"],
        json!({"votes": [1, 1], "voters": 2, "closed": true})
    );
    assert_eq!(team.vote(carol, index, "1️⃣")["content"]["reason"], "this poll is closed");
    assert_eq!(team.vote(carol, index, "🎉")["type"], "ACK");
    team.check_states();
}

#[test]
fn a_page_gets_only_the_change_and_catches_up_with_one_update() {
    let mut team = Team::with_cache(1 << 20);
    let [alice, bob, _] = &team.users.clone();
    let index = team.say(bob, "lobby", POLL);
    let live = team.short_page("live");
    team.done(&live, "JOIN_ROOM", "lobby", json!({}));
    for (user, emoji) in [(alice, "1️⃣"), (bob, "1️⃣"), (alice, "2️⃣")] {
        team.vote(user, index, emoji);
    }
    let change = team.updates(&live).pop().unwrap().1;
    assert_eq!(change["reactions"], json!([{"emoji": "2️⃣", "by": ["alice"]}]));
    assert_eq!(
        (&change["reactions_of"], &change["poll"]["votes"]),
        (&json!("alice"), &json!([1, 1]))
    );

    let late = team.short_page("late");
    let updates = updates_in(&team.send(&late, "JOIN_ROOM", "lobby", json!({"after": index})));
    let [(_, whole)] = &updates[..] else { panic!("{updates:?}") };
    assert_eq!(
        whole["reactions"],
        json!([{"emoji": "1️⃣", "by": ["bob"]}, {"emoji": "2️⃣", "by": ["alice"]}])
    );
}
