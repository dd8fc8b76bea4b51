//! Limits how much each user may write.
//!
//! ```text
//!   written   ███████████▏              decays with time: a day's allowance is free again after a day
//!             ◀── bytes_per_day ──▶     above it, CHAT is refused with LIMIT_REACHED
//! ```
//!
//! Messages stay on the disks, and partly in memory. So each account has an allowance per server. A guest's belongs to the
//! session, because the next guest may have the same name. Each address has one too, because a new session costs nothing. Users on the server's own machine are exempt from the limit per address: they
//! may all come through a proxy.

use std::collections::BTreeMap;
use std::iter;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::error::RequestError;
use crate::network::{ConnId, source_of};
use crate::server::core::Core;
use crate::server::step::Step;

/// What a message takes besides its text, in bytes: on disk, or in memory if it is short.
const MESSAGE_BYTES: u64 = 256;

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// Whose allowance is used.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Writer {
    /// The name of an account.
    Account(Arc<str>),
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
pub(crate) struct Written {
    /// When the whole allowance of each writer is free again. Then its entry is removed.
    free_at: BTreeMap<Writer, Instant>,
    /// How many messages were refused.
    pub(crate) refused: u64,
}

impl Written {
    fn note(&mut self, writer: Writer, bytes: u64, bytes_per_day: u64, now: Instant) {
        let micros = u128::from(bytes) * DAY.as_micros() / u128::from(bytes_per_day.max(1));
        let time = Duration::from_micros(u64::try_from(micros).unwrap_or(u64::MAX)).min(DAY);
        let free_at = self.free_at.entry(writer).or_insert(now);
        *free_at = (*free_at).max(now) + time;
    }

    fn is_over(&self, writer: &Writer, now: Instant) -> bool {
        self.free_at.get(writer).is_some_and(|at| *at >= now + DAY)
    }

    /// Removes writers whose whole allowance is free again.
    pub(crate) fn expire(&mut self, now: Instant) {
        self.free_at.retain(|_, at| *at > now);
    }

    /// The used allowance of the writer who wrote the most, in bytes.
    pub(crate) fn most(&self, bytes_per_day: u64, now: Instant) -> u64 {
        let last = self.free_at.values().max();
        let time = last.map_or(Duration::ZERO, |at| at.saturating_duration_since(now));
        let bytes = u128::from(bytes_per_day) * time.as_micros() / DAY.as_micros();
        u64::try_from(bytes).unwrap_or(u64::MAX)
    }
}

impl Core {
    /// The account or guest of `session`, and its address.
    pub(crate) fn writers(&self, session: &str) -> impl Iterator<Item = Writer> + use<> {
        let has_account = self.presence.get(session).is_some_and(|info| info.logged_in);
        let client = self.clients.get(session);
        let writers = client.map(|client| {
            self.writers_at(client.conn, Writer::new(session, &client.user, has_account))
        });
        writers.into_iter().flatten()
    }

    /// `writer` and the address of `conn`.
    fn writers_at(&self, conn: ConnId, writer: Writer) -> impl Iterator<Item = Writer> + use<> {
        let address = self.conns.get(&conn).and_then(|conn| source_of(conn.addr.ip()));
        iter::once(writer).chain(address.map(Writer::Address))
    }

    /// Whether the user of `session` may write more.
    pub(crate) fn may_write(
        &mut self,
        session: &str,
        message_id: &str,
        step: &Step,
    ) -> Result<(), RequestError> {
        let mut writers = self.writers(session);
        let Some(writer) = writers.find(|writer| self.written.is_over(writer, step.now)) else {
            return Ok(());
        };
        let writer = match writer {
            Writer::Account(user) => format!("the user {user}"),
            Writer::Guest(_) => "the session of a guest".into(),
            Writer::Address(address) => format!("the address {address}"),
        };
        self.written.refused += 1;
        if self.written.refused.is_power_of_two() {
            log::warn!("{writer} has reached the limit of --bytes-per-day");
        }
        let bytes = self.config.limits.bytes_per_day;
        let reason =
            format!("{writer} has reached the limit of {bytes} bytes a day (--bytes-per-day)");
        Err(RequestError::LimitReached { message_id: message_id.into(), reason })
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
            self.written.note(writer, bytes, self.config.limits.bytes_per_day, step.now);
        }
    }

    /// Whether `writer` may leave a record over `conn`, which has no session yet.
    pub(crate) fn may_log_in(&self, conn: ConnId, writer: Writer, step: &Step) -> bool {
        !self.writers_at(conn, writer).any(|writer| self.written.is_over(&writer, step.now))
    }

    /// Counts a login of `writer` over `conn`. It creates a record like a message.
    pub(crate) fn note_login(&mut self, conn: ConnId, writer: Writer, step: &Step) {
        for writer in self.writers_at(conn, writer) {
            self.written.note(writer, MESSAGE_BYTES, self.config.limits.bytes_per_day, step.now);
        }
    }
}
