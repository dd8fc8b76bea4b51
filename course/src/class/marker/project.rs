//! Builds and grades a project, in the sandbox.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use std::{env, fs};

use serde_json::Value;

use super::{Marker, copy_files, no_verdict, unreadable};
use crate::class::program::{self, Candidates, Program, Record};
use crate::class::search::Found;
use crate::class::{Grade, Outcome, Step, limits};
use crate::{Result, handout};

/// How long a script may take to build its program.
const FIRST_START_LIMIT: Duration = Duration::from_secs(300);
/// What the skeletons print where a student has written nothing yet.
const STUBS: [&str; 2] = ["NotImplementedError: stage", "not yet implemented: stage"];
/// How the grader's message begins if it cannot run the first word of a command.
const CANNOT_START: &str = "Cannot start ";

/// The grader of the projects. In a handout's `bin/`, it lies beside this program.
pub(super) fn grader(root: &Path) -> Result<PathBuf> {
    let beside = env::current_exe()?
        .with_file_name("project-grader")
        .with_extension(env::consts::EXE_EXTENSION);
    if beside.ancestors().nth(2).is_some_and(|bin| bin.ends_with("bin")) && beside.exists() {
        return Ok(beside);
    }
    Ok(handout::programs(root, "-p project-grader")?.remove(0))
}

impl Marker {
    /// Without a record, each program that the student has worked on is tried. A pass settles which
    /// is meant. A failure counts only if the other programs still stop where their skeletons do.
    pub(super) fn project(
        &self,
        name: &str,
        stage: Option<&str>,
        found: &Found,
        page: &Path,
    ) -> Step<Grade> {
        let Candidates { programs, others } =
            match Record::read(&found.files).map_err(unreadable)?.programs.remove(name) {
                Some(program) => Candidates { programs: vec![program], others: Vec::new() },
                None => program::candidates(name, &found.files, &self.given),
            };
        let mut tried = Vec::new();
        for program in programs {
            let own_page = self.folder.join(format!("page-{}.html", tried.len()));
            let _ = fs::remove_file(&own_page);
            let (Ok(mut grade) | Err(mut grade)) =
                self.attempt(name, stage, found, &program, &own_page);
            grade.text = format!("Program: {program}\n{}", grade.text);
            if grade.outcome == Outcome::Passed {
                return Ok(grade);
            }
            tried.push((program, grade, own_page));
        }
        let (stubs, begun): (Vec<_>, Vec<_>) =
            tried.into_iter().partition(|(_, grade, _)| is_stub(name, grade));
        // A program that does not even build may be the first try, and the skeleton the real beginning.
        let has_run = begun.iter().any(|(_, grade, _)| grade.outcome == Outcome::Failed);
        let stubs = stubs.into_iter().take(usize::from(!has_run));
        let mut tried: Vec<_> = begun.into_iter().chain(stubs).collect();
        if tried.len() == 1 && others.is_empty() {
            let (_, mut grade, own_page) = tried.remove(0);
            if fs::copy(own_page, page).is_ok() {
                let page = page.file_name().unwrap_or_default().display();
                grade.text = format!("{}\nTo step through the run, open {page}.", grade.text);
            }
            return Ok(grade);
        }
        let results = tried
            .iter()
            .map(|(program, grade, _)| format!("{program} ({})", grade.outcome.words()));
        let seen: Vec<_> = results
            .chain(others.iter().map(|file| format!("{} (no run.sh)", file.display())))
            .collect();
        if seen.is_empty() {
            let text = format!("In projects/{name}, no program differs from the handout.");
            return Err(Grade::ungraded(Outcome::Missing, &text));
        }
        let reports: Vec<_> = tried.iter().map(|(_, grade, _)| grade.text.as_str()).collect();
        let text = format!(
            "Which program is meant? Found: {}.\n\n{}",
            seen.join(", "),
            reports.join("\n\n")
        );
        Err(Grade::ungraded(Outcome::Unclear, &text))
    }

    fn attempt(
        &self,
        name: &str,
        stage: Option<&str>,
        found: &Found,
        program: &Program,
        page: &Path,
    ) -> Step<Grade> {
        self.sandbox.clear().map_err(no_verdict)?;
        copy_files(&found.files, &self.sandbox.work())?;
        let command = match program {
            Program::Rust => vec![self.build(name)?],
            Program::Command(words) => self.start_once(name, words).map(|()| words.clone())?,
        };
        let mut grader = self.sandbox.command(&self.project_grader);
        let report: Value =
            self.ask(grader.arg(name).args(stage).args(["--json", "--program"]).args(&command))?;
        let stages = report["stages_passed"].as_array().into_iter().flatten();
        let mut lines: Vec<_> =
            stages.filter_map(|stage| Some(format!("ok    {}", stage.as_str()?))).collect();
        let stages_passed = lines.len();
        if report["passed"] == true {
            return Ok(Grade::new(Outcome::Passed, stages_passed, "", &lines.join("\n")));
        }
        let [stage, diagram, property, message, rule, replay] =
            ["stage", "diagram", "property", "message", "rule", "replay"]
                .map(|field| report["failure"][field].as_str().unwrap_or_default());
        let _ = fs::copy(self.sandbox.work().join(replay), page);
        lines.push(format!("FAIL  {stage}\n\n{diagram}\nBroken property: {property}\n{message}"));
        lines.push(format!("See PROTOCOL.md: {rule}"));
        let has_started = rule.starts_with("Rule");
        let last_line = message.lines().last().unwrap_or_default();
        let (outcome, problem) = if has_started {
            let numbers = rule.split(" (").next().unwrap_or_default().trim_end_matches('.');
            (Outcome::Failed, format!("{stage}: {property} ({})", numbers.to_lowercase()))
        } else if message.starts_with(CANNOT_START) && !command[0].contains('/') {
            // No code of the student has run.
            (Outcome::NoVerdict, format!("This machine lacks the program {}.", command[0]))
        } else {
            (Outcome::Failed, format!("{stage}: {property}: {last_line}"))
        };
        Ok(Grade::new(outcome, stages_passed, &problem, &lines.join("\n")))
    }

    /// Lets a script build its program, for which the grader's wait for a server would be too short.
    fn start_once(&self, name: &str, words: &[String]) -> Step<()> {
        let (program, arguments) =
            words.split_first().ok_or_else(|| unreadable("The recorded command is empty."))?;
        if program.starts_with("python") {
            return Ok(());
        }
        if self.sandbox.work().join(manifest(name)).exists() {
            // The script may well not use the skeleton in Rust.
            let _ = self.fetch(name);
        }
        let mut command = self.sandbox.command(program);
        // Whatever goes wrong here goes wrong again in the first stage, which explains it.
        let _ = limits::run(
            command.args(arguments).arg("--help"),
            &self.folder,
            self.limit.min(FIRST_START_LIMIT),
        );
        Ok(())
    }

    /// Downloads the dependencies. That runs no code of the student, and so may fill cargo's cache.
    fn fetch(&self, name: &str) -> Step<limits::Printed> {
        let mut cargo = Command::new(cargo());
        cargo.args(["fetch", "--quiet", "--target", "host-tuple", "--manifest-path"]);
        self.run(cargo.arg(self.sandbox.work().join(manifest(name))).current_dir(&self.root))
    }

    /// Returns the path of the package's program.
    fn build(&self, name: &str) -> Step<String> {
        let work = self.sandbox.work();
        if !work.join(manifest(name)).exists() {
            return Err(Grade::ungraded(
                Outcome::Missing,
                &format!("There is no file {}.", manifest(name)),
            ));
        }
        if !work.join("Cargo.lock").exists() {
            fs::copy(self.root.join("Cargo.lock"), work.join("Cargo.lock")).map_err(no_verdict)?;
        }
        // A missing or broken part of the workspace is no mistake in this project.
        if !work.join("Cargo.toml").exists() || !self.fetch(name)?.is_success {
            let workspace = format!(
                "[workspace]\nmembers = [\"projects/{name}\"]\nresolver = \"3\"\n[workspace.lints]\n"
            );
            fs::write(work.join("Cargo.toml"), workspace).map_err(no_verdict)?;
            let errors = self.fetch(name)?.errors;
            if errors.contains("download") || errors.contains("network") {
                return Err(no_verdict(errors));
            }
        }
        let mut cargo = self.sandbox.command(cargo());
        cargo.args([
            "build",
            "--quiet",
            "--offline",
            "--message-format",
            "json-render-diagnostics",
        ]);
        let printed = self.run(cargo.args(["--bins", "--manifest-path", &manifest(name)]))?;
        let events = printed.output.lines().flat_map(serde_json::from_str::<Value>);
        let mut programs: Vec<_> =
            events.filter_map(|event| Some(event["executable"].as_str()?.to_string())).collect();
        let has_name =
            |program: &String| Path::new(program).file_stem().is_some_and(|stem| stem == name);
        if programs.iter().any(has_name) {
            programs.retain(has_name);
        } else if !printed.is_success || programs.is_empty() {
            let problem = printed.errors.lines().find(|line| line.starts_with("error"));
            return Err(Grade::new(
                Outcome::DoesNotBuild,
                0,
                problem.unwrap_or("The package has no program."),
                &printed.errors,
            ));
        } else if programs.len() > 1 {
            let text =
                format!("The package has {} programs, and none is named {name}.", programs.len());
            return Err(Grade::ungraded(Outcome::Unclear, &text));
        }
        Ok(programs.remove(0))
    }
}

/// Whether a program has ended at a part of the first stage that the skeleton leaves open.
fn is_stub(project: &str, grade: &Grade) -> bool {
    let first = u8::from(project == "node");
    grade.outcome == Outcome::Failed
        && STUBS.iter().any(|stub| grade.text.contains(&format!("{stub} {first}:")))
}

fn manifest(project: &str) -> String {
    format!("projects/{project}/Cargo.toml")
}

fn cargo() -> OsString {
    env::var_os("CARGO").unwrap_or("cargo".into())
}
