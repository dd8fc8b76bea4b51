//! Grades a folder of submissions into a table, and a report for each student.
//!
//! Each grade is saved at once, with a hash of the files that it is about. So a run that is started
//! again grades only what is new or has changed.

mod limits;
mod marker;
mod table;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::lab::Lab;
use crate::{Result, USAGE};
use marker::Marker;

const DEFAULT_LIMIT: Duration = Duration::from_secs(900);
/// The most of one task's text that a report shows.
const TEXT_CHARS_MAX: usize = 50_000;

/// What is graded, under the name that the teacher has typed.
struct Task<'a> {
    name: &'a str,
    work: Work<'a>,
}

enum Work<'a> {
    Lab(&'a Lab),
    Project { name: &'a str, stage: Option<&'a str> },
}

#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
enum Outcome {
    Passed,
    Failed,
    DoesNotBuild,
    Missing,
    Unreadable,
    /// It has run for the whole limit, or has printed too much.
    Stopped,
    /// The grader itself has failed, so the next run tries again.
    NoVerdict,
}

/// One student's result in one task.
#[derive(Serialize, Deserialize)]
struct Grade {
    outcome: Outcome,
    stages_passed: usize,
    /// One line for the table.
    problem: String,
    /// The text for the student.
    text: String,
    /// A hash of the graded files, and the limit in seconds.
    input: (u64, u64),
}

struct Student {
    /// The name of the submission's folder, and of the student's folder in the results.
    name: OsString,
    /// By task. The table shows only those that this run has made or confirmed.
    grades: BTreeMap<String, Grade>,
}

impl Outcome {
    fn words(self) -> &'static str {
        match self {
            Outcome::Passed => "passed",
            Outcome::Failed => "failed",
            Outcome::DoesNotBuild => "does not build",
            Outcome::Missing => "missing",
            Outcome::Unreadable => "unreadable",
            Outcome::Stopped => "stopped",
            Outcome::NoVerdict => "no verdict",
        }
    }
}

impl Grade {
    fn new(outcome: Outcome, stages_passed: usize, problem: &str, text: &str) -> Grade {
        let mut shown: String = text.chars().take(TEXT_CHARS_MAX).collect();
        if shown.len() < text.len() {
            shown += "\n[The rest is left out.]";
        }
        let problem = problem.lines().next().unwrap_or_default().chars().take(200).collect();
        Grade { outcome, stages_passed, problem, text: shown, input: (0, 0) }
    }

    /// The grade of a submission that no stage has judged.
    fn ungraded(outcome: Outcome, text: &str) -> Grade {
        Grade::new(outcome, 0, text, text)
    }

    fn still_holds(&self, (files, limit): (u64, u64)) -> bool {
        match self.outcome {
            Outcome::NoVerdict | Outcome::Missing | Outcome::Unreadable => false,
            Outcome::Stopped => self.input == (files, limit),
            _ => self.input.0 == files,
        }
    }
}

impl<'a> Task<'a> {
    fn parse(name: &'a str, labs: &'a [Lab]) -> Result<Task<'a>> {
        let (first, stage) = name.split_once(':').map_or((name, None), |(a, b)| (a, Some(b)));
        let work = match labs.iter().find(|lab| lab.name == name) {
            Some(lab) => Work::Lab(lab),
            None if ["node", "raft"].contains(&first) => Work::Project { name: first, stage },
            None => {
                let labs: Vec<_> = labs.iter().map(|lab| lab.name.as_str()).collect();
                let all = labs.join(", ") + ", node, raft, and PROJECT:STAGE";
                return Err(format!("{name} is no task; TASKS takes {all}").into());
            }
        };
        Ok(Task { name, work })
    }
}

/// Returns whether every submission has a verdict, whether it has passed or not.
pub(crate) fn grade(root: &Path, labs: &[Lab], args: &[&str]) -> Result<bool> {
    let (mut from, mut to, mut limit) = ("", "student/grades", DEFAULT_LIMIT);
    let mut tasks: Vec<Task> = Vec::new();
    for arg in args {
        match arg.split_once('=') {
            Some(("--from", folder)) => from = folder,
            Some(("--to", folder)) if !folder.is_empty() => to = folder,
            Some(("--limit", seconds)) => {
                let seconds = seconds.parse().ok().filter(|seconds| *seconds > 0);
                limit = Duration::from_secs(seconds.ok_or("LIMIT is a number of seconds")?);
            }
            Some(_) => return Err(USAGE.into()),
            None if tasks.iter().any(|task| task.name == *arg) => {}
            None => tasks.push(Task::parse(arg, labs)?),
        }
    }
    if tasks.is_empty() {
        let small = labs.iter().filter(|lab| lab.is_in_textbook()).map(|lab| lab.name.as_str());
        let names = small.chain(["node", "raft:all"]);
        tasks = names.map(|name| Task::parse(name, labs)).collect::<Result<_>>()?;
    }
    let (from, to) = (Path::new(from), Path::new(to));
    let mut students = students(from)?;
    let mut marker = Marker::new(root, limit, &tasks)?;
    if resolve(to)?.starts_with(from.canonicalize()?) {
        return Err("TO must not lie in the folder of the submissions".into());
    }
    fs::create_dir_all(to).map_err(|error| format!("{}: {error}", to.display()))?;
    grade_all(&mut marker, &tasks, &mut students, (from, to))?;

    let grades = students.iter().flat_map(|student| student.grades.values());
    let open = grades.filter(|grade| grade.outcome == Outcome::NoVerdict).count();
    println!("The table is {}.", to.join(table::FILE).display());
    println!("The reports are in {}.", to.join("reports").display());
    if open > 0 {
        println!("{open} of the grades have no verdict. See their reports, and run this again.");
    }
    Ok(open == 0)
}

/// One task after the other, because then each build differs from the last one in a file or two.
fn grade_all(
    marker: &mut Marker,
    tasks: &[Task],
    students: &mut [Student],
    (from, to): (&Path, &Path),
) -> Result<()> {
    let all = tasks.len() * students.len();
    for (done, task) in tasks.iter().enumerate() {
        for index in 0..students.len() {
            let number = done * students.len() + index + 1;
            let student = &mut students[index];
            let folder = to.join("reports").join(&student.name);
            fs::create_dir_all(&folder)?;
            let label = format!("[{number}/{all}] {}, {}", task.name, student.shown_name());
            let (grade, is_new) = marker.grade(task, &from.join(&student.name), &folder, &label)?;
            let age = if is_new { "" } else { " (unchanged)" };
            println!("{label}: {}{age}", grade.outcome.words());
            student.grades.insert(task.name.into(), grade);
            replace(&folder.join("report.txt"), &student.report(tasks))?;
            replace(&to.join(table::FILE), &table::write(tasks, students))?;
        }
    }
    Ok(())
}

impl Student {
    fn shown_name(&self) -> String {
        self.name.to_string_lossy().replace(char::is_control, " ")
    }

    fn report(&self, tasks: &[Task]) -> String {
        let graded = tasks.iter().filter_map(|task| Some((task.name, self.grades.get(task.name)?)));
        let parts = graded.map(|(task, grade)| {
            format!("\n== {task}: {} ==\n\n{}\n", grade.outcome.words(), grade.text.trim_end())
        });
        // What a student's code prints must not steer the terminal of whoever reads this.
        let text: String = parts.collect();
        self.shown_name() + "\n" + &text.replace(|c: char| c.is_control() && c != '\n', " ")
    }
}

/// One for each folder in `from`, in the order of their names.
fn students(from: &Path) -> Result<Vec<Student>> {
    let entries = from.read_dir().map_err(|error| {
        format!("FROM must name a folder of submissions, and '{}' is none: {error}", from.display())
    })?;
    let mut students = Vec::new();
    for entry in entries {
        let entry = entry?;
        let name = entry.file_name();
        if name.as_encoded_bytes().starts_with(b".") || name == "__MACOSX" {
            continue;
        }
        // An archive that nobody has unpacked gets its row too.
        students.push(Student { name, grades: BTreeMap::new() });
    }
    if students.is_empty() {
        return Err(format!("{} has no submission", from.display()).into());
    }
    students
        .sort_by_cached_key(|student| (student.shown_name().to_lowercase(), student.name.clone()));
    Ok(students)
}

/// The real path of a folder that need not exist yet.
fn resolve(folder: &Path) -> Result<PathBuf> {
    let folder = std::path::absolute(folder)?;
    let real = folder
        .ancestors()
        .find_map(|start| Some(start.canonicalize().ok()?.join(folder.strip_prefix(start).ok()?)));
    Ok(real.unwrap_or(folder))
}

/// Writes a file so that an interruption leaves either its old text or the new one.
fn replace(file: &Path, text: &str) -> Result<()> {
    let partial = file.with_extension("partial");
    let result = fs::write(&partial, text).and_then(|()| fs::rename(&partial, file));
    Ok(result.map_err(|error| format!("{}: {error}", file.display()))?)
}
