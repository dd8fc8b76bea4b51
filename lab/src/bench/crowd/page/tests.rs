//! `tests/browser/test_requests.py` holds the real page to the same `requests.json`.

use super::*;

/// Plays the server for ten seconds from `start`. Returns the types of the requests, sorted.
fn serve(page: &mut Page, ledger: &mut Ledger, start: u64) -> String {
    let mut kinds = Vec::new();
    for now in (0..1000).map(|it| start + it * 10 * MS) {
        page.tick(now, ledger);
        let out = std::mem::take(&mut page.out);
        for at in memmem::find_iter(&out, b"\0\0\0\0{") {
            let mut bodies = serde_json::Deserializer::from_slice(&out[at + 4..]).into_iter();
            let request: Value = bodies.next().unwrap().unwrap();
            let (id, room, kind) =
                (&request["message_id"], &request["room_id"], request["type"].as_str().unwrap());
            let answers = match kind {
                "CHAT" => vec!["ACK", kind],
                "ROOMS" | "RESUME" | "ROSTER" => vec![kind],
                _ => vec!["ACK"],
            };
            let (rooms, position) = (json!(page.rooms), 1 + ledger.count_written());
            for answer in answers {
                let body = format!(
                    r#"{{"message_id":{id},"type":"{answer}","room_id":{room},"position":{position},"content":{rooms}}}"#
                );
                page.hear(body.as_bytes(), now, ledger);
            }
            kinds.push(kind.to_string());
        }
    }
    kinds.sort();
    kinds.join(" ")
}

#[test]
fn it_sends_what_the_page_sends() {
    let expected: Value = serde_json::from_str(include_str!("requests.json")).unwrap();
    let (page, ledger) = (&mut Page::new(0, 3), &mut Ledger::default());
    page.greet(0);
    serve(page, ledger, 0);
    page.retry("", 10 * SECOND, ledger);
    page.greet(10 * SECOND);
    assert_eq!(serve(page, ledger, 10 * SECOND), expected["move"]);
    page.begin_work();
    assert_eq!(serve(page, ledger, 20 * SECOND), expected["poll"]);
    page.write(page.open_room(), 30 * SECOND, Wait::Neither, ledger);
    assert_eq!(serve(page, ledger, 30 * SECOND), expected["write and read"]);
    for (name, what) in [("p00001", "a colleague changes"), ("p00000", "the own account changes")] {
        let notice = json!({"type": "PEOPLE", "content": {"changed": [name]}});
        page.hear(notice.to_string().as_bytes(), 40 * SECOND, ledger);
        let asked = serve(page, ledger, 30 * SECOND);
        // The generator also renews its watches after each list of members.
        assert_eq!(asked.replace(" PRESENCE", ""), expected[what]);
    }
    page.number = 1;
    page.retry("", 40 * SECOND, ledger);
    page.greet(40 * SECOND);
    assert_eq!(serve(page, ledger, 40 * SECOND), expected["hidden move"]);
}
