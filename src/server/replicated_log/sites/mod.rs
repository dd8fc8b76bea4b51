//! Sites, in the engine: the leaders of the sites talk to each other, and append what they learn.
//!
//! ```text
//!   applied entries ─▶ gossip ─▶ link ═══ TLS ═══▶ link ─▶ inbox ─▶ SITE entries ─▶ clients
//!   outbox ──────────▶ requests ─┘
//! ```
//!
//! Nothing here has to survive. A new leader begins with no links, and each new link compares all that both sites store. The
//! [state](crate::server::chat_state::sites) ignores what it has.
//!
//! | part | what it does |
//! |---|---|
//! | [`leader`] | what a leader does at each step |
//! | [`mesh`], [`link`] | which sites it is linked to, and what it sends one of them |
//! | [`gossip`] | from which link it gets what it lacks |
//! | [`detour`], [`protocol`] | a link around a broken line; when the rules of version 0.5 begin |
//! | [`inbox`], [`localiser`] | what has arrived, until it can be appended |
//! | [`pasts`], [`handover`] | finds and mends forks; gives accounts and rooms to another home |
//! | [`requests`] | empties the outbox |
//! | [`clients`], [`hints`] | answers and notices; who is typing or online |
//! | [`clicks`] | clicks for a bot at another site, and its replies |
//! | [`orders`] | `roundtable site`, and the status |

mod clicks;
mod clients;
mod detour;
mod gossip;
mod handover;
mod hints;
mod inbox;
mod leader;
mod link;
mod localiser;
mod logins;
mod mesh;
pub(crate) mod orders;
mod pasts;
mod protocol;
mod requests;

pub(super) use logins::chosen_logins;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::LogEngine;
use super::commands::{Handler, PLAIN};
use super::pipeline::Answer;
use crate::domain::{ClusterId, Index, ServerState};
use crate::network::ConnId;
use crate::protocol::content::sites::LinkStatus;
use crate::protocol::sites::orders::Order;
use crate::protocol::sites::packets::Packet;
use crate::protocol::{Entry, Refusal};
use crate::server::chat_state::Effect;
use crate::server::chat_state::sites::Stamp;
use crate::server::chat_state::sites::directory::{Class, Subject};
use crate::server::core::{Core, Handled, Incoming};
use crate::server::step::Step;
pub(super) use clicks::send_click;
pub(super) use clients::{DEFERRED, after_snapshot, answer_repeat, must_be_at_home};
pub(super) use hints::{hear, pass_typing_on};
use leader::{Context, Leader};
pub(super) use orders::describe;
pub(super) use protocol::Epoch;

pub(super) const HANDLER: Handler =
    Handler { tell: clients::tell, answer: orders::answer, ..PLAIN };

/// What a server remembers about sites, besides the replicated state.
#[derive(Debug, Default)]
pub(crate) struct Links {
    leader: Option<Box<Leader>>,
    /// The clients here that wait for an entry in the outbox, by its number.
    awaited: BTreeMap<Stamp, Vec<Answer>>,
    /// The last commands in rooms that have left the outbox, the newest first, with their outcomes.
    finished: VecDeque<(Entry, Effect)>,
    /// The orders that wait until a site has gone, by connection and id; `None` until their entry is applied.
    removals: BTreeMap<(ConnId, String), Option<(Subject, Answer)>>,
    /// Where an operator has found other sites, whose records here may be outdated.
    typed_addresses: BTreeMap<String, Vec<String>>,
    /// The clicks and replies on their way to or from another site.
    clicks: Vec<clicks::Crossing>,
    /// The links that the leader has reported last.
    report: Vec<LinkStatus>,
    /// When it next looks for clients that have waited for long.
    tell_at: Option<std::time::Instant>,
}

impl Links {
    /// `conn` has ended.
    pub(super) fn forget(&mut self, conn: ConnId) {
        self.leader.iter_mut().for_each(|leader| leader.mesh.forget(conn));
        self.removals.retain(|it, _| it.0 != conn);
        self.awaited.retain(|_, answers| {
            answers.retain(|it| it.conn != conn);
            !answers.is_empty()
        });
    }
}

/// Runs `body` if this server leads a site, and has applied the entries of the earlier terms.
fn as_leader<T>(
    engine: &mut LogEngine,
    core: &mut Core,
    step: &Step,
    body: impl FnOnce(&mut Leader, &mut Context) -> T,
) -> Option<T> {
    let term = engine
        .log
        .term()
        .filter(|_| engine.log.state() == ServerState::Leader && !engine.storage.sites.is_empty());
    let mut known = engine.services.sites.leader.take();
    if let Some(mut former) = known.take_if(|it| Some(&it.term) != term) {
        former.mesh.close_all(core, step);
    }
    let term = term?;
    let mut leader = known.unwrap_or_else(|| Leader::new(term.clone(), engine.log.last()).into());
    let step = &engine.clocks.corrected(step);
    let result = (engine.storage.applied() >= leader.first_index)
        .then(|| body(&mut leader, &mut Context { engine, core, step }));
    engine.services.sites.leader = Some(leader);
    result
}

/// Follows the state at the end of a step.
pub(super) fn settle(engine: &mut LogEngine, core: &mut Core, step: &Step) {
    if engine.storage.sites.is_empty() {
        return;
    }
    let (untold, last) = (std::mem::take(engine.storage.sites.untold()), engine.log.last());
    engine.appender().begin_epoch(step);
    clients::tell_waiting(engine, core, step);
    orders::answer_removals(engine, core, step);
    as_leader(engine, core, step, |leader, cx| {
        clicks::settle(&mut leader.mesh, cx);
        leader.settle(untold, cx);
    });
    if engine.log.last() > last {
        engine.log.settle(step);
    }
}

/// This server has reached a server of `site`.
pub(super) fn dialled(
    engine: &mut LogEngine,
    core: &mut Core,
    (conn, site): (ConnId, &str),
    step: &Step,
) {
    if as_leader(engine, core, step, |_, cx| mesh::greet(conn, site, cx)).is_none() {
        core.close(conn, "this server does not lead", step);
    }
}

/// SITE from an operator.
pub(crate) fn order(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    order: Order,
) -> Handled {
    must_be_trusted(core, request)?;
    orders::request(engine, core, request, order)
}

/// SITE from the leader of another site, or why it cannot be read.
pub(crate) fn packet(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    packet: Result<Packet, String>,
) -> Handled {
    let Incoming { conn, step, .. } = request;
    must_be_trusted(core, request)?;
    let packet = packet.inspect_err(|reason| log::warn!("cannot read a SITE: {reason}")).ok();
    let taken = packet.and_then(|packet| {
        as_leader(engine, core, step, |leader, cx| leader.receive(conn, packet, cx))
    });
    if taken.flatten().is_none() {
        core.close(conn, "it is no link between two leaders", step);
    }
    Ok(())
}

fn must_be_trusted(core: &Core, request: Incoming) -> Handled {
    if request.is_trusted(core) { Ok(()) } else { Err(Refusal::key_needed()) }
}

/// The servers of other sites that may have the file `number`, each with the id of its cluster.
pub(crate) fn sources_of(engine: &LogEngine, number: Index) -> Vec<(ClusterId, String)> {
    let (sites, Some(file)) = (&engine.storage.sites, engine.storage.files.file(number)) else {
        return Vec::new();
    };
    let room = file.message().map(|(room_id, _)| Class::Rows.of(room_id));
    let linked = engine.services.sites.report.iter();
    let (detours, direct): (Vec<_>, Vec<_>) = linked.partition(|it| it.through.is_some());
    let mirrors = direct
        .iter()
        .map(|it| &it.site)
        .filter(|it| room.as_ref().is_some_and(|room| sites.directory().is_held_by(room, it)));
    let homes =
        [room.clone(), Some(Class::Person.of(&file.payer))].map(|it| sites.directory().home(&it?));
    let mut names: Vec<&String> =
        homes.into_iter().flatten().chain(&file.source).chain(mirrors).collect();
    names.retain(|it| **it != sites.directory().own && !sites.unreachable().contains_key(*it));
    let mut tried: BTreeSet<_> = detours.iter().map(|it| &it.site).collect();
    names.retain(|it| tried.insert(it));
    let known = names.into_iter().filter_map(|it| sites.directory().site(it));
    known.flat_map(|site| site.addresses.iter().map(|it| (site.cluster, it.clone()))).collect()
}

/// The home of `room_id`, if that is another site.
pub(super) fn other_home<'a>(engine: &'a LogEngine, room_id: &str) -> Option<&'a String> {
    let directory = engine.storage.sites.directory();
    directory.home(&Class::Room.of(room_id)).filter(|home| **home != directory.own)
}
