//! Finds the links to messages in a text, such as `https://chat.example.org/#lobby/812`. With sites, a link ends in a stamp: `/s1798`.

use std::ops::Range;

use super::Index;

/// A link to a message. A `/thread` at its end is no part of it.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct MessageLink<'a> {
    /// Its bytes in the text.
    pub(crate) range: Range<usize>,
    /// The address of the chat's page.
    pub(crate) page: &'a str,
    pub(crate) room_id: String,
    /// The index of the message at the site of the link's writer.
    pub(crate) index: Index,
    pub(crate) stamp: Option<u64>,
}

/// The links in `text`, in order.
pub(crate) fn links_in(text: &str) -> impl Iterator<Item = MessageLink<'_>> {
    let mut searched = 0;
    text.match_indices("/#").filter_map(move |(slash, _)| {
        let (from, hash) = (searched, slash + 1);
        searched = hash;
        let before = &text[from..hash];
        let start = from + before.rfind("https://").max(before.rfind("http://"))?;
        let link = link_at(text, start, hash)?;
        searched = link.range.end;
        Some(link)
    })
}

/// The link that begins at the byte `start`, and has its `#` at the byte `hash`.
fn link_at(text: &str, start: usize, hash: usize) -> Option<MessageLink<'_>> {
    let page = &text[start..hash];
    let (room, rest) = text[hash + 1..].split_once('/')?;
    let (index, rest) = number_at(rest)?;
    let stamped = rest.strip_prefix("/s").and_then(number_at);
    let rest = stamped.map_or(rest, |(_, rest)| rest);
    let is_valid = !page.contains(char::is_whitespace)
        && room.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_+-%".contains(&byte));
    is_valid.then(|| MessageLink {
        range: start..text.len() - rest.len(),
        page,
        room_id: room.to_ascii_lowercase().replace("%2b", "+"),
        index,
        stamp: stamped.map(|(stamp, _)| stamp),
    })
}

/// The number that is the first word of `text`, and the rest.
fn number_at(text: &str) -> Option<(u64, &str)> {
    let end = text.bytes().take_while(u8::is_ascii_alphanumeric).count();
    Some((text[..end].parse().ok()?, &text[end..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_are_found_in_sentences_and_in_markdown() {
        let text = "Ä http://a:1/#Lobby/12. [b](https://b/chat/#ann%2Bbob/7/s99/thread) \
                    http://c/#lobby http://c/#lobby/1x http://c /#lobby/3 /#lobby/4";
        let found: Vec<_> = links_in(text)
            .map(|link| (&text[link.range], link.room_id, link.index, link.stamp))
            .collect();
        let expected = [
            ("http://a:1/#Lobby/12", "lobby".to_string(), 12, None),
            ("https://b/chat/#ann%2Bbob/7/s99", "ann+bob".to_string(), 7, Some(99)),
        ];
        assert_eq!(found, expected);
    }
}
