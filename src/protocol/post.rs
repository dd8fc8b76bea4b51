//! [`Post`], the content of a CHAT. On the wire and on disk it is one text, in the form that IRC uses for `/me`.
//!
//! ```text
//!   good morning                        a text
//!   ␁ACTION waves␁                      what the sender does: /me waves
//!   ␁NOTICE the backup is done␁         a text that programs do not answer
//!   ␁INVITE #books␁                     an invitation, in a private message
//!   ␁TOPIC tea␁                         the sender has set the topic of the room. Only servers write it
//!   ␁TAGS +draft/reply=12␁me too        tags of an IRC client in front of any of these, or alone
//! ```
//!
//! The tags hold a reply, files, a quotation, controls, the preview of a link, a poll and the notice of a reminder. Only this module reads
//! and writes them. A post keeps its source, with the tags that it does not know, until it is changed.

mod changes;
mod draft;
mod syntax;

use std::borrow::Cow;
use std::fmt;
use std::range::Range;

pub(crate) use draft::Draft;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
pub(crate) use syntax::TextKind;
use syntax::{
    FILES, IN_ROOM, NOTICE, PANEL, PREVIEW, Pieces, QUOTE, REACTIONS, REMINDER, REPLIES, poll_tag,
};

use super::content::controls::{PANEL_BYTES_MAX, Panel};
use super::content::link_preview::LinkPreview;
use super::content::notice::Notice;
use super::content::poll::Poll;
use super::content::quotation::{FORWARDED, Reference};
use crate::domain::Index;

/// What somebody has posted: a text, and what belongs to it.
#[derive(Clone, Default)]
#[cfg_attr(test, derive(ts_rs::TS), ts(type = "string"))]
pub struct Post {
    source: String,
    /// `None` for plain words, as nearly all posts are.
    parts: Option<Box<Parts>>,
}

/// The parts of a source. A value that its writer has sent wrongly is an error with the reason.
#[derive(Clone)]
struct Parts {
    tags: Range<usize>,
    kind: TextKind,
    text: Range<usize>,
    reply: Option<Index>,
    files: Vec<Index>,
    quote: Option<Result<Reference, &'static str>>,
    panel: Option<Result<Panel, String>>,
    preview: Option<Result<LinkPreview, String>>,
    poll: Option<Poll>,
    notice: Option<Notice>,
}

impl Parts {
    fn of(source: &str) -> Option<Self> {
        let pieces = Pieces::of(source);
        if pieces.text.len() == source.len() {
            return None;
        }
        let range = |piece: &str| source.substr_range(piece).unwrap_or_default();
        let files = pieces.client_tags().filter(|(name, _)| *name == FILES);
        Some(Self {
            tags: range(pieces.tags),
            kind: pieces.kind,
            text: range(pieces.text),
            reply: pieces.client_tag(&REPLIES).and_then(|index| index.parse().ok()),
            files: files
                .flat_map(|(_, list)| list.split(','))
                .filter_map(|number| number.parse().ok())
                .collect(),
            quote: pieces.value_of(QUOTE).map(str::parse),
            panel: pieces.value_of(PANEL).map(read_panel),
            preview: pieces.value_of(PREVIEW).map(read_preview),
            poll: [Poll::Several, Poll::One]
                .into_iter()
                .find(|poll| pieces.all_tags().any(|tag| tag == poll_tag(*poll))),
            notice: pieces
                .value_of(NOTICE)
                .and_then(|json| serde_json::from_str(&json.replace("\\\\", "\\")).ok()),
        })
    }
}

fn read_panel(json: &str) -> Result<Panel, String> {
    if json.len() > 2 * PANEL_BYTES_MAX {
        return Err(format!("a panel has at most {PANEL_BYTES_MAX} bytes"));
    }
    let panel: Panel =
        serde_json::from_str(json).map_err(|error| format!("in the panel: {error}"))?;
    panel.check().map(|()| panel)
}

fn read_preview(json: &str) -> Result<LinkPreview, String> {
    let preview: LinkPreview =
        serde_json::from_str(json).map_err(|error| format!("in the link preview: {error}"))?;
    preview.check().map(|()| preview)
}

impl Post {
    pub(crate) const EMPTY: &Self = &Self { source: String::new(), parts: None };

    /// The post as it is sent and stored.
    pub fn source(&self) -> &str {
        &self.source
    }

    fn pieces(&self) -> Pieces<'_> {
        let tags = self.parts.as_ref().map_or("", |parts| &self.source[parts.tags]);
        Pieces { tags, kind: self.kind(), text: self.text() }
    }

    /// The text itself. Empty if there are only tags.
    #[inline]
    pub fn text(&self) -> &str {
        self.parts.as_ref().map_or(&self.source, |parts| &self.source[parts.text])
    }

    /// The part of the source before the text. Positions in a post count it.
    pub(crate) fn prefix(&self) -> &str {
        self.parts.as_ref().map_or("", |parts| &self.source[..parts.text.start])
    }

    pub(crate) fn kind(&self) -> TextKind {
        self.parts.as_ref().map_or(TextKind::Words, |parts| parts.kind)
    }

    /// The kind of a post with this `source`, which need not be copied for that.
    pub(crate) fn kind_of(source: &str) -> TextKind {
        Pieces::of(source).kind
    }

    pub(crate) fn has_tags(&self) -> bool {
        self.tag_bytes() > 0
    }

    pub(crate) fn tag_bytes(&self) -> usize {
        self.parts.as_ref().map_or(0, |parts| parts.tags.end - parts.tags.start)
    }

    /// The valid tags that IRC clients are passed: name and escaped value.
    pub(crate) fn client_tags(&self) -> impl Iterator<Item = (&str, &str)> {
        self.pieces().client_tags()
    }

    /// The index of the message that it replies or reacts to.
    pub(crate) fn target(&self) -> Option<Index> {
        self.parts.as_ref()?.reply
    }

    /// The index of the message to which it replies. Tags without a text, such as a reaction, are no reply.
    pub(crate) fn reply_to(&self) -> Option<Index> {
        self.target().filter(|_| !self.text().is_empty())
    }

    /// Whether it asks to be shown in its room, too, if it is a reply.
    pub(crate) fn is_also_in_room(&self) -> bool {
        self.has_tags() && self.pieces().client_tag(&[IN_ROOM]).is_some()
    }

    /// The numbers of the files that it shares.
    pub(crate) fn files(&self) -> &[Index] {
        self.parts.as_ref().map_or(&[], |parts| &parts.files)
    }

    /// The emoji, if an IRC client has sent it as a reaction.
    pub(crate) fn reaction(&self) -> Option<&str> {
        self.pieces().client_tag(&REACTIONS)
    }

    pub(crate) fn is_reminder(&self) -> bool {
        self.pieces().client_tag(&[REMINDER]).is_some()
    }

    /// Whether it quotes a message. Its readers do not get the [reference](Self::quote).
    pub(crate) fn is_quoting(&self) -> bool {
        self.has_tags() && self.pieces().all_tags().any(syntax::is_quote_tag)
    }

    /// Whether it forwards a message, and has no words of its own.
    pub(crate) fn is_bare_forward(&self) -> bool {
        self.is_quoting() && self.text() == FORWARDED
    }

    pub(crate) fn quote(&self) -> Option<Result<&Reference, &'static str>> {
        Some(self.parts.as_ref()?.quote.as_ref()?.as_ref().map_err(|reason| *reason))
    }

    pub(crate) fn panel(&self) -> Option<Result<&Panel, &String>> {
        self.parts.as_ref()?.panel.as_ref().map(Result::as_ref)
    }

    pub(crate) fn link_preview(&self) -> Option<Result<&LinkPreview, &String>> {
        self.parts.as_ref()?.preview.as_ref().map(Result::as_ref)
    }

    pub(crate) fn poll(&self) -> Option<Poll> {
        self.parts.as_ref()?.poll
    }

    pub(crate) fn notice(&self) -> Option<&Notice> {
        self.parts.as_ref()?.notice.as_ref()
    }

    /// What the sender does, if it says nothing.
    pub(crate) fn action(&self) -> Option<Cow<'_, str>> {
        let text = self.text();
        Some(match self.kind() {
            TextKind::Action => text.into(),
            TextKind::Topic if text.is_empty() => "removed the topic".into(),
            TextKind::Topic => format!("set the topic: {text}").into(),
            _ if !self.has_tags() || !text.is_empty() => return None,
            _ => match self.reaction() {
                Some(emoji) => format!("reacted: {emoji}").into(),
                None => "sent something that only some IRC clients show".into(),
            },
        })
    }
}

impl From<String> for Post {
    fn from(source: String) -> Self {
        Self { parts: Parts::of(&source).map(Box::new), source }
    }
}

impl From<&str> for Post {
    fn from(source: &str) -> Self {
        source.to_string().into()
    }
}

impl From<Pieces<'_>> for Post {
    fn from(pieces: Pieces) -> Self {
        pieces.to_string().into()
    }
}

impl PartialEq for Post {
    fn eq(&self, other: &Self) -> bool {
        self.source == other.source
    }
}

impl Eq for Post {}

impl fmt::Debug for Post {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.source.fmt(f)
    }
}

impl Serialize for Post {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.source)
    }
}

impl<'de> Deserialize<'de> for Post {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(Self::from)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_post_has_a_kind_and_tags() {
        let table = [
            ("hi", "", TextKind::Words, "hi", None),
            ("\u{1}ACTION waves\u{1}", "", TextKind::Action, "waves", Some("waves")),
            ("\u{1}TOPIC \u{1}", "", TextKind::Topic, "", Some("removed the topic")),
            ("\u{1}TOPIC tea\u{1}", "", TextKind::Topic, "tea", Some("set the topic: tea")),
            ("\u{1}VERSION\u{1}", "", TextKind::Words, "\u{1}VERSION\u{1}", None),
            ("\u{1}TAGS +a=b\u{1}hi", "+a=b", TextKind::Words, "hi", None),
            ("\u{1}TAGS +react=:)\u{1}", "+react=:)", TextKind::Words, "", Some("reacted: :)")),
        ];
        for (source, tags, kind, text, action) in table {
            let post = Post::from(source);
            assert_eq!(post.pieces(), Pieces { tags, kind, text }, "{source:?}");
            assert_eq!(post.action().as_deref(), action);
            assert_eq!(post.pieces().to_string(), source);
        }
    }

    #[test]
    fn only_valid_tags_are_passed_on() {
        let post = Draft::words("").with_irc_tags("+a=1;time=0;+b;+c=\r\nQUIT;+d= ").post();
        assert_eq!(post.client_tags().collect::<Vec<_>>(), [("+a", "1"), ("+b", "")]);
        let post = Draft::words("").with_irc_tags(&format!("+a={}", "x".repeat(4094))).post();
        assert_eq!(post.client_tags().count(), 0);
    }

    #[test]
    fn a_draft_is_written_with_the_documented_tags() {
        let post = Draft::words("yes").replying_to(12, true).with_files(&[3, 4]).post();
        let source = "\u{1}TAGS +draft/reply=12;+roundtable/in-room;+roundtable/files=3,4\u{1}yes";
        assert_eq!(post.source(), source);
        assert_eq!(
            (post.reply_to(), post.is_also_in_room(), post.files()),
            (Some(12), true, &[3, 4][..])
        );
    }

    proptest! {
        #[test]
        fn any_source_is_kept_and_split_as_it_is_written(
            pieces in prop::collection::vec("\u{1}|TAGS |ACTION |TOPIC |;|=|é|7|\\+draft/reply|\\+roundtable/(files|quote|panel|poll)", 0..12),
        ) {
            let source = pieces.concat();
            let post: Post = serde_json::from_value(source.as_str().into()).unwrap();
            prop_assert_eq!(serde_json::to_value(&post).unwrap(), serde_json::Value::from(source.as_str()));
            prop_assert_eq!(post.pieces(), Pieces::of(&source));
        }
    }
}
