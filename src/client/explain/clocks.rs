//! Findings about wrong clocks: differences between the servers and the operator's computer, and jumps that nobody has confirmed.

use std::ops::RangeInclusive;

use super::certificates::span;
use super::{Condition, NamedFinding};
use crate::domain::timestamp::JUMP_MS;
use crate::protocol::content::ClusterStatus;
use crate::protocol::content::operation::ClockJump;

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

/// Compares the servers' clocks with that of this computer, which has asked them during `asked_ms`. Either clock may be the wrong one,
/// so this needs action only if a confirmation of the chat's time would delete messages.
pub(crate) fn beside_own<'a>(
    said: impl Iterator<Item = &'a ClusterStatus>,
    asked_ms: RangeInclusive<u64>,
) -> Option<NamedFinding> {
    let differences = said.filter_map(|status| {
        let (clock_ms, jump) = (status.clock_ms?, status.operation.clock_jump.as_ref());
        let doomed = jump.filter(|jump| jump.time_ms > asked_ms.end().saturating_add(JUMP_MS));
        let ahead_ms = clock_ms.saturating_sub(*asked_ms.end());
        let size_ms = ahead_ms.max(asked_ms.start().saturating_sub(clock_ms));
        Some((doomed.map_or(0, |jump| jump.old_messages), size_ms, ahead_ms > 0, &status.node))
    });
    let (doomed, size_ms, is_ahead, node) =
        differences.filter(|(_, ms, ..)| *ms > JUMP_MS).max()?;
    let side = if is_ahead { "ahead of" } else { "behind" };
    let what = format!("The clock of {node} is {} {side} that of this computer.", about(size_ms));
    Some(if doomed > 0 {
        Condition::ClockDiffersFromOwn.trouble(
            format!("{what} If somebody confirms that date, the chat deletes old messages: up to {doomed}."),
            "Set the wrong clock now. If the server's clock is right, run roundtable confirm-time.",
        )
    } else {
        Condition::ClockDiffersFromOwn.note(what, "Set the wrong clock.")
    })
}

/// A chat that was switched off has jumped ahead, too. That needs no action, because the chat goes on by itself.
fn unconfirmed(jump: &ClockJump) -> NamedFinding {
    let what = describe(jump);
    let remedy = "If the clock is wrong, set it. If it is right, run roundtable confirm-time.";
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
    if *old_messages > 0 {
        sentences.push(format!(
            "Until the date is confirmed, retention counts only running time, and so keeps old messages: up to {old_messages}."
        ));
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
