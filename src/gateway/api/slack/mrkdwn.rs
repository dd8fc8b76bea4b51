//! Turns our Markdown into Slack's markup. [`slack_text`](crate::slack_text) goes the other way.
//!
//! ```text
//!   **done** [#7](https://ci.example/7) @Anna Berg, a < b        *done* <https://ci.example/7|#7> <@URT0ANNAZ0>, a &lt; b
//! ```

use std::ops::Range;

use crate::domain::content::bots::Context;
use crate::domain::formatting::unformatted;
use crate::domain::markup::{Atom, AtomKind, Role, atoms_with, marks, masked};
use crate::domain::mentions::{CHANNEL, HERE, TEXT_BYTES_MAX, exact};

pub(super) fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

/// `text`, which has this `context`. `user_id` gives the id for a user name.
pub(super) fn of_markdown(
    text: &str,
    context: &Context,
    user_id: impl Fn(&str) -> String,
) -> String {
    let whole = unformatted(text);
    // Mentions are looked for only in the beginning of a long text.
    let (text, rest) = whole.split_at(whole.floor_char_boundary(TEXT_BYTES_MAX));
    let display_name = |rest: &str| {
        context.display_names.keys().filter(|name| rest.starts_with(*name)).map(String::len).max()
    };
    let atoms =
        atoms_with(text, |name| context.mentions.iter().any(|known| known == name), display_name);
    let mut changes: Vec<(Range<usize>, String)> =
        atoms.iter().map(|atom| of_atom(text, atom, context, &user_id)).collect();
    let mut start = 0;
    for line in masked(text, &atoms).split('\n') {
        changes.extend(marks(line).into_iter().map(|(mark, role)| {
            let typed = &line[mark.clone()];
            let new = match typed {
                _ if role == Role::Escaped => typed.replace('\\', ""),
                "**" => "*".into(),
                "~~" => "~".into(),
                _ => "_".into(),
            };
            (start + mark.start..start + mark.end, new)
        }));
        start += line.len() + 1;
    }
    changes.sort_by_key(|(range, _)| range.start);
    let (mut out, mut done) = (String::new(), 0);
    for (range, new) in changes {
        out.extend([escaped(&text[done..range.start]), new]);
        done = range.end;
    }
    out.extend([escaped(&text[done..]), escaped(rest)]);
    exact::without_marks(&out).unwrap_or(out)
}

/// The bytes that `atom` takes, and what stands in their place.
fn of_atom(
    text: &str,
    Atom { kind, whole, inner }: &Atom,
    context: &Context,
    user_id: impl Fn(&str) -> String,
) -> (Range<usize>, String) {
    let typed = &text[whole.clone()];
    let new = match kind {
        AtomKind::Code => escaped(typed),
        AtomKind::Escaped => escaped(&text[inner.clone()]),
        AtomKind::Address if !typed.contains(':') => format!("<http://{0}|{0}>", escaped(typed)),
        AtomKind::Address => format!("<{}>", escaped(typed)),
        AtomKind::Link => {
            let address = &text[inner.end + "](".len()..whole.end - ")".len()];
            format!("<{}|{}>", escaped(address).replace('|', "%7C"), escaped(&text[inner.clone()]))
        }
        AtomKind::Name => {
            let name = typed.trim_start_matches(['@', '＠', '\u{200e}', '\u{200f}']);
            let plain = || context.mentions.iter().find(|known| known.eq_ignore_ascii_case(name));
            let mention = match context.display_names.get(name).map_or_else(plain, Option::as_ref) {
                Some(all) if [CHANNEL, HERE].contains(&&**all) => format!("<!{all}>"),
                Some(user) => format!("<@{}>", user_id(user)),
                None => escaped(typed),
            };
            // An id needs no mark at its end.
            let end =
                text.len() - text[whole.end..].trim_start_matches([exact::END, exact::SPACE]).len();
            let space = if text[whole.end..end].contains(exact::SPACE) { " " } else { "" };
            return (whole.start..end, mention + space);
        }
    };
    (whole.clone(), new)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_reads_as_slack_would_send_it() {
        let context = Context {
            mentions: ["max", "power", "here"].map(String::from).into(),
            display_names: [("Max Power".into(), Some("power".into())), ("Kim".into(), None)]
                .into(),
            ..Context::default()
        };
        for (text, expected) in [
            ("**a** *b* _c_ ~~d~~ `**e** <f>`", "*a* _b_ _c_ ~d~ `**e** &lt;f&gt;`"),
            (
                "@Max Power, @Max\u{2005}power @here @Kim @bob \\@max",
                "<@POWER>, <@MAX> power <!here> @Kim @bob @max",
            ),
            (
                "[a & b](https://x.example/?a&b) https://y.example/",
                "<https://x.example/?a&amp;b|a &amp; b> <https://y.example/>",
            ),
            ("<@MAX> 2 * 3 * 4\n> quoted", "&lt;<@MAX>&gt; 2 * 3 * 4\n&gt; quoted"),
        ] {
            assert_eq!(of_markdown(text, &context, str::to_uppercase), expected);
        }
    }
}
