//! Lists the imported messages of a room, so that an importer can compare them with a later export.

use super::Imports;
use crate::domain::Index;
use crate::protocol::Message;
use crate::protocol::content::import::{Listing, PostKey, StoredPost, StoredPosts};
use crate::server::chat_state::MessageStorage;
use crate::server::chat_state::store::{MessageStore, Read};

/// The most messages that one page reads, because the node is locked meanwhile.
const READ_MAX: usize = 1000;
/// The same in bytes of text.
const READ_BYTES_MAX: usize = 1 << 20;

/// The key of `msg`, if an import has added it to the room `source`.
fn key_of(msg: &Message, source: &str) -> Option<PostKey> {
    let id =
        msg.message_id.strip_prefix(source).filter(|_| msg.session.as_deref() == Some(source))?;
    let mut numbers = id.strip_prefix('-')?.split('.');
    Some(PostKey(
        numbers.next()?.parse().ok()?,
        numbers.next()?.parse().ok()?,
        numbers.next()?.parse().ok()?,
    ))
}

impl Imports {
    /// The page ends early at a block that is not in memory.
    pub(crate) fn list(&self, messages: &MessageStorage, asked: &Listing) -> Read<StoredPosts> {
        let Some(room_id) = self.room_name(&asked.room) else { return Ok(StoredPosts::default()) };
        let (mut found, mut next) = (Vec::<(Index, Message)>::new(), None);
        let (mut count, mut bytes) = (0, 0);
        let read = messages.page(room_id, asked.after, |index, msg| {
            (count, next) = (count + 1, Some(index));
            bytes += msg.as_ref().map_or(0, |msg| msg.content.text().len());
            found.extend(msg.map(|msg| (index, msg)));
            count < READ_MAX && bytes < READ_BYTES_MAX
        });
        next.map_or(read, |_| Ok(()))?;
        let mut posts = Vec::new();
        for (index, msg) in found {
            let Some(key) = key_of(&msg, &asked.room) else { continue };
            let edited_ms = messages.details(room_id, index)?.edited_ms.unwrap_or(0);
            let checksum = crc32fast::hash(msg.post().text().as_bytes());
            posts.push(StoredPost { index, key, by: msg.sender_id.into(), edited_ms, checksum });
        }
        Ok(StoredPosts { posts, next })
    }
}
