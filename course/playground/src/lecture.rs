//! The files of the lecture view, and its stories. The grader of the projects includes this file too.

use serde_json::{Value, json};

pub(crate) const STYLE: &str = include_str!("page/lecture.css");
pub(crate) const MARKUP: &str = include_str!("page/lecture.html");
pub(crate) const SCRIPTS: [&str; 10] = [
    include_str!("page/run.js"),
    include_str!("page/film.js"),
    include_str!("page/shapes.js"),
    include_str!("page/network.js"),
    include_str!("page/logs.js"),
    include_str!("page/threads.js"),
    include_str!("page/workbench.js"),
    include_str!("page/menu.js"),
    include_str!("page/challenge.js"),
    include_str!("page/lecture.js"),
];

macro_rules! story {
    ($name:literal, $program:literal, $title:literal) => {
        json!({ "name": $name, "program": $program, "title": $title, "text": include_str!(concat!("../stories/", $name, ".txt")) })
    };
}

pub(crate) fn stories() -> [Value; 12] {
    [
        story!("threads", "threads", "The threads of a server"),
        story!("causal", "causal", "Causal multicast"),
        story!("election", "election", "Election on a ring"),
        story!("total-order", "total-order", "Total order"),
        story!("gossip", "gossip", "Gossip"),
        story!("raft-election", "raft", "Raft: an election"),
        story!("raft-replication", "raft", "Raft: replication"),
        story!("raft-split-vote", "raft", "Raft: a split vote"),
        story!("raft-cut-off-leader", "raft", "Raft: a leader is cut off"),
        story!("raft", "raft", "Raft: Figure 8"),
        story!("raft-read", "raft", "Raft: a linearizable read"),
        story!("raft-snapshot", "raft", "Raft: a snapshot"),
    ]
}
