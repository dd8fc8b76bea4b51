//! Turns our Markdown into Slack's markup. [`slack_text`](crate::gateway::slack_text) goes the other way.
//!
//! ```text
//!   **done** [#7](https://ci.example/7) @Anna Berg, a < b        *done* <https://ci.example/7|#7> <@URT0ANNAZ0>, a &lt; b
//! ```

use std::collections::BTreeMap;
use std::ops::Range;

use super::ids::id_of;
use crate::domain::formatting::unformatted;
use crate::domain::letters::is_letter;
use crate::domain::markup::{Atom, AtomKind, Role, atoms_with, marks, masked};
use crate::domain::mentions::{CHANNEL, HERE, TEXT_BYTES_MAX, exact};
use crate::gateway::slack_text::with_names;
use crate::protocol::content::bots::Context;

/// The most different `#names` of a text that are looked up, and the most bytes of one.
const ROOMS_MAX: usize = 20;
const ROOM_BYTES_MAX: usize = 256;

pub(super) fn escaped(text: &str) -> String {
    if memchr::memchr3(b'&', b'<', b'>', text.as_bytes()).is_none() {
        return text.into();
    }
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

/// `text`, which has this `context`. `user_id` gives the id for a user name, and `room_id` that for the word after a `#`.
pub(super) fn of_markdown(
    text: &str,
    context: &Context,
    user_id: impl Fn(&str) -> String,
    room_id: impl Fn(&str) -> Option<String>,
) -> String {
    let whole = unformatted(text);
    // Mentions are looked for only in the beginning of a long text.
    let (text, rest) = whole.split_at(whole.floor_char_boundary(TEXT_BYTES_MAX));
    let display_name = |rest: &str| {
        context.display_names.keys().filter(|name| rest.starts_with(*name)).map(String::len).max()
    };
    let atoms =
        atoms_with(text, |name| context.mentioned().any(|known| known == name), display_name);
    let mut changes: Vec<(Range<usize>, String)> =
        atoms.iter().map(|atom| of_atom(text, atom, context, &user_id)).collect();
    let masked = masked(text, &atoms);
    changes.extend(rooms_in(&masked, room_id));
    let out = rewritten(text, &masked, changes) + &escaped(rest);
    exact::without_marks(&out).unwrap_or(out)
}

/// The references to rooms in a `masked` text. The page has the same rule in `markdown.js`.
fn rooms_in(masked: &str, room_id: impl Fn(&str) -> Option<String>) -> Vec<(Range<usize>, String)> {
    let (mut known, mut changes) = (BTreeMap::new(), Vec::new());
    for (at, _) in masked.match_indices('#') {
        let mut words =
            masked[at + 1..].split(|c: char| !(is_letter(c) || c.is_numeric() || "_-".contains(c)));
        let name = words.next().unwrap_or_default().trim_end_matches(['_', '-']);
        let is_apart =
            !masked[..at].ends_with(|c: char| c.is_ascii_alphanumeric() || "&/#\\".contains(c));
        let is_name = name.starts_with(char::is_alphanumeric) && name.len() <= ROOM_BYTES_MAX;
        if is_apart
            && is_name
            && (known.len() < ROOMS_MAX || known.contains_key(name))
            && let Some(id) = known.entry(name).or_insert_with(|| room_id(name))
        {
            changes.push((at..at + 1 + name.len(), format!("<#{id}|{}>", name.to_lowercase())));
        }
    }
    changes
}

/// `text` with `changes`, and with Slack's styles and names of emoji in the parts that are not `masked`.
fn rewritten(text: &str, masked: &str, mut changes: Vec<(Range<usize>, String)>) -> String {
    let mut start = 0;
    for line in masked.split('\n') {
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
        // The name of a room may have what looks like a mark.
        if range.start >= done {
            out.extend([escaped(&with_names(&text[done..range.start])), new]);
            done = range.end;
        }
    }
    out + &escaped(&with_names(&text[done..]))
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
            let label = &text[inner.clone()];
            format!(
                "<{}|{}>",
                escaped(address).replace('|', "%7C"),
                rewritten(label, label, Vec::new())
            )
        }
        AtomKind::Name => {
            let name = typed.trim_start_matches(['@', '＠', '\u{200e}', '\u{200f}']);
            let plain = || context.mentions.iter().find(|known| known.eq_ignore_ascii_case(name));
            let mention = match context.display_names.get(name).map_or_else(plain, Option::as_ref) {
                Some(all) if [CHANNEL, HERE].contains(&&**all) => format!("<!{all}>"),
                Some(user) => format!("<@{}>", user_id(user)),
                None if let Some(group) =
                    context.groups.iter().find(|group| group.eq_ignore_ascii_case(name)) =>
                {
                    format!("<!subteam^{}|@{group}>", id_of('S', group))
                }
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
    use crate::domain::UserId;
    use proptest::collection::vec;
    use proptest::strategy::Strategy;
    use serde_json::json;

    use super::*;
    use crate::gateway::slack_text::bot_message::BotMessage;
    use crate::gateway::slack_text::{SlackId, names_of, slack_name};

    #[test]
    fn a_text_reads_as_slack_would_send_it() {
        let context = Context {
            mentions: ["max", "power", "here"].map(UserId::from).into(),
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
            assert_eq!(of_markdown(text, &context, str::to_uppercase, |_| None), expected);
        }
    }

    /// What a bot reads after it has posted `sent`.
    fn there_and_back(sent: &str) -> String {
        let names = [
            (SlackId::User("MAX".into()), "max".into()),
            (SlackId::Room("OPS".into()), "ops".into()),
        ];
        let stored =
            BotMessage::of(&json!({ "text": sent, "link_names": false }), &names.into(), true).text;
        let context = Context {
            mentions: vec!["max".into(), "here".into()],
            groups: vec!["db".into()],
            ..Context::default()
        };
        of_markdown(&stored, &context, str::to_uppercase, |name| {
            (name == "ops").then(|| "OPS".into())
        })
    }

    #[test]
    fn each_emoji_comes_back_under_the_name_that_slack_reports() {
        for plain in emojis::iter() {
            let reported = format!(":{}:", slack_name(plain.as_str()));
            for name in names_of(plain) {
                assert_eq!(there_and_back(&format!(":{name}:")), reported);
            }
            for toned in plain.skin_tones().into_iter().flatten().take(6).chain([plain]) {
                let reported = format!(":{}:", slack_name(toned.as_str()));
                assert_eq!(
                    [there_and_back(toned.as_str()), there_and_back(&reported)],
                    [&*reported; 2]
                );
            }
        }
        let expected = ":+1::skin-tone-3: :de: :flag-no: :man-shrugging: :female_mage: :star-struck: :one: ™ `🌮`";
        assert_eq!(there_and_back("👍🏼 🇩🇪 🇳🇴 🤷‍♂️ 🧙‍♀️ 🤩 1️⃣ ™ `🌮`"), expected);
    }

    /// A word or a reference, as Slack sends it.
    const PIECE: &str = "[a-zäж]{1,6}|:taco:|:wave::skin-tone-3:|:ours:|<@MAX>|<!here>|<#OPS\\|ops>|#none|@max|a&amp;b|a&lt;b|a_b\
        |<!subteam\\^SRT0DBZ0Z0\\|@db>|<https://a\\.example/x(\\?a&amp;b)?(\\|(go|\\*go\\*|:taco:))?>|`[a-z*#:]{1,5}`";

    fn line() -> impl Strategy<Value = String> {
        let run = ("[*_~]?", vec(PIECE, 0..4))
            .prop_map(|(mark, pieces)| format!("{mark}so {} on{mark}", pieces.join(" ")));
        ("(&gt; |• )?", vec(run.boxed().prop_union(PIECE.boxed()), 1..5))
            .prop_map(|(start, runs)| start + &runs.join(" "))
    }

    proptest::proptest! {
        #[test]
        fn formatted_text_comes_back_as_it_was_sent(lines in vec(line(), 1..4)) {
            let sent = lines.join("\n");
            assert_eq!(there_and_back(&sent), sent);
        }
    }
}
