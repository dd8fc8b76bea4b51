//! Applies the edits and deletions that the other chat has had since an earlier import.
//!
//! A post is known by its room and its time. No export lists deletions, so a stored post counts as deleted if the export lacks it, but has
//! an earlier post, a later one, and any post of its room. An edit counts if it is later than the last edit here.

use std::collections::BTreeMap;

use super::{Sender, name_of, parts_of, without_controls};
use crate::domain::Index;
use crate::import::link::Link;
use crate::import::plan::Plan;
use crate::import::records::{ImportError, Post};
use crate::import::spool::Sorted;
use crate::import::spool_fault;
use crate::protocol::content::import::{PostKey, PostRevision, StoredPost};

const REFUSED: &str =
    "edits and deletions that could not be applied, so that the old text is still shown here";

/// By time: the rank of each post of a room in the export, and the post if it is edited or a tombstone.
type Exported = BTreeMap<u64, Vec<(u32, Option<Post>)>>;

/// How the export differs from what earlier imports have brought.
#[derive(Debug, Default)]
pub(in crate::import) struct Revisions {
    /// The number of a room, and all parts of a post.
    deleted: Vec<(usize, Vec<Index>)>,
    /// The number of a room, a message, and what the export has.
    edited: Vec<(usize, StoredPost, Post)>,
    /// Whether the export has a post that an earlier import has brought.
    pub(in crate::import) is_continuation: bool,
}

/// Names a message without its words, which may be a secret.
fn place_of(room: &str, index: Index) -> String {
    format!("#{room}/{index}")
}

impl Revisions {
    /// Asks the servers about each room that has got posts already.
    pub(in crate::import) fn find(
        plan: &mut Plan,
        sorted: &Sorted,
        link: &mut Link,
    ) -> Result<Self, ImportError> {
        let (mut found, mut rooms) = (Self::default(), BTreeMap::<usize, Exported>::new());
        if plan.rooms.iter().all(|room| room.runs.starts().next().is_none()) {
            return Ok(found);
        }
        let (mut first_ms, mut last_ms) = (u64::MAX, 0);
        for read in sorted.posts() {
            let (key @ PostKey(ms, rank, _), post) = read.map_err(spool_fault)?;
            let number = plan.numbers[&post.room];
            (first_ms, last_ms) = (first_ms.min(ms), ms);
            let runs = &plan.rooms[number].runs;
            if runs.starts().next().is_some() {
                found.is_continuation |= runs.starts().any(|start| start == key);
                let changed = (post.edited_ms.is_some() || post.is_tombstone).then_some(post);
                rooms.entry(number).or_default().entry(ms).or_default().push((rank, changed));
            }
        }
        // A post that could not be read would look deleted.
        let is_whole = plan.report.lack().is_none();
        for (number, mut exported) in rooms {
            let mut stored = BTreeMap::<u64, BTreeMap<u32, Vec<StoredPost>>>::new();
            for part in link.list(&plan.rooms[number].source, 0)? {
                stored.entry(part.key.0).or_default().entry(part.key.1).or_default().push(part);
            }
            for (ms, here) in stored {
                let there = exported.remove(&ms).unwrap_or_default();
                found.is_continuation |= !there.is_empty();
                if !there.is_empty() || is_whole && (first_ms..=last_ms).contains(&ms) {
                    found.compare(plan, number, here, there);
                }
            }
        }
        Ok(found)
    }

    /// Compares the posts of one millisecond in the room `number`.
    fn compare(
        &mut self,
        plan: &mut Plan,
        number: usize,
        mut here: BTreeMap<u32, Vec<StoredPost>>,
        there: Vec<(u32, Option<Post>)>,
    ) {
        let indexes =
            |parts: &[StoredPost]| (number, parts.iter().map(|part| part.index).collect());
        if there.is_empty() {
            return self.deleted.extend(here.values().map(|parts| indexes(parts)));
        }
        if here.len() > there.len() {
            // The export does not say which of them is gone.
            let first = here.values().flatten().next().map_or(0, |part| part.index);
            return plan.report.skipped.add(REFUSED, &place_of(&plan.rooms[number].name, first));
        }
        let changed = there.into_iter().filter_map(|(rank, post)| here.remove(&rank).zip(post));
        for (mut parts, post) in changed {
            let sender = plan.people.get(&post.sender).and_then(|it| it.name.as_deref());
            if !post.is_tombstone {
                let first = parts.swap_remove(0);
                self.edited.extend((first.key.2 == 0).then_some((number, first, post)));
            } else if sender != Some(&parts[0].by) {
                self.deleted.push(indexes(&parts));
            }
        }
    }

    /// The number of posts that would be deleted.
    pub(in crate::import) fn count_deleted(&self) -> usize {
        self.deleted.len()
    }

    pub(in crate::import) fn keep_deleted(&mut self, plan: &mut Plan) {
        for (number, parts) in std::mem::take(&mut self.deleted) {
            let what = "deletions in the other chat (--keep-deleted)";
            plan.report.left_out.add(what, &place_of(&plan.rooms[number].name, parts[0]));
        }
    }
}

impl Sender<'_> {
    /// Applies `found`, and reports what the servers have done with it.
    pub(in crate::import) fn revise(&mut self, found: Revisions) -> Result<(), ImportError> {
        // By the number of a room: each first message, and the checksum of the text that it should have.
        let mut wanted = BTreeMap::<usize, Vec<(Index, Option<u32>)>>::new();
        let mut revisions = Vec::new();
        for (number, parts) in found.deleted {
            let room = &self.plan.rooms[number].source;
            wanted.entry(number).or_default().push((parts[0], None));
            revisions.extend(parts.into_iter().map(|index| PostRevision {
                room: room.clone(),
                index,
                edit: None,
            }));
        }
        for (number, StoredPost { index, by, edited_ms, checksum, .. }, post) in found.edited {
            if post.edited_ms == Some(edited_ms) {
                continue;
            }
            let text = self.whole_text_of(&post)?;
            let (new, room) = (crc32fast::hash(text.as_bytes()), &self.plan.rooms[number]);
            if new != checksum && post.edited_ms < Some(edited_ms) {
                let what = "edits that are older than the last edit here";
                self.plan.report.left_out.add(what, &place_of(&room.name, index));
            } else if parts_of(&text).len() != 1 && new != checksum {
                self.plan.report.skipped.add(REFUSED, &place_of(&room.name, index));
            } else if new != checksum {
                wanted.entry(number).or_default().push((index, Some(new)));
                revisions.push(PostRevision {
                    room: room.source.clone(),
                    index,
                    edit: Some((by, text)),
                });
            }
        }
        let as_of = self.link.as_mut().map(|link| link.revise(&revisions)).transpose()?;
        for (number, wanted) in wanted {
            let Plan { rooms, report, .. } = &mut *self.plan;
            let listed = self
                .link
                .as_mut()
                .zip(as_of)
                .map(|(link, as_of)| link.list(&rooms[number].source, as_of));
            let checksums =
                |posts: Vec<StoredPost>| posts.iter().map(|it| (it.index, it.checksum)).collect();
            let now: Option<BTreeMap<Index, u32>> = listed.transpose()?.map(checksums);
            for (index, checksum) in wanted {
                let place = place_of(&rooms[number].name, index);
                if now.as_ref().is_some_and(|now| now.get(&index) != checksum.as_ref()) {
                    report.skipped.add(REFUSED, &place);
                } else if checksum.is_some() {
                    report.changed.add("messages that were edited since an earlier import", &place);
                } else {
                    report
                        .changed
                        .add("messages that were deleted since an earlier import", &place);
                }
            }
        }
        Ok(())
    }

    fn whole_text_of(&mut self, post: &Post) -> Result<String, ImportError> {
        let text = without_controls(&post.text);
        if text.trim().is_empty() {
            return Ok(post.attachments.iter().map(name_of).collect::<Vec<_>>().join(", "));
        }
        match &post.references {
            Some(references) => self.with_new_links(&text, references),
            None => Ok(text),
        }
    }
}
