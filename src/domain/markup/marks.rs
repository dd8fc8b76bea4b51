//! The marks `*`, `_`, `**` and `~~` of a line, and which of them are pairs.

use std::ops::Range;

use super::MASK;

/// Later runs of a line stay as typed.
const RUNS_MAX: usize = 4000;
/// The marks of a pair are at most this far apart.
const SPAN_CHARS_MAX: usize = 2000;

/// What a mark does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Opens,
    Closes,
    /// It is shown without its backslashes.
    Escaped,
}

/// Whether a mark beside `c` is inside a word. Thai, and the scripts from U+2E80 on, such as Chinese, have no spaces between words.
pub(crate) fn is_in_word(c: char) -> bool {
    (c.is_alphanumeric() || matches!(c, '\u{300}'..='\u{36f}'))
        && !matches!(c, '\u{e00}'..='\u{eff}' | '\u{2e80}'..)
}

/// What a run of marks may do, judged by its neighbours.
#[derive(Clone, Copy, Default)]
pub(crate) struct Sides {
    pub(crate) may_open: bool,
    pub(crate) may_close: bool,
}

impl Sides {
    /// Nothing inside a word, a formula, a pattern or a path: `snake_case`, `(a)*(b)`, `count(*)`, `'*'`, `*.rs`, `src/*/a`.
    pub(crate) fn of(before: &str, run: &str, after: &str) -> Self {
        let (left, right) =
            (before.chars().next_back().unwrap_or(' '), after.chars().next().unwrap_or(' '));
        let is_single = run.trim_start_matches('\\').len() == 1;
        let is_in_name = run.ends_with('_') && left.is_alphabetic() && right.is_alphabetic();
        let is_drive = before
            .strip_suffix(':')
            .and_then(|it| it.strip_suffix(|c: char| c.is_ascii_uppercase()))
            .is_some_and(|it| !it.ends_with(is_in_word));
        if is_in_name
            || is_drive
            || "/\\=¯".contains(left)
            || left == right && "'\":.,|-".contains(left)
        {
            return Self::default();
        }
        let has_ending = right == '.' && after[1..].starts_with(|c: char| c.is_ascii_lowercase());
        let cannot_open = right.is_whitespace()
            || is_in_word(left)
            || ".)]$&".contains(left)
            || is_single && (left == '-' || ".,;)]}/=".contains(right));
        let cannot_close = left.is_whitespace()
            || is_in_word(right)
            || "([{".contains(left)
            || is_single && (has_ending || "/(".contains(right));
        Self { may_open: !cannot_open, may_close: !cannot_close }
    }
}

/// The runs of one sign in `line`. Each sign may have a backslash.
fn runs(line: &str) -> impl Iterator<Item = (Range<usize>, char, Sides)> {
    let mut end = 0;
    let next = move || {
        let at = end + memchr::memchr3(b'*', b'_', b'~', &line.as_bytes()[end..])?;
        let (start, sign) =
            (at - usize::from(line[..at].ends_with('\\')), char::from(line.as_bytes()[at]));
        let mut rest = &line[at..];
        while let Some(after) = rest.strip_prefix('\\').unwrap_or(rest).strip_prefix(sign) {
            rest = after;
        }
        end = line.len() - rest.len();
        Some((start..end, sign, Sides::of(&line[..start], &line[start..end], rest)))
    };
    let is_mark = move |run: &str| ["*", "**", "***", "_", "~~"].contains(&&*run.replace('\\', ""));
    std::iter::from_fn(next).take(RUNS_MAX).filter(move |(run, ..)| is_mark(&line[run.clone()]))
}

/// The marks of `line` that count, in order. Pairs do not overlap, and none is inside another of the same mark.
pub(crate) fn marks(line: &str) -> Vec<(Range<usize>, Role)> {
    let (mut marks, mut open, mut escaped) =
        (Vec::new(), Vec::<Range<usize>>::new(), String::new());
    for (run, sign, Sides { may_open, may_close }) in runs(line) {
        if line[run.clone()].contains('\\') {
            if may_open && line[run.end..].contains(sign) || may_close && escaped.contains(sign) {
                escaped.push(sign);
                marks.push((run, Role::Escaped));
            }
            continue;
        }
        for mark in split(line, run, if may_close { &open } else { &[] }) {
            let same = open.iter().position(|it| line[it.clone()] == line[mark.clone()]);
            if let Some(at) =
                same.filter(|at| may_close && is_words(&line[open[*at].end..mark.start]))
            {
                marks.extend([(open[at].clone(), Role::Opens), (mark, Role::Closes)]);
                open.truncate(at);
            } else if may_open {
                open.retain(|it| line[it.clone()] != line[mark.clone()]);
                open.push(mark);
            }
        }
    }
    marks.sort_by_key(|(mark, _)| mark.start);
    marks
}

/// Where `line` needs a backslash to have no pair.
pub(super) fn openers(line: &str) -> Vec<usize> {
    let has_pair = marks(line).iter().any(|(_, role)| *role == Role::Opens);
    let opens = |(run, sign, sides): &(Range<usize>, char, Sides)| {
        has_pair
            && sides.may_open
            && !line[run.clone()].contains('\\')
            && line[run.end..].contains(*sign)
    };
    runs(line).filter(opens).map(|(run, ..)| run.start).collect()
}

/// The marks in `run`. `***` has two: the one that is `open` inside closes first, and the one that closes first opens last.
fn split(line: &str, run: Range<usize>, open: &[Range<usize>]) -> Vec<Range<usize>> {
    if run.len() < 3 {
        return vec![run];
    }
    let inner = open.iter().rfind(|it| line[it.start..].starts_with('*'));
    let closes_single = || line[run.end..].split_once('*').is_none_or(|it| !it.1.starts_with('*'));
    let middle = run.start + inner.map_or_else(|| 1 + usize::from(closes_single()), Range::len);
    vec![run.start..middle, middle..run.end]
}

/// Whether marks around `text` can be meant as a style. They are not in `*-*`, or in `*p = (char*)q`.
pub(crate) fn is_words(text: &str) -> bool {
    text.chars().nth(SPAN_CHARS_MAX).is_none()
        && text.contains(|c: char| c.is_ascii_alphanumeric() || !c.is_ascii() || c == MASK)
        && text.rfind('(') <= text.rfind(')')
}
