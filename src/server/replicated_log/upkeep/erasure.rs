//! Removes what was deleted from the disks (`--erase-within`), and deletes the messages of removed accounts.
//!
//! **Disks.** A deleted text stays in old files of the log and in old snapshots. So time is divided into *periods*, each a quarter of
//! `--erase-within`. A server makes a snapshot when it applies the first entry of a period, and then begins a new file of the log. In a
//! quiet cluster the leader appends a NOOP as this entry.
//!
//! ```text
//!   period     1             2            3            4
//!   log        … text delete x │ …        y │ …        z │ …        │ a new file begins
//!   snapshots                of x         of y         of z         the disk keeps the last two, and the log from y on
//! ```
//!
//! Promise: a server that runs and reaches a leader removes the text after three periods at the latest. The fourth is a reserve for a
//! restart. The same holds for topics, password hashes and all else that the state no longer has. Price: a snapshot in each period.
//! Leaves out: backups, and damaged files that a server has set aside.
//!
//! **Accounts.** The leader reads the rooms in which a removed account has written, a part at each tick, and appends an ERASE for each
//! of its messages. Members are told as after any deletion. Then it goes through the rooms again for the account's reactions.
//! A new leader starts from the beginning, and finds only what is left.

use super::Appender;
use crate::domain::{Index, RoomId};
use crate::protocol::content::Cause;
use crate::protocol::content::raft::Erase;
use crate::protocol::{Message, Recorded};
use crate::server::chat_state::messages::dropped::EraseReactions;
use crate::server::chat_state::store::{MessageStore, Read, WhichRooms};
use crate::server::chat_state::{Erasure, MessageStorage};
use crate::server::core::Core;
use crate::server::settings::NodeConfig;
use crate::server::step::Step;

/// At most this many messages are read at a tick, because the node is locked meanwhile.
const READ_MAX: usize = 1000;
/// The same in bytes of text.
const READ_BYTES_MAX: usize = 1 << 20;
/// At most this many of them are deleted.
const ERASED_MAX: usize = 64;

/// How far the leader has got with a removed account.
#[derive(Debug, Default)]
pub(crate) struct Erased {
    /// That account. An entry of the former leader can finish it at any time, and the next one must begin with the first room.
    of: Option<Erasure>,
    /// Whether its messages are done, so that the next two fields are about its reactions.
    is_at_reactions: bool,
    /// All rooms before this one are done.
    room_id: RoomId,
    /// In this room, the messages up to this index are done.
    up_to: Index,
    /// The index of the last ERASE. The leader goes on when it has applied it.
    proposed: Index,
}

/// The length of a period, in milliseconds.
pub(crate) fn period_ms(config: &NodeConfig) -> u64 {
    u64::try_from(config.erase_within.as_millis() / 4).unwrap_or(u64::MAX).max(1)
}

/// The number of the period that contains the time `ms`.
pub(crate) fn period_of(ms: u64, config: &NodeConfig) -> u64 {
    ms / period_ms(config)
}

/// An ERASE of the leader in `room_id`.
pub(crate) fn erase_entry(core: &Core, room_id: &str, erase: &impl Recorded) -> Message {
    let entry = Message::entry(core.server_id.as_str(), erase).in_room(room_id);
    Message { session: Some("operator".into()), ..entry }
}

impl Erased {
    fn append_erase(
        appender: &mut Appender,
        core: &Core,
        room_id: &str,
        erase: &impl Recorded,
        step: &Step,
    ) -> Option<Index> {
        appender.append_own(erase_entry(core, room_id, erase), step)
    }

    /// Leader: deletes the next messages or reactions of a removed account.
    pub(crate) fn erase_next(&mut self, appender: &mut Appender, core: &Core, step: &Step) {
        let storage = appender.storage;
        let is_due = storage.applied() >= self.proposed;
        let Some(erasure) = storage.next_erasure().filter(|_| is_due).cloned() else { return };
        if self.of.as_ref() != Some(&erasure) {
            *self = Erased { of: Some(erasure.clone()), ..Erased::default() };
        }
        if self.is_at_reactions {
            self.erase_reactions(appender, core, &erasure, step);
        } else {
            self.erase_messages(appender, core, &erasure, step);
        }
    }

    fn erase_messages(
        &mut self,
        appender: &mut Appender,
        core: &Core,
        erasure: &Erasure,
        step: &Step,
    ) {
        let storage = appender.storage;
        let first = WhichRooms::FirstOf { user: &erasure.user, from: &self.room_id };
        let Some(room_id) = storage.messages.history().rooms(first).next().cloned() else {
            *self =
                Erased { is_at_reactions: true, of: Some(erasure.clone()), ..Erased::default() };
            return;
        };
        let after = if room_id == self.room_id { self.up_to } else { 0 };
        let (mut own, mut read, mut bytes, mut last) = (Vec::new(), 0, 0, None);
        let page = storage.messages.page(&room_id, after.max(erasure.since), |seq, msg| {
            if seq > erasure.removed {
                return false;
            }
            bytes += msg.as_ref().map_or(0, |msg| msg.content.text().len());
            own.extend(msg.filter(|msg| msg.sender_id == erasure.user).map(|_| seq));
            (read, last) = (read + 1, Some(seq));
            read < READ_MAX && bytes < READ_BYTES_MAX && own.len() < ERASED_MAX
        });
        for seq in own {
            let erased = Self::append_erase(appender, core, &room_id, &Erase::Message(seq), step);
            let Some(proposed) = erased else { return };
            self.proposed = proposed;
        }
        (self.room_id, self.up_to) = match last {
            Some(last) => (room_id, last),
            // The next tick finds the block in memory.
            None if page.is_err() => return,

            None => (next_after(&room_id), 0),
        };
    }

    /// Returns `None` if it must go on at the same place at the next tick, because a block is not in memory or the log is full.
    fn erase_reactions(
        &mut self,
        appender: &mut Appender,
        core: &Core,
        erasure: &Erasure,
        step: &Step,
    ) -> Option<()> {
        let (user, storage) = (&erasure.user, appender.storage);
        let next = storage.messages.first_with_reactions(user, &self.room_id);
        let Some(room_id) = next.cloned() else {
            let proposed =
                Self::append_erase(appender, core, "", &Erase::Finished(erasure.removed), step)?;
            *self = Erased { proposed, ..Erased::default() };
            return Some(());
        };
        if self.room_id != room_id {
            (self.room_id, self.up_to) = (room_id.clone(), erasure.since);
        }
        let found = storage.messages.next_reactions(&room_id, user, self.up_to).ok()?;
        let Some((own, last)) = found.filter(|_| self.up_to < erasure.removed) else {
            self.room_id = next_after(&room_id);
            return Some(());
        };
        let own: Vec<_> = own.into_iter().filter(|it| it.seq() < erasure.removed).collect();
        for entry in own.iter().take(ERASED_MAX / 2) {
            storage.messages.must_have_target(&room_id, entry.about()).ok()?;
            for erase in
                erasures_of_row(&storage.messages, &room_id, user, (entry.seq(), entry.about()))
                    .ok()?
            {
                self.proposed = Self::append_erase(appender, core, &room_id, &erase, step)?;
            }
            self.up_to = entry.seq();
        }
        (own.len() <= ERASED_MAX / 2).then(|| self.up_to = last)
    }
}

/// The entries that erase what `user` has added with the `row`, which is about the message `target`.
///
/// A message lists its reactions only by name. The note of each reaction shows which owner of that name has made it.
fn erasures_of_row(
    messages: &MessageStorage,
    room_id: &str,
    user: &str,
    (row, target): (Index, Index),
) -> Read<Vec<EraseReactions>> {
    let erase = |index, emoji| EraseReactions { reactions_of: user.into(), index, emoji };
    let details = messages.details(room_id, row)?;
    Ok(match details.cause {
        Some(Cause::React { emoji, .. }) => {
            let mut named = messages.details(room_id, target)?.reactions;
            named.retain(|reaction| reaction.by.iter().any(|by| by == user));
            let is_present = named.iter().any(|reaction| reaction.emoji == emoji);
            let of_message = is_present.then(|| erase(target, (named.len() > 1).then_some(emoji)));
            // The message comes first, because a new leader finds it only through the note.
            of_message.into_iter().chain([erase(row, None)]).collect()
        }
        // Only a message from an import or from another site can have reactions without notes.
        None if !details.imported && details.origin.is_none() => Vec::new(),
        _ => vec![erase(row, None)],
    })
}

/// The least id that is greater than `room_id`.
fn next_after(room_id: &str) -> RoomId {
    format!("{room_id}\0").into()
}
