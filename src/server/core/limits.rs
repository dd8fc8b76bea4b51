//! Limits how much work one client can cause on this server.
//!
//! ```text
//!   requested work   ████████████████▏ 500 ms   the server keeps reading
//!                    ████████████████████       above the limit: it pauses until enough is paid off
//!                    ◀── 10 % of the elapsed time is paid off
//! ```
//!
//! Each request takes a bounded amount of work. But a client could send requests without pause, delay the others, and
//! flood them with join and leave notices. So each connection has an account of the work that it requested. While the
//! account is over the limit, the server does not read from the connection. It does not refuse anything.
//!
//! Anyone can open thousands of connections. So all strangers from one address also share an account, and so do all
//! sessions of a user who has logged in. A client starts with the greatest debt that an earlier client left behind at its
//! address, so a new name does not clear the debt. Debts are not added up, so that a school behind one address is not
//! slowed down.
//!
//! Work is estimated from the number of messages and receivers, so that every run of the simulator gets the same
//! values. CHATs are free, unless they are repeated, refused, long or have line breaks. They are the purpose of the server, and the
//! number of unacknowledged ones is bounded.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::domain::{Chat, Content, Message, MessageType};
use crate::error::RequestError;
use crate::network::{ConnId, source_of};
use crate::server::ServerNode;
use crate::server::core::Core;
use crate::server::core::connections::{Blocked, Conn, Role};
use crate::server::core::written::Writer;
use crate::server::step::Step;

/// The longest content of a request other than CHAT, in bytes. It is parsed while others wait. A room position with
/// 2,000 server incarnations fits.
const REQUEST_BYTES_MAX: usize = 64 * 1024;
/// The same limit before a connection has introduced itself. A proof is hashed while others wait, and has less than a
/// kilobyte.
const STRANGER_BYTES_MAX: usize = 8 * 1024;

/// The base cost of any request, in microseconds of work.
pub(crate) const REQUEST_WORK: u64 = 20;
/// The cost of sending one message, room or member to the client.
pub(crate) const TELL_WORK: u64 = 3;
/// The part of a message that [`TELL_WORK`] covers, in bytes. The rest costs extra.
pub(crate) const SHORT_BYTES: usize = 1024;
/// How many bytes of long messages a server sends in a microsecond of work.
const TOLD_BYTES: u64 = 256;
/// The free length of a text, in bytes. The rest has to be copied and written on all servers while others wait.
const FREE_TEXT_BYTES: usize = 4 * 1024;
/// How many bytes beyond that cost a microsecond of work, on all servers together.
const TEXT_BYTES: u64 = 16;
/// A line break costs as much as this many bytes: IRC clients get each line as a message of its own.
const LINE_BYTES: usize = 512;
/// More line breaks in one text cost no more, and a step takes no further text after as many.
pub(crate) const CONTROLS_MAX: usize = 100;
/// The cost of a deletion, on all servers together. Each one rewrites a part of the history.
pub(crate) const DELETE_WORK: u64 = 2_000;
/// The cost of notifying one member of a room that a user joined or left. Most of it arises at the members, who have to
/// read it.
pub(crate) const NOTICE_WORK: u64 = 50;

/// How much work a client may request at once. A client that reconnects can join a hundred rooms of a hundred members.
const AT_ONCE: u64 = 500_000;
/// How many rooms each user may always create while `rooms_max` is not reached. Users with more rooms leave the last
/// free ones to others.
const ROOMS_FEW: usize = 10;
/// How often to look for rooms that no longer exist.
const LOOK_INTERVAL: Duration = Duration::from_secs(60);
/// The longest pause in reading from a connection. Well below the time after which a request is refused.
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// The shortest pause.
const PAUSE_LEAST: Duration = Duration::from_millis(100);

/// The limits that an operator can configure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClientLimits {
    /// The most rooms in the cluster. In the design `ring` a change of servers processes all rooms in one step: 5,000
    /// take 0.1 s.
    pub rooms_max: usize,
    /// The most rooms that one user may be in, and that one user or address may create on this server.
    pub rooms_per_user: usize,
    /// The share of the server's time that one guest or user may use for requests other than CHAT, in percent.
    pub request_share: u32,
    /// How much one user or address may write to this server per day, in bytes.
    pub bytes_per_day: u64,
    /// The most accounts in the cluster.
    pub accounts_max: usize,
}

impl Default for ClientLimits {
    fn default() -> Self {
        Self {
            rooms_max: 5_000,
            rooms_per_user: 500,
            request_share: 10,
            bytes_per_day: 1 << 30,
            accounts_max: 100_000,
        }
    }
}

/// The number of line breaks and other control characters in `text`.
pub(crate) fn count_controls(text: &str) -> usize {
    // Most texts have none, and the minimum is found many bytes at a time.
    if text.bytes().fold(u8::MAX, u8::min) >= b' ' {
        0
    } else {
        text.bytes().filter(|byte| *byte < b' ').count()
    }
}

/// The amount of work that `share` percent of `time` pays off.
fn work_in(time: Duration, share: u32) -> u64 {
    let micros = u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
    micros.saturating_mul(share.into()) / 100
}

/// The work that a connection requested and has not paid off yet.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Account {
    /// In microseconds.
    pub(crate) work: u64,
    paid_at: Option<Instant>,
    /// Whether reading is paused until enough is paid off.
    pub(crate) is_over: bool,
}

impl Account {
    fn pay(&mut self, now: Instant, share: u32) {
        let since = self.paid_at.replace(now).unwrap_or(now);
        self.work = self.work.saturating_sub(work_in(now.saturating_duration_since(since), share));
    }

    /// Whether the debt at `now` is above the limit.
    fn is_above(&self, now: Instant, share: u32) -> bool {
        let since = now.saturating_duration_since(self.paid_at.unwrap_or(now));
        self.work.saturating_sub(work_in(since, share)) > AT_ONCE
    }

    /// Adds `work`.
    fn charge(&mut self, work: u64, now: Instant, share: u32) {
        self.pay(now, share);
        self.work = self.work.saturating_add(work).min(AT_ONCE + work_in(PAUSE_MAX, share));
    }

    /// Updates whether the connection has to pause. A pause lasts at least a tenth of a second, which pays off several
    /// requests.
    fn is_still_over(&mut self, now: Instant, share: u32) -> bool {
        if self.work > 0 {
            self.pay(now, share);
        }
        let spare = if self.is_over { work_in(PAUSE_LEAST, share) } else { 0 };
        self.is_over = self.work > AT_ONCE.saturating_sub(spare);
        self.is_over
    }
}

/// The owner of an account that several connections share.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Payer {
    /// Connections from one address that have not introduced themselves.
    Strangers(Option<IpAddr>),
    /// The sessions of a user who has logged in.
    User(Arc<str>),
    /// Clients from one address that disconnected: the greatest debt among them.
    Former(Option<IpAddr>),
}

impl Conn {
    /// The owner of the account that this connection shares with others. Guests and servers share none.
    fn payer(&self) -> Option<Payer> {
        match self.role {
            Role::New => Some(Payer::Strangers(source_of(self.addr.ip()))),
            Role::Client(_) | Role::Peer(_) => self.login.clone().map(Payer::User),
        }
    }
}

/// The accounts that outlive a connection.
#[derive(Debug, Default)]
pub(crate) struct Accounts(BTreeMap<Payer, Account>);

impl Accounts {
    /// The initial account of a client from `ip`.
    pub(crate) fn of_newcomer(&self, ip: IpAddr) -> Account {
        self.0.get(&Payer::Former(source_of(ip))).copied().unwrap_or_default()
    }

    /// Keeps the debt of an ended `conn`.
    pub(crate) fn leave(&mut self, conn: &Conn, now: Instant, share: u32) {
        let mut left = conn.account;
        left.pay(now, share);
        if left.work > 0 && matches!(conn.role, Role::Client(_)) {
            let former = self.0.entry(Payer::Former(source_of(conn.addr.ip()))).or_default();
            former.pay(now, share);
            former.work = former.work.max(left.work);
        }
    }

    /// Whether `conn` has to pause because of its own requests or those of its [`Payer`]. A stranger's first request never
    /// waits for other strangers, because it may introduce the client.
    pub(crate) fn hold_up(&mut self, conn: &mut Conn, now: Instant, share: u32) -> bool {
        let is_first = conn.role == Role::New && conn.account.paid_at.is_none();
        let mut is_over = conn.account.is_still_over(now, share);
        if !is_first && let Some(shared) = conn.payer().and_then(|payer| self.0.get_mut(&payer)) {
            is_over |= shared.is_still_over(now, share);
        }
        conn.account.is_over = is_over;
        is_over
    }

    /// Removes accounts that are paid off.
    pub(crate) fn expire(&mut self, now: Instant, share: u32) {
        self.0.retain(|_, account| {
            account.pay(now, share);
            account.work > 0
        });
    }
}

impl ServerNode {
    /// The number of rooms in the cluster.
    pub(crate) fn count_rooms(&self) -> usize {
        self.engine.count_rooms(&self.core)
    }

    /// Whether the room `room_id` exists.
    pub(crate) fn has_room(&self, room_id: &str) -> bool {
        self.engine.has_room(&self.core, room_id)
    }

    /// Whether `session` may join the room in `msg`, which either exists or may be created. Two servers may create the
    /// last allowed room at the same time.
    pub(crate) fn may_enter(&mut self, session: &str, msg: &Message) -> Result<(), RequestError> {
        let room_id = msg.room_id.as_str();
        let ClientLimits { rooms_max, rooms_per_user, .. } = self.core.config.limits;
        // When it leaves, all members of its rooms are notified in one step.
        let is_in_enough = self.core.presence.get(session).is_some_and(|info| {
            let is_in = info.rooms.binary_search_by(|name| name.as_str().cmp(room_id)).is_ok();
            info.rooms.len() >= rooms_per_user && !is_in
        });
        if is_in_enough {
            return Err(self.core.too_many_rooms(msg, "--rooms-per-user", rooms_per_user));
        }
        if self.has_room(room_id) {
            return Ok(());
        }
        let free = rooms_max.saturating_sub(self.count_rooms());
        if free == 0 {
            return Err(self.core.too_many_rooms(msg, "--rooms-max", rooms_max));
        }
        // The limit shrinks with the free rooms, so a person with many names cannot take all of them.
        self.core.may_make(session, msg, ROOMS_FEW.max(free / 4))
    }

    /// Forgets who made the rooms and conversations that no longer exist.
    pub(crate) fn forget_makers(&mut self, now: Instant) {
        let mut made = std::mem::take(&mut self.core.rooms_made);
        made.forget_unused(now, |room_id| self.has_room(room_id));
        self.core.rooms_made = made;
    }
}

impl Core {
    /// Whether `session` may make the room or begin the conversation in `msg`. Both use memory on all servers. `few` is a
    /// limit besides `rooms_per_user`.
    pub(crate) fn may_make(
        &mut self,
        session: &str,
        msg: &Message,
        few: usize,
    ) -> Result<(), RequestError> {
        if self.rooms_made.makers.contains_key(&msg.room_id) {
            // It waits for its host, or for its first message.
            return Ok(());
        }
        let most = self.config.limits.rooms_per_user;
        let makers: Vec<Writer> = self.writers(session).collect();
        let made = makers.iter().filter_map(|maker| self.rooms_made.counts.get(maker)).max();
        if made.is_some_and(|made| *made >= most) {
            return Err(self.too_many_rooms(msg, "--rooms-per-user", most));
        }
        if made.is_some_and(|made| *made >= few) {
            return Err(self.too_many_rooms(msg, "--rooms-max", few));
        }
        self.rooms_made.note(&msg.room_id, makers);
        Ok(())
    }

    /// Whether `msg` of a client or a stranger may be handled now, considering its length and the work that `conn`
    /// requested.
    pub(crate) fn may_ask(
        &mut self,
        id: ConnId,
        role: &Role,
        msg: &Message,
        step: &Step,
    ) -> Result<(), Blocked> {
        if msg.message_type == MessageType::ClientLeave || matches!(role, Role::Peer(_)) {
            return Ok(());
        }
        let is_stranger = *role == Role::New;
        let bytes_max = if is_stranger { STRANGER_BYTES_MAX } else { REQUEST_BYTES_MAX };
        if let Content::Object(raw) = &msg.content
            && raw.get().len() > bytes_max
        {
            let (message_id, bytes) = (msg.message_id.clone(), raw.get().len());
            let reason = format!("content has {bytes} bytes, the limit is {bytes_max}");
            return Err(RequestError::InvalidField { message_id, reason }.into());
        }
        self.may_go_on(id, &msg.message_id, step)?;
        if let Content::Object(raw) = &msg.content
            && let Some(long) = raw.get().len().checked_sub(SHORT_BYTES)
        {
            // It is parsed under the node's lock.
            self.charge(id, long as u64 / TEXT_BYTES, step);
        }
        Ok(())
    }

    /// Whether the next message of `conn` may be handled now, considering the work that it requested before.
    pub(crate) fn may_go_on(
        &mut self,
        id: ConnId,
        message_id: &str,
        step: &Step,
    ) -> Result<(), Blocked> {
        let share = self.config.limits.request_share;
        let Some(conn) = self.conns.get_mut(&id) else { return Ok(()) };
        if self.accounts.hold_up(conn, step.now, share) {
            let message_id = message_id.into();
            let reason = "this connection exceeds its share of the server's time".into();
            return Err(Blocked::Wait(RequestError::NotReady { message_id, reason }));
        }
        Ok(())
    }

    /// Whether a stranger from `ip` may ask the node something now, and charges for it. Gateways ask for clients that the node
    /// does not know yet. The first question of a connection never waits for other strangers.
    pub(crate) fn may_stranger_ask(&mut self, ip: IpAddr, is_first: bool, step: &Step) -> bool {
        let share = self.config.limits.request_share;
        let shared = self.accounts.0.entry(Payer::Strangers(source_of(ip))).or_default();
        let may_ask = is_first || !shared.is_still_over(step.now, share);
        if may_ask {
            shared.charge(REQUEST_WORK, step.now, share);
        }
        may_ask
    }

    /// Charges `conn` for `work`, in microseconds.
    pub(crate) fn charge(&mut self, conn: ConnId, work: u64, step: &Step) {
        let share = self.config.limits.request_share;
        let Some(conn) = self.conns.get_mut(&conn) else { return };
        conn.account.charge(work, step.now, share);
        if let Some(payer) = conn.payer() {
            self.accounts.0.entry(payer).or_default().charge(work, step.now, share);
        }
    }

    /// Charges `conn` for an answer with `count` messages, rooms or members.
    pub(crate) fn charge_told(&mut self, conn: ConnId, count: usize, step: &Step) {
        self.charge(conn, REQUEST_WORK + count as u64 * TELL_WORK, step);
    }

    /// Charges `conn` for long messages that it requested. `bytes` is the sum of their lengths beyond [`SHORT_BYTES`]
    /// each.
    pub(crate) fn charge_bytes(&mut self, conn: ConnId, bytes: usize, step: &Step) {
        if bytes > 0 {
            self.charge(conn, bytes as u64 / TOLD_BYTES, step);
        }
    }

    /// Charges `session` for the texts of `chats`. Returns their length in bytes, with six for each control character.
    pub(crate) fn charge_texts(&mut self, session: &str, chats: &[Chat], step: &Step) -> usize {
        let (mut all, mut long) = (0, 0);
        for Chat { text, .. } in chats {
            // JSON has up to six bytes for a control character, and IRC may have a line.
            let controls = count_controls(text);
            let bytes = text.len() + 5 * controls;
            all += bytes;
            long += bytes.saturating_sub(FREE_TEXT_BYTES) + controls.min(CONTROLS_MAX) * LINE_BYTES;
        }
        if long > 0
            && let Some(conn) = self.clients.get(session).map(|client| client.conn)
        {
            self.charge(conn, long as u64 / TEXT_BYTES, step);
        }
        all
    }

    /// Whether `conn` may be sent more long messages of a history now.
    pub(crate) fn may_be_told(&self, conn: ConnId, step: &Step) -> bool {
        let share = self.config.limits.request_share;
        let Some(conn) = self.conns.get(&conn) else { return true };
        let shared = conn.payer().and_then(|payer| self.accounts.0.get(&payer));
        !shared.into_iter().chain([&conn.account]).any(|account| account.is_above(step.now, share))
    }

    /// Charges `conn` for joining or leaving `room_id`, because all members are notified.
    pub(crate) fn charge_notices(&mut self, conn: ConnId, room_id: &str, step: &Step) {
        let told = self.presence.count_sessions_in(room_id) as u64;
        self.charge(conn, REQUEST_WORK + told * NOTICE_WORK, step);
    }

    fn too_many_rooms(
        &mut self,
        msg: &Message,
        setting: &'static str,
        rooms: usize,
    ) -> RequestError {
        self.rooms_made.refused += 1;
        RequestError::TooManyRooms { message_id: msg.message_id.clone(), setting, rooms }
    }
}

/// The rooms and conversations created through this server, and their makers.
#[derive(Debug, Default)]
pub(crate) struct RoomsMade {
    /// For each room its makers, the user and the address, and whether it did not exist at the last look. Some rooms never
    /// got a host.
    makers: BTreeMap<String, (Vec<Writer>, bool)>,
    /// When the next look is.
    look_at: Option<Instant>,
    /// The number of rooms that each maker created.
    counts: BTreeMap<Writer, usize>,
    /// How often a room was refused because of a limit.
    pub(crate) refused: u64,
}

impl RoomsMade {
    fn note(&mut self, room_id: &str, makers: Vec<Writer>) {
        for maker in &makers {
            *self.counts.entry(maker.clone()).or_default() += 1;
        }
        self.makers.insert(room_id.into(), (makers, false));
    }

    /// Removes the rooms that did not exist at two looks in a row. One look is not enough: a message on its way may create
    /// such a room again, and its maker must still be known then.
    fn forget_unused(&mut self, now: Instant, is_used: impl Fn(&str) -> bool) {
        if self.look_at.is_some_and(|at| now < at) {
            return;
        }
        self.look_at = Some(now + LOOK_INTERVAL);
        let counts = &mut self.counts;
        self.makers.retain(|room_id, (makers, was_unused)| {
            let is_unused = !is_used(room_id);
            let is_gone = std::mem::replace(was_unused, is_unused) && is_unused;
            for maker in makers.iter().filter(|_| is_gone) {
                counts.entry(maker.clone()).and_modify(|count| *count -= 1);
            }
            !is_gone
        });
        counts.retain(|_, count| *count > 0);
    }
}
