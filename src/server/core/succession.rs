//! Stops an old server when it meets a chat that has [taken over](crate::protocol::content::ancestry) from its own.
//!
//! ```text
//!   old ── HELLO ──────────────────▶ new       new dials:   new ── HELLO with its introduction ──▶ old
//!   old ◀─ its introduction, ERROR ─ new
//! ```
//!
//! The new chat is a *claimant* at first. The engine keeps the old chat serving if that has served without a break, and all its voters
//! answer: the take-over was then a rehearsal or a mistake, and the claimant becomes a *rival*. Otherwise it becomes the *successor*.
//!
//! The old server then sends its clients to the successor, and takes no part in its log. It still answers operators, and stays connected
//! to the other old servers, so that the news spreads, and so that an operator can undo the take-over.
//!
//! Only a holder of the cluster's key can stop a server. A cluster without a key never stops.

use std::time::Instant;

use crate::domain::{Address, ClusterId};
use crate::network::ConnId;
use crate::protocol::content::ancestry::{Introduced, Introduction, Lineage, Successor};
use crate::protocol::peer::contents::Greeting;
use crate::protocol::{Cause, PeerMessage, Refusal};
use crate::server::core::Core;
use crate::server::step::Step;

impl Core {
    /// The chat that has taken over from this server's chat. With `--recover`, the server is about to leave the old chat.
    pub(crate) fn successor(&self) -> Option<&Successor> {
        self.cluster.lineage.successor().filter(|_| self.config.recover != self.cluster_id())
    }

    /// The refusal of a client's request `message_id`, if there is a successor.
    pub(crate) fn refusal_for_successor(&self) -> Option<Refusal> {
        let successor = self.successor()?;
        let error = Refusal::not_ready(successor.reason());
        let site_url = successor.server_url().map(Box::from);
        Some(Refusal { site_url, ..error.because(Cause::Superseded) })
    }

    /// Whether a new server would join a chat that has a successor. Either this server or the sender of `hello` may be the new one.
    pub(crate) fn would_join_old_chat(&self, Greeting { hello, introduced }: &Greeting) -> bool {
        let is_sender_old = || {
            let told = introduced.introduction.as_ref();
            told.is_some_and(|told| told.lineage.successor().is_some() || told.may_stop)
        };
        let is_old = self.successor().is_some() || self.claimant().is_some();
        (hello.cluster_id.is_none() && is_old) || (self.waits_for_peers() && is_sender_old())
    }

    pub(super) fn introduced(&self, now_ms: u64) -> Introduced {
        let (lineage, may_stop) = (&self.cluster.lineage, self.claimant().is_some());
        let introduction = (!lineage.is_empty() || may_stop).then(|| Introduction {
            lineage: lineage.clone(),
            addresses: self.live_addresses().into_iter().map(|server| server.address).collect(),
            chat_url: self.settings.chat_url.clone(),
            take_over_age_ms: lineage.take_over_age_ms(now_ms),
            may_stop,
        });
        Introduced { introduction }
    }

    /// Tells the server on `conn`  this chat's lineage.
    pub(crate) fn introduce_chat(&self, conn: ConnId, step: &Step) {
        let introduced = self.introduced(step.wall_ms);
        if introduced.introduction.is_some() {
            step.cm.send_to_conn(
                conn,
                &self.to_peer(PeerMessage::Introduction(introduced)).to_frame(),
            );
        }
    }

    /// Learns from the introduction in `msg`, which a trusted server has sent. Returns whether `msg` has one.
    pub(crate) fn hear_introduction(&mut self, introduced: &Introduced, step: &Step) -> bool {
        let Some(told) = &introduced.introduction else { return false };
        let (own, mut lineage) = (self.cluster_id(), self.cluster.lineage.clone());
        // A joining server knows its chat before its log does.
        own.inspect(|id| lineage.learn_cluster(*id));
        if self.config.key.is_some() || told.lineage.is_of(own) {
            if let Some((id, address)) = told.lineage.cluster().zip(told.addresses.first()) {
                self.cluster.note_other_server(id, address, step.now);
            }
            if lineage.successor().is_some() || self.config.recover == own {
                lineage.hear(told, step.wall_ms);
            } else {
                // What the lineage would take as its successor is only a claimant yet.
                let (known, met_at) = self.cluster.claimant.take().unzip();
                let undone = lineage.set_successor(known);
                lineage.hear(told, step.wall_ms);
                let claimant = lineage.successor().cloned();
                self.cluster.claimant = claimant.map(|chat| (chat, met_at.unwrap_or(step.now)));
                lineage.set_successor(undone);
            }
        }
        self.change_lineage(step, |own| *own = lineage);
        true
    }

    /// The chat about which the engine has yet to decide, and when this server met it.
    pub(crate) fn claimant(&self) -> Option<&(Successor, Instant)> {
        self.cluster.claimant.as_ref().filter(|(chat, _)| self.cluster.lineage.yields_to(chat))
    }

    /// Makes the claimant a rival if this chat `is_healthy`, and otherwise the successor.
    pub(crate) fn decide_on_claimant(&mut self, is_healthy: bool, step: &Step) {
        let Some((chat, _)) = self.cluster.claimant.take() else { return };
        if is_healthy {
            log::error!(
                "the chat {} has taken over, but this chat is healthy, and keeps serving; see roundtable explain",
                chat.cluster
            );
            self.change_lineage(step, |lineage| lineage.add_rival(chat));
        } else {
            self.change_lineage(step, |lineage| _ = lineage.set_successor(Some(chat)));
        }
    }

    /// The successor or the rival with the id `other`.
    fn opponent(&self, other: ClusterId) -> Option<&Successor> {
        let mut all = self.successor().into_iter().chain(self.cluster.lineage.rivals());
        all.find(|chat| chat.cluster == other)
    }

    /// Whether an operator may let this chat take over from `other`, although the two share no place.
    pub(crate) fn is_related_to(&self, other: ClusterId) -> bool {
        let ancestry = &self.cluster.lineage.ancestry;
        ancestry.ancestor(other).is_some()
            || ancestry.turn_against(other) > 0
            || self.opponent(other).is_some()
    }

    /// Records an operator's take-over from `other`, and where to look for that chat's servers.
    pub(crate) fn take_over_from(&mut self, other: ClusterId, step: &Step) {
        let original = self.cluster.original.iter().filter(|original| original.cluster == other);
        let of_original = original.flat_map(|original| &original.addresses);
        let mut addresses = self.opponent(other).map_or_default(|chat| chat.addresses.clone());
        addresses.extend(of_original.flat_map(|text| text.parse::<Address>()));
        self.change_lineage(step, |lineage| {
            lineage.take_over(other);
            lineage.note_take_over(step.wall_ms, &addresses);
        });
    }

    /// The chats from which this chat has taken over, unless an operator still has to decide between two chats.
    pub(crate) fn undisputed_take_overs(&self) -> Vec<ClusterId> {
        let lineage = &self.cluster.lineage;
        let is_disputed = self.successor().is_some() || lineage.rivals().next().is_some();
        lineage.ancestry.replaced.keys().copied().filter(|_| !is_disputed).collect()
    }

    /// Applies `change`, and acts on its result. The engine journals the lineage at its next tick.
    pub(crate) fn change_lineage(&mut self, step: &Step, change: impl FnOnce(&mut Lineage)) {
        let (before, was_stopped) = (self.cluster.lineage.clone(), self.successor().is_some());
        change(&mut self.cluster.lineage);
        if self.cluster.lineage == before {
            return;
        }
        for server in self.servers.values() {
            server.conn.inspect(|conn| self.introduce_chat(*conn, step));
        }
        match (was_stopped, self.refusal_for_successor()) {
            (false, Some(refusal)) => {
                log::error!(
                    "{refusal}; it stops serving, and keeps its data; see roundtable explain"
                );
                self.lifecycle.end_readiness();
                for conn in self.conns_of(self.clients.keys()) {
                    self.refuse(conn, "", &refusal, step);
                }
            }
            (true, None) => log::warn!("the take-over is undone, so this server serves again"),
            _ => {}
        }
    }
}
