//! What every server knows of one session.

use std::sync::Arc;
use std::time::Instant;

use crate::domain::{Incarnation, NodeId, RoomId, UserId};
use crate::protocol::content::{self, Profile, SessionPresence, UserStatus};

/// A user's session on any server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SessionInfo {
    /// The id of the session, which the index of rooms shares.
    pub(super) id: Arc<str>,
    /// The user's name.
    pub user: UserId,
    /// The server that it is, or was last, connected to.
    pub node: NodeId,
    /// The incarnation of that server, in designs with a log.
    pub server: Option<Incarnation>,
    /// The number of the last change that this server has requested, in designs with a log.
    pub change: u64,
    /// The number of its connections.
    pub epoch: u64,
    /// Whether it has logged in to an account, and so shares its name with other sessions.
    pub logged_in: bool,
    /// The rooms that the session is in, sorted. A `Vec`, here and in the index of names, because a set with one entry
    /// takes 280 bytes.
    pub rooms: Vec<RoomId>,
    /// When its connection was lost, if it is away.
    pub away_since: Option<Instant>,
    /// How the user wants to be shown.
    pub profile: Option<Arc<Profile>>,
    /// Why it leaves, if it has said so.
    pub reason: String,
    /// Whether it is away because its server was lost.
    pub(crate) has_lost_server: bool,
}

impl SessionInfo {
    pub(crate) fn id(&self) -> &str {
        &self.id
    }

    /// Whether this connection wins over the session's connection `epoch` at `node`. If two servers use the same epoch, the lower id wins.
    pub(crate) fn is_later_than(&self, node: &NodeId, epoch: u64) -> bool {
        epoch < self.epoch || (epoch == self.epoch && *node > self.node)
    }

    /// The session as other servers and snapshots have it.
    pub(crate) fn told(&self) -> SessionPresence {
        let Self { user, epoch, logged_in, rooms, profile, .. } = self.clone();
        SessionPresence { user, epoch, logged_in, rooms, profile }
    }

    /// What others may know of the user, without rooms.
    pub fn status(&self) -> UserStatus {
        UserStatus {
            name: self.user.clone(),
            node: self.node.clone(),
            logged_in: self.logged_in,
            rooms: Vec::new(),
            away: None,
            profile: self.profile.as_deref().cloned().unwrap_or_default(),
        }
    }

    /// What servers tell each other of `session`, of which this is known.
    pub(crate) fn announced(&self, session: &str) -> content::Presence {
        let Self { epoch, logged_in, .. } = *self;
        let (session, reason) = (session.into(), self.reason.clone());
        content::Presence { session, epoch, logged_in, reason, ..content::Presence::default() }
    }

    /// Whether its user wants to see what was said while no client was connected.
    pub(crate) fn wants_missed(&self) -> bool {
        self.profile.as_ref().is_some_and(|profile| profile.wants_missed())
    }

    /// Whether the session has connected again since its `connection`th connection. False if the client does not count
    /// its connections.
    pub(crate) fn is_after(&self, connection: Option<u64>) -> bool {
        connection.is_some_and(|connection| connection < self.epoch)
    }
}
