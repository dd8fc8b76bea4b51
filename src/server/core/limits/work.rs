//! Limits how much work one client can cause on this server.
//!
//! ```text
//!   requested work   ████████████████▏ 500 ms   the server keeps reading
//!                    ████████████████████       above the limit: it pauses until enough is paid off
//!                    ◀── 10 % of the elapsed time is paid off
//! ```
//!
//! Each request takes a bounded amount of work. But a client could send requests without pause, delay the others, and
//! flood them with join and leave notices. So each connection has a [`Bucket`] of the work that it requested. While the
//! bucket is over the limit, the server does not read from the connection. It does not refuse anything.
//!
//! Anyone can open thousands of connections. So all strangers from one address also share a bucket, and so do all
//! sessions of a user who has logged in. A client starts with the greatest debt that an earlier client left behind at its
//! address, so a new name does not clear the debt. Debts are not added up, so that a school behind one address is not
//! slowed down.
//!
//! Work is estimated from the number of messages and receivers, so that every run of the simulator gets the same
//! values. A running server also charges the time of each slow request, in case the estimate was too low.
//!
//! A user who has logged in pays for each message, too. With three servers, that limits the user's rate to about 600 messages a
//! second, after the first 3,000. A guest could take more names, so the address pays for each message, too. While the address is over the limit, each
//! of its clients may send about 30 messages a second, a few at a time: a flood is slowed down, but people who type at the same address are not.
//! The server's own machine is exempt, because a proxy or a benchmark may run there. Its guests pay only for CHATs that are repeated,
//! refused, long or have line breaks.

use std::net::IpAddr;

use std::time::Duration;

use crate::domain::UserId;
use crate::network::ConnId;
use crate::network::fairness::{Bucket, Buckets, Drain, remote_source};
use crate::protocol::{Body, Chat, Refusal};
use crate::server::core::connections::{Conn, Role};
use crate::server::core::{Core, Handled, not_ready};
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
pub(super) const CONTROLS_MAX: usize = 100;
/// The cost of a deletion, an edit or a reply on each server. It rewrites a block of the history.
const REWRITE_WORK: u64 = 400;
/// The cost of notifying one member of a room that a user joined or left. Most of it arises at the members, who have to
/// read it.
pub(crate) const NOTICE_WORK: u64 = 50;

/// The cost of a message or another entry of a user who has logged in, on each server.
const ENTRY_WORK: u64 = 50;
/// How many times a message costs its sender, while the sender's address is over the limit.
const CROWDED_FACTOR: u64 = 20;
/// The cost of a login to an account, without the hash of its password.
const LOGIN_WORK: u64 = 2_000;
/// How many bytes of a user's text cost a microsecond of work.
const WRITTEN_BYTES: u64 = 8;
/// How many bytes that are sent to a user cost a microsecond of work.
const SENT_BYTES: u64 = 64;

/// How much work a client may request at once. A client that reconnects can join a hundred rooms of a hundred members.
const AT_ONCE: u64 = 500_000;
/// The longest pause in reading from a connection. Well below the time after which a request is refused.
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// The shortest pause.
const PAUSE_LEAST: Duration = Duration::from_millis(100);

/// The number of line breaks and other control characters in `text`.
pub(super) fn count_controls(text: &str) -> usize {
    // Most texts have none, and the minimum is found many bytes at a time.
    if text.bytes().fold(u8::MAX, u8::min) >= b' ' {
        0
    } else {
        text.bytes().filter(|byte| *byte < b' ').count()
    }
}

/// Adds `work` to `bucket`. The debt never causes a pause longer than [`PAUSE_MAX`].
fn add_work(bucket: &mut Bucket, work: u64, drain: Drain) {
    bucket.fill(work, AT_ONCE + drain.during(PAUSE_MAX), drain);
}

/// Whether the owner of `bucket` has to pause. A pause lasts at least [`PAUSE_LEAST`], which pays off several requests.
fn must_pause(bucket: &mut Bucket, drain: Drain) -> bool {
    bucket.check(AT_ONCE, drain.during(PAUSE_LEAST), drain)
}

/// What one step has sent of a history.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Told {
    count: u64,
    bytes: u64,
    /// The sum of the lengths beyond [`SHORT_BYTES`].
    pub(crate) long_bytes: usize,
}

impl Told {
    /// Counts a frame of `bytes` bytes.
    pub(crate) fn add(&mut self, bytes: usize) {
        self.count += 1;
        self.bytes += bytes as u64;
        self.long_bytes += bytes.saturating_sub(SHORT_BYTES);
    }
}

/// The owner of a bucket that several connections share.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Payer {
    /// Connections from one address that have not introduced themselves.
    Strangers(Option<IpAddr>),
    /// The sessions of a user who has logged in.
    User(UserId),
    /// Clients from one address, for their messages. It pauses none of them: see [`CROWDED_FACTOR`].
    Senders(IpAddr),
    /// Clients from one address that disconnected: the greatest debt among them.
    Former(Option<IpAddr>),
}

impl Conn {
    /// The owner of the bucket that this connection shares with others. Guests and servers share none.
    fn payer(&self) -> Option<Payer> {
        match self.role {
            Role::New => Some(Payer::Strangers(remote_source(self.addr.ip()))),
            Role::Client(_) | Role::Peer(_) => self.login.clone().map(Payer::User),
        }
    }
}

/// The requested work that outlives a connection.
#[derive(Debug, Default)]
pub(crate) struct SharedWork(Buckets<Payer>);

impl SharedWork {
    /// The initial bucket of a client from `ip`.
    pub(crate) fn of_newcomer(&self, ip: IpAddr) -> Bucket {
        self.0.get(&Payer::Former(remote_source(ip)))
    }

    /// Keeps the debt of an ended `conn`.
    pub(crate) fn leave(&mut self, conn: &Conn, drain: Drain) {
        let debt = conn.work.level(drain);
        if debt > 0 && matches!(conn.role, Role::Client(_)) {
            let former = self.0.of(Payer::Former(remote_source(conn.addr.ip())));
            add_work(former, debt.saturating_sub(former.level(drain)), drain);
        }
    }

    /// Whether `conn` has to pause because of its own requests or those of its [`Payer`]. A stranger's first request never
    /// waits for other strangers, because it may introduce the client.
    pub(crate) fn hold_up(&mut self, conn: &mut Conn, drain: Drain) -> bool {
        let is_first = conn.role == Role::New && conn.work.is_unused();
        must_pause(&mut conn.work, drain);
        if !is_first && let Some(shared) = conn.payer().and_then(|payer| self.0.get_mut(&payer)) {
            conn.work.is_over |= must_pause(shared, drain);
        }
        conn.work.is_over
    }

    /// Removes the buckets that are paid off.
    pub(crate) fn expire(&mut self, drain: Drain) {
        self.0.expire(drain);
    }
}

impl Core {
    /// How requested work is paid off in `step`.
    pub(crate) fn drain(&self, step: &Step) -> Drain {
        Drain { now: step.now, percent: self.config.limits.request_share }
    }

    /// Whether `msg` of a client or a stranger may be handled now, considering its length and the work that `conn`
    /// requested.
    pub(crate) fn may_ask(
        &mut self,
        conn: ConnId,
        has_joined: bool,
        content: &impl Body,
        step: &Step,
    ) -> Handled {
        let bytes = content.bytes();
        let is_goodbye = content.type_name() == "CLIENT_LEAVE" && bytes <= SHORT_BYTES;
        if is_goodbye || self.conns.get(&conn).is_some_and(|conn| conn.is_operator) {
            return Ok(());
        }
        self.may_go_on(conn, step)?;
        if bytes > SHORT_BYTES {
            // It was read, and is parsed under the node's lock.
            self.charge(conn, (bytes - SHORT_BYTES) as u64 / TEXT_BYTES, step);
        }
        let bytes_max = if has_joined { REQUEST_BYTES_MAX } else { STRANGER_BYTES_MAX };
        if bytes > bytes_max {
            let reason = format!("content has {bytes} bytes, the limit is {bytes_max}");
            return Err(Refusal::invalid(reason));
        }
        Ok(())
    }

    /// Whether the next message of `conn` may be handled now, considering the work that it requested before.
    pub(crate) fn may_go_on(&mut self, id: ConnId, step: &Step) -> Handled {
        let drain = self.drain(step);
        let Some(conn) = self.conns.get_mut(&id) else { return Ok(()) };
        if self.quotas.work.hold_up(conn, drain) {
            return Err(not_ready("this connection exceeds its share of the server's time"));
        }
        Ok(())
    }

    /// Whether a stranger from `ip` may ask the node something now, and charges for it. Gateways ask for clients that the node
    /// does not know yet. The first question of a connection never waits for other strangers.
    pub(crate) fn may_stranger_ask(&mut self, ip: IpAddr, is_first: bool, step: &Step) -> bool {
        let drain = self.drain(step);
        let shared = self.quotas.work.0.of(Payer::Strangers(remote_source(ip)));
        let may_ask = is_first || !must_pause(shared, drain);
        if may_ask {
            add_work(shared, REQUEST_WORK, drain);
        }
        may_ask
    }

    /// Charges `conn` for `work`, in microseconds.
    pub(crate) fn charge(&mut self, conn: ConnId, work: u64, step: &Step) {
        let drain = self.drain(step);
        let Some(conn) = self.conns.get_mut(&conn).filter(|it| !it.is_operator) else { return };
        add_work(&mut conn.work, work, drain);
        if let Some(payer) = conn.payer() {
            self.charge_payer(payer, work, step);
        }
    }

    /// The cost of an entry on all servers together.
    pub(crate) fn entry_work(&self) -> u64 {
        ENTRY_WORK * (1 + self.servers.len() as u64)
    }

    /// Charges `conn` for a change that each server writes into an old block, or into a file.
    pub(crate) fn charge_rewrite(&mut self, conn: ConnId, step: &Step) {
        self.charge(conn, REWRITE_WORK * (1 + self.servers.len() as u64), step);
    }

    /// Charges the user of `conn` for `work` that is free for guests.
    pub(crate) fn charge_user(&mut self, conn: ConnId, work: u64, step: &Step) {
        if let Some(user) = self.conns.get(&conn).and_then(|conn| conn.login.clone()) {
            self.charge_payer(Payer::User(user), work, step);
        }
    }

    fn charge_payer(&mut self, payer: Payer, work: u64, step: &Step) {
        // Each server keeps its own bucket for a user, but does the work for the user's sessions on all of them.
        let servers = match &payer {
            Payer::User(user) => {
                self.presence.sessions_of(user).len().clamp(1, 1 + self.servers.len())
            }
            Payer::Strangers(_) | Payer::Senders(_) | Payer::Former(_) => 1,
        };
        let (work, drain) = (work.saturating_mul(servers as u64), self.drain(step));
        add_work(self.quotas.work.0.of(payer), work, drain);
    }

    /// Whether `user`, whose password is proven, may log in now. Charges for it, and for the notices to `told` sessions.
    pub(crate) fn may_pay_login(&mut self, user: &str, told: usize, step: &Step) -> bool {
        let (payer, drain) = (Payer::User(user.into()), self.drain(step));
        let debt = self.quotas.work.0.get(&payer).level(drain);
        // The user's other sessions pause at `AT_ONCE`. One that is sent a long history must not lock out the next one.
        let may_log_in = debt <= AT_ONCE + drain.during(PAUSE_MAX) / 2;
        if may_log_in {
            self.charge_payer(payer, LOGIN_WORK + told as u64 * NOTICE_WORK, step);
        }
        may_log_in
    }

    /// Charges `conn` for a part of a history.
    pub(crate) fn charge_history(&mut self, conn: ConnId, part: Told, step: &Step) {
        self.charge_bytes(conn, part.long_bytes, step);
        if part.count > 0 {
            self.charge_user(conn, part.count * TELL_WORK + part.bytes / SENT_BYTES, step);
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

    /// Charges `conn` for the texts of `chats`. Returns their length in bytes, with six for each control character.
    pub(super) fn charge_texts(&mut self, conn: ConnId, chats: &[Chat], step: &Step) -> usize {
        let (mut all, mut long, mut lines) = (0, 0, chats.len());
        for Chat { text, .. } in chats {
            // JSON has up to six bytes for a control character, and IRC may have a line.
            let controls = count_controls(text);
            let bytes = text.len() + 5 * controls;
            all += bytes;
            lines += controls.min(CONTROLS_MAX);
            long += bytes.saturating_sub(FREE_TEXT_BYTES) + controls.min(CONTROLS_MAX) * LINE_BYTES;
        }
        if long > 0 {
            self.charge(conn, long as u64 / TEXT_BYTES, step);
        }
        let Some(sender) = self.conns.get(&conn) else { return all };
        let address = remote_source(sender.addr.ip());
        if sender.login.is_some() || address.is_some() {
            let told =
                chats.first().map_or(0, |chat| self.presence.count_sessions_in(chat.room_id));
            let each = lines as u64 + all as u64 / TOLD_BYTES;
            let stored = chats.len() as u64 * self.entry_work() + all as u64 / WRITTEN_BYTES;
            let work = stored + told as u64 * each;
            self.charge_user(conn, work, step);
            if let Some(address) = address {
                self.charge_senders(conn, address, work, step);
            }
        }
        all
    }

    /// Whether the address of `conn` is over the limit for messages.
    pub(super) fn is_crowded(&self, conn: ConnId) -> bool {
        let address = self.conns.get(&conn).and_then(|conn| remote_source(conn.addr.ip()));
        address.is_some_and(|address| self.quotas.work.0.get(&Payer::Senders(address)).is_over)
    }

    /// Charges `address` for messages of its client `conn`, and the client too if the address is over the limit.
    fn charge_senders(&mut self, conn: ConnId, address: IpAddr, work: u64, step: &Step) {
        let drain = self.drain(step);
        let shared = self.quotas.work.0.of(Payer::Senders(address));
        add_work(shared, work, drain);
        if must_pause(shared, drain)
            && let Some(conn) = self.conns.get_mut(&conn)
        {
            // Many clients must not each have a burst of their own.
            let debt = conn.work.level(drain);
            let burst = (AT_ONCE.saturating_sub(drain.during(PAUSE_LEAST))).saturating_sub(debt);
            add_work(&mut conn.work, burst + work.saturating_mul(CROWDED_FACTOR), drain);
        }
    }

    /// Whether `conn` may be sent more of a history now. A guest waits only if the history `is_long`: it has long messages.
    pub(crate) fn may_be_told(&self, conn: ConnId, is_long: bool, step: &Step) -> bool {
        let drain = self.drain(step);
        let Some(conn) = self.conns.get(&conn) else { return true };
        let shared = conn.payer().map(|payer| self.quotas.work.0.get(&payer));
        // A history stops below the debt at which paused requests go on. Otherwise they would wait until it has ended.
        let most = AT_ONCE.saturating_sub(2 * drain.during(PAUSE_LEAST));
        shared.is_none_or(|shared| shared.level(drain) <= most)
            && (!is_long || conn.work.level(drain) <= AT_ONCE)
    }

    /// Charges `conn` for joining or leaving `room_id`, because all members are notified.
    pub(crate) fn charge_notices(&mut self, conn: ConnId, room_id: &str, step: &Step) {
        let mut told = self.presence.count_sessions_in(room_id) as u64;
        if self.conns.get(&conn).is_some_and(|conn| conn.login.is_some()) {
            // The clients here show which share of all clients wants notices about accounts.
            told = told * self.presence.watchers.of_everybody.len() as u64
                / self.clients.len().max(1) as u64;
        }
        self.charge(conn, REQUEST_WORK + told * NOTICE_WORK, step);
        self.charge_user(conn, self.entry_work(), step);
    }
}
