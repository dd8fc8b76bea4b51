//! What the lesson says of the three strategies. The lab's grader checks the single rules of Plumtree.

use std::process::{Command, Output};

use textbook_gossip::Message;
use textbook_gossip::simulation::{Plan, Record, Strategy, run};

fn program(args: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_textbook-gossip")).args(args).output().expect("it is built")
}

/// Whether each survivor has delivered all posts of each origin, once and in order.
fn is_complete(plan: &Plan, record: &Record) -> bool {
    record.delivered[..plan.survivors()].iter().all(|delivered| {
        (0..plan.origins).all(|origin| {
            let posts = delivered.iter().filter(|(post, _)| post.origin == origin);
            posts.map(|(post, _)| post.seq).eq(1..=plan.posts)
        })
    })
}

#[test]
fn trees_lose_nothing_and_send_few_copies_while_a_tenth_of_200_nodes_crash() {
    for seed in 1..=3 {
        let plan = Plan::new(200, 5, 20, seed).with_faults(20, 2);
        let record = run(Strategy::Trees, &plan);
        assert!(is_complete(&plan, &record), "seed {seed}");
        let copies = record.arrived.iter().filter(|it| matches!(it.2, Message::Gossip(_))).count();
        let deliveries: usize = record.delivered.iter().map(Vec::len).sum();
        assert!(2 * copies < 3 * deliveries, "seed {seed}: {copies} for {deliveries}");
    }
}

#[test]
fn only_trees_repair_heavy_losses() {
    for seed in 1..=20 {
        let plan = Plan::new(12, 3, 10, seed).with_faults(1, 30);
        assert!(is_complete(&plan, &run(Strategy::Trees, &plan)), "seed {seed}");
        assert!(!is_complete(&plan, &run(Strategy::Mesh, &plan)), "seed {seed}");
        assert!(!is_complete(&plan, &run(Strategy::Flooding, &plan)), "seed {seed}");
    }
}

#[test]
fn an_idle_node_gets_as_many_messages_among_200_nodes_as_among_10() {
    let [few, many] = [10, 200].map(|nodes| {
        run(Strategy::Trees, &Plan::new(nodes, 0, 0, 1)).arrived.len() as f64 / nodes as f64
    });
    assert!(few > 0.0 && many < 1.5 * few, "{few} and {many}");
}

#[test]
fn the_lesson_shows_what_the_program_prints() {
    let printed = |args| String::from_utf8(program(args).stdout).unwrap();
    let (table, lesson) = (printed(&[]), include_str!("../../../book/gossip.md"));
    assert!(table.contains("trees") && lesson.contains(&table), "{table}");
    let is_current = printed(&["picture"]) == include_str!("../../../book/gossip.svg");
    assert!(is_current, "make gossip OPTIONS=picture >course/book/gossip.svg");
}

#[test]
fn wrong_arguments_get_the_usage_and_extreme_ones_a_table() {
    for args in [&["9"][..], &["1001"], &["many"], &["20", "101"], &["20", "2", "1", "1"]] {
        let output = program(args);
        assert_eq!(output.status.code(), Some(2), "{args:?}");
        assert!(output.stderr.starts_with(b"usage"), "{args:?}");
    }
    assert!(program(&["10", "100"]).status.success());
}
