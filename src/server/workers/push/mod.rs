//! Web Push: notifies each device of the messages that its user has not read in time.
//!
//! ```text
//!   node ── unread after 7 s ──▶ Pusher ── request ──▶ client ── HTTPS ──▶ push service ──▶ browser
//!     ▲                            │  ◀─── outcome
//!     └── PUSH: the progress ──────┘
//! ```
//!
//! Promise: a device is notified at least once. A new leader repeats what the last entry does not cover, and the repeat replaces the first.
//! Leaves out: a mention that an edit adds, and a pause that a service has asked of the former leader.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::leader::{Leader, Worker};
use super::{Shell, carrier};
use crate::domain::Index;
use crate::domain::outbound::Outbound;
use crate::protocol::Message;
use crate::protocol::content::Notification;
use crate::server::chat_state::Overview;
use crate::server::chat_state::push::Subscribed;
use crate::server::chat_state::store::Read;
use crate::server::core::Core;
use crate::server::replicated_log::{LogEngine, is_due, settings};
pub(crate) use client::Outcome;
use client::{LASTS_MS, PushClient, draw_key};
use schedule::Schedule;

mod client;
mod encryption;
mod schedule;

/// How often the worker looks for messages, and appends an entry at most.
const ROUND: Duration = Duration::from_millis(500);
/// For how many devices the node is locked at a time.
const DEVICES_AT_ONCE: usize = 16;

pub(super) fn start(shell: &Arc<Shell>) -> std::io::Result<()> {
    let key = draw_key()?;
    shell.with_engine(|engine, _| engine.services.push.serve(key));
    carrier::start::<Pusher, PushClient>(shell, "push")
}

#[derive(Clone, PartialEq)]
pub(crate) struct PushSettings {
    /// The key that signs.
    secret: [u8; 32],
    /// Where a service can reach the operator. Without it, the address of the page is given.
    contact: Option<String>,
    outbound: Outbound,
}

/// One attempt to notify a device. If it succeeds, the device is at `position`.
pub(crate) struct Attempt {
    pub(crate) device: Arc<Subscribed>,
    position: Index,
    pub(crate) notification: Notification,
    now_ms: u64,
}

/// See the module.
#[derive(Default)]
pub(crate) struct Pusher {
    schedule: Schedule,
    next_round: Option<Instant>,
    next_entry: Option<Instant>,
}

impl Worker for Pusher {
    type Settings = PushSettings;
    type Request = Attempt;
    type Answer = Outcome;

    fn settings(engine: &LogEngine, core: &Core) -> Option<PushSettings> {
        let (contact, outbound) =
            (core.settings.push_contact.clone(), core.settings.outbound.clone());
        let key = engine
            .storage
            .pushes
            .key
            .as_ref()
            .filter(|_| settings::push::is_enabled(engine, core))?;
        Some(PushSettings { secret: key.secret, contact, outbound })
    }

    fn new(_: PushSettings) -> Self {
        Self::default()
    }

    fn advance(&mut self, leader: &mut Leader<Self>) -> Read<()> {
        let (state, now_ms) = (leader.state, leader.now_ms);
        if is_due(&mut self.next_round, ROUND, leader.now) {
            self.schedule.follow(&state.pushes, leader.services.push.due, leader.now);
            leader.services.push.failing = self.schedule.count_failing();
        }
        self.send_tests(leader);
        for _ in 0..DEVICES_AT_ONCE {
            let Some((device, indexes)) = self.schedule.next_ready() else {
                if self.schedule.has_news && is_due(&mut self.next_entry, ROUND, leader.now) {
                    leader.commit(Message::entry(
                        leader.core.server_id.as_str(),
                        &self.schedule.take_entry(),
                    ));
                }
                return Ok(());
            };
            let is_in =
                |room_id: &str| leader.core.presence.has_other_session(&device.user, room_id, "");
            let next = Overview(state).next_push(
                &device,
                (indexes, now_ms.saturating_sub(LASTS_MS)),
                is_in,
            );
            match leader.unless_unreadable(next)? {
                // What arrives in a quiet time is not pushed afterwards.
                Some(Some(next))
                    if is_honoured(device.id, leader)
                        && !state.people.is_quiet(&device.user, now_ms) =>
                {
                    self.send(device, next.index, next, leader);
                }
                read => self.schedule.pass(&device, read.is_some()),
            }
        }
        leader.wake_after(Duration::ZERO);
        Ok(())
    }

    fn answered(&mut self, attempt: Attempt, outcome: Option<Outcome>, leader: &mut Leader<Self>) {
        let outcome = outcome.unwrap_or_else(|| {
            Outcome::Later("the attempt has had no result".into(), Duration::ZERO)
        });
        let has_failed =
            self.schedule.end((attempt.device.id, attempt.position), outcome, leader.now);
        leader.services.push.failures += u64::from(has_failed);
    }
}

/// Whether the login of the subscription `id` is still turned on.
fn is_honoured(id: Index, leader: &Leader<Pusher>) -> bool {
    leader.state.pushes.is_honoured(&leader.state.people, id, leader.core.settings.passwords)
}

impl Pusher {
    /// A test is tried once, also in a quiet time, and leaves the position of its device as it is.
    fn send_tests(&mut self, leader: &mut Leader<Self>) {
        for id in std::mem::take(&mut leader.services.push.tests) {
            if !is_honoured(id, leader) {
                continue;
            }
            let Some((device, position)) = self.schedule.idle(id, leader.now) else {
                leader.services.push.tests.insert(id);
                continue;
            };
            let language = leader.state.people.language_for(&device.user);
            let test = Notification {
                // No room has this id, so it replaces only an earlier test.
                room_id: "!test".into(),
                title: String::new(),
                heading: String::new(),
                index: leader.state.applied(),
                ms: leader.now_ms,
                by: "Roundtable".into(),
                text: language.translate("Notifications reach this device.", &[]),
                is_private: true,
                is_urgent: true,
            };
            self.send(device, position, test, leader);
        }
    }

    fn send(
        &mut self,
        device: Arc<Subscribed>,
        position: Index,
        mut notification: Notification,
        leader: &mut Leader<Self>,
    ) {
        if self.schedule.begin(&device) {
            notification.text.clear();
        }
        leader.send(Attempt { device, position, notification, now_ms: leader.now_ms });
    }
}
