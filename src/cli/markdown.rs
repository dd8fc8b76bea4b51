//! Markdown as chats use it, for a terminal: the marks become the [codes of IRC](crate::domain::formatting), which are painted like any others.
//!
//! ```text
//!   **bold**  *italic*  _italic_  ~~struck~~  `code`  [text](https://…)  \*        within a line
//!   > quote   - item   * item   # Heading   ``` … ```                              at its beginning
//! ```

pub(super) mod blocks;

use std::iter::Peekable;
use std::ops::Range;
use std::vec::IntoIter;

use self::blocks::{Block, Dialect, Item, after_bullet, blocks, quoted_code};
use crate::domain::formatting::{BOLD, ITALIC, STRUCK_OUT, UNDERLINE};
use crate::domain::markup::{Atom, AtomKind, Role, displayed_atoms, marks, masked};

/// Turns the look of code on, and then off.
pub(super) const CODE: char = '\u{11}';
/// The page puts this space without a width beside a mark that would not count there, as in the middle of a word.
const SEPARATOR: char = '\u{200b}';
/// Stands for the mark of a quote.
const BAR: &str = "▎ ";
/// A longer text is shown as it was written.
const TEXT_BYTES_MAX: usize = 16 * 1024;

/// `text` with codes in place of its marks. It has the same lines.
pub(crate) fn with_codes(text: &str) -> String {
    if text.len() > TEXT_BYTES_MAX {
        return text.into();
    }
    let atoms = displayed_atoms(text, |_| false);
    let masked = masked(text, &atoms);
    let mut writer = Writer::new(text, &masked, atoms);
    for (depth, block) in blocks(text, &masked, Dialect::Terminal) {
        writer.depth = depth;
        match block {
            Block::List(items) => items.iter().for_each(|item| writer.item(item)),
            Block::Table(_) => unreachable!("the terminal's dialect has no tables"),
            Block::Heading(title) => {
                let look = String::from_iter([BOLD, UNDERLINE]);
                writer.line(&look, title, &look);
            }
            Block::Line(line) => writer.line("", line, ""),
        }
    }
    writer.out.pop();
    writer.out
}

/// Writes the parts of a text, in order.
struct Writer<'a> {
    text: &'a str,
    /// `text` with its atoms masked. The methods take slices of it.
    masked: &'a str,
    atoms: Peekable<IntoIter<Atom>>,
    /// The number of quotes around the current line.
    depth: usize,
    out: String,
}

impl<'a> Writer<'a> {
    fn new(text: &'a str, masked: &'a str, atoms: Vec<Atom>) -> Self {
        Self { text, masked, atoms: atoms.into_iter().peekable(), depth: 0, out: String::new() }
    }

    fn item(&mut self, item: &Item) {
        let (indent, rest) = item.line.split_at(item.indent);
        if let Some(number) = item.number {
            self.line(
                &format!("{indent}{number}"),
                rest.trim_start_matches(|c: char| c.is_ascii_digit()),
                "",
            );
        } else if let Some(words) = after_bullet(rest) {
            self.line(&format!("{indent}• "), words, "");
        } else {
            self.line("", item.line, "");
        }
        item.gap.iter().for_each(|line| self.line("", line, ""));
    }

    /// Writes a whole line: the bars of its quotes, and `words` between `before` and `after`.
    fn line(&mut self, before: &str, words: &str, after: &str) {
        self.out.extend([&BAR.repeat(self.depth), before]);
        self.inline(words);
        self.out.extend([after, "\n"]);
    }

    fn inline(&mut self, line: &str) {
        let start = line.as_ptr().addr() - self.masked.as_ptr().addr();
        let mut done = start;
        for (mark, role) in marks(line) {
            self.plain(done..start + mark.start);
            done = start + mark.end;
            match &line[mark] {
                run if role == Role::Escaped => self.out.extend(run.split('\\')),
                "**" => self.out.push(BOLD),
                "~~" => self.out.push(STRUCK_OUT),
                _ => self.out.push(ITALIC),
            }
        }
        self.plain(done..start + line.len());
    }

    /// Writes the text and the atoms in `part`.
    fn plain(&mut self, mut part: Range<usize>) {
        while let Some(Atom { kind, whole, inner }) =
            self.atoms.next_if(|it| it.whole.start < part.end)
        {
            let words = &self.text[inner.clone()];
            let shown = match kind {
                // The fences stay, because the word after the first may name a language, or be code.
                AtomKind::Code if words.contains('\n') => {
                    let (opening, closing) =
                        (&self.text[whole.start..inner.start], &self.text[inner.end..whole.end]);
                    format!("{opening}{CODE}{}{CODE}{closing}", quoted_code(words, self.depth, BAR))
                }
                AtomKind::Code => format!("{CODE}{words}{CODE}"),
                // The address is shown, too, so that no text hides where a link leads.
                AtomKind::Link => {
                    let atoms = displayed_atoms(words, |_| false);
                    let masked = masked(words, &atoms);
                    let mut label = Writer::new(words, &masked, atoms);
                    label.inline(&masked);
                    let target = &self.text[inner.end + 2..whole.end - 1];
                    format!("{UNDERLINE}{}{UNDERLINE} <{target}>", label.out)
                }
                AtomKind::Escaped => words.replace("\\`", "`").replace("\\]", "]"),
                AtomKind::Address | AtomKind::Name => words.into(),
            };
            self.words(part.start..whole.start);
            self.out.push_str(&shown);
            part.start = whole.end;
        }
        self.words(part);
    }

    /// Writes `part`, which has no atoms, without the separators at its ends and after its literal marks.
    fn words(&mut self, part: Range<usize>) {
        let pieces = self.text[part].split_inclusive(['*', '_', '~']);
        self.out.extend(pieces.map(|piece| piece.trim_matches(SEPARATOR)));
    }
}

/// Checks that the marks of `text` cost it no letter and no line, and that each code is ended.
#[cfg(any(test, fuzzing))]
pub(crate) fn check(text: &str) {
    let text = text.replace(crate::domain::formatting::is_code, "");
    let coded = with_codes(&text);
    let kept = |text: &str| text.replace(|c: char| !c.is_alphanumeric() && c != '\n', "");
    let (typed, shown) = (kept(&text), kept(&coded));
    assert_eq!(typed.matches('\n').count(), shown.matches('\n').count(), "{coded:?}");
    for (typed, shown) in typed.split('\n').zip(shown.split('\n')).filter(|(a, b)| a != b) {
        let (before, after) = typed.split_once('1').expect("only the number 1 changes");
        let number = shown.strip_prefix(before).and_then(|rest| rest.strip_suffix(after));
        assert!(number.is_some_and(|number| number.parse::<u16>().is_ok()), "{shown:?}");
    }
    for code in [BOLD, ITALIC, STRUCK_OUT, UNDERLINE, CODE] {
        assert!(coded.matches(code).count().is_multiple_of(2), "{coded:?}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marks_become_codes_and_other_signs_stay() {
        let table = [
            ("**a** *b* _c_ ~~d~~ `*e*`", "\x02a\x02 \x1db\x1d \x1dc\x1d \x1ed\x1e \x11*e*\x11"),
            ("**a _b_**, ***c***", "\x02a \x1db\x1d\x02, \x1d\x02c\x02\x1d"),
            ("很**好**的 \\*a\\*", "很\x02好\x02的 *a*"),
            ("un\u{200b}**paid**", "un\x02paid\x02"),
            ("[a](https://b.example)", "\x1fa\x1f <https://b.example>"),
            ("> a\n - b", "▎ a\n • b"),
            ("```rust\n*a*\n```\n*b*", "```\x11rust\n*a*\n\x11```\n\x1db\x1d"),
        ];
        for (text, coded) in table {
            assert_eq!(with_codes(text), coded);
        }
        for text in ["a_b_c 2 * 3 * 4", "https://a.example/_b_/", "[a](javascript:b)", "** ` ~a~"] {
            assert_eq!(with_codes(text), text);
        }
    }

    /// The codes for the `reading` of a case, such as `<strong|a>`.
    fn codes_of(reading: &str) -> String {
        let (mut parts, mut ends) = (reading.split('<'), Vec::new());
        let mut coded = parts.next().unwrap().to_string();
        for (tag, rest) in parts.map(|it| it.split_once('|').unwrap()) {
            let (code, after) = match tag.split(' ').collect::<Vec<_>>()[..] {
                ["strong"] => ("\x02", String::new()),
                ["em"] => ("\x1d", String::new()),
                ["s"] => ("\x1e", String::new()),
                ["code"] => ("\x11", String::new()),
                ["a", target, ..] if target.contains(':') => ("\x1f", format!(" <{target}>")),
                _ => ("", String::new()),
            };
            ends.extend([code.to_string() + &after, code.into()]);
            rest.split('>').for_each(|words| coded.extend([&ends.pop().unwrap(), words]));
        }
        coded
    }

    #[test]
    fn the_terminal_reads_a_text_as_the_page_does() {
        use crate::domain::markup::cases;
        let inline =
            cases::<[String; 2]>("inline").into_iter().map(|[text, it]| (text, codes_of(&it)));
        let blocks = cases::<[String; 3]>("blocks").into_iter().map(|[text, _, it]| (text, it));
        let typed = cases::<String>("as_typed").into_iter().map(|text| (text.clone(), text));
        let found = inline.chain(blocks).chain(typed).map(|(text, it)| (with_codes(&text), it));
        assert_eq!(found.filter(|(found, wanted)| found != wanted).collect::<Vec<_>>(), []);
    }

    #[test]
    fn no_text_loses_a_letter_or_a_line() {
        let parts = [
            "*", "_", "~~", "`", "```", "[", "](", ")", "http://", "\\", " ", "\n", "a", "é",
            "\n1. ", "\n> ", "]",
        ];
        let mut random = fastrand::Rng::with_seed(47);
        for _ in 0..5000 {
            check(&(0..24).map(|_| parts[random.usize(..parts.len())]).collect::<String>());
        }
    }
}
