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
use crate::protocol::content::{Cause, Position, React, Reaction, Update};
use crate::protocol::stamped_chat::shown_as;
use crate::protocol::{Change, Entry, Event, Message, TextKind};
use crate::server::chat_state::store::{Key, MessageStore, Needs, Read};
use crate::server::chat_state::upgrade::RulesVersion::{V0_4, V0_7, V0_8, V0_9};
use crate::server::chat_state::{Denial, MessageEditor, Noted, Rights};

/// The most different emoji of a message.
pub(crate) const EMOJI_MAX: usize = 50;
/// The most reactions of a message.
pub(crate) const REACTIONS_MAX: usize = 1000;
/// The most replies of a thread.
pub(crate) const REPLIES_MAX: usize = 5000;
/// A root remembers this many users who have replied, and as many who were mentioned.
const PARTICIPANTS_MAX: usize = 100;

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
    /// Whether that reply also goes to the room.
    pub(crate) in_room: bool,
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

    /// The UPDATE with the details of the message or tombstone at `index`. `None` if it has none to tell.
    pub(crate) fn update_of(&self, room_id: &str, index: Index) -> Read<Option<Message<Event>>> {
        let details = self.details(room_id, index)?;
        if details.is_empty() {
            return Ok(None);
        }
        let found = self.find(room_id, Key::WithoutText(index))?.pop();
        let told = found.filter(|it| it.is_chat() || !details.replies.is_empty());
        Ok(told.map(|said| as_update(&said, details.to_update())))
    }

    /// The UPDATEs that precede the message at `index`, or the notice of its deletion: that of its root, and its own.
    pub(crate) fn updates_before(&self, room_id: &str, index: Index) -> Read<Vec<Message<Event>>> {
        let mut updates = Vec::new();
        if let Some(root) = self.details(room_id, index)?.thread {
            let update = self.details(room_id, root)?.to_update();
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
        let update = Update { text, cause, ..self.details(room_id, of)?.to_update() };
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
        let Revision { index, text, panel, remove_preview, link_preview } = edit;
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
    ///
    /// The change has no cause: released clients cannot read a new one, and would announce an edit of the text.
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
        self.messages.revise(said, &details);
        let change = Details { is_erased: true, ..Details::default() };
        self.messages.append_change(&said.room_id, index, seq, &change);
        true
    }

    /// Applies the REACT at `seq`.
    pub(crate) fn react(&mut self, entry: &Message, react: React, seq: Index, id: &str) -> Noted {
        let React { index, emoji, remove } = react;
        let (said, mut details) = self.to_change(entry, id, index)?;
        let (by, all) = (entry.sender_id.clone(), &mut details.reactions);
        let at = all.iter().position(|known| known.emoji == emoji).unwrap_or_else(|| {
            all.push(Reaction { emoji: emoji.clone(), by: Vec::new() });
            all.len() - 1
        });
        if all[at].by.contains(&by) != remove {
            return Ok(false);
        }
        let cause = if remove {
            all[at].by.retain(|user| *user != by);
            all.retain(|known| !known.by.is_empty());
            Cause::Unreact { by, emoji }
        } else {
            all[at].by.push(by.clone());
            Cause::React { by, emoji }
        };
        if all.len() > EMOJI_MAX || all.iter().map(|it| it.by.len()).sum::<usize>() > REACTIONS_MAX
        {
            return Err(Denial::TooManyReactions);
        }
        self.messages.revise(&said, &details);
        self.messages.note_change(&entry.room_id, index, seq, cause);
        Ok(true)
    }

    /// Adds the CHAT `entry` at `seq`, with the time `ms`, to the thread of the message to which it replies, if there is one.
    pub(crate) fn join_thread(&mut self, entry: &Message, seq: Index, ms: u64) -> Option<Thread> {
        let (named, room_id) = (target_of(entry, &Change::Chat)?, &entry.room_id);
        let root = self.target(room_id, named)?.1.thread.unwrap_or(named);
        let (said, mut details) = self.target(room_id, root)?;
        if details.replies.len() >= REPLIES_MAX {
            return None;
        }
        let add = |users: &mut Vec<UserId>, user: UserId| {
            if users.len() < PARTICIPANTS_MAX && !users.contains(&user) {
                users.push(user);
            }
        };
        let of_root = details.replies.is_empty().then_some(&said);
        let named =
            of_root.into_iter().chain([entry]).flat_map(|it| self.people.mentioned_accounts(it));
        for user in named.chain(details.grouped.clone()).chain(self.people.grouped_in(entry)) {
            add(&mut details.mentioned, user);
        }
        add(&mut details.repliers, entry.sender_id.clone());
        details.replies.push(seq);
        details.last_reply_ms = Some(ms);
        self.messages.revise(&said, &details);
        let participants = [vec![said.sender_id], details.repliers, details.mentioned].concat();
        Some(Thread {
            root,
            participants,
            in_room: self.now.has_rules(V0_4) && goes_to_room(entry),
        })
    }
}

/// `update` as a notice about `said`, a message or a tombstone.
pub(crate) fn as_update(said: &Message, update: Update) -> Message<Event> {
    let update = Update { deleted: !said.is_chat(), ..update };
    shown_as(said, Event::Update(update.into()))
}
