//! A server falls silent, stops or is lost: when the session moves, and which events it reports.

use super::*;

/// Ticks every half second until there is a message to send, or the connection is given up.
fn tick_until_news(play: &mut Play) -> Effects {
    for _ in 0..100 {
        play.now += Duration::from_millis(500);
        let step = play.session.on_tick(play.now);
        if step != Effects::default() {
            return step;
        }
    }
    panic!("no news");
}

#[test]
fn a_silent_server_is_asked_and_then_given_up() {
    let mut play = Play::in_lobby();
    play.say("are you there?");
    let probe = tick_until_news(&mut play).send.remove(0);
    assert_eq!(probe.type_name(), "HEARTBEAT");
    assert_eq!(play.receive(&ack(&probe.message_id)), Effects::default());
    assert_eq!(tick_until_news(&mut play).send.len(), 1, "it is there, and silent again");
    let lost = tick_until_news(&mut play);
    assert_eq!(fate(&lost), "move");
    assert_eq!(lost.events, []);
}

#[test]
fn a_server_that_does_not_welcome_us_is_given_up_without_a_question() {
    let mut play = Play::new();
    play.session.on_connected("a:1", play.now);
    let lost = tick_until_news(&mut play);
    assert_eq!((fate(&lost), lost.send), ("move", vec![]));
}

/// Accepts the session at `address` and lets it join the lobby. Returns the events.
fn back(play: &mut Play, address: &str) -> Vec<ClientEvent> {
    let step = play.online(address);
    play.ack_join(&step.send[0], 0).events
}

#[test]
fn a_quick_move_is_told_in_one_event() {
    let rooms = vec!["lobby".to_string()];
    let moved = |reason: &str| {
        let (reason, rooms) = (reason.into(), rooms.clone());
        [ClientEvent::Moved { server: "b:1".into(), reason, rooms, resent: 0 }]
    };
    let mut play = Play::in_lobby();
    play.lose();
    assert_eq!(back(&mut play, "b:1"), moved("lost a:1 (cable cut)"));
    let mut play = Play::in_lobby();
    assert_eq!(
        play.receive(&Refusal::server_stopping().to_message("n1", "").to_envelope()).events,
        []
    );
    // Lost again before it has joined its room: one event covers both losses.
    play.online("b:1");
    play.lose();
    assert_eq!(back(&mut play, "b:1"), moved("a:1 is stopping"));
    assert_eq!(play.session.on_tick(play.now), Effects::default());
}

#[test]
fn a_loss_that_lasts_is_told_once_and_so_is_its_end() {
    let mut play = Play::in_lobby();
    play.lose();
    let reason = "lost a:1 (cable cut)".into();
    assert_eq!(tick_until_news(&mut play).events, [ClientEvent::Disconnected { reason }]);
    play.online("b:1");
    play.lose();
    for _ in 0..10 {
        play.now += Duration::from_millis(500);
        assert_eq!(play.session.on_tick(play.now), Effects::default());
    }
    assert!(matches!(back(&mut play, "b:1")[..], [ClientEvent::Reconnected { .. }]));
}

#[test]
fn a_change_of_a_room_is_not_kept_for_the_next_connection() {
    let topic = crate::protocol::content::TopicChange { text: "old".into() };
    let change = Question::Change("lobby".into(), crate::client::Change::Topic(topic));
    let mut play = Play::in_lobby();
    assert_eq!(play.session.put_question(change.clone()).send.len(), 1);
    assert!(matches!(play.session.on_lost("cut")[..], [ClientEvent::Refused { .. }]));
    assert!(matches!(
        play.session.put_question(change.clone()).events[..],
        [ClientEvent::Refused { .. }]
    ));
    assert_eq!(play.online("b:1").send.len(), 1, "only the JOIN_ROOM");
    let sent = play.session.put_question(change).send.remove(0);
    let told = play.refuse(&sent.message_id, "NOT_READY", true).events;
    assert!(matches!(told[..], [ClientEvent::Refused { .. }]));
}
