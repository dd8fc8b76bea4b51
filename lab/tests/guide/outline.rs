//! Each page is whole and short, and pages of one kind have one outline.

use crate::commands::commands;
use crate::page::{Page, assert_none, manual, read};

/// The most words of a page that is read from top to bottom. A longer one has two topics.
const PAGE_WORDS_MAX: usize = 2_000;
/// The course, the internals and the reference pages, which have no limit.
const UNLIMITED: [&str; 9] = [
    "course",
    "textbook",
    "docs/internals",
    "course/book",
    "docs/reference/http-api.md",
    "docs/reference/protocol.md",
    "docs/reference/messages.md",
    "docs/settings.md",
    "CHANGELOG.md",
];

/// Counts as `wc -w` does, without the bars of tables.
fn words(text: &str) -> usize {
    text.split_whitespace().filter(|word| !word.starts_with('|')).count()
}

#[test]
fn each_page_is_short() {
    let mut pages = manual();
    pages.retain(|page| !UNLIMITED.iter().any(|path| page.path.starts_with(path)));
    pages.retain(|page| words(&page.text) > PAGE_WORDS_MAX);
    assert_none(
        pages.iter().map(|it| format!("{} has {} words", it.path.display(), words(&it.text))),
    );
}

#[test]
fn each_page_has_one_title_and_is_no_fragment() {
    let is_whole = |page: &Page| {
        let titles = page.headings.iter().filter(|(level, _)| *level == 1).count();
        let last = page.text.trim_end().lines().last().unwrap_or_default();
        page.text.starts_with("# ") && titles == 1 && !last.ends_with(':') && !last.starts_with('#')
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
    for design in ["ring", "sequencer", "raft"] {
        let page = read(format!("docs/internals/{design}.md"));
        let headings = page.lines().filter_map(|line| line.strip_prefix("## "));
        let common: Vec<&str> = headings.filter(|heading| outline.contains(heading)).collect();
        assert_eq!(common, outline, "{design}");
    }
}
