//! Which message a device is told of.
//!
//! A notification replaces the former one of its room, so only the last unread message of each room counts. The leader asks before each
//! attempt, so it sends nothing that was read or deleted meanwhile.

use std::collections::BTreeMap;
use std::ops::Range;

use super::wording::Wording;
use super::{Pushes, Subscribed};
use crate::domain::formatting::unformatted;
use crate::domain::mentions::exact;
use crate::domain::{Index, RoomId};
use crate::protocol::Message;
use crate::protocol::content::{Notification, Notify, Reason};
use crate::server::chat_state::Overview;
use crate::server::chat_state::quotations::Quotations;
use crate::server::chat_state::store::{MessageStore, Read, Seek, WhichRooms};
use crate::system::languages::{Language, isolated};

/// The most bytes of a text. JSON can make six of each, and a push takes 3,993.
const TEXT_BYTES_MAX: usize = 400;
/// The most bytes of each of the two names in a heading, for the same reason.
const NAME_BYTES_MAX: usize = 100;
/// The most replies that are skipped to find the last message of a room, because the node is locked meanwhile.
const SKIPPED_MAX: usize = 100;

pub(super) fn beginning_of(text: &str) -> String {
    let mut shown = unformatted(&text[..text.floor_char_boundary(TEXT_BYTES_MAX)]).into_owned();
    shown.extend((text.len() > TEXT_BYTES_MAX).then_some('…'));
    shown
}

fn heading_of(told: &Notification, language: &Language) -> String {
    let short = |name: &str| {
        let ellipsis = if name.len() > NAME_BYTES_MAX { "…" } else { "" };
        [&name[..name.floor_char_boundary(NAME_BYTES_MAX)], ellipsis].concat()
    };
    let room =
        format!("#{}", short(if told.title.is_empty() { &told.room_id } else { &told.title }));
    let sender = isolated(&short(&told.by));
    language.translate("{{sender}} in {{room}}", &[("sender", &sender), ("room", &room)])
}

impl<'a> Overview<'a> {
    /// The first notification that `subscribed` is owed for the messages at `indexes` since the time `oldest_ms`. `is_in` tells whether
    /// its user is in a room now.
    pub(crate) fn next_push(
        self,
        subscribed: &Subscribed,
        (indexes, oldest_ms): (Range<Index>, u64),
        is_in: impl Fn(&str) -> bool,
    ) -> Read<Option<Notification>> {
        if !self
            .0
            .pushes
            .subscribed
            .get(&subscribed.id)
            .is_some_and(|it| Pushes::is_in_force(&self.0.people, it))
        {
            return Ok(None);
        }
        let user = subscribed.user.as_str();
        let personal = self.last_in_inbox(user, &indexes);
        let mut last = personal.clone();
        for room_id in self.rooms_told_in_full(user, indexes.start.saturating_sub(1)) {
            if let Some(index) = self.last_unread(user, room_id, &indexes)? {
                let known = last.entry(room_id).or_default();
                *known = index.max(*known);
            }
        }
        let mut last: Vec<(Index, &str)> = last.into_iter().map(|(room, at)| (at, room)).collect();
        last.sort_unstable();
        for (index, room_id) in last {
            if self.0.rights().is_notified(user, room_id)
                && (is_in(room_id) || self.0.rights().is_open_to(user, room_id))
                && let Some(msg) = self.0.messages.message(room_id, index)?
                && msg.timestamp >= Some(oldest_ms)
            {
                let (language, is_personal) =
                    (self.0.people.language_for(user), personal.contains_key(room_id));
                let (told, _) =
                    self.notification_for(user, (&msg, index), is_personal, &language)?;
                return Ok(Some(told));
            }
        }
        Ok(None)
    }

    /// The last unread mention or reply of each room that `user` has not muted.
    fn last_in_inbox(self, user: &str, indexes: &Range<Index>) -> BTreeMap<&'a str, Index> {
        let unread = self.unread_items(user, indexes.start).into_iter().filter(|item| {
            let followed = self.0.marks.followed(user, &item.room_id);
            let is_seen =
                item.thread.is_none() && followed.is_some_and(|it| it.since >= item.index);
            item.index < indexes.end
                && item.reason != Reason::Invitation
                && !is_seen
                && followed.is_none_or(|it| it.notify != Notify::Nothing)
        });
        let mut last = BTreeMap::new();
        last.extend(unread.map(|item| (item.room_id.as_str(), item.index)));
        last
    }

    /// The rooms and conversations with an entry after an index, of which `user` wants each message.
    pub(crate) fn rooms_told_in_full(self, user: &'a str, after: Index) -> Vec<&'a str> {
        let followed = self.0.marks.by_user().get(user).into_iter().flat_map(|it| &it.followed);
        let followed = followed.filter(|(_, it)| it.notify == Notify::All).map(|it| it.0);
        let followed =
            followed.filter(|it| self.0.messages.summary(it).is_some_and(|room| room.last > after));
        let conversations =
            self.0.messages.history().rooms(WhichRooms::Conversations { user, after });
        followed
            .chain(conversations.filter(|it| !self.0.marks.follows(user, it)))
            .map(RoomId::as_str)
            .collect()
    }

    /// The last message of `room_id` at `indexes` that is no reply, unless `user` has seen it.
    fn last_unread(self, user: &str, room_id: &str, indexes: &Range<Index>) -> Read<Option<Index>> {
        let seen = self.0.marks.followed(user, room_id).map_or(0, |it| it.since);
        let marker = self.0.marks.read_marker(user, room_id);
        let mut left = indexes.start.max(seen.saturating_add(1))..indexes.end;
        for _ in 0..SKIPPED_MAX {
            let found = self.0.messages.seek(room_id, Seek::Last { count: 1, before: left.end })?;
            let Some(found) = found.filter(|it| it.is_message() && left.contains(&it.seq())) else {
                break;
            };
            left.end = found.seq();
            let Some(msg) = self.0.messages.message(room_id, left.end)? else { break };
            if msg.timestamp.is_none_or(|ms| marker.is_some_and(|read| read.covers(left.end, ms))) {
                break;
            }
            let is_said = msg.sender_id != user && !msg.post().text().is_empty();
            let details = self.0.messages.details(room_id, left.end)?;
            if is_said && details.only_in_thread().is_none() && !details.imported {
                return Ok(Some(left.end));
            }
        }
        Ok(None)
    }

    /// The [notification](Self::notification) as `user` reads it, and what `msg` quotes beside its own text.
    pub(crate) fn notification_for(
        self,
        user: &str,
        (msg, index): (&Message, Index),
        is_personal: bool,
        language: &Language,
    ) -> Read<(Notification, Option<String>)> {
        let (content, wording) = (msg.post(), Wording { people: &self.0.people, language });
        let mut quoted = wording.summary_of(&Quotations(self.0).seen_by(user, msg)?.quoted);
        let text = match quoted.take_if(|_| content.is_bare_forward()) {
            Some(quoted) => {
                language.translate("Forwarded: {{quotation}}", &[("quotation", &quoted)])
            }
            None => wording.text_of(content),
        };
        let mut told = Notification {
            text: beginning_of(&text),
            ..self.notification(msg, index, is_personal)
        };
        if !told.is_private {
            told.heading = heading_of(&told, language);
        }
        Ok((told, quoted))
    }

    /// Who has written `msg` where, and the beginning of its text as it is stored.
    pub(crate) fn notification(
        self,
        msg: &Message,
        index: Index,
        is_personal: bool,
    ) -> Notification {
        let said = msg.post();
        let text = said.action().unwrap_or(said.text().into());
        let name = self.0.people.account(&msg.sender_id).map(|it| &it.display_name);
        let is_private =
            msg.room_id.partners().is_some() || self.0.rooms.group_members(&msg.room_id).is_some();
        Notification {
            room_id: msg.room_id.clone(),
            title: self.0.rooms.about(&msg.room_id).title.clone(),
            heading: String::new(),
            index,
            ms: msg.timestamp.unwrap_or_default(),
            by: name
                .filter(|name| !name.is_empty())
                .map_or_else(|| msg.sender_id.to_string(), Clone::clone),
            text: beginning_of(&exact::plain(&text)),
            is_private,
            is_urgent: is_private || is_personal,
        }
    }
}
