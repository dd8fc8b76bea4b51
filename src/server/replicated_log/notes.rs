//! TOPIC, MODE, KICK, AWAY and READ: changes that users make to rooms and to what others know of them.
//!
//! ```text
//!   client ─TOPIC─▶ request_note ──▶ log ──▶ every server: tell_note ─▶ members here
//!   client ◀─ACK── answer ◀──────────────────┘
//! ```
//!
//! Whether a change is allowed is decided when its entry is applied, so all servers agree. A change that changes nothing
//! is only acknowledged. The leader drops [changes](super::changes) that are late or repeated.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::LogEngine;
use super::chat::refused;
use crate::domain::content::{
    Away, Kick, Mode, ModeChange, Position, ReadMarker, RoomStatus, Rule, TopicChange,
};
use crate::domain::request_checks::{check_id, check_name, invalid, parse};
use crate::domain::stamped_chat::as_shown;
use crate::domain::{Content, Frame, Index, Message, MessageType};
use crate::error::RequestError;
use crate::network::ConnId;
use crate::server::chat_state::rooms::RoomRules;
use crate::server::chat_state::{Applied, Refusal};
use crate::server::core::Core;
use crate::server::core::connections::Blocked;
use crate::server::core::limits::{ENTRY_WORK, NOTICE_WORK, REQUEST_WORK, SHORT_BYTES};
use crate::server::engine::CoreEvent;
use crate::server::step::Step;

/// A room with this many moderators gets no further one. Each STATUS lists them.
const MODERATORS_MAX: usize = 50;
/// The longest topic, in bytes.
const TOPIC_BYTES_MAX: usize = 1000;
/// The longest reason of a KICK, and the longest text of an AWAY, in bytes.
const REASON_BYTES_MAX: usize = 500;

/// Parses the content, whose text may have `bytes_max` bytes. Returns it without unknown fields, for the log.
fn checked<T: DeserializeOwned + Serialize>(
    msg: &Message,
    text: impl Fn(&T) -> &str,
    bytes_max: usize,
) -> Result<Content, RequestError> {
    let content: T = parse(msg)?;
    if text(&content).len() > bytes_max {
        return Err(invalid(msg, &format!("the text has more than {bytes_max} bytes")));
    }
    Ok(Content::object(&content))
}

impl LogEngine {
    /// The entry of a waiting JOIN_ROOM or RENAME was applied. Returns false if `entry` is another one.
    pub(super) fn own_entry_applied(
        &mut self,
        conn: ConnId,
        entry: &Message,
        applied: Applied,
        step: &Step,
    ) -> bool {
        if !matches!(entry.message_type, MessageType::JoinRoom | MessageType::Rename) {
            return false;
        }
        let key = (entry.session.clone().unwrap_or_default(), entry.room_id.clone());
        if let Some(own) = self.own_entries.get_mut(&key) {
            *own = Some(applied);
        }
        step.cm.resume(conn);
        true
    }

    /// Forwards TOPIC, MODE, KICK, AWAY or READ of a client to the leader.
    pub(super) fn request_note(
        &mut self,
        core: &mut Core,
        session: &str,
        msg: &Message,
        step: &Step,
    ) -> Result<(), Blocked> {
        let message_id = &msg.message_id;
        check_id(msg)?;
        if msg.message_type == MessageType::Read {
            self.must_be_in(core, session, msg)?;
        }
        let content = check_note(core, session, msg)?;
        if let Ok(Mode { change: ModeChange::Moderator(_) }) = content.parse()
            && self.storage.moderators(&msg.room_id).nth(MODERATORS_MAX - 1).is_some()
        {
            return Err(refused(Refusal::TooManyRules, message_id, msg).into());
        }
        if let (MessageType::Kick, Ok(Kick { user, .. })) = (msg.message_type, content.parse())
            && !self.storage.may_shut_out(session, &user, &msg.room_id)
        {
            return Err(refused(Refusal::NotAllowed, message_id, msg).into());
        }
        core.may_write(session, message_id, step)?;
        self.may_forward(session, message_id)?;
        let Some(client) = core.clients.get(session) else { return Ok(()) };
        let (conn, user) = (client.conn, client.user.clone());
        let mut placed = Message::new(msg.message_type, &*user).with_id(message_id);
        if msg.message_type != MessageType::Away {
            placed.room_id.clone_from(&msg.room_id);
        }
        let told = match msg.message_type {
            MessageType::Away => core.count_acquaintances(session),
            MessageType::Read => core.presence.sessions_of(&user).len().saturating_sub(1),
            _ => {
                // After a change, each server compares the masks again.
                let rules = self.storage.rules(&msg.room_id).map_or(0, RoomRules::count);
                core.presence.count_sessions_in(&msg.room_id) + rules
            }
        };
        placed.content = content;
        placed.session = Some(session.into());
        let bytes = placed.serialize().len();
        self.forward(conn, session, placed, step);
        core.charge(conn, REQUEST_WORK + told as u64 * NOTICE_WORK, step);
        core.charge_user(conn, ENTRY_WORK, step);
        core.note_written(session, 1, bytes, step);
        Ok(())
    }

    /// What users are told about a change.
    pub(super) fn notice_of(&self, entry: &Message) -> Message {
        Message { timestamp: Some(self.storage.log_time_ms()), ..as_shown(entry) }
    }

    /// A change was applied: tells the users here whom it concerns.
    pub(super) fn tell_note(&mut self, core: &mut Core, entry: &Message, step: &Step) {
        let mut notice = self.notice_of(entry);
        if entry.message_type == MessageType::Topic {
            // The history has it too: who returns does not need it again.
            notice.position = entry.seq.map(Position::Sequence);
        }
        if entry.message_type == MessageType::Read {
            // The requested time may be in the future.
            let until = self.storage.read_until(&entry.sender_id, &entry.room_id);
            notice = notice.with_content(&ReadMarker { until: until.unwrap_or_default() });
        }
        if let Ok(Mode { change: ModeChange::Rule(Rule::Key(_)) }) = entry.content.parse() {
            // Who was removed could return with it.
            let change = ModeChange::Rule(Rule::Key(String::new()));
            notice = notice.with_content(&Mode { change });
        }
        let frame = notice.to_frame();
        match entry.message_type {
            MessageType::Kick => {
                if let Ok(Kick { user, .. }) = entry.content.parse() {
                    self.kick(core, &user, &entry.room_id, &frame, step);
                }
            }
            MessageType::Away => core.tell_acquaintances(&entry.sender_id, &frame, true, step),
            MessageType::Read => {
                for session in core.presence.sessions_of(&entry.sender_id) {
                    if let Some(client) = core.clients.get(session) {
                        step.cm.send_to_conn(client.conn, &frame);
                    }
                }
            }
            _ => core.show(&entry.room_id, &frame, step),
        }
    }

    /// After a join: tells the other members here if the user of `session` is away.
    pub(super) fn tell_if_away(&self, core: &Core, session: &str, room_id: &str, step: &Step) {
        let Some(info) = core.presence.get(session) else { return };
        let notes = self.storage.user_notes(&info.user).filter(|notes| !notes.away.is_empty());
        if let Some(notes) = notes {
            let away = Away { text: notes.away.clone() };
            let notice = Message::new(MessageType::Away, &*info.user).in_room(room_id);
            core.notify_members(&notice.with_content(&away), session, step);
        }
    }

    /// Removes the sessions of `user`, on all servers, from `room_id`.
    fn kick(&mut self, core: &mut Core, user: &str, room_id: &str, notice: &Frame, step: &Step) {
        let sessions = core.presence.sessions_of(user).iter();
        let sessions: Vec<String> =
            sessions.filter(|session| core.presence.is_in(session, room_id)).cloned().collect();
        if !sessions.is_empty() {
            core.show(room_id, notice, step);
        }
        for session in sessions {
            self.remove_from_room(core, &session, room_id);
        }
    }

    /// Ends the membership of `session` in `room_id`, without a notice.
    pub(super) fn remove_from_room(&mut self, core: &mut Core, session: &str, room_id: &str) {
        self.end_replays(session, Some(room_id));
        if let Some(room) = core.managed_rooms.get_mut(room_id) {
            room.remove_client(session);
        }
        core.presence.leave(session, room_id);
        core.agenda.push(CoreEvent::RoomChanged(room_id.into()));
    }

    /// After a snapshot was loaded: removes the clients here that were removed from rooms by entries after the index
    /// `after`, and tells them by whom.
    pub(super) fn follow_removals(&mut self, core: &mut Core, after: Index, step: &Step) {
        let mut removed = Vec::new();
        for (session, client) in &core.clients {
            let rooms = core.presence.get(session).map_or(&[][..], |info| &info.rooms);
            removed.extend(rooms.iter().filter_map(|room_id| {
                let by = self.storage.removal(&client.user, room_id, after)?.by.clone();
                Some((session.clone(), client.user.clone(), room_id.clone(), by))
            }));
        }
        for (session, user, room_id, by) in removed {
            if let Ok(user) = user.parse() {
                let kick = Kick { user, reason: String::new() };
                let notice = Message::new(MessageType::Kick, by).in_room(&room_id);
                core.show(&room_id, &notice.with_content(&kick).to_frame(), step);
            }
            self.remove_from_room(core, &session, &room_id);
        }
    }

    /// Adds to `room` its topic, its moderators, its rules, and who of the listed members is away. A room can have hundreds of
    /// rules for some users, so these are only told if the room `is_alone` in the status.
    pub(super) fn describe_room(&self, core: &Core, room: &mut RoomStatus, is_alone: bool) {
        room.moderators = self.storage.moderators(&room.room_id).cloned().collect();
        room.rules = self.storage.told_rules(&room.room_id, is_alone);
        room.topic = self.storage.rules(&room.room_id).and_then(|rules| rules.topic.clone());
        let away = room.members.iter().filter_map(|user| {
            let said = self.storage.user_notes(user).map_or("", |notes| &notes.away);
            (!said.is_empty() || !core.presence.is_connected(user))
                .then(|| (user.clone(), said.into()))
        });
        room.away = away.collect();
    }
}

/// Checks a request as far as this server can. Returns its content.
fn check_note(core: &Core, session: &str, msg: &Message) -> Result<Content, Blocked> {
    let room_id = &msg.room_id;
    if !matches!(msg.message_type, MessageType::Read | MessageType::Away) {
        check_name(msg, "room name", room_id)?;
        core.must_be_member(session, msg)?;
    }
    let content = match msg.message_type {
        MessageType::Topic => checked(msg, |it: &TopicChange| &it.text, TOPIC_BYTES_MAX)?,
        MessageType::Mode => {
            if let Mode { change: ModeChange::Rule(rule) } = parse(msg)?
                && let Some(fault) = rule.fault()
            {
                return Err(invalid(msg, fault).into());
            }
            // A rule that is removed need not be valid, but it is in the log, too.
            if matches!(&msg.content, Content::Object(raw) if raw.get().len() > SHORT_BYTES) {
                return Err(invalid(msg, "the rule is too long").into());
            }
            checked(msg, |_: &Mode| "", 0)?
        }
        MessageType::Kick => checked(msg, |it: &Kick| &it.reason, REASON_BYTES_MAX)?,
        MessageType::Away => checked(msg, |it: &Away| &it.text, REASON_BYTES_MAX)?,
        _ => checked(msg, |_: &ReadMarker| "", 0)?,
    };
    if msg.message_type == MessageType::Kick {
        let Kick { user, .. } = parse(msg)?;
        if !core.presence.has_other_session(&user, room_id, "") {
            let reason = format!("{user} is not in {room_id}");
            let message_id = msg.message_id.clone();
            return Err(RequestError::UnknownUser { message_id, reason }.into());
        }
    }
    Ok(content)
}
