//! Texts of a CHAT that are more than a text, in the form that IRC uses for `/me`.
//!
//! ```text
//!   good morning                        a text
//!   ␁ACTION waves␁                      what the sender does: /me waves
//!   ␁NOTICE the backup is done␁         a text that programs do not answer
//!   ␁INVITE #books␁                     an invitation, in a private message
//!   ␁TOPIC tea␁                         the sender has set the topic of the room. Only servers write it
//!   ␁TAGS +draft/reply=12␁me too        tags of an IRC client in front of any of these, or alone
//! ```

use std::borrow::Cow;
use std::fmt;

use serde::Serialize;

/// Begins and ends the special part of a text.
const SPECIAL: char = '\u{1}';
/// The longest tags that are passed on, in bytes. IRC allows no more.
const TAGS_BYTES_MAX: usize = 4094;
/// The most tags that are passed on. Clients send one or two.
const TAGS_MAX: usize = 32;

/// What a text is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum TextKind {
    /// Something that the sender says.
    #[default]
    Words,
    /// Something that the sender does.
    Action,
    /// Something that programs do not answer.
    Notice,
    /// The channel to which the sender invites.
    Invite,
    /// The topic that the sender has set.
    Topic,
}

const KINDS: [(&str, TextKind); 4] = [
    ("ACTION", TextKind::Action),
    ("NOTICE", TextKind::Notice),
    ("INVITE", TextKind::Invite),
    ("TOPIC", TextKind::Topic),
];

/// The parts of a text.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ChatText<'a> {
    /// The tags of an IRC client, separated by `;`, with escaped values.
    pub tags: &'a str,
    /// What `text` is.
    pub kind: TextKind,
    /// The text itself. Empty if there are only tags.
    pub text: &'a str,
}

impl<'a> ChatText<'a> {
    /// The tag of a reply that also goes to its room.
    pub(crate) const IN_ROOM: &'static str = "+roundtable/in-room";
    /// The tag of a reminder.
    pub(crate) const REMINDER: &'static str = "+roundtable/reminder";
    /// Begins the tag with the [controls](crate::domain::content::controls) of a new message. Readers do not get this tag.
    pub(crate) const PANEL: &'static str = "+roundtable/panel=";
    /// The same for the [preview of a link](crate::domain::content::link_preview).
    pub(crate) const PREVIEW: &'static str = "+roundtable/preview=";

    /// A text of this kind, without tags.
    pub(crate) fn new(kind: TextKind, text: &'a str) -> Self {
        Self { kind, text, tags: "" }
    }

    /// The content of a CHAT that says what its sender does.
    pub(crate) fn action_of(does: &'a str) -> String {
        Self::new(TextKind::Action, does).to_string()
    }

    /// The parts of `text`, the content of a CHAT.
    #[inline]
    pub(crate) fn parse(text: &'a str) -> Self {
        // Each message is parsed several times, and `strip_prefix` would call `memcmp` for this one byte.
        let mut chars = text.chars();
        if chars.next() != Some(SPECIAL) {
            return Self::new(TextKind::Words, text);
        }
        let special = chars.as_str();
        if let Some((tags, rest)) =
            special.strip_prefix("TAGS ").and_then(|special| special.split_once(SPECIAL))
        {
            // Tags in the rest are not looked for, so that this ends.
            return Self { tags, ..Self::of_kind(rest) };
        }
        Self::of_kind(text)
    }

    fn of_kind(text: &'a str) -> Self {
        let inner = text.strip_prefix(SPECIAL).and_then(|text| text.strip_suffix(SPECIAL));
        let parts = inner.and_then(|inner| inner.split_once(' '));
        let known = parts.and_then(|(word, text)| {
            let (_, kind) = KINDS.iter().find(|(known, _)| *known == word)?;
            Some(Self::new(*kind, text))
        });
        known.unwrap_or(Self::new(TextKind::Words, text))
    }

    /// The value of the tag [`PANEL`](Self::PANEL).
    pub(crate) fn panel(&self) -> Option<&'a str> {
        self.tag_after(Self::PANEL)
    }

    /// The rest of the first tag that begins with `prefix`.
    pub(crate) fn tag_after(&self, prefix: &str) -> Option<&'a str> {
        self.if_tagged()?.tags.split(';').find_map(|tag| tag.strip_prefix(prefix))
    }

    /// `None` without tags, as for nearly all messages. Each one is asked for a dozen tags on its way.
    #[inline]
    pub(crate) fn if_tagged(&self) -> Option<&Self> {
        (!self.tags.is_empty()).then_some(self)
    }

    /// The `content` of a CHAT whose only tag that begins with `prefix` has `value`, as JSON.
    pub(crate) fn with_json_tag(
        content: &str,
        prefix: &str,
        value: Option<&impl Serialize>,
    ) -> String {
        let text = ChatText::parse(content);
        if value.is_none() && text.tag_after(prefix).is_none() {
            return content.into();
        }
        let json = value.map(|value| serde_json::to_string(value).expect("it has string keys"));
        let tag = json.map(|json| format!("{prefix}{}", json.replace(';', "\\u003b")));
        let others =
            text.tags.split(';').filter(|tag| !text.tags.is_empty() && !tag.starts_with(prefix));
        let mut tags = others.chain(tag.as_deref()).collect::<Vec<_>>().join(";");
        // Tags within the text were never checked, so they must not become those of the message.
        if tags.is_empty() && ChatText::parse(text.text).text != text.text {
            tags = prefix.trim_end_matches('=').into();
        }
        ChatText { tags: &tags, ..text }.to_string()
    }

    /// The valid tags that a client may pass on to others: name and escaped value.
    pub(crate) fn client_tags(&self) -> impl Iterator<Item = (&'a str, &'a str)> {
        let is_valid = |text: &str| !text.chars().any(|c| c == ' ' || c.is_control());
        let is_passed_on =
            |tag: &&str| !tag.starts_with(Self::PANEL) && !tag.starts_with(Self::PREVIEW);
        let bytes =
            || self.tags.split(';').filter(is_passed_on).map(|tag| tag.len() + 1).sum::<usize>();
        let fits = self.tags.len() <= TAGS_BYTES_MAX || bytes() <= TAGS_BYTES_MAX + 1;
        let tags = if fits { self.tags } else { "" };
        let tags = tags
            .split(';')
            .filter(is_passed_on)
            .filter(move |tag| tag.starts_with('+') && is_valid(tag));
        tags.take(TAGS_MAX).map(|tag| tag.split_once('=').unwrap_or((tag, "")))
    }

    /// The index of the message to which this text replies. Tags without a text, such as a reaction, are no reply.
    pub(crate) fn reply_to(&self) -> Option<u64> {
        let mut tags = self.if_tagged()?.client_tags().filter(|_| !self.text.is_empty());
        tags.find(|(name, _)| matches!(*name, "+draft/reply" | "+reply"))?.1.parse().ok()
    }

    /// The numbers of the files that it shares.
    pub(crate) fn files(&self) -> Vec<u64> {
        let Some(tagged) = self.if_tagged() else { return Vec::new() };
        let tags = tagged.client_tags().filter(|(name, _)| *name == "+roundtable/files");
        tags.flat_map(|(_, list)| list.split(',')).filter_map(|it| it.parse().ok()).collect()
    }

    /// What the sender does, if it says nothing.
    pub(crate) fn action(&self) -> Option<Cow<'a, str>> {
        let is_reaction = |tag: &(&str, &str)| matches!(tag.0, "+draft/react" | "+react");
        Some(match self.kind {
            TextKind::Action => self.text.into(),
            TextKind::Topic if self.text.is_empty() => "removed the topic".into(),
            TextKind::Topic => format!("set the topic: {}", self.text).into(),
            _ if self.tags.is_empty() || !self.text.is_empty() => return None,
            _ => match self.client_tags().find(is_reaction) {
                Some((_, with)) => format!("reacted: {with}").into(),
                None => "sent something that only some IRC clients show".into(),
            },
        })
    }
}

impl fmt::Display for ChatText<'_> {
    /// The content of the CHAT.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { tags, kind, text } = self;
        if !tags.is_empty() {
            write!(f, "{SPECIAL}TAGS {tags}{SPECIAL}")?;
        }
        match KINDS.iter().find(|(_, known)| known == kind) {
            Some((word, _)) => write!(f, "{SPECIAL}{word} {text}{SPECIAL}"),
            None => f.write_str(text),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_has_a_kind_and_tags() {
        let table = [
            ("hi", "", TextKind::Words, "hi", None),
            ("\u{1}ACTION waves\u{1}", "", TextKind::Action, "waves", Some("waves")),
            ("\u{1}TOPIC \u{1}", "", TextKind::Topic, "", Some("removed the topic")),
            ("\u{1}TOPIC tea\u{1}", "", TextKind::Topic, "tea", Some("set the topic: tea")),
            ("\u{1}VERSION\u{1}", "", TextKind::Words, "\u{1}VERSION\u{1}", None),
            ("\u{1}TAGS +a=b\u{1}hi", "+a=b", TextKind::Words, "hi", None),
            ("\u{1}TAGS +react=:)\u{1}", "+react=:)", TextKind::Words, "", Some("reacted: :)")),
        ];
        for (text, tags, kind, inner, action) in table {
            let parsed = ChatText::parse(text);
            assert_eq!(parsed, ChatText { tags, kind, text: inner }, "{text:?}");
            assert_eq!(parsed.action().as_deref(), action);
            assert_eq!(parsed.to_string(), text);
        }
    }

    #[test]
    fn only_valid_tags_are_passed_on() {
        let tags =
            |tags| ChatText { tags, ..ChatText::default() }.client_tags().collect::<Vec<_>>();
        assert_eq!(tags("+a=1;time=0;+b;+c=\r\nQUIT;+d= "), [("+a", "1"), ("+b", "")]);
        assert_eq!(tags(&format!("+a={}", "x".repeat(TAGS_BYTES_MAX))), []);
    }
}
