//! Which messages a collected mail has: the unread mentions, and the unread messages of conversations and groups.
//!
//! The leader asks before each attempt. So a mail has nothing that was read, deleted or closed to its reader while it waited.

use std::collections::BTreeSet;
use std::ops::Range;

use crate::domain::Index;
use crate::domain::ids::partners;
use crate::protocol::Message;
use crate::protocol::content::{Notify, Reason};
use crate::server::chat_state::Overview;
use crate::server::chat_state::store::{MessageStore, Read, Seek};

/// The most messages in a mail.
pub(super) const MESSAGES_MAX: usize = 50;
/// The most messages of a conversation that are looked at, because the node is locked meanwhile.
const LOOKED_MAX: usize = 200;

impl Overview<'_> {
    /// Whether a collected mail should begin for `user` at `now_ms`, because a message has been unread since before `old_ms`.
    pub(crate) fn is_collected_mail_due(self, user: &str, old_ms: u64, now_ms: u64) -> Read<bool> {
        Ok(!self.0.people.is_quiet(user, now_ms)
            && !self.0.sites.is_elsewhere(user)
            && !self.unread_for_mail(user, old_ms)?.is_empty())
    }

    /// The newest messages before the log time `until_ms` of which `user` has had no mail, in their order.
    pub(crate) fn unread_for_mail(self, user: &str, until_ms: u64) -> Read<Vec<Message>> {
        let (state, rights) = (self.0, self.0.rights());
        let Some(account) = state.people.account(user) else { return Ok(Vec::new()) };
        let times = account.mail.as_ref().map_or(0, |it| it.told_ms)..until_ms;
        let is_private =
            |it: &str| partners(it).is_some() || state.rooms.group_members(it).is_some();
        let mut found = BTreeSet::new();
        for item in self.unread_items(user, 0) {
            let posted_ms = state.corrected_time_of(item.index).unwrap_or(item.ms);
            let corrected_ms = item.added_index.and_then(|edit| state.corrected_time_of(edit));
            let ms = corrected_ms.or(item.added_ms).unwrap_or(posted_ms);
            let followed = state.marks.followed(user, &item.room_id);
            if ms < times.start || followed.is_some_and(|it| it.notify == Notify::Nothing) {
                continue;
            }
            if item.reason == Reason::Mention && times.contains(&ms) {
                found.insert((item.index, item.room_id.as_str()));
            }
            if item.thread.is_none() && item.reason != Reason::Reply || !is_private(&item.room_id) {
                continue;
            }
            for index in self.unread_with(user, item)?.into_iter().rev().take(MESSAGES_MAX) {
                let stamped_ms =
                    state.messages.message(&item.room_id, index)?.and_then(|reply| reply.timestamp);
                let reply_ms = if index == item.index {
                    Some(ms)
                } else {
                    state.corrected_time_of(index).or(stamped_ms)
                };
                if reply_ms.is_some_and(|ms| times.contains(&ms)) {
                    found.insert((index, item.room_id.as_str()));
                }
            }
        }
        for room_id in self.rooms_told_in_full(user, account.since) {
            if is_private(room_id) {
                let unread = self.unread_in(user, room_id, &times)?.into_iter();
                found.extend(unread.filter(|it| *it > account.since).map(|it| (it, room_id)));
            }
        }
        found.retain(|(_, it)| rights.is_notified(user, it) && rights.is_open_to(user, it));
        let mut messages = Vec::new();
        for (index, room_id) in found.iter().skip(found.len().saturating_sub(MESSAGES_MAX)) {
            let msg = state.messages.message(room_id, *index)?.filter(Message::is_chat);
            messages.extend(msg.map(|it| Message { seq: Some(*index), ..it }));
        }
        Ok(messages)
    }

    /// What others have written in `room_id` during `times`, outside of threads, and `user` has not seen.
    fn unread_in(self, user: &str, room_id: &str, times: &Range<u64>) -> Read<Vec<Index>> {
        let (messages, mut unread) = (&self.0.messages, Vec::new());
        let followed = self.0.marks.followed(user, room_id).unwrap_or_default();
        let seen = followed
            .since
            .min(followed.unread_from.map_or(Index::MAX, |first| first.saturating_sub(1)));
        let is_told = |index: Index, timestamp: Option<u64>| {
            self.0.corrected_time_of(index).or(timestamp) < Some(times.start)
        };
        let summary = messages.summary(room_id);
        if summary.is_none_or(|room| room.last <= seen || is_told(room.last, room.last_ms)) {
            return Ok(unread);
        }
        let seen = match followed.unread_from {
            // This mark stands for the read marker of an account that has moved here.
            Some(first) if messages.details(room_id, first)?.imported => first.saturating_sub(1),
            _ => followed.since.max(self.last_read(user, room_id)?),
        };
        let mut before = messages.history().last_before(room_id, times.end)?.saturating_add(1);
        for _ in 0..LOOKED_MAX {
            let found = messages.seek(room_id, Seek::Last { count: 1, before })?;
            let Some(found) = found.filter(|it| it.seq() > seen && it.seq() < before) else {
                break;
            };
            before = found.seq();
            let msg = messages.message(room_id, before)?;
            let Some(msg) = msg.filter(|msg| !is_told(before, msg.timestamp)) else { break };
            let details = messages.details(room_id, before)?;
            // What has come with an account from another site looks like an import, and keeps its time.
            let is_news = !details.imported
                || details.origin.as_ref().is_some_and(|it| !it.imported)
                    && details.written_ms.or(msg.timestamp) >= Some(times.start);
            if is_news && msg.sender_id != user && details.only_in_thread().is_none() {
                unread.push(before);
            }
        }
        Ok(unread)
    }
}
