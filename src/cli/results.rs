//! Formats the results of `/search`: a line for each message, with the found words marked.

use super::render::{Style, counted, local, plain, told};
use crate::client::session::Found;
use crate::domain::formatting::unformatted;
use crate::domain::ids::partner;
use crate::domain::visible::visible;
use crate::protocol::content::SearchPage;
use crate::protocol::{Message, Post};

/// The most characters that are shown before the first mark of a long text.
const BEFORE: usize = 40;
/// The most characters of a text that are shown.
const LENGTH: usize = 200;
/// Stands at both ends of a mark while the codes of IRC are removed. Unicode reserves it for such uses.
const EDGE: char = '\u{fdd0}';

/// The lines that show `found` to the user `reader`. `below` gives the lines that follow a message.
pub(super) fn results(
    found: &Found,
    reader: &str,
    style: Style,
    mut below: impl FnMut(&Message) -> String,
) -> String {
    let notice = |text: &str| style.paint("2", &format!("* {}", plain(text))) + "\n";
    let page = match &found.page {
        Ok(page) => page,
        Err(error) => return notice(&format!("not searched: {}", error.reason)),
    };
    let SearchPage { messages, marks, next, incomplete, similar, .. } = page;
    let (query, count) = (&found.asked.query, messages.len() as u64);
    let noun =
        if found.asked.before.is_some() && similar.is_empty() { "older result" } else { "result" };
    let mut text = notice(&match count {
        0 => format!("no {noun}s for {query}"),
        _ if (1..messages.len()).contains(&similar.len()) => {
            format!("{} for {query}, exact words first:", counted(count, noun))
        }
        _ => format!("{} for {query}, newest first:", counted(count, noun)),
    });
    for (at, chat) in messages.iter().enumerate() {
        if chat.seq.is_some_and(|seq| similar.first() == Some(&seq)) {
            text +=
                &notice("these have only similar words; quotation marks ask for the exact ones:");
        }
        text += &line(chat, marks.get(at).map_or(&[], Vec::as_slice), reader, style);
        text += &below(chat);
    }
    if query.split('"').step_by(2).flat_map(str::split_whitespace).any(|term| {
        term.strip_prefix('-').is_some_and(|word| word.starts_with(char::is_alphabetic))
    }) {
        text += &notice("a minus sign does not exclude a word");
    }
    if *incomplete {
        text += &notice("not all messages have been searched yet");
    }
    if next.is_some() {
        text += &notice(if similar.is_empty() {
            "/more shows older results"
        } else {
            "/more shows more results"
        });
    }
    text
}

/// `2026-12-22 14:05 #lobby bob: text`.
fn line(chat: &Message, marks: &[(usize, usize)], reader: &str, style: Style) -> String {
    let time = local(chat.timestamp.unwrap_or_default()).strftime("%Y-%m-%d %H:%M").to_string();
    let room = partner(&chat.room_id, reader)
        .map_or_else(|| format!("#{}", chat.room_id), |other| format!("@{other}"));
    let head = style.paint("2", &format!("{time} {}", visible(&room)));
    let name = style.paint("1", &visible(&chat.sender_id));
    let edged = Post::from(with_edges(chat.post().source(), marks));
    let (does, says) = told(&edged);
    let (star, colon) = if does.is_some() { ("* ", "") } else { ("", ":") };
    let shown = cut(&unformatted(does.as_deref().unwrap_or(says)));
    let pieces = shown.split(EDGE).zip([false, true].into_iter().cycle());
    let paint = |(piece, is_marked)| {
        if is_marked { style.paint("7", &visible(piece)) } else { visible(piece).into_owned() }
    };
    format!("{head} {star}{name}{colon} {}\n", pieces.map(paint).collect::<String>())
}

/// `text` with an [`EDGE`] wherever a mark begins or ends.
fn with_edges(text: &str, marks: &[(usize, usize)]) -> String {
    let mut edges = marks.iter().flat_map(|&(start, end)| [start, end]).peekable();
    let mut edged = String::new();
    for (at, letter) in text.chars().enumerate() {
        while edges.next_if(|edge| *edge <= at).is_some() {
            edged.push(EDGE);
        }
        edged.push(if letter == EDGE { char::REPLACEMENT_CHARACTER } else { letter });
    }
    edged
}

/// The part of `text` around its first mark, on one line.
fn cut(text: &str) -> String {
    let letters: Vec<char> =
        text.split_whitespace().collect::<Vec<_>>().join(" ").chars().collect();
    let first = letters.iter().position(|letter| *letter == EDGE).unwrap_or_default();
    let start = first.saturating_sub(BEFORE).min(letters.len().saturating_sub(LENGTH));
    let end = letters.len().min(start + LENGTH);
    let dots = |is_cut| if is_cut { "…" } else { "" };
    let part: String = letters[start..end].iter().collect();
    format!("{}{part}{}", dots(start > 0), dots(end < letters.len()))
}

#[cfg(test)]
mod tests;
