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

use self::blocks::{count_ones, gap_between_ones, item, list_item, quote, quoted_code, unquoted};
use crate::domain::formatting::{BOLD, ITALIC, STRUCK_OUT, UNDERLINE};
use crate::domain::markup::{
    Atom, AtomKind, Role, displayed_atoms, heading, is_pasted, marks, masked,
};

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
    let text = counted(text);
    let (mut writer, masked) = Writer::of(&text);
    let (mut start, is_prose) = (0, !is_pasted(&masked));
    for line in masked.split('\n') {
        let (depth, mut rest) = unquoted(line);
        writer.depth = depth;
        writer.out.push_str(&BAR.repeat(depth));
        let is_block = |it: &&str| {
            quote(it).is_some() || is_prose && (heading(it).is_some() || list_item(it).is_some())
        };
        let title = heading(rest).filter(|_| is_prose);
        if let Some(words) = item(rest).filter(|_| is_prose) {
            writer.out.extend([&rest[..rest.len() - rest.trim_start_matches(' ').len()], "• "]);
            rest = words;
        } else {
            rest = title.or(rest.strip_prefix('\\').filter(is_block)).unwrap_or(rest);
        }
        let look = title.iter().flat_map(|_| [BOLD, UNDERLINE]);
        writer.out.extend(look.clone());
        writer.inline(rest, start + line.len() - rest.len());
        writer.out.extend(look.chain(['\n']));
        start += line.len() + 1;
    }
    writer.out.pop();
    writer.out
}

/// `text` with the numbers that readers see in its lists.
fn counted(text: &str) -> String {
    let masked = masked(text, &displayed_atoms(text, |_| false));
    if text.len() > TEXT_BYTES_MAX || is_pasted(&masked) {
        return text.into();
    }
    let (depths, words): (Vec<_>, Vec<_>) = masked.split('\n').map(unquoted).unzip();
    let (mut lines, mut at) = (Vec::new(), 0);
    while at < words.len() {
        lines.push((depths[at], words[at]));
        let gap = gap_between_ones(&words, at + 1, (text, &masked));
        let is_one_quote = depths[at..=at + gap].iter().all(|depth| *depth == depths[at]);
        at += if is_one_quote { 1 + gap } else { 1 };
    }
    let level = |&(depth, line): &(usize, &str)| list_item(line).map(|_| depth);
    let (mut out, mut done) = (String::new(), 0);
    for run in lines.chunk_by(|above, below| level(above) == level(below)) {
        let mut items: Vec<_> = run.iter().filter_map(|(_, line)| list_item(line)).collect();
        count_ones(&mut items);
        for ((_, line), (indent, number, _)) in run.iter().zip(items) {
            let Some(number) = number else { continue };
            let start = line.as_ptr().addr() - masked.as_ptr().addr() + indent;
            out.extend([&text[done..start], &number.to_string()]);
            done = start + text[start..].bytes().take_while(u8::is_ascii_digit).count();
        }
    }
    out + &text[done..]
}

/// Writes the parts of a text, in order.
struct Writer<'a> {
    text: &'a str,
    atoms: Peekable<IntoIter<Atom>>,
    /// The number of quotes around the current line.
    depth: usize,
    out: String,
}

impl<'a> Writer<'a> {
    /// The writer of `text`, and the text with its atoms masked.
    fn of(text: &'a str) -> (Self, String) {
        let atoms = displayed_atoms(text, |_| false);
        let masked = masked(text, &atoms);
        (Self { text, atoms: atoms.into_iter().peekable(), depth: 0, out: String::new() }, masked)
    }

    /// Writes the masked `line`, which begins at the byte `start`.
    fn inline(&mut self, line: &str, start: usize) {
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
                    let (mut label, masked) = Self::of(words);
                    label.inline(&masked, 0);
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
    let counted = counted(&text);
    assert_eq!(kept(&coded), kept(&counted));
    for (typed, shown) in text.split('\n').zip(counted.split('\n')).filter(|(a, b)| a != b) {
        let (before, after) = typed.split_once('1').expect("only the number 1 changes");
        assert!(shown.starts_with(before) && shown.ends_with(after), "{shown:?}");
    }
    assert_eq!(counted.lines().count(), text.lines().count());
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
