//! The text of a webhook, in which plain text mentions nobody. Tools put the words of strangers there, such as the title of an issue.
//!
//! Our Markdown has no escapes, so an `@` of plain text that would be a mention becomes the wide `＠`. Whether it would be one depends on
//! what surrounds it, also in other fields. So it is marked first, and the whole text decides.

use serde_json::Value;

use super::{Names, markdown};
use crate::domain::mentions::mentions;

/// Marks an `@` of plain text. Unicode reserves this code point for the internal use of programs.
const MARK: &str = "\u{fdd0}";
const WIDE_AT: &str = "＠";

/// Knows no id: a webhook has no list of Slack's users.
struct Webhook;

impl Names for Webhook {
    fn plain(&self, text: &str) -> String {
        text.replace('@', MARK)
    }
}

/// The [`markdown`] of `payload`.
pub(crate) fn of_webhook(payload: &Value) -> String {
    // With U+0001 a text could pose as an invitation, or name a file.
    let marked = markdown(payload, &Webhook).replace(['\0', '\u{1}'], "");
    if !marked.contains(MARK) {
        return marked;
    }
    let words = marked.split_inclusive(char::is_whitespace);
    let all_wide = marked.replace(MARK, WIDE_AT);
    let meant = mentions(&all_wide);
    let words = words.flat_map(|word| {
        // The address of a link must stay as it is.
        let (before, address) = word.split_at(word.find("://").unwrap_or(word.len()));
        let sign = if mentions(&before.replace(MARK, "@")).is_empty() { "@" } else { WIDE_AT };
        [before.replace(MARK, sign), address.replace(MARK, "@")]
    });
    // The text with the fewest changes that mentions nobody else.
    let mut texts = [marked.replace(MARK, "@"), words.collect()].into_iter();
    texts.find(|text| mentions(text).iter().all(|name| meant.contains(name))).unwrap_or(all_wide)
}
