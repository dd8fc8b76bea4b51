//! Plays the histories of the [model](crate::model) on real processes, for what needs threads and disks.
//!
//! ```text
//!   sessions, HTTP API ──▶ three servers with a key ──▶ relay, which fails some requests ──▶ SeaweedFS
//!                          a restored server beside them ──┘
//! ```

mod bucket;
mod operator;
mod relay;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind, Read, Write};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, RecvTimeoutError};
use serde_json::Value;

use crate::bench::links::socket::Socket;
use crate::model::chat::{Chat, Place, Site};
use crate::model::driver::{CANNOT_RUN, Checked, Conn, Driver, Finding, Machines, Ms};
use crate::model::story::Event;
pub(crate) use bucket::{Bucket, Store};
use operator::Operator;

/// How long a request of the API is repeated. A server leaves a store alone for some seconds after it has failed.
const REPEAT_LIMIT: Duration = Duration::from_secs(25);

/// An HTTP client that uses no proxy, and takes each status as an answer.
fn http_client() -> ureq::Agent {
    let config = ureq::Agent::config_builder().proxy(None).http_status_as_error(false);
    config.timeout_global(Some(REPEAT_LIMIT)).build().into()
}

/// Waits for `ms`, unless the user stops the run.
fn pause(stop: &Receiver<()>, ms: Ms) -> Checked {
    match stop.recv_timeout(Duration::from_millis(ms)) {
        Err(RecvTimeoutError::Timeout) => Ok(()),
        _ => Err(Finding::new(CANNOT_RUN, "stopped")),
    }
}

/// A client's connection, with the bytes that are not sent, and those of a line that is not complete.
struct Wire {
    socket: Socket,
    unsent: Vec<u8>,
    unread: Vec<u8>,
}

impl Wire {
    /// Writes and reads until the socket would block, or fails.
    fn pump(&mut self) -> io::Result<()> {
        let count = self.socket.write(&self.unsent).unwrap_or(0);
        self.unsent.drain(..count);
        // A broken connection also fails to read, after its last frames.
        let _ = self.socket.flush();
        let mut buffer = vec![0; 64 << 10];
        loop {
            match self.socket.read(&mut buffer)? {
                0 => return Err(ErrorKind::UnexpectedEof.into()),
                count => self.unread.extend(&buffer[..count]),
            }
        }
    }
}

pub(crate) struct Team {
    operator: Operator,
    wires: BTreeMap<Conn, Wire>,
    /// Numbers the connections, and the keys of requests.
    count: u64,
    /// A client of the API for each token, because a connection is a login.
    callers: BTreeMap<String, (ureq::Agent, usize)>,
    begin: Instant,
    stop: Receiver<()>,
}

impl Team {
    /// Starts three servers with these further `flags`. They begin with the program of the `previous` release, if that is given.
    pub(crate) fn start(
        store: Store,
        flags: Vec<String>,
        previous: Option<PathBuf>,
        stop: Receiver<()>,
    ) -> Checked<Self> {
        let operator = Operator::start(store, flags, previous, stop.clone())?;
        Ok(Self {
            operator,
            wires: BTreeMap::new(),
            count: 0,
            callers: BTreeMap::new(),
            begin: Instant::now(),
            stop,
        })
    }
}

impl Driver for Team {
    fn now(&self) -> Ms {
        self.begin.elapsed().as_millis() as Ms
    }

    fn pass(&mut self) -> Checked {
        self.operator.check_processes().and_then(|()| pause(&self.stop, 3))
    }

    fn connect(&mut self, _: Site, turn: usize, as_operator: bool) -> Option<Conn> {
        let tls = as_operator.then(|| self.operator.tls.config());
        let socket = Socket::connect(self.operator.address(turn), tls.as_ref()).ok()?;
        self.count += 1;
        self.wires.insert(self.count, Wire { socket, unsent: Vec::new(), unread: Vec::new() });
        Some(self.count)
    }

    fn send(&mut self, conn: Conn, frame: &Value) {
        self.wires.entry(conn).and_modify(|it| it.unsent.extend(format!("{frame}\n").bytes()));
    }

    fn receive(&mut self, conn: Conn) -> Option<Vec<Value>> {
        let wire = self.wires.get_mut(&conn)?;
        let is_open = wire.pump().is_err_and(|it| it.kind() == ErrorKind::WouldBlock);
        let end = memchr::memrchr(b'\n', &wire.unread).map_or(0, |at| at + 1);
        let lines: Vec<u8> = wire.unread.drain(..end).collect();
        let frames = serde_json::Deserializer::from_slice(&lines).into_iter();
        (is_open || end > 0).then(|| frames.map(|it| it.expect("a server sends JSON")).collect())
    }

    fn close(&mut self, conn: Conn) {
        self.wires.remove(&conn);
    }

    fn perform(&mut self, event: &Event) -> Checked {
        self.operator.perform(event)
    }

    fn has_recovered(&mut self) -> bool {
        self.operator.has_leader()
    }

    fn export(&mut self, _: Site, name: &str) -> Checked<Vec<Value>> {
        let output = self.operator.export(&[name])?;
        Ok(output.lines().filter_map(|it| serde_json::from_str(it).ok()).collect())
    }

    fn inspect(&mut self, _: &Chat, _: &BTreeSet<(Site, Place)>) -> Checked {
        self.operator.verify_folders()
    }

    fn has_previous_release(&self) -> bool {
        self.operator.has_previous_release()
    }

    fn machines(&mut self) -> Option<&mut dyn Machines> {
        Some(self)
    }
}

impl Machines for Team {
    fn call(&mut self, token: &str, path: &str, body: Option<&str>) -> Checked<(u16, String)> {
        self.count += 1;
        let (bearer, key, end) =
            (format!("Bearer {token}"), self.count.to_string(), Instant::now() + REPEAT_LIMIT);
        let first = self.callers.len();
        let (agent, turn) =
            self.callers.entry(token.into()).or_insert_with(|| (http_client(), first));
        loop {
            let url = format!("http://{}/api/v1/{path}", self.operator.address(*turn));
            let url = url.replacen("/v1/../", "/", 1);
            let response = match body {
                Some(body) if path.starts_with('/') => {
                    agent.put(url.replacen("/api/v1/", "", 1)).send(body)
                }
                Some(body) => agent
                    .post(url)
                    .header("Authorization", &bearer)
                    .header("Idempotency-Key", &key)
                    .send(body),
                None => agent.get(url).header("Authorization", &bearer).call(),
            };
            let failure = match response
                .and_then(|mut it| Ok((it.status().as_u16(), it.body_mut().read_to_string()?)))
            {
                Ok((status @ (429 | 503), body)) => format!("{status} {}", body.trim()),
                Ok(answer) => return Ok(answer),
                Err(error) => error.to_string(),
            };
            log::debug!("{path}: {failure}");
            if Instant::now() > end {
                let what =
                    if path.starts_with("files/") { "a file is lost" } else { "the API fails" };
                return Err(Finding::new(what, format!("{path} keeps getting {failure}")));
            }
            *turn += 1;
            pause(&self.stop, 300)?;
        }
    }

    fn restore_apart(&mut self) -> Checked {
        self.operator.begin_trial(false)
    }

    fn try_restore(&mut self) -> Checked<String> {
        self.operator.try_restore()
    }
}
