//! Markdown as chats use it, within a line. The terminal, the converters and the search for mentions read texts with it.
//!
//! ```text
//!   text ──▶ atoms: code, links, names ──▶ the text with its atoms masked ──▶ in each line: pairs of marks
//! ```
//!
//! People paste code and logs, so the rules are stricter than the usual ones, and a backslash is hidden only where it prevents markup. The
//! page has the same rules in `markdown.js`. `tests/markup.json` holds both to the same cases.

mod atoms;
mod marks;
pub(crate) mod plain;

pub(crate) use atoms::atoms;
pub(crate) use atoms::{Atom, AtomKind, atoms_with, displayed_atoms};
pub(crate) use marks::{Role, marks};
pub(crate) use marks::{Sides, is_in_word, is_words};

/// Stands for each byte of an atom.
pub(crate) const MASK: char = '\u{1a}';

/// `text` with its `atoms` masked. Every other byte keeps its index.
pub(crate) fn masked(text: &str, atoms: &[Atom]) -> String {
    let mut masked = String::with_capacity(text.len());
    for atom in atoms {
        masked.push_str(&text[masked.len()..atom.whole.start]);
        masked.extend(std::iter::repeat_n(MASK, atom.whole.len()));
    }
    masked.push_str(&text[masked.len()..]);
    masked
}

/// The title, if `line` is a heading. `# small letters` is rather a comment, or a command of root.
pub(crate) fn heading(line: &str) -> Option<&str> {
    let (signs, title) = line.split_once(' ')?;
    let first = title.chars().next().filter(|it| !it.is_whitespace())?;
    let is_comment = signs == "#" && first.is_ascii_lowercase();
    (!signs.is_empty() && "######".starts_with(signs) && !is_comment).then_some(title)
}

/// Whether a line shows that `text` is a diff, a script or source code. It has no lists and no headings then.
pub(crate) fn is_pasted(text: &str) -> bool {
    let has_number = |line: &str, sign| {
        line.strip_prefix(sign).is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()))
    };
    // `$ 5` is a price. `+ 49` is a phone number, unless a diff has removed another number.
    let removes_number = text.lines().any(|line| has_number(line, "- "));
    let is_prose = |line| has_number(line, "$ ") || has_number(line, "+ ") && !removes_number;
    let signs = ["+ ", "+++", "@@ ", "/*", "#!", "$ "];
    text.lines().any(|line| signs.iter().any(|sign| line.starts_with(sign)) && !is_prose(line))
}

/// `text` with the backslashes that keep its styles, code, labels and headings as they were typed.
pub(crate) fn escaped(text: &str) -> String {
    let atoms = atoms::scan(text, atoms::Rules::Labels, |_| false, |_| None);
    let marked =
        atoms.iter().filter(|it| ![AtomKind::Address, AtomKind::Escaped].contains(&it.kind));
    let mut places: Vec<usize> = marked.map(|it| it.whole.start).collect();
    let (masked, mut start) = (masked(text, &atoms), 0);
    let has_headings = !is_pasted(&masked);
    for line in masked.split('\n') {
        places.extend(heading(line).filter(|_| has_headings).map(|_| start));
        places.extend(marks::openers(line).into_iter().map(|at| start + at));
        start += line.len() + 1;
    }
    places.extend([0, text.len()]);
    places.sort_unstable();
    places.windows(2).map(|it| &text[it[0]..it[1]]).collect::<Vec<_>>().join("\\")
}

/// The cases of `tests/markup.json` under `name`.
#[cfg(test)]
pub(crate) fn cases<T: serde::de::DeserializeOwned>(name: &str) -> Vec<T> {
    let mut all: serde_json::Value =
        serde_json::from_str(include_str!("../../tests/markup.json")).unwrap();
    serde_json::from_value(all[name].take()).unwrap()
}
