//! The pages of `docs/learn/` that students get, without the sections that quote a solution.

use std::path::{Component, Path, PathBuf};

/// Each page, and the heading before which it ends.
pub(super) const LESSONS: &[(&str, Option<&str>)] = &[
    ("weeks.md", Some("## Beyond the handout")),
    ("textbook.md", Some("## The classes, in reading order")),
    ("playground.md", Some("## For teachers")),
    ("timeouts.md", None),
    ("textbook-total-order.md", None),
    ("textbook-raft.md", Some("## The parts, in reading order")),
    ("clocks.md", None),
    ("gossip.md", None),
    ("projects.md", Some("## Check the grader")),
];

pub(super) const PICTURES: &[&str] =
    &["docs/learn/class-diagram.svg", "docs/learn/gossip.svg", "docs/learn/replay.png"];

/// `page` up to the heading `end`, or `None` if that is missing.
pub(super) fn shorten(page: &str, end: Option<&str>) -> Option<String> {
    let Some(end) = end else { return Some(page.into()) };
    let (kept, _) = page.split_once(&format!("\n{end}\n"))?;
    Some(format!("{kept}\nThe rest of this page is in your teacher's repository.\n"))
}

/// `page` with the handout's paths. Of a link to a file that it lacks, only the words stay.
pub(super) fn relink(page: &str, has: impl Fn(&Path) -> bool) -> String {
    let page = page.replace("../../course/handout/", "../../");
    let mut parts = page.split("](");
    let mut result = parts.next().unwrap_or_default().to_string();
    for part in parts {
        let (target, rest) = part.split_once(')').unwrap_or_default();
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
    let mut path = PathBuf::from("docs/learn");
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
    fn only_links_that_lead_somewhere_stay() {
        let page = "[a](../../course/handout/x#y), [b](raft.md), [c](#z) and [d](https://e)";
        let relinked = relink(page, |file| file == Path::new("x"));
        assert_eq!(relinked, "[a](../../x#y), b, [c](#z) and [d](https://e)");
    }
}
