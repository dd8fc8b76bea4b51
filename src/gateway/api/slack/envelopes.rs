//! What Socket Mode sends for an event and for a slash command.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::ids::{Ids, TEAM, id_of, ts};
use super::mrkdwn::escaped;
use crate::domain::ids::partners;
use crate::domain::{RoomId, UserId};
use crate::gateway::slack_text::{slack_name, with_names};
use crate::protocol::content::Cause;
use crate::protocol::content::bots::{Event, Happening, Invocation, Moment, RoomKind};

/// The envelopes for one entry of a room's history.
#[derive(Default)]
pub(super) struct Envelopes {
    /// The id of the last one is the index. So only its acknowledgement settles the entry.
    pub(super) all: Vec<Value>,
    /// Whether the entry mentions the bot, is in a conversation with it, or brings a member whom it may greet.
    pub(super) is_personal: bool,
}

impl Ids<'_> {
    /// `rooms` are the bot's rooms, and `now_ms` is the log time.
    pub(super) fn envelopes(
        &self,
        happened: &Event,
        rooms: &BTreeMap<RoomId, RoomKind>,
        now_ms: u64,
    ) -> Envelopes {
        if let Happening::Joined { user, inviter } = &happened.what {
            return self.joined(happened, (user, inviter.as_deref()), rooms, now_ms);
        }
        let (Happening::Posted(msg, details) | Happening::Changed(msg, details)) = &happened.what
        else {
            return Envelopes::default();
        };
        let (channel, context) =
            (self.channel(&happened.room_id), details.context.clone().unwrap_or_default());
        let (mut events, is_direct) = (Vec::new(), happened.room_id.partners().is_some());
        let is_new = matches!(happened.what, Happening::Posted(..)) && !details.imported;
        let is_personal = is_new
            && msg.sender_id != self.own
            && (is_direct || context.mentions.contains(&UserId::from(&self.own)));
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
        let all = events.into_iter().enumerate().map(|(at, event)| {
            let id = if at + 1 == count { index.to_string() } else { format!("{index}-message") };
            // A restored chat uses an index again, but not with the same time.
            self.callback(&id, &format!("Ev{}X{index}X{at}", context.moment.0), seconds, &event)
        });
        Envelopes { all: all.collect(), is_personal }
    }

    fn joined(
        &self,
        happened: &Event,
        (user, inviter): (&str, Option<&str>),
        rooms: &BTreeMap<RoomId, RoomKind>,
        now_ms: u64,
    ) -> Envelopes {
        let (index, user, channel) =
            (happened.index, self.user(user), self.channel(&happened.room_id));
        let mut event = json!({
            "type": "member_joined_channel",
            "user": user,
            "channel": channel,
            "channel_type": if rooms.get(&happened.room_id) == Some(&RoomKind::Public) { "C" } else { "G" },
            "team": TEAM,
            "event_ts": ts(Moment(now_ms, 0)),
        });
        if let Some(inviter) = inviter {
            event["inviter"] = self.user(inviter).into();
        }
        // One entry can bring several members.
        let id = format!("Ev{index}X{channel}X{user}");
        Envelopes {
            all: vec![self.callback(&index.to_string(), &id, now_ms / 1000, &event)],
            is_personal: true,
        }
    }

    fn callback(&self, envelope_id: &str, event_id: &str, seconds: u64, event: &Value) -> Value {
        let own = json!({ "team_id": TEAM, "user_id": self.user(&self.own), "is_bot": true, "is_enterprise_install": false });
        json!({
            "type": "events_api",
            "envelope_id": envelope_id,
            "accepts_response_payload": false,
            "payload": {
                "type": "event_callback",
                "team_id": TEAM,
                "api_app_id": id_of('A', &self.own),
                "event_id": event_id,
                "event_time": seconds,
                "event": event,
                "authorizations": [own],
            },
        })
    }

    /// The envelope for a command with this name and text, whose `response_url` has `ticket`.
    pub(super) fn command(
        &self,
        used: Invocation,
        (name, text): (&str, &str),
        ticket: &str,
    ) -> Value {
        let (Invocation { user, room_id, .. }, id) = (used, used.id());
        json!({
            "type": "slash_commands",
            "envelope_id": id,
            "accepts_response_payload": true,
            "payload": {
                "command": format!("/{name}"),
                "text": escaped(&with_names(text)),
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
        })
    }
}
