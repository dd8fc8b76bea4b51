//! A message as the API shows it.

use serde_json::{Value, json};

use crate::protocol::content::Update;
use crate::protocol::{Message, TextKind};

/// A time in milliseconds since 1970, in the form of RFC 3339.
pub(super) fn time(ms: u64) -> String {
    let time = i64::try_from(ms).ok().and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok());
    format!("{:.3}", time.unwrap_or(jiff::Timestamp::MAX))
}

/// The message `msg`, which has these `details`.
pub(super) fn message(msg: &Message, details: Option<&Update>) -> Value {
    let (said, none) = (msg.post(), Update::default());
    let details = details.unwrap_or(&none);
    let context = details.context.clone().unwrap_or_default();
    let mentions: Vec<&str> = context.mentioned().collect();
    let kind = match said.kind() {
        TextKind::Words => "text",
        TextKind::Action => "action",
        TextKind::Notice => "notice",
        TextKind::Invite => "invitation",
        TextKind::Topic => "topic",
    };
    let files = details.files.iter();
    let files =
        files.map(|it| json!({ "id": it.file, "name": it.upload.name, "size": it.upload.size }));
    let mut fields = json!({
        "id": msg.seq,
        "room": msg.room_id,
        "sender": msg.sender_id,
        "is_bot": context.is_bot,
        "mentions": mentions,
        "time": time(details.written_ms.or(msg.timestamp).unwrap_or(0)),
        "kind": kind,
        "text": said.text(),
        "edited": details.edited_ms.map(time),
        "thread": details.thread,
        "in_room": details.in_room,
        "pinned": details.pinned,
        "replies": details.replies,
        "reactions": details.reactions,
        "files": files.collect::<Vec<_>>(),
    });
    if !details.controls.is_empty() {
        fields["controls"] = json!(details.controls);
    }
    if let Some(poll) = said.poll() {
        // A poll without votes may have no details.
        let tally =
            details.poll.as_deref().cloned().unwrap_or_else(|| poll.tally(said.text(), &[]));
        fields["poll"] =
            json!({ "votes": tally.votes, "voters": tally.voters, "closed": tally.closed });
    }
    if let Some(quotation) = context.quotation {
        fields["quotation"] = quotation.into();
    }
    fields
}
