//! What Socket Mode sends for an event and for a slash command.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::ids::{Ids, TEAM, id_of, ts};
use super::mrkdwn::escaped;
use crate::domain::content::Cause;
use crate::domain::content::bots::{Event, Happening, Invocation, Moment, RoomKind};
use crate::domain::ids::partners;
use crate::slack_text::slack_name;

/// The envelopes for one entry of a room's history.
#[derive(Default)]
pub(super) struct Envelopes {
    /// The id of the last one is the index. So only its acknowledgement settles the entry.
    pub(super) all: Vec<Value>,
    /// Whether the entry mentions the bot, or is in a conversation with it.
    pub(super) is_personal: bool,
}

impl Ids<'_> {
    /// `rooms` are the bot's rooms, and `now_ms` is the log time.
    pub(super) fn envelopes(
        &self,
        happened: &Event,
        rooms: &BTreeMap<String, RoomKind>,
        now_ms: u64,
    ) -> Envelopes {
        let (Happening::Posted(msg, details) | Happening::Changed(msg, details)) = &happened.what
        else {
            return Envelopes::default();
        };
        let (channel, context) =
            (self.channel(&happened.room_id), details.context.clone().unwrap_or_default());
        let (mut events, is_direct) = (Vec::new(), partners(&happened.room_id).is_some());
        let is_new = matches!(happened.what, Happening::Posted(..)) && !details.imported;
        let is_personal = is_new
            && msg.sender_id != self.own
            && (is_direct || context.mentions.contains(&self.own));
        if is_new {
            let mut message = self.message(msg, details);
            (message["channel"], message["event_ts"]) = (channel.into(), message["ts"].clone());
            let mut mention = (is_personal && !is_direct).then(|| message.clone());
            mention.iter_mut().for_each(|mention| mention["type"] = "app_mention".into());
            message["channel_type"] = match rooms.get(&happened.room_id) {
                Some(RoomKind::Public) => "channel",
                Some(RoomKind::Private) => "group",
                Some(RoomKind::Group) => "mpim",
                None => "im",
            }
            .into();
            events.extend([message].into_iter().chain(mention));
        } else if let Some(Cause::React { by, emoji }) = &details.cause {
            events.push(json!({
                "type": "reaction_added",
                "user": self.user(by),
                "reaction": slack_name(emoji),
                "item_user": self.user(&msg.sender_id),
                "item": { "type": "message", "channel": channel, "ts": ts(context.moment) },
                "event_ts": ts(Moment(now_ms, 0)),
            }));
        }
        let (index, count) = (happened.index, events.len());
        let seconds = if is_new { context.moment.0 } else { now_ms } / 1000;
        let own = json!({ "team_id": TEAM, "user_id": self.user(&self.own), "is_bot": true, "is_enterprise_install": false });
        let all = events.into_iter().enumerate().map(|(at, event)| {
            json!({
                "type": "events_api",
                "envelope_id": if at + 1 == count { index.to_string() } else { format!("{index}-message") },
                "accepts_response_payload": false,
                "payload": {
                    "type": "event_callback",
                    "team_id": TEAM,
                    "api_app_id": id_of('A', &self.own),
                    // A restored chat uses an index again, but not with the same time.
                    "event_id": format!("Ev{}X{index}X{at}", context.moment.0),
                    "event_time": seconds,
                    "event": event,
                    "authorizations": [own],
                },
            })
        });
        Envelopes { all: all.collect(), is_personal }
    }

    /// The envelope for the command `id`, whose `response_url` has `ticket`.
    pub(super) fn command(&self, id: &str, text: &str, ticket: &str) -> Option<Value> {
        let Invocation { user, name, room_id } = Invocation::parse(id)?;
        Some(json!({
            "type": "slash_commands",
            "envelope_id": id,
            "accepts_response_payload": true,
            "payload": {
                "command": format!("/{name}"),
                "text": escaped(text),
                "team_id": TEAM,
                "api_app_id": id_of('A', &self.own),
                "user_id": self.user(user),
                "user_name": user,
                "channel_id": self.channel(room_id),
                "channel_name": if partners(room_id).is_some() { "directmessage" } else { room_id },
                "is_enterprise_install": "false",
                "response_url": format!("{}/api/slack/response/{ticket}", self.base),
                "trigger_id": id,
            },
        }))
    }
}
