//! Findings about places that this chat shares with another one, as after a restore. Backups side by side are only a note.

use std::collections::{BTreeMap, BTreeSet};

use super::{Condition, NamedFinding, Weight};
use crate::domain::content::ClusterStatus;
use crate::domain::content::operation::Ownership;

const OWNS_BUCKET: &str = "It owns the bucket for files, so this chat only reads there, deletes nothing, and keeps new files on its disks.";
const ORDERS: &str = "It orders the certificates, so this chat gets no new ones.";
const HAS_BACKUPS: &str = "Its backups stay beside this chat's, and a restore may ask which chat you mean. A chat from before a restore or a recovery counts as another one.";
const HAS_TAKEN_OVER: &str =
    "It has taken over this chat's backups, so a restore would choose that chat.";

/// One finding for each other chat.
pub(crate) fn findings(said: &[&ClusterStatus]) -> Vec<NamedFinding> {
    let mut others: BTreeMap<_, BTreeSet<&str>> = BTreeMap::new();
    for operation in said.iter().map(|it| &it.operation) {
        let mut add = |id, what| _ = others.entry(id).or_default().insert(what);
        match operation.bucket_owner {
            Some(Ownership::Other(id)) => add(Some(id), OWNS_BUCKET),
            Some(Ownership::Unnamed) => add(None, OWNS_BUCKET),
            Some(Ownership::Own) | None => {}
        }
        if let Some(id) = operation.acme.as_ref().and_then(|it| it.left_to) {
            add(Some(id), ORDERS);
        }
        operation.replaced_by.iter().for_each(|id| add(Some(*id), HAS_TAKEN_OVER));
        operation.other_chats.iter().for_each(|id| add(Some(*id), HAS_BACKUPS));
    }
    let findings = others.into_iter().map(|(id, what)| {
        let id = id.map(|id| format!(" {id}")).unwrap_or_default();
        let weight = if what.iter().all(|shared| *shared == HAS_BACKUPS) { Weight::Note } else { Weight::Trouble };
        NamedFinding {
            condition: Condition::PlaceShared,
            weight,
            what: format!("This chat shares its backup location, bucket or domain with another chat{id}. {}", Vec::from_iter(what).join(" ")),
            remedy: Some(format!("Only if that chat is gone for good, and never in a trial: roundtable backups take-over{id}")),
        }
    });
    findings.collect()
}
