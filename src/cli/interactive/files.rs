//! `/upload` and `/download`. A transfer has a connection of its own, and goes on at the next server if its server fails.

use std::fs::File;
use std::io::{self, ErrorKind, Seek};
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::TerminalClient;
use crate::cli::output::say;
use crate::cli::render::plain;
use crate::cli::window::Window;
use crate::client::status_query::{QueryError, connected};
use crate::domain::input::quantity::size_text;
use crate::network::{TCPConnection, transfer};
use crate::protocol::content::{FileNumber, FilePath, SharedFile, Upload};
use crate::protocol::{Draft, Request};

/// How long a command waits for the path of its file.
const PATH_LIMIT: Duration = Duration::from_secs(15);
/// How long an upload waits for a majority.
const STORE_LIMIT: Duration = Duration::from_secs(130);
/// How often each server is tried.
const ROUNDS: usize = 3;

impl TerminalClient {
    /// `/upload PATH`: shares a file in this room.
    pub(super) fn upload(&self, argument: &str) -> Result<(), String> {
        let (room, path) = (self.here()?, local_path(argument).ok_or("use /upload PATH")?);
        let unreadable = |error| format!("cannot read {}: {error}", path.display());
        let found = path.metadata().map_err(unreadable)?;
        let name = path.file_name().filter(|_| found.is_file()).ok_or("that is no file")?;
        let (name, size) = (name.to_string_lossy().into_owned(), found.len());
        let mut file = File::open(&path).map_err(unreadable)?;
        let upload = Upload { name: name.clone(), size, ..Upload::default() };
        let reserved = self.path_for(Request::Upload(upload))?;
        say!("* uploading {}…", size_text(size));
        let stored = self.at_any_server(|conn, host| {
            file.rewind()?;
            transfer::put(conn, host, &reserved.path, &mut file, size)?;
            transfer::answer(conn, STORE_LIMIT).map(drop)
        });
        if let Err(error) = stored {
            let _ = self.request(Request::CancelUpload(FileNumber { file: reserved.file }));
            return Err(format!("not uploaded: {error}"));
        }
        self.send(Draft::words(&name).with_files(&[reserved.file]).post().source(), &room)
    }

    /// `/download #3 FOLDER`: saves the files of a message.
    pub(super) fn download(&self, argument: &str) -> Result<(), String> {
        let (message, folder) = self.chosen(argument, false)?;
        let files = self.window.lock().files_of(message.index);
        if files.is_empty() {
            return Err(format!("#{} has no file; use /download #3", message.number));
        }
        for shared in files {
            let saved = self.save(&shared, &local_path(folder).unwrap_or_else(|| ".".into()))?;
            say!("* saved {}", plain(&saved.to_string_lossy()));
        }
        Ok(())
    }

    /// Saves `shared` in `folder`, whole or not at all, and never in place of another file.
    fn save(&self, shared: &SharedFile, folder: &Path) -> Result<PathBuf, String> {
        let failed = |error| format!("not saved in {}: {error}", folder.display());
        let mut part = tempfile::NamedTempFile::new_in(folder).map_err(failed)?;
        let asked = Request::Download(FileNumber { file: shared.file });
        let mut path = self.path_for(asked.clone())?.path;
        let mut is_repeat = false;
        self.at_any_server(|conn, host| {
            // The path of a download lasts only a minute.
            if std::mem::replace(&mut is_repeat, true) {
                path = self.path_for(asked.clone()).map_err(io::Error::other)?.path;
            }
            let mut body = transfer::get(conn, host, &path, part.stream_position()?)?;
            io::copy(&mut body, &mut part)?;
            if body.left > 0 { Err(ErrorKind::UnexpectedEof.into()) } else { Ok(()) }
        })
        .map_err(failed)?;
        let name = local_name(&shared.upload.name);
        let numbered = (2..=u32::MAX).map(|count| folder.join(format!("{count}-{name}")));
        let free = [folder.join(&name)]
            .into_iter()
            .chain(numbered)
            .find(|it| it.symlink_metadata().is_err());
        let target = free.unwrap_or_default();
        part.persist_noclobber(&target).map(|_| target).map_err(|fault| failed(fault.error))
    }

    /// The answer to an UPLOAD or a DOWNLOAD.
    fn path_for(&self, request: Request) -> Result<FilePath, String> {
        self.window.lock().awaited.path = None;
        self.request(request)?;
        let mut window = self.window.lock();
        self.changed.wait_while_for(
            &mut window,
            |it: &mut Window| it.awaited.path.is_none(),
            PATH_LIMIT,
        );
        window.awaited.path.take().ok_or("no server answers; /why says more")?
    }

    /// Calls `transfer` with a connection to one server after the other, until it succeeds or is refused.
    fn at_any_server(
        &self,
        mut transfer: impl FnMut(&TCPConnection, &str) -> io::Result<()>,
    ) -> io::Result<()> {
        let (servers, mut last) =
            (self.client.known_servers(), io::Error::other("no server is known"));
        for address in servers.iter().cycle().take(ROUNDS * servers.len()) {
            last = match connected(address, self.client.tls(), |conn| Ok(transfer(conn, address)?))
            {
                Ok(()) => return Ok(()),
                Err(QueryError::Io(error)) if error.kind() == ErrorKind::PermissionDenied => {
                    return Err(error);
                }
                Err(error) => io::Error::other(error),
            };
        }
        Err(last)
    }
}

/// A path as people type it, or as a terminal pastes a file that was dropped on it.
fn local_path(typed: &str) -> Option<PathBuf> {
    let quoted = ['\'', '"'].iter().find_map(|mark| typed.strip_prefix(*mark)?.strip_suffix(*mark));
    let path = quoted.map_or_else(|| typed.replace("\\ ", " "), String::from);
    let at_home =
        path.strip_prefix("~/").zip(std::env::home_dir()).map(|(rest, home)| home.join(rest));
    at_home.or((!path.is_empty()).then(|| path.into()))
}

/// A name for the file that its sender has called `name`: it is no path, no option and not hidden.
fn local_name(name: &str) -> String {
    let name = name.replace(|c: char| c.is_control() || c == '/' || c == '\\', "_");
    let name = name.trim_start_matches(['.', '-']);
    // There is room for a number in front.
    let name = &name[name.ceil_char_boundary(name.len().saturating_sub(240))..];
    if name.is_empty() { "file" } else { name }.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_senders_name_is_never_a_path() {
        let names = ["../../.bashrc", "..", "-rf", "计划\n.png"].map(local_name);
        assert_eq!(names, ["_.._.bashrc", "file", "rf", "计划_.png"]);
    }

    #[test]
    fn a_path_may_be_quoted_or_escaped() {
        for typed in ["my plan.pdf", "'my plan.pdf'", "\"my plan.pdf\"", "my\\ plan.pdf"] {
            assert_eq!(local_path(typed), Some("my plan.pdf".into()));
        }
    }
}
