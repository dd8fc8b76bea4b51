//! Findings about the settings: machines that differ, values that a server cannot use, and those that wait after a restore.

use std::collections::{BTreeMap, BTreeSet};

use super::{Condition, NamedFinding, names};
use crate::domain::NodeId;
use crate::protocol::content::ClusterStatus;
use crate::protocol::content::mail::MailStatus;
use crate::protocol::content::settings::{NONE, RETENTION, Report, Row, Source, is_of_logins};

/// What `explain` and `init` say about a chat without backups.
pub(crate) const NO_BACKUPS: &str =
    "This chat has no backups, so it is lost with its servers' disks.";
/// The same about a chat with the default backups.
pub(crate) const LOCAL_BACKUPS: &str = "This chat backs up to a folder on each server's own machine. That undoes an accident, but does not survive the loss of all these machines.";
pub(crate) const HOW_TO_BACK_UP: &str =
    "Choose a bucket or a shared folder: roundtable settings set backup-to PLACE";

/// Whether the chat is more than a demonstration for guests on one machine.
fn is_in_use(status: &ClusterStatus) -> bool {
    let is_local = |address: &str| address.starts_with("127.") || address.starts_with("localhost:");
    status.limits.get("accounts").is_some_and(|accounts| accounts.now > 0)
        || status.servers.iter().any(|server| !is_local(&server.address))
}

/// Whether no server has a backup location, and the operator has not chosen that.
fn lacks_backups(reports: &BTreeMap<&NodeId, &Report>) -> bool {
    let mut rows = reports.values().flat_map(|report| &report.rows);
    !reports.is_empty() && !rows.any(|row| row.name == "backup-to")
}

/// Only an operator is told the settings.
pub(super) fn findings(said: &[&ClusterStatus]) -> Vec<NamedFinding> {
    let told = said.iter().filter_map(|it| Some((&it.node, it.operation.settings.as_ref()?)));
    let mut reports: BTreeMap<&NodeId, &Report> = told.collect();
    // A server that lags is another finding.
    let newest = reports.values().map(|it| it.version).max();
    reports.retain(|_, it| Some(it.version) == newest);
    let rows = reports.values().flat_map(|it| &it.rows);
    let given: BTreeSet<_> =
        rows.filter(|it| it.source == Source::Machine).map(|it| &it.name).collect();
    let mut findings: Vec<_> =
        given.into_iter().filter_map(|it| difference(it, &reports)).collect();
    for (node, report) in &reports {
        findings.extend(report.faults.iter().map(|fault| {
            Condition::SettingUnusable.trouble(
                format!("{node} cannot use the chat's settings: {fault}."),
                "Give the chat a value that works: roundtable settings set NAME VALUE",
            )
        }));
        findings.extend(report.mail.iter().flat_map(|it| of_mail(node, it)));
        if !report.unheard.is_empty() {
            findings.push(Condition::RetentionUnknown.note(
                format!("Old messages stay for now: {node} does not know what {} would keep.", names(&report.unheard)),
                "Start those servers, or give the chat its own retention: roundtable settings set retain=VALUE retain-room=VALUE",
            ));
        }
    }
    findings.extend(overruled(&reports));
    findings.extend(reports.values().find_map(|it| waiting(it)));
    findings.extend(reports.values().find_map(|report| moved_retentions(report)));
    let backup_rows =
        || reports.values().flat_map(|report| &report.rows).filter(|row| row.name == "backup-to");
    if reports.values().any(|report| report.has_lost_backups)
        && backup_rows().all(|row| row.value == NONE || row.is_local_backup())
    {
        findings.push(Condition::BackupsEnded.trouble(
            "This chat had a backup location, and writes no backups there now.".into(),
            "Give them a place: roundtable settings set backup-to PLACE. To go on without backups, give none as the place.",
        ));
    } else if said.iter().any(|status| is_in_use(status)) && lacks_backups(&reports) {
        findings.push(Condition::NoBackups.note(NO_BACKUPS.into(), HOW_TO_BACK_UP));
    } else if backup_rows().next().is_some() && backup_rows().all(Row::is_local_backup) {
        findings.push(Condition::BackupsLocal.note(LOCAL_BACKUPS.into(), HOW_TO_BACK_UP));
    }
    findings
}

fn of_mail(node: &NodeId, status: &MailStatus) -> Vec<NamedFinding> {
    let MailStatus { server, waiting, fault, delayed, refused, refusals } = status;
    let failing = fault.iter().map(|fault| {
        Condition::MailFailing.trouble(
            format!("{node} cannot hand mail to {server}: {fault}. Mails that wait: {waiting}."),
            "Check that server, and the settings smtp-server, smtp-user, smtp-password-file and mail-from. The chat goes on, and tries again.",
        )
    });
    let each: Vec<_> = refusals.iter().map(|(name, reason)| format!("{name}: {reason}")).collect();
    let given_up = (*refused > 0).then(|| {
        Condition::MailRefused.note(
            format!("Accounts whose last mail {server} has not taken: {refused} ({}).", each.join("; ")),
            "People correct their addresses in the page. To invite somebody again: roundtable user passwd NAME --mail ADDRESS",
        )
    });
    let delayed = (!delayed.is_empty()).then(|| {
        Condition::MailRefused.note(
            format!("Delayed mails, of {waiting} in the queue: {}.", delayed.join("; ")),
            "The chat tries again. If a reply names the sender or the login, correct those settings. To correct an invitation: roundtable user passwd NAME --mail ADDRESS",
        )
    });
    failing.chain(delayed).chain(given_up).collect()
}

fn difference(name: &str, reports: &BTreeMap<&NodeId, &Report>) -> Option<NamedFinding> {
    let mut by_value = BTreeMap::<_, Vec<_>>::new();
    for (node, report) in reports {
        let row = report.rows.iter().find(|it| it.name == name && it.source != Source::Default);
        by_value.entry(row.map_or("the default", |it| &it.value)).or_default().push(*node);
    }
    let each: Vec<_> =
        by_value.into_iter().map(|(value, nodes)| format!("{value} on {}", names(nodes))).collect();
    let what = format!("The machines differ in --{name}: {}.", each.join("; "));
    let remedy = format!("Choose one value for all: roundtable settings set {name} VALUE");
    (each.len() > 1).then(|| match name {
        _ if RETENTION.contains(&name) => Condition::SettingsDiffer
            .trouble(what + " Nothing is deleted that one of them would keep.", remedy),
        _ if is_of_logins(name) || name == "files-at" => {
            Condition::SettingsDiffer.trouble(what, remedy)
        }
        _ => Condition::SettingsDiffer.note(what, &remedy),
    })
}

/// One finding for each reason.
fn overruled(reports: &BTreeMap<&NodeId, &Report>) -> Vec<NamedFinding> {
    let mut by_reason = BTreeMap::<&String, BTreeSet<&str>>::new();
    for row in reports.values().flat_map(|report| &report.rows) {
        if let Some(reason) = &row.overruled {
            by_reason.entry(reason).or_default().insert(&row.name);
        }
    }
    let finding = |(reason, names): (&String, BTreeSet<&str>)| {
        let remedy = if names.contains("retain-room") {
            "Set retain-room at that room's home."
        } else {
            "Change one of these settings with roundtable settings, or unset the one that you do not need."
        };
        let names = Vec::from_iter(names).join(", ");
        Condition::SettingOverruled
            .note(format!("Not in force: {names}, because {reason}."), remedy)
    };
    by_reason.into_iter().map(finding).collect()
}

/// The rooms to which this site's retention does not apply.
pub(crate) fn moved_retentions(report: &Report) -> Option<NamedFinding> {
    (report.moved_retentions > 0).then(|| {
        Condition::RetentionOfFormerSite.note(
            format!(
                "Rooms and conversations that keep the retention of their former site: {}.",
                report.moved_retentions
            ),
            "To apply this site's retention to all of them: roundtable settings set retain VALUE",
        )
    })
}

/// The settings of a restored chat or a removed site that are not used until the operator says so.
pub(crate) fn waiting(report: &Report) -> Option<NamedFinding> {
    let waiting = report.rows.iter().filter_map(|it| Some((&it.name, it.waits.as_ref()?)));
    let (_, (_, chat)) = waiting.clone().next()?;
    let each: Vec<_> = waiting.map(|(name, (value, _))| format!("{name} {value}")).collect();
    Some(Condition::SettingsWait.note(
        format!(
            "This chat does not yet use these settings of the chat {chat}, from which it has them: {}.",
            each.join(", ")
        ),
        &format!(
            "Set or unset each with roundtable settings. If the original is gone for good, this takes its places: roundtable backups take-over {chat}"
        ),
    ))
}
