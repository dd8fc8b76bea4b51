//! A process that holds some of a crowd's sockets, because one process may open only a limited number of files.
//!
//! ```text
//!   pages, ledger ── Open, Send, Close ──▶ relay ══ TLS ══▶ servers
//!                 ◀── Frame, Close ─────
//! ```
//!
//! The relay's standard input is one end of a socket pair. The pages stay in the first process, so one ledger checks all deliveries, and
//! each measured delay includes the relay's.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::net::UnixStream;
use std::process::{Child, Command};
use std::time::Duration;

use roundtable::network::tls::{ClientTls, Trust};

use crate::bench::dialect::Dialect;
use crate::bench::links::Links;
use crate::bench::speech::Heard;

/// The bytes of a record before its body: its tag, its connection, and the length of its body.
const HEAD_BYTES: usize = 9;
const READ_BYTES: usize = 64 << 10;

/// What a record says about its connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Tag {
    /// Connect to the address in the body.
    Open,
    /// The body is to be sent, or is a frame that has arrived.
    Data,
    Close,
}

/// One end of the socket pair. It never blocks, so neither process can wait for the other.
#[derive(Debug)]
pub(super) struct Channel {
    stream: UnixStream,
    input: Vec<u8>,
    output: Vec<u8>,
}

impl Channel {
    /// Makes `links` stop waiting whenever `stream` has input.
    fn new(stream: UnixStream, links: &Links) -> io::Result<Self> {
        stream.set_nonblocking(true)?;
        links.wake_for(&stream)?;
        Ok(Self { stream, input: Vec::new(), output: Vec::new() })
    }

    pub(super) fn put(&mut self, tag: Tag, conn: usize, body: &[u8]) {
        self.output.push(tag as u8);
        self.output.extend([conn, body.len()].map(|number| (number as u32).to_le_bytes()).concat());
        self.output.extend_from_slice(body);
    }

    /// Writes as much as the other process takes now.
    pub(super) fn flush(&mut self) -> io::Result<()> {
        if !self.output.is_empty() {
            let count = or_nothing(self.stream.write(&self.output))?.unwrap_or(0);
            self.output.drain(..count);
        }
        Ok(())
    }

    /// Passes the records that have arrived to `take`. Fails when the other process has ended.
    pub(super) fn read(&mut self, mut take: impl FnMut(Tag, usize, &[u8])) -> io::Result<()> {
        let read = (&self.stream).take(READ_BYTES as u64).read_to_end(&mut self.input);
        if or_nothing(read)? == Some(0) {
            return Err(io::Error::other("a process of the load has ended"));
        }
        let mut rest = &self.input[..];
        while let Some((&[tag, a, b, c, d, ref length @ ..], after)) =
            rest.split_first_chunk::<HEAD_BYTES>()
            && let Some((body, later)) =
                after.split_at_checked(u32::from_le_bytes(*length) as usize)
        {
            let tag = [Tag::Open, Tag::Data].get(usize::from(tag)).copied().unwrap_or(Tag::Close);
            take(tag, u32::from_le_bytes([a, b, c, d]) as usize, body);
            rest = later;
        }
        let count = self.input.len() - rest.len();
        self.input.drain(..count);
        Ok(())
    }
}

/// `None` for a call that would have blocked.
fn or_nothing(result: io::Result<usize>) -> io::Result<Option<usize>> {
    match result {
        Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(None),
        result => result.map(Some),
    }
}

/// A running relay. It ends with this value.
#[derive(Debug)]
pub(super) struct Relay {
    pub(super) channel: Channel,
    process: Child,
}

impl Relay {
    pub(super) fn start(trust: Trust, links: &Links) -> io::Result<Self> {
        let (near, far) = UnixStream::pair()?;
        let channel = Channel::new(near, links)?;
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["bench", "relay", &trust.to_string()]).stdin(OwnedFd::from(far));
        Ok(Self { channel, process: command.spawn()? })
    }

    pub(super) fn pid(&self) -> u32 {
        self.process.id()
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// The body of the relay's process. Fails when the first process has ended.
pub(crate) fn run(trust: Trust) -> io::Result<()> {
    let mut links = Links::speaking(Dialect::Frames, Some(ClientTls::new(trust)?))?;
    let mut channel = Channel::new(io::stdin().as_fd().try_clone_to_owned()?.into(), &links)?;
    // The index in `links` of each open connection, and the connection of each index.
    let (mut indexes, mut conns) = (BTreeMap::new(), Vec::new());
    loop {
        let limit = Duration::from_millis(if channel.output.is_empty() { 1000 } else { 1 });
        links.wait(limit, |index, _, heard| match heard {
            Heard::Frame(body) => channel.put(Tag::Data, conns[index], body),
            _ => channel.put(Tag::Close, conns[index], &[]),
        })?;
        let mut refused = Vec::new();
        channel.read(|tag, conn, body| match (tag, indexes.get(&conn).copied()) {
            (Tag::Open, _) => {
                let address = str::from_utf8(body).ok().and_then(|text| text.parse().ok());
                match address.and_then(|address| links.open(address).ok()) {
                    Some(index) => {
                        indexes.insert(conn, index);
                        conns.push(conn);
                    }
                    None => refused.push(conn),
                }
            }
            (Tag::Data, Some(index)) => {
                links.say(index, |out| out.extend_from_slice(body));
                links.flush(index);
            }
            (Tag::Close, Some(index)) => {
                indexes.remove(&conn);
                links.close(index);
            }
            (Tag::Data | Tag::Close, None) => {}
        })?;
        refused.into_iter().for_each(|conn| channel.put(Tag::Close, conn, &[]));
        channel.flush()?;
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;

    #[test]
    fn records_arrive_whole_however_they_are_cut() {
        let (links, (near, far)) = (Links::new().unwrap(), UnixStream::pair().unwrap());
        let [mut near, mut far] = [near, far].map(|end| Channel::new(end, &links).unwrap());
        let long = vec![7; 1 << 20];
        let sent = [(Tag::Open, 1, vec![1]), (Tag::Data, 70_000, long), (Tag::Close, 1, vec![])];
        sent.iter().for_each(|(tag, conn, body)| near.put(*tag, *conn, body));
        let mut got = Vec::new();
        while got.len() < sent.len() {
            near.flush().unwrap();
            far.read(|tag, conn, body| got.push((tag, conn, body.to_vec()))).unwrap();
        }
        assert!(got == sent);
        drop(near);
        assert!(far.read(|_, _, _| panic!("nothing was sent")).is_err());
    }
}
