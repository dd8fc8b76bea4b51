//! The interface between the server core, which all designs share, and the replication protocol of each design.
//!
//! ```text
//!                     ┌── Ring      causal order, rooms on a few servers each      ring
//!   dyn Engine ◀──────┤
//!                     └── LogEngine one total order, in a replicated log           sequencer, raft
//! ```
//!
//! An engine is responsible for names, order, storage and positions. It receives the [`Core`], does all I/O through the
//! [`Step`], and calls nothing above itself.

use std::any::Any;
use std::collections::BTreeSet;
use std::fmt::Debug;
use std::time::Instant;

use crate::domain::{Address, ClusterId, NodeId, RoomId, Term};
use crate::network::ConnId;
use crate::protocol::content::settings::Report;
use crate::protocol::content::{ClientJoin, ClusterStatus, Hello, JoinRoom, Welcome};
use crate::protocol::{Envelope, Message, PeerMessage, Refusal, Request};
use crate::server::ServerState;
use crate::server::core::{ChatRequest, Core, FromPeer, Handled, Incoming};
use crate::server::step::Step;
use crate::storage::LogEvent;
use crate::trace::view::DesignView;

mod recovery;

pub(super) use recovery::Recovery;

/// Events of connections, sessions and other servers that the engine must know about.
#[derive(Clone, Debug)]
pub(super) enum CoreEvent {
    /// The connection ended.
    ConnectionEnded(ConnId),
    /// The connection of the session ended. The session may resume, here or on another server.
    ClientGone(String),
    /// The session left the room, or all rooms. It must not be sent any more of the history.
    Left { session: String, room_id: Option<RoomId> },
    /// A session joined or left the room.
    RoomChanged(RoomId),
    /// The free disk space of a server changed.
    DisksChanged,
    /// The set of live servers changed.
    RingChanged,
    /// This server connected. Earlier messages to it may be lost, and it may lack recent ones.
    ServerMet(NodeId),
    /// The server has the list of sessions. The engine may now send it messages.
    ServerReady(Box<Hello>),
    /// The connected server and this one belong to the cluster with these ids.
    ClusterKnown(BTreeSet<ClusterId>),
    /// A dial of a server of this site has succeeded.
    SiteReached(ConnId, String),
    /// This server is dead.
    ServerFailed(NodeId),
    /// The ring was closed without a server, which may have led.
    ServerGone,
    /// Others reach this server at a new address.
    Moved(Address),
    /// This server is about to stop. Another one should take over leadership.
    Resigning,
}

/// Who is told about rooms.
#[derive(Clone, Copy, Debug)]
pub(super) enum Reader<'a> {
    /// An operator is told about all rooms.
    Operator,
    /// A client's session is told about those that it may read.
    Session(&'a str),
    /// Somebody who has not joined is told about public rooms.
    Stranger,
}

/// The leadership as known to this server.
#[derive(Clone, Debug)]
pub(super) struct Leadership<'a> {
    /// The leader, which may be this server.
    pub(super) leader: Option<NodeId>,
    /// The highest term that had a leader.
    pub(super) term: Option<&'a Term>,
    /// The role of this server.
    pub(super) state: ServerState,
}

/// What an engine has left to do at the end of a step.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Settled {
    /// Whether another step could do more at once.
    pub(super) has_more_to_do: bool,
    /// Whether passwords are waiting to be checked.
    pub(super) has_passwords: bool,
    /// Whether this server resigned as leader and its successor does not lead yet.
    pub(super) hands_over: bool,
}

/// The replication protocol of a design.
pub(super) trait Engine: Any + Debug + Recovery + Send {
    /// The leader, term and role.
    fn leadership<'a>(&'a self, core: &'a Core) -> Leadership<'a>;

    /// What prevents the election of a leader, in words for an operator.
    fn waits_for(&self, _core: &Core) -> Option<String> {
        None
    }

    /// Connects the session to this server, if its client may join. Returns true if it has logged in, and false
    /// if it is a guest.
    fn admit(&mut self, core: &mut Core, request: Incoming, join: &ClientJoin) -> Handled<bool> {
        let Incoming { msg, .. } = request;
        let has_password = core.check_shared_password(msg, join)?;
        core.admit_session(request, join).map(|()| has_password)
    }

    /// Accepts `session`, and adds to `welcome` what the design knows.
    fn welcome(&mut self, _: &Core, _session: &str, _: &ClientJoin, _: &mut Welcome) {}

    /// Handles JOIN_ROOM: the client becomes a member and is sent the history that it asked for, or the request waits.
    fn join_room(&mut self, core: &mut Core, request: Incoming, join: &JoinRoom) -> Handled;

    /// The number of rooms whose history `session` is still being sent. With `room_id`, counts only that room.
    fn count_replays(&self, session: &str, room_id: Option<&str>) -> usize;

    /// Handles CHATs of a member in one room: the first, and as many others as possible now. Returns the number
    /// handled.
    fn publish(&mut self, core: &mut Core, sent: ChatRequest) -> Handled<usize>;

    /// Handles a client's question or command, or waits for the latest entries for its HEARTBEAT. Handles MEMBER or ACCOUNT of an
    /// operator, who has no session and may only list the members unless it is trusted.
    fn request(&mut self, core: &mut Core, request: Incoming) -> Handled {
        match &request.msg.content {
            Request::Heartbeat(_) => Ok(()),
            Request::Users(asked) => {
                core.answer_users(request, asked.clone(), |_| true, |_, _| {});
                Ok(())
            }
            _ => Err(self
                .lack_for(core, request.msg.type_name())
                .unwrap_or_else(|| request.out_of_place())),
        }
    }

    /// The refusal of all requests of the type `type_name`, if this design lacks their feature.
    fn lack_for(&self, core: &Core, type_name: &str) -> Option<Refusal> {
        Request::feature_of(type_name)
            .map(|feature| core.unsupported(feature).advising(&[Request::NEEDS_RAFT]))
    }

    /// Decodes a message of another server. The designs use some types for different contents.
    fn decode(&self, envelope: &Envelope) -> Result<Message<PeerMessage>, Refusal>;

    /// Handles a message of another server. False if the core has to handle it too.
    fn peer_message(&mut self, core: &mut Core, peer: FromPeer) -> Result<bool, Refusal>;

    /// Handles an event of a connection, a session or another server.
    fn on_event(&mut self, core: &mut Core, event: CoreEvent, step: &Step);

    /// Handles an event of the log.
    fn on_log_event(&mut self, core: &mut Core, event: LogEvent);

    /// Sends a heartbeat to the other servers.
    fn heartbeat(&mut self, core: &mut Core, step: &Step);

    /// Does periodic work: holds an election if one is due, and accepts clients once it can serve them.
    fn tick(&mut self, core: &mut Core, step: &Step);

    /// Completes a batch of messages: shows, acknowledges and replicates what is due.
    fn settle(&mut self, core: &mut Core, step: &Step) -> Settled;

    /// The number of rooms on all servers.
    fn count_rooms(&self, core: &Core) -> usize;

    /// Whether the room or the conversation `room_id` exists.
    fn has_room(&self, core: &Core, room_id: &str) -> bool;

    /// Whether `room_id` is on the list of the account of `session`.
    fn is_listed(&self, _session: &str, _room_id: &str) -> bool {
        false
    }

    /// Whether `reader` may know of the room `room_id`.
    fn may_know(&self, _core: &Core, _reader: Reader, _room_id: &str) -> bool {
        true
    }

    /// Whether `session` may use `room_id` without joining it: see [`visits`](crate::protocol::content::Wishes::visits).
    fn may_visit(&self, _core: &Core, _session: &str, _room_id: &str) -> bool {
        false
    }

    /// Whether the message `message_id` of `session` is stored already, or is queued for another site.
    fn has_accepted(&self, _session: &str, _message_id: &str) -> bool {
        false
    }

    /// The first rooms after the name `after` that `reader` may know of, at least `most` of them if there are that many.
    fn room_names(&self, core: &Core, reader: Reader, after: &str, most: usize)
    -> BTreeSet<RoomId>;

    /// What the cluster page shows of the design at `now`.
    fn view(&self, core: &Core, now: Instant) -> DesignView;

    /// Adds to `status` what the design knows about the server and each listed room, such as its replicas and number of
    /// messages.
    fn describe(&self, core: &Core, status: &mut ClusterStatus);

    /// The chat's settings for a status, if the design stores them.
    fn settings_report(&self, _core: &Core) -> Option<Report> {
        None
    }
}
