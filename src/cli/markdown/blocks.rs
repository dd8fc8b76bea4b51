//! Quotes and lists, as the terminal and the archive read them.

use std::iter::successors;

use crate::domain::markup::MASK;

/// How deep quotes are nested, and lists.
pub(crate) const DEPTH_MAX: usize = 4;

/// What `line` quotes. `>5` and `>>>` quote nothing.
pub(crate) fn quote(line: &str) -> Option<&str> {
    let rest =
        line.trim_start_matches(' ').strip_prefix('>').filter(|_| !line.starts_with("    "))?;
    let is_words = rest.chars().next().is_none_or(|c| c.is_alphabetic() || c == MASK);
    rest.strip_prefix(' ').or((is_words || rest.starts_with("> ")).then_some(rest))
}

/// The text of the item that `line` is. `* * * * *` is a line of cron.
pub(crate) fn item(line: &str) -> Option<&str> {
    let (sign, words) = line.trim_start_matches(' ').split_once(' ')?;
    let is_row = ["* ", "- ", "*/"].iter().any(|start| words.starts_with(start));
    (["-", "*"].contains(&sign) && !is_row && !words.trim().is_empty()).then_some(words)
}

/// An item of a list: its indent, its number if it has one, and its words.
pub(crate) fn list_item(line: &str) -> Option<(usize, Option<u16>, &str)> {
    let rest = line.trim_start_matches(' ');
    let (indent, (sign, words)) = (line.len() - rest.len(), rest.split_once(' ')?);
    let digits = sign
        .strip_suffix(['.', ')'])
        .filter(|digits| digits.len() <= 3 && !digits.starts_with(['0', '+']));
    let number = digits.and_then(|digits| digits.parse().ok());
    let is_item =
        item(line).is_some() || (number.is_some() || sign == "•") && !words.trim().is_empty();
    is_item.then_some((indent, number, words.trim_start()))
}

/// The number of quotes around `line`, and its words.
pub(crate) fn unquoted(line: &str) -> (usize, &str) {
    successors(Some(line), |rest| quote(rest)).enumerate().last().unwrap_or((0, line))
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
pub(crate) fn gap_between_ones(lines: &[&str], at: usize, (text, masked): (&str, &str)) -> usize {
    let is_one =
        |at: usize| matches!(lines.get(at).copied().and_then(list_item), Some((_, Some(1), _)));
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
pub(crate) fn count_ones(items: &mut [(usize, Option<u16>, &str)]) {
    let mut lists: Vec<Vec<usize>> = Vec::new();
    // Each list around the item: its indent, whether it has numbers, and its index in `lists`.
    let mut open: Vec<(usize, bool, usize)> = Vec::new();
    for (at, &(indent, number, _)) in items.iter().enumerate() {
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
        if list.iter().all(|at| items[*at].1 == Some(1)) {
            for (at, number) in list.into_iter().zip(1..=u16::MAX) {
                items[at].1 = Some(number);
            }
        }
    }
}
