//! Which sites a leader is linked to.
//!
//! Its *neighbours* are the sites before and after it on two shuffled rings of all sites; it skips those that it does not reach. Other links
//! are opened on demand, for the outbox and for private rooms, and closed when both sides have no use for them.
//!
//! A leader dials all servers of a site, and only that site's leader answers.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use super::leader::Context;
use super::link::{Beat, Link, Packet};
use super::protocol::Protocol;
use crate::network::ConnId;
use crate::server::chat_state::sites::directory::{Class, Record, Value};
use crate::server::chat_state::sites::standing::{Standing, Turn};
use crate::server::chat_state::sites::{Change, Sites};
use crate::server::chat_state::upgrade::NEWEST;
use crate::server::chat_state::upgrade::RulesVersion::V0_5;
use crate::server::core::Core;
use crate::server::step::Step;

const NEIGHBOURS: usize = 4;
/// A link that is silent for this long is closed.
const SILENCE_MAX: Duration = Duration::from_secs(4);
/// A site is unreachable after this long without a link. That is enough for it to elect a leader.
const ABSENCE_MAX: Duration = Duration::from_secs(5);
/// After this long without a link, the neighbours are asked for a [detour](super::detour).
const DETOUR_AFTER: Duration = Duration::from_millis(500);
/// The pause between two dials of a site. It is four times as long if the site is unreachable.
const DIAL_PAUSE: Duration = Duration::from_millis(500);
/// How long a link on demand stays after its last use.
const KEPT: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct Mesh {
    pub(super) links: BTreeMap<String, Link>,
    /// The sites whose link has ended since the leader has last looked.
    pub(super) ended: Vec<String>,
    neighbours: BTreeSet<String>,
    /// The sites that are needed on demand, and when that last happened.
    needed: BTreeMap<String, Instant>,
    /// The sites that are wanted and have no link: since when, and the time of the next dial.
    pub(super) absent: BTreeMap<String, (Instant, Instant)>,
    /// What each site has last said of its version.
    pub(super) protocols: BTreeMap<String, Protocol>,
    /// The sites whose refusal has been logged.
    too_old: BTreeSet<String>,
}

/// Introduces this site to `site` on `conn`.
pub(super) fn greet(conn: ConnId, site: &str, cx: &mut Context) {
    cx.core.keep_site(conn, cx.step);
    if let Some(hello) = hello(site, cx) {
        cx.step.cm.send_to_conn(conn, &hello.into_message().to_frame());
    }
}

pub(super) fn hello(site: &str, cx: &Context) -> Option<Packet> {
    let record = cx.directory().records.get(&Class::Site.of(cx.own()))?.clone();
    Some(Packet::Hello { to: site.into(), record, protocol: Protocol::of(cx.storage()) })
}

fn neighbours_of(sites: &Sites) -> BTreeSet<String> {
    let mut others: Vec<&String> = sites.directory().others().collect();
    if others.len() <= NEIGHBOURS {
        return others.into_iter().cloned().collect();
    }
    let mut neighbours = BTreeSet::new();
    for ring in 0..NEIGHBOURS as u64 / 2 {
        let position = |name: &str| {
            fastrand::Rng::with_seed(ring << 32 | u64::from(crc32fast::hash(name.as_bytes())))
                .u64(..)
        };
        let own = position(&sites.directory().own);
        others.sort_by_cached_key(|name| position(name).wrapping_sub(own));
        let mut reached =
            others.iter().copied().filter(|name| !sites.unreachable().contains_key(*name)).cloned();
        neighbours.extend(reached.next().into_iter().chain(reached.next_back()));
    }
    neighbours
}

impl Mesh {
    /// Keeps a direct link to `site` until that has all that this site offers.
    pub(super) fn need(&mut self, site: &String, cx: &Context) {
        if site != cx.own() && cx.directory().site(site).is_some() {
            self.needed.insert(site.clone(), cx.step.now);
        }
    }

    /// Until an upgrade is finished, the first site and each other site [tell each other](crate::server::replicated_log::upkeep::trial) about it.
    pub(super) fn need_for_upgrade(&mut self, cx: &Context) {
        let first = cx.directory().first();
        if !cx.storage().now.has_rules(NEWEST) {
            let partners =
                cx.directory().others().filter(|site| first == cx.own() || first == *site);
            partners.for_each(|site| self.need(site, cx));
        }
    }

    pub(super) fn forget(&mut self, conn: ConnId) {
        self.ended
            .extend(self.links.extract_if(.., |_, link| link.conn == conn).map(|(site, _)| site));
    }

    pub(super) fn close_all(&mut self, core: &mut Core, step: &Step) {
        for (site, link) in std::mem::take(&mut self.links) {
            core.close(link.conn, "this server keeps no links", step);
            self.ended.push(site);
        }
    }

    pub(super) fn close(&mut self, site: &str, reason: &'static str, cx: &mut Context) {
        if let Some(conn) = self.direct(site).map(|it| it.conn) {
            self.forget(conn);
            cx.core.close(conn, reason, cx.step);
        }
        self.ended.extend(self.links.remove_entry(site).map(|it| it.0));
    }

    /// Ends the link to `site`, whose leader runs a version before 0.9.
    pub(super) fn refuse_old_site(&mut self, site: &str, cx: &mut Context) {
        if self.too_old.insert(site.into()) {
            log::warn!(
                "the site {site} runs a version before 0.9, and gets no link; stop all its servers, and start them with this version"
            );
        }
        self.close(site, "the site runs a version before 0.9", cx);
    }

    /// The link to `site`, unless it is a detour.
    pub(super) fn direct(&self, site: &str) -> Option<&Link> {
        self.links.get(site).filter(|it| it.detour.is_none())
    }

    /// Whether the site of `record` may have a link. The error is what it is told otherwise.
    pub(super) fn admit(
        &mut self,
        record: &Record,
        protocol: Protocol,
        cx: &mut Context,
    ) -> Result<(), Option<Box<Packet>>> {
        let (name, Value::Site(site)) = (&record.home, &record.value) else { return Err(None) };
        cx.directory()
            .site(cx.own())
            .filter(|own| own.chat == site.chat && name != cx.own())
            .ok_or(None)?;
        let known = cx.directory().records.get(&Class::Site.of(name));
        match known.map(|it| (it, &it.value)) {
            // It was replaced by a restored copy. With that copy's record it stops taking changes, until an operator resumes it.
            Some((known, Value::Site(it)))
                if it.cluster != site.cluster
                    && known.version > record.version
                    && known.lineage().includes(&record.lineage()) =>
            {
                return Err(Some(Packet::Removed(known.clone()).into()));
            }
            Some((known, Value::Removed { .. })) => {
                return Err(Some(Packet::Removed(known.clone()).into()));
            }
            _ => {}
        }
        let is_news = self.protocols.insert(name.clone(), protocol) != Some(protocol);
        match (Protocol::of(cx.storage()), protocol) {
            (own, other) if (own == Protocol::New) == (other == Protocol::New) => return Ok(()),
            (Protocol::Ready, _) => _ = cx.append(Change::Turn(Turn::Epoch(cx.step.wall_ms))),
            (_, Protocol::Old) if is_news => {
                log::warn!(
                    "the site {name} gets no link yet; if it runs a version before 0.9, stop all its servers, and start them with this version"
                );
            }
            _ => {}
        }
        Err(hello(name, cx).map(Box::new))
    }

    /// Makes `conn` the link to the site of `record`, unless that is refused.
    pub(super) fn accept(
        &mut self,
        conn: ConnId,
        record: &Record,
        protocol: Protocol,
        cx: &mut Context,
    ) -> Option<()> {
        let name = &record.home;
        if let Err(told) = self.admit(record, protocol, cx) {
            cx.step.cm.send_to_conn(conn, &told?.into_message().to_frame());
            return None;
        }
        let has_dialled = |conn| cx.core.conns.get(&conn).is_some_and(|it| it.dialled.is_some());
        let is_dialled = has_dialled(conn);
        if let Some(Link { conn: old, opened_at, .. }) = self.direct(name) {
            // If both have dialled at once, the dial of the lesser name counts.
            let crosses = has_dialled(*old) != is_dialled && cx.step.now < *opened_at + SILENCE_MAX;
            if crosses && is_dialled != (cx.own() < name) {
                return None;
            }
        }
        if !is_dialled {
            greet(conn, name, cx);
        }
        self.add(name, Link::new(conn, cx), cx);
        Some(())
    }

    pub(super) fn add(&mut self, name: &String, link: Link, cx: &mut Context) {
        log::debug!("linked to the site {name}");
        self.close(name, "replaced by a newer link", cx);
        self.links.insert(name.clone(), link);
        if cx.storage().sites.unreachable().contains_key(name) {
            log::info!("the site {name} can be reached again");
            cx.append(Change::Reach(name.clone(), true));
        }
    }

    /// Dials the sites that are wanted. An unreachable one always is, because only a link ends that.
    pub(super) fn dial(&mut self, cx: &mut Context) {
        let (sites, now) = (&cx.engine.storage.sites, cx.step.now);
        let wanted =
            self.neighbours.iter().chain(self.needed.keys()).chain(sites.unreachable().keys());
        let wanted: BTreeSet<_> = wanted
            .filter(|it| self.direct(it).is_none() && sites.standing() != Standing::Removed)
            .collect();
        self.absent.retain(|name, _| wanted.contains(name));
        for name in wanted {
            let (since, dial_at) = self.absent.entry(name.clone()).or_insert((now, now));
            *since = if self.links.contains_key(name) { now } else { *since };
            if now >= *dial_at {
                *dial_at =
                    now + DIAL_PAUSE * if sites.unreachable().contains_key(name) { 4 } else { 1 };
                sites
                    .directory()
                    .site(name)
                    .iter()
                    .flat_map(|it| &it.addresses)
                    .chain(cx.engine.services.sites.typed_addresses.get(name).into_iter().flatten())
                    .for_each(|it| cx.core.dial_site(it, name, cx.step));
            }
        }
    }

    /// Once a second: chooses the neighbours, closes links, and sends the others a beat. `is_current` tells that part of it for a site.
    pub(super) fn beat(&mut self, is_current: impl Fn(&str) -> bool, cx: &mut Context) {
        let now = cx.step.now;
        self.neighbours = neighbours_of(&cx.storage().sites);
        self.needed.retain(|site, at| {
            let is_served = self
                .links
                .get(site)
                .is_some_and(|it| it.beat.is_current && now >= it.opened_at.max(*at) + KEPT);
            !is_served && cx.directory().site(site).is_some()
        });
        let is_sought =
            |since: Instant| now >= since + DETOUR_AFTER && cx.storage().sites.has_rules(V0_5);
        let seeks: Vec<_> =
            self.absent.iter().filter(|it| is_sought(it.1.0)).map(|it| it.0.clone()).collect();
        let heard = self.links.iter().filter(|it| it.1.detour.is_none());
        let heard: BTreeSet<_> = heard.map(|it| it.0.clone()).collect();
        self.seek_detours(&seeks, cx);
        let upgrade = Some(cx.engine.site_upgrade());
        let (mut closed, is_removed) =
            (Vec::new(), cx.storage().sites.standing() == Standing::Removed);
        for (site, link) in &mut self.links {
            // A long page on a slow line is no silence.
            if link.unfinished.replace(cx.step.cm.unfinished_bytes(link.conn)) < link.unfinished {
                link.heard_at = now;
                cx.core.keep_site(link.conn, cx.step);
            }
            let is_current = link.beat.has_offered && is_current(site);
            let is_spare = is_removed
                || is_current && !self.neighbours.contains(site) && !self.needed.contains_key(site);
            if now >= link.heard_at + SILENCE_MAX || is_spare && link.beat.is_spare && !is_removed {
                closed.push(site.clone());
            }
            if link.sought[0] != seeks {
                link.sought[0].clone_from(&seeks);
                link.send(Packet::Seek(seeks.clone()), cx.step);
            }
            let hears = link.sought[1].iter().filter(|it| heard.contains(*it)).cloned().collect();
            link.said = Beat { is_current, is_spare, hears, upgrade, ..link.said };
            link.send(Packet::Beat(link.said.clone()), cx.step);
        }
        closed.iter().for_each(|site| self.close(site, "the link is silent or spare", cx));
        self.note_reach(cx);
    }

    /// Tells the log which sites can be reached.
    fn note_reach(&self, cx: &mut Context) {
        let is_marked = |site: &String| cx.storage().sites.unreachable().contains_key(site);
        let lost = self
            .absent
            .iter()
            .filter(|(site, (since, _))| cx.step.now >= *since + ABSENCE_MAX && !is_marked(site));
        let lost = lost
            .map(|(site, _)| site)
            .filter(|it| cx.directory().site(it).is_some() && !self.links.contains_key(*it));
        let lost = lost.inspect(|site| {
            log::warn!("the site {site} cannot be reached; messages to its rooms wait");
        });
        let changed = lost.chain(self.links.keys().filter(|site| is_marked(site)));
        for site in changed.cloned().collect::<Vec<_>>() {
            let is_reached = self.links.contains_key(&site);
            cx.append(Change::Reach(site, is_reached));
        }
    }
}
