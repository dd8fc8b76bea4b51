//! Finds the message that a [reference](crate::protocol::content::quotation) names, and says what a reader gets of that message.

use super::store::{MessageStore, Read};
use super::{Overview, ReplicatedStorage};
use crate::domain::hash::hash_of;
use crate::domain::ids::partners;
use crate::domain::visible::visible;
use crate::domain::{Index, UserId};
use crate::protocol::Message;
use crate::protocol::content::quotation::{Quotation, Quoted, QuotedMessage, Reference};

/// The most messages of an answer, each quoted by the one before.
pub(crate) const DEPTH_MAX: usize = 3;
/// The most bytes of the content of each message but the first, so that an answer fits into a frame.
const NESTED_BYTES_MAX: usize = 8 * 1024;
/// The most rows, and the most bytes of text, that one search by fingerprint reads. The node is locked meanwhile.
const SEARCHED_MAX: (usize, usize) = (2000, 256 * 1024);

/// See [`Reference::fingerprint`].
pub(super) fn fingerprint(session: &str, message_id: &str) -> u64 {
    let hash = hash_of(&[session.as_bytes(), b"\0", message_id.as_bytes()]);
    u64::from_be_bytes(std::array::from_fn(|at| hash[at]))
}

fn fingerprint_of(msg: &Message) -> u64 {
    fingerprint(msg.session.as_deref().unwrap_or_default(), &msg.message_id)
}

/// Answers the questions about quotations.
#[derive(Clone, Copy)]
pub(crate) struct Quotations<'a>(pub(crate) &'a ReplicatedStorage);

impl Quotations<'_> {
    /// What the stored message `said` quotes.
    pub(crate) fn stored_with(self, said: &Message) -> Read<Option<Reference>> {
        if !said.post().is_quoting() {
            return Ok(None);
        }
        let details = self.0.messages.details(&said.room_id, said.seq.unwrap_or_default())?;
        Ok(Some(*details.extras.quote.unwrap_or_default()))
    }

    /// The reference with which to quote `said`. A forwarded message without a comment stands for its original.
    pub(crate) fn reference_to(self, said: &Message) -> Read<Reference> {
        if said.post().is_bare_forward()
            && let Some(original) = self.stored_with(said)?
        {
            return Ok(original);
        }
        Ok(Reference {
            room_id: said.room_id.clone(),
            ms: said.timestamp.unwrap_or_default(),
            stamp: self.0.stamps().stamp_at(&said.room_id, said.seq.unwrap_or_default())?,
            fingerprint: fingerprint_of(said),
        })
    }

    /// The message that `reference` names, unless that is gone. This checks no rights.
    pub(super) fn locate(self, reference: &Reference) -> Read<Option<Message>> {
        let (messages, room_id) = (&self.0.messages, &reference.room_id);
        let named_at = |index| {
            let found = messages.message(room_id, index)?;
            Ok(found.filter(|msg| fingerprint_of(msg) == reference.fingerprint))
        };
        let is_kept = |msg: &Message| msg.is_chat();
        for index in messages.indexes_at(room_id, reference.ms)? {
            if let Some(said) = named_at(index)?.filter(is_kept) {
                return Ok(Some(said));
            }
        }
        if self.0.sites.is_empty() {
            return Ok(None);
        }
        // Each site gives a message its own time.
        match named_at(self.0.stamps().index_of(room_id, reference.stamp)?)? {
            Some(found) => Ok(Some(found).filter(is_kept)),
            None => self.search(reference),
        }
    }

    /// A home that returns to a backup gets its lost messages back from the other sites, with new stamps and later times.
    fn search(self, reference: &Reference) -> Read<Option<Message>> {
        let (history, room_id) = (self.0.messages.history(), &reference.room_id);
        let (mut found, mut rows, mut bytes) = (None, 0, 0);
        history.page(room_id, history.last_before(room_id, reference.ms)?, |_, said| {
            rows += 1;
            bytes += said.as_ref().map_or(0, |said| said.content.text().len());
            found = said.filter(|said| fingerprint_of(said) == reference.fingerprint);
            found.is_none() && rows < SEARCHED_MAX.0 && bytes < SEARCHED_MAX.1
        })?;
        Ok(found)
    }

    /// What a reader gets for `reference`. `readable_after` gives the index after which the reader may read a room, or [`Index::MAX`].
    pub(crate) fn resolve(
        self,
        reference: Option<Reference>,
        readable_after: impl Fn(&str) -> Index,
    ) -> Read<Quotation> {
        let (mut quoted, mut next) = (Vec::new(), reference.clone());
        while let Some(sought) = next.take().filter(|_| quoted.len() < DEPTH_MAX) {
            let after = if sought.room_id.is_empty() { 0 } else { readable_after(&sought.room_id) };
            let bytes_max = if quoted.is_empty() { usize::MAX } else { NESTED_BYTES_MAX };
            quoted.push(match (after < Index::MAX).then(|| self.locate(&sought)).transpose()? {
                Some(Some(said)) if said.seq > Some(after) => {
                    next = self.stored_with(&said)?;
                    self.shown(said, bytes_max)?
                }
                Some(None) => Quoted::Gone,
                Some(Some(_)) | None => Quoted::Hidden,
            });
        }
        let reference = reference.filter(|_| matches!(quoted[..], [Quoted::Shown { .. }, ..]));
        Ok(Quotation { quoted, reference, has_outsiders: false })
    }

    fn shown(self, said: Message, bytes_max: usize) -> Read<Quoted> {
        let (seq, content) = (said.seq.unwrap_or_default(), said.content.text());
        let notification = Overview(self.0).notification(&said, seq, false);
        let words: Vec<&str> = notification.text.split_whitespace().collect();
        Ok(Quoted::Shown {
            details: self.0.messages.details(&said.room_id, seq)?.to_update().into(),
            excerpt: visible(&words.join(" ")).to_string(),
            author: notification.by,
            message: QuotedMessage {
                content: content[..content.floor_char_boundary(bytes_max)].into(),
                seq,
                timestamp: notification.ms,
                room_id: said.room_id,
                sender_id: said.sender_id,
            },
        })
    }

    /// What `said` quotes, as far as the account `user` may read it.
    pub(super) fn seen_by(self, user: &str, said: &Message) -> Read<Quotation> {
        let readable_after = |room_id: &str| match self.0.people.account(user) {
            Some(account) if self.0.rights().sees_quotations_of(user, room_id) => {
                partners(room_id).map_or(0, |_| account.since)
            }
            _ => Index::MAX,
        };
        self.resolve(self.stored_with(said)?, readable_after)
    }

    /// Whether some readers of the room or conversation `target` cannot see a quotation from `source`.
    pub(crate) fn has_outsiders(self, source: &str, target: &str) -> bool {
        let rights = self.0.rights();
        let mut readers = rights.members(target).to_vec();
        readers.extend(partners(target).into_iter().flat_map(<[&str; 2]>::from).map(UserId::from));
        // The empty name stands for a person who has not joined yet.
        let is_public = partners(target).is_none() && !self.0.rooms.is_private(target);
        readers.extend(is_public.then(UserId::default));
        source != target && readers.iter().any(|user| !rights.sees_quotations_of(user, source))
    }
}
