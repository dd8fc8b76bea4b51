//! Findings about messages: lagging servers, held-back and unacknowledged messages, copies that differ.

use std::collections::BTreeMap;

use super::{Condition, NamedFinding, names};
use crate::domain::NodeId;
use crate::protocol::content::{ClusterStatus, RoomStatus};

/// The smallest lag that is reported, in messages: a few are always in transit.
const LAG: u64 = 50;

/// All findings about messages.
pub(super) fn findings(said: &[&ClusterStatus]) -> Vec<NamedFinding> {
    let mut all = lags(said);
    all.extend(differing_states(said));
    for status in said {
        all.extend(missing_files(status));
        for room in &status.rooms {
            all.extend(held_back(&status.node, room));
            all.extend(unacknowledged(&status.node, room));
        }
    }
    all
}

/// Servers that lack messages: of the log, or of a room in the design `ring`.
fn lags(said: &[&ClusterStatus]) -> Vec<NamedFinding> {
    let mut copies: BTreeMap<Option<&str>, Vec<(u64, &NodeId)>> = BTreeMap::new();
    for status in said {
        if let Some(order) = &status.order {
            copies.entry(None).or_default().push((order.committed, &status.node));
            continue;
        }
        for room in status.rooms.iter().filter(|room| room.replicas.contains(&status.node)) {
            copies.entry(Some(&room.room_id)).or_default().push((room.messages, &status.node));
        }
    }
    let mut all = Vec::new();
    for (room, copies) in copies {
        let Some((most, ahead)) = copies.iter().max_by_key(|(count, _)| *count) else { continue };
        for (here, node) in copies.iter().filter(|(here, _)| here + LAG <= *most) {
            let what = match room {
                Some(room) => {
                    format!("In room {room}, {node} has {here} of the {most} messages of {ahead}.")
                }
                None => format!(
                    "{node} lags {} entries behind {ahead} ({here} of {most}).",
                    most - here
                ),
            };
            let remedy = "It catches up automatically; run this again to see its progress.";
            all.push(Condition::ServerLags.note(what, remedy));
        }
    }
    all
}

/// Servers with different states after the same entry. This must never happen.
fn differing_states(said: &[&ClusterStatus]) -> Vec<NamedFinding> {
    let mut digests: BTreeMap<u64, BTreeMap<&str, Vec<&NodeId>>> = BTreeMap::new();
    for status in said {
        if let Some(storage) = &status.storage {
            let at = digests.entry(storage.applied).or_default();
            at.entry(&storage.digest).or_default().push(&status.node);
        }
    }
    let differing = digests.into_iter().filter(|(_, states)| states.len() > 1);
    differing
        .map(|(applied, states)| {
            let parts: Vec<String> = states
                .into_iter()
                .map(|(digest, nodes)| format!("{digest} on {}", names(nodes)))
                .collect();
            Condition::StatesDiffer.trouble(
                format!("The state after entry {applied} differs: {}.", parts.join(", ")),
                "This is a bug or a faulty disk. Keep the data folders, report it, and start the server that differs \
                 with an empty folder.",
            )
        })
        .collect()
}

fn missing_files(status: &ClusterStatus) -> Option<NamedFinding> {
    let (node, count) = (&status.node, status.missing_files);
    let files = if count == 1 { "file" } else { "files" };
    (count > 0).then(|| {
        Condition::FilesMissing.note(
            format!("{node} lacks {count} shared {files}."),
            "It fetches them from the others: remove or wipe no server until then. If the number stays, free space on its disk, or start \
             the server that has them. roundtable verify names their messages.",
        )
    })
}

fn held_back(node: &NodeId, room: &RoomStatus) -> Option<NamedFinding> {
    let first = room.held_back.first()?;
    let more = match room.held_back.len() {
        1 => "",
        _ => "; others wait as well",
    };
    let stamper = first.awaited.node_id();
    Some(Condition::MessageHeldBack.note(
        format!(
            "In room {} on {node}, message {} of {} (from {}) waits for message {} of {}; {} have arrived{more}.",
            room.room_id,
            first.count,
            first.origin,
            first.sender,
            first.awaited_count,
            first.awaited,
            first.here
        ),
        &format!(
            "{node} requests it from the other replicas. If this persists, only {stamper} has it: restart {stamper}."
        ),
    ))
}

fn unacknowledged(node: &NodeId, room: &RoomStatus) -> Option<NamedFinding> {
    let count = room.unacknowledged?;
    let messages = if count == 1 { "message is" } else { "messages are" };
    Some(Condition::MessageUnacknowledged.note(
        format!("In room {}, {count} {messages} not yet acknowledged by {node}.", room.room_id),
        "This is normal for a moment. If it persists, the cause is listed above.",
    ))
}
