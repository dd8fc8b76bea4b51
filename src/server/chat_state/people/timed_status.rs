//! A status that ends. It needs the rules of version 0.8.
//!
//! A client names a duration, and the log time gives the end. No entry removes the status: a server leaves it out of each answer after
//! the end. So a clock that is ahead for a while deletes nothing. The status is stored beside the [`Card`], because a site of version 0.7
//! would show a status in the card forever.

use std::sync::Arc;

use crate::protocol::content::home::Card;
use crate::protocol::content::personal::{STATUS_MS_MAX, TimedStatus};
use crate::server::chat_state::{Account, Now, ReplicatedStorage};

impl TimedStatus {
    /// The status `text` from `now` on.
    pub(crate) fn new(text: String, now: Now, lasts_ms: u64) -> Self {
        Self { text, set_ms: now.ms, until_ms: now.ms.saturating_add(lasts_ms.min(STATUS_MS_MAX)) }
    }
}

impl Account {
    /// The card as clients get it at the time `now_ms`, unless the account has none.
    pub(crate) fn card_at(&self, now_ms: u64) -> Option<Arc<Card>> {
        let Some(timed) = self.timed_status.as_ref().filter(|timed| now_ms < timed.until_ms) else {
            return self.card.clone();
        };
        let stored = self.card.as_deref().cloned().unwrap_or_default();
        Some(Card { status: timed.text.clone(), status_until: timed.until_ms, ..stored }.into())
    }
}

impl ReplicatedStorage {
    /// If the log time has gone back from `before_ms`, each status that was set by the later time keeps its remaining duration. Otherwise
    /// a status that was set while the clock was a year ahead would last for a year.
    pub(in crate::server::chat_state) fn move_statuses_back(&mut self, before_ms: u64) {
        let now_ms = self.now.ms;
        if now_ms >= before_ms {
            return;
        }
        let is_ahead = |account: &Account| {
            account.timed_status.as_ref().is_some_and(|timed| timed.set_ms > now_ms)
        };
        let mut moved = self.people.accounts.names_where(is_ahead);
        moved.retain(|name| !self.sites.is_elsewhere(name));
        for name in &moved {
            let account = self.people.accounts.get_mut(name);
            if let Some(timed) = account.and_then(|account| account.timed_status.as_mut()) {
                for ms in [&mut timed.set_ms, &mut timed.until_ms] {
                    *ms = ms.saturating_sub(before_ms - now_ms);
                }
            }
        }
        self.publish_people(&moved);
    }
}
