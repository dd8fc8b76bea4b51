//! The ids that imported people and rooms had at Slack. The settings of webhooks and bots still have them.

use crate::domain::ids::Named;
use crate::gateway::slack_text::SlackId;
use crate::protocol::content::import::{SLACK_EXPORT, source_of};
use crate::server::chat_state::{Overview, ReplicatedStorage};

impl Overview<'_> {
    /// The user name or the room that an import has made of `id`.
    pub(crate) fn imported_from_slack(self, id: &SlackId) -> Option<String> {
        let ReplicatedStorage { imports, people, rooms, .. } = self.0;
        let room = |id| imports.room_name(&source_of(SLACK_EXPORT, "room", id));
        match id {
            SlackId::User(id) => imports
                .imported_name(people, &source_of(SLACK_EXPORT, "person", id))
                .map(String::from),
            SlackId::Room(id) => room(id)
                .filter(|room| !rooms.is_private(room) && room.partners().is_none())
                .map(String::from),
            SlackId::Destination(id) => room(id).map(String::from),
            SlackId::Group(_) => None,
        }
    }

    /// The id that the user or room `name` had at Slack. A later owner of a user name has none.
    pub(crate) fn id_at_slack(self, named: Named, name: &str) -> Option<String> {
        let (sign, kind): (_, fn(String) -> SlackId) = match named {
            Named::User => ('@', SlackId::User),
            Named::Room => ('#', SlackId::Destination),
        };
        let id = self.0.imports.slack_ids.get(&format!("{sign}{name}"))?;
        (self.imported_from_slack(&kind(id.clone()))? == name).then(|| id.clone())
    }
}
