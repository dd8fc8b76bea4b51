//! Messages over a TCP connection.
//!
//! TCP carries a stream of bytes and keeps no boundaries: one `read` may return half a message, or
//! two. So each message travels in a *frame* that begins with its length.
//!
//! ```text
//!   00 00 00 7b  {"message_id":"5f0c…}  00 00 00 80  {"message_id":"e21a…}
//!   4 bytes,     123 bytes of JSON      the next frame
//!   big-endian
//! ```

use std::io::{self, ErrorKind, Read, Write};
use std::net::{Shutdown, TcpStream};

use crate::domain::Message;
use crate::error::{Error, Result};

/// One end of a connection.
///
/// All methods take `&self`, because the operating system lets one thread read a socket while
/// another writes it. So one reading and one writing thread can share it without a lock.
#[derive(Debug)]
pub struct TCPConnection {
    /// The socket. It closes by itself when its owner is dropped.
    pub socket: TcpStream,
}

impl TCPConnection {
    /// The longest JSON in a frame. Without a limit, four bytes could make us allocate 4 GiB.
    pub const FRAME_BYTES_MAX: usize = 1 << 20;

    /// Writes one frame. Blocks while the other side's buffer is full.
    pub fn send(&self, msg: &Message) -> Result<()> {
        // LAB framing: Write the length of the JSON, then the JSON. `&TcpStream` implements `Write`.
        let json = msg.serialize();
        Self::check_length(json.len())?;
        let prefix = (json.len() as u32).to_be_bytes();
        (&self.socket).write_all(&[&prefix, json.as_bytes()].concat())?;
        Ok(())
        // END LAB
    }

    /// Blocks until one whole frame has arrived. After an error the connection is useless.
    pub fn receive(&self) -> Result<Message> {
        // LAB framing: Read the length, check it, read that many bytes, and deserialize them.
        let prefix = self.recv_exact(4)?;
        let length = u32::from_be_bytes([prefix[0], prefix[1], prefix[2], prefix[3]]) as usize;
        Self::check_length(length)?;
        match String::from_utf8(self.recv_exact(length)?) {
            Ok(json) => Message::deserialize(&json),
            Err(_) => Err(Error::Invalid("a frame must be UTF-8".into())),
        }
        // END LAB
    }

    /// Ends the connection. A thread that is blocked in `receive` wakes with an error.
    pub fn close(&self) {
        // This fails only if the connection has ended already.
        let _ = self.socket.shutdown(Shutdown::Both);
    }

    /// Reads exactly `size` bytes. `Read::read_exact` does the same; this shows how.
    fn recv_exact(&self, size: usize) -> io::Result<Vec<u8>> {
        // LAB framing: One `read` may return fewer bytes than you need. It returns 0 at the end.
        let mut bytes = vec![0; size];
        let mut filled = 0;
        while filled < size {
            match (&self.socket).read(&mut bytes[filled..]) {
                Ok(0) => return Err(io::Error::new(ErrorKind::UnexpectedEof, "connection closed")),
                Ok(count) => filled += count,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(bytes)
        // END LAB
    }

    fn check_length(length: usize) -> Result<()> {
        let limit = Self::FRAME_BYTES_MAX;
        if length > limit {
            return Err(Error::Invalid(format!("a frame of {length} bytes exceeds {limit}")));
        }
        Ok(())
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use std::net::TcpListener;

    use super::*;
    use crate::domain::MessageType;

    /// Both ends of a new connection on loopback.
    pub(crate) fn connected_pair() -> (TCPConnection, TCPConnection) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let socket = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        (TCPConnection { socket }, TCPConnection { socket: listener.accept().unwrap().0 })
    }

    /// What `receive` makes of a stream that consists of `bytes`.
    fn receive(bytes: &[u8]) -> Result<Message> {
        let (near, far) = connected_pair();
        (&near.socket).write_all(bytes).unwrap();
        near.close();
        far.receive()
    }

    #[test]
    fn messages_keep_their_boundaries_and_their_order() {
        let (near, far) = connected_pair();
        let messages = ["alice", "Zoë"].map(|sender| Message::new(MessageType::Chat, sender));
        messages.iter().for_each(|msg| near.send(msg).unwrap());
        assert_eq!([far.receive().unwrap(), far.receive().unwrap()], messages);
    }

    #[test]
    fn a_stream_that_ends_inside_a_frame_is_a_network_error() {
        assert!(matches!(receive(b"\0\0\0\x09{}"), Err(Error::Io(_))));
    }

    #[test]
    fn a_bad_frame_is_the_senders_error() {
        for bytes in [&b"GET / HTTP/1.1"[..], b"\0\0\0\x01\xff", b"\0\0\0\x02{}", b"\0\0\0\0"] {
            assert!(matches!(receive(bytes), Err(Error::Invalid(_))), "{bytes:?}");
        }
    }
}
