//! SEARCH: finds messages by their words.
//!
//! In this library a SEARCH is a [HISTORY](MessageType::History) without a room: programs match on all variants of [`MessageType`], so a new
//! one would break them. Both names are read as that type, and [`search_frame`] writes the name SEARCH.

use serde::{Deserialize, Serialize};

use crate::domain::message::{Frame, Message, MessageType};

/// SEARCH from a client.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SearchRequest {
    /// What the user has typed: words, "phrases", `from:`, `in:`, `before:` and `after:`.
    pub query: String,
    /// Only messages before this index: `next` of the previous page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<u64>,
    /// How far the user's clock is ahead of UTC, in minutes, for the dates in the query. Default: 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub utc_offset_min: Option<i32>,
}

/// SEARCH, the answer.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SearchPage {
    /// CHATs as in a [`HistoryPage`](super::HistoryPage), but the newest first.
    pub messages: Vec<Message>,
    /// For each message the parts of its content that match, in order: start and end in Unicode code points, without the end.
    #[serde(default)]
    pub marks: Vec<Vec<(usize, usize)>>,
    /// Present if there may be more messages: send it back as `before`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<u64>,
    /// Whether messages may be missing, because the search took too long or the index is still being built.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub incomplete: bool,
}

impl Message {
    /// Whether this is a SEARCH or its answer.
    pub fn is_search(&self) -> bool {
        self.message_type == MessageType::History && self.room_id.is_empty()
    }
}

/// Like [`Message::to_frame`], but a message that [is a search](Message::is_search) gets the type SEARCH.
pub fn search_frame(msg: &Message) -> Frame {
    if !msg.is_search() {
        return msg.to_frame();
    }
    // Only the message id stands before the type, and its quotes are escaped.
    msg.serialize().replacen(r#""type":"HISTORY""#, r#""type":"SEARCH""#, 1).into_bytes().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_has_its_own_type_on_the_wire() {
        let asked = SearchRequest { query: "tea".into(), ..SearchRequest::default() };
        let search = Message::new(MessageType::History, "").with_id("s1").with_content(&asked);
        let line = br#"{"message_id":"s1","type":"SEARCH","content":{"query":"tea"}}"#;
        assert_eq!(*search_frame(&search), *line);
        for msg in [search.clone(), search.with_id(r#""type":"HISTORY""#)] {
            assert_eq!(Message::decode(&search_frame(&msg)), Ok(msg.clone()));
            let history = msg.in_room("lobby");
            assert_eq!(search_frame(&history), history.to_frame());
        }
    }
}
