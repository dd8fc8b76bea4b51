//! `PUT` and `GET` of the [files](crate::domain::ticket) that users share.
//!
//! A file is a stranger's data. So only a picture of a known type is shown, and all else is a download. A recording has its media type,
//! which the page's players need. With the query `view=pdf`, a PDF is shown, too: its media type and `nosniff` leave it to the browser's
//! viewer, which keeps a PDF's scripts away from the chat's origin. The policy is a second guard, which Chromium's viewer does not apply.
//!
//! The ticket is the only proof, and no cookie counts. So the pages of the other servers may use it. It is a part of the path, or else
//! in the header `Roundtable-Ticket`: the path `/files/33/plan.png` then stays the same, so a browser finds the file in its cache.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::ops::Range;
use std::os::unix::fs::FileExt;

use super::body::Body;
use super::request::{Head, Length, Method};
use super::response::Response;
use super::{Answered, REQUEST_TIMEOUT};
use crate::domain::Index;
use crate::domain::ticket::PREFIX;
use crate::network::TCPConnection;
use crate::network::transfer;
use crate::protocol::content::{FileHash, media_of};
use crate::storage::location::Location;

const POLICY: &str = "default-src 'none'; sandbox";
/// Some browsers embed their viewer in a small page of their own, to which they apply the policy.
const PDF_POLICY: &str =
    "default-src 'none'; object-src 'self'; style-src 'unsafe-inline'; sandbox";
/// In a sandbox, WebKit's viewer stays blank.
const WEBKIT_PDF_POLICY: &str = "default-src 'none'; object-src 'self'; style-src 'unsafe-inline'";

/// The status and the text of an error.
pub(crate) type Refused = (u16, String);

/// A file that may be sent.
pub(crate) struct Download {
    pub(crate) file: File,
    pub(crate) hash: FileHash,
    /// Percent-encoded.
    pub(crate) name: String,
}

/// The server behind the gateway. Each call may take long.
pub(crate) trait Files {
    /// The size that was reserved for the upload to `path`.
    fn reserved(&self, path: &str) -> Result<u64, Refused>;

    /// Stores the `size` bytes of `body` under `path`, on a majority. A refusal comes before the first read, if it can.
    fn upload(
        &self,
        path: &str,
        size: u64,
        location: Location,
        body: &mut dyn Read,
    ) -> Result<(), Refused>;

    /// Opens the file at `path`.
    fn download(&self, path: &str) -> Result<Download, Refused>;
}

/// Answers `head`.
pub(super) fn serve(
    conn: &TCPConnection,
    head: &Head,
    body: &mut Body,
    files: &dyn Files,
) -> io::Result<Answered> {
    let (request, mut goes_on) = (&head.request, head.request.keeps_alive);
    conn.end_turn();
    let answer = match (&*head.method, head.length) {
        ("OPTIONS", _) => Ok(Response::empty()
            .with_header("Access-Control-Allow-Methods", "GET, PUT")
            .with_header(
                "Access-Control-Allow-Headers",
                "Content-Type, Range, If-Range, Roundtable-Ticket",
            )
            .with_header("Access-Control-Max-Age", "86400")),
        ("PUT", Length::Bytes(size)) => {
            goes_on = false;
            let location =
                if head.query == "unchanged=true" { Location::Keep } else { Location::Remove };
            files.upload(&request.path, size, location, body).map(|()| Response::empty())
        }
        ("PUT", _) => Err((411, "An upload needs a Content-Length.".into())),
        ("GET" | "HEAD", _) => {
            match path_with_ticket(head).and_then(|path| files.download(&path)) {
                Ok(download) => {
                    send(conn, head, download, goes_on)?;
                    return Ok(Answered { goes_on, is_of_stranger: false });
                }
                Err(refused) => Err(refused),
            }
        }
        _ => Err((400, "A file takes GET, HEAD and PUT.".into())),
    };
    let is_of_stranger = answer.is_err() || head.method == "OPTIONS";
    let response = answer.unwrap_or_else(|(status, text)| Response::text(status, text));
    let bytes = response.for_any_page().to_bytes(request.method == Method::Head, goes_on);
    conn.write_raw(&bytes, REQUEST_TIMEOUT).map(|()| Answered { goes_on, is_of_stranger })
}

/// The path of `head`, with its ticket in place of a bare number.
fn path_with_ticket(head: &Head) -> Result<String, Refused> {
    let path = &head.request.path;
    let rest = path.strip_prefix(PREFIX).unwrap_or_default();
    let (number, name) = rest.split_once('/').unwrap_or((rest, ""));
    match head.header("roundtable-ticket") {
        _ if number.parse::<Index>().is_err() => Ok(path.clone()),
        Some(ticket) if ticket.split('-').next() == Some(number) => {
            Ok(format!("{PREFIX}{ticket}/{name}"))
        }
        _ => Err((401, "Log in to the chat to open this file.".into())),
    }
}

/// Sends `download`, or the part that `head` asks for. `goes_on` says that another request may follow.
pub(in crate::gateway) fn send(
    conn: &TCPConnection,
    head: &Head,
    download: Download,
    goes_on: bool,
) -> io::Result<()> {
    let Download { mut file, hash, name } = download;
    let (size, tag, mut first) = (file.metadata()?.len(), format!("\"{hash}\""), [0; 12]);
    let first = file.read_at(&mut first, 0).map(|count| &first[..count])?;
    let is_pdf = head.query == "view=pdf" && first.starts_with(b"%PDF-");
    let viewed = media_of(first).or(is_pdf.then_some("application/pdf"));
    let media = viewed.or_else(|| recording_of(first));
    let asked =
        head.range.as_deref().filter(|_| head.if_range.as_ref().is_none_or(|known| *known == tag));
    let (status, range) = match asked.and_then(|text| range_of(text, size)) {
        _ if head.request.has_version(&tag) => (304, 0..0),
        None => (200, 0..size),
        Some(range) if range.is_empty() => (416, 0..0),
        Some(range) => (206, range),
    };
    let pdf_policy = if head.is_webkit { WEBKIT_PDF_POLICY } else { PDF_POLICY };
    let policy = if is_pdf { pdf_policy } else { POLICY };
    let shown = if viewed.is_some() { "inline" } else { "attachment" };
    let mut response =
        Response::new(status, media.unwrap_or("application/octet-stream"), Vec::new())
            .with_header("Content-Disposition", &format!("{shown}; filename*=UTF-8''{name}"))
            .with_header("Content-Security-Policy", policy)
            .with_header("Cache-Control", "private")
            .with_header("Access-Control-Expose-Headers", "*")
            .with_header("Accept-Ranges", "bytes")
            .with_header("ETag", &tag);
    if status == 206 || status == 416 {
        let part = if range.is_empty() {
            "*".into()
        } else {
            format!("{}-{}", range.start, range.end - 1)
        };
        response = response.with_header("Content-Range", &format!("bytes {part}/{size}"));
    }
    let length = range.end - range.start;
    conn.write_raw(&response.for_any_page().head(Some(length), goes_on), REQUEST_TIMEOUT)?;
    if head.request.method == Method::Head {
        return Ok(());
    }
    file.seek(SeekFrom::Start(range.start))?;
    transfer::send(conn, &mut file, length)
}

/// The media type of a file that begins with `bytes`, if it is video or sound.
fn recording_of(bytes: &[u8]) -> Option<&'static str> {
    match bytes {
        [_, _, _, _, b'f', b't', b'y', b'p', brand @ ..] => match brand {
            b"M4A " => Some("audio/mp4"),
            b"qt  " => Some("video/quicktime"),
            // Photos have the same container.
            b"heic" | b"heix" | b"mif1" | b"avif" => None,
            _ => Some("video/mp4"),
        },
        [0x1a, 0x45, 0xdf, 0xa3, ..] => Some("video/webm"),
        [b'O', b'g', b'g', b'S', ..] => Some("audio/ogg"),
        [b'f', b'L', b'a', b'C', ..] => Some("audio/flac"),
        [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'A', b'V', b'E', ..] => Some("audio/wav"),
        [b'I', b'D', b'3', ..] | [0xff, 0xfb | 0xfa | 0xf3 | 0xf2 | 0xe3, ..] => Some("audio/mpeg"),
        _ => None,
    }
}

/// The bytes of a file of `size` that the header Range means; empty if the file has none of them. `None` unless it names one range.
pub(crate) fn range_of(header: &str, size: u64) -> Option<Range<u64>> {
    let range = match header.strip_prefix("bytes=")?.split_once('-')? {
        ("", count) => size.saturating_sub(count.parse().ok()?)..size,
        (first, "") => first.parse().ok()?..size,
        (first, last) => first.parse().ok()?..last.parse::<u64>().ok()?.saturating_add(1),
    };
    Some(range.start..range.end.min(size))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_stays_within_its_file() {
        let table = [
            ("bytes=2-4", Some(2..5)),
            ("bytes=2-", Some(2..10)),
            ("bytes=-3", Some(7..10)),
            ("bytes=-30", Some(0..10)),
            ("bytes=0-18446744073709551615", Some(0..10)),
            ("bytes=10-", Some(10..10)),
            ("bytes=0-1,3-4", None),
            ("lines=1-2", None),
        ];
        for (header, range) in table {
            assert_eq!(range_of(header, 10), range, "{header}");
        }
    }
}
