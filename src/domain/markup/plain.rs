//! A text without its markup, for a place that cannot show styles: a mail, or a notification.

use std::ops::Range;

use super::atoms::{Rules, scan};
use super::{Atom, AtomKind, Role, heading, is_pasted, marks, masked};

/// The page puts this space without a width beside a mark that would not count there.
const SEPARATOR: char = '\u{200b}';

/// Who can be mentioned.
pub(crate) trait Names {
    /// The name that readers see for the account `user`.
    fn of_user(&self, user: &str) -> Option<&str>;

    /// The bytes of the display name that `text` begins with.
    fn shown_at(&self, text: &str) -> Option<usize>;
}

/// `text` as readers see it. A link is its label, and a mention has the person's display name. A quote keeps its `>`, as in a mail.
pub(crate) fn plain(text: &str, names: &impl Names) -> String {
    let is_known = |user: &str| names.of_user(user).is_some();
    let atoms = scan(text, Rules::Display, is_known, |rest| names.shown_at(rest));
    let masked = masked(text, &atoms);
    let mut edits: Vec<(Range<usize>, String)> =
        atoms.iter().map(|atom| (atom.whole.clone(), shown(text, atom, names))).collect();
    let (is_prose, mut start) = (!is_pasted(&masked), 0);
    for line in masked.split_inclusive('\n') {
        let words = line.trim_end_matches('\n').trim_start_matches(['>', ' ']);
        let at = start + line.trim_end_matches('\n').len() - words.len();
        if is_table_rule(words) {
            edits.push((start..start + line.len(), String::new()));
        } else if let Some((bytes, sign)) = block_sign(words).filter(|_| is_prose) {
            edits.push((at..at + bytes, sign.into()));
        }
        for (mark, role) in marks(words) {
            let kept = if role == Role::Escaped { &words[mark.clone()] } else { "" };
            edits.push((at + mark.start..at + mark.end, kept.replace('\\', "")));
        }
        start += line.len();
    }
    edits.sort_by_key(|(part, _)| part.start);
    let (mut plain, mut done) = (String::new(), 0);
    for (part, replacement) in edits {
        plain.extend([&text[done..part.start.max(done)], &replacement]);
        done = part.end.max(done);
    }
    (plain + &text[done..]).replace(SEPARATOR, "")
}

/// What stands in place of `atom`.
fn shown(text: &str, atom: &Atom, names: &impl Names) -> String {
    let words = &text[atom.inner.clone()];
    match atom.kind {
        // One word behind the opening fence names the language.
        AtomKind::Code => match words.split_once('\n') {
            Some((first, code)) if !first.contains(' ') && !code.trim().is_empty() => {
                code.trim_end().into()
            }
            _ => words.trim_matches('\n').into(),
        },
        AtomKind::Link => plain(words, &Nobody),
        AtomKind::Escaped => words.replace("\\`", "`").replace("\\]", "]"),
        AtomKind::Name => {
            let typed = words.trim_start_matches(['@', '＠', '\u{200e}', '\u{200f}']);
            let is_shown = names.shown_at(&text[atom.whole.end - typed.len()..]).is_some();
            let name = names.of_user(&typed.to_ascii_lowercase()).filter(|_| !is_shown);
            format!("@{}", name.unwrap_or(typed))
        }
        AtomKind::Address => words.into(),
    }
}

/// The bytes of the sign that makes `line` a heading or an item, or that keeps it from being one, and what replaces that sign.
fn block_sign(line: &str) -> Option<(usize, &'static str)> {
    let is_item = |line: &str| {
        let words = line.strip_prefix("- ").or_else(|| line.strip_prefix("* "));
        words.is_some_and(|words| !words.is_empty() && !words.starts_with("* "))
    };
    if let Some(rest) = line.strip_prefix('\\') {
        return (is_item(rest) || heading(rest).is_some() || rest.starts_with('>'))
            .then_some((1, ""));
    }
    heading(line)
        .map(|title| (line.len() - title.len(), ""))
        .or_else(|| is_item(line).then_some((1, "•")))
}

fn is_table_rule(line: &str) -> bool {
    line.contains('|') && line.contains('-') && line.chars().all(|c| "|-: ".contains(c))
}

/// The names of a text that mentions nobody.
pub(crate) struct Nobody;

impl Names for Nobody {
    fn of_user(&self, _: &str) -> Option<&str> {
        None
    }

    fn shown_at(&self, _: &str) -> Option<usize> {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Team;

    impl Names for Team {
        fn of_user(&self, user: &str) -> Option<&str> {
            (user == "max").then_some("Maxine *M* Ott")
        }

        fn shown_at(&self, text: &str) -> Option<usize> {
            text.starts_with("Max Power").then_some("Max Power".len())
        }
    }

    #[test]
    fn the_marks_go_and_the_words_stay() {
        let table = [
            ("**all** of _it_, ~~not~~ `a*b*`", "all of it, not a*b*"),
            ("see [the **list**](https://a.example/x_y_z)", "see the list"),
            (
                "https://a.example/_x_ 2*3*4 snake_case_name",
                "https://a.example/_x_ 2*3*4 snake_case_name",
            ),
            ("# Plan\n- one\n  * **two**\n> *said*", "Plan\n• one\n  • two\n> said"),
            ("run\n```sh\n# Now\nls *a*\n```\ndone", "run\n# Now\nls *a*\ndone"),
            ("| a | b |\n|---|:-:|\n| 1 | 2 |", "| a | b |\n| 1 | 2 |"),
            ("\\*kept\\* \\@max\n\\- no item", "*kept* @max\n- no item"),
            ("+ added\n- removed", "+ added\n- removed"),
            ("_@max_, @Max Power, @nobody `@max`", "@Maxine *M* Ott, @Max Power, @nobody @max"),
        ];
        for (text, shown) in table {
            assert_eq!(plain(text, &Team), shown, "{text}");
        }
    }

    proptest::proptest! {
        #[test]
        fn no_letter_is_lost_outside_links_and_blocks_of_code(text in "[*_~\\\\@#>| \n\\[\\]xé-]{0,60}") {
            let letters = |text: &str| text.matches(['x', 'é']).collect::<String>();
            assert_eq!(letters(&plain(&text, &Nobody)), letters(&text));
        }
    }
}
