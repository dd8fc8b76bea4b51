//! Reads the body of a request: one of a known length, or in chunks (RFC 9112, 7.1).

use std::io::{self, ErrorKind, Read};
use std::time::{Duration, Instant};

use super::REQUEST_TIMEOUT;
use super::request::{Head, Length};
use crate::network::TCPConnection;
use crate::network::transfer::STALL_MAX;

/// The most bytes between the data of two chunks, and after the last one.
const BETWEEN_BYTES_MAX: usize = 4096;
/// The most headers after the last chunk.
const TRAILERS_MAX: usize = 16;
/// For how long the rest of a refused body is read, and the longest silence in that time.
const DISCARD_MAX: Duration = Duration::from_secs(30);
const DISCARD_SILENCE_MAX: Duration = Duration::from_secs(5);

/// The body of the request that was received last.
pub(in crate::gateway) struct Body<'a> {
    conn: &'a TCPConnection,
    /// The bytes that are left of the body, or of its current chunk.
    left: u64,
    has_more_chunks: bool,
    has_begun: bool,
    /// Whether the client waits for `100 Continue`.
    is_awaited: bool,
    silence_max: Duration,
}

impl<'a> Body<'a> {
    pub(in crate::gateway) fn of(conn: &'a TCPConnection, head: &Head) -> Self {
        Self {
            conn,
            left: if let Length::Bytes(length) = head.length { length } else { 0 },
            has_more_chunks: head.length == Length::Chunked,
            has_begun: false,
            is_awaited: head.expects_continue,
            silence_max: STALL_MAX,
        }
    }

    /// Whether all of it was read.
    pub(in crate::gateway) fn is_over(&self) -> bool {
        self.left == 0 && !self.has_more_chunks
    }

    /// Reads and drops the rest, after the answer was sent (RFC 9112, 9.6). Closing with unread bytes would reset the connection. A client
    /// that is still sending would then lose the answer, and a proxy would count this server as failed.
    pub(super) fn discard(&mut self) {
        if self.is_over() {
            return;
        }
        (self.is_awaited, self.silence_max) = (false, DISCARD_SILENCE_MAX);
        // If this fails, the read fails, too.
        let _ = self.conn.set_read_timeout(Some(self.silence_max));
        let (deadline, mut space) = (Instant::now() + DISCARD_MAX, vec![0; 16 * 1024]);
        while Instant::now() < deadline && self.read(&mut space).is_ok_and(|count| count > 0) {}
    }
}

impl Read for Body<'_> {
    fn read(&mut self, space: &mut [u8]) -> io::Result<usize> {
        let is_first = !std::mem::replace(&mut self.has_begun, true);
        if is_first && !self.is_over() {
            self.conn.set_read_timeout(Some(self.silence_max))?;
            if self.is_awaited {
                self.conn.write_raw(b"HTTP/1.1 100 Continue\r\n\r\n", REQUEST_TIMEOUT)?;
            }
        }
        if self.left == 0 && self.has_more_chunks {
            let size = self.conn.receive_raw(|bytes| next_chunk(bytes, is_first))?;
            let malformed = || io::Error::new(ErrorKind::InvalidData, "a chunk is malformed");
            self.left = size.ok_or(ErrorKind::UnexpectedEof)?.ok_or_else(malformed)?;
            self.has_more_chunks = self.left > 0;
        }
        let most = space.len().min(usize::try_from(self.left).unwrap_or(usize::MAX));
        if most == 0 {
            return Ok(0);
        }
        let count = self.conn.read_raw(&mut space[..most])?;
        self.left -= count as u64;
        if count == 0 { Err(ErrorKind::UnexpectedEof.into()) } else { Ok(count) }
    }
}

/// Parses what precedes the data of a chunk. Returns their size, which is `None` if `bytes` are malformed, and how many bytes it took.
/// `None` if more bytes are needed.
pub(crate) fn next_chunk(bytes: &[u8], is_first: bool) -> Option<(Option<u64>, usize)> {
    let bytes = &bytes[..bytes.len().min(BETWEEN_BYTES_MAX)];
    let (start, malformed) = (if is_first { 0 } else { 2 }, Some((None, 0)));
    let incomplete = malformed.filter(|_| bytes.len() == BETWEEN_BYTES_MAX);
    let is_size = bytes.get(start)?.is_ascii_hexdigit();
    if !is_size || !is_first && !bytes.starts_with(b"\r\n") {
        return malformed;
    }
    let (end, size) = match httparse::parse_chunk_size(&bytes[start..]) {
        Ok(httparse::Status::Complete((length, size))) => (start + length, size),
        Ok(httparse::Status::Partial) => return incomplete,
        Err(_) => return malformed,
    };
    if size > 0 {
        return Some((Some(size), end));
    }
    match httparse::parse_headers(&bytes[end..], &mut [httparse::EMPTY_HEADER; TRAILERS_MAX]) {
        Ok(httparse::Status::Complete((length, _))) => Some((Some(0), end + length)),
        Ok(httparse::Status::Partial) => incomplete,
        Err(_) => malformed,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chunk_has_a_size_and_the_last_one_may_have_trailers() {
        let (long, malformed) = (format!("\r\n1;{}", "x".repeat(5000)), Some((None, 0)));
        let table = [
            ("\r\n1A;name=value\r\nabc", Some((Some(26), 17))),
            ("\r\n0\r\n\r\nGET", Some((Some(0), 7))),
            ("\r\n0\r\nSum: 7\r\n\r\n", Some((Some(0), 15))),
            ("\r\n0\r\n", None),
            ("\r", None),
            ("ab1\r\n", malformed),
            ("\r\n\r\n\r\n", malformed),
            ("\r\n11112222333344445\r\n", malformed),
            (&long, malformed),
        ];
        for (text, expected) in table {
            assert_eq!(next_chunk(text.as_bytes(), false), expected, "{text:.40?}");
        }
        assert_eq!(next_chunk(b"5\r\nhello", true), Some((Some(5), 3)));
    }
}
