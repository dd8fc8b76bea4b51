//! The plans of the commands that move data between sites, give a site up, or resume one. They ask the other sites directly.

#![expect(clippy::disallowed_methods, reason = "the shell waits between two looks")]

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::Plan;
use super::take_over::must_be_gone;
use crate::cli::connect::Servers;
use crate::cli::render::counted;
use crate::cli::site::moves::{find_subjects, survey, words};
use crate::cli::site::others::Neighbour;
use crate::cli::site::{order, resuming};
use crate::client::fetch_status;
use crate::domain::Address;
use crate::domain::content::settings::RETENTION;
use crate::domain::content::sites::{LinkState, Standing};
use crate::domain::ids::Name;
use crate::error::StartError;
use crate::server::chat_state::sites::directory::{Class, Subject};
use crate::server::chat_state::sites::survey::Survey;
use crate::server::replicated_log::sites::orders::{Listing, Order};

const LOOK_INTERVAL: Duration = Duration::from_millis(500);
/// How often `site resume` looks before it believes that another site hears the original. A silent link is closed after four seconds.
const LOOKS_MAX: usize = 16;

pub(super) fn of_rooms(names: &[String], to: &Name, servers: &Servers) -> Result<Plan, StartError> {
    of_move(find_subjects(Class::Room, names, servers)?, to, servers)
}

pub(super) fn of_accounts(
    names: &[String],
    to: &Name,
    servers: &Servers,
) -> Result<Plan, StartError> {
    of_move(find_subjects(Class::Person, names, servers)?, to, servers)
}

pub(super) fn of_removal(name: &Name, servers: &Servers) -> Result<Plan, StartError> {
    let Some(status) = order(servers, &Order::List)?.status else {
        return Ok(Plan::blocked("this cluster is not a site".into()));
    };
    if status.name == **name {
        return Ok(Plan::blocked(
            "ask the site that is to take over, not the one that is removed".into(),
        ));
    }
    if status.links.iter().any(|link| *link.site == **name && link.state == LinkState::Down) {
        return Ok(Plan::blocked(format!("the site {name} cannot be reached")));
    }
    of_move([Class::Site.of(name)].into(), &status.name, servers)
}

fn of_move(subjects: BTreeSet<Subject>, to: &str, servers: &Servers) -> Result<Plan, StartError> {
    let (listing, mut plan) = (survey(servers, subjects.clone())?, Plan::default());
    let Survey { homes, sites, .. } = &listing.survey;
    if let Some(unknown) = subjects.iter().find(|subject| !homes.contains_key(subject)) {
        return Ok(Plan::blocked(format!("{} is not known at this site", words(unknown))));
    }
    let mut by_home: BTreeMap<&str, BTreeSet<Subject>> = BTreeMap::new();
    for (subject, home) in homes.iter().filter(|(_, home)| *home != to) {
        by_home.entry(home).or_default().insert(subject.clone());
    }
    if !sites.is_empty() && !sites.contains_key(to) {
        return Ok(Plan::blocked(format!("there is no site {to}")));
    }
    for (from, subjects) in by_home {
        let [old, new] = [from, to].map(|name| Neighbour::find(name, &listing, servers));
        match old.and_then(|old| compare(&old, &new?, &subjects, &mut plan)) {
            Ok(()) => {}
            Err(error) => plan.lose(format!("The sites {from} and {to} cannot be compared, so this may end backups or lose old messages: {error}")),
        }
    }
    Ok(plan)
}

/// Adds to `plan` what `subjects` have at their `old` home, and lack at the `new` one.
fn compare(
    old: &Neighbour,
    new: &Neighbour,
    subjects: &BTreeSet<Subject>,
    plan: &mut Plan,
) -> Result<(), StartError> {
    let (from, to) = (&old.name, &new.name);
    let is_removal = subjects.contains(&Class::Site.of(from));
    let ends = |name| old.settings.value(name).is_some() && new.settings.value(name).is_none();
    if ends("backup-to") {
        plan.lose(format!("The site {from} makes backups, and {to} makes none. To keep them, first set backup-to at {to}."));
    }
    if ends("smtp-server") && subjects.iter().any(|subject| subject.class != Class::Room) {
        let sentence = format!(
            "The site {from} sends mail, and {to} sends none. To keep it, first set smtp-server at {to}."
        );
        if is_removal { plan.lose(sentence) } else { plan.note(sentence) }
    }
    if new.spare_voters < old.spare_voters {
        plan.note(format!(
            "The site {to} survives the failure of {}, and {from} of {}.",
            counted(new.spare_voters, "server"),
            old.spare_voters
        ));
    }
    let retention =
        |site: &Neighbour| RETENTION.map(|name| site.settings.value(name).map(String::from));
    let differs = retention(old) != retention(new);
    if !(old.is_current && new.is_current) {
        if differs {
            plan.lose(format!("The retention of {to} will apply, and may delete messages. Upgrade both sites to 0.6 to keep that of {from}."));
        }
        return Ok(());
    }
    // A removed site may have the longer copy of a room that has moved to its successor earlier.
    let affected = subjects.iter().cloned().chain(is_removal.then(|| Class::Site.of(to))).collect();
    let (before, after) = (old.stock(&affected)?, new.stock(&affected)?);
    let lacking = after.iter().filter(|(_, (_, has_dropped))| *has_dropped).filter_map(
        |(room_id, (count, _))| {
            let (old_count, old_has_dropped) = before.get(room_id)?;
            // Sites with equal rules drop the same messages, at slightly different times.
            old_count
                .checked_sub(*count)
                .filter(|lacking| *lacking > 0 && (differs || !old_has_dropped))
        },
    );
    let lacking: Vec<u64> = lacking.collect();
    if !lacking.is_empty() {
        let fate = if is_removal {
            "are lost, unless a third site keeps a copy"
        } else {
            "remain only at the sites that keep a copy, and a site drops a private room when its last member there has left"
        };
        let (messages, rooms) =
            (counted(lacking.iter().sum(), "old message"), counted(lacking.len() as u64, "room"));
        plan.lose(format!("The site {to} has deleted its copies of {messages} in {rooms}, and does not fetch them again. They {fate}."));
    }
    if differs {
        plan.note(format!(
            "What moves keeps the retention that it has at {from}, until you set retain at {to}."
        ));
    }
    Ok(())
}

pub(super) fn of_lost_site(name: &Name, servers: &Servers) -> Result<Plan, StartError> {
    let (listing, mut plan) = (survey(servers, [Class::Site.of(name)].into())?, Plan::default());
    let Survey { homes, accounts, sole_rooms: (count, rooms), .. } = &listing.survey;
    if homes.is_empty() {
        return Ok(Plan::blocked(format!("there is no site {name}")));
    }
    plan.lose(format!(
        "Giving up the site {name} cannot be undone. It loses the logins, read markers, saved messages, timers and e-mail addresses of {}, \
         the conversations among them, {} that only it stores, and its last messages and files if no other site has copied them.",
        counted(*accounts as u64, "account"),
        counted(*count as u64, "private room"),
    ));
    plan.note("Restoring its backup would lose less.".into());
    if !rooms.is_empty() {
        plan.note(format!("These private rooms are among them: {}", rooms.join(", ")));
    }
    let settings = servers.ask(|address, tls| fetch_status(address, "", tls))?.operation.settings;
    if settings.as_ref().is_some_and(|report| report.value("backup-to").is_none()) {
        plan.note("This site makes no backups of what it takes over.".into());
    }
    if settings.is_some_and(|report| RETENTION.iter().any(|name| report.value(name).is_some())) {
        plan.lose(format!("The retention of this site then applies to the rooms of {name}, and deletes their old messages."));
    }
    Ok(plan)
}

/// Fails if the cluster that the site has been until now still runs.
pub(super) fn of_resuming(to: &[Address], servers: &Servers) -> Result<Plan, StartError> {
    let (listing, mut plan) = (order(servers, &Order::List)?, Plan::default());
    let (name, known) = match &listing.status {
        Some(status) if status.standing == Standing::Restored => (status.name.clone(), listing),
        None if !to.is_empty() => {
            resuming::find_first_site(to, servers).map(|found| (found.name, found.listing))?
        }
        _ => return Ok(plan),
    };
    let what = format!("the site {name}");
    let is_gone = |listing: &Listing| {
        let former = listing.survey.sites.get(&name).cloned();
        former.map_or(Ok(()), |former| must_be_gone(&what, former, servers.tls.as_ref()))
    };
    is_gone(&known)?;
    plan.note("Logins, and private rooms and conversations that no other site stores, stay as this cluster has them.".into());
    let mut has_witness = known.survey.sites.len() == 1;
    let (own_rooms, mut arrived) = ([Class::Site.of(&name)].into(), BTreeMap::new());
    for (site, (_, addresses)) in known.survey.sites.iter().filter(|(site, _)| **site != name) {
        let witness = Servers { addresses: addresses.clone(), tls: servers.tls.clone() };
        let Ok(listing) = order(&witness, &Order::List) else { continue };
        // Another copy may have resumed since the backup.
        if listing.survey.sites.get(&name) != known.survey.sites.get(&name) {
            is_gone(&listing)?;
        }
        must_not_hear(&name, &witness)?;
        has_witness = true;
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
            "The backup does not know that {} with {messages} came to this site. This site's retention then applies to them; to keep them, first set retain.",
            counted(arrived.len() as u64, "room")
        ));
    }
    if !has_witness {
        plan.lose(format!("No other site answers, so nothing shows that the former {name} is gone. If it still runs, this cluster replaces it."));
    }
    Ok(plan)
}

/// Fails if the site `witness` keeps a link to the site `name`.
fn must_not_hear(name: &str, witness: &Servers) -> Result<(), StartError> {
    for _ in 0..LOOKS_MAX {
        let links =
            order(witness, &Order::List)?.status.into_iter().flat_map(|status| status.links);
        if !links.filter(|link| link.site == name).any(|link| link.state == LinkState::Up) {
            return Ok(());
        }
        std::thread::sleep(LOOK_INTERVAL);
    }
    Err(StartError::Other(format!(
        "the site {name} still runs, because another site has a link to it; nothing was changed. Stop it first, unless this cluster is only a trial"
    )))
}
