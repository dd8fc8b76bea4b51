//! The plans of the commands that move data between sites, or give a site up.

use std::collections::{BTreeMap, BTreeSet};

use super::neighbour::{Neighbour, order, survey};
use crate::client::servers::Servers;
use crate::domain::ids::Name;
use crate::domain::plural::counted;
use crate::error::StartError;
use crate::protocol::content::plan::Plan;
use crate::protocol::content::settings::RETENTION;
use crate::protocol::content::sites::LinkState;
use crate::server::chat_state::sites::directory::{Class, Subject};
use crate::server::chat_state::sites::survey::Survey;
use crate::server::replicated_log::sites::orders::Order;

pub(crate) fn words(Subject { class, name }: &Subject) -> String {
    match class {
        Class::Site => format!("the site {name}"),
        Class::Team => "the role of the first site".into(),
        Class::Person => format!("the account {name}"),
        _ => format!("the room {name}"),
    }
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
    of_move(Class::Site, &[name.to_string()], &status.name, servers)
}

pub(super) fn of_move(
    class: Class,
    names: &[String],
    to: &str,
    servers: &Servers,
) -> Result<Plan, StartError> {
    let subjects: BTreeSet<_> = names.iter().map(|name| class.of(name)).collect();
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
        if let Err(error) = old.and_then(|old| compare(&old, &new?, &subjects, &mut plan)) {
            plan.is_partial = true;
            plan.lose(format!("The sites {from} and {to} cannot be compared, so this may end backups or lose old messages: {error}"));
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
    let place =
        old.settings.chosen_backup_place().filter(|_| new.settings.chosen_backup_place().is_none());
    if ends("backup-to") || place.is_some() {
        plan.ended_backups = place.map(|place| (place.into(), old.cluster));
        let none = if ends("backup-to") { "none" } else { "them only on its own machines" };
        plan.lose(format!("The site {from} makes backups, and {to} makes {none}. To keep them, first set backup-to at {to}."));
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
    let listing = survey(servers, [Class::Site.of(name)].into())?;
    let mut plan = Plan::default();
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
    let settings = servers.status()?.operation.settings;
    if settings.as_ref().is_some_and(|report| report.value("backup-to").is_none()) {
        plan.note("This site makes no backups of what it takes over.".into());
    }
    if settings.is_some_and(|report| RETENTION.iter().any(|name| report.value(name).is_some())) {
        plan.lose(format!("The retention of this site then applies to the rooms of {name}, and deletes their old messages."));
    }
    Ok(plan)
}
