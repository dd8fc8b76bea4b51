//! The words of each refusal. A refusal that a person can meet has a text that the chat page translates.
//!
//! Do not reword a refusal that a CHAT can meet. A refused scheduled message returns to its owner with these words, so they become part of the
//! replicated state.

use std::fmt::Display;

use super::{Cause, Code, Refusal};
use crate::domain::sentence::{Sentence, text};

/// Ends the reason of a refusal that only concerns this server.
const TRY_ANOTHER: &str = "; try another server";

/// The words of a refusal: an English text, or a [`Sentence`] that the chat page translates.
pub(crate) trait Reason {
    fn into_parts(self) -> (String, Option<Sentence>);
}

impl Reason for Sentence {
    fn into_parts(self) -> (String, Option<Sentence>) {
        (self.to_string(), Some(self))
    }
}

impl Reason for String {
    fn into_parts(self) -> (String, Option<Sentence>) {
        (self, None)
    }
}

impl<T: AsRef<str> + ?Sized> Reason for &T {
    fn into_parts(self) -> (String, Option<Sentence>) {
        (self.as_ref().into(), None)
    }
}

/// Frames and fields.
impl Refusal {
    pub(crate) fn invalid_json(reason: impl Display) -> Self {
        Self::new(Code::InvalidJson, format!("not a JSON message: {reason}"))
    }

    pub(crate) fn invalid_framing(first_byte: u8) -> Self {
        let reason = format!(
            "the first byte 0x{first_byte:02x} starts no known framing; send JSON lines, or a 4-byte big-endian length \
             before each JSON object"
        );
        Self::new(Code::InvalidFraming, reason)
    }

    pub(crate) fn frame_too_long(bytes: usize, bytes_max: usize) -> Self {
        let reason = format!("frame of {bytes} bytes exceeds the limit of {bytes_max}");
        Self::new(Code::FrameTooLong, reason).saying(text!("the message is too long"))
    }

    pub(crate) fn unknown_type(name: &str) -> Self {
        Self::new(Code::UnknownType, format!("unknown type {name:?}"))
    }

    pub(crate) fn missing(field: &str) -> Self {
        Self::new(Code::MissingField, format!("the field {field:?} is missing"))
    }

    pub(crate) fn invalid(reason: impl Reason) -> Self {
        let mut refusal = Self::new(Code::InvalidField, reason);
        refusal.reason.insert_str(0, "a field is invalid: ");
        refusal
    }

    /// `what` is `user name`, `room name` or `session`.
    pub(crate) fn invalid_name(what: &str, fault: impl Display) -> Self {
        Self::new(Code::InvalidName, format!("the {what} {fault}")).saying(text!(
            "a name has 1 to 32 of the characters a-z 0-9 - _ and begins with a letter"
        ))
    }

    /// For a type of message that its connection may not send.
    pub(crate) fn out_of_place(type_name: &str, has_joined: bool) -> Self {
        if has_joined {
            return Self::new(Code::UnexpectedType, format!("clients cannot send {type_name}"));
        }
        Self::new(
            Code::JoinFirst,
            format!("{type_name} came before CLIENT_JOIN; send CLIENT_JOIN first"),
        )
    }

    pub(crate) fn unsupported(what: &str, design: impl Display) -> Self {
        Self::new(
            Code::Unsupported,
            format!("the design \"{design}\" of this cluster has no {what}"),
        )
        .saying(text!("the servers of this chat do not have this feature"))
    }
}

/// Sessions and logins.
impl Refusal {
    /// `node` is the server that the owner of the name is connected to.
    pub(crate) fn name_in_use(name: &str, node: &str) -> Self {
        Self::new(
            Code::NameInUse,
            text!("the name {name:?} is in use on {node}; choose another", name, node),
        )
    }

    pub(crate) fn session_moved(node: impl Display) -> Self {
        Self::new(Code::SessionMoved, format!("this session is now connected to {node}"))
            .saying(text!("this session is now connected elsewhere"))
    }

    pub(crate) fn session_expired() -> Self {
        Self::new(Code::SessionExpired, text!("this session has expired; start a new one"))
    }

    pub(crate) fn password_needed(name: &str) -> Self {
        let text =
            text!("the name {name:?} needs a password here; give it, or choose another name", name);
        Self::new(Code::PasswordNeeded, text)
    }

    pub(crate) fn wrong_password() -> Self {
        Self::new(Code::WrongPassword, text!("the user name or the password is wrong"))
    }

    pub(crate) fn choose_password() -> Self {
        Self::new(
            Code::ChoosePassword,
            text!("this invitation is valid; choose a password to use from now on"),
        )
    }

    pub(crate) fn too_many_logins(reason: &str, seconds: u64) -> Self {
        let text = text!(
            "there are too many logins, or attempts to log in; try again in {seconds} s",
            seconds
        );
        let refusal = Self::new(Code::TooManyLogins, format!("{reason}; try again in {seconds} s"));
        Self { retry_after_s: Some(seconds), ..refusal.saying(text) }
    }
}

/// Rooms, messages and rights.
impl Refusal {
    pub(crate) fn not_a_member(room_id: &str) -> Self {
        Self::new(Code::NotAMember, text!("not a member of {room_id:?}; join it first", room_id))
    }

    pub(crate) fn banned(room_id: &str) -> Self {
        Self::new(Code::Banned, text!("you are banned from {room_id:?}", room_id))
    }

    pub(crate) fn invite_needed(room_id: &str) -> Self {
        Self::new(Code::InviteNeeded, text!("only invited users may join {room_id:?}", room_id))
    }

    pub(crate) fn room_key_needed(room_id: &str) -> Self {
        Self::new(
            Code::RoomKeyNeeded,
            text!("{room_id:?} needs a key, and yours is missing or wrong", room_id),
        )
    }

    pub(crate) fn room_full(room_id: &str) -> Self {
        Self::new(Code::RoomFull, text!("{room_id:?} is full", room_id))
    }

    pub(crate) fn unknown_user(reason: impl Reason) -> Self {
        Self::new(Code::UnknownUser, reason)
    }

    /// `target` is the id or the index of the message.
    pub(crate) fn not_found(target: impl Display) -> Self {
        let target = target.to_string();
        Self::new(
            Code::NotFound,
            format!("you have no message {target:?} in this room, or it was deleted"),
        )
        .saying(text!("you have no such message in this room, or it was deleted"))
    }

    pub(crate) fn not_yours(target: &str) -> Self {
        let reason = format!(
            "another session sent {target:?} under your name; log in with the password to delete it"
        );
        let text = text!(
            "another session sent this message under your name; log in with the password to delete it"
        );
        Self::new(Code::NotYours, reason).saying(text)
    }

    pub(crate) fn not_allowed(reason: impl Reason) -> Self {
        Self::new(Code::NotAllowed, reason)
    }

    /// For a change that will not succeed later either.
    pub(crate) fn no_change(reason: impl Reason) -> Self {
        Self::new(Code::ChangeRefused, reason)
    }

    /// For a limit that `reason` names.
    pub(crate) fn limit(reason: impl Reason) -> Self {
        Self::new(Code::LimitReached, reason)
    }

    /// For a limit that an operator can raise with `setting`.
    pub(crate) fn limit_of(text: Sentence, setting: &str) -> Self {
        let refusal =
            Self::limit(format!("{text} ({setting}); ask the operator to raise the limit"));
        Self { plain_reason: Some(text.to_string().into()), ..refusal }.saying(text)
    }

    pub(crate) fn too_many_rooms(setting: &str, count: usize) -> Self {
        let text = text!("the limit of {count} rooms is reached", count);
        let reason = format!(
            "{text} ({setting}); join an existing room, or ask the operator to raise the limit"
        );
        let refusal = Self::new(Code::TooManyRooms, reason).because(Cause::TooManyRooms);
        Self { plain_reason: Some(text.to_string().into()), ..refusal }.saying(text)
    }
}

/// The state of the server, and connections.
impl Refusal {
    /// `reason` says what the server has waited for.
    pub(crate) fn not_ready(reason: impl Display) -> Self {
        Self::new(Code::NotReady, format!("{reason}{TRY_ANOTHER}"))
            .saying(text!("this server cannot answer now; try again in a moment"))
    }

    /// Extends the reason of [`not_ready`](Self::not_ready) by `why` there is no leader or no majority.
    #[must_use]
    pub(crate) fn without_majority(mut self, why: &str) -> Self {
        self.reason.insert_str(self.reason.trim_end_matches(TRY_ANOTHER).len(), why);
        self.saying(text!("too few servers can be reached, or they are still electing a leader"))
    }

    /// `missing` has the clock entries that the server lacks.
    pub(crate) fn behind(missing: impl Display) -> Self {
        let reason = format!(
            "this server lacks messages that you have seen ({missing}); try another server, or join with accept_gap"
        );
        Self::new(Code::Behind, reason)
            .saying(text!("this server lacks messages that you have seen"))
    }

    /// `reason` is the error of the operating system.
    pub(crate) fn storage_full(reason: impl Display) -> Self {
        let reason = format!(
            "this server cannot store messages ({reason}); free space there, or use another server"
        );
        Self::new(Code::StorageFull, reason).saying(text!("this server cannot store messages"))
    }

    /// `dialled` is the address that this side has dialled, if it has. Then the other side has not answered HELLO.
    pub(crate) fn hello_timeout(seconds: u64, dialled: Option<&str>) -> Self {
        let reason = match dialled {
            None => format!(
                "no CLIENT_JOIN (from a client) or HELLO (from a server) arrived within {seconds} s; check the sender and \
                 any proxy or firewall in between, then connect again"
            ),
            Some(address) => format!(
                "{address} accepted the connection but did not answer HELLO within {seconds} s; check that a roundtable \
                 server runs there, and any proxy or firewall in between"
            ),
        };
        Self::new(Code::HelloTimeout, reason)
    }

    fn too_slow(code: Code, reason: impl Reason) -> Self {
        Self::new(code, reason).saying(text!("the connection to the server is too slow"))
    }

    pub(crate) fn client_timeout() -> Self {
        Self::too_slow(
            Code::ClientTimeout,
            "a HEARTBEAT was not answered in time; answer it to stay connected",
        )
    }

    pub(crate) fn slow_consumer(bytes_max: usize) -> Self {
        Self::too_slow(
            Code::SlowConsumer,
            format!("more than {bytes_max} bytes are unread; read faster"),
        )
    }

    /// For the client that uses the most memory, `bytes`, when all clients together exceed `bytes_max`.
    pub(crate) fn buffers_full(bytes: usize, bytes_max: usize) -> Self {
        let reason = format!(
            "the clients use more than {bytes_max} bytes of this server's memory (--buffer-bytes-max), this one {bytes}; \
             read faster, and send complete messages"
        );
        Self::too_slow(Code::SlowConsumer, reason)
    }

    /// `reason` has the limit that was reached, and its setting.
    pub(crate) fn too_many_connections(reason: impl Display) -> Self {
        Self::new(Code::TooManyConnections, format!("{reason}{TRY_ANOTHER}"))
            .saying(text!("this server has too many connections"))
    }

    pub(crate) fn server_stopping() -> Self {
        Self::new(Code::ServerStopping, text!("this server is stopping; connect to another"))
    }

    pub(crate) fn tls_needed() -> Self {
        let reason = "this server accepts only encrypted connections; start the client with the line that roundtable invite \
                      prints, or use TLS";
        Self::new(Code::TlsNeeded, reason)
            .saying(text!("this server accepts only encrypted connections"))
    }
}

/// Servers and operators.
impl Refusal {
    /// `reason` says what differs.
    pub(crate) fn wrong_cluster(reason: impl Reason) -> Self {
        Self::new(Code::WrongCluster, reason)
    }

    pub(crate) fn key_needed() -> Self {
        let reason = "this cluster requires a key; give all servers and operators the same --key-file or ROUNDTABLE_KEY";
        Self::new(Code::KeyNeeded, reason)
    }

    /// `address` is that of the other server with this `id`.
    pub(crate) fn node_id_in_use(id: impl Display, address: impl Display) -> Self {
        let reason = format!(
            "another server with the id {id} is connected ({address}); choose another --id"
        );
        Self::new(Code::NodeIdInUse, reason)
    }

    /// `reason` says what the server `id` once had, and now lacks.
    pub(crate) fn old_copy(id: impl Display, reason: impl Display) -> Self {
        Self::new(
            Code::OldCopy,
            format!("the data folder of {id} is an old copy, or is in use twice: {reason}"),
        )
    }
}
