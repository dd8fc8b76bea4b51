//! The end of the pipeline: a client learns what its entry has done.

use super::{LogEngine, handler_of};
use crate::domain::content::{Deletion, FileNumber, Position};
use crate::domain::keyed_id::KeyedId;
use crate::domain::{Entry, Kind, Message, RequestError};
use crate::input::quantity::size_text;
use crate::network::ConnId;
use crate::server::chat_state::files::Reservation;
use crate::server::chat_state::push::SUBSCRIPTIONS_MAX;
use crate::server::chat_state::revisions::{EMOJI_MAX, REACTIONS_MAX, target_of};
use crate::server::chat_state::{Applied, FOLLOWED_MAX, Refusal};
use crate::server::core::Core;
use crate::server::step::Step;

/// An entry that was applied, and the connection that waits for it.
#[derive(Clone, Debug)]
pub(crate) struct Answer {
    pub(crate) conn: ConnId,
    pub(crate) entry: Entry,
    /// The effect of the entry.
    pub(crate) applied: Applied,
}

impl Answer {
    /// The session that submitted the entry.
    pub(crate) fn session(&self) -> &str {
        self.entry.session.as_deref().unwrap_or_default()
    }

    /// Whether the session still has the connection.
    pub(crate) fn is_connected(&self, core: &Core) -> bool {
        core.is_connection_of(self.conn, self.session())
    }

    /// Sends an error for the request `message_id` if the entry was refused. Returns whether it was.
    pub(crate) fn refuse(&self, core: &mut Core, message_id: &str, step: &Step) -> bool {
        let Applied::Refused(refusal) = self.applied else { return false };
        if refusal == Refusal::Expired {
            // The session cannot resume; its client begins a new one under the same name.
            core.session_left(self.session(), step);
        }
        core.refuse(self.conn, &refused(refusal, message_id, &self.entry), step);
        true
    }
}

impl LogEngine {
    /// Answers now. For an entry of a room's history, waits until its session has received the earlier ones.
    pub(crate) fn answer(&mut self, core: &mut Core, answer: Answer, step: &Step) {
        let Answer { entry, .. } = &answer;
        if entry.rules().in_history && self.feeds.is_replaying(answer.session(), &entry.room_id) {
            self.feeds.hold(answer);
        } else {
            (handler_of(entry).answer)(self, core, &answer, step);
        }
    }

    /// The usual answer: ACK or ERROR, if the client is still connected.
    pub(crate) fn acknowledge(&mut self, core: &mut Core, answer: &Answer, step: &Step) {
        if answer.is_connected(core) && !answer.refuse(core, &answer.entry.message_id, step) {
            self.send_ack(core, answer.conn, &answer.entry, step);
        }
    }

    /// Acknowledges a committed `entry`. Its sender has already received it, if it is a member.
    pub(crate) fn send_ack(&self, core: &Core, conn: ConnId, entry: &Message, step: &Step) {
        let mut ack = core.ack(entry).in_room(&entry.room_id);
        if entry.session.as_ref().is_some_and(|it| core.is_member_here(it, &entry.room_id)) {
            ack.position = Some(Position::Sequence(self.storage.applied()));
        }
        if self.listeners.is_visitor(conn) {
            // It was not sent its message, which has the index.
            let earlier = self.storage.find_keyed(entry, 0).and_then(Result::ok);
            ack.seq = earlier.or(entry.seq);
        }
        step.cm.send_to_conn(conn, &ack.to_frame());
    }
}

/// The error for a client whose role is too low, or that a room does not let in.
pub(crate) fn not_allowed(message_id: String) -> RequestError {
    let reason = "your role, the access list or the rules of the room do not allow this".into();
    RequestError::NotAllowed { message_id, reason }
}

/// The error for a client whose `entry` was refused.
pub(crate) fn refused(refusal: Refusal, message_id: &str, entry: &Message) -> RequestError {
    let (message_id, room_id) = (message_id.to_string(), entry.room_id.clone());
    let target = || match target_of(entry) {
        Some(index) => index.to_string(),
        None => entry.content.parse::<Deletion>().unwrap_or_default().target,
    };
    let is_about_file = entry.kind() == Kind::Chat
        || entry.content.parse::<FileNumber>().is_ok()
        || entry.kind() == Kind::Upload;
    let limit = |message_id, reason| RequestError::LimitReached { message_id, reason };
    match refusal {
        Refusal::Expired => RequestError::SessionExpired { message_id },
        Refusal::NotAuthenticated => {
            RequestError::PasswordNeeded { message_id, name: entry.sender_id.clone() }
        }
        Refusal::NotFound if is_about_file => {
            no_change(message_id, "there is no such file, or it has expired; a message takes 10")
        }
        Refusal::TooManyRules if let Ok(Reservation { quota, .. }) = entry.content.parse() => {
            limit(
                message_id,
                format!("your files would exceed the quota of {} (--file-quota)", size_text(quota)),
            )
        }
        Refusal::NotFound => RequestError::NotFound { message_id, target: target() },
        Refusal::NotYours if entry.rules().since.is_some() => RequestError::NotAllowed {
            message_id,
            reason: "only its sender edits a message".into(),
        },
        Refusal::NotYours => RequestError::NotYours { message_id, target: target() },
        Refusal::NotAllowed => not_allowed(message_id),
        Refusal::NoUser => {
            let reason = "there is no user with this name".into();
            RequestError::UnknownUser { message_id, reason }
        }
        Refusal::NoAccount => no_change(message_id, "there is no account with this name"),
        Refusal::AccountExists => {
            no_change(message_id, "there is an account with this name already")
        }
        Refusal::NoToken => no_change(message_id, "the account has no such token"),
        Refusal::TooManyTokens => {
            no_change(message_id, "the account has too many tokens; revoke some of them first")
        }
        Refusal::TooManyRules if entry.kind() == Kind::React => limit(
            message_id,
            format!("a message takes {EMOJI_MAX} different emoji, and {REACTIONS_MAX} reactions"),
        ),
        Refusal::TooManyRules if entry.kind() == Kind::Follow => {
            limit(message_id, format!("an account follows at most {FOLLOWED_MAX} rooms"))
        }
        Refusal::TooManyRules if entry.kind() == Kind::Push => limit(
            message_id,
            format!("at most {SUBSCRIPTIONS_MAX} devices of an account get pushes"),
        ),
        Refusal::NameInUse if entry.kind() == Kind::Create => {
            no_change(message_id, "there is a room with this name already")
        }
        Refusal::TooManyRules => {
            no_change(message_id, "the room has too many rules; remove some of them first")
        }
        Refusal::NameInUse if KeyedId::parse(&entry.message_id).is_some() => {
            no_change(message_id, "another message has this key")
        }
        Refusal::NameInUse => no_change(message_id, "another guest has this name"),
        Refusal::Moved => RequestError::SessionMoved { node: String::new() },
        Refusal::TooManySessions => no_change(message_id, "the account has too many sessions"),
        Refusal::Banned => RequestError::Banned { message_id, room_id },
        Refusal::InviteNeeded => RequestError::InviteNeeded { message_id, room_id },
        Refusal::KeyNeeded => RequestError::RoomKeyNeeded { message_id, room_id },
        Refusal::RoomFull => RequestError::RoomFull { message_id, room_id },
    }
}

fn no_change(message_id: String, reason: &str) -> RequestError {
    RequestError::ChangeRefused { message_id, reason: reason.into(), later: false }
}
