//! Mattermost's Markdown as ours. They differ in names, emoji and headings.

use crate::import::records::Sink;
use crate::slack_text::emoji_at;

/// No name of a user or a channel is longer.
const NAME_BYTES_MAX: usize = 64;

/// `text` of a channel of `team`, with the final names after `@` and `#`.
pub(super) fn convert(text: &str, team: &str, sink: &dyn Sink) -> String {
    let (mut out, mut rest) = (String::with_capacity(text.len()), text);
    while let Some(character) = rest.chars().next() {
        let before = text[..text.len() - rest.len()].chars().next_back();
        let is_apart = !before.is_some_and(|c| c.is_ascii_alphanumeric() || c == '/');
        let found = match character {
            '`' => code(rest),
            '@' if is_apart => named(rest, |name| match name {
                "all" => Some("@channel".into()),
                _ => sink.user_name(name).map(|name| format!("@{name}")),
            }),
            '~' if is_apart && before != Some('~') => named(rest, |name| {
                sink.room_name(&format!("{team}/{name}")).map(|name| format!("#{name}"))
            }),
            ':' if is_apart => emoji_at(rest).map(|(emoji, bytes)| (emoji.into(), bytes)),
            '#' if matches!(before, None | Some('\n')) => heading(rest, team, sink),
            _ => None,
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

/// The code that `text` begins with, unchanged, and its bytes.
fn code(text: &str) -> Option<(String, usize)> {
    let mark = if text.starts_with("```") { "```" } else { "`" };
    let bytes = text[mark.len()..].find(mark)? + 2 * mark.len();
    Some((text[..bytes].into(), bytes))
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

/// A heading becomes a bold line.
fn heading(text: &str, team: &str, sink: &dyn Sink) -> Option<(String, usize)> {
    let line = text.lines().next()?;
    let title = line.trim_start_matches('#').strip_prefix(' ')?.trim();
    let is_plain = !title.is_empty() && !title.starts_with('#') && !title.contains("**");
    is_plain.then(|| (format!("**{}**", convert(title, team, sink)), line.len()))
}
