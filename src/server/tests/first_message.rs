//! The types that a connection may send before CLIENT_JOIN, compared with the list in the manual.

use std::collections::BTreeSet;

use crate::protocol::Envelope;
use crate::server::test_cluster::{TestCluster, got};

const PROTOCOL: &str = include_str!("../../../docs/integrate/protocol.md");

#[test]
fn the_protocol_lists_exactly_the_types_that_need_no_client_join() {
    let (_, rule) = PROTOCOL.split_once("Before CLIENT_JOIN a connection may only send").unwrap();
    let (list, _) = rule.split_once('.').unwrap();
    let documented: BTreeSet<_> = list
        .split([' ', ','])
        .filter(|word| word.starts_with(|letter: char| letter.is_ascii_uppercase()))
        .collect();

    let mut cluster = TestCluster::of(&["n1"]);
    let mut is_accepted = |kind: &'static str| {
        let stranger = cluster.connect("n1");
        cluster.say(&stranger, Envelope::typed(kind, "").with_id("m"));
        got(&mut cluster, &stranger) != ["ERROR JOIN_FIRST"]
    };
    // ERROR is no request: it is how another server refuses a connection that this server has dialled.
    let requests = Envelope::type_names().filter(|kind| !matches!(*kind, "CLIENT_JOIN" | "ERROR"));
    let accepted: BTreeSet<_> = requests.filter(|kind| is_accepted(kind)).collect();
    assert_eq!(accepted, documented);
}
