//! The words for each right that a user may lack: the cause, and who can help.

use super::Denial;
use crate::domain::sentence::sentence;
use crate::protocol::Cause;
use crate::protocol::content::Role;

impl Denial {
    pub(crate) const TOKEN_OF_PERSON: Self = Self::Forbidden(sentence!(
        "an admin makes tokens only for bots; a person makes their own in the page"
    ));
    pub(crate) const REPEAT_OF_OUTSIDER: Self =
        Self::Forbidden(sentence!("only a member of the room can repeat a message there"));
    pub(super) const NO_MEMBER: Self =
        Self::Forbidden(sentence!("this person is no member of the room; invite them first"));
    pub(super) const OTHER_BANNED: Self = Self::Forbidden(sentence!(
        "this person is banned from the room; one of its moderators can lift the ban"
    ));
    pub(crate) const NO_READER: Self = Self::Forbidden(sentence!(
        "this room is not open to you; one of its moderators or an admin can invite you"
    ));
    pub(super) const NO_MODERATOR: Self = Self::Forbidden(sentence!(
        "only the room's moderators may do this; ask one of them, or an admin"
    ));
    pub(crate) const ARCHIVED: Self = Self::ForbiddenBecause((
        Cause::Archived,
        sentence!("this room is archived; a moderator or an admin can restore it"),
    ));
    pub(super) const READ_ONLY: Self = Self::Forbidden(sentence!(
        "this room is read-only; an account with the role moderator or admin can let you write"
    ));
    pub(super) const MODERATED: Self = Self::Forbidden(sentence!(
        "this room is moderated; one of its moderators can give you a voice"
    ));
    pub(super) const MUTED: Self = Self::Forbidden(sentence!(
        "you are banned from this room; one of its moderators can lift the ban"
    ));
    pub(super) const FIXED_GROUP: Self = Self::Forbidden(sentence!(
        "a group has no moderator, and its members never change; begin a new group instead"
    ));
    pub(super) const OF_OTHERS: Self =
        Self::Forbidden(sentence!("this conversation belongs to two other people"));
    pub(super) const NO_INVITATIONS: Self = Self::Forbidden(sentence!(
        "anybody may join a public room; a moderator can kick or ban this person"
    ));
    pub(super) const PLAIN_GUEST: Self = Self::Forbidden(sentence!(
        "an account with the role guest cannot be in a private room; an admin can change its role"
    ));
    pub(super) const NO_SENDER: Self =
        Self::Forbidden(sentence!("only its sender can edit a message"));
    pub(super) const OF_SERVERS: Self = Self::Forbidden(sentence!(
        "the servers have written this message, so it cannot be edited or deleted"
    ));
    pub(super) const NO_POLL: Self = Self::Forbidden(sentence!("this message is no poll"));
    pub(super) const CLOSED_POLL: Self = Self::Forbidden(sentence!("this poll is closed"));
    pub(crate) const DELETED_ROOM: Self =
        Self::ForbiddenBecause((Cause::DeletedRoom, sentence!("this room was deleted")));
    pub(super) const NOT_LISTED: Self =
        Self::Forbidden(sentence!("this room is not on your list; join it first"));
    pub(crate) const PROGRAM_TOKEN: Self = Self::Forbidden(sentence!(
        "a login with a program's token may not do this; log in as a person"
    ));
    pub(super) const UNEXPLAINED: Self = Self::Forbidden(sentence!(
        "your role, the access list or the rules of the room do not allow this; ask an admin"
    ));

    /// For a user whose role is lower than `least`.
    pub(crate) fn needs(least: Role) -> Self {
        Self::Forbidden(match least {
            Role::Guest => sentence!("this needs an account; an admin can invite you"),
            Role::Member => {
                sentence!("guests may not do this; ask a member, or an admin for that role")
            }
            Role::Moderator => {
                sentence!("only an account with the role moderator or admin may do this; ask one")
            }
            Role::Admin => sentence!("only an admin may do this; ask one"),
        })
    }
}
