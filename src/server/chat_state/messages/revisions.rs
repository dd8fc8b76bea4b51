//! EDIT, REACT and replies: entries that change the [details](super::details) of an earlier message.

use super::MessageStorage;
use super::details::Details;
use super::dropped::EraseReactions;
use crate::domain::ids::partners;
use crate::domain::{Index, UserId};
use crate::protocol::content::controls::Revision;
use crate::protocol::content::extras::Extras;
use crate::protocol::content::home::Pin;
use crate::protocol::content::link_preview::LinkPreview;
use crate::protocol::content::poll::{NUMBERS, Poll, Tally, options_in};
use crate::protocol::content::{Cause, Position, React, Reaction, Update};
use crate::protocol::stamped_chat::shown_as;
use crate::protocol::{Change, Entry, Event, Message, TextKind};
use crate::server::chat_state::store::{Key, MessageStore, Needs, Read};
use crate::server::chat_state::upgrade::RulesVersion::{V0_4, V0_7, V0_8, V0_9, V0_10};
use crate::server::chat_state::{Denial, MessageEditor, Noted, Rights};

/// The most different emoji of a message.
pub(crate) const EMOJI_MAX: usize = 50;
/// The most reactions of a message.
pub(crate) const REACTIONS_MAX: usize = 1000;
/// The same for a poll, with its votes.
pub(crate) const VOTES_MAX: usize = 25_000;
/// The most replies that people can add to a thread. An import may bring more.
pub(crate) const REPLIES_MAX: usize = 5000;
/// An UPDATE lists this many users who have replied. Before the rules of 0.10, a root remembers no more, and as many who were mentioned.
pub(super) const PARTICIPANTS_MAX: usize = 100;

/// The index of the earlier message that `entry` changes, or replies to.
pub(crate) fn target_of(entry: &Message, change: &Change) -> Option<Index> {
    if let Change::Edit(Revision { index, .. })
    | Change::React(React { index, .. })
    | Change::Pin(Pin { index, .. })
    | Change::EraseReactions(EraseReactions { index, .. }) = change
    {
        return Some(*index);
    }
    matches!(change, Change::Chat).then(|| entry.post().reply_to())?
}

/// Whether the CHAT `entry`, if it is a reply, asks to be shown in its room, too.
pub(crate) fn goes_to_room(entry: &Message) -> bool {
    entry.post().is_also_in_room()
}

/// A thread after its latest reply.
pub(crate) struct Thread {
    pub(crate) root: Index,
    /// Those who have written in it, or were mentioned.
    pub(crate) participants: Vec<UserId>,
    /// The indexes of all its replies.
    pub(crate) replies: Vec<Index>,
    /// Whether that reply also goes to the room.
    pub(crate) in_room: bool,
    /// See [`Details::counts_as_reply`].
    pub(crate) counts_as_reply: bool,
}

impl MessageStorage {
    /// What applying `entry` reads in its room, if it has a [target](target_of).
    pub(crate) fn needs_of_revision(&self, entry: &Entry) -> Option<Needs> {
        target_of(entry, entry.change()).filter(|_| self.has_shared_blocks()).map(Needs::Entry)
    }

    /// Whether the blocks are in memory that an entry about the message at `index` needs. A server makes sure of that before it submits the
    /// entry, because one that needs a lost block would stop all later ones.
    pub(crate) fn must_have_target(&self, room_id: &str, index: Index) -> Read<()> {
        let root = self.details(room_id, index)?.thread;
        root.map_or(Ok(()), |root| self.details(room_id, root).map(drop))
    }

    /// Whether the thread of the message at `index` takes no more replies.
    pub(crate) fn has_full_thread(&self, room_id: &str, index: Index) -> Read<bool> {
        let details = self.details(room_id, index)?;
        let root = details.thread.map_or(Ok(details), |root| self.details(room_id, root))?;
        Ok(root.replies.len() >= REPLIES_MAX)
    }

    /// What clients are told of the `details` of the message at `index`.
    pub(crate) fn describe(&self, room_id: &str, index: Index, details: &Details) -> Read<Update> {
        let has_votes = details.reactions.iter().any(|given| NUMBERS.contains(&&*given.emoji));
        let said = if has_votes || details.extras.is_closed {
            self.message(room_id, index)?
        } else {
            None
        };
        let tally = said.and_then(|said| {
            Some(said.post().poll()?.tally(said.post().text(), &details.reactions))
        });
        let poll = tally.map(|tally| Tally { closed: details.extras.is_closed, ..tally }.into());
        Ok(Update { poll, ..details.to_update() })
    }

    /// The UPDATE with the details of the message or tombstone at `index`. `None` if it has none to tell.
    pub(crate) fn update_of(&self, room_id: &str, index: Index) -> Read<Option<Message<Event>>> {
        let details = self.details(room_id, index)?;
        if details.is_empty() {
            return Ok(None);
        }
        let found = self.find(room_id, Key::WithoutText(index))?.pop();
        let told = found.filter(|it| it.is_chat() || !details.replies.is_empty());
        let update = self.describe(room_id, index, &details)?;
        Ok(told.map(|said| as_update(&said, update)))
    }

    /// The UPDATEs that precede the message at `index`, or the notice of its deletion: that of its root, and its own.
    pub(crate) fn updates_before(&self, room_id: &str, index: Index) -> Read<Vec<Message<Event>>> {
        let mut updates = Vec::new();
        if let Some(root) = self.details(room_id, index)?.thread {
            let update = self.describe(room_id, root, &self.details(room_id, root)?)?;
            let found = self.find(room_id, Key::WithoutText(root))?.pop();
            updates.extend(found.map(|said| as_update(&said, update)));
        }
        updates.extend(self.update_of(room_id, index)?);
        Ok(updates)
    }

    /// The UPDATE for the change at `seq` of the message at `of`. `None` if that is deleted.
    pub(crate) fn update_by(
        &self,
        room_id: &str,
        of: Index,
        seq: Index,
    ) -> Read<Option<Message<Event>>> {
        let cause = self.details(room_id, seq)?.cause;
        // Without a cause, a client can only replace the whole message.
        let has_text = matches!(cause, Some(Cause::Edit) | None);
        let key = if has_text { Key::Index(of) } else { Key::WithoutText(of) };
        let found = self.find(room_id, key)?.pop();
        let Some(said) = found.filter(Message::is_chat) else {
            return Ok(None);
        };
        let text = has_text.then(|| said.post().clone());
        let update =
            Update { text, cause, ..self.describe(room_id, of, &self.details(room_id, of)?)? };
        let position = Some(Position::Sequence(seq));
        Ok(Some(Message { position, ..as_update(&said, update) }))
    }
}

impl MessageEditor<'_> {
    /// The message or tombstone at `index` with its details, for an entry that was prepared. In a conversation, the messages of an
    /// earlier owner of a name are left out: a change would show them to the present one.
    pub(crate) fn target(&self, room_id: &str, index: Index) -> Option<(Message, Details)> {
        let mut users = partners(room_id).into_iter().flat_map(<[&str; 2]>::from);
        if users.any(|user| self.people.owner_since(user) > Some(index)) {
            return None;
        }
        let found = self.messages.message(room_id, index).expect("the entry was prepared")?;
        Some((found, self.messages.details(room_id, index).expect("it is in the same row")))
    }

    /// The message at `index` that the session `id` may change with `entry`.
    pub(super) fn to_change(
        &self,
        entry: &Message,
        id: &str,
        index: Index,
    ) -> Result<(Message, Details), Denial> {
        let (user, room_id) = (&entry.sender_id, &entry.room_id);
        if Rights::is_of_others(room_id, user) {
            return Err(Denial::OF_OTHERS);
        }
        self.rights().check_writing(id, user, room_id)?;
        let found = self.target(room_id, index);
        found.filter(|(said, _)| said.is_chat()).ok_or(Denial::NoMessage(index))
    }

    /// Applies the EDIT at `seq`.
    pub(crate) fn edit(&mut self, entry: &Message, edit: Revision, seq: Index, id: &str) -> Noted {
        let Revision { index, text, panel, remove_preview, link_preview, close_poll } = edit;
        let panel = panel.filter(|_| self.now.has_rules(V0_7));
        let (said, details) = self.to_change(entry, id, index)?;
        if said.sender_id != entry.sender_id || !self.people.is_own(&said, (id, &entry.sender_id)) {
            return Err(Denial::NotSender);
        }
        if remove_preview && self.now.has_rules(V0_8) {
            return Ok(self.set_preview(&said, details, None, seq));
        }
        if link_preview.is_some() && self.now.has_rules(V0_9) {
            return Ok(self.set_preview(&said, details, link_preview, seq));
        }
        if close_poll && self.now.has_rules(V0_10) {
            return self.close_poll(&said, details, seq);
        }
        if details.extras.readers.is_some() {
            return Err(Denial::OF_SERVERS);
        }
        let old = said.post();

        // The text must not make it a topic, or a reply.
        let Some(new) =
            old.edited(&text).filter(|_| !matches!(old.kind(), TextKind::Topic | TextKind::Invite))
        else {
            return Err(Denial::Forbidden(
                "an edit cannot change a topic, an invitation or the kind of a message",
            ));
        };
        if text == old.text() && panel == details.extras.panel {
            return Ok(false);
        }
        let voids_notice = text != old.text() && self.now.has_rules(V0_9);
        let content = if voids_notice { new.without_notice() } else { new };
        let mut details = Details { edited_ms: Some(self.now.ms), ..details };
        details.extras.panel = panel;
        if details.extras.link_preview.as_ref().is_some_and(|preview| !preview.is_linked_in(&text))
        {
            self.files.remove_preview(&mut details);
        }
        let former = [self.people.mentioned_in(&said), details.grouped.clone()].concat();
        let of_old_text = self.people.grouped_in(&said);
        let edited = Message { content: content.into(), ..said };
        let of_new_text = self.people.grouped_in(&edited);
        if of_new_text != of_old_text {
            details.grouped = of_new_text;
        }
        self.messages.revise(&edited, &details);
        self.messages.note_change(&entry.room_id, index, seq, Cause::Edit);
        self.edit_marks().mention_by_edit(&edited, &former, &details);
        Ok(true)
    }

    /// Gives `said` the card `preview`, or removes its card, by the entry at `seq`. Returns whether that is a change. A card never
    /// replaces another one, and is dropped if an edit has removed its link meanwhile.
    fn set_preview(
        &mut self,
        said: &Message,
        mut details: Details,
        preview: Option<Box<LinkPreview>>,
        seq: Index,
    ) -> bool {
        let index = said.seq.unwrap_or_default();
        match (preview, &details.extras.link_preview) {
            (None, Some(_)) => self.files.remove_preview(&mut details),
            (link_preview @ Some(_), None) => {
                let extras = Extras { link_preview, ..details.extras };
                details.extras = self.files.attach_picture(self.people, (said, index), extras);
                if details.extras.link_preview.is_none() {
                    return false;
                }
            }
            _ => return false,
        }
        self.revise_without_cause(said, &details, seq);
        true
    }

    fn close_poll(&mut self, said: &Message, mut details: Details, seq: Index) -> Noted {
        said.post().poll().ok_or(Denial::NO_POLL)?;
        let was_open = !std::mem::replace(&mut details.extras.is_closed, true);
        if was_open {
            self.revise_without_cause(said, &details, seq);
        }
        Ok(was_open)
    }

    /// Gives `said` these `details` by the entry at `seq`. Released clients cannot read a new cause, and would take `edit` for a new text.
    fn revise_without_cause(&mut self, said: &Message, details: &Details, seq: Index) {
        self.messages.revise(said, details);
        let change = Details { is_erased: true, ..Details::default() };
        self.messages.append_change(&said.room_id, said.seq.unwrap_or_default(), seq, &change);
    }

    /// Applies the REACT at `seq`.
    pub(crate) fn react(&mut self, entry: &Message, react: React, seq: Index, id: &str) -> Noted {
        let React { index, emoji, remove } = react;
        let (said, mut details) = self.to_change(entry, id, index)?;
        let poll = said.post().poll().filter(|_| self.now.has_rules(V0_10));
        let options = poll.map_or(&[][..], |_| options_in(said.post().text()));
        let (by, all, is_vote) =
            (&entry.sender_id, &mut details.reactions, options.contains(&&*emoji));
        if is_vote && details.extras.is_closed {
            return Err(Denial::CLOSED_POLL);
        }
        let own = Reaction::of_user(all, by);
        let replaced = options.iter().filter(|_| is_vote && !remove && poll == Some(Poll::One));
        for option in replaced.filter(|option| **option != emoji) {
            Reaction::set(all, by, option, false);
        }
        Reaction::set(all, by, &emoji, !remove);
        if Reaction::of_user(all, by) == own {
            return Ok(false);
        }
        let count: usize = all.iter().map(|given| given.by.len()).sum();
        if poll.is_some() && count > VOTES_MAX {
            return Err(Denial::TooManyVotes);
        }
        if all.len() > EMOJI_MAX || poll.is_none() && count > REACTIONS_MAX {
            return Err(Denial::TooManyReactions);
        }
        let by = by.clone();
        let cause = if remove { Cause::Unreact { by, emoji } } else { Cause::React { by, emoji } };
        self.messages.revise(&said, &details);
        self.messages.note_change(&entry.room_id, index, seq, cause);
        Ok(true)
    }

    /// Adds the CHAT `entry` at `seq`, with the time `ms`, to the thread of the message to which it replies, if there is one.
    pub(crate) fn join_thread(&mut self, entry: &Message, seq: Index, ms: u64) -> Option<Thread> {
        let (named, room_id) = (target_of(entry, &Change::Chat)?, &entry.room_id);
        let root = self.target(room_id, named)?.1.thread.unwrap_or(named);
        let (said, mut details) = self.target(room_id, root)?;
        let is_unlimited = self.now.has_rules(V0_10);
        if details.replies.len() >= REPLIES_MAX && !is_unlimited {
            return None;
        }
        let add = |users: &mut Vec<UserId>, user: UserId| {
            if (is_unlimited || users.len() < PARTICIPANTS_MAX) && !users.contains(&user) {
                users.push(user);
            }
        };
        let of_root = details.replies.is_empty().then_some(&said);
        let named =
            of_root.into_iter().chain([entry]).flat_map(|it| self.people.mentioned_accounts(it));
        for user in named.chain(details.grouped.clone()).chain(self.people.grouped_in(entry)) {
            add(&mut details.mentioned, user);
        }
        let was_complete = details.repliers.len() < PARTICIPANTS_MAX;
        add(&mut details.repliers, entry.sender_id.clone());
        details.has_all_repliers |=
            is_unlimited && was_complete && details.repliers.len() == PARTICIPANTS_MAX;
        details.replies.push(seq);
        details.last_reply_ms = Some(ms);
        self.messages.revise(&said, &details);
        let participants = [vec![said.sender_id], details.repliers, details.mentioned].concat();
        let in_room = self.now.has_rules(V0_4) && goes_to_room(entry);
        Some(Thread {
            root,
            participants,
            replies: details.replies,
            in_room,
            counts_as_reply: self.now.has_rules(V0_10) && !in_room,
        })
    }
}

/// `update` as a notice about `said`, a message or a tombstone.
pub(crate) fn as_update(said: &Message, update: Update) -> Message<Event> {
    let update = Update { deleted: !said.is_chat(), ..update };
    shown_as(said, Event::Update(update.into()))
}
