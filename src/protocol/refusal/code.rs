//! The stable parts of a refusal, on which programs act.

use std::fmt;

use serde::{Deserialize, Serialize, Serializer};
use strum::{EnumString, IntoStaticStr};

use crate::domain::sentence::{Sentence, text};

/// `content.code` of an ERROR; on the wire in SCREAMING_SNAKE_CASE. Each code has its own remedy.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, EnumString, IntoStaticStr)]
#[cfg_attr(test, derive(strum::EnumIter, ts_rs::TS), ts(rename_all = "SCREAMING_SNAKE_CASE"))]
#[serde(from = "String")]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
pub enum Code {
    /// Send one JSON object per frame.
    InvalidJson,
    /// Start with `{` or with a 4-byte length.
    InvalidFraming,
    /// Send smaller messages.
    FrameTooLong,
    /// The manual lists the types.
    UnknownType,
    /// Add the field.
    MissingField,
    /// A field has the wrong type or shape.
    InvalidField,
    /// Choose another name for the user or the room.
    InvalidName,
    /// This type of request is answered only after CLIENT_JOIN.
    JoinFirst,
    /// Clients cannot send this type.
    UnexpectedType,
    /// Send CLIENT_JOIN, or as a server HELLO, within the limit.
    HelloTimeout,
    /// Answer HEARTBEAT.
    ClientTimeout,
    /// Choose another user name.
    NameInUse,
    /// The same session connected again, or the owner of the name logged in again.
    SessionMoved,
    /// Join the room first.
    NotAMember,
    /// Enter an existing room, or ask for a higher limit.
    TooManyRooms,
    /// A limit is reached, which the reason names.
    LimitReached,
    /// Ask a moderator of the room to lift the ban.
    Banned,
    /// Ask a moderator of the room for an invitation.
    InviteNeeded,
    /// Join again with the key of the room.
    RoomKeyNeeded,
    /// Join when somebody has left.
    RoomFull,
    /// Check the name.
    UnknownUser,
    /// The room has no such message of the user, or it was deleted.
    NotFound,
    /// Another session sent the message under the same user name.
    NotYours,
    /// The role of the user, the access list or the rules of the room do not allow this.
    NotAllowed,
    /// The design of this cluster does not have this feature.
    Unsupported,
    /// The change is not made; the reason says what to do first.
    ChangeRefused,
    /// No server remembers this session's messages, so a duplicate would not be noticed. Start a new session.
    SessionExpired,
    /// Log in with a password.
    PasswordNeeded,
    /// The user name or the password is wrong.
    WrongPassword,
    /// The invitation is valid; send it again with a new password.
    ChoosePassword,
    /// Sign on, or log in with a token.
    PasswordsOff,
    /// Add the code of the second factor.
    CodeNeeded,
    /// Set up a second factor.
    FactorNeeded,
    /// The code of the second factor is wrong or used.
    WrongCode,
    /// Log in again with the password, and repeat the change.
    ProofNeeded,
    /// Sign on again, and repeat the change.
    SignOnNeeded,
    /// Choose a user name for the new account.
    NameNeeded,
    /// The password was not checked; retry after the pause.
    TooManyLogins,
    /// There was no leader or no answer for too long; try another server.
    NotReady,
    /// This server lacks what the client has seen; try another, or set `accept_gap`.
    Behind,
    /// This server cannot write; free space there, or use another server.
    StorageFull,
    /// Read faster, and send messages whole.
    SlowConsumer,
    /// Try another server, or later.
    TooManyConnections,
    /// Connect to another server.
    ServerStopping,
    /// The peer belongs to another cluster, or has another design or election.
    WrongCluster,
    /// Give all servers and operators of the cluster the same key.
    KeyNeeded,
    /// Connect with TLS.
    TlsNeeded,
    /// Another server has this id; choose another `--id`.
    NodeIdInUse,
    /// The data folder of the connecting server is an old copy, or a second server uses it. It counts as wiped.
    OldCopy,
    /// A code of a later version, or one that a client or a gateway makes itself.
    #[strum(default)]
    #[cfg_attr(test, ts(skip))]
    Other(String),
}

impl Code {
    /// The name on the wire.
    pub fn as_str(&self) -> &str {
        if let Self::Other(name) = self { name } else { <&'static str>::from(self) }
    }

    /// Whether the same request can usually succeed elsewhere or later.
    pub(super) fn is_retryable(&self) -> bool {
        matches!(
            self,
            Self::NotReady
                | Self::Behind
                | Self::StorageFull
                | Self::SlowConsumer
                | Self::ClientTimeout
                | Self::TooManyConnections
                | Self::ServerStopping
                | Self::TooManyLogins
        )
    }

    /// Whether the server closes the connection: it could not understand what follows, or must not accept it.
    pub(crate) fn closes(&self) -> bool {
        self.is_of_connection()
            || matches!(
                self,
                Self::NameInUse
                    | Self::SessionExpired
                    | Self::PasswordNeeded
                    | Self::WrongPassword
                    | Self::ChoosePassword
                    | Self::PasswordsOff
                    | Self::CodeNeeded
                    | Self::FactorNeeded
                    | Self::WrongCode
                    | Self::TooManyLogins
                    | Self::NotReady
                    | Self::TooManyConnections
            )
    }

    /// Whether the refusal is about the connection, and not about one request.
    pub(super) fn is_of_connection(&self) -> bool {
        matches!(
            self,
            Self::InvalidJson
                | Self::InvalidFraming
                | Self::FrameTooLong
                | Self::HelloTimeout
                | Self::ClientTimeout
                | Self::SessionMoved
                | Self::SlowConsumer
                | Self::ServerStopping
                | Self::WrongCluster
                | Self::KeyNeeded
                | Self::TlsNeeded
                | Self::NodeIdInUse
                | Self::OldCopy
        )
    }
}

impl From<String> for Code {
    fn from(name: String) -> Self {
        name.as_str().into()
    }
}

impl Serialize for Code {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}

impl fmt::Display for Code {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.as_str())
    }
}

/// What has led to a refusal, or what a server waits for, where the code alone does not say what to do next.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(strum::EnumIter, ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub(crate) enum Cause {
    /// The accounts or members were changed after the `position` of the request.
    Outdated,
    /// The leader changed before it answered, so the change may have been made.
    Unanswered,
    /// The server that is to become a member is not connected to the leader.
    NotConnected,
    /// A server runs a version that lacks the feature.
    NeedsUpgrade,
    /// Another message has the request's idempotency key.
    KeyInUse,
    NoTimer,
    UnknownEmoji,
    /// Another room has the name or the title.
    RoomExists,
    /// A limit on the number of rooms is reached, so waiting does not help.
    TooManyRooms,
    /// A limit that is fixed in the program is reached, so neither waiting nor an operator helps.
    FixedLimit,
    /// The room is archived.
    Archived,
    /// The room was deleted for good.
    DeletedRoom,
    /// The account logs in at another site.
    AccountElsewhere,
    /// The site that decides the request cannot take it now. No other server of this site would do better.
    SiteUnavailable,
    /// The site that is to be given up as lost still answers.
    SiteStillHeard,
    /// The sites refuse the request for another reason, such as a site that was restored or removed.
    Sites,
    /// The request would displace a chat or a site that still runs.
    StillRuns,
    /// The server has no place for backups.
    NoBackupPlace,
    /// The server was removed from the cluster.
    Removed,
    /// Another chat has taken over from the server's chat.
    Superseded,
    /// The server cannot reach a majority of the voters.
    NoMajority,
    /// A leader's log contradicts an entry that the server has committed.
    LogsContradict,
    /// The code says all that a program needs, or a later version has sent a cause that this one does not know.
    #[default]
    #[serde(other)]
    Other,
}

impl Cause {
    /// The text of all refusals with this cause. Their reasons have details for operators.
    pub(super) fn text(self) -> Option<Sentence> {
        Some(match self {
            Self::Outdated => text!("something else was changed meanwhile; try again"),
            Self::Unanswered => text!("a server has failed; check whether the change was made"),
            Self::NeedsUpgrade => text!("this needs a newer version on all servers"),
            Self::Removed => text!("this server no longer belongs to the chat"),
            Self::Superseded => text!("this server has an outdated copy of the chat"),
            _ => return None,
        })
    }
}
