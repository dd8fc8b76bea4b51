//! Escapes text from outside, so that it is safe to print.
//!
//! Such text may contain characters that control the terminal (ESC), end a line, change the writing direction, or are
//! invisible. [`visible`] writes them as `\u{1b}`, so that a reader sees them. All output to a terminal or the log is
//! escaped once.

use std::borrow::Cow;
use std::fmt::Write;

use unicode_properties::{GeneralCategory, UnicodeGeneralCategory};

/// Escapes every character of `text` that is invisible or controls a terminal, except tabs.
///
/// Characters that only change the form of a visible neighbour are kept where they have that effect: in emoji (`❤️`,
/// `👩‍🚀`) and in scripts that join their letters, such as Persian.
///
/// ```
/// use roundtable::domain::visible::visible;
/// assert_eq!(visible("caf\u{e9}\tok"), "caf\u{e9}\tok");
/// assert_eq!(visible("a\u{1b}[2Jb\nc\u{200b}"), r"a\u{1b}[2Jb\nc\u{200b}");
/// ```
pub fn visible(text: &str) -> Cow<'_, str> {
    escaped(text, |c, shown| shown.extend(c.escape_default()))
}

/// Escapes each line of `text` like [`visible`], and keeps the line ends.
pub(crate) fn visible_lines(text: &str) -> String {
    let lines: Vec<Cow<str>> = text.split('\n').map(visible).collect();
    lines.join("\n")
}

/// Escapes the same characters in `json` as JSON does, on one line. A program that parses it gets the same values.
///
/// ```
/// use roundtable::domain::visible::visible_json;
/// assert_eq!(visible_json("[\"a\u{202e}b\"]"), r#"["a\u202eb"]"#);
/// ```
pub fn visible_json(json: &str) -> Cow<'_, str> {
    escaped(json, |c, shown| {
        for unit in c.encode_utf16(&mut [0; 2]) {
            // Writing to a string cannot fail.
            let _ = write!(shown, "\\u{unit:04x}");
        }
    })
}

/// Returns `text`, with `escape` applied to each hidden character.
fn escaped(text: &str, escape: impl Fn(char, &mut String)) -> Cow<'_, str> {
    let is_plain = |byte: u8| matches!(byte, b' '..=b'~' | b'\t');
    if text.bytes().all(is_plain) {
        return text.into();
    }
    let mut shown = String::with_capacity(text.len());
    let mut before = None;
    let mut rest = text.chars();
    while let Some(c) = rest.next() {
        let is_shown = c == '\t' || !is_hidden(c) || shapes(before, c, rest.clone().next());
        before = is_shown.then_some(c);
        if is_shown {
            shown.push(c);
        } else {
            escape(c, &mut shown);
        }
    }
    shown.into()
}

/// Whether `c` is invisible or controls the terminal. Spaces do not count, since their width is visible.
fn is_hidden(c: char) -> bool {
    use GeneralCategory::{Control, Format, LineSeparator, ParagraphSeparator, PrivateUse};
    let category = c.general_category();
    // Letters and marks without a visible form: the other `Default_Ignorable_Code_Point`s of Unicode, and an empty Braille cell.
    let is_blank = matches!(
        c,
        '\u{34f}'
            | '\u{115f}'..='\u{1160}'
            | '\u{17b4}'..='\u{17b5}'
            | '\u{180b}'..='\u{180f}'
            | '\u{2065}'
            | '\u{2800}'
            | '\u{3164}'
            | '\u{fe00}'..='\u{fe0f}'
            | '\u{ffa0}'
            | '\u{fff0}'..='\u{fff8}'
            | '\u{e0000}'..='\u{e0fff}'
    );
    let is_order = matches!(category, Control | Format | LineSeparator | ParagraphSeparator);
    is_order || is_blank || category == PrivateUse
}

/// Whether the hidden character `c` only changes the form of its visible neighbours. `before` is the character printed before it.
fn shapes(before: Option<char>, c: char, after: Option<char>) -> bool {
    // True from the Arabic block on. In Latin, Greek and Cyrillic text a joiner has no visible effect.
    let takes_joiners = |c: char| c >= '\u{600}' && !is_hidden(c);
    match c {
        '\u{200c}' | '\u{200d}' => {
            let joins = |c: char| c == '\u{fe0f}' || takes_joiners(c);
            before.is_some_and(joins) && after.is_some_and(takes_joiners)
        }
        // These select the text form or the picture form of a character.
        '\u{fe0e}' | '\u{fe0f}' => {
            let is_key =
                |c: char| (c.is_ascii_digit() || "#*".contains(c)) && after == Some('\u{20e3}');
            before.is_some_and(|c| is_key(c) || c > '~' && !c.is_alphabetic() && !is_hidden(c))
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_keycap_is_an_emoji() {
        assert_eq!(visible("1\u{fe0f}\u{20e3} 1\u{fe0f}"), "1\u{fe0f}\u{20e3} 1\\u{fe0f}");
    }

    #[test]
    fn what_cannot_be_seen_is_escaped() {
        let hidden = [
            "\0",
            "\n",
            "\r",
            "\u{1b}",
            "\u{7f}",
            "\u{9b}",
            "\u{ad}",
            "\u{34f}",
            "\u{61c}",
            "\u{180e}",
            "\u{200b}",
            "\u{200c}",
            "\u{200d}",
            "\u{200e}",
            "\u{2028}",
            "\u{202e}",
            "\u{2060}",
            "\u{2066}",
            "\u{2800}",
            "\u{3164}",
            "\u{e000}",
            "\u{fe0f}",
            "\u{feff}",
            "\u{fff9}",
            "\u{e0041}",
        ];
        for c in hidden {
            let shown = visible(c).into_owned();
            assert!(shown.starts_with('\\') && shown.is_ascii(), "{shown:?}");
            assert_eq!(visible(&format!("al{c}ice")), format!("al{shown}ice"));
        }
    }

    #[test]
    fn lines_stay_lines_and_json_says_the_same() {
        assert_eq!(visible_lines("a\r\nb\u{9b}\n"), "a\\r\nb\\u{9b}\n");
        let text = "a\u{1b}\u{202e}\u{e0041}b";
        let json = serde_json::to_string(text).unwrap();
        assert!(visible_json(&json).is_ascii());
        assert_eq!(serde_json::from_str::<String>(&visible_json(&json)).unwrap(), text);
    }

    #[test]
    fn what_people_write_stays_as_it_is() {
        for text in
            ["tab\there", "ça vaça", "漢字\u{3000}かな", "می‌خواهم", "❤️ ❤️‍🔥 👩‍🚀 ☎︎", "e\u{301}"]
        {
            assert_eq!(visible(text), text);
        }
    }
}
