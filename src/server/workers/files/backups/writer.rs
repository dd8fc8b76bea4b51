//! Writes one generation from a running server.

use std::path::Path;
use std::time::Instant;
use std::{fs, io};

use super::super::{APPLY_WAIT, FileService, LOOK_EVERY, LogEngine};
use super::abandoned::Abandoned;
use crate::domain::Index;
use crate::protocol::Message;
use crate::protocol::content::ancestry::copies::CopyRank;
use crate::protocol::content::settings::is_secret;
use crate::server::chat_state::upgrade::{NEWEST, OLDEST_SERVED};
use crate::server::replicated_log::offline::Restorable;
use crate::server::replicated_log::settings::backups_kept_by_others;
use crate::server::workers::files::Reach;
use crate::storage::backup::{NeededFiles, Reader as _, copy_folder};
use crate::storage::files::if_present;
use crate::storage::objects::folder::Folder;
use crate::storage::objects::generations::survey::Survey;
use crate::storage::objects::generations::{
    Backups, Generation, MACHINE_SETTINGS, Manifest, SERVERS,
};
use crate::storage::objects::{BackupPlan, Objects};
use crate::storage::uploads::Uploads;

/// The verified copy of the log and the history, in the data folder, while it is being stored.
const COPY: &str = "backup.part";
const INTERRUPTED: &str = "a change of leader has interrupted it";

/// Removes the copy in the folder `data`, which has texts that may be deleted later.
pub(in super::super) fn remove_copy(data: &Path) {
    if let Err(error) = if_present(fs::remove_dir_all(data.join(COPY))) {
        log::warn!("cannot remove {COPY} from the data folder: {error}");
    }
}

impl FileService<'_> {
    /// Whether this server writes to the place now. One that is cut off would replace backups with older data.
    pub(super) fn is_in_charge(&self, plan: &BackupPlan) -> bool {
        !self.in_use.is_stopped()
            && self.look(|engine, core| {
                engine.log.voters().contains(&core.server_id)
                    && engine
                        .log
                        .leader()
                        .is_some_and(|it| it == core.server_id || !plan.to.is_shared())
            })
    }

    /// Whether this server soon has all that is committed now. One that returns after days must not pass old data off as new.
    pub(super) fn catches_up(&self) -> bool {
        let (question, deadline) = (Message::new("", ()), Instant::now() + APPLY_WAIT);
        while Instant::now() < deadline && self.in_use.wait(LOOK_EVERY) {
            let is_current = self
                .shell
                .step_engine(|engine, _, _| engine.must_be_current("backup", &question).is_ok());
            if is_current {
                return true;
            }
        }
        false
    }

    /// How many generations stay: the most that a machine would keep. `None` if the settings in `plan` may be outdated.
    pub(super) fn count_kept(&self, plan: &BackupPlan) -> Option<usize> {
        let count = |engine: &LogEngine, core: &_| {
            let is_current = engine.services.settings.new_for_stores().is_none();
            is_current.then(|| plan.keep.max(backups_kept_by_others(engine, core)))
        };
        self.catches_up().then(|| self.look(count))?.filter(|_| !self.in_use.is_stopped())
    }

    /// The addresses of all servers that this server knows, with its own.
    pub(super) fn server_addresses(&self) -> Vec<String> {
        self.look(|_, core| {
            let others = core.servers.values().map(|server| &server.address);
            others.chain([&core.config.address]).map(ToString::to_string).collect()
        })
    }

    /// Adds to the copy the settings and addresses that the log lacks. Secrets only if the backup is encrypted.
    fn copy_settings(&self, data: &Path) -> io::Result<()> {
        let bytes = self.look(|engine, core| {
            let mut values = engine.services.settings.of_machine(core);
            values.retain(|name, _| core.config.key.is_some() || !is_secret(name));
            serde_json::to_vec(&values)
        })?;
        let addresses = serde_json::to_vec(&self.server_addresses())?;
        let put = |name, bytes: &[u8]| {
            Folder(data.join(COPY)).put(name, bytes.len() as u64, &mut &*bytes)
        };
        put(MACHINE_SETTINGS, &bytes).and_then(|()| put(SERVERS, &addresses))
    }

    /// Whether a new generation would no longer lack the file `number`.
    pub(super) fn is_mended(&self, number: Index) -> bool {
        let _held = self.hold(number);
        let hash = self.look(|engine, _| engine.storage.files.file(number)?.hash);
        hash.is_none_or(|hash| self.mend((number, hash), Reach::AllSites))
    }

    /// Leaves a copy in the folder `data`, for [`remove_copy`]. The place has the generations in `survey`.
    pub(super) fn write_generation(
        &self,
        (plan, backups): (&BackupPlan, &Backups),
        new: &Generation,
        (survey, abandoned): (&Survey, &Abandoned),
        data: &Path,
    ) -> io::Result<()> {
        let (mut files, mut rank) = self.copy_data(data)?;
        if let Some(rank) = &mut rank {
            self.await_commit(rank)?;
            rank.follows = survey.keys().map(Generation::name).collect();
            rank.abandons = abandoned.iter().map(|(old, ms)| (old.name(), *ms)).collect();
        }
        let version = self.version_of_copy();
        self.copy_settings(data)?;
        // `restore --until` needs the deleted files that wait for their erasure.
        for id in self.folder.list()?.into_iter().chain(self.folder.in_bucket().list()?) {
            files.entry(id).or_default();
        }
        // Failed attempts must not fill the place. If it refuses deletions, pruning reports that.
        let stored = backups.remove_unfinished(new).or_else(|_| plan.to.list(&new.path("")))?;
        let mut manifest = Manifest::default();
        (manifest.keep, manifest.version, manifest.rank) = (Some(plan.keep), Some(version), rank);
        for (id, message) in files {
            if !self.is_in_charge(plan) {
                return Err(io::Error::other(INTERRUPTED));
            }
            let (name, _held) = (backups.name_of(new, id), self.hold(id.0));
            let size_in_use = self.look(|engine, _| {
                let known = engine.storage.files.file(id.0)?;
                (known.hash == Some(id.1) && known.waiting().is_none()).then_some(known.size)
            });
            let is_whole = |found: &u64| size_in_use.is_none_or(|size| Backups::fits(*found, size));
            let mut size = stored.get(&name).copied().filter(is_whole);
            if size.is_none()
                && self.mend(id, Reach::AllSites)
                && let Some(mut file) = if_present(self.folder.open(id))?
            {
                size = Some(backups.put(&new.path(&name), file.metadata()?.len(), &mut file)?);
            }
            if size.is_some() {
                manifest.holds.insert(name, size);
            } else if message.is_some() || size_in_use.is_some() {
                manifest.lacks.insert(id.0);
            }
        }
        backups.finish(new, &data.join(COPY), manifest)
    }

    /// Waits until the last entry of a copy is applied. If another leader replaced that entry, the copy would later look abandoned.
    fn await_commit(&self, rank: &CopyRank) -> io::Result<()> {
        let deadline = Instant::now() + APPLY_WAIT;
        while !self.continues(rank) {
            if Instant::now() >= deadline || !self.in_use.wait(LOOK_EVERY) {
                return Err(io::Error::other(INTERRUPTED));
            }
        }
        Ok(())
    }

    /// The oldest version that restores the copy that was just made.
    fn version_of_copy(&self) -> String {
        // The copy may end with an upgrade that is not applied yet.
        if !self.catches_up() {
            return NEWEST.oldest_reader().into();
        }
        self.look(|engine, _| engine.storage.now.rules).max(OLDEST_SERVED).oldest_reader().into()
    }

    /// Copies and verifies the log and the history.
    fn copy_data(&self, data: &Path) -> io::Result<(NeededFiles, Option<CopyRank>)> {
        let (own, key) = (Folder(data.into()), self.look(|_, core| core.config.key.clone()));
        let bytes: u64 = own.list("log/")?.values().chain(own.list("history/")?.values()).sum();
        if bytes > Uploads::at(data.into()).free_bytes() {
            return Err(io::Error::other(
                "the server's disk has no room for a copy of its history",
            ));
        }
        remove_copy(data);
        let copied = copy_folder::<Restorable>(data, &data.join(COPY), key.as_ref());
        // STATUS is public, and this error may quote the log.
        copied.map(|(_, copy)| (copy.files(), copy.rank())).map_err(|error| {
            log::warn!("cannot copy the data folder: {error}");
            io::Error::other("the data folder cannot be copied; the server's log says why")
        })
    }
}
