//! Grades one submission in one task.
//!
//! The files are first copied. So a submission is never written to, and its name reaches no tool.

mod project;

use std::env;
use std::fs::{self, File, TryLockError};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use serde::de::DeserializeOwned;

use super::search::{self, Found};
use super::upload::{Files, Upload};
use super::{Grade, Outcome, SUBMISSION_BYTES_MAX, Step, Task, Work, limits, replace};
use crate::given::Given;
use crate::grading::{self, Bench, with_progress};
use crate::lab::{Lab, Solution};
use crate::report::Report;
use crate::sandbox::Sandbox;
use crate::{Result, handout, tree};

/// A part of each hash. Raise it when a saved grade may be wrong, so that none is kept.
const EDITION: u32 = 3;

const IS_BUSY: &str = "another `make grade-class` or `make submit` is running in this folder. \
    Run this again when it has ended.";

pub(super) struct Marker {
    root: PathBuf,
    /// `target/course/class`
    pub(super) folder: PathBuf,
    /// Two classes at once would grade each other's files.
    _lock: File,
    pub(super) sandbox: Sandbox,
    given: Given,
    /// For one build, and for one run of a grader.
    limit: Duration,
    /// The lab whose grader has been built last.
    prepared: String,
    project_grader: PathBuf,
}

impl Marker {
    pub(super) fn new(root: &Path, labs: &[Lab], limit: Duration) -> Result<Marker> {
        let folder = grading::folder(root)?.join("class");
        fs::create_dir_all(&folder)?;
        let folder = if cfg!(unix) { folder.canonicalize()? } else { folder };
        let lock = File::create(folder.join("lock"))?;
        lock.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => IS_BUSY.into(),
            TryLockError::Error(error) => format!("{} cannot be locked: {error}", folder.display()),
        })?;
        Ok(Marker {
            root: root.into(),
            sandbox: Sandbox::new(&folder.join("sandbox"))?,
            folder,
            _lock: lock,
            given: Given::load(root, labs)?,
            limit,
            prepared: String::new(),
            project_grader: PathBuf::new(),
        })
    }

    /// Returns the grade, and whether it is new. `results` is the student's folder, which keeps it.
    pub(super) fn grade(
        &mut self,
        task: &Task,
        upload: &Upload,
        results: &Path,
        label: &str,
    ) -> Result<(Grade, bool)> {
        let saved = task.saved_in(results);
        let page = saved.with_extension("html");
        let found = self.find(task, upload);
        let input = (found.as_ref().map_or(0, |(hash, ..)| *hash), self.limit.as_secs());
        if let Some(grade) =
            Grade::load(&saved).filter(|grade| found.is_ok() && grade.still_holds(input))
        {
            return Ok((grade, false));
        }
        let _ = fs::remove_file(&page);
        let mut grade = match found {
            Err(grade) => grade,
            Ok((_, files, found)) => {
                self.prepare(task)?;
                let (Ok(grade) | Err(grade)) = with_progress(label, || match &task.work {
                    Work::Lab(lab) => self.lab(lab, &files),
                    Work::Project { name, stage } => {
                        self.project(name, stage.as_deref(), &found[0], &page)
                    }
                });
                self.sandbox.clear()?;
                Grade { text: heading(&found) + &grade.text, ..grade }
            }
        };
        grade.input = input;
        replace(&saved, &serde_json::to_string_pretty(&grade)?)?;
        Ok((grade, true))
    }

    /// Notes in a saved grade whether `upload` still has the graded work. Runs no grader.
    pub(super) fn review(&self, task: &Task, upload: &Upload, results: &Path) -> Result<()> {
        let saved = task.saved_in(results);
        let Some(mut grade) = Grade::load(&saved) else { return Ok(()) };
        match self.find(task, upload) {
            // The result is the same, but its text names the files of this upload.
            Err(present) if present.outcome == grade.outcome => grade = present,
            found => grade.is_outdated = !found.is_ok_and(|(hash, ..)| hash == grade.input.0),
        }
        replace(&saved, &serde_json::to_string_pretty(&grade)?)
    }

    /// The hash, the files and the places of a task's work.
    fn find(&self, task: &Task, upload: &Upload) -> Step<(u64, Files, Vec<Found>)> {
        let found = match task.work {
            Work::Lab(lab) => search::lab(upload, lab, &self.given)?,
            Work::Project { name, .. } => vec![search::project(upload, name, &self.given)?],
        };
        let files: Files = found.iter().flat_map(|found| found.files.clone()).collect();
        Ok((hash_of(&files)?, files, found))
    }

    /// The first build of a grader takes longest, and must not count against a student's limit.
    fn prepare(&mut self, task: &Task) -> Result<()> {
        match task.work {
            Work::Lab(lab) if self.prepared != lab.name => {
                let built = Bench::lock(&self.root)?.build(&lab.grader, &Solution::new())?;
                // A student's own errors get a grade.
                if !handout::is_of_a_student(&self.root) {
                    built?;
                }
                self.prepared.clone_from(&lab.name);
            }
            Work::Project { .. } if self.project_grader.as_os_str().is_empty() => {
                self.project_grader = project::grader(&self.root)?;
            }
            _ => {}
        }
        Ok(())
    }

    /// Compiling a lab runs none of its code, so all students share the [`Bench`] for that.
    fn lab(&self, lab: &Lab, files: &Files) -> Step<Grade> {
        let copy = self.folder.join("lab");
        let _ = fs::remove_dir_all(&copy);
        copy_files(files, &copy)?;
        for (path, file) in files {
            fs::read_to_string(file)
                .map_err(|error| unreadable(format!("{}: {error}", path.display())))?;
        }
        let mut grader = Command::new(env::current_exe().map_err(no_verdict)?);
        grader.args(["grade", &lab.name, "--json"]).arg(format!("--from={}", copy.display()));
        grader.arg(format!("--sandbox={}", self.folder.join("sandbox").display()));
        let report: Report = self.ask(grader.current_dir(&self.root))?;
        let (outcome, problem) = match (&report.compile_errors, report.failure()) {
            (Some(errors), _) => (Outcome::DoesNotBuild, errors.clone()),
            (_, Some((stage, verdict))) => {
                let property = verdict.property.as_deref().unwrap_or_default();
                let rule = verdict.rule.map_or_default(|rule| format!(" (rule {rule})"));
                (Outcome::Failed, format!("{stage}: {property}{rule}"))
            }
            _ => (Outcome::Passed, String::new()),
        };
        Ok(Grade::new(outcome, report.stages_passed, &problem, &report.to_string()))
    }

    /// Runs a grader, and reads its JSON.
    fn ask<T: DeserializeOwned>(&self, grader: &mut Command) -> Step<T> {
        let printed = self.run(grader)?;
        serde_json::from_str(&printed.output).map_err(|_| no_verdict(printed.errors))
    }

    fn run(&self, command: &mut Command) -> Step<limits::Printed> {
        let result = limits::run(command, &self.folder, self.limit).map_err(no_verdict)?;
        result.map_err(|reason| Grade::ungraded(Outcome::Stopped, &reason))
    }
}

fn heading(found: &[Found]) -> String {
    let places: Vec<_> = found.iter().map(|found| search::shown(&found.place)).collect();
    format!("Graded: {}\n", places.join(", "))
}

fn copy_files(files: &Files, folder: &Path) -> Step<()> {
    for (path, file) in files {
        let (mut bytes, copy) = (fs::read(file).map_err(unreadable)?, folder.join(path));
        // A shell would take a carriage return or a byte order mark for a part of a word.
        if search::has_extension(path, "sh")
            && let Ok(text) = str::from_utf8(&bytes)
        {
            bytes = text.trim_start_matches('\u{feff}').replace("\r\n", "\n").into();
        }
        tree::write_if_changed(&copy, &bytes).map_err(no_verdict)?;
        if tree::is_executable(file) || bytes.starts_with(b"#!") {
            tree::make_executable(&copy).map_err(no_verdict)?;
        }
    }
    Ok(())
}

pub(super) fn hash_of(files: &Files) -> Step<u64> {
    let (mut hasher, mut bytes) = (DefaultHasher::new(), 0);
    EDITION.hash(&mut hasher);
    for (path, file) in files {
        bytes += file.metadata().map_err(unreadable)?.len();
        if bytes > SUBMISSION_BYTES_MAX {
            let limit = SUBMISSION_BYTES_MAX >> 20;
            return Err(unreadable(format!("Its files have more than {limit} MiB.")));
        }
        (path, fs::read(file).map_err(unreadable)?).hash(&mut hasher);
    }
    Ok(hasher.finish())
}

fn unreadable(error: impl ToString) -> Grade {
    Grade::ungraded(Outcome::Unreadable, &error.to_string())
}

fn no_verdict(error: impl ToString) -> Grade {
    Grade::ungraded(Outcome::NoVerdict, &error.to_string())
}
