//! A message as Slack shows it, and Slack's arguments as the text of a message.

use serde::Serialize;
use serde_json::{Value, json};

use super::arguments::{Arguments, object};
use super::failure::{Failure, Outcome};
use super::ids::{Ids, TEAM, id_of, ts};
use super::mrkdwn::{escaped, of_markdown};
use crate::gateway::api::Seats;
use crate::gateway::slack_text::bot_message::BotMessage;
use crate::gateway::slack_text::{Imported, slack_name};
use crate::protocol::content::Update;
use crate::protocol::content::bots::Context;
use crate::protocol::content::poll::counted;
use crate::protocol::{Message, TextKind};

/// The arguments of a message that have no effect here.
const IGNORED: [&str; 4] = ["username", "icon_emoji", "icon_url", "metadata"];

/// Bots ask whether a field is there, so an empty one is left out.
#[derive(Serialize)]
pub(super) struct MessageView {
    #[serde(skip_serializing_if = "Option::is_none")]
    app_id: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    attachments: Vec<Value>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    blocks: Vec<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    bot_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    edited: Option<Value>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    files: Vec<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pinned_to: Option<[String; 1]>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    reactions: Vec<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reply_count: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    subtype: Option<&'static str>,
    team: &'static str,
    text: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    thread_ts: Option<String>,
    ts: String,
    r#type: &'static str,
    user: String,
}

impl Ids<'_> {
    /// The address at which the page shows `msg`.
    pub(super) fn permalink(&self, msg: &Message) -> String {
        format!("{}/#{}/{}", self.base, msg.room_id, msg.seq.unwrap_or_default())
    }

    /// The [`message_view`](Self::message_view), for a caller that adds fields.
    pub(super) fn message(&self, msg: &Message, details: &Update) -> Value {
        json!(self.message_view(msg, details))
    }

    pub(super) fn message_view(&self, msg: &Message, details: &Update) -> MessageView {
        let (said, no_context) = (msg.post(), Context::default());
        let context = details.context.as_deref().unwrap_or(&no_context);
        let user = self.user(&msg.sender_id);
        let subtype = match said.kind() {
            TextKind::Action => Some("me_message"),
            TextKind::Topic => Some("channel_topic"),
            _ if !details.files.is_empty() => Some("file_share"),
            _ => details.in_room.then_some("thread_broadcast"),
        };
        let reactions = counted(&details.reactions, details.poll.as_deref());
        let reactions = reactions.iter().map(|reaction| {
            let users: Vec<_> = reaction.by.iter().map(|name| self.user(name)).collect();
            json!({ "name": slack_name(&reaction.emoji), "count": users.len(), "users": users })
        });
        let shared =
            |line: String| json!({ "id": 1, "is_share": true, "text": line, "fallback": line });
        let has_replies = details.replies > 0;
        let source = context.source.as_ref().and_then(|source| object(source.as_bytes()).ok());
        let mut source = source.unwrap_or_default();
        let mut list = |name: &str| match source.remove(name) {
            Some(Value::Array(items)) => Some(items),
            _ => None,
        };
        MessageView {
            app_id: context.is_bot.then(|| id_of('A', &msg.sender_id)),
            attachments: list("attachments").unwrap_or_else(|| {
                context.quotation.iter().map(|line| shared(escaped(line))).collect()
            }),
            blocks: list("blocks").unwrap_or_default(),
            bot_id: context.is_bot.then(|| id_of('B', &msg.sender_id)),
            edited: details
                .edited_ms
                .map(|ms| json!({ "user": user, "ts": format!("{}.000000", ms / 1000) })),
            files: details.files.iter().map(|file| self.file(file, msg, details)).collect(),
            pinned_to: details.pinned.then(|| [self.channel(&msg.room_id)]),
            reactions: reactions.collect(),
            reply_count: has_replies.then_some(details.replies),
            subtype,
            team: TEAM,
            text: match source.remove("text") {
                Some(Value::String(text)) => text,
                _ => of_markdown(
                    said.text(),
                    context,
                    |name| self.user(name),
                    |typed| self.channel_named(typed),
                ),
            },
            thread_ts: context.root.or(has_replies.then_some(context.moment)).map(ts),
            ts: ts(context.moment),
            r#type: "message",
            user,
        }
    }

    /// The message for the argument `field`, and for `blocks` and `attachments`.
    pub(super) fn convert(
        &self,
        seats: &Seats,
        args: &Arguments,
        field: &str,
        takes_controls: bool,
    ) -> Outcome<BotMessage> {
        let mut blocks = args
            .list("blocks")
            .map_err(|failure| Failure::new("invalid_blocks", failure.reason))?;
        let (text, markdown) = (args.text(field), args.text("markdown_text"));
        if blocks.is_empty() && args.flag("mrkdwn") == Some(false) {
            blocks.extend(text.iter().map(|text| json!({ "type": "plain_text", "text": text })));
        }
        let payload = json!({
            // Without `mrkdwn`, only the references in a text are converted.
            "mrkdwn": markdown.is_none(),
            "text": markdown.or(text),
            "blocks": blocks,
            "attachments": args.list("attachments")?,
            "link_names": args.flag("link_names"),
        });
        let encoded = payload.to_string();
        let convert = |names: Imported| {
            seats.parse(encoded.as_bytes(), |_| BotMessage::of(&payload, &names, takes_controls))
        };
        let mut message = convert(Imported::new());
        if !message.unknown.is_empty() {
            message = convert(self.names(message.unknown));
        }
        let ignored = IGNORED.iter().filter(|name| args.text(name).is_some());
        message.warnings.extend(ignored.map(|name| format!("ignored_{name}")));
        Ok(message)
    }
}
