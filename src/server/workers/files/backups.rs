//! The thread `backup`: adds a [generation](crate::storage::objects::generations) when one is due, removes old ones, and reports what is wrong.
//!
//! The schedule and most faults follow from what the place has, so neither a restart nor a new leader changes them. The [ledger] has the
//! rest. The leader writes to a bucket. A folder may be on any machine, so each server looks after its own, and a lock keeps apart those
//! that share one.

use std::fs::{File, TryLockError};
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use super::FileService;
use super::orders::{ORDER_INTERVAL, SURVEY_INTERVAL, now_ms};
use crate::domain::ClusterId;
use crate::domain::checked::NUMBER_MAX;
use crate::network::backoff::Backoff;
use crate::protocol::content::operation::{BackupStatus, Progress, Task};
use crate::server::chat_state::Overview;
use crate::server::chat_state::jumps::LONG_WAIT_MS;
use crate::storage::objects::BackupPlan;
use crate::storage::objects::generations::survey::{Condition, Survey, ranking_of};
use crate::storage::objects::generations::{Backups, FORMAT, Generation};

mod abandoned;
mod ledger;
mod writer;

use abandoned::Abandoned;
use ledger::Ledger;
pub(super) use writer::remove_copy;

/// The longest time between two looks at the place.
const LOOK_INTERVAL: Duration = Duration::from_secs(60);
/// The rest after a first fault. It doubles with each further one, up to the time between two looks.
const FIRST_RETRY: Duration = Duration::from_secs(2);
/// The names of generations have whole seconds.
const SECOND: Duration = Duration::from_secs(1);

/// What the thread knows.
struct Schedule<'a> {
    server: &'a FileService<'a>,
    plan: &'a BackupPlan,
    data: &'a Path,
    backups: Backups,
    cluster: ClusterId,
    since_ms: u64,
    ledger: Ledger,
    survey: Survey,
    surveyed: Option<Instant>,
    /// Whether all that is outdated in the survey was removed.
    is_pruned: bool,
    abandoned: Abandoned,
    /// Whether a restore would choose no generation of this server's log, although the place has some generations.
    is_outranked: bool,
    /// When this server last wrote a generation because it was outranked.
    overruled_at: Option<Instant>,
    /// The servers' addresses, as this server has last written them to the place.
    addresses: Vec<String>,
}

pub(super) fn is_backup(task: &Task) -> bool {
    matches!(task, Task::BackUp { .. })
}

impl FileService<'_> {
    /// The body of `backup`.
    pub(super) fn back_up_regularly(&self, plan: &BackupPlan, data: &Path) {
        let schedule = |cluster| Schedule {
            server: self,
            plan,
            data,
            backups: self.backups_in(plan),
            cluster,
            since_ms: now_ms(),
            ledger: Ledger::read(data, format!("{cluster} in {}", plan.to)),
            survey: Survey::new(),
            surveyed: None,
            is_pruned: false,
            abandoned: Abandoned::new(),
            is_outranked: false,
            overruled_at: None,
            addresses: Vec::new(),
        };
        // A restart must not hide a fault.
        self.cluster().map(schedule).filter(|it| it.ledger.fault.is_some()).inspect(Schedule::tell);
        while self.in_use.wait(SECOND) {
            let order = self.next_order(is_backup);
            // After a disaster, an empty chat must not become the newest backup.
            let is_used = self.look(|engine, core| {
                let state = &engine.storage;
                core.is_ready() && (state.count_accounts() > 0 || state.rooms().next().is_some())
            });
            // With outdated settings, generations that another server has removed would count as vanished.
            if let Some(cluster) =
                self.cluster().filter(|_| is_used && self.count_kept(plan).is_some())
            {
                return schedule(cluster).run();
            }
            if let Some(order) = order {
                let reason = "it is not ready, or the chat has no account and no message yet";
                self.answer(&order, Progress::Skipped(reason.into()));
            }
        }
    }
}

impl Schedule<'_> {
    fn run(mut self) {
        let (threads, interval) = (self.server.in_use, (self.plan.every / 4).min(LOOK_INTERVAL));
        let (mut look_at, mut saved) = (Instant::now(), self.ledger.clone());
        let (mut retry, mut ordered) = (Backoff::new(FIRST_RETRY, LOOK_INTERVAL), None);
        while threads.wait(ORDER_INTERVAL) {
            if ordered.is_none()
                && let Some(order) = self.server.next_order(is_backup)
            {
                if order.task == (Task::BackUp { accepts_loss: true }) {
                    self.ledger.accept_loss(now_ms());
                }
                ordered = Some((order, now_ms()));
                (look_at, self.surveyed) = (Instant::now() + SECOND, None);
            }
            if Instant::now() < look_at {
                continue;
            }
            let (begin, done) = (Instant::now(), self.look(ordered.as_ref().map(|it| it.1)));
            if threads.is_stopped() {
                // An interruption is no fault.
                return;
            }
            self.note_fault(done.as_ref().err(), ordered.as_ref().map(|it| it.1));
            if self.ledger != saved {
                match self.ledger.write(self.data) {
                    Ok(()) => saved = self.ledger.clone(),
                    Err(error) => log::warn!("cannot note the state of the backups: {error}"),
                }
            }
            self.tell();
            let mut rest = interval;
            if self.ledger.fault.is_some() || self.is_outranked {
                rest = retry.fail().min(interval).max(begin.elapsed().min(SURVEY_INTERVAL));
            } else {
                retry.reset();
            }
            match (&ordered, done.unwrap_or_else(|error| Progress::Failed(error.to_string()))) {
                (Some(_), Progress::Working) => rest = SECOND,
                (Some((order, _)), progress) => {
                    self.server.answer(order, progress);
                    ordered = None;
                }
                (None, _) => {}
            }
            look_at = Instant::now() + rest;
        }
    }

    fn every_ms(&self) -> u64 {
        self.plan.every.as_millis().min(NUMBER_MAX.into()) as u64
    }

    fn tell(&self) {
        let Ledger { last_ms, fault, .. } = self.ledger.clone();
        let (since_ms, every_ms, has_loss) =
            (self.since_ms, self.every_ms(), self.loss().is_some());
        let status = BackupStatus {
            last_ms,
            since_ms,
            every_ms,
            fault,
            has_loss,
            abandoned: self.abandoned.keys().map(Generation::to_string).collect(),
            is_outranked: self.is_outranked,
        };
        self.server.shell.update_reports(|reports| reports.backup = Some(status));
    }

    /// Does what is due. An operator may have ordered a generation at `ordered_ms`.
    fn look(&mut self, ordered_ms: Option<u64>) -> io::Result<Progress> {
        let lock = self.plan.to.lock_file().map_err(|error| {
            io::Error::other(format!("the folder in --backup-to cannot be used: {error}"))
        })?;
        let is_taken =
            matches!(lock.as_ref().map(File::try_lock), Some(Err(TryLockError::WouldBlock)));
        let is_current = self.survey()?;
        self.tell();
        if !self.server.is_in_charge(self.plan) {
            return Ok(Progress::Skipped("it does not lead, or does not vote".into()));
        }
        self.write_addresses();
        // The time comes first: the generation has all that was committed by then.
        let new = self.backups.begin(self.cluster, now_ms());
        if is_taken || self.survey.contains_key(&new) {
            return Ok(Progress::Working);
        }
        let is_due = self.is_due(ordered_ms);
        if !is_current || is_due && !self.server.catches_up() {
            return Ok(Progress::Failed("it has not caught up with the leader".into()));
        }
        if is_due {
            self.add(&new)?;
            self.write_addresses();
        }
        let progress = match self.usable().next() {
            Some((newest, it)) if it.is_whole() => {
                Progress::Done(format!("the backup {newest} is complete in {}", self.plan.to))
            }
            _ => Progress::Failed(self.lack().or_else(|| self.loss()).unwrap_or_default()),
        };
        if !self.is_pruned
            && !self.is_outranked
            && self.server.is_in_charge(self.plan)
            && let Some(keep) = self.server.count_kept(self.plan)
        {
            let now_ms = now_ms();
            let safe_ms = self
                .server
                .look(|engine, _| Overview(&engine.storage).safe_ms(now_ms, LONG_WAIT_MS));
            self.backups.prune(&self.survey, (keep, self.every_ms()), (now_ms, safe_ms)).map_err(
                |error| {
                    io::Error::other(format!("it was written, but old generations stay: {error}"))
                },
            )?;
            self.survey()?;
            self.is_pruned = true;
        }
        Ok(progress)
    }

    /// Keeps the addresses in the place current. The generations are whole without them, so a failure is only tried again at the next look.
    fn write_addresses(&mut self) {
        let addresses = self.server.server_addresses();
        let newest = self.usable().next().map(|(generation, _)| generation);
        let Some(newest) = newest.filter(|newest| newest.format == FORMAT) else { return };
        if addresses != self.addresses {
            match self.backups.write_addresses(newest, &addresses) {
                Ok(()) => self.addresses = addresses,
                Err(error) => log::warn!("cannot write the addresses to {}: {error}", self.plan.to),
            }
        }
    }

    /// Lists the generations. Their parts are compared only after a change, and now and then.
    /// Returns false if this server lags, so that it cannot tell which generations are abandoned.
    fn survey(&mut self) -> io::Result<bool> {
        let listed = self.backups.of_cluster(self.cluster)?;
        if !self.survey.keys().eq(&listed)
            || self.surveyed.is_none_or(|at| at.elapsed() >= SURVEY_INTERVAL)
        {
            self.survey = self.backups.survey(&listed)?;
            (self.surveyed, self.is_pruned) = (Some(Instant::now()), false);
        }
        // Another server may keep fewer.
        let keep = self.survey.values().filter_map(|it| it.keep).fold(self.plan.keep, usize::min);
        let is_current = self.server.find_abandoned(&self.survey, &mut self.abandoned);
        let ranking = ranking_of(&self.survey, now_ms());
        self.is_outranked = match ranking.latest() {
            [] => false,
            [(latest, _)] => {
                self.abandoned.keys().any(|old| !ranking.abandoned().contains_key(old))
                    || self.abandoned.contains_key(*latest)
            }
            _ => true,
        };
        let ends = ranking.all.iter().map(|(generation, rank)| (generation.ms(), rank.end));
        let abandoned: Vec<u64> = self.abandoned.keys().map(Generation::ms).collect();
        self.ledger.see(ends.collect(), &abandoned, keep);
        let last_ms = self.usable().find(|it| it.1.is_whole()).map(|it| it.0.ms());
        let newest_ms = self.usable().next().map(|it| it.0.ms());
        self.ledger.last_ms = last_ms;
        self.ledger.failure.take_if(|(ms, _)| newest_ms >= Some(*ms));
        Ok(is_current)
    }

    /// The generations of this server's log and key, the newest first. One from the future had a wrong clock, and must not put off the next.
    fn usable(&self) -> impl Iterator<Item = (&Generation, &Condition)> {
        let latest_ms = now_ms() + self.every_ms().min(LOOK_INTERVAL.as_millis() as u64);
        let all = self.survey.iter().rev().filter(|(old, _)| !self.abandoned.contains_key(*old));
        all.filter(move |(it, _)| self.backups.has_key_of(it) && it.ms() <= latest_ms)
    }

    fn is_due(&self, ordered_ms: Option<u64>) -> bool {
        let Some((newest, condition)) = self.usable().next() else { return true };
        // Two servers on copies of one disk must not outrank each other without a pause.
        let may_overrule = self.overruled_at.is_none_or(|at| at.elapsed() >= self.plan.every);
        now_ms() >= newest.ms() + self.every_ms()
            || self.is_outranked && (may_overrule || ordered_ms.is_some())
            || ordered_ms.is_some_and(|ms| !(ms..=now_ms()).contains(&newest.ms()))
            || self.ledger.failure.is_some()
            || newest.format < FORMAT
            || condition.damage.is_some()
            || condition.lacks.iter().any(|number| self.server.is_mended(*number))
    }

    fn add(&mut self, new: &Generation) -> io::Result<()> {
        let (place, earlier) = ((self.plan, &self.backups), (&self.survey, &self.abandoned));
        let written = self.server.write_generation(place, new, earlier, self.data);
        remove_copy(self.data);
        if let Err(error) = &written
            && self.server.is_in_charge(self.plan)
        {
            self.ledger.failure = Some((new.ms(), error.to_string()));
        }
        written?;
        self.ledger.failure = None;
        if self.is_outranked {
            self.overruled_at = Some(Instant::now());
        }
        self.survey()?;
        let unlisted = || io::Error::other("the place does not list what was written");
        if self.survey.get(new).ok_or_else(unlisted)?.is_whole() {
            log::info!("the backup {new} is complete in {}", self.plan.to);
        }
        Ok(())
    }

    fn lack(&self) -> Option<String> {
        let (newest, condition) = self.usable().next()?;
        let count = condition.lacks.len();
        (count > 0).then(|| format!("the generation {newest} lacks {count} of the shared files"))
    }

    /// What has happened to generations after they were written.
    fn loss(&self) -> Option<String> {
        if let count @ 1.. = self.ledger.vanished.len() {
            return Some(format!("{count} of its generations vanished from their place"));
        }
        let mut recent = self.survey.iter().filter(|it| it.0.ms() > self.ledger.accepted_ms);
        recent.find_map(|(name, it)| {
            Some(format!("in the generation {name}, {}", it.damage.as_ref()?))
        })
    }

    fn note_fault(&mut self, error: Option<&io::Error>, ordered_ms: Option<u64>) {
        let failure = error.map(io::Error::to_string);
        if self.ledger.failure.is_none() && self.server.is_in_charge(self.plan) {
            self.ledger.failure = ordered_ms.zip(failure.clone());
        }
        let failure = failure.or_else(|| self.ledger.failure.clone().map(|it| it.1));
        let faults = [failure, self.lack(), self.loss()].into_iter().flatten();
        let fault = faults.reduce(|all, next| format!("{all}; {next}"));
        if let Some(new) = fault.as_ref().filter(|_| fault != self.ledger.fault) {
            log::warn!("the backup to {} has a fault: {new}", self.plan.to);
        }
        self.ledger.fault = fault;
    }
}
