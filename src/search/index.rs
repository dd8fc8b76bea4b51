//! The index: a SQLite file that finds the log indexes of messages by their words.
//!
//! ```text
//!   words      FTS5, without the texts    812: 0_@bob 0_#lobby 0_green 0_tea
//!   messages   the room and the time      812: 3, at 14:02
//!   spans      latest time, languages     0: 14:05, English
//!   rooms      how far each is indexed    3: lobby, up to 815, dropped up to 40
//!   vocabulary and keys: each word once, to find the similar ones
//!   files and file_counts: the files of the messages
//!   about      one row: the [`Origin`], and since when words of deleted messages are in the file
//! ```
//!
//! It is derived from the stored messages. So the answer to damage is to [`remove`] it, and to build it again. Damage is
//! noticed when it is read: a check at each start would take as long as the file is.
//!
//! **Erasure.** A deleted row is not found any more, but its words stay in the file. SQLite's options for secure deletion leave some of
//! them. [`Writer::erase`] merges the index, and copies what is left to a new file.
//!
//! **Spans.** For the beginning of a word, FTS5 merges the lists of all such words before it finds the first message. So each word begins
//! with the number of its *span* of the log, and a search reads one span after the other until its page is full. Lists for the beginnings
//! would double the file, and help only the short ones. Price: a rare word is looked up once for each span.

use std::collections::BTreeMap;
use std::ops::Range;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

use rusqlite::{Connection, ErrorCode, OpenFlags, OptionalExtension, Transaction, params};
use serde::{Deserialize, Serialize};

use self::vocabulary::UsedWords;
use super::languages::Hints;
use super::query::row_of;
use super::words::words_of;
use crate::domain::Index;
use crate::protocol::Message;
use crate::protocol::content::SharedFile;
use crate::storage::files;

mod candidates;
mod file_list;
mod loosened;
mod reader;
mod vocabulary;

pub(crate) use candidates::Order;
pub(crate) use reader::{Caller, Loaded, Reader, Scope};

/// The name of the index in its folder. SQLite keeps two more files beside it.
const FILE: &str = "index.sqlite";
/// The name of the copy that replaces it.
const COPY: &str = "copy.sqlite";
/// Increase it when the tables, the [words](super::words) or the stemmers change. An index of another version is built again.
const VERSION: u32 = 7;
/// The number of log indexes in a span. Merging the lists of a frequent beginning in one takes about 10 ms.
const SPAN: Index = 1 << 17;
/// The free space that the index leaves to the log, in bytes.
const SPARE_BYTES: u64 = 64 << 20;
/// SQLite asks whether to stop after this many of its instructions. Reading a page of the index takes a few.
const INSTRUCTIONS: i32 = 100;

/// With this `hashsize` a transaction writes one segment, not several that must be merged.
const TABLES: &str = "
    CREATE VIRTUAL TABLE words USING fts5(
        row, content='', contentless_delete=1, tokenize=\"ascii tokenchars '@#+-_'\");
    INSERT INTO words (words, rank) VALUES ('hashsize', 4194304);
    CREATE VIRTUAL TABLE terms USING fts5vocab(words, instance);
    CREATE TABLE messages (seq INTEGER PRIMARY KEY, room INTEGER NOT NULL, ms INTEGER NOT NULL);
    CREATE TABLE spans (number INTEGER PRIMARY KEY, latest INTEGER NOT NULL, hints INTEGER NOT NULL);
    CREATE TABLE rooms (id INTEGER PRIMARY KEY, name TEXT NOT NULL, up_to INTEGER NOT NULL, forgotten INTEGER NOT NULL);
    CREATE TABLE about (json TEXT NOT NULL);
    INSERT INTO about VALUES ('');";

/// Why the index cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum IndexError {
    /// SQLite has failed.
    #[error(transparent)]
    Sql(#[from] rusqlite::Error),
    /// The file system has failed.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The index is not what it should be.
    #[error("{0}")]
    Unfit(&'static str),
}

impl IndexError {
    /// Whether the system has failed, which says nothing about the index. A full disk does not count: the index gives way to the log.
    pub(crate) fn is_of_system(&self) -> bool {
        use ErrorCode as E;
        match self {
            Self::Sql(error) => error.sqlite_error().is_some_and(|it| match it.code {
                E::SystemIoFailure => {
                    it.extended_code.get() != rusqlite::ffi::SQLITE_IOERR_SHORT_READ
                }
                E::CannotOpen
                | E::PermissionDenied
                | E::OutOfMemory
                | E::DatabaseBusy
                | E::DatabaseLocked
                | E::FileLockingProtocolFailed => true,
                _ => false,
            }),
            Self::Io(error) => error.kind() != io::ErrorKind::StorageFull,
            Self::Unfit(_) => false,
        }
    }
}

/// The newest entry in the index. A log that has it is the one from which the index was made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Origin {
    pub(crate) seq: Index,
    pub(crate) room_id: String,
    /// Distinguishes it from another entry at that index.
    pub(crate) stamp: u64,
}

/// The row of the table `about`.
#[derive(Debug, Default, Serialize, Deserialize)]
struct About {
    version: u32,
    disk_id: String,
    origin: Option<Origin>,
    /// The log time of the first deletion since the last erasure, in milliseconds since 1970.
    deleted_ms: Option<u64>,
}

/// How far a room is indexed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Progress {
    /// The index of the last entry.
    pub up_to: Index,
    /// The messages up to this index are dropped.
    pub forgotten: Index,
}

/// The next entries of one room.
#[derive(Debug, Default)]
pub(crate) struct Part {
    /// The room.
    pub room_id: String,
    /// Its new messages, with their indexes.
    pub messages: Vec<(Index, Message)>,
    /// The files of the new messages.
    pub files: BTreeMap<Index, Vec<SharedFile>>,
    /// The messages that were edited, with their current texts.
    pub edited: BTreeMap<Index, Message>,
    /// The indexes of the messages that were deleted.
    pub deleted: Vec<Index>,
    /// How far the room is indexed with this part.
    pub progress: Progress,
    /// The last of the entries.
    pub last: Option<Origin>,
}

/// The connection that changes the index. After an error it must not be used again.
#[derive(Debug)]
pub(crate) struct Writer {
    db: Connection,
    folder: PathBuf,
    about: About,
    /// The table `rooms`. Maps a room's name to its id and indexing progress.
    rooms: BTreeMap<String, (i64, Progress)>,
}

impl Writer {
    /// Opens or creates the index in `folder`, for the log on the disk `disk_id`.
    pub(crate) fn open(folder: &Path, disk_id: &str) -> Result<Self, IndexError> {
        // SQLite takes a relative path that begins with `file:` for a URI.
        let folder = std::path::absolute(folder)?;
        let is_new = prepare_folder(&folder)?;
        let db = Connection::open_with_flags(folder.join(FILE), OpenFlags::SQLITE_OPEN_READ_WRITE)?;
        // A crash may lose the last transactions. Their messages are then indexed again.
        db.execute_batch(
            "PRAGMA synchronous = NORMAL; PRAGMA journal_mode = WAL; PRAGMA journal_size_limit = 8388608;
             PRAGMA temp_store = MEMORY; PRAGMA trusted_schema = OFF;",
        )?;
        let about = About { version: VERSION, disk_id: disk_id.into(), ..About::default() };
        let mut writer = Self { db, folder, about, rooms: BTreeMap::new() };
        if is_new {
            let change = writer.db.transaction()?;
            change.execute_batch(TABLES)?;
            change.execute_batch(vocabulary::TABLES)?;
            change.execute_batch(file_list::TABLES)?;
            commit(change, &writer.about)?;
        } else {
            writer.load()?;
        }
        Ok(writer)
    }

    fn load(&mut self) -> Result<(), IndexError> {
        let json: String = self.db.query_row("SELECT json FROM about", [], |row| row.get(0))?;
        let is_own = |it: &About| it.version == VERSION && it.disk_id == self.about.disk_id;
        let about = serde_json::from_str(&json).ok().filter(is_own);
        self.about = about.ok_or(IndexError::Unfit("it is of another log or version"))?;
        let mut rooms = self.db.prepare("SELECT name, id, up_to, forgotten FROM rooms")?;
        let rooms = rooms.query_map([], |row| {
            let progress = Progress { up_to: row.get(2)?, forgotten: row.get(3)? };
            Ok((row.get(0)?, (row.get(1)?, progress)))
        })?;
        self.rooms = rooms.collect::<Result<_, _>>()?;
        Ok(())
    }

    /// Lets long operations fail as soon as `is_stopped`.
    pub(crate) fn stop_when(
        &mut self,
        is_stopped: impl FnMut() -> bool + Send + 'static,
    ) -> Result<(), IndexError> {
        Ok(self.db.progress_handler(INSTRUCTIONS, Some(is_stopped))?)
    }

    /// Opens a connection for searches. It keeps reading the same file, even if that is removed or replaced.
    pub(crate) fn reader(&self) -> Result<Reader, IndexError> {
        Reader::open(&self.folder.join(FILE))
    }

    /// The newest entry, if there is any.
    pub(crate) fn origin(&self) -> Option<&Origin> {
        self.about.origin.as_ref()
    }

    /// How far `room_id` is indexed.
    pub(crate) fn progress(&self, room_id: &str) -> Progress {
        self.rooms.get(room_id).map_or_default(|(_, progress)| *progress)
    }

    /// The log time of the first deletion whose words are still in the file, in milliseconds since 1970.
    pub(crate) fn deleted_ms(&self) -> Option<u64> {
        self.about.deleted_ms
    }

    /// Adds `parts` in one transaction, at the log time `now_ms`.
    pub(crate) fn write(&mut self, parts: &[Part], now_ms: u64) -> Result<(), IndexError> {
        must_have_space(&self.folder, 0)?;
        let change = self.db.transaction()?;
        let (mut messages, mut edited, mut dropped) = (Vec::new(), BTreeMap::new(), Vec::new());
        let mut note_room = change.prepare("REPLACE INTO rooms VALUES (?, ?, ?, ?)")?;
        for Part { room_id, progress, messages: new, last, edited: anew, files, .. } in parts {
            let next_id = i64::try_from(self.rooms.len()).unwrap_or(i64::MAX);
            let unknown = (next_id, Progress::default());
            let (id, known) = self.rooms.entry(room_id.clone()).or_insert(unknown);
            note_room.execute(params![*id, room_id, progress.up_to, progress.forgotten])?;
            let forgotten = std::mem::replace(known, *progress).forgotten;
            if progress.forgotten > forgotten {
                dropped.push((room_id, forgotten + 1..progress.forgotten + 1));
            }
            for (seq, msg) in new.iter().filter(|(seq, _)| files.contains_key(seq)) {
                file_list::insert(&change, (*seq, *id, msg), &files[seq])?;
            }
            messages.extend(new.iter().map(|(seq, msg)| (*seq, *id, msg)));
            edited.extend(anew.iter().map(|(seq, msg)| (*seq, (*seq, *id, msg))));
            if last.as_ref().map(|it| it.seq) > self.about.origin.as_ref().map(|it| it.seq) {
                self.about.origin.clone_from(last);
            }
        }
        drop(note_room);
        insert(&change, messages)?;
        let had_former = delete(&change, edited.keys().copied().collect())?;
        insert(&change, edited.into_values().collect())?;
        let mut deleted: Vec<Index> = parts.iter().flat_map(|it| &it.deleted).copied().collect();
        for (room_id, range) in dropped {
            let sql = "SELECT rowid FROM words WHERE words MATCH ? AND rowid < ?";
            let mut select = change.prepare(sql)?;
            for span in spans(&change, range)? {
                let room = format!("\"{}#{room_id}\"", tag_of(span.start));
                for seq in select.query_map(params![room, span.end], |row| row.get(0))? {
                    deleted.push(seq?);
                }
            }
        }
        file_list::delete(&change, &deleted)?;
        if delete(&change, deleted)? || had_former {
            self.about.deleted_ms.get_or_insert(now_ms);
        }
        commit(change, &self.about)
    }

    /// Replaces the file by one without any word of the deleted messages. Earlier readers keep the old one.
    pub(crate) fn erase(self) -> Result<Self, IndexError> {
        let Self { db, folder, about, .. } = self;
        // The merged index is in the write-ahead log, in the file, and in the copy.
        must_have_space(&folder, 3 * fs::metadata(folder.join(FILE))?.len())?;
        db.execute("INSERT INTO words (words) VALUES ('optimize')", [])?;
        vocabulary::erase_unused(&db)?;
        let copy = folder.join(COPY);
        let copied = files::options().write(true).create_new(true).open(&copy)?;
        db.execute("VACUUM INTO CAST(? AS TEXT)", [copy.as_os_str().as_bytes()])?;
        copied.sync_all()?;
        drop((db, copied));
        // A crash from here on leaves no index, and never the copy with the write-ahead log of the old file.
        for ending in ["", "-wal", "-shm"] {
            files::if_present(fs::remove_file(folder.join(format!("{FILE}{ending}"))))?;
        }
        fs::rename(&copy, folder.join(FILE))?;
        let mut erased = Self::open(&folder, &about.disk_id)?;
        erased.about.deleted_ms = None;
        commit(erased.db.transaction()?, &erased.about)?;
        Ok(erased)
    }
}

/// What the words of the message at the index `seq` begin with.
fn tag_of(seq: Index) -> String {
    format!("{}_", seq / SPAN)
}

/// What a row with `tag` has if its message gives the [hint](Hints) `number`.
fn term_of_hint(tag: &str, number: usize) -> String {
    format!("{tag}+{number}")
}

/// The bit that stands for the span of the index `seq`. Distant spans share one.
fn bit_of(seq: Index) -> u64 {
    1 << (seq / SPAN % 63)
}

/// Splits `range` at the ends of the spans, the newest first. Leaves out the parts without a message.
fn spans(db: &Connection, range: Range<Index>) -> rusqlite::Result<Vec<Range<Index>>> {
    let mut newest = db.prepare("SELECT max(seq) FROM messages WHERE seq < ?")?;
    let (mut spans, mut end) = (Vec::new(), range.end.min(i64::MAX.cast_unsigned()));
    loop {
        let last: Option<Index> = newest.query_row([end], |row| row.get(0))?;
        let Some(last) = last.filter(|last| (range.start..end).contains(last)) else {
            return Ok(spans);
        };
        end = range.start.max(last - last % SPAN);
        spans.push(end..last + 1);
    }
}

/// What follows `beginning` in the terms that have it, unless these are more than `most`.
fn endings_of(
    db: &Connection,
    beginning: &str,
    most: usize,
) -> rusqlite::Result<Option<Vec<String>>> {
    let mut first = db.prepare("SELECT term FROM terms WHERE term >= ? AND term <= ? LIMIT 1")?;
    let (mut endings, mut from) = (Vec::new(), beginning.to_string());
    let last = format!("{beginning}{}", char::MAX);
    while let Some(term) =
        first.query_row([&from, &last], |row| row.get::<_, String>(0)).optional()?
    {
        let Some(ending) = term.strip_prefix(beginning).filter(|_| endings.len() < most) else {
            return Ok(None);
        };
        endings.push(ending.into());
        from = term + "\u{1}";
    }
    Ok(Some(endings))
}

/// Whether more than `count` rows match `condition`.
fn has_more_rows(db: &Connection, condition: &str, count: usize) -> rusqlite::Result<bool> {
    let sql = "SELECT 1 FROM words WHERE words MATCH ? LIMIT 1 OFFSET ?";
    db.prepare(sql)?.exists(params![condition, count])
}

/// Adds `messages`, each with its index and the id of its room.
fn insert(db: &Connection, mut messages: Vec<(Index, i64, &Message)>) -> rusqlite::Result<()> {
    // FTS5 writes a new segment whenever the index of a row is less than the one before.
    messages.sort_unstable_by_key(|(seq, ..)| *seq);
    let mut add_message = db.prepare("INSERT INTO messages VALUES (?, ?, ?)")?;
    let mut add_words = db.prepare("INSERT INTO words (rowid, row) VALUES (?, ?)")?;
    let (mut spans, mut used) = (BTreeMap::<Index, (u64, Hints)>::new(), UsedWords::default());
    for (seq, room, msg) in messages {
        let (ms, words) = (msg.timestamp.unwrap_or(0), words_of(msg.post()));
        let (hint, tag) = (Hints::of_message(words.iter()), tag_of(seq));
        let (latest, hints) = spans.entry(seq / SPAN).or_default();
        (*latest, *hints) = (ms.max(*latest), hints.or(hint));
        add_message.execute(params![seq, room, ms])?;
        let row = row_of(msg, &words, &tag, |word, written| used.note(word, written, bit_of(seq)));
        let hint = hint.numbers().map(|number| format!(" {}", term_of_hint(&tag, number)));
        add_words.execute(params![seq, hint.fold(row, |row, term| row + &term)])?;
    }
    used.add_to(db)?;
    let sql = "INSERT INTO spans VALUES (?1, ?2, ?3)
               ON CONFLICT DO UPDATE SET latest = max(latest, ?2), hints = hints | ?3";
    let mut spans = spans.into_iter();
    spans.try_for_each(|(number, (ms, hints))| db.execute(sql, (number, ms, hints.0)).map(drop))
}

/// Deletes the messages at `indexes`. Returns whether the index had any of them.
fn delete(db: &Connection, mut indexes: Vec<Index>) -> rusqlite::Result<bool> {
    indexes.sort_unstable();
    let mut delete_message = db.prepare("DELETE FROM messages WHERE seq = ?")?;
    let mut delete_words = db.prepare("DELETE FROM words WHERE rowid = ?")?;
    let mut had_any = false;
    for seq in indexes {
        if delete_message.execute([seq])? > 0 {
            delete_words.execute([seq])?;
            had_any = true;
        }
    }
    Ok(had_any)
}

fn commit(change: Transaction, about: &About) -> Result<(), IndexError> {
    let json = serde_json::to_string(about).map_err(io::Error::from)?;
    change.execute("UPDATE about SET json = ?", [json])?;
    Ok(change.commit()?)
}

/// Makes sure that `folder` has an index that only its owner can read, and no link. Returns whether the index is new, and so empty.
fn prepare_folder(folder: &Path) -> Result<bool, IndexError> {
    let is_folder = files::find(folder)?.is_some_and(|found| found.is_dir());
    if !is_folder || !folder.join(FILE).try_exists()? {
        remove(folder)?;
        files::create_folder(folder)?;
        must_have_space(folder, 0)?;
        // SQLite gives its other files the permissions of this one.
        files::options().write(true).create_new(true).open(folder.join(FILE))?;
        return Ok(true);
    }
    files::if_present(fs::remove_file(folder.join(COPY)))?;
    files::close_to_others(folder);
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        // The last reader of the former connection removes the files beside the index.
        let Some(found) = files::if_present(entry.metadata())? else { continue };
        if !found.is_file() {
            return Err(IndexError::Unfit("its folder has a link, or something that is no file"));
        }
        if found.nlink() > 1 {
            return Err(files::has_other_names().into());
        }
        files::close_to_others(&entry.path());
    }
    Ok(false)
}

/// Fails unless the disk of `folder` has room for `bytes`, besides [`SPARE_BYTES`].
fn must_have_space(folder: &Path, bytes: u64) -> Result<(), IndexError> {
    let disk = rustix::fs::statvfs(folder).map_err(io::Error::from)?;
    // Some file systems do not tell their size.
    if disk.f_blocks > 0 && disk.f_bavail.saturating_mul(disk.f_frsize) < bytes + SPARE_BYTES {
        return Err(IndexError::Unfit("the disk is nearly full"));
    }
    Ok(())
}

/// Removes the index in `folder`, or whatever has that name. Follows no link.
pub(crate) fn remove(folder: &Path) -> io::Result<()> {
    let is_folder = files::find(folder)?.is_some_and(|found| found.is_dir());
    files::if_present(if is_folder { fs::remove_dir_all(folder) } else { fs::remove_file(folder) })
        .map(drop)
}

/// Fails if the system does not let this process read and change the index in `folder`.
pub(crate) fn check_usable(folder: &Path) -> io::Result<()> {
    for ending in ["", "-wal", "-shm"] {
        let path = folder.join(format!("{FILE}{ending}"));
        if files::find(&path)?.is_some_and(|found| found.is_file()) {
            files::if_present(files::check_usable(&path))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod file_list_tests;
#[cfg(test)]
mod rights_tests;
#[cfg(test)]
mod tests;
