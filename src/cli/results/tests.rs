//! The lines of search results.

use super::*;
use crate::protocol::content::SearchRequest;
use crate::protocol::{Code, Refusal};

fn chat(room: &str, text: &str) -> Message {
    Message { timestamp: Some(51_900_000), ..Message::chat("bob", text).in_room(room) }
}

/// What follows the sender, with brackets for the marks.
fn marked(text: &str, marks: &[(usize, usize)]) -> String {
    let line = line(&chat("lobby", text), marks, "alice", Style::Coloured);
    let (_, shown) = line.trim_end().split_once("bob\x1b[0m").unwrap();
    shown.replace("\x1b[7m", "[").replace("\x1b[0m", "]")
}

fn shown(page: Result<SearchPage, Refusal>) -> String {
    let asked = SearchRequest { query: "tea".into(), ..SearchRequest::default() };
    results(&Found { asked, page }, "alice", Style::Plain, |_| String::new())
}

#[test]
fn a_page_names_time_room_and_sender_and_says_how_to_go_on() {
    let messages = vec![chat("lobby", "tea?"), chat("alice+bob", "\u{1}ACTION makes tea\u{1}")];
    let page = SearchPage {
        messages,
        marks: vec![vec![(0, 3)]],
        next: Some(7),
        incomplete: true,
        ..SearchPage::default()
    };
    let time = local(51_900_000).strftime("%Y-%m-%d %H:%M");
    let expected = format!(
        "* 2 results for tea, newest first:\n{time} #lobby bob: tea?\n{time} @bob * bob makes tea\n\
         * not all messages have been searched yet\n* /more shows older results\n"
    );
    assert_eq!(shown(Ok(page)), expected);
    assert_eq!(shown(Ok(SearchPage::default())), "* no results for tea\n");
}

#[test]
fn a_line_parts_the_similar_hits_from_the_exact_ones() {
    let at = |seq, text| Message { seq: Some(seq), ..chat("lobby", text) };
    let messages = vec![at(3, "two teas"), at(9, "one tea"), at(5, "tea")];
    let text = shown(Ok(SearchPage { messages, similar: vec![9, 5], ..SearchPage::default() }));
    let ends = ["exact words first:", "two teas", "for the exact ones:", "one tea", "tea"];
    assert_eq!(text.lines().count(), ends.len());
    assert!(text.lines().zip(ends).all(|(line, end)| line.ends_with(end)), "{text}");
}

#[test]
fn an_error_is_a_sentence() {
    let error = Refusal::new(Code::InvalidField, "too long\x1b");
    assert_eq!(shown(Err(error)), "* not searched: too long\\u{1b}\n");
}

#[test]
fn marks_count_the_code_points_of_the_whole_text() {
    assert_eq!(marked("🍵 thé\nand 绿茶", &[(2, 5), (11, 12)]), ": 🍵 [thé] and 绿[茶]");
    assert_eq!(marked("\x0303tea\x0f time", &[(3, 6)]), ": [tea] time");
    assert_eq!(marked("\u{1}ACTION makes tea\u{1}", &[(14, 17)]), " makes [tea]");
}

#[test]
fn neither_a_text_nor_wrong_marks_reach_the_terminal_as_codes() {
    assert_eq!(marked("\x1b[2K\u{fdd0}tea", &[(0, 1)]), ": [\\u{1b}][2K\u{fffd}tea");
    assert_eq!(marked("tea", &[(2, 1), (9, usize::MAX)]), ": te[]a");
}

#[test]
fn a_long_text_is_cut_around_its_first_mark() {
    let text = format!("{0}tea{0}", "é".repeat(1000));
    let (before, after) = ("é".repeat(BEFORE), "é".repeat(LENGTH - BEFORE - 5));
    assert_eq!(marked(&text, &[(1000, 1003)]), format!(": …{before}[tea]{after}…"));
}
