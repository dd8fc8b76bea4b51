//! `roundtable export --all` and `--room`: writes an [archive](crate::domain::content::archive), one message at a time.
//!
//! The names of its entries are made of numbers. It gets its own name only when it is whole.

mod html;

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;

use serde::Serialize;
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipWriter};

use super::Outcome;
use super::output::say;
use super::restore::ExportOptions;
use crate::domain::Index;
use crate::domain::content::archive::{
    ArchivedFile, ArchivedMessage, FORMAT, MANIFEST, MESSAGES, Manifest, PEOPLE, ROOMS,
};
use crate::domain::content::resolve::Prefer;
use crate::domain::ids::partners;
use crate::error::StartError;
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::archive::Archivist;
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
    let mut contents = Contents { archivist, rooms, lost: BTreeSet::new() };
    let Manifest { people, rooms, messages, .. } =
        contents.write(file.as_file(), people, open, args.html).map_err(failed)?;
    super::restore::must_be_whole(state, &args.folder)?;
    file.persist_noclobber(to).map_err(|it| failed(it.error))?;
    say!(
        "{} has {people} people, {rooms} rooms and conversations, and {messages} messages",
        to.display()
    );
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
    rooms: &BTreeSet<String>,
    typed: &str,
) -> Result<String, StartError> {
    let described = |id: &String| format!("{id} with the title {:?}", state.rooms.about(id).title);
    Err(StartError::Other(
        match &state.rooms.named(typed, Prefer::Neither, |id| rooms.contains(id))[..] {
            [id] => return Ok(id.clone()),
            [] => format!("there is no room {typed:?}"),
            several => {
                let both = several.iter().map(described).collect::<Vec<_>>().join(", or ");
                format!("{typed:?} can mean {both}; give a name or a title that only one room has")
            }
        },
    ))
}

/// What an archive has.
struct Contents<'a> {
    archivist: Archivist<'a>,
    rooms: BTreeSet<String>,
    /// The numbers of the files that cannot be read.
    lost: BTreeSet<Index>,
}

impl Contents<'_> {
    /// Writes the archive to `file`. It has `people`, and all who appear in its rooms.
    fn write(
        &mut self,
        file: &File,
        mut people: BTreeSet<String>,
        open: Open,
        has_html: bool,
    ) -> io::Result<Manifest> {
        let (mut zip, archivist, mut messages) =
            (ZipWriter::new(BufWriter::new(file)), self.archivist, 0);
        self.copy_files(&mut zip, open)?;
        let mut rooms: BTreeSet<String> =
            self.rooms.iter().filter(|it| partners(it).is_none()).cloned().collect();
        entry(&mut zip, MESSAGES, |out| {
            self.rooms.iter().try_for_each(|room_id| {
                self.messages(room_id, |message| {
                    line(out, &message)?;
                    messages += 1;
                    rooms.insert(message.room);
                    people.extend(
                        message.reactions.into_iter().flat_map(|it| it.by).chain([message.by]),
                    );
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
            people.iter().try_for_each(|it| line(out, &archivist.person(it)))
        })?;
        let manifest =
            Manifest { format: FORMAT, people: people.len(), rooms: rooms.len(), messages };
        entry(&mut zip, MANIFEST, |out| line(out, &manifest))?;
        if has_html {
            html::write(&mut zip, self)?;
        }
        zip.finish()?.flush()?;
        file.sync_all().map(|()| manifest)
    }

    fn copy_files(&mut self, zip: &mut Zip, open: Open) -> io::Result<()> {
        let state = self.archivist.0;
        let with_files: BTreeSet<String> =
            state.files.needed_files().into_values().flatten().map(|it| it.0).collect();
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
            self.archivist.messages(room_id, |it| it.files.iter().try_for_each(&mut copy))
        })
    }

    /// Passes `take` the messages of `room_id`, with the paths of their files.
    fn messages(
        &self,
        room_id: &str,
        mut take: impl FnMut(ArchivedMessage) -> io::Result<()>,
    ) -> io::Result<()> {
        self.archivist.messages(room_id, |mut message| {
            for file in message.files.iter_mut().filter(|it| !self.lost.contains(&it.number)) {
                file.path = Some(path_of(file));
            }
            take(message)
        })
    }
}

/// The number of `file` with the ending of its name, unless a browser might run scripts in a file that ends so.
fn path_of(file: &ArchivedFile) -> String {
    const HARMLESS: &str = "7z avif csv doc docx gif gz heic jpeg jpg json log m4a md mov mp3 mp4 odp ods odt ogg pdf png ppt pptx tar txt wav webm webp xls xlsx zip";
    let typed = file.name.rsplit_once('.').unwrap_or_default().1;
    format!(
        "files/{}.{}",
        file.number,
        HARMLESS.split(' ').find(|it| it.eq_ignore_ascii_case(typed)).unwrap_or("bin")
    )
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
