//! Reads an export of Slack.
//!
//! ```text
//!   users.json                                          people and bots
//!   channels.json  groups.json  dms.json  mpims.json    public and private rooms, conversations of two and of more
//!   ROOM/2024-03-01.json                                the messages of one day; ROOM is a name, or the id of a conversation
//!   …/ID/NAME  or  …/ID-NAME                            files, in any folder; most exports only link to them
//!   emojis/NAME.png                                     the team's own emoji, which only other tools add
//!   canvases.json  lists.json  huddle_transcripts.json  and the other documents, which the report names
//!   teams/NAME/…                                        Enterprise Grid: all of these for each workspace
//! ```
//!
//! The days are read twice, because the name for an id may stand only in a later message.

mod directory;
mod documents;
mod fetch;
mod files;
mod messages;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde_json::Value;

use self::directory::{Labels, add_person, room};
pub(crate) use self::fetch::Fetcher;
use self::files::file_in;
use super::archive::{Archive, Listing, comparable};
use super::json::{self, list, text};
use super::records::{Attachment, Export, ImportError, Opened, RoomKind, Sink};

const PEOPLE: [&str; 2] = ["users.json", "org_users.json"];
const ROOMS: [(&str, RoomKind); 4] = [
    ("channels.json", RoomKind::Public),
    ("groups.json", RoomKind::Private),
    ("dms.json", RoomKind::Conversation),
    ("mpims.json", RoomKind::Conversation),
];
const GROUPS: &str = "usergroups.json";

struct Slack {
    archive: Archive,
    context: Context,
    /// Only the name of the archive has it. May be empty.
    team: String,
}

/// What a message refers to.
#[derive(Default)]
struct Context {
    /// The numbers of the entries with files, by the files' ids.
    files: BTreeMap<String, usize>,
    labels: Labels,
    /// The ids of the pinned messages of each room.
    pins: BTreeMap<String, Vec<String>>,
    fetcher: Option<Fetcher>,
}

/// Opens the zip archive or the folder at `path`. With a `fetcher`, the files that it links to are downloaded.
pub(crate) fn open(path: &Path, fetcher: Option<Fetcher>) -> Result<Box<dyn Export>, ImportError> {
    let mut archive = Archive::open(path)?;
    if !archive.enter(|name| name == PEOPLE[1] || ROOMS.iter().any(|(list, _)| *list == name))? {
        return Err(ImportError(format!(
            "{} is no export of Slack: it has no channels.json; name the zip archive that Slack made, or its unpacked folder",
            path.display()
        )));
    }
    let names = archive.entries().iter().map(|entry| &*entry.name).zip(0..);
    let files = names
        .filter(|(name, _)| is_file(name))
        .filter_map(|(name, number)| Some((file_in(name)?.0.to_string(), number)))
        .collect();
    let file_name = path.file_name().unwrap_or_default().to_string_lossy();
    let team = file_name.split_once(" Slack export ").unwrap_or_default().0.into();
    Ok(Box::new(Slack { archive, team, context: Context { files, fetcher, ..Context::default() } }))
}

/// Whether the entry `name` holds the file of a message.
fn is_file(name: &str) -> bool {
    file_in(name).is_some() && emoji_in(in_workspace(name).1).is_none()
}

/// The emoji whose picture the entry `name` is.
fn emoji_in(name: &str) -> Option<&str> {
    let file = name.strip_prefix("emojis/").or_else(|| name.strip_prefix("emoji/"))?;
    Some(file.rsplit_once('.').map_or(file, |it| it.0)).filter(|_| !file.contains('/'))
}

/// The folder of the workspace of the entry `name`, which is empty outside of a Grid, and the rest.
fn in_workspace(name: &str) -> (&str, &str) {
    let rest = name.strip_prefix("teams/").and_then(|it| it.split_once('/'));
    // A channel may be called "teams".
    let rest = rest.filter(|(folder, _)| *folder != "attachments").map_or(name, |it| it.1);
    name.split_at(name.len() - rest.len())
}

/// The folder of the entry `name`, if that may have the messages of a day.
fn folder_of_day(name: &str) -> Option<&str> {
    let is_json = Path::new(name).extension().is_some_and(|end| end == "json");
    let is_day = is_json
        && in_workspace(name).1.contains('/')
        && file_in(name).is_none()
        && documents::kind_of(in_workspace(name).1).is_none();
    name.rsplit_once('/').filter(|_| is_day).map(|(folder, _)| folder)
}

impl Export for Slack {
    fn read(&mut self, sink: &mut dyn Sink) -> Result<(), ImportError> {
        let total = self.archive.entries().len();
        let days = self.find_days(sink);
        sink.team(&self.team);
        let (rooms, of_documents) = (self.read_directory(sink)?, self.folders_of_comments());
        for number in 0..total {
            let entry = &self.archive.entries()[number];
            let (name, is_empty) = (entry.name.clone(), entry.size < 5);
            let inner = in_workspace(&name).1;
            let is_list = PEOPLE.contains(&inner)
                || [GROUPS, documents::COMMENTS].contains(&inner)
                || ROOMS.iter().any(|it| it.0 == inner);
            let folder = folder_of_day(&name).filter(|_| days.contains(&number));
            match folder.map(|folder| rooms.get(folder)) {
                Some(Some(room)) => {
                    let (files, input) = self.archive.read(number);
                    json::elements(&name, input, |mut message| {
                        messages::unescape_links(&mut message);
                        messages::post(&message, (room, &name), &mut self.context, files, sink)
                            .map_or(Ok(()), |post| sink.post(post))
                    })?;
                }
                Some(None) => {
                    let are_comments = folder.is_some_and(|folder| of_documents.contains(folder))
                        || documents::has_comments(inner);
                    if !are_comments {
                        sink.skipped("days of rooms that the export does not list", &name);
                    }
                    let (files, input) = self.archive.read(number);
                    // The entry may be no day at all.
                    let _ = json::elements(&name, input, |message| {
                        messages::skip(&message, (&name, are_comments), &self.context, files, sink);
                        Ok(())
                    });
                }
                None if let Some(emoji) = emoji_in(inner) => {
                    sink.emoji(Listing(self.archive.entries()).attachment(number, emoji));
                }
                None if is_list || is_empty || file_in(&name).is_some() => {}
                None if let Some(what) = documents::kind_of(inner) => {
                    documents::report(what, &name, self.archive.read(number).1, sink);
                }
                None => sink.left_out("parts of the export that hold no messages", &name),
            }
            sink.progress((total + number) as u64 + 1, 2 * total as u64);
        }
        Listing(self.archive.entries()).report_unused(is_file, sink);
        Ok(())
    }

    fn open(&mut self, attachment: &Attachment) -> Opened<'_> {
        match self.context.fetcher.as_ref().filter(|_| attachment.is_remote) {
            Some(fetcher) => fetcher.fetch(attachment),
            None => self.archive.read_attachment(attachment),
        }
    }
}

impl Slack {
    /// The numbers of the entries with messages. This first pass also learns the names for ids.
    fn find_days(&mut self, sink: &mut dyn Sink) -> BTreeSet<usize> {
        let (total, mut days) = (self.archive.entries().len(), BTreeSet::new());
        for number in 0..total {
            let name = &self.archive.entries()[number].name;
            if folder_of_day(name).is_some() {
                // An entry whose name is no date and no number is a day only if it has a message.
                let stem = name.rsplit('/').next().unwrap_or_default().trim_end_matches(".json");
                let mut has_messages =
                    stem.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-');
                // The second pass reports damage.
                let _ = json::elements("", self.archive.read(number).1, |message| {
                    self.context.labels.learn(&message);
                    has_messages |= !message["ts"].is_null();
                    Ok(())
                });
                days.extend(has_messages.then_some(number));
            }
            sink.progress(number as u64 + 1, 2 * total as u64);
        }
        days
    }

    /// The folders with the comments on canvases and lists.
    fn folders_of_comments(&mut self) -> BTreeSet<String> {
        let mut folders = BTreeSet::new();
        for number in 0..self.archive.entries().len() {
            let name = self.archive.entries()[number].name.clone();
            if let (workspace, documents::COMMENTS) = in_workspace(&name) {
                // The folders of a damaged list are reported as those of unknown rooms.
                let _ = json::elements(&name, self.archive.read(number).1, |listed| {
                    let names = [&listed["name"], &listed["id"]].map(text);
                    folders.extend(names.map(|name| comparable(&format!("{workspace}{name}"))));
                    Ok(())
                });
            }
        }
        folders
    }

    /// Passes on the people and the rooms. Returns the ids of the rooms by the names of their folders.
    fn read_directory(
        &mut self,
        sink: &mut dyn Sink,
    ) -> Result<BTreeMap<String, String>, ImportError> {
        let Self { archive, context: Context { labels, pins, .. }, .. } = self;
        // The full members of each workspace.
        let mut workspaces: BTreeMap<String, BTreeSet<String>> = archive
            .entries()
            .iter()
            .map(|it| (in_workspace(&it.name).0.into(), BTreeSet::new()))
            .collect();
        let (mut admins, is_grid) = (Vec::new(), workspaces.len() > 1);
        for (folder, members) in &mut workspaces {
            for name in PEOPLE {
                read_list(archive, folder, name, |user| {
                    members.extend(add_person(&user, is_grid, labels, &mut admins, sink));
                })?;
            }
            for (name, field) in [(GROUPS, "handle"), (ROOMS[0].0, "name")] {
                read_list(archive, folder, name, |it| {
                    labels.add(text(&it["id"]), text(&it[field]), "");
                    (name == GROUPS).then(|| sink.left_out("user groups", text(&it[field])));
                })?;
            }
        }
        let everybody = workspaces.values().flatten().collect::<BTreeSet<_>>().len();
        let (mut rooms, mut names) = (BTreeMap::new(), BTreeSet::new());
        for ((folder, members), (name, kind)) in
            workspaces.iter().flat_map(|it| ROOMS.map(|list| (it, list)))
        {
            read_list(archive, folder, name, |channel| {
                let mut room = room(&channel, kind, labels, &admins, sink);
                for inner in [&room.name, &room.id] {
                    rooms
                        .entry(comparable(&format!("{folder}{inner}")))
                        .or_insert_with(|| room.id.clone());
                }
                pins.entry(room.id.clone())
                    .or_default()
                    .extend(list(&channel["pins"]).iter().map(|it| text(&it["id"]).to_string()));
                let is_repeated = !names.insert(room.name.clone());
                if let Some(workspace) = folder.split('/').nth(1) {
                    if is_repeated {
                        room.name = format!("{workspace}-{}", room.name);
                    }
                    if room.kind == RoomKind::Public && members.len() < everybody {
                        room.kind = RoomKind::Private;
                        sink.left_out("open access to channels of workspaces that lack some people (they are private)", &room.name);
                    }
                }
                sink.room(room);
            })?;
        }
        Ok(rooms)
    }
}

/// Passes each element of the list `name` in `folder` to `each`. A small workspace lacks some of the lists.
fn read_list(
    archive: &mut Archive,
    folder: &str,
    name: &str,
    mut each: impl FnMut(Value),
) -> Result<(), ImportError> {
    let name = &format!("{folder}{name}");
    let Some(number) = Listing(archive.entries()).find(name) else { return Ok(()) };
    json::elements(name, archive.read(number).1, |element| {
        if text(&element["id"]).is_empty() {
            return Err(ImportError(format!("{name:?} is damaged: an element has no id")));
        }
        each(element);
        Ok(())
    })
}
