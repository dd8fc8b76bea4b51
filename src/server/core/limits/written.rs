//! Limits how much each user may write, and how much all users may write together.
//!
//! ```text
//!   written   ███████████▏              decays with time: a day's allowance is free again after a day
//!             ◀── bytes_per_day ──▶     above it, CHAT is refused with LIMIT_REACHED
//! ```
//!
//! Messages stay on the disks, and partly in memory. So each account has an allowance per server. A guest's belongs to the
//! session, because the next guest may have the same name. Each address has one too, because a new session costs nothing. Users on the server's own machine are exempt from the limit per address: they
//! may all come through a proxy.
//!
//! A server takes no further message while the stored ones need `--history-memory-max`. Reading, logging in and deleting still work. One
//! user should not be able to cause that before an operator has noticed. So an allowance is at most a small part of the memory that is left.
//! Guests can have many addresses, so they may use only the first half of the memory.

use std::iter;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Instant;

use crate::domain::UserId;
use crate::domain::sentence::text;
use crate::network::ConnId;
use crate::network::fairness::{Bucket, Buckets, Drain, remote_source};
use crate::protocol::Refusal;
use crate::protocol::content::Limit;
use crate::server::core::{Core, Handled};
use crate::server::settings::ClientLimits;
use crate::server::step::Step;

/// What a message takes besides its text, in bytes: on disk, or in memory if it is short.
const MESSAGE_BYTES: u64 = 256;

/// The parts of the remaining memory that a user and an address may write in a day. An address has more, so that one user
/// does not use up the allowance of an office.
const USER_SHARE: u64 = 32;
const ADDRESS_SHARE: u64 = 16;
/// The remaining memory counts as at least this many bytes, so that users can still log in and delete.
const LEFT_LEAST: u64 = 8 << 20;

/// The precision with which the memory is counted, in bytes.
const MEMORY_STEP: u64 = 1 << 20;
const MEMORY_REMEDY: &str = "raise --history-memory-max if the machine has the memory, or drop old messages with --retain (not with ring)";

/// The microseconds of a day: the level of a bucket whose allowance is used up.
const DAY: u64 = 24 * 60 * 60 * 1_000_000;

/// The level of a writer's bucket is the time until the whole allowance is free again.
fn drain(now: Instant) -> Drain {
    Drain { now, percent: 100 }
}

/// Whose allowance is used.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Writer {
    /// The name of an account.
    Account(UserId),
    /// The session of a guest.
    Guest(Arc<str>),
    Address(IpAddr),
}

impl Writer {
    /// The user of `session`, who may have logged in to an account.
    pub(crate) fn new(session: &str, user: &str, has_account: bool) -> Self {
        if has_account { Self::Account(user.into()) } else { Self::Guest(session.into()) }
    }
}

/// How much users and addresses have written.
#[derive(Debug, Default)]
pub(super) struct Written {
    /// The part of its allowance that each writer has used.
    used: Buckets<Writer>,
    /// A copy of the fullest bucket. All drain alike, so it stays the fullest until another one is filled.
    fullest: Bucket,
    /// How many messages were refused.
    refused: u64,
    /// The memory that the stored messages need, in bytes.
    memory: u64,
    /// The number of other servers.
    other_servers: u64,
    /// How many messages were refused because of the memory.
    refused_for_memory: u64,
}

impl Written {
    /// How many bytes `writer` may write in a day, from now on. It has as much at each of the other servers.
    fn allowance(&self, writer: &Writer, limits: &ClientLimits) -> u64 {
        let left = limits.history_memory_max.saturating_sub(self.memory);
        let share = if matches!(writer, Writer::Address(_)) { ADDRESS_SHARE } else { USER_SHARE };
        limits.bytes_per_day.min((left / (1 + self.other_servers)).max(LEFT_LEAST) / share)
    }

    fn note(&mut self, writer: Writer, bytes: u64, limits: &ClientLimits, now: Instant) {
        let bytes_per_day = self.allowance(&writer, limits);
        let time = (u128::from(bytes) * u128::from(DAY) / u128::from(bytes_per_day.max(1)))
            .min(DAY.into());
        let bucket = self.used.of(writer);
        bucket.fill(time as u64, u64::MAX, drain(now));
        if bucket.level(drain(now)) > self.fullest.level(drain(now)) {
            self.fullest = *bucket;
        }
    }

    fn is_over(&self, writer: &Writer, now: Instant) -> bool {
        self.used.get(writer).level(drain(now)) >= DAY
    }

    /// Removes writers whose whole allowance is free again.
    pub(super) fn expire(&mut self, now: Instant) {
        self.used.expire(drain(now));
    }

    /// The use of both limits, for STATUS. That of the allowance is the use by the writer who wrote the most.
    pub(super) fn limits(&self, limits: &ClientLimits, now: Instant) -> [(&'static str, Limit); 2] {
        let most = self.allowance(&Writer::Guest("".into()), limits);
        let used = u128::from(most) * u128::from(self.fullest.level(drain(now))) / u128::from(DAY);
        let daily = Limit { now: used.try_into().unwrap_or(most), most, refused: self.refused };
        let (most, refused) = (limits.history_memory_max, self.refused_for_memory);
        [
            ("bytes_per_day", daily),
            ("history_memory_bytes", Limit { now: self.memory, most, refused }),
        ]
    }
}

impl Core {
    /// Whether the client of `session` has logged in. Unlike presence, its connection knows that also if others do not see it.
    fn has_logged_in(&self, session: &str) -> bool {
        let conn = self.clients.get(session).and_then(|client| self.conns.get(&client.conn));
        conn.is_some_and(|conn| conn.login.is_some())
    }

    /// The account or guest of `session`, and its address.
    pub(super) fn writers(&self, session: &str) -> impl Iterator<Item = Writer> + use<> {
        let has_account = self.has_logged_in(session);
        let client = self.clients.get(session);
        let writers = client.map(|client| {
            self.writers_at(client.conn, Writer::new(session, &client.user, has_account))
        });
        writers.into_iter().flatten()
    }

    /// `writer` and the address of `conn`.
    fn writers_at(&self, conn: ConnId, writer: Writer) -> impl Iterator<Item = Writer> + use<> {
        let address = self.conns.get(&conn).and_then(|conn| remote_source(conn.addr.ip()));
        iter::once(writer).chain(address.map(Writer::Address))
    }

    /// Notes how much memory the stored messages need, in bytes. Warns when three quarters of the limit are reached.
    pub(crate) fn note_history_memory(&mut self, bytes: u64) {
        // In steps, because STATUS shows it: its growth is the length of a message, also of a private one.
        let bytes = bytes - bytes % MEMORY_STEP;
        let most = self.config.limits.history_memory_max;
        self.quotas.written.other_servers = self.servers.len() as u64;
        let before = std::mem::replace(&mut self.quotas.written.memory, bytes);
        if (before + 1..=bytes).contains(&(most / 4 * 3)) {
            log::warn!(
                "the stored messages need {bytes} of {most} bytes of memory; {MEMORY_REMEDY}"
            );
        }
    }

    /// Whether the server has the memory to store the message `message_id` of `session`.
    pub(super) fn may_store(&mut self, session: &str) -> Handled {
        let (memory, most) = (self.quotas.written.memory, self.config.limits.history_memory_max);
        if memory < most / 2 || memory < most && self.has_logged_in(session) {
            return Ok(());
        }
        let text = text!(
            "the stored messages need {bytes} bytes of memory; the limit is {limit}, and half of that for guests",
            bytes = memory,
            limit = most
        );
        self.quotas.written.refused_for_memory += 1;
        if self.quotas.written.refused_for_memory.is_power_of_two() {
            log::warn!("{text}; {MEMORY_REMEDY}");
        }
        Err(Refusal::limit_of(text, "--history-memory-max"))
    }

    /// Whether the user of `session` may write more.
    pub(crate) fn may_write(&mut self, session: &str, step: &Step) -> Handled {
        let mut writers = self.writers(session);
        let Some(writer) = writers.find(|writer| self.quotas.written.is_over(writer, step.now))
        else {
            // Nobody could see this writer, or remove it from a room.
            let reason = "this session can only read, because a limit was reached when it logged in; connect again";
            let unseen = || Refusal::not_ready(reason);
            return self.presence.get(session).map(drop).ok_or_else(unseen);
        };
        let bytes = self.quotas.written.allowance(&writer, &self.config.limits);
        let setting = if bytes < self.config.limits.bytes_per_day {
            "a part of what is left of --history-memory-max"
        } else {
            "--bytes-per-day"
        };
        let text = match writer {
            Writer::Account(user) => text!(
                "the user {user} has reached the limit of {count} bytes a day",
                user,
                count = bytes
            ),
            Writer::Guest(_) => text!(
                "the session of a guest has reached the limit of {count} bytes a day",
                count = bytes
            ),
            Writer::Address(address) => text!(
                "the address {address} has reached the limit of {count} bytes a day",
                address = address.to_string(),
                count = bytes
            ),
        };
        self.quotas.written.refused += 1;
        if self.quotas.written.refused.is_power_of_two() {
            log::warn!("{text} ({setting})");
        }
        Err(Refusal::limit_of(text, setting))
    }

    /// Counts `messages` messages of `session`, whose texts have `bytes` bytes in total.
    pub(crate) fn note_written(
        &mut self,
        session: &str,
        messages: usize,
        bytes: usize,
        step: &Step,
    ) {
        let bytes = bytes as u64 + messages as u64 * MESSAGE_BYTES;
        for writer in self.writers(session) {
            self.quotas.written.note(writer, bytes, &self.config.limits, step.now);
        }
    }

    /// Whether `writer` may leave a record over `conn`, which has no session yet.
    pub(crate) fn may_log_in(&self, conn: ConnId, writer: Writer, step: &Step) -> bool {
        let is_half_full = self.quotas.written.memory >= self.config.limits.history_memory_max / 2;
        if is_half_full && matches!(writer, Writer::Guest(_)) {
            return false;
        }
        !self.writers_at(conn, writer).any(|writer| self.quotas.written.is_over(&writer, step.now))
    }

    /// Counts a login of `writer` over `conn`. It creates a record like a message.
    pub(crate) fn note_login(&mut self, conn: ConnId, writer: Writer, step: &Step) {
        for writer in self.writers_at(conn, writer) {
            self.quotas.written.note(writer, MESSAGE_BYTES, &self.config.limits, step.now);
        }
    }
}
