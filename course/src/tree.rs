//! Copies of the workspace.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};

use crate::Result;
use crate::lab::{Lab, Solution};

/// What a copy consists of. Whatever else lies in the workspace, such as data and keys, stays out.
const SOURCES: &str = "Cargo.toml Cargo.lock Makefile README.md LICENSE build.rs clippy.toml rustfmt.toml \
    rust-toolchain.toml course deploy docs lab make projects scripts src tests textbook web";

/// What a lab in the small programs needs, besides its own folder: those programs, and the grader.
const SMALL_LAB: &str = "Cargo.lock LICENSE rustfmt.toml rust-toolchain.toml course/Cargo.toml \
    course/src course/grader textbook/Cargo.toml textbook/src \
    course/programs/wire course/programs/total-order course/programs/gossip/Cargo.toml \
    course/programs/gossip/src";

/// The first command of cargo in the copy drops the server's packages from Cargo.lock.
const SMALL_WORKSPACE: &str = r#"[workspace]
members = ["course", "course/grader", "textbook"]
resolver = "3"

[workspace.lints.rust]
unsafe_code = "forbid"
"#;

/// Writes a workspace without the server to `copy`, in which a student does `lab`.
pub(crate) fn copy_small_lab(root: &Path, copy: &Path, lab: &Lab) -> Result<()> {
    let lab_folder = format!("course/labs/{}", lab.name);
    let needed: Vec<_> = SMALL_LAB.split_whitespace().chain([lab_folder.as_str()]).collect();
    for file in sources(root)? {
        if needed.iter().any(|path| file.starts_with(path)) {
            write_if_changed(&copy.join(&file), &fs::read(root.join(&file))?)?;
        }
    }
    for (file, text) in lab.empty(root)? {
        write_if_changed(&copy.join(file), text.as_bytes())?;
    }
    write_if_changed(&copy.join("Makefile"), &fs::read(root.join("course/handout/Makefile"))?)?;
    write_if_changed(&copy.join("Cargo.toml"), SMALL_WORKSPACE.as_bytes())
}

/// Makes `copy` equal to the workspace at `root`, but with the files of `solution`.
///
/// A file that is already right keeps its time, so that cargo builds only what has changed.
pub(crate) fn mirror(root: &Path, copy: &Path, solution: &Solution) -> Result<()> {
    let files = sources(root)?;
    for stale in sources(copy)?.difference(&files) {
        fs::remove_file(copy.join(stale))?;
    }
    for file in &files {
        let (from, to) = (root.join(file), copy.join(file));
        match solution.get(file) {
            Some(text) => write_if_changed(&to, text.as_bytes())?,
            None => write_if_changed(&to, &fs::read(&from)?)?,
        }
        // Scripts stay executable.
        let permissions = from.metadata()?.permissions();
        if !permissions.readonly() {
            fs::set_permissions(&to, permissions)?;
        }
    }
    Ok(())
}

pub(crate) fn write_if_changed(file: &Path, bytes: &[u8]) -> Result<()> {
    if !fs::read(file).is_ok_and(|old| old == bytes) {
        fs::create_dir_all(file.parent().ok_or("a file has a folder")?)?;
        fs::write(file, bytes).map_err(|error| format!("{}: {error}", file.display()))?;
    }
    Ok(())
}

/// The paths of the source files below `root`, relative to it.
pub(crate) fn sources(root: &Path) -> Result<BTreeSet<PathBuf>> {
    let mut pending: Vec<PathBuf> = SOURCES.split_whitespace().map(PathBuf::from).collect();
    let mut files = BTreeSet::new();
    while let Some(path) = pending.pop() {
        let Ok(metadata) = root.join(&path).symlink_metadata() else { continue };
        if metadata.is_file() {
            files.insert(path);
        } else if metadata.is_dir() {
            for entry in root.join(&path).read_dir()? {
                let name = entry?.file_name();
                if !is_ignored(&name) {
                    pending.push(path.join(name));
                }
            }
        }
    }
    Ok(files)
}

/// Whether a path in a workspace lies where [`sources`] looks.
pub(crate) fn is_source(path: &Path) -> bool {
    SOURCES.split_whitespace().any(|source| path.starts_with(source))
}

/// Whether a file or folder of this name is hidden, or made by a tool.
pub(crate) fn is_ignored(name: &OsStr) -> bool {
    let is_generated =
        ["target", "node_modules", "__pycache__", "__MACOSX"].iter().any(|made| name == *made);
    is_generated || name.as_encoded_bytes().starts_with(b".")
}

#[cfg(unix)]
pub(crate) fn is_executable(file: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt;
    file.metadata().is_ok_and(|file| file.permissions().mode() & 0o100 != 0)
}

#[cfg(not(unix))]
pub(crate) fn is_executable(_: &Path) -> bool {
    false
}

pub(crate) fn make_executable(file: &Path) -> Result<()> {
    #[cfg(unix)]
    let permissions = std::os::unix::fs::PermissionsExt::from_mode(0o755);
    #[cfg(not(unix))]
    let permissions = file.metadata()?.permissions();
    Ok(fs::set_permissions(file, permissions)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lab_in_the_textbook_is_copied_without_the_server() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        for lab in Lab::all(&root).unwrap().iter().filter(|lab| lab.is_in_textbook()) {
            let copy = tempfile::tempdir().unwrap();
            let copy = copy.path();
            copy_small_lab(&root, copy, lab).unwrap();
            assert_eq!(lab.read(copy).unwrap(), lab.empty(&root).unwrap());
            assert_eq!(Lab::all(copy).unwrap().len(), 1);
            let size = |file: &PathBuf| copy.join(file).metadata().unwrap().len();
            let bytes: u64 = sources(copy).unwrap().iter().map(size).sum();
            assert!(bytes < 1 << 20, "{} has {bytes} bytes", lab.name);
        }
    }

    #[test]
    fn a_mirror_follows_the_sources_and_leaves_out_the_rest() {
        let (root, copy) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let (root, copy) = (root.path(), copy.path());
        for file in ["src/a.rs", "src/b.rs", "deploy/.env", "data/log", "lab/target/x"] {
            write_if_changed(&root.join(file), b"real").unwrap();
        }
        mirror(root, copy, &[("src/a.rs".into(), "student".into())].into()).unwrap();
        assert_eq!(fs::read(copy.join("src/a.rs")).unwrap(), b"student");
        assert_eq!(copy.read_dir().unwrap().count(), 1);

        fs::remove_file(root.join("src/b.rs")).unwrap();
        mirror(root, copy, &Solution::new()).unwrap();
        assert_eq!(fs::read(copy.join("src/a.rs")).unwrap(), b"real");
        assert!(!copy.join("src/b.rs").exists());
    }
}
