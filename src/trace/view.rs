//! The state of a server as the cluster page draws it: the end of its log, or the clock and the hold-back queue of one room.
//!
//! Events say what happened, and a view says what is. A server makes one every [`VIEW_EVERY`] while a page watches it. A view has a
//! bounded size, and never contains the text of a message. Its names of users and rooms are removed [for strangers](View::without_names).

use std::time::Duration;

use serde::Serialize;

use crate::domain::{Incarnation, NodeId};

/// The time between two views.
pub(crate) const VIEW_EVERY: Duration = Duration::from_millis(100);
/// The most items in each list of users, entries, stamps or held-back messages.
pub(crate) const ITEMS_MAX: usize = 16;

/// The state of one server.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct View {
    /// The servers that it considers alive, itself included.
    pub(crate) live: Vec<NodeId>,
    /// The number of its clients.
    pub(crate) clients: usize,
    /// The users of the first clients.
    pub(crate) users: Vec<String>,
    #[serde(flatten)]
    pub(crate) design: DesignView,
}

/// The part of a view that depends on the design.
#[derive(Clone, Debug, Serialize)]
#[serde(untagged)]
pub(crate) enum DesignView {
    /// `sequencer` and `raft`
    Log { log: LogView },
    /// `ring`
    Ring {
        /// The servers that take part in elections, in order. The ends of a cut link do not.
        ring: Vec<NodeId>,
        /// `None` if the server has no copy of the room.
        room: Option<RoomView>,
    },
}

/// A server of a replicated log. The names are those of Figure 2 of the Raft paper.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct LogView {
    pub(crate) current_term: u64,
    pub(crate) voted_for: Option<NodeId>,
    pub(crate) voters: Vec<NodeId>,
    pub(crate) commit_index: u64,
    pub(crate) last_index: u64,
    /// The last entries, oldest first.
    pub(crate) entries: Vec<EntryView>,
    /// The time until it campaigns; `None` for a leader.
    pub(crate) timer_ms: Option<u64>,
    /// The longest time to which the timer is set.
    pub(crate) timer_max_ms: u64,
}

/// An entry of a replicated log.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct EntryView {
    pub(crate) index: u64,
    pub(crate) term: u64,
    /// Its type, such as `NOOP`.
    #[serde(rename = "type")]
    pub(crate) message_type: Option<&'static str>,
    /// The author, if it is a message in a room.
    pub(crate) author: Option<String>,
}

/// An incarnation and a number of its messages: an entry of a vector clock, or the message with that number.
pub(crate) type Stamp = (Incarnation, u64);

/// A server's copy of a room in the design `ring`.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct RoomView {
    pub(crate) name: Option<String>,
    /// The vector clock. Of a long one, the entries of the latest incarnations.
    pub(crate) clock: Vec<Stamp>,
    /// The last delivered messages, in the order of delivery.
    pub(crate) delivered: Vec<Stamp>,
    /// The length of the hold-back queue.
    pub(crate) held_count: usize,
    /// Its first messages.
    pub(crate) held: Vec<HeldView>,
}

/// A message in the hold-back queue.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct HeldView {
    pub(crate) stamp: Stamp,
    /// The message that must be delivered first.
    pub(crate) awaits: Stamp,
}

impl View {
    /// The part that a stranger may see: servers and numbers.
    ///
    /// The code lists the fields that remain, so that a new field cannot leak.
    pub(crate) fn without_names(self) -> Self {
        let design = match self.design {
            DesignView::Log { log } => DesignView::Log { log: log.without_names() },
            DesignView::Ring { ring, room } => {
                DesignView::Ring { ring, room: room.map(RoomView::without_names) }
            }
        };
        Self { live: self.live, clients: self.clients, users: Vec::new(), design }
    }
}

impl LogView {
    fn without_names(self) -> Self {
        let bare = |EntryView { index, term, .. }| EntryView {
            index,
            term,
            message_type: None,
            author: None,
        };
        Self {
            current_term: self.current_term,
            voted_for: self.voted_for,
            voters: self.voters,
            commit_index: self.commit_index,
            last_index: self.last_index,
            entries: self.entries.into_iter().map(bare).collect(),
            timer_ms: self.timer_ms,
            timer_max_ms: self.timer_max_ms,
        }
    }
}

impl RoomView {
    fn without_names(self) -> Self {
        let Self { clock, delivered, held_count, held, name: _ } = self;
        Self { name: None, clock, delivered, held_count, held }
    }
}
