//! Writes the repository that students get: tasks, starter code and graders, and no solution.
//!
//! The textbook's threads are the solution of the first project, and the server contains that of the
//! second. So a file is handed out only if it is listed here.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use crate::lab::{Lab, Solution};
use crate::{Result, tree};

/// Files and folders that keep their paths.
const COPIED: &str = "Cargo.lock LICENSE rustfmt.toml rust-toolchain.toml \
    course/Cargo.toml course/src course/grader course/projects/Cargo.toml course/projects/src \
    src/gateway/web/cluster/colours.css src/gateway/web/cluster/marks.js \
    textbook/src/domain textbook/src/error.rs textbook/raft/src/message.rs \
    textbook/gossip/Cargo.toml textbook/gossip/src";

/// Files and folders that get another path.
const MOVED: &[(&str, &str)] = &[
    ("course/handout", ""),
    ("course/projects/src/node/message.rs", "projects/node/src/message.rs"),
    ("textbook/raft/src/message.rs", "projects/raft/src/message.rs"),
];

/// The modules that the labs need from these folders of the textbook. None has a thread or a lock.
const MODULES: &[(&str, &str)] = &[
    ("network", "tcp_connection transport"),
    (
        "server",
        "causal_multicast_handler election_message election_module failure_detector \
         metadata_store ring_neighbor",
    ),
];

const LIBRARY: &str = "//! The parts of the textbook that the labs need.\n\n\
    pub mod domain;\npub mod error;\npub mod network;\npub mod server;\n";

/// Whether `root` is a handout. Students do the labs there in place.
pub(crate) fn is_handout(root: &Path) -> bool {
    root.join("projects").is_dir()
}

/// Writes the handout to a new folder.
pub(crate) fn write(root: &Path, labs: &[Lab], folder: &Path) -> Result<()> {
    if folder.as_os_str().is_empty() || folder.symlink_metadata().is_ok() {
        return Err(format!(
            "'{}' stays as it is; name a folder that does not exist",
            folder.display()
        )
        .into());
    }
    for (file, text) in files(root, labs)? {
        tree::write_if_changed(&folder.join(file), text.as_bytes())?;
    }
    // Drops the server's packages from Cargo.lock, and keeps the versions of the others.
    let status = Command::new(env::var_os("CARGO").unwrap_or("cargo".into()))
        .args(["update", "--quiet", "--workspace"])
        .current_dir(folder)
        .status()?;
    status.success().then_some(()).ok_or("cargo cannot write the handout's Cargo.lock".into())
}

fn files(root: &Path, labs: &[Lab]) -> Result<Solution> {
    let read = |file: &Path| {
        fs::read_to_string(root.join(file)).map_err(|error| format!("{}: {error}", file.display()))
    };
    let (sources, mut files) = (tree::sources(root)?, Solution::new());
    for (from, to) in COPIED.split_whitespace().map(|path| (path, path)).chain(MOVED.to_vec()) {
        for file in &sources {
            if let Ok(rest) = file.strip_prefix(from) {
                files.insert(Path::new(to).iter().chain(rest).collect(), read(file)?);
            }
        }
    }
    for (folder, modules) in MODULES {
        let path = |module| PathBuf::from(format!("textbook/src/{folder}/{module}.rs"));
        let modules: Vec<_> = modules.split_whitespace().collect();
        files.insert(path("mod"), only_modules(&read(&path("mod"))?, &modules));
        for module in modules {
            files.insert(path(module), read(&path(module))?);
        }
    }
    let manifest = PathBuf::from("textbook/Cargo.toml");
    let package = only_tables(&read(&manifest)?, &["[package]", "[dependencies]", "[lints]"]);
    files.insert(manifest, package);
    files.insert("textbook/src/lib.rs".into(), LIBRARY.into());
    files.insert(".gitignore".into(), "/target\n/data\n".into());

    for lab in labs.iter().filter(|lab| lab.files.iter().all(|file| file.starts_with("textbook"))) {
        files.extend(lab.empty(root)?);
        let path = |file| Path::new("course/labs").join(&lab.name).join(file);
        files.insert(path("README.md"), read(&path("README.md"))?);
        // The other tables quote the solution.
        let stages = only_tables(&read(&path("lab.toml"))?, &["[[stage]]"]);
        files.insert(path("lab.toml"), format!("wrong = []\n{stages}"));
    }
    Ok(files)
}

/// The items of a `mod.rs` that name one of `modules`.
fn only_modules(text: &str, modules: &[&str]) -> String {
    let code: String = text.split_inclusive('\n').filter(|line| !line.starts_with("//")).collect();
    let is_kept =
        |item: &&str| item.split([' ', ':', ';', '{']).any(|word| modules.contains(&word));
    code.split_inclusive(';').filter(is_kept).collect::<String>().trim().to_string() + "\n"
}

/// The keys at the top of a TOML file and the tables with these headers, without comments.
fn only_tables(text: &str, headers: &[&str]) -> String {
    let mut is_kept = true;
    let lines = text.split_inclusive('\n').filter(|line| {
        if line.starts_with('[') {
            is_kept = headers.contains(&line.trim_end());
        }
        is_kept && !line.starts_with('#')
    });
    lines.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_handout_has_the_tasks_and_no_solution() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let labs = Lab::all(&root).unwrap();
        let files = files(&root, &labs).unwrap();
        let all: String = files.values().map(String::as_str).collect();
        for lab in &labs {
            let empty: String = lab.empty(&root).unwrap().into_values().collect();
            let real: String = lab.read(&root).unwrap().into_values().collect();
            // A short line can be anybody's.
            for line in real.lines().map(str::trim).filter(|line| line.len() > 50) {
                assert!(empty.contains(line) || !all.contains(line), "{}: {line}", lab.name);
            }
        }
        for (file, text) in files.iter().filter(|(file, _)| file.starts_with("textbook")) {
            assert!(!text.contains(".lock()"), "{} belongs to a project", file.display());
        }
        assert!(!files.keys().any(|file| file.ends_with("mistakes.toml")));
        assert!(!files.keys().any(|file| file.starts_with("course/projects/tests")));
        let of_server = files.keys().filter(|file| file.starts_with("src"));
        assert!(of_server.filter_map(|file| file.file_name()).eq(["colours.css", "marks.js"]));

        let folder = tempfile::tempdir().unwrap();
        for (file, text) in &files {
            tree::write_if_changed(&folder.path().join(file), text.as_bytes()).unwrap();
        }
        assert_eq!(Lab::all(folder.path()).unwrap().len(), 6);
        assert!(is_handout(folder.path()) && !is_handout(&root));
        assert!(write(&root, &labs, folder.path()).is_err(), "it must not overwrite");
    }
}
