//! Component 2, the membership manager: who is in the cluster, and who leads.
//!
//! A new node sends JOIN to its seeds. A node that learns of a member tells all others, so one seed
//! is enough. Nobody is ever removed: a dead member just does not answer.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use crate::message::Term;
use crate::{Id, Message};

/// The most members. Further ones are ignored.
const MEMBERS_MAX: usize = 100;

#[derive(Debug, Default)]
pub(crate) struct MembershipManager {
    pub(crate) node_id: Id,
    /// All known members, this node included. Those of a simulation have no address.
    pub(crate) peers: BTreeMap<Id, Option<SocketAddr>>,
    pub(crate) leader_id: Option<Id>,
    pub(crate) seed_peers: Vec<SocketAddr>,
}

impl MembershipManager {
    /// Takes what `source` says of a member. Only the member itself can change its address. Returns
    /// whether this was news.
    pub(crate) fn add_peer(&mut self, id: Id, addr: SocketAddr, source: Id) -> bool {
        let is_new = !self.peers.contains_key(&id);
        let is_allowed = if is_new { self.peers.len() < MEMBERS_MAX } else { source == id };
        is_allowed && self.peers.insert(id, Some(addr)) != Some(Some(addr))
    }

    pub(crate) fn others(&self) -> impl Iterator<Item = Id> {
        self.peers.keys().copied().filter(|id| *id != self.node_id)
    }

    pub(crate) fn get_higher_priority_peers(&self) -> Vec<Id> {
        self.others().filter(|id| *id > self.node_id).collect()
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.leader_id == Some(self.node_id)
    }

    /// The seeds and the JOIN for them, while this node knows no leader or no other member.
    pub(crate) fn bootstrap_join(&self, term: Term) -> Option<(Vec<SocketAddr>, Message)> {
        let is_outside = self.leader_id.is_none() || self.others().next().is_none();
        is_outside.then(|| (self.seed_peers.clone(), self.join_message(term)))
    }

    pub(crate) fn join_message(&self, term: Term) -> Message {
        Message::Join(
            term,
            self.peers.iter().filter_map(|(id, addr)| Some((*id, (*addr)?))).collect(),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn anybody_introduces_a_member_but_only_the_member_moves_it() {
        let mut members = MembershipManager { node_id: 2, ..MembershipManager::default() };
        let add = |(id, port, source)| members.add_peer(id, ([127, 0, 0, 1], port).into(), source);
        let is_news = [(1, 1, 1), (3, 3, 1), (3, 3, 3), (3, 4, 1), (3, 4, 3)].map(add);
        assert_eq!(is_news, [true, true, false, false, true]);
        assert_eq!(members.get_higher_priority_peers(), [3]);
    }
}
