//! Mattermost's Markdown as ours. They differ in names, emoji, escapes and some marks.

use std::collections::BTreeMap;

use crate::domain::markup::{AtomKind, Role, Sides, atoms, marks, masked};
use crate::gateway::slack_text::{Names, emoji_at};
use crate::import::records::Sink;

/// What Mattermost writes otherwise: anywhere, and at the beginning of a line.
const INLINE: [(&str, &str); 6] = [
    ("&amp;", "&"),
    ("&lt;", "<"),
    ("&gt;", ">"),
    ("&quot;", "\""),
    ("&nbsp;", "\u{a0}"),
    ("![", "["),
];
const LEADING: [(&str, &str); 6] = [
    ("+ ", "- "),
    ("# ", "## "),
    ("\\# ", "\\# "),
    ("\\- ", "\\- "),
    ("\\* ", "\\* "),
    ("\\> ", "\\> "),
];
/// No name of a user or a channel is longer.
const NAME_BYTES_MAX: usize = 64;

/// Reads cards, which have the fields of Slack's and texts in Markdown.
pub(super) struct Cards;

impl Names for Cards {
    fn is_markdown(&self) -> bool {
        true
    }
}

/// `text` of a channel of `team`, with the final names after `@` and `#`.
pub(super) fn convert(text: &str, team: &str, sink: &dyn Sink) -> String {
    let fence = |line: &str| {
        if line.starts_with("~~~") { line.replacen("~~~", "```", 1) } else { line.into() }
    };
    let has_tildes = !text.contains("```") && text.matches("~~~").count() > 1;
    let text: &str = &if has_tildes {
        text.split_inclusive('\n').map(fence).collect()
    } else {
        text.to_string()
    };
    let fixed = fixed_parts(text);
    let (mut out, mut rest) = (String::with_capacity(text.len()), text);
    while let Some(character) = rest.chars().next() {
        let at = text.len() - rest.len();
        let before = text[..at].chars().next_back();
        let is_apart = !before.is_some_and(|c| c.is_ascii_alphanumeric() || c == '/');
        let found = match character {
            _ if let Some(part) = fixed.get(&at) => Some((part.to_string(), part.len())),
            '@' if is_apart => named(rest, |name| match name {
                "all" => Some("@channel".into()),
                _ => sink.user_name(name).map(|name| format!("@{name}")),
            }),
            '~' if is_apart && before != Some('~') => named(rest, |name| {
                sink.room_name(&format!("{team}/{name}")).map(|name| format!("#{name}"))
            }),
            ':' if is_apart => {
                emoji_at(&text[..at], rest).map(|(emoji, bytes)| (emoji.into(), bytes))
            }
            _ => {
                let leading = LEADING.iter().filter(|_| matches!(before, None | Some('\n')));
                let other = leading.chain(&INLINE).find(|(theirs, _)| rest.starts_with(theirs));
                let is_sign = |c: &char| character == '\\' && c.is_ascii_punctuation() && *c != '|';
                let escaped = || rest.chars().nth(1).filter(is_sign).map(|sign| (sign.into(), 2));
                other.map(|(theirs, ours)| (ours.to_string(), theirs.len())).or_else(escaped)
            }
        };
        if let Some((shown, bytes)) = found {
            out.push_str(&shown);
            rest = &rest[bytes..];
        } else {
            out.push(character);
            rest = &rest[character.len_utf8()..];
        }
    }
    out
}

/// What replaces as many bytes of `text`, by their index: code, addresses and the escapes that we need stay, and `__a__` becomes `**a**`.
fn fixed_parts(text: &str) -> BTreeMap<usize, &str> {
    let atoms = atoms(text, |_| false);
    // The label of a link is text.
    let parts = atoms.iter().map(|it| {
        if it.kind == AtomKind::Link { it.inner.end..it.whole.end } else { it.whole.clone() }
    });
    let mut fixed: BTreeMap<_, _> = parts.map(|it| (it.start, &text[it])).collect();
    let mut start = 0;
    for line in masked(text, &atoms).split('\n') {
        let escapes = marks(line).into_iter().filter(|(_, role)| *role == Role::Escaped);
        fixed.extend(escapes.map(|(it, _)| (start + it.start, &text[start..][it])));
        let mut open = None;
        for (at, run) in line.match_indices("__") {
            let (before, after) = (&line[..at], &line[at + 2..]);
            let is_rule = before.ends_with('_') || after.starts_with('_');
            let sides = if is_rule { Sides::default() } else { Sides::of(before, run, after) };
            if let Some(first) = open.take_if(|_| sides.may_close) {
                fixed.extend([(first, "**"), (start + at, "**")]);
            } else if sides.may_open {
                open = Some(start + at);
            }
        }
        start += line.len() + 1;
    }
    fixed
}

/// What `known` makes of the name after the sign that `text` begins with. A name may contain a full stop, or be followed by one.
fn named(text: &str, known: impl Fn(&str) -> Option<String>) -> Option<(String, usize)> {
    let is_in_name = |c: &u8| c.is_ascii_alphanumeric() || b"._-".contains(c);
    let length = text.bytes().skip(1).take(NAME_BYTES_MAX).take_while(is_in_name).count();
    let whole = text[1..=length].to_ascii_lowercase();
    let mut name = whole.as_str();
    loop {
        if let Some(shown) = known(name) {
            return Some((shown, 1 + name.len()));
        }
        name = name.strip_suffix(['.', '_', '-'])?;
    }
}
