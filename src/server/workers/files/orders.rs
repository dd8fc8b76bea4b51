//! The thread `orders`: does the short [tasks](Task) of an operator, and watches for the backups of other chats. A thread of its own,
//! because a backup or a move of files may take hours.

use std::io;
use std::time::{Duration, Instant, UNIX_EPOCH};

use super::FileService;
use crate::domain::ClusterId;
use crate::protocol::content::operation::{Order, Progress, Task};
use crate::server::settings::Retain;
use crate::storage::objects::generations::Backups;
use crate::storage::objects::{BackupPlan, Objects, try_writing};

/// How often a thread looks for an order.
pub(super) const ORDER_INTERVAL: Duration = Duration::from_millis(200);
/// How often all objects of the backups are listed.
pub(super) const SURVEY_INTERVAL: Duration = Duration::from_secs(3600);
/// The rest after a list has failed.
const RETRY: Duration = Duration::from_secs(60);

pub(super) fn now_ms() -> u64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64
}

impl FileService<'_> {
    /// The body of `orders`.
    pub(super) fn take_orders(&self, plan: Option<&BackupPlan>) {
        let mut look_at = Instant::now();
        while self.in_use.wait(ORDER_INTERVAL) {
            if let Some(order) =
                self.next_order(|it| matches!(it, Task::TakeOver { .. } | Task::TryWriting))
            {
                let done = match order.task {
                    Task::TakeOver { from } => self.take_over(plan, from),
                    _ => self.try_places(plan),
                };
                self.answer(&order, done.unwrap_or_else(|it| Progress::Failed(it.to_string())));
            }
            if let Some(plan) = plan.filter(|_| Instant::now() >= look_at)
                && let Some(own) = self.cluster()
            {
                // The thread `backup` reports a place that fails.
                let rest = self.note_other_chats(plan, own).map_or(RETRY, |()| SURVEY_INTERVAL);
                look_at = Instant::now() + rest.min(plan.every);
            }
        }
    }

    pub(super) fn next_order(&self, is_mine: fn(&Task) -> bool) -> Option<Order> {
        self.look(|_, core| core.jobs.next_order(is_mine))
    }

    pub(super) fn answer(&self, order: &Order, progress: Progress) {
        self.shell.with_engine(|_, core| core.jobs.finish(order, progress));
    }

    /// The id of this cluster. With `--recover` the server has that of the former one for a moment.
    pub(super) fn cluster(&self) -> Option<ClusterId> {
        self.look(|engine, core| {
            engine.log.cluster_id().filter(|id| Some(*id) != core.config.recover)
        })
    }

    pub(super) fn backups_in(&self, plan: &BackupPlan) -> Backups {
        Backups::new(plan.to.clone(), self.look(|_, core| core.config.key.clone()).as_ref())
    }

    /// A machine that joins after a take-over may bring a folder with backups of the replaced chat. Without a record, those never expire.
    fn record_take_overs(&self, backups: &Backups, own: ClusterId) -> io::Result<()> {
        let replaced = self.look(|_, core| core.undisputed_take_overs());
        for old in replaced {
            let chats = backups.chats()?;
            if chats.generations.contains_key(&old) && !chats.records_take_over_from(old) {
                self.replace(backups, own, old)?;
            }
        }
        Ok(())
    }

    /// See [`Backups::replace`].
    fn replace(&self, backups: &Backups, own: ClusterId, old: ClusterId) -> io::Result<usize> {
        let seen = self.look(|_, core| core.cluster.lineage.ancestry.ancestor(old)?.seen);
        backups.replace(own, (old, seen), now_ms())
    }

    fn note_other_chats(&self, plan: &BackupPlan, own: ClusterId) -> io::Result<()> {
        let backups = self.backups_in(plan);
        self.record_take_overs(&backups, own)?;
        let chats = backups.chats()?;
        let (mut others, replaced) = (chats.candidates(&backups), chats.replaced_by(own));
        others.retain(|id| *id != own && !replaced.contains(id));
        let is_trial = |id: &ClusterId| {
            let last =
                chats.generations[id].last().and_then(|last| backups.manifest(last).ok()?.rank);
            last.is_some_and(|mut rank| {
                chats.add_take_overs(&mut rank);
                rank.ancestry.trial_of() == Some(own)
            })
        };
        let trials = others.iter().copied().filter(is_trial).collect();
        let mut with_other_key = chats.with_other_key(&backups);
        with_other_key.retain(|id| *id != own && chats.successor(*id).is_none());
        self.shell.update_reports(|reports| {
            (reports.trials, reports.chats_with_other_key) = (trials, with_other_key);
            (reports.other_chats, reports.replaced_by) = (others, chats.successor(own));
        });
        Ok(())
    }

    /// Writes to the places, and finds out whose they are.
    fn try_places(&self, plan: Option<&BackupPlan>) -> io::Result<Progress> {
        let own = self.cluster().ok_or_else(|| io::Error::other("it is in no cluster yet"))?;
        let mut done = Vec::new();
        let named = |place: &dyn Objects, error| io::Error::other(format!("{place}: {error}"));
        if let Some(cache) = self.cache {
            if cache.check_owner(own).map_err(|it| named(&*cache.bucket, it))? {
                try_writing(&*cache.bucket).map_err(|it| named(&*cache.bucket, it))?;
                done.push(format!("Files go to {}. The server has written there.", cache.bucket));
            }
            self.tell_owner(cache);
        }
        if let Some(plan) = plan {
            let tried = try_writing(&*plan.to).and_then(|()| self.note_other_chats(plan, own));
            tried.map_err(|it| named(&*plan.to, it))?;
            let kind = if plan.to.is_shared() { "the bucket" } else { "this machine's folder" };
            done.push(format!("Backups go to {kind} {}. The server has written there.", plan.to));
        }
        Ok(Progress::Done(done.join("\n")))
    }

    /// Makes this cluster the owner of what the cluster `from` has in its places.
    fn take_over(
        &self,
        plan: Option<&BackupPlan>,
        from: Option<ClusterId>,
    ) -> io::Result<Progress> {
        let own = self.cluster().ok_or_else(|| io::Error::other("it is in no cluster yet"))?;
        if from == Some(own) {
            return Err(io::Error::other("that is the id of this chat; name the one that is gone"));
        }
        let mut taken = Vec::new();
        if let Some(cache) = self.cache {
            if cache.take_over(own, from)? {
                taken.push(format!("the files in {}", cache.bucket));
            }
            self.tell_owner(cache);
        }
        if let Some((plan, old)) = plan.zip(from) {
            let backups = self.backups_in(plan);
            if !backups.of_cluster(old)?.is_empty() {
                taken.push(if self.replace(&backups, own, old)? == 0 {
                    let reach = Retain::Age(plan.reach());
                    format!("the backups of {old} in {}, which it deletes after {reach}", plan.to)
                } else {
                    format!("{}, but leaves the backups of {old} there, because the restore has not read the latest", plan.to)
                });
            }
            self.note_other_chats(plan, own)?;
        }
        if taken.is_empty() {
            let reason = from
                .map_or("name the chat that is gone", |_| "its places have nothing of that chat");
            let reason = format!("{reason}; roundtable explain shows the id");
            return Ok(Progress::Skipped(reason.as_str().into()));
        }
        let done = format!("this chat now owns {}", taken.join(" and "));
        log::info!("by an operator's order, {done}");
        Ok(Progress::Done(done))
    }
}
