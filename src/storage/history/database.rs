//! The SQLite file of the store: one table, from the id of a block to its bytes.
//!
//! **Erasure.** `secure_delete` overwrites the pages that become free. It misses the copies that SQLite leaves behind when it moves
//! a row within its tree. But only the beginning of a row is in the tree, less than a page; the rest is in overflow pages, which stay
//! whole. So each block follows a page of zeros, and is gone when its row is deleted. No `VACUUM` has to copy the file.
//!
//! The journal is a rollback journal, which is removed at each commit. New pages are then written once, not twice as with a write-ahead
//! log, and a store that is not being written is a single file.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use rusqlite::{Connection, ErrorCode, OpenFlags, OptionalExtension, params};

use super::{Block, BlockId};
use crate::error::StartError;
use crate::storage::{files, segment};

/// The name of the file in its folder.
const FILE: &str = "blocks.sqlite";
/// The name of the copy that replaces a damaged file.
const COPY: &str = "copy.sqlite";
/// The size of a page, and of the zeros before each block, in bytes.
const PAGE_BYTES: usize = 1024;
/// How long to wait for another connection, such as that of a backup.
const BUSY_MAX: Duration = Duration::from_secs(10);
/// The search for the sound rows of a damaged file ends after this many errors in a row.
const ERRORS_MAX: u32 = 10_000;
/// The most blocks in one transaction of such a copy.
const COPIED_MAX: usize = 256;

/// Why the store cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// SQLite has failed.
    #[error(transparent)]
    Sql(#[from] rusqlite::Error),
    /// The file system has failed.
    #[error(transparent)]
    Io(#[from] io::Error),
}

impl StoreError {
    /// Whether the file seems to be damaged, or not to be the one that this module has made.
    pub(super) fn is_damage(&self) -> bool {
        use ErrorCode::{ConstraintViolation, DatabaseCorrupt, NotADatabase, TooBig, Unknown};
        match self {
            // `Unknown`: the table is missing, or has other columns.
            Self::Sql(error) => error.sqlite_error_code().is_none_or(|code| {
                matches!(
                    code,
                    DatabaseCorrupt | NotADatabase | ConstraintViolation | TooBig | Unknown
                )
            }),
            Self::Io(_) => false,
        }
    }
}

/// A connection to the file.
#[derive(Debug)]
pub struct Database(Connection);

impl Database {
    /// Whether `folder` has the file, or something else with its name.
    pub(super) fn exists(folder: &Path) -> io::Result<bool> {
        Ok(files::find(&folder.join(FILE))?.is_some())
    }

    /// Refuses a file in `folder` that a server must not change, because that would change a file outside.
    pub(in crate::storage) fn check_name(folder: &Path) -> Result<(), StartError> {
        let path = folder.join(FILE);
        files::if_present(check_file(&path, true)).map(drop).map_err(|error| {
            let problem = "cannot be used, and was not changed".into();
            StartError::Data { path, problem, source: Some(error) }
        })
    }

    /// The result of `attempt`, which opens the file in `folder`, and closes it if it fails. A damaged file is rebuilt for another attempt.
    ///
    /// The file counts as damaged only if SQLite says so twice, and the system can read all of it in between.
    pub(super) fn repairing<T>(
        folder: &Path,
        mut attempt: impl FnMut() -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        match attempt() {
            Err(error) if error.is_damage() => files::check_usable(&folder.join(FILE))?,
            result => return result,
        }
        let error = match attempt() {
            Err(error) if error.is_damage() => error,
            result => return result,
        };
        log::warn!("the store {} is damaged: {error}; copying what can be read", folder.display());
        let (copied, aside) = Self::rebuild(folder)?;
        log::warn!("kept {copied} blocks; the damaged file is set aside as {}", aside.display());
        attempt()
    }

    /// Fails unless the system can read all of the file in `folder`.
    pub(super) fn check_readable(folder: &Path) -> Result<(), StoreError> {
        io::copy(&mut files::read(&folder.join(FILE))?, &mut io::sink())?;
        Ok(())
    }

    /// Opens the file in `folder`, which must exist. Undoes the transaction that a crash has interrupted, if the file can be written.
    pub fn open(folder: &Path) -> Result<Self, StoreError> {
        Self::open_file(&folder.join(FILE), OpenFlags::SQLITE_OPEN_READ_WRITE)
    }

    /// Opens the file in `folder`. Creates both if they are missing.
    pub(crate) fn open_or_create(folder: &Path) -> Result<Self, StoreError> {
        if !Self::exists(folder)? {
            segment::create_folder(folder)?;
            create(folder)?;
            // It would be applied to the new file.
            remove_journal(folder, FILE)?;
            fs::rename(folder.join(COPY), folder.join(FILE))?;
            segment::sync_folder(folder)?;
        }
        Self::open(folder)
    }

    /// Opens the file in `folder` only to read it.
    pub(super) fn open_to_read(folder: &Path) -> Result<Self, StoreError> {
        Self::open_file(&folder.join(FILE), OpenFlags::SQLITE_OPEN_READ_ONLY)
    }

    /// Opens a temporary copy of the file in `folder`, and undoes there what a crash has interrupted. The copy has no name afterwards.
    pub(super) fn open_copy(folder: &Path) -> Result<Self, StoreError> {
        let name = format!("roundtable-{:016x}", fastrand::Rng::new().u64(..));
        let temporary = std::env::temp_dir().join(name);
        files::create_folder(&temporary)?;
        let open = || -> Result<Self, StoreError> {
            for name in [FILE, &format!("{FILE}-journal")] {
                let mut copy = files::create_anew(&temporary.join(name))?;
                io::copy(&mut files::read(&folder.join(name))?, &mut copy)?;
            }
            let db = Self::open(&temporary)?;
            // The first read undoes it.
            db.get(BlockId::default()).map(|_| db)
        };
        let db = open();
        fs::remove_dir_all(&temporary)?;
        db
    }

    fn open_file(path: &Path, flags: OpenFlags) -> Result<Self, StoreError> {
        check_file(path, flags.contains(OpenFlags::SQLITE_OPEN_READ_WRITE))?;
        // SQLite takes a relative path that begins with `file:` for a URI.
        let db = Connection::open_with_flags(std::path::absolute(path)?, flags)?;
        db.busy_timeout(BUSY_MAX)?;
        // EXTRA also syncs the removal of the journal, which is the commit.
        db.execute_batch(
            "PRAGMA trusted_schema = OFF; PRAGMA cell_size_check = ON; PRAGMA secure_delete = ON;
             PRAGMA synchronous = EXTRA; PRAGMA temp_store = MEMORY;",
        )?;
        Ok(Self(db))
    }

    /// The block `id`; `None` if it is missing, or has other bytes.
    pub fn get(&self, id: BlockId) -> Result<Option<Block>, StoreError> {
        let sql = "SELECT data FROM blocks WHERE id = ?";
        let found =
            self.0.query_row(sql, [id.0], |row| Ok(block_of(id, row.get_ref(0)?.as_blob()?)));
        Ok(found.optional()?.flatten())
    }

    /// The ids of all blocks, in ascending order.
    pub fn ids(&self) -> Result<Vec<BlockId>, StoreError> {
        let mut select = self.0.prepare("SELECT id FROM blocks ORDER BY id")?;
        let ids = select.query_map([], |row| row.get(0).map(BlockId))?;
        Ok(ids.collect::<Result<_, _>>()?)
    }

    /// Adds or replaces `blocks` durably, in one transaction.
    pub fn write(&mut self, blocks: &[Block]) -> Result<(), StoreError> {
        let change = self.0.transaction()?;
        let mut insert = change.prepare("REPLACE INTO blocks VALUES (?, ?)")?;
        for block in blocks {
            insert.execute(params![block.id.0, [&[0; PAGE_BYTES], block.packed()].concat()])?;
        }
        drop(insert);
        Ok(change.commit()?)
    }

    /// Removes the blocks `ids` in one transaction, whose journal needs as much space as they do.
    pub fn remove(&mut self, ids: &[BlockId]) -> Result<(), StoreError> {
        let change = self.0.transaction()?;
        let mut delete = change.prepare("DELETE FROM blocks WHERE id = ?")?;
        ids.iter().try_for_each(|id| delete.execute([id.0]).map(drop))?;
        drop(delete);
        Ok(change.commit()?)
    }

    /// Replaces the damaged file in `folder` by one with those of its blocks that can be read. Returns their number, and where the damaged
    /// file is now.
    fn rebuild(folder: &Path) -> Result<(usize, PathBuf), StoreError> {
        let mut copy = create(folder)?;
        let copied = match Self::open(folder) {
            Err(error) if error.is_damage() => Ok(0),
            opened => opened.and_then(|damaged| damaged.copy_sound(&mut copy)),
        };
        drop(copy);
        let copied = copied.inspect_err(|_| _ = fs::remove_file(folder.join(COPY)))?;
        let name = |number| folder.join(format!("{FILE}.damaged-{number}"));
        let mut number = 1;
        while files::find(&name(number))?.is_some() {
            number += 1;
        }
        let aside = name(number);
        fs::rename(folder.join(COPY), &aside)?;
        remove_journal(folder, FILE)?;
        // In one step, so that no crash leaves the store without a file.
        segment::exchange(&folder.join(FILE), &aside)?;
        Ok((copied, aside))
    }

    /// Writes the blocks that can be read to `copy`. Returns their number.
    fn copy_sound(&self, copy: &mut Self) -> Result<usize, StoreError> {
        let sql = "SELECT rowid, id, data FROM blocks WHERE rowid >= ? ORDER BY rowid LIMIT 1";
        let (mut from, mut errors, mut blocks, mut copied) = (1_i64, 0, Vec::new(), 0);
        while errors < ERRORS_MAX && from < i64::MAX {
            let next = self.0.query_row(sql, [from], |row| {
                let block = block_of(BlockId(row.get(1)?), row.get_ref(2)?.as_blob()?);
                Ok(block.zip(row.get::<_, i64>(0).ok()))
            });
            match next.map_err(StoreError::Sql) {
                Ok(Some((block, rowid))) if rowid >= from => {
                    (from, errors) = (rowid.saturating_add(1), 0);
                    blocks.push(block);
                }
                Err(StoreError::Sql(rusqlite::Error::QueryReturnedNoRows)) => break,
                Err(error) if !error.is_damage() => return Err(error),
                _ => (from, errors) = (from + 1, errors + 1),
            }
            if blocks.len() == COPIED_MAX {
                copy.write(&blocks)?;
                copied += std::mem::take(&mut blocks).len();
            }
        }
        copy.write(&blocks)?;
        Ok(copied + blocks.len())
    }
}

/// The block `id`, if the column `data` of a row contains it.
fn block_of(id: BlockId, data: &[u8]) -> Option<Block> {
    Block::checked(id, data.get(PAGE_BYTES..)?)
}

/// Creates an empty store in `folder`, under the name of the copy.
fn create(folder: &Path) -> Result<Database, StoreError> {
    remove_journal(folder, COPY)?;
    // SQLite gives the journal the permissions of this file.
    drop(files::create_successor(&folder.join(COPY), &folder.join(FILE))?);
    let db = Database::open_file(&folder.join(COPY), OpenFlags::SQLITE_OPEN_READ_WRITE)?;
    // `auto_vacuum` returns the space of removed blocks to the file system.
    db.0.execute_batch(&format!(
        "PRAGMA page_size = {PAGE_BYTES}; PRAGMA auto_vacuum = FULL;
         CREATE TABLE blocks (id BLOB NOT NULL UNIQUE, data BLOB NOT NULL) STRICT;"
    ))?;
    Ok(db)
}

/// Fails unless `path` is a regular file, with no other name if it `is_changed`.
fn check_file(path: &Path, is_changed: bool) -> io::Result<()> {
    // The file is not opened to check it: closing it would release the locks of all connections of this process.
    let found = fs::symlink_metadata(path)?;
    if !found.is_file() {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "it is a link, or no file"));
    }
    if is_changed && found.nlink() > 1 { Err(files::has_other_names()) } else { Ok(()) }
}

fn remove_journal(folder: &Path, file: &str) -> io::Result<()> {
    files::if_present(fs::remove_file(folder.join(format!("{file}-journal")))).map(drop)
}
