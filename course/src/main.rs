//! Hands out and grades the programming labs. `course/book/labs.md` is the manual.
//!
//! A lab is cut from the real sources by [`markers`], so it cannot go stale. Grading builds the lab's
//! grader in a mirror of the workspace ([`tree`]) into which the student's files are laid. So neither
//! the real sources nor the student's copy is ever written to.

mod check;
mod class;
mod given;
mod grading;
mod handout;
mod lab;
mod markers;
mod projects;
mod report;
mod sandbox;
mod submit;
mod tree;

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::{env, fs, panic};

use grading::Bench;
use lab::Lab;
use sandbox::Sandbox;

/// Every error ends the program, so its text is all that matters.
type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

const USAGE: &str = "\
usage: make labs
       make lab LAB=NAME
       make grade LAB=NAME [FROM=FOLDER] [JSON=1] [REPLAY=STAGE:RUN]
       make submit [TASKS=\"NAME ...\"] [NODE=PROGRAM] [RAFT=PROGRAM]
       make grade-class FROM=FOLDER|ZIP [TASKS=\"NAME ...\"] [TO=FOLDER] [LIMIT=SECONDS]
       make labs-check [LAB=NAME]
       make handout [TO=FOLDER]
       make projects-check [ROUNDS=NUMBER]";

/// The task, at the top of a student's copy.
const TASK: &str = "TASK.md";

/// The exit code is 0 for a pass, 1 for a failure, and 2 if there is no verdict.
fn main() -> ExitCode {
    // `println!` panics when a reader such as `head` has left. That ends the program, but is no news.
    let report = panic::take_hook();
    panic::set_hook(Box::new(move |panic| {
        let message = panic.payload_as_str().unwrap_or_default();
        if !message.starts_with("failed printing to stdout: Broken pipe") {
            report(panic);
        }
    }));
    let args: Vec<_> = env::args_os().skip(1).map(|arg| arg.display().to_string()).collect();
    match run(&args.iter().map(String::as_str).collect::<Vec<_>>()) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::from(1),
        Err(error) => {
            eprintln!("course: {error}");
            ExitCode::from(2)
        }
    }
}

fn run(args: &[&str]) -> Result<bool> {
    let root = Path::new(".");
    let labs = Lab::all(root)?;
    let find = |name: &str| {
        let names: Vec<_> = labs.iter().map(|lab| lab.name.as_str()).collect();
        let lab = labs.iter().find(|lab| lab.name == name);
        lab.ok_or_else(|| format!("LAB must be one of: {}", names.join(", ")))
    };
    match *args {
        ["list"] => labs.iter().for_each(|lab| println!("{:<18}{}", lab.name, lab.title)),
        ["start", name] => println!("{}", start(root, find(name)?)?),
        ["grade", name, ref options @ ..] => return grade(root, find(name)?, options),
        ["grade-class", ref options @ ..] => return class::grade(root, &labs, options),
        ["submit", ref options @ ..] => return submit::submit(root, &labs, options),
        ["check"] | ["check", ""] => return check::check(root, labs.iter()),
        ["check", name] => return check::check(root, [find(name)?].into_iter()),
        ["check-projects", rounds, ref all @ ..] if matches!(all, [] | ["--all"]) => {
            return projects::check(root, rounds.parse().or(Err(USAGE))?, !all.is_empty());
        }
        ["handout", folder] => {
            handout::write(root, &labs, folder.as_ref())?;
            println!("The handout is in {folder}. Begin with its README.md.");
        }
        _ => return Err(USAGE.into()),
    }
    Ok(true)
}

/// Makes the student's copy, unless there is one. Returns what to tell the student.
fn start(root: &Path, lab: &Lab) -> Result<String> {
    let copy = format!("student/{}", lab.name);
    if root.join(&copy).symlink_metadata().is_ok() {
        return Ok(format!("{copy} exists, and stays as it is. To start again, rename it first."));
    }
    // Made under another name, so that an interrupted copy never passes for a student's work.
    let partial = root.join(format!("student/.{}.partial", lab.name));
    if lab.is_in_textbook() {
        tree::copy_small_lab(root, &partial, lab)?;
    } else {
        tree::mirror(root, &partial, &lab.empty(root)?)?;
    }
    // The copy is one folder nearer to the lessons than the lab's own folder is.
    let task = fs::read_to_string(lab.folder.join("README.md"))?;
    fs::write(partial.join(TASK), task.replace("](../../../", "](../../"))?;
    fs::rename(partial, root.join(&copy))?;

    let files: Vec<_> = lab.files.iter().map(|file| format!("{copy}/{}", file.display())).collect();
    let (files, name) = (files.join("\n        "), &lab.name);
    Ok(format!("Read    {copy}/{TASK}\nFill in {files}\nThen    make grade LAB={name}"))
}

fn grade(root: &Path, lab: &Lab, options: &[&str]) -> Result<bool> {
    // The copy has a Makefile too, so a student may well be inside it.
    let is_inside_copy = handout::is_of_a_student(root);
    let mut from = if is_inside_copy { root.into() } else { Path::new("student").join(&lab.name) };
    let (mut as_json, mut replay, mut sandbox) = (false, None, None);
    for option in options {
        match option.split_once('=') {
            None if *option == "--json" => as_json = true,
            Some(("--from", folder)) => from = folder.into(),
            // Only the grading of a class passes this.
            Some(("--sandbox", folder)) => sandbox = Some(Sandbox::new(folder.as_ref())?),
            Some(("--replay", run)) => replay = Some(run.split_once(':').ok_or(USAGE)?),
            _ => return Err(USAGE.into()),
        }
    }
    if !from.is_dir() {
        let (from, name) = (from.display(), &lab.name);
        return Err(format!("there is no folder {from}; begin with: make lab LAB={name}").into());
    }
    let mut bench = Bench::lock(root)?;
    bench.sandbox = sandbox;
    let report = bench.grade(lab, &lab.read(&from)?, replay)?;
    if as_json {
        println!("{}", serde_json::to_string_pretty(&report)?);
    } else {
        // The compiler names the files as they are in the workspace, where the solution is.
        let in_copy = |text: String, file: &PathBuf| {
            let path = from.join(file);
            text.replace(&file.display().to_string(), &path.display().to_string())
        };
        print!("{}", lab.files.iter().fold(report.to_string(), in_copy));
    }
    Ok(report.passed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lab_is_handed_out_once_and_changes_no_source() {
        let root = tempfile::tempdir().unwrap();
        let (root, source) = (root.path(), "fn f() {\n// LAB x: Do.\nsecret()\n// END LAB\n}\n");
        let manifest =
            "title = 'X'\norder = 1\nfiles = ['src/x.rs']\ngrader = []\nstage = []\nwrong = []";
        for (file, text) in [
            ("src/x.rs", source),
            ("course/labs/x/lab.toml", manifest),
            ("course/labs/x/README.md", "# X"),
        ] {
            tree::write_if_changed(&root.join(file), text.as_bytes()).unwrap();
        }
        let (lab, work) = (&Lab::all(root).unwrap()[0], root.join("student/x/src/x.rs"));

        start(root, lab).unwrap();
        assert!(!fs::read_to_string(&work).unwrap().contains("secret"));
        fs::write(&work, "an evening's work").unwrap();
        assert!(start(root, lab).unwrap().contains("stays as it is"));
        assert_eq!(fs::read_to_string(&work).unwrap(), "an evening's work");
        assert_eq!(fs::read_to_string(root.join("src/x.rs")).unwrap(), source);
    }
}
