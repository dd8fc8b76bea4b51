//! The thread that keeps a client connected.
//!
//! ```text
//!   take the next address ──▶ connect ──▶ CLIENT_JOIN ──▶ welcome ──▶ watch until it is lost
//!        ▲                       │ fails       │ refused for now                  │
//!        └─────── back-off ◀─────┴─────────────┴──────────────────────────────────┘
//! ```

#![expect(clippy::disallowed_methods, reason = "the shell reads the clock: waiting has deadlines")]

use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crossbeam_channel::{Sender, after, select, tick};
use log::debug;

use super::shared::{Inner, State};
use crate::error::StartError;
use crate::network::backoff;
use crate::network::host_names::pass_over;

/// The first delay before a retry. Later delays double.
const BACKOFF_MIN: Duration = Duration::from_millis(50);
/// The longest delay before a retry.
const BACKOFF_MAX: Duration = Duration::from_secs(2);
/// Why the client does not use a connection to another machine.
const NOT_ENCRYPTED: &str = "the connection would not be encrypted; start the client with the line that roundtable invite prints, or \
    with --insecure";
/// The longest delay that a server may ask for.
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// After a connection that lasted this long, the next delay is short again.
pub const LASTED: Duration = Duration::from_secs(5);
/// How long a server may take to accept the client. It may delay its answer for 5 s.
pub const WELCOME_TIMEOUT: Duration = Duration::from_secs(8);
/// How long [`run`] retries servers that refuse for now, before the start fails.
const START_LIMIT: Duration = Duration::from_secs(10);
/// How often the client checks for silence, also that of a server that has not accepted it yet.
pub const TICK_INTERVAL: Duration = Duration::from_millis(500);

/// Delays that double, with a random part so that the clients of a dead server do not all return at once.
#[derive(Debug)]
pub struct Backoff {
    waits: backoff::Backoff,
    rng: fastrand::Rng,
}

impl Backoff {
    /// Begins with the shortest delay. `seed` determines the random part.
    pub fn new(seed: u64) -> Self {
        Self {
            waits: backoff::Backoff::new(BACKOFF_MIN, BACKOFF_MAX),
            rng: fastrand::Rng::with_seed(seed),
        }
    }

    /// Makes the next delay the shortest again.
    pub fn reset(&mut self) {
        self.waits.reset();
    }

    /// Returns between half of the current delay and all of it. The next delay is twice as long.
    pub fn next_wait(&mut self) -> Duration {
        self.waits.fail().mul_f64(0.5 + self.rng.f64() / 2.0)
    }
}

/// The result of an attempt to connect.
#[derive(Debug, PartialEq)]
enum Attempt {
    /// The server accepted the client.
    Online,
    /// No server replied at this address.
    Unreachable(String),
    /// A server replied, but refused the client for now.
    NotNow(String),
    /// The client was refused for good, or stopped.
    Over(String),
}

/// Connects, reports the result on `started`, and keeps the client connected until it ends.
pub(super) fn run(inner: &Arc<Inner>, started: &Sender<Result<(), StartError>>) {
    // The session's id is random already, so it can serve as the seed.
    let seed = u64::from_str_radix(&inner.state.lock().session.id()[..16], 16).unwrap_or_default();
    let mut backoff = Backoff::new(seed);
    let first = start(inner, &mut backoff);
    let welcome = first.is_ok();
    let _ = started.send(first);
    if welcome {
        while watch(inner, &mut backoff) && reconnect(inner, &mut backoff) {}
    }
    inner.settled.notify_all();
}

/// Tries every address, and repeats that while a server refuses only for now.
fn start(inner: &Arc<Inner>, backoff: &mut Backoff) -> Result<(), StartError> {
    let deadline = Instant::now() + START_LIMIT;
    loop {
        let mut failures = Vec::new();
        let mut later = false;
        let count = inner.state.lock().session.addresses().len();
        for _ in 0..count {
            let Some(address) = inner.state.lock().session.addresses().take_turn() else { break };
            match attempt(inner, &address) {
                Attempt::Online => return Ok(()),
                Attempt::Over(reason) => return Err(StartError::Other(reason)),
                Attempt::Unreachable(reason) => failures.push(format!("{address}: {reason}")),
                Attempt::NotNow(reason) => {
                    later = true;
                    failures.push(format!("{address}: {reason}"));
                }
            }
        }
        if !later || Instant::now() > deadline || !pause(inner, backoff) {
            let tried = if failures.is_empty() { "no address".into() } else { failures.join("; ") };
            return Err(StartError::Other(format!(
                "no server accepts the connection ({tried}); check that one runs there"
            )));
        }
    }
}

/// Tries the addresses in turn until a server accepts the client. False when the session is over.
fn reconnect(inner: &Arc<Inner>, backoff: &mut Backoff) -> bool {
    while pause(inner, backoff) {
        let Some(address) = inner.state.lock().session.addresses().take_turn() else { break };
        match attempt(inner, &address) {
            Attempt::Online => return true,
            Attempt::Over(_) => return false,
            Attempt::Unreachable(reason) | Attempt::NotNow(reason) => {
                debug!("{address}: {reason}");
            }
        }
    }
    false
}

/// Waits for the back-off, or longer if the last server asked for that. False if the session ends meanwhile.
fn pause(inner: &Inner, backoff: &mut Backoff) -> bool {
    let told = inner.state.lock().session.take_pause().unwrap_or_default().min(PAUSE_MAX);
    // A busy server tells many clients the same time.
    let told = told.mul_f64(1.0 + backoff.rng.f64() / 2.0);
    inner.tick();
    let over = |state: &State| inner.is_over(state).then_some(());
    wait_for(inner, backoff.next_wait().max(told), over).is_none()
}

/// Waits until `found` returns a result, or until `limit` has passed. `found` must return one when the session is over.
fn wait_for<T>(inner: &Inner, limit: Duration, found: impl Fn(&State) -> Option<T>) -> Option<T> {
    let (over, ticker) = (after(limit), tick(TICK_INTERVAL));
    loop {
        let result = found(&inner.state.lock());
        if result.is_some() {
            return result;
        }
        select! {
            recv(inner.wake.1) -> _ => {}
            recv(ticker) -> _ => inner.tick(),
            recv(inner.threads.stopped()) -> _ => {}
            recv(over) -> _ => return None,
        }
    }
}

/// Whether `ip` is this machine, so that nobody else can read what is sent there.
pub(super) fn is_local(ip: IpAddr) -> bool {
    ip.to_canonical().is_loopback()
}

/// Connects to `address` and waits for the welcome. The first message has the secret of the session, so it is sent to other
/// machines only if the connection is encrypted.
fn attempt(inner: &Arc<Inner>, address: &str) -> Attempt {
    let conn = match inner.manager.connect_to_address(address) {
        Ok(conn) => conn,
        Err(error) => {
            inner.state.lock().session.unreachable(address);
            return Attempt::Unreachable(error.to_string());
        }
    };
    if !(inner.settings.insecure || conn.is_encrypted() || is_local(conn.peer().ip())) {
        conn.close();
        inner.manager.forget(conn.id());
        inner.state.lock().session.unreachable(address);
        return Attempt::Unreachable(NOT_ENCRYPTED.into());
    }
    inner.adopt(conn, address);
    let result = |state: &State| {
        let reason = || state.last_reason.clone();
        if inner.is_over(state) {
            Some(Attempt::Over(reason()))
        } else if state.session.is_online() {
            Some(Attempt::Online)
        } else {
            state.is_disconnected().then(|| Attempt::NotNow(reason()))
        }
    };
    let answered = wait_for(inner, WELCOME_TIMEOUT, result).or_else(|| {
        let reason = format!("no answer to CLIENT_JOIN within {} s", WELCOME_TIMEOUT.as_secs());
        inner.step(|session| session.change_server(&reason));
        wait_for(inner, Duration::MAX, result)
    });
    if matches!(answered, Some(Attempt::NotNow(_))) {
        pass_over(address, &mut Vec::new());
    }
    answered.unwrap_or(Attempt::Over(String::new()))
}

/// Waits until the connection is lost and its reader has ended. False when the session is over.
fn watch(inner: &Inner, backoff: &mut Backoff) -> bool {
    let since = Instant::now();
    let lost = |state: &State| {
        let is_over = inner.is_over(state);
        (is_over || state.is_disconnected()).then_some((is_over, state.session.progressed))
    };
    let Some((false, progressed)) = wait_for(inner, Duration::MAX, lost) else { return false };
    if progressed || since.elapsed() > LASTED {
        backoff.reset();
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_double_up_to_the_limit_and_start_small_again() {
        let mut backoff = Backoff::new(7);
        let waits: Vec<Duration> = (0..10).map(|_| backoff.next_wait()).collect();
        assert!(waits[0] >= BACKOFF_MIN / 2 && waits[0] <= BACKOFF_MIN);
        assert!(waits[9] >= BACKOFF_MAX / 2 && waits[9] <= BACKOFF_MAX);
        for pair in waits[..6].windows(2) {
            assert!(pair[1] >= pair[0], "{waits:?}");
        }
        backoff.reset();
        assert!(backoff.next_wait() <= BACKOFF_MIN);
    }

    #[test]
    fn two_clients_do_not_come_at_the_same_moments() {
        let (mut one, mut other) = (Backoff::new(1), Backoff::new(2));
        let differ = (0..5).filter(|_| one.next_wait() != other.next_wait()).count();
        assert!(differ > 0);
    }
}
