//! The TLS session of one connection.
//!
//! ```text
//!   reader    socket ── blocks, without the lock ──▶ records ──▶ receive ──▶ plain bytes
//!   sender    frames ──▶ encrypt ──▶ one record ──▶ send_records: what the socket takes at once
//! ```
//!
//! Memory: the session holds at most one unfinished handshake of 64 KiB or one record in each direction.

use std::fmt;
use std::io::{self, BufRead as _, ErrorKind, IoSlice, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use parking_lot::Mutex;
use rustls::pki_types::ServerName;
use rustls::server::{AcceptedAlert, Acceptor};
use rustls::{ClientConfig, ClientConnection, Connection};
use socket2::SockRef;

use super::{ServerTls, tls_error};
use crate::network::send_queue::MSG_DONTWAIT;

/// How much is encrypted at once, in bytes: one record.
const RECORD_BYTES: usize = 16 * 1024;

/// The most bytes that a client may send during the handshake. Browsers send about 2 KiB. No budget counts this memory.
const HANDSHAKE_BYTES_MAX: usize = 16 * 1024;

/// One TLS connection.
pub(in crate::network) struct TlsSession {
    /// A leaf lock. Nothing blocks under it.
    state: Mutex<State>,
    /// Whether the handshake is over.
    is_open: AtomicBool,
    /// Whether the other side has said that it sends nothing more.
    has_ended: AtomicBool,
    /// How many more bytes the other side may send during the handshake.
    handshake_bytes: AtomicUsize,
}

enum State {
    /// The beginning of the client's first message was received. All of it decides how the server goes on.
    Hello(Box<Acceptor>, Arc<ServerTls>),
    Connected(Box<Connection>),
    /// The first message was refused, for the reason in the alert.
    Refused(AcceptedAlert),
    /// This side has said that it sends nothing more. It ignores what still arrives.
    Closed,
}

impl TlsSession {
    fn new(state: State) -> Self {
        let (is_open, has_ended) = (AtomicBool::new(false), AtomicBool::new(false));
        // A server may have a long chain of certificates.
        let bytes =
            if matches!(state, State::Hello(..)) { HANDSHAKE_BYTES_MAX } else { usize::MAX };
        Self { state: state.into(), is_open, has_ended, handshake_bytes: bytes.into() }
    }

    /// The session of a server, which has sent and received nothing.
    pub(in crate::network) fn accept(tls: &Arc<ServerTls>) -> Self {
        Self::new(State::Hello(Box::default(), Arc::clone(tls)))
    }

    /// The session of a client. Its first message waits to be sent.
    pub(super) fn dial(config: Arc<ClientConfig>, name: ServerName<'static>) -> io::Result<Self> {
        let session = ClientConnection::new(config, name).map_err(tls_error)?;
        Ok(Self::new(connected(session)))
    }

    /// Whether the handshake is over, so that frames can be sent.
    pub(in crate::network) fn is_open(&self) -> bool {
        self.is_open.load(Ordering::Acquire)
    }

    /// Whether the other side has shown a certificate of the cluster. Only servers and operators do so.
    pub(in crate::network) fn has_key(&self) -> bool {
        self.is_open()
            && matches!(&*self.state.lock(), State::Connected(it) if it.peer_certificates().is_some())
    }

    /// Whether the other side has said that it sends nothing more.
    pub(in crate::network) fn has_ended(&self) -> bool {
        self.has_ended.load(Ordering::Relaxed)
    }

    /// Decrypts `records`, which the socket has received, and passes the plain bytes to `take`. Afterwards there may be records to send.
    pub(in crate::network) fn receive(
        &self,
        mut records: &[u8],
        mut take: impl FnMut(&[u8]),
    ) -> io::Result<()> {
        let (mut state, bytes) = (self.state.lock(), records.len());
        while !records.is_empty() {
            let session = match &mut *state {
                State::Hello(acceptor, tls) => {
                    acceptor.read_tls(&mut records)?;
                    let accepted = match acceptor.accept() {
                        Ok(None) => continue,
                        Ok(Some(accepted)) => {
                            let config = tls.config(&accepted.client_hello());
                            accepted.into_connection(config)
                        }
                        Err(refused) => Err(refused),
                    };
                    match accepted {
                        Ok(session) => *state = connected(session),
                        Err((error, alert)) => {
                            *state = State::Refused(alert);
                            return Err(tls_error(error));
                        }
                    }
                    continue;
                }
                State::Refused(_) => return Err(ErrorKind::InvalidData.into()),
                State::Closed => return Ok(()),
                State::Connected(session) => session,
            };
            if session.read_tls(&mut records)? == 0 {
                break;
            }
            let now = session.process_new_packets().map_err(tls_error)?;
            if now.peer_has_closed() {
                self.has_ended.store(true, Ordering::Relaxed);
            }
            if !session.is_handshaking() {
                self.is_open.store(true, Ordering::Release);
            }
            let mut reader = session.reader();
            // An error means that there is no more for the moment.
            while let Ok(plain) = reader.fill_buf() {
                let count = plain.len();
                if count == 0 {
                    break;
                }
                take(plain);
                reader.consume(count);
            }
        }
        if !self.is_open() && self.handshake_bytes.fetch_sub(bytes, Ordering::Relaxed) < bytes {
            *state = State::Closed;
            return Err(io::Error::new(ErrorKind::InvalidData, "its TLS handshake is too long"));
        }
        Ok(())
    }

    /// Encrypts the first bytes of `plain` as one record, and returns their number. Call it only after [`send_records`](Self::send_records)
    /// has sent everything.
    pub(in crate::network) fn encrypt(&self, plain: &[IoSlice]) -> io::Result<usize> {
        let mut state = self.state.lock();
        match &mut *state {
            State::Connected(session) => match session.writer().write_vectored(plain)? {
                0 => Err(ErrorKind::WriteZero.into()),
                count => Ok(count),
            },
            _ => Err(ErrorKind::NotConnected.into()),
        }
    }

    /// Sends the records that wait, as far as `socket` takes them at once. True when none is left.
    pub(in crate::network) fn send_records(&self, socket: &TcpStream) -> io::Result<bool> {
        // The other side decides how long a step of the handshake takes. So no thread waits for it: the reader sends the answer itself.
        let state = if self.is_open() { Some(self.state.lock()) } else { self.state.try_lock() };
        let (mut socket, Some(mut state)) = (NoWait(socket), state) else { return Ok(false) };
        match &mut *state {
            State::Hello(..) | State::Closed => {}
            State::Refused(alert) => alert.write_all(&mut socket)?,
            State::Connected(session) => {
                while session.wants_write() {
                    match session.write_tls(&mut socket) {
                        Ok(0) => return Err(ErrorKind::WriteZero.into()),
                        Ok(_) => {}
                        Err(error) if error.kind() == ErrorKind::Interrupted => {}
                        Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(false),
                        Err(error) => return Err(error),
                    }
                }
            }
        }
        Ok(true)
    }

    /// Appends the records that wait to `out`, and then `plain`, encrypted.
    pub(in crate::network) fn encrypt_all(&self, plain: &[u8], out: &mut Vec<u8>) {
        if let State::Connected(session) = &mut *self.state.lock() {
            take_records(session, out);
            let mut rest = plain;
            // It takes less than a record when it has to add a message of its own, such as new keys. An error means that the
            // session is closed.
            while let Ok(count @ 1..) = session.writer().write(rest) {
                rest = &rest[count..];
                take_records(session, out);
            }
        }
    }

    /// Appends to `out` the message that nothing more is sent.
    pub(in crate::network) fn close(&self, out: &mut Vec<u8>) {
        let mut state = self.state.lock();
        if let State::Connected(session) = &mut *state {
            session.send_close_notify();
            take_records(session, out);
            *state = State::Closed;
        }
    }
}

fn connected(session: impl Into<Connection>) -> State {
    let mut session: Connection = session.into();
    session.set_buffer_limit(Some(RECORD_BYTES));
    State::Connected(session.into())
}

fn take_records(session: &mut Connection, out: &mut Vec<u8>) {
    while session.wants_write() {
        // Writing to memory cannot fail.
        let _ = session.write_tls(out);
    }
}

impl fmt::Debug for TlsSession {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TlsSession").field("is_open", &self.is_open).finish_non_exhaustive()
    }
}

/// A socket that takes bytes only if it can do so at once.
struct NoWait<'a>(&'a TcpStream);

impl Write for NoWait<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        SockRef::from(self.0).send_with_flags(bytes, MSG_DONTWAIT)
    }

    fn write_vectored(&mut self, slices: &[IoSlice<'_>]) -> io::Result<usize> {
        SockRef::from(self.0).send_vectored_with_flags(slices, MSG_DONTWAIT)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Authority, ClientTls, Trust};
    use super::*;
    use crate::domain::Key;

    /// Passes everything that `from` has to say, and then `plain`, to `to`. Returns what arrives.
    fn pass(from: &TlsSession, plain: &[u8], to: &TlsSession) -> Vec<u8> {
        let (mut records, mut got) = (Vec::new(), Vec::new());
        from.encrypt_all(plain, &mut records);
        to.receive(&records, |bytes| got.extend_from_slice(bytes)).unwrap();
        got
    }

    fn connect() -> (TlsSession, TlsSession) {
        let key = Key::new([1; 32]);
        let trust = Trust::Cluster(Authority::new(&key).unwrap().fingerprint());
        let client = ClientTls::new(trust).unwrap().dial("n1").unwrap();
        let server = TlsSession::accept(&ServerTls::new(&key, "n1", &[], false).unwrap().into());
        while !(client.is_open() && server.is_open()) {
            pass(&client, b"", &server);
            pass(&server, b"", &client);
        }
        (client, server)
    }

    #[test]
    fn a_hello_without_an_end_is_not_kept() {
        let tls = ServerTls::new(&Key::new([1; 32]), "n1", &[], false).unwrap();
        let server = TlsSession::accept(&tls.into());
        // Records of 4 KiB, with the beginning of a ClientHello of 60 KiB.
        let record = [&[0x16, 3, 1, 0x10, 0, 1, 0, 0xf0, 0][..], &[0; 4092]].concat();
        let taken = (0..10).take_while(|_| server.receive(&record, |_| ()).is_ok()).count();
        assert_eq!(taken, 3);
    }

    #[test]
    fn no_sender_waits_for_a_step_of_the_handshake() {
        let tls = ServerTls::new(&Key::new([1; 32]), "n1", &[], false).unwrap();
        let server = TlsSession::accept(&tls.into());
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let socket = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let _computing = server.state.lock();
        assert!(!server.send_records(&socket).unwrap() && !server.has_key());
    }

    #[test]
    fn nothing_is_lost_when_the_keys_change() {
        let (client, server) = connect();
        if let State::Connected(session) = &mut *client.state.lock() {
            session.refresh_traffic_keys().unwrap();
        }
        // The server answers with new keys of its own.
        pass(&client, b"", &server);
        let long: Vec<u8> = (0..=u8::MAX).cycle().take(5 * RECORD_BYTES).collect();
        assert!(pass(&server, &long, &client) == long);
    }

    #[test]
    fn what_arrives_after_the_end_is_ignored() {
        let (client, server) = connect();
        server.close(&mut Vec::new());
        let garbage = [&[23, 3, 3, 0, 32][..], &[0; 32]].concat();
        server.receive(&garbage, |_| panic!("it was decrypted")).unwrap();
        assert!(pass(&client, b"late", &server).is_empty() && server.is_open());
    }
}
