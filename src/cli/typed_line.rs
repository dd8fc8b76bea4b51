//! Decides whether a line that a person has typed is a command or a text. What looks like a command is never posted.
//!
//! The page has the same rule in `commands.js`. `tests/typed_lines.json` holds both to the same cases.

/// The second is that of East Asian keyboards.
const SLASHES: [char; 2] = ['/', '／'];

#[derive(Debug, PartialEq, Eq)]
pub(super) enum TypedLine<'a> {
    /// Its word in small letters, which may be unknown or empty, and its argument.
    Command(String, &'a str),
    /// The text to post.
    Text(String),
}

impl<'a> TypedLine<'a> {
    pub(super) fn parse(line: &'a str) -> Self {
        let Some((blanks, rest)) = around_slash(line) else { return Self::Text(line.into()) };
        if rest.starts_with(SLASHES) {
            return Self::Text([blanks, rest].concat());
        }
        let (word, argument) = first_word(rest);
        Self::Command(word.to_lowercase(), argument.trim())
    }
}

/// The word of `line`, if that is a command.
pub(super) fn command_in(line: &str) -> Option<String> {
    match TypedLine::parse(line) {
        TypedLine::Command(word, _) => Some(word),
        TypedLine::Text(_) => None,
    }
}

/// The text to post for `line`, where no command can run. `how` ends the refusal "a command cannot be …".
pub(super) fn text_only(line: &str, how: &str) -> Result<String, String> {
    match TypedLine::parse(line) {
        TypedLine::Text(text) => Ok(text),
        TypedLine::Command(..) => {
            Err(format!("a command cannot be {how}; begin with // to send this text"))
        }
    }
}

/// What a person types to post `text`.
pub(super) fn as_typed(text: &str) -> String {
    around_slash(text)
        .map_or_else(|| text.into(), |(blanks, _)| format!("{blanks}/{}", &text[blanks.len()..]))
}

/// What precedes and follows the first slash, if `line` begins with slashes and a word that is no path.
fn around_slash(line: &str) -> Option<(&str, &str)> {
    let (blanks, rest) = line.split_once(SLASHES)?;
    let (word, argument) = first_word(rest.trim_start_matches(SLASHES));
    let fits = match word.chars().next() {
        Some(first) => (first.is_alphabetic() || first == '?') && !word.contains(SLASHES),
        // A lone slash and `/ msg` are slips.
        None => {
            argument.split_whitespace().next().is_none_or(|next| next.eq_ignore_ascii_case("msg"))
        }
    };
    (fits && blanks.chars().all(is_blank)).then_some((blanks, rest))
}

fn first_word(text: &str) -> (&str, &str) {
    text.split_once(char::is_whitespace).unwrap_or((text, ""))
}

/// White space, or an invisible character that comes with copied text.
fn is_blank(c: char) -> bool {
    c.is_whitespace()
        || matches!(c, '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}')
}

/// Checks that any `text` can be read as a line, and can be posted.
#[cfg(any(test, fuzzing))]
pub(crate) fn check(text: &str) {
    assert!(command_in(text).is_none() || as_typed(text) != text);
    assert_eq!(TypedLine::parse(&as_typed(text)), TypedLine::Text(text.into()));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_terminal_reads_a_line_as_the_page_does() {
        #[derive(serde::Deserialize)]
        struct Cases {
            commands: Vec<[String; 3]>,
            texts: Vec<[String; 2]>,
        }
        let cases: Cases =
            serde_json::from_str(include_str!("../../tests/typed_lines.json")).unwrap();
        for [line, word, argument] in cases.commands {
            assert_eq!(TypedLine::parse(&line), TypedLine::Command(word, &argument));
        }
        for [line, text] in cases.texts {
            assert_eq!(as_typed(&text), line);
            assert_eq!(TypedLine::parse(&line), TypedLine::Text(text));
        }
    }

    proptest::proptest! {
        #[test]
        fn any_text_can_be_posted(text in "([/／ \n\u{200b}é1?]|msg){0,6}") {
            check(&text);
        }
    }
}
