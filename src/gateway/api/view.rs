//! A message as the API shows it.
//!
//! It borrows from the message. A tree of JSON values would take longer to build than the server needs to read the message.

use serde::Serialize;

use crate::domain::{Index, UserId};
use crate::protocol::content::Update;
use crate::protocol::content::bots::Context;
use crate::protocol::content::controls::Control;
use crate::protocol::{Message, TextKind};

/// A time in milliseconds since 1970, in the form of RFC 3339.
pub(super) fn time(ms: u64) -> String {
    let time = i64::try_from(ms).ok().and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok());
    format!("{:.3}", time.unwrap_or(jiff::Timestamp::MAX))
}

/// The fields of all answers are in the order of the alphabet.
#[derive(Serialize)]
pub(super) struct MessageView<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    controls: Option<serde_json::Value>,
    edited: Option<String>,
    files: Vec<FileView<'a>>,
    pub(super) id: Option<Index>,
    in_room: bool,
    is_bot: bool,
    kind: &'static str,
    mentions: Vec<&'a str>,
    pinned: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    poll: Option<PollView>,
    #[serde(skip_serializing_if = "Option::is_none")]
    quotation: Option<&'a str>,
    reactions: Vec<ReactionView<'a>>,
    replies: u64,
    room: &'a str,
    sender: &'a str,
    /// Only for a hit of a search.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) similar: Option<bool>,
    text: &'a str,
    thread: Option<Index>,
    time: String,
}

#[derive(Serialize)]
struct FileView<'a> {
    id: Index,
    name: &'a str,
    size: u64,
}

#[derive(Serialize)]
struct PollView {
    closed: bool,
    voters: u64,
    votes: Vec<u64>,
}

#[derive(Serialize)]
struct ReactionView<'a> {
    by: &'a [UserId],
    emoji: &'a str,
}

/// A page of messages.
#[derive(Serialize)]
pub(super) struct PageView<'a> {
    /// Only for a search.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) incomplete: Option<bool>,
    pub(super) messages: Vec<MessageView<'a>>,
    /// The value for the parameter that asks for the following messages.
    pub(super) next: Option<Index>,
}

/// The message `msg`, which has these `details`.
pub(super) fn message<'a>(msg: &'a Message, details: &'a Update) -> MessageView<'a> {
    let (said, context) = (msg.post(), details.context.as_deref());
    let files = details.files.iter();
    let reactions = details.reactions.iter();
    let controls: &[Control] = &details.controls;
    let poll = said.poll().map(|poll| {
        // A poll without votes may have no details.
        let tally =
            details.poll.as_deref().cloned().unwrap_or_else(|| poll.tally(said.text(), &[]));
        PollView { closed: tally.closed, voters: tally.voters, votes: tally.votes }
    });
    MessageView {
        controls: (!controls.is_empty()).then(|| serde_json::json!(controls)),
        edited: details.edited_ms.map(time),
        files: files
            .map(|file| FileView { id: file.file, name: &file.upload.name, size: file.upload.size })
            .collect(),
        id: msg.seq,
        in_room: details.in_room,
        is_bot: context.is_some_and(|context| context.is_bot),
        kind: match said.kind() {
            TextKind::Words => "text",
            TextKind::Action => "action",
            TextKind::Notice => "notice",
            TextKind::Invite => "invitation",
            TextKind::Topic => "topic",
        },
        mentions: context.into_iter().flat_map(Context::mentioned).collect(),
        pinned: details.pinned,
        poll,
        quotation: context.and_then(|context| context.quotation.as_deref()),
        reactions: reactions
            .map(|given| ReactionView { by: &given.by, emoji: &given.emoji })
            .collect(),
        replies: details.replies,
        room: &msg.room_id,
        sender: &msg.sender_id,
        similar: None,
        text: said.text(),
        thread: details.thread,
        time: time(details.written_ms.or(msg.timestamp).unwrap_or(0)),
    }
}
