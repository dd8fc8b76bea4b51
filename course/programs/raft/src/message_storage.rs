//! The replicated state machine: the chat.
//!
//! Every server applies the same entries in the same order, and so has the same chat. Nothing here
//! is written to disk, because a restarted server applies its log again.

mod snapshots;

use std::collections::BTreeMap;

use crate::message::Post;

/// The most messages in one answer, so that it fits a frame.
pub(crate) const PAGE_MAX: usize = 32;

/// A client, and its number for the message.
pub(crate) type PostId = (String, u64);

#[derive(Default)]
pub(crate) struct MessageStorage {
    /// The number of messages before `messages`. It stays 0 without `--keep`.
    forgotten: usize,
    messages: Vec<Post>,
    message_index: BTreeMap<PostId, usize>,
}

impl MessageStorage {
    /// Returns the message's position. A repeat gets that of the original, and changes nothing.
    ///
    /// A check before appending would not be enough: the original may be in the log, but not applied.
    pub(crate) fn apply(&mut self, post: &Post) -> usize {
        *self.message_index.entry((post.client.clone(), post.seq)).or_insert_with(|| {
            self.messages.push(post.clone());
            self.forgotten + self.messages.len()
        })
    }

    pub(crate) fn page_after(&self, position: usize) -> Vec<Post> {
        self.messages.iter().skip(position - self.forgotten).take(PAGE_MAX).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeat_is_known_by_its_client_and_number() {
        let mut storage = MessageStorage::default();
        let positions =
            [("alice", 1), ("bob", 1), ("alice", 2), ("alice", 1)].map(|(client, seq)| {
                storage.apply(&Post { client: client.into(), seq, text: "Yes".into(), time: 0 })
            });
        assert_eq!(positions, [1, 2, 3, 1]);
        assert_eq!([0, 2, usize::MAX].map(|after| storage.page_after(after).len()), [3, 1, 0]);
    }
}
