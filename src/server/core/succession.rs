//! Stops an old server when it meets a chat that has [taken over](crate::domain::content::ancestry) from its own.
//!
//! ```text
//!   old ── HELLO ──────────────────▶ new       new dials:   new ── HELLO with its introduction ──▶ old
//!   old ◀─ its introduction, ERROR ─ new
//! ```
//!
//! The old server then sends its clients to the successor, and takes no part in its log. It still answers operators, and stays connected
//! to the other old servers, so that the news spreads, and so that an operator can undo the take-over.
//!
//! Only a holder of the cluster's key can stop a server. A cluster without a key never stops.

use serde::Serialize;

use crate::domain::content::ancestry::{Introduced, Introduction, Lineage, Successor};
use crate::domain::content::{Hello, Release};
use crate::domain::{Cause, Kind, Message, RefusedRequest, RequestError};
use crate::network::ConnId;
use crate::server::core::Core;
use crate::server::step::Step;

/// The first release that reads an introduction.
const INTRODUCED_SINCE: Release = Release(0, 8);

/// The released HELLO, and its addition.
#[derive(Serialize)]
pub(super) struct FullHello {
    #[serde(flatten)]
    pub(super) hello: Hello,
    #[serde(flatten)]
    pub(super) introduced: Introduced,
}

impl Core {
    /// The chat that has taken over from this server's chat. With `--recover`, the server is about to leave the old chat.
    pub(crate) fn successor(&self) -> Option<&Successor> {
        self.cluster.lineage.successor().filter(|_| self.config.recover != self.cluster_id())
    }

    /// The refusal of a client's request `message_id`, if there is a successor.
    pub(crate) fn refusal_for_successor(&self, message_id: &str) -> Option<RefusedRequest> {
        let successor = self.successor()?;
        let error =
            RequestError::NotReady { message_id: message_id.into(), reason: successor.reason() };
        let site_url = successor.server_url().map(Box::from);
        Some(RefusedRequest { site_url, ..error.because(Cause::Superseded) })
    }

    /// Whether a new server would join a chat that has a successor. Either this server or the sender of `hello` may be the new one.
    pub(crate) fn would_join_old_chat(&self, hello: &Hello, msg: &Message) -> bool {
        let is_sender_old = || {
            let told = msg.content.parse().ok().and_then(|told: Introduced| told.introduction);
            told.is_some_and(|told| told.lineage.successor().is_some())
        };
        (hello.cluster_id.is_none() && self.successor().is_some())
            || (self.waits_for_peers() && is_sender_old())
    }

    pub(super) fn introduced(&self) -> Introduced {
        let introduction = (!self.cluster.lineage.is_empty()).then(|| Introduction {
            lineage: self.cluster.lineage.clone(),
            addresses: self.live_addresses().into_iter().map(|server| server.address).collect(),
            chat_url: self.settings.chat_url.clone(),
        });
        Introduced { introduction }
    }

    /// Tells the server on `conn`, which runs `version`, this chat's lineage.
    pub(crate) fn introduce_chat(&self, conn: ConnId, version: &str, step: &Step) {
        if !self.cluster.lineage.is_empty() && Release::of(version) >= INTRODUCED_SINCE {
            let msg = Message::of(Kind::Members, self.server_id.as_str());
            step.cm.send_to_conn(conn, &msg.with_content(&self.introduced()).to_frame());
        }
    }

    /// Learns from the introduction in `msg`, which a trusted server has sent. Returns whether `msg` has one.
    pub(crate) fn hear_introduction(&mut self, msg: &Message, step: &Step) -> bool {
        let Ok(Introduced { introduction: Some(told) }) = msg.content.parse() else { return false };
        let (own, has_key) = (self.cluster_id(), self.config.key.is_some());
        self.change_lineage(step, |lineage| {
            // A joining server knows its chat before its log does.
            own.inspect(|id| lineage.learn_cluster(*id));
            if has_key || told.lineage.is_of(own) {
                lineage.hear(&told);
            }
        });
        true
    }

    /// Applies `change`, and acts on its result. The engine journals the lineage at its next tick.
    pub(crate) fn change_lineage(&mut self, step: &Step, change: impl FnOnce(&mut Lineage)) {
        let (before, was_stopped) = (self.cluster.lineage.clone(), self.successor().is_some());
        change(&mut self.cluster.lineage);
        if self.cluster.lineage == before {
            return;
        }
        for server in self.servers.values() {
            server.conn.inspect(|conn| self.introduce_chat(*conn, &server.version, step));
        }
        match (was_stopped, self.refusal_for_successor("")) {
            (false, Some(refusal)) => {
                log::error!(
                    "{refusal}; it stops serving, and keeps its data; see roundtable explain"
                );
                self.lifecycle.end_readiness();
                for conn in self.conns_of(self.clients.keys()) {
                    self.refuse(conn, refusal.clone(), step);
                }
            }
            (true, None) => log::warn!("the take-over is undone, so this server serves again"),
            _ => {}
        }
    }
}
