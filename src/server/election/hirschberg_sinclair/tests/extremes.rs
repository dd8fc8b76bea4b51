//! Invalid messages, and the highest numbers that are possible.

use super::*;

#[test]
fn malformed_contents_are_ignored() {
    let good = probe("n3", 1, 0, 1).serialize();
    for (old, new) in [
        ("\"kind\":\"probe\"", "\"kind\":\"vote\""),
        ("\"d\":1", "\"d\":0"),
        ("\"d\":1", "\"d\":2"),
        ("\"d\":1", "\"d\":-1"),
        ("\"k\":0", "\"k\":64"),
        ("\"k\":0", "\"k\":4294967295"),
        ("\"counter\":1", "\"counter\":0"),
        ("\"toward\":\"right\"", "\"toward\":\"up\""),
        ("\"id\":\"n3\"", "\"id\":\"\""),
        ("\"id\":\"n3\"", "\"id\":\"n\\n3\""),
        ("ELECTION", "CHAT"),
    ] {
        let bad = good.replacen(old, new, 1);
        assert_ne!(bad, good, "{old} is in a probe");
        let mut n2 = node("n2");
        let bad = Envelope::deserialize(&bad).unwrap();
        assert!(parsed(&bad).is_none(), "{new}");
        assert_eq!(hand(&mut n2, &bad), [], "{new}");
        assert_eq!((n2.counter(), n2.state()), (0, ServerState::Looking), "{new}");
    }
    let of_another = ElectionContent::Announcement { id: "n2".into(), term: term(1, "n3") };
    assert!(parsed(&from("n2", &of_another)).is_none());
    assert_eq!(hand(&mut node("n2"), &Envelope::typed("ELECTION", "n9")), []);
}

#[test]
fn the_last_round_can_be_won_once_and_none_comes_after_it() {
    let mut n3 = node("n3");
    assert!(!n3.observe_term(&term(COUNTER_MAX + 1, "n9")));
    assert!(n3.observe_term(&term(COUNTER_MAX - 1, "n2")));
    sent(&mut n3, |n3, cm| n3.members_changed(&["n3".into()], start(), cm));
    sent(&mut n3, |n3, cm| n3.start_election(start(), cm));
    assert_eq!(n3.term(), Some(&term(COUNTER_MAX, "n3")));
    n3.forget_leader();
    sent(&mut n3, |n3, cm| n3.start_election(start(), cm));
    assert_eq!((n3.state(), n3.counter()), (ServerState::Looking, COUNTER_MAX));
}
