//! Reads the blocks of a message, for the terminal and for the archive: quotes, lists, tables and headings.

use std::iter::successors;

use crate::domain::markup::{MASK, heading, is_pasted};

/// How deep lists are nested, and the quotes of the page.
pub(crate) const DEPTH_MAX: usize = 4;

/// Which blocks the output can show.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Dialect {
    /// Tables, and quotes up to [`DEPTH_MAX`].
    Page,
    /// No tables, and quotes of any depth.
    Terminal,
}

/// One or more whole lines, without the marks of their quotes. Each text is a slice of the masked message.
pub(crate) enum Block<'a> {
    List(Vec<Item<'a>>),
    /// The cells of the head, of the rule and of each row.
    Table(Vec<Vec<&'a str>>),
    Heading(&'a str),
    /// Any other line, without a backslash that keeps it from being a block.
    Line(&'a str),
}

/// An item of a list.
pub(crate) struct Item<'a> {
    /// The line as it was typed.
    pub(crate) line: &'a str,
    pub(crate) indent: usize,
    /// The number that readers see.
    pub(crate) number: Option<u16>,
    pub(crate) words: &'a str,
    /// The empty lines and the code that follow the item, and belong to it.
    pub(crate) gap: Vec<&'a str>,
}

/// The blocks of `text`, each with the number of quotes around it. `masked` is `text` with its atoms masked.
pub(crate) fn blocks<'a>(text: &str, masked: &'a str, dialect: Dialect) -> Vec<(usize, Block<'a>)> {
    let is_prose = !is_pasted(masked);
    let depth_max = if dialect == Dialect::Page { DEPTH_MAX } else { usize::MAX };
    let lines: Vec<&str> = masked.split('\n').collect();
    let (depths, words): (Vec<_>, Vec<_>) =
        lines.iter().map(|line| unquoted(line, depth_max)).unzip();
    // The lines from `at` to `end` have the same depth.
    let (mut blocks, mut at, mut end) = (Vec::new(), 0, 0);
    while let Some(&depth) = depths.get(at) {
        if end <= at {
            end = at + depths[at..].iter().take_while(|other| **other == depth).count();
        }
        let block = if is_prose && let Some(items) = list(&words[at..end], (text, masked)) {
            at += items.iter().map(|item| 1 + item.gap.len()).sum::<usize>();
            Block::List(items)
        } else if dialect == Dialect::Page
            && let Some(rows) = table(&lines[at..], depth)
        {
            at += rows.len();
            Block::Table(rows)
        } else {
            at += 1;
            single_line(words[at - 1], is_prose)
        };
        blocks.push((depth, block));
    }
    blocks
}

/// Only prose has lists and headings.
fn single_line(line: &str, is_prose: bool) -> Block<'_> {
    let is_block = |rest: &&str| {
        quote(rest).is_some() || is_prose && (heading(rest).is_some() || list_item(rest).is_some())
    };
    match heading(line).filter(|_| is_prose) {
        Some(title) => Block::Heading(title),
        None => Block::Line(line.strip_prefix('\\').filter(is_block).unwrap_or(line)),
    }
}

/// The items of the list that `lines` begin with.
fn list<'a>(lines: &[&'a str], texts: (&str, &str)) -> Option<Vec<Item<'a>>> {
    let (mut items, mut at) = (Vec::new(), 0);
    while let Some(item) = lines.get(at).copied().and_then(list_item) {
        let gap = gap_between_ones(lines, at + 1, texts);
        items.push(Item { gap: lines[at + 1..][..gap].to_vec(), ..item });
        at += 1 + gap;
    }
    count_ones(&mut items);
    (!items.is_empty()).then_some(items)
}

/// The table that `lines` begin with, within `depth` quotes. In a row, the mark of a deeper quote is text.
fn table<'a>(lines: &[&'a str], depth: usize) -> Option<Vec<Vec<&'a str>>> {
    let rows = lines.iter().map(|line| unquoted(line, depth));
    let mut rows = rows.map_while(|(found, words)| (found == depth).then(|| cells(words)));
    let (head, rule) = (rows.next()?, rows.next()?);
    let is_rule =
        |cell: &&str| cell.contains('-') && cell.trim_matches(':').bytes().all(|byte| byte == b'-');
    let is_table = !rule.is_empty() && rule.iter().all(is_rule) && head.len() == rule.len();
    is_table
        .then(|| [head, rule].into_iter().chain(rows.take_while(|row| !row.is_empty())).collect())
}

/// The cells of a row. None if `line` has no bar.
fn cells(line: &str) -> Vec<&str> {
    let bars = line.match_indices('|').map(|it| it.0).filter(|at| !line[..*at].ends_with('\\'));
    let mut start = 0;
    let all: Vec<&str> = bars
        .chain([line.len()])
        .map(|end| line[std::mem::replace(&mut start, end + 1)..end].trim())
        .collect();
    let is_cell = |(at, it): &(usize, &&str)| {
        all.len() > 1 && (!it.is_empty() || (1..all.len() - 1).contains(at))
    };
    all.iter().enumerate().filter(is_cell).map(|it| *it.1).collect()
}

/// What `line` quotes. `>5` and `>>>` quote nothing.
fn quote(line: &str) -> Option<&str> {
    let rest =
        line.trim_start_matches(' ').strip_prefix('>').filter(|_| !line.starts_with("    "))?;
    let is_words = rest.chars().next().is_none_or(|c| c.is_alphabetic() || c == MASK);
    rest.strip_prefix(' ').or((is_words || rest.starts_with("> ")).then_some(rest))
}

/// The text after the `-` or `*` that makes `line` an item. `* * * * *` is a line of cron.
pub(crate) fn after_bullet(line: &str) -> Option<&str> {
    let (sign, words) = line.trim_start_matches(' ').split_once(' ')?;
    let is_row = ["* ", "- ", "*/"].iter().any(|start| words.starts_with(start));
    (["-", "*"].contains(&sign) && !is_row && !words.trim().is_empty()).then_some(words)
}

/// `line` as an item of a list, with the number that was typed.
fn list_item(line: &str) -> Option<Item<'_>> {
    let rest = line.trim_start_matches(' ');
    let (indent, (sign, words)) = (line.len() - rest.len(), rest.split_once(' ')?);
    let digits = sign
        .strip_suffix(['.', ')'])
        .filter(|digits| digits.len() <= 3 && !digits.starts_with(['0', '+']));
    let number = digits.and_then(|digits| digits.parse().ok());
    let is_item = after_bullet(line).is_some()
        || (number.is_some() || sign == "•") && !words.trim().is_empty();
    is_item.then(|| Item { line, indent, number, words: words.trim_start(), gap: Vec::new() })
}

/// The number of quotes around `line`, at most `depth_max`, and the words within these quotes.
fn unquoted(line: &str, depth_max: usize) -> (usize, &str) {
    (0..=depth_max).zip(successors(Some(line), |rest| quote(rest))).last().unwrap_or((0, line))
}

/// The `code` of a block within `depth` quotes, with `bar` in place of each quote mark. If a line lacks the marks, all are code.
pub(crate) fn quoted_code(code: &str, depth: usize, bar: &str) -> String {
    let replaced = |line: &str| {
        let words = (0..depth).try_fold(line, |rest, _| {
            let rest = rest.trim_start_matches(' ').strip_prefix('>')?;
            Some(rest.strip_prefix(' ').unwrap_or(rest))
        })?;
        Some(format!("\n{}{words}", bar.repeat(depth)))
    };
    let mut lines = code.split('\n');
    let first = lines.next().map(String::from);
    std::iter::once(first)
        .chain(lines.map(replaced))
        .collect::<Option<_>>()
        .unwrap_or_else(|| code.into())
}

/// How many lines from `at` on stand between two items with the number 1 without ending their list: blocks of code, and single empty lines.
/// The `lines` are parts of `masked`, which has the indexes of `text`.
fn gap_between_ones(lines: &[&str], at: usize, (text, masked): (&str, &str)) -> usize {
    let is_one = |at: usize| {
        matches!(lines.get(at).copied().and_then(list_item), Some(Item { number: Some(1), .. }))
    };
    if at == 0 || !is_one(at - 1) {
        return 0;
    }
    let is_gap = |at: &usize| match lines[*at].trim_matches(' ') {
        "" => !lines[at - 1].trim_matches(' ').is_empty(),
        words => {
            words.chars().all(|c| c == MASK)
                && text[words.as_ptr().addr() - masked.as_ptr().addr()..].starts_with("```")
        }
    };
    let count = (at..lines.len()).take_while(is_gap).count();
    if is_one(at + count) { count } else { 0 }
}

/// Numbers each list among consecutive `items` that was typed as `1.`, `1.`, `1.`.
fn count_ones(items: &mut [Item]) {
    let mut lists: Vec<Vec<usize>> = Vec::new();
    // Each list around the item: its indent, whether it has numbers, and its index in `lists`.
    let mut open: Vec<(usize, bool, usize)> = Vec::new();
    for (at, &Item { indent, number, .. }) in items.iter().enumerate() {
        open.truncate(open.iter().rposition(|(outer, ..)| *outer <= indent).unwrap_or(0) + 1);
        let is_full = open.len() == DEPTH_MAX;
        let sibling = open.pop_if(|(outer, ..)| is_full || indent < *outer + 2);
        let list = sibling
            .filter(|(_, has_numbers, _)| *has_numbers == number.is_some())
            .unwrap_or_else(|| {
                lists.push(Vec::new());
                (indent, number.is_some(), lists.len() - 1)
            });
        lists[list.2].push(at);
        open.push(list);
    }
    for list in lists {
        if list.iter().all(|at| items[*at].number == Some(1)) {
            for (at, number) in list.into_iter().zip(1..=u16::MAX) {
                items[at].number = Some(number);
            }
        }
    }
}
