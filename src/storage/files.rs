//! Opens the files of a data folder: only regular files that their owner alone can read.
//!
//! Another program may have changed the folder. Reading a pipe in place of a segment would never end, and writing
//! through a link would change a file outside. The same holds for a file with a second name (a hard link): it may be
//! read, replaced or removed, but its contents are never changed.
//!
//! Root may run a command on the folder of a server that has its own user. So what root creates there belongs to the folder's owner, and a
//! file that replaces another one gets its owner and mode.

use std::fs::{self, DirBuilder, File, Metadata, OpenOptions, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::path::Path;

use rustix::fs::OFlags;

/// The access rights of a file: only the owner can read and write.
pub(crate) const FILE_MODE: u32 = 0o600;
/// The access rights of a folder: only the owner has any.
const FOLDER_MODE: u32 = 0o700;
/// The access rights of all users except the owner.
const OTHERS: u32 = 0o077;

/// Options for a file of a data folder: a new file is accessible to its owner only, and links are not followed.
pub(crate) fn options() -> OpenOptions {
    let mut options = OpenOptions::new();
    // With `NONBLOCK`, opening a pipe without a writer returns at once, and the check for regular files then refuses it.
    let flags = (OFlags::NOFOLLOW | OFlags::NONBLOCK).bits();
    options.mode(FILE_MODE).custom_flags(flags.cast_signed());
    options
}

/// Opens the regular file at `path` to read it.
pub(crate) fn read(path: &Path) -> io::Result<File> {
    regular(options().read(true).open(path)?)
}

/// `None` if the file of `result` does not exist. Any other error says nothing about that.
pub(crate) fn if_present<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

/// What has the name `path`, if anything. Follows no link.
pub(crate) fn find(path: &Path) -> io::Result<Option<Metadata>> {
    if_present(fs::symlink_metadata(path))
}

/// Fails unless the system lets this process change the file at `path`, and read all of it. SQLite reports a failed read as a damaged
/// database, and this tells the two apart. It releases the locks that SQLite holds on the file against other processes.
pub(crate) fn check_usable(path: &Path) -> io::Result<()> {
    io::copy(&mut own(options().read(true).write(true).open(path)?)?, &mut io::sink()).map(drop)
}

/// Returns `file` if it is a regular file.
pub(super) fn regular(file: File) -> io::Result<File> {
    if file.metadata()?.is_file() {
        return Ok(file);
    }
    Err(io::Error::new(ErrorKind::InvalidData, "this is no regular file"))
}

/// Returns `file` if it is a regular file with a single name, so that changing it affects no file outside.
pub(super) fn own(file: File) -> io::Result<File> {
    let file = regular(file)?;
    if file.metadata()?.nlink() > 1 { Err(has_other_names()) } else { Ok(file) }
}

pub(crate) fn has_other_names() -> io::Error {
    let problem = "it has other names (hard links), perhaps outside of this folder; put a copy of it in its place";
    io::Error::new(ErrorKind::InvalidData, problem)
}

/// Opens the existing file at `path` to change it.
pub(super) fn change(path: &Path) -> io::Result<File> {
    own(options().write(true).open(path)?)
}

/// Creates the file at `path`, and replaces any file of that name.
pub(super) fn create_anew(path: &Path) -> io::Result<File> {
    if_present(fs::remove_file(path))?;
    create(options().write(true).create_new(true), path)
}

/// Opens the file at `path` with `options` that may create it.
pub(super) fn create(options: &OpenOptions, path: &Path) -> io::Result<File> {
    let file = options.open(path)?;
    give_to_owner_of_folder(&file, path).map(|()| file)
}

/// Creates a folder that only its owner can access.
pub(crate) fn create_folder(path: &Path) -> io::Result<()> {
    let is_in_data_folder = find(&path.with_file_name("node.json"))?.is_some();
    DirBuilder::new().mode(FOLDER_MODE).create(path)?;
    if is_in_data_folder {
        give_to_owner_of_folder(&options().read(true).open(path)?, path)?;
    }
    Ok(())
}

/// If root has just created `new` at `path`, gives it to the owner of the folder that it is in.
pub(super) fn give_to_owner_of_folder(new: &File, path: &Path) -> io::Result<()> {
    if rustix::process::geteuid().is_root() {
        let (own, folder) = (new.metadata()?, fs::metadata(path.with_file_name("."))?);
        if folder.uid() != own.uid() && (own.is_dir() || own.len() == 0 && own.nlink() == 1) {
            // Some file systems have no owners.
            let _ = fchown(new, Some(folder.uid()), Some(folder.gid()));
        }
    }
    Ok(())
}

/// Gives `new` the owner and the mode of `former`, which it is going to replace, as far as the system allows that.
pub(super) fn inherit(new: &File, former: &Path) -> io::Result<()> {
    let kind = new.metadata()?.file_type();
    if let Some(former) = find(former)?.filter(|former| former.file_type() == kind) {
        let _ = new.set_permissions(Permissions::from_mode(former.mode() & 0o777));
        let _ = fchown(new, Some(former.uid()), Some(former.gid()));
    }
    Ok(())
}

/// Creates the file at `path` that is going to replace `former`.
pub(super) fn create_successor(path: &Path, former: &Path) -> io::Result<File> {
    let file = create_anew(path)?;
    inherit(&file, former).map(|()| file)
}

/// Removes the access rights of other users from the regular file or folder at `path`, if it exists. If that is not
/// allowed, or the file has other names, it stays as it is, with a warning.
pub(crate) fn close_to_others(path: &Path) {
    let Ok(found) = fs::symlink_metadata(path) else { return };
    let mode = found.permissions().mode();
    if mode & OTHERS == 0 || !(found.is_file() || found.is_dir()) {
        return;
    }
    let closed = if found.is_file() && found.nlink() > 1 {
        Err(has_other_names())
    } else {
        fs::set_permissions(path, Permissions::from_mode(mode & !OTHERS))
    };
    if let Err(error) = closed {
        log::warn!(
            "other users can access {}, and its permissions cannot be changed: {error}",
            path.display()
        );
    }
}

/// What file systems, file managers and version control leave in a folder that nobody has put anything into.
const LEFT_BY_TOOLS: [&str; 11] = [
    "lost+found",
    ".DS_Store",
    ".fseventsd",
    ".Spotlight-V100",
    ".Trashes",
    "Thumbs.db",
    "desktop.ini",
    ".directory",
    ".gitignore",
    ".gitkeep",
    ".keep",
];

/// Whether a person would call the folder at `path` empty.
pub(super) fn looks_empty(path: &Path) -> io::Result<bool> {
    for entry in fs::read_dir(path)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        let is_left = LEFT_BY_TOOLS.iter().any(|left| left.eq_ignore_ascii_case(&name));
        if !is_left && !name.starts_with("._") && !name.starts_with(".Trash-") {
            return Ok(false);
        }
    }
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_regular_files_are_read_and_no_link_is_followed() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        let made = std::process::Command::new("mkfifo").arg(path("pipe")).status().unwrap();
        assert!(made.success());
        fs::write(path("outside"), "mine").unwrap();
        std::os::unix::fs::symlink(path("outside"), path("link")).unwrap();
        std::os::unix::fs::symlink("/dev/zero", path("device")).unwrap();
        for name in ["pipe", "link", "device", "."] {
            assert!(read(&path(name)).is_err(), "{name}");
        }
        assert!(read(&path("outside")).is_ok());
        create_anew(&path("link")).unwrap();
        assert_eq!(fs::read_to_string(path("outside")).unwrap(), "mine");
        assert!(!path("link").is_symlink());
    }

    #[test]
    fn others_have_no_rights_to_what_is_made_or_found() {
        let folder = tempfile::tempdir().unwrap();
        let (inner, file) = (folder.path().join("log"), folder.path().join("log/1.jsonl"));
        create_folder(&inner).unwrap();
        create_anew(&file).unwrap();
        let modes =
            || [&inner, &file].map(|path| fs::metadata(path).unwrap().permissions().mode() & 0o777);
        assert_eq!(modes(), [0o700, 0o600]);
        for (path, mode) in [(&inner, 0o775), (&file, 0o664)] {
            fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
            close_to_others(path);
        }
        assert_eq!(modes(), [0o700, 0o600]);
    }
}
