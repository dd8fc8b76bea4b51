//! What applying an entry has done, or why it was refused.

use super::marks::FOLLOWED_MAX;
use super::marks::chosen::SAVED_MAX;
use super::marks::timers::{TIMER_BYTES_MAX, TIMERS_MAX};
use super::messages::pins::PINS_MAX;
use super::messages::revisions::{EMOJI_MAX, REACTIONS_MAX, VOTES_MAX};
use super::people::accounts::TOKENS_MAX;
use super::people::cards::PHOTO_BYTES_MAX;
use super::people::groups::GROUPS_MAX;
use super::people::organisation::INVITATIONS_MAX;
use super::people::sessions::SESSIONS_MAX;
use super::push::SUBSCRIPTIONS_MAX;
use super::rooms::rules::RULES_MAX;
use crate::domain::Index;
use crate::domain::input::quantity::size_text;
use crate::domain::sentence::{Sentence, text};
pub(crate) use crate::protocol::entry::denial::Denial;
use crate::protocol::{Cause, Change, Entry, Message, Refusal};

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

impl Denial {
    /// The refusal of `msg`, which only supplies names.
    pub(crate) fn of<C>(self, msg: &Message<C>) -> Refusal {
        Refusal { cause: self.cause(), ..self.in_words(&msg.sender_id, &msg.room_id, "") }
    }

    /// The same for an entry, which may name a message to delete.
    pub(crate) fn of_entry(self, entry: &Entry) -> Refusal {
        let target =
            if let Change::Delete(deletion) = entry.change() { &*deletion.target } else { "" };
        Refusal { cause: self.cause(), ..self.in_words(&entry.sender_id, &entry.room_id, target) }
    }

    pub(crate) fn cause(self) -> Cause {
        match self {
            Self::ForbiddenBecause((cause, _)) | Self::SiteBecause((cause, _)) => cause,
            Self::Site(_) => Cause::Sites,
            Self::KeyInUse => Cause::KeyInUse,
            Self::NoTimer => Cause::NoTimer,
            Self::RoomExists => Cause::RoomExists,
            Self::TooManyRooms => Cause::TooManyRooms,
            Self::TooManyDevices | Self::TooManyReactions | Self::TooManyVotes => Cause::FixedLimit,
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
    fn in_words(self, user: &str, room_id: &str, target: &str) -> Refusal {
        match self {
            Self::Expired => Refusal::session_expired(),
            Self::NotAuthenticated => Refusal::password_needed(user),
            Self::Moved => Refusal::session_moved(""),
            Self::NameInUse => Refusal::no_change(text!("another guest has this name")),
            Self::TooManySessions => Refusal::no_change(text!(
                "an account has at most {limit} sessions at a time; close one first",
                limit = SESSIONS_MAX
            )),
            Self::NotAllowed => Self::UNEXPLAINED.in_words(user, room_id, target),

            Self::NoUser => Refusal::unknown_user(text!("there is no user with this name")),
            Self::NoAccount => Refusal::no_change(text!("there is no account with this name")),
            Self::AccountExists => {
                Refusal::no_change(text!("there is an account with this name already"))
            }
            Self::WrongCode => Refusal::wrong_password(),
            Self::SignOn(reason)
            | Self::Forbidden(reason)
            | Self::ForbiddenBecause((_, reason)) => Refusal::not_allowed(Sentence::fixed(reason)),
            Self::Site(reason) | Self::SiteBecause((_, reason)) => {
                Refusal::no_change(Sentence::fixed(reason))
            }
            Self::Overtaken => {
                Refusal::no_change(text!("another change came while this one waited"))
            }
            Self::NoToken => Refusal::no_change(text!("the account has no such token")),
            Self::TooManyTokens => Refusal::no_change(text!(
                "an account has at most {limit} tokens; revoke some of them first",
                limit = TOKENS_MAX
            )),
            Self::TooManyDevices => Refusal::limit(text!(
                "at most {count} devices of an account get pushes",
                count = SUBSCRIPTIONS_MAX
            )),

            Self::RoomExists => Refusal::no_change(text!("there is a room with this name already")),
            Self::ClosedDefault => {
                Refusal::no_change(text!("a default room must be public, and not archived"))
            }
            Self::TooManyRooms => Refusal::limit(text!(
                "an account follows at most {count} rooms",
                count = FOLLOWED_MAX
            )),
            Self::TooManyRules => Refusal::no_change(text!(
                "a room has at most {limit} rules, such as bans; remove some of them first",
                limit = RULES_MAX
            )),
            Self::Banned => Refusal::banned(room_id),
            Self::InviteNeeded => Refusal::invite_needed(room_id),
            Self::KeyNeeded => Refusal::room_key_needed(room_id),
            Self::RoomFull => Refusal::room_full(room_id),

            Self::NotFound => Refusal::not_found(target),
            Self::NotYours => Refusal::not_yours(target),
            Self::NoMessage(index) => Refusal::not_found(index),
            Self::NotSender => Self::NO_SENDER.in_words(user, room_id, target),
            Self::KeyInUse => Refusal::no_change(text!("another message has this key")),
            Self::TooManyReactions => Refusal::limit(text!(
                "a message can have at most {emoji} different emoji, and {count} reactions",
                emoji = EMOJI_MAX,
                count = REACTIONS_MAX
            )),
            Self::TooManyVotes => Refusal::limit(text!(
                "a poll takes at most {limit} votes and other reactions",
                limit = VOTES_MAX
            )),
            Self::TooManyPins => {
                Refusal::no_change(text!("a room has at most {count} pins", count = PINS_MAX))
            }
            Self::TooManySaved => Refusal::no_change(text!(
                "you can save at most {count} messages",
                count = SAVED_MAX
            )),
            Self::TooManyInvitations => Refusal::no_change(text!(
                "at most {count} invitation links can be open; revoke one first",
                count = INVITATIONS_MAX
            )),
            Self::NoTimer => {
                Refusal::no_change(text!("there is no such timer; it has fired, or was cancelled"))
            }
            Self::TooManyTimers => Refusal::no_change(text!(
                "you can have {count} timers, with {bytes} bytes in all",
                count = TIMERS_MAX,
                bytes = TIMER_BYTES_MAX
            )),
            Self::TooManyGroups => {
                Refusal::no_change(text!("a team has at most {count} groups", count = GROUPS_MAX))
            }
            Self::NoPhoto => Refusal::no_change(text!(
                "a photo is a picture up to {count} bytes",
                count = PHOTO_BYTES_MAX
            )),

            Self::NoFile => Refusal::no_change(text!(
                "there is no such file, or it has expired; a message takes 10"
            )),
            Self::QuotaExceeded(quota) => {
                let text =
                    text!("your files would exceed the quota of {size}", size = size_text(quota));
                Refusal::limit_of(text, "--file-quota")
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
    use crate::protocol::RecordType;

    #[test]
    fn every_denial_has_a_text_with_its_values() {
        let entry = Message::of(RecordType::Chat, "ana").in_room("lobby");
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
