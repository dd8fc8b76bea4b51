//! The path of a file's URL, which proves that a server has given it out.
//!
//! ```text
//!   /files/33-20780-478f…-5f1c…/plan.png           an upload: number, last day, session, seal; the name, percent-encoded
//!   /files/33-t1795236122052-478f…-5f1c…/plan.png  a download, which ends at this millisecond
//!   /files/33-0-88a1…-77aa…/                       for another server: no end, and the hash in place of a session
//! ```
//!
//! All servers have the same key, so a path works at each. It only names the session: its rights are checked when the path is used.
//! A path can end up in a browser's history or in a proxy's log, so one that reads a file lasts only a minute.

use std::fmt::{self, Write};

use super::{Index, Key};

/// What all these paths begin with.
pub(crate) const PREFIX: &str = "/files/";
/// Stands in place of a session for an operator who imports a file. No session has this id.
pub(crate) const IMPORTER: &str = "import";
const LABEL: &str = "file ticket v1";
const DAY_MS: u64 = 24 * 60 * 60 * 1000;
/// How long a download may begin, in milliseconds.
pub(crate) const DOWNLOAD_MS: u64 = 60_000;

/// What a ticket allows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A server fetches a file that it lacks.
    Server,
    /// A session stores a file. The day is one of the log's time, counted from 1970.
    Upload { last_day: u64 },
    /// A session reads a file. The log's time stands still in a quiet chat, so this time is the clock's.
    Download { until_ms: u64 },
}

impl Purpose {
    pub(crate) fn upload(log_time_ms: u64) -> Self {
        Self::Upload { last_day: log_time_ms / DAY_MS + 1 }
    }

    pub(crate) fn download(wall_ms: u64) -> Self {
        Self::Download { until_ms: wall_ms + DOWNLOAD_MS }
    }

    pub(crate) fn allows_upload(self, log_time_ms: u64) -> bool {
        matches!(self, Self::Upload { last_day } if log_time_ms / DAY_MS <= last_day)
    }

    pub(crate) fn allows_download(self, wall_ms: u64) -> bool {
        matches!(self, Self::Download { until_ms } if wall_ms < until_ms)
    }

    fn parse(text: &str) -> Option<Self> {
        Some(match text.strip_prefix('t') {
            Some(ms) => Self::Download { until_ms: ms.parse().ok()? },
            None if text == "0" => Self::Server,
            None => Self::Upload { last_day: text.parse().ok()? },
        })
    }
}

impl fmt::Display for Purpose {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        match self {
            Self::Server => f.write_str("0"),
            Self::Upload { last_day } => write!(f, "{last_day}"),
            Self::Download { until_ms } => write!(f, "t{until_ms}"),
        }
    }
}

/// What a path says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Ticket<'a> {
    pub(crate) file: Index,
    pub(crate) purpose: Purpose,
    /// The session, or for a server the hash of the file.
    pub(crate) holder: &'a str,
}

impl<'a> Ticket<'a> {
    /// For a server that lacks the file with this `hash`.
    pub(crate) fn of_server(file: Index, hash: &'a str) -> Self {
        Self { file, purpose: Purpose::Server, holder: hash }
    }

    pub(crate) fn is_of_server(&self) -> bool {
        self.purpose == Purpose::Server
    }

    /// The path, for a file with this `name`.
    pub(crate) fn to_path(self, name: &str, key: &Key) -> String {
        let fields = format!("{}-{}-{}", self.file, self.purpose, self.holder);
        let encoded = encode(name.as_bytes());
        let seal = key.seal(LABEL, format!("{fields}/{encoded}").as_bytes());
        format!("{PREFIX}{fields}-{seal}/{encoded}")
    }

    /// The ticket in `path` and the encoded name, if it was sealed with `key`.
    pub(crate) fn parse(path: &'a str, key: &Key) -> Option<(Self, String)> {
        let (sealed, name) = path.strip_prefix(PREFIX)?.split_once('/')?;
        // A proxy may have encoded other characters.
        let name = encode(&decode(name)?);
        let (fields, seal) = sealed.rsplit_once('-')?;
        let is_sealed = key.verify(LABEL, format!("{fields}/{name}").as_bytes(), seal);
        let mut fields = is_sealed.then(|| fields.splitn(3, '-'))?;
        let (file, purpose) = (fields.next()?.parse().ok()?, Purpose::parse(fields.next()?)?);
        Some((Self { file, purpose, holder: fields.next()? }, name))
    }
}

/// `name` as one part of a path. Browsers and proxies act on `/`, `.` and `..` even if they are encoded, and refuse some controls.
fn encode(name: &[u8]) -> String {
    let mut encoded = String::new();
    for (at, byte) in name.iter().copied().enumerate() {
        match byte {
            b'.' if at == 0 && name.len() <= 2 => encoded.push('_'),
            b'/' | b'\\' | ..b' ' => encoded.push('_'),
            b'-' | b'.' | b'_' | b'0'..=b'9' | b'A'..=b'Z' | b'a'..=b'z' => {
                encoded.push(byte.into());
            }
            _ => _ = write!(encoded, "%{byte:02X}"),
        }
    }
    encoded
}

fn decode(encoded: &str) -> Option<Vec<u8>> {
    let mut parts = encoded.split('%');
    let mut bytes = parts.next()?.as_bytes().to_vec();
    for part in parts {
        let (digits, rest) = part.split_at_checked(2)?;
        bytes.extend(hex::decode(digits).ok()?.into_iter().chain(rest.bytes()));
    }
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ticket_allows_one_thing_for_a_limited_time() {
        let (upload, download) = (Purpose::upload(DAY_MS), Purpose::download(DAY_MS));
        assert!(upload.allows_upload(3 * DAY_MS - 1) && !upload.allows_upload(3 * DAY_MS));
        assert!(
            download.allows_download(DAY_MS + 59_999) && !download.allows_download(DAY_MS + 60_000)
        );
        assert!(!upload.allows_download(DAY_MS) && !download.allows_upload(DAY_MS));
    }

    proptest::proptest! {
        #[test]
        fn any_name_stays_one_part_and_no_changed_path_is_taken(name in "(?s).{0,20}", at in 0..200_usize) {
            let purpose = [Purpose::Server, Purpose::upload(DAY_MS), Purpose::download(DAY_MS)][at % 3];
            let (key, ticket) = (Key::new([7; 32]), Ticket { file: 33, purpose, holder: "478f" });
            let path = ticket.to_path(&name, &key);
            let (read, encoded) = Ticket::parse(&path, &key).unwrap();
            assert_eq!(read, ticket);
            assert!(encoded.chars().all(|c| c.is_ascii_alphanumeric() || "-._%".contains(c)));
            assert_eq!(Ticket::parse(&path, &Key::new([8; 32])), None);
            let at = at % path.len();
            assert_eq!(Ticket::parse(&format!("{}~{}", &path[..at], &path[at + 1..]), &key), None);
        }
    }
}
