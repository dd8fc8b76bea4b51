//! The hash chain over all entries of the log.
//!
//! ```text
//!   text of 41 ─▶ hash ─┐          text of 42 ─▶ hash ─┐
//!                  ▲    ▼                         ▲    ▼
//!   link 40 ───────┴─▶ hash ─▶ link 41 ───────────┴─▶ hash ─▶ link 42       its first half is the head
//!                       ▲                              ▲
//!             the other fields of 41         the other fields of 42
//! ```
//!
//! A changed, added or removed entry changes all later links. Servers compare their heads, and
//! sign them in their logs. `roundtable verify` computes them again.
//!
//! The previous link is the salt of a text's hash, and the second half of a link is never shown. So heads do not let anybody guess a
//! deleted text. A snapshot has the last link, so the chain continues when the entries and their texts are gone.
//!
//! Version 0.1 has only a CRC of the entries, the *digest*, and drops the link from its snapshots. So a leader
//! [starts the chain again](crate::protocol::content::TermStart::starts_chain) after an upgrade.
//!
//! Price: two hashes (`BLAKE2b`) for each entry.
//!
//! Source: Schneier and Kelsey (1999), "Secure Audit Logs to Support Computer Forensics".

use serde::{Deserialize, Serialize};

use crate::domain::hash::hash_of;
use crate::domain::{ChainHead, Index};
use crate::protocol::Message;

/// The end of the chain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Link {
    /// The index of the entry that started the chain again; 0 if it covers the whole log.
    pub(super) since: Index,
    #[serde(with = "hex")]
    hash: [u8; 32],
}

/// The hash chain and the digest after the applied entries.
#[derive(Clone, Debug)]
pub(super) struct Chain {
    /// `None` after a snapshot of version 0.1.
    pub(super) link: Option<Link>,
    pub(super) digest: u32,
    /// The fields of an entry, kept to reuse the memory. Many small pieces take several times as long to hash.
    fields: Vec<u8>,
}

impl super::ReplicatedStorage {
    /// The head of the hash chain: equal on servers that applied the same entries in the same order. `None` after a snapshot
    /// of version 0.1, until the chain starts again.
    pub fn head(&self) -> Option<ChainHead> {
        self.chain.head(self.now.index)
    }

    /// The index at which the hash chain has started; 0 if it covers the whole log.
    pub(crate) fn chain_start(&self) -> Option<Index> {
        self.chain.link.map(|link| link.since)
    }

    /// A CRC of all applied entries, which version 0.1 has instead of a [head](Self::head).
    pub fn digest(&self) -> u32 {
        self.chain.digest
    }
}

impl Default for Chain {
    fn default() -> Self {
        Self::new(Some(Link::default()), 0)
    }
}

impl Chain {
    pub(super) fn new(link: Option<Link>, digest: u32) -> Self {
        Self { link, digest, fields: Vec::new() }
    }

    /// The head, if `index` is that of the last entry.
    pub(super) fn head(&self, index: Index) -> Option<ChainHead> {
        Some(ChainHead { index, hash: *self.link?.hash.first_chunk()? })
    }

    /// Adds `entry`, which has this `index`. If it `starts_chain`, the earlier links no longer count.
    pub(super) fn add(&mut self, index: Index, entry: &Message, starts_chain: bool) {
        let ((kind, text), session) = (entry.content.as_hashed(), entry.session.as_deref());
        self.fields.clear();
        self.fields.extend_from_slice(&index.to_le_bytes());
        self.fields.extend_from_slice(&entry.timestamp.unwrap_or_default().to_le_bytes());
        // No name or id contains a NUL.
        for part in
            [kind, session.unwrap_or_default(), &entry.message_id, &entry.sender_id, &entry.room_id]
        {
            self.fields.extend_from_slice(part.as_bytes());
            self.fields.push(0);
        }
        if starts_chain {
            self.link = Some(Link { since: index, ..Link::default() });
        }
        if let Some(Link { hash, .. }) = &mut self.link {
            let salted = hash_of(&[hash, text.as_bytes()]);
            *hash = hash_of(&[hash, &salted, &self.fields]);
        }
        self.fields.extend_from_slice(text.as_bytes());
        self.fields.push(0);
        let mut digest = crc32fast::Hasher::new_with_initial(self.digest);
        digest.update(&self.fields);
        self.digest = digest.finalize();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::content::TermStart;
    use crate::protocol::{Content, RecordType};

    fn chat(text: &str) -> Message {
        let chat = Message::of(RecordType::Chat, "alice").with_id("a-1").in_room("lobby");
        Message { content: text.into(), session: Some("s".into()), timestamp: Some(7), ..chat }
    }

    fn head_after(mut chain: Chain, entries: &[Message]) -> Option<[u8; 16]> {
        (1..).zip(entries).for_each(|(index, entry)| {
            chain.add(index, entry, entry.record_type() == RecordType::Noop);
        });
        chain.head(0).map(|head| head.hash)
    }

    #[test]
    fn each_change_of_an_entry_changes_the_later_heads() {
        let firsts = [
            chat("yes"),
            chat("no"),
            chat("yes").with_id("a-2"),
            chat("yes").in_room("other"),
            Message { sender_id: "bob".into(), ..chat("yes") },
            Message { session: Some("t".into()), ..chat("yes") },
            Message { timestamp: Some(8), ..chat("yes") },
            Message { content: Content::with(RecordType::Topic, &"yes"), ..chat("yes") },
        ];
        let head = |first: &Message| head_after(Chain::default(), &[first.clone(), chat("next")]);
        let heads: std::collections::BTreeSet<_> = firsts.iter().map(head).collect();
        assert_eq!(heads.len(), firsts.len());
    }

    #[test]
    fn a_server_that_lost_the_chain_agrees_with_the_others_after_a_new_start() {
        let start = TermStart { starts_chain: true, ..TermStart::default() };
        let start = Message::entry("n1", &start);
        let entries = [chat("before"), start, chat("after")];
        assert_eq!(head_after(Chain::new(None, 0), &entries[..1]), None);
        let head = head_after(Chain::new(None, 0), &entries);
        assert!(head.is_some() && head == head_after(Chain::default(), &entries));
    }
}
