//! Opens the files of a data folder: only regular files that their owner alone can read.
//!
//! Another program may have changed the folder. Reading a pipe in place of a segment would never end, and writing
//! through a link would change a file outside. The same holds for a file with a second name (a hard link): it may be
//! read, replaced or removed, but its contents are never changed.

use std::fs::{self, DirBuilder, File, OpenOptions, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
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

fn has_other_names() -> io::Error {
    let problem = "it has other names (hard links), perhaps outside of this folder; put a copy of it in its place";
    io::Error::new(ErrorKind::InvalidData, problem)
}

/// Opens the existing file at `path` to change it.
pub(super) fn change(path: &Path) -> io::Result<File> {
    own(options().write(true).open(path)?)
}

/// Creates the file at `path`, and replaces any file of that name.
pub(super) fn create_anew(path: &Path) -> io::Result<File> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    options().write(true).create_new(true).open(path)
}

/// Creates a folder that only its owner can access.
pub(crate) fn create_folder(path: &Path) -> io::Result<()> {
    DirBuilder::new().mode(FOLDER_MODE).create(path)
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
