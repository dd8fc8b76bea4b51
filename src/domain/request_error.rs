//! The reasons for which a server refuses a request. Each is the caller's error, and is sent back as an ERROR message.

use strum::{EnumCount, IntoStaticStr};

use super::message::{Kind, Message, MessageType};
use super::refusal::RefusedRequest;
use super::refusal_text::rooms_reached;

/// Why a request was refused. Each variant has its own `content.code` and its own remedy.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, EnumCount, IntoStaticStr)]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
pub enum RequestError {
    /// `INVALID_JSON`: send one JSON object per frame. The connection is closed.
    #[error("not a JSON message: {reason}")]
    InvalidJson {
        /// The parser's message.
        reason: String,
    },
    /// `INVALID_FRAMING`: start with `{` or with a 4-byte length. The connection is closed.
    #[error(
        "the first byte 0x{first_byte:02x} starts no known framing; send JSON lines, or a 4-byte big-endian length \
         before each JSON object"
    )]
    InvalidFraming {
        /// The first byte of the connection.
        first_byte: u8,
    },
    /// `FRAME_TOO_LONG`: send smaller messages. The connection is closed.
    #[error("frame of {bytes} bytes exceeds the limit of {bytes_max}")]
    FrameTooLong {
        /// The length of the frame, or the part of it that has arrived, in bytes.
        bytes: usize,
        /// The limit, in bytes.
        bytes_max: usize,
    },
    /// `UNKNOWN_TYPE`: see the list of types in the documentation of the protocol.
    #[error("unknown type {name:?}")]
    UnknownType {
        /// The id of the request.
        message_id: String,
        /// The unknown type.
        name: String,
    },
    /// `MISSING_FIELD`: add it.
    #[error("the field {field:?} is missing")]
    MissingField {
        /// The id of the request.
        message_id: String,
        /// What is missing.
        field: &'static str,
    },
    /// `INVALID_FIELD`: a field has the wrong type or shape.
    #[error("a field is invalid: {reason}")]
    InvalidField {
        /// The id of the request.
        message_id: String,
        /// What is wrong with it.
        reason: String,
    },
    /// `INVALID_NAME`: choose another name for the user or the room.
    #[error("the {what} {fault}")]
    InvalidName {
        /// The id of the request.
        message_id: String,
        /// `user name`, `room name` or `session`.
        what: &'static str,
        /// Why it is invalid.
        fault: String,
    },
    /// `JOIN_FIRST`: this type of request is answered only after CLIENT_JOIN.
    #[error("{}", join_first(message_type.kind()))]
    JoinFirst {
        /// The id of the request.
        message_id: String,
        /// The type of the request.
        message_type: MessageType,
    },
    /// `UNEXPECTED_TYPE`: a type that clients cannot send.
    #[error("{}", unexpected(message_type.kind()))]
    UnexpectedType {
        /// The id of the request.
        message_id: String,
        /// The type of the request.
        message_type: MessageType,
    },
    /// `HELLO_TIMEOUT`: send CLIENT_JOIN, or as a server HELLO, within the limit. The connection is closed.
    #[error("{}", no_hello(*seconds, dialled.as_deref()))]
    HelloTimeout {
        /// The limit, in seconds.
        seconds: u64,
        /// The address that this side dialled, if it did: then the other side did not answer HELLO.
        dialled: Option<String>,
    },
    /// `CLIENT_TIMEOUT`: answer HEARTBEAT. The connection is closed.
    #[error("a HEARTBEAT was not answered in time; answer it to stay connected")]
    ClientTimeout,
    /// `NAME_IN_USE`: choose another user name. The connection is closed.
    #[error("{}", self.text().unwrap_or_default())]
    NameInUse {
        /// The id of the request.
        message_id: String,
        /// The name.
        name: String,
        /// The server that its owner is connected to.
        node: String,
    },
    /// `SESSION_MOVED`: the same session connected again, or the owner of the name logged in again. The connection is closed.
    #[error("this session is now connected to {node}")]
    SessionMoved {
        /// The server that it is connected to now.
        node: String,
    },
    /// `NOT_A_MEMBER`: join the room first.
    #[error("{}", self.text().unwrap_or_default())]
    NotAMember {
        /// The id of the request.
        message_id: String,
        /// The room.
        room_id: String,
    },
    /// `TOO_MANY_ROOMS`: enter an existing room, or ask for a higher limit.
    #[error(
        "{} ({setting}); join an existing room, or ask the operator to raise the limit",
        rooms_reached(*rooms)
    )]
    TooManyRooms {
        /// The id of the request.
        message_id: String,
        /// The setting with the limit.
        setting: &'static str,
        /// The limit.
        rooms: usize,
    },
    /// `LIMIT_REACHED`: a limit in the server's settings is used up.
    #[error("{reason}; ask the operator to raise the limit")]
    LimitReached {
        /// The id of the request.
        message_id: String,
        /// The limit, to whom it applies, and the setting.
        reason: String,
    },
    /// `BANNED`: ask a moderator of the room.
    #[error("{}", self.text().unwrap_or_default())]
    Banned {
        /// The id of the request.
        message_id: String,
        /// The room.
        room_id: String,
    },
    /// `INVITE_NEEDED`: ask a moderator of the room.
    #[error("{}", self.text().unwrap_or_default())]
    InviteNeeded {
        /// The id of the request.
        message_id: String,
        /// The room.
        room_id: String,
    },
    /// `ROOM_KEY_NEEDED`: join again with the key of the room.
    #[error("{}", self.text().unwrap_or_default())]
    RoomKeyNeeded {
        /// The id of the request.
        message_id: String,
        /// The room.
        room_id: String,
    },
    /// `ROOM_FULL`: join when somebody has left.
    #[error("{}", self.text().unwrap_or_default())]
    RoomFull {
        /// The id of the request.
        message_id: String,
        /// The room.
        room_id: String,
    },
    /// `UNKNOWN_USER`: check the name.
    #[error("{reason}")]
    UnknownUser {
        /// The id of the request.
        message_id: String,
        /// Who is not known, and where.
        reason: String,
    },
    /// `NOT_FOUND`: the user sent no such message in the room, or it was deleted.
    #[error("you have no message {target:?} in this room, or it was deleted")]
    NotFound {
        /// The id of the request.
        message_id: String,
        /// The id of the message to delete.
        target: String,
    },
    /// `NOT_YOURS`: another session sent the message under the same user name.
    #[error(
        "another session sent {target:?} under your name; log in with the password to delete it"
    )]
    NotYours {
        /// The id of the request.
        message_id: String,
        /// The id of the message to delete.
        target: String,
    },
    /// `NOT_ALLOWED`: the role of the user, the access list or the rules of the room do not allow this.
    #[error("{reason}")]
    NotAllowed {
        /// The id of the request.
        message_id: String,
        /// What is not allowed, and who may do it.
        reason: String,
    },
    /// `UNSUPPORTED`: the design of this cluster does not have this feature.
    #[error("the design {design:?} of this cluster has no {what}")]
    Unsupported {
        /// The id of the request.
        message_id: String,
        /// The feature.
        what: &'static str,
        /// The design.
        design: String,
    },
    /// `CHANGE_REFUSED`: the members or accounts do not change; the reason says what to do first.
    #[error("{reason}")]
    ChangeRefused {
        /// The id of the request.
        message_id: String,
        /// The reason, and what to do.
        reason: String,
        /// Whether the same request can succeed a moment later.
        later: bool,
    },
    /// `SESSION_EXPIRED`: no server remembers this session's messages, so a duplicate would not be noticed; start a new session. The
    /// connection is closed.
    #[error("{}", self.text().unwrap_or_default())]
    SessionExpired {
        /// The id of the request.
        message_id: String,
    },
    /// `PASSWORD_NEEDED`: log in with a password. The connection is closed.
    #[error("{}", self.text().unwrap_or_default())]
    PasswordNeeded {
        /// The id of the request.
        message_id: String,
        /// The user name.
        name: String,
    },
    /// `WRONG_PASSWORD`: the user name or the password is wrong. The connection is closed.
    #[error("{}", self.text().unwrap_or_default())]
    WrongPassword {
        /// The id of the request.
        message_id: String,
    },
    /// `CHOOSE_PASSWORD`: the invitation is valid; send it again with a new password. The connection is closed.
    #[error("{}", self.text().unwrap_or_default())]
    ChoosePassword {
        /// The id of the request.
        message_id: String,
    },
    /// `TOO_MANY_LOGINS`: the password was not checked; retry after the pause. The connection is closed.
    #[error("{reason}; try again in {seconds} s")]
    TooManyLogins {
        /// The id of the request.
        message_id: String,
        /// The reason.
        reason: &'static str,
        /// The pause, in seconds.
        seconds: u64,
    },
    /// `NOT_READY`: no leader or no answer for too long; try another server. The connection is closed.
    #[error("{reason}; try another server")]
    NotReady {
        /// The id of the request.
        message_id: String,
        /// What the server waited for.
        reason: String,
    },
    /// `BEHIND`: this server lacks what the client has seen; try another, or set `accept_gap`.
    #[error(
        "this server lacks messages that you have seen ({missing}); try another server, or join with accept_gap"
    )]
    Behind {
        /// The id of the request.
        message_id: String,
        /// The clock entries that are missing.
        missing: String,
    },
    /// `STORAGE_FULL`: this server cannot write; free space there, or use another server.
    #[error(
        "this server cannot store messages ({reason}); free space there, or use another server"
    )]
    StorageFull {
        /// The id of the request.
        message_id: String,
        /// The operating system's error.
        reason: String,
    },
    /// `SLOW_CONSUMER`: read faster. The connection is closed.
    #[error("more than {bytes_max} bytes are unread; read faster")]
    SlowConsumer {
        /// The limit for unsent data, in bytes.
        bytes_max: usize,
    },
    /// `SLOW_CONSUMER`, too: read faster, and send messages whole. The connection is closed because it used the most memory of all clients.
    #[error(
        "the clients use more than {bytes_max} bytes of this server's memory (--buffer-bytes-max), this one {bytes}; \
         read faster, and send complete messages"
    )]
    #[strum(serialize = "SLOW_CONSUMER")]
    BuffersFull {
        /// How much memory it used, in bytes.
        bytes: usize,
        /// The limit for all clients together, in bytes.
        bytes_max: usize,
    },
    /// `TOO_MANY_CONNECTIONS`: try another server, or later. The connection is closed.
    #[error("{reason}; try another server")]
    TooManyConnections {
        /// The id of the request.
        message_id: String,
        /// The limit that was reached, and its setting.
        reason: String,
    },
    /// `SERVER_STOPPING`: connect to another server. The connection is closed.
    #[error("{}", self.text().unwrap_or_default())]
    ServerStopping,
    /// `WRONG_CLUSTER`: the peer belongs to another cluster, or has another design or election. The connection is closed.
    #[error("{reason}")]
    WrongCluster {
        /// What differs, in a sentence.
        reason: String,
    },
    /// `KEY_NEEDED`: give all servers and operators of the cluster the same key. The connection is closed.
    #[error(
        "this cluster requires a key; give all servers and operators the same --key-file or ROUNDTABLE_KEY"
    )]
    KeyNeeded,
    /// `TLS_NEEDED`: connect with TLS. The connection is closed.
    #[error(
        "this server accepts only encrypted connections; start the client with the line that roundtable invite prints, or use TLS"
    )]
    TlsNeeded,
    /// `NODE_ID_IN_USE`: another server has this id; choose another `--id`. The connection is closed.
    #[error("another server with the id {id} is connected ({address}); choose another --id")]
    NodeIdInUse {
        /// The id.
        id: String,
        /// The address of the other server, `host:port`.
        address: String,
    },
    /// `OLD_COPY`: the data folder of the connecting server is an old copy, or a second server uses it. It counts as wiped. The connection
    /// is closed.
    #[error("the data folder of {id} is an old copy, or is in use twice: {reason}")]
    OldCopy {
        /// The id of that server.
        id: String,
        /// What it once had and now lacks.
        reason: String,
    },
}

/// The text of [`RequestError::JoinFirst`].
pub(super) fn join_first(kind: Kind) -> String {
    format!("{kind} came before CLIENT_JOIN; send CLIENT_JOIN first")
}

/// The text of [`RequestError::UnexpectedType`].
pub(super) fn unexpected(kind: Kind) -> String {
    format!("clients cannot send {kind}")
}

/// The text of [`RequestError::HelloTimeout`].
fn no_hello(seconds: u64, dialled: Option<&str>) -> String {
    match dialled {
        None => format!(
            "no CLIENT_JOIN (from a client) or HELLO (from a server) arrived within {seconds} s; check the sender and \
             any proxy or firewall in between, then connect again"
        ),
        Some(address) => format!(
            "{address} accepted the connection but did not answer HELLO within {seconds} s; check that a roundtable \
             server runs there, and any proxy or firewall in between"
        ),
    }
}

impl RequestError {
    /// The stable `content.code`.
    pub fn code(&self) -> &'static str {
        self.into()
    }

    /// Whether the same request can succeed elsewhere or later.
    pub fn retryable(&self) -> bool {
        matches!(
            self,
            Self::NotReady { .. }
                | Self::Behind { .. }
                | Self::StorageFull { .. }
                | Self::SlowConsumer { .. }
                | Self::ClientTimeout
                | Self::BuffersFull { .. }
                | Self::TooManyConnections { .. }
                | Self::ServerStopping
                | Self::TooManyLogins { .. }
                | Self::ChangeRefused { later: true, .. }
        )
    }

    /// Whether the server closes the connection: it could not understand what follows, or must not accept it.
    pub(crate) fn closes(&self) -> bool {
        !matches!(
            self,
            Self::UnknownType { .. }
                | Self::MissingField { .. }
                | Self::InvalidField { .. }
                | Self::InvalidName { .. }
                | Self::JoinFirst { .. }
                | Self::UnexpectedType { .. }
                | Self::NotAMember { .. }
                | Self::TooManyRooms { .. }
                | Self::LimitReached { .. }
                | Self::UnknownUser { .. }
                | Self::Banned { .. }
                | Self::InviteNeeded { .. }
                | Self::RoomKeyNeeded { .. }
                | Self::RoomFull { .. }
                | Self::NotFound { .. }
                | Self::NotYours { .. }
                | Self::NotAllowed { .. }
                | Self::Unsupported { .. }
                | Self::ChangeRefused { .. }
                | Self::Behind { .. }
                | Self::StorageFull { .. }
        )
    }

    /// The `message_id` of the refused request, empty if there is none.
    pub fn message_id(&self) -> &str {
        match self {
            Self::UnknownType { message_id, .. }
            | Self::MissingField { message_id, .. }
            | Self::InvalidField { message_id, .. }
            | Self::InvalidName { message_id, .. }
            | Self::JoinFirst { message_id, .. }
            | Self::UnexpectedType { message_id, .. }
            | Self::NameInUse { message_id, .. }
            | Self::NotAMember { message_id, .. }
            | Self::TooManyRooms { message_id, .. }
            | Self::LimitReached { message_id, .. }
            | Self::UnknownUser { message_id, .. }
            | Self::Banned { message_id, .. }
            | Self::InviteNeeded { message_id, .. }
            | Self::RoomKeyNeeded { message_id, .. }
            | Self::RoomFull { message_id, .. }
            | Self::NotFound { message_id, .. }
            | Self::NotYours { message_id, .. }
            | Self::NotAllowed { message_id, .. }
            | Self::Unsupported { message_id, .. }
            | Self::ChangeRefused { message_id, .. }
            | Self::SessionExpired { message_id }
            | Self::PasswordNeeded { message_id, .. }
            | Self::WrongPassword { message_id }
            | Self::ChoosePassword { message_id }
            | Self::TooManyLogins { message_id, .. }
            | Self::NotReady { message_id, .. }
            | Self::TooManyConnections { message_id, .. }
            | Self::Behind { message_id, .. }
            | Self::StorageFull { message_id, .. } => message_id,
            _ => "",
        }
    }

    /// The ERROR message for the other side, sent by `sender_id`.
    pub(crate) fn to_message(&self, sender_id: &str) -> Message {
        RefusedRequest::from(self).in_words(self.code(), self.to_string(), sender_id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::content::ErrorContent;

    #[test]
    fn an_error_message_carries_code_reason_and_the_id_that_it_answers() {
        let error = RequestError::NotAMember { message_id: "m1".into(), room_id: "lobby".into() };
        let message = error.to_message("n1");
        let content: ErrorContent = message.content.parse().unwrap();
        assert_eq!(message.message_id, "m1");
        assert_eq!(content.code, "NOT_A_MEMBER");
        assert_eq!(content.reason, "not a member of \"lobby\"; join it first");
        assert!(!content.retryable);
    }
}
