//! The people, rooms and messages of the state, as lines of an [archive](crate::protocol::content::archive). It waits for the disk.
//!
//! Earlier owners of an account's name are another person, `name~former`. Otherwise an import would give their conversations to the account.

use std::collections::{BTreeMap, BTreeSet};

use super::quotations::Quotations;
use super::rooms::access::Writers;
use super::rooms::members::Rank;
use super::store::{MessageStore, Read};
use super::{Overview, ReplicatedStorage};
use crate::domain::ids::partners;
use crate::domain::message_link::links_in;
use crate::domain::{Index, RoomId, UserId};
use crate::protocol::content::archive::{
    ArchivedFile, ArchivedMessage, ArchivedPerson, ArchivedQuote, ArchivedReferences, ArchivedRoom,
    ArchivedTimer, FORMER, Lacks,
};
use crate::protocol::content::extras::Extras;
use crate::protocol::content::import::{Readers, RoomRights};
use crate::protocol::content::login::Passwords;
use crate::protocol::content::personal::Personal;
use crate::protocol::content::quotation::Reference;
use crate::protocol::content::{Reason, Rule, SharedFile};
use crate::protocol::{Message, Post};

/// Stands for a deleted message whose thread remains.
const DELETED: &str = "(This message was deleted.)";

/// Reads a state for an archive. Ask the state for its [fault](ReplicatedStorage::fault) afterwards.
#[derive(Clone, Copy)]
pub(crate) struct Archivist<'a>(pub(crate) &'a ReplicatedStorage);

impl Archivist<'_> {
    /// The rooms and conversations that have messages, members or an access list.
    pub(crate) fn room_ids(self) -> BTreeSet<RoomId> {
        let state = self.0;
        state
            .rooms()
            .chain(state.rooms.access().keys())
            .chain(state.rooms.all_members().keys())
            .chain(state.marks.followers().keys())
            // A group without members and messages may only stand for the private room of another site.
            .filter(|id| {
                state.rooms.group_members(id).is_none_or(|it| it.len() > 0)
                    || state.messages.summary(id).is_some_and(|it| it.messages > 0)
            })
            .cloned()
            .collect()
    }

    pub(crate) fn accounts(self) -> BTreeSet<UserId> {
        self.0.people.accounts().keys().cloned().collect()
    }

    pub(crate) fn timers(self) -> impl Iterator<Item = ArchivedTimer> {
        let marks = &self.0.marks;
        marks.due_accounts(u64::MAX).flat_map(move |by| {
            marks.timers(by).iter().cloned().map(move |mut timer| {
                let references = self.references(timer.quote.take(), &timer.text);
                ArchivedTimer { by: by.into(), references, timer }
            })
        })
    }

    /// The messages that `quote` and the links in `text` name.
    fn references(self, quote: Option<Reference>, text: &str) -> ArchivedReferences {
        let (state, cache) = (self.0, self.0.messages.cache());
        let quotes = quote.map(|quote| {
            let found = cache.patiently(|| Quotations(state).locate(&quote)).unwrap_or_default();
            let id = found.and_then(|said| said.seq);
            let kept = state.messages.summary(&quote.room_id).filter(|room| room.messages > 0);
            let room = kept.map(|_| self.room_at(&quote.room_id, id.unwrap_or(Index::MAX)));
            ArchivedQuote { room: room.unwrap_or_default(), id }
        });
        let links = links_in(text).filter_map(|link| {
            let stamp = link.stamp?;
            let index = cache.patiently(|| state.stamps().index_of(&link.room_id, stamp)).ok()?;
            (index > 0).then(|| (text[link.range].into(), index))
        });
        ArchivedReferences { quotes, links: links.collect() }
    }

    /// The id of the person who had the user name `name` at the index `seq`.
    fn owner_at(self, name: &str, seq: Index) -> String {
        let is_former = self.0.people.account(name).is_some_and(|account| account.since > seq);
        if is_former { format!("{name}{FORMER}") } else { name.into() }
    }

    /// The id that the archive gives `room_id` for a message at the index `seq`.
    fn room_at(self, room_id: &str, seq: Index) -> String {
        match partners(room_id) {
            Some((one, other)) => [one, other].map(|name| self.owner_at(name, seq)).join("+"),
            None => room_id.into(),
        }
    }

    /// A person without an account is a disabled one.
    pub(crate) fn person(self, id: &str) -> ArchivedPerson {
        let stranger =
            ArchivedPerson { id: id.into(), disabled: true, ..ArchivedPerson::default() };
        self.0.people.account(id).map_or(stranger, |it| ArchivedPerson {
            id: id.into(),
            display_name: it.display_name.clone(),
            language: it.language.clone(),
            personal: Personal::default(),
            role: it.role,
            restricted: it.is_restricted,
            disabled: it.is_disabled,
            bot: self.0.is_bot(it),
            needs_factor: it.needs_factor(Passwords::Yes),
            // An import mails an invitation there, so it must not be one that its owner has mistyped.
            email: it
                .own_address()
                .filter(|own| own.confirmed || !it.has_owner())
                .map_or_default(|own| own.email.as_str().into()),
        })
    }

    /// The status and the sections of the account `id`.
    pub(crate) fn personal(self, id: &str) -> Personal {
        let Some(account) = self.0.people.account(id) else { return Personal::default() };
        let timed_status = account.timed_status.as_deref().cloned();
        Personal {
            status: account.card.as_ref().map_or_default(|card| card.status.clone()),
            timed_status: timed_status.filter(|status| self.0.now.removal_ms() < status.until_ms),
            sections: self.0.rights().readable_sections(id),
            quiet_hours: account.card.as_ref().and_then(|card| card.quiet_hours.clone()),
            quiet_week: account.card.as_ref().and_then(|card| card.quiet_week.clone()),
        }
    }

    /// What the chat and these `people` and `rooms` have, and an archive lacks.
    pub(crate) fn lacks(self, people: &BTreeSet<UserId>, rooms: &BTreeSet<RoomId>) -> Lacks {
        let accounts = people.iter().filter_map(|id| Some((id, self.0.people.account(id)?)));
        let of_people = accounts.flat_map(|(id, it)| {
            [
                ("second factors, which their owners must set up again", id, it.factor.is_some()),
                (
                    "links to the identity provider, which an invitation makes again",
                    id,
                    it.linked.is_some(),
                ),
("choices against mail about unread messages, which their owners must make again", id, it.own_address().is_some_and(|it| !it.collects)),
                ("webhooks, which an admin must make again", id, it.webhooks().next().is_some()),
                ("slash commands, which an admin must give again", id, self.0.people.commands().values().any(|command| command.bot == *id)),
            ]
        });
        let of_rooms = rooms.iter().map(|id| {
            let mut rules = self.0.rules(id).into_iter().flat_map(|it| &it.rules);
            (
                "keys of rooms, which need an invitation instead",
                id.as_str(),
                rules.any(|it| matches!(it.0, Rule::Key(_))),
            )
        });
        let of_chat = self.0.settings.choices().iter().map(|(name, it)| {
            (
                "settings of the chat, which `roundtable settings set` makes again",
                name.as_str(),
                it.text.is_some(),
            )
        });
        let mut lacks = Lacks::new();
        let of_people = of_people.map(|(what, id, is_lacking)| (what, id.as_str(), is_lacking));
        for (what, id, _) in of_people.chain(of_rooms).chain(of_chat).filter(|it| it.2) {
            lacks.entry(what.into()).or_default().push(id.into());
        }
        lacks
    }

    pub(crate) fn room(self, id: &str) -> ArchivedRoom {
        let (access, rules) = (
            self.0.rooms.access().get(id).cloned().unwrap_or_default(),
            self.0.rights().present_rules(id),
        );
        let (archived, default) =
            (access.writers == Writers::Nobody, access.about.is_default && access.is_open());
        let members = self.0.rights().members(id).to_vec();
        let (readers, members) = match id.split_once('+') {
            Some((one, other)) => {
                (Readers::Partners, Vec::from_iter(BTreeSet::from([one.into(), other.into()])))
            }
            None if access.is_group => (Readers::Group, members),
            None if access.is_private => (Readers::Private, members),
            None => (Readers::Public, members),
        };
        // A key is a password. Without it the room must not be open.
        let kept = rules
            .rules
            .iter()
            .filter(|(rule, _)| rule.user().is_none_or(|it| self.0.people.has_account(it)));
        let kept =
            kept.map(
                |(rule, _)| {
                    if matches!(rule, Rule::Key(_)) { Rule::InviteOnly } else { rule.clone() }
                },
            );
        let admitted = self
            .0
            .rooms
            .with_rank(id, Rank::Invited)
            .into_iter()
            .filter(|_| !access.is_private)
            .map(String::from)
            .collect();
        ArchivedRoom {
            rights: Some(RoomRights {
                created: access.is_created,
                fixed_topic: rules.has_fixed_topic,
                admitted,
            }),
            id: id.into(),
            readers,
            read_only: access.is_read_only(),
            title: access.about.title,
            description: access.about.description,
            topic: rules.topic.map_or_default(|it| it.text),
            archived,

            default,
            members,
            invited: self.0.rooms.with_rank(id, Rank::Writer),
            moderators: self
                .0
                .moderators(id)
                .filter(|it| self.0.people.has_account(it))
                .cloned()
                .collect(),
            rules: Vec::from_iter(kept.collect::<BTreeSet<_>>()),
        }
    }

    /// The members who have unread messages in `room_id`, by the index up to which each has read.
    fn unread_after(self, room_id: &str) -> BTreeMap<Index, Vec<UserId>> {
        let (state, mut users) = (self.0, BTreeMap::<Index, Vec<UserId>>::new());
        let both = partners(room_id).into_iter().flat_map(<[&str; 2]>::from);
        let members = state.marks.followers_of(room_id).iter().map(UserId::as_str).chain(both);
        for user in members.collect::<BTreeSet<_>>() {
            // Another site keeps the markers of its own people.
            let account = state.people.account(user).filter(|_| !state.sites.is_elsewhere(user));
            let Some(account) = account else { continue };
            let count = || Overview(state).unread(user, room_id, account.since);
            if let Ok(Some((read, 1..))) = state.messages.cache().patiently(count) {
                users.entry(read).or_default().push(user.into());
            }
        }
        users
    }

    /// By the index of each message: the people who have it unread in their inboxes, each with the reason.
    fn unread_items(self) -> BTreeMap<Index, BTreeMap<UserId, Reason>> {
        let mut items = BTreeMap::<Index, BTreeMap<UserId, Reason>>::new();
        let (overview, cache) = (Overview(self.0), self.0.messages.cache());
        for user in self.0.marks.by_user().keys() {
            // An earlier mention in a thread comes first, and keeps its reason.
            for item in overview.unread_items(user, 0) {
                for index in
                    cache.patiently(|| overview.unread_with(user, item)).unwrap_or_default()
                {
                    let reason = if index == item.index { item.reason } else { Reason::Reply };
                    items.entry(index).or_default().entry(user.clone()).or_insert(reason);
                }
            }
        }
        items
    }

    /// Passes `take` the messages of `room_id` in order, until it fails. Their files have no paths yet.
    pub(crate) fn messages<E>(
        self,
        room_id: &str,
        mut take: impl FnMut(ArchivedMessage) -> Result<(), E>,
    ) -> Result<(), E> {
        let (cache, mut after, mut outcome) = (self.0.messages.cache(), 0, Ok(()));
        let _ = cache.patiently(|| {
            self.0.messages.page(room_id, after, |seq, msg| {
                let line = cache.patiently(|| self.message(room_id, seq, msg.as_ref()));
                (after, outcome) = (seq, line.unwrap_or_default().map_or(Ok(()), &mut take));
                outcome.is_ok()
            })
        });
        outcome
    }

    /// The message at `seq`, unless it shows nothing.
    pub(crate) fn message_at(self, room_id: &str, seq: Index) -> Option<ArchivedMessage> {
        let read = || {
            let msg = self.0.messages.message(room_id, seq)?.filter(Message::is_chat);
            self.message(room_id, seq, msg.as_ref())
        };
        self.0.messages.cache().patiently(read).unwrap_or_default()
    }

    /// The line for `msg`, or for the tombstone at `seq`. `None` if it shows nothing.
    fn message(
        self,
        room_id: &str,
        seq: Index,
        msg: Option<&Message>,
    ) -> Read<Option<ArchivedMessage>> {
        let details = self.0.messages.details(room_id, seq)?;
        let is_lost_root = msg.is_none() && !details.replies.is_empty();
        let tombstone = if is_lost_root { self.0.messages.message(room_id, seq)? } else { None };
        let deleted = Post::from(DELETED);
        let said = msg.map_or(&deleted, Message::post);
        let is_shown = !said.text().trim().is_empty() || !details.files.is_empty();
        let quote = msg.map_or(Ok(None), |msg| Quotations(self.0).stored_with(msg))?;
        let file = |it: SharedFile| ArchivedFile {
            number: it.file,
            name: it.upload.name,
            size: it.upload.size,
            path: None,
        };
        let link_picture = details.extras.picture().and_then(|number| {
            let size = self.0.files.file(number)?.size;
            Some(ArchivedFile { number, name: "link-preview".into(), size, path: None })
        });
        Ok(msg.or(tombstone.as_ref()).filter(|_| is_shown).map(|msg| ArchivedMessage {
            id: seq,
            room: self.room_at(room_id, seq),
            by: self.owner_at(&msg.sender_id, seq),
            references: self.references(quote, said.text()),
            ms: details.written_ms.or(msg.timestamp).unwrap_or_default(),
            text: said.action().unwrap_or(said.text().into()).into(),
            action: said.action().is_some(),
            poll: said.poll(),
            replies: details.replies,
            thread: details.thread,
            in_room: details.in_room && details.thread.is_some(),
            pinned: details.pinned,
            edited_ms: details.edited_ms,
            reactions: details.reactions,
            first_unread_of: Vec::new(),
            unread_in_inbox_of: BTreeMap::new(),
            counted_ms: self.0.corrected_time_of(seq).filter(|_| !details.imported),
            extras: Extras { quote: None, ..details.extras.with_picture(None) },
            link_picture,
            files: details.files.into_iter().map(file).collect(),
        }))
    }
}

/// Says with each message of an archive who has not read it.
pub(crate) struct Markers<'a> {
    archivist: Archivist<'a>,
    items: BTreeMap<Index, BTreeMap<UserId, Reason>>,
    /// The readers of the present room whose first unread message is still to come, by the index up to which each has read.
    readers: BTreeMap<Index, Vec<UserId>>,
}

impl<'a> Markers<'a> {
    pub(crate) fn of(archivist: Archivist<'a>) -> Self {
        Self { archivist, items: archivist.unread_items(), readers: BTreeMap::new() }
    }

    /// The messages of `room_id` follow, in their order.
    pub(crate) fn begin(&mut self, room_id: &str) {
        self.readers = self.archivist.unread_after(room_id);
    }

    pub(crate) fn add_to(&mut self, message: &mut ArchivedMessage) {
        message.unread_in_inbox_of = self.items.remove(&message.id).unwrap_or_default();
        if message.thread.is_none() || message.in_room {
            let readers = self.readers.extract_if(..message.id, |_, _| true);
            message.first_unread_of = readers.flat_map(|(_, users)| users).collect();
        }
    }
}
