//! Markdown as chats use it, for a terminal: the marks become the [codes of IRC](crate::domain::formatting), which are painted like any others.
//!
//! ```text
//!   **bold**  *italic*  _italic_  ~~struck~~  `code`  [text](https://…)  \*        within a line
//!   > quote   - item   * item   ``` … ```                                          at its beginning
//! ```

use crate::domain::formatting::{BOLD, ITALIC, STRUCK_OUT, UNDERLINE};

/// Turns the look of code on, and then off.
pub(super) const CODE: char = '\u{11}';
/// A longer text is shown as it was written.
const TEXT_BYTES_MAX: usize = 16 * 1024;
/// The longest marked part of a line, in bytes.
const SPAN_BYTES_MAX: usize = 1000;
/// The marks and their codes, the longer ones first.
const MARKS: [(&str, &[char]); 6] = [
    ("***", &[BOLD, ITALIC]),
    ("**", &[BOLD]),
    ("__", &[BOLD]),
    ("~~", &[STRUCK_OUT]),
    ("*", &[ITALIC]),
    ("_", &[ITALIC]),
];
const FENCE: &str = "```";

/// `text` with codes in place of its marks. It has the same lines.
pub(crate) fn with_codes(text: &str) -> String {
    if text.len() > TEXT_BYTES_MAX {
        return text.into();
    }
    let mut is_code = false;
    let lines = text.split('\n').map(|line| {
        let rest = line.trim_start_matches(' ');
        if rest.strip_prefix(FENCE).is_some_and(|rest| !rest.contains('`')) {
            is_code = !is_code;
            return line.into();
        }
        if is_code {
            return format!("{CODE}{line}{CODE}");
        }
        let (sign, words) = match rest.split_once(' ') {
            Some((">", words)) => ("▎ ", words),
            Some(("-" | "*", words)) => ("• ", words),
            _ => ("", rest),
        };
        [&line[..line.len() - rest.len()], sign, &inline(words)].concat()
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// A line, or a marked part of one, with codes.
fn inline(mut rest: &str) -> String {
    let (mut coded, mut is_in_word) = (String::new(), false);
    while let Some(first) = rest.chars().next() {
        let near = &rest[..rest.floor_char_boundary(SPAN_BYTES_MAX)];
        let found = match first {
            '\\' => near.get(1..2).filter(|it| "*_~`[".contains(it)).map(|it| (it.into(), 2)),
            '`' => code(near),
            '[' => link(near),
            _ if is_in_word => None,
            '*' | '_' | '~' => emphasis(near),
            _ => address(rest),
        };
        let length = found.as_ref().map_or(first.len_utf8(), |(_, length)| *length);
        coded.push_str(found.as_ref().map_or(&rest[..length], |(span, _)| span));
        is_in_word = found.is_none() && is_of_word(first);
        rest = &rest[length..];
    }
    coded
}

/// What is shown for the beginning of a text, and the length of that beginning.
type Span = Option<(String, usize)>;

/// Whether a mark beside `c` is within a word, as in `snake_case`. Scripts without spaces between words do not count.
fn is_of_word(c: char) -> bool {
    c.is_alphanumeric() && c < '\u{2e80}'
}

fn code(text: &str) -> Span {
    let mark = if text.starts_with(FENCE) { FENCE } else { "`" };
    let (code, _) = text[mark.len()..].split_once(mark).filter(|(code, _)| !code.is_empty())?;
    Some((format!("{CODE}{code}{CODE}"), code.len() + 2 * mark.len()))
}

/// An address stays as it is, whatever marks it has.
fn address(text: &str) -> Span {
    let is_address = ["https://", "http://", "mailto:"].iter().any(|it| text.starts_with(it));
    let address = text.split(char::is_whitespace).take(usize::from(is_address)).next()?;
    Some((address.into(), address.len()))
}

/// The address is shown, too, so that no text hides where a link leads.
fn link(text: &str) -> Span {
    let (words, rest) = text[1..].split_once(']')?;
    let (target, _) = rest.strip_prefix('(')?.split_once(')')?;
    address(target).filter(|(_, length)| *length == target.len())?;
    let shown = format!("{UNDERLINE}{}{UNDERLINE} <{target}>", inline(words));
    Some((shown, words.len() + target.len() + "[]()".len()))
}

fn emphasis(text: &str) -> Span {
    let (mark, codes) = MARKS.iter().find(|(mark, _)| text.starts_with(mark))?;
    let is_gap = |c: char| c.is_whitespace() || mark.starts_with(c);
    let rest = Some(&text[mark.len()..]).filter(|rest| !rest.starts_with(is_gap))?;
    let (end, _) = rest.match_indices(mark).find(|(at, _)| {
        let goes_on = |c: char| is_of_word(c) || mark.starts_with(c);
        !rest[..*at].ends_with(is_gap) && !rest[at + mark.len()..].starts_with(goes_on)
    })?;
    let codes: String = codes.iter().collect();
    Some((format!("{codes}{}{codes}", inline(&rest[..end])), end + 2 * mark.len()))
}

/// Checks that the marks of `text` cost it no letter and no line, and that each code is ended.
#[cfg(any(test, fuzzing))]
pub(crate) fn check(text: &str) {
    let text = text.replace(crate::domain::formatting::is_code, "");
    let coded = with_codes(&text);
    let kept = |text: &str| text.replace(|c: char| !c.is_alphanumeric() && c != '\n', "");
    assert_eq!(kept(&coded), kept(&text));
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
            ("**a _b_**, ***c***", "\x02a \x1db\x1d\x02, \x02\x1dc\x02\x1d"),
            ("很**好**的 \\*a\\*", "很\x02好\x02的 *a*"),
            ("[a](https://b.example)", "\x1fa\x1f <https://b.example>"),
            ("> a\n - b", "▎ a\n • b"),
            ("```rust\n*a*\n```\n*b*", "```rust\n\x11*a*\x11\n```\n\x1db\x1d"),
        ];
        for (text, coded) in table {
            assert_eq!(with_codes(text), coded);
        }
        for text in ["a_b_c 2 * 3 * 4", "https://a.example/_b_/", "[a](javascript:b)", "** ` ~a~"] {
            assert_eq!(with_codes(text), text);
        }
    }

    #[test]
    fn no_text_loses_a_letter_or_a_line() {
        let parts =
            ["*", "_", "~~", "`", "```", "[", "](", ")", "http://", "\\", " ", "\n", "a", "é"];
        let mut random = fastrand::Rng::with_seed(47);
        for _ in 0..5000 {
            check(&(0..24).map(|_| parts[random.usize(..parts.len())]).collect::<String>());
        }
    }
}
