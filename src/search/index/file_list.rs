//! The files of all messages, for lists that say how many there are. A search for words knows only whether one more hit follows.
//!
//! ```text
//!   files         each file with its message    33: message 37, room 3, bob, a picture, at 14:02
//!   file_counts   their numbers                 room 3, bob, pictures: 12
//! ```

use std::collections::BTreeMap;

use rusqlite::{Connection, params};

use super::{Caller, Loaded};
use crate::domain::Index;
use crate::protocol::Message;
use crate::protocol::content::{FileListing, ListedFiles, SearchPage, SharedFile};
use crate::search::Query;

pub(super) const TABLES: &str = "
    CREATE TABLE files (
        number INTEGER PRIMARY KEY, seq INTEGER NOT NULL, room INTEGER NOT NULL, sender TEXT NOT NULL, kind INTEGER NOT NULL, ms INTEGER NOT NULL);
    CREATE INDEX files_of_message ON files (seq);
    CREATE INDEX files_by_time ON files (ms);
    CREATE INDEX files_of_room ON files (room, ms);
    CREATE INDEX files_of_sender ON files (sender, ms);
    CREATE INDEX files_of_kind ON files (kind, ms);
    CREATE TABLE file_counts (
        room INTEGER, sender TEXT, kind INTEGER, count INTEGER NOT NULL, PRIMARY KEY (room, sender, kind)) WITHOUT ROWID;
    CREATE TRIGGER file_added AFTER INSERT ON files BEGIN
        INSERT INTO file_counts VALUES (new.room, new.sender, new.kind, 1) ON CONFLICT DO UPDATE SET count = count + 1;
    END;
    CREATE TRIGGER file_deleted AFTER DELETE ON files BEGIN
        UPDATE file_counts SET count = count - 1 WHERE (room, sender, kind) = (old.room, old.sender, old.kind);
        DELETE FROM file_counts WHERE (room, sender, kind, count) = (old.room, old.sender, old.kind, 0);
    END;";

/// The most files of a page.
const PAGE_FILES: u64 = 100;
/// A page ends after this many bytes of text.
const PAGE_BYTES: usize = 32 * 1024;

/// Adds the `files` of `msg`, which is at the index `seq` of the room with the id `room`.
pub(super) fn insert(
    db: &Connection,
    (seq, room, msg): (Index, i64, &Message),
    files: &[SharedFile],
) -> rusqlite::Result<()> {
    let mut add = db.prepare("INSERT OR IGNORE INTO files VALUES (?, ?, ?, ?, ?, ?)")?;
    let (sender, ms) = (msg.sender_id.as_str(), msg.timestamp.unwrap_or(0));
    let mut files = files.iter();
    files.try_for_each(|file| {
        add.execute(params![file.file, seq, room, sender, file.kind() as u8, ms]).map(drop)
    })
}

/// Deletes the files of the messages at `indexes`.
pub(super) fn delete(db: &Connection, indexes: &[Index]) -> rusqlite::Result<()> {
    let mut delete = db.prepare("DELETE FROM files WHERE seq = ?")?;
    indexes.iter().try_for_each(|seq| delete.execute([seq]).map(drop))
}

/// A room that has wanted files, and that the user may read.
struct Readable {
    name: String,
    /// The user may read the messages after this index.
    after: Index,
    count: u64,
}

/// The page of the files that `query` and `asked` mean, among those that the `caller` may read.
pub(super) fn page(
    db: &Connection,
    (query, asked): (&Query, &FileListing),
    caller: &impl Caller,
) -> rusqlite::Result<SearchPage> {
    // The lists are written out, so that SQLite knows their lengths and takes the best index.
    let quoted = |text: &String| format!("'{}'", text.replace('\'', "''"));
    let list = |texts: &[String]| texts.iter().map(quoted).collect::<Vec<_>>().join(", ");
    let mut filter = vec!["1".to_string()];
    if !query.senders.is_empty() {
        filter.push(format!("sender IN ({})", list(&query.senders)));
    }
    if let Some(kinds) = &asked.kinds {
        let kinds: Vec<_> = kinds.iter().map(|kind| (*kind as u8).to_string()).collect();
        filter.push(format!("kind IN ({})", kinds.join(", ")));
    }
    let is_named =
        |name: &str| query.rooms.is_empty() || query.rooms.iter().any(|room| room == name);
    let times = asked.times.map(|(first, last)| format!("ms BETWEEN {first} AND {last}"));
    let rooms = count(db, (&filter.join(" AND "), times.as_deref()), is_named, caller)?;
    filter.extend(times);
    if let (1, Some(room)) = (rooms.len(), rooms.keys().next()) {
        filter.push(format!("room = {room}"));
    }
    let total: u64 = rooms.values().map(|room| room.count).sum();
    let (mut page, mut listed) =
        (SearchPage::default(), ListedFiles { total, numbers: Vec::new() });
    let wanted = total.saturating_sub(asked.skip).min(asked.count).min(PAGE_FILES) as usize;
    let sql = format!(
        "SELECT number, seq, room FROM files WHERE {} ORDER BY ms DESC, seq DESC, number",
        filter.join(" AND ")
    );
    let mut select = db.prepare(&sql)?;
    let (mut rows, mut skipped, mut bytes) = (select.query([])?, 0, 0);
    while listed.numbers.len() < wanted
        && bytes < PAGE_BYTES
        && let Some(row) = rows.next()?
    {
        let seq: Index = row.get(1)?;
        let Some(room) = rooms.get(&row.get(2)?).filter(|room| seq > room.after) else { continue };
        if skipped < asked.skip {
            skipped += 1;
            continue;
        }
        listed.numbers.push(row.get(0)?);
        if page.messages.iter().all(|msg| msg.seq != Some(seq))
            && let Loaded::Message(msg, _) = caller.load(&room.name, seq)
        {
            bytes += msg.content.text().len();
            page.messages.push(*msg);
            page.marks.push(Vec::new());
        }
    }
    Ok(SearchPage { files: Some(listed), ..page })
}

/// The rooms that `are_named`, by their ids, with the numbers of their files that pass the two conditions.
fn count(
    db: &Connection,
    (filter, times): (&str, Option<&str>),
    are_named: impl Fn(&str) -> bool,
    caller: &impl Caller,
) -> rusqlite::Result<BTreeMap<i64, Readable>> {
    let sql = format!(
        "SELECT room, name, forgotten, sum(count) FROM file_counts CROSS JOIN rooms ON id = room WHERE {filter} GROUP BY room"
    );
    let mut select = db.prepare(&sql)?;
    let (mut rows, mut rooms) = (select.query([])?, BTreeMap::new());
    while let Some(row) = rows.next()? {
        let (id, name): (i64, String) = (row.get(0)?, row.get(1)?);
        let after = if are_named(&name) { caller.readable_after(&name) } else { Index::MAX };
        let count = match times {
            _ if after == Index::MAX => 0,
            None if after <= row.get(2)? => row.get(3)?,
            _ => {
                let times = times.unwrap_or("1");
                let sql = format!(
                    "SELECT count(*) FROM files WHERE room = ? AND +seq > ? AND {filter} AND {times}"
                );
                db.prepare(&sql)?.query_row(params![id, after], |row| row.get(0))?
            }
        };
        rooms.extend((count > 0).then_some((id, Readable { name, after, count })));
    }
    Ok(rooms)
}
