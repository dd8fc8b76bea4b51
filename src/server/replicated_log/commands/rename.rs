//! RENAME: a guest takes another name.
//!
//! ```text
//!   guest bob ─RENAME bobby─▶ log ─▶ every server: the session is called bobby, and its rooms are told
//!        └ the server reads nothing more from bob until then, so that no message has the wrong name
//! ```
//!
//! Two guests can request the same name at the same time, on different servers. The one whose entry is applied first gets
//! it.
//!
//! The guest keeps its session and its rooms. What concerns the old name stays with that name: private messages, and
//! the right to moderate a room. The name of an account never changes.

use super::join::resume;
use super::{Committed, Handler, LogEngine, PLAIN, notice_of};
use crate::domain::ids::Name;
use crate::domain::sentence::text;
use crate::protocol::checks::check_id;
use crate::protocol::content::{NewName, Rename};
use crate::protocol::{Change, Event, Message, Refusal};
use crate::server::chat_state::{Effect, ReplicatedStorage};
use crate::server::core::limits::{NOTICE_WORK, REQUEST_WORK};
use crate::server::core::presence::SessionInfo;
use crate::server::core::{Core, Handled, Incoming, not_ready};
use crate::server::replicated_log::create_rooms;
use crate::server::replicated_log::login::validity::end_former_owners;
use crate::server::step::Step;

/// A RENAME has no room. Under this name its progress is kept in [`own_entries`](LogEngine::own_entries).
const NO_ROOM: &str = "";

pub(super) const HANDLER: Handler = Handler { tell, answer: resume, ..PLAIN };

/// The request waits until its entry is applied, and is then handled again.
pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    Rename { name }: Rename,
) -> Handled {
    let Incoming { conn, session, msg, step, .. } = request;
    check_id(msg)?;
    let waits = not_ready("the new name is not committed yet");
    let key = (session.to_string(), NO_ROOM.into());
    if let Some(own) = engine.own_entries.get(&key) {
        let applied = own.ok_or(waits)?;
        engine.own_entries.remove(&key);
        if applied.refusal().is_some() {
            return Err(taken());
        }
        request.send(core.ack(msg));
        return Ok(());
    }

    let is_used = core.presence.holder_of_name(&name, session, step.now).is_some();
    if is_used || engine.storage.account(&name).is_some() || engine.storage.is_erasing(&name) {
        return Err(taken());
    }
    let told = core.count_acquaintances(session) + core.presence.watchers.of(&name).count();
    // Another guest may take the name before this entry is applied.
    let content = NewName { name, free_at: engine.storage.applied() };
    engine.submit(core, request, request.entry(&content), 0)?;
    engine.own_entries.insert(key, None);
    core.charge(conn, REQUEST_WORK + told as u64 * NOTICE_WORK, step);
    Err(waits)
}

/// The session has its new name here, too.
fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    if let (Change::Rename(NewName { name, .. }), Some(session)) =
        (done.entry.change(), &done.entry.session)
        && let Some(notice) =
            notice_of(&engine.storage, done, Event::Rename(Rename { name: name.clone() }))
    {
        core.rename(session, &notice, name, done.step);
        end_former_owners(&engine.storage, core, name, done.step);
    }
}

/// A NOOP may have converted the names of data format 0. The rooms here then get their new names.
pub(super) fn follow_converted_names(
    engine: &mut LogEngine,
    core: &mut Core,
    done: &mut Committed,
) {
    if done.applied == Effect::Renamed {
        let renamed = core.managed_rooms.keys().filter(|room_id| !Name::is_valid(room_id));
        renamed.cloned().collect::<Vec<_>>().iter().for_each(|room_id| core.remove_room(room_id));
        create_rooms(&engine.storage, core);
    }
}

/// Gives each session the name that it has in the replicated state. The state may come from a snapshot, and another
/// server may have told an earlier name.
pub(crate) fn follow_names(storage: &ReplicatedStorage, core: &mut Core, step: &Step) {
    let new_name = |(session, info): (&String, &SessionInfo)| {
        let user = &storage.session(session)?.user;
        let name: Name = user.parse().ok().filter(|_| *user != info.user)?;
        Some((session.clone(), info.user.clone(), name))
    };
    let renamed: Vec<_> = core.presence.all().filter_map(new_name).collect();
    for (session, former, name) in renamed {
        let notice = Message::new(former, Event::Rename(Rename { name: name.clone() }));
        core.rename(&session, &notice, &name, step);
    }
}

impl Core {
    /// Gives `session` the name `name`, and tells those who know its user.
    fn rename(&mut self, session: &str, notice: &Message<Event>, name: &Name, step: &Step) {
        self.presence.rename(session, name);
        if let Some(client) = self.clients.get_mut(session) {
            client.user = name.as_str().into();
        }
        self.tell_acquaintances(name, &notice.to_frame(), false, step);
    }
}

fn taken() -> Refusal {
    Refusal::no_change(text!("the name is taken, or yours is that of an account; choose another"))
}
