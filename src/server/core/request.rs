//! Messages on their way from the node to the part that handles them, and how a request can end.

use std::sync::Arc;
use std::time::Duration;

use serde::Serialize;

use crate::domain::{Chat, Message, NodeId, RefusedRequest, RequestError};
use crate::network::ConnId;
use crate::server::core::Core;
use crate::server::step::Step;

/// A message of a client, an operator or a stranger.
#[derive(Clone, Copy)]
pub(crate) struct Request<'a> {
    pub(crate) conn: ConnId,
    /// The client's session, or the one that a CLIENT_JOIN asks for. Otherwise empty, like `user`.
    pub(crate) session: &'a str,
    pub(crate) user: &'a str,
    pub(crate) msg: &'a Message,
    pub(crate) step: &'a Step<'a>,
}

impl Request<'_> {
    /// Sends `answer` to the sender.
    pub(crate) fn send(&self, answer: &Message) {
        self.step.cm.send_to_conn(self.conn, &answer.to_frame());
    }

    /// An answer of the request's own type.
    pub(crate) fn answer(&self, core: &Core, content: &impl Serialize) -> Message {
        let answer = Message::of(self.msg.kind(), core.server_id.as_str());
        answer.with_id(&self.msg.message_id).with_content(content)
    }

    /// Sends such an [answer](Self::answer).
    pub(crate) fn reply(&self, core: &Core, content: &impl Serialize) {
        self.send(&self.answer(core, content));
    }

    /// Refuses it because of its type.
    pub(crate) fn out_of_place(&self) -> Blocked {
        let (error, reason) = self.msg.out_of_place(!self.session.is_empty());
        Blocked::RefuseBecause(error, reason)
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
pub(crate) struct PeerMessage<'a> {
    pub(crate) from: &'a NodeId,
    pub(crate) msg: &'a Message,
    pub(crate) step: &'a Step<'a>,
}

/// The end of a request, for now.
pub(crate) type Handled<T = ()> = Result<T, Blocked>;

/// Why a request was not completed: it has to wait, or it is refused.
#[derive(Clone, Debug)]
pub(crate) enum Blocked {
    /// It has to wait. The error is for a client that has waited too long.
    Wait(RequestError),
    /// It has to wait for a specific answer, which resumes the connection, but no longer than the duration.
    WaitForAnswer(RequestError, Duration),
    /// It is refused.
    Refuse(RefusedRequest),
    /// It is refused, with a reason that the error cannot hold.
    RefuseBecause(RequestError, String),
    /// It is refused like the error, but with this code and reason.
    RefuseAs(RequestError, &'static [&'static str; 2]),
}

impl From<RequestError> for Blocked {
    fn from(error: RequestError) -> Self {
        Self::Refuse(error.into())
    }
}

impl From<RefusedRequest> for Blocked {
    fn from(refusal: RefusedRequest) -> Self {
        Self::Refuse(refusal)
    }
}

/// The error for a request that cannot be handled yet. It is retried.
pub(crate) fn not_ready(message_id: &str, reason: &str) -> Blocked {
    Blocked::Wait(RequestError::NotReady { message_id: message_id.into(), reason: reason.into() })
}
