//! Each page is whole, each folder keeps its budget of words, and the designs have one outline.

use std::collections::BTreeMap;

use crate::commands::commands;
use crate::page::{Page, assert_none, manual, read};

/// The most words of each folder's written pages. The budgets are generous, because compressed sentences are worse than long pages.
const BUDGETS: [(&str, usize); 7] = [
    ("docs", 6_000),
    ("docs/use", 11_000),
    ("docs/admin", 9_000),
    ("docs/operate", 24_000),
    ("docs/integrate", 11_000),
    ("docs/reference", 34_000),
    ("docs/internals", 28_000),
];
/// The pages that list what the code has, and grow with it.
const LISTS: [&str; 5] = [
    "docs/settings.md",
    "docs/reference/commands.md",
    "docs/reference/limits.md",
    "docs/reference/messages.md",
    "docs/reference/metrics.md",
];

/// Counts as `wc -w` does, without the bars of tables.
fn words(text: &str) -> usize {
    text.split_whitespace().filter(|word| !word.starts_with('|')).count()
}

#[test]
fn each_folder_keeps_its_budget() {
    let mut totals: BTreeMap<String, usize> = BTreeMap::new();
    for page in manual() {
        if page.path.starts_with("docs") && !LISTS.iter().any(|list| page.path.starts_with(list)) {
            let folder = page.path.parent().unwrap().display().to_string();
            *totals.entry(folder).or_default() += words(&page.text);
        }
    }
    let budgets = BTreeMap::from(BUDGETS);
    assert_none(totals.iter().filter_map(|(folder, total)| {
        let budget = budgets.get(folder.as_str()).copied().unwrap_or(0);
        (*total > budget).then(|| format!("{folder} has {total} words, and a budget of {budget}"))
    }));
}

#[test]
fn each_page_has_one_title_and_is_no_fragment() {
    let is_whole = |page: &Page| {
        let titles = page.headings.iter().filter(|(level, _)| *level == 1).count();
        let last = page.text.trim_end().lines().last().unwrap_or_default();
        // In a table of contents, mdBook takes each further title as the name of a part.
        let has_one_title = titles == 1 || page.path.ends_with("SUMMARY.md");
        page.text.starts_with("# ")
            && has_one_title
            && !last.ends_with(':')
            && !last.starts_with('#')
    };
    let parts = manual().into_iter().filter(|page| !is_whole(page));
    assert_none(parts.map(|page| format!("{} lacks its title or its end", page.path.display())));
}

#[test]
fn ten_exercises_have_a_command_and_a_question_each() {
    let page = read("course/book/exercises.md");
    let exercises: Vec<&str> = page.split("\n## ").skip(1).collect();
    assert_eq!(exercises.len(), 10);
    for (number, exercise) in (1..).zip(exercises) {
        assert!(exercise.starts_with(&format!("{number}. ")), "{exercise}");
        assert!(!commands(exercise).is_empty() || exercise.contains("git diff"), "{exercise}");
        assert!(exercise.contains("\n*Question*: "), "{exercise}");
    }
}

#[test]
fn each_design_has_the_same_outline() {
    let outline = ["Idea", "One message", "Promise", "Price", "What breaks it", "What is left out"];
    for (design, page, prefix, suffix) in [
        ("ring", "ring", "## ", ""),
        ("sequencer", "raft", "### ", " (`sequencer`)"),
        ("raft", "raft", "## ", ""),
    ] {
        let page = read(format!("docs/internals/{page}.md"));
        let headings =
            page.lines().filter_map(|line| line.strip_prefix(prefix)?.strip_suffix(suffix));
        let common: Vec<&str> = headings.filter(|heading| outline.contains(heading)).collect();
        assert_eq!(common, outline, "{design}");
    }
}
