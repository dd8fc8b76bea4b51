//! Searches and their answers.

use super::*;
use crate::protocol::content::{SearchPage, SearchRequest};

fn query(text: &str) -> SearchRequest {
    SearchRequest { query: text.into(), ..SearchRequest::default() }
}

/// The answer that is the only effect of `step`.
fn found(step: &Effects) -> Found {
    match (&step.events[..], &step.send[..], &step.next) {
        ([ClientEvent::Found(found)], [], Next::Stay) => (**found).clone(),
        _ => panic!("{step:?}"),
    }
}

fn page_for(request: &Message<Request>) -> Envelope {
    let answer = Envelope::typed("SEARCH", "n1").with_id(&request.message_id);
    answer.with_content(&SearchPage::default())
}

#[test]
fn a_search_is_repeated_until_a_server_answers() {
    let mut play = Play::new();
    assert_eq!(play.session.search(query("tea")).send, []);
    assert!(play.online("a:1").send[0].type_name() == "SEARCH");
    play.lose();
    let second = play.online("b:1").send.remove(0);
    let step = play.refuse(&second.message_id, "NOT_READY", true);
    assert_eq!((fate(&step), step.events), ("move", vec![]));
    let third = play.online("a:1").send.remove(0);
    assert_eq!(found(&play.receive(&page_for(&third))).asked, query("tea"));
    play.lose();
    assert_eq!(play.online("b:1").send, []);
}

#[test]
fn only_the_latest_search_gets_its_answer_or_its_error() {
    let mut play = Play::in_lobby();
    let [old, new] = ["tea", "milk"].map(|text| play.session.search(query(text)).send.remove(0));
    assert_eq!(play.receive(&page_for(&old)), Effects::default());
    let found = found(&play.refuse(&new.message_id, "UNKNOWN_TYPE", false));
    assert_eq!((found.asked, found.page.unwrap_err().code), (query("milk"), Code::UnknownType));
}
