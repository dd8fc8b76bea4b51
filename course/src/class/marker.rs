//! Grades one submission in one task.
//!
//! The files are first copied to one place. So a submission is never written to, its name reaches
//! no tool, and all builds share their dependencies.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use std::{env, result};

use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{Grade, Outcome, Task, Work, limits, replace};
use crate::grading::{self, Bench, with_progress};
use crate::lab::{self, Lab, Solution};
use crate::report::Report;
use crate::{Result, handout, tree};

/// The most that the graded files of one submission may have together.
const SUBMISSION_BYTES_MAX: u64 = 64 << 20;

/// The error is the grade of a submission that has got no further.
type Step<T> = result::Result<T, Grade>;

pub(super) struct Marker {
    root: PathBuf,
    /// `target/course/class`
    folder: PathBuf,
    /// Two classes at once would grade each other's files.
    _lock: File,
    /// For one build, and for one run of a grader.
    limit: Duration,
    project_grader: PathBuf,
    /// The lab whose grader has been built last.
    prepared: String,
}

impl Marker {
    pub(super) fn new(root: &Path, limit: Duration, tasks: &[Task]) -> Result<Marker> {
        let folder = grading::folder(root)?.join("class");
        fs::create_dir_all(&folder)?;
        let lock = File::create(folder.join("lock"))?;
        lock.try_lock().map_err(|error| format!("is another class being graded? {error}"))?;
        let mut project_grader = PathBuf::new();
        for task in tasks {
            let Work::Project { name, stage } = task.work else { continue };
            let text = fs::read_to_string(skeleton(root, name).join("README.md"))
                .map_err(|_| "grade the projects of a class in the full repository")?;
            let headings = text.lines().filter(|line| line.starts_with("## "));
            let stages: Vec<_> =
                headings.filter_map(|line| line.split('`').nth(1)).chain(["all"]).collect();
            if stage.is_some_and(|stage| !stages.contains(&stage)) {
                return Err(format!("the stages of {name} are {}", stages.join(", ")).into());
            }
            project_grader = handout::programs(root, "-p project-grader")?.remove(0);
        }
        let (root, prepared) = (root.into(), String::new());
        Ok(Marker { root, folder, _lock: lock, limit, project_grader, prepared })
    }

    /// Returns the grade, and whether it is new. `results` is the student's folder, which keeps it.
    pub(super) fn grade(
        &mut self,
        task: &Task,
        submission: &Path,
        results: &Path,
        label: &str,
    ) -> Result<(Grade, bool)> {
        let saved = results.join(task.name.replace(':', "-")).with_extension("json");
        let page = saved.with_extension("html");
        let hash = hash_of(task, submission);
        let input = (*hash.as_ref().unwrap_or(&0), self.limit.as_secs());
        let earlier = fs::read(&saved).ok().and_then(|json| serde_json::from_slice(&json).ok());
        if let Some(grade) = earlier.filter(|grade: &Grade| grade.still_holds(input)) {
            return Ok((grade, false));
        }
        let _ = fs::remove_file(&page);
        let step = match (hash, &task.work) {
            (Err(grade), _) => Err(grade),
            (_, Work::Lab(lab)) => {
                self.prepare(lab)?;
                with_progress(label, || self.lab(lab, submission))
            }
            (_, &Work::Project { name, stage }) => {
                with_progress(label, || self.project(name, stage, submission, &page))
            }
        };
        let (Ok(grade) | Err(grade)) = step;
        let grade = Grade { input, ..grade };
        replace(&saved, &serde_json::to_string_pretty(&grade)?)?;
        Ok((grade, true))
    }

    /// The first build takes longest, and must not count against the first student's limit.
    fn prepare(&mut self, lab: &Lab) -> Result<()> {
        if self.prepared != lab.name {
            Bench::lock(&self.root)?.build(&lab.grader, &Solution::new())??;
            self.prepared.clone_from(&lab.name);
        }
        Ok(())
    }

    fn lab(&self, lab: &Lab, submission: &Path) -> Step<Grade> {
        let copy = self.folder.join("lab");
        for (file, text) in lab.read(submission).map_err(unreadable)? {
            tree::write_if_changed(&copy.join(file), text.as_bytes()).map_err(no_verdict)?;
        }
        let mut grader = Command::new(env::current_exe().map_err(no_verdict)?);
        grader.args(["grade", &lab.name, "--json"]).arg(format!("--from={}", copy.display()));
        let report: Report = self.ask(grader.current_dir(&self.root))?;
        let (outcome, problem) = match (&report.compile_errors, report.failure()) {
            (Some(errors), _) => (Outcome::DoesNotBuild, errors.clone()),
            (_, Some((stage, verdict))) => {
                let property = verdict.property.as_deref().unwrap_or_default();
                (Outcome::Failed, format!("{stage}: {property}"))
            }
            _ => (Outcome::Passed, String::new()),
        };
        Ok(Grade::new(outcome, report.stages_passed, &problem, &report.to_string()))
    }

    fn project(&self, name: &str, stage: Option<&str>, from: &Path, page: &Path) -> Step<Grade> {
        let (copy, runs) = (self.folder.join("project"), self.folder.join("runs"));
        let mirror = || tree::mirror(from, &copy, &Solution::new());
        // The previous submission may have left a folder where this one has a file.
        if mirror().is_err() {
            let _ = fs::remove_dir_all(&copy);
            mirror().map_err(unreadable)?;
        }
        let program = self.program(name, &copy)?;
        let mut grader = Command::new(&self.project_grader);
        grader.arg(name).args(stage).args(["--json", "--program"]).args(&program);
        let report =
            self.ask::<Value>(grader.current_dir(&copy).env("CARGO_TARGET_DIR", &self.folder));
        let replay = report.as_ref().ok().and_then(|report| report["failure"]["replay"].as_str());
        let has_page = replay.is_some_and(|replay| fs::copy(replay, page).is_ok());
        // Each server of each failed scenario may have printed 64 MiB.
        let _ = fs::remove_dir_all(runs);

        let report = report?;
        let stages = report["stages_passed"].as_array().into_iter().flatten();
        let mut lines = vec![format!("Program: {}", program.join(" "))];
        lines.extend(stages.filter_map(|stage| Some(format!("ok    {}", stage.as_str()?))));
        let stages_passed = lines.len() - 1;
        if report["passed"] == true {
            return Ok(Grade::new(Outcome::Passed, stages_passed, "", &lines.join("\n")));
        }
        let [stage, diagram, property, message, rule] =
            ["stage", "diagram", "property", "message", "rule"]
                .map(|field| report["failure"][field].as_str().unwrap_or_default());
        lines.push(format!("FAIL  {stage}\n\n{diagram}\nBroken property: {property}\n{message}"));
        lines.push(format!("See PROTOCOL.md: {rule}"));
        let page = page.file_name().filter(|_| has_page);
        lines.extend(page.map(|page| format!("To step through the run, open {}.", page.display())));
        let problem = format!("{stage}: {property}");
        Ok(Grade::new(Outcome::Failed, stages_passed, &problem, &lines.join("\n")))
    }

    /// The command that starts the student's server. A handout has two skeletons, so the one with
    /// more new lines counts.
    fn program(&self, name: &str, copy: &Path) -> Step<Vec<String>> {
        let (own, python) = (format!("projects/{name}"), format!("{name}.py"));
        let new_lines = |file: &str| {
            let given = fs::read_to_string(skeleton(&self.root, name).join(file));
            let given: BTreeSet<_> = given.iter().flat_map(|text| text.lines()).collect();
            let text = fs::read(copy.join(&own).join(file)).ok()?;
            Some(
                String::from_utf8_lossy(&text).lines().filter(|line| !given.contains(line)).count(),
            )
        };
        if copy.join(&own).join("run.sh").is_file() {
            return Ok(vec!["sh".into(), format!("{own}/run.sh")]);
        }
        match (new_lines(&python), new_lines("src/main.rs")) {
            (None, None) => {
                let text = format!("The folder {own} has no run.sh, {python} or src/main.rs.");
                Err(Grade::ungraded(Outcome::Missing, &text))
            }
            (in_python, in_rust) if in_python >= in_rust => {
                Ok(vec!["python3".into(), "-B".into(), format!("{own}/{python}")])
            }
            _ => Ok(vec![self.build(name, copy)?]),
        }
    }

    fn build(&self, name: &str, copy: &Path) -> Step<String> {
        let mut cargo = Command::new(env::var_os("CARGO").unwrap_or("cargo".into()));
        cargo.args(["build", "--quiet", "--message-format", "json-render-diagnostics"]);
        cargo.args(["--package", name, "--bin", name, "--manifest-path", "Cargo.toml"]);
        cargo.arg("--target-dir").arg(self.folder.join("build")).current_dir(copy);
        let printed = self.run(&mut cargo)?;
        let mut events = printed.output.lines().flat_map(serde_json::from_str::<Value>);
        let program = events.find_map(|event| Some(event["executable"].as_str()?.to_string()));
        program.ok_or_else(|| {
            let problem = printed.errors.lines().find(|line| line.starts_with("error"));
            Grade::new(Outcome::DoesNotBuild, 0, problem.unwrap_or_default(), &printed.errors)
        })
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

fn skeleton(root: &Path, project: &str) -> PathBuf {
    root.join("course/handout/projects").join(project)
}

/// A hash of the files that count for the task.
fn hash_of(task: &Task, submission: &Path) -> Step<u64> {
    if !submission.is_dir() {
        return Err(Grade::ungraded(Outcome::Unreadable, "It is no folder. Is it an archive?"));
    }
    let files: Vec<_> = match task.work {
        Work::Lab(lab) => lab.files.iter().map(|file| lab::locate(submission, file)).collect(),
        Work::Project { .. } => {
            let sources = tree::sources(submission).map_err(unreadable)?;
            sources.iter().map(|file| submission.join(file)).collect()
        }
    };
    let (mut hasher, mut bytes) = (DefaultHasher::new(), 0);
    for file in files {
        let name = file.strip_prefix(submission).unwrap_or(&file);
        // A link could lead to the solution, and a pipe would never end.
        let metadata = file.symlink_metadata().ok().filter(fs::Metadata::is_file);
        let missing = format!("There is no file {}.", name.display());
        bytes += metadata.ok_or_else(|| Grade::ungraded(Outcome::Missing, &missing))?.len();
        if bytes > SUBMISSION_BYTES_MAX {
            let limit = SUBMISSION_BYTES_MAX >> 20;
            return Err(unreadable(format!("Its files have more than {limit} MiB.")));
        }
        (name, fs::read(&file).map_err(unreadable)?).hash(&mut hasher);
    }
    Ok(hasher.finish())
}

fn unreadable(error: impl ToString) -> Grade {
    Grade::ungraded(Outcome::Unreadable, &error.to_string())
}

fn no_verdict(error: impl ToString) -> Grade {
    Grade::ungraded(Outcome::NoVerdict, &error.to_string())
}
