//! Subscriptions, and what their devices are owed. `tests/push` has the sending.

use super::*;
use crate::domain::Token;
use crate::server::chat_state::Overview;
use crate::server::chat_state::push::PushKey;
use crate::server::replicated_log::LogEngine;

fn subscription(name: &str) -> Value {
    let endpoint = format!("https://push.example/{name}");
    json!({"kind": "subscribe", "endpoint": endpoint, "p256dh": "B".repeat(87), "auth": "A".repeat(22)})
}

impl Team {
    /// Each server has drawn a key. That of `n2` counts.
    fn with_key() -> Self {
        let mut team = Self::new();
        for id in IDS {
            team.cluster.step(&id.into(), |node, _| {
                let key = PushKey { secret: [7; 32], public: id.into() };
                node.parts::<LogEngine>().unwrap().0.services.push.serve(key);
            });
        }
        let [alice, bob, _] = team.users.clone();
        for user in [bob, alice] {
            let answer = team.done(&user, "PUSH", "", json!({"kind": "key"}));
            assert_eq!(answer, json!({"kind": "key", "key": "n2"}));
        }
        team
    }

    fn count_subscriptions(&mut self) -> usize {
        self.cluster.node("n3").log_engine().unwrap().storage.pushes.subscribed.len()
    }

    /// The texts that the only subscription is owed.
    fn owed(&mut self) -> Vec<String> {
        let storage = &self.cluster.node("n3").log_engine().unwrap().storage;
        let (mut after, to) =
            storage.pushes.subscribed.iter().map(|(id, it)| (*id, it)).next().unwrap();
        let texts = std::iter::from_fn(|| {
            let next = || {
                Overview(storage).next_push(to, (after + 1..storage.applied() + 1, 0), |_| false)
            };
            let next = storage.messages.cache().patiently(next).unwrap()?;
            after = next.index;
            Some(next.text)
        });
        texts.collect()
    }
}

#[test]
fn only_an_account_subscribes_and_only_as_long_as_its_login_lasts() {
    let mut team = Team::with_key();
    let [alice, bob, carol] = team.users.clone();
    let guest = team.cluster.member("n1", "eve", "lobby");
    for request in [json!({"kind": "key"}), subscription("eve")] {
        assert_eq!(team.refused(&guest, "PUSH", "", request), "NOT_ALLOWED");
    }
    let sent = json!({"kind": "sent", "progress": {"up_to": 999, "behind": []}, "gone": []});
    assert_eq!(team.refused(&bob, "PUSH", "", sent), "INVALID_FIELD");
    for (field, bad) in
        [("endpoint", "http://push.example/"), ("endpoint", "https://a@b/"), ("auth", "A")]
    {
        let mut request = subscription("bob");
        request[field] = bad.into();
        assert_eq!(team.refused(&bob, "PUSH", "", request), "INVALID_FIELD", "{bad}");
    }

    let (token, phone) = (Token::new([7; 16]), team.cluster.connect("n1"));
    team.done(&bob, "ACCOUNT", "", json!({"kind": "remember", "token": token.id()}));
    team.log_in(&phone, "bob", json!({"password": token.reveal()}));
    for name in ["former", "phone"] {
        team.done(&phone, "PUSH", "", subscription(name));
    }
    team.done(
        &carol,
        "PUSH",
        "",
        json!({"kind": "unsubscribe", "endpoint": "https://push.example/phone"}),
    );
    assert_eq!(team.count_subscriptions(), 1, "one for a device, which no other account ends");
    team.done(&bob, "ACCOUNT", "", json!({"kind": "forget", "token": token.id().lasting()}));
    assert_eq!(team.count_subscriptions(), 0);

    (0..20).for_each(|number| _ = team.done(&carol, "PUSH", "", subscription(&number.to_string())));
    assert_eq!(team.refused(&carol, "PUSH", "", subscription("more")), "LIMIT_REACHED");
    team.check_states();
    team.done(&alice, "ACCOUNT", "", json!({"kind": "disable", "name": "carol", "disabled": true}));
    assert_eq!(team.count_subscriptions(), 0);
}

#[test]
fn a_forward_is_pushed_with_its_original_only_to_those_who_may_read_that() {
    let mut team = Team::with_key();
    let [alice, bob, _] = team.users.clone();
    team.done(&bob, "PUSH", "", subscription("bob"));
    for (room, told) in
        [("lobby", "alice: the plan"), ("alice+carol", "a message that you cannot read")]
    {
        let index = team.say(&alice, room, "the plan");
        let answer = team.done(&alice, "QUOTATION", room, json!({"message": index}));
        let reference = answer["reference"].as_str().unwrap();
        let forward = format!("\u{1}TAGS +roundtable/quote={reference}\u{1}(forwarded message)");
        team.say(&alice, "alice+bob", &forward);
        assert_eq!(team.owed(), [format!("Forwarded: {told}")]);
    }
}

#[test]
fn a_device_is_owed_the_last_unread_message_of_each_room_that_its_account_wants_and_may_read() {
    let mut team = Team::with_key();
    let [alice, bob, _] = team.users.clone();
    let root = team.say(&bob, "lobby", "a question");
    team.say(&alice, "lobby", "@bob too early");
    team.done(&bob, "PUSH", "", subscription("bob"));
    team.say(&alice, "lobby", "for nobody");
    assert_eq!(team.owed(), [""; 0]);
    team.say(&alice, "lobby", "@bob one");
    team.say(&alice, "alice+bob", "\u{2}two\u{2}");
    team.done(&alice, "CHAT", "alice+bob", json!("deleted"));
    let target = format!("r{}", team.last_id);
    team.done(&alice, "DELETE", "alice+bob", json!({"target": target}));
    team.fill(&alice);
    assert_eq!(team.owed(), ["@bob one", "two"]);

    team.say(&bob, "alice+bob", "seen");
    team.done(&bob, "FOLLOW", "lobby", json!({"notify": "all"}));
    let other = team.say(&alice, "lobby", "for all");
    team.reply(&alice, "lobby", other, "in a thread of others");
    assert_eq!(team.owed(), ["for all"]);
    team.done(&bob, "READ", "lobby", json!({"until": 1_u64 << 50}));
    assert_eq!(team.owed(), [""; 0]);

    team.reply(&alice, "lobby", root, "an answer");
    team.done(&bob, "FOLLOW", "lobby", json!({"notify": "nothing"}));
    assert_eq!(team.owed(), [""; 0]);
    team.done(&bob, "FOLLOW", "lobby", json!({"notify": "mentions"}));
    assert_eq!(team.owed(), ["an answer"]);
    team.done(&alice, "MODE", "lobby", json!({"change": {"rule": {"ban": "bob"}}}));
    assert_eq!(team.owed(), [""; 0]);
    team.done(&alice, "MODE", "lobby", json!({"change": {"no_rule": {"ban": "bob"}}}));
    assert_eq!(team.owed(), ["an answer"]);
    team.done(
        &alice,
        "ACCOUNT",
        "",
        json!({"kind": "access", "room": "lobby", "change": "private"}),
    );
    assert_eq!(team.owed(), [""; 0]);
}
