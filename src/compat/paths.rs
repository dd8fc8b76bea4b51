//! The paths and methods of the library's earlier releases that have moved or have another name.
//!
//! Each module here is re-exported by the one of the same name. New code uses none of this.
//! `tests/releases/` uses all of it.

#![allow(missing_docs, reason = "the items that they stand for have it")]

use serde::Serialize;

use crate::client::session::{Session, Step};
use crate::client::{ChatClient, Question};
use crate::domain::content::{Member, Members};
use crate::domain::{Message, NodeId};

/// Re-exported by the crate itself.
pub(crate) mod root {
    pub use crate::system::{limits as system_limits, logging, open_files, threads};

    /// Explains why a user cannot write, from the answers of several servers.
    pub mod explain {
        pub use crate::client::explain::{Answer, Finding, Weight, explain, not_asked};
    }

    /// Parses input as people type it.
    pub mod input {
        pub use crate::domain::input::duration;
    }

    /// Escapes text from outside, so that it is safe to print.
    pub mod visible {
        pub use crate::domain::visible::{visible, visible_json, visible_lines};
    }

    /// The wire protocol: see `docs/integrate/protocol.md` and `docs/reference/messages.md`.
    pub mod wire {}
}

pub(crate) mod client {
    use crate::client::{AskError, Operator};
    use crate::domain::content::{MemberContent, MemberList};

    pub fn ask_members(address: &str, request: &MemberContent) -> Result<MemberList, AskError> {
        Operator::default().ask_members(address, request, None)
    }
}

pub(crate) mod config {
    pub use crate::server::Design;
    pub use crate::server::settings::{AckRule, Retain};
}

pub(crate) mod server {
    #[cfg(feature = "replicated-log")]
    pub use crate::server::consensus::{founding as membership, raft};
    pub use crate::server::core::{dials, failure_detector, peers, presence};
    #[cfg(feature = "ring")]
    pub use crate::server::ring::{metadata, multicast, replication};

    pub mod failover {
        pub use crate::server::core::health_checks::{Failover, HealthTiming};
    }

    pub mod ordering {
        pub use crate::server::settings::{AckRule, TAIL_BYTES};
    }

    pub mod shell {
        pub use crate::server::threads::{RunningServer, ServerIo as Outside};
    }

    pub mod time_sync {
        pub use crate::domain::timestamp::not_before;
        pub use crate::server::core::time_sync::{HOLDOVER, TimeSync};
    }

    #[cfg(feature = "replicated-log")]
    pub mod total_order {
        pub use crate::domain::{Entry, Index as Seq};
        pub use crate::server::chat_state::ReplicatedStorage;
        pub use crate::server::consensus::{EntryLog, MakeState, MemberView, size_of_entry};
        pub use crate::server::replicated_log::login::password;
        pub use crate::server::replicated_log::{SnapshotCounts, forwarding};
        pub use crate::server::settings::COMPACT_AFTER;

        pub mod replicated {
            pub use crate::server::chat_state::{RoomEntry as Place, *};

            pub mod messages {
                pub use crate::server::chat_state::messages::{RoomEntry as Place, *};
            }
        }
    }
}

#[cfg(feature = "ring")]
pub(crate) mod ring {
    pub use crate::server::core::neighbours::{RingNeighbor, ServerInfo};
}

#[cfg(feature = "replicated-log")]
pub(crate) mod replicated_log {
    pub use crate::domain::{Entry, Index};
    pub use crate::server::chat_state::{self as replicated, ReplicatedStorage};
    pub use crate::server::consensus::{
        APPLIED_MAX, CheckState, EntryLog, LogReplica, MakeState, MemberView, SNAPSHOT_INDEX_MAX,
        founding as membership, raft, size_of_entry,
    };
    pub use crate::server::replicated_log::login::{self as logins, password};
}

pub(crate) mod failure_detector {
    pub use crate::server::settings::DetectorTiming;
}

pub(crate) mod limits {
    pub use crate::server::settings::ClientLimits;
}

pub(crate) mod server_node {
    pub use crate::server::settings::{NodeConfig, Timing};
}

#[doc(hidden)]
impl ChatClient {
    pub fn delete_message(&self, message_id: &str, room_id: &str) {
        self.ask(Question::Delete(room_id.to_ascii_lowercase(), message_id.into()));
    }

    pub fn ask_history(&self, room_id: &str, since_ms: u64) {
        self.ask(Question::Since(room_id.to_ascii_lowercase(), since_ms, None));
    }

    pub fn ask_members(&self, room_id: &str) {
        self.ask(Question::Members(room_id.to_ascii_lowercase()));
    }

    pub fn ask_rooms(&self) {
        self.ask(Question::Rooms);
    }

    pub fn ask_statistics(&self) {
        self.ask(Question::Statistics);
    }

    pub fn ask_status(&self) {
        self.ask(Question::Status);
    }
}

#[doc(hidden)]
impl Session {
    pub fn delete_message(&mut self, room: &str, message_id: &str) -> Step {
        self.ask(Question::Delete(room.into(), message_id.into()))
    }

    pub fn ask_history(&mut self, room: &str, since_ms: u64) -> Step {
        self.ask(Question::Since(room.into(), since_ms, None))
    }

    pub fn ask_members(&mut self, room: &str) -> Step {
        self.ask(Question::Members(room.into()))
    }

    pub fn ask_rooms(&mut self) -> Step {
        self.ask(Question::Rooms)
    }

    pub fn ask_statistics(&mut self) -> Step {
        self.ask(Question::Statistics)
    }

    pub fn ask_status(&mut self) -> Step {
        self.ask(Question::Status)
    }

    pub fn wants_password(&self) -> bool {
        self.refusal == "PASSWORD_NEEDED"
    }
}

#[doc(hidden)]
impl Message {
    #[must_use]
    pub fn saying<T: Serialize>(self, value: &T) -> Self {
        self.with_content(value)
    }
}

#[doc(hidden)]
impl Members {
    pub fn all(&self) -> impl Iterator<Item = (&NodeId, &Member)> {
        self.voters.iter().chain(&self.learners)
    }

    pub fn majority(&self) -> usize {
        self.voters.len() / 2 + 1
    }
}
