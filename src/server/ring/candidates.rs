//! Which servers may lead and host rooms: those that reach all others.
//!
//! ```text
//!      n2           n2 reports that it hears n1 and n3. So n1 knows that n3 is alive and that their link is cut.
//!     /  \          n1 reports that it misses n3. Both ends of that link stand aside, and n2 is the only candidate.
//!   n1 ╳  n3        n2 leads and hosts the rooms. n1 and n3 follow it, and their messages pass through its copies.
//! ```
//!
//! An election needs servers that agree on the ring. With a cut link they do not: n3 would win, and n1, for which n3 is
//! dead, would start the next election, for ever. But the candidates all reach each other, so they do agree. The election
//! runs unchanged on their ring, and the other servers learn the result from the winner's heartbeats. While no link is
//! cut, every live server is a candidate. That includes each side of a complete partition.
//!
//! If so many links are cut that no candidate is left, each server leads itself, as if it were alone.
//!
//! Promise: once the links stop changing, every server follows a leader that it reaches, and reaches the hosts of its rooms.
//! Price: each heartbeat lists the servers that its sender hears. A message across a cut link waits for the next round of
//! anti-entropy, up to a second.
//! Leaves out: forwarding. The ends of a cut link take each other's users for away. Without a candidate, they may not
//! receive each other's messages until a link is repaired.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use crate::domain::NodeId;
pub(crate) use crate::protocol::peer::contents::Links;
use crate::server::core::Core;

/// Finds the candidates from the reports of the live servers.
#[derive(Debug, Default)]
pub(crate) struct Candidates {
    /// The last report of each live server.
    reports: BTreeMap<NodeId, Links>,
    /// The servers that are dead here although others hear them, and since when.
    unheard: BTreeMap<NodeId, Instant>,
    /// Those of `unheard` whose link is cut.
    misses: BTreeSet<NodeId>,
    /// The candidates; this server alone if there are none.
    ids: BTreeSet<NodeId>,
    /// Whether there are none.
    is_on_its_own: bool,
}

impl Candidates {
    /// The server `node` knows no others yet.
    pub(crate) fn new(node: &NodeId) -> Self {
        Self { ids: BTreeSet::from([node.clone()]), ..Self::default() }
    }

    /// The servers that may lead and host rooms.
    pub(crate) fn ids(&self) -> &BTreeSet<NodeId> {
        &self.ids
    }

    /// Whether no server reaches all others. Then this one leads itself, ignores the terms and maps of others, and
    /// replicates every room that it hears of.
    pub(crate) fn is_on_its_own(&self) -> bool {
        self.is_on_its_own
    }

    /// Notes the report in a heartbeat of `from`.
    pub(crate) fn note(&mut self, from: &NodeId, report: Links) {
        self.reports.insert(from.clone(), report);
    }

    /// This server's own report.
    pub(crate) fn links(&self, core: &Core, now: Instant) -> Links {
        let hears = core.live_others().into_iter().filter(|id| hears(core, id, now)).collect();
        Links { hears, misses: self.misses.clone() }
    }

    /// The servers that others have just begun to hear while they are dead here.
    pub(crate) fn doubted(&self) -> impl Iterator<Item = &NodeId> {
        self.unheard.keys().filter(|id| !self.misses.contains(*id))
    }

    /// Finds the candidates again. Returns whether they changed.
    pub(crate) fn update(&mut self, core: &Core, now: Instant) -> bool {
        let live = core.live();
        self.reports.retain(|id, _| live.contains(id));
        self.find_cut_links(core, &live, now);

        let mut ids = live;
        let reported = self.reports.iter().map(|(id, it)| (id, &it.misses));
        for (id, misses) in reported.chain([(&core.server_id, &self.misses)]) {
            // One report names both ends of a cut link.
            if !misses.is_empty() {
                ids.retain(|other| other != id && !misses.contains(other));
            }
        }
        self.is_on_its_own = ids.is_empty();
        if self.is_on_its_own {
            ids.insert(core.server_id.clone());
        }
        let changed = ids != self.ids;
        self.ids = ids;
        changed
    }

    /// A link is cut if others hear a server for a whole timeout while it is dead here. A shorter difference is normal:
    /// servers notice a crash or a start one after the other.
    fn find_cut_links(&mut self, core: &Core, live: &BTreeSet<NodeId>, now: Instant) {
        let fresh = self.reports.iter().filter(|(id, _)| hears(core, id, now));
        let heard = fresh.flat_map(|(_, it)| &it.hears);
        let since = |id: &NodeId| (id.clone(), self.unheard.get(id).copied().unwrap_or(now));
        self.unheard = heard.filter(|id| !live.contains(*id)).map(since).collect();
        let timeout = core.config.timing.detector.server_timeout;
        let lasting = self.unheard.iter().filter(|(_, since)| now >= **since + timeout);
        self.misses = lasting.map(|(id, _)| id.clone()).collect();
    }
}

/// Whether `id` was heard within the last timeout. A far server stays live four times as long, which proves nothing.
fn hears(core: &Core, id: &NodeId, now: Instant) -> bool {
    let silence = core.failure_detector.last_heartbeat(id, now);
    silence.is_some_and(|silence| silence < core.config.timing.detector.server_timeout)
}
