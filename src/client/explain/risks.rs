//! Findings about what does no harm yet: too few voters, a disk that fills, the bucket, an old backup, a half-finished upgrade.

use std::collections::{BTreeMap, BTreeSet};

use super::servers::has_answered;
use super::{Condition, NamedFinding, names};
use crate::domain::NodeId;
use crate::domain::input::quantity::size_text;
use crate::protocol::content::{ClusterStatus, Liveness};

/// What `explain`, `init` and `join` say about two voters.
pub(crate) const TWO_VOTERS: &str = "With two voters no failure is survived yet: both must run.";

/// All findings about risks.
pub(super) fn findings(said: &[&ClusterStatus]) -> Vec<NamedFinding> {
    let of_servers = said.iter().flat_map(|it| [filling_disk(it), bucket(it), backup(it)]);
    of_servers
        .chain([abandoned_backups(said), few_voters(said), mixed_versions(said)])
        .flatten()
        .collect()
}

/// Beside three voters, learners may be there on purpose.
fn few_voters(said: &[&ClusterStatus]) -> Option<NamedFinding> {
    let order = said.iter().filter_map(|it| it.order.as_ref()).max_by_key(|it| it.committed)?;
    match (order.voters.len(), &order.learners[..]) {
        (2, []) => Some(
            Condition::TwoVoters
                .note(TWO_VOTERS.into(), "Add a third server: roundtable invite --server"),
        ),
        (1 | 2, learners @ [_, ..]) => {
            let commands: Vec<_> =
                learners.iter().map(|id| format!("roundtable member add {id}")).collect();
            let what = format!(
                "No failure is survived yet: only {} can vote, and {} cannot.",
                names(&order.voters),
                names(learners)
            );
            Some(
                Condition::TooFewVoters
                    .trouble(what, format!("Three voters survive one: {}", commands.join("; "))),
            )
        }
        _ => None,
    }
}

/// A sentence about the `parts` of a data folder, the largest first. Servers before version 0.9 name none.
fn users_of_space(parts: &BTreeMap<String, u64>) -> String {
    let mut sizes: Vec<_> =
        parts.iter().map(|(part, mib)| (mib.saturating_mul(1 << 20), part)).collect();
    sizes.sort_unstable_by(|one, other| other.cmp(one));
    let named: Vec<_> =
        sizes.iter().map(|(bytes, part)| format!("{part} {}", size_text(*bytes))).collect();
    if named.is_empty() {
        String::new()
    } else {
        format!(" The data folder has: {}.", named.join(", "))
    }
}

fn filling_disk(status: &ClusterStatus) -> Option<NamedFinding> {
    let (node, disk) = (&status.node, status.operation.disk?);
    let [free, size] =
        [disk.free_mib, disk.size_mib].map(|mib| size_text(mib.saturating_mul(1 << 20)));
    disk.is_filling().then(|| {
        let users = users_of_space(&status.operation.disk_use);
        Condition::DiskFills.trouble(
            format!("The disk of {node} has {free} of {size} left. Uploads stop at 256 MiB, and messages when it is full.{users}"),
            "Free space or enlarge the disk. To move files to an object store: roundtable settings set files-at=s3://BUCKET s3-endpoint=URL s3-credentials=FILE. To limit the history: roundtable settings set retain DURATION",
        )
    })
}

fn bucket(status: &ClusterStatus) -> Option<NamedFinding> {
    let (node, bucket) = (&status.node, status.operation.bucket.as_ref()?);
    match (&bucket.fault, bucket.unmoved) {
        (Some(fault), _) => Some(Condition::BucketUnusable.trouble(
            format!("{node} cannot use the bucket for files: {fault}."),
            "Check the object store, --s3-endpoint and --s3-credentials. Texts still work, and uploads resume by themselves.",
        )),
        (None, 0) => None,
        (None, count) => Some(Condition::FilesUnmoved.note(
            format!("{node} has yet to move {count} of its files to the bucket."),
            "It does so by itself: remove or wipe no server until then.",
        )),
    }
}

fn backup(status: &ClusterStatus) -> Option<NamedFinding> {
    let (node, backup) = (&status.node, status.operation.backup.as_ref()?);
    let age_ms = backup.age_ms(status.clock_ms?);
    let age = match age_ms / 60_000 {
        minutes @ 0..120 => format!("{minutes} min"),
        minutes => format!("{} hours", minutes / 60),
    };
    let last =
        backup.last_ms.map_or("no backup".into(), |_| format!("no backup of the last {age}"));
    let is_old = age_ms > backup.every_ms.saturating_add(backup.every_ms / 2).max(60_000);
    let what = match &backup.fault {
        Some(fault) if is_old => format!("{node} knows of {last}: {fault}."),
        Some(fault) => format!("The backup of {node} has a fault: {fault}."),
        None => is_old.then(|| format!("{node} knows of {last}."))?,
    };
    let remedy = if backup.has_loss {
        "Check the place in --backup-to, and that its disk is mounted. If they are lost for good: roundtable backups now --accept-loss"
    } else {
        "Check the place in --backup-to, and that all servers have this setting. They try again by themselves, or at once with: roundtable backups now"
    };
    Some(Condition::BackupFailing.trouble(what, remedy))
}

/// Servers that share a backup location report the same generations, so this names one server.
fn abandoned_backups(said: &[&ClusterStatus]) -> Option<NamedFinding> {
    let backups =
        said.iter().filter_map(|status| Some((status, status.operation.backup.as_ref()?)));
    let (status, backup) =
        backups.max_by_key(|(_, backup)| (backup.is_outranked, backup.abandoned.len()))?;
    let (node, abandoned) = (&status.node, backup.abandoned.join(", "));
    if backup.is_outranked {
        return Some(Condition::BackupsAbandoned.trouble(
            format!("A restore from the backup location of {node} would not choose this chat's newest backup. The location has a backup that this chat's log does not continue, as after a rollback."),
            "After a rollback, the servers make a new backup at once. If this stays, look for a second server that runs on a copy of this chat's disk, and stop it. Then run: roundtable backups now",
        ));
    }
    let last = backup.abandoned.last()?;
    Some(Condition::BackupsAbandoned.note(
        format!("The backup location of {node} has abandoned backups, as after a rollback: {abandoned}. They may have messages that this chat lacks. A restore does not choose them, and they expire like other backups."),
        &format!("To read one, run on {node} with the backup location as PLACE: roundtable export PLACE --generation {last} --all --html"),
    ))
}

fn mixed_versions(said: &[&ClusterStatus]) -> Option<NamedFinding> {
    let mut versions: BTreeMap<&str, BTreeSet<&NodeId>> = BTreeMap::new();
    for status in said {
        let Some(version) = status.operation.version.as_deref() else { continue };
        versions.entry(version).or_default().insert(&status.node);
    }
    let mut parts: Vec<_> = versions
        .iter()
        .map(|(version, nodes)| format!("{version} on {}", names(nodes.iter().copied())))
        .collect();
    let unlisted = said.iter().find_map(|status| version_of_unasked(status, said));
    let unlisted = unlisted.filter(|version| !versions.contains_key(version));
    parts.extend(unlisted.map(|version| format!("{version} on another server")));
    (parts.len() > 1).then(|| {
        Condition::UpgradeUnfinished.note(
            format!("An upgrade is not finished: {}.", parts.join("; ")),
            "Upgrade the older servers, one after the other. New features wait for the last one.",
        )
    })
}

/// The oldest version that the server of `status` knows of, if it hears a server that has not answered.
fn version_of_unasked<'a>(status: &'a ClusterStatus, said: &[&ClusterStatus]) -> Option<&'a str> {
    let mut alive = status.servers.iter().filter(|server| server.state == Liveness::Alive);
    let hears_unasked = alive.any(|server| !has_answered(said, &server.id));
    let oldest = status.operation.oldest_version.as_deref();
    oldest.filter(|version| {
        hears_unasked && !version.is_empty() && status.operation.version.is_some()
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn told(operations: &[Value]) -> String {
        let status = |(at, operation): (usize, &Value)| ClusterStatus {
            node: format!("n{at}").parse().unwrap(),
            clock_ms: Some(40 * 3_600_000),
            operation: serde_json::from_value(operation.clone()).unwrap(),
            ..ClusterStatus::default()
        };
        let said: Vec<_> = (1..).zip(operations).map(status).collect();
        findings(&Vec::from_iter(&said)).into_iter().map(|it| it.what).collect()
    }

    #[test]
    fn a_disk_is_named_before_uploads_stop() {
        for (free, size, is_named) in
            [(500, 1000, true), (600, 1000, false), (4000, 50_000, true), (20_000, 900_000, false)]
        {
            let text = told(&[json!({"disk": {"free_mib": free, "size_mib": size}})]);
            assert_eq!(text.contains("disk of n1"), is_named, "{free} of {size}");
        }
    }

    #[test]
    fn a_filling_disk_names_what_uses_it() {
        let disk = json!({"free_mib": 400, "size_mib": 4096});
        let text =
            told(&[json!({"disk": disk, "disk_use": {"log": 30, "files": 2048, "history": 700}})]);
        assert!(text.contains("has: files 2 GiB, history 700 MiB, log 30 MiB."), "{text}");
    }

    #[test]
    fn a_backup_is_old_after_one_and_a_half_intervals() {
        let at = |ms: Option<u64>| {
            told(&[json!({"backup": {"last_ms": ms, "since_ms": 0, "every_ms": 86_400_000}})])
        };
        assert_eq!(at(Some(5 * 3_600_000)), "");
        assert_eq!(at(Some(3 * 3_600_000)), "n1 knows of no backup of the last 37 hours.");
        assert_eq!(at(None), "n1 knows of no backup.");
    }

    #[test]
    fn servers_of_two_versions_are_named() {
        let new = || json!({"version": "0.10.0"});
        assert_eq!(told(&[new(), new()]), "");
        assert_eq!(
            told(&[new(), json!({"version": "0.9.0"})]),
            "An upgrade is not finished: 0.10.0 on n1; 0.9.0 on n2."
        );
    }
}
