//! Messages on their way from the node to the part that handles them, and how a request can end.

use std::sync::Arc;

use crate::domain::NodeId;
use crate::network::ConnId;
use crate::protocol::{Chat, Event, Message, PeerMessage, Refusal, Request, Wait};
use crate::server::core::Core;
use crate::server::step::Step;

/// A message of a client, an operator or a stranger.
#[derive(Clone, Copy)]
pub(crate) struct Incoming<'a> {
    pub(crate) conn: ConnId,
    /// The client's session, or the one that a CLIENT_JOIN asks for. Otherwise empty, like `user`.
    pub(crate) session: &'a str,
    pub(crate) user: &'a str,
    pub(crate) msg: &'a Message<Request>,
    pub(crate) step: &'a Step<'a>,
}

impl Incoming<'_> {
    /// Sends `answer` to the sender, and returns its size in bytes.
    pub(crate) fn send(&self, answer: Message<Event>) -> usize {
        self.step.cm.send_event(self.conn, answer)
    }

    /// The answer with `content`.
    pub(crate) fn answer(&self, core: &Core, content: Event) -> Message<Event> {
        core.event(content).with_id(&self.msg.message_id)
    }

    /// Sends such an [answer](Self::answer).
    pub(crate) fn reply(&self, core: &Core, content: Event) -> usize {
        self.send(self.answer(core, content))
    }

    /// Refuses it because of its type.
    pub(crate) fn out_of_place(&self) -> Refusal {
        Refusal::out_of_place(self.msg.type_name(), !self.session.is_empty())
    }

    /// Whether the sender has proven the cluster's key. Only servers and operators have it. Without a key, any direct connection counts.
    pub(crate) fn is_trusted(&self, core: &Core) -> bool {
        let network = self.step.cm;
        if core.config.key.is_some() {
            network.has_key(self.conn)
        } else {
            !network.is_relayed(self.conn)
        }
    }

    /// Whether a program on this machine has sent it. A proxy on this machine sends for anybody.
    pub(crate) fn is_local(&self, core: &Core) -> bool {
        let address = core.conns.get(&self.conn).map(|conn| conn.addr.ip().to_canonical());
        address.is_some_and(|it| it.is_loopback()) && !self.step.cm.is_relayed(self.conn)
    }

    /// Whether the sender has proven the key, or is local where there is none.
    pub(crate) fn is_of_operator(&self, core: &Core) -> bool {
        if core.config.key.is_some() { self.is_trusted(core) } else { self.is_local(core) }
    }
}

/// CHATs of one client in one room, which are handled together. There is at least one.
#[derive(Clone, Copy)]
pub(crate) struct ChatRequest<'a> {
    pub(crate) conn: ConnId,
    pub(crate) session: &'a Arc<str>,
    pub(crate) chats: &'a [Chat<'a>],
    pub(crate) step: &'a Step<'a>,
}

/// A message of another server.
#[derive(Clone, Copy)]
pub(crate) struct FromPeer<'a> {
    pub(crate) from: &'a NodeId,
    pub(crate) msg: &'a Message<PeerMessage>,
    pub(crate) step: &'a Step<'a>,
}

/// The end of a request, for now. After a refusal that [waits](Refusal::wait), the request is retried.
pub(crate) type Handled<T = ()> = Result<T, Refusal>;

/// The refusal for a request that cannot be handled yet. The server retries it first.
pub(crate) fn not_ready(reason: &str) -> Refusal {
    Refusal::not_ready(reason).after(Wait::Change)
}
