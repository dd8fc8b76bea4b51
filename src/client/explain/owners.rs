//! Findings about places that this chat shares with another one, as after a restore. Backups side by side are only a note.

use std::collections::{BTreeMap, BTreeSet};

use super::{Condition, NamedFinding, Weight};
use crate::protocol::content::ClusterStatus;
use crate::protocol::content::operation::Ownership;

const OWNS_BUCKET: &str = "It owns the bucket for files, so this chat only reads there, deletes nothing, and keeps new files on its disks.";
const ORDERS: &str = "It orders the certificates, so this chat gets no new ones.";
const HAS_BACKUPS: &str =
    "The backups of both chats are kept, so a restore may ask which chat you mean.";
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
        if let Some(trial) = id.filter(|id| said.iter().any(|status| status.operation.trials.contains(id)))
            && what.iter().all(|shared| *shared == HAS_BACKUPS)
        {
            return Condition::PlaceShared.note(
                format!("This chat shares its backup location with another chat {trial}, which is a rehearsal of this chat. {HAS_BACKUPS}"),
                &format!("When the rehearsal is over, stop its servers, and delete backups/{trial} in the backup location."),
            );
        }
        if let Some(old) = id.filter(|id| said.iter().any(|status| status.operation.ancestry.turn_against(*id) > 0))
            && what.iter().all(|shared| *shared == HAS_BACKUPS)
        {
            return Condition::PlaceShared.note(
                format!("This chat has taken over from the chat {old}, which has later backups than the restore has read. {HAS_BACKUPS}"),
                &format!("To read them: roundtable export PLACE --chat {old} --all --html. If that chat is gone for good, then delete backups/{old} in the backup location."),
            );
        }
        let places = [(HAS_BACKUPS, "backup location"), (HAS_TAKEN_OVER, "backup location"), (OWNS_BUCKET, "bucket"), (ORDERS, "domain")];
        let places: BTreeSet<&str> = places.into_iter().filter(|(sign, _)| what.contains(sign)).map(|(_, place)| place).collect();
        let places = Vec::from_iter(places).join(" and ");
        let is_ancestor = id.is_some_and(|id| said.iter().any(|status| status.operation.ancestry.ancestor(id).is_some()));
        let id = id.map_or_default(|id| format!(" {id}"));
        let kinship = if is_ancestor { ", its original from before a restore or a recovery" } else { "" };
        let weight = if what.iter().all(|shared| *shared == HAS_BACKUPS) { Weight::Note } else { Weight::Trouble };
        NamedFinding {
            condition: Condition::PlaceShared,
            weight,
            what: format!("This chat shares its {places} with another chat{id}{kinship}. {}", Vec::from_iter(what).join(" ")),
            remedy: Some(format!("If that chat is gone for good, and this is no rehearsal, take over: roundtable backups take-over{id}")),
        }
    });
    findings.collect()
}

/// A container whose data volume is lost founds a new chat with a new key, beside the backups of the lost chat.
pub(super) fn earlier_chat(status: &ClusterStatus) -> Option<NamedFinding> {
    let operation = &status.operation;
    let has_only_first_admin = status.limits.get("accounts")?.now <= 1;
    let is_new = has_only_first_admin && operation.ancestry.is_empty() && operation.sites.is_none();
    let earlier = operation.chats_with_other_key.first().filter(|_| is_new)?;
    Some(Condition::PlaceShared.note(
        format!("This chat is new, but its backup location has backups of an earlier chat, {earlier}, which had another key."),
        "If this machine has lost that chat's data, stop the server, move its folder away, and restore with the earlier key: \
         roundtable init --restore PLACE --key-file FILE",
    ))
}
