//! What each strategy costs, and what it loses. All figures are about the nodes that do not crash.

use std::collections::{BTreeMap, BTreeSet};

use textbook_gossip::Message;
use textbook_gossip::simulation::{Plan, Record, run};

use crate::STRATEGIES;

const HEADINGS: [&str; 6] = ["links", "fan-out", "copies", "control", "99 %, ms", "missing"];

/// A row for each strategy.
pub(crate) fn of(plan: &Plan) -> String {
    let line = |name: &str, cells: [String; 6]| {
        format!("{name:<9}{}\n", cells.map(|cell| format!("{cell:>10}")).concat())
    };
    let rows = STRATEGIES.map(|(name, strategy)| line(name, cells(plan, &run(strategy, plan))));
    line("", HEADINGS.map(String::from)) + &rows.concat()
}

fn cells(plan: &Plan, record: &Record) -> [String; 6] {
    let survivors = plan.survivors();
    let (mut sent, mut control) = (BTreeMap::<_, usize>::new(), 0);
    for (from, _, message) in record.arrived.iter().filter(|(_, to, _)| *to < survivors) {
        match message {
            Message::Gossip(post) => *sent.entry((from, post.origin, post.seq)).or_default() += 1,
            _ => control += 1,
        }
    }
    let deliveries = record.delivered[..survivors].iter().flatten();
    let mut delays: Vec<_> = deliveries
        .map(|(post, at)| at.saturating_sub(plan.time_of(post.origin, post.seq)))
        .collect();
    delays.sort_unstable();
    let posts = plan.origins * plan.posts;
    let each = |count: usize| format!("{:.2}", count as f64 / (posts * (survivors - 1)) as f64);
    [
        record.neighbours.iter().map(BTreeSet::len).max().unwrap_or(0).to_string(),
        sent.values().max().unwrap_or(&0).to_string(),
        each(sent.values().sum()),
        each(control),
        delays[delays.len() * 99 / 100].as_millis().to_string(),
        (posts * survivors).saturating_sub(delays.len()).to_string(),
    ]
}
