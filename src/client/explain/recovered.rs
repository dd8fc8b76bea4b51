//! Findings about related chats: a rehearsal beside its original, old machines that return after a recovery, and two chats that both serve.

use super::{Condition, NamedFinding};
use crate::domain::ClusterId;
use crate::protocol::content::ClusterStatus;

const EXPORT: &str = "The old machines may have messages that the kept chat lacks. To read them, run there: roundtable export DATA_FOLDER --all --html";
const REJOIN: &str = "To use an old machine again, get a token from the kept chat with roundtable invite --server, and run there: roundtable join TOKEN";

/// What the old server has, and the name of the chat to keep. After an undone take-over, that chat is no descendant.
fn names_for(is_descendant: bool) -> (&'static str, &'static str) {
    if is_descendant {
        ("the chat from before a recovery", "recovered chat")
    } else {
        ("a chat that was given up", "other chat")
    }
}

/// The verdict if the servers belong to related chats, or if one has an outdated chat.
pub(super) fn verdict(said: &[&ClusterStatus]) -> Option<NamedFinding> {
    let mut pairs = said.iter().flat_map(|old| said.iter().map(move |new| (old, new)));
    let of_pair = pairs.find_map(|(old, new)| of_relatives(old, new));
    of_pair.or_else(|| said.iter().find_map(|status| stopped(status)))
}

/// The turn in which the chat of `new` has taken over from that of `old`, or 0.
fn turn(new: &ClusterStatus, old: &ClusterStatus) -> u64 {
    old.cluster_id.map_or(0, |id| new.operation.ancestry.turn_against(id))
}

/// The finding at a server that has met its successor.
pub(crate) fn stopped(old: &ClusterStatus) -> Option<NamedFinding> {
    let new = old.operation.successor.as_ref()?;
    let seen = new.addresses.first().map(|address| format!(", and was last seen at {address}"));
    let (id, (outdated, kept)) = (new.cluster, names_for(new.shared.is_some()));
    Some(Condition::Superseded.trouble(
        format!("{} has {outdated}, and has stopped serving. The {kept} {id} has taken over{}.", old.node, seen.unwrap_or_default()),
        format!(
            "Keep the {kept}. {EXPORT}. {REJOIN}. If the {kept} is lost, too: roundtable recover. To keep this chat instead, stop the {kept}, and run here: roundtable backups take-over {id}"
        ),
    ))
}

/// The finding about the server `old`, if the chat of the server `new` was restored from its chat, or has taken over from it.
pub(crate) fn of_relatives(old: &ClusterStatus, new: &ClusterStatus) -> Option<NamedFinding> {
    let id = old.cluster_id.filter(|id| Some(*id) != new.cluster_id)?;
    let is_descendant = new.operation.ancestry.ancestor(id).is_some()
        || new.operation.original.as_ref().is_some_and(|original| original.cluster == id);
    let (old_node, new_node) = (&old.node, &new.node);
    let rival_of = |one: &ClusterStatus, other: &ClusterStatus| {
        let rival = one.operation.rival.as_ref().filter(|rival| turn(other, one) <= rival.turn)?;
        both_serve(one).filter(|_| Some(rival.cluster) == other.cluster_id)
    };
    if let Some(finding) = rival_of(old, new).or_else(|| rival_of(new, old)) {
        return Some(finding);
    }
    if turn(new, old) <= turn(old, new) {
        return (is_descendant && turn(old, new) == 0).then(|| {
            trial_beside(&format!("The chat on {new_node}"), &format!("on {old_node}"), id)
        });
    }
    let (outdated, kept) = names_for(is_descendant);
    let still = if old.not_ready.is_none() {
        format!(" Messages that {old_node} still accepts do not reach it.")
    } else {
        String::new()
    };
    Some(Condition::Superseded.trouble(
        format!("{old_node} has {outdated}. The {kept} runs on {new_node}.{still}"),
        format!("Keep the chat on {new_node}, and stop {old_node} and every other server of its chat. {EXPORT}. {REJOIN}"),
    ))
}

/// `trial` names a rehearsal, and `place` says where its `original` runs.
fn trial_beside(trial: &str, place: &str, original: ClusterId) -> NamedFinding {
    Condition::OriginalRuns.trouble(
        format!("{trial} is a rehearsal: it was restored from the chat {original}, and has not taken over. That chat runs {place}. What people write in one chat does not reach the other."),
        format!("Stop the rehearsal when you have checked it. Only if the rehearsal is to replace the chat {original}, stop that chat's servers, and run at the rehearsal: roundtable backups take-over {original}"),
    )
}

/// The finding at either of two chats that are each other's rivals.
fn both_serve(status: &ClusterStatus) -> Option<NamedFinding> {
    let (rival, node) = (status.operation.rival.as_ref()?, &status.node);
    let (own, other, address) = (status.cluster_id?, rival.cluster, rival.addresses.first()?);
    let (here, there) = (format!("the chat on {node}"), format!("the chat at {address}"));
    let has_taken_over = status.operation.ancestry.turn_against(other) >= rival.turn;
    let (new, old) = if has_taken_over { (&here, &there) } else { (&there, &here) };
    Some(Condition::BothServe.trouble(
        format!("Two chats are in dispute: {new} has taken over, but {old} was healthy and has kept serving, as in a rehearsal. What people write in one chat does not reach the other."),
        format!("Stop all servers of the chat that you give up. To keep {here}, then run on its machine: roundtable backups take-over {other}. To keep {there}, run on its machine: roundtable backups take-over {own}"),
    ))
}

/// The findings that one chat's servers have about its relatives.
pub(super) fn findings(said: &[&ClusterStatus]) -> Option<NamedFinding> {
    let finders = [both_serve, original_runs, is_trial];
    finders.into_iter().find_map(|finder| said.iter().find_map(|status| finder(status)))
}

fn original_runs(status: &ClusterStatus) -> Option<NamedFinding> {
    let (address, ancestry) =
        (status.operation.returned_original.as_ref()?, &status.operation.ancestry);
    // Versions before 0.8 recorded no take-over.
    let restored_from = status.operation.original.as_ref().map(|original| original.cluster);
    if let Some(original) = ancestry.trial_of().or(restored_from.filter(|_| ancestry.is_empty())) {
        return Some(trial_beside("This chat", &format!("at {address}"), original));
    }
    let has_undone = ancestry.replaced.keys().any(|id| ancestry.ancestor(*id).is_none());
    let chat =
        if has_undone { "a chat that was given up" } else { "the chat from before the recovery" };
    Some(Condition::OriginalRuns.trouble(
        format!("A server of {chat} runs at {address}. If it still accepts messages, they do not reach this chat."),
        format!("Keep this chat, and stop every server of the old chat. {EXPORT}. {REJOIN}"),
    ))
}

fn is_trial(status: &ClusterStatus) -> Option<NamedFinding> {
    let original = status.operation.ancestry.trial_of()?;
    Some(Condition::Trial.note(
        format!("This chat is a rehearsal: it was restored from the chat {original}, and has not taken over."),
        &format!("If that chat is gone for good, take over: roundtable backups take-over {original}"),
    ))
}
