//! Slack's markup in one pass, and the pieces of Markdown that it becomes.

use super::Names;
use super::emoji::emoji_at;
use crate::domain::markup::{AtomKind, Sides, atoms, escaped, is_words};
use crate::domain::mentions::exact::is_mention_of_name;

const FENCE: &str = "```";

/// What has a meaning in a text. Each includes those before it.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub(super) enum Markup {
    Plain,
    /// Links and mentions in `<…>`.
    References,
    /// `*` and `~`.
    Verbatim,
    /// A bare `@name` is a mention, if the message links names.
    All,
    /// A bare `@name` is always a mention.
    Linked,
}

/// `text` as Markdown.
pub(super) fn convert(text: &str, markup: Markup, names: &dyn Names) -> String {
    let mut writer = Writer { names, out: String::new(), open: [None; 2], is_all_quoted: false };
    let mut at = writer.line_start(text);
    while let Some(character) = text[at..].chars().next() {
        let rest = &text[at..];
        let taken = match character {
            '`' if markup > Markup::Plain => writer.code(rest),
            '<' if markup >= Markup::References => writer.reference(rest),
            '@' | '＠' if markup < Markup::All || markup == Markup::All && !names.links_names() => {
                Some(writer.push(&names.plain(&character.to_string()), character.len_utf8()))
            }
            '&' => entity(rest).map(|(character, bytes)| writer.push(character, bytes)),
            ':' => emoji_at(&text[..at], rest).map(|(emoji, bytes)| writer.push(emoji, bytes)),
            '*' | '~' if markup >= Markup::Verbatim => {
                writer.mark(character, &text[..at], &rest[1..])
            }
            '\r' if rest.starts_with("\r\n") => Some(1),
            '\n' => Some(writer.push("\n", 1) + writer.line_start(&rest[1..])),
            _ => None,
        };
        at += taken.unwrap_or_else(|| {
            writer.out.push(character);
            character.len_utf8()
        });
    }
    if markup == Markup::Plain { escaped(&writer.out) } else { writer.out }
}

/// Each method writes what `rest` begins with, and returns how many bytes that was. `None`: it is an ordinary character.
struct Writer<'a> {
    names: &'a dyn Names,
    out: String,
    /// Where in `out` the `*` and the `~` of this line are that wait for a partner.
    open: [Option<usize>; 2],
    /// After `>>>`.
    is_all_quoted: bool,
}

impl Writer<'_> {
    fn push(&mut self, text: &str, taken: usize) -> usize {
        self.out.push_str(text);
        taken
    }

    /// Quotes, and the bullets of inner lists.
    fn line_start(&mut self, line: &str) -> usize {
        self.open = [None; 2];
        let after = |marks: [&str; 2]| marks.iter().find_map(|mark| line.strip_prefix(mark));
        let all = after(["&gt;&gt;&gt;", ">>>"]);
        self.is_all_quoted |= all.is_some();
        let quote = all.or_else(|| after(["&gt;", ">"]));
        if self.is_all_quoted || quote.is_some() {
            self.out.push_str("> ");
        }
        let mut rest = quote.map_or(line, |rest| rest.strip_prefix(' ').unwrap_or(rest));
        let item = rest.trim_start_matches(' ');
        if let Some(text) = ["◦ ", "▪\u{fe0e} "].iter().find_map(|mark| item.strip_prefix(mark))
        {
            self.out.push_str(&rest[..rest.len() - item.len()]);
            self.out.push_str("• ");
            rest = text;
        }
        line.len() - rest.len()
    }

    /// Doubles a `*` or `~` that has a partner. None counts inside a word, or beside another of its kind.
    fn mark(&mut self, mark: char, before: &str, after: &str) -> Option<usize> {
        if before.ends_with(mark) || after.starts_with(mark) {
            return None;
        }
        let (sides, which) = (Sides::of(before, "*", after), usize::from(mark == '~'));
        let closes = |start: &mut usize| sides.may_close && is_words(&self.out[*start..]);
        if let Some(start) = self.open[which].take_if(closes) {
            self.out.insert(start, mark);
            self.out.extend([mark, mark]);
            // Pairs do not overlap.
            self.open[1 - which].take_if(|other| *other > start);
            return Some(1);
        }
        if sides.may_open {
            self.open[which] = Some(self.out.len());
        }
        None
    }

    fn code(&mut self, rest: &str) -> Option<usize> {
        if let Some(inside) = rest.strip_prefix(FENCE) {
            let Some((code, _)) = inside.split_once(FENCE) else {
                return Some(self.push(FENCE, FENCE.len()));
            };
            return Some(self.push(&fenced(&self.verbatim(code)), code.len() + 2 * FENCE.len()));
        }
        let end = rest[1..].find(['`', '\n']).filter(|end| rest[1 + end..].starts_with('`'))?;
        Some(self.push(&format!("`{}`", self.verbatim(&rest[1..=end])), end + 2))
    }

    /// Code as it was typed: Slack makes links and entities there, too.
    fn verbatim(&self, code: &str) -> String {
        let (mut out, mut rest) = (String::new(), code);
        while let Some(at) = rest.find('<') {
            out.push_str(&unescaped(&rest[..at]));
            let (shown, bytes) = match Reference::at(&rest[at..]) {
                Some((Reference { target, label }, bytes)) if is_address(target) => {
                    (unescaped(if label.is_empty() { target } else { label }), bytes)
                }
                Some((reference, bytes)) => (reference.shown(self.names), bytes),
                None => ("<".into(), 1),
            };
            out.push_str(&shown);
            rest = &rest[at + bytes..];
        }
        self.names.plain(&(out + &unescaped(rest)))
    }

    fn reference(&mut self, rest: &str) -> Option<usize> {
        let (reference, bytes) = Reference::at(rest)?;
        let shown = reference.shown(self.names);
        push_apart(&mut self.out, &shown, &rest[bytes..], self.names);
        Some(bytes)
    }
}

/// Writes a mention or a link. It must not grow together with a word before it, or with one that `next` begins with.
pub(super) fn push_apart(out: &mut String, shown: &str, next: &str, names: &dyn Names) {
    let is_bare = shown.starts_with('@') || !shown.ends_with(')');
    let end = names.end_of_mention().filter(|_| is_mention_of_name(shown));
    if is_bare && out.ends_with(|c: char| c.is_ascii_alphanumeric())
        || end.is_some_and(|end| swallows_mention(out, end))
    {
        out.push(' ');
    }
    out.push_str(shown);
    out.extend(end);
    if is_bare && next.starts_with(|c: char| c.is_ascii_alphanumeric()) {
        out.push(' ');
    }
}

/// Whether a mention directly after `before` would be a part of a word, a path or an address. `end` ends the earlier mentions.
fn swallows_mention(before: &str, end: char) -> bool {
    let word = before.rsplit(|c: char| c.is_whitespace() || c == end).next().unwrap_or_default();
    atoms(&format!("{word}@a"), |_| true)
        .last()
        .is_none_or(|last| last.kind != AtomKind::Name || last.whole.start != word.len())
}

/// `<target|label>`: a user, a channel, a group, a date or an address.
pub(super) struct Reference<'a> {
    pub(super) target: &'a str,
    pub(super) label: &'a str,
}

impl<'a> Reference<'a> {
    /// The reference that `text` begins with, and its bytes. Tools do not escape their `<`, so not each begins one.
    fn at(text: &'a str) -> Option<(Self, usize)> {
        let end = 1 + text[1..].find(['<', '>'])?;
        let (target, label) = text[1..end].split_once('|').unwrap_or((&text[1..end], ""));
        let is_name = target.strip_prefix(['@', '#', '!']).is_some_and(|name| {
            let is_word = !name.contains(char::is_whitespace) || name.starts_with("date^");
            is_word && name.starts_with(|c: char| c.is_ascii_alphanumeric())
        });
        let is_reference = text[end..].starts_with('>') && (is_name || is_address(target));
        is_reference.then_some((Self { target, label }, end + 1))
    }

    pub(super) fn shown(&self, names: &dyn Names) -> String {
        let label = unescaped(self.label);
        let named = |sign: char, known: Option<&str>, id: &str| {
            let unknown = if label.is_empty() { id } else { label.trim_start_matches(sign) };
            format!("{sign}{}", known.unwrap_or(unknown))
        };
        match self.target.split_at_checked(1) {
            Some(("@", id)) => named('@', names.user(id), id),
            Some(("#", id)) => named('#', names.room(id), id),
            Some(("!", "here")) => "@here".into(),
            Some(("!", "channel" | "everyone" | "group")) => "@channel".into(),
            Some(("!", special)) => match special.split_once('^') {
                Some(("subteam", id)) => named('@', names.group(id), id),
                _ if label.is_empty() => format!("<{}>", self.target),
                _ => names.plain(&label),
            },
            _ => link(
                &convert(self.label, Markup::Verbatim, names),
                &names.plain(&unescaped(self.target)),
            ),
        }
    }
}

pub(super) fn is_address(target: &str) -> bool {
    target.split_once(':').is_some_and(|(scheme, rest)| {
        let is_scheme = !scheme.is_empty() && scheme.bytes().all(|c| c.is_ascii_alphanumeric());
        is_scheme
            && (rest.starts_with("//") || matches!(scheme, "mailto" | "tel" | "sip" | "skype"))
    })
}

fn entity(text: &str) -> Option<(&'static str, usize)> {
    let mut entities = [("&amp;", "&"), ("&lt;", "<"), ("&gt;", ">")].into_iter();
    entities.find(|(name, _)| text.starts_with(name)).map(|(name, shown)| (shown, name.len()))
}

pub(super) fn unescaped(text: &str) -> String {
    text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")
}

/// A link as our clients read it. If `address` is none, only the label is left.
pub(crate) fn link(label: &str, address: &str) -> String {
    let (label, address) = (label.trim(), address.trim());
    if !is_address(address) {
        return label.into();
    }
    let address = address.replace(' ', "%20");
    if label.is_empty() || label == address {
        return address;
    }
    if !["http://", "https://", "mailto:"].iter().any(|scheme| address.starts_with(scheme)) {
        return format!("{label} ({address})");
    }
    let address = address.replace('(', "%28").replace(')', "%29");
    // A label can hold neither brackets nor several lines.
    if label.contains(['[', ']', '\n']) {
        format!("{label} ([link]({address}))")
    } else {
        format!("[{label}]({address})")
    }
}

/// A block of code. Its first line is empty, or it would be taken for the name of a language.
pub(super) fn fenced(code: &str) -> String {
    format!("{FENCE}\n{}\n{FENCE}", code.trim_matches(['\r', '\n']))
}

/// `text` with `mark` around each line that does not have it yet.
pub(super) fn styled(text: &str, mark: &str) -> String {
    let lines = text.lines().map(str::trim).flat_map(|line| {
        let mark = if line.is_empty() || line.contains(mark) { "" } else { mark };
        ["\n", mark, line, mark]
    });
    lines.skip(1).collect()
}

/// `text` as a quote. A block of code counts as one line: a mark inside it would be code.
pub(super) fn quoted(text: &str) -> String {
    let (mut out, mut fences_left) = (String::new(), text.matches(FENCE).count());
    let mut is_code = false;
    for line in text.split_inclusive('\n') {
        if !is_code {
            out.push_str("> ");
        }
        out.push_str(line);
        for _ in line.matches(FENCE) {
            fences_left -= 1;
            is_code = !is_code && fences_left > 0;
        }
    }
    out
}
