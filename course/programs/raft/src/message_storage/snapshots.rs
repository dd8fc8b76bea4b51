//! A chat of bounded size. It keeps its latest messages, and the latest number of each client.

use super::MessageStorage;
use crate::message::{Body, Latest, Post, Snapshot};

impl MessageStorage {
    pub(crate) fn restore(snapshot: &Snapshot) -> MessageStorage {
        let clients = snapshot.clients.iter();
        let index = clients.map(|(client, latest)| ((client.clone(), latest.seq), latest.position));
        let (forgotten, messages) = (snapshot.forgotten, snapshot.posts.clone());
        MessageStorage { forgotten, messages, message_index: index.collect() }
    }

    pub(crate) fn snapshot(&self, last_index: usize, last_term: u64) -> Snapshot {
        // The index is sorted, so a client's latest message overwrites its earlier ones.
        let clients = self.message_index.iter().map(|((client, seq), position)| {
            (client.clone(), Latest { seq: *seq, position: *position })
        });
        let (forgotten, posts) = (self.forgotten, self.messages.clone());
        Snapshot { last_index, last_term, forgotten, posts, clients: clients.collect() }
    }

    pub(crate) fn keep_latest(&mut self, count: usize) {
        let excess = self.messages.len().saturating_sub(count);
        self.messages.drain(..excess);
        self.forgotten += excess;
    }

    /// Whether the chat has a later message of this client. Then `post` is a repeat, also if a
    /// snapshot has dropped its number.
    pub(crate) fn is_superseded(&self, Post { client, seq, .. }: &Post) -> bool {
        let mut own = self.message_index.range((client.clone(), 0)..=(client.clone(), u64::MAX));
        own.next_back().is_some_and(|((_, latest), _)| latest > seq)
    }

    /// The answer to a read.
    pub(crate) fn read(&self, after: usize) -> Body {
        if after < self.forgotten {
            return Body::Forgotten { up_to: self.forgotten };
        }
        Body::Messages { posts: self.page_after(after) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restored_chat_recognises_repeats_of_forgotten_messages() {
        let post =
            |client: &str, seq| Post { client: client.into(), seq, text: "Hi".into(), time: 0 };
        let mut storage = MessageStorage::default();
        for (client, seq) in [("bob", 1), ("alice", 1), ("alice", 2)] {
            storage.apply(&post(client, seq));
        }
        storage.keep_latest(1);
        let mut restored = MessageStorage::restore(&storage.snapshot(3, 1));
        assert_eq!(restored.read(1), Body::Forgotten { up_to: 2 });
        assert_eq!(restored.read(2), Body::Messages { posts: vec![post("alice", 2)] });
        assert!(restored.is_superseded(&post("alice", 1)));
        assert_eq!([1, 2].map(|seq| restored.apply(&post("bob", seq))), [1, 4]);
    }
}
