//! A home compares the past of each room with that of a mirror, and [reconciles](crate::server::chat_state::sites::branches) a fork.
//!
//! ```text
//!   mirror: I have it up to 4        home: 4 is not on my branch. Your last row up to 2?
//!   mirror: 2                        home: so we share 2. Your rows after it?
//!   mirror: 3, 4                     home, when it has adopted them: go back to 2
//! ```
//!
//! It happens for each version that a mirror offers, and mostly ends with the first look. A new link begins again.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::gossip::Gossip;
use super::inbox::Inbox;
use super::leader::Context;
use super::link::{Packet, Versions, needs_of, versions};
use super::mesh::Mesh;
use crate::domain::ids::partners;
use crate::domain::{Index, RoomId};
pub(crate) use crate::protocol::sites::packets::Word;
use crate::server::chat_state::sites::branches::Stray;
use crate::server::chat_state::sites::directory::Class;
use crate::server::chat_state::sites::{Change, Stamp};
use crate::server::chat_state::store::{Item, MessageStore, Seek};
use crate::server::chat_state::upgrade::RulesVersion::V0_5;
use crate::server::planted::ChatFault;

/// The most messages of a room that a step withdraws.
const WITHDRAWN_MAX: usize = 64;

/// The comparisons on one link.
#[derive(Debug, Default)]
pub(super) struct Pasts {
    /// The last version of each room that the other side has offered.
    offered: BTreeMap<RoomId, Stamp>,
    /// As the home: its last answer; `None` while one is awaited.
    open: BTreeMap<RoomId, Option<Word>>,
    /// As the mirror: its question, and the index of the entry that must be applied before the answer.
    asked: BTreeMap<RoomId, (Word, Option<Index>)>,
}

impl Pasts {
    pub(super) fn is_open(&self, room_id: &str) -> bool {
        self.open.contains_key(room_id)
    }

    pub(super) fn count_open(&self) -> usize {
        self.open.values().filter(|it| !matches!(it, Some(Word::Version(_)))).count()
    }

    pub(super) fn note_offer(&mut self, room_id: &str, version: Stamp) {
        self.offered.insert(room_id.into(), version);
        self.open.entry(room_id.into()).or_insert(Some(Word::Version(version)));
    }

    /// Homes have changed.
    pub(super) fn compare_all(&mut self) {
        self.offered
            .clone()
            .iter()
            .for_each(|(room_id, version)| self.note_offer(room_id, *version));
    }

    pub(super) fn hear(&mut self, room_id: RoomId, word: Word) {
        if let Word::Version(version) = word {
            self.offered.insert(room_id.clone(), version);
        }
        match word {
            Word::Version(_) | Word::Floor(_) | Word::Rows { .. } => {
                _ = self.open.insert(room_id, Some(word));
            }
            _ => _ = self.asked.insert(room_id, (word, None)),
        }
    }
}

/// Takes the next step of each comparison.
pub(super) fn compare(mesh: &mut Mesh, gossip: &mut Gossip, inbox: &mut Inbox, cx: &mut Context) {
    let mut lacking = Vec::new();
    for (site, link) in mesh.links.iter_mut().filter(|it| it.1.has_records) {
        let (Pasts { offered, open, asked }, mut words) = (&mut link.pasts, Vec::new());
        open.retain(|room_id, word| {
            let mut home = Home {
                site,
                room_id,
                offered: offered.get(room_id).copied().unwrap_or(0),
                inbox,
                cx,
            };
            let Some(next) = word.as_ref().and_then(|it| home.next(it)) else { return true };
            let Next::Say(next) = next else { return false };
            *word = None;
            let goes_on = !matches!(next, Word::Drop(_));
            words.push((room_id.clone(), next));
            goes_on
        });
        asked.retain(|room_id, (word, proposed)| {
            let Some(next) = answer(room_id, word, proposed, cx) else { return true };
            if let Word::Rewind { version, .. } = word {
                lacking.push((site.clone(), Class::Rows.of(room_id), *version));
            }
            if let Next::Say(next) = next {
                words.push((room_id.clone(), next));
            }
            false
        });
        words
            .into_iter()
            .for_each(|(room_id, word)| link.send(Packet::Past(room_id, word), cx.step));
    }
    lacking
        .iter()
        .for_each(|(site, rows, version)| gossip.note_offer(site, (rows, *version), mesh, cx));
}

enum Next {
    Say(Word),
    Done,
}

struct Home<'a, 'b> {
    site: &'a String,
    room_id: &'a str,
    offered: Stamp,
    inbox: &'a mut Inbox,
    cx: &'a Context<'b>,
}

impl Home<'_, '_> {
    /// What follows the mirror's `word`; `None` if that has to wait.
    fn next(&mut self, word: &Word) -> Option<Next> {
        let (storage, room_id) = (self.cx.storage(), self.room_id);
        let (stamps, rows) = (storage.stamps(), Class::Rows.of(room_id));
        if !storage.sites.has_rules(V0_5)
            || !self.cx.directory().is_own(&rows)
            || ChatFault::SamePast.is_planted()
        {
            return Some(Next::Done);
        }
        (storage.sites.is_in_charge(&Class::Room.of(room_id)) && !self.inbox.has(&rows))
            .then_some(())?;
        Some(Next::Say(match *word {
            Word::Floor(base) if stamps.floor(room_id, base).ok()? == base => {
                Word::Read { base, after: base }
            }
            Word::Floor(stamp) => Word::Probe(stamps.floor(room_id, stamp).ok()?),
            Word::Rows { base, after, ref needs, ref strays, .. } if !strays.is_empty() => {
                self.take(strays, needs, after == base)?
            }
            Word::Rows { base, last, .. } if !stamps.knows(room_id, last).ok()? => {
                Word::Rewind { base, last, version: stamps.version(&rows) }
            }
            _ if !stamps.knows(room_id, self.offered).ok()? => {
                Word::Probe(stamps.floor(room_id, self.offered).ok()?)
            }
            _ if !self.cx.directory().is_held_by(&rows, self.site) => Word::Drop(self.offered),
            _ => return Some(Next::Done),
        }))
    }

    /// If they `are_first`, and the home has written nothing since, it only has to copy them.
    fn take(&mut self, strays: &[Stray], needs: &Versions, are_first: bool) -> Option<Word> {
        let (stamps, room_id, needs) =
            (self.cx.storage().stamps(), self.room_id, Arc::new(needs.clone()));
        let (Stray { base, row: first, .. }, last) = (strays.first()?, strays.last()?.row.stamp);
        let is_behind = are_first
            && (first.after == stamps.version(&Class::Rows.of(room_id))
                || stamps.floor(room_id, first.stamp).ok()? == first.stamp);
        for stray in strays.iter().cloned() {
            let change = if is_behind {
                Change::Row(room_id.into(), stray.row.into())
            } else {
                Change::Adopt(room_id.into(), stray.into())
            };
            self.inbox.push(self.site, &needs, change, self.cx);
        }
        Some(if is_behind {
            Word::Probe(self.offered.max(last))
        } else {
            Word::Read { base: *base, after: last }
        })
    }
}

/// What a mirror does about the home's `word`; `None` if that has to wait.
fn answer(
    room_id: &str,
    word: &Word,
    proposed: &mut Option<Index>,
    cx: &mut Context,
) -> Option<Next> {
    let (storage, stamps) = (cx.storage(), cx.storage().stamps());
    let version = stamps.version(&Class::Rows.of(room_id));
    Some(Next::Say(match *word {
        Word::Probe(stamp) => Word::Floor(stamps.floor(room_id, stamp).ok()?),
        Word::Read { base, after } => {
            let strays = stamps.strays(room_id, base, after).ok()?;
            let rows = strays.iter().map(|it| Change::Row(room_id.into(), it.row.clone().into()));
            let needs = versions(storage, rows.flat_map(|it| needs_of(storage, &it)));
            Word::Rows { base, after, last: version, needs, strays }
        }
        Word::Rewind { base, last, .. } if proposed.is_none() => {
            let base = Some((base, stamps.index_up_to(room_id, base).ok()?));
            *proposed =
                cx.append(Change::Rewind { room_id: room_id.into(), last, base, tail: Vec::new() });
            return None;
        }
        Word::Drop(last) => {
            // What an earlier owner of a name has written is at this site alone.
            let mut users = partners(room_id).into_iter().flat_map(<[&str; 2]>::from);
            if last == version && last > 0 && !users.any(|it| storage.people.has_namesake(it)) {
                // A conversation leaves with its person, whose sessions here end.
                let tail = if partners(room_id).is_some() {
                    Vec::new()
                } else {
                    stamps.tail(room_id).ok()?
                };
                cx.append(Change::Rewind { room_id: room_id.into(), last, base: None, tail })?;
            }
            return Some(Next::Done);
        }
        _ => (*proposed <= Some(storage.applied())).then_some(Word::Version(version))?,
    }))
}

/// Withdraws the next abandoned messages. Returns the index of the last entry.
pub(super) fn withdraw(cx: &mut Context) -> Option<Index> {
    let (storage, mut due) = (cx.storage(), Vec::new());
    let (room_id, mut after) = storage.sites.withdrawing().next()?;
    while due.len() < WITHDRAWN_MAX
        && let Ok(next) = storage.messages.seek(room_id, Seek::Message { after })
    {
        after = next.map_or(0, Item::seq);
        if storage.messages.must_have_target(room_id, after).is_err() {
            break;
        }
        due.push(Change::Withdraw(room_id.clone(), after));
        if next.is_none() {
            break;
        }
    }
    due.into_iter().map_while(|it| cx.append(it)).last()
}
