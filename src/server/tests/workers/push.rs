use super::*;
use crate::domain::Secret;
use crate::protocol::content::Role;
use crate::protocol::content::login::Passwords;
use crate::protocol::content::operation::Original;
use crate::server::chat_state::push::PushKey;
use crate::server::chat_state::store::MessageStore;
use crate::server::test_cluster::add_account;
use crate::server::workers::push::{Attempt, Outcome as Answer, Pusher};
use crate::system::languages::Language;

/// The texts and the headings that a push service has taken.
#[derive(Default)]
struct Phone(Vec<String>, Vec<String>);

impl Service<Pusher> for Phone {
    fn serve(&mut self, attempt: &Attempt) -> Answer {
        self.0.push(attempt.notification.text.clone());
        self.1.push(attempt.notification.heading.clone());
        Answer::Taken
    }

    fn failure(&self, outcome: Outcome) -> Answer {
        match outcome {
            Outcome::Temporary => Answer::Later("429".into(), Duration::from_secs(5)),
            Outcome::Permanent => Answer::Refused("400".into()),
            _ => Answer::Later("timeout".into(), Duration::ZERO),
        }
    }
}

/// bob has a device, and is mentioned in two rooms.
fn with_mentions(trouble: (usize, Outcome)) -> Play<Pusher, Phone> {
    let mut play = Play::new(Phone::default(), trouble);
    play.operate("ACCOUNT", json!(add_account("bob", "sesame", Role::Member)));
    play.cluster.step(&"n1".into(), |node, _| {
        let key = PushKey { secret: [7; 32], public: "public".into() };
        node.parts::<LogEngine>().unwrap().0.services.push.serve(key);
    });
    let [bob, eve] = ["n1"; 2].map(|id| play.cluster.connect(id));
    let login = json!({"password": "sesame", "secret": Secret::named("bob")});
    play.ask(&bob, json!({"type": "CLIENT_JOIN", "sender_id": "bob", "content": login}));
    let device = json!({"kind": "subscribe", "endpoint": "https://push.test/1", "p256dh": "B".repeat(87), "auth": "A".repeat(22)});
    for content in [json!({"kind": "key"}), device] {
        play.ask(&bob, json!({"type": "PUSH", "content": content}));
    }
    play.ask(&eve, json!({"type": "CLIENT_JOIN", "sender_id": "eve", "content": {"secret": Secret::named("eve")}}));
    for room in ["one", "two"] {
        play.ask(&eve, json!({"type": "JOIN_ROOM", "room_id": room, "content": {}}));
        play.ask(&eve, json!({"type": "CHAT", "room_id": room, "content": format!("@bob {room}")}));
    }
    play
}

#[test]
fn each_notification_arrives_in_order_after_any_outcome_unless_the_service_refuses_it_for_good() {
    let texts = ["@bob one", "@bob two"];
    for (at, outcome) in TROUBLES.into_iter().flat_map(|outcome| [(0, outcome), (1, outcome)]) {
        let (mut play, story) = (with_mentions((at, outcome)), format!("{at} {outcome:?}"));
        play.run_for(6);
        assert!(play.sent.is_empty(), "bob has time to read: {story}");
        play.run_for(16);
        let mut expected = texts.to_vec();
        match outcome {
            Outcome::Permanent => _ = expected.remove(at),
            Outcome::Lost | Outcome::LeaderChange => expected.insert(at, texts[at]),
            _ => {}
        }
        assert_eq!(play.service.0, expected, "{story}");
        if outcome == Outcome::Temporary {
            assert!(play.sent[at + 1] - play.sent[at] >= Duration::from_secs(5), "{story}");
        }
        let pushes = &play.state().pushes;
        let last = play.state().messages.summary("two").unwrap().last;
        assert!(
            pushes.subscribed.keys().all(|id| pushes.position_of(*id) >= last),
            "the progress is in the log: {story}"
        );
    }
}

#[test]
fn a_notification_has_its_heading_in_the_language_of_the_account() {
    let values = [("sender", "\u{2068}eve\u{2069}"), ("room", "#one")];
    let arabic = Language::best(["ar"]).translate("{{sender}} in {{room}}", &values);
    assert!(!arabic.contains(" in "), "{arabic}");
    for (tag, heading) in [("", "\u{2068}eve\u{2069} in #one"), ("ar-EG", &arabic)] {
        let mut play = with_mentions((0, Outcome::Success));
        let bob = play.cluster.connect("n1");
        let login = json!({"password": "sesame", "secret": Secret::named("other device")});
        play.ask(&bob, json!({"type": "CLIENT_JOIN", "sender_id": "bob", "content": login}));
        play.ask(&bob, json!({"type": "PROFILE", "content": {"language": tag}}));
        play.run_until("it is pushed", |play| !play.service.1.is_empty());
        assert_eq!(play.service.1[0], heading);
    }
}

#[test]
fn a_service_that_is_down_is_asked_ever_more_rarely() {
    let mut play = with_mentions((0, Outcome::Lost));
    play.script = Box::new(|_| Outcome::Lost);
    play.run_for(50);
    let pauses: Vec<u64> = play.sent.windows(2).map(|pair| (pair[1] - pair[0]).as_secs()).collect();
    assert_eq!((pauses, play.engine().services.push.failing), (vec![2, 4, 8, 16], 1));
}

#[test]
fn a_login_that_is_turned_off_gets_no_notification() {
    for passwords in [Passwords::No, Passwords::WithCode] {
        let mut play = with_mentions((0, Outcome::Success));
        play.cluster.step(&"n1".into(), |node, _| {
            let (engine, core) = node.parts::<LogEngine>().unwrap();
            core.settings.passwords = passwords;
            engine.services.push.tests.extend(engine.storage.pushes.subscribed.keys());
        });
        play.run_for(12);
        assert!(play.sent.is_empty(), "{passwords}");
    }
}

#[test]
fn a_restored_chat_sends_nothing_until_push_is_set_unless_version_0_6_has_restored_it() {
    for (disables_push, value, counts) in [
        (true, Some("yes"), [0, 2]),
        (true, None, [0, 2]),
        (true, Some("off"), [0, 0]),
        (false, None, [2, 2]),
    ] {
        let mut play = with_mentions((0, Outcome::Success));
        play.cluster.step(&"n1".into(), |node, step| {
            let (engine, core) = node.parts::<LogEngine>().unwrap();
            core.cluster.original = Some(Original {
                seen: None,
                cluster: "5d1b0c0a9e51d20b".parse().unwrap(),
                addresses: [].into(),
                last: engine.storage.applied(),
                restored_ms: step.wall_ms,
                disables_push,
            });
        });
        play.run_for(10);
        let before = play.sent.len();
        play.operate("SETTINGS", json!({"values": {"push": value}}));
        play.run_for(3);
        assert_eq!([before, play.sent.len()], counts, "{disables_push} {value:?}");
    }
}
