//! The history of several rooms as one list of events, and the context that programs get with each message.

use std::borrow::Borrow;
use std::cell::RefCell;
use std::collections::BTreeMap;

use super::Overview;
use super::messages::details::Details;
use super::quotations::Quotations;
use super::store::{Item, MessageStore, Read, Seek};
use crate::domain::ids::partners;
use crate::domain::mentions::{CHANNEL, HERE, each_mention, names_in};
use crate::domain::{Index, RoomId, UserId};
use crate::protocol::content::bots::{Context, Event, EventPage, Happening, Moment, RoomKind};
use crate::protocol::content::{Cause, Reason, Update};
use crate::protocol::stamped_chat::as_shown;
use crate::protocol::{Message, Post};

/// The most entries that are read for one page, and the most bytes of text. Others wait while a page is made.
const PAGE_ENTRIES: usize = 100;
const PAGE_BYTES: usize = 32 * 1024;

impl<'a> Overview<'a> {
    /// The rooms on the list of `user`, without conversations.
    pub(crate) fn own_rooms(self, user: &str) -> impl Iterator<Item = (&'a RoomId, RoomKind)> {
        let rooms = self.0.marks.followed_by(user).filter(|room_id| partners(room_id).is_none());
        rooms.map(move |room_id| match self.0.rooms.group_members(room_id) {
            Some(_) => (room_id, RoomKind::Group),
            None if self.0.rooms.is_private(room_id) => (room_id, RoomKind::Private),
            None => (room_id, RoomKind::Public),
        })
    }

    /// The index of the last invitation of `user` to each room, as far as its inbox has them. Earlier messages are no events for it.
    pub(crate) fn invitations(self, user: &str) -> BTreeMap<&'a RoomId, Index> {
        let items = self.0.marks.inbox(user).iter();
        let invitations = items.filter(|item| item.reason == Reason::Invitation);
        invitations.map(|item| (&item.room_id, item.index)).collect()
    }

    /// The first events of `rooms`, each after its own index. The caller has checked that `reader` may read them.
    pub(crate) fn events(self, reader: &str, rooms: &[(&RoomId, Index)]) -> Read<EventPage> {
        let history = self.0.messages.history();
        let first_after = |room_id: &str, after: Index| {
            let forgotten = history.summary(room_id).map_or(0, |room| room.forgotten);
            if forgotten > after {
                return Ok(Some((forgotten, None)));
            }
            Ok(history.seek(room_id, Seek::Entry { after })?.map(|item| (item.seq(), Some(item))))
        };
        // A vector first, so that all missing blocks are read at once.
        let firsts: Vec<_> = rooms.iter().map(|(id, after)| first_after(id, *after)).collect();
        let mut next = BTreeMap::new();
        for (first, room) in firsts.into_iter().zip(rooms) {
            next.extend(first?.map(|(index, item)| ((index, *room), item)));
        }
        let (mut page, mut bytes) = (EventPage::default(), 0);
        for _ in 0..PAGE_ENTRIES {
            let Some(((index, room @ (room_id, after)), item)) = next.pop_first() else { break };
            let what = match item {
                Some(item) => self.happening(reader, room_id, item, after)?,
                None => Some(Happening::Gap),
            };
            if let Some(Happening::Posted(msg, details) | Happening::Changed(msg, details)) = &what
            {
                bytes += msg.content.text().len();
                // A panel can be as large as a page.
                bytes += if details.controls.is_empty() { 0 } else { PAGE_BYTES / 4 };
            }
            page.events.extend(what.map(|what| Event { index, room_id: room_id.clone(), what }));
            page.until = index;
            next.extend(first_after(room_id, index)?.map(|(index, item)| ((index, room), item)));
            if bytes >= PAGE_BYTES {
                break;
            }
        }
        page.has_more = !next.is_empty();
        if !page.has_more {
            page.until = self.0.applied();
        }
        Ok(EventPage { log_time: self.0.log_time_ms(), ..page })
    }

    /// Adds to `page` the members who have joined the rooms that `are_own` after the index `after`, but not before `reader`.
    pub(crate) fn add_joins(
        self,
        (reader, are_own): (&str, impl Fn(&str) -> bool),
        after: Index,
        page: &mut EventPage,
    ) {
        let joins = || self.0.rooms.joins.after(after);
        let own: BTreeMap<_, _> = joins()
            .filter(|join| join.user == reader)
            .map(|join| (&join.room_id, join.index))
            .collect();
        let wanted = joins().filter(|join| {
            (own.get(&join.room_id).copied().unwrap_or(0)..=page.until).contains(&join.index)
                && are_own(&join.room_id)
                && self.0.rooms.member(&join.user, &join.room_id).is_some()
        });
        let is_known = |inviter: &UserId| self.0.rights().may_know_user(reader, inviter);
        page.events.extend(wanted.map(|join| Event {
            index: join.index,
            room_id: join.room_id.clone(),
            what: Happening::Joined {
                user: join.user.clone(),
                inviter: join.inviter.clone().filter(is_known),
            },
        }));
        page.events.sort_by_key(|event| event.index);
    }

    /// What `item` means to a reader who has read up to `after`. A message that is deleted by now has no other event than that.
    fn happening(
        self,
        reader: &str,
        room_id: &str,
        item: Item,
        after: Index,
    ) -> Read<Option<Happening>> {
        let cause = match item {
            Item::Tombstone { .. } => return Ok(None),
            Item::Deletion { of, .. } => return Ok((of <= after).then_some(Happening::Deleted(of))),
            Item::Message(_) => None,
            Item::Change { seq, .. } => self.0.messages.details(room_id, seq)?.cause,
        };
        let found = self.0.messages.message(room_id, item.about())?;
        let Some(said) = found.filter(Message::is_chat) else { return Ok(None) };
        let mut msg = Box::new(as_shown(&said));
        if !matches!(cause, None | Some(Cause::Edit)) {
            msg.content = Post::default().into();
        }
        let details = self.details_in_context(reader, room_id, std::slice::from_ref(&msg))?.pop();
        let details = Box::new(Update { cause, ..details.unwrap_or_default() });
        let happening = if item.is_message() { Happening::Posted } else { Happening::Changed };
        Ok(Some(happening(msg, details)))
    }

    /// The details of each of the stored `messages` of `room_id`, with its context. That names only users of whom `reader` may know.
    pub(crate) fn details_in_context(
        self,
        reader: &str,
        room_id: &str,
        messages: &[impl Borrow<Message>],
    ) -> Read<Vec<Update>> {
        let messages = messages.iter().map(Borrow::<Message>::borrow);
        let indexes = messages.clone().map(|said| said.seq.unwrap_or_default());
        let stored = indexes.clone().map(|index| self.0.messages.details(room_id, index));
        let stored: Vec<_> = stored.collect::<Read<_>>()?;
        let roots = stored.iter().filter_map(|details| details.thread);
        let moments = self.0.messages.moments_of(room_id, &indexes.chain(roots).collect())?;
        let each = messages.zip(stored);
        each.map(|(said, stored)| self.with_context(reader, said, stored, &moments)).collect()
    }

    fn with_context(
        self,
        reader: &str,
        said: &Message,
        stored: Details,
        moments: &BTreeMap<Index, Moment>,
    ) -> Read<Update> {
        let (people, index) = (&self.0.people, said.seq.unwrap_or_default());
        let details = self.0.messages.describe(&said.room_id, index, &stored)?;
        let is_known = |user: &str| self.0.rights().may_know_user(reader, user);
        // The text cannot mean somebody who has joined later, unless it was edited.
        let has_joined = |user: &str| {
            people
                .account(user)
                .is_some_and(|account| account.since < index || stored.edited_ms.is_some())
        };
        let display_names = RefCell::new(BTreeMap::new());
        let typed = each_mention(
            said.post().text(),
            |name| has_joined(name) || people.group(name).is_some(),
            |rest| {
                let (name, users) = people.known_at(rest, has_joined)?;
                let user = (users.len() == 1).then(|| users[0]).filter(|user| is_known(user));
                if users.iter().any(|user| is_known(user)) {
                    display_names.borrow_mut().insert(name.to_string(), user.cloned());
                }
                Some((name.len(), user))
            },
        );
        let (mut groups, mut mentions): (Vec<_>, Vec<_>) =
            names_in(&typed).into_iter().partition(|name| people.group(name).is_some());
        groups.retain(|_| !people.is_restricted(reader));
        mentions.retain(|name| [CHANNEL, HERE].contains(&&**name) || is_known(name));
        let context = Context {
            moment: moments.get(&index).copied().unwrap_or_default(),
            root: details.thread.and_then(|root| moments.get(&root).copied()),
            is_bot: people.account(&said.sender_id).is_some_and(|sender| self.0.is_bot(sender)),
            mentions,
            groups: groups.into_iter().map(String::from).collect(),
            display_names: display_names.into_inner(),
            quotation: Quotations(self.0).seen_by(reader, said)?.summary(),
            source: stored.extras.panel.and_then(|panel| panel.source),
        };
        Ok(Update { context: Some(context.into()), ..details })
    }
}
