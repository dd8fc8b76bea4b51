//! Findings about old machines that return after their chat was recovered.

use super::{Condition, NamedFinding};
use crate::domain::content::ClusterStatus;

const REJOIN: &str = "To use such a machine again, move its data folder away, get a token from the recovered chat with roundtable invite --server, and run: roundtable join TOKEN";

/// The finding at the old machine of `old`, if `new` answers at the address of one of its members.
pub(crate) fn superseded(old: &ClusterStatus, new: &ClusterStatus) -> Option<NamedFinding> {
    let original = new.operation.original.as_ref()?.cluster;
    (old.cluster_id == Some(original) && new.cluster_id != old.cluster_id).then(|| {
        Condition::Superseded.trouble(
            format!(
                "{} has the chat from before a recovery. The recovered chat runs on {}, and gets no message that people write here.",
                old.node, new.node
            ),
            format!("Stop {} and every other server of the old chat. {REJOIN}", old.node),
        )
    })
}

/// The finding at the recovered chat.
pub(super) fn original_runs(status: &ClusterStatus) -> Option<NamedFinding> {
    let address = status.operation.returned_original.as_ref()?;
    Some(Condition::OriginalRuns.trouble(
        format!("A server of the chat from before the recovery runs at {address}. This chat gets no message that people write there."),
        format!("Stop every server of the old chat. {REJOIN}"),
    ))
}
