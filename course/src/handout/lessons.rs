//! The pages of `course/book/` that students get, without the sections that quote a solution.

use std::path::{Component, Path, PathBuf};

/// Each page, and the heading before which it ends.
pub(super) const LESSONS: &[(&str, Option<&str>)] = &[
    ("weeks.md", Some("## Beyond the handout")),
    ("textbook.md", Some("## The classes, in reading order")),
    ("playground.md", Some("## For teachers")),
    ("textbook-total-order.md", None),
    ("textbook-raft.md", Some("## The parts, in reading order")),
    ("projects.md", Some("## Check the grader")),
    ("streams.md", None),
    ("shared-state.md", None),
    ("logical-time.md", None),
    ("timeouts.md", None),
    ("leader-election.md", None),
    ("causal-multicast.md", None),
    ("total-order.md", None),
    ("raft-election.md", None),
    ("raft-replication.md", None),
    ("recovery.md", None),
    ("clocks.md", None),
    ("consistency.md", None),
    ("linearizable-reads.md", None),
    ("snapshots.md", None),
    ("gossip.md", None),
    ("answers.md", None),
    ("terms.md", None),
    ("related.md", None),
];

pub(super) const PICTURES: &[&str] =
    &["textbook/class-diagram.svg", "course/book/gossip.svg", "course/book/replay.png"];

/// A link to the script of a story or a challenge becomes a link that plays it.
fn address_of(target: &str) -> Option<String> {
    let script = target.strip_prefix("../playground/")?.strip_suffix(".txt")?;
    match script.split_once('/')? {
        ("stories", name) => Some(format!("story={name}")),
        ("challenges", name) => Some(format!("challenge={name}")),
        _ => None,
    }
}

/// `page` up to the heading `end`, or `None` if that is missing.
pub(super) fn shorten(page: &str, end: Option<&str>) -> Option<String> {
    let Some(end) = end else { return Some(page.into()) };
    let (kept, _) = page.split_once(&format!("\n{end}\n"))?;
    Some(format!("{kept}\nThe rest of this page is in your teacher's repository.\n"))
}

/// `page` with the handout's paths. Of a link to a file that it lacks, only the words stay.
pub(super) fn relink(page: &str, has: impl Fn(&Path) -> bool) -> String {
    let page = page.replace("../handout/", "../../");
    let mut parts = page.split("](");
    let mut result = parts.next().unwrap_or_default().to_string();
    for part in parts {
        let (target, rest) = part.split_once(')').unwrap_or_default();
        if let Some(address) = address_of(target) {
            result = format!("{result}](../../playground.html#{address}){rest}");
            continue;
        }
        let file = target.split('#').next().unwrap_or_default();
        let is_dead = !file.is_empty() && !file.contains(':') && !has(&resolve(file));
        result = match result.rsplit_once('[') {
            Some((before, words)) if is_dead => {
                [before.trim_end_matches('!'), words, rest].concat()
            }
            _ => format!("{result}]({part}"),
        };
    }
    result
}

fn resolve(link: &str) -> PathBuf {
    let mut path = PathBuf::from("course/book");
    for part in Path::new(link).components() {
        if part == Component::ParentDir {
            path.pop();
        } else {
            path.push(part);
        }
    }
    path
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_to_a_script_plays_its_story() {
        let page = "Play [a](../playground/stories/raft-election.txt).";
        assert_eq!(relink(page, |_| false), "Play [a](../../playground.html#story=raft-election).");
        let page = "[a](../playground/challenges/any-log.txt)";
        assert_eq!(relink(page, |_| false), "[a](../../playground.html#challenge=any-log)");
    }

    #[test]
    fn a_lesson_links_to_each_challenge() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let files = crate::handout::files(&root, &[]).unwrap();
        let lessons = LESSONS.iter().filter(|(name, _)| *name != "playground.md");
        let text: String = lessons.map(|(name, _)| files[&resolve(name)].as_str()).collect();
        for file in root.join("course/playground/challenges").read_dir().unwrap() {
            let name = file.unwrap().file_name().display().to_string().replace(".txt", "");
            assert!(text.contains(&format!("#challenge={name})")), "{name}");
        }
    }

    #[test]
    fn only_links_that_lead_somewhere_stay() {
        let page = "[a](../handout/x#y), [b](raft.md), [c](#z) and [d](https://e)";
        let relinked = relink(page, |file| file == Path::new("x"));
        assert_eq!(relinked, "[a](../../x#y), b, [c](#z) and [d](https://e)");
    }

    /// The text below `heading`, up to the next heading of that level.
    fn section<'a>(page: &'a str, heading: &str) -> &'a str {
        let found = page.split("\n## ").find_map(|text| text.strip_prefix(&format!("{heading}\n")));
        found.unwrap_or_else(|| panic!("{:?} lacks {heading:?}", page.lines().next()))
    }

    fn targets(text: &str) -> impl Iterator<Item = &str> {
        text.split("](").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0))
    }

    fn numbered_items(text: &str) -> usize {
        (1..20).take_while(|number| text.contains(&format!("\n{number}. "))).count()
    }

    #[test]
    fn each_week_has_a_whole_lesson_in_the_handout() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let files = crate::handout::files(&root, &[]).unwrap();
        let page = |name: &str| files[&resolve(name)].as_str();
        for week in 1..=12 {
            let (_, row) = page("weeks.md").split_once(&format!("\n| {week} |")).unwrap();
            let names: Vec<_> = targets(row.split('|').next().unwrap()).collect();
            assert!(!names.is_empty(), "week {week} has no lesson");
            for name in names {
                let lesson = page(name);
                assert!(!section(lesson, "The problem").trim().is_empty(), "{name}");
                assert!(section(lesson, "Worked example").contains("\n|---"), "{name}");
                // `relink` drops the link to a picture that the handout lacks.
                let mut pictures = lesson.lines().filter(|line| line.starts_with("!["));
                assert!(pictures.any(|line| line.ends_with(".svg)")), "{name} has no drawing");
                let story = "](../../playground.html#story=";
                assert!(section(lesson, "Watch it").contains(story), "{name} has no story");

                let rows = section(lesson, "Standard terms").lines().skip(3);
                let terms: Vec<_> =
                    rows.filter_map(|row| row.split('|').nth(1)).map(str::trim).collect();
                let index = format!("({name}#standard-terms) | {} |", terms.join(", "));
                assert!(
                    terms.len() >= 3 && page("terms.md").contains(&index),
                    "terms.md lacks {index}"
                );

                let title = lesson.lines().next().unwrap().trim_start_matches("# ");
                let (questions, answers) =
                    (section(lesson, "Questions"), section(page("answers.md"), title));
                assert!(
                    numbered_items(questions) >= 3 && questions.contains("](answers.md#"),
                    "{name}"
                );
                assert_eq!(numbered_items(questions), numbered_items(answers), "{name}");
            }
        }
    }
}
