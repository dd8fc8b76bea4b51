//! Which program solves a project: the one that the student has named, or those that the files suggest.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fmt, fs};

use serde::{Deserialize, Serialize};

use super::search::{has_extension, text_of};
use super::upload::Files;
use crate::Result;
use crate::given::Given;

/// The file at the top of an archive from `make submit`.
pub(crate) const RECORD: &str = "submission.json";
const FORMAT: u32 = 1;
/// Files with these endings are programs that only a script or a record can start.
const OTHER_LANGUAGES: &str =
    "c cc clj cpp cs dart erl ex exs go hs java js kt ml mjs py rb scala swift ts zig";

#[derive(Serialize, Deserialize)]
pub(crate) struct Record {
    format: u32,
    /// By project.
    pub(crate) programs: BTreeMap<String, Program>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Program {
    /// The package in the project's folder.
    Rust,
    /// The words of a command, which runs at the top of the handout.
    Command(Vec<String>),
}

/// What a student has worked on.
#[derive(Default)]
pub(crate) struct Candidates {
    pub(crate) programs: Vec<Program>,
    /// Source files that none of the programs explains.
    pub(crate) others: Vec<PathBuf>,
}

impl Candidates {
    pub(crate) fn keep_python(&mut self) {
        self.others.clear();
        self.programs
            .retain(|program| matches!(program, Program::Command(words) if is_python(&words[0])));
    }
}

impl Default for Record {
    fn default() -> Record {
        Record { format: FORMAT, programs: BTreeMap::new() }
    }
}

impl Record {
    /// It is empty for a submission that `make submit` has not packed.
    pub(super) fn read(files: &Files) -> Result<Record> {
        let Some(file) = files.get(Path::new(RECORD)) else { return Ok(Record::default()) };
        let record: Record = serde_json::from_slice(&fs::read(file)?)
            .map_err(|error| format!("{RECORD}: {error}"))?;
        if record.format != FORMAT {
            return Err(format!(
                "{RECORD} has the format {}, and needs a later grader.",
                record.format
            )
            .into());
        }
        Ok(record)
    }
}

impl Program {
    /// From the word `rust`, or a command.
    pub(crate) fn named(words: &str) -> Option<Program> {
        match words.split_whitespace().collect::<Vec<_>>()[..] {
            [] => None,
            [word] if word.eq_ignore_ascii_case("rust") => Some(Program::Rust),
            ref words => Some(Program::Command(words.iter().map(ToString::to_string).collect())),
        }
    }

    fn script(interpreter: &str, file: &Path) -> Program {
        Program::Command(vec![interpreter.into(), file.display().to_string().replace('\\', "/")])
    }
}

impl fmt::Display for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Program::Rust => f.write_str("rust"),
            Program::Command(words) => f.write_str(&words.join(" ")),
        }
    }
}

pub(crate) fn is_python(word: &str) -> bool {
    ["python", "python3"].iter().any(|name| word.eq_ignore_ascii_case(name))
}

/// Whether the name is that of a script or a source file.
pub(crate) fn is_code(name: &Path) -> bool {
    OTHER_LANGUAGES.split(' ').chain(["rs", "sh"]).any(|ending| has_extension(name, ending))
}

/// `run.sh` if there is one. Otherwise each program that differs from the handout.
pub(crate) fn candidates(project: &str, files: &Files, given: &Given) -> Candidates {
    let (own, mut found) = (Path::new("projects").join(project), Candidates::default());
    if let Some(script) = files.get(&own.join("run.sh")) {
        let needs_bash = text_of(script)
            .lines()
            .next()
            .is_some_and(|line| line.contains("#!") && line.contains("bash"));
        found
            .programs
            .push(Program::script(if needs_bash { "bash" } else { "sh" }, &own.join("run.sh")));
        return found;
    }
    let is_test = |path: &Path| path.iter().any(|part| part.to_string_lossy().starts_with("test"));
    let changed = files.iter().filter(|(path, file)| {
        path.starts_with(&own) && !is_test(path) && given.is_changed(path, file)
    });
    let changed: Vec<_> = changed.collect();
    if changed
        .iter()
        .any(|(path, _)| has_extension(path, "rs") && path.starts_with(own.join("src")))
    {
        found.programs.push(Program::Rust);
    }
    let python = changed.iter().filter(|(path, _)| has_extension(path, "py"));
    let imports: Vec<_> = python.map(|(path, file)| (*path, imported(&text_of(file)))).collect();
    for (path, _) in changed {
        let inner = path.strip_prefix(&own).unwrap_or(path).with_extension("");
        let module = inner.iter().next().unwrap_or_default().to_string_lossy();
        let is_imported = imports
            .iter()
            .any(|(other, names)| *other != path && names.iter().any(|name| *name == module));
        let is_python = has_extension(path, "py");
        if is_python && inner.iter().count() == 1 && (!is_imported || module == project) {
            found.programs.push(Program::script("python3", path));
        } else if !(is_python && is_imported)
            && OTHER_LANGUAGES.split(' ').any(|ending| has_extension(path, ending))
        {
            found.others.push(path.clone());
        }
    }
    found
}

/// The first parts of the names of the modules that a file in Python imports.
fn imported(text: &str) -> Vec<String> {
    let lists = text.lines().map(str::trim).filter_map(|line| {
        line.strip_prefix("import ").or_else(|| line.strip_prefix("from ")?.split(' ').next())
    });
    let names = lists
        .flat_map(|list| list.split(','))
        .filter_map(|name| name.trim().split([' ', '.']).next());
    names.map(String::from).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_names_the_program_of_each_project() {
        let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/submission-1").join(RECORD);
        let programs = Record::read(&[(RECORD.into(), file)].into()).unwrap().programs;
        assert_eq!(programs["node"], Program::Rust);
        assert_eq!(programs["raft"].to_string(), "python3 projects/raft/main.py");
    }

    #[test]
    fn only_what_the_student_has_written_is_a_candidate() {
        let given = Given::of(
            &["raft.py", "src/main.rs"]
                .map(|name| (Path::new("projects/raft").join(name), "given\n".into()))
                .into(),
        );
        for (own, programs, others) in [
            (&[("raft.py", "given\r\n")][..], "", 0),
            (&[("src/server.rs", "x")], "rust", 0),
            (&[("src/server.rs", "x"), ("raft.py", "x")], "rust; python3 raft.py", 0),
            (
                &[
                    ("main.py", "import os, log\nfrom core.vote import x"),
                    ("log.py", ""),
                    ("core/vote.py", ""),
                    ("test_log.py", "import main"),
                ],
                "python3 main.py",
                0,
            ),
            (&[("raft.py", "x"), ("main.go", "x")], "python3 raft.py", 1),
            (&[("raft.py", "x"), ("run.sh", "#!/bin/bash")], "bash run.sh", 0),
        ] {
            let (folder, mut files) = (tempfile::tempdir().unwrap(), Files::new());
            for (name, text) in
                [("raft.py", "given\n"), ("src/main.rs", "given\n")].iter().chain(own)
            {
                crate::tree::write_if_changed(&folder.path().join(name), text.as_bytes()).unwrap();
                files.insert(Path::new("projects/raft").join(name), folder.path().join(name));
            }
            let found = candidates("raft", &files, &given);
            let names: Vec<_> = found
                .programs
                .iter()
                .map(|program| program.to_string().replace("projects/raft/", ""))
                .collect();
            assert_eq!((names.join("; ").as_str(), found.others.len()), (programs, others));
        }
    }
}
