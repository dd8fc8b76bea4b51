//! The folder given by `--data`: who owns it, and a lock that lets only one process use it.
//!
//! ```text
//!   data/
//!     lock        held while a server runs, empty
//!     node.json   {"node_id":"n1","cluster":…,"design":…,"disk_id":…,"format":1,"starts":3}
//!     log/        00000001.jsonl, 00000002.jsonl, …, 00000420.snapshot
//!     history/    blocks.sqlite: the old messages of the designs with a replicated log
//!     files/      the files that users share
//!     no-guests/  one empty file for each other server that refuses guests
//!     log.incomplete-3/    an inconsistent log that the third start set aside
//!     discarded-1/         a log that contradicted the chat's
//! ```
//!
//! The number of starts and a random part form the [`Incarnation`] of this start. The number is synced before it is
//! used. So two starts have the same number only if the disk lost a confirmed write, or the folder was wiped or copied.
//! The random part distinguishes even those.
//!
//! Only the owner can read the folder: it holds private messages and the data that verifies passwords.

use std::fs::{self, File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

use super::identity::Identity;
use super::key_change::{BEGIN_ANEW, finish, named, reseal};
use super::recovery::{exists, unusable};
use super::seal::Seal;
use super::{FileLog, LogOptions, OnDamage, Reader, files, first_format, segment, snapshot};
use crate::domain::checked::NUMBER_MAX;
use crate::domain::{ClusterName, Incarnation, Key, NodeId};
use crate::error::StartError;
use crate::protocol::Message;

/// An open data folder. It stays locked until this value is dropped.
#[derive(Debug)]
pub struct DataFolder {
    path: PathBuf,
    /// As `node.json` was before this start.
    found: Identity,
    identity: Identity,
    /// Whether `identity` was made or checked by this process. Only then may it be signed.
    is_trusted: bool,
    /// With the key of the cluster.
    seal: Seal,
    incarnation: Incarnation,
    /// The operating system releases the locks when the files are closed, however the process ends.
    _locks: [File; 2],
}

impl DataFolder {
    /// Opens the data folder of the server `node_id` at `path` for its next start, and creates what is missing.
    /// The start is counted by [`open_log`](Self::open_log).
    ///
    /// Refuses a folder that cannot be written, is open in another process, or belongs to another node, cluster or
    /// design. Randomness comes from `rng`.
    pub fn open(
        path: &Path,
        node_id: &NodeId,
        cluster: &ClusterName,
        design: &str,
        rng: &mut fastrand::Rng,
    ) -> Result<Self, StartError> {
        segment::create_folder(path).map_err(|error| not_writable(path, error))?;
        close_to_others(path);
        let locks = lock(path)?;
        super::history::Database::check_name(&path.join(super::identity::HISTORY))?;
        // Before `node.json` is written, which would give the log other checksums.
        if !exists(&path.join("log"))? && exists(&path.join("log.old"))? {
            let problem = "a backup into this folder was interrupted; rename log.old to log".into();
            return Err(StartError::Data { path: path.into(), problem, source: None });
        }
        let new = Identity::new(node_id, cluster, design, rng);
        let known = Identity::read(path)?;
        // Decided once: somebody may make or remove the log at any moment.
        let is_trusted = known.is_none() || !exists(&path.join("log"))?;
        let found = match known {
            Some(known) if !is_trusted => known,
            // Without its log it is another disk. Nothing else may come from a file that anybody could have written.
            Some(Identity { node_id, cluster, design, starts, .. }) => {
                Identity { node_id, cluster, design, starts: starts.min(NUMBER_MAX / 2), ..new }
            }
            None => {
                new.write(path, &Seal::default())?;
                new
            }
        };
        for (what, option, owner, wanted) in [
            ("node", "--id", found.node_id.as_str(), node_id.as_str()),
            ("cluster", "--cluster", found.cluster.as_str(), cluster.as_str()),
            ("design", "--design", &found.design, design),
        ] {
            if owner != wanted {
                let problem = format!(
                    "this folder belongs to {what} {owner:?}, not {wanted:?}; \
                     start with {option} {owner}, or choose another --data; never run two servers on copies of one folder"
                );
                return Err(StartError::Data { path: path.into(), problem, source: None });
            }
        }
        let starts = found.starts.saturating_add(1).min(NUMBER_MAX);
        let identity = Identity { starts, is_backup: false, ..found.clone() };
        let incarnation = Incarnation::new(node_id, starts, rng.u16(..));
        let seal = Seal::default();
        Ok(Self {
            path: path.into(),
            found,
            identity,
            is_trusted,
            seal,
            incarnation,
            _locks: locks,
        })
    }

    /// The incarnation of the server: it identifies this start, and is never reused.
    pub fn incarnation(&self) -> &Incarnation {
        &self.incarnation
    }

    /// The id of the stored data: 16 random hex digits, chosen when the folder was created. A new id means that the
    /// server has lost its data.
    pub(crate) fn disk_id(&self) -> &str {
        &self.identity.disk_id
    }

    /// How often a server was started on this folder, this start included.
    pub fn starts(&self) -> u64 {
        self.identity.starts
    }

    /// The folder of the log.
    pub fn log_path(&self) -> PathBuf {
        self.path.join("log")
    }

    /// Refuses a folder that was not written with the key of `seal`. A new log gets this key. Call it before anything of the log is
    /// read. Converts a log of data format 0.
    pub(crate) fn check_seal(&mut self, seal: &Seal) -> Result<(), StartError> {
        self.check_and_convert::<()>(seal)
    }

    /// Like [`check_seal`](Self::check_seal), but converts only a log in which `R` misses nothing.
    pub(crate) fn check_and_convert<R: Reader>(&mut self, seal: &Seal) -> Result<(), StartError> {
        self.seal = seal.clone();
        if self.is_trusted {
            return self.identity.write(&self.path, seal);
        }
        let found = &self.found;
        let problem = if found.is_of(seal) {
            if !found.to_seal.is_empty() {
                finish(&self.path, found.clone(), seal)
                    .map_err(|error| named(&self.path, error, BEGIN_ANEW))?;
                self.identity.to_seal.clear();
            }
            if self.identity.has_first_format() {
                self.found.to_seal.clear();
                first_format::convert_folder::<R>(&self.path, &mut self.found, seal)?;
                self.identity.format = self.found.format;
            }
            self.is_trusted = true;
            return Ok(());
        } else if !found.to_seal.is_empty() {
            "is getting another key; start the server with the new key, which finishes the change"
        } else if !seal.has_key() {
            "was written with the key of a cluster; start with --key-file"
        } else if found.is_sealed() {
            "was written with another key, or node.json was changed by somebody without the key; to go on with a new key: roundtable \
             key seal --help; otherwise set this folder aside, and start with an empty one"
        } else {
            "was written without a key, so somebody else may have changed it; if you trust it: roundtable key seal --help"
        };
        Err(StartError::Data { path: self.log_path(), problem: problem.into(), source: None })
    }

    /// Makes the checksums of the log.
    pub(crate) fn log_seal(&self) -> Seal {
        self.identity.log_seal(&self.seal)
    }

    /// Makes this start durable. The incarnation must not be sent to anyone before.
    pub(crate) fn count_start(&self) -> Result<(), StartError> {
        self.identity.write(&self.path, &self.seal)
    }

    /// Opens and recovers the log. `make` builds the value that receives it, and `take` gets the records in order; the nth
    /// record has index n. Then the start is [counted](Self::count_start). So a start that fails because
    /// a later version wrote the log changes nothing.
    ///
    /// `on_damage` decides what to do with a damaged log, once the records before the damage are taken. With
    /// [`OnDamage::SetAside`] the server starts all the same: the records before the damage are kept, the rest is set
    /// aside, and a warning names the file and the line. The folder then gets a new [`disk_id`](Self::disk_id), so that
    /// the server counts as wiped. `make` is called again, since its value contains that id. A missing log is handled
    /// the same way. A disk that cannot be read is an error, not damage.
    pub(crate) fn open_log<T>(
        &mut self,
        options: &LogOptions,
        on_damage: impl Fn(&T) -> OnDamage,
        rng: &mut fastrand::Rng,
        make: impl Fn(&Self) -> T,
        take: impl Fn(&mut T, Message),
    ) -> Result<(FileLog, T), StartError> {
        let path = self.log_path();
        if self.starts() > 1 && self.has_no_log(options)? {
            log::warn!("the log in {} is gone, so this server counts as wiped", path.display());
            // Snapshots that are left get new checksums below.
            self.new_disk_id(!exists(&path)?, rng)?;
        }
        let mut options = LogOptions { seal: self.log_seal(), ..options.clone() };
        let mut made = make(self);
        let opened = FileLog::open(&path, options.clone(), OnDamage::Refuse, |message| {
            take(&mut made, message);
        });
        match opened {
            Ok(log) if !self.identity.has_former_log => {
                return self.count_start().map(|()| (self.with_store(log), made));
            }
            Err(StartError::DamagedLog { path: file, line, reason })
                if on_damage(&made) != OnDamage::Refuse =>
            {
                let on_damage = on_damage(&made);
                log::warn!("{} line {line} is damaged: {reason}; setting it aside", file.display());
                // Change the id first: a crash from here on must not leave a repaired log under the old disk id.
                if on_damage == OnDamage::SetAside {
                    self.new_disk_id(false, rng)?;
                }
                drop(FileLog::open(&path, options.clone(), on_damage, |_| ())?);
            }
            other => drop(other?),
        }
        self.renew_log_id(rng)?;
        options.seal = self.log_seal();
        made = make(self);
        let log = FileLog::open(&path, options, OnDamage::Refuse, |it| take(&mut made, it))?;
        self.count_start()?;
        Ok((self.with_store(log), made))
    }

    fn with_store(&self, mut log: FileLog) -> FileLog {
        log.store = Some(super::history::DiskStore::new(&self.path, &self.identity, &self.seal));
        log
    }

    /// Moves the log and its snapshots to another folder, because together they are incomplete. The next
    /// [`open_log`](Self::open_log) finds an empty log, and the server counts as wiped. Returns the new path.
    pub(crate) fn set_log_aside(&mut self, rng: &mut fastrand::Rng) -> Result<PathBuf, StartError> {
        // Change the id first: a crash from here on must not leave an empty log under the old disk id.
        self.new_disk_id(true, rng)?;
        let name = |number| self.path.join(format!("log.incomplete-{number}"));
        let is_free = |path: &PathBuf| fs::symlink_metadata(path).is_err();
        let aside = (self.starts()..=u64::MAX).map(name).find(is_free).unwrap_or_else(|| name(0));
        let moved =
            fs::rename(self.log_path(), &aside).and_then(|()| segment::sync_folder(&self.path));
        moved.map_err(|error| not_writable(&self.path, error))?;
        Ok(aside)
    }

    /// Whether there is no segment at all. The first segment is created before the first record is acknowledged.
    fn has_no_log(&self, options: &LogOptions) -> Result<bool, StartError> {
        let path = self.log_path();
        let lacks = |kind| {
            let numbers = segment::list_kind(&path, kind);
            numbers.map(|it| it.is_empty()).map_err(|error| unusable(&path, "list", error))
        };
        Ok(!exists(&path)? || lacks("jsonl")? && (!options.forgets || lacks("first")?))
    }

    /// Durably chooses a new [`disk_id`](Self::disk_id), so that a server with a repaired log counts as wiped, or one that
    /// `has_new_log`. Call it *before* the repair: after a crash in between, the loss would go unnoticed.
    pub(crate) fn new_disk_id(
        &mut self,
        has_new_log: bool,
        rng: &mut fastrand::Rng,
    ) -> Result<(), StartError> {
        self.identity.renew_disk(rng);
        self.identity.has_former_log = self.seal.has_key();
        if has_new_log {
            self.identity.renew_log(rng);
        }
        self.identity.write(&self.path, &self.seal)
    }

    /// Gives the log other checksums, so that no part of it counts that is put back later. Call it while the log is closed.
    pub(crate) fn renew_log_id(&mut self, rng: &mut fastrand::Rng) -> Result<(), StartError> {
        if self.seal.has_key() && exists(&self.log_path())? {
            let (before, mut next) = (self.log_seal(), self.identity.clone());
            let log = self.log_path();
            let checked = snapshot::set_damaged_aside(&log, &before);
            checked.map_err(|error| unusable(&log, "check", error))?;
            if next.has_former_log {
                // Otherwise a copy of today's `node.json` would make the former log valid for the disk id that others get to know.
                next.renew_disk(rng);
            }
            next.renew_log(rng);
            self.identity = reseal(&self.path, next, &before, &self.seal)?;
        }
        Ok(())
    }
}

/// Denies other users access to the data folder at `path`, which somebody else may have made. Changes no other folder.
fn close_to_others(path: &Path) {
    let is_empty = files::looks_empty(path).unwrap_or(false);
    if is_empty || path.join("node.json").exists() {
        files::close_to_others(path);
    }
}

/// Locks the folder at `path` for this process: both the file `lock`, which could be removed, and the folder itself.
/// Some file systems cannot lock folders.
pub(super) fn lock(path: &Path) -> Result<[File; 2], StartError> {
    check_log(path)?;
    let file = files::create(
        files::options().write(true).create(true).truncate(false),
        &path.join("lock"),
    )
    .map_err(|error| not_writable(path, error))?;
    let folder = File::open(path).map_err(|error| not_writable(path, error))?;
    let is_free = !matches!(folder.try_lock(), Err(TryLockError::WouldBlock));
    let (problem, source) = match file.try_lock() {
        Ok(()) if is_free => return Ok([file, folder]),
        Ok(()) | Err(TryLockError::WouldBlock) => {
            ("is already open in another process; stop it, or use another --data", None)
        }
        Err(TryLockError::Error(error)) => {
            ("cannot be locked; use a --data on a disk that supports file locks", Some(error))
        }
    };
    Err(StartError::Data { path: path.into(), problem: problem.into(), source })
}

/// Refuses a log outside the folder at `path`, because the lock does not protect it.
fn check_log(path: &Path) -> Result<(), StartError> {
    let path = path.join("log");
    if fs::symlink_metadata(&path).is_ok_and(|found| !found.is_dir()) {
        let problem = "is a link or a file, and must be a folder of this data folder; move the log here, or choose another \
                       --data, which may itself be a link"
            .into();
        return Err(StartError::Data { path, problem, source: None });
    }
    Ok(())
}

/// The identity of the data folder at `path`, which was written with `key`, and the seal of its server.
pub(super) fn sealed_identity(
    path: &Path,
    key: Option<&Key>,
) -> Result<(Identity, Seal), StartError> {
    let refuse = |problem: &str| {
        Err(StartError::Data { path: path.into(), problem: problem.into(), source: None })
    };
    let Some(identity) = Identity::read(path)? else {
        return refuse("is not the data folder of a server");
    };
    check_log(path)?;
    let seal = Seal::new(key, &identity.node_id);
    if !identity.is_of(&seal) || !identity.to_seal.is_empty() {
        return refuse(
            "was written with another --key-file, or without one, or node.json was changed",
        );
    }
    Ok((identity, seal))
}

pub(super) fn not_writable(path: &Path, source: io::Error) -> StartError {
    let problem = "cannot write to this data folder; make it writable, free space on its disk, or choose another --data"
        .into();
    StartError::Data { path: path.into(), problem, source: Some(source) }
}

#[cfg(test)]
mod tests;
