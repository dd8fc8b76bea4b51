//! Passwords and secrets, forgotten sessions, deletions.

use super::*;
use crate::client::change::Change;
use crate::domain::SecretText;
use crate::protocol::content::{ClientJoin, Rename};

/// Connects to `address`. Returns the CLIENT_JOIN and the result of the welcome.
fn greeted(play: &mut Play, address: &str, welcome: &Welcome) -> (ClientJoin, Effects) {
    let hello = play.session.on_connected(address, play.now).send.remove(0);
    let join = parsed(&hello);
    (join, play.receive(&ack(&hello.message_id).with_content(welcome)))
}

#[test]
fn after_a_password_the_secret_is_enough_and_since_when_the_session_is_is_said() {
    let mut play = Play::new();
    play.session.set_password(Some(SecretText::new("sesame")));
    let welcome = |at| Welcome { authenticated: true, log_time: Some(at), ..Welcome::default() };
    let (first, _) = greeted(&mut play, "a:1", &welcome(70));
    assert_eq!((first.password.as_deref(), first.since), (Some("sesame"), None));
    play.session.on_lost("cut");
    let (second, _) = greeted(&mut play, "b:1", &welcome(90));
    assert_eq!((second.password, second.since), (None, Some(70)));
    assert_eq!(second.secret, first.secret);
    play.session.on_lost("cut");
    // A server that does not know the session: the client sends the password again.
    let hello = play.session.on_connected("a:1", play.now).send.remove(0);
    let step = play.refuse(&hello.message_id, "PASSWORD_NEEDED", false);
    assert!(matches!(step.next, Next::Move { .. }));
    let (third, _) = greeted(&mut play, "b:1", &welcome(95));
    assert_eq!((third.password.as_deref(), third.since), (Some("sesame"), Some(70)));
    assert!(!format!("{:?}", play.session).contains("sesame"));
}

#[test]
fn a_password_that_is_wanted_or_wrong_ends_the_session() {
    let mut play = Play::new();
    let hello = play.session.on_connected("a:1", play.now).send.remove(0);
    let step = play.refuse(&hello.message_id, "PASSWORD_NEEDED", false);
    assert!(
        matches!(step.next, Next::End { .. }) && play.session.refusal == Some(Code::PasswordNeeded)
    );
    let mut play = Play::new();
    let hello = play.session.on_connected("a:1", play.now).send.remove(0);
    let step = play.refuse(&hello.message_id, "WRONG_PASSWORD", false);
    assert!(
        matches!(step.next, Next::End { .. }) && play.session.refusal != Some(Code::PasswordNeeded)
    );
}

#[test]
fn when_nobody_remembers_the_session_what_may_have_been_said_is_given_up_and_the_rest_goes_out() {
    let mut play = Play::in_lobby();
    let (doubtful, _) = play.say("before");
    play.session.on_lost("cut");
    let (unsent, _) = play.say("while away");
    let join = play.online("b:1").send.remove(0);
    let sent = play.ack_join(&join, 0).send;
    assert_eq!(sent.len(), 2);
    let step = play.refuse(&doubtful, "SESSION_EXPIRED", false);
    assert!(matches!(step.next, Next::Move { .. }));
    let refused = |event: &ClientEvent| matches!(event, ClientEvent::Refused { message_id, .. } if *message_id == doubtful);
    assert!(step.events.iter().any(refused), "{:?}", step.events);
    let hello = play.session.on_connected("b:1", play.now).send.remove(0);
    let renewed: ClientJoin = parsed(&hello);
    assert_eq!((renewed.secret, renewed.since), (Some(Secret::named("s").renewed(1)), None));
    let join =
        play.receive(&ack(&hello.message_id).with_content(&Welcome::default())).send.remove(0);
    let again: Vec<String> =
        play.ack_join(&join, 0).send.into_iter().map(|msg| msg.message_id).collect();
    assert_eq!(again, [unsent]);
}

#[test]
fn a_deletion_among_what_was_missed_is_told_and_counted() {
    let mut play = Play::in_lobby();
    play.session.on_lost("cut");
    let join = play.online("b:1").send.remove(0);
    play.ack_join(&join, 2);
    let mut gone = Envelope::typed("DELETE", "bob").with_id("b-1").in_room("lobby");
    (gone.seq, gone.position) = (Some(5), Some(Position::Sequence(8)));
    let told = play.receive(&gone).events;
    let (room, message_id, name) = ("lobby".into(), "b-1".into(), "bob".into());
    assert_eq!(told, [ClientEvent::Deleted { room, message_id, name }]);
    play.receive(&chat("bob", "b-2", 9));
    play.session.on_lost("cut");
    let join = play.online("b:1").send.remove(0);
    let content: JoinRoom = parsed(&join);
    assert_eq!(content.after, Some(Position::Sequence(9)));
}

#[test]
fn a_deletion_that_was_not_answered_is_asked_again_and_a_refusal_is_told() {
    let mut play = Play::in_lobby();
    let first = play.session.put_question(Question::Delete("lobby".into(), own(1))).send.remove(0);
    assert_eq!(first.type_name(), "DELETE");
    play.session.on_lost("cut");
    let again = play.online("b:1").send.pop().unwrap();
    assert_eq!((again.type_name(), &again.content), ("DELETE", &first.content));
    let told = play.refuse(&again.message_id, "NOT_YOURS", false).events;
    assert!(matches!(&told[..], [ClientEvent::Refused { code, .. }] if code == "NOT_YOURS"));
}

#[test]
fn a_new_name_is_kept_also_if_only_the_answer_to_the_request_was_lost() {
    let rename = |name: &str| Change::Rename(Rename { name: name.parse().unwrap() });
    let mut play = Play::in_lobby();
    let asked =
        play.session.put_question(Question::Change(String::new(), rename("ally"))).send.remove(0);
    play.receive(&asked.to_envelope());
    play.receive(&ack(&asked.message_id));
    assert_eq!(play.say("hi").1.send[0].sender_id, "ally");
    play.session.put_question(Question::Change(String::new(), rename("alicia")));
    play.session.on_lost("cut");
    let hello = play.session.on_connected("b:1", play.now).send.remove(0);
    assert_eq!(hello.sender_id, "ally");
    let told = play.refuse(&hello.message_id, "SESSION_EXPIRED", false).events;
    let (room, name) = (String::new(), "ally".into());
    assert_eq!(told, [ClientEvent::Changed { room, name, change: rename("alicia") }]);
    let again = play.session.on_connected("b:1", play.now).send.remove(0);
    let secret = |hello| parsed::<ClientJoin>(hello).secret;
    assert_eq!((again.sender_id.as_str(), secret(&again)), ("alicia", secret(&hello)));
}

#[test]
fn a_password_that_nobody_looked_at_ends_the_session() {
    let mut play = Play::new();
    play.session.set_password(Some(SecretText::new("sesame")));
    let welcome = Welcome { design: "ring".into(), ..Welcome::default() };
    let (_, step) = greeted(&mut play, "a:1", &welcome);
    let reason =
        "the design ring of this cluster has no accounts; connect without a password".to_string();
    assert_eq!(step.events, [ClientEvent::Ended { reason }]);
}
