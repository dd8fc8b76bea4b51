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

use super::LogEngine;
use crate::domain::content::{NewName, Rename};
use crate::domain::ids::Name;
use crate::domain::request_checks::{check_id, parse};
use crate::domain::{Message, MessageType};
use crate::error::RequestError;
use crate::network::ConnId;
use crate::server::chat_state::Applied;
use crate::server::core::Core;
use crate::server::core::clients::not_ready;
use crate::server::core::connections::Blocked;
use crate::server::core::limits::{NOTICE_WORK, REQUEST_WORK};
use crate::server::core::presence::SessionInfo;
use crate::server::step::Step;

/// A RENAME has no room. Under this name its progress is kept in [`own_entries`](LogEngine::own_entries).
const NO_ROOM: &str = "";

impl LogEngine {
    /// Handles RENAME of a client. It waits until its entry is applied.
    pub(super) fn rename(
        &mut self,
        core: &mut Core,
        conn: ConnId,
        session: &str,
        msg: &Message,
        step: &Step,
    ) -> Result<(), Blocked> {
        let message_id = &msg.message_id;
        check_id(msg)?;
        let key = (session.to_string(), NO_ROOM.to_string());
        match self.own_entries.get(&key) {
            Some(None) => return Err(not_ready(message_id, "the new name is not committed yet")),
            Some(Some(Applied::Refused(_))) => {
                self.own_entries.remove(&key);
                return Err(taken(msg).into());
            }
            Some(Some(_)) => {
                self.own_entries.remove(&key);
                step.cm.send_to_conn(conn, &core.ack(msg).to_frame());
                return Ok(());
            }
            None => {}
        }
        let rename: Rename = parse(msg)?;
        let is_used = core.presence.holder_of_name(&rename.name, session, step.now).is_some();
        if is_used
            || self.storage.account(&rename.name).is_some()
            || self.storage.is_erasing(&rename.name)
        {
            return Err(taken(msg).into());
        }
        core.may_write(session, message_id, step)?;
        self.may_forward(session, message_id)?;
        let Some(client) = core.clients.get(session) else { return Ok(()) };
        let told =
            core.count_acquaintances(session) + core.presence.watchers.of(&rename.name).count();
        // Another guest may take the name before this entry is applied.
        let content = NewName { name: rename.name, free_at: self.storage.applied() };
        let entry = Message::new(MessageType::Rename, &*client.user);
        self.forward(conn, session, entry.with_id(message_id).with_content(&content), step);
        self.own_entries.insert(key, None);
        core.note_written(session, 1, 0, step);
        core.charge(conn, REQUEST_WORK + told as u64 * NOTICE_WORK, step);
        Err(not_ready(message_id, "the new name is not committed yet"))
    }

    /// A RENAME was applied: the session has its new name here, too.
    pub(super) fn renamed(&self, core: &mut Core, entry: &Message, step: &Step) {
        if let (Some(session), Ok(rename)) = (&entry.session, entry.content.parse::<Rename>()) {
            core.rename(session, &self.notice_of(entry).with_content(&rename), &rename.name, step);
            self.end_former_owners(core, &rename.name, step);
        }
    }

    /// A guest may have taken the name `user`: ends the sessions here that had it before. One of them may have returned while the entry
    /// was on its way.
    pub(super) fn end_former_owners(&self, core: &mut Core, user: &str, step: &Step) {
        let sessions = core.presence.sessions_of(user).iter();
        let former = sessions.filter(|session| !self.storage.has_name(session, user));
        let here =
            former.filter_map(|session| Some((session.clone(), core.clients.get(session)?.conn)));
        for (session, conn) in here.collect::<Vec<_>>() {
            core.session_left(&session, step);
            core.refuse(conn, &RequestError::SessionExpired { message_id: String::new() }, step);
        }
    }

    /// Gives each session the name that it has in the replicated state. The state may come from a snapshot, and another
    /// server may have told an earlier name.
    pub(super) fn follow_names(&self, core: &mut Core, step: &Step) {
        let new_name = |(session, info): (&String, &SessionInfo)| {
            let user = &self.storage.session(session)?.user;
            let name: Name = user.parse().ok().filter(|_| *user != info.user)?;
            Some((session.clone(), info.user.clone(), name))
        };
        let renamed: Vec<_> = core.presence.all().filter_map(new_name).collect();
        for (session, former, name) in renamed {
            let notice = Message::new(MessageType::Rename, former);
            let notice = notice.with_content(&Rename { name: name.clone() });
            core.rename(&session, &notice, &name, step);
        }
    }
}

impl Core {
    /// Gives `session` the name `name`, and tells those who know its user.
    fn rename(&mut self, session: &str, notice: &Message, name: &Name, step: &Step) {
        self.presence.rename(session, name);
        if let Some(client) = self.clients.get_mut(session) {
            client.user = name.as_str().into();
        }
        self.tell_acquaintances(name, &notice.to_frame(), false, step);
    }
}

fn taken(msg: &Message) -> RequestError {
    let reason = "the name is taken, or yours is that of an account; choose another".into();
    RequestError::ChangeRefused { message_id: msg.message_id.clone(), reason, later: false }
}
