//! What each connection says that it shows. Most writes to sockets would go to people who are not looking.

use std::collections::BTreeMap;

use serde::Deserialize;

use crate::domain::Message;
use crate::network::ConnId;

/// HEARTBEAT from a client, beside [`ClientHeartbeat`](crate::domain::content::ClientHeartbeat). Earlier servers ignore it.
#[derive(Deserialize)]
struct Showing {
    shows: String,
    #[serde(default)]
    hidden: bool,
}

/// The longest id of a conversation.
const ROOM_BYTES_MAX: usize = 65;

#[derive(Debug, Default)]
pub(crate) struct Attention {
    /// The room of each connection that has said so; `None` if it is hidden.
    shown: BTreeMap<ConnId, Option<String>>,
}

impl Attention {
    /// Notes what the HEARTBEAT `msg` says, if anything.
    pub(crate) fn hear(&mut self, conn: ConnId, msg: &Message) {
        if let Ok(Showing { shows, hidden }) = msg.content.parse()
            && shows.len() <= ROOM_BYTES_MAX
        {
            self.shown.insert(conn, (!hidden).then_some(shows));
        }
    }

    pub(crate) fn forget(&mut self, conn: ConnId) {
        self.shown.remove(&conn);
    }

    pub(crate) fn is_hidden(&self, conn: ConnId) -> bool {
        self.shown.get(&conn) == Some(&None)
    }

    /// True also for a connection that has said nothing.
    pub(crate) fn may_show(&self, conn: ConnId, room_id: &str) -> bool {
        self.shown.get(&conn).is_none_or(|it| it.as_deref() == Some(room_id))
    }

    /// The connections that have said what they show.
    pub(crate) fn conns(&self) -> impl ExactSizeIterator<Item = ConnId> {
        self.shown.keys().copied()
    }
}
