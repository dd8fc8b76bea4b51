//! PUSH: an account asks for the cluster's public key, or subscribes one of its devices to notifications.
//!
//! The cluster has no key until somebody asks for it. Then the server that is asked submits the one that its shell has drawn.

use std::collections::{BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use crate::domain::Index;
use crate::domain::sentence::text;
use crate::protocol::checks::check_id;
use crate::protocol::content::{Push, PushStatus};
use crate::protocol::{Change, Event, Refusal};
use crate::server::chat_state::Effect;
use crate::server::chat_state::accounts::ways_in::WayIn;
use crate::server::chat_state::push::{PushEntry, PushKey, Pushes};
use crate::server::core::limits::REQUEST_WORK;
use crate::server::core::{Core, Handled, Incoming};
use crate::server::replicated_log::commands::{Handler, PLAIN, must_have_account};
use crate::server::replicated_log::login::proof::must_prove;
use crate::server::replicated_log::pipeline::{Answer, Committed};
use crate::server::replicated_log::{LogEngine, ReplicatedStorage, Step, settings};

/// How long a user has to read a message. The page reports what was read every 5 s.
const DELAY: Duration = Duration::from_secs(7);

pub(crate) const HANDLER: Handler = Handler { tell, answer, ..PLAIN };

/// What the thread `push` tells the engine. It is not replicated.
#[derive(Debug, Default)]
pub(crate) struct PushNotes {
    /// A random key, in case the cluster has none. `None` if this server cannot push.
    drawn: Option<PushKey>,
    /// The devices whose last push has failed.
    pub(crate) failing: u64,
    /// The attempts that have failed since the start.
    pub(crate) failures: u64,
    /// The applied index at each tick of the last [`DELAY`], and the index before those. Followers note them too, so that a new leader
    /// need not wait.
    recent: VecDeque<(Instant, Index)>,
    pub(crate) due: Index,
    /// For the thread: the subscriptions that are owed a test.
    pub(crate) tests: BTreeSet<Index>,
}

impl PushNotes {
    /// From now on a thread pushes. It has `drawn` a key.
    pub(crate) fn serve(&mut self, drawn: PushKey) {
        self.drawn = Some(drawn);
    }

    pub(crate) fn tick(&mut self, applied: Index, is_leader: bool, now: Instant) {
        self.failing *= u64::from(is_leader);
        self.recent.push_back((now, applied));
        while let Some((_, index)) = self.recent.pop_front_if(|(at, _)| now >= *at + DELAY) {
            self.due = index;
        }
    }

    pub(super) fn status(&self, storage: &ReplicatedStorage) -> PushStatus {
        let devices = storage.pushes.subscribed.len() as u64;
        PushStatus { devices, failing: self.failing.min(devices), failures: self.failures }
    }
}

pub(crate) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: Push,
) -> Handled {
    let Incoming { conn, session, msg, step, .. } = request;
    check_id(msg)?;
    must_have_account(&engine.storage, request)?;

    let entry =
        match asked {
            Push::Key { .. } => {
                if let Some(key) = public_key(&engine.storage) {
                    request.reply(core, key);
                    core.charge(conn, REQUEST_WORK, step);
                    return Ok(());
                }
                let drawn = engine.services.push.drawn.clone();
                PushEntry::Key(drawn.ok_or_else(|| {
                    Refusal::no_change(text!("this server was built without push"))
                })?)
            }
            Push::Subscribe(to) => {
                if let Some(fault) = to.fault() {
                    return Err(Refusal::invalid(fault));
                }
                must_prove(engine, core, request, WayIn::Subscription, request.user)?;
                if engine.storage.pushes.is_subscribed(&engine.storage.people, session, &to)
                    && engine.forwards.waiting_of(session).0 == 0
                {
                    // The page sends it with each connection.
                    request.send(core.ack(msg));
                    core.charge(conn, REQUEST_WORK, step);
                    return Ok(());
                }
                PushEntry::Subscribe(to)
            }
            Push::Unsubscribe { endpoint } => PushEntry::Unsubscribe { endpoint },
            Push::Test if !settings::push::is_enabled(engine, core) => {
                let (text, advice) =
                    (text!("the chat's setting push is disabled"), "; ask its operator");
                let reason = format!("{text}{advice}");
                let error = Refusal::no_change(reason);
                return Err(error.advising(&[advice]).saying(text));
            }
            Push::Test => {
                if engine.storage.pushes.of(request.user).next().is_none() {
                    return Err(Refusal::no_change(text!(
                        "none of your devices gets pushes; turn on Notifications first"
                    )));
                }
                PushEntry::Test
            }
        };
    engine.submit_note(core, request, request.entry(&entry), 0)
}

fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    // A server that starts applies old entries again.
    let has_appended = engine.log.leader().as_ref() == Some(&core.server_id)
        && done.entry.term.as_ref() == engine.log.term();
    if has_appended
        && done.applied == Effect::Noted
        && matches!(done.entry.change(), Change::Push(PushEntry::Test))
    {
        let own = engine.storage.pushes.of(&done.entry.sender_id);
        let own = own.filter(|it| Pushes::is_in_force(&engine.storage.people, it));
        engine.services.push.tests.extend(own.map(|it| it.id));
    }
}

fn answer(engine: &mut LogEngine, core: &mut Core, answer: &Answer, step: &Step) {
    let asks_key = matches!(answer.entry.change(), Change::Push(PushEntry::Key(_)));
    match public_key(&engine.storage).filter(|_| asks_key && answer.is_connected(core)) {
        Some(key) => core.answer(answer.conn, &answer.entry.message_id, key, step),
        None => engine.acknowledge(core, answer, step),
    }
}

/// The answer to the `question` for the key, if there is one.
fn public_key(storage: &ReplicatedStorage) -> Option<Event> {
    Some(Event::Push(Push::Key { key: storage.pushes.key.as_ref()?.public.clone() }))
}
