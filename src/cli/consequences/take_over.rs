//! The plan of `backups take-over`, and the evidence that the original chat is gone.
//!
//! The original counts as gone if none of its servers answers, and it has made no backup since the restore.

use super::Plan;
use crate::cli::args::ConnectArgs;
use crate::cli::connect::{Servers, named_cluster};
use crate::cli::explain::{ask_everyone, servers_of_chat};
use crate::cli::render::counted;
use crate::cli::settings::{Chat, Wanted};
use crate::domain::ClusterId;
use crate::domain::content::ClusterStatus;
use crate::domain::content::operation::Ownership;
use crate::domain::content::settings::{Text, is_of_one_chat};
use crate::error::StartError;
use crate::network::tls::ClientTls;

/// Fails if a server of `cluster` answers at one of `addresses`. `what` names that cluster.
pub(super) fn must_be_gone(
    what: &str,
    (cluster, addresses): (ClusterId, Vec<String>),
    tls: Option<&ClientTls>,
) -> Result<(), StartError> {
    let answers = ask_everyone(addresses, tls);
    let mut running = answers.iter().filter(|answer| {
        answer.status.as_ref().is_ok_and(|status| status.cluster_id == Some(cluster))
    });
    running.next().map_or(Ok(()), |answer| {
        Err(StartError::Other(format!(
            "{what} still runs, and answers at {}; nothing was changed. Stop it first, unless this cluster is only a trial",
            answer.address
        )))
    })
}

/// The places and the mail server that have waited since this chat was restored from `original`.
pub(in crate::cli) fn waiting_settings(statuses: &[ClusterStatus], original: ClusterId) -> Wanted {
    let rows = statuses
        .iter()
        .flat_map(|status| &status.operation.settings)
        .flat_map(|report| &report.rows);
    let waiting = rows.filter(|row| is_of_one_chat(&row.name)).filter_map(|row| {
        let (value, _) = row.waits.clone().filter(|(_, chat)| *chat == original)?;
        Some((row.name.clone(), Some(Text(value))))
    });
    waiting.collect()
}

/// What the servers know about the chat that is taken over.
#[derive(Clone, Copy)]
pub(in crate::cli) enum Evidence {
    IsGone,
    Unknown,
    /// It has made a backup since the restore.
    MayRun,
}

/// Returns the plan, and what is known about `chat`.
pub(in crate::cli) fn plan(
    chat: Option<ClusterId>,
    connect: &ConnectArgs,
) -> Result<(Plan, Evidence), StartError> {
    let servers = Servers::find(connect)?;
    let statuses: Vec<_> = servers_of_chat(&servers, named_cluster(connect))?
        .into_iter()
        .map(|(status, _)| status)
        .collect();
    let mut originals = statuses.iter().filter_map(|status| status.operation.original.as_ref());
    let original = originals.find(|original| chat.is_none_or(|id| id == original.cluster));
    let (mut plan, name) =
        (Plan::default(), chat.map_or("the other chat".into(), |id| format!("the chat {id}")));
    if let Some(original) = original {
        let addresses = original.addresses.iter().cloned().collect();
        must_be_gone(&name, (original.cluster, addresses), servers.tls.as_ref())?;
    }
    let other = chat.filter(|id| statuses.iter().all(|status| status.cluster_id != Some(*id)));
    let waiting = other.map(|id| waiting_settings(&statuses, id)).unwrap_or_default();
    let backups_ms = match other {
        Some(id) => Chat::find(servers, named_cluster(connect))?.list_backups(id, &waiting)?,
        None => Vec::new(),
    };
    let taken = parts_taken(&statuses, chat, &waiting, backups_ms.len());
    if taken.is_empty() {
        return Ok((
            Plan::blocked(format!("this chat has nothing to take over from {name}")),
            Evidence::IsGone,
        ));
    }
    plan.lose(format!("This chat takes over from {name}: {}.", taken.join("; ")));
    let Some(original) = original else {
        plan.lose(format!(
            "No server knows the addresses of {name}, so check yourself that it is gone."
        ));
        return Ok((plan, Evidence::Unknown));
    };
    let newer = backups_ms.iter().filter(|ms| **ms > original.restored_ms).count() as u64;
    if newer > 0 {
        plan.lose(format!("Since the restore, {name} has made {}. It may still run, and this chat lacks its later messages.", counted(newer, "backup")));
    }
    Ok((plan, if newer == 0 { Evidence::IsGone } else { Evidence::MayRun }))
}

/// What would pass from `chat` to the chat with these `statuses`.
fn parts_taken(
    statuses: &[ClusterStatus],
    chat: Option<ClusterId>,
    waiting: &Wanted,
    backups: usize,
) -> Vec<String> {
    let mut operations = statuses.iter().map(|status| &status.operation);
    let is_owner = |owner| {
        owner == Some(Ownership::Unnamed) || chat.is_some() && owner == chat.map(Ownership::Other)
    };
    let has_bucket = operations.clone().any(|operation| is_owner(operation.bucket_owner));
    let orders = chat.is_some()
        && operations
            .any(|operation| operation.acme.as_ref().is_some_and(|acme| acme.left_to == chat));
    let parts = [
        (backups > 0, format!("{}, which it deletes later", counted(backups as u64, "backup"))),
        (backups == 0 && waiting.contains_key("backup-to"), "the backup location".into()),
        (
            has_bucket || waiting.contains_key("files-at"),
            "the bucket, where it deletes the files that its people delete".into(),
        ),
        (orders, "the orders of certificates".into()),
        (waiting.contains_key("smtp-server"), "sending mail".into()),
    ];
    parts.into_iter().filter_map(|(is_taken, part)| is_taken.then_some(part)).collect()
}
