//! The files of the posts that an earlier import has brought. That import may have lacked some: its export only linked to them, or they
//! were above the servers' limit.
//!
//! The servers say which files each such post has. A file that it lacks arrives as a *late reply*, which is a further part of the post.
//! After somebody has deleted any part, the post gets no more files, because the servers no longer know what that part had.

use super::postponed::is_postponed;
use super::{Sender, Uploaded, name_of};
use crate::import::link::Link;
use crate::import::plan::Plan;
use crate::import::records::{Attachment, Export, FILES_OF_OTHERS, ImportError, Post};
use crate::import::spool::Sorted;
use crate::import::spool_fault;
use crate::protocol::content::FileHash;
use crate::protocol::content::import::{ImportedPost, PostKey, StoredFile, StoredPart};
use crate::storage::uploads::hash_of;

/// The parts of late replies lie between this number and its double. Those of [placeholders](super::postponed) are higher.
const LATE: u32 = 1 << 30;
pub(super) const DELETED: &str = "files of messages that were deleted here";

/// What earlier imports have done with a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::import) enum Fate {
    Stored,
    /// It has a placeholder.
    Postponed,
    /// Its late reply will be this part of the post.
    Lacking(u32),
    /// Its message or its reply was deleted.
    Deleted,
    /// The room does not have its message.
    Orphaned,
}

/// What the cluster has of a post with files.
#[derive(Debug, Default)]
pub(in crate::import) struct Earlier {
    /// The number of its messages without the late replies, if the servers were asked.
    pub(super) messages: Option<u64>,
    /// One for each attachment.
    pub(in crate::import) fates: Vec<Fate>,
}

fn is_late(part: u32) -> bool {
    part / LATE == 1
}

/// Asks the servers about each post with files that its room has got already.
pub(in crate::import) fn compare(
    plan: &mut Plan,
    sorted: &Sorted,
    export: &mut dyn Export,
    link: &mut Link,
) -> Result<(), ImportError> {
    if plan.spooled_files == 0 || plan.rooms.iter().all(|room| room.runs.starts().next().is_none())
    {
        return Ok(());
    }
    for read in sorted.posts() {
        let (key, post) = read.map_err(spool_fault)?;
        let number = plan.numbers[&post.room];
        let room = &plan.rooms[number];
        if post.attachments.is_empty() || !room.runs.contain(key) {
            continue;
        }
        let parts = link.parts_of(room.source.clone(), key)?;
        let mut fates = fates_of(&post.attachments, &parts, |file| hash_in(export, file))?;
        for (file, fate) in post.attachments.iter().zip(&mut fates) {
            if *fate != Fate::Stored && is_postponed(file, key, &room.runs) {
                *fate = Fate::Postponed;
            }
        }
        let messages = Some(parts.iter().filter(|stored| !is_late(stored.part)).count() as u64);
        plan.earlier.insert((number, key), Earlier { messages, fates });
    }
    Ok(())
}

fn hash_in(export: &mut dyn Export, file: &Attachment) -> Result<Option<FileHash>, ImportError> {
    let hash = export.open(file)?.map(|bytes| hash_of(bytes, |_| Ok(()))).transpose();
    hash.map_err(|error| {
        ImportError(format!("the file {:?} is damaged or incomplete: {error}", file.name))
    })
}

/// The fate of each of `files`, whose post has these `parts` in the cluster. It reads a file only to tell it from one of the same name and size.
fn fates_of(
    files: &[Attachment],
    parts: &[StoredPart],
    mut read_hash: impl FnMut(&Attachment) -> Result<Option<FileHash>, ImportError>,
) -> Result<Vec<Fate>, ImportError> {
    let stored: Vec<&StoredFile> = parts.iter().flat_map(|part| &part.files).collect();
    let (mut unmatched, mut is_stored) = (stored.clone(), vec![false; files.len()]);
    // An export may give a wrong size for a file that it only links to. So those files are matched last, and at the end by name alone.
    for (is_remote, needs_size) in [(false, true), (true, true), (true, false)] {
        for (file, is_stored) in files.iter().zip(&mut is_stored) {
            if *is_stored || file.is_remote != is_remote {
                continue;
            }
            let name = name_of(file);
            let is_like = |other: &str, size| other == name && (size == file.size || !needs_size);
            let exported =
                files.iter().filter(|other| is_like(&name_of(other), other.size)).count();
            let kept = stored.iter().filter(|other| is_like(&other.name, other.size)).count();
            let hash =
                if !is_remote && kept > 0 && kept != exported { read_hash(file)? } else { None };
            let position = unmatched.iter().position(|other| {
                is_like(&other.name, other.size) && (hash.is_none() || hash == other.hash)
            });
            *is_stored = position.map(|position| unmatched.swap_remove(position)).is_some();
        }
    }
    let last = parts.iter().map(|stored| stored.part).filter(|part| is_late(*part)).max();
    let fate = |(is_stored, part)| match () {
        () if is_stored => Fate::Stored,
        () if parts.iter().all(|stored| stored.part != 0) => Fate::Orphaned,
        () if parts.iter().any(|stored| stored.is_deleted) => Fate::Deleted,
        () => Fate::Lacking(part),
    };
    Ok(is_stored.into_iter().zip(last.map_or(LATE, |part| part + 1)..).map(fate).collect())
}

impl Sender<'_> {
    /// Adds, counts or reports a `file` of a `post` that the room `number` has under this `key`.
    pub(super) fn catch_up(
        &mut self,
        (file, fate): (&Attachment, Fate),
        post: &Post,
        (key, number): (PostKey, usize),
    ) -> Result<(), ImportError> {
        let by = self.plan.people.get(&post.sender).and_then(|person| person.name.clone());
        let why = match (fate, by) {
            (Fate::Stored, _) => {
                self.plan.report.known.files += 1;
                return Ok(());
            }
            (Fate::Deleted, _) => DELETED,
            (Fate::Orphaned, _) => FILES_OF_OTHERS,
            (_, None) => "files of accounts that were removed after an earlier import",
            (Fate::Postponed, Some(by)) => {
                return self.send_postponed((file, &by), post, (key, number));
            }
            (Fate::Lacking(part), Some(by)) => {
                let Uploaded::As(stored) = self.upload(file, &by)? else { return Ok(()) };
                let what = "files that an earlier import has lacked, as replies to their messages";
                self.plan.report.changed.add(what, &name_of(file));
                let reply = ImportedPost {
                    room: self.plan.rooms[number].source.clone(),
                    key: PostKey(key.0, key.1, part),
                    by: by.to_string(),
                    text: name_of(file),
                    root: self.root_of(post, key).or(Some(key)),
                    files: vec![stored],
                    late: true,
                    ..ImportedPost::default()
                };
                return self.push(vec![reply]);
            }
        };
        self.plan.report.left_out.add(why, &name_of(file));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn namesakes_are_told_apart_and_a_deletion_ends_the_additions() {
        let hash = |byte| Some(FileHash([byte; 32]));
        let file = |(size, byte): (u64, u8)| Attachment {
            name: "image.png".into(),
            size,
            entry: byte.to_string(),
            is_remote: false,
        };
        let files = [(1, 1), (2, 2), (2, 3)].map(file);
        let fates = |parts: &[StoredPart]| {
            fates_of(&files, parts, |file| Ok(hash(file.entry.parse().unwrap()))).unwrap()
        };
        let empty = |part, is_deleted| StoredPart { part, is_deleted, files: Vec::new() };
        let late = || StoredPart {
            files: vec![StoredFile { name: "image.png".into(), size: 2, hash: hash(3) }],
            ..empty(LATE, false)
        };
        let expected = [Fate::Lacking(LATE + 1), Fate::Lacking(LATE + 2), Fate::Stored];
        assert_eq!(fates(&[empty(0, false), late()]), expected);
        assert_eq!(fates(&[empty(0, true), late()]), [Fate::Deleted, Fate::Deleted, Fate::Stored]);
        assert_eq!(fates(&[]), [Fate::Orphaned; 3]);
    }
}
