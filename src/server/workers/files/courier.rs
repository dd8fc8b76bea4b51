//! The thread `courier`: brings the files of other sites. A thread of its own, so that a slow line holds up no upload.
//!
//! Only the leader asks other sites, and the followers ask the leader, so the bytes cross a line once. They come in
//! [pieces](crate::network::transfer::Pieces), which leave room for messages.

use std::collections::BTreeSet;

use crossbeam_channel::{Receiver, select};

use super::keeper::{LOOK_INTERVAL, READ_MAX};
use super::{FileId, FileService, Reach, files};
use crate::domain::{Index, ServerState};

impl FileService<'_> {
    /// The body of `courier`.
    pub(super) fn bring_copies(&self, woken: &Receiver<()>) {
        let (mut done_to, mut reported, mut known) = (0, BTreeSet::new(), None);
        while !self.in_use.is_stopped() {
            // Reports count only under the served rules, and only those of voters.
            let now = self.look(|engine, _| (engine.storage.now.is_served(), engine.log.voters()));
            if known.replace(now) != known {
                (done_to, reported) = Default::default();
            }
            let wanted = self.awaited_copies(&mut done_to);
            reported = reported.split_off(&done_to);
            for (_, id) in wanted {
                if !reported.contains(&id.0) && !self.in_use.is_stopped() && self.bring(id) {
                    reported.insert(id.0);
                }
            }
            select! {
                recv(woken) -> _ => {}
                recv(self.in_use.stopped()) -> _ => {}
                default(LOOK_INTERVAL) => {}
            }
        }
    }

    /// The copies after the number `done_to` that are not safe here, the smallest first. Moves that number up to the first one.
    fn awaited_copies(&self, done_to: &mut Index) -> BTreeSet<(u64, FileId)> {
        let (mut wanted, mut after) = (BTreeSet::new(), *done_to);
        while let Some(last) = self.look(|engine, _| {
            let mut last = None;
            for (number, known) in engine.storage.files.files_after(after).take(READ_MAX) {
                let hash = known.hash.filter(|_| files::is_on_its_way(engine, known));
                wanted.extend(hash.map(|it| (known.size, (number, it))));
                *done_to = if wanted.is_empty() { number } else { *done_to };
                last = Some(number);
            }
            last
        }) {
            after = last;
        }
        wanted
    }

    /// Returns whether this server has the file `id` now, and has said so.
    fn bring(&self, id: FileId) -> bool {
        let _held = self.hold(id.0);
        let (leads, is_near) = self.look(|engine, _| {
            (engine.log.state() == ServerState::Leader, !files::is_far(engine, id.0))
        });
        let reach = if leads { Reach::AllSites } else { Reach::ThisSite };
        let has_it = (leads || is_near) && self.mend(id, reach);
        let bucket = self.cache.filter(|it| it.is_own() && !it.is_stored(id));
        let is_stored = has_it && bucket.is_none_or(|it| it.put(id).is_ok());
        is_stored.then(|| self.report(id)).is_some()
    }
}
