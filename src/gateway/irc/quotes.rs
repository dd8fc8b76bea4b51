//! The beginnings of the last messages, so that a line can say what a reaction is about.
//!
//! The gateway learns of an edit or a deletion only while one of its clients is in the room. So it forgets the messages of a room when a
//! client joins, and a client is never quoted a text that it has not received.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use crate::domain::content::Update;
use crate::domain::formatting::unformatted;
use crate::domain::mentions::exact;
use crate::domain::{ChatText, Index, Kind, Message};

/// How many messages are remembered.
const QUOTES_MAX: usize = 1024;
/// The most bytes of a quoted text.
const WORDS_BYTES_MAX: usize = 60;

/// The quotes of one server, by the index of their message.
#[derive(Debug, Default)]
pub(super) struct Quotes(Mutex<BTreeMap<Index, Quote>>);

#[derive(Debug)]
struct Quote {
    room: String,
    sender: String,
    /// Empty if only the sender is known.
    words: String,
    is_cut: bool,
}

impl Quotes {
    /// Call for each message that the server sends to a client, except in answers.
    pub(super) fn note(&self, msg: &Message) {
        let Some(index) = msg.seq else { return };
        let update: Update = match msg.kind() {
            Kind::Update => msg.content.parse().unwrap_or_default(),
            Kind::Chat => Update::default(),
            Kind::Delete => return drop(self.0.lock().remove(&index)),
            _ => return,
        };
        let text = ChatText::parse(update.text.as_deref().unwrap_or(msg.content.text())).text;
        let mut all = self.0.lock();
        if text.is_empty() && all.contains_key(&index) {
            return;
        }
        if all.len() >= QUOTES_MAX {
            all.pop_first();
        }
        let words = text[..text.floor_char_boundary(WORDS_BYTES_MAX)].to_string();
        let (room, sender) = (msg.room_id.clone(), msg.sender_id.clone());
        all.insert(index, Quote { room, sender, is_cut: words.len() < text.len(), words });
    }

    /// Forgets the messages of the rooms that a client begins to receive.
    pub(super) fn forget(&self, is_entered: impl Fn(&str) -> bool) {
        self.0.lock().retain(|_, quote| !is_entered(&quote.room));
    }

    /// `alice: lunch?`, or less if the message at `index` of `room` is not known. It is one line, without codes.
    pub(super) fn of(&self, room: &str, index: Index) -> String {
        let all = self.0.lock();
        match all.get(&index).filter(|quote| quote.room == room) {
            None => "an earlier message".into(),
            Some(Quote { sender, words, .. }) if words.is_empty() => {
                format!("a message of {sender}")
            }
            Some(Quote { sender, words, is_cut, .. }) => {
                let words = unformatted(&exact::plain(words)).replace(char::is_control, " ");
                format!("{sender}: {words}{}", if *is_cut { "…" } else { "" })
            }
        }
    }
}
