//! The beginnings of the last messages, so that a line can say what a reaction, a reply or an edit is about.
//!
//! The gateway learns of an edit or a deletion only while one of its clients is in the room. So it forgets the messages of a room when a
//! client joins, and a client is never quoted a text that it has not received.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use crate::domain::formatting::unformatted;
use crate::domain::mentions::exact;
use crate::domain::{Index, RoomId, UserId};
use crate::protocol::{Event, Message, Post};

/// How many messages are remembered.
const QUOTES_MAX: usize = 1024;
/// The most bytes of a quoted text.
const WORDS_BYTES_MAX: usize = 60;

/// The quotes of one server, by the index of their message.
#[derive(Debug, Default)]
pub(super) struct Quotes(Mutex<BTreeMap<Index, Quote>>);

#[derive(Debug)]
struct Quote {
    room: RoomId,
    sender: UserId,
    words: Words,
    /// The words before the last edit.
    former: Words,
}

/// The beginning of a text. Empty if only the sender is known.
#[derive(Clone, Debug, Default)]
struct Words {
    text: String,
    is_cut: bool,
}

impl Words {
    /// `alice: lunch?`: one line, without codes.
    fn of(&self, sender: &str) -> String {
        if self.text.is_empty() {
            return format!("a message of {sender}");
        }
        let words = unformatted(&exact::plain(&self.text)).replace(char::is_control, " ");
        format!("{sender}: {words}{}", if self.is_cut { "…" } else { "" })
    }
}

impl Quotes {
    /// Call for each message that the server sends to a client, except in answers.
    pub(super) fn note(&self, msg: &Message<Event>) {
        let Some(index) = msg.seq else { return };
        let text = match &msg.content {
            Event::Update(update) => update.text.as_ref().map_or("", Post::text),
            Event::Chat(post) => post.text(),
            Event::Delete => return drop(self.0.lock().remove(&index)),
            _ => return,
        };
        let mut all = self.0.lock();
        if text.is_empty() && all.contains_key(&index) {
            return;
        }
        let start = &text[..text.floor_char_boundary(WORDS_BYTES_MAX)];
        let words = Words { text: start.into(), is_cut: start.len() < text.len() };
        // The same edit is noted again for each set of capabilities.
        let former = all.remove(&index).map(|known| {
            let is_same = known.words.text == words.text && !known.former.text.is_empty();
            if is_same { known.former } else { known.words }
        });
        if all.len() >= QUOTES_MAX {
            all.pop_first();
        }
        let (room, sender) = (msg.room_id.clone(), msg.sender_id.clone());
        all.insert(index, Quote { room, sender, words, former: former.unwrap_or_default() });
    }

    /// Forgets the messages of the rooms that a client begins to receive.
    pub(super) fn forget(&self, is_entered: impl Fn(&str) -> bool) {
        self.0.lock().retain(|_, quote| !is_entered(&quote.room));
    }

    /// `alice: lunch?`, or less if the message at `index` of `room` is not known.
    pub(super) fn of(&self, room: &str, index: Index) -> String {
        self.describe(room, index, |quote| &quote.words)
    }

    /// The same for the text that the last edit has replaced.
    pub(super) fn before_edit(&self, room: &str, index: Index) -> String {
        self.describe(room, index, |quote| &quote.former)
    }

    fn describe(&self, room: &str, index: Index, words: fn(&Quote) -> &Words) -> String {
        let all = self.0.lock();
        let quote = all.get(&index).filter(|quote| quote.room == room);
        quote.map_or("an earlier message".into(), |quote| words(quote).of(&quote.sender))
    }
}
