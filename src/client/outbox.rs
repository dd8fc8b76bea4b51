//! The unacknowledged messages of a client, in a file (`--outbox`), so that they survive the program.
//!
//! ```text
//!   {"session":"5f1c0a9e…","user":"alice","cluster":"roundtable"}           its owner
//!   {"life":{"connections":2,"since":1795236122900,"renewals":0,"last":7}}  how far the session has come
//!   {"secret":"…"}                                                          continues the session; only the owner can read the file
//!   {"said":{"id":"5f1c0a9e…-8","room":"lobby","text":"hello"}}             before it is sent
//!   {"done":"5f1c0a9e…-8"}                                                  acknowledged, or refused for good
//! ```
//!
//! A client that starts with the file of an earlier one continues its session. It sends the unanswered messages again, in order and
//! under the same ids, so the servers store each once. A file of version 0.1.0 has no secret: its messages go to a new session.
//!
//! Promise: when [`Outbox::said`] has returned, the message is on the disk. A `done` line is not synced: without it the message is
//! sent once more. A last line that a crash has torn is cut off. Any other invalid line is damage, and the file is refused.
//!
//! Price: one sync for each message.

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions, Permissions, TryLockError};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::session::identity::Life;
use super::session::outstanding;
use crate::domain::Secret;
use crate::domain::checked::{NUMBER_MAX, from_json};
use crate::domain::ids::{Name, partner};
use crate::error::StartError;

/// A file without unacknowledged messages that is longer than this starts anew, in bytes.
const RESTART_BYTES: u64 = 64 * 1024;

/// Only the owner may read and write the file.
const MODE: u32 = 0o600;

/// A message that has no answer yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Said {
    /// Its id, `<session>-<n>`.
    pub id: String,
    /// Its room.
    pub room: String,
    /// Its text.
    pub text: String,
}

/// What a file held when it was opened.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Restored {
    /// The session's id.
    pub session: String,
    /// How far the session has come.
    pub life: Life,
    /// The number of its last message.
    pub last: u64,
    /// The messages without an answer, in order.
    pub said: Vec<Said>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Line {
    Life { connections: u64, since: Option<u64>, renewals: u64, last: u64 },
    Secret(Secret),
    Said(Said),
    Done(String),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Head {
    session: String,
    user: String,
    cluster: String,
}

/// An open outbox. No other process can open the file until this is dropped.
#[derive(Debug)]
pub(crate) struct Outbox {
    path: PathBuf,
    /// Locked; the operating system unlocks it, however the process ends.
    file: File,
    head: Head,
    secret: Option<Secret>,
    life: Life,
    last: u64,
    open: BTreeMap<u64, Said>,
    bytes: u64,
}

impl Outbox {
    /// Opens the file at `path`, or creates it, and returns what it held. A new file belongs to `session`.
    pub(crate) fn open(
        path: &Path,
        session: &str,
        user: &str,
        cluster: &str,
    ) -> Result<(Self, Restored), StartError> {
        let fail = |problem: &str, source: io::Error| {
            StartError::Other(format!("cannot {problem} the outbox {}: {source}", path.display()))
        };
        let mut options = OpenOptions::new();
        options.read(true).write(true).create(true).truncate(false).mode(MODE);
        let mut file = options.open(path).map_err(|error| fail("open", error))?;
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                return Err(StartError::Other(format!(
                    "the outbox {} is open in another process; stop it, or give another --outbox",
                    path.display()
                )));
            }
            Err(TryLockError::Error(error)) => return Err(fail("lock", error)),
        }
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes).map_err(|error| fail("read", error))?;
        let head = Head { session: session.into(), user: user.into(), cluster: cluster.into() };
        let mut outbox = Self {
            path: path.into(),
            file,
            head,
            secret: None,
            life: Life::default(),
            last: 0,
            open: BTreeMap::new(),
            bytes: 0,
        };
        let whole = outbox.read(&bytes)?;
        let made = if outbox.open.is_empty() { outbox.begin_anew() } else { outbox.go_on(whole) };
        made.map_err(|error| fail("write", error))?;
        let restored = outbox.restored();
        Ok((outbox, restored))
    }

    fn restored(&self) -> Restored {
        let (session, said) = (self.head.session.clone(), self.open.values().cloned().collect());
        Restored { session, life: self.life, last: self.last, said }
    }

    /// The secret of the file's session, and its contents under that session's id. A file without a secret gets `new`.
    pub(super) fn session(&mut self, new: Secret) -> io::Result<(Secret, Restored)> {
        if self.secret.is_none() {
            // Another user must not read it, whoever has created the file.
            self.file.set_permissions(Permissions::from_mode(MODE))?;
            self.note(Life::default())?;
            self.append(&Line::Secret(new.clone()), true)?;
        }
        let secret = self.secret.get_or_insert(new).clone();
        self.head.session = secret.session_id();
        let user = Name::of_old(&self.head.user);
        for (number, said) in &mut self.open {
            said.id = format!("{}-{number}", self.head.session);
            if partner(&said.room, &user).is_none() {
                said.room = Name::of_old(&said.room).into();
            }
        }
        Ok((secret, self.restored()))
    }

    /// Reads the contents of the file. Returns its length without a torn last line, in bytes.
    fn read(&mut self, bytes: &[u8]) -> Result<u64, StartError> {
        let damaged = |number: usize, reason: String| {
            StartError::Other(format!(
                "line {number} of the outbox {} is damaged ({reason}); send its messages by hand, and remove the file",
                self.path.display()
            ))
        };
        let length = bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1);
        let mut whole = bytes[..length].split_inclusive(|byte| *byte == b'\n');
        let Some(first) = whole.next() else {
            // A crash may have torn the first line. Any other file is not overwritten.
            let is_torn = bytes.iter().zip(br#"{"session":"#).all(|(found, due)| found == due);
            return if is_torn { Ok(0) } else { Err(damaged(1, "it has no end".into())) };
        };
        let head: Head =
            serde_json::from_slice(first).map_err(|error| damaged(1, error.to_string()))?;
        let owner = |head: &Head| (Name::of_old(&head.user), Name::of_old(&head.cluster));
        if owner(&head) != owner(&self.head) {
            return Err(StartError::Usage(format!(
                "the outbox {} is {}'s in the cluster {:?}; give another --outbox",
                self.path.display(),
                head.user,
                head.cluster
            )));
        }
        let mut lines = Vec::new();
        for (number, line) in (2..).zip(whole) {
            lines.push(from_json(line).map_err(|error| damaged(number, error.to_string()))?);
        }
        self.head = head;
        for line in lines {
            self.take(line);
        }
        Ok(length as u64)
    }

    fn take(&mut self, line: Line) {
        match line {
            Line::Life { connections, since, renewals, last } => {
                self.life = Life { connections, since, renewals };
                self.last = self.last.max(last);
            }
            Line::Secret(secret) => self.secret = Some(secret),
            Line::Said(said) => {
                let number = number(&said.id);
                self.last = self.last.max(number);
                self.open.insert(number, said);
            }
            Line::Done(id) => drop(self.open.remove(&number(&id))),
        }
    }

    /// Writes the file anew, when no message is open. After a crash in the middle, the next start begins a new session.
    fn begin_anew(&mut self) -> io::Result<()> {
        let mut text = line(&self.head);
        text.extend(line(&self.life_line()));
        // Last: a session must not go on without its numbers.
        text.extend(self.secret.iter().flat_map(|secret| line(&Line::Secret(secret.clone()))));
        self.file.set_len(0)?;
        self.file.seek(SeekFrom::Start(0))?;
        self.file.write_all(&text)?;
        self.file.sync_data()?;
        self.bytes = text.len() as u64;
        Ok(())
    }

    /// Continues after the last whole line, at `length` bytes.
    fn go_on(&mut self, length: u64) -> io::Result<()> {
        self.file.set_len(length)?;
        self.file.seek(SeekFrom::Start(length))?;
        self.bytes = length;
        Ok(())
    }

    fn life_line(&self) -> Line {
        let Life { connections, since, renewals } = self.life;
        Line::Life { connections, since, renewals, last: self.last }
    }

    fn append(&mut self, entry: &Line, sync: bool) -> io::Result<()> {
        let text = line(entry);
        // A part of a line must not stay before the next one.
        self.file.write_all(&text).inspect_err(|_| _ = self.go_on(self.bytes))?;
        self.bytes += text.len() as u64;
        if sync { self.file.sync_data() } else { Ok(()) }
    }

    /// Stores a message durably. Then it may be sent.
    pub(crate) fn said(&mut self, said: Said) -> io::Result<()> {
        self.append(&Line::Said(said.clone()), true)?;
        self.take(Line::Said(said));
        Ok(())
    }

    /// The message `id` was acknowledged, or refused for good.
    pub(crate) fn done(&mut self, id: &str) -> io::Result<()> {
        if self.open.get(&number(id)).is_none_or(|said| said.id != id) {
            return Ok(());
        }
        self.take(Line::Done(id.into()));
        if self.open.is_empty() && self.bytes > RESTART_BYTES {
            return self.begin_anew();
        }
        self.append(&Line::Done(id.into()), false)
    }

    /// Stores `life` durably, if it has changed.
    pub(crate) fn note(&mut self, life: Life) -> io::Result<()> {
        if self.life == life {
            return Ok(());
        }
        self.life = life;
        self.append(&self.life_line(), true)
    }
}

/// The n of `<session>-<n>`.
fn number(id: &str) -> u64 {
    outstanding::number(id).unwrap_or_default().min(NUMBER_MAX)
}

fn line<T: Serialize>(value: &T) -> Vec<u8> {
    // Only string keys and infallible serialisers.
    let mut text = serde_json::to_vec(value).expect("a line of an outbox serialises");
    text.push(b'\n');
    text
}

#[cfg(test)]
mod tests;
