//! The files of the lecture view, and its stories. The grader of the projects includes this file too.

use serde_json::{Value, json};

pub(crate) const STYLE: &str = include_str!("page/lecture.css");
pub(crate) const MARKUP: &str = include_str!("page/lecture.html");
pub(crate) const SCRIPTS: [&str; 12] = [
    include_str!("page/run.js"),
    include_str!("page/film.js"),
    include_str!("page/shapes.js"),
    include_str!("page/network.js"),
    include_str!("page/logs.js"),
    include_str!("page/threads.js"),
    include_str!("page/workbench.js"),
    include_str!("page/menu.js"),
    include_str!("page/challenge.js"),
    include_str!("page/front.js"),
    include_str!("page/share.js"),
    include_str!("page/lecture.js"),
];

macro_rules! story {
    ($name:literal, $program:literal, $title:literal, $summary:literal) => {
        json!({
            "name": $name, "program": $program, "title": $title, "summary": $summary,
            "text": include_str!(concat!("../stories/", $name, ".txt")),
        })
    };
}

pub(crate) fn stories() -> [Value; 12] {
    [
        story! { "threads", "threads", "The threads of a server",
        "A chat line passes the threads, the mutex and a channel of one server." },
        story! { "causal", "causal", "Causal multicast",
        "An answer overtakes its question, and waits in the hold-back queue." },
        story! { "election", "election", "Election on a ring",
        "Probes double their distance on a ring, a leader dies, and a partition makes two leaders." },
        story! { "total-order", "total-order", "Total order",
        "Two leaders give one sequence number to different texts." },
        story! { "gossip", "gossip", "Gossip",
        "Flooding prunes itself to a tree, which repairs itself after a crash." },
        story! { "raft-election", "raft", "Raft: an election",
        "A timer expires, a majority votes, and heartbeats keep the leader in office." },
        story! { "raft-replication", "raft", "Raft: replication",
        "An entry commits on a majority, and a restarted follower catches up." },
        story! { "raft-split-vote", "raft", "Raft: a split vote",
        "Two candidates share the votes, and random timeouts break the tie." },
        story! { "raft-cut-off-leader", "raft", "Raft: a leader is cut off",
        "A leader on the smaller side of a partition cannot commit, and later steps down." },
        story! { "raft", "raft", "Raft: Figure 8",
        "Figure 8 of the Raft paper: an entry that a majority has is replaced." },
        story! { "raft-read", "raft", "Raft: a linearizable read",
        "A read waits for a round of probes, and a leader that is cut off answers none." },
        story! { "raft-snapshot", "raft", "Raft: a snapshot",
        "Snapshots replace the applied entries, and bring a restarted follower up to date." },
    ]
}
