//! What a [`Policy`] would delete, for an operator who changes a setting, confirms the date or imports a chat.

use super::Policy;
use crate::domain::checked::NUMBER_MAX;
use crate::domain::{Index, RoomId};
use crate::protocol::content::import::Ages;
use crate::server::chat_state::Overview;
use crate::server::chat_state::store::{End, MessageStore, Read, WhichRooms};
use crate::server::settings::Retain;

/// The most rooms whose messages are counted in one step. Each may need a block from the disk.
const COUNTED_ROOMS: usize = 64;

fn millis(age: std::time::Duration) -> u64 {
    age.as_millis().try_into().unwrap_or(u64::MAX)
}

impl Policy<'_> {
    /// The ages at which messages are dropped.
    pub(crate) fn ages(&self) -> Ages {
        let of_rooms = self.exceptions().into_iter().filter_map(|(room_id, rule)| {
            let for_ever = (!rule.follows_retain).then_some(NUMBER_MAX);
            Some((room_id, rule.own_age.map(millis).or(for_ever)?))
        });
        Ages { of_chat: self.age_of_chat(), of_rooms: of_rooms.collect() }
    }

    /// Whether imported messages stay at `now_ms`, although their original time is older than an age of this policy.
    pub(crate) fn spares_imported(&self, now_ms: u64) -> bool {
        let (storage, Ages { of_chat, of_rooms }) = (&self.engine.storage, self.ages());
        of_chat.into_iter().chain(of_rooms.into_values()).any(|age_ms| {
            let limit_ms = now_ms.saturating_sub(age_ms);
            storage.imports.last_before(limit_ms)
                > storage.messages.history().oldest(End::BeforeMs(limit_ms)).up_to
        })
    }

    /// The number of rooms whose brought retention is longer than what the `next` policy gives them.
    pub(crate) fn count_shortened_moved(&self, next: &Policy) -> u64 {
        let is_shortened = |room_id: &&RoomId| {
            let (old, new) = (self.rule(room_id), next.rule(room_id));
            let by_settings = next.by_settings(room_id);
            let new_ms = by_settings.age_ms.unwrap_or(u64::MAX);
            old != new
                && (new_ms < old.own_age.map_or(u64::MAX, millis)
                    || by_settings.site_bytes.is_some())
        };
        self.brought.keys().filter(is_shortened).count() as u64
    }

    /// The last index that `retain` drops at `now_ms`.
    fn end_of_retain(&self, now_ms: u64) -> Index {
        let history = self.engine.storage.messages.history();
        let ends = self.members.iter().map(|rules| match rules.retain {
            Retain::Everything => 0,
            Retain::Bytes(bytes) => history.oldest(End::BeforeBytes(bytes)).up_to,
            Retain::Age(age) => {
                history.oldest(End::BeforeMs(now_ms.saturating_sub(millis(age)))).up_to
            }
        });
        ends.min().unwrap_or(0)
    }

    /// Counts the messages that this policy keeps at `now_ms`, and the `next` one does not, in some rooms `from` this name on.
    /// Also returns the name to go on from.
    pub(crate) fn count_dropped(
        &self,
        next: &Policy,
        from: &str,
        now_ms: u64,
    ) -> (u64, Option<String>) {
        let history = self.engine.storage.messages.history();
        let ends = [self, next].map(|policy| (policy, policy.end_of_retain(now_ms)));
        let count = |room_id: &str| -> Read<u64> {
            let was_spared = !self.rule(room_id).follows_retain;
            let [old, new] = ends.map(|(policy, up_to)| {
                let (rule, retention) = (policy.rule(room_id), policy.by_settings(room_id));
                let returns_to_retain = was_spared && rule.follows_retain;
                let age_ms =
                    rule.own_age.map(millis).or(retention.age_ms.filter(|_| returns_to_retain));
                let by_age = |ms| self.last_stored_before(room_id, now_ms.saturating_sub(ms));
                let by_retain = match retention.site_bytes {
                    _ if !rule.follows_retain => 0,
                    // What a FORGET has spared is older than all that counts for the size.
                    Some(_) if was_spared => up_to.max(history.oldest(End::BeforeMs(0)).next - 1),
                    _ => up_to,
                };
                history.following(room_id, age_ms.map_or(Ok(0), by_age)?.max(by_retain))
            });
            Ok(old?.messages.saturating_sub(new?.messages))
        };
        let mut rooms = history.rooms(WhichRooms::All).filter(|room_id| room_id.as_str() >= from);
        // All are tried, so that their blocks are read together.
        let counts: Vec<_> =
            rooms.by_ref().take(COUNTED_ROOMS).map(|room_id| (room_id, count(room_id))).collect();
        let missed = counts.iter().find(|(_, count)| count.is_err()).map(|(room_id, _)| *room_id);
        let sum = counts.iter().map_while(|(_, count)| count.ok()).sum();
        (sum, missed.or_else(|| rooms.next()).map(String::from))
    }

    /// At most this many messages stay only because nobody has confirmed the date.
    pub(crate) fn count_held_by_clock(&self) -> u64 {
        let (storage, Ages { of_chat, of_rooms }) = (&self.engine.storage, self.ages());
        let now_ms = storage.log_time_ms();
        let is_held = |age_ms: &u64| Overview(storage).running_ms(*age_ms) < now_ms;
        if !of_chat.iter().chain(of_rooms.values()).any(is_held) {
            return 0;
        }
        let count = |room_id: &RoomId| {
            let of_chat = || of_chat.filter(|_| self.rule(room_id).follows_retain);
            let age_ms = of_rooms.get(room_id).copied().or_else(of_chat).filter(is_held)?;
            Some(storage.messages.count_at_most_before(room_id, now_ms.saturating_sub(age_ms)))
        };
        storage.messages.history().rooms(WhichRooms::All).filter_map(count).sum()
    }
}
