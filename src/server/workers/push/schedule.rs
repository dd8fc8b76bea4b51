//! The leader's plan: the position of each device in the log, and when it is tried next.
//!
//! A device has one attempt under way at most, and a push service a few. So a slow service holds back only its own devices. There is no
//! queue: a device that waits just keeps its position.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::Outcome;
use crate::domain::Index;
use crate::network::backoff::Backoff;
use crate::server::chat_state::push::{Progress, PushEntry, Pushes, Subscribed};

/// The most attempts under way at one service.
const AT_SERVICE_MAX: usize = 8;
/// The same at all services.
const SENDING_MAX: usize = 128;
const PAUSES: Backoff = Backoff::new(Duration::from_secs(2), Duration::from_mins(10));
/// The most single positions of an entry. With more, a new leader begins at the earliest one for all.
const BEHIND_MAX: usize = 1000;

struct Device {
    subscribed: Arc<Subscribed>,
    /// It is owed no message up to this index.
    position: Index,
    backoff: Backoff,
    retry_at: Option<Instant>,
    /// Whether its service has refused a notification with a text as too large.
    omits_text: bool,
    is_gone: bool,
}

impl Device {
    fn is_awake(&self, now: Instant) -> bool {
        !self.is_gone && self.retry_at.is_none_or(|at| now >= at)
    }
}

/// The devices during one term of this server as the leader.
#[derive(Default)]
pub(super) struct Schedule {
    devices: BTreeMap<Index, Device>,
    /// The attempts under way, by the id of their subscription.
    sending: BTreeMap<Index, Arc<Subscribed>>,
    /// By service: the ids of the devices that may be tried in this round, those that are furthest behind first.
    ready: BTreeMap<String, VecDeque<Index>>,
    /// Users have had their time to read the messages up to this index.
    due: Index,
    /// Whether an attempt has ended since the last entry.
    pub(super) has_news: bool,
}

impl Schedule {
    /// Begins a round with the subscriptions of `pushes`. The messages up to `due` are due.
    pub(super) fn follow(&mut self, pushes: &Pushes, due: Index, now: Instant) {
        self.due = due.max(pushes.progress.up_to);
        self.devices.retain(|id, _| pushes.subscribed.contains_key(id));
        for (id, subscribed) in &pushes.subscribed {
            self.devices.entry(*id).or_insert_with(|| Device {
                subscribed: subscribed.clone(),
                position: pushes.position_of(*id),
                backoff: PAUSES,
                retry_at: None,
                omits_text: false,
                is_gone: false,
            });
        }
        let is_ready = |device: &&Device| {
            device.position < self.due
                && device.is_awake(now)
                && !self.sending.contains_key(&device.subscribed.id)
        };
        let mut ready: Vec<_> = self.devices.values().filter(is_ready).collect();
        ready.sort_by_key(|device| device.position);
        self.ready.clear();
        for Device { subscribed, .. } in ready {
            self.ready.entry(subscribed.to.service().into()).or_default().push_back(subscribed.id);
        }
    }

    /// The next device whose service has space for an attempt, with the indexes of the messages that may concern it.
    pub(super) fn next_ready(&self) -> Option<(Arc<Subscribed>, Range<Index>)> {
        let mut firsts = self.ready.values().filter_map(|ids| self.devices.get(ids.front()?));
        let device = firsts.find(|device| self.has_space(&device.subscribed))?;
        Some((device.subscribed.clone(), device.position + 1..self.due + 1))
    }

    /// Whether an attempt for `subscribed` may begin.
    fn has_space(&self, subscribed: &Subscribed) -> bool {
        let same =
            self.sending.values().filter(|other| other.to.service() == subscribed.to.service());
        !self.sending.contains_key(&subscribed.id)
            && self.sending.len() < SENDING_MAX
            && same.count() < AT_SERVICE_MAX
    }

    /// The device `id` and its position, if an attempt may begin `now`.
    pub(super) fn idle(&self, id: Index, now: Instant) -> Option<(Arc<Subscribed>, Index)> {
        let device = self.devices.get(&id).filter(|device| device.is_awake(now))?;
        self.has_space(&device.subscribed).then(|| (device.subscribed.clone(), device.position))
    }

    /// Removes a device from this round. If it `is_done`, no message that is due concerns it.
    pub(super) fn pass(&mut self, subscribed: &Subscribed, is_done: bool) {
        if let Some(ids) = self.ready.get_mut(subscribed.to.service()) {
            ids.iter().position(|id| *id == subscribed.id).and_then(|at| ids.remove(at));
        }
        if let Some(device) = self.devices.get_mut(&subscribed.id).filter(|_| is_done) {
            device.position = self.due;
        }
    }

    /// An attempt begins. Returns whether it must leave the text out.
    pub(super) fn begin(&mut self, subscribed: &Arc<Subscribed>) -> bool {
        self.pass(subscribed, false);
        self.sending.insert(subscribed.id, subscribed.clone());
        self.devices.get(&subscribed.id).is_some_and(|device| device.omits_text)
    }

    /// The attempt to tell the device `id` of the message at `index` has ended. Returns whether it has failed.
    pub(super) fn end(
        &mut self,
        (id, index): (Index, Index),
        outcome: Outcome,
        now: Instant,
    ) -> bool {
        self.sending.remove(&id);
        let Some(device) = self.devices.get_mut(&id) else { return false };
        let (reason, asked) = match outcome {
            Outcome::Taken | Outcome::Gone => {
                (device.position, device.backoff, self.has_news) = (index, PAUSES, true);
                device.is_gone = outcome == Outcome::Gone;
                let ready = self.ready.entry(device.subscribed.to.service().into()).or_default();
                ready.extend((!device.is_gone && index < self.due).then_some(id));
                return false;
            }
            Outcome::TooLarge if !std::mem::replace(&mut device.omits_text, true) => return false,
            Outcome::TooLarge => ("it takes no notification of this size".into(), None),
            Outcome::Refused(reason) => (reason, None),
            Outcome::Later(reason, pause) => (reason, Some(pause)),
        };
        if asked.is_none() {
            (device.position, self.has_news) = (index, true);
        }
        let level = if device.backoff.has_failed() { log::Level::Debug } else { log::Level::Warn };
        log::log!(level, "cannot push to a device at {}: {reason}", device.subscribed.to.service());
        device.retry_at = Some(now + device.backoff.fail().max(asked.unwrap_or_default()));
        true
    }

    /// The number of devices whose last attempt has failed.
    pub(super) fn count_failing(&self) -> u64 {
        self.devices.values().filter(|device| device.backoff.has_failed()).count() as u64
    }

    /// The entry from which another leader can go on.
    pub(super) fn take_entry(&mut self) -> PushEntry {
        self.has_news = false;
        let behind = self.devices.iter().filter(|(_, it)| it.position < self.due && !it.is_gone);
        let behind: Vec<_> = behind.map(|(id, device)| (*id, device.position)).collect();
        let progress = match behind.iter().map(|it| it.1).min() {
            Some(up_to) if behind.len() > BEHIND_MAX => Progress { up_to, behind: Vec::new() },
            _ => Progress { up_to: self.due, behind },
        };
        let gone = self.devices.iter().filter(|(_, device)| device.is_gone);
        PushEntry::Sent { progress, gone: gone.map(|(id, _)| *id).collect() }
    }
}
