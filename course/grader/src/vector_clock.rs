//! The lab `vector-clock`: every pair of clocks of three clients with counts up to 2.

use std::cmp::Ordering;
use std::sync::LazyLock;

use textbook::domain::VectorClock;

use crate::{Outcome, Runs, Stage, Story, broken};

const CLIENTS: [&str; 3] = ["alice", "bob", "carol"];
const CLOCKS: usize = 27;

pub(crate) const STAGES: &[Stage] = &[
    Stage { name: "increment", runs: Runs::Cases(CLOCKS * CLOCKS), play: increment },
    Stage { name: "merge", runs: Runs::Cases(CLOCKS * CLOCKS), play: merge },
    Stage { name: "compare", runs: Runs::Cases(CLOCKS * CLOCKS), play: compare },
    Stage { name: "ready", runs: Runs::Cases(CLOCKS * CLOCKS), play: ready },
];

/// The counts of the three clients. The grader computes with these, and never with the student's code.
type Counts = [u64; 3];

/// All pairs, those with the fewest messages first.
static PAIRS: LazyLock<Vec<(Counts, Counts)>> = LazyLock::new(|| {
    let all = || (0..CLOCKS as u64).map(|n| [n % 3, n / 3 % 3, n / 9]);
    let mut pairs: Vec<_> = all().flat_map(|a| all().map(move |b| (a, b))).collect();
    pairs.sort_by_key(|(a, b)| a.iter().chain(b).sum::<u64>());
    pairs
});

fn clock(counts: Counts) -> VectorClock {
    let entries = CLIENTS.map(String::from).into_iter().zip(counts);
    VectorClock { timestamps: entries.filter(|(_, count)| *count > 0).collect() }
}

fn increment(run: usize, story: &mut Story) -> Outcome {
    let (mut expected, _) = PAIRS[run];
    let mut ours = clock(expected);
    story.push(format!("alice has the clock {ours}, and sends a message."));
    ours.increment("alice");
    story.push(format!("increment(\"alice\") makes it {ours}."));
    expected[0] += 1;
    if ours == clock(expected) {
        return Ok(());
    }
    let is_first = expected[0] == 1 && ours.get("alice") == 0;
    let hint = if is_first { " A client without an entry has the count 0." } else { "" };
    let message = format!("It must be {}.{hint}", clock(expected));
    broken("a message adds one to its sender's count, and changes nothing else", message)
}

fn merge(run: usize, story: &mut Story) -> Outcome {
    let (a, b) = PAIRS[run];
    let mut ours = clock(a);
    story.push(format!("A client with the clock {ours} receives a message stamped {}.", clock(b)));
    ours.merge(&clock(b));
    story.push(format!("merge makes its clock {ours}."));
    for (i, id) in CLIENTS.into_iter().enumerate() {
        let count = ours.get(id);
        let mistake = match count {
            _ if count < a[i] => "went backwards: what was seen stays seen",
            _ if count < b[i] => "is behind the message's: merge must also take over new entries",
            _ if count > a[i].max(b[i]) => {
                "is higher than in both clocks: a message was counted twice"
            }
            _ => continue,
        };
        return broken(
            "a merged clock has seen what either has seen",
            format!("The count of {id} {mistake}."),
        );
    }
    if ours.timestamps.values().any(|count| *count == 0) {
        return broken("no entry is 0", "Two equal clocks would otherwise look different.");
    }
    Ok(())
}

fn compare(run: usize, story: &mut Story) -> Outcome {
    let (a, b) = PAIRS[run];
    story.push(format!("One message is stamped {}, another {}.", clock(a), clock(b)));
    let answer = clock(a).compare(&clock(b));
    story.push(format!("compare says {answer:?}."));
    let more = |x: Counts, y: Counts| (0..3).find(|&i| x[i] > y[i]).map(|i| CLIENTS[i]);
    let (expected, reason) = match (more(a, b), more(b, a)) {
        (None, None) => (Some(Ordering::Equal), "all counts are the same".to_string()),
        (None, Some(id)) => {
            (Some(Ordering::Less), format!("only the second has seen more, of {id}"))
        }
        (Some(id), None) => {
            (Some(Ordering::Greater), format!("only the first has seen more, of {id}"))
        }
        (Some(x), Some(y)) => (
            None,
            format!("they are concurrent. The first has seen more of {x}, the second of {y}"),
        ),
    };
    if answer == expected {
        return Ok(());
    }
    let message = format!("It must be {expected:?}: {reason}. Look at the entries of both clocks.");
    broken("clocks are ordered just as their messages are by cause", message)
}

fn ready(run: usize, story: &mut Story) -> Outcome {
    let (room, stamp) = PAIRS[run];
    for (sender, id) in CLIENTS.into_iter().enumerate().filter(|(i, _)| stamp[*i] > 0) {
        story.clear();
        story.push(format!("A room has delivered {}.", clock(room)));
        story.push(format!("A message of {id} arrives, stamped {}.", clock(stamp)));
        let answer = clock(room).is_causally_ready(&clock(stamp), id);
        story.push(format!("is_causally_ready says {answer}."));
        let obstacle = if stamp[sender] <= room[sender] {
            Some("It is a duplicate: the room has delivered it before.".to_string())
        } else if stamp[sender] > room[sender] + 1 {
            Some(format!("It would overtake an earlier message of its own sender, {id}."))
        } else {
            let cause = (0..3).find(|&i| i != sender && stamp[i] > room[i]);
            cause.map(|i| format!("It would overtake its cause: {id} had seen a message of {} that the room lacks.", CLIENTS[i]))
        };
        match (answer, obstacle) {
            (true, Some(obstacle)) => {
                return broken("each message once, after its causes", obstacle);
            }
            (false, None) => {
                let message = "It would wait for ever, though no cause is missing. The room may have seen more than the sender.";
                return broken("a message whose causes are delivered is ready", message);
            }
            _ => {}
        }
    }
    Ok(())
}
