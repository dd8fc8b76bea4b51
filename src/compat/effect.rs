//! What applying an entry has done, or why it was refused. The program uses [`Effect`] and [`Denial`].

use crate::domain::{Entry, Index};
use crate::server::chat_state::{Denial, Effect, ReplicatedStorage};

/// The effect of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Applied {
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
    Refused(Refusal),
    /// The entry does not concern the chat.
    Nothing,
}

impl Applied {
    /// Why the entry was refused, if it was.
    pub fn refusal(self) -> Option<Refusal> {
        if let Self::Refused(refusal) = self { Some(refusal) } else { None }
    }
}

/// Why an entry was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The session or the message id has expired: the message may have been applied before.
    Expired,
    /// The user name has an account, and the session has not logged in to it, or its login is over.
    NotAuthenticated,
    /// The message to delete is not in the room.
    NotFound,
    /// The message to delete is another user's.
    NotYours,
    /// The role of the account, the access list or the rules of the room do not allow this.
    NotAllowed,
    /// There is no account with this name.
    NoAccount,
    /// There is no user with this name.
    NoUser,
    /// There is an account with this name already.
    AccountExists,
    /// The account has no such token.
    NoToken,
    /// The account has as many tokens as it may have.
    TooManyTokens,
    /// The room has as many rules as it may have.
    TooManyRules,
    /// Another guest has the name.
    NameInUse,
    /// The session has connected to another server since.
    Moved,
    /// The account has as many sessions as it may have.
    TooManySessions,
    /// The user is banned from the room.
    Banned,
    /// The room admits only invited users.
    InviteNeeded,
    /// The room has another key.
    KeyNeeded,
    /// The room has as many members as it may have.
    RoomFull,
}

fn released(denial: Denial) -> Refusal {
    match denial {
        Denial::Expired => Refusal::Expired,
        Denial::NotAuthenticated => Refusal::NotAuthenticated,
        Denial::NoAccount => Refusal::NoAccount,
        Denial::NoUser => Refusal::NoUser,
        Denial::AccountExists => Refusal::AccountExists,
        Denial::NoToken => Refusal::NoToken,
        Denial::TooManyTokens => Refusal::TooManyTokens,
        Denial::Moved => Refusal::Moved,
        Denial::TooManySessions => Refusal::TooManySessions,
        Denial::Banned => Refusal::Banned,
        Denial::InviteNeeded => Refusal::InviteNeeded,
        Denial::KeyNeeded => Refusal::KeyNeeded,
        Denial::RoomFull => Refusal::RoomFull,
        Denial::NotFound | Denial::NoMessage(_) | Denial::NoFile => Refusal::NotFound,
        Denial::NotYours | Denial::NotSender => Refusal::NotYours,
        Denial::NameInUse | Denial::RoomExists | Denial::KeyInUse => Refusal::NameInUse,
        Denial::TooManyRules
        | Denial::TooManyRooms
        | Denial::TooManyDevices
        | Denial::TooManyReactions
        | Denial::QuotaExceeded(_) => Refusal::TooManyRules,
        _ => Refusal::NotAllowed,
    }
}

impl ReplicatedStorage {
    /// Applies the next entry, and waits for the disk if that changes an old message. An entry that was applied before changes nothing, and
    /// neither does one that meets a [fault](Self::fault).
    pub fn apply(&mut self, entry: &Entry) -> Applied {
        match self.apply_entry(entry) {
            Effect::Stored => Applied::Stored,
            Effect::Duplicate => Applied::Duplicate,
            Effect::Deleted(index) => Applied::Deleted(index),
            Effect::Registered => Applied::Registered,
            Effect::Managed => Applied::Managed,
            Effect::Noted => Applied::Noted,
            Effect::Renamed => Applied::Renamed,
            Effect::Nothing | Effect::Deferred(_) => Applied::Nothing,
            Effect::Refused(denial) => Applied::Refused(released(denial)),
        }
    }

    /// Why the session and the user in `who` may not join `room_id`, which has `members` users. `key` is the one that it names.
    pub fn why_not_join(
        &self,
        who: (&str, &str),
        room_id: &str,
        key: Option<&str>,
        members: usize,
    ) -> Option<Refusal> {
        self.rights().denial_of_join(who, room_id, key, members).map(released)
    }
}
