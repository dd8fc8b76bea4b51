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
    /// Whether the file is damaged, or is not the one that this module has made.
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
            Self::Io(error) => error.kind() == io::ErrorKind::InvalidData,
        }
    }
}

/// A connection to the file.
#[derive(Debug)]
pub struct Database(Connection);

impl Database {
    /// Whether `folder` has the file, or something else with its name.
    pub(super) fn exists(folder: &Path) -> bool {
        fs::symlink_metadata(folder.join(FILE)).is_ok()
    }

    /// Opens the file in `folder`, which must exist. Undoes the transaction that a crash has interrupted, if the file can be written.
    pub fn open(folder: &Path) -> Result<Self, StoreError> {
        Self::open_file(&folder.join(FILE), OpenFlags::SQLITE_OPEN_READ_WRITE)
    }

    /// Opens the file in `folder`. Creates both if they are missing.
    pub fn open_or_create(folder: &Path) -> Result<Self, StoreError> {
        if !Self::exists(folder) {
            segment::create_folder(folder)?;
            create(folder)?;
            replace_by_copy(folder)?;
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

    /// Removes the damaged files that were set aside in `folder`, and an unfinished copy.
    pub(super) fn remove_leftovers(folder: &Path) -> io::Result<()> {
        let aside = format!("{FILE}.damaged-");
        for file in fs::read_dir(folder)? {
            let name = file?.file_name();
            if name.to_str().is_some_and(|it| it.starts_with(&aside) || it.starts_with(COPY)) {
                fs::remove_file(folder.join(name))?;
            }
        }
        Ok(())
    }

    fn open_file(path: &Path, flags: OpenFlags) -> Result<Self, StoreError> {
        // The file is not opened to check it: closing it would release the locks of all connections of this process.
        let found = fs::symlink_metadata(path)?;
        let is_shared = found.nlink() > 1 && flags.contains(OpenFlags::SQLITE_OPEN_READ_WRITE);
        if !found.is_file() || is_shared {
            return Err(
                io::Error::new(io::ErrorKind::InvalidData, "it is a link, or no file").into()
            );
        }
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
    pub(super) fn rebuild(folder: &Path) -> Result<(usize, PathBuf), StoreError> {
        let mut copy = create(folder)?;
        let copied = Self::open(folder).map_or(Ok(0), |damaged| damaged.copy_sound(&mut copy));
        drop(copy);
        let copied = copied.inspect_err(|_| _ = fs::remove_file(folder.join(COPY)))?;
        let name = |number| folder.join(format!("{FILE}.damaged-{number}"));
        let aside = (1..u32::MAX).map(name).find(|path| fs::symlink_metadata(path).is_err());
        let aside = aside.unwrap_or_default();
        fs::rename(folder.join(FILE), &aside)?;
        replace_by_copy(folder)?;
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
            match next {
                Ok(Some((block, rowid))) if rowid >= from => {
                    (from, errors) = (rowid.saturating_add(1), 0);
                    blocks.push(block);
                }
                Err(rusqlite::Error::QueryReturnedNoRows) => break,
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
    drop(files::create_anew(&folder.join(COPY))?);
    let db = Database::open_file(&folder.join(COPY), OpenFlags::SQLITE_OPEN_READ_WRITE)?;
    // `auto_vacuum` returns the space of removed blocks to the file system.
    db.0.execute_batch(&format!(
        "PRAGMA page_size = {PAGE_BYTES}; PRAGMA auto_vacuum = FULL;
         CREATE TABLE blocks (id BLOB NOT NULL UNIQUE, data BLOB NOT NULL) STRICT;"
    ))?;
    Ok(db)
}

/// Gives the copy the name of the file, which does not exist.
fn replace_by_copy(folder: &Path) -> io::Result<()> {
    // It would be applied to the new file.
    remove_journal(folder, FILE)?;
    fs::rename(folder.join(COPY), folder.join(FILE))?;
    segment::sync_folder(folder)
}

fn remove_journal(folder: &Path, file: &str) -> io::Result<()> {
    match fs::remove_file(folder.join(format!("{file}-journal"))) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}
