//! A message as Slack shows it, and Slack's arguments as the text of a message.

use serde_json::{Value, json};

use super::arguments::Arguments;
use super::failure::{Failure, Outcome};
use super::ids::{Ids, TEAM, id_of, ts};
use super::mrkdwn::of_markdown;
use crate::domain::content::{SharedFile, Update};
use crate::domain::{ChatText, Message, TextKind};
use crate::gateway::api::Seats;
use crate::slack_text::{Imported, of_webhook, slack_name};

impl Ids<'_> {
    pub(super) fn file(&self, SharedFile { file, upload, media }: &SharedFile) -> Value {
        let address = format!("{}/api/v1/files/{file}", self.base);
        json!({
            "id": format!("F{file:08}"),
            "name": upload.name,
            "title": upload.name,
            "size": upload.size,
            "mimetype": media.as_deref().unwrap_or("application/octet-stream"),
            "url_private": address,
            "url_private_download": address,
        })
    }

    pub(super) fn message(&self, msg: &Message, details: &Update) -> Value {
        let (said, context) =
            (ChatText::parse(msg.content.text()), details.context.clone().unwrap_or_default());
        let user = self.user(&msg.sender_id);
        let subtype = match said.kind {
            TextKind::Action => Some("me_message"),
            TextKind::Topic => Some("channel_topic"),
            _ if !details.files.is_empty() => Some("file_share"),
            _ => details.in_room.then_some("thread_broadcast"),
        };
        let reactions = details.reactions.iter().map(|reaction| {
            let users: Vec<_> = reaction.by.iter().map(|name| self.user(name)).collect();
            json!({ "name": slack_name(&reaction.emoji), "count": users.len(), "users": users })
        });
        let has_replies = details.replies > 0;
        let mut fields = json!({
            "type": "message",
            "subtype": subtype,
            "user": user,
            "bot_id": context.is_bot.then(|| id_of('B', &msg.sender_id)),
            "team": TEAM,
            "text": of_markdown(said.text, &context, |name| self.user(name)),
            "ts": ts(context.moment),
            "thread_ts": context.root.or(has_replies.then_some(context.moment)).map(ts),
            "reply_count": has_replies.then_some(details.replies),
            "edited": details.edited_ms.map(|ms| json!({ "user": user, "ts": format!("{}.000000", ms / 1000) })),
            "reactions": reactions.collect::<Vec<_>>(),
            "files": details.files.iter().map(|file| self.file(file)).collect::<Vec<_>>(),
        });
        // Bots ask whether a field is there.
        if let Value::Object(fields) = &mut fields {
            fields.retain(|_, value| !value.is_null() && *value != json!([]));
        }
        fields
    }

    /// The Markdown for the argument `field`, and for `blocks` and `attachments`. As at Slack, a bare `@name` needs `link_names`.
    pub(super) fn text(&self, seats: &Seats, args: &Arguments, field: &str) -> Outcome<String> {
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
            "link_names": args.flag("link_names").unwrap_or(false),
        });
        let encoded = payload.to_string();
        let convert =
            |names: Imported| seats.parse(encoded.as_bytes(), |_| of_webhook(&payload, &names));
        let (text, ids) = convert(Imported::new());
        Ok(if ids.is_empty() { text } else { convert(self.names(ids)).0 })
    }
}
