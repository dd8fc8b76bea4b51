//! Each story shows what its words say, whatever the seed.

use std::collections::BTreeMap;

use super::*;

/// The nodes after a scene of a story, and the texts of that scene's steps.
#[derive(Clone, Default)]
struct Part {
    states: BTreeMap<String, Value>,
    texts: String,
}

impl Part {
    fn logs(&self) -> Vec<String> {
        let texts = |state: &Value| {
            let log = state["log"].as_array().unwrap().iter();
            log.map(|entry| entry["text"].as_str().unwrap()).collect::<Vec<_>>().join(" ")
        };
        self.states.values().map(texts).collect()
    }

    fn leaders(&self) -> Vec<&str> {
        let leaders = self.states.iter().filter(|(_, state)| state["role"] == "leader");
        leaders.map(|(node, _)| node.as_str()).collect()
    }
}

/// Plays a story with 30 seeds. A scene ends with each part whose caption has the next of `ends`.
fn plays(name: &str, ends: &[&str]) -> impl Iterator<Item = Vec<Part>> {
    let story =
        std::fs::read_to_string(format!("{}/stories/{name}.txt", env!("CARGO_MANIFEST_DIR")))
            .unwrap();
    let program = if name.starts_with("raft") { "raft" } else { name };
    (0..30).map(move |seed| {
        let (mut playground, mut part, mut parts) =
            (Playground::default(), Part::default(), Vec::new());
        for lines in format!("start {program} {seed}\n{story}").split("\n\n") {
            for line in lines.lines() {
                for step in playground.run(line).unwrap()["steps"].as_array().unwrap() {
                    part.states.extend(step["states"].as_object().cloned().unwrap_or_default());
                    part.texts += step["text"].as_str().unwrap();
                }
            }
            if ends.get(parts.len()).is_some_and(|end| lines.contains(end)) {
                parts.push(part.clone());
                part.texts.clear();
            }
        }
        assert_eq!(parts.len(), ends.len());
        parts
    })
}

#[test]
fn an_answer_waits_for_its_question() {
    for parts in
        plays("causal", &["The other copy", "Nothing yet", "The question arrives", "unordered"])
    {
        assert_eq!(parts[1].states["n3"]["held"][0], "Yes!");
        assert_eq!(parts[1].logs()[2], "");
        assert_eq!(parts[2].logs(), ["Lunch? Yes!"; 3]);
        assert_eq!(parts[3].logs()[..2], ["Lunch? Yes! Pizza Soup", "Lunch? Yes! Soup Pizza"]);
    }
}

#[test]
fn each_ring_elects_its_highest_id() {
    for parts in plays("election", &["Only n5", "every server follows", "and wins", "split brain"])
    {
        let phases = parts[0].states.values().map(|state| &state["fields"]["phase"]);
        assert!(phases.eq(["0", "0", "0", "0", "1"]));
        assert_eq!(parts[1].states["n5"]["fields"]["phase"], "3");
        let leaders: Vec<_> = parts.iter().map(|part| part.leaders().join(" ")).collect();
        assert_eq!(leaders, ["", "n5", "n4", "n2 n4"]);
    }
}

#[test]
fn a_partition_splits_the_total_order() {
    for parts in
        plays("total-order", &["Every node delivers", "split brain", "as well", "for good"])
    {
        assert_eq!(parts[1].leaders(), ["n2", "n3"]);
        assert_eq!(parts[3].leaders(), ["n3"]);
        assert_eq!(parts[3].logs(), ["Lunch? Soup", "Lunch? Soup", "Lunch? Pizza"]);
    }
}

#[test]
fn figure_8_replaces_an_entry_that_a_majority_had() {
    for parts in plays(
        "raft",
        &["Figure 8", "only n2", "n5 leads term 2", "Here is why", "n5 commits", "n1 returns"],
    ) {
        let copies = parts.iter().map(|part| part.logs().join(" ").matches("Pizza").count());
        assert_eq!(copies.collect::<Vec<_>>(), [0, 2, 2, 3, 1, 0]);
        assert!(parts.iter().flat_map(Part::leaders).eq(["n1", "n1", "n5", "n1", "n5", "n5"]));
        assert!(parts[3].states.values().all(|state| state["commit"].as_u64() < Some(2)));
        assert!(parts[5].states.values().all(|state| state["commit"] == 3));
    }
}

#[test]
fn a_leader_that_is_cut_off_answers_no_read() {
    for parts in plays("raft-read", &["no later leader", "keeps waiting", "steps down", "asks n3"])
    {
        let notes = [(0, "n1"), (1, "n1"), (2, "n1"), (3, "n3")]
            .map(|(scene, node)| parts[scene].states[node]["notes"][0].clone());
        assert_eq!(notes, ["read: Pizza", "read waits", "read refused", "read: Soup"]);
        assert_eq!(parts[0].logs()[0], "no-op Pizza");
    }
}

#[test]
fn a_follower_catches_up_from_a_snapshot() {
    for parts in plays("raft-snapshot", &["ends at index 1", "whole history"]) {
        assert_eq!(parts[0].logs(), ["Soup", "Soup", "Soup", "Soup", "no-op"]);
        assert!(
            parts[1].states.values().all(|state| state["snapshot"] == 2 && state["commit"] == 3)
        );
    }
}

#[test]
fn a_tree_is_pruned_and_mended() {
    for parts in
        plays("gossip", &["spanning tree", "exactly once", "starts a timer", "is repaired"])
    {
        assert!(parts[0].texts.contains("PRUNE") && parts[3].texts.contains("GRAFT"));
        assert_eq!(parts[1].texts.matches("GOSSIP").count(), 4);
        assert_eq!([2, 3].map(|at| parts[at].logs().remove(4)), ["One Two", "One Two Three"]);
    }
}

#[test]
fn a_mistake_is_named() {
    let mut playground = Playground::default();
    assert!(playground.run("step").unwrap_err().starts_with("Begin with"));
    playground.run("start raft 1").and_then(|_| playground.run("kill n2")).unwrap();
    for (line, reason) in [
        ("start paxos 1", "The programs are"),
        ("start raft -1", "no whole number"),
        ("kill n6", "no node n6"),
        ("say n2 hi", "n2 is down"),
        ("say n1 hi", "knows no leader"),
        ("say n1 \x1b", "no control characters"),
        ("deliver all n6", "no node n6"),
        ("hold 7", "not on its way"),
        ("wait 60001", "The longest wait"),
        ("jump", "is no command"),
    ] {
        assert!(playground.run(line).unwrap_err().contains(reason), "{line}");
    }
}

#[test]
fn nobody_wins_while_the_servers_disagree_on_the_ring() {
    let mut playground = Playground::default();
    let reports = ["start election 1", "cut n1 n3", "wait 5000", "mend n1 n3", "wait 5000"]
        .map(|line| playground.run(line).unwrap().to_string());
    assert!(!reports[2].contains("LEADER") && reports[4].contains("LEADER n5"));
}

#[test]
fn the_stories_of_split_brains_name_their_property_and_the_others_none() {
    for entry in std::fs::read_dir(format!("{}/stories", env!("CARGO_MANIFEST_DIR"))).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_stem().unwrap().to_str().unwrap();
        let (program, expected) = match name {
            "threads" => continue,
            "election" => (name, json!("One Leader")),
            "total-order" => (name, json!("Total Order")),
            _ => (if name.starts_with("raft") { "raft" } else { name }, Value::Null),
        };
        let (mut playground, story) =
            (Playground::default(), std::fs::read_to_string(&path).unwrap());
        let lines = format!("start {program} 1\n{story}");
        let end = lines.lines().map(|line| playground.run(line).unwrap()).last().unwrap();
        assert_eq!(end["violation"]["property"], expected, "{name}: {}", end["violation"]);
    }
}

#[test]
fn a_refusal_says_why_and_an_append_names_its_previous_entry() {
    let mut playground = Playground::default();
    let mut labels = |lines: &str| {
        let report = lines.split(", ").map(|line| playground.run(line).unwrap()).last().unwrap();
        let steps = report["steps"].as_array().unwrap().iter();
        let sent = steps.filter_map(|step| step["sends"][0]["label"].as_str());
        sent.collect::<Vec<_>>().join(" | ").replace('\n', " ")
    };
    assert_eq!(labels("start raft 1, timeout n1, timeout n2, deliver n1 n2"), "No voted for n2");
    assert_eq!(
        labels("start raft 1, timeout n1, wait 390, say n1 Tea"),
        "Append #2 Tea prev #1 t1"
    );
    assert_eq!(labels("deliver n1 n2, timeout n3, deliver n3 n2"), "No log too old");
    assert_eq!(labels("deliver n1 n3"), "Refused old term 1");
    assert_eq!(labels("timeout n2, deliver n2 n4 n2 n5 n2, deliver n2 n4"), "Refused lacks #2 t1");
}

#[test]
fn a_follower_sends_a_client_that_writes_to_its_leader() {
    let mut playground = Playground::default();
    let [.., written, _, refused] =
        ["start raft 1", "timeout n1", "wait 390", "say n2 Tea", "kill n1", "say n2 Rice"]
            .map(|line| playground.run(line));
    assert_eq!(written.unwrap()["steps"][0]["states"]["n1"]["log"][1]["text"], "Tea");
    assert_eq!(refused.unwrap_err(), "n2 sends its client to n1, which is down.");
}

/// Makes random moves among `nodes` nodes, and returns the last report.
fn random_run(start: &str, nodes: u8, seed: u64) -> Value {
    let moves = "say A hi, say A hi, say B ho, read A, kill A, restart A, restart B, timeout A, cut A B, mend A B, \
        mend B A, hold A B, lose A B, deliver A B #2, deliver A all A, deliver all all, step, wait 120";
    let (mut rng, mut playground) = (fastrand::Rng::with_seed(seed), Playground::default());
    let (moves, mut report) =
        (moves.split(", ").collect::<Vec<_>>(), playground.run(start).unwrap());
    for _ in 0..200 {
        let [a, b] = [(); 2].map(|()| format!("n{}", rng.u8(1..=nodes)));
        let line = rng.choice(&moves).unwrap().replace('A', &a).replace('B', &b);
        report = playground.run(&line).unwrap_or(report);
    }
    report
}

/// `make playground-sim` sets `RUNS` to 1,000.
#[test]
fn with_all_rules_random_runs_of_raft_violate_nothing() {
    let runs = std::env::var("RUNS").map_or(10, |count| count.parse().unwrap());
    for seed in 0..runs {
        let (start, nodes) = match seed % 2 {
            0 => (format!("start raft {seed}"), 5),
            _ => (format!("start old-terms {seed} with rule"), 3),
        };
        assert_eq!(random_run(&start, nodes, seed)["violation"], Value::Null, "{start}");
    }
    println!("{runs} runs without a violation");
}

#[test]
fn with_its_queue_random_runs_of_the_causal_multicast_violate_nothing() {
    for seed in 0..4 {
        assert_eq!(random_run(&format!("start causal {seed}"), 3, seed)["violation"], Value::Null);
    }
}

/// A core that lacks a rule reaches states that its code does not expect, and must not panic in them.
#[test]
fn without_a_rule_random_runs_of_raft_are_noticed() {
    let runs = std::env::var("RUNS").map_or(4, |count| count.parse::<u64>().unwrap() / 10);
    let mut noticed = 0;
    for name in ["unsaved-vote", "any-log", "no-consistency-check", "old-terms", "unconfirmed-read"]
    {
        let run = |seed| random_run(&format!("start {name} {seed} without rule"), 3, seed);
        noticed += (0..runs).map(run).filter(|end| end["violation"].is_object()).count();
    }
    assert!(noticed >= 5, "{noticed}");
}
