//! Decides whether a cluster has recovered, from the STATUS of its servers.
//!
//! ```text
//!   fault over ─▶ recovered: all agree on a leader, and each replica lacks at most a few messages, since users send more
//!                   │ users send no new messages
//!                   ▼
//!                 equal: each replica is complete ─▶ users send messages again
//! ```
//!
//! Two pure functions of all STATUS answers, and [`wait_for`], which asks the servers until one of the functions is satisfied.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::local_cluster::{LocalCluster, ServerProcess};
use roundtable::domain::NodeId;
use roundtable::protocol::content::{ClusterStatus, RoomStatus};

/// How many messages a replica may lack while users send messages, since a few are always in flight.
const LEVEL: u64 = 200;

/// Returns the reason why a cluster has not recovered, if so. The argument has the STATUS of all servers.
pub(crate) type Judge = fn(&[ClusterStatus]) -> Option<String>;

/// Waits until `judge` has no objection. Returns false if stopped; the error has the last objection after `limit`.
pub(crate) fn wait_for(
    cluster: &mut LocalCluster,
    limit: Duration,
    judge: Judge,
) -> Result<bool, String> {
    let mut reason = String::new();
    let rested = cluster.wait_until(limit, |cluster| {
        if let Some(ended) = cluster.ended() {
            return Some(Err(ended));
        }
        match statuses_of(cluster).map_or_else(Some, |statuses| judge(&statuses)) {
            None => return Some(Ok(())),
            Some(why) => reason = why,
        }
        None
    });
    match rested {
        Some(rested) => rested.map(|()| true),
        None if !cluster.pause(Duration::ZERO) => Ok(false),
        None => Err(format!("{reason} after {} s", limit.as_secs())),
    }
}

/// The STATUS of all servers, or the server that does not answer.
fn statuses_of(cluster: &LocalCluster) -> Result<Vec<ClusterStatus>, String> {
    let said = |server: &ServerProcess| {
        server.status().ok_or_else(|| format!("{} does not answer", server.id()))
    };
    cluster.servers().iter().map(said).collect()
}

/// How many readable messages `server` reports; `None` if it does not answer.
pub(crate) fn messages_of(server: &ServerProcess) -> Option<u64> {
    server.status().map(|status| status.rooms.iter().map(|room| room.messages).sum())
}

/// Checks that the servers have recovered while users send messages: they agree on a leader, all are in the ring, and no replica lacks many
/// messages.
pub(crate) fn find_lagging(statuses: &[ClusterStatus]) -> Option<String> {
    let fault = |status: &ClusterStatus| {
        let fault = status.disk_fault.as_ref()?;
        Some(format!("{} cannot write its log: {fault}", status.node))
    };
    if let Some(fault) = statuses.iter().find_map(fault) {
        return Some(fault);
    }
    let leader = &statuses.first()?.leader;
    if leader.is_none() || statuses.iter().any(|status| status.leader != *leader) {
        return Some("the servers do not agree on a leader".into());
    }
    let missing = statuses.iter().find(|status| status.ring.len() != statuses.len());
    if let Some(status) = missing {
        return Some(format!("a server is missing in the ring of {}", status.node));
    }
    let orders = || statuses.iter().filter_map(|status| Some((status, status.order.as_ref()?)));
    let ahead = orders().map(|(_, order)| order.committed).max();
    for (status, order) in orders() {
        let lags = order.committed + LEVEL < ahead.unwrap_or_default();
        let lags = lags.then(|| format!("{} has not caught up", status.node));
        if let Some(reason) = order.waits_for.clone().or(lags) {
            return Some(reason);
        }
    }
    let copies: Vec<(&ClusterStatus, &RoomStatus)> =
        rooms_of(statuses).filter(|(status, room)| room.replicas.contains(&status.node)).collect();
    let behind = copies.iter().find(|(_, room)| {
        let mut of_room = copies.iter().filter(|(_, other)| other.room_id == room.room_id);
        of_room.any(|(_, other)| other.messages > room.messages + LEVEL)
    });
    behind.map(|(status, room)| format!("{} lacks messages of {}", status.node, room.room_id))
}

/// Checks that every disk has all its messages, while no user sends new ones. After that any single disk may be lost.
pub(crate) fn unequal(statuses: &[ClusterStatus]) -> Option<String> {
    find_lagging(statuses).or_else(|| unequal_orders(statuses)).or_else(|| {
        let rooms: BTreeSet<&str> =
            rooms_of(statuses).map(|(_, room)| room.room_id.as_str()).collect();
        rooms.into_iter().find_map(|room_id| unequal_room(room_id, statuses))
    })
}

fn rooms_of(statuses: &[ClusterStatus]) -> impl Iterator<Item = (&ClusterStatus, &RoomStatus)> {
    statuses.iter().flat_map(|status| status.rooms.iter().map(move |room| (status, room)))
}

/// In the designs with one order: a server whose log is incomplete, or that does not count as a voter.
fn unequal_orders(statuses: &[ClusterStatus]) -> Option<String> {
    let place = |status: &ClusterStatus| {
        let order = status.order.as_ref();
        (order.map(|order| order.committed), status.storage.clone())
    };
    let first = statuses.first()?;
    for status in statuses {
        if place(status) != place(first) {
            return Some(format!("{} and {} hold different orders", first.node, status.node));
        }
        let Some(order) = &status.order else { continue };
        if let Some(server) = order.wiped.first().or(order.learners.first()) {
            return Some(format!("{server} is not yet a voter for {}", status.node));
        }
    }
    None
}

/// What is wrong with the replicas of one room.
fn unequal_room(room_id: &str, statuses: &[ClusterStatus]) -> Option<String> {
    let mut copies: Vec<(&ClusterStatus, &RoomStatus)> = Vec::new();
    for status in statuses {
        match status.rooms.iter().find(|room| room.room_id == room_id) {
            Some(room) => copies.push((status, room)),
            None => return Some(format!("{} does not know {room_id}", status.node)),
        }
    }
    let (first, known) = copies.first()?;
    if let Some((other, _)) = copies.iter().find(|(_, room)| room.host != known.host) {
        let (one, other) = (&first.node, &other.node);
        return Some(format!("{one} and {other} have different hosts for {room_id}"));
    }
    let mut replicas: BTreeSet<&NodeId> = copies.iter().flat_map(|copy| &copy.1.replicas).collect();
    // The host of a room replicates it to the next server in the ring.
    let host = known.host.as_ref();
    let place = first.ring.iter().position(|id| Some(id) == host);
    replicas.extend(host);
    replicas.extend(place.map(|place| &first.ring[(place + 1) % first.ring.len()]));
    // A replica that is no longer needed may be old. But it must not have messages that the others lack.
    let most = copies.iter().map(|(_, room)| room.messages).max().unwrap_or_default();
    for (status, room) in copies.iter().filter(|(status, _)| replicas.contains(&status.node)) {
        let node = &status.node;
        if !room.replicas.contains(node) {
            return Some(format!("{node} is not yet a replica of {room_id}"));
        }
        if room.messages != most || !room.held_back.is_empty() {
            let (has, waits) = (room.messages, room.held_back.len());
            let waits = if waits > 0 { " (and some held back)" } else { "" };
            return Some(format!("{node} has {has}{waits} of {most} messages of {room_id}"));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use roundtable::protocol::content::{HeldBack, OrderStatus, StorageStatus};

    const ROOM: &str = "lobby";

    fn ids(names: &[&'static str]) -> Vec<NodeId> {
        names.iter().map(|name| NodeId::from(*name)).collect()
    }

    /// Three servers of a ring: n1 hosts the room, n2 is its neighbour, n3 has no member in it.
    fn ring() -> [ClusterStatus; 3] {
        ["n1", "n2", "n3"].map(|node| {
            let json = serde_json::json!({
                "node": node, "state": "FOLLOWER", "leader": "n3", "term": 1, "design": "ring", "cluster": "c",
                "servers": [], "ring": ["n1", "n2", "n3"],
                "rooms": [{
                    "room_id": ROOM, "host": "n1", "replicas": ["n1", "n2"], "members": [],
                    "messages": if node == "n3" { 0 } else { 70 }
                }]
            });
            serde_json::from_value(json).unwrap()
        })
    }

    /// Three servers with one order.
    fn orders() -> [ClusterStatus; 3] {
        ring().map(|mut status| {
            status.rooms[0].host = None;
            status.rooms[0].replicas = ids(&["n1", "n2", "n3"]);
            status.rooms[0].messages = 70;
            status.storage = Some(StorageStatus { applied: 80, digest: "aa".into(), head: None });
            status.order = Some(OrderStatus { committed: 80, ..OrderStatus::default() });
            status
        })
    }

    /// Checks the result of both functions for `statuses`, modified by `change`.
    fn check(
        mut statuses: [ClusterStatus; 3],
        change: impl Fn(&mut [ClusterStatus; 3]),
        expected: [&str; 2],
    ) {
        change(&mut statuses);
        let said = [find_lagging(&statuses), unequal(&statuses)].map(Option::unwrap_or_default);
        assert_eq!(said, expected);
    }

    #[test]
    fn a_whole_cluster_is_at_rest() {
        check(ring(), |_| (), ["", ""]);
        check(orders(), |_| (), ["", ""]);
    }

    #[test]
    fn who_is_not_one_is_not_at_rest() {
        let leader = "the servers do not agree on a leader";
        check(ring(), |all| all[1].leader = None, [leader; 2]);
        check(ring(), |all| all.iter_mut().for_each(|one| one.leader = None), [leader; 2]);
        let missing = "a server is missing in the ring of n2";
        check(ring(), |all| all[1].ring = ids(&["n1", "n2"]), [missing; 2]);
        let full = |all: &mut [ClusterStatus; 3]| all[2].disk_fault = Some("no space".into());
        check(ring(), full, ["n3 cannot write its log: no space"; 2]);
        let waits = |all: &mut [ClusterStatus; 3]| {
            all[2].order.as_mut().unwrap().waits_for = Some("n1 is wiped".into());
        };
        check(orders(), waits, ["n1 is wiped"; 2]);
    }

    #[test]
    fn a_few_messages_are_nothing_to_people_who_talk_and_everything_before_a_disk_is_lost() {
        let few = |all: &mut [ClusterStatus; 3]| all[1].rooms[0].messages = 69;
        check(ring(), few, ["", "n2 has 69 of 70 messages of lobby"]);
        let many = |all: &mut [ClusterStatus; 3]| all[0].rooms[0].messages = 70 + LEVEL + 1;
        check(ring(), many, ["n2 lacks messages of lobby"; 2]);
        let lags = |all: &mut [ClusterStatus; 3]| all[1].order.as_mut().unwrap().committed = 79;
        check(orders(), lags, ["", "n1 and n2 hold different orders"]);
        let far =
            |all: &mut [ClusterStatus; 3]| all[0].order.as_mut().unwrap().committed = 81 + LEVEL;
        check(orders(), far, ["n2 has not caught up"; 2]);
        let digest =
            |all: &mut [ClusterStatus; 3]| all[2].storage.as_mut().unwrap().digest = "bb".into();
        check(orders(), digest, ["", "n1 and n3 hold different orders"]);
        let count = |all: &mut [ClusterStatus; 3]| all[2].rooms[0].messages = 71;
        check(orders(), count, ["", "n1 has 70 of 71 messages of lobby"]);
    }

    #[test]
    fn who_has_to_be_a_replica_has_to_say_so_itself() {
        // The others rely on n2, which was wiped and does not know about the room yet.
        let wiped = |all: &mut [ClusterStatus; 3]| {
            all[1].rooms[0].replicas = ids(&["n1"]);
            all[1].rooms[0].messages = 0;
        };
        check(ring(), wiped, ["", "n2 is not yet a replica of lobby"]);
        // No server reports that it is a replica, although its place in the ring requires it.
        let nobody = |all: &mut [ClusterStatus; 3]| {
            wiped(all);
            all[0].rooms[0].replicas = ids(&["n1"]);
            all[2].rooms[0].replicas = ids(&["n1"]);
        };
        check(ring(), nobody, ["", "n2 is not yet a replica of lobby"]);
        check(ring(), |all| all[1].rooms.clear(), ["", "n2 does not know lobby"]);
        let host = |all: &mut [ClusterStatus; 3]| all[2].rooms[0].host = Some("n2".into());
        check(ring(), host, ["", "n1 and n3 have different hosts for lobby"]);
    }

    #[test]
    fn what_is_held_where_nobody_looks_for_it_is_lacked_by_the_others() {
        let spare = |all: &mut [ClusterStatus; 3]| all[2].rooms[0].messages = 60;
        check(ring(), spare, ["", ""]);
        let only = |all: &mut [ClusterStatus; 3]| all[2].rooms[0].messages = 71;
        check(ring(), only, ["", "n1 has 70 of 71 messages of lobby"]);
    }

    #[test]
    fn a_message_that_waits_for_another_one_is_not_held_yet() {
        let waits = |all: &mut [ClusterStatus; 3]| {
            all[0].rooms[0].held_back = vec![HeldBack {
                sender: "alice".into(),
                origin: "n3.1-aaaa".into(),
                count: 2,
                awaited: "n3.1-aaaa".into(),
                awaited_count: 1,
                here: 0,
            }];
        };
        check(ring(), waits, ["", "n1 has 70 (and some held back) of 70 messages of lobby"]);
    }

    #[test]
    fn a_voter_that_cannot_say_yes_is_no_copy_to_count_on() {
        let wiped = |all: &mut [ClusterStatus; 3]| {
            all[0].order.as_mut().unwrap().wiped = ids(&["n2"]);
        };
        check(orders(), wiped, ["", "n2 is not yet a voter for n1"]);
        let learner = |all: &mut [ClusterStatus; 3]| {
            all[0].order.as_mut().unwrap().learners = ids(&["n3"]);
        };
        check(orders(), learner, ["", "n3 is not yet a voter for n1"]);
    }
}
