//! A click as Slack's `block_actions`.

use serde_json::{Value, json};

use super::failure::Outcome;
use super::ids::{Ids, TEAM, id_of, ts};
use crate::domain::Index;
use crate::domain::ids::partners;
use crate::gateway::api::bot::{content_of, latest};
use crate::gateway::api::feed::Feed;
use crate::gateway::slack_text::{own_label, with_names};
use crate::protocol::Request;
use crate::protocol::content::bots::{EventPage, EventsRequest, Happening, Invocation, Moment};
use crate::protocol::content::controls::Control;

fn plain(label: &str) -> Value {
    json!({ "type": "plain_text", "text": with_names(label), "emoji": true })
}

fn selected_option(menu: &Control) -> Option<Value> {
    menu.options
        .first()
        .map(|option| json!({ "text": plain(own_label(&option.label)), "value": option.value }))
}

fn state_of(menus: &[Control]) -> Value {
    let mut values = json!({});
    for menu in menus {
        values[&menu.group][&menu.id] =
            json!({ "type": "static_select", "selected_option": selected_option(menu) });
    }
    json!({ "values": values })
}

/// The entry of `actions`.
fn action_of(control: &Control, now_ms: u64) -> Value {
    let mut action = json!({ "action_id": control.id, "block_id": control.group, "action_ts": ts(Moment(now_ms, 0)) });
    if let Some(chosen) = selected_option(control) {
        (action["type"], action["selected_option"]) = ("static_select".into(), chosen);
        action["placeholder"] = plain(&control.label);
    } else {
        (action["type"], action["text"]) = ("button".into(), plain(&control.label));
        if !control.value.is_empty() {
            action["value"] = json!(control.value);
        }
        if let Some(style) = control.style {
            action["style"] = json!(style);
        }
    }
    action
}

impl Ids<'_> {
    /// The envelope for a click on `control` of the message at `index`. `None` if the bot can no longer read that message.
    pub(super) fn click(
        &self,
        feed: &mut Feed,
        used: Invocation,
        (index, control, menus): (Index, &Control, &[Control]),
        ticket: &str,
    ) -> Outcome<Option<Value>> {
        let (Invocation { user, room_id, .. }, after) = (used, index.saturating_sub(1));
        // This server may lag behind the person's.
        feed.ask(latest())?;
        let is_direct = partners(room_id).is_some();
        let asked = EventsRequest {
            after: is_direct.then_some(after),
            rooms: Some([(room_id.into(), after)].into()),
            ..EventsRequest::default()
        };
        let page: EventPage = content_of(feed.ask(Request::Events(asked))?)?;
        let found = page.events.iter().find(|event| event.index == index);
        let Some(Happening::Posted(msg, details)) = found.map(|event| &event.what) else {
            return Ok(None);
        };
        let (message, channel) = (self.message(msg, details), self.channel(room_id));
        let action = action_of(control, jiff::Timestamp::now().as_millisecond().unsigned_abs());
        let mut container = json!({ "type": "message", "message_ts": message["ts"], "channel_id": channel, "is_ephemeral": false });
        if let Some(root) = message.get("thread_ts") {
            container["thread_ts"] = root.clone();
        }
        Ok(Some(json!({
            "type": "interactive",
            "envelope_id": used.id(),
            "accepts_response_payload": false,
            "payload": {
                "type": "block_actions",
                "token": "",
                "api_app_id": id_of('A', &self.own),
                "team": { "id": TEAM, "domain": "roundtable" },
                "enterprise": null,
                "is_enterprise_install": false,
                "user": { "id": self.user(user), "username": user, "name": user, "team_id": TEAM },
                "channel": { "id": channel, "name": if is_direct { "directmessage" } else { room_id } },
                "container": container,
                "message": message,
                "actions": [action],
                "state": state_of(menus),
                "response_url": format!("{}/api/slack/response/{ticket}", self.base),
                "trigger_id": used.id(),
            },
        })))
    }
}
