//! The names of a message's further lines: the rest of a long text, its link, its quotation and its edits.
//!
//! REDACT removes one line, and clients keep one line of each name. So for a client with `draft/message-redaction`, each further line has its
//! own name, such as `12-0-3`. A DELETE has no text, so the gateway remembers how many lines it has named.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use super::capabilities::Capabilities;
use super::reply::Reply;
use crate::domain::Index;

/// The series of the text, and of the quotation. The series of an edit is its time.
pub(super) const TEXT: u64 = 0;
pub(super) const QUOTATION: u64 = 1;
/// How many series are remembered.
const SERIES_MAX: usize = 100_000;
/// The most lines that one deletion removes. More could fill a client's queue.
const REDACTED_MAX: usize = 1000;

/// The number of named lines, by the index of their message and their series.
#[derive(Debug, Default)]
pub(super) struct FurtherLines(Mutex<BTreeMap<(Index, u64), usize>>);

fn name_of((index, series): (Index, u64), number: usize) -> String {
    format!("{index}-{series}-{number}")
}

/// The index of the message that has a line with this `name`.
pub(super) fn index_of(name: &str) -> Option<Index> {
    let numbers: Option<Vec<u64>> = name.split('-').map(|part| part.parse().ok()).collect();
    numbers.filter(|numbers| matches!(numbers.len(), 1 | 3)).map(|numbers| numbers[0])
}

fn are_named(capabilities: Capabilities) -> bool {
    capabilities.has("draft/message-redaction") && capabilities.has("message-tags")
}

impl FurtherLines {
    /// Gives each of the `lines` of a `series` its name.
    pub(super) fn name(
        &self,
        series: (Index, u64),
        lines: &mut [Reply],
        capabilities: Capabilities,
    ) {
        if lines.is_empty() || !are_named(capabilities) {
            return;
        }
        for (number, line) in lines.iter_mut().enumerate() {
            *line = std::mem::take(line).tagged("msgid", name_of(series, number));
        }
        let mut counts = self.0.lock();
        if counts.len() >= SERIES_MAX {
            counts.pop_first();
        }
        let count = counts.entry(series).or_default();
        *count = lines.len().max(*count);
    }

    /// The names of the further lines of the message at `index`.
    pub(super) fn names(&self, index: Index, capabilities: Capabilities) -> Vec<String> {
        let counts = self.0.lock();
        let own = counts.range((index, 0)..=(index, u64::MAX)).filter(|_| are_named(capabilities));
        let names =
            own.flat_map(|(series, count)| (0..*count).map(|number| name_of(*series, number)));
        names.take(REDACTED_MAX).collect()
    }
}
