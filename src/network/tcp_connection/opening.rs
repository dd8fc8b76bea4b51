//! How a connection begins: perhaps with TLS, and then with HTTP, IRC or messages.

#![expect(
    clippy::disallowed_methods,
    reason = "the shell reads the clock: a handshake has a deadline"
)]

use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use super::{Decoder, NO_FRAMING, TCPConnection};
use crate::network::tls::{FIRST_BYTE, ServerTls, TlsSession};

/// How long the TLS handshake of a dialled connection may take.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);

/// The most bytes that are decrypted at once: two records.
pub(super) const RECORDS_BYTES: usize = 32 * 1024;

/// What an accepted connection begins with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::network) enum Opening {
    /// A message, or nothing: the other side has closed.
    Messages,
    /// A request of HTTP.
    Http,
    /// A command of IRC.
    Irc,
}

/// The first words of IRC clients, in any case.
const IRC_WORDS: [&[u8]; 8] =
    [b"CAP", b"PASS", b"NICK", b"USER", b"PING", b"QUIT", b"AUTHENTICATE", b"WEBIRC"];

impl Opening {
    /// The protocol of a connection that begins with `bytes`. `None` if more of them are needed.
    fn of(bytes: &[u8]) -> Option<Self> {
        let first = *bytes.first()?;
        {
            let end = bytes.iter().position(|byte| b" \r\n".contains(byte));
            let word = &bytes[..end.unwrap_or(bytes.len())];
            let is_word = |known: &&[u8]| known.eq_ignore_ascii_case(word);
            if b"@:".contains(&first) || (end.is_some() && IRC_WORDS.iter().any(is_word)) {
                return Some(Self::Irc);
            }
            let may_become = |known: &&[u8]| {
                known.get(..word.len()).is_some_and(|begin| begin.eq_ignore_ascii_case(word))
            };
            if end.is_none() && IRC_WORDS.iter().any(may_become) {
                return None;
            }
        }
        // GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS.
        if b"GHPDO".contains(&first) {
            return Some(Self::Http);
        }
        let _ = first;
        Some(Self::Messages)
    }
}

impl TCPConnection {
    /// Waits until the protocol of an accepted connection is known, and for a TLS handshake if it begins one and `tls` is given. The caller
    /// must limit the time.
    pub(in crate::network) fn open(&self, tls: Option<&Arc<ServerTls>>) -> io::Result<Opening> {
        if self.framing.load(Ordering::Relaxed) != NO_FRAMING {
            // This side dialled, or has received something already.
            return Ok(Opening::Messages);
        }
        self.with_decoder(|decoder| {
            if decoder.pending().is_empty() {
                self.fill(decoder)?;
            }
            if let Some(tls) = tls
                && decoder.pending().first() == Some(&FIRST_BYTE)
            {
                self.accept_tls(tls, decoder)?;
            }
            self.skip_line_ends(decoder);
            loop {
                if let Some(opening) = Opening::of(decoder.pending()) {
                    return Ok(opening);
                }
                if !self.fill(decoder)? {
                    return Ok(Opening::Messages);
                }
                self.skip_line_ends(decoder);
            }
        })?
    }

    /// Skips line ends before the first message. A length never begins like them, since frames are shorter.
    fn skip_line_ends(&self, decoder: &mut Decoder) {
        let count = decoder.pending().iter().take_while(|byte| b"\r\n".contains(byte)).count();
        if count > 0 {
            decoder.take_raw(count);
            self.framing.store(NO_FRAMING, Ordering::Relaxed);
            if let Some(framing) = decoder.framing() {
                self.choose_framing(framing);
            }
        }
    }

    /// Begins TLS with what `decoder` holds, and waits for the first decrypted byte.
    fn accept_tls(&self, tls: &Arc<ServerTls>, decoder: &mut Decoder) -> io::Result<()> {
        let hello = decoder.take_raw(decoder.buffered()).unwrap_or_default();
        // The byte that is decrypted first decides about the framing.
        self.framing.store(NO_FRAMING, Ordering::Relaxed);
        self.outgoing.encrypt(TlsSession::accept(tls));
        self.decrypt(&hello, decoder)?;
        while decoder.pending().is_empty() && self.fill(decoder)? {}
        Ok(())
    }

    /// Begins TLS on a connection that this side dialled, and waits until the other side has proven what it is. Blocks.
    pub(in crate::network) fn begin_tls(&self, session: TlsSession) -> io::Result<()> {
        self.outgoing.encrypt(session);
        self.flush();
        let deadline = Instant::now() + HANDSHAKE_TIMEOUT;
        self.with_decoder(|decoder| {
            while self.outgoing.tls().is_some_and(|tls| !tls.is_open()) {
                let rest = deadline.saturating_duration_since(Instant::now());
                self.set_read_timeout(Some(rest.max(Duration::from_millis(1))))?;
                if rest.is_zero() || !self.fill(decoder)? {
                    return Err(io::Error::new(
                        ErrorKind::InvalidData,
                        "it closed the connection during the TLS handshake",
                    ));
                }
            }
            self.set_read_timeout(None)
        })?
    }

    /// Whether the connection uses TLS.
    pub(crate) fn is_encrypted(&self) -> bool {
        self.outgoing.tls().is_some()
    }

    /// Whether the other side has proven that it has the cluster's key.
    pub(in crate::network) fn has_key(&self) -> bool {
        self.outgoing.tls().is_some_and(TlsSession::has_key)
    }

    /// Decrypts `records`, passes the plain bytes to `decoder`, and sends the answers of the handshake.
    pub(super) fn decrypt(&self, records: &[u8], decoder: &mut Decoder) -> io::Result<()> {
        let Some(tls) = self.outgoing.tls() else { return Ok(()) };
        let was_open = tls.is_open();
        let received = tls.receive(records, |plain| decoder.push(plain));
        if !was_open || received.is_err() {
            self.flush();
        }
        received
    }
}
