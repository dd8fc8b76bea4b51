//! One line of a client: `@tags :source COMMAND parameter … :last parameter`.

/// The longest tags of a client, in bytes, with the `@` and the space.
const TAGS_BYTES_MAX: usize = 4096;
/// The longest rest of a line, in bytes, without the line end.
pub(super) const REST_BYTES_MAX: usize = 510;
/// The longest line of a client, in bytes.
pub(super) const LINE_BYTES_MAX: usize = TAGS_BYTES_MAX + REST_BYTES_MAX;

/// A parsed line.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Line<'a> {
    /// The tags, separated by `;`, with escaped values.
    pub tags: &'a str,
    /// The command in capital letters. Empty if the line has none.
    pub command: String,
    /// The parameters.
    pub params: Vec<&'a str>,
}

impl<'a> Line<'a> {
    /// Parses `text`, which has no line end.
    ///
    /// ```
    /// use roundtable::gateway::irc::Line;
    /// let line = Line::parse("@label=7 privmsg #lobby :good morning");
    /// assert_eq!((line.command.as_str(), line.tag("label")), ("PRIVMSG", Some("7")));
    /// assert_eq!(line.params, ["#lobby", "good morning"]);
    /// ```
    pub fn parse(text: &'a str) -> Self {
        let (tags, rest) = match text.strip_prefix('@') {
            Some(text) => first_word(text),
            None => ("", text),
        };
        // Clients may name themselves as the source, which says nothing new.
        let rest = rest.trim_start_matches(' ');
        let rest = if rest.starts_with(':') { first_word(rest).1 } else { rest };
        let (command, mut rest) = first_word(rest);
        let mut params = Vec::new();
        while !rest.is_empty() {
            if let Some(last) = rest.strip_prefix(':') {
                params.push(last);
                break;
            }
            let (param, others) = first_word(rest);
            params.push(param);
            rest = others;
        }
        Self { tags, command: command.to_ascii_uppercase(), params }
    }

    /// The escaped value of the tag `name`.
    pub fn tag(&self, name: &str) -> Option<&'a str> {
        let tags = self.tags.split(';').filter_map(|tag| tag.split_once('='));
        tags.filter(|(known, _)| *known == name).map(|(_, value)| value).next_back()
    }

    /// The parameter at `index`, or an empty text.
    pub fn param(&self, index: usize) -> &'a str {
        self.params.get(index).copied().unwrap_or_default()
    }
}

/// Whether `line`, without its end, is longer than clients may send.
pub(super) fn is_too_long(line: &[u8]) -> bool {
    let tags = match line.first() {
        Some(b'@') => line.iter().position(|byte| *byte == b' ').map_or(line.len(), |end| end + 1),
        _ => 0,
    };
    tags > TAGS_BYTES_MAX || line.len() - tags > REST_BYTES_MAX
}

/// The text before the first spaces, and the text behind them.
fn first_word(text: &str) -> (&str, &str) {
    let (word, rest) = text.split_once(' ').unwrap_or((text, ""));
    (word, rest.trim_start_matches(' '))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_line_has_tags_a_command_and_parameters() {
        let table: [(&str, &str, &str, &[&str]); 7] = [
            ("PING x", "", "PING", &["x"]),
            ("PING :", "", "PING", &[""]),
            (
                "@a=b;label=c\\sd :me!u@h  PRIVMSG   #a  ::)",
                "a=b;label=c\\sd",
                "PRIVMSG",
                &["#a", ":)"],
            ),
            ("user a 0 * :A Name ", "", "USER", &["a", "0", "*", "A Name "]),
            ("@a", "a", "", &[]),
            (":me", "", "", &[]),
            ("", "", "", &[]),
        ];
        for (text, tags, command, params) in table {
            let line = Line::parse(text);
            assert_eq!(
                (line.tags, &*line.command, &*line.params),
                (tags, command, params),
                "{text}"
            );
        }
        assert_eq!(Line::parse("@label=a;label=b;c PING").tag("label"), Some("b"));
    }

    #[test]
    fn tags_and_the_rest_have_limits_of_their_own() {
        let tags = format!("@{} ", "t".repeat(TAGS_BYTES_MAX - 2));
        let rest = "r".repeat(REST_BYTES_MAX);
        assert!(!is_too_long(format!("{tags}{rest}").as_bytes()) && !is_too_long(rest.as_bytes()));
        assert!(is_too_long(format!("{tags}{rest}r").as_bytes()));
        assert!(is_too_long(format!("@t{}{rest}", &tags[1..]).as_bytes()));
    }

    proptest! {
        #[test]
        fn any_text_can_be_parsed(text in ".{0,80}|[@: a;=]{0,20}") {
            let line = Line::parse(&text);
            prop_assert!(line.params.iter().rev().skip(1).all(|param| !param.contains(' ') && !param.is_empty()));
        }
    }
}
