//! The source of a post in three pieces, and the names of its tags.

use std::fmt;

use crate::protocol::content::poll::Poll;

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

/// The index of the message that a post answers. The first name is the one that is written.
pub(super) const REPLIES: [&str; 2] = ["+draft/reply", "+reply"];
pub(super) const REACTIONS: [&str; 2] = ["+draft/react", "+react"];
/// Marks a reply that also goes to its room.
pub(super) const IN_ROOM: &str = "+roundtable/in-room";
pub(super) const FILES: &str = "+roundtable/files";
pub(super) const REMINDER: &str = "+roundtable/reminder";
pub(super) const NOTICE: &str = "+roundtable/notice";
pub(super) const CALL: &str = "+roundtable/call";
/// Readers get this tag without its value.
pub(super) const QUOTE: &str = "+roundtable/quote";
// Readers do not get these two.
pub(super) const PANEL: &str = "+roundtable/panel";
pub(super) const PREVIEW: &str = "+roundtable/preview";

pub(super) fn poll_tag(poll: Poll) -> &'static str {
    match poll {
        Poll::One => "+roundtable/poll",
        Poll::Several => "+roundtable/multi-poll",
    }
}

pub(super) fn is_quote_tag(tag: &str) -> bool {
    tag.split('=').next() == Some(QUOTE)
}

/// The value of `tag`, if it has this `name` and a value.
pub(super) fn value_in<'a>(tag: &'a str, name: &str) -> Option<&'a str> {
    tag.strip_prefix(name)?.strip_prefix('=')
}

/// The pieces of a source. It displays as that source.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Pieces<'a> {
    /// Separated by `;`, with escaped values.
    pub(super) tags: &'a str,
    pub(super) kind: TextKind,
    pub(super) text: &'a str,
}

impl<'a> Pieces<'a> {
    #[inline]
    pub(super) fn of(source: &'a str) -> Self {
        // `strip_prefix` would call `memcmp` for this one byte.
        let mut chars = source.chars();
        if chars.next() != Some(SPECIAL) {
            return Self { text: source, ..Self::default() };
        }
        match chars.as_str().strip_prefix("TAGS ").and_then(|special| special.split_once(SPECIAL)) {
            // Tags in the rest are not looked for, so that this ends.
            Some((tags, rest)) => Self { tags, ..Self::of_kind(rest) },
            None => Self::of_kind(source),
        }
    }

    fn of_kind(text: &'a str) -> Self {
        let inner = text.strip_prefix(SPECIAL).and_then(|text| text.strip_suffix(SPECIAL));
        let known = inner.and_then(|inner| inner.split_once(' ')).and_then(|(word, text)| {
            let (_, kind) = KINDS.iter().find(|(known, _)| *known == word)?;
            Some((*kind, text))
        });
        let (kind, text) = known.unwrap_or((TextKind::Words, text));
        Self { tags: "", kind, text }
    }

    pub(super) fn all_tags(self) -> impl Iterator<Item = &'a str> {
        self.tags.split(';').filter(move |_| !self.tags.is_empty())
    }

    /// The value of the first tag that has this `name` and a value.
    pub(super) fn value_of(self, name: &str) -> Option<&'a str> {
        self.all_tags().find_map(|tag| value_in(tag, name))
    }

    /// The valid tags that a client may pass on to others: name and escaped value.
    pub(super) fn client_tags(self) -> impl Iterator<Item = (&'a str, &'a str)> {
        let is_valid =
            |tag: &&str| tag.starts_with('+') && !tag.chars().any(|c| c == ' ' || c.is_control());
        let is_passed_on = |tag: &&str| value_in(tag, PANEL).or(value_in(tag, PREVIEW)).is_none();
        let bytes = || self.all_tags().filter(is_passed_on).map(|tag| tag.len() + 1).sum::<usize>();
        let fits = self.tags.len() <= TAGS_BYTES_MAX || bytes() <= TAGS_BYTES_MAX + 1;
        let tags = self.all_tags().filter(is_passed_on).filter(is_valid);
        tags.take(if fits { TAGS_MAX } else { 0 })
            .map(|tag| tag.split_once('=').unwrap_or((tag, "")))
    }

    /// The value of the first of those with one of the `names`.
    pub(super) fn client_tag(self, names: &[&str]) -> Option<&'a str> {
        self.client_tags().find(|(name, _)| names.contains(name)).map(|(_, value)| value)
    }
}

impl fmt::Display for Pieces<'_> {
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
