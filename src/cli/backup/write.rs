//! `roundtable backup`: writes one generation, as the automatic backups do, from the data folder of a server that may be running.
//!
//! Promise: the generation replaces the earlier ones of its chat only if it contains them, and only after it is complete. A generation
//! with another key stays.

#![expect(clippy::disallowed_methods, reason = "the name of a generation is the time")]

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use crate::cli::args::BackupArgs;
use crate::cli::output::say;
use crate::cli::setup::defaults::bucket_of;
use crate::cli::source::{Source, private_folder};
use crate::config::key_file::given_key;
use crate::domain::ClusterId;
use crate::error::StartError;
use crate::server::replicated_log::offline::Restorable;
use crate::storage::backup::plain::PlainBackup;
use crate::storage::backup::{NeededFiles, Reader as _, copy_folder};
use crate::storage::objects::Objects as _;
use crate::storage::objects::folder::Folder;
use crate::storage::objects::generations::{Backups, FORMAT, Generation, Manifest};
use crate::storage::uploads::FileId;

/// The pause until a generation can get another name.
const TICK: Duration = Duration::from_millis(100);

fn refusal(to: &Path, problem: &str) -> StartError {
    let problem = format!("{problem}; keep it, and choose another folder for this backup");
    StartError::Data { path: to.into(), problem, source: None }
}

pub(super) fn write(
    BackupArgs { from, to, key_file, bucket }: &BackupArgs,
) -> Result<(), StartError> {
    let key = given_key(key_file.as_deref())?;
    let failed = |error: io::Error| StartError::Data {
        path: to.clone(),
        problem: "cannot write the backup".into(),
        source: Some(error),
    };
    // The copy is not encrypted, so it stays beside the data folder.
    let folder = private_folder(Some(from)).map_err(failed)?;
    let (verified, copy) = copy_folder::<Restorable>(from, folder.path(), key.as_ref())?;
    let plain = PlainBackup::continued_by(to, (folder.path(), &verified), key.as_ref())?;
    let mut source = Source::of_folder(from, key.clone());
    if source.files().is_cache() {
        source.bucket = Some(bucket_of(from, bucket, &copy)?);
    }

    let place = Folder(std::path::absolute(to).map_err(failed)?);
    let lock = place.lock_file().map_err(failed)?;
    if lock.as_ref().is_some_and(|lock| lock.try_lock().is_err()) {
        return Err(refusal(to, "is in use by another backup"));
    }
    let backups = Backups::new(Arc::new(place), key.as_ref());
    // The design `ring` has no cluster id.
    let cluster = verified.cluster_id.unwrap_or_else(|| copy.id_of_server());
    let known = backups.of_cluster(cluster).map_err(failed)?;
    let mut manifest = Manifest::default();
    (manifest.version, manifest.rank) = (Some(copy.oldest_reader().into()), copy.rank());
    manifest.records = Some(verified.records).filter(|_| manifest.rank.is_none());
    let replaced = replaced_by(&manifest, (&backups, &known), to)?;
    manifest
        .rank
        .iter_mut()
        .for_each(|rank| rank.follows = known.iter().map(Generation::name).collect());

    let new = next_generation(&backups, cluster, &known);
    let needed = copy.files();
    let held = store_files((&backups, &new), &source, &needed, &mut manifest).map_err(failed)?;
    backups.finish(&new, folder.path(), manifest).map_err(failed)?;
    backups.remove(&replaced, &new).map_err(failed)?;
    plain.map_or(Ok(()), PlainBackup::remove).map_err(failed)?;

    say!("the backup {new} in {} has {} verified records", to.display(), verified.records);
    super::say_last(&verified);
    say!("to restore it: roundtable restore {} DATA", to.display());
    let remedy =
        "all else was copied; back up again when the server has fetched it, or delete its message";
    source.require(&needed, |id| Ok(held.contains(&id)), remedy)
}

/// Those of the `known` generations that the `new` one replaces. Fails if one of them has more, or is an automatic backup.
fn replaced_by(
    new: &Manifest,
    (backups, known): (&Backups, &BTreeSet<Generation>),
    to: &Path,
) -> Result<Vec<Generation>, StartError> {
    let mut replaced = Vec::new();
    for generation in known {
        let old = match backups.manifest(generation) {
            Err(error) if error.kind() == io::ErrorKind::InvalidData => Manifest::default(),
            read => read.map_err(|error| refusal(to, &format!("cannot be read: {error}")))?,
        };
        if old.keep.is_some() || generation.format < FORMAT {
            return Err(refusal(
                to,
                "has automatic backups, to which roundtable backups now adds one",
            ));
        }
        let order = new.rank.as_ref().zip(old.rank.as_ref()).map(|(new, old)| new.compare(old));
        if matches!(order, Some(None | Some(Ordering::Less))) || old.records > new.records {
            return Err(refusal(to, crate::storage::backup::plain::HAS_MORE));
        }
        replaced.extend(backups.has_key_of(generation).then(|| generation.clone()));
    }
    Ok(replaced)
}

fn next_generation(
    backups: &Backups,
    cluster: ClusterId,
    known: &BTreeSet<Generation>,
) -> Generation {
    loop {
        let new = backups.begin(cluster, jiff::Timestamp::now().as_millisecond().unsigned_abs());
        if known.iter().all(|old| old.ms() != new.ms()) {
            return new;
        }
        std::thread::sleep(TICK);
    }
}

/// Stores the files of `source` that the place lacks or has damaged, and lists them in the `manifest`. Returns those that it holds.
fn store_files(
    (backups, new): (&Backups, &Generation),
    source: &Source,
    needed: &NeededFiles,
    manifest: &mut Manifest,
) -> io::Result<BTreeSet<FileId>> {
    // `restore --until` needs the deleted files that wait for their erasure.
    let mut all = source.files().list()?;
    all.extend(source.files().in_bucket().list()?.into_iter().chain(needed.keys().copied()));
    let mut held = BTreeSet::new();
    for id in all {
        let name = backups.name_of(new, id);
        let mut size = backups.size_if_sound(new, id)?;
        if size.is_none()
            && let Some(mut file) = source.open_file(id)?
        {
            size = Some(backups.put(&new.path(&name), file.metadata()?.len(), &mut file)?);
        }
        if size.is_some() {
            manifest.holds.insert(name, size);
            held.insert(id);
        } else if needed.get(&id).is_some_and(Option::is_some) {
            manifest.lacks.insert(id.0);
        }
    }
    Ok(held)
}
