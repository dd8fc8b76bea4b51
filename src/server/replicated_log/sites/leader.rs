//! What the leader of a site does with a packet, after each step, and as time passes.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::gossip::Gossip;
use super::handover::Handover;
use super::hints::{self, Hints};
use super::inbox::Inbox;
use super::link::{Packet, Versions};
use super::mesh::Mesh;
use super::protocol::Protocol;
use super::requests::Requests;
use super::{LogEngine, orders, pasts};
use crate::domain::{Index, Term};
use crate::network::ConnId;
use crate::protocol::Message;
use crate::protocol::content::sites::{LinkState, LinkStatus};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::retention::Retention;
use crate::server::chat_state::sites::directory::{Class, Directory};
use crate::server::chat_state::sites::standing::{Standing, Turn};
use crate::server::chat_state::sites::{Change, Untold};
use crate::server::core::Core;
use crate::server::replicated_log::upkeep::is_due;
use crate::server::replicated_log::upkeep::retention::Policy;
use crate::server::step::Step;

/// How often offers are sent, and missing things are asked for.
const TICK: Duration = Duration::from_millis(40);
const BEAT: Duration = Duration::from_secs(1);
/// A site has caught up when it has lacked nothing at this many beats in a row. So the others have heard why it does, and have answered.
const QUIET_BEATS: u32 = 3;

/// The server during a step.
pub(super) struct Context<'a> {
    pub(super) engine: &'a mut LogEngine,
    pub(super) core: &'a mut Core,
    pub(super) step: &'a Step<'a>,
}

impl Context<'_> {
    pub(super) fn storage(&self) -> &ReplicatedStorage {
        &self.engine.storage
    }

    pub(super) fn directory(&self) -> &Directory {
        self.storage().sites.directory()
    }

    pub(super) fn own(&self) -> &String {
        &self.directory().own
    }

    /// What this site's own settings keep of a room.
    pub(super) fn retention_by_settings(&self) -> impl Fn(&str) -> Retention {
        let policy = Policy::current(self.engine, self.core);
        move |room_id| policy.by_settings(room_id)
    }

    pub(super) fn may_propose(&self) -> bool {
        self.step.log.takes_more()
            && self.engine.log.takes_proposals()
            && self.storage().now.is_served()
    }

    /// The entry is then applied, or this server stops leading.
    pub(super) fn append(&mut self, change: Change) -> Option<Index> {
        self.append_entry(change.into_entry())
    }

    pub(super) fn append_entry(&mut self, entry: Message) -> Option<Index> {
        self.engine.appender().append_own(entry, self.step)
    }

    /// Whether this cluster has another id than the site that it was.
    fn is_restored(&self) -> bool {
        self.directory()
            .site(self.own())
            .is_some_and(|it| Some(it.cluster) != self.engine.log.cluster_id())
    }
}

#[derive(Debug)]
pub(super) struct Leader {
    pub(super) term: Term,
    /// It does nothing before it has applied this index.
    pub(super) first_index: Index,
    pub(super) mesh: Mesh,
    gossip: Gossip,
    inbox: Inbox,
    requests: Requests,
    hints: Hints,
    handover: Handover,
    /// What its links were told.
    protocol: Protocol,
    /// The index of the last entry that withdraws a message.
    withdrawn: Index,
    /// The applied index when it has last looked at its queues; `None` if a packet has come since.
    looked_at: Option<Index>,
    must_offer_all: bool,
    quiet_beats: u32,
    tick_at: Option<Instant>,
    beat_at: Option<Instant>,
}

impl Leader {
    pub(super) fn new(term: Term, first_index: Index) -> Self {
        let (mesh, gossip, inbox, requests, hints) = Default::default();
        Self {
            term,
            first_index,
            mesh,
            gossip,
            inbox,
            requests,
            hints,
            looked_at: None,
            handover: Handover::default(),
            protocol: Protocol::Old,
            withdrawn: 0,
            must_offer_all: true,
            quiet_beats: 0,
            tick_at: None,
            beat_at: None,
        }
    }

    /// Returns `None` if `conn` is no link.
    pub(super) fn receive(&mut self, conn: ConnId, packet: Packet, cx: &mut Context) -> Option<()> {
        self.looked_at = None;
        self.follow_protocol(cx);
        let mut direct = self.mesh.links.iter().filter(|(_, link)| link.detour.is_none());
        let Some((site, _)) = direct.find(|(_, link)| link.conn == conn) else {
            return self.receive_first(conn, packet, cx);
        };
        cx.core.keep_site(conn, cx.step);
        self.receive_from(&site.clone(), packet, cx)
    }

    fn receive_from(&mut self, site: &String, packet: Packet, cx: &mut Context) -> Option<()> {
        let link = self.mesh.links.get_mut(site)?;
        link.heard_at = cx.step.now;
        match packet {
            Packet::Hello { .. } | Packet::Removed(_) | Packet::Report(_) => return None,
            Packet::Relayed(relayed) => match self.mesh.unwrap(site, relayed, cx) {
                Some((from, Packet::Hello { .. })) => self.begin_link(&from, cx),
                Some((from, packet)) => _ = self.receive_from(&from, packet, cx),
                None => {}
            },
            Packet::Seek(sites) => link.sought[1] = sites,
            Packet::Past(room_id, word) => link.pasts.hear(room_id, word),
            Packet::Beat(beat) if beat.upgrade.is_none() => self.mesh.refuse_old_site(site, cx),
            Packet::Beat(beat) => link.beat = beat,
            Packet::Eager(home, true) => _ = link.eager.insert(home),
            Packet::Eager(home, false) => _ = link.eager.remove(&home),
            Packet::Want { subject, after, promised } => {
                link.to_send.insert(subject.clone(), (after, Some(promised)));
                if subject.class == Class::Rows
                    && cx.storage().stamps().knows(&subject.name, after) == Ok(false)
                {
                    // Either site may be on another branch than the home.
                    self.mesh.need(cx.directory().decider(&subject), cx);
                }
            }
            Packet::Offer(offers) => {
                offers
                    .range(Class::Rows.of("")..)
                    .for_each(|(it, version)| link.pasts.note_offer(&it.name, *version));
                self.take(site, offers, Vec::new(), cx);
            }
            Packet::Page { subject, version, is_answer, needs, changes } => {
                (subject.class == Class::Rows)
                    .then(|| link.pasts.note_offer(&subject.name, version));
                self.gossip.note_offer(site, (&subject, version), &self.mesh, cx);
                if is_answer {
                    self.gossip.note_answer(
                        site,
                        (&subject, changes.is_empty()),
                        &mut self.mesh,
                        cx,
                    );
                }
                self.take(site, needs, changes, cx);
            }
            Packet::Direct(needs, change) => {
                if let Change::Request(request) = &change {
                    link.unanswered.insert((request.subject.clone(), request.number));
                }
                self.take(site, needs, vec![change], cx);
            }
            Packet::Click(bot, content) => {
                super::clicks::queue(cx.engine, bot, content, None, cx.step);
            }
            Packet::Typing { .. } | Packet::Online(..) => hints::pass_on(packet, cx),
        }
        Some(())
    }

    fn receive_first(&mut self, conn: ConnId, packet: Packet, cx: &mut Context) -> Option<()> {
        match packet {
            Packet::Hello { to, record, protocol } if to == *cx.own() && !cx.is_restored() => {
                self.mesh.accept(conn, &record, protocol, cx)?;
                self.begin_link(&record.home, cx);
                Some(())
            }
            Packet::Removed(record) => {
                cx.append(Change::Record(Class::Site.of(cx.own()), record)).and(None)
            }
            _ => None,
        }
    }

    fn begin_link(&mut self, site: &str, cx: &Context) {
        self.forget_ended_links();
        self.gossip.graft(site, site, &self.mesh, cx);
        self.hints = Hints::default();
    }

    /// Links begin anew when the rules change.
    fn follow_protocol(&mut self, cx: &mut Context) {
        if std::mem::replace(&mut self.protocol, Protocol::of(cx.storage())) != self.protocol {
            self.mesh.close_all(cx.core, cx.step);
        }
    }

    /// Takes the next step towards the [rules of version 0.5](super::protocol).
    fn upgrade(&mut self, cx: &mut Context) {
        let turn = Change::Turn(Turn::Epoch(cx.step.wall_ms));
        if cx.directory().first() == cx.own() {
            cx.directory().others().for_each(|site| self.mesh.need(site, cx));
            if cx.directory().others().all(|it| self.mesh.protocols.get(it) > Some(&Protocol::Old))
            {
                cx.append(turn);
            }
        }
    }

    /// Takes `changes` of `site`, which has what they need.
    fn take(&mut self, site: &str, needs: Versions, changes: Vec<Change>, cx: &Context) {
        needs.iter().for_each(|(subject, version)| {
            self.gossip.note_offer(site, (subject, *version), &self.mesh, cx);
        });
        let needs = Arc::new(needs);
        changes.into_iter().for_each(|change| self.inbox.push(site, &needs, change, cx));
    }

    fn forget_ended_links(&mut self) {
        for site in self.mesh.ended.drain(..) {
            self.gossip.forget(&site);
            self.inbox.forget(&site);
        }
    }

    pub(super) fn settle(&mut self, untold: Untold, cx: &mut Context) {
        let (now, applied) = (cx.step.now, cx.storage().applied());
        let ticks = is_due(&mut self.tick_at, TICK, now);
        if self.looked_at.replace(applied) == Some(applied) && !ticks {
            return;
        }
        if cx.is_restored() {
            if cx.storage().sites.standing() != Standing::Restored {
                log::warn!("{}", Standing::Restored.meaning());
                self.first_index = cx.append(Change::Turn(Turn::Restored)).unwrap_or(applied);
            }
            return;
        }
        self.follow_protocol(cx);
        if ticks && self.protocol != Protocol::New && cx.engine.log.last() == applied {
            self.upgrade(cx);
        }
        untold.doubted.iter().for_each(|site| self.mesh.need(site, cx));
        if untold.has_moved {
            self.must_offer_all = true;
            self.mesh.links.values_mut().for_each(|link| link.requested.clear());
        }
        if is_due(&mut self.beat_at, BEAT, now) {
            self.beat(cx);
        }
        self.forget_ended_links();
        self.gossip.spread(untold.subjects, &mut self.mesh, cx);
        self.requests.send(&mut self.mesh, cx);
        pasts::compare(&mut self.mesh, &mut self.gossip, &mut self.inbox, cx);
        if self.withdrawn <= applied {
            self.withdrawn = pasts::withdraw(cx).unwrap_or(0);
        }
        self.inbox.append_ready(&self.mesh, cx);
        for (site, link) in &mut self.mesh.links {
            link.send_pages(site, cx);
            link.send_outcomes(site, cx);
            if ticks {
                link.send_offers(site, cx);
                link.begin(self.gossip.lacks_records(site), cx.step);
            }
        }
        if ticks {
            self.gossip.ask(&self.inbox, &self.mesh, cx);
            self.mesh.dial(cx);
            self.handover.send(&mut self.mesh, cx);
        }
    }

    fn beat(&mut self, cx: &mut Context) {
        if std::mem::take(&mut self.must_offer_all) {
            self.gossip.begin(&mut self.mesh, cx);
            self.mesh.links.values_mut().for_each(|link| link.pasts.compare_all());
            self.quiet_beats = 0;
        }
        self.mesh.need_for_upgrade(cx);
        self.mesh.beat(|site| self.gossip.owed_by(site).next().is_none(), cx);
        self.hints.beat(self.report(cx), &self.mesh, cx);
        self.requests.claimed.clear();
        self.handover.look(cx);
        let Some(known) = cx.directory().site(cx.own()) else { return };
        let site = orders::own_site(cx.engine, cx.core);
        if site != *known {
            cx.append(Change::Turn(Turn::Describe(site)));
        }
        cx.directory()
            .orphans()
            .into_iter()
            .for_each(|it| self.requests.claim(it, &mut self.mesh, cx));
        if cx.storage().sites.standing() == Standing::CatchingUp {
            self.catch_up(cx);
        }
    }

    /// Compares with each site that can be reached, because any of them may have the last rows of a room.
    fn catch_up(&mut self, cx: &mut Context) {
        cx.directory().others().for_each(|site| self.mesh.need(site, cx));
        let is_compared = |site: &String| match self.mesh.links.get(site) {
            Some(link) => {
                link.has_records
                    && self.gossip.owed_by(site).all(|since| cx.step.now < since + BEAT)
            }
            None => cx.storage().sites.unreachable().contains_key(site),
        };
        let is_quiet = cx.directory().others().chain(self.mesh.links.keys()).all(is_compared);
        self.quiet_beats = if is_quiet { self.quiet_beats + 1 } else { 0 };
        if self.quiet_beats >= QUIET_BEATS && cx.append(Change::Turn(Turn::CaughtUp)).is_some() {
            self.quiet_beats = 0;
            log::warn!(
                "this site has copied the missing parts of its own rooms and accounts from other sites, except for logins and marks"
            );
            for site in cx.storage().sites.unreachable().keys() {
                log::warn!(
                    "this site goes on without the site {site}; when {site} returns, the messages that only {site} has are copied"
                );
            }
        }
    }

    /// The links that there are or should be.
    fn report(&self, cx: &Context) -> Vec<LinkStatus> {
        let sites = &cx.storage().sites;
        let age = |since: Instant| cx.step.now.saturating_duration_since(since).as_millis() as u64;
        let status = |site: &String| {
            let (state, silent_ms) =
                match (self.mesh.links.get(site), sites.unreachable().get(site)) {
                    (Some(link), _) if link.has_records => {
                        (LinkState::Up, age(link.heard_at + 2 * BEAT))
                    }
                    (Some(link), _) => (LinkState::Connecting, age(link.opened_at)),
                    (None, Some(since_ms)) => {
                        (LinkState::Down, cx.step.wall_ms.saturating_sub(*since_ms))
                    }
                    (None, None) => (LinkState::Connecting, age(self.mesh.absent.get(site)?.0)),
                };
            let queues = sites
                .outbox()
                .queues
                .iter()
                .filter(|(it, _)| sites.directory().decider(it) == site);
            let waited = queues
                .flat_map(|(_, it)| it.values())
                .map(|(it, _)| cx.step.wall_ms.saturating_sub(it.timestamp.unwrap_or(0)));
            let link = self.mesh.links.get(site);
            Some(LinkStatus {
                through: link.and_then(|it| Some(it.detour.as_ref()?.through.clone())),
                upgrade: link.and_then(|link| link.beat.upgrade),
                site: site.clone(),
                state,
                behind: (self.gossip.owed_by(site).count()
                    + link.map_or(0, |it| it.pasts.count_open())) as u64,
                outbox: waited.clone().count() as u64,
                lag_ms: self.gossip.owed_by(site).map(age).chain(waited).fold(silent_ms, u64::max),
            })
        };
        sites.directory().others().filter_map(status).collect()
    }
}
