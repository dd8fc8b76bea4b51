//! The text of a webhook, in which plain text mentions nobody. Tools put the words of strangers there, such as the title of an issue.
//!
//! An `@` of plain text that would be a mention gets a backslash. Whether it would be one depends on what surrounds it, also in other
//! fields. So it is marked first, and the whole text decides.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{Names, markdown};
use crate::domain::formatting::unformatted;
use crate::domain::markup::{AtomKind, atoms, atoms_with};

/// Marks an `@` of plain text. Unicode reserves this code point for the internal use of programs.
const MARK: &str = "\u{fdd0}";

/// Knows no id: a webhook has no list of Slack's users.
struct Webhook;

impl Names for Webhook {
    fn plain(&self, text: &str) -> String {
        text.replace(['@', '＠'], MARK)
    }
}

/// The [`markdown`] of `payload`.
pub(crate) fn of_webhook(payload: &Value) -> String {
    // With U+0001 a text could pose as an invitation, or name a file.
    let marked = markdown(payload, &Webhook).replace(['\0', '\u{1}'], "");
    if !marked.contains(MARK) {
        return marked;
    }
    // A code of formatting could hide a name here, and not from those who read it. Removing one can form another.
    let marked = unformatted(&marked).replace('\x1b', "");
    let text = marked.replace(MARK, "@");
    // Any word may be a display name.
    let names = atoms(&text, |_| true).into_iter().chain(atoms_with(&text, |_| true, |_| Some(0)));
    let starts: BTreeSet<usize> =
        names.filter(|it| it.kind == AtomKind::Name).map(|it| it.whole.start).collect();
    let (mut out, mut at) = (String::new(), 0);
    for part in marked.split(MARK) {
        at += part.len();
        out.extend([part, if starts.contains(&at) { "\\@" } else { "@" }]);
        at += 1;
    }
    out.pop();
    out
}
