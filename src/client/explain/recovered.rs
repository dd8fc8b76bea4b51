//! Findings about old machines that return after their chat was recovered, or after a take-over was undone.

use super::{Condition, NamedFinding};
use crate::domain::content::ClusterStatus;

const EXPORT: &str = "The old machines may have messages that the kept chat lacks. To read them, run there: roundtable export DATA_FOLDER --all --html";
const REJOIN: &str = "To use an old machine again, stop its server, move its data folder away, get a token from the kept chat with roundtable invite --server, and run: roundtable join TOKEN";

/// What the old server has, and the name of the chat to keep. After an undone take-over, that chat is no descendant.
fn names_for(is_descendant: bool) -> (&'static str, &'static str) {
    if is_descendant {
        ("the chat from before a recovery", "recovered chat")
    } else {
        ("a chat that was given up", "other chat")
    }
}

/// The verdict if one of the servers has an outdated chat.
pub(super) fn verdict(said: &[&ClusterStatus]) -> Option<NamedFinding> {
    let pairs = said.iter().flat_map(|old| said.iter().map(move |new| (old, new)));
    let mut taken_over = pairs.filter(|(old, new)| turn(new, old) > turn(old, new));
    let of_pair = taken_over.find_map(|(old, new)| superseded(old, new));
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

/// The finding about the server `old`, if the server `new` has the chat that follows its chat.
pub(crate) fn superseded(old: &ClusterStatus, new: &ClusterStatus) -> Option<NamedFinding> {
    let id = old.cluster_id.filter(|id| Some(*id) != new.cluster_id)?;
    let is_descendant = new.operation.ancestry.ancestor(id).is_some()
        || new.operation.original.as_ref().is_some_and(|original| original.cluster == id);
    let (outdated, kept) = names_for(is_descendant);
    (turn(new, old) > turn(old, new) || is_descendant && turn(old, new) == 0).then(|| {
        let (old, new) = (&old.node, &new.node);
        Condition::Superseded.trouble(
            format!("{old} has {outdated}. The {kept} runs on {new}, and gets no message that people write on {old}."),
            format!("Keep the chat on {new}, and stop {old} and every other server of its chat. {EXPORT}. {REJOIN}"),
        )
    })
}

/// The finding at the chat to keep.
pub(super) fn original_runs(status: &ClusterStatus) -> Option<NamedFinding> {
    let address = status.operation.returned_original.as_ref()?;
    let ancestry = &status.operation.ancestry;
    let has_undone = ancestry.replaced.keys().any(|id| ancestry.ancestor(*id).is_none());
    let chat =
        if has_undone { "a chat that was given up" } else { "the chat from before the recovery" };
    Some(Condition::OriginalRuns.trouble(
        format!("A server of {chat} runs at {address}. If it still accepts messages, they do not reach this chat."),
        format!("Keep this chat, and stop every server of the old chat. {EXPORT}. {REJOIN}"),
    ))
}
