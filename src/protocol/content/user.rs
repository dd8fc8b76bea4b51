//! Contents about users: who is connected, and how they describe themselves.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::value::RawValue;

use crate::domain::ids::NodeId;
use crate::domain::{RoomId, UserId};
use crate::protocol::OptIn;

/// What a server reads of CLIENT_JOIN beside [`ClientJoin`](super::ClientJoin).
/// A field of the wrong type counts as absent.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "independent fields on the wire")]
pub(crate) struct Wishes {
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Vec::is_empty")]
    pub(crate) accepts: Vec<OptIn>,
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "std::ops::Not::not")]
    pub(crate) visits: bool,
    /// Whether the client acts on changes. A history then has them also for the messages that it sends in their present state.
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "std::ops::Not::not")]
    pub(crate) all_changes: bool,
    /// Whether each message of an answer has an UPDATE with its [context](super::bots::Context).
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "std::ops::Not::not")]
    pub(crate) context: bool,
    /// Whether the notice PEOPLE names the accounts that have changed, and comes only for those that the client knows.
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "std::ops::Not::not")]
    pub(crate) changed_people: bool,
    /// Whether an UPDATE for a reaction has only the [change](super::Update::as_change), and a history has the details of each message once.
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "std::ops::Not::not")]
    pub(crate) short_updates: bool,
}

impl Wishes {
    /// Whether the client wants the notices of this `kind`.
    pub(crate) fn accepts(&self, notice: OptIn) -> bool {
        self.accepts.contains(&notice)
    }
}

fn or_default<'de, D: Deserializer<'de>, T: DeserializeOwned + Default>(
    field: D,
) -> Result<T, D::Error> {
    <&RawValue>::deserialize(field).map(|json| serde_json::from_str(json.get()).unwrap_or_default())
}

/// How a user wants to be shown to others. It proves nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Profile {
    /// The user's name, with capital letters.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub shown: String,
    /// The real name, or any other text.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub real_name: String,
    /// The login name on the user's machine, without spaces and the characters `:`, `!` and `@`. Protocols such as IRC separate fields by them.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub login: String,
    /// The user is a program.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_bot: bool,
    /// The user should not appear in searches of users that share no room. IRC calls this invisible.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_hidden: bool,
    /// The client keeps no positions. So the log keeps until when the user's clients of this kind have received messages, unless the user is a
    /// program: see [`Welcome::missed_since`](super::Welcome::missed_since).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_no_positions: bool,
}

impl Profile {
    /// The longest text in it, in bytes.
    pub(crate) const TEXT_BYTES_MAX: usize = 200;

    /// Whether the user wants to see what was said while no client was connected.
    pub(crate) fn wants_missed(&self) -> bool {
        self.has_no_positions && !self.is_bot
    }

    /// Whether `text` has only characters that a login name may have.
    pub(crate) fn is_login(text: &str) -> bool {
        !text.contains(|c: char| c.is_whitespace() || c.is_control() || ":!@".contains(c))
    }

    /// Whether `user` may have this profile: the texts are short, and the shown name is the name of the user.
    pub(crate) fn is_valid_for(&self, user: &str) -> bool {
        let is_text =
            |text: &String| text.len() <= Self::TEXT_BYTES_MAX && !text.contains(char::is_control);
        (self.shown.is_empty() || self.shown.eq_ignore_ascii_case(user))
            && is_text(&self.real_name)
            && is_text(&self.login)
            && Self::is_login(&self.login)
    }
}

/// JOIN_ROOM, the notice to members: who has come.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Entrant {
    /// Whether the user has logged in to an account.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) logged_in: bool,
    /// The real name in the user's [`Profile`].
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) real_name: String,
}

/// The longest reason in a [`Leave`], in bytes.
const REASON_BYTES_MAX: usize = 500;

/// LEAVE_ROOM and CLIENT_LEAVE: why a user leaves.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Leave {
    /// The reason, for people.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// In the notice to members: the user has left the chat, and not only this room.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub quits: bool,
}

impl Leave {
    /// The reason that others are told. The end of a long one is missing.
    pub fn told(&self) -> String {
        self.reason[..self.reason.floor_char_boundary(REASON_BYTES_MAX)].into()
    }
}

/// HEARTBEAT from a client. Without content, or with `false`, it is a sign of life.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct ClientHeartbeat {
    /// The ACK comes after everything that was committed when the request arrived.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub latest: bool,
    /// It stands beside `latest`, and is decoded by itself, so that a faulty one is only ignored.
    #[serde(flatten, skip_deserializing)]
    #[cfg_attr(test, ts(skip))]
    pub screen: Option<Screen>,
}

/// USERS, the request: asks who is connected.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct UsersRequest {
    /// Asks for these users only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub names: Option<Vec<UserId>>,
    /// Asks for the users after this name: [`Users::next`] of the previous answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
    /// With `names`: from now on a notice tells when one of these users comes or goes. This replaces the names of an earlier request.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub watch: bool,
    /// With `names`: asks for the last users with these names that are gone.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub former: bool,
    /// Changes how the client's own user is shown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub profile: Option<Profile>,
}

/// USERS, the answer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Users {
    /// The connected users, by name.
    pub users: Vec<UserStatus>,
    /// How many users are connected to all servers.
    pub count: u64,
    /// Present if there are more users: send it back as `after`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// In a notice: the user neither came nor went, but has another real name.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub changed: bool,
}

/// A user in [`Users`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct UserStatus {
    /// The name.
    pub name: UserId,
    /// The server of one of the user's sessions.
    pub node: NodeId,
    /// Whether the user has logged in to an account.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub logged_in: bool,
    /// The first rooms of the user that the requester may know. Only in the answer to a request with names.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rooms: Vec<RoomId>,
    /// The text of the user's [`Away`](super::Away), if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub away: Option<String>,
    /// How the user wants to be shown.
    #[serde(default)]
    pub profile: Profile,
}

/// What a page shows. Earlier servers ignore it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Screen {
    pub(crate) shows: Box<str>,
    #[serde(default)]
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub(crate) hidden: bool,
    /// The other rooms whose messages the page wants at once. With this list it asks for the rest in batches.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) awaits: Option<Box<[Box<str>]>>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nobody_is_shown_under_the_name_of_another_user() {
        let shown = |shown: &str| Profile { shown: shown.into(), ..Profile::default() };
        assert!(shown("Alice").is_valid_for("alice") && shown("").is_valid_for("alice"));
        assert!(!shown("Bob").is_valid_for("alice"));
        let real_name = "a\nb".to_string();
        assert!(!Profile { real_name, ..Profile::default() }.is_valid_for("alice"));
        for (login, is_valid) in [("~al", true), ("a b", false), (":a", false), ("a@b", false)] {
            let profile = Profile { login: login.into(), ..Profile::default() };
            assert_eq!(profile.is_valid_for("alice"), is_valid, "{login}");
        }
    }
}
