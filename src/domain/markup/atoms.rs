//! The parts of a text in which no mark counts: code, links and names.
//!
//! The inboxes of the replicated state depend on the names that this finds. So it uses no table of Unicode that grows, and a change of
//! [`Rules::Mentions`] must begin at one entry on all servers.

use std::ops::Range;

use crate::domain::shown_names::is_initial;

const FENCE: &str = "```";
/// The most backticks of a fence.
const FENCE_MAX: usize = 10;
/// The longest address of a link.
const ADDRESS_BYTES_MAX: usize = 8192;
/// Later labels of a text are none: each costs a look at its address.
const LINKS_MAX: usize = 200;
/// The most characters of a name, with the marks at its end.
const NAME_CHARS_MAX: usize = 41;

/// Which forms are atoms. Each variant includes the forms of the one before.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub(super) enum Rules {
    /// The forms that hide a mention, on which all servers agree.
    Mentions,
    /// Also a label with pairs of brackets.
    Labels,
    /// Also a fence of more than three backticks, and a block that is not closed.
    Display,
}

/// What an atom is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AtomKind {
    Code,
    /// `[label](address)`.
    Link,
    Address,
    Name,
    /// A backslash, and what would be code, a link or a name without it.
    Escaped,
}

/// A part of a text, in bytes.
#[derive(Debug)]
pub(crate) struct Atom {
    pub(crate) kind: AtomKind,
    pub(crate) whole: Range<usize>,
    /// The code, the label, or what follows the backslash.
    pub(crate) inner: Range<usize>,
}

/// The atoms of `text`, in order. `is_known` is asked for the names that an `@` may mean, in small letters, until it accepts one.
pub(crate) fn atoms(text: &str, is_known: impl FnMut(&str) -> bool) -> Vec<Atom> {
    atoms_with(text, is_known, |_| None)
}

/// The same with display names. `shown` is asked first: it gets the text after an `@`, and returns the bytes of the name there.
pub(crate) fn atoms_with(
    text: &str,
    is_known: impl FnMut(&str) -> bool,
    shown: impl FnMut(&str) -> Option<usize>,
) -> Vec<Atom> {
    scan(text, Rules::Mentions, is_known, shown)
}

/// The atoms that readers see. They must not decide who is notified.
pub(crate) fn displayed_atoms(text: &str, is_known: impl FnMut(&str) -> bool) -> Vec<Atom> {
    scan(text, Rules::Display, is_known, |_| None)
}

pub(super) fn scan(
    text: &str,
    rules: Rules,
    mut is_known: impl FnMut(&str) -> bool,
    mut shown: impl FnMut(&str) -> Option<usize>,
) -> Vec<Atom> {
    let (mut atoms, mut links_left) = (Vec::<Atom>::new(), LINKS_MAX);
    for (at, first) in beginnings(text) {
        let done = atoms.last().map_or(0, |last| last.whole.end);
        if at < done {
            continue;
        }
        let is_escaped = text[done..at].ends_with('\\') && !first.is_ascii_alphabetic();
        let start = at - usize::from(is_escaped);
        let (before, rest) = (&text[..start], &text[at..]);
        let whole = |kind, bytes: usize| (kind, 0..bytes, bytes);
        let found = match first {
            '`' if rules == Rules::Display => {
                long_block(rest).or_else(|| code(rest)).or_else(|| open_block(&text[..at], rest))
            }
            '`' => code(rest),
            '[' => link(rest, rules, &mut links_left),
            '@' | '＠' if is_escaped => name(before, rest, |_| true)
                .or_else(|| display_name(before, rest, |_| Some(0)))
                .map(|bytes| whole(AtomKind::Name, bytes)),
            '@' | '＠' => display_name(before, rest, &mut shown)
                .or_else(|| name(before, rest, &mut is_known))
                .map(|bytes| whole(AtomKind::Name, bytes)),
            'h' | 'H' | 'm' | 'M' | 'w' | 'W' => {
                address(before, rest).map(|bytes| whole(AtomKind::Address, bytes))
            }
            _ => None,
        };
        let found = found.map(|it| if is_escaped { whole(AtomKind::Escaped, it.2) } else { it });
        if let Some((kind, inner, bytes)) = found {
            atoms.push(Atom {
                kind,
                whole: start..at + bytes,
                inner: at + inner.start..at + inner.end,
            });
        }
    }
    atoms
}

/// The places at which an atom may begin, and their characters.
fn beginnings(text: &str) -> impl Iterator<Item = (usize, char)> {
    let bytes = text.as_bytes();
    // An address begins with one of these pairs of letters, and a wide `@` with the last byte.
    let may_begin = move |at: &usize| {
        let next = bytes.get(at + 1).map_or(0, |next| next | 0x20);
        matches!((bytes[*at] | 0x20, next), (b'h', b't') | (b'm', b'a') | (b'w', b'w'))
            | matches!(bytes[*at], b'`' | b'[' | b'@' | 0xef)
    };
    (0..bytes.len()).filter(may_begin).filter_map(|at| Some((at, text[at..].chars().next()?)))
}

/// The atom that a text begins with, its inner part, and its bytes.
type Found = Option<(AtomKind, Range<usize>, usize)>;

fn code(text: &str) -> Found {
    [FENCE, "``", "`"].into_iter().find_map(|mark| {
        let (code, _) = text.strip_prefix(mark)?.split_once(mark)?;
        let is_span = !code.is_empty() && !code.starts_with('`') && !code.contains('\n');
        let end = mark.len() + code.len();
        let is_block = mark == FENCE && !code.is_empty();
        (is_span || is_block).then_some((AtomKind::Code, mark.len()..end, end + mark.len()))
    })
}

/// The fence that `text` begins with, and the text after the fence.
fn fence(text: &str) -> Option<(&str, &str)> {
    let ticks = text.bytes().take(FENCE_MAX + 1).take_while(|byte| *byte == b'`').count();
    (FENCE.len()..=FENCE_MAX).contains(&ticks).then(|| text.split_at(ticks))
}

/// A block that ends at a fence of the same length, and so may contain shorter fences.
fn long_block(text: &str) -> Found {
    let (fence, rest) = fence(text)?;
    let end = fence.len() + rest.find(fence)?;
    Some((AtomKind::Code, fence.len()..end, end + fence.len()))
}

/// A block that begins a line, and lasts to the end of the text.
fn open_block(before: &str, text: &str) -> Found {
    let (fence, code) = fence(text).filter(|_| before.is_empty() || before.ends_with('\n'))?;
    let is_block = !code.trim().is_empty() && !code.lines().next()?.contains('`');
    is_block.then_some((AtomKind::Code, fence.len()..text.len(), text.len()))
}

/// Where the label ends that `text` begins with. A label with brackets has no `@`, because that would still mention somebody.
fn label_end(text: &str, rules: Rules) -> Option<usize> {
    let mut signs = text.match_indices(['[', ']', '\n']).skip(1);
    let (first, mut sign) = signs.next()?;
    let mut end = first;
    while sign == "[" && rules >= Rules::Labels {
        signs.next().filter(|(at, sign)| *sign == "]" && !text[*at..].starts_with("]("))?;
        (end, sign) = signs.next()?;
    }
    (end == first || !text[..end].contains(['@', '＠'])).then_some(end)
}

fn link(text: &str, rules: Rules, left: &mut usize) -> Found {
    let end = label_end(text, rules)?;
    let rest = text[end..].strip_prefix("](").filter(|rest| has_scheme(rest))?;
    *left = left.checked_sub(1)?;
    let target = balanced(&rest[..rest.floor_char_boundary(ADDRESS_BYTES_MAX)], |c| c <= ' ');
    // A user name before `@` could be mistaken for the host.
    let has_user = target.split('/').nth(2).is_some_and(|host| host.contains('@'));
    let is_link = rest[target.len()..].starts_with(')') && !text[1..end].trim().is_empty();
    (is_link && !has_user).then_some((AtomKind::Link, 1..end, end + target.len() + "]()".len()))
}

fn begins(text: &str, with: &str) -> bool {
    text.get(..with.len()).is_some_and(|it| it.eq_ignore_ascii_case(with))
}

fn has_scheme(text: &str) -> bool {
    ["https://", "http://", "mailto:"].iter().any(|scheme| begins(text, scheme))
}

/// `text` before the first character that `stops` it, or closes a bracket that it has not opened.
fn balanced(text: &str, stops: impl Fn(char) -> bool) -> &str {
    let mut open = 0;
    let ends = |c: char| {
        open += i32::from("([{".contains(c)) - i32::from(")]}".contains(c));
        open < 0 || stops(c)
    };
    &text[..text.find(ends).unwrap_or(text.len())]
}

/// The bytes of the address that `text` begins with.
fn address(before: &str, text: &str) -> Option<usize> {
    let is_apart = || !before.ends_with(|c: char| c.is_ascii_alphanumeric() || "./@-".contains(c));
    if !(has_scheme(text) || begins(text, "www.") && is_apart()) {
        return None;
    }
    let word = balanced(text, |c| c <= ' ' || c >= '\u{2000}' || "<>\"`\u{a0}«»،".contains(c));
    let word = word.trim_end_matches(|c| ".,;:!?'*".contains(c));
    Some(word.strip_suffix(if before.ends_with('_') { "_" } else { "~~" }).unwrap_or(word).len())
}

/// `c` in small ASCII, if it is that or its wide form, which East Asian keyboards type.
fn narrow(c: char) -> char {
    let is_wide = matches!(c, '０'..='９' | '＠'..='Ｚ' | 'ａ'..='ｚ' | '＿' | '－');
    if is_wide { char::from((u32::from(c) - 0xfee0) as u8) } else { c }.to_ascii_lowercase()
}

fn is_in_name(c: char) -> bool {
    matches!(narrow(c), 'a'..='z' | '0'..='9' | '-' | '_')
}

/// Whether `c` is a Latin letter, an accent or a digit. A word of another script may touch a name.
fn is_latin(c: char) -> bool {
    narrow(c).is_ascii_alphanumeric() || matches!(c, '\u{c0}'..='\u{24f}' | '\u{300}'..='\u{36f}')
}

/// What follows the `@` that `text` begins with. Keyboards that write from the right put a mark of direction there.
fn after_sign(text: &str) -> Option<&str> {
    Some(text.strip_prefix(['@', '＠'])?.trim_start_matches(['\u{200e}', '\u{200f}']))
}

/// Whether `text` ends with a word that is no mention.
fn ends_in_word(text: &str) -> bool {
    text.trim_end_matches('_').ends_with(is_latin)
        && !text.trim_end_matches(is_in_name).ends_with(['@', '＠'])
}

/// The bytes of the mention that `text` begins with, if `shown` finds a display name there.
fn display_name(
    before: &str,
    text: &str,
    shown: impl FnOnce(&str) -> Option<usize>,
) -> Option<usize> {
    let typed = after_sign(text).filter(|it| it.starts_with(is_initial))?;
    let is_apart = !before.ends_with('/') && !ends_in_word(before);
    Some(text.len() - typed.len() + is_apart.then(|| shown(typed))??)
}

/// The bytes of the mention that `text` begins with, unless it is a part of a word, an address or a path.
fn name(before: &str, text: &str, mut is_known: impl FnMut(&str) -> bool) -> Option<usize> {
    let typed = after_sign(text)?;
    let after = typed.trim_start_matches(is_in_name);
    let name: String = typed[..typed.len() - after.len()].chars().map(narrow).collect();
    let is_small = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    let goes_on =
        |text: &str, sign| text.strip_prefix(sign).is_some_and(|it| it.starts_with(is_small));
    let host = after.strip_prefix('@').map_or(after, |it| it.trim_start_matches(is_in_name));
    let is_path = before.strip_suffix('/').is_some_and(|folder| {
        goes_on(after, '/') || folder.trim_end_matches(is_in_name).ends_with(['.', '/', '~'])
    });
    let is_name =
        name.len() <= NAME_CHARS_MAX && name.starts_with(|c: char| c.is_ascii_lowercase());
    if !is_name
        || is_path
        || ends_in_word(before)
        || after.starts_with(is_latin)
        || goes_on(host, '.')
    {
        return None;
    }
    // Its end may be a mark, as in `_@bob_`, or a dash.
    let short = name.split("--").next()?.trim_end_matches(['_', '-']);
    let known = [&*name, short].into_iter().find(|it| is_known(it))?;
    let bytes: usize = typed.chars().take(known.len()).map(char::len_utf8).sum();
    Some(text.len() - typed.len() + bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rules_for_display_do_not_change_who_is_notified() {
        let has_name = |atoms: Vec<Atom>| atoms.iter().any(|atom| atom.kind == AtomKind::Name);
        for text in crate::domain::markup::cases::<String>("mentions_in_code") {
            assert!(has_name(atoms(&text, |_| true)), "{text}");
            assert!(!has_name(displayed_atoms(&text, |_| true)), "{text}");
        }
    }
}
