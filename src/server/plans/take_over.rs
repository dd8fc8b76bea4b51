//! The plan of `backups take-over`, and the evidence that the original chat is gone.
//!
//! The original counts as gone if none of its servers answers that could serve, and it has no backup that is later than what the restore saw.

use std::collections::BTreeMap;

use super::{own_cluster, still_answers};
use crate::client::servers::Servers;
use crate::domain::SecretText;
use crate::domain::plural::counted;
use crate::domain::{ClusterId, Index};
use crate::error::StartError;
use crate::protocol::content::ancestry::Successor;
use crate::protocol::content::operation::{Original, Ownership};
use crate::protocol::content::plan::Plan;
use crate::protocol::content::settings::{PLACES, SettingsAnswer, SettingsRequest};
use crate::protocol::content::{ClusterStatus, Liveness};

/// New values of settings, by name.
type Wanted = BTreeMap<String, Option<SecretText>>;
/// What the servers know of one backup of the other chat.
#[derive(Default)]
struct Listed {
    /// The index of its last change, and that of its last entry. Backups before version 0.8 and servers before 0.9 have none.
    ends: Option<(Index, Index)>,
    /// Whether the server that has restored this chat lists it.
    is_at_restorer: bool,
}

fn name_of(chat: Option<ClusterId>) -> String {
    chat.map_or("the other chat".into(), |id| format!("the chat {id}"))
}

/// Only the server that has restored `chat` knows it.
fn find_original(chat: Option<ClusterId>, statuses: &[ClusterStatus]) -> Option<&Original> {
    let mut originals = statuses.iter().filter_map(|status| status.operation.original.as_ref());
    originals.find(|original| chat.is_none_or(|id| id == original.cluster))
}

/// What shows that `chat` still runs.
pub(super) fn sign_of_life(
    chat: Option<ClusterId>,
    servers: &Servers,
) -> Result<Option<String>, StartError> {
    let (_, statuses) = own_cluster(servers)?;
    let original = find_original(chat, &statuses);
    let mut addresses = original.map_or_default(|original| original.addresses.clone());
    // After a recovery, the other chat may run on a machine that this chat still counts as a member.
    for status in &statuses {
        let dead = status.servers.iter().filter(|server| server.state != Liveness::Alive);
        let absent = dead.map(|server| &server.address).chain(&status.operation.unmet_members);
        let of_successor = successors_of(status).flat_map(|new| &new.addresses);
        let others = absent.chain(of_successor).chain(&status.operation.returned_original);
        addresses.extend(others.map(ToString::to_string));
    }
    let other = chat.or(original.map(|original| original.cluster));
    let other = other.filter(|id| statuses.iter().all(|status| status.cluster_id != Some(*id)));
    Ok(other.and_then(|id| still_answers(&name_of(chat), (id, Vec::from_iter(addresses)), servers)))
}

/// What a take-over finds of the other chat.
#[derive(Default)]
pub(crate) struct Inheritance {
    /// The settings that it enables.
    pub(crate) settings: Wanted,
    backups: BTreeMap<u64, Listed>,
    /// The backup location that stays disabled, and the one that the restore has read instead.
    unread: Option<(String, String)>,
}

/// A restore from a copy of the backup location may be a rehearsal. So the real location and the bucket stay with the `original`.
pub(crate) fn inheritance(
    original: ClusterId,
    servers: &Servers,
    statuses: &[ClusterStatus],
) -> Result<Inheritance, StartError> {
    let reports = statuses.iter().flat_map(|status| &status.operation.settings);
    let mut settings: Wanted = reports.flat_map(|report| report.inherited_from(original)).collect();
    let backups = list_backups(original, &settings, servers, statuses)?;
    let read =
        find_original(Some(original), statuses).and_then(|it| it.seen.as_ref()?.place.clone());
    let waiting = settings.get("backup-to").cloned().flatten().map(|SecretText(place)| place);
    let unread = waiting.zip(read).filter(|(waiting, read)| {
        !backups.is_empty() && waiting.trim_end_matches('/') != read.trim_end_matches('/')
    });
    if unread.is_none() {
        return Ok(Inheritance { settings, backups, unread });
    }
    settings.retain(|name, _| !PLACES.contains(&&**name));
    Ok(Inheritance { settings, unread, ..Inheritance::default() })
}

/// The backups of `chat` that a server would find with these `values`, by the times in their names.
fn list_backups(
    chat: ClusterId,
    values: &Wanted,
    servers: &Servers,
    statuses: &[ClusterStatus],
) -> Result<BTreeMap<u64, Listed>, StartError> {
    let request = SettingsRequest {
        values: values.clone(),
        check: true,
        attempt: fastrand::Rng::new().u32(..).into(),
        backups_of: Some(chat),
        ..SettingsRequest::default()
    };
    let has_leader = statuses.iter().any(|status| status.leader.is_some());
    let mut backups = BTreeMap::<u64, Listed>::new();
    for (at, status) in statuses.iter().enumerate() {
        let is_cut_off =
            status.leader.is_none() && (has_leader || status.operation.successor.is_some());
        if !is_cut_off
            && let SettingsAnswer::Checked(checked) = servers.ask_settings(Some(at), &request)?
        {
            for ms in checked.backups_ms {
                let listed = backups.entry(ms).or_default();
                listed.ends = checked.backup_ends.get(&ms.to_string()).copied().or(listed.ends);
                listed.is_at_restorer |= status.operation.original.is_some();
            }
        }
    }
    Ok(backups)
}

pub(super) fn plan(chat: Option<ClusterId>, servers: &Servers) -> Result<Plan, StartError> {
    let (servers, statuses) = own_cluster(servers)?;
    let (mut plan, name) = (Plan::default(), name_of(chat));
    let other = chat.filter(|id| statuses.iter().all(|status| status.cluster_id != Some(*id)));
    let inherited = other.map(|id| inheritance(id, &servers, &statuses)).transpose()?;
    let Inheritance { settings, backups, unread } = inherited.unwrap_or_default();
    let original = find_original(chat, &statuses);
    let is_newer = |(ms, listed): &(&u64, &Listed)| {
        original.is_some_and(|original| is_after_restore(original, **ms, listed))
    };
    let newer = backups.iter().filter(is_newer).count() as u64;
    let is_unread = |(ms, listed): (&u64, &Listed)| {
        let seen = original
            .and_then(|original| original.seen.as_ref())
            .filter(|seen| !seen.backups_ms.contains(ms));
        listed.ends.zip(seen).is_some_and(|((last_change, _), seen)| last_change > seen.last)
    };
    let given_up = if backups.iter().any(is_unread) { 0 } else { backups.len() };
    let taken = parts_taken(&statuses, chat, &settings, given_up);
    if taken.is_empty() {
        let parent = statuses.iter().find_map(|status| status.operation.ancestry.trial_of());
        return Ok(Plan::blocked(match parent.filter(|_| chat.is_none()) {
            Some(id) => format!("name the chat that is gone: roundtable backups take-over {id}"),
            None => format!("this chat has nothing to take over from {name}"),
        }));
    }
    plan.lose(format!(
        "This chat replaces {name}, and that is hard to undo. It takes over: {}.",
        taken.join("; ")
    ));
    if let Some((place, read)) = unread {
        plan.note(format!(
            "The restore has read {read}, so this chat leaves {place} and the bucket for files alone. If this is no rehearsal, then set backup-to and files-at with roundtable settings."
        ));
    }
    if is_successor(chat, &statuses) {
        plan.lose(format!("This chat lacks all that people have written in {name}."));
        return Ok(plan);
    }
    if original.is_none() {
        plan.lose(format!(
            "No server knows the addresses of {name}, so check yourself that it is gone."
        ));
    }
    if newer > 0 {
        plan.lose(format!("Beyond what the restore saw, {name} has made {}. It may still run, and this chat lacks its later messages.", counted(newer, "backup")));
    }
    Ok(plan)
}

/// Whether `chat` has taken over from the chat with these `statuses`.
fn is_successor(chat: Option<ClusterId>, statuses: &[ClusterStatus]) -> bool {
    statuses.iter().flat_map(successors_of).any(|successor| Some(successor.cluster) == chat)
}

/// The successor or the rival of the chat of `status`.
fn successors_of(status: &ClusterStatus) -> impl Iterator<Item = &Successor> {
    status.operation.successor.iter().chain(&status.operation.rival).map(Box::as_ref)
}

/// Whether the backup of `original` that is named after `ms` is later than what the restore saw.
///
/// Each machine may have a backup folder of its own. So a backup that the restore did not see may be old, too, and its log decides.
fn is_after_restore(original: &Original, ms: u64, listed: &Listed) -> bool {
    let is_dated_later = ms > original.restored_ms;
    let Some(seen) = &original.seen else { return is_dated_later };
    let is_in_seen_place = listed.is_at_restorer && !seen.backups_ms.is_empty();
    let is_later = |(last_change, last): (Index, Index)| {
        last_change > seen.last || is_in_seen_place && last >= seen.last
    };
    !seen.backups_ms.contains(&ms) && listed.ends.map_or(is_dated_later, is_later)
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
    let is_unreplaced_ancestor = statuses.iter().any(|status| {
        let ancestry = &status.operation.ancestry;
        chat.is_some_and(|id| ancestry.ancestor(id).is_some() && ancestry.turn_against(id) == 0)
    });
    let parts = [
        (
            backups > 0,
            format!("{}, which it deletes when they expire", counted(backups as u64, "backup")),
        ),
        (backups == 0 && waiting.contains_key("backup-to"), "the backup location".into()),
        (
            has_bucket || waiting.contains_key("files-at"),
            "the bucket, where this chat deletes the files that its people delete".into(),
        ),
        (orders, "the orders of certificates".into()),
        (waiting.contains_key("smtp-server"), "sending mail".into()),
        (waiting.contains_key("push"), "sending push notifications".into()),
        (
            is_unreplaced_ancestor || is_successor(chat, statuses),
            "the users, so the other chat's servers stop serving if they return".into(),
        ),
    ];
    parts.into_iter().filter_map(|(is_taken, part)| is_taken.then_some(part)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::content::operation::SeenCopies;

    #[test]
    fn the_log_and_not_the_date_says_whether_a_backup_is_later_than_the_restore() {
        let seen = Some(SeenCopies { last: 50, backups_ms: [900, 5000].into(), place: None });
        let (cluster, addresses) = (ClusterId::default(), [].into());
        let original =
            Original { cluster, addresses, last: 40, restored_ms: 1000, seen, disables_push: true };
        for (case, ms, ends, is_at_restorer, is_later) in [
            ("seen, and dated ahead", 5000, (50, 50), true, false),
            ("new, and dated back", 10, (51, 51), false, true),
            ("new, in a quiet chat", 10, (45, 50), true, true),
            ("as old as a seen one, on another machine", 6000, (45, 52), false, false),
        ] {
            let listed = Listed { ends: Some(ends), is_at_restorer };
            assert_eq!(is_after_restore(&original, ms, &listed), is_later, "{case}");
        }
    }
}
