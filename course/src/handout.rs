//! Writes the repository that students get: lessons, tasks, starter code, clients and graders.
//!
//! The textbook's threads are the solution of the first project, and the server contains that of the
//! second. So a file is handed out only if it is listed here, and the small programs come compiled.

mod lessons;

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

use crate::given::{self, Given};
use crate::lab::{Lab, Solution};
use crate::{Result, tree};

/// Files and folders that keep their paths.
const COPIED: &str = "Cargo.lock LICENSE rustfmt.toml rust-toolchain.toml \
    course/book/drawings course/Cargo.toml course/src course/grader \
    course/projects/Cargo.toml course/projects/src course/playground/stories \
    course/playground/src/lecture.rs course/playground/src/page course/playground/src/world \
    web/cluster/colours.css web/cluster/marks.js \
    textbook/src/domain textbook/src/network textbook/src/client textbook/src/error.rs \
    textbook/src/cli.rs textbook/src/main.rs textbook/src/threads.rs \
    course/programs/wire course/programs/total-order course/programs/gossip/Cargo.toml course/programs/gossip/src";

/// Files and folders that get another path.
const MOVED: &[(&str, &str)] = &[
    ("course/handout", ""),
    ("course/projects/src/node/message.rs", "projects/node/src/message.rs"),
    ("course/programs/raft/src/message.rs", "projects/raft/src/message.rs"),
    ("course/programs/raft/src/simulate.rs", "projects/raft/src/simulate.rs"),
];

/// The modules of the textbook's server that the labs and the command line need. None has a thread or a lock.
const SERVER: &str = "causal_multicast_handler config election_message election_module \
    failure_detector metadata_store ring_neighbor slow_link";
/// The modules of the small Raft that its client and the lesson on clocks need.
const RAFT: &str = "cli client failover message time_sync";

const LIBRARY: &str = "//! The textbook without its server's threads.\n\n\
    #![allow(unused, reason = \"only those threads and the solutions use some parts\")]\n\n\
    pub mod cli;\npub mod client;\npub mod domain;\npub mod error;\npub mod network;\n\
    pub mod server;\npub mod threads;\n";

/// Whether `root` is a handout. Students do the labs there in place.
pub(crate) fn is_handout(root: &Path) -> bool {
    root.join("projects").is_dir()
}

/// Whether `root` is a handout, or a copy from `make lab`.
pub(crate) fn is_of_a_student(root: &Path) -> bool {
    is_handout(root) || root.join(crate::TASK).exists()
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
    for picture in lessons::PICTURES {
        fs::copy(root.join(picture), folder.join(picture))?;
    }
    fs::write(folder.join(given::FILE), Given::in_folder(folder)?.json()?)?;
    update_lock(folder)?;
    write_programs(root, folder)
}

/// Makes Cargo.lock fit the workspace in `folder`, and keeps the versions of the packages that it has.
pub(crate) fn update_lock(folder: &Path) -> Result<()> {
    output("cargo", "update --quiet --workspace", folder).map(drop)
}

/// Compiles the small programs, the grader of the projects and this program for this system, into `bin/SYSTEM/`.
fn write_programs(root: &Path, folder: &Path) -> Result<()> {
    let bin = folder.join("bin").join(output("rustc", "--print host-tuple", root)?.trim());
    fs::create_dir_all(&bin)?;
    let small = "-p textbook -p textbook-total-order -p textbook-raft -p textbook-gossip";
    // Apart, because the features of the others would make cargo compile the grader a second time.
    let graders = [programs(root, "-p project-grader")?, vec![env::current_exe()?]];
    for program in [programs(root, small)?, graders.concat()].concat() {
        fs::copy(&program, bin.join(program.file_name().ok_or("a program has a name")?))?;
    }
    Ok(())
}

/// Builds the packages that these options of cargo name, and returns the paths of their programs.
pub(crate) fn programs(root: &Path, packages: &str) -> Result<Vec<PathBuf>> {
    let build =
        format!("build --quiet --locked --message-format json-render-diagnostics {packages}");
    let mut programs = Vec::new();
    for line in output("cargo", &build, root)?.lines() {
        let event: serde_json::Value = serde_json::from_str(line)?;
        programs.extend(event["executable"].as_str().map(PathBuf::from));
    }
    Ok(programs)
}

/// Runs a tool of Rust in `folder`, and returns what it prints.
fn output(tool: &str, args: &str, folder: &Path) -> Result<String> {
    let mut command = Command::new(env::var_os(tool.to_uppercase()).unwrap_or(tool.into()));
    let done =
        command.args(args.split(' ')).current_dir(folder).stderr(Stdio::inherit()).output()?;
    if !done.status.success() {
        return Err(format!("`{tool} {args}` has failed").into());
    }
    Ok(String::from_utf8(done.stdout)?)
}

/// The text files of a handout.
pub(crate) fn files(root: &Path, labs: &[Lab]) -> Result<Solution> {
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
    let path = |module| PathBuf::from(format!("textbook/src/server/{module}.rs"));
    // `course/handout` has a stand-in for the node.
    let modules: Vec<_> = SERVER.split_whitespace().chain(["server_node"]).collect();
    files.insert(path("mod"), only_modules(&read(&path("mod"))?, &modules));
    for module in SERVER.split_whitespace() {
        files.insert(path(module), read(&path(module))?);
    }
    for module in RAFT.split_whitespace() {
        let file = PathBuf::from(format!("course/programs/raft/src/{module}.rs"));
        // Their tests need the server.
        let code = read(&file)?.split("\n#[cfg(test)]").take(1).collect();
        files.insert(file, code);
    }
    let manifest = PathBuf::from("textbook/Cargo.toml");
    let package = only_tables(&read(&manifest)?, &["[package]", "[dependencies]"]);
    files.insert(manifest, package + "[lints]\nworkspace = true\n");
    files.insert("textbook/src/lib.rs".into(), LIBRARY.into());
    files.insert(".gitignore".into(), "/target\n/data\n/submission.zip\n__pycache__\n".into());

    for lab in labs.iter().filter(|lab| lab.is_in_textbook()) {
        files.extend(lab.empty(root)?);
        let path = |file| Path::new("course/labs").join(&lab.name).join(file);
        files.insert(path("README.md"), read(&path("README.md"))?);
        // The other tables quote the solution.
        let stages = only_tables(&read(&path("lab.toml"))?, &["[[stage]]"]);
        files.insert(path("lab.toml"), format!("wrong = []\n{stages}"));
    }

    for project in ["node", "raft"] {
        let task = files.entry(format!("projects/{project}/README.md").into()).or_default();
        *task = task.replace("../../../book/", "../../course/book/");
    }
    let page = |name| Path::new("course/book").join(name);
    for (name, end) in lessons::LESSONS {
        let text = lessons::shorten(&read(&page(name))?.replace("\r\n", "\n"), *end);
        files.insert(page(name), text.ok_or(format!("{name} lacks the heading {end:?}"))?);
    }
    for (name, _) in lessons::LESSONS {
        let has = |file: &Path| {
            files.contains_key(file) || lessons::PICTURES.iter().any(|path| file == Path::new(path))
        };
        let text = lessons::relink(&files[&page(name)], has);
        files.insert(page(name), text);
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
        for (file, text) in &files {
            if ["textbook/src", "course/programs/raft", "course/book"]
                .iter()
                .any(|it| file.starts_with(it))
            {
                let text = text.replace("stdin().lock()", "");
                let has_solution = text.contains(".lock()") || text.contains("self.durable");
                assert!(!has_solution, "{} belongs to a project", file.display());
            }
        }
        let plan = Path::new("course/book/weeks.md");
        let whole = fs::read_to_string(root.join(plan)).unwrap().replace("../handout/", "../../");
        let weeks = whole.lines().filter(|line| line.starts_with("| "));
        assert_eq!(
            weeks.filter(|row| files[plan].contains(row)).count(),
            13,
            "a week has lost a link"
        );
        assert!(!files.keys().any(|file| file.ends_with("mistakes.toml")));
        assert!(!files.keys().any(|file| file.starts_with("course/projects/tests")));
        let of_server =
            files.keys().filter(|file| file.starts_with("src") || file.starts_with("web"));
        assert!(of_server.filter_map(|file| file.file_name()).eq(["colours.css", "marks.js"]));

        let folder = tempfile::tempdir().unwrap();
        for (file, text) in &files {
            tree::write_if_changed(&folder.path().join(file), text.as_bytes()).unwrap();
        }
        assert_eq!(Lab::all(folder.path()).unwrap().len(), 7);
        assert!(is_handout(folder.path()) && !is_handout(&root));
        assert!(write(&root, &labs, folder.path()).is_err(), "it must not overwrite");
    }
}
