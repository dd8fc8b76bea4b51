//! Searches and their answers.

use super::*;
use crate::domain::content::{SearchPage, SearchRequest};

fn query(text: &str) -> SearchRequest {
    SearchRequest { query: text.into(), ..SearchRequest::default() }
}

fn page_for(request: &Message) -> Message {
    let answer = Message::of(Kind::History, "n1").with_id(&request.message_id);
    answer.with_content(&SearchPage::default())
}

#[test]
fn a_search_is_repeated_until_a_server_answers() {
    let mut play = Play::new();
    assert_eq!(play.session.search(query("tea")).send, []);
    assert!(play.online("a:1").send[0].is_search());
    play.lose();
    let second = play.online("b:1").send.remove(0);
    assert_eq!(fate(&play.refuse(&second.message_id, "NOT_READY", true)), "move");
    assert_eq!(play.session.take_found(), None);
    let third = play.online("a:1").send.remove(0);
    play.receive(&page_for(&third));
    assert_eq!(play.session.take_found().unwrap().asked, query("tea"));
    play.lose();
    assert_eq!(play.online("b:1").send, []);
}

#[test]
fn only_the_latest_search_gets_its_answer_or_its_error() {
    let mut play = Play::in_lobby();
    let [old, new] = ["tea", "milk"].map(|text| play.session.search(query(text)).send.remove(0));
    play.receive(&page_for(&old));
    assert_eq!(play.session.take_found(), None);
    assert_eq!(play.refuse(&new.message_id, "UNKNOWN_TYPE", false), Step::default());
    let found = play.session.take_found().unwrap();
    assert_eq!((found.asked, &*found.page.unwrap_err().code), (query("milk"), "UNKNOWN_TYPE"));
}
