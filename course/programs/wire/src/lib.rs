//! The textbook's frames for messages of any type: four bytes of length, and then JSON.
//!
//! The small chats share these functions, and the threads that accept, send and read the keyboard.

use std::collections::BTreeMap;
use std::io::{self, BufRead, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::thread;
use std::time::Duration;

use crossbeam_channel::{Receiver, Sender, bounded};
use log::warn;
use serde::Serialize;
use serde::de::DeserializeOwned;
use textbook::error::{Error, Result};
use textbook::network::TCPConnection;
use textbook::threads;

/// How long connecting, writing and waiting for an answer may each take.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Servers by their ids.
pub type Addresses = BTreeMap<String, SocketAddr>;

/// Reads a list such as `n1=127.0.0.1:7301,n2=127.0.0.1:7302`.
pub fn parse_cluster(list: &str) -> std::result::Result<Addresses, String> {
    let mut servers = Addresses::new();
    for server in list.split(',') {
        let (id, address) = server.trim().split_once('=').ok_or("expected ID=IP:PORT")?;
        let address = address.parse().map_err(|_| format!("`{address}` is not a valid value"))?;
        if servers.insert(id.into(), address).is_some() {
            return Err(format!("{id} is in --cluster twice"));
        }
    }
    Ok(servers)
}

/// Opens a connection. This blocks.
pub fn connect(address: SocketAddr) -> Result<TcpStream> {
    let socket = TcpStream::connect_timeout(&address, TIMEOUT)?;
    prepare(&socket, TIMEOUT)?;
    Ok(socket)
}

/// Makes short messages leave at once, and limits how long a read or a write may block.
pub fn prepare(socket: &TcpStream, timeout: Duration) -> Result<()> {
    socket.set_nodelay(true)?;
    socket.set_read_timeout(Some(timeout))?;
    Ok(socket.set_write_timeout(Some(timeout))?)
}

/// Writes one frame.
pub fn send(mut stream: impl Write, message: &impl Serialize) -> Result<()> {
    let json = serde_json::to_vec(message)?;
    Ok(stream.write_all(&[&(json.len() as u32).to_be_bytes()[..], &json].concat())?)
}

/// Reads one frame. The caller names the type that it expects.
pub fn receive<M: DeserializeOwned>(mut stream: impl Read) -> Result<M> {
    let mut prefix = [0; 4];
    stream.read_exact(&mut prefix)?;
    let length = u32::from_be_bytes(prefix) as usize;
    if length > TCPConnection::FRAME_BYTES_MAX {
        return Err(Error::Invalid(format!("a frame of {length} bytes exceeds 1 MiB")));
    }
    let mut json = vec![0; length];
    stream.read_exact(&mut json)?;
    Ok(serde_json::from_slice(&json)?)
}

/// Sends a request, and waits for its answer.
pub fn call<M: Serialize + DeserializeOwned>(socket: &TcpStream, request: &M) -> Result<M> {
    send(socket, request)?;
    receive(socket)
}

/// Starts the sender thread of one peer, so that a dead or slow peer delays no other.
///
/// A message that cannot be sent is dropped. The protocol must repeat whatever still matters.
pub fn start_sender<M: Serialize + Send + 'static>(
    address: SocketAddr,
    queue_max: usize,
) -> Result<Sender<M>> {
    let (queue, queued) = bounded(queue_max);
    threads::spawn("sender", move || {
        let mut connection = None;
        for message in queued {
            if connection.is_none() {
                connection = connect(address).ok();
            }
            let Some(socket) = &connection else { continue };
            if send(socket, &message).is_err() {
                connection = None;
            }
        }
    })?;
    Ok(queue)
}

/// Starts the accept thread, which runs `read` on a reader thread for each connection.
#[expect(clippy::disallowed_methods, reason = "a thread may sleep, an algorithm may not")]
pub fn start_accepting(
    listener: TcpListener,
    read: impl Fn(TcpStream) + Clone + Send + 'static,
) -> Result<()> {
    threads::spawn("tcp-accept", move || {
        for socket in listener.incoming() {
            let read = read.clone();
            if let Err(error) = socket.and_then(|it| threads::spawn("reader", move || read(it))) {
                warn!("cannot accept a connection: {error}");
                // The usual cause is too many connections, so trying again at once would spin.
                thread::sleep(Duration::from_millis(500));
            }
        }
    })?;
    Ok(())
}

/// Starts the keyboard thread. The channel gets each line that is not empty, and closes at `/quit`.
pub fn start_keyboard(input: impl BufRead + Send + 'static) -> Result<Receiver<String>> {
    let (typed, lines) = bounded(0);
    threads::spawn("keyboard", move || {
        for bytes in input.split(b'\n').map_while(io::Result::ok) {
            let line = String::from_utf8_lossy(&bytes).trim_end().to_string();
            if line.is_empty() {
                continue;
            }
            if line == "/quit" || typed.send(line).is_err() {
                break;
            }
        }
    })?;
    Ok(lines)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_frame_within_the_limit_is_a_message() {
        let mut bytes = Vec::new();
        send(&mut bytes, &"zoë").unwrap();
        assert_eq!(receive::<String>(&bytes[..]).unwrap(), "zoë");
        assert!(matches!(receive::<String>(&bytes[..9]), Err(Error::Io(_))));
        assert!(matches!(receive::<String>(&bytes[4..]), Err(Error::Invalid(_))));
        assert!(matches!(receive::<u32>(&bytes[..]), Err(Error::Invalid(_))));
    }

    #[test]
    fn the_keyboard_skips_empty_lines_and_ends_at_quit() {
        let lines = start_keyboard(&b"a\r\n\n\xff\n/quit\nb\n"[..]).unwrap();
        assert!(lines.iter().eq(["a", "\u{fffd}"]));
    }
}
