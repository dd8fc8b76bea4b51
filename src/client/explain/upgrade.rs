//! The finding about an upgrade that is on trial, or that waits for a server. `status` and `upgrade finish` use the same words.

use jiff::Timestamp;

use super::{Condition, NamedFinding};
use crate::protocol::content::ClusterStatus;
use crate::protocol::content::upgrade::UpgradeStatus;

/// Until when the upgrade is on trial, what it waits for, and what it holds back.
pub(crate) fn describe(upgrade: &UpgradeStatus) -> String {
    let UpgradeStatus { version, until_ms, waits_for_clock, obstacle, held_back, .. } = upgrade;
    let until = until_ms.and_then(|ms| Timestamp::from_millisecond(ms.try_into().ok()?).ok());
    let state = until.map_or("is not finished".into(), |time| {
        format!("is on trial until {}", time.strftime("%Y-%m-%d %H:%M UTC"))
    });
    let obstacle = obstacle.as_ref().map_or_default(|obstacle| format!("; {obstacle}"));
    let clock = if *waits_for_clock { " Its end waits, because the clock has jumped." } else { "" };
    format!(
        "The upgrade to {version} {state}{obstacle}.{clock} It holds back: {}.",
        held_back.join("; ")
    )
}

/// A server that lags may not have applied the last step, so the most advanced one counts.
pub(super) fn finding(said: &[&ClusterStatus]) -> Option<NamedFinding> {
    let applied = |status: &&&ClusterStatus| status.storage.as_ref().map(|storage| storage.applied);
    let is_finished = |status: &&ClusterStatus, upgrade: &UpgradeStatus| {
        status.operation.data_version.as_ref() == Some(&upgrade.version)
    };
    let unfinished = said.iter().filter(|status| status.operation.upgrade.is_some());
    let upgrade = unfinished.max_by_key(applied)?.operation.upgrade.as_ref()?;
    let remedy = if upgrade.until_ms.is_some() {
        "Until then the servers can go back to the previous version. To end that now: roundtable upgrade finish"
    } else {
        "A trial of seven days begins when all servers of all sites run this version."
    };
    (!said.iter().any(|status| is_finished(status, upgrade)))
        .then(|| Condition::UpgradeOnTrial.note(describe(upgrade), remedy))
}
