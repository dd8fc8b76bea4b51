//! A link through a third site, while the line between two is broken.
//!
//! ```text
//!   lyon ── seeks oslo ──▶ pune ── beat: hears oslo ──▶ lyon
//!   lyon ═══ packets for oslo ═══▶ pune ═══▶ oslo
//! ```
//!
//! The third site passes packets on, and keeps nothing. They are numbered, so the link ends if one is lost, like any other. Both sites keep
//! dialling, and a direct link replaces the detour.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use super::leader::Context;
use super::link::{Link, Packet};
use super::mesh::{Mesh, hello};
pub(crate) use crate::protocol::sites::packets::Relayed;

/// The most packets on their way. That limits what waits at the third site if its other line is slower.
const WINDOW: u64 = 32;

#[derive(Debug, Default)]
pub(super) struct Detour {
    pub(super) through: String,
    /// This site, and the other one.
    ends: (String, String),
    id: u64,
    sent: AtomicU64,
    received: u64,
    /// How many of the sent packets the other site has.
    confirmed: u64,
}

impl Detour {
    pub(super) fn wrap(&self, packet: Packet) -> Packet {
        self.sent.fetch_add(1, Relaxed);
        let ((from, to), Self { id, received, .. }) = (self.ends.clone(), self);
        Packet::Relayed(
            Relayed {
                from,
                to,
                id: *id,
                number: self.sent.load(Relaxed),
                received: *received,
                packet,
            }
            .into(),
        )
    }

    pub(super) fn has_space(&self) -> bool {
        self.sent.load(Relaxed) < self.confirmed.saturating_add(WINDOW)
    }
}

impl Mesh {
    /// Asks those of the `sought` sites for a link that a neighbour hears.
    pub(super) fn seek_detours(&self, sought: &[String], cx: &Context) {
        for site in sought {
            let mut links = self.links.values().filter(|it| it.detour.is_none());
            if let Some((link, packet)) =
                links.find(|it| it.beat.hears.contains(site)).zip(hello(site, cx))
            {
                let (from, to, id) = (cx.own().clone(), site.clone(), cx.step.wall_ms);
                link.send(
                    Packet::Relayed(
                        Relayed { from, to, id, number: 0, received: 0, packet }.into(),
                    ),
                    cx.step,
                );
            }
        }
    }

    /// Handles what has come `through` a site. Returns its sender and its packet, if that is the next one of a link here.
    pub(super) fn unwrap(
        &mut self,
        through: &str,
        relayed: Box<Relayed>,
        cx: &mut Context,
    ) -> Option<(String, Packet)> {
        if relayed.to != *cx.own() {
            self.direct(&relayed.to)?.send(Packet::Relayed(relayed), cx.step);
            return None;
        }
        let Relayed { from, to, id, number, received, packet } = *relayed;
        if let Packet::Hello { record, protocol, .. } = &packet {
            // If both have asked at once, the question of the lesser name counts.
            let crosses = number > 0 && to > from && self.links.contains_key(&from);
            let conn =
                self.direct(through).filter(|_| !crosses && self.direct(&from).is_none())?.conn;
            self.admit(record, *protocol, cx).ok().filter(|()| record.home == from)?;
            let (through, ends) = (through.into(), (to, from.clone()));
            let detour = Some(Detour { through, ends, id, received: number, ..Detour::default() });
            let link = Link { detour, ..Link::new(conn, cx) };
            if number == 0 {
                link.send(hello(&from, cx)?, cx.step);
            }
            self.add(&from, link, cx);
            return Some((from, packet));
        }
        let detour = self.links.get_mut(&from)?.detour.as_mut().filter(|it| it.id == id)?;
        if number != detour.received + 1 {
            self.close(&from, "a packet was lost", cx);
            return None;
        }
        (detour.received, detour.confirmed) = (number, received);
        Some((from, packet))
    }
}
