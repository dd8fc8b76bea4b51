//! The committed entries determine a snapshot completely, so each one is compared with the right one.

use std::cmp::Ordering;

use super::{Safety, Verdict};
use crate::checks::Rule;
use crate::checks::history::snapshot_of;
use crate::message::{Latest, Snapshot};

pub(crate) const KEEP: Rule = Rule(7, 1, "the chat keeps its latest messages");
pub(crate) const CLIENTS: Rule = Rule(7, 2, "the table of clients");
pub(crate) const TAKE: Rule = Rule(7, 3, "taking a snapshot");

impl Safety {
    pub(crate) fn check_snapshot(&self, id: &str, snapshot: &Snapshot) -> Verdict {
        let index = snapshot.last_index;
        let Some(entries) = self.history.prefix(index) else {
            return TAKE.require(false, || {
                format!("{id} has a snapshot up to index {index}, which is not committed.")
            });
        };
        let right = snapshot_of(&entries, self.keep.unwrap_or(usize::MAX));
        let count = |snapshot: &Snapshot| snapshot.forgotten.saturating_add(snapshot.posts.len());
        let lags = |(client, latest): (&String, &Latest)| {
            snapshot.clients.get(client).is_none_or(|own| own.seq < latest.seq)
        };
        // Too many messages come from a repeat. If the table lacks them too, the index is too high.
        let chat = match count(snapshot).cmp(&count(&right)) {
            Ordering::Greater => CLIENTS,
            Ordering::Less if right.clients.iter().any(lags) => TAKE,
            _ => KEEP,
        };
        let (own, right) = (serde_json::json!(snapshot), serde_json::json!(right));
        for (field, rule) in
            [("last_term", TAKE), ("forgotten", chat), ("posts", chat), ("clients", CLIENTS)]
        {
            rule.require(own[field] == right[field], || format!(
                "{id} has a snapshot up to index {index} whose `{field}` is {:.300}. The entries up to there give {:.300}.",
                own[field].to_string(),
                right[field].to_string()
            ))?;
        }
        Ok(())
    }
}
