//! Tests of the drawings of a trace.

use super::*;

/// Checks a log like ShiViz does. Returns the number of events.
pub(super) fn check_shiviz(log: &str) -> usize {
    let mut lines = log.lines();
    assert_eq!(lines.next(), Some(PARSER));
    assert_eq!(lines.next(), Some(""));
    let rest: Vec<&str> = lines.collect();
    assert!(rest.len().is_multiple_of(2));
    let mut own: BTreeMap<String, u64> = BTreeMap::new();
    let mut clocks: BTreeMap<String, BTreeMap<String, u64>> = BTreeMap::new();
    for pair in rest.chunks(2) {
        assert!(!pair[0].trim().is_empty(), "an event without words");
        let (host, clock) = pair[1].split_once(' ').expect("a host, a space, a clock");
        let clock: BTreeMap<String, u64> = serde_json::from_str(clock).unwrap();
        let count = own.entry(host.into()).or_default();
        *count += 1;
        assert_eq!(clock[host], *count, "the own entry of {host} counts 1, 2, 3, …");
        let before = clocks.entry(host.into()).or_default();
        assert!(before.iter().all(|(other, n)| clock[other] >= *n), "a clock never goes back");
        // No clock counts events that are not in the log yet.
        assert!(clock.iter().all(|(other, n)| *n <= own[other]));
        *before = clock;
    }
    rest.len() / 2
}

#[test]
fn shiviz_reads_the_log() {
    for (_, merged) in &*SIMULATED {
        let diagram = Diagram::new(merged);
        assert_eq!(check_shiviz(&shiviz(&diagram, &BTreeSet::new())), diagram.dots.len());
        let hidden = BTreeSet::from(["HEARTBEAT".to_string(), "timer".to_string()]);
        let shown = diagram.dots.iter().filter(|dot| !hidden.contains(&dot.label)).count();
        assert!(shown < diagram.dots.len());
        assert_eq!(check_shiviz(&shiviz(&diagram, &hidden)), shown);
    }
}

#[test]
fn names_with_spaces_are_hosts_without() {
    let mut join = event("n1", 2, 5, Kind::Receive, "");
    (join.clients, join.message_type) = (vec!["old n1".into()], Some("CHAT".into()));
    let merged = merged(&[("a", text(&[start("n1.1-aa", 0), join]))]).unwrap();
    let log = shiviz(&Diagram::new(&merged), &BTreeSet::new());
    assert_eq!(check_shiviz(&log), 3);
    assert!(log.contains("\nold_n1 {"), "{log}");
}

/// A message whose text would break out of a page without proper escaping.
pub(super) fn hostile() -> Diagram {
    let mut chat = event("n1", 2, 5, Kind::Receive, "");
    chat.clients = vec!["<b>eve</b>".into()];
    (chat.message_type, chat.say) =
        (Some("CHAT".into()), "</script><img src=x onerror=alert(1)>{{script}}".into());
    Diagram::new(&merged(&[("a", text(&[start("n1.1-aa", 0), chat]))]).unwrap())
}

#[test]
fn a_page_is_one_file_and_texts_of_users_are_no_markup() {
    let page = page(&hostile());
    assert!(!page.contains("<img") && !page.contains("<b>"), "markup of a user");
    assert_eq!(page.matches("</script>").count(), 2, "the data and the script");
    assert!(page.contains("\\u003c/script>\\u003cimg"), "it is there all the same");
    for fetched in ["http://", "https://", "src=\"", "href=\"", "@import", "url("] {
        assert!(!page.replace("http://www.w3.org/2000/svg", "").contains(fetched), "{fetched}");
    }
}

#[test]
fn a_slide_is_bounded_and_has_a_row_for_each_event() {
    for (design, merged) in &*SIMULATED {
        let diagram = Diagram::new(merged);
        let hidden = crate::trace::page::HIDDEN.map(str::to_string).into();
        let (picture, what) = svg(&diagram, &Slide { hidden, ..Slide::default() }).unwrap();
        let rows = picture.matches("class=\"time\"").count();
        assert!((5..=ROWS_MAX).contains(&rows), "{design}: {what}");
        let ys: BTreeSet<&str> = picture
            .split("class=\"time\"")
            .skip(1)
            .filter_map(|part| part.split("y=\"").nth(1)?.split('"').next())
            .collect();
        assert_eq!(ys.len(), rows, "no two labels share a row");
    }
    let (picture, _) = svg(&hostile(), &Slide::default()).unwrap();
    assert!(!picture.contains("<img") && picture.contains("&lt;img"), "{picture}");
    let wrong = Slide { from_s: Some(5.0), to_s: Some(1.0), ..Slide::default() };
    assert!(svg(&hostile(), &wrong).unwrap_err().contains("begin at 5 s and end at 1 s"));
}
