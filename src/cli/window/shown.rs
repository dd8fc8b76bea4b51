//! The last messages on the screen. Each has a short number, by which commands name it.

use std::collections::{BTreeMap, VecDeque};

use crate::cli::render::plain;
use crate::domain::Index;
use crate::domain::formatting::unformatted;
use crate::protocol::Post;
use crate::protocol::content::poll::counted;
use crate::protocol::content::{SharedFile, Update};

/// How many messages keep their numbers, and how many their details.
const SHOWN_MAX: usize = 2000;
/// The most characters of a quoted text.
const QUOTED_CHARS_MAX: usize = 50;

/// A message with a number.
#[derive(Clone, Debug, Default)]
pub(in crate::cli) struct Numbered {
    pub(in crate::cli) number: u64,
    pub(in crate::cli) index: Index,
    pub(in crate::cli) room: String,
    pub(in crate::cli) message_id: String,
    pub(super) sender: String,
    /// Its words: all of the user's own, and else their beginning. Empty if they are unknown.
    pub(in crate::cli) words: String,
}

impl Numbered {
    /// The beginning of its words on one line, after a colon, safe to print.
    pub(super) fn quoted(&self) -> String {
        let words = unformatted(&self.words).split_whitespace().collect::<Vec<_>>().join(" ");
        let start: String = words.chars().take(QUOTED_CHARS_MAX).collect();
        let dots = if start.len() < words.len() { "…" } else { "" };
        if start.is_empty() { start } else { format!(": {}{dots}", plain(&start)) }
    }
}

/// What is shown below a message.
#[derive(Debug, Default)]
pub(super) struct Details {
    /// The root of its thread, if it is a reply.
    pub(super) thread: Option<Index>,
    /// Such as `🎉 2 · 3 replies · edited`, safe to print.
    pub(super) summary: String,
    pub(super) files: Vec<SharedFile>,
    pub(super) is_imported: bool,
    /// Whether it is a reply that also went to the room.
    pub(super) is_in_room: bool,
}

/// The numbered messages, and the details of messages.
#[derive(Debug, Default)]
pub(super) struct Shown {
    /// By their numbers.
    messages: VecDeque<Numbered>,
    last_number: u64,
    number_before_room: u64,
    details: BTreeMap<Index, Details>,
}

impl Shown {
    /// Gives `message` a number, unless it has one. `post` is that of its CHAT, if it is known.
    pub(super) fn note(&mut self, message: Numbered, post: Option<&Post>, reader: &str) -> u64 {
        let at = self.messages.iter().rposition(|known| known.index == message.index);
        let at = at.unwrap_or_else(|| {
            if self.messages.len() >= SHOWN_MAX {
                self.messages.pop_front();
            }
            self.last_number += 1;
            self.messages.push_back(Numbered { number: self.last_number, ..message });
            self.messages.len() - 1
        });
        let known = &mut self.messages[at];
        if let Some(words) = post.map(Post::text) {
            let kept = if known.sender == reader { usize::MAX } else { 4 * QUOTED_CHARS_MAX };
            known.words = words.chars().take(kept).collect();
        }
        known.number
    }

    /// Forgets a deleted message.
    pub(super) fn remove(&mut self, room: &str, sender: &str, message_id: &str) {
        let key = (message_id, room, sender);
        self.messages.retain(|it| (&*it.message_id, &*it.room, &*it.sender) != key);
    }

    /// The newest message that is `wanted`.
    pub(super) fn find(&self, wanted: impl Fn(&Numbered) -> bool) -> Option<&Numbered> {
        self.messages.iter().filter(|message| wanted(message)).max_by_key(|message| message.index)
    }

    /// Notes that the user opens a room.
    pub(super) fn change_room(&mut self) {
        self.number_before_room = self.last_number;
    }

    /// The `wanted` message that got its number last, since the user opened the present room.
    pub(super) fn last_numbered(&self, wanted: impl Fn(&Numbered) -> bool) -> Option<&Numbered> {
        let mut recent =
            self.messages.iter().rev().take_while(|it| it.number > self.number_before_room);
        recent.find(|message| wanted(message))
    }

    pub(super) fn details(&self, index: Index) -> Option<&Details> {
        self.details.get(&index)
    }

    /// Replaces the details of the message at `index`.
    pub(super) fn update(&mut self, index: Index, update: &Update) {
        let reactions = counted(&update.reactions, update.poll.as_deref());
        let reactions = reactions.iter().map(|it| format!("{} {}", it.emoji, it.by.len()));
        let is_closed = update.poll.as_ref().is_some_and(|tally| tally.closed);
        let reactions = reactions.chain(is_closed.then(|| "closed".into()));
        let noun = if update.replies == 1 { "reply" } else { "replies" };
        let replies = (update.replies > 0).then(|| format!("{} {noun}", update.replies));
        let parts = reactions.chain(replies).chain(update.edited_ms.map(|_| "edited".into()));
        let parts = parts.chain(update.pinned.then(|| "pinned".into()));
        let written = update.written_ms.map(crate::cli::render::local);
        let parts = parts.chain(written.map(|it| format!("written {}", it.strftime("%F %R"))));
        let summary = plain(&parts.collect::<Vec<_>>().join(" · "));
        if self.details.len() >= SHOWN_MAX {
            self.details.pop_first();
        }
        self.details.insert(
            index,
            Details {
                thread: update.thread,
                summary,
                files: update.files.clone(),
                is_imported: update.imported,
                is_in_room: update.in_room,
            },
        );
    }
}
