//! UPLOAD, CANCEL_UPLOAD, DOWNLOAD and FILE_SYNCED: what the log knows of [files](crate::server::chat_state::files). A thread of the shell moves
//! their bytes.

use std::collections::BTreeSet;

use crossbeam_channel::{Sender, TrySendError};
use sha2::{Digest, Sha256};

use crate::domain::input::quantity::size_text;
use crate::domain::sentence::text;
use crate::domain::ticket::{Purpose, Ticket};
use crate::domain::{Index, Key};
use crate::protocol::checks::check_id;
use crate::protocol::content::{FileNumber, FilePath, FileSynced, Upload};
use crate::protocol::{Event, Message, Post, Refusal};
use crate::server::chat_state::Denial;
use crate::server::chat_state::Overview;
use crate::server::chat_state::files::KnownFile;
use crate::server::chat_state::files::{NAME_BYTES_MAX, Reservation, Waiting};
use crate::server::chat_state::store::MessageStore;
use crate::server::core::limits::REQUEST_WORK;
use crate::server::core::{Core, Handled, Incoming, not_ready};
use crate::server::planted::ChatFault;
use crate::server::replicated_log::commands::{
    Handler, PLAIN, account::operator_session, audit::note_visit, presence::NOBODY,
};
use crate::server::replicated_log::pipeline::{Answer, Committed};
use crate::server::replicated_log::{LogEngine, Step};

pub(crate) const UPLOAD: Handler = Handler { answer, ..PLAIN };
pub(crate) const SYNCED: Handler = Handler { tell: wake_fetcher, ..PLAIN };

/// What the thread `files` has found on this server's disk.
#[derive(Debug, Default)]
pub(crate) struct LocalFiles {
    /// How many more bytes the disk takes. `None` if this server stores no files.
    pub(crate) free_bytes: Option<u64>,
    /// Whether a sweep has listed the folder. Until then no file is known to be missing.
    is_listed: bool,
    /// The last file that the latest sweep has looked for.
    swept_to: Index,
    /// The files up to that one that this server lacks.
    missing: BTreeSet<Index>,
    /// The later files that it has.
    arrived: BTreeSet<Index>,
    /// Wakes the threads that fetch files, or wait for them.
    wake: Vec<Sender<()>>,
}

impl LocalFiles {
    /// From now on a thread fetches uploads when it is woken by `wake`.
    pub(crate) fn serve(&mut self, free_bytes: u64, wake: Sender<()>) {
        self.free_bytes = Some(free_bytes);
        self.wake_when_synced(wake);
    }

    /// Each FILE_SYNCED is announced on `wake`, until its receiver is dropped.
    pub(crate) fn wake_when_synced(&mut self, wake: Sender<()>) {
        self.wake.push(wake);
    }

    /// Of the files up to `swept_to`, this server lacks the `missing` ones.
    pub(crate) fn note_sweep(&mut self, swept_to: Index, missing: BTreeSet<Index>) {
        (self.is_listed, self.swept_to, self.missing) = (true, swept_to, missing);
        self.arrived = self.arrived.split_off(&(swept_to + 1));
    }

    /// The folder has these `later` files, too. After a start, the state gets them only when the log is applied.
    pub(crate) fn note_later(&mut self, later: impl Iterator<Item = Index>) {
        self.arrived.extend(later);
    }

    /// The disk is a cache, so new files need not arrive. The `missing` files are neither there nor in the bucket.
    pub(crate) fn note_cache(&mut self, missing: BTreeSet<Index>) {
        self.note_sweep(Index::MAX - 1, missing);
    }

    /// A check or a transfer has shown whether this server has a sound copy of `file`.
    pub(crate) fn note_file(&mut self, file: Index, is_sound: bool) {
        match (file <= self.swept_to, is_sound) {
            (true, true) => _ = self.missing.remove(&file),
            (true, false) => _ = self.missing.insert(file),
            (false, true) => _ = self.arrived.insert(file),
            (false, false) => _ = self.arrived.remove(&file),
        }
    }

    /// Refuses `msg` unless this server can store `upload`.
    pub(crate) fn check_upload(&self, core: &Core, upload: &Upload) -> Handled {
        let Some(free_bytes) = self.free_bytes else {
            return Err(core.unsupported("files on this server"));
        };
        let size = size_text(upload.size);
        if upload.name.is_empty() || upload.name.len() > NAME_BYTES_MAX {
            let text = text!("the name of a file has 1 to {count} bytes", count = NAME_BYTES_MAX);
            return Err(Refusal::invalid(text));
        }
        if upload.size > core.settings.file_bytes_max {
            let limit = size_text(core.settings.file_bytes_max);
            let text = text!("the file has {size}, and the limit is {limit}", size, limit);
            return Err(Refusal::limit_of(text, "--file-bytes-max"));
        }
        if upload.size > free_bytes {
            let free = size_text(free_bytes);
            let text =
                text!("the file has {size}, and the server's disk has room for {free}", size, free);
            return Err(Refusal::limit(text));
        }
        Ok(())
    }
}

/// For STATUS: how many files this server lacks. A file that is newer than the last sweep counts until it has arrived, so a server that
/// has just caught up never looks complete.
///
/// An upload without a message counts only once it is durable. Before that nobody was promised its bytes, and they may never come: the
/// sender has given up, or the other site has dropped the original. Such an upload stays reserved for a day.
pub(crate) fn count_missing(engine: &LogEngine) -> u64 {
    let (files, local) = (&engine.storage.files, &engine.services.files);
    if !local.is_listed {
        return 0;
    }
    let swept = local.missing.iter().filter_map(|number| files.file(*number));
    let newer = files
        .files_after(local.swept_to)
        .filter(|(number, file)| file.hash.is_some() && !local.arrived.contains(number));
    let is_promised =
        |file: &&KnownFile| file.waiting().is_none_or(|upload| is_durable(engine, upload));
    swept.chain(newer.map(|(_, file)| file)).filter(is_promised).count() as u64
}

pub(crate) fn upload(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    upload: Upload,
) -> Handled {
    check_id(request.msg)?;

    engine.services.files.check_upload(core, &upload)?;
    let entry = request.entry(&Reservation { upload, quota: core.settings.file_quota });
    engine.submit_note(core, request, entry, 0)?;
    // Each server then writes and syncs a file.
    core.charge_rewrite(request.conn, request.step);
    Ok(())
}

/// The answer has the path for the bytes.
fn answer(engine: &mut LogEngine, core: &mut Core, answer: &Answer, step: &Step) {
    let entry = &answer.entry;
    if !answer.is_connected(core) || answer.refuse(core, &entry.message_id, step) {
        return;
    }
    let Some(Waiting { shared, .. }) = engine.storage.files.reserved_by(entry) else {
        core.refuse(answer.conn, &entry.message_id, &Denial::NoFile.of(entry), step);
        return;
    };
    let path = upload_path(engine, core, answer.session(), shared.file, &shared.upload.name);
    core.answer(answer.conn, &entry.message_id, Event::Upload(path), step);
}

pub(crate) fn cancel(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    number: FileNumber,
) -> Handled {
    check_id(request.msg)?;
    engine.submit_note(core, request, request.entry(&number), 0)
}

pub(crate) fn download(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    FileNumber { file }: FileNumber,
) -> Handled {
    let Incoming { conn, session, msg, step, .. } = request;

    if Overview(&engine.storage).may_see_photo(session, file) {
        request.reply(core, Event::Download(download_path(engine, core, request, file, "photo")));
        core.charge(conn, 2 * REQUEST_WORK, step);
        return Ok(());
    }
    let readable = readable_message_of(engine, core, session, file);
    let (room_id, index) = readable.ok_or_else(|| Denial::NoFile.of(msg))?;
    let Ok(details) = engine.storage.messages.details(room_id, index) else {
        return Err(engine.blocks.wait(request));
    };
    let name =
        details.files.iter().find(|it| it.file == file).map_or("preview", |it| &it.upload.name);
    request.reply(core, Event::Download(download_path(engine, core, request, file, name)));
    let room_id = room_id.to_string();
    note_visit(engine, core, (request.user, &room_id), step);
    core.charge(conn, 2 * REQUEST_WORK, step);
    Ok(())
}

fn wake_fetcher(engine: &mut LogEngine, _: &mut Core, _: &mut Committed) {
    // If the channel is full, the thread will look anyway.
    engine
        .services
        .files
        .wake
        .retain(|wake| wake.try_send(()) != Err(TrySendError::Disconnected(())));
}

/// The room and the index of the message that has `file`, if `session` may read it. That decides about a new link, and each use of one.
pub(crate) fn readable_message_of<'a>(
    engine: &'a LogEngine,
    core: &Core,
    session: &str,
    file: Index,
) -> Option<(&'a str, Index)> {
    let message = engine.storage.files.file(file)?.message();
    message.filter(|(room_id, at)| {
        *at > engine.readable_after(core, session, room_id) || ChatFault::OpenFiles.is_planted()
    })
}

/// The key that seals the paths of files. Without the cluster's key anybody may act as a server anyway.
pub(crate) fn ticket_key(engine: &LogEngine, core: &Core) -> Key {
    ticket_key_of(engine.log.cluster_id().unwrap_or_default(), core)
}

/// The same for the servers of `cluster`, which may be another site.
pub(crate) fn ticket_key_of(cluster: crate::domain::ClusterId, core: &Core) -> Key {
    let of_id = || Sha256::digest(cluster.to_string());
    core.config.key.clone().unwrap_or_else(|| Key::new(of_id().into()))
}

/// Where `session` puts the bytes of `file`.
pub(crate) fn upload_path(
    engine: &LogEngine,
    core: &Core,
    session: &str,
    file: Index,
    name: &str,
) -> FilePath {
    let purpose = Purpose::upload(engine.storage.log_time_ms());
    let ticket = Ticket { file, purpose, holder: session };
    FilePath { file, path: ticket.to_path(name, &ticket_key(engine, core)) }
}

/// Where the sender of `request` gets the bytes of `file`.
fn download_path(
    engine: &LogEngine,
    core: &Core,
    request: Incoming,
    file: Index,
    name: &str,
) -> FilePath {
    let purpose = Purpose::download(request.step.wall_ms);
    let ticket = Ticket { file, purpose, holder: request.session };
    FilePath { file, path: ticket.to_path(name, &ticket_key(engine, core)) }
}

/// Tells all servers that this one has synced an upload.
pub(crate) fn report_synced(engine: &mut LogEngine, core: &Core, synced: &FileSynced, step: &Step) {
    engine.services.files.note_file(synced.file, true);
    let entry = Message::entry("", synced).with_id(format!("file-{}", synced.file));
    engine.forward(NOBODY, &operator_session(core, NOBODY), entry, step);
}

/// Whether the object store or a majority of the voters has `upload`.
pub(crate) fn is_durable(engine: &LogEngine, upload: &Waiting) -> bool {
    upload.is_in_bucket || are_majority(engine, &upload.holders)
}

fn are_majority(engine: &LogEngine, holders: &BTreeSet<crate::domain::NodeId>) -> bool {
    let voters = engine.log.voters();
    voters.iter().filter(|id| holders.contains(*id)).count() > voters.len() / 2
}

/// Whether `file` comes from another site, and is not durable here yet.
pub(crate) fn is_on_its_way(engine: &LogEngine, file: &KnownFile) -> bool {
    file.arrived().is_some_and(|it| !it.is_in_bucket && !are_majority(engine, &it.holders))
}

/// Whether only other sites are known to have the file `number`.
pub(crate) fn is_far(engine: &LogEngine, number: Index) -> bool {
    let arrived = engine.storage.files.file(number).and_then(KnownFile::arrived);
    arrived.is_some_and(|it| it.holders.is_empty())
}

/// Makes the CHAT `entry` with this `text` wait until its files are durable.
pub(crate) fn must_have_files(engine: &LogEngine, entry: &Message, post: &Post) -> Handled {
    let found = engine.storage.files.uploads_named(&engine.storage.people, &entry.sender_id, post);
    let (named, previews) = found.map_err(|it| it.of(entry))?;
    if named.iter().chain(&previews).all(|upload| is_durable(engine, upload)) {
        return Ok(());
    }
    Err(not_ready("a majority does not have its files yet"))
}
