//! Connections as the server logic sees them: their role, the request that is waiting, and how they end.
//!
//! A request that cannot be handled yet is not queued. Instead the server stops reading from its connection, and
//! retries the request after a relevant change. After [`WAIT_MAX`] the request is refused, and the client tries another
//! server. Until then the client receives a HEARTBEAT every [`WAIT_BEAT`]. Without it the client would take the silence
//! for a failed server ([`silence`](crate::client::session::silence)).

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::domain::{NodeId, RoomId, UserId, VectorClock};
use crate::network::ConnId;
use crate::network::fairness::Bucket;
use crate::protocol::{Code, Event, Message, Refusal, Wait};
use crate::server::core::failure_detector::TimerType;
use crate::server::core::limits::REQUEST_WORK;
use crate::server::core::receiver::Receiver;
use crate::server::core::sessions::NAME_WAIT_MAX;
use crate::server::core::{Core, Handled};
use crate::server::step::{Flow, Step};

/// How long a new connection may be silent before it sends CLIENT_JOIN or HELLO.
pub(crate) const HELLO_TIMEOUT: Duration = Duration::from_secs(10);
/// The most silent connections that are refused at one tick. Heartbeats are sent after them.
const REFUSED_AT_ONCE: usize = 64;

/// How long a request may wait for a temporary condition before the client is sent to another server.
pub(crate) const WAIT_MAX: Duration = Duration::from_secs(5);

/// The limit for a password that is being checked. It is longer, because another server would put the client at the
/// back of its queue. When 256 people logged in at once, three servers on two processors needed more than [`WAIT_MAX`]
/// for the last of them.
pub(crate) const HASH_WAIT_MAX: Duration = Duration::from_secs(120);

/// The interval of heartbeats to a client whose request waits. Well below the 1.5 s after which the client gives up.
pub(crate) const WAIT_BEAT: Duration = Duration::from_millis(500);

/// A request that has waited less than this is retried after every change. Later the pauses between retries grow: each
/// retry occupies a thread, and anyone can make thousands of requests wait for something impossible.
const RETRIED_ALWAYS: Duration = Duration::from_millis(50);

/// The role of a connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// Unknown: it has not introduced itself yet.
    New,
    /// Another server.
    Peer(NodeId),
    /// A client's session.
    Client(Arc<str>),
}

/// The state of a connection.
#[derive(Clone, Debug)]
pub(crate) struct Conn {
    /// What is at the other end.
    pub(crate) role: Role,
    /// What its client wants to be sent, and when.
    pub(crate) receiver: Receiver,
    /// The remote address, for the log.
    pub(crate) addr: SocketAddr,
    /// The address that this server dialled, if it opened the connection.
    pub(crate) dialled: Option<String>,
    /// Whether it is that of an [operator with many requests](Core::keep_operator). Its work has no limit.
    pub(crate) is_operator: bool,
    /// When it was opened, or that operator has last asked something.
    pub(crate) opened_at: Instant,
    /// The time of the last step that handled a message from it.
    pub(crate) heard_at: Option<Instant>,
    /// The request that is waiting. Boxed, because most connections have none.
    pub(crate) waiting: Option<Box<Waiting>>,
    /// The work that it requested.
    pub(crate) work: Bucket,
    /// The user as whom its client has logged in.
    pub(crate) login: Option<UserId>,
}

/// A request that cannot be handled yet. Its connection is not read.
#[derive(Clone, Debug)]
pub(crate) struct Waiting {
    /// When it began to wait.
    pub(crate) since: Instant,
    /// When the client is sent the next heartbeat.
    pub(crate) beat_at: Instant,
    /// The request is not retried before this time.
    retry_at: Instant,
    /// Whether there were changes before `retry_at`.
    has_news: bool,
    /// How long it may wait.
    limit: Duration,
    /// Only [`Wait::Change`] is retried after any change.
    wait: Wait,
}

impl Waiting {
    /// Whether it waits for a user name that is in use.
    pub(crate) fn is_for_name(&self) -> bool {
        matches!(self.wait, Wait::Name(_))
    }

    /// Something changed. Returns whether to retry the request at `now`.
    fn is_retried(&mut self, now: Instant) -> bool {
        self.has_news = now < self.retry_at;
        if !self.has_news {
            let waited = now.saturating_duration_since(self.since);
            self.retry_at = now + waited.saturating_sub(RETRIED_ALWAYS) / 4;
        }
        !self.has_news
    }
}

/// A client that is connected here, and its user.
#[derive(Clone, Debug)]
pub(crate) struct LocalClient {
    /// Its connection.
    pub(crate) conn: ConnId,
    /// The user's name.
    pub(crate) user: UserId,
    /// Whether it has a secret, with which it can resume its session.
    pub(crate) may_return: bool,
    /// Design `ring`: the size of its unacknowledged messages, in bytes.
    pub(crate) waiting_bytes: usize,
    /// For each room joined with a gap, what the client was shown by other servers. Removed once this server can show
    /// it too.
    pub(crate) gaps: BTreeMap<RoomId, VectorClock>,
}

impl Core {
    /// Adds the connection `id`, which has not introduced itself yet.
    pub(crate) fn add_connection(
        &mut self,
        id: ConnId,
        addr: SocketAddr,
        dialled: Option<String>,
        now: Instant,
    ) {
        let conn = Conn {
            role: Role::New,
            receiver: Receiver::default(),
            addr,
            dialled,
            is_operator: false,
            opened_at: now,
            heard_at: None,
            waiting: None,
            work: Bucket::default(),
            login: None,
        };
        self.conns.insert(id, conn);
        self.agenda.unsettled.insert(id);
    }

    /// Records a sign of life from `conn`, and returns its role.
    pub(crate) fn hear(&mut self, conn: ConnId, step: &Step) -> Option<Role> {
        let known = self.conns.get_mut(&conn)?;
        let role = known.role.clone();
        if known.heard_at.replace(step.now) != Some(step.now)
            && let Role::Client(session) = &role
        {
            self.failure_detector.reset_timer(session, TimerType::Client, step.now);
        }
        Some(role)
    }

    /// Lets the operator on `conn` send many and long requests, under the name `session`, for as long as it does not pause.
    pub(crate) fn keep_operator(&mut self, conn: ConnId, session: &str, step: &Step) {
        let Some(known) = self.conns.get_mut(&conn) else { return };
        known.opened_at = step.now;
        if !std::mem::replace(&mut known.is_operator, true) {
            step.cm.bind_client(conn, session);
        }
    }

    /// Completes the request `message_id`: it is done, has to wait, or is refused with an error.
    pub(crate) fn finish_request(
        &mut self,
        id: ConnId,
        message_id: &str,
        done: Handled,
        step: &Step,
    ) -> Flow {
        let Some(conn) = self.conns.get_mut(&id) else { return Flow::Close };
        let earlier = conn.waiting.take();
        let Err(mut refusal) = done else { return Flow::Done };
        let Some(wait) = refusal.wait.take() else {
            return self.refuse(id, message_id, &refusal, step);
        };
        let limit = match *wait {
            Wait::Change => WAIT_MAX,
            Wait::Answer(limit) => limit,
            Wait::Name(_) => NAME_WAIT_MAX,
        };
        let since = earlier.as_ref().map_or(step.now, |waiting| waiting.since);
        if step.now >= since + limit {
            return self.refuse(id, message_id, &refusal, step);
        }
        let (beat_at, retry_at, has_news) = match earlier {
            Some(waiting) => (waiting.beat_at, waiting.retry_at, waiting.has_news),
            None => (step.now + WAIT_BEAT, step.now, false),
        };
        self.agenda.unsettled.insert(id);
        self.agenda.retried.extend((*wait == Wait::Change).then_some(id));
        conn.waiting =
            Some(Waiting { since, beat_at, retry_at, has_news, limit, wait: *wait }.into());
        Flow::Wait
    }

    /// Refuses the request `message_id` of `conn`, and closes the connection if the code requires it. That may be an earlier request than
    /// the one that waits, or none.
    pub(crate) fn refuse(
        &mut self,
        conn: ConnId,
        message_id: &str,
        refusal: &Refusal,
        step: &Step,
    ) -> Flow {
        let Some(known) = self.conns.get_mut(&conn) else { return Flow::Close };
        let (addr, is_stranger, code) = (known.addr, known.role == Role::New, &refusal.code);
        if *code == Code::KeyNeeded {
            self.key_faults.tell(refusal, &addr, step.now);
        } else {
            // Do not log errors of strangers, who could fill the disk. But operators must see those of servers.
            let is_of_server =
                matches!(code, Code::WrongCluster | Code::NodeIdInUse | Code::OldCopy);
            let is_news = code.closes() && (!is_stranger || is_of_server);
            let level = if is_news { log::Level::Info } else { log::Level::Debug };
            log::log!(level, "refused {addr} {code}: {refusal}");
        }
        step.cm.send_event(conn, refusal.to_message(self.server_id.as_str(), message_id));
        self.charge(conn, REQUEST_WORK, step);
        if !code.closes() {
            return Flow::Done;
        }
        self.close(conn, "refused", step);
        Flow::Close
    }

    /// Closes a connection.
    pub(crate) fn close(&mut self, conn: ConnId, reason: &str, step: &Step) {
        step.cm.close(conn);
        // A reader that is paused has to wake up to notice the end.
        step.cm.resume(conn);
        self.connection_ended(conn, reason, step);
    }

    /// After a change, resumes the requests that may have waited for it.
    pub(crate) fn retry_after_news(&mut self, step: &Step) {
        if !self.agenda.take_progress() {
            return;
        }
        for id in &self.agenda.retried {
            let Some(conn) = self.conns.get_mut(id).filter(|conn| !conn.work.is_over) else {
                continue;
            };
            let Some(waiting) = &mut conn.waiting else { continue };
            if waiting.wait == Wait::Change && waiting.is_retried(step.now) {
                step.cm.resume(*id);
            }
        }
    }

    /// Refuses connections that were silent for too long, and resumes or refuses waiting requests.
    pub(crate) fn check_connections(&mut self, step: &Step) {
        let mut silent = Vec::new();
        let drain = self.drain(step);
        self.quotas.work.expire(drain);
        let conns = &mut self.conns;
        let is_unsettled = |conn: &Conn| conn.role == Role::New || conn.waiting.is_some();
        self.agenda.note_queue(step.now);
        self.agenda.retried.retain(|id| conns.get(id).is_some_and(|it| it.waiting.is_some()));
        self.agenda.unsettled.retain(|id| conns.get(id).is_some_and(is_unsettled));
        for id in &self.agenda.unsettled {
            let Some(conn) = conns.get_mut(id) else { continue };
            if conn.role == Role::New
                && conn.waiting.is_none()
                && step.now >= conn.opened_at + HELLO_TIMEOUT
            {
                silent.push((*id, conn.dialled.clone()));
            }
            let is_paid_off = conn.work.is_over && !self.quotas.work.hold_up(conn, drain);
            let Some(waiting) = &mut conn.waiting else { continue };
            let is_free = |name: &str| self.presence.holder_of_name(name, "", step.now).is_none();
            if step.now >= waiting.since + waiting.limit
                || matches!(&waiting.wait, Wait::Name(name) if is_free(name))
            {
                // Retry the request. It is then refused, or gets the name.
                step.cm.resume(*id);
            } else if (is_paid_off || waiting.has_news) && waiting.is_retried(step.now) {
                step.cm.resume(*id);
            } else if step.now >= waiting.beat_at {
                waiting.beat_at = step.now + WAIT_BEAT;
                step.cm.send_event(*id, Message::new(self.server_id.as_str(), Event::Heartbeat));
            }
        }
        for (conn, dialled) in silent.into_iter().take(REFUSED_AT_ONCE) {
            if dialled.is_none() && !step.cm.speaks_messages(conn) {
                // A browser opens spare connections. It would take an error for the answer to its next request, and fail that.
                self.close(conn, "it has sent nothing", step);
                continue;
            }
            let seconds = HELLO_TIMEOUT.as_secs();
            self.refuse(conn, "", &Refusal::hello_timeout(seconds, dialled.as_deref()), step);
        }
    }
}
