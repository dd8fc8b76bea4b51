//! STATUS, as an operator's question: what would this command delete, displace or leave unprotected?

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::domain::ids::Name;
use crate::domain::{ClusterId, NodeId};

/// The question. It changes nothing.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct PlanRequest {
    pub(crate) intent: Intent,
}

/// What the operator is about to do. Rooms and accounts are named by their ids.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum Intent {
    RemoveServer {
        id: NodeId,
    },
    /// Remove an account with its messages.
    EraseAccount {
        name: Name,
    },
    /// Delete the messages of an earlier account with the name of a present one.
    EraseFormer {
        name: Name,
    },
    DeleteRoom {
        room: Name,
    },
    StopCertificates,
    TakeOver {
        from: Option<ClusterId>,
    },
    MoveRooms {
        names: Vec<String>,
        to: Name,
    },
    MoveAccounts {
        names: Vec<String>,
        to: Name,
    },
    RemoveSite {
        name: Name,
        lost: bool,
    },
    /// `to` has servers of another site, if the backup is older than the first link.
    ResumeSite {
        to: Vec<String>,
    },
}

/// The answer. A server that does not know the intent sends its status instead, which has no `plan`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct PlanAnswer {
    pub(crate) plan: Option<Plan>,
}

/// The consequences of one command, as sentences.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Plan {
    /// These need consent, and are recorded. They name no account and no room, because the audit trail outlasts those.
    pub(crate) losses: Vec<String>,
    pub(crate) notes: BTreeSet<String>,
    /// Why the command would do nothing. A dry run fails with this; otherwise the command gives its own answer.
    pub(crate) obstacle: Option<String>,
    /// Why the servers refuse the command, even with consent.
    pub(crate) veto: Option<String>,
    /// Whether a loss is only assumed, because another site did not answer.
    pub(crate) is_partial: bool,
    /// The `backup-to` and the cluster of an old home, if the new home makes no backups.
    pub(crate) ended_backups: Option<(String, ClusterId)>,
}

impl Plan {
    pub(crate) fn blocked(obstacle: String) -> Self {
        Self { obstacle: Some(obstacle), ..Self::default() }
    }

    pub(crate) fn lose(&mut self, loss: String) {
        if !self.losses.contains(&loss) {
            self.losses.push(loss);
        }
    }

    pub(crate) fn note(&mut self, note: String) {
        self.notes.insert(note);
    }
}
