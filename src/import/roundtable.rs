//! Reads an [archive](crate::protocol::content::archive) of Roundtable.

use std::path::Path;

use serde::de::DeserializeOwned;

use super::archive::{Archive, Listing};
use super::json::{self, Fault};
use super::records::{
    Attachment, Export, ImportError, Opened, Person, PersonKind, Post, Reaction, Room, RoomKind,
    Sink,
};
use crate::domain::UserId;
use crate::domain::input::json::{check, count};
use crate::protocol::content::archive::{
    ArchivedFile, ArchivedMessage, ArchivedPerson, ArchivedRoom, ArchivedTimer, EMOJI, FORMAT,
    MANIFEST, MESSAGES, Manifest, PEOPLE, ROOMS, TIMERS,
};
use crate::protocol::content::import::Readers;

struct Roundtable(Archive);

/// Opens the zip archive or the folder at `path`.
pub(crate) fn open(path: &Path) -> Result<Box<dyn Export>, ImportError> {
    let mut archive = Archive::open(path)?;
    if !archive.enter(|name| name == MANIFEST)? {
        return Err(ImportError(format!(
            "{} is no archive of Roundtable: it has no {MANIFEST}; make one with `roundtable export --all`",
            path.display()
        )));
    }
    Ok(Box::new(Roundtable(archive)))
}

impl Roundtable {
    /// Passes `each` the lines of the entry `name`, of which there must be `expected`.
    fn lines<T: DeserializeOwned>(
        &mut self,
        (name, expected): (&str, usize),
        mut each: impl FnMut(T, Listing) -> Result<(), Fault>,
    ) -> Result<(), ImportError> {
        let mut found = 0;
        if let Some(number) = Listing(self.0.entries()).find(name) {
            let (listing, input) = self.0.read(number);
            json::lines(name, input, |line, _| {
                found += 1;
                check(count(line.as_bytes(), usize::MAX), json::VALUES_MAX)?;
                each(serde_json::from_str(line)?, listing)
            })?;
        }
        let problem = format!(
            "the archive is damaged: {name} has {found} lines instead of {expected}; make it again"
        );
        if found == expected { Ok(()) } else { Err(ImportError(problem)) }
    }
}

impl Export for Roundtable {
    fn read(&mut self, sink: &mut dyn Sink) -> Result<(), ImportError> {
        let (mut manifest, mut done) = (Manifest::default(), 0);
        self.lines((MANIFEST, 1), |line: Manifest, _| {
            manifest = line;
            Ok(())
        })?;
        let Manifest {
            format,
            people,
            rooms,
            messages,
            emoji,
            team,
            lacks,
            timers,
            groups,
            meeting,
            language,
        } = manifest;
        if format != FORMAT {
            return Err(ImportError(format!(
                "the archive has format {format}, which needs a newer Roundtable"
            )));
        }
        sink.team(&team);
        sink.team_language(language);
        let mut personal = Vec::new();
        self.lines((PEOPLE, people), |mut line: ArchivedPerson, _| {
            personal.push((line.id.clone(), std::mem::take(&mut line.personal)));
            sink.person(person(line));
            Ok(())
        })?;
        self.lines((ROOMS, rooms), |line, _| {
            sink.room(room(line));
            Ok(())
        })?;
        sink.groups(groups, meeting);
        personal.into_iter().for_each(|(id, own)| sink.personal(&id, own));
        self.lines((TIMERS, timers), |ArchivedTimer { by, references, timer }, _| {
            sink.timer(&by, timer, references);
            Ok(())
        })?;
        if lacks.is_none() {
            sink.lost_right("archive of version 0.4, which lacks required second factors, marks of bots and members of archived public rooms", "");
        }
        for (what, holders) in lacks.iter().flatten() {
            holders.iter().for_each(|it| sink.lost_right(what, it));
        }
        self.lines((EMOJI, emoji), |line: ArchivedFile, listing| {
            match attachment(&line, listing)? {
                Some(picture) => sink.emoji(picture),
                None => sink.left_out("emoji whose pictures the export lacks", &line.name),
            }
            Ok(())
        })?;
        self.lines((MESSAGES, messages), |line, listing| {
            done += 1;
            sink.progress(done, done.max(messages as u64));
            post(line, listing, sink)
        })
    }

    fn open(&mut self, attachment: &Attachment) -> Opened<'_> {
        self.0.read_attachment(attachment)
    }
}

fn person(
    ArchivedPerson {
        id,
        display_name,
        role,
        restricted,
        disabled,
        bot,
        needs_factor,
        email,
        language,
        personal: _,
    }: ArchivedPerson,
) -> Person {
    Person {
        is_only_author: false,
        name: id.clone(),
        id,
        display_name,
        email,
        language,
        kind: if restricted { PersonKind::Guest } else { PersonKind::Member },
        role: Some((role, restricted)),
        is_bot: bot,
        is_disabled: disabled,
        needs_factor,
    }
}

fn room(line: ArchivedRoom) -> Room {
    Room {
        name: line.id.clone(),
        id: line.id,
        kind: match line.readers {
            Readers::Public => RoomKind::Public,
            Readers::Private => RoomKind::Private,
            Readers::Group => RoomKind::Group,
            Readers::Partners => RoomKind::Conversation,
        },
        title: line.title,
        description: line.description,
        topic: line.topic,
        members: sources_of(line.members),
        is_archived: line.archived,
        is_default: Some(line.default),
        is_read_only: line.read_only,
        invited: sources_of(line.invited),
        moderators: sources_of(line.moderators),
        rules: line.rules,
        rights: line.rights,
    }
}

/// `None` if `file` was lost before the export.
fn attachment(file: &ArchivedFile, listing: Listing) -> Result<Option<Attachment>, Fault> {
    let Some(path) = &file.path else { return Ok(None) };
    let found = listing
        .find(path)
        .map(|it| listing.attachment(it, &file.name))
        .filter(|it| it.size == file.size);
    found.map(Some).ok_or_else(|| Fault::Line(format!("{path:?} is missing or incomplete")))
}

fn post(line: ArchivedMessage, listing: Listing, sink: &mut dyn Sink) -> Result<(), Fault> {
    let link_picture = line.link_picture.map_or(Ok(None), |file| attachment(&file, listing))?;
    sink.found(1, line.files.len() + link_picture.iter().len());
    let (mut text, mut attachments) = (line.text, Vec::new());
    for file in line.files {
        let Some(found) = attachment(&file, listing)? else {
            sink.left_out("files that the export names but does not contain", &file.name);
            text.extend(["\n📎 ", &file.name]);
            continue;
        };
        attachments.push(found);
    }
    if text.is_empty() && attachments.is_empty() {
        return Err(Fault::Line("it has neither a text nor a file".into()));
    }
    if sink.user_name(&line.by).is_none() {
        sink.person(Person::unlisted(&line.by));
    }
    let reactions = line.reactions.into_iter().flat_map(|it| {
        it.by.into_iter().map(move |by| Reaction { emoji: it.emoji.clone(), by: by.into() })
    });
    let post = Post {
        is_tombstone: false,
        room: line.room,
        id: line.id.to_string(),
        sender: line.by,
        time_ms: line.counted_ms.unwrap_or(line.ms),
        text,
        is_action: line.action,
        poll: line.poll,
        thread: line.thread.map(|root| root.to_string()),
        thread_ms: None,
        is_in_room: line.in_room,
        is_pinned: line.pinned,
        edited_ms: line.edited_ms,
        reactions: reactions.collect(),
        first_unread_of: sources_of(line.first_unread_of),
        unread_in_inbox_of: line
            .unread_in_inbox_of
            .into_iter()
            .map(|(user, reason)| (user.into(), reason))
            .collect(),
        attachments,
        references: Some(line.references),
        extras: line.extras,
        link_picture,
    };
    sink.post(post).map_err(Fault::Other)
}

/// In an export, a user name is the source of its person.
fn sources_of(users: Vec<UserId>) -> Vec<String> {
    users.into_iter().map(String::from).collect()
}
