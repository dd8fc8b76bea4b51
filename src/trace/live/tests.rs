//! Who is told what, how much, and for how long.

use super::*;
use crate::protocol::Envelope;
use crate::trace::entry::Numbering;

const SOON: Duration = Duration::from_millis(1);

fn tracer(outputs: &Outputs) -> Tracer {
    let life = "n1.1-cb0f".parse().unwrap();
    Tracer::new(&"n1".into(), &life, Run::default(), 1, Box::new(outputs.clone()))
}

fn present() -> Present {
    let alice = Who::Client("alice".into(), "s1".into());
    Present {
        node: "n1".into(),
        run: Run::default(),
        time_us: 7,
        standing: Standing { ready: true, ..Standing::default() },
        parties: vec![(ConnId(1), alice), (ConnId(2), Who::Server("n2".into()))],
    }
}

/// All events that wait.
fn events(watch: &Watch) -> Vec<TraceEvent> {
    let mut numbering = Numbering::default();
    let parts = std::iter::from_fn(|| watch.next(SOON).filter(|entries| !entries.is_empty()));
    parts.flatten().map(|entry| numbering.event(entry)).collect()
}

fn timer(time_us: u64) -> Entry {
    Entry { node: "n1".into(), time_us, what: What::Timer("heartbeat".into()) }
}

#[test]
fn the_first_page_switches_tracing_on_and_the_last_one_off() {
    let outputs = Outputs::new(None);
    let tracer = tracer(&outputs);
    assert!(!outputs.is_on());
    let first = outputs.watch(&tracer, present(), false).unwrap();
    let second = outputs.watch(&tracer, present(), false).unwrap();
    drop(first);
    assert!(outputs.is_on());
    let told = events(&second);
    assert_eq!(told.iter().map(|event| event.kind).collect::<Vec<_>>(), [Kind::Start, Kind::State]);
    assert_eq!(told[1].say, "accepts clients");
    drop(second);
    assert!(!outputs.is_on());
}

#[test]
fn a_trace_that_begins_late_knows_who_is_connected() {
    let outputs = Outputs::new(None);
    let tracer = tracer(&outputs);
    let watch = outputs.watch(&tracer, present(), false).unwrap();
    let chat = Envelope::deserialize(r#"{"type":"CHAT","message_id":"3","content":"hello"}"#);
    tracer.begin(8);
    tracer.received(ConnId(1), &chat.unwrap());
    tracer.end(&present().standing);
    let last = events(&watch).pop().unwrap();
    assert_eq!((last.clients, last.say), (vec!["alice".into()], "“hello”".into()));
    assert_eq!(tracer.link_to(&"n2".into()), Some(ConnId(2)));
}

#[test]
fn a_slow_page_loses_events_and_is_told_how_many() {
    let outputs = Outputs::new(None);
    let watch = outputs.watch(&tracer(&outputs), present(), false).unwrap();
    for time_us in 0..STEPS_MAX as u64 + 9 {
        outputs.put(vec![timer(time_us)]);
    }
    let taken = events(&watch);
    assert_eq!(taken.len(), STEPS_MAX + 1, "the first step has two events");
    outputs.put(vec![timer(0)]);
    let next = events(&watch);
    assert_eq!((next[0].kind, next[0].lost, next[1].kind), (Kind::Lost, 10, Kind::Timer));
    let big = What::Sent { to: vec![], name: None, frame: vec![b'x'; BYTES_MAX].into() };
    outputs.put(vec![Entry { what: big, ..timer(0) }]);
    assert_eq!(events(&watch), [], "more than memory allows");
}

#[test]
fn there_are_not_too_many_pages() {
    let outputs = Outputs::new(None);
    let tracer = tracer(&outputs);
    let mut watches: Vec<Watch> =
        (0..WATCHES_MAX).map(|_| outputs.watch(&tracer, present(), false).unwrap()).collect();
    assert!(outputs.watch(&tracer, present(), false).is_none());
    watches.pop();
    assert!(outputs.watch(&tracer, present(), false).is_some());
}

#[test]
fn strangers_are_few_and_share_one_copy_without_what_clients_are_sent() {
    let outputs = Outputs::new(None);
    let tracer = tracer(&outputs);
    let watch = |is_stranger| outputs.watch(&tracer, present(), is_stranger);
    let strangers: Vec<Watch> = (0..STRANGERS_MAX).map(|_| watch(true).unwrap()).collect();
    assert!(watch(true).is_none());
    assert!(!tracer.shows_texts());
    strangers.iter().for_each(|stranger| drop(stranger.next(SOON)));
    let frame = Envelope::typed("HEARTBEAT", "n1").to_frame();
    let sent = |name| What::Sent { to: vec![], name, frame: frame.clone() };
    outputs.put(vec![
        Entry { what: sent(None), ..timer(1) },
        Entry { what: sent(Some("n1.1-cb0f:1".into())), ..timer(1) },
    ]);
    let mut copies = strangers.iter().map(|stranger| stranger.next(SOON).unwrap());
    let first = copies.next().unwrap();
    let What::Stripped(shared) = &first[0].what else { panic!("{first:?}") };
    assert_eq!(first.len(), 1);
    for copy in copies {
        assert!(matches!(&copy[0].what, What::Stripped(other) if Arc::ptr_eq(shared, other)));
    }
    let private = watch(false).unwrap();
    assert!(tracer.shows_texts());
    drop(private);
    assert!(!tracer.shows_texts());
}

#[test]
fn a_stranger_sees_no_texts_and_no_names_of_users_and_rooms() {
    let full = TraceEvent {
        peers: vec!["n2".into()],
        clients: vec!["WORD".into()],
        frame: Some("n1.1-cb0f:7".into()),
        message_type: Some("CHAT".into()),
        id: "WORD".into(),
        session: "WORD".into(),
        room: "WORD".into(),
        about: vec!["WORD/3".into()],
        say: "“WORD”".into(),
        ..TraceEvent::new(5, "n1", Kind::Receive)
    };
    let between = TraceEvent { clients: vec![], session: String::new(), ..full.clone() };
    let sync = TraceEvent { message_type: Some("SYNC".into()), ..between.clone() };
    for event in [full, between, sync] {
        let line = for_strangers(event).to_line();
        assert!(!line.contains("WORD") && line.contains("n1.1-cb0f:7"), "{line}");
    }
    let vote = TraceEvent {
        message_type: Some("REQUEST_VOTE".into()),
        say: "vote_granted true".into(),
        ..TraceEvent::new(5, "n1", Kind::Receive)
    };
    assert_eq!(for_strangers(vote.clone()), vote);
}
