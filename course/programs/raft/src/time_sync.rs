//! The time of day, corrected by SNTP. `course/book/clocks.md` is the lesson.
//!
//! ```text
//!   this server   t1 ╲             ╱ t4      Each side reads only its own clock.
//!   time server       ╲ t2 ─── t3 ╱          All times are milliseconds since 1970.
//! ```
//!
//! Every server also answers such requests, so that the experiment needs no internet.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, ToSocketAddrs, UdpSocket};
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};
use std::time::{Duration, UNIX_EPOCH};

use crossbeam_channel::tick;
use log::{info, warn};

const SYNC_INTERVAL: Duration = Duration::from_secs(64);
const TIMEOUT: Duration = Duration::from_secs(2);

/// A packet is six big-endian words: a header, two that we leave empty, and t1, t2 and t3.
pub(crate) type Packet = [[u8; 8]; 6];
/// The first byte holds a warning (2 bits), the version (3 bits) and the mode (3 bits).
const VERSION: u8 = 4 << 3;
const MODE_BITS: u8 = 0b111;
const CLIENT: u8 = 3;
const SERVER: u8 = 4;
/// The second byte is the distance from a reference clock. Ours claims to be far from one.
const STRATUM: u8 = 10;
const MILLIS_FROM_1900_TO_1970: i128 = 2_208_988_800_000;

/// The system's clock plus a correction. One number needs no mutex: an atomic is enough.
pub(crate) struct Clock {
    correction: AtomicI64,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Sample {
    /// How far the other clock is ahead. It is wrong by at most half the round trip.
    offset: i64,
    round_trip: i64,
}

impl Sample {
    fn new([t1, t2, t3, t4]: [i64; 4]) -> Sample {
        Sample { offset: i64::midpoint(t2 - t1, t3 - t4), round_trip: (t4 - t1) - (t3 - t2) }
    }

    /// `None` unless the packet answers the request of `t1`, and its sender knows the time.
    pub(crate) fn from_answer(
        [header, _, _, echo, t2, t3]: Packet,
        t1: i64,
        t4: i64,
    ) -> Option<Sample> {
        let knows_time = header[0] >> 6 != 0b11 && (1..16).contains(&header[1]);
        let is_answer = header[0] & MODE_BITS == SERVER && echo == encode(t1);
        (knows_time && is_answer).then(|| Sample::new([t1, decode(t2, t1), decode(t3, t1), t4]))
    }
}

impl Clock {
    /// A clock that is wrong on purpose, until it is synchronised.
    pub(crate) fn new(skew_seconds: i16) -> Clock {
        Clock { correction: AtomicI64::new(i64::from(skew_seconds) * 1000) }
    }

    pub(crate) fn now(&self) -> i64 {
        UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as i64 + self.correction.load(Relaxed)
    }

    /// Synchronises now and then for ever, because clocks drift.
    pub(crate) fn follow(&self, servers: &[String]) {
        self.synchronise(servers);
        tick(SYNC_INTERVAL).iter().for_each(|_| self.synchronise(servers));
    }

    /// Follows the first server that answers. If none does, the last correction stays.
    fn synchronise(&self, servers: &[String]) {
        for server in servers {
            match self.measure(server) {
                Ok(Sample { offset, round_trip }) => {
                    self.correction.fetch_add(offset, Relaxed);
                    return info!(
                        "{server} corrects the clock by {offset:+} ms; round trip {round_trip} ms"
                    );
                }
                Err(error) => warn!("no time from {server}: {error}"),
            }
        }
    }

    fn measure(&self, server: &str) -> io::Result<Sample> {
        let address = server.to_socket_addrs()?.find(SocketAddr::is_ipv4);
        let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
        socket.connect(address.ok_or(io::Error::other("it has no IPv4 address"))?)?;
        socket.set_read_timeout(Some(TIMEOUT))?;
        let (t1, mut answer) = (self.now(), Packet::default());
        socket.send(packet(CLIENT, [0; 8], t1).as_flattened())?;
        let is_whole = socket.recv(answer.as_flattened_mut())? == size_of::<Packet>();
        let sample = Sample::from_answer(answer, t1, self.now()).filter(|_| is_whole);
        sample.ok_or(io::Error::other("its answer is unusable"))
    }

    /// Answers requests for ever.
    pub(crate) fn serve(&self, socket: &UdpSocket) {
        let mut request = Packet::default();
        loop {
            if let Ok((length, client)) = socket.recv_from(request.as_flattened_mut())
                && length == size_of::<Packet>()
                && request[0][0] & MODE_BITS == CLIENT
            {
                let _ =
                    socket.send_to(packet(SERVER, request[5], self.now()).as_flattened(), client);
            }
        }
    }
}

/// The last word is the time of sending. An answer echoes that of its request.
fn packet(mode: u8, echo: [u8; 8], now: i64) -> Packet {
    [[VERSION | mode, STRATUM, 0, 0, 0, 0, 0, 0], [0; 8], [0; 8], echo, encode(now), encode(now)]
}

/// NTP counts seconds since 1900, with 32 bits before the binary point and 32 after it.
fn encode(millis: i64) -> [u8; 8] {
    ((((i128::from(millis) + MILLIS_FROM_1900_TO_1970) << 32) / 1000) as i64).to_be_bytes()
}

/// That count wraps around in 2036, so it is read as the time that is closest to `near`.
fn decode(stamp: [u8; 8], near: i64) -> i64 {
    let ahead = i64::from_be_bytes(stamp).wrapping_sub(i64::from_be_bytes(encode(near)));
    near + ((i128::from(ahead) * 1000 + (1 << 31)) >> 32) as i64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unequal_delays_cause_an_error() {
        // The other clock is 500 ms ahead. The two ways take 20 and 20 ms, and then 40 and 0 ms.
        assert_eq!(Sample::new([0, 520, 530, 50]), Sample { offset: 500, round_trip: 40 });
        assert_eq!(Sample::new([0, 540, 550, 50]), Sample { offset: 520, round_trip: 40 });
    }

    #[test]
    fn timestamps_have_the_format_of_ntp_and_survive_2036() {
        assert_eq!(encode(500), [0x83, 0xaa, 0x7e, 0x80, 0x80, 0, 0, 0]);
        let wrap = 2_085_978_496_000;
        assert_eq!((encode(wrap), decode(encode(wrap + 7), wrap - 9)), ([0; 8], wrap + 7));
        assert!(Sample::from_answer(packet(SERVER, encode(1), 5), 2, 9).is_none());
    }

    #[test]
    fn a_clock_follows_the_first_server_that_answers() {
        let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
        let servers = ["no port".into(), socket.local_addr().unwrap().to_string()];
        textbook::threads::spawn("udp-listener", move || Clock::new(3600).serve(&socket)).unwrap();
        let clock = Clock::new(-3600);
        assert!((0..10).any(|_| {
            clock.synchronise(&servers);
            (clock.correction.load(Relaxed) - 3_600_000).abs() < 1000
        }));
    }
}
