//! The one reader behind `restore`, `verify`, `export` and `backups try`. It reads a data folder, a plain backup from before version 0.10,
//! or a generation, and writes to none of them.

use std::fs::File;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tempfile::TempDir;

use super::args::offline::SourceOptions;
use super::output::say;
use crate::config::stores::Place;
use crate::domain::{ClusterId, Index, Key};
use crate::error::StartError;
use crate::protocol::content::operation::SeenCopies;
use crate::protocol::content::settings::Values;
use crate::server::chat_state::ReplicatedStorage;
use crate::server::replicated_log::offline::{OfflineLog, Wanted};
use crate::storage::backup::NeededFiles;
use crate::storage::objects::generations::{
    Backups, Generation, MACHINE_SETTINGS, Manifest, SERVERS,
};
use crate::storage::objects::{Objects, name_of};
use crate::storage::uploads::{FileId, Uploads};
use crate::storage::{Stored, verify};

pub(super) mod choice;

/// See the module.
pub(super) struct Source {
    /// As it was typed.
    from: PathBuf,
    key: Option<Key>,
    fetched: Option<Fetched>,
    /// That of `--files-at`.
    pub(super) bucket: Option<Arc<dyn Objects>>,
}

/// A generation whose data folder has been fetched.
struct Fetched {
    is_named: bool,
    backups: Backups,
    generation: Generation,
    manifest: Manifest,
    folder: TempDir,
    /// The latest addresses of the chat's servers.
    addresses: Vec<String>,
    skips_damage: bool,
}

impl Source {
    pub(super) fn of_folder(from: &Path, key: Option<Key>) -> Self {
        Self { from: from.into(), key, fetched: None, bucket: None }
    }

    /// The chat's settings that the machine of a generation had from flags.
    pub(super) fn machine_settings(&self) -> Values {
        self.beside_log(MACHINE_SETTINGS).unwrap_or_default()
    }

    /// The addresses that the servers had when a generation was made, and the latest ones that its place has.
    pub(super) fn server_addresses(&self) -> Vec<String> {
        let mut addresses: Vec<String> = self.beside_log(SERVERS).unwrap_or_default();
        addresses.extend(self.fetched.iter().flat_map(|fetched| fetched.addresses.clone()));
        addresses
    }

    /// The chats from which a generation's chat has taken over, by the records of its place. These may be later than the generation.
    pub(super) fn replaced_chats(&self) -> io::Result<Vec<ClusterId>> {
        let Some(fetched) = &self.fetched else { return Ok(Vec::new()) };
        Ok(fetched.backups.chats()?.replaced_by(fetched.generation.cluster))
    }

    /// What this source has of its chat. `last` is the last index of the copy that is read.
    pub(super) fn seen_copies(&self, last: Index) -> SeenCopies {
        let mut seen = SeenCopies { last, ..SeenCopies::default() };
        let Some(Fetched { backups, generation, manifest, .. }) = &self.fetched else {
            return seen;
        };
        seen.place = Some(backups.store.to_string());
        let all = backups.of_cluster(generation.cluster).into_iter().flatten();
        for other in all.filter(|other| backups.has_key_of(other)) {
            let rank = backups.manifest(&other).ok().and_then(|manifest| manifest.rank);
            // An abandoned generation may have a higher index than the chat.
            let is_abandoned =
                manifest.rank.as_ref().is_some_and(|own| own.abandons.contains_key(&other.name()));
            seen.last = seen.last.max(rank.filter(|_| !is_abandoned).map_or(0, |rank| rank.end.1));
            seen.backups_ms.insert(other.ms());
        }
        seen
    }

    /// Whether the operator has named a generation, which need not be the latest.
    pub(super) fn is_chosen_by_name(&self) -> bool {
        self.fetched.as_ref().is_some_and(|fetched| fetched.is_named)
    }

    /// The latest state of the chat that this source has. A later generation is fetched to the disk of `near`.
    pub(super) fn latest_state(&self, near: &Path) -> Result<ReplicatedStorage, StartError> {
        let later = self.fetched.as_ref().map(|Fetched { backups, generation, .. }| {
            choice::LogReader { backups, key: self.key.as_ref(), near: Some(near) }
                .state_after(generation)
        });
        let own = || Ok(self.read(&Wanted::default())?.1.into_state());
        later.transpose()?.flatten().map_or_else(own, Ok)
    }

    fn beside_log<T: serde::de::DeserializeOwned>(&self, name: &str) -> Option<T> {
        let file = self.fetched.as_ref()?.folder.path().join(name);
        serde_json::from_slice(&std::fs::read(file).ok()?).ok()
    }

    /// Whether `from`, which is parsed as `place`, is a backup location rather than a data folder or a plain backup.
    pub(super) fn has_generations(from: &Path, place: &Place) -> bool {
        let has = |name| from.join(name).exists();
        !matches!(place, Place::Folder(_))
            || !has("node.json") && (has("backups") || has("backups.lock"))
    }

    /// A generation is chosen for the time `until_ms`, and is fetched to the disk of the path `near`.
    pub(super) fn open(
        from: &Path,
        options: &SourceOptions,
        key: Option<&Key>,
        (until_ms, near): (Option<u64>, Option<&Path>),
    ) -> Result<Self, StartError> {
        let (choice, bucket) = (&options.choice, options.bucket.files()?);
        let source = Self { bucket, ..Self::of_folder(from, key.cloned()) };
        let place = Place::parse(&from.to_string_lossy()).map_err(StartError::Usage)?;
        choice::check_folder(&place)?;
        if !Self::has_generations(from, &place) {
            if choice.chat.is_some() || choice.generation.is_some() {
                let problem = "--chat and --generation need the place in --backup-to";
                return Err(StartError::Usage(format!(
                    "{problem}, which {} is not",
                    from.display()
                )));
            }
            return Ok(source);
        }
        let backups = Backups::new(options.bucket.open(&place)?, key);
        let generation = choice::choose(&backups, choice, key, (until_ms, near))?;
        let failed = |error: io::Error| {
            let is_damage = error.kind() == ErrorKind::InvalidData;
            let remedy = if is_damage { "; choose another --generation" } else { "" };
            let place = &backups.store;
            StartError::Other(format!(
                "cannot read the backup {generation} in {place}: {error}{remedy}"
            ))
        };
        let folder = private_folder(near).map_err(failed)?;
        let manifest = backups.read(&generation, folder.path()).map_err(failed)?;
        // The manifest of format 1 also lists the files that the backup lacks.
        let skips_damage = choice.skip_damaged_files || generation.format == 1;
        let addresses = match backups.read_addresses(&generation) {
            Err(error) if !skips_damage => {
                let remedy = "--skip-damaged-files goes on without the servers' latest addresses";
                return Err(StartError::Other(format!("{error}; {remedy}")));
            }
            read => read.unwrap_or_default(),
        };
        let fetched = Some(Fetched {
            is_named: choice.generation.is_some(),
            backups,
            generation,
            manifest,
            folder,
            addresses,
            skips_damage,
        });
        Ok(Self { fetched, ..source })
    }

    /// Names the generation, if it is one.
    pub(super) fn generation(&self) -> Option<String> {
        let it = &self.fetched.as_ref()?.generation;
        Some(format!("the backup of {}, of the cluster {}", choice::local_time(it), it.cluster))
    }

    /// The data folder. That of a generation has no shared files.
    pub(super) fn folder(&self) -> &Path {
        self.fetched.as_ref().map_or(&self.from, |it| it.folder.path())
    }

    pub(super) fn files(&self) -> Uploads {
        Uploads::in_folder(self.folder())
    }

    /// Verifies the data folder, and reads the `wanted` part of its log.
    pub(super) fn read(&self, wanted: &Wanted) -> Result<(Stored, OfflineLog), StartError> {
        let (_, stored) = verify::<Stored>(self.folder(), self.key.as_ref())?;
        let failed = |problem| StartError::Data { path: self.from.clone(), problem, source: None };
        OfflineLog::read(&stored, wanted).map(|log| (stored, log)).map_err(failed)
    }

    /// Whether it is the cache of a bucket that the command does not name.
    pub(super) fn leaves_files_to_bucket(&self) -> bool {
        self.bucket.is_none() && self.files().is_cache()
    }

    /// Copies the file `id` to the folder `to`, and checks its hash. Returns false if there is no sound copy.
    pub(super) fn copy_file(&self, id: FileId, to: &Uploads) -> Result<bool, StartError> {
        let failed = |error| StartError::Other(format!("cannot copy the file {}: {error}", id.0));
        Ok(self.files().copy_one(id, to)? || self.download(id, to, true).map_err(failed)?)
    }

    /// Opens a copy of the file `id` whose hash is right.
    pub(super) fn open_file(&self, id: FileId) -> io::Result<Option<File>> {
        self.find_file(id, true)
    }

    fn find_file(&self, id: FileId, asks_bucket: bool) -> io::Result<Option<File>> {
        if self.files().is_sound(id)? {
            return self.files().open(id).map(Some);
        }
        // The open file outlives its folder.
        let folder = private_folder(None)?;
        let copies = Uploads::at(folder.path().into());
        self.download(id, &copies, asks_bucket)?.then(|| copies.open(id)).transpose()
    }

    fn download(&self, id: FileId, to: &Uploads, asks_bucket: bool) -> io::Result<bool> {
        if self.fetched.as_ref().map_or(Ok(false), |it| it.download(id, to))? {
            return Ok(true);
        }
        let Some(bucket) = self.bucket.as_ref().filter(|_| asks_bucket) else { return Ok(false) };
        let Some(size) = bucket.size(&name_of(id))? else { return Ok(false) };
        match to.write(id.0, (size, Some(id.1)), &mut bucket.get(&name_of(id), size)?) {
            Err(error) if error.kind() == ErrorKind::InvalidData => Ok(false),
            written => written.map(|_| true),
        }
    }

    /// Reads the `needed` files, and says how many are intact. A generation must have them itself: the bucket may be lost with the chat.
    pub(super) fn check_files(&self, mut needed: NeededFiles) -> Result<(), StartError> {
        let all = needed.len();
        if self.leaves_files_to_bucket() {
            needed.retain(|id, _| self.files().path_of(*id).exists());
        }
        let is_sound = |id| Ok(self.find_file(id, self.fetched.is_none())?.is_some());
        if self.fetched.is_some() {
            // The first error ends it, since the store may be down. Photos are read, too.
            let found = needed.keys().map(|id| Ok((*id, is_sound(*id)?)));
            let found: io::Result<std::collections::BTreeMap<_, _>> = found.collect();
            let found =
                found.map_err(|it| StartError::Other(format!("{}: {it}", self.from.display())))?;
            self.require(&needed, |id| Ok(found[&id]), "all else in this backup is intact")?;
        } else {
            let remedy = "a server fetches it from the others when somebody downloads it; for a backup, make a new one";
            self.require(&needed, is_sound, remedy)?;
        }
        match (needed.values().flatten().count(), all - needed.len()) {
            (0, 0) => {}
            (count, 0) => say!("the files of all messages are intact: {count}"),
            (count, left) => say!(
                "files that are intact here: {count}; left to the bucket, and not checked: {left}"
            ),
        }
        Ok(())
    }

    /// See [`Uploads::require`].
    pub(super) fn require(
        &self,
        needed: &NeededFiles,
        is_sound: impl Fn(FileId) -> io::Result<bool>,
        remedy: &str,
    ) -> Result<(), StartError> {
        let named =
            if self.fetched.is_some() { Uploads::at(self.from.clone()) } else { self.files() };
        named.require(needed, is_sound, remedy)
    }
}

impl Fetched {
    /// A file that the manifest does not promise may still be there, for another generation.
    fn download(&self, id: FileId, to: &Uploads) -> io::Result<bool> {
        match self.backups.read_file(&self.generation, id, to) {
            Err(error) if error.kind() == ErrorKind::InvalidData => {
                let name = self.backups.name_of(&self.generation, id);
                if self.skips_damage || !self.manifest.holds.contains_key(&name) {
                    return Ok(false);
                }
                Err(io::Error::other(format!(
                    "{error}; --skip-damaged-files goes on without it; if the chat still runs, delete that object, and run: roundtable backups now"
                )))
            }
            read => read.map(|()| true),
        }
    }
}

/// A temporary folder that only its owner can read. It is on the disk of `near` if possible, since that of the system may be small.
pub(super) fn private_folder(near: Option<&Path>) -> io::Result<TempDir> {
    let mut builder = tempfile::Builder::new();
    builder
        .prefix("roundtable-restore-")
        .permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
    let near = near.map(std::path::absolute).transpose()?.unwrap_or_default();
    let parent = near.ancestors().skip(1).find(|it| it.is_dir());
    parent.and_then(|it| builder.tempdir_in(it).ok()).map_or_else(|| builder.tempdir(), Ok)
}
