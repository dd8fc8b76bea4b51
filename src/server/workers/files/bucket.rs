//! The thread `bucket`: makes the bucket agree with the replicated state. A thread of its own, because the store may hang.
//!
//! It copies to the bucket what only this disk has. That moves the files of a running cluster, and replaces objects that were lost.
//!
//! Promise: an object is deleted only if this cluster owns the bucket, the file was uploaded in this cluster's log, and a committed
//! entry has dropped it. After a restore, the original's later uploads stay: they may be the only copies.

use std::collections::BTreeSet;
use std::io;
use std::time::{Duration, Instant};

use super::keeper::{LOOK_INTERVAL, REST_FACTOR, SWEEP_INTERVAL};
use super::{Cache, FileService};
use crate::protocol::content::operation::BucketStatus;
use crate::server::replicated_log::period_ms;
use crate::storage::uploads::FileId;

/// How often all objects are listed, to find lost ones.
const LIST_INTERVAL: Duration = Duration::from_secs(3600);
/// How often an idle server asks whether the store is there, and whose the bucket is.
const PROBE_INTERVAL: Duration = Duration::from_secs(30);
/// The most files that one round evicts.
const EVICTED_MAX: usize = 4096;

/// What the thread remembers.
#[derive(Default)]
struct Rounds {
    listed: Option<Instant>,
    probed: Option<Instant>,
    /// The files that the store has denied since the last probe.
    absent: BTreeSet<FileId>,
    status: BucketStatus,
}

impl FileService<'_> {
    /// The body of `bucket`.
    pub(super) fn tend(&self, cache: &Cache) {
        let (mut rounds, mut rest) = (Rounds::default(), Duration::ZERO);
        rounds.status.unmoved = self.folder.list().map_or(0, |it| it.len() as u64);
        self.tell_bucket(&rounds);
        while self.in_use.wait(rest) {
            let done = self.round(cache, &mut rounds);
            rest = *done.as_ref().unwrap_or(&LOOK_INTERVAL);
            let fault = done.err().map(|it| it.to_string()).or_else(|| cache.fault());
            match (&rounds.status.fault, &fault) {
                (None, Some(fault)) => log::warn!("cannot use the bucket for files: {fault}"),
                (Some(_), None) => log::info!("the bucket for files works again"),
                _ => {}
            }
            rounds.status.fault = fault;
            self.tell_owner(cache);
            self.tell_bucket(&rounds);
        }
    }

    fn tell_bucket(&self, rounds: &Rounds) {
        self.shell.update_reports(|reports| reports.bucket = Some(rounds.status.clone()));
    }

    pub(super) fn tell_owner(&self, cache: &Cache) {
        self.shell.update_reports(|reports| reports.bucket_owner = cache.ownership());
    }

    /// Returns how long to rest.
    fn round(&self, cache: &Cache, rounds: &mut Rounds) -> io::Result<Duration> {
        if rounds.listed.is_none_or(|at| at.elapsed() >= LIST_INTERVAL) {
            cache.list()?;
            rounds.listed = Some(Instant::now());
        }
        let Some(cluster) = self.cluster() else { return Ok(LOOK_INTERVAL) };
        if cache.fault().is_some() || rounds.probed.is_none_or(|at| at.elapsed() >= PROBE_INTERVAL)
        {
            cache.check_owner(cluster)?;
            rounds.probed = Some(Instant::now());
            rounds.absent.clear();
        }
        let (begin, marks) = (Instant::now(), self.folder.in_bucket());
        let (applied, period) = self.look(|engine, core| {
            (engine.storage.applied(), Duration::from_millis(period_ms(&core.config)))
        });
        let (marked, (wanted, unknown)) = (marks.list()?, self.wanted());
        let rest = (begin.elapsed() * REST_FACTOR).clamp(LOOK_INTERVAL, SWEEP_INTERVAL);
        self.folder.set_new_to_bucket(!cache.is_own())?;
        wanted.difference(&marked).try_for_each(|id| marks.touch(*id))?;
        // A restored data folder has no marks for the files that were deleted before its backup.
        let restored =
            self.look(|_, core| core.cluster.original.as_ref().map(|original| original.last));
        if let Some(last) = restored.filter(|_| cache.is_own()) {
            cache.stored_up_to(last).difference(&marked).try_for_each(|id| marks.touch(*id))?;
        }
        self.move_files(cache, &wanted, rounds)?;
        cache.evict(EVICTED_MAX)?;
        let mut due = Vec::new();
        for id in
            marked.difference(&wanted).filter(|id| id.0 <= applied && !unknown.contains(&id.0))
        {
            if marks.mark_gone(*id)?.elapsed().unwrap_or_default() >= 2 * period {
                due.push(*id);
            }
        }
        // Another cluster may have taken the bucket over since the last probe.
        if !due.is_empty() && cache.is_own() && cache.check_owner(cluster)? {
            due.into_iter().try_for_each(|id| cache.delete(id))?;
        }
        cache.probe_writing().map(|()| rest)
    }

    /// Copies the `wanted` files that the bucket lacks, and counts those that this disk lacks, too.
    fn move_files(
        &self,
        cache: &Cache,
        wanted: &BTreeSet<FileId>,
        rounds: &mut Rounds,
    ) -> io::Result<()> {
        let unstored = wanted.iter().copied().filter(|id| !cache.is_stored(*id));
        let (mut here, mut elsewhere): (Vec<_>, Vec<_>) =
            unstored.partition(|id| self.folder.path_of(*id).exists());
        here.retain(|_| cache.is_own());
        // Each server begins with other files.
        fastrand::Rng::new().shuffle(&mut here);
        while let Some(id) = here.pop().filter(|_| !self.in_use.is_stopped()) {
            rounds.status.unmoved = here.len() as u64 + 1;
            self.tell_bucket(rounds);
            match cache.look_up(id)? {
                Some(_) => {}
                None if self.checks.is_sound(self.folder, id).unwrap_or(false) => cache.put(id)?,
                None => elsewhere.push(id),
            }
        }
        rounds.status.unmoved = 0;
        let mut missing = BTreeSet::new();
        for id in elsewhere {
            if rounds.absent.contains(&id) || cache.look_up(id)?.is_none() {
                // The next round moves the file of another site to the bucket. What the bucket of another cluster lacks is on every disk.
                let is_copy = !cache.is_own()
                    || self.look(|engine, _| {
                        engine.storage.files.file(id.0).is_some_and(|it| it.source.is_some())
                    });
                let is_fetched =
                    rounds.absent.insert(id) && is_copy && self.fetch(id, super::Reach::ThisSite);
                missing.extend((!is_fetched).then_some(id.0));
            }
        }
        if !self.keeps_all() {
            self.shell.tell_files(|files| files.note_cache(missing));
        }
        Ok(())
    }
}
