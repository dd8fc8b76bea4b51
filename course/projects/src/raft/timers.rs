//! The scenarios of stage 1 about the election timer.
//!
//! A busy machine delays anything. So none of them judges a single interval.

use std::collections::BTreeMap;

use super::Run;
use super::message::Body;
use super::puppets::{Puppets, append_entries, request_vote};
use super::steps::{FIVE, THREE, start, status};
use crate::harness::{Outcome, require};

pub(super) fn refusals(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &THREE)?;
    puppets.vote("n2", 100, (0, 0))?;
    puppets.append("n2", 100, (0, 0), &[], 0)?;
    run.cite("1.3");
    for term in 100..103 {
        run.eventually(|| {
            puppets.tell("n3", append_entries(50, (0, 0), &[], 0))?;
            puppets.tell("n3", request_vote(term, (0, 0)))?;
            require(
                puppets.campaigns().last() > Some(&term),
                "n1 does not campaign. Neither the leader of an old term nor a refused candidate restarts the timer.",
            )
        })?;
    }
    run.require("1.4", status(run, "n1")?.1.is_none(), "n1 campaigns, and still names a leader.")?;
    run.until("n1 asks only once in a term. A candidate repeats REQUEST_VOTE.", || {
        puppets.campaigns().windows(2).any(|pair| pair[0] == pair[1])
    })
}

pub(super) fn granted_votes(run: &Run) -> Outcome {
    let complaint = "n1 campaigns just after it has voted. A granted vote restarts the timer.";
    delays(run, complaint, 100, |puppets, term| puppets.vote("n2", term, (0, 0)).is_ok())
}

pub(super) fn heartbeats(run: &Run) -> Outcome {
    let complaint = "n1 campaigns although it hears its leader. APPEND_ENTRIES restarts the timer.";
    delays(run, complaint, 0, |puppets, term| puppets.append("n2", term, (0, 0), &[], 0).is_ok())
}

/// Checks that n1 does not campaign while it answers `request` again and again.
/// The term rises by `step` from one request to the next.
pub(super) fn delays(
    run: &Run,
    complaint: &str,
    step: u64,
    request: impl Fn(&Puppets, u64) -> bool,
) -> Outcome {
    let (puppets, mut term) = (Puppets::start(run, &THREE)?, 0);
    run.eventually(|| {
        term += 100;
        require(request(&puppets, term), "n1 does not answer n2.")?;
        let before = puppets.campaigns();
        run.during(4500, complaint, || {
            term += step;
            request(&puppets, term) && puppets.campaigns() == before
        })
    })
}

/// Of two timeouts in a row, 77 % differ by more than 8 %. With a fixed one, only delays do that.
pub(super) fn random(run: &Run) -> Outcome {
    (1..FIVE.len()).for_each(|n| run.links.cut(&FIVE[n - 1..n], &FIVE[n..]));
    start(run, &FIVE, &FIVE)?;
    let check = || {
        let pairs: Vec<_> = FIVE.iter().flat_map(|id| timeouts(run, id)).collect();
        let different = pairs.iter().filter(|(a, b)| (a - b).abs() > 0.04 * (a + b)).count();
        let all = pairs.len();
        require(all >= 25, "Servers that are cut off do not campaign again and again.")?;
        require(
            different * 100 >= all * 55,
            format!(
                "Only {different} of {all} timeouts differ from the one before. Choose a random time at each restart of the timer."
            ),
        )
    };
    // Twice the patience, so that chance fails no right solution.
    run.eventually(check).or_else(|_| run.eventually(check))
}

/// Each two intervals in a row between a server's campaigns, in seconds.
fn timeouts(run: &Run, id: &str) -> Vec<(f64, f64)> {
    let requests = run.trace.sent(|arrow, at| match arrow.message.body {
        Body::RequestVote { term, .. } if arrow.from == id => Some((term, at.as_secs_f64())),
        _ => None,
    });
    let first_of_term: BTreeMap<_, _> = requests.into_iter().rev().collect();
    let times: Vec<_> = first_of_term.into_values().collect();
    times.windows(3).map(|it| (it[1] - it[0], it[2] - it[1])).collect()
}
