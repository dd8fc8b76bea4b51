//! What the leader of a site does with a packet, after each step, and as time passes.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::gossip::Gossip;
use super::hints::{self, Hints};
use super::inbox::Inbox;
use super::link::{Packet, Versions};
use super::mesh::Mesh;
use super::requests::Requests;
use super::{LogEngine, orders};
use crate::domain::content::sites::{LinkState, LinkStatus};
use crate::domain::timestamp::not_before;
use crate::domain::{Index, Message, Term};
use crate::network::ConnId;
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::sites::directory::{Class, Directory};
use crate::server::chat_state::sites::standing::{Standing, Turn};
use crate::server::chat_state::sites::{Change, Untold};
use crate::server::core::Core;
use crate::server::replicated_log::upkeep::is_due;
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

    pub(super) fn may_propose(&self) -> bool {
        self.step.log.takes_more() && self.engine.log.takes_proposals()
    }

    /// The entry is then applied, or this server stops leading.
    pub(super) fn propose(&mut self, change: Change) -> Option<Index> {
        self.append(change.into_entry())
    }

    pub(super) fn append(&mut self, entry: Message) -> Option<Index> {
        let timestamp = Some(not_before(self.storage().log_time_ms(), self.step.wall_ms));
        self.may_propose()
            .then(|| self.engine.log.propose(Message { timestamp, ..entry }, self.step))?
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
            must_offer_all: true,
            quiet_beats: 0,
            tick_at: None,
            beat_at: None,
        }
    }

    /// Returns `None` if `conn` is no link.
    pub(super) fn receive(&mut self, conn: ConnId, packet: Packet, cx: &mut Context) -> Option<()> {
        self.looked_at = None;
        let Some((site, link)) = self.mesh.links.iter_mut().find(|(_, link)| link.conn == conn)
        else {
            return self.receive_first(conn, packet, cx);
        };
        let site = &site.clone();
        link.heard_at = cx.step.now;
        cx.core.keep_site(conn, cx.step);
        match packet {
            Packet::Hello { .. } | Packet::Removed(_) | Packet::Report(_) => return None,
            Packet::Beat(beat) => link.beat = beat,
            Packet::Eager(home, true) => _ = link.eager.insert(home),
            Packet::Eager(home, false) => _ = link.eager.remove(&home),
            Packet::Want { subject, after, promised } => {
                _ = link.to_send.insert(subject, (after, Some(promised)));
            }
            Packet::Offer(offers) => self.take(site, offers, Vec::new(), cx),
            Packet::Page { subject, version, is_answer, needs, changes } => {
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
            Packet::Typing { .. } | Packet::Online(..) => hints::pass_on(packet, cx),
        }
        Some(())
    }

    fn receive_first(&mut self, conn: ConnId, packet: Packet, cx: &mut Context) -> Option<()> {
        match packet {
            Packet::Hello { to, record } if to == *cx.own() && !cx.is_restored() => {
                self.mesh.accept(conn, &record, cx)?;
                self.forget_ended_links();
                self.gossip.graft(&record.home, &record.home, &self.mesh, cx);
                self.hints = Hints::default();
                Some(())
            }
            Packet::Removed(record) => {
                cx.propose(Change::Record(Class::Site.of(cx.own()), record)).and(None)
            }
            _ => None,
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
                self.first_index = cx.propose(Change::Turn(Turn::Restored)).unwrap_or(applied);
            }
            return;
        }
        self.must_offer_all |= untold.has_moved;
        if is_due(&mut self.beat_at, BEAT, now) {
            self.beat(cx);
        }
        self.forget_ended_links();
        self.gossip.spread(untold.subjects, &mut self.mesh, cx);
        self.requests.send(&mut self.mesh, cx);
        self.inbox.propose(cx);
        for (site, link) in &mut self.mesh.links {
            link.send_pages(site, cx);
            link.send_outcomes(site, cx);
            ticks.then(|| link.send_offers(site, cx));
        }
        if ticks {
            self.gossip.ask(&self.inbox, &self.mesh, cx);
            self.mesh.dial(cx);
        }
    }

    fn beat(&mut self, cx: &mut Context) {
        if std::mem::take(&mut self.must_offer_all) {
            self.gossip.begin(&mut self.mesh, cx);
            self.quiet_beats = 0;
        }
        self.mesh.beat(|site| self.gossip.owed_by(site).next().is_none(), cx);
        self.hints.beat(self.report(cx), &self.mesh, cx);
        self.requests.claimed.clear();
        let Some(known) = cx.directory().site(cx.own()) else { return };
        let site = orders::own_site(cx.engine, cx.core);
        if site != *known {
            cx.propose(Change::Turn(Turn::Describe(site)));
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
                link.beat.has_offered
                    && self.gossip.owed_by(site).all(|since| cx.step.now < since + BEAT)
            }
            None => cx.storage().sites.unreachable().contains_key(site),
        };
        let is_quiet = cx.directory().others().chain(self.mesh.links.keys()).all(is_compared);
        self.quiet_beats = if is_quiet { self.quiet_beats + 1 } else { 0 };
        if self.quiet_beats >= QUIET_BEATS && cx.propose(Change::Turn(Turn::CaughtUp)).is_some() {
            self.quiet_beats = 0;
            for site in cx.storage().sites.unreachable().keys() {
                log::warn!(
                    "goes on without the site {site}, which may have messages of this site's rooms that no other one has"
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
                    (Some(link), _) if link.beat.has_offered => {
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
            Some(LinkStatus {
                site: site.clone(),
                state,
                behind: self.gossip.owed_by(site).count() as u64,
                outbox: waited.clone().count() as u64,
                lag_ms: self.gossip.owed_by(site).map(age).chain(waited).fold(silent_ms, u64::max),
            })
        };
        sites.directory().others().filter_map(status).collect()
    }
}
