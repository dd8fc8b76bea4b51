//! Where the protocol loses a message or splits. Each test passes because the failure happens.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::collections::BTreeMap;

use textbook_total_order::{Id, Node};

/// Three nodes in virtual time. At first node 3 leads.
struct Cluster {
    nodes: BTreeMap<Id, Node>,
    /// All messages from and to this node are lost. To the others it is as if it had crashed.
    cut_off: Option<Id>,
    now: u64,
}

impl Cluster {
    fn new() -> Cluster {
        let nodes = [1, 2, 3].map(|id| (id, Node::new(id, &[1, 2, 3], Vec::new(), 0))).into();
        let mut cluster = Cluster { nodes, cut_off: None, now: 0 };
        cluster.wait(5000);
        cluster
    }

    fn wait(&mut self, ms: u64) {
        for _ in 0..ms / 10 {
            self.now += 10;
            for from in 1..=3 {
                let node = self.nodes.get_mut(&from).unwrap();
                node.tick(self.now);
                for (to, message) in node.take_sent() {
                    if self.cut_off.is_none_or(|id| id != from && id != to) {
                        self.nodes
                            .get_mut(&to)
                            .unwrap()
                            .on_receive_message(from, message, self.now);
                    }
                }
            }
        }
    }

    fn chat(&mut self, id: Id, text: &str) {
        self.nodes.get_mut(&id).unwrap().chat(text);
        self.wait(100);
    }

    /// What each node has displayed, long after all links work again.
    fn in_the_end(mut self) -> Vec<String> {
        self.cut_off = None;
        self.wait(60_000);
        let texts =
            |node: &Node| node.log().iter().map(|it| &*it.text).collect::<Vec<_>>().join(" ");
        self.nodes.values().map(texts).collect()
    }
}

#[test]
fn a_message_to_a_dead_leader_is_lost() {
    let mut cluster = Cluster::new();
    cluster.chat(1, "before");
    cluster.cut_off = Some(3);
    cluster.chat(1, "lost");
    cluster.wait(5000);
    cluster.chat(1, "after");
    assert_eq!(cluster.in_the_end(), ["before after"; 3]);
}

#[test]
fn a_partition_splits_the_history_for_good() {
    let mut cluster = Cluster::new();
    cluster.cut_off = Some(3);
    cluster.wait(5000);
    assert_eq!([2, 3].map(|id| cluster.nodes[&id].leader()), [Some((2, 2)), Some((3, 1))]);
    cluster.chat(3, "left");
    cluster.chat(1, "right");
    assert_eq!(cluster.in_the_end(), ["right", "right", "left"]);
}

#[test]
fn a_leader_that_lacks_a_message_uses_its_number_again() {
    let mut cluster = Cluster::new();
    cluster.cut_off = Some(2);
    cluster.chat(1, "first");
    cluster.cut_off = Some(3);
    cluster.wait(5000);
    cluster.chat(1, "second");
    assert_eq!(cluster.in_the_end(), ["first", "second", "first"]);
}

#[test]
fn one_lost_message_stops_a_follower() {
    let mut cluster = Cluster::new();
    cluster.cut_off = Some(1);
    cluster.chat(2, "first");
    cluster.cut_off = None;
    cluster.chat(2, "second");
    assert_eq!(cluster.in_the_end(), ["", "first second", "first second"]);
}
