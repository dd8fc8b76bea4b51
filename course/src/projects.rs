//! Grades the grader of the projects: the real code must pass each stage, and each mistake be named.

#![expect(clippy::disallowed_methods, reason = "it times child processes")]

use std::collections::BTreeMap;
use std::path::{self, Path, PathBuf};
use std::process::Command;
use std::time::Instant;
use std::{env, fs, thread};

use serde::Deserialize;

use crate::Result;
use crate::grading::Bench;
use crate::lab::Solution;

/// The mistakes, by project and stage.
type Projects = BTreeMap<String, BTreeMap<String, Vec<Mistake>>>;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Mistake {
    name: String,
    file: PathBuf,
    replace: String,
    with: String,
    says: String,
    /// The rule that the report must name alone. ` or ` separates rules between which a race decides.
    rule: String,
    /// Only the check of all mistakes builds it.
    #[serde(default)]
    is_extra: bool,
}

impl Mistake {
    fn apply(&self, root: &Path) -> Result<Solution> {
        let text = fs::read_to_string(root.join(&self.file))?.replace("\r\n", "\n");
        if text.matches(&self.replace).count() != 1 {
            return Err(
                format!("{} replaces a text that does not occur exactly once", self.name).into()
            );
        }
        Ok([(self.file.clone(), text.replace(&self.replace, &self.with))].into())
    }
}

fn projects(root: &Path) -> Result<Projects> {
    Ok(toml::from_str(&fs::read_to_string(root.join("course/projects/mistakes.toml"))?)?)
}

/// Grades the real code and each mistake `rounds` times. The stages run side by side.
pub(crate) fn check(root: &Path, rounds: usize, has_extras: bool) -> Result<bool> {
    let target = env::var_os("CARGO_TARGET_DIR").map_or(root.join("target"), PathBuf::from);
    let folder = path::absolute(target.join("projects"))?;
    let bench = Bench::lock(root)?;
    fs::create_dir_all(&folder)?;
    let build = |package: &str, name: &str, solution: Solution| -> Result<PathBuf> {
        println!("building {name}");
        let built = bench.build(&["--package", package], &solution)??;
        let program = folder.join(name).with_extension(env::consts::EXE_EXTENSION);
        fs::copy(built, &program)?;
        Ok(program)
    };
    let grader = &crate::handout::programs(root, "-p project-grader")?.remove(0);
    let (projects, mut queues) = (projects(root)?, Vec::new());
    for (project, stages) in &projects {
        let package = if project == "node" { "textbook" } else { "textbook-raft" };
        let server = build(package, package, Solution::new())?;
        for (stage, mistakes) in stages {
            let mut programs = vec![(server.clone(), None)];
            for mistake in mistakes.iter().filter(|mistake| has_extras || !mistake.is_extra) {
                programs
                    .push((build(package, &mistake.name, mistake.apply(root)?)?, Some(mistake)));
            }
            queues.push(([project.as_str(), stage], programs));
        }
    }
    drop(bench);
    thread::scope(|scope| {
        let threads = queues.iter().map(|(stage, programs)| {
            let runs = (0..rounds).flat_map(move |_| programs);
            let verdicts = runs.map(|(program, mistake)| grade(grader, *stage, program, *mistake));
            scope.spawn(|| verdicts.filter(|is_right| !is_right).count())
        });
        let started: Vec<_> = threads.collect();
        Ok(started.into_iter().all(|thread| matches!(thread.join(), Ok(0))))
    })
}

/// Prints a line, and the whole report if it is not the expected one.
fn grade(grader: &Path, stage: [&str; 2], program: &Path, mistake: Option<&Mistake>) -> bool {
    let start = Instant::now();
    let output = Command::new(grader).args(stage).arg("--program").arg(program).output();
    let output = output.expect("the grader has just been built");
    let report = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    let failure = report.split("Broken property: ").nth(1).unwrap_or_default();
    let (expected, is_right) = match mistake {
        Some(Mistake { name, says, rule, .. }) => {
            let is_named = |rule| {
                [" ", ".\n"].iter().any(|end| failure.contains(&format!(": Rule {rule}{end}")))
            };
            let names_it = rule.split(" or ").any(is_named);
            (
                format!("{name} breaks rule {rule} with \"{says}\""),
                names_it && failure.contains(says),
            )
        }
        None => ("real passes".into(), output.status.success()),
    };
    let line = format!("{:>2} s  {} / {expected}", start.elapsed().as_secs(), stage.join(" "));
    if is_right {
        println!("ok    {line}");
    } else {
        println!("WRONG {line} was expected, but the report is:\n{report}");
    }
    is_right
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_stage_has_two_mistakes_that_still_apply() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        for (project, stages) in projects(&root).unwrap() {
            let task = root.join(format!("course/handout/projects/{project}/README.md"));
            let task = fs::read_to_string(task).unwrap();
            let headings = task.lines().filter(|line| line.starts_with("## "));
            let names: Vec<_> = headings.filter_map(|line| line.split('`').nth(1)).collect();
            assert_eq!(names.len(), stages.len());
            for name in names {
                assert!(stages[name].len() >= 2, "{name}");
                stages[name].iter().for_each(|mistake| drop(mistake.apply(&root).unwrap()));
            }
        }
    }
}
