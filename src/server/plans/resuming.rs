//! The plan of `site resume`, and the evidence that the site's former cluster is gone.

use std::collections::BTreeMap;
use std::time::Duration;

use super::neighbour::{Neighbour, order};
use super::{own_cluster, still_answers};
use crate::client::servers::Servers;
use crate::domain::Index;
use crate::domain::plural::counted;
use crate::error::StartError;
use crate::protocol::content::plan::Plan;
use crate::protocol::content::settings::RETENTION;
use crate::protocol::content::sites::{LinkState, Standing};
use crate::server::chat_state::sites::directory::Class;
use crate::server::replicated_log::sites::orders::{Listing, Order};

const LOOK_INTERVAL: Duration = Duration::from_millis(500);
/// How often `site resume` looks before it believes that another site hears the original. A silent link is closed after four seconds.
const LOOKS_MAX: usize = 16;

/// A first site whose backup is older than its links.
pub(crate) struct FirstSite {
    pub(crate) name: String,
    /// What another site says.
    pub(crate) listing: Listing,
    /// The last entry of the backup.
    pub(crate) last: Index,
}

/// Asks the site at `to` which site the original of `own` was.
pub(crate) fn find_first_site(to: &[String], own: &Servers) -> Result<FirstSite, StartError> {
    let refuse = |problem: &str| StartError::Other(format!("{problem}; nothing was changed"));
    let (_, statuses) = own_cluster(own)?;
    let original = statuses.into_iter().find_map(|status| status.operation.original);
    let original =
        original.ok_or_else(|| refuse("connect to the server on which the backup was restored"))?;
    let other = Servers { addresses: to.into(), tls: own.tls.clone() };
    let listing = order(&other, &Order::List)?;
    let mut sites = listing.survey.sites.iter();
    let name =
        sites.find(|(_, (cluster, _))| *cluster == original.cluster).map(|(name, _)| name.clone());
    let name = name.ok_or_else(|| {
        refuse("the chat at --to has no site from which this backup is taken; name a server of the chat that made the backup")
    })?;
    Ok(FirstSite { name, listing, last: original.last })
}

/// The name and the addresses of the site at `to`, which must be another site of the chat that `known` lists.
pub(crate) fn site_at(
    to: &[String],
    known: &Listing,
    own: &Servers,
) -> Result<(String, Vec<String>), StartError> {
    let there = order(&Servers { addresses: to.into(), tls: own.tls.clone() }, &Order::List)?;
    let is_other = |name: &String| {
        there.own.chat == known.own.chat
            && known.survey.sites.contains_key(name)
            && known.status.as_ref().is_some_and(|status| status.name != *name)
    };
    let name = there.status.map(|status| status.name).filter(is_other);
    name.map(|name| (name, there.own.addresses))
        .ok_or_else(|| StartError::Other("it is no other site that this site knows".into()))
}

/// The name of the site that would resume, and what is known of all sites. `None` if there is nothing to resume.
fn find_site(to: &[String], servers: &Servers) -> Result<Option<(String, Listing)>, StartError> {
    let mut listing = order(servers, &Order::List)?;
    if !to.is_empty()
        && let Ok((name, _)) = site_at(to, &listing, servers)
        && let Some((_, addresses)) = listing.survey.sites.get_mut(&name)
    {
        *addresses = to.into();
    }
    // A restored site changes its standing only a moment after its start.
    let has_new_id = |name: &str| {
        listing.survey.sites.get(name).is_some_and(|(cluster, _)| *cluster != listing.own.cluster)
    };
    match &listing.status {
        Some(status) if status.standing == Standing::Restored || has_new_id(&status.name) => {
            Ok(Some((status.name.clone(), listing)))
        }
        None if !to.is_empty() => {
            find_first_site(to, servers).map(|found| Some((found.name, found.listing)))
        }
        _ => Ok(None),
    }
}

/// The sites besides `name` that answer, each with its servers and its answer.
fn witnesses(name: &str, known: &Listing, own: &Servers) -> Vec<(String, Servers, Listing)> {
    let others = known.survey.sites.iter().filter(|(site, _)| *site != name);
    let answered = others.filter_map(|(site, (_, addresses))| {
        let witness = Servers { addresses: addresses.clone(), tls: own.tls.clone() };
        let listing = order(&witness, &Order::List).ok()?;
        Some((site.clone(), witness, listing))
    });
    answered.collect()
}

/// What shows that the site's former cluster still runs.
pub(super) fn sign_of_life(to: &[String], servers: &Servers) -> Result<Option<String>, StartError> {
    let Some((name, known)) = find_site(to, servers)? else { return Ok(None) };
    let what = format!("the site {name}");
    let answers =
        |listing: &Listing| still_answers(&what, listing.survey.sites.get(&name)?.clone(), servers);
    if let Some(evidence) = answers(&known) {
        return Ok(Some(evidence));
    }
    // A backup from between a recovery and its `site resume` still has the lost cluster in the site's record.
    if let Some(evidence) = super::take_over::sign_of_life(None, servers)? {
        return Ok(Some(evidence));
    }
    for (_, witness, listing) in witnesses(&name, &known, servers) {
        // Another copy may have resumed since the backup.
        if listing.survey.sites.get(&name) != known.survey.sites.get(&name)
            && let Some(evidence) = answers(&listing)
        {
            return Ok(Some(evidence));
        }
        if keeps_link(&witness, &name)? {
            return Ok(Some(format!("{what} still runs, because another site has a link to it")));
        }
    }
    Ok(None)
}

/// Whether the site `witness` keeps a link to the site `name`.
#[expect(clippy::disallowed_methods, reason = "it waits between two looks")]
fn keeps_link(witness: &Servers, name: &str) -> Result<bool, StartError> {
    for _ in 0..LOOKS_MAX {
        let links =
            order(witness, &Order::List)?.status.into_iter().flat_map(|status| status.links);
        if !links.filter(|link| link.site == name).any(|link| link.state == LinkState::Up) {
            return Ok(false);
        }
        std::thread::sleep(LOOK_INTERVAL);
    }
    Ok(true)
}

pub(super) fn plan(to: &[String], servers: &Servers) -> Result<Plan, StartError> {
    let mut plan = Plan::default();
    let Some((name, known)) = find_site(to, servers)? else { return Ok(plan) };
    plan.note("Logins, and private rooms and conversations that no other site stores, stay as this cluster has them.".into());
    let witnesses = witnesses(&name, &known, servers);
    let (own_rooms, mut arrived) = ([Class::Site.of(&name)].into(), BTreeMap::new());
    for (site, ..) in &witnesses {
        let stock = |site| {
            Neighbour::find(site, &known, servers)
                .and_then(|site| Ok((site.stock(&own_rooms)?, site.settings)))
        };
        if let (Ok((here, own)), Ok((there, other))) = (stock(&name), stock(site))
            && RETENTION
                .iter()
                .any(|name| own.value(name).is_some_and(|value| other.value(name) != Some(value)))
        {
            arrived.extend(there.into_iter().filter(|(room_id, _)| !here.contains_key(room_id)));
        }
    }
    if !arrived.is_empty() {
        let messages = counted(arrived.values().map(|(count, _)| count).sum(), "message");
        plan.lose(format!(
            "The backup does not know that {} with {messages} came to this site. This site's retention then applies to them; to keep them, first run: roundtable settings set retain everything",
            counted(arrived.len() as u64, "room")
        ));
    }
    if witnesses.is_empty() && known.survey.sites.len() != 1 {
        plan.is_partial = true;
        plan.note("If the other sites have new addresses since the backup, name one of their servers: --to HOST:PORT".into());
        plan.lose(format!("No other site answers, so nothing shows that the former {name} is gone. If it still runs, this cluster replaces it."));
    }
    Ok(plan)
}
