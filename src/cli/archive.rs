//! `roundtable export --all` and `--room`: writes an [archive](crate::protocol::content::archive), one message at a time.
//!
//! It gets its own name only when it is whole.

mod html;
mod paths;
pub(crate) mod prose;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, BufWriter, Read, Write};
use std::path::Path;

use serde::Serialize;
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipWriter};

use self::paths::path_of;
use super::Outcome;
use super::output::say;
use super::restore::ExportOptions;
use crate::domain::{Index, RoomId, UserId};
use crate::error::StartError;
use crate::protocol::content::archive::{
    ArchivedFile, ArchivedMessage, ArchivedQuote, EMOJI, FORMAT, MANIFEST, MESSAGES, Manifest,
    PEOPLE, ROOMS, TIMERS,
};
use crate::protocol::content::media_of;
use crate::protocol::content::resolve::Prefer;
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::archive::{Archivist, Markers};
use crate::storage::uploads::FileId;

/// Opens a file whose hash is right. `None` if there is no such copy.
pub(super) type Open<'a> = &'a dyn Fn(FileId) -> io::Result<Option<File>>;
type Zip<'a> = ZipWriter<BufWriter<&'a File>>;

pub(super) fn run(
    args: &ExportOptions,
    state: &ReplicatedStorage,
    open: Open,
) -> Result<Outcome, StartError> {
    let (archivist, to) =
        (Archivist(state), args.to.as_deref().unwrap_or(Path::new("roundtable-export.zip")));
    if to.exists() {
        return Err(StartError::Usage(format!(
            "{} exists; name a new file with --to",
            to.display()
        )));
    }
    let (mut rooms, mut people) = (archivist.room_ids(), archivist.accounts());
    if !args.all {
        let find = |typed: &String| find_room(state, &rooms, typed);
        (rooms, people) = (args.rooms.iter().map(find).collect::<Result<_, _>>()?, BTreeSet::new());
    }
    let failed =
        |error: io::Error| StartError::Other(format!("cannot write {}: {error}", to.display()));
    let folder = std::path::absolute(to).map_err(failed)?.with_file_name("");
    let file = tempfile::NamedTempFile::new_in(folder).map_err(failed)?;
    let mut contents = Contents { archivist, rooms, lost: BTreeSet::new(), emoji: BTreeMap::new() };
    let Manifest { people, rooms, messages, lacks, .. } =
        contents.write(file.as_file(), people, open, args).map_err(failed)?;
    super::restore::must_be_whole(state, &args.folder)?;
    file.persist_noclobber(to).map_err(|it| failed(it.error))?;
    say!(
        "{} has {people} people, {rooms} rooms and conversations, and {messages} messages",
        to.display()
    );
    for (what, holders) in lacks.iter().flatten() {
        say!("It lacks {what}: {}", holders.len());
    }
    match contents.lost.len() {
        0 => Ok(Outcome::Done),
        count => Err(StartError::Other(format!(
            "it lacks {count} of the files; export from another server or from a backup, or give the server's --files-at"
        ))),
    }
}

/// The one of `rooms` that `typed` means. An archive is handed out, so a name that fits two rooms is refused.
fn find_room(
    state: &ReplicatedStorage,
    rooms: &BTreeSet<RoomId>,
    typed: &str,
) -> Result<RoomId, StartError> {
    let described = |id: &RoomId| format!("{id} with the title {:?}", state.rooms.about(id).title);
    Err(StartError::Other(
        match &state.rooms.named(typed, Prefer::Neither, |id| rooms.contains(id))[..] {
            [id] => return Ok(id.clone()),
            [] => format!("there is no room {typed:?}"),
            several => {
                let both = several.iter().map(described).collect::<Vec<_>>().join(", or ");
                format!("{typed:?} can mean {both}; say which one you mean, as in id:NAME")
            }
        },
    ))
}

/// What an archive has.
struct Contents<'a> {
    archivist: Archivist<'a>,
    rooms: BTreeSet<RoomId>,
    /// The numbers of the files that cannot be read.
    lost: BTreeSet<Index>,
    /// The path of each of the team's emoji.
    emoji: BTreeMap<String, String>,
}

impl Contents<'_> {
    /// Writes the archive to `file`. It has `people`, and all who appear in its rooms.
    fn write(
        &mut self,
        file: &File,
        mut people: BTreeSet<UserId>,
        open: Open,
        args: &ExportOptions,
    ) -> io::Result<Manifest> {
        let (mut zip, archivist, mut messages) =
            (ZipWriter::new(BufWriter::new(file)), self.archivist, 0);
        self.copy_files(&mut zip, open)?;
        let mut rooms: BTreeSet<RoomId> =
            self.rooms.iter().filter(|it| it.partners().is_none()).cloned().collect();
        // An archive of some rooms gets only the emoji that they use.
        let mut unused: BTreeSet<&str> =
            archivist.0.files.emoji().filter(|_| !args.all).map(|it| &**it.0).collect();
        let mut markers = args.all.then(|| Markers::of(archivist));
        entry(&mut zip, MESSAGES, |out| {
            self.rooms.iter().try_for_each(|room_id| {
                markers.iter_mut().for_each(|markers| markers.begin(room_id));
                self.messages(room_id, |mut message| {
                    markers.iter_mut().for_each(|markers| markers.add_to(&mut message));
                    line(out, &message)?;
                    messages += 1;
                    let texts = message.reactions.iter().map(|it| &it.emoji).chain([&message.text]);
                    texts.flat_map(|it| it.split(':')).for_each(|name| _ = unused.remove(name));
                    rooms.insert(message.room.into());
                    people.extend(message.reactions.into_iter().flat_map(|it| it.by));
                    people.insert(message.by.into());
                    Ok(())
                })
            })
        })?;
        entry(&mut zip, ROOMS, |out| {
            rooms.iter().map(|it| archivist.room(it)).try_for_each(|room| {
                people.extend(
                    room.members.iter().chain(&room.invited).chain(&room.moderators).cloned(),
                );
                line(out, &room)
            })
        })?;
        entry(&mut zip, PEOPLE, |out| {
            people.iter().try_for_each(|id| {
                let mut person = archivist.person(id);
                if args.all {
                    person.personal = archivist.personal(id);
                }
                line(out, &person)
            })
        })?;
        let mut manifest = Manifest {
            format: FORMAT,
            people: people.len(),
            rooms: rooms.len(),
            messages,
            emoji: self.copy_emoji(&mut zip, open, &unused)?,
            team: archivist.0.people.team_name().into(),
            lacks: Some(if args.all { archivist.lacks(&people, &rooms) } else { BTreeMap::new() }),
            ..Manifest::default()
        };
        if args.all {
            manifest.groups.clone_from(archivist.0.people.groups());
            manifest.meeting = archivist.0.people.meeting().into();
            manifest.language = archivist.0.people.team_language().into();
            manifest.timers = archivist.timers().count();
        }
        if manifest.timers > 0 {
            entry(&mut zip, TIMERS, |out| archivist.timers().try_for_each(|it| line(out, &it)))?;
        }
        entry(&mut zip, MANIFEST, |out| line(out, &manifest))?;
        if args.html {
            html::write(&mut zip, self)?;
        }
        zip.finish()?.flush()?;
        file.sync_all().map(|()| manifest)
    }

    /// Adds the emoji apart from the `unused` ones, and returns their number.
    fn copy_emoji(
        &mut self,
        zip: &mut Zip,
        open: Open,
        unused: &BTreeSet<&str>,
    ) -> io::Result<usize> {
        let (files, mut lines) = (&self.archivist.0.files, Vec::new());
        for (name, number) in files.emoji().filter(|it| !unused.contains(&**it.0)) {
            let (id, mut bytes) =
                (files.file(number).and_then(|it| Some((number, it.hash?))), Vec::new());
            id.map_or(Ok(None), open)?.map(|mut it| it.read_to_end(&mut bytes)).transpose()?;
            let path = media_of(&bytes)
                .map(|it| format!("emoji/{number}.{}", it.trim_start_matches("image/")));
            if let Some(path) = &path {
                entry(zip, path, |out| out.write_all(&bytes))?;
                self.emoji.insert(name.clone(), path.clone());
            } else {
                self.lost.insert(number);
            }
            lines.push(ArchivedFile { number, name: name.clone(), size: bytes.len() as u64, path });
        }
        entry(zip, EMOJI, |out| lines.iter().try_for_each(|it| line(out, it)))?;
        Ok(lines.len())
    }

    fn copy_files(&mut self, zip: &mut Zip, open: Open) -> io::Result<()> {
        let state = self.archivist.0;
        let with_files: BTreeSet<RoomId> =
            state.files.needed_files().into_values().flatten().map(|it| it.0.into()).collect();
        let mut copy = |file: &ArchivedFile| {
            let id = state.files.file(file.number).and_then(|it| Some((file.number, it.hash?)));
            let Some(mut bytes) = id.map_or(Ok(None), open)? else {
                self.lost.insert(file.number);
                return Ok(());
            };
            // Most files are compressed already.
            let options =
                SimpleFileOptions::default().compression_method(CompressionMethod::Stored);
            zip.start_file(path_of(file), options.large_file(file.size >= u32::MAX.into()))?;
            io::copy(&mut bytes, zip).map(drop)
        };
        let mut rooms = self.rooms.intersection(&with_files);
        rooms.try_for_each(|room_id| {
            self.archivist.messages(room_id, |mut message| {
                message.all_files().try_for_each(|file| copy(file))
            })
        })
    }

    /// Passes `take` the messages of `room_id`, with the paths of their files.
    fn messages(
        &self,
        room_id: &str,
        mut take: impl FnMut(ArchivedMessage) -> io::Result<()>,
    ) -> io::Result<()> {
        self.archivist.messages(room_id, |message| take(self.completed(message)))
    }

    /// `message` with the paths of its files. Its quotation names no room outside the archive.
    fn completed(&self, mut message: ArchivedMessage) -> ArchivedMessage {
        if let Some(quote) = &mut message.references.quotes
            && !self.rooms.contains(&*quote.room_id())
        {
            *quote = ArchivedQuote::default();
        }
        for file in message.all_files().filter(|it| !self.lost.contains(&it.number)) {
            file.path = Some(path_of(file));
        }
        message
    }
}

/// Adds the entry `name` with what `fill` writes.
fn entry(
    zip: &mut Zip,
    name: &str,
    fill: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> io::Result<()> {
    zip.start_file(
        name,
        SimpleFileOptions::default().compression_level(Some(2)).large_file(name == MESSAGES),
    )?;
    let mut out = BufWriter::with_capacity(64 * 1024, zip);
    fill(&mut out)?;
    out.flush()
}

fn line(out: &mut dyn Write, value: &impl Serialize) -> io::Result<()> {
    serde_json::to_writer(&mut *out, value)?;
    out.write_all(b"\n")
}
