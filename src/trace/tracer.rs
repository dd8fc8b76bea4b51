//! Records the steps of one run of a server.
//!
//! ```text
//!   begin(time) ─▶ received, timer, … ─▶ what the step sends ─▶ taken(standing) ─▶ end(standing) ─▶ sink
//!                  the cause             through `Traced`        what changed
//! ```
//!
//! All calls happen under the server's lock, so the trace has the order of the events. A state change is recorded after
//! its cause and before the messages that the step sent because of it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::sync::Arc;

use parking_lot::Mutex;

use super::entry::{Entry, What, Who};
use super::event::Run;
use super::network::Traced;
use crate::domain::{Incarnation, NodeId, ServerState, Term};
use crate::network::{ConnId, Network};
use crate::protocol::{Chat, Envelope, Frame};
use crate::storage::LogIndex;

/// Longer frame names are ignored: no server creates them.
const FRAME_NAME_BYTES_MAX: usize = 120;

/// Receives the events of steps. It must not block.
pub trait Sink: Debug + Send + Sync {
    /// Takes the events of one step, in order.
    fn put(&self, entries: Vec<Entry>);

    /// Whether texts are shown to anybody. Otherwise only a part of the events is needed.
    fn shows_texts(&self) -> bool {
        true
    }
}

/// The status of a server, as far as other servers need it. By default it knows no other one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Standing {
    /// Its role in the election.
    pub state: ServerState,
    /// The leader that it follows, perhaps itself.
    pub leader: Option<NodeId>,
    /// The current term.
    pub term: Option<Term>,
    /// Whether it accepts clients.
    pub ready: bool,
    /// The other servers that it considers alive.
    pub live: BTreeSet<NodeId>,
    /// The random id of its cluster, if it has one.
    pub cluster_id: Option<String>,
}

impl Standing {
    /// Describes the differences from `before`.
    pub(super) fn changes_since(&self, before: &Self) -> String {
        let mut said = Vec::new();
        let role =
            |standing: &Self| (standing.state, standing.leader.clone(), standing.term.clone());
        if role(self) != role(before) {
            said.push(self.role());
        }
        said.extend(before.live.difference(&self.live).map(|id| format!("declares {id} dead")));
        said.extend(self.live.difference(&before.live).map(|id| format!("finds {id} alive")));
        if self.ready && !before.ready {
            said.push("accepts clients".into());
        }
        if self.cluster_id != before.cluster_id {
            let id = self.cluster_id.as_deref().unwrap_or("none");
            said.push(format!("belongs to the cluster with id {id}"));
        }
        said.join("; ")
    }

    fn role(&self) -> String {
        let term = self.term.as_ref().map_or_default(|term| format!(" in term {term}"));
        match (self.state, &self.leader) {
            (ServerState::Leader, _) => format!("leads{term}"),
            (ServerState::ElectionInProgress, _) => "campaigns for leadership".into(),
            (_, Some(leader)) => format!("follows {leader}{term}"),
            (_, None) => "knows no leader".into(),
        }
    }
}

/// Records the events of one server.
#[derive(Debug)]
pub struct Tracer {
    node: NodeId,
    /// The incarnation as a JSON string without the closing quote. The names of frames begin with it.
    name: String,
    sink: Box<dyn Sink>,
    /// A leaf lock: nothing else is locked under it.
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    now_us: u64,
    /// The events of the current step.
    entries: Vec<Entry>,
    /// The index after the last cause in `entries`, where a state change is inserted.
    cause: usize,
    /// A timer that fired and had no effect yet.
    timer: Option<&'static str>,
    who: BTreeMap<ConnId, Who>,
    links: BTreeMap<NodeId, ConnId>,
    /// Connections whose last message must be handled again. Its repetition is not recorded.
    waiting: BTreeSet<ConnId>,
    frames: u64,
    standing: Standing,
}

impl Tracer {
    /// Begins a trace, with `run` in its first line.
    pub fn new(
        node: &NodeId,
        life: &Incarnation,
        run: Run,
        time_us: u64,
        sink: Box<dyn Sink>,
    ) -> Self {
        let entry = Entry { node: node.clone(), time_us, what: What::Start(run) };
        sink.put(vec![entry]);
        // A string always serialises.
        let mut name = serde_json::to_string(life).expect("a name serialises");
        name.pop();
        let state = Mutex::new(State { now_us: time_us, ..State::default() });
        Self { node: node.clone(), name, sink, state }
    }

    /// Continues after a time without tracing. `parties` are at the other ends of the connections, and `standing` is the server's status.
    pub fn resume(&self, parties: Vec<(ConnId, Who)>, standing: &Standing, time_us: u64) {
        let mut state = self.state.lock();
        // Names of frames are never used twice.
        let frames = state.frames;
        let links = parties.iter().filter_map(|(conn, who)| match who {
            Who::Server(node_id) => Some((node_id.clone(), *conn)),
            _ => None,
        });
        *state = State {
            now_us: time_us,
            links: links.collect(),
            who: parties.into_iter().collect(),
            frames,
            standing: standing.clone(),
            ..State::default()
        };
    }

    /// Call at the beginning of a step, with the time `time_us`.
    pub fn begin(&self, time_us: u64) {
        let mut state = self.state.lock();
        state.now_us = time_us;
        state.cause = 0;
        state.timer = None;
    }

    /// Whether each message of a client is recorded, and what is sent to clients.
    pub(crate) fn shows_texts(&self) -> bool {
        self.sink.shows_texts()
    }

    /// Wraps the network `cm` during a step, to record everything that is sent.
    pub fn around<'a>(&'a self, cm: &'a dyn Network) -> Traced<'a> {
        Traced { tracer: self, cm }
    }

    /// Call at the end of a step.
    pub fn end(&self, standing: &Standing) {
        self.stand(standing);
        // Take the entries out first: the sink has its own lock.
        let entries = std::mem::take(&mut self.state.lock().entries);
        if !entries.is_empty() {
            self.sink.put(entries);
        }
    }

    /// Records that the server shut down normally at `time_us`.
    pub fn stopped(&self, time_us: u64) {
        self.sink.put(vec![Entry { node: self.node.clone(), time_us, what: What::Stop }]);
    }

    /// Records that `msg` arrived on `conn`.
    pub fn received(&self, conn: ConnId, msg: &Envelope) {
        let mut state = self.state.lock();
        if state.waiting.contains(&conn) {
            return;
        }
        let from = state.sender(conn, msg);
        let mut msg = Box::new(msg.clone());
        // A stranger may send a long one.
        msg.position = None;
        msg.trace = msg.trace.filter(|name| name.len() <= FRAME_NAME_BYTES_MAX);
        state.push(&self.node, What::Received { from, msg });
        state.cause = state.entries.len();
    }

    /// Like [`received`](Self::received), for a client's CHAT. Strangers see only that something was said.
    pub(crate) fn received_chat(&self, conn: ConnId, chat: &Chat) {
        let blank = || Envelope::typed("CHAT", "");
        self.received(
            conn,
            &if self.shows_texts() { chat.to_message().to_envelope() } else { blank() },
        );
    }

    /// Records that `chats` were handled together with the last one from `conn`. They stand before the effects of all.
    pub(crate) fn received_with_it(&self, conn: ConnId, chats: &[Chat]) {
        let shown = if self.shows_texts() { chats } else { &[] };
        let mut state = self.state.lock();
        for chat in shown {
            let msg = Box::new(chat.to_message().to_envelope());
            let from = state.sender(conn, &msg);
            let (at, entry) = (state.cause, state.entry(&self.node, What::Received { from, msg }));
            state.entries.insert(at, entry);
            state.cause += 1;
        }
    }

    /// Call when the message from `conn` is handled, or must be handled again later (`waits`), with the new status `standing`.
    pub fn taken(&self, conn: ConnId, waits: bool, standing: &Standing) {
        {
            let mut state = self.state.lock();
            if waits {
                state.waiting.insert(conn);
            } else {
                state.waiting.remove(&conn);
            }
        }
        self.stand(standing);
    }

    /// Notes that the timer `name` fired. It is recorded only if it has an effect.
    pub fn timer(&self, name: &'static str) {
        self.state.lock().timer = Some(name);
    }

    /// Records that the log is synced up to `index`.
    pub fn synced(&self, index: LogIndex) {
        let mut state = self.state.lock();
        state.push(&self.node, What::Synced(index));
        state.cause = state.entries.len();
    }

    /// Call when the connection has ended.
    pub fn closed(&self, conn: ConnId) {
        let mut state = self.state.lock();
        state.waiting.remove(&conn);
        if let Some(Who::Server(node_id)) = state.who.remove(&conn)
            && state.links.get(&node_id) == Some(&conn)
        {
            state.links.remove(&node_id);
        }
    }

    fn stand(&self, standing: &Standing) {
        let mut state = self.state.lock();
        if state.standing == *standing {
            return;
        }
        let say = standing.changes_since(&state.standing);
        state.standing = standing.clone();
        state.tell_timer(&self.node);
        let entry = state.entry(&self.node, What::Stands(standing.clone(), say));
        let at = state.cause;
        state.entries.insert(at, entry);
        state.cause += 1;
    }

    // ------------------------------------------------------------ what the network is asked for

    /// The connection to `node_id`.
    pub(super) fn link_to(&self, node_id: &NodeId) -> Option<ConnId> {
        self.state.lock().links.get(node_id).copied()
    }

    /// All connections to servers.
    pub(super) fn links(&self) -> Vec<(NodeId, ConnId)> {
        let state = self.state.lock();
        state.links.iter().map(|(node_id, conn)| (node_id.clone(), *conn)).collect()
    }

    /// The party at the other end of `conn`.
    pub(super) fn who(&self, conn: ConnId) -> Who {
        self.state.lock().who.get(&conn).cloned().unwrap_or_default()
    }

    /// Records a `frame` to servers, and returns it with a name.
    pub(super) fn named(&self, to: Vec<Who>, frame: &Frame) -> Frame {
        let mut state = self.state.lock();
        state.tell_timer(&self.node);
        state.frames += 1;
        // A message is an object that has at least its type. So there is a brace to remove, and a field before the comma.
        let head = &frame[..frame.len() - 1];
        let tail = format!(",\"trace\":{}:{}\"}}", self.name, state.frames);
        // Parse the JSON string, since it may contain escapes.
        let name = serde_json::from_str(&tail[9..tail.len() - 1]).unwrap_or_default();
        state.push(&self.node, What::Sent { to, name: Some(name), frame: frame.clone() });
        [head, tail.as_bytes()].concat().into()
    }

    /// Records a `frame` to a client. The same frame for several clients is one event.
    pub(super) fn shown(&self, to: Who, frame: &Frame) {
        let mut state = self.state.lock();
        state.tell_timer(&self.node);
        if let Some(Entry { what: What::Sent { to: others, name: None, frame: last }, .. }) =
            state.entries.last_mut()
            && Arc::ptr_eq(last, frame)
        {
            others.push(to);
            return;
        }
        state.push(&self.node, What::Sent { to: vec![to], name: None, frame: frame.clone() });
    }

    /// Call when `conn` becomes the connection to `node_id`.
    pub(super) fn bound_peer(&self, conn: ConnId, node_id: &NodeId) {
        let mut state = self.state.lock();
        state.who.insert(conn, Who::Server(node_id.clone()));
        state.links.insert(node_id.clone(), conn);
    }

    /// Call when `conn` becomes the connection of `session`.
    pub(super) fn bound_client(&self, conn: ConnId, session: &str) {
        let mut state = self.state.lock();
        if let Some(Who::Client(_, known)) = state.who.get_mut(&conn) {
            *known = session.into();
        }
    }
}

impl State {
    /// The sender of `msg`: the party of the connection or, if it is not identified yet, the sender that the message names.
    fn sender(&mut self, conn: ConnId, msg: &Envelope) -> Who {
        let known = self.who.entry(conn).or_default();
        match msg.type_name() {
            "HELLO" if *known == Who::Unknown => {
                *known = msg.sender_id.parse().map_or(Who::Unknown, Who::Server);
            }
            "CLIENT_JOIN" if *known == Who::Unknown => {
                *known = Who::Client(msg.sender_id.as_str().into(), "".into());
            }
            _ => {}
        }
        known.clone()
    }

    fn entry(&self, node: &NodeId, what: What) -> Entry {
        Entry { node: node.clone(), time_us: self.now_us, what }
    }

    fn push(&mut self, node: &NodeId, what: What) {
        let entry = self.entry(node, what);
        self.entries.push(entry);
    }

    /// Records the timer that fired, because it now has an effect.
    fn tell_timer(&mut self, node: &NodeId) {
        if let Some(name) = self.timer.take() {
            self.push(node, What::Timer(name.into()));
            self.cause = self.entries.len();
        }
    }
}
