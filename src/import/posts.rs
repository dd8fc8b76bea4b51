//! Turns the posts of an export into messages within the limits of a server, and sends them in batches.

use std::io::{self, Read};

pub(super) use self::earlier::{Earlier, Fate, compare};
pub(super) use self::revisions::Revisions;
use super::link::Link;
use super::plan::{Plan, TIME_MAX_MS};
use super::records::{self, Attachment, Export, FILES_OF_OTHERS, ImportError, Post};
use super::spool::Sorted;
use super::{Progress, Stage, spool_fault};
use crate::domain::emoji::as_reaction;
use crate::domain::formatting::{is_code, without_ansi};
use crate::domain::ids::Name;
use crate::domain::{Index, UserId};
use crate::protocol::content::extras::Extras;
use crate::protocol::content::import::{ImportItem, ImportedPost, PostKey};
use crate::protocol::content::link_preview::LinkPreview;
use crate::protocol::content::{Reaction, Upload};
use crate::server::chat_state::files::{NAME_BYTES_MAX, OF_MESSAGE_MAX};
use crate::server::chat_state::messages::pins::PINS_MAX;
use crate::server::chat_state::messages::revisions::{EMOJI_MAX, REACTIONS_MAX, VOTES_MAX};

mod earlier;
mod postponed;
mod revisions;

/// The longest text of one message, in bytes. Its sender can still edit it.
const TEXT_BYTES_MAX: usize = 60 * 1024;
/// The most read markers and items of inboxes at one imported message, so that its request fits into a frame.
const MARKERS_MAX: usize = 2000;

/// What became of an attachment.
enum Uploaded {
    /// It is the file with this number, which is 0 in a dry run.
    As(Index),
    LeftOut,
    /// Its download has failed: see [`postponed`].
    Postponed,
}

/// Sends the posts of an export.
pub(super) struct Sender<'a> {
    pub(super) plan: &'a mut Plan,
    pub(super) sorted: &'a Sorted,
    pub(super) export: &'a mut dyn Export,
    /// `None` in a dry run.
    pub(super) link: Option<&'a mut Link>,
    /// `None` if the servers store no files.
    pub(super) file_bytes_max: Option<u64>,
}

impl Sender<'_> {
    /// `now_ms` is the time, in milliseconds since 1970.
    pub(super) fn send_all(&mut self, now_ms: u64, progress: Progress) -> Result<(), ImportError> {
        // For each room: its last message that the servers have, or will get.
        let mut last = vec![None; self.plan.rooms.len()];
        for (read, done) in self.sorted.posts().zip(1..) {
            let (key, post) = read.map_err(spool_fault)?;
            let number = self.plan.numbers[&post.room];
            self.plan.spooled_files -= post.attachments.len();
            if self.send(&post, key, (number, &mut last[number]))? {
                let Plan { report, ages, rooms, .. } = &mut *self.plan;
                report.note_age(ages, &rooms[number].name, now_ms.saturating_sub(key.0));
            }
            last[number] = self.placeholders_of(key, number).max().or(last[number]);
            progress(Stage::Sending(self.plan.report.added.files), done, self.sorted.len() as u64);
        }
        // The spool has dropped their posts as copies.
        (0..self.plan.spooled_files)
            .for_each(|_| self.plan.report.left_out.add(FILES_OF_OTHERS, ""));
        self.flush()
    }

    pub(super) fn flush(&mut self) -> Result<(), ImportError> {
        self.link.as_mut().map_or(Ok(()), |link| link.flush())
    }

    fn push(&mut self, posts: Vec<ImportedPost>) -> Result<(), ImportError> {
        let items = posts.into_iter().map(ImportItem::Post).collect();
        self.link.as_mut().map_or(Ok(()), |link| link.push_together(items))
    }

    /// Sends the parts and the files of `post` that its room lacks. That has this `number`, and this `last` message. Returns whether the
    /// post is new.
    fn send(
        &mut self,
        post: &Post,
        first: PostKey,
        (number, last): (usize, &mut Option<PostKey>),
    ) -> Result<bool, ImportError> {
        let by = self.plan.people.get(&post.sender).and_then(|it| it.name.clone());
        let text = without_controls(&post.text);
        let texts = parts_of(&text);
        // The files follow the text.
        let part_of_file = |position| texts.len().saturating_sub(1) + position / OF_MESSAGE_MAX;
        let count =
            post.attachments.len().checked_sub(1).map_or(texts.len(), |end| part_of_file(end) + 1);
        let key_of = |part: usize| PostKey(first.0, first.1, part as u32);
        let runs = &self.plan.rooms[number].runs;
        let known = (0..count).take_while(|part| runs.contain(key_of(*part))).count();
        let Earlier { messages, fates } =
            self.plan.earlier.remove(&(number, first)).unwrap_or_default();
        let report = &mut self.plan.report;
        match (count, known, &by) {
            (0, ..) => report.left_out.add("messages without a text or a file", &post.id),
            (_, 0, None) => {
                let what = "messages of accounts that were removed after an earlier import";
                report.left_out.add(what, "");
            }
            (_, 0, Some(_)) => report.added.messages += 1,
            _ => {
                self.count_known(number, by.as_ref().map(|_| messages.unwrap_or(known as u64)));
                *last = Some(key_of(known - 1));
            }
        }
        let mut files = vec![Vec::new(); count];
        for (position, file) in post.attachments.iter().enumerate() {
            let (part, fate) = (part_of_file(position), fates.get(position).copied());
            match fate {
                None if by.is_none() => self.plan.report.left_out.add(FILES_OF_OTHERS, ""),
                None => files[part].push(file),
                Some(Fate::Lacking(_)) if part >= known && by.is_some() => {
                    files[part].push(file);
                }
                Some(fate) => self.catch_up((file, fate), post, (first, number))?,
            }
        }
        let Some(by) = by else { return Ok(false) };
        for part in (known..count).filter(|part| *part < texts.len() || !files[*part].is_empty()) {
            let key = key_of(part);
            let message =
                ImportedPost { key, after: last.replace(key), ..self.part_of(post, key, number) };
            self.send_part(message, (post, &by), (texts.get(part).copied(), &files[part]), number)?;
        }
        Ok(known == 0 && count > 0)
    }

    /// The part `key` of `post` in the room `number`, without its sender, its text and its files.
    fn part_of(&mut self, post: &Post, key: PostKey, number: usize) -> ImportedPost {
        let is_first = key.2 == 0;
        if key.2 == 1 {
            let what = "messages that are split, for their length or their many files";
            self.plan.report.changed.add(what, &post.id);
        }
        let references = post.references.as_ref().filter(|_| is_first);
        ImportedPost {
            extras: Extras {
                quote: references.and_then(|references| self.quote_of(references)).map(Box::new),
                panel: post.extras.panel.clone().filter(|_| is_first),
                // The card goes with the part that has its link.
                link_preview: None,
                is_closed: post.extras.is_closed,
                readers: post.extras.readers,
            },
            pinned: is_first && post.is_pinned && self.may_pin(number),
            in_room: post.is_in_room,
            room: self.plan.rooms[number].source.clone(),
            action: post.is_action,
            poll: post.poll,
            root: self.root_of(post, key),
            edited_ms: post.edited_ms.filter(|ms| *ms <= TIME_MAX_MS).unwrap_or(0),
            reactions: if is_first { self.reactions_of(post) } else { Vec::new() },
            ..if is_first { self.markers_of(post) } else { ImportedPost::default() }
        }
    }

    /// A post that has only the accounts that have not read `post`.
    fn markers_of(&mut self, post: &Post) -> ImportedPost {
        let Plan { people, report, .. } = &mut *self.plan;
        let (mut left, what) = (MARKERS_MAX, "read markers above the limit of a message");
        let mut account_of = |id: &String| {
            let name = people.get(id)?.name.as_deref()?;
            let Some(rest) = left.checked_sub(1) else {
                report.left_out.add(what, name);
                return None;
            };
            left = rest;
            Some(UserId::from(name))
        };
        let first_unread_of = post.first_unread_of.iter().filter_map(&mut account_of).collect();
        let items = post.unread_in_inbox_of.iter();
        let items = items.filter_map(|(id, reason)| Some((account_of(id)?, *reason)));
        ImportedPost {
            first_unread_of,
            unread_in_inbox_of: items.collect(),
            ..ImportedPost::default()
        }
    }

    /// Sends `message`, a part of `post`, with its `words` and its `attachments`. Without words it has the names of the files.
    fn send_part(
        &mut self,
        message: ImportedPost,
        (post, by): (&Post, &Name),
        (words, attachments): (Option<&str>, &[&Attachment]),
        number: usize,
    ) -> Result<(), ImportError> {
        let names = || attachments.iter().copied().map(name_of).collect::<Vec<_>>().join(", ");
        let (mut text, mut files, mut postponed) =
            (words.map_or_else(names, String::from), Vec::new(), Vec::new());
        for attachment in attachments {
            match self.upload(attachment, by)? {
                Uploaded::As(file) => files.push(file),
                Uploaded::LeftOut if words.is_some() => {
                    text.extend(["\n📎 ", &name_of(attachment)]);
                }
                Uploaded::LeftOut => {}
                Uploaded::Postponed => postponed.push(*attachment),
            }
        }
        if let Some(references) = &post.references {
            text = self.with_new_links(&text, references)?;
        }
        let extras = Extras { link_preview: self.preview_in(&text, post, by)?, ..message.extras };
        let message = ImportedPost { by: by.to_string(), text, files, extras, ..message };
        self.push_with_placeholders(message, &postponed, number)
    }

    /// The card of `post` with its uploaded picture, if its link is in `text`.
    fn preview_in(
        &mut self,
        text: &str,
        post: &Post,
        by: &Name,
    ) -> Result<Option<Box<LinkPreview>>, ImportError> {
        let Some(preview) = &post.extras.link_preview else { return Ok(None) };
        if !preview.is_linked_in(text) || !self.takes_preview(preview) {
            return Ok(None);
        }
        let number =
            match post.link_picture.as_ref().map(|picture| self.upload(picture, by)).transpose()? {
                Some(Uploaded::As(number)) => Some(number),
                _ => None,
            };
        Ok(Some(preview.with_picture(number).into()))
    }

    /// Whether the servers can store `preview`. If not, this reports it as lost.
    pub(super) fn takes_preview(&mut self, preview: &LinkPreview) -> bool {
        if preview.check().is_ok() {
            return true;
        }
        let what = "previews of links that are not valid here";
        self.plan.report.left_out.add(what, "");
        false
    }

    /// Counts a post within the times that the room `number` has got. It has become so many `messages`, unless its sender was removed.
    /// If there are more such posts than were imported, some are new.
    fn count_known(&mut self, number: usize, messages: Option<u64>) {
        let Plan { unmet, rooms, report, .. } = &mut *self.plan;
        if let Some((left, messages)) = unmet.get_mut(&rooms[number].source).zip(messages) {
            if *left == 0 {
                let what = "messages between those of an earlier import, which only an import into a new cluster brings";
                return report.skipped.add(what, &format!("in #{}", rooms[number].name));
            }
            *left = left.saturating_sub(messages.max(1));
        }
        report.known.messages += 1;
    }

    fn may_pin(&mut self, number: usize) -> bool {
        let room = &mut self.plan.rooms[number];
        room.pins += 1;
        if room.pins > PINS_MAX {
            self.plan.report.left_out.add("pins above the limit of a room", &room.name);
        }
        room.pins <= PINS_MAX
    }

    /// The root of the thread of `post`, whose part has this `key`.
    fn root_of(&mut self, post: &Post, key: PostKey) -> Option<PostKey> {
        let id = post.thread.as_ref().filter(|id| **id != post.id)?;
        let runs = &self.plan.rooms[self.plan.numbers[&post.room]].runs;
        let earlier = post.thread_ms.map(|ms| PostKey(ms, 0, 0)).filter(|it| runs.contain(*it));
        let root = self.sorted.key_of(&post.room, id).or(earlier).filter(|root| *root < key);
        if root.is_none() {
            let what = "replies whose root is missing or later, as ordinary messages";
            self.plan.report.changed.add(what, &post.id);
        }
        root
    }

    fn reactions_of(&mut self, post: &Post) -> Vec<Reaction> {
        let (mut all, mut count) = (Vec::<Reaction>::new(), 0);
        let Plan { people, report, emoji: pictures, .. } = &mut *self.plan;
        let most = if post.poll.is_some() { VOTES_MAX } else { REACTIONS_MAX };
        for records::Reaction { emoji, by } in &post.reactions {
            let Some(emoji) = as_reaction(emoji.split(":skin-tone-").next().unwrap_or(emoji))
            else {
                report.left_out.add("reactions whose names are not valid here", emoji);
                continue;
            };
            let Some(by) = people.get(by).and_then(|it| it.name.as_deref()) else {
                report.left_out.add("reactions of people without an account", by);
                continue;
            };
            if emoji.starts_with(':') && !pictures.contains(emoji.trim_matches(':')) {
                report
                    .changed
                    .add("reactions that show a name until an admin adds its picture", &emoji);
            }
            match all.iter().position(|known| known.emoji == emoji) {
                Some(at) if all[at].by.iter().any(|known| known == by) => continue,
                Some(at) if count < most => all[at].by.push(by.into()),
                None if count < most && all.len() < EMOJI_MAX => {
                    all.push(Reaction { emoji, by: vec![by.into()] });
                }
                _ => report.left_out.add("reactions above the limit of a message", &post.id),
            }
            count += 1;
        }
        all
    }

    /// Stores `attachment` as a file of the account `by`.
    fn upload(&mut self, attachment: &Attachment, by: &Name) -> Result<Uploaded, ImportError> {
        let (report, name, mut size) =
            (&mut self.plan.report, name_of(attachment), attachment.size);
        // A copy, so that a damaged file is told from a failed server, and can be sent again.
        let mut copy = tempfile::tempfile().map_err(spool_fault)?;
        let most = self.file_bytes_max.filter(|most| size <= *most);
        if let Some(most) = most.filter(|_| self.link.is_some() || !attachment.is_remote) {
            let Some(bytes) = self.export.open(attachment)? else {
                report.left_out.add("files that Slack has deleted or hidden", &name);
                return Ok(Uploaded::LeftOut);
            };
            size = match io::copy(&mut bytes.take(most.saturating_add(1)), &mut copy) {
                Ok(size) => size,
                Err(error) if error.kind() == io::ErrorKind::StorageFull => {
                    return Err(spool_fault(error));
                }
                Err(error) if attachment.is_remote => {
                    report.postponed.add(format!("files for which {error}"), &name);
                    return Ok(Uploaded::Postponed);
                }
                // The archive is damaged, and the operator needs another copy of it.
                Err(error) => {
                    let problem = format!("the file {name:?} is damaged or incomplete: {error}");
                    return Err(ImportError(problem));
                }
            };
        }
        if most.is_none_or(|most| size > most) {
            report.left_out.add("files above the servers' limit (--file-bytes-max)", &name);
            return Ok(Uploaded::LeftOut);
        }
        report.added.files += 1;
        let upload = Upload { name, size, ..Upload::default() };
        let Some(link) = &mut self.link else { return Ok(Uploaded::As(0)) };
        link.upload(by, upload, copy).map(Uploaded::As)
    }
}

/// The name of `attachment` within the limit. A long one keeps its end, which has its type.
fn name_of(attachment: &Attachment) -> String {
    let name: String = attachment.name.chars().filter(|c| !c.is_control()).collect();
    let end = &name[name.ceil_char_boundary(name.len().saturating_sub(NAME_BYTES_MAX))..];
    if end.trim().is_empty() { "file".into() } else { end.into() }
}

fn without_controls(text: &str) -> String {
    without_ansi(text)
        .replace(|c: char| c.is_control() && !is_code(c) && !matches!(c, '\n' | '\t'), "")
}

/// `text` in parts of at most [`TEXT_BYTES_MAX`], which end after a line or else after a word. None if it is blank.
fn parts_of(mut text: &str) -> Vec<&str> {
    let mut parts = Vec::new();
    while text.len() > TEXT_BYTES_MAX {
        let most = &text[..text.floor_char_boundary(TEXT_BYTES_MAX)];
        let after = |c| most.rfind(c).filter(|at| *at > TEXT_BYTES_MAX / 2).map(|at| at + 1);
        let part;
        (part, text) = text.split_at(after('\n').or_else(|| after(' ')).unwrap_or(most.len()));
        parts.push(part);
    }
    parts.push(text);
    parts.retain(|part| !part.trim().is_empty());
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_text_loses_nothing() {
        for unit in ["a line\n", "word ", "語"] {
            let text = unit.repeat(150_000 / unit.len());
            let parts = parts_of(&text);
            assert!(parts.len() == 3 && parts.concat() == text);
            assert!(parts.iter().all(|it| it.len() <= TEXT_BYTES_MAX && it.ends_with(unit)));
        }
        assert_eq!(parts_of(" \n"), [""; 0]);
    }
}
