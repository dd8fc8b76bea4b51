//! The places for files and backups, and how a running server changes them.
//!
//! A change replaces the whole [`Kept`]. Each thread ends its work with the old one, and then begins anew. A transfer finishes with the one
//! that it began with.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use crossbeam_channel::bounded;

use super::{Cache, Checks, FileService, Shell, backups};
use crate::protocol::content::operation::{Progress, Skip};
use crate::server::core::jobs::Reports;
use crate::server::settings::Retain;
use crate::storage::objects::{BackupPlan, FILES, Objects, Stores, owner, try_writing};
use crate::storage::uploads::{FileId, Uploads, id_of};
use crate::system::threads::Threads;

/// What a [`FileService`] borrows.
#[derive(Debug)]
pub(in crate::server) struct Kept {
    pub(in crate::server) folder: Uploads,
    data: PathBuf,
    checks: Arc<Checks>,
    cache: Option<Cache>,
    backups: Option<BackupPlan>,
    /// Has no threads. It is stopped when these places are replaced, or the server stops.
    in_use: Threads,
    /// Whether the settings were known when it was made.
    is_set: bool,
    /// Whether the threads for places run. They start with the first place, and then stay.
    has_threads: bool,
}

/// Starts `files` and `courier`, if the design has a replicated log. `data` is the data folder. The places follow with the first [`switch`].
pub(in super::super) fn start(shell: &Arc<Shell>, data: &Path) -> io::Result<()> {
    let (folder, (wake, woken)) = (Uploads::in_folder(data), bounded(1));
    if let Err(error) = folder.remove_parts() {
        log::warn!("cannot remove unfinished files: {error}");
    }
    let free_bytes = folder.free_bytes();
    shell.tell_files(|files| files.serve(free_bytes, wake));
    backups::remove_copy(data);
    *shell.uploads.lock() = Some(Arc::new(Kept {
        folder,
        data: data.into(),
        checks: Arc::default(),
        cache: None,
        backups: None,
        in_use: Threads::new("places"),
        is_set: false,
        has_threads: false,
    }));
    let (wake, copy_woken) = bounded(1);
    shell.tell_files(|files| files.serve(free_bytes, wake));
    spawn(shell, "courier", move |files, _| files.bring_copies(&copy_woken), |_| {})?;
    spawn(shell, "files", move |files, _| files.keep(&woken), |_| {})
}

/// Lets the server use `stores` from now on.
pub(in super::super) fn switch(shell: &Arc<Shell>, stores: Stores) -> io::Result<()> {
    let Some(old) = shell.kept() else { return Ok(()) };
    let folder = old.folder.clone();
    // With `--recover`, the folder of the bucket's owner becomes that of another cluster.
    let recovers = !old.is_set && shell.with_engine(|_, core| core.config.recover.is_some());
    let was_in_use = || !folder.in_bucket().list().is_ok_and(|it| it.is_empty());
    let is_new = !folder.is_cache() || recovers && was_in_use() || old.is_set;
    let noted = match stores.files {
        Some(_) if is_new => folder.set_new_to_bucket(true),
        _ => folder.set_cache(stores.files.is_some()),
    };
    if let Err(error) = noted {
        log::warn!("cannot note whether files are in a bucket: {error}");
    }
    let has_places = stores.files.is_some() || stores.backups.is_some();
    *shell.uploads.lock() = Some(Arc::new(Kept {
        cache: stores.files.clone().map(|it| Cache::new(it, stores.cache_bytes, folder.clone())),
        folder,
        data: old.data.clone(),
        checks: old.checks.clone(),
        backups: stores.backups.clone(),
        in_use: Threads::new("places"),
        is_set: true,
        has_threads: old.has_threads || has_places,
    }));
    old.retire();
    shell.with_engine(|_, core| {
        while stores.backups.is_none()
            && let Some(order) = core.jobs.next_order(backups::is_backup)
        {
            core.jobs.finish(&order, Progress::Skipped(Skip::no_place()));
        }
        core.settings.stores = stores;
    });
    if has_places && !old.has_threads {
        let tend =
            |files: FileService, _: &Kept| files.cache.into_iter().for_each(|it| files.tend(it));
        spawn(shell, "bucket", tend, |it| (it.bucket, it.bucket_owner) = (None, None))?;
        let obey = |files: FileService, kept: &Kept| files.take_orders(kept.backups.as_ref());
        spawn(shell, "orders", obey, |status| {
            (status.other_chats, status.trials, status.chats_with_other_key, status.replaced_by) =
                Default::default();
        })?;
        let back_up = |files: FileService, kept: &Kept| {
            kept.backups.iter().for_each(|plan| files.back_up_regularly(plan, &kept.data));
        };
        spawn(shell, "backup", back_up, |it| it.backup = None)?;
    }
    Ok(())
}

/// Starts a thread that runs `body` for each [`Kept`] in turn. `forget` removes from the status what it has said of the last one.
fn spawn(
    shell: &Arc<Shell>,
    name: &str,
    body: impl Fn(FileService, &Kept) + Send + 'static,
    forget: fn(&mut Reports),
) -> io::Result<()> {
    let own = shell.clone();
    shell.threads.spawn(name, move || {
        while let Some(kept) = own.kept().filter(|_| !own.threads.is_stopped()) {
            if kept.is_set {
                body(kept.service(&own), &kept);
            }
            own.threads.next(kept.in_use.stopped());
            own.update_reports(forget);
        }
    })
}

impl Shell {
    /// `None` if this server stores no files.
    pub(in crate::server) fn kept(&self) -> Option<Arc<Kept>> {
        self.uploads.lock().clone()
    }
}

impl Kept {
    pub(super) fn service<'a>(&'a self, shell: &'a Shell) -> FileService<'a> {
        let Self { folder, checks, cache, in_use, .. } = self;
        FileService { shell, folder, checks, cache: cache.as_ref(), in_use }
    }

    /// Ends the work of the threads with these places.
    pub(in super::super) fn retire(&self) {
        self.in_use.stop();
    }

    /// Checks the places of `stores` that these `changes` affect. Returns what the operator should confirm.
    pub(in super::super) fn try_out(
        &self,
        shell: &Shell,
        stores: &Stores,
        changes: &[String],
    ) -> Result<Vec<String>, String> {
        let changed = |start: &str| changes.iter().any(|it| it.starts_with(start));
        let named = |place: &dyn Objects, error: io::Error| match error.kind() {
            io::ErrorKind::ReadOnlyFilesystem => format!(
                "{place}: {error}; the package's service may write to /var/backups/roundtable, and elsewhere after roundtable init --backup-to on each machine"
            ),
            _ => format!("{place}: {error}"),
        };
        if let Some(place) = stores.backups.as_ref().map(|it| &*it.to)
            && (changed("backup-to") || changed("s3-") && place.is_shared())
        {
            if std::path::absolute(&self.data)
                .is_ok_and(|it| Path::new(&place.to_string()).starts_with(it))
            {
                return Err(format!("{place} is in the data folder, and would be lost with it"));
            }
            place.list("probe/").and_then(|_| try_writing(place)).map_err(|it| named(place, it))?;
        }
        let (files, mut stored, mut doubts) = (self.service(shell), BTreeSet::new(), Vec::new());
        if let Some((old, new)) = self.backups.as_ref().zip(stores.backups.as_ref())
            && new.every < old.every
            && !changed("backup-to")
        {
            doubts.extend(files.backups_pushed_out(new));
        }
        if !changed("files-at") && !changed("s3-") {
            return Ok(doubts);
        }
        if let Some(bucket) = stores.files.as_deref() {
            let failed = |error| named(bucket, error);
            stored.extend(bucket.list(FILES).map_err(failed)?.keys().filter_map(|it| id_of(it)));
            let owner = owner::read(bucket).map_err(failed)?;
            if owner == files.cluster() || owner.is_none() && stored.is_empty() {
                try_writing(bucket).map_err(failed)?;
            } else if changed("files-at") {
                doubts.push(format!(
                    "{bucket} belongs to another chat, so this one would only read there."
                ));
            }
        }
        if changed("files-at") || changed("s3-endpoint") {
            doubts.extend(files.may_leave(&stored)?);
        }
        Ok(doubts)
    }
}

impl FileService<'_> {
    /// A sentence about the backups that are older than `plan` reaches back. Those of the last hour are as good as the ones that replace them.
    fn backups_pushed_out(&self, plan: &BackupPlan) -> Option<String> {
        let reach = plan.reach();
        let oldest_ms = super::orders::now_ms()
            .saturating_sub(reach.max(Duration::from_secs(3600)).as_millis() as u64);
        let listed = self.backups_in(plan).of_cluster(self.cluster()?).ok()?;
        let count = listed.iter().filter(|generation| generation.ms() < oldest_ms).count();
        (count > 0).then(|| {
            format!(
                "The backups then reach back only {}, so this soon deletes {count} of them.",
                Retain::Age(reach)
            )
        })
    }

    /// Refuses to leave the present bucket for one with the files in `stored`, if this server would lack some. Returns any doubt.
    fn may_leave(&self, stored: &BTreeSet<FileId>) -> Result<Option<String>, String> {
        let Some(cache) = self.cache else { return Ok(None) };
        let (is_listed, mut left) = (cache.list().is_ok(), &self.wanted().0 - stored);
        // A cache may evict any file, and what the bucket has lost is no reason to stay.
        left.retain(|id| !(self.keeps_all() && self.folder.path_of(*id).exists()));
        left.retain(|id| !is_listed || cache.is_stored(*id));
        let loss =
            format!("{} of the shared files would stay behind in {}", left.len(), cache.bucket);
        match left.len() {
            0 => Ok(None),
            _ if is_listed => Err(format!(
                "{loss}; first run roundtable settings set file-cache all, and repeat this when the servers have fetched them"
            )),
            _ => Ok(Some(format!("Up to {loss}, which does not answer."))),
        }
    }
}
