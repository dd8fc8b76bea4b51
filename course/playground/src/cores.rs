//! The cores whose private fields the lecture view draws: timers, votes, match indexes and lazy links.
//!
//! Only a field's own module can read it. So these modules include the core's code, and add
//! methods that read, or that break a rule for a challenge. The programs that students study need neither.

#![allow(dead_code, reason = "only the programs' threads use some parts")]
#![allow(unreachable_pub, reason = "the files of gossip belong to a library")]

#[path = "../../programs/raft/src"]
pub(crate) mod raft {
    pub(crate) mod message;
    pub(crate) mod message_storage;
    pub(crate) mod node;
}

pub(crate) mod consensus {
    include!(concat!(env!("OUT_DIR"), "/mod.rs"));

    impl Raft {
        pub(crate) fn election_due(&self) -> Duration {
            self.election_due
        }

        /// How many votes this server has, if it is a candidate.
        pub(crate) fn votes(&self) -> Option<usize> {
            if let Role::Candidate { votes } = &self.role { Some(votes.len()) } else { None }
        }

        /// At a leader: one index of each follower.
        fn indexes(&self, pick: fn(&Progress) -> usize) -> Option<BTreeMap<&str, usize>> {
            let Role::Leader { followers } = &self.role else { return None };
            Some(followers.iter().map(|(id, progress)| (id.as_str(), pick(progress))).collect())
        }

        pub(crate) fn match_indexes(&self) -> Option<BTreeMap<&str, usize>> {
            self.indexes(|progress| progress.match_index)
        }

        pub(crate) fn next_indexes(&self) -> Option<BTreeMap<&str, usize>> {
            self.indexes(|progress| progress.next_index)
        }

        pub(crate) fn vote(&self) -> Option<&str> {
            self.durable.voted_for()
        }
    }

    /// What a core does if a rule is removed.
    impl Raft {
        pub(crate) fn forget_vote(&mut self) {
            self.durable.save(Record::Term { term: self.durable.term(), voted_for: None });
        }

        /// At a leader: commits what a majority has, whatever its term.
        pub(crate) fn commit_any_term(&mut self) {
            let Some(matched) = self.match_indexes() else { return };
            let mut indexes: Vec<_> =
                matched.into_values().chain([self.durable.last_index()]).collect();
            indexes.sort_unstable();
            self.commit_index = self.commit_index.max(indexes[indexes.len() - self.majority()]);
        }

        /// Takes the latest round as answered, and sends none of its probes.
        pub(crate) fn skip_round(&mut self) {
            for (peer, body) in std::mem::take(&mut self.outbox) {
                match body {
                    Body::Probe { round, .. } => self.handle_probed(&peer, round),
                    other => self.send(&peer, other),
                }
            }
        }
    }
}

pub(crate) mod failure_detector {
    include!(concat!(env!("OUT_DIR"), "/failure_detector.rs"));

    /// The simulated time. The `Instant` of `std` can only be read from a clock.
    #[derive(Clone, Copy, Debug)]
    pub struct Instant(pub(crate) Duration);

    impl Instant {
        fn duration_since(self, earlier: Instant) -> Duration {
            self.0.saturating_sub(earlier.0)
        }
    }
}

#[path = "../../programs/gossip/src"]
pub(crate) mod gossip {
    pub(crate) mod message;
}

pub(crate) mod plumtree {
    impl Plumtree {
        pub(crate) fn is_lazy(&self, origin: Id, neighbour: Id) -> bool {
            self.streams.get(&origin).is_some_and(|stream| stream.lazy.contains(&neighbour))
        }

        pub(crate) fn next_graft(&self) -> Option<Duration> {
            self.streams.values().filter_map(|stream| stream.graft_at).min()
        }
    }

    include!(concat!(env!("OUT_DIR"), "/plumtree.rs"));
}
