#![doc = include_str!("guide/reading.md")]
//!
//! ---
//!
//! [classes](crate::guide::classes) →

#[doc(hidden)]
/// A page of the guide: its parts, then the way to the page before it and to the one after.
macro_rules! page {
    ($name:ident, [$($part:expr),+ $(,)?], $previous:literal $(, $next:literal)?) => {
        $(#[doc = $part])+
        #[doc = ""]
        #[doc = "---"]
        #[doc = ""]
        #[doc = concat!("← [", $previous, "](crate::guide::", $previous, ") · [the guide](crate::guide)")]
        $(#[doc = concat!(" · [", $next, "](crate::guide::", $next, ") →")])?
        pub mod $name {}
    };
}

#[doc = include_str!("guide/classes.md")]
#[doc = ""]
#[doc = include_str!("guide/class-diagram.svg")]
#[doc = ""]
#[doc = include_str!("guide/classes-in-rust.md")]
///
/// ---
///
/// [the guide](crate::guide) · [values](crate::guide::values) →
pub mod classes {}

page!(values, [include_str!("guide/values.md")], "classes", "algorithms");
page!(
    algorithms,
    [
        include_str!("guide/algorithms.md"),
        "```text",
        include_str!("../tests/scripts/bully/no_higher_peers"),
        "```",
        "",
        include_str!("guide/algorithms-causal.md"),
        "```text",
        include_str!("../tests/scripts/ring/an_answer_waits_for_its_question"),
        "```",
        "",
        include_str!("guide/algorithms-try.md"),
    ],
    "values",
    "nodes"
);
page!(nodes, [include_str!("guide/nodes.md")], "algorithms", "threads");
page!(threads, [include_str!("guide/threads.md")], "nodes", "ring");
page!(ring, [include_str!("guide/ring.md")], "threads", "sequencer");
page!(sequencer, [include_str!("guide/sequencer.md")], "ring", "raft");
page!(raft, [include_str!("guide/raft.md")], "sequencer", "elections");
page!(
    elections,
    [
        include_str!("guide/elections.md"),
        include_str!("guide/elections.svg"),
        "",
        include_str!("guide/elections-seen.md"),
        "```text",
        include_str!("guide/elections.txt"),
        "```"
    ],
    "raft",
    "growth"
);
page!(
    growth,
    [
        include_str!("guide/growth.md"),
        include_str!("guide/growth.svg"),
        "",
        include_str!("guide/growth-seen.md"),
        "```text",
        include_str!("guide/growth.txt"),
        "```"
    ],
    "elections",
    "scenarios"
);
page!(
    scenarios,
    [
        include_str!("guide/scenarios.md"),
        "\n# The leader crashes\n\n```text",
        include_str!("../tests/scripts/scenarios/leader_crashes"),
        "```",
        "\n# A follower crashes\n\n```text",
        include_str!("../tests/scripts/scenarios/follower_crashes"),
        "```",
        "\n# The network is cut in two\n\n```text",
        include_str!("../tests/scripts/scenarios/network_partition"),
        "```",
        "\n# A message is lost with its leader\n\n```text",
        include_str!("../tests/scripts/scenarios/message_loss"),
        "```",
        "\n# Failover, from the client's side\n\n```text",
        include_str!("../tests/scripts/scenarios/failover_flow"),
        "```",
        "",
        include_str!("guide/scenarios-differ.md")
    ],
    "growth",
    "trace"
);
page!(trace, [include_str!("guide/trace.md")], "scenarios", "exercises");
page!(exercises, [include_str!("guide/exercises.md")], "trace", "three_machines");
page!(three_machines, [include_str!("guide/three_machines.md")], "exercises", "operating");
page!(operating, [include_str!("guide/operating.md")], "three_machines", "keeping_data");
page!(keeping_data, [include_str!("guide/keeping_data.md")], "operating", "irc");
page!(irc, [include_str!("guide/irc.md")], "keeping_data", "settings");
page!(settings, [include_str!("guide/settings.md")], "irc", "troubleshooting");
page!(troubleshooting, [include_str!("guide/troubleshooting.md")], "settings", "measurements");
page!(measurements, [include_str!("guide/measurements.md")], "troubleshooting");
