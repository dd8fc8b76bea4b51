//! The textbook's frames with Raft's messages: four bytes of length, and then JSON.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use crossbeam_channel::{Sender, bounded};
use textbook::error::{Error, Result};
use textbook::network::TCPConnection;
use textbook::threads;

use crate::message::Message;

/// How long connecting, writing and waiting for an answer may each take.
const TIMEOUT: Duration = Duration::from_secs(2);
/// The most messages that wait for one peer.
const QUEUE_MAX: usize = 64;

/// Servers by their ids.
pub(crate) type Addresses = BTreeMap<String, SocketAddr>;

pub(crate) fn connect(address: SocketAddr) -> Result<TcpStream> {
    let socket = TcpStream::connect_timeout(&address, TIMEOUT)?;
    prepare(&socket, TIMEOUT)?;
    Ok(socket)
}

pub(crate) fn prepare(socket: &TcpStream, timeout: Duration) -> Result<()> {
    socket.set_nodelay(true)?;
    socket.set_read_timeout(Some(timeout))?;
    Ok(socket.set_write_timeout(Some(timeout))?)
}

pub(crate) fn send(mut stream: impl Write, message: &Message) -> Result<()> {
    let json = serde_json::to_vec(message)?;
    Ok(stream.write_all(&[&(json.len() as u32).to_be_bytes()[..], &json].concat())?)
}

pub(crate) fn receive(mut stream: impl Read) -> Result<Message> {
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
pub(crate) fn call(socket: &TcpStream, request: &Message) -> Result<Message> {
    send(socket, request)?;
    receive(socket)
}

/// Starts the sender thread of one peer, so that a dead or slow peer delays no other.
///
/// A message that cannot be sent is dropped. Raft repeats whatever still matters.
pub(crate) fn start_sender(address: SocketAddr) -> Result<Sender<Message>> {
    let (queue, queued) = bounded(QUEUE_MAX);
    threads::spawn("sender", move || {
        let mut connection = None;
        for message in queued {
            let socket = connection.or_else(|| connect(address).ok());
            connection = socket.filter(|socket| send(socket, &message).is_ok());
        }
    })?;
    Ok(queue)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::Body;

    #[test]
    fn only_a_whole_frame_within_the_limit_is_a_message() {
        let (mut bytes, message) =
            (Vec::new(), Message { from: "zoë".into(), body: Body::GetStatus });
        send(&mut bytes, &message).unwrap();
        assert_eq!(receive(&bytes[..]).unwrap(), message);
        assert!(matches!(receive(&bytes[..9]), Err(Error::Io(_))));
        assert!(matches!(receive(&bytes[4..]), Err(Error::Invalid(_))));
    }
}
