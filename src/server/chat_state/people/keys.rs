//! The [keys](crate::domain::keyed_id) of an account's last messages and changes.
//!
//! Message ids are remembered by session, and a session has one connection. But a program that uses HTTP sends requests side by side, and
//! repeats one at any server. So its keys belong to its account.

use std::sync::Arc;

use super::People;
use super::sessions::SESSION_KEPT_MS;
use crate::domain::Index;
use crate::domain::keyed_id::KeyedId;
use crate::protocol::Message;
pub(crate) use crate::protocol::entry::accounts::Keys;
use crate::server::chat_state::{Denial, Effect, Now};

/// The most keys of an account. Looking through all takes about 10 microseconds.
const KEYS_MAX: usize = 10_000;

fn is_over(used_ms: u64, now_ms: u64) -> bool {
    used_ms.saturating_add(SESSION_KEPT_MS) < now_ms
}

impl Keys {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The keys for another site, where their messages have other indexes.
    pub(super) fn without_indexes(&self) -> Self {
        Self(Arc::new(self.0.iter().map(|(id, _, used_ms)| (*id, 0, *used_ms)).collect()))
    }

    /// The index of the message with the key of `id`. It is an error if that was another message.
    fn find(&self, id: KeyedId, now_ms: u64) -> Option<Result<Index, Denial>> {
        let (known, index, used_ms) = self.0.iter().rfind(|(known, ..)| known.key == id.key)?;
        let found = if *known == id { Ok(*index) } else { Err(Denial::KeyInUse) };
        (!is_over(*used_ms, now_ms)).then_some(found)
    }

    fn push(&mut self, id: KeyedId, index: Index, now: Now) {
        let all = Arc::make_mut(&mut self.0);
        while all.len() >= KEYS_MAX || all.front().is_some_and(|it| is_over(it.2, now.removal_ms()))
        {
            all.pop_front();
        }
        all.push_back((id, index, now.ms));
    }
}

impl People {
    /// The index of the message that the sender of the CHAT `entry` has stored under its key, if there is one. `now_ms` is a log time.
    pub(crate) fn find_keyed(&self, entry: &Message, now_ms: u64) -> Option<Result<Index, Denial>> {
        let id = KeyedId::parse(&entry.message_id)?;
        self.account(&entry.sender_id)?.keys.find(id, now_ms)
    }

    /// The effect of `entry`, unless its key is new.
    pub(crate) fn unless_new_key(&self, entry: &Message) -> Option<Effect> {
        let found = self.find_keyed(entry, self.now.ms)?;
        Some(found.map_or_else(Effect::Refused, |_| Effect::Duplicate))
    }

    /// Notes the key of `entry`, which is applied at `seq`.
    pub(crate) fn remember_key(&mut self, entry: &Message, seq: Index) {
        if let Some(id) = KeyedId::parse(&entry.message_id)
            && let Some(account) = self.accounts.get_mut_for_messages(&entry.sender_id)
        {
            account.keys.push(id, seq, self.now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_lasts_for_a_day_among_the_last_ones_and_through_a_snapshot() {
        let id = |n: u64| KeyedId { key: n.to_be_bytes(), message: [1; 4] };
        let mut keys = Keys::default();
        let at = |ms| Now { ms, ..Now::default() };
        (0..=KEYS_MAX as u64).for_each(|n| keys.push(id(n), n, at(5)));
        let mut keys: Keys = serde_json::from_str(&serde_json::to_string(&keys).unwrap()).unwrap();
        assert_eq!([0, 1].map(|n| keys.find(id(n), 5 + SESSION_KEPT_MS)), [None, Some(Ok(1))]);
        let other = KeyedId { message: [2; 4], ..id(1) };
        assert_eq!(keys.find(other, 5), Some(Err(Denial::KeyInUse)));
        assert_eq!(keys.find(other, 6 + SESSION_KEPT_MS), None);
        keys.push(other, 20_000, at(6 + SESSION_KEPT_MS));
        assert_eq!(keys.0.len(), 1);
    }
}
