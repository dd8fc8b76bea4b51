//! What an import has added, renamed and left out.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use crate::protocol::content::home::TeamChange;
use crate::protocol::content::import::{Ages, ImportItem};
use crate::protocol::content::timer::Purpose;

/// How many examples of one kind are shown.
const EXAMPLES_MAX: usize = 3;
/// The same for rights, each of which the operator may have to give again.
const HOLDERS_MAX: usize = 200;
/// The most characters of an example.
const EXAMPLE_CHARS_MAX: usize = 60;

const SKIPPED: &str = "Skipped messages";
const POSTPONED: &str = "Files for a later run";

/// The result of an import. Its text is for the operator, and has words of the export.
#[derive(Debug, Default)]
pub(crate) struct Report {
    pub(super) is_dry: bool,
    pub(super) added: Counts,
    /// What an earlier run has added.
    pub(super) known: Counts,
    /// The messages and files that the export has. Each is added, known, or left out, postponed or skipped.
    pub(super) found: Counts,
    /// The new messages that are older than the chat's retention.
    old: Remarks,
    /// Each name that belongs to somebody else or to another room, with the one in its place.
    pub(super) taken: Vec<String>,
    /// The timers whose time has come.
    pub(super) sent: Remarks<HOLDERS_MAX>,
    /// What the import gives the whole team, unless the team has it already.
    pub(super) of_team: Remarks,
    pub(super) changed: Remarks,
    pub(super) left_out: Remarks,
    /// Rights that the export has, and the cluster does not get.
    pub(super) lost: Remarks<HOLDERS_MAX>,
    /// Messages that people will miss.
    pub(super) skipped: Remarks,
    /// Files that could not be downloaded.
    pub(super) postponed: Remarks,
    /// Who has read more here than in the export.
    pub(super) rights: Vec<String>,
}

impl Report {
    /// Counts `item` if it is neither a person nor a room. `now_ms` is the time, in milliseconds since 1970.
    pub(super) fn note_extra(&mut self, item: &ImportItem, now_ms: u64) {
        match item {
            ImportItem::Timer(user, timer) => {
                self.added.timers += 1;
                match timer.what {
                    _ if timer.at > now_ms => {}
                    Purpose::Reminder => self.sent.add("overdue reminders", user),
                    Purpose::Message => self
                        .sent
                        .add("overdue later messages", &format!("{user} in {}", timer.room_id)),
                }
            }
            ImportItem::Change(TeamChange::Group { .. }) => self.added.groups += 1,
            ImportItem::Change(TeamChange::Meeting { url }) => {
                self.of_team.add("meeting service", url);
            }
            ImportItem::Change(TeamChange::Language { language }) => {
                self.of_team.add("language", language);
            }
            ImportItem::Team(name) => self.of_team.add("name", name),
            _ => {}
        }
    }

    /// Counts a new message of `room` if its age, in milliseconds, is above one of the chat's `ages`.
    pub(super) fn note_age(&mut self, ages: &Ages, room: &str, age_ms: u64) {
        let is_above = |limit_ms: &u64| age_ms > *limit_ms;
        let what = if ages.of_rooms.get(room).is_some_and(is_above) {
            "messages that `retain-room` deletes when this import has reached that age"
        } else if !ages.of_rooms.contains_key(room) && ages.of_chat.as_ref().is_some_and(is_above) {
            "messages that `retain` deletes when this import has reached that age"
        } else {
            return;
        };
        self.old.add(what, &format!("in #{room}"));
    }

    /// The title of a part that lists what the import lacks.
    pub(crate) fn lack(&self) -> Option<&'static str> {
        let parts = [(SKIPPED, &self.skipped), (POSTPONED, &self.postponed)];
        parts.into_iter().find(|(_, it)| !it.0.is_empty()).map(|(title, _)| title)
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Counts {
    pub(super) people: u64,
    pub(super) rooms: u64,
    pub(super) conversations: u64,
    pub(super) messages: u64,
    pub(super) files: u64,
    pub(super) moderators: u64,
    pub(super) emoji: u64,
    pub(super) groups: u64,
    pub(super) timers: u64,
}

/// For each kind of thing: its number, and the first examples.
#[derive(Debug, Default)]
pub(super) struct Remarks<const MOST: usize = EXAMPLES_MAX>(
    BTreeMap<Cow<'static, str>, (u64, Vec<String>)>,
);

impl<const MOST: usize> Remarks<MOST> {
    /// Counts one of `what`. `example` may be empty.
    pub(super) fn add(&mut self, what: impl Into<Cow<'static, str>>, example: &str) {
        let (count, examples) = self.0.entry(what.into()).or_default();
        *count += 1;
        if examples.len() < MOST && !example.is_empty() {
            let line = example.chars().map(|c| if c == '\n' { ' ' } else { c });
            let example = line.take(EXAMPLE_CHARS_MAX).collect();
            examples.extend(Some(example).filter(|it| !examples.contains(it)));
        }
    }

    fn write(&self, f: &mut fmt::Formatter, title: &str) -> fmt::Result {
        if !self.0.is_empty() {
            writeln!(f, "\n{title}:")?;
        }
        self.0.iter().try_for_each(|(what, (count, examples))| match &examples[..] {
            [] => writeln!(f, "{count:>8}  {what}"),
            all if MOST > EXAMPLES_MAX && all.len() < MOST => {
                writeln!(f, "{count:>8}  {what}: {}", all.join(", "))
            }
            _ => writeln!(f, "{count:>8}  {what}, such as {}", examples.join(", ")),
        })
    }
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        let Self {
            people,
            rooms,
            conversations,
            messages,
            files,
            moderators,
            emoji,
            groups,
            timers,
        } = self;
        write!(
            f,
            "people {people}, rooms {rooms}, conversations {conversations}, messages {messages}, files {files}"
        )?;
        let others = [
            ("moderators", moderators),
            ("emoji", emoji),
            ("named groups", groups),
            ("timers", timers),
        ];
        others
            .iter()
            .filter(|it| *it.1 > 0)
            .try_for_each(|(what, count)| write!(f, ", {what} {count}"))
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        let title = if self.is_dry { "Would import" } else { "Imported" };
        writeln!(f, "{title}: {}", self.added)?;
        if self.known != Counts::default() {
            writeln!(f, "Imported before: {}", self.known)?;
        }
        let Counts { messages, files, .. } = self.found;
        let lacking = [
            messages.saturating_sub(self.added.messages + self.known.messages),
            files.saturating_sub(self.added.files + self.known.files),
        ];
        if lacking != [0, 0] {
            writeln!(f, "Not imported: messages {}, files {}", lacking[0], lacking[1])?;
        }
        writeln!(f, "In the export: messages {messages}, files {files}")?;
        let rights = if self.is_dry {
            "Rights that the import would take away, or stop for"
        } else {
            "Rights that were taken away"
        };
        for (title, lines) in [("Names that are taken", &self.taken), (rights, &self.rights)] {
            if !lines.is_empty() {
                writeln!(f, "\n{title}:\n  {}", lines.join("\n  "))?;
            }
        }
        self.sent.write(
            f,
            if self.is_dry {
                "Would send at once, unless an earlier import has"
            } else {
                "Sent at once, unless an earlier import has"
            },
        )?;
        self.of_team.write(f, "For the whole team, unless it has its own")?;
        self.lost.write(f, "Rights that are not carried over")?;
        self.old.write(f, "Older than the chat's retention")?;
        self.changed.write(f, "Changed")?;
        self.left_out.write(f, "Left out")?;
        self.postponed.write(f, POSTPONED)?;
        self.skipped.write(f, SKIPPED)
    }
}
