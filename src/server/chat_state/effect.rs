//! What applying an entry has done, or why it was refused.

use super::change::Change;
use super::marks::FOLLOWED_MAX;
use super::marks::chosen::SAVED_MAX;
use super::marks::timers::{TIMER_BYTES_MAX, TIMERS_MAX};
use super::messages::pins::PINS_MAX;
use super::messages::revisions::{EMOJI_MAX, REACTIONS_MAX};
use super::people::cards::PHOTO_BYTES_MAX;
use super::people::groups::GROUPS_MAX;
use super::people::organisation::INVITATIONS_MAX;
use super::push::SUBSCRIPTIONS_MAX;
use crate::domain::input::quantity::size_text;
use crate::domain::refusal_text::{RefusalText, text};
use crate::domain::{Cause, Index, Message, RefusedRequest, RequestError};

/// The effect of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// A new message was stored, as the room's last one.
    Stored,
    /// The entry repeats an earlier one.
    Duplicate,
    /// The message at this index was deleted.
    Deleted(Index),
    /// The session was registered, or renewed.
    Registered,
    /// An account was changed.
    Managed,
    /// The rules of a room, or what a user tells others, changed.
    Noted,
    /// Users and rooms were renamed, because their old names do not follow the grammar of names.
    Renamed,
    /// The entry was refused, and did nothing.
    Refused(Denial),
    /// It waits for another site, under this number.
    Deferred(u64),
    /// The entry does not concern the chat.
    Nothing,
}

impl Effect {
    /// Why the entry was refused, if it was.
    pub(crate) fn refusal(self) -> Option<Denial> {
        if let Self::Refused(refusal) = self { Some(refusal) } else { None }
    }
}

/// Why an entry was refused. It is made where the rule is checked, and [`to_error`](Self::to_error) has its words.
/// Sites store and exchange the names of the variants.
///
/// Do not reword a denial that a CHAT can meet. A refused scheduled message returns to its owner with these words, so they become part
/// of the replicated state, which must be equal on servers of different versions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[cfg_attr(test, derive(strum::EnumIter))]
#[serde(rename_all = "snake_case")]
#[expect(private_interfaces, reason = "other crates only drop it")]
pub enum Denial {
    /// The session or the message id has expired: the message may have been applied before.
    Expired,
    /// The user name has an account, and the session has not logged in to it, or its login is over.
    NotAuthenticated,
    /// The session has connected to another server since.
    Moved,
    NameInUse,
    TooManySessions,
    /// A right is lacking, for a reason that is not known here.
    NotAllowed,
    /// A right is lacking. The [text](super::refusals) names the right, and who can help.
    #[serde(rename = "not_allowed", skip_deserializing)]
    Forbidden(#[serde(skip)] &'static str),
    /// The same, with a cause on which programs act.
    #[serde(rename = "not_allowed", skip_deserializing)]
    ForbiddenBecause(#[serde(skip)] (Cause, &'static str)),
    NoUser,
    NoAccount,
    AccountExists,
    NoToken,
    TooManyTokens,
    TooManyDevices,
    /// The code of the second factor is wrong or used, or came during a pause.
    WrongCode,
    /// A sign-on is refused for this reason.
    SignOn(#[serde(skip)] &'static str),
    /// The sites cannot do it, for this reason.
    Site(#[serde(skip)] &'static str),
    /// The same, with a cause on which programs act.
    #[serde(rename = "site", skip_deserializing)]
    SiteBecause(#[serde(skip)] (Cause, &'static str)),
    /// It has waited for another site, where the rights have changed meanwhile.
    Overtaken,

    RoomExists,
    ClosedDefault,
    TooManyRooms,
    TooManyRules,
    Banned,
    InviteNeeded,
    KeyNeeded,
    RoomFull,

    /// The message to delete is not in the room.
    NotFound,
    /// The message to delete is another user's.
    NotYours,
    /// The room has no message with this index.
    NoMessage(Index),
    NotSender,
    KeyInUse,
    TooManyReactions,
    TooManyPins,
    TooManySaved,
    TooManyInvitations,
    NoPhoto,
    NoTimer,
    TooManyTimers,
    TooManyGroups,

    NoFile,
    /// The files of the account would have more than these bytes.
    QuotaExceeded(u64),
}

impl Denial {
    /// The refusal of the request `id`. Its `entry` only supplies names.
    pub(crate) fn to_error(self, id: &str, entry: &Message) -> RefusedRequest {
        RefusedRequest { cause: self.cause(), ..self.in_words(id, entry) }
    }

    pub(crate) fn cause(self) -> Cause {
        match self {
            Self::ForbiddenBecause((cause, _)) | Self::SiteBecause((cause, _)) => cause,
            Self::Site(_) => Cause::Sites,
            Self::KeyInUse => Cause::KeyInUse,
            Self::NoTimer => Cause::NoTimer,
            Self::RoomExists => Cause::RoomExists,
            Self::TooManyRooms => Cause::TooManyRooms,
            _ => Cause::Other,
        }
    }

    /// The words of a denial for a missing right or from the sites, which brings its own.
    pub(crate) fn own_words(self) -> Option<&'static str> {
        match self {
            Self::Forbidden(words)
            | Self::ForbiddenBecause((_, words))
            | Self::Site(words)
            | Self::SiteBecause((_, words)) => Some(words),
            _ => None,
        }
    }

    #[expect(clippy::too_many_lines, reason = "one table, with a row for each denial")]
    fn in_words(self, id: &str, entry: &Message) -> RefusedRequest {
        use RequestError as E;
        let (message_id, room_id) = (id.to_string(), entry.room_id.clone());
        let target = || match Change::of(entry) {
            Change::Delete(deletion) => deletion.target,
            _ => String::new(),
        };
        let limit = |text: RefusalText| text.limit(id);
        let no_change = |text: RefusalText| text.no_change(id);
        match self {
            Self::Expired => E::SessionExpired { message_id }.into(),
            Self::NotAuthenticated => {
                E::PasswordNeeded { message_id, name: entry.sender_id.clone() }.into()
            }
            Self::Moved => E::SessionMoved { node: String::new() }.into(),
            Self::NameInUse => no_change(text!("another guest has this name")),
            Self::TooManySessions => no_change(text!("the account has too many sessions")),
            Self::NotAllowed => Self::UNEXPLAINED.in_words(id, entry),

            Self::NoUser => text!("there is no user with this name")
                .refusal(|reason| E::UnknownUser { message_id, reason }),
            Self::NoAccount => no_change(text!("there is no account with this name")),
            Self::AccountExists => no_change(text!("there is an account with this name already")),
            Self::WrongCode => E::WrongPassword { message_id }.into(),
            Self::SignOn(reason)
            | Self::Forbidden(reason)
            | Self::ForbiddenBecause((_, reason)) => {
                RefusalText::fixed(reason).refusal(|reason| E::NotAllowed { message_id, reason })
            }
            Self::Site(reason) | Self::SiteBecause((_, reason)) => {
                no_change(RefusalText::fixed(reason))
            }
            Self::Overtaken => no_change(text!("another change came while this one waited")),
            Self::NoToken => no_change(text!("the account has no such token")),
            Self::TooManyTokens => {
                no_change(text!("the account has too many tokens; revoke some of them first"))
            }
            Self::TooManyDevices => limit(text!(
                "at most {count} devices of an account get pushes",
                count = SUBSCRIPTIONS_MAX
            )),

            Self::RoomExists => no_change(text!("there is a room with this name already")),
            Self::ClosedDefault => {
                no_change(text!("a default room must be public, and not archived"))
            }
            Self::TooManyRooms => {
                limit(text!("an account follows at most {count} rooms", count = FOLLOWED_MAX))
            }
            Self::TooManyRules => {
                no_change(text!("the room has too many rules; remove some of them first"))
            }
            Self::Banned => E::Banned { message_id, room_id }.into(),
            Self::InviteNeeded => E::InviteNeeded { message_id, room_id }.into(),
            Self::KeyNeeded => E::RoomKeyNeeded { message_id, room_id }.into(),
            Self::RoomFull => E::RoomFull { message_id, room_id }.into(),

            Self::NotFound => E::NotFound { message_id, target: target() }.into(),
            Self::NotYours => E::NotYours { message_id, target: target() }.into(),
            Self::NoMessage(index) => E::NotFound { message_id, target: index.to_string() }.into(),
            Self::NotSender => Self::NO_SENDER.in_words(id, entry),
            Self::KeyInUse => no_change(text!("another message has this key")),
            Self::TooManyReactions => limit(text!(
                "a message can have at most {emoji} different emoji, and {count} reactions",
                emoji = EMOJI_MAX,
                count = REACTIONS_MAX
            )),
            Self::TooManyPins => {
                no_change(text!("a room has at most {count} pins", count = PINS_MAX))
            }
            Self::TooManySaved => {
                no_change(text!("you can save at most {count} messages", count = SAVED_MAX))
            }
            Self::TooManyInvitations => no_change(text!(
                "at most {count} invitation links can be open; revoke one first",
                count = INVITATIONS_MAX
            )),
            Self::NoTimer => {
                no_change(text!("there is no such timer; it has fired, or was cancelled"))
            }
            Self::TooManyTimers => no_change(text!(
                "you can have {count} timers, with {bytes} bytes in all",
                count = TIMERS_MAX,
                bytes = TIMER_BYTES_MAX
            )),
            Self::TooManyGroups => {
                no_change(text!("a team has at most {count} groups", count = GROUPS_MAX))
            }
            Self::NoPhoto => no_change(text!(
                "a photo is a picture up to {count} bytes",
                count = PHOTO_BYTES_MAX
            )),

            Self::NoFile => {
                no_change(text!("there is no such file, or it has expired; a message takes 10"))
            }
            Self::QuotaExceeded(quota) => {
                let text =
                    text!("your files would exceed the quota of {size}", size = size_text(quota));
                RefusedRequest::limit(id, text, "--file-quota")
            }
        }
    }
}

/// Whether a note has changed something, or why it is refused.
pub(crate) type Noted = Result<bool, Denial>;

/// The effect of a note.
pub(crate) fn noted(noted: Noted) -> Effect {
    match noted {
        Ok(true) => Effect::Noted,
        Ok(false) => Effect::Duplicate,
        Err(refusal) => Effect::Refused(refusal),
    }
}

#[cfg(test)]
mod tests {
    use strum::IntoEnumIterator;

    use super::*;
    use crate::domain::Kind;

    #[test]
    fn every_denial_has_a_text_with_its_values() {
        let entry = Message::of(Kind::Chat, "ana").in_room("lobby");
        for denial in Denial::iter() {
            let text = denial.of(&entry).text;
            text.unwrap_or_else(|| panic!("{denial:?} has no text")).assert_complete();
        }
    }

    #[test]
    fn a_cause_does_not_change_what_sites_store_and_exchange() {
        let json = |denial: Denial| serde_json::to_string(&denial).unwrap();
        assert_eq!(json(Denial::ARCHIVED), "\"not_allowed\"");
        assert_eq!(json(Denial::SiteBecause((Cause::SiteUnavailable, "words"))), "\"site\"");
        assert_eq!(json(Denial::Site("words")), "\"site\"");
        for denial in [Denial::KeyInUse, Denial::NoTimer, Denial::Site("words")] {
            let received: Denial = serde_json::from_str(&json(denial)).unwrap();
            assert_eq!(received.cause(), denial.cause());
        }
    }
}
