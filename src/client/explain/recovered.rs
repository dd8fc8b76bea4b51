//! Findings about old machines that return after their chat was recovered.

use super::{Condition, NamedFinding};
use crate::domain::content::ClusterStatus;
use crate::domain::{ClusterId, Index};

const REJOIN: &str = "To use an old machine again, stop its server, move its data folder away, get a token from the recovered chat with roundtable invite --server, and run: roundtable join TOKEN";

/// How to read the entries after `shared`, which only the old chat can have.
fn how_to_export(shared: Option<Index>) -> String {
    let what = shared.map_or("may have messages".into(), |index| {
        format!("may have messages after entry {index}")
    });
    format!(
        "The old chat {what} that the recovered chat lacks. To read them, run on an old machine: roundtable export DATA_FOLDER --all --html"
    )
}

/// The verdict if one of the servers has an outdated chat.
pub(super) fn verdict(said: &[&ClusterStatus]) -> Option<NamedFinding> {
    let pairs = said.iter().flat_map(|old| said.iter().map(move |new| (old, new)));
    let mut has_taken_over = pairs.filter(|(old, new)| turn(new, old) > turn(old, new));
    said.iter()
        .find_map(|status| stopped(status))
        .or_else(|| has_taken_over.find_map(|(old, new)| superseded(old, new)))
}

/// The turn in which the chat of `new` has taken over from that of `old`, or 0.
fn turn(new: &ClusterStatus, old: &ClusterStatus) -> u64 {
    old.cluster_id.map_or(0, |id| new.operation.ancestry.turn_against(id))
}

/// The finding at a server that has met its successor.
pub(crate) fn stopped(old: &ClusterStatus) -> Option<NamedFinding> {
    let new = old.operation.successor.as_ref()?;
    let place = new.addresses.first().map(|address| format!(" at {address}")).unwrap_or_default();
    let (id, export) = (new.cluster, how_to_export(new.shared));
    Some(Condition::Superseded.trouble(
        format!(
            "{} has the chat from before a recovery, and has stopped serving. The recovered chat {id} runs{place}, and has taken over.",
            old.node
        ),
        format!(
            "Keep the recovered chat. {export}. {REJOIN}. If the recovered chat is lost, too: roundtable recover. To keep this chat instead, stop the other one, and run here: roundtable backups take-over {id}"
        ),
    ))
}

/// The index up to which the chat of `new` has the log of its ancestor `old`.
fn shared_with(old: ClusterId, new: &ClusterStatus) -> Option<Index> {
    let original = new.operation.original.as_ref().filter(|original| original.cluster == old);
    let ancestor = new.operation.ancestry.ancestor(old).map(|ancestor| ancestor.shared.1);
    original.map(|original| original.last).or(ancestor)
}

/// The finding at the old machine of `old`, which still serves, if `new` answers at the address of one of its members.
pub(crate) fn superseded(old: &ClusterStatus, new: &ClusterStatus) -> Option<NamedFinding> {
    let shared = shared_with(old.cluster_id?, new);
    let is_later = turn(new, old) > turn(old, new) || shared.is_some() && turn(old, new) == 0;
    (is_later && new.cluster_id != old.cluster_id).then(|| {
        Condition::Superseded.trouble(
            format!(
                "{} has the chat from before a recovery. The recovered chat runs on {}, and gets no message that people write here.",
                old.node, new.node
            ),
            format!(
                "Keep the recovered chat, and stop {} and every other server of the old chat. {}. {REJOIN}",
                old.node,
                how_to_export(shared)
            ),
        )
    })
}

/// The finding at the recovered chat.
pub(super) fn original_runs(status: &ClusterStatus) -> Option<NamedFinding> {
    let address = status.operation.returned_original.as_ref()?;
    Some(Condition::OriginalRuns.trouble(
        format!("A server of the chat from before the recovery runs at {address}. This chat has no message that people have written there."),
        format!("Keep this chat, and stop every server of the old chat. {}. {REJOIN}", how_to_export(None)),
    ))
}
