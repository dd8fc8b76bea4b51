//! The rooms and people in a path. A name is an id, a title or a display name, or else an id of Slack's API. One that fits two rooms is
//! refused, unless it is [marked as an id](ID_MARK).

use super::bot::Bot;
use super::{ApiError, slack_ids};
use crate::domain::RoomId;
use crate::domain::ids::{Name, conversation, partner};
use crate::domain::input::name::ID_MARK;
use crate::domain::shown_names::key_of;
use crate::gateway::slack_text::SlackId;
use crate::protocol::content::resolve::{Prefer, Resolve, Resolved, Sought};

impl Bot<'_, '_> {
    /// The room that `text` means, which may not exist yet.
    pub(super) fn room(&mut self, text: &str) -> Result<String, ApiError> {
        if let Some(id) = text.strip_prefix(ID_MARK) {
            return name_of(id);
        }
        match name_of(text) {
            Ok(id) if self.client.server.is_plain_room(&id) => Ok(id),
            id => self.resolve(Sought::Room, text)?.map_or(id, Ok),
        }
    }

    /// The same, or a conversation.
    pub(super) fn place(&mut self, text: &str) -> Result<String, ApiError> {
        if let Some(id) = text.strip_prefix(ID_MARK) {
            return id_in(id, &self.name);
        }
        let (id, own) = (id_in(text, &self.name), self.name.clone());
        let found = match (&id, text.strip_prefix('@')) {
            (Ok(id), other) if partner(id, &own).is_some() => other
                .and_then(|other| self.name_at_slack(Sought::Person, other))
                .map(|other| conversation(&own, &other)),
            (Ok(id), _) if self.client.server.is_plain_room(id) => None,
            (_, Some(other)) => {
                self.resolve(Sought::Person, other)?.map(|it| conversation(&own, &it))
            }
            _ => self.resolve(Sought::Room, text)?.map(RoomId::from),
        };
        found.map_or(id, |room_id| Ok(room_id.into()))
    }

    /// The room that people know as `name` now. Its id does not count, because a rename frees a name in Slack.
    pub(super) fn room_shown_as(&mut self, name: &str) -> Result<String, ApiError> {
        let (server, key) = (self.client.server, key_of(name));
        let is_shown = |id: &String| {
            let (title, _) = server.title_of(id);
            key_of(if title.is_empty() { id } else { &title }) == key
        };
        if server.is_plain_room(&key) && is_shown(&key) {
            return Ok(key);
        }
        if server.is_deleted(&key) {
            // The refusal names the deletion. A new room with that title may have other readers.
            return Ok(key);
        }
        let found = self.resolve_as(Sought::Room, name, Prefer::Title)?;
        let unknown =
            || ApiError::new("NOT_FOUND", "no room that this account may enter has this name now");
        // A room that the bot does not know keeps its own refusal.
        found.map_or_else(|| name_of(name), |id| Some(id).filter(is_shown).ok_or_else(unknown))
    }

    pub(super) fn resolve(&mut self, of: Sought, text: &str) -> Result<Option<String>, ApiError> {
        self.resolve_as(of, text, Prefer::Neither)
    }

    fn resolve_as(
        &mut self,
        of: Sought,
        text: &str,
        prefer: Prefer,
    ) -> Result<Option<String>, ApiError> {
        // The name may just have been given at another server.
        self.catch_up()?;
        let found: Resolved = self.fetch(Resolve::one(of, text, prefer))?;
        let found = found.only(text).map_err(|reason| ApiError::new("INVALID_NAME", reason))?;
        Ok(found.or_else(|| self.name_at_slack(of, text)))
    }

    /// The person or the room that has the id `text` in Slack's API.
    fn name_at_slack(&self, of: Sought, text: &str) -> Option<String> {
        if text.contains(char::is_lowercase) {
            return None;
        }
        let id = if of == Sought::Person { SlackId::User } else { SlackId::Destination };
        let names = slack_ids::names_of(self.client.server, [id(text.into())].into());
        names.into_values().find(|name| Name::is_valid(name))
    }
}

/// The id of a room, or the user name, in `text`.
pub(super) fn name_of(text: &str) -> Result<String, ApiError> {
    let name = text.to_ascii_lowercase();
    let reason = "this is no known title, and a name has 1 to 32 characters of a-z 0-9 - _, the first one a letter";
    if Name::is_valid(&name) { Ok(name) } else { Err(ApiError::new("INVALID_NAME", reason)) }
}

/// The id that `text` spells for `user`: `lobby`, or a conversation as `@bob` or `bob+ci`.
pub(super) fn id_in(text: &str, user: &str) -> Result<String, ApiError> {
    match text.strip_prefix('@').map(|other| (user, other)).or_else(|| text.split_once('+')) {
        Some((one, other)) => Ok(conversation(&name_of(one)?, &name_of(other)?).into()),
        None => name_of(text),
    }
}
