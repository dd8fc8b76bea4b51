//! A lab as `course/labs/NAME/lab.toml` describes it, and the versions of its files.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde::Deserialize;

use crate::report::Verdict;
use crate::{Result, markers};

/// The text of each of a lab's files, by its path in the workspace.
pub(crate) type Solution = BTreeMap<PathBuf, String>;

/// The folder of the small programs other than the textbook.
const PROGRAMS: &str = "course/programs";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Lab {
    #[serde(skip)]
    pub(crate) name: String,
    #[serde(skip)]
    pub(crate) folder: PathBuf,
    pub(crate) title: String,
    /// Its position in the list of labs.
    order: u32,
    /// The files with markers. Nothing else is taken from a student's copy.
    pub(crate) files: Vec<PathBuf>,
    /// The arguments with which `cargo build` makes the grader.
    pub(crate) grader: Vec<String>,
    /// Whether the grader reads a seal from its input, and repeats it in its verdict.
    #[serde(default)]
    pub(crate) sealed: bool,
    /// The time limit of one stage.
    #[serde(default = "default_seconds")]
    pub(crate) seconds: u64,
    #[serde(rename = "stage")]
    pub(crate) stages: Vec<Stage>,
    /// For each rule of the task, from the first: phrases of the grader that mean that it is broken.
    #[serde(default)]
    rules: Vec<Vec<String>>,
    #[serde(default)]
    pub(crate) wrong: Vec<Wrong>,
    #[serde(default)]
    pub(crate) right: Vec<Right>,
}

fn default_seconds() -> u64 {
    20
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Stage {
    pub(crate) name: String,
    /// One sentence for the student.
    pub(crate) checks: String,
}

/// A typical mistake: one replacement in the real code, and how the grader must answer it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Wrong {
    pub(crate) name: String,
    /// The number of the task's rule that it breaks, which the report must name.
    pub(crate) rule: Option<usize>,
    /// By default the lab's first file.
    file: Option<PathBuf>,
    replace: String,
    with: String,
    /// The stage that must fail.
    pub(crate) stage: String,
    /// Words that the failure must contain.
    pub(crate) says: String,
}

/// A correct solution of another shape than the real code. It shows that the grader judges behaviour.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Right {
    pub(crate) name: String,
    /// The code of each region, in the order of [`Lab::regions`].
    pub(crate) parts: Vec<String>,
}

impl Lab {
    /// The labs of the workspace at `root`, in their order.
    pub(crate) fn all(root: &Path) -> Result<Vec<Lab>> {
        let folders = root.join("course/labs").read_dir();
        let mut labs = Vec::new();
        for entry in folders.map_err(|_| "run this in the folder with the Makefile")? {
            let entry = entry?;
            if entry.path().is_dir() {
                let manifest = entry.path().join("lab.toml");
                let lab: Lab = toml::from_str(&read(&manifest)?).map_err(|e| at(&manifest, e))?;
                let name = entry.file_name().display().to_string();
                labs.push(Lab { name, folder: entry.path(), ..lab });
            }
        }
        labs.sort_by_key(|lab| lab.order);
        Ok(labs)
    }

    /// Whether the lab needs only the small programs, and not the server.
    pub(crate) fn is_in_textbook(&self) -> bool {
        self.files.iter().all(|file| file.starts_with("textbook") || file.starts_with(PROGRAMS))
    }

    /// The number of the rule that a verdict is about. The longest phrase decides, as the most exact one.
    pub(crate) fn rule_of(&self, verdict: &Verdict) -> Option<usize> {
        let texts = [&verdict.property, &verdict.message].into_iter().flatten();
        let phrases = (1..)
            .zip(&self.rules)
            .flat_map(|(rule, all)| all.iter().map(move |phrase| (rule, phrase)));
        let found = phrases.filter(|(_, phrase)| texts.clone().any(|text| text.contains(*phrase)));
        found.max_by_key(|(_, phrase)| phrase.len()).map(|(rule, _)| rule)
    }

    /// The lab's files as they are below `folder`.
    pub(crate) fn read(&self, folder: &Path) -> Result<Solution> {
        self.files.iter().map(|file| Ok((file.clone(), read(&folder.join(file))?))).collect()
    }

    /// What the student starts with.
    pub(crate) fn empty(&self, root: &Path) -> Result<Solution> {
        let mut solution = self.read(root)?;
        for (file, text) in &mut solution {
            *text = markers::cut(text, &self.name).map_err(|error| at(file, error))?;
        }
        Ok(solution)
    }

    /// The code of each region of `solution`, by file name and then from top to bottom.
    pub(crate) fn regions(&self, solution: &Solution) -> Result<Vec<String>> {
        let by_file = solution.values().map(|text| markers::regions(text, &self.name));
        Ok(by_file.collect::<Result<Vec<_>>>()?.concat())
    }

    /// The real code with one mistake, which must be one that a student could make: inside a region.
    pub(crate) fn with_mistake(&self, root: &Path, wrong: &Wrong) -> Result<Solution> {
        let stale = |problem| format!("{}: the wrong solution {} {problem}", self.name, wrong.name);
        let mut solution = self.read(root)?;
        let file = wrong.file.as_ref().or(self.files.first());
        let text = file.and_then(|file| solution.get_mut(file));
        let text = text.ok_or_else(|| stale("names no file of the lab"))?;
        if text.matches(&wrong.replace).count() != 1 {
            return Err(stale("replaces a text that does not occur exactly once").into());
        }
        let changed = text.replace(&wrong.replace, &wrong.with);
        if markers::cut(&changed, &self.name)? != markers::cut(text, &self.name)? {
            return Err(stale("changes code outside the markers").into());
        }
        *text = changed;
        Ok(solution)
    }
}

/// Without the byte order mark and the carriage returns that editors and Git may add on Windows.
fn read(file: &Path) -> Result<String> {
    let text = fs::read_to_string(file).map_err(|error| at(file, error))?;
    Ok(text.trim_start_matches('\u{feff}').replace("\r\n", "\n"))
}

fn at(file: &Path, error: impl std::fmt::Display) -> String {
    format!("{}: {error}", file.display())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn the_markers_and_wrong_solutions_of_every_lab_still_apply() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let labs = Lab::all(&root).unwrap();
        assert!(labs.len() >= 5);
        for lab in labs {
            assert!(lab.folder.join("README.md").is_file(), "{} has no task", lab.name);
            assert!(lab.stages.len() >= 2 && lab.wrong.len() >= 2, "{}", lab.name);
            let regions = lab.regions(&lab.empty(&root).unwrap()).unwrap();
            assert!(!lab.right.is_empty(), "{} has no second solution", lab.name);
            assert!(lab.right.iter().all(|it| it.parts.len() == regions.len()), "{}", lab.name);
            let task = read(&lab.folder.join("README.md")).unwrap();
            let rules: BTreeSet<_> =
                (1..100).take_while(|n| task.contains(&format!("\n{n}. "))).map(Some).collect();
            let broken = lab.wrong.iter().map(|wrong| wrong.rule).collect();
            assert_eq!(rules, broken, "each rule of {} needs a wrong solution", lab.name);
            for wrong in &lab.wrong {
                assert_ne!(lab.with_mistake(&root, wrong).unwrap(), lab.read(&root).unwrap());
                assert!(lab.stages.iter().any(|stage| stage.name == wrong.stage), "{}", wrong.name);
            }
        }
    }
}
