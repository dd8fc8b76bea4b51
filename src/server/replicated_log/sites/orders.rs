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
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::handover::awaited_files;
use super::{Answer, LogEngine};
use crate::domain::content::plan::Intent;
use crate::domain::content::sites::{LinkStatus, SitesStatus};
use crate::domain::ids::Name;
use crate::domain::request_checks::parse;
use crate::domain::{Address, Cause, Index, Kind, Message};
use crate::server::chat_state;
use crate::server::chat_state::sites::Change;
use crate::server::chat_state::sites::directory::{Class, Record, Subject};
use crate::server::chat_state::sites::standing::{Site, Turn};
use crate::server::chat_state::sites::survey::Survey;
use crate::server::chat_state::sites::views::Router;
use crate::server::chat_state::upgrade::RulesVersion::V0_5;
use crate::server::chat_state::{Denial, Effect};
use crate::server::core::{Core, Handled, Request, not_ready};
use crate::server::design::Design;
use crate::server::step::Step;

/// The most addresses of a site.
const ADDRESSES_MAX: usize = 9;

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum Order {
    List,
    /// Asks whether this cluster can become the site `name`.
    Introduce {
        name: Name,
    },
    /// `first` becomes the name of this cluster, unless it is a site already.
    Admit {
        name: Name,
        site: Site,
        first: Name,
    },
    Join {
        name: Name,
        records: Vec<(Subject, Arc<Record>)>,
    },
    /// Without any, the addresses follow the servers.
    Address {
        addresses: Vec<Address>,
    },
    /// It is answered when the site has gone, or `at_once`.
    Remove {
        name: Name,
        lost: bool,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        at_once: bool,
    },
    Resume,
    /// Lets this server also dial the site `name` at these addresses, until the server stops. The link then brings the site's current record.
    Seek {
        name: String,
        addresses: Vec<Address>,
    },
    /// Makes this cluster the first site `name` again. Its backup is older than the link to the `other` site, and ends with the entry `last`.
    Rejoin {
        name: String,
        other: Box<(String, Site)>,
        last: Index,
    },
    /// Asks what this site stores of the rooms that would move with these subjects. The answer is no [`Listing`].
    Stock {
        subjects: BTreeSet<Subject>,
        after: String,
    },
    Move {
        subject: Subject,
        to: Name,
    },
    /// Like `list`, with the survey of these subjects.
    Survey {
        subjects: BTreeSet<Subject>,
    },
}

/// The answer to each order.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Listing {
    pub(crate) status: Option<SitesStatus>,
    pub(crate) own: Site,
    /// After `admit`: what the new site needs to find the first one.
    pub(crate) records: Vec<(Subject, Arc<Record>)>,
    #[serde(default)]
    pub(crate) survey: Survey,
    /// The rooms and accounts whose files have not all reached this site, and the number of those files.
    #[serde(default)]
    pub(crate) awaited_files: (BTreeSet<Subject>, usize),
}

pub(super) fn request(engine: &mut LogEngine, core: &mut Core, request: Request) -> Handled {
    let (session, msg) = (&core.author_of(request)?, request.msg);
    let order: Order = parse(msg)?;
    if let Order::Survey { subjects } = &order {
        engine.must_be_current(session, msg)?;
        let survey = engine.storage.sites.directory().survey(subjects);
        request.reply(core, &Listing { survey, ..listing(engine, core, &[]) });
        return Ok(());
    }
    if let Order::Stock { subjects, after } = &order {
        engine.must_be_current(session, msg)?;
        request.reply(core, &Router(&engine.storage).stock(subjects, after));
        return Ok(());
    }
    if let Order::Seek { name, addresses } = &order
        && engine.storage.sites.directory().site(name).is_some()
    {
        let addresses = addresses.iter().take(ADDRESSES_MAX).map(Address::to_string).collect();
        engine.services.sites.typed_addresses.insert(name.clone(), addresses);
    }
    if !matches!(order, Order::List) && !core.is_ready() {
        return Err(not_ready(&msg.message_id, "the server is starting"));
    }
    if matches!(order, Order::Remove { lost: false, at_once: false, .. }) {
        engine.services.sites.removals.insert((request.conn, msg.message_id.clone()), None);
    }
    let Some(turn) =
        turn_of(order, engine, core).map_err(|it| it.to_error(&msg.message_id, msg))?
    else {
        request.reply(core, &listing(engine, core, &[]));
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
        Request { session, ..request },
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
    let change =
        if let chat_state::Change::Site(site) = entry.change() { Some(&site.change) } else { None };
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
        let msg = Message::of(Kind::Site, core.server_id.as_str()).with_id(&entry.message_id);
        step.cm
            .send_to_conn(*conn, &msg.with_content(&listing(engine, core, &subjects)).to_frame());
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
