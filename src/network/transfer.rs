//! The bytes of a file over HTTP, on a connection of their own: as much of that protocol as our servers speak.

use std::io::{self, ErrorKind, Read};
use std::time::Duration;

use super::TCPConnection;

/// A transfer ends if no byte moves for this long.
pub(crate) const STALL_MAX: Duration = Duration::from_secs(30);
/// The size of one write, in bytes.
const CHUNK_BYTES: usize = 64 * 1024;
/// The longest head of an answer, and the longest text of an error, in bytes.
const TEXT_BYTES_MAX: usize = 8 * 1024;

/// The body of a request or an answer.
#[derive(Debug)]
pub(crate) struct Body<'a> {
    conn: &'a TCPConnection,
    /// The number of bytes that were not read yet.
    pub(crate) left: u64,
}

impl<'a> Body<'a> {
    /// The next `length` bytes of `conn`.
    pub(crate) fn new(conn: &'a TCPConnection, length: u64) -> io::Result<Self> {
        conn.set_read_timeout(Some(STALL_MAX)).map(|()| Self { conn, left: length })
    }
}

impl Read for Body<'_> {
    fn read(&mut self, space: &mut [u8]) -> io::Result<usize> {
        let most = space.len().min(usize::try_from(self.left).unwrap_or(usize::MAX));
        let count = if most == 0 { 0 } else { self.conn.read_raw(&mut space[..most])? };
        self.left -= count as u64;
        Ok(count)
    }
}

/// Sends the next `length` bytes of `source`.
pub(crate) fn send(conn: &TCPConnection, source: &mut dyn Read, length: u64) -> io::Result<()> {
    let (mut source, mut chunk) = (source.take(length), vec![0; CHUNK_BYTES]);
    while source.limit() > 0 {
        conn.end_turn();
        match source.read(&mut chunk)? {
            0 => return Err(ErrorKind::UnexpectedEof.into()),
            count => conn.write_raw(&chunk[..count], STALL_MAX)?,
        }
    }
    Ok(())
}

/// Asks the server `host` for the file at `path`, from the byte `from` on. See [`answer`].
pub(crate) fn get<'a>(
    conn: &'a TCPConnection,
    host: &str,
    path: &str,
    from: u64,
) -> io::Result<Body<'a>> {
    let range = if from > 0 { format!("Range: bytes={from}-\r\n") } else { String::new() };
    conn.write_raw(
        format!("GET {path} HTTP/1.1\r\nHost: {host}\r\n{range}\r\n").as_bytes(),
        STALL_MAX,
    )?;
    answer(conn, STALL_MAX)
}

/// Sends the server `host` the `length` bytes of `source` for the file at `path`. Its [`answer`] follows.
pub(crate) fn put(
    conn: &TCPConnection,
    host: &str,
    path: &str,
    source: &mut dyn Read,
    length: u64,
) -> io::Result<()> {
    let head = format!(
        "PUT {path} HTTP/1.1\r\nHost: {host}\r\nContent-Length: {length}\r\nExpect: 100-continue\r\n\r\n"
    );
    conn.write_raw(head.as_bytes(), STALL_MAX)?;
    // So a refusal is not lost among bytes that nobody reads. An empty file has no `100 Continue`.
    if length > 0 {
        answer(conn, STALL_MAX)?;
    }
    send(conn, source, length)
}

/// Waits at most `patience` for an answer, and returns its body. An error has the text of the server. Its kind is
/// [`PermissionDenied`](ErrorKind::PermissionDenied) if no other attempt can succeed.
pub(crate) fn answer(conn: &TCPConnection, patience: Duration) -> io::Result<Body<'_>> {
    conn.set_read_timeout(Some(patience))?;
    let head = conn.receive_raw(|bytes| {
        let mut headers = [httparse::EMPTY_HEADER; 32];
        let mut head = httparse::Response::new(&mut headers);
        let end = match head.parse(bytes) {
            Ok(httparse::Status::Complete(end)) => end,
            Ok(httparse::Status::Partial) if bytes.len() < TEXT_BYTES_MAX => return None,
            _ => return Some((None, 0)),
        };
        let length = head.headers.iter().find(|it| it.name.eq_ignore_ascii_case("content-length"));
        let length = length.and_then(|it| str::from_utf8(it.value).ok()?.parse().ok());
        Some((head.code.map(|status| (status, length.unwrap_or(0))), end))
    })?;
    let (status, length) =
        head.flatten().ok_or_else(|| io::Error::other("the server did not answer"))?;
    let body = Body::new(conn, length)?;
    if status < 300 {
        return Ok(body);
    }
    let text = io::read_to_string(body.take(TEXT_BYTES_MAX as u64))?;
    let kind = if status == 503 { ErrorKind::Other } else { ErrorKind::PermissionDenied };
    Err(io::Error::new(kind, text.trim()))
}
