//! SITE of an operator: lists, links and removes sites, and moves accounts and rooms.
//!
//! ```text
//!   roundtable site link ── introduce ──▶ the new cluster
//!                        ── admit ──────▶ the first site, which answers with the records of both
//!                        ── join ───────▶ the new cluster, which then dials
//! ```
//!
//! Each step may be repeated.

use std::collections::BTreeSet;

use super::handover::awaited_files;
use super::{Answer, LogEngine};
use crate::domain::Address;
use crate::protocol::content::plan::Intent;
use crate::protocol::content::sites::{LinkStatus, SitesStatus};
pub(crate) use crate::protocol::sites::orders::{Listing, Order};
use crate::protocol::{Cause, Event};
use crate::server::chat_state::sites::Change;
use crate::server::chat_state::sites::directory::{Class, Subject};
use crate::server::chat_state::sites::standing::{Site, Turn};
use crate::server::chat_state::sites::views::Router;
use crate::server::chat_state::upgrade::RulesVersion::V0_5;
use crate::server::chat_state::{Denial, Effect};
use crate::server::core::{Core, Handled, Incoming, not_ready};
use crate::server::design::Design;
use crate::server::step::Step;

/// The most addresses of a site.
const ADDRESSES_MAX: usize = 9;

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    order: Order,
) -> Handled {
    let (session, msg) = (&core.author_of(request)?, request.msg);

    if let Order::Survey { subjects } = &order {
        engine.must_be_current(session, msg)?;
        let survey = engine.storage.sites.directory().survey(subjects);
        request.reply(core, Event::Sites(Listing { survey, ..listing(engine, core, &[]) }.into()));
        return Ok(());
    }
    if let Order::Stock { subjects, after } = &order {
        engine.must_be_current(session, msg)?;
        request.reply(core, Event::Stock(Router(&engine.storage).stock(subjects, after)));
        return Ok(());
    }
    if let Order::Seek { name, addresses } = &order
        && engine.storage.sites.directory().site(name).is_some()
    {
        let addresses = addresses.iter().take(ADDRESSES_MAX).map(Address::to_string).collect();
        engine.services.sites.typed_addresses.insert(name.clone(), addresses);
    }
    if !matches!(order, Order::List) && !core.is_ready() {
        return Err(not_ready("the server is starting"));
    }
    if matches!(order, Order::Remove { lost: false, at_once: false, .. }) {
        engine.services.sites.removals.insert((request.conn, msg.message_id.clone()), None);
    }
    let Some(turn) = turn_of(order, engine, core).map_err(|it| it.of(msg))? else {
        request.reply(core, Event::Sites(listing(engine, core, &[]).into()));
        return Ok(());
    };
    let witnesses = match &turn {
        Turn::Resume(_) => Some(Vec::new()),
        Turn::Rejoin { other, .. } => Some(other.1.addresses.clone()),
        _ => None,
    };
    if let Some(to) = witnesses {
        core.must_displace_nothing(request, Intent::ResumeSite { to })?;
    }
    engine.submit_change(
        core,
        Incoming { session, ..request },
        session,
        Change::Turn(turn).into_entry(),
    )
}

/// The entry for `order`; `None` if it only asks.
fn turn_of(order: Order, engine: &LogEngine, core: &Core) -> Result<Option<Turn>, Denial> {
    let (own, sites) = (own_site(engine, core), &engine.storage.sites);
    Ok(Some(match order {
        Order::List | Order::Survey { .. } | Order::Stock { .. } | Order::Seek { .. } => {
            return Ok(None);
        }
        _ if core.config.design != Design::Raft || core.takes_guests() => {
            return Err(Denial::Site("the servers of a site need --design raft and --guests no"));
        }
        Order::Introduce { name } if *name == *sites.directory().own => return Ok(None),
        Order::Introduce { .. } => return Router(&engine.storage).must_be_blank().map(|()| None),
        Order::Admit { site, .. } if site.cluster == own.cluster => {
            return Err(Denial::Site("a cluster cannot be linked to itself"));
        }
        Order::Admit { name, site, first } => Turn::Admit {
            name: name.into(),
            site,
            first: Box::new((first.into(), own)),
            rooms: core.config.rooms.clone(),
        },
        Order::Join { name, records } => Turn::Join { name: name.into(), records },
        Order::Address { addresses } if addresses.len() > ADDRESSES_MAX => {
            return Err(Denial::Site("a site has at most 9 addresses"));
        }
        Order::Address { addresses } if addresses.is_empty() => {
            Turn::Describe(Site { is_fixed: false, ..own })
        }
        Order::Address { addresses } => {
            let addresses = addresses.iter().map(Address::to_string).collect();
            Turn::Describe(Site { addresses, is_fixed: true, ..own })
        }
        Order::Remove { name, lost: false, .. } if sites.unreachable().contains_key(&*name) => {
            return Err(Denial::Site(
                "that site cannot be reached; if it will never return, add --lost, which gives up the data that no other site has",
            ));
        }
        Order::Remove { name, lost, .. }
            if lost || sites.directory().others().all(|it| **it != *name) =>
        {
            Turn::Remove(name.into())
        }
        Order::Move { .. } if sites.is_empty() => {
            return Err(Denial::Site("this cluster is not a site"));
        }
        Order::Remove { .. } | Order::Move { .. } if !sites.has_rules(V0_5) => {
            return Err(Denial::SiteBecause((
                Cause::NeedsUpgrade,
                "a hand-over needs all sites to have linked once since the upgrade",
            )));
        }
        Order::Remove { name, .. } => {
            Turn::Move(Class::Site.of(&name), sites.directory().own.clone())
        }
        Order::Move { subject, to } if subject.class < Class::Rules => {
            Turn::Move(subject, to.into())
        }
        Order::Move { .. } => return Err(Denial::Site("only accounts, rooms and sites move")),
        Order::Resume => Turn::Resume(own),
        Order::Rejoin { name, other, last } => Turn::Rejoin {
            first: Box::new((name, Site { chat: other.1.chat, ..own })),
            other,
            rooms: core.config.rooms.clone(),
            last,
        },
    }))
}

pub(super) fn answer(engine: &mut LogEngine, core: &mut Core, answer: &Answer, step: &Step) {
    let Answer { conn, entry, .. } = answer;
    let key = (*conn, entry.message_id.clone());
    let waits =
        engine.services.sites.removals.remove(&key).is_some() && answer.applied.refusal().is_none();
    let change = if let crate::protocol::Change::Site(site) = entry.change() {
        Some(&site.change)
    } else {
        None
    };
    let subjects = match change {
        Some(Change::Turn(Turn::Move(site, _))) if waits => {
            engine.services.sites.removals.insert(key, Some((site.clone(), answer.clone())));
            return;
        }
        Some(Change::Turn(Turn::Admit { name, .. })) => {
            vec![
                Class::Site.of(name),
                Class::Site.of(&engine.storage.sites.directory().own),
                Class::Team.of(""),
            ]
        }
        _ => Vec::new(),
    };
    if !answer.refuse(core, &entry.message_id, step) {
        core.answer(
            *conn,
            &entry.message_id,
            Event::Sites(listing(engine, core, &subjects).into()),
            step,
        );
    }
}

/// Answers the removals whose hand-over has ended. The connections of the others do not time out.
pub(super) fn answer_removals(engine: &mut LogEngine, core: &mut Core, step: &Step) {
    for (conn, _) in engine.services.sites.removals.keys() {
        core.conns.get_mut(conn).into_iter().for_each(|it| it.opened_at = step.now);
    }
    let directory = engine.storage.sites.directory();
    let ended = engine.services.sites.removals.extract_if(.., |_, it| {
        it.as_ref()
            .is_some_and(|it| directory.is_removed(&it.0) || directory.next_home(&it.0).is_none())
    });
    for (site, mut waiting) in ended.filter_map(|it| it.1).collect::<Vec<_>>() {
        if !engine.storage.sites.directory().is_removed(&site) {
            waiting.applied = Effect::Refused(Denial::Site("the removal was called off"));
        }
        answer(engine, core, &waiting, step);
    }
}

fn listing(engine: &LogEngine, core: &Core, subjects: &[Subject]) -> Listing {
    let record = |it: &Subject| {
        Some((it.clone(), engine.storage.sites.directory().records.get(it)?.clone()))
    };
    Listing {
        status: describe(engine),
        own: own_site(engine, core),
        survey: engine.storage.sites.directory().survey(&BTreeSet::new()),
        awaited_files: awaited_files(engine),
        records: subjects.iter().filter_map(record).collect(),
    }
}

/// What the record of this site should say. Only voters can lead, so only they are dialled.
pub(super) fn own_site(engine: &LogEngine, core: &Core) -> Site {
    let directory = engine.storage.sites.directory();
    let mut site = directory.site(&directory.own).cloned().unwrap_or_default();
    let address_of = |id| {
        if id == core.server_id {
            Some(&core.config.address)
        } else {
            core.servers.get(&id).map(|it| &it.address)
        }
    };
    let own: Vec<String> = engine
        .log
        .voters()
        .into_iter()
        .filter_map(address_of)
        .take(ADDRESSES_MAX)
        .map(Address::to_string)
        .collect();
    let scheme = if core.config.key.is_some() { "https" } else { "http" };
    site.url = core
        .settings
        .chat_url
        .clone()
        .or_else(|| Some(format!("{scheme}://{}/", own.first()?)))
        .unwrap_or_default();
    site.logins = Some(super::logins::own(engine).into());
    site.cluster = engine.log.cluster_id().unwrap_or_default();
    if site.is_fixed { site } else { Site { addresses: own, ..site } }
}

/// The part of STATUS; `None` if this cluster is not a site.
pub(crate) fn describe(engine: &LogEngine) -> Option<SitesStatus> {
    let sites = Some(&engine.storage.sites).filter(|it| !it.is_empty())?;
    let link = |site: &String| {
        let known = engine.services.sites.report.iter().find(|it| it.site == *site).cloned();
        known.unwrap_or_else(|| LinkStatus { site: site.clone(), ..LinkStatus::default() })
    };
    let (name, first) = (sites.directory().own.clone(), sites.directory().first().clone());
    Some(SitesStatus {
        name,
        first,
        standing: sites.standing(),
        links: sites.directory().others().map(link).collect(),
    })
}
