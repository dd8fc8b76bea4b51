//! Requests and notices that the session passes on.

use super::*;
use crate::client::answer::Answer;
use crate::protocol::content::Wishes;
use crate::protocol::content::controls::Revision;
use crate::protocol::{Event, OptIn};

fn edit() -> Message<Request> {
    let edit = Revision {
        index: 5,
        text: "hi".into(),
        panel: None,
        remove_preview: false,
        link_preview: None,
        close_poll: false,
    };
    Request::Edit(edit).in_room("lobby")
}

#[test]
fn a_request_is_repeated_under_its_id_once_its_room_is_joined_again() {
    let mut play = Play::in_lobby();
    play.session.accept(&[OptIn::Update]);
    let sent = play.session.send_request(edit()).1.send.remove(0);
    assert_eq!(fate(&play.refuse(&sent.message_id, "NOT_READY", true)), "move");
    let [join] = &play.online("b:1").send[..] else { panic!("only the join is due") };
    assert_eq!(play.ack_join(join, 0).send, std::slice::from_ref(&sent));
    let told = ClientEvent::Answer(Answer::Done(Ok(())).into());
    assert_eq!(play.receive(&ack(&sent.message_id)).events, [told]);
    assert_eq!(play.session.unanswered().count(), 0);
}

#[test]
fn only_a_client_that_asks_gets_notices_and_it_resumes_after_them() {
    for notices in [vec![], vec![OptIn::Update]] {
        let mut play = Play::in_lobby();
        if !notices.is_empty() {
            play.session.accept(&notices);
        }
        let mut update = Message::new("bob", Event::Update(Box::default())).in_room("lobby");
        update.position = Some(Position::Sequence(9));
        let told = notices.iter().map(|_| ClientEvent::of_notice(update.clone(), "alice"));
        assert_eq!(play.receive(&update.to_envelope()), Effects::tell(told));
        play.lose();
        let hello = play.session.on_connected("b:1", play.now).send.remove(0);
        assert_eq!(parsed::<Wishes>(&hello).accepts, notices);
        let join = content(&play.online("b:1").send[0]);
        assert_eq!(join.after, update.position);
    }
}

#[test]
fn a_restored_session_uses_no_id_of_the_earlier_run() {
    let (mut first, mut second) = (Play::in_lobby(), Play::new());
    let used = first.session.send_request(edit()).0;
    second.session.restore(first.session.life(), 0);
    assert!((0..10).all(|_| second.session.send_request(edit()).0 != used));
}
