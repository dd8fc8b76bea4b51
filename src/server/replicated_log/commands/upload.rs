//! UPLOAD, CANCEL_UPLOAD, DOWNLOAD and FILE_SYNCED: what the log knows of [files](crate::server::chat_state::files). A thread of the shell moves
//! their bytes.

use sha2::{Digest, Sha256};

use super::account::operator_session;
use super::presence::NOBODY;
use super::{Answer, Committed, Core, Handled, Handler, LogEngine, PLAIN, Step};
use crate::domain::content::{FileNumber, FilePath, FileSynced, Upload};
use crate::domain::request_checks::{check_id, invalid, parse};
use crate::domain::ticket::Ticket;
use crate::domain::{Index, Key, Kind, Message, RequestError};
use crate::input::quantity::size_text;
use crate::server::chat_state::Denial;
use crate::server::chat_state::files::{NAME_BYTES_MAX, Reservation, Waiting};
use crate::server::chat_state::store::MessageStore;
use crate::server::core::limits::{REQUEST_WORK, REWRITE_WORK};
use crate::server::core::{Request, not_ready};

pub(super) const HANDLER: Handler = Handler { request, answer, ..PLAIN };
pub(super) const CANCEL: Handler = Handler { request: cancel, ..PLAIN };
pub(super) const DOWNLOAD: Handler = Handler { request: download, ..PLAIN };
pub(super) const SYNCED: Handler = Handler { tell: wake_fetcher, ..PLAIN };

fn request(engine: &mut LogEngine, core: &mut Core, request: Request) -> Handled {
    check_id(request.msg)?;
    let upload: Upload = parse(request.msg)?;
    check_upload(core, request.msg, &upload)?;
    let entry = request.entry(&Reservation { upload, quota: core.limits.files.quota });
    engine.submit_note(core, request, entry, 0)?;
    // Each server adds up the files of the account.
    core.charge(request.conn, REWRITE_WORK, request.step);
    Ok(())
}

/// Refuses `msg` unless this server can store `upload`.
pub(super) fn check_upload(core: &Core, msg: &Message, upload: &Upload) -> Handled {
    let limits = &core.limits.files;
    let Some(free_bytes) = limits.free_bytes else {
        return Err(core.unsupported(msg, "files on this server").into());
    };
    let (message_id, size) = (msg.message_id.clone(), size_text(upload.size));
    if upload.name.is_empty() || upload.name.len() > NAME_BYTES_MAX {
        return Err(
            invalid(msg, &format!("the name of a file has 1 to {NAME_BYTES_MAX} bytes")).into()
        );
    }
    if upload.size > limits.bytes_max {
        let reason = format!(
            "the file has {size}, and the limit is {} (--file-bytes-max)",
            size_text(limits.bytes_max)
        );
        return Err(RequestError::LimitReached { message_id, reason }.into());
    }
    if upload.size > free_bytes {
        let reason = format!(
            "the file has {size}, and the server's disk has room for {}",
            size_text(free_bytes)
        );
        return Err(RequestError::LimitReached { message_id, reason }.into());
    }
    Ok(())
}

/// The answer has the path for the bytes.
fn answer(engine: &mut LogEngine, core: &mut Core, answer: &Answer, step: &Step) {
    let entry = &answer.entry;
    if !answer.is_connected(core) || answer.refuse(core, &entry.message_id, step) {
        return;
    }
    let Some(Waiting { shared, .. }) = engine.storage.reserved_by(entry) else {
        core.refuse(answer.conn, &Denial::NoFile.to_error(&entry.message_id, entry), step);
        return;
    };
    let path = engine.file_path(core, answer.session(), shared.file, &shared.upload.name);
    let told = Message::of(entry.kind(), core.server_id.as_str()).with_id(&entry.message_id);
    step.cm.send_to_conn(answer.conn, &told.with_content(&path).to_frame());
}

fn cancel(engine: &mut LogEngine, core: &mut Core, request: Request) -> Handled {
    check_id(request.msg)?;
    engine.submit_note(core, request, request.entry(&parse::<FileNumber>(request.msg)?), 0)
}

fn download(engine: &mut LogEngine, core: &mut Core, request: Request) -> Handled {
    let Request { conn, session, msg, step, .. } = request;
    let FileNumber { file } = parse(msg)?;
    let readable = engine.readable_message_of(core, session, file);
    let (room_id, index) = readable.ok_or_else(|| Denial::NoFile.to_error(&msg.message_id, msg))?;
    let Ok(details) = engine.storage.history().details(room_id, index) else {
        return Err(engine.blocks.wait(request));
    };
    let name =
        details.files.iter().find(|it| it.file == file).map_or("preview", |it| &it.upload.name);
    request.reply(core, &engine.file_path(core, session, file, name));
    core.charge(conn, 2 * REQUEST_WORK, step);
    Ok(())
}

fn wake_fetcher(_: &mut LogEngine, core: &mut Core, _: &mut Committed) {
    // If the channel is full, the thread will look anyway.
    let _ = core.limits.files.wake.as_ref().map(|wake| wake.try_send(()));
}

impl LogEngine {
    /// The room and the index of the message that has `file`, if `session` may read it. That decides about a new link, and each use of one.
    pub(crate) fn readable_message_of(
        &self,
        core: &Core,
        session: &str,
        file: Index,
    ) -> Option<(&str, Index)> {
        let message = self.storage.file(file)?.message();
        message.filter(|(room_id, at)| *at > self.readable_after(core, session, room_id))
    }

    /// The key that seals the paths of files. Without the cluster's key anybody may act as a server anyway.
    pub(crate) fn ticket_key(&self, core: &Core) -> Key {
        let of_id = || Sha256::digest(self.log.cluster_id().unwrap_or_default().to_string());
        core.config.key.clone().unwrap_or_else(|| Key::new(of_id().into()))
    }

    pub(super) fn file_path(
        &self,
        core: &Core,
        session: &str,
        file: Index,
        name: &str,
    ) -> FilePath {
        let ticket = Ticket::of_session(file, session, self.storage.log_time_ms());
        FilePath { file, path: ticket.to_path(name, &self.ticket_key(core)) }
    }

    /// Tells all servers that this one has synced an upload.
    pub(crate) fn report_synced(&mut self, core: &Core, synced: &FileSynced, step: &Step) {
        let entry = Message::of(Kind::FileSynced, "").with_id(format!("file-{}", synced.file));
        self.forward(NOBODY, &operator_session(core, NOBODY), entry.with_content(synced), step);
    }

    /// For STATUS: how many files this server lacks. A file that is newer than the last sweep counts until it has arrived, so a
    /// server that has just caught up never looks complete.
    pub(crate) fn missing_files(&self, core: &Core) -> u64 {
        let files = &core.limits.files;
        let newer = self.storage.files_after(files.swept_to);
        let awaited = newer.filter(|(at, it)| it.hash.is_some() && !files.arrived.contains(at));
        files.missing + awaited.count() as u64
    }

    /// Whether a majority of the voters has synced `upload`.
    pub(crate) fn is_durable(&self, upload: &Waiting) -> bool {
        let voters = self.log.voters();
        voters.iter().filter(|id| upload.holders.contains(*id)).count() > voters.len() / 2
    }

    /// Makes the CHAT `entry` with this `text` wait until its files are durable.
    pub(super) fn must_have_files(&self, entry: &Message, text: &str) -> Handled {
        let found = self.storage.uploads_named(&entry.sender_id, text);
        let (named, previews) = found.map_err(|it| it.to_error(&entry.message_id, entry))?;
        if named.iter().chain(&previews).all(|upload| self.is_durable(upload)) {
            return Ok(());
        }
        Err(not_ready(&entry.message_id, "a majority does not have its files yet"))
    }
}
