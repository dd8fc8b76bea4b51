//! Turns the posts of an export into messages within the limits of a server, and sends them in batches.

use std::io::{self, Read};

pub(super) use self::postponed::is_postponed;
use super::link::Link;
use super::plan::{Plan, TIME_MAX_MS};
use super::records::{self, Attachment, Export, ImportError, Post};
use super::spool::Sorted;
use super::{Progress, Stage, spool_fault};
use crate::domain::Index;
use crate::domain::content::import::{ImportItem, ImportedPost, PostKey};
use crate::domain::content::{Reaction, Upload};
use crate::domain::emoji::as_reaction;
use crate::domain::formatting::{is_code, without_ansi};
use crate::domain::ids::Name;
use crate::server::chat_state::files::{NAME_BYTES_MAX, OF_MESSAGE_MAX};
use crate::server::chat_state::messages::pins::PINS_MAX;
use crate::server::chat_state::messages::revisions::{EMOJI_MAX, REACTIONS_MAX};
use crate::server::chat_state::upgrade::RulesVersion::V0_4;

mod postponed;

/// The longest text of one message, in bytes. Its sender can still edit it.
const TEXT_BYTES_MAX: usize = 60 * 1024;

/// What became of an attachment.
enum Uploaded {
    /// It is the file with this number.
    As(Index),
    /// For good, or in a dry run.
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
    pub(super) fn send_all(&mut self, progress: Progress) -> Result<(), ImportError> {
        // For each room: its last message that the servers have, or will get.
        let mut last = vec![None; self.plan.rooms.len()];
        for (read, done) in self.sorted.posts().zip(1..) {
            let (key, post) = read.map_err(spool_fault)?;
            let number = self.plan.numbers[&post.room];
            self.send_postponed(&post, key, number)?;
            self.send(&post, key, (number, &mut last[number]))?;
            last[number] = self.placeholders_of(key, number).max().or(last[number]);
            progress(Stage::Sending(self.plan.report.added.files), done, self.sorted.len() as u64);
        }
        self.flush()
    }

    pub(super) fn flush(&mut self) -> Result<(), ImportError> {
        self.link.as_mut().map_or(Ok(()), |link| link.flush())
    }

    fn push(&mut self, posts: Vec<ImportedPost>) -> Result<(), ImportError> {
        let items = posts.into_iter().map(ImportItem::Post).collect();
        self.link.as_mut().map_or(Ok(()), |link| link.push_together(items))
    }

    /// Sends the parts of `post` that its room lacks. That has this `number`, and this `last` message.
    fn send(
        &mut self,
        post: &Post,
        first: PostKey,
        (number, last): (usize, &mut Option<PostKey>),
    ) -> Result<(), ImportError> {
        let by = self.plan.people.get(&post.sender).and_then(|it| it.name.clone());
        let text = without_controls(&post.text);
        let (texts, groups) = (parts_of(&text), post.attachments.chunks(OF_MESSAGE_MAX));
        // The files follow the text.
        let first_with_files = texts.len().saturating_sub(1);
        let count = texts.len().max(first_with_files + groups.len());
        if count == 0 {
            self.plan.report.left_out.add("messages without a text or a file", &post.id);
        }
        for part in 0..count {
            let key = PostKey(first.0, first.1, part as u32);
            let attachments =
                part.checked_sub(first_with_files).and_then(|at| groups.clone().nth(at));
            let attachments = attachments.unwrap_or_default();
            let (report, runs) = (&mut self.plan.report, &self.plan.rooms[number].runs);
            if runs.contain(key) {
                let stored = attachments.iter().filter(|it| !is_postponed(it, key, runs));
                report.known.files += stored.count() as u64;
                self.count_known(number, by.is_some());
                *last = Some(key);
                continue;
            }
            let Some(by) = &by else {
                report
                    .left_out
                    .add("messages of accounts that were removed after an earlier import", "");
                break;
            };
            report.added.messages += 1;
            if part == 1 {
                report
                    .changed
                    .add("messages that are split, for their length or their many files", &post.id);
            }
            let names = || attachments.iter().map(name_of).collect::<Vec<_>>().join(", ");
            let (mut text, mut files, mut postponed) =
                (texts.get(part).map_or_else(names, ToString::to_string), Vec::new(), Vec::new());
            for attachment in attachments {
                match self.upload(attachment, by)? {
                    Uploaded::As(file) => files.push(file),
                    Uploaded::LeftOut if part < texts.len() => {
                        text.extend(["\n📎 ", &name_of(attachment)]);
                    }
                    Uploaded::LeftOut => {}
                    Uploaded::Postponed => postponed.push(attachment),
                }
            }
            if let Some(references) = &post.references {
                text = self.with_new_links(&text, references)?;
            }
            let of_first_part = post.references.as_ref().filter(|_| part == 0);
            let message = ImportedPost {
                quote: of_first_part.and_then(|references| self.quote_of(references)),
                panel: post.panel.clone().filter(|_| part == 0 && self.takes_references()),
                files,
                pinned: part == 0 && post.is_pinned && self.may_pin(number),
                in_room: post.is_in_room && self.takes_pins(),
                room: self.plan.rooms[number].source.clone(),
                key,
                after: last.replace(key),
                by: by.to_string(),
                text,
                action: post.is_action,
                root: self.root_of(post, key),
                edited_ms: post.edited_ms.filter(|ms| *ms <= TIME_MAX_MS).unwrap_or(0),
                reactions: if part == 0 { self.reactions_of(post) } else { Vec::new() },
            };
            self.push_with_placeholders(message, &postponed, number)?;
        }
        Ok(())
    }

    /// Counts a post within the times that the room `number` has got. If there are more of them than were imported, some are new.
    fn count_known(&mut self, number: usize, has_sender: bool) {
        let Plan { unmet, rooms, report, .. } = &mut *self.plan;
        if let Some(left) = unmet.get_mut(&rooms[number].source).filter(|_| has_sender) {
            if *left == 0 {
                let what = "messages between those of an earlier import, which only an import into a new cluster brings";
                return report.skipped.add(what, &format!("in #{}", rooms[number].name));
            }
            *left -= 1;
        }
        report.known.messages += 1;
    }

    /// Whether the servers know pins, and replies that also go to the room. If not, one of them is reported.
    fn takes_pins(&mut self) -> bool {
        if self.plan.rules < V0_4 {
            self.plan.report.left_out.add(
                "pins, and copies of replies in their rooms, which need version 0.4 on all servers",
                "",
            );
        }
        self.plan.rules >= V0_4
    }

    fn may_pin(&mut self, number: usize) -> bool {
        let room = &mut self.plan.rooms[number];
        room.pins += 1;
        if room.pins > PINS_MAX {
            self.plan.report.left_out.add("pins above the limit of a room", &room.name);
        }
        room.pins <= PINS_MAX && self.takes_pins()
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
                Some(at) if count < REACTIONS_MAX => all[at].by.push(by.into()),
                None if count < REACTIONS_MAX && all.len() < EMOJI_MAX => {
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
        let Some(link) = &mut self.link else { return Ok(Uploaded::LeftOut) };
        link.upload(by, upload, &copy).map(Uploaded::As)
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
