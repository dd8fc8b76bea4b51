//! The path of a file's URL, which proves that a server has given it out.
//!
//! ```text
//!   /files/33-20780-478f…-5f1c…/plan.png       number, last day, session, seal; the name, percent-encoded
//!   /files/33-0-88a1…-77aa…/                   for another server: no last day, and the hash in place of a session
//! ```
//!
//! All servers have the same key, so a path works at each. It only names the session: its rights are checked when the path is used.

use std::fmt::Write;

use super::{Index, Key};

/// What all these paths begin with.
pub(crate) const PREFIX: &str = "/files/";
/// Stands in place of a session for an operator who imports a file. No session has this id.
pub(crate) const IMPORTER: &str = "import";
const LABEL: &str = "file ticket v1";
const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// What a path says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Ticket<'a> {
    pub(crate) file: Index,
    /// In days since 1970; 0 for a server. It changes seldom, so that a browser finds the file in its cache.
    last_day: u64,
    /// The session, or for a server the hash of the file.
    pub(crate) holder: &'a str,
}

impl<'a> Ticket<'a> {
    /// For `session`, at the log time `now_ms`.
    pub(crate) fn of_session(file: Index, session: &'a str, now_ms: u64) -> Self {
        Self { file, last_day: now_ms / DAY_MS + 1, holder: session }
    }

    /// For a server that lacks the file with this `hash`.
    pub(crate) fn of_server(file: Index, hash: &'a str) -> Self {
        Self { file, last_day: 0, holder: hash }
    }

    pub(crate) fn is_of_server(&self) -> bool {
        self.last_day == 0
    }

    pub(crate) fn is_expired(&self, now_ms: u64) -> bool {
        now_ms / DAY_MS > self.last_day
    }

    /// The path, for a file with this `name`.
    pub(crate) fn to_path(self, name: &str, key: &Key) -> String {
        let fields = format!("{}-{}-{}", self.file, self.last_day, self.holder);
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
        let (file, last_day) = (fields.next()?.parse().ok()?, fields.next()?.parse().ok()?);
        Some((Self { file, last_day, holder: fields.next()? }, name))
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

    proptest::proptest! {
        #[test]
        fn any_name_stays_one_part_and_no_changed_path_is_taken(name in "(?s).{0,20}", at in 0..200_usize) {
            let (key, ticket) = (Key::new([7; 32]), Ticket::of_session(33, "478f", DAY_MS));
            let path = ticket.to_path(&name, &key);
            let (read, encoded) = Ticket::parse(&path, &key).unwrap();
            assert!(read == ticket && !read.is_expired(3 * DAY_MS - 1) && read.is_expired(3 * DAY_MS));
            assert!(encoded.chars().all(|c| c.is_ascii_alphanumeric() || "-._%".contains(c)));
            assert_eq!(Ticket::parse(&path, &Key::new([8; 32])), None);
            let at = at % path.len();
            assert_eq!(Ticket::parse(&format!("{}~{}", &path[..at], &path[at + 1..]), &key), None);
        }
    }
}
