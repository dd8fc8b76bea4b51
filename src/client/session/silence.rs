//! Detects a server that no longer responds.
//!
//! ```text
//!   received ── 2 s ────▶ HEARTBEAT request ──── 1.5 s ────▶ gone         something is outstanding
//!   received ── 5 s ────▶ HEARTBEAT request ──── 3 s ──────▶ gone         nothing is
//!                           └──────── anything is received ────▶ it is alive: start again
//! ```
//!
//! A server that hangs, sleeps or is cut off does not close its connections. The client only notices that nothing
//! arrives. But a healthy server may be silent too: an ACK waits for the disks of other servers, or no user writes. So
//! only an unanswered HEARTBEAT request proves a failure. A server answers it at once, whatever our messages wait for.
//! The exception: while one of our requests waits, the server may not read from us. Then it sends a HEARTBEAT by itself
//! twice a second, well within the 1.5 s.
//!
//! Promise: if the server fails silently, the client moves to another one 3.5 s after the server's last message if something is
//! outstanding, else after 8 s. If the user writes after 2 s of silence, the request is sent at once, and the client moves within
//! 2 s.
//! Price: one request every 5 s from a client in a quiet room. If a round trip takes longer than 1.5 s, clients move needlessly,
//! but lose no message and show none twice. Long outgoing messages delay the request, so they extend the timeout.
//! Leaves out: a server that answers but does no work.
//!
//! If the client itself was suspended, the server is not to blame: a late tick restarts the detection.

use std::time::{Duration, Instant};

/// Silence after which a server that owes an answer gets a HEARTBEAT request.
pub(crate) const PROBE_AFTER: Duration = Duration::from_secs(2);
/// The same for a server that owes no answer.
pub(crate) const PROBE_AFTER_IDLE: Duration = Duration::from_secs(5);
/// How long a server that owes an answer may stay silent after the request.
pub(crate) const ANSWER_MAX: Duration = Duration::from_millis(1500);
/// The same for a server that owes no answer. It is longer, since no request waits for it.
pub(crate) const ANSWER_MAX_IDLE: Duration = Duration::from_secs(3);
/// A longer interval between two ticks means that this program was suspended, or waited for its user.
const TICK_LATE: Duration = Duration::from_secs(1);
/// The slowest connection on which long messages do not make a client move, in bytes per second.
const LINE_BYTES_PER_SECOND: usize = 64 * 1024;
/// The most extra time for long messages. A client with megabytes to send must leave a dead server, too.
const LINE_MAX: Duration = Duration::from_secs(10);

/// What the client is waiting for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Owed {
    /// Nothing: every request was answered.
    Nothing,
    /// An answer. Some of our messages may still be in transit.
    Answer {
        /// The size of the unacknowledged messages, in bytes.
        bytes: usize,
    },
}

/// What to do after the silence so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Nothing.
    Wait,
    /// Send a HEARTBEAT request now.
    Ask,
    /// The server is gone. It was silent for this time.
    Gone(Duration),
}

/// Measures the silence of the server of one connection.
#[derive(Clone, Debug)]
pub struct Silence {
    heard: Instant,
    /// When the last request was sent, if nothing was received since.
    asked: Option<Instant>,
    ticked: Instant,
}

impl Silence {
    /// A new connection: its CLIENT_JOIN counts as the first request.
    pub fn new(now: Instant) -> Self {
        Self { heard: now, asked: Some(now), ticked: now }
    }

    /// Call when anything was received.
    pub fn heard(&mut self, now: Instant) {
        (self.heard, self.asked) = (now, None);
    }

    /// Call regularly. The caller must do what the verdict says.
    pub fn tick(&mut self, now: Instant, owed: Owed) -> Verdict {
        let ticked = std::mem::replace(&mut self.ticked, now);
        if now.duration_since(ticked) > TICK_LATE {
            // Messages of the server may have arrived meanwhile and still be unread.
            self.heard(now);
            if owed != Owed::Nothing {
                self.asked = Some(now);
                return Verdict::Ask;
            }
        }
        let (probe_after, answer_max) = match owed {
            Owed::Nothing => (PROBE_AFTER_IDLE, ANSWER_MAX_IDLE),
            Owed::Answer { bytes } => (PROBE_AFTER, ANSWER_MAX + on_the_line(bytes)),
        };
        let silence = now.duration_since(self.heard);
        match self.asked {
            None if silence >= probe_after => {
                self.asked = Some(now);
                Verdict::Ask
            }
            Some(asked) if now.duration_since(asked) >= answer_max => Verdict::Gone(silence),
            _ => Verdict::Wait,
        }
    }
}

/// How long `bytes` bytes may take on a slow connection.
fn on_the_line(bytes: usize) -> Duration {
    Duration::from_secs((bytes / LINE_BYTES_PER_SECOND) as u64).min(LINE_MAX)
}

#[cfg(test)]
#[expect(clippy::disallowed_methods, reason = "any moment does as a start")]
mod tests {
    use super::*;

    const OWED: Owed = Owed::Answer { bytes: 10 };
    const TICK: Duration = Duration::from_millis(500);

    /// Ticks every half second until the server is given up. Returns the times of the requests and of the end, in milliseconds.
    fn course(mut silence: Silence, start: Instant, owed: Owed) -> (Vec<u128>, u128) {
        let mut asked = Vec::new();
        for n in 1..1000 {
            let now = start + TICK * n;
            let ms = (now - start).as_millis();
            match silence.tick(now, owed) {
                Verdict::Wait => {}
                Verdict::Ask => asked.push(ms),
                Verdict::Gone(silent) => {
                    assert_eq!(silent.as_millis(), ms);
                    return (asked, ms);
                }
            }
        }
        panic!("never given up");
    }

    fn heard() -> (Silence, Instant) {
        let now = Instant::now();
        let mut silence = Silence::new(now);
        silence.heard(now);
        (silence, now)
    }

    #[test]
    fn a_server_that_owes_something_is_asked_once_and_soon_given_up() {
        let (silence, start) = heard();
        assert_eq!(course(silence, start, OWED), (vec![2000], 3500));
    }

    #[test]
    fn a_quiet_room_is_no_silence_to_hurry_about() {
        let (silence, start) = heard();
        assert_eq!(course(silence, start, Owed::Nothing), (vec![5000], 8000));
    }

    #[test]
    fn a_new_connection_is_a_question_already() {
        let start = Instant::now();
        assert_eq!(course(Silence::new(start), start, OWED), (vec![], 1500));
    }

    #[test]
    fn long_messages_take_their_time() {
        for (seconds, gone) in [(4, 7500), (1000, 13_500)] {
            let (silence, start) = heard();
            let owed = Owed::Answer { bytes: seconds * LINE_BYTES_PER_SECOND };
            assert_eq!(course(silence, start, owed), (vec![2000], gone));
        }
    }

    #[test]
    fn any_word_is_an_answer() {
        let (mut silence, start) = heard();
        let verdicts = (1..=6).map(|n| silence.tick(start + TICK * n, OWED));
        assert_eq!(verdicts.filter(|verdict| *verdict == Verdict::Ask).count(), 1);
        silence.heard(start + TICK * 6);
        for n in 7..10 {
            assert_eq!(silence.tick(start + TICK * n, OWED), Verdict::Wait);
        }
        assert_eq!(silence.tick(start + TICK * 10, OWED), Verdict::Ask);
    }

    #[test]
    fn who_slept_asks_before_it_accuses() {
        let (mut silence, start) = heard();
        for minutes in 1..3 {
            let woken = start + Duration::from_secs(60 * minutes);
            assert_eq!(silence.tick(woken, OWED), Verdict::Ask);
            assert_eq!(silence.tick(woken + TICK, OWED), Verdict::Wait);
        }
    }
}
