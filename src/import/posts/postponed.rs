//! Files whose download has failed. Their message is imported in its place, and a later import adds them.
//!
//! ```text
//!   keys of a room:   … earlier posts, the post ]   the file   [ its placeholder, later posts …
//! ```
//!
//! A *placeholder* is a message with the name of the file. It begins a new run of keys, and the key before it stays free. So the servers
//! remember what is missing. The file takes that key, as a reply.

use super::earlier::DELETED;
use super::{Sender, Uploaded, name_of};
use crate::domain::ids::Name;
use crate::import::records::{Attachment, ImportError, Post};
use crate::protocol::content::import::{ImportedPost, PostKey, Runs};

/// The bits that are set in the part of each placeholder. No post has so many parts of its own.
const PLACEHOLDER: u32 = (1 << 31) | 1;
/// The most placeholders of a room. All its runs must fit into one frame.
const PLACEHOLDERS_MAX: usize = 2000;

/// The keys of `file` and of its placeholder, if its post has this key.
fn keys_of(file: &Attachment, PostKey(ms, rank, _): PostKey) -> (PostKey, PostKey) {
    // A newer export has another token in the query, and may lack other files of the post.
    let path = file.entry.split('?').next().unwrap_or_default();
    let part = crc32fast::hash(path.as_bytes()) | PLACEHOLDER;
    (PostKey(ms, rank, part - 1), PostKey(ms, rank, part))
}

/// Whether a room with these `runs` has only a placeholder for `file`, whose post has this `key`.
pub(super) fn is_postponed(file: &Attachment, key: PostKey, runs: &Runs) -> bool {
    let (own, placeholder) = keys_of(file, key);
    runs.starts().any(|it| it == placeholder) && !runs.contain(own)
}

// In each method, `number` is that of the room, and `key` that of a part of the post.
impl Sender<'_> {
    fn placeholders(&self, number: usize) -> impl Iterator<Item = PostKey> {
        self.plan.rooms[number].runs.starts().filter(|it| it.2 & PLACEHOLDER == PLACEHOLDER)
    }

    /// The next post must follow the last of these, or its run would cover the free keys.
    pub(super) fn placeholders_of(
        &self,
        key: PostKey,
        number: usize,
    ) -> impl Iterator<Item = PostKey> {
        self.placeholders(number).filter(move |it| (it.0, it.1) == (key.0, key.1))
    }

    /// Sends `message`, and a placeholder for each of `files`.
    pub(super) fn push_with_placeholders(
        &mut self,
        message: ImportedPost,
        files: &[&Attachment],
        number: usize,
    ) -> Result<(), ImportError> {
        let mut all = Vec::new();
        for file in files {
            if self.placeholders(number).count() >= PLACEHOLDERS_MAX {
                let room = &self.plan.rooms[number].name;
                return Err(ImportError(format!(
                    "more than {PLACEHOLDERS_MAX} downloads for {room} have failed; without --fetch-files, further files become links"
                )));
            }
            let (_, key) = keys_of(file, message.key);
            self.plan.rooms[number].runs.add(key, None);
            all.push(ImportedPost {
                room: message.room.clone(),
                key,
                by: message.by.clone(),
                text: format!("📎 {}", name_of(file)),
                root: message.root,
                ..ImportedPost::default()
            });
        }
        all.insert(0, message);
        self.push(all)
    }

    /// Whether the post and the placeholder of `file` still exist. If not, this reports the file.  
    fn is_wanted(
        &mut self,
        file: &Attachment,
        key: PostKey,
        number: usize,
    ) -> Result<bool, ImportError> {
        let Some(link) = self.link.as_mut() else {
            return Ok(true);
        };
        let (_, placeholder) = keys_of(file, key);
        for key in [key, placeholder] {
            if link.index_of(self.plan.rooms[number].source.clone(), key)?.is_none() {
                self.plan.report.left_out.add(DELETED, &name_of(file));
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Tries again for a `file` of `post` that an earlier import has postponed. Its sender has the account `by`.
    pub(super) fn send_postponed(
        &mut self,
        (file, by): (&Attachment, &Name),
        post: &Post,
        (key, number): (PostKey, usize),
    ) -> Result<(), ImportError> {
        if self.is_wanted(file, key, number)?
            && let Uploaded::As(stored) = self.upload(file, by)?
        {
            let (own, placeholder) = keys_of(file, key);
            let reply = ImportedPost {
                room: self.plan.rooms[number].source.clone(),
                key: own,
                by: by.to_string(),
                text: name_of(file),
                root: self.root_of(post, key).or(Some(placeholder)),
                files: vec![stored],
                ..ImportedPost::default()
            };
            self.push(vec![reply])?;
        }
        Ok(())
    }
}
