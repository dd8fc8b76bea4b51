//! Contents about stored messages and accounts: deletion, history, statistics and registration.

use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize};

use super::Profile;
use super::status::is_zero;
use crate::domain::{ChainHead, RoomId, SecretText, Term, TokenId};
use crate::protocol::Message;

/// DELETE. From a client, and in the log: the client's own message to delete, or any message of a room that it moderates. To members: the message
/// that was deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Deletion {
    /// The `message_id` of the message.
    pub target: String,
    /// The session that sent the message. Default: the session of the request, or any session of its user if the user has an account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub session: Option<String>,
    /// The index of the message, which distinguishes it from others with the same id. Default: any index. Needed for a message of
    /// somebody else.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub index: Option<u64>,
}

/// HISTORY from a client: asks for the messages of a room or a conversation since a time, page by page.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct HistoryRequest {
    /// The earliest time, in milliseconds since 1970, by the clocks of the servers.
    #[serde(default)]
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub since: u64,
    /// Only messages after this index: `next` of the previous page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<u64>,
    /// Only messages before this index.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<u64>,
    /// Only the last ones, at most this many.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last: Option<u32>,
    /// Leaves out the replies that only their threads show. They do not count for `last`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub without_replies: bool,
}

/// HISTORY, the answer.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct HistoryPage {
    /// CHATs in order, in the form that members receive.
    pub messages: Vec<Message>,
    /// Present if there are more messages: send it back as `after`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<u64>,
    /// Present if the search for the `last` messages has ended early, among very many replies: send it back as `before` for more.
    /// In the answer to a THREAD with `lead`: the index at which the page begins, unless that is the root.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub earlier: Option<u64>,
    /// Present if earlier messages are no longer stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub starts: Option<HistoryStart>,
}

/// Where the stored history of a room starts, if its beginning was discarded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct HistoryStart {
    /// The index of the last discarded message of the room.
    pub after: u64,
    /// The latest time of a discarded message, in milliseconds since 1970.
    pub until: u64,
}

/// STATS, the answer: counts of stored data.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Statistics {
    /// Messages in all rooms, without deleted ones.
    pub messages: u64,
    /// The total length of their texts, in bytes.
    pub bytes: u64,
    /// Deleted messages.
    pub deleted: u64,
    /// Sessions whose message ids are remembered, to recognise duplicates.
    pub sessions: u64,
    /// Accounts.
    pub accounts: u64,
    /// The requester's first rooms and conversations by name, or those after the requested [`after`](super::StatusRequest::after).
    pub rooms: Vec<RoomStatistics>,
    /// Present if there are more rooms: send it back as `after`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// One room in [`Statistics`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct RoomStatistics {
    /// The room's name.
    pub room_id: RoomId,
    /// Its messages, without deleted ones.
    pub messages: u64,
    /// The total length of their texts, in bytes.
    pub bytes: u64,
    /// How many users have sent a message that is still stored.
    pub senders: u64,
    /// How many users are members now, on all servers.
    #[serde(default)]
    pub members: u64,
    /// The time of its last message, deleted ones included, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_ms: Option<u64>,
    /// The requester's [read marker](super::ReadMarker), if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub read_until: Option<u64>,
    /// How many messages came after that marker.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub unread: u64,
}

/// How far the answering server has applied the log, in a STATUS. Equal on servers that applied the same entries.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StorageStatus {
    /// The index of the last applied entry.
    pub applied: u64,
    /// A checksum of all applied entries: eight hexadecimal digits. Only servers and operators get it; for others it is empty.
    pub digest: String,
    /// The head of the hash chain after these entries. Only servers and operators get it. Version 0.1 has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub head: Option<ChainHead>,
}

/// CLIENT_JOIN as a log entry: registers a session, or renews it. It never contains a password or a secret.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Registration {
    /// The log time before which the session sent nothing, in milliseconds: see [`ClientJoin::since`](super::ClientJoin::since).
    pub since: u64,
    /// The hash of the password that the user has chosen, if the session used an invitation. Up to version 0.1: of the first password
    /// under a name, which created an account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verifier: Option<SecretText>,
    /// The session has logged in to its user's account.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(alias = "token_hash", deserialize_with = "is_authenticated")]
    pub authenticated: bool,
    /// The index of the last entry that was applied when the password or token was checked.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub checked: u64,
    /// The token or invitation that was used instead of the password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<TokenId>,
    /// The index up to which the guest's server had applied the log when nobody else used the name. 0 in entries of version 0.1,
    /// with which a guest does not take its name.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub free_at: u64,
    /// The connection with which the session comes online, at the server that is the `origin` of the entry. Absent if the entry only renews the
    /// registration.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connection: Option<Connection>,
}

/// A connection in a [`Registration`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Connection {
    /// See [`Presence::epoch`](super::Presence::epoch).
    pub epoch: u64,
    /// How the user wants to be shown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub profile: Option<Arc<Profile>>,
}

/// Reads `true`, or the value that versions up to 0.1 wrote: the hash of the session's token, or `null`.
pub(crate) fn is_authenticated<'de, D: Deserializer<'de>>(value: D) -> Result<bool, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum Known {
        Is(bool),
        TokenHash(Option<String>),
    }
    Known::deserialize(value).map(|known| match known {
        Known::Is(is) => is,
        Known::TokenHash(hash) => hash.is_some(),
    })
}

/// NOOP: the first entry of a leader's term or of a new hash chain, or an entry that only lets time pass.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct TermStart {
    /// The term of the entry before this one. It reveals a log that was put together from two copies. Version 0.1 lacks the field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub previous_term: Option<Term>,
    /// Whether this entry converts names of users and rooms that are older than the grammar of [`Name`](crate::domain::ids::Name). Entries
    /// of earlier versions lack the field.
    pub converts_names: bool,
    /// Whether the hash chain begins again with this entry, because a server has lost it in version 0.1.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub starts_chain: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_registration_of_an_older_log_reads_as_it_was_meant() {
        let table = [
            (r#"{"since":7}"#, false),
            (r#"{"since":7,"token_hash":null}"#, false),
            (r#"{"since":7,"token_hash":"00ff"}"#, true),
            (r#"{"since":7,"authenticated":false}"#, false),
            (r#"{"since":7,"authenticated":true}"#, true),
        ];
        for (text, authenticated) in table {
            let read: Registration = serde_json::from_str(text).unwrap();
            let expected = Registration { since: 7, authenticated, ..Registration::default() };
            assert_eq!(read, expected, "{text}");
        }
    }
}
