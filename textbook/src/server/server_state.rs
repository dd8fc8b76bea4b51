//! Where a server stands in the election.
//!
//! ```text
//!                                          ┌──▶ LEADER ────┐
//!   ──▶ LOOKING ──▶ ELECTION_IN_PROGRESS ──┤               │
//!          ▲                               └──▶ FOLLOWER ──┤
//!          └────────────── a server comes or goes ─────────┘
//! ```

/// The state of a server.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ServerState {
    /// It knows no leader, and has not yet begun an election. Every server starts here.
    #[default]
    Looking,
    /// Another server leads.
    Follower,
    /// This server leads.
    Leader,
    /// It has sent its probes, and waits for the result.
    ElectionInProgress,
}

impl ServerState {
    /// The state of `server_id` once `leader_id` is elected.
    pub fn after_election(server_id: &str, leader_id: &str) -> ServerState {
        if server_id == leader_id { ServerState::Leader } else { ServerState::Follower }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_winner_leads_and_the_others_follow() {
        assert_eq!(ServerState::after_election("n3", "n3"), ServerState::Leader);
        assert_eq!(ServerState::after_election("n1", "n3"), ServerState::Follower);
    }
}
