//! Users who also write drafts, and delete some of them later. Drafts have a room of their own, which the checker does not see: it knows
//! no deletions.

use std::collections::{BTreeMap, BTreeSet};

use super::AHEAD_MAX;
use crate::sim::Options;
use crate::sim::agenda::Host;
use crate::sim::plan::{chance, stream};
use crate::sim::world::{World, instant};
use roundtable::client::event::Event as Told;
use roundtable::client::session::Question;
use roundtable::domain::Entry;
use roundtable::server::Design;
use roundtable::server::settings::Retain;
use roundtable::storage::history::BlockSource;

/// The room of the drafts.
pub(in crate::sim::world) const ROOM: &str = "drafts";
/// The counter of the runs in which a deletion has replaced a block in a store.
const OLD_DELETED: &str = "old message deleted";

/// What the writer of a draft knows about it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    Sent,
    Acked,
    /// Its deletion was requested.
    Doomed,
    Deleted,
}

/// The drafts of all users.
#[derive(Debug)]
pub(in crate::sim::world) struct Drafts {
    rng: fastrand::Rng,
    /// How many of a thousand acts also write or delete a draft.
    parts: u32,
    /// By message id.
    fates: BTreeMap<String, Fate>,
}

impl Drafts {
    /// Half of the runs with a replicated log have drafts. A year has none, because its bounds count the checker's messages.
    pub(in crate::sim::world) fn new(seed: u64, options: &Options) -> Self {
        let mut rng = stream(seed, "drafts", 0);
        let has_any = options.design != Design::Ring && options.year.is_none() && rng.bool();
        Self { parts: if has_any { rng.u32(100..600) } else { 0 }, rng, fates: BTreeMap::new() }
    }
}

fn text_of(message_id: &str) -> String {
    format!("draft {message_id}.")
}

impl World {
    /// The user of `host` may write a draft, or delete one of this session.
    pub(super) fn use_drafts(&mut self, host: Host) {
        let session = &self.people[host - self.machines.len()].session;
        let Drafts { rng, parts, fates } = &mut self.drafts;
        if !chance(rng, *parts) || session.outstanding().len() >= AHEAD_MAX {
            return;
        }
        let is_own = |id: &str| id.rsplit_once('-').is_some_and(|(of, _)| of == session.id());
        let own = fates.iter_mut().filter(|(id, fate)| **fate == Fate::Acked && is_own(id));
        let deletes = rng.u32(0..3) == 0;
        if !session.has_room(ROOM) {
            let history = rng.u32(0..30);
            self.session(host, |session| session.join_room(ROOM, Some(history)));
        } else if let Some((id, fate)) = rng.choice(own.collect::<Vec<_>>()).filter(|_| deletes) {
            *fate = Fate::Doomed;
            let question = Question::Delete(ROOM.into(), id.clone());
            self.session(host, |session| session.ask(question));
        } else {
            let (id, now) = (session.next_message_id(), instant(self.agenda.now()));
            fates.insert(id.clone(), Fate::Sent);
            self.session(host, |session| session.send_message(&text_of(&id), ROOM, now).1);
        }
    }

    /// Notes what `event` says about drafts. Returns whether the checker must not see it.
    pub(super) fn told_of_drafts(&mut self, event: &Told) -> bool {
        match event {
            Told::Delivered(shown) => return shown.room == ROOM,
            Told::HistoryStarts { room, .. } => return room == ROOM,
            Told::Acked { message_id } => {
                let fate = self.drafts.fates.get_mut(message_id);
                fate.filter(|fate| **fate == Fate::Sent)
                    .into_iter()
                    .for_each(|it| *it = Fate::Acked);
            }
            Told::Deleted { message_id, .. } => {
                let is_new = self.drafts.fates.insert(message_id.clone(), Fate::Deleted)
                    == Some(Fate::Doomed);
                if is_new
                    && !self.counters.contains_key(OLD_DELETED)
                    && self.is_in_a_block(message_id)
                {
                    self.count(OLD_DELETED);
                }
            }
            _ => {}
        }
        false
    }

    /// Whether the store of the first server has the draft `message_id`.
    fn is_in_a_block(&self, message_id: &str) -> bool {
        let (blocks, text) = (self.blocks_of(0).unwrap_or_default(), text_of(message_id));
        let mut all = blocks.ids().into_iter().filter_map(|id| blocks.get(id));
        all.any(|block| String::from_utf8_lossy(&block.unpack()).contains(&text))
    }

    /// Checks that the `messages` of a server have no deleted draft, and all other acknowledged ones that it must keep.
    pub(in crate::sim::world) fn check_drafts(&self, messages: &[Entry]) -> Result<(), String> {
        let kept: BTreeSet<&str> = messages.iter().map(|msg| msg.content.text()).collect();
        for (id, fate) in &self.drafts.fates {
            match (fate, kept.contains(&*text_of(id))) {
                (Fate::Deleted, true) => return Err(format!("it has the deleted draft {id}")),
                (Fate::Acked, false) if self.plan.retain == Retain::Everything => {
                    return Err(format!("it lacks the draft {id}"));
                }
                _ => {}
            }
        }
        Ok(())
    }
}
