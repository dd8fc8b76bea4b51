//! Why the state has refused an entry. Sites store and exchange this.

use crate::domain::Index;
use crate::protocol::Cause;

/// Why an entry was refused. It is made where the rule is checked, and [`of`](Self::of) has its words.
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
    /// A right is lacking. The text names the right, and who can help.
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
    TooManyVotes,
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
