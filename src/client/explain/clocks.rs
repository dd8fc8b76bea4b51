//! Findings about wrong clocks: differences between the servers, and jumps that nobody has confirmed.

use super::certificates::span;
use super::{Condition, NamedFinding};
use crate::domain::content::ClusterStatus;
use crate::domain::content::operation::ClockJump;

/// The smallest difference between two clocks that is reported, in milliseconds. Asking all servers takes a few seconds, too.
const CLOCKS_DIFFER_MS: u64 = 60_000;

pub(super) fn findings(said: &[&ClusterStatus]) -> impl Iterator<Item = NamedFinding> {
    let newest =
        said.iter().max_by_key(|status| status.storage.as_ref().map(|storage| storage.applied));
    let jump = newest.and_then(|status| status.operation.clock_jump.as_ref());
    difference(said).into_iter().chain(jump.map(unconfirmed))
}

fn difference(said: &[&ClusterStatus]) -> Option<NamedFinding> {
    let clocks = || said.iter().filter_map(|status| Some((status.clock_ms?, &status.node)));
    let ((early_ms, behind), (late_ms, ahead)) = clocks().min().zip(clocks().max())?;
    (late_ms - early_ms >= CLOCKS_DIFFER_MS).then(|| {
        Condition::ClocksDiffer.trouble(
            format!("The clock of {ahead} is {} ahead of that of {behind}.", about(late_ms - early_ms)),
            "Set the wrong clock. Messages get the time of the leader, and --retain and tokens depend on it.",
        )
    })
}

/// A chat that was switched off has jumped ahead, too. That needs no action, because the chat goes on by itself.
fn unconfirmed(jump: &ClockJump) -> NamedFinding {
    let what = describe(jump);
    let remedy =
        "If the clock is wrong, set it. If it is right, run roundtable confirm-time, or wait.";
    if jump.time_ms < jump.former_ms {
        Condition::ClockJumped.trouble(what, remedy)
    } else {
        Condition::ClockJumped.note(what, remedy)
    }
}

/// The server, the size of the jump, and what waits.
pub(crate) fn describe(jump: &ClockJump) -> String {
    let ClockJump { server, time_ms, former_ms, old_messages, due_timers, .. } = jump;
    let size = about(time_ms.abs_diff(*former_ms));
    let mut sentences = vec![if time_ms < former_ms {
        format!(
            "The clock of {server} has jumped {size} back, so new messages get an earlier date."
        )
    } else {
        format!("The clock of {server} has jumped {size} ahead, or the chat was off for that long.")
    }];
    let count = |label: &str, count: u64| {
        if count == 0 { String::new() } else { format!(" ({label} {count})") }
    };
    if jump.deletion_waits_ms > 0 {
        let (wait, old) =
            (about(jump.deletion_waits_ms), count("old messages: up to", *old_messages));
        sentences.push(format!("Deleting by age waits for {wait}{old}."));
    }
    if jump.timers_wait_ms > 0 {
        let (wait, due) = (about(jump.timers_wait_ms), count("due:", *due_timers));
        sentences.push(format!(
            "Scheduled messages and reminders wait for {wait}{due}, as does the removal of expired logins, links and uploads."
        ));
    }
    sentences.join(" ")
}

/// Rounds `ms`, so that a year less a few seconds is 365 days.
fn about(ms: u64) -> String {
    let unit_ms = match ms / 60_000 {
        ..2 => 1,
        2..120 => 60_000,
        120..2880 => 3_600_000,
        _ => 86_400_000,
    };
    span(ms.saturating_add(unit_ms / 2) / unit_ms * unit_ms)
}
