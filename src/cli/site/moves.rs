//! `roundtable user move`, `room move` and `site remove`: orders a hand-over, and shows its progress.
//!
//! The servers carry it out, so the command can be interrupted, and repeated to watch again.

#![expect(clippy::disallowed_methods, reason = "the shell waits between two looks")]

use std::collections::BTreeSet;
use std::time::Duration;

use crate::cli::connect::Servers;
use crate::cli::consequences::fetch_plan;
use crate::cli::output::{note, say};
use crate::cli::settings::Chat;
use crate::cli::{Outcome, names};
use crate::domain::ids::Name;
use crate::domain::input::name;
use crate::domain::visible::{visible, visible_lines};
use crate::domain::{SecretText, UserId};
use crate::error::StartError;
use crate::protocol::Cause;
use crate::protocol::content::plan::Intent;
use crate::protocol::content::sites::LinkState;
use crate::server::chat_state::sites::directory::{Class, Subject};
use crate::server::plans::neighbour::{order, survey};
use crate::server::plans::sites::words;
use crate::server::replicated_log::sites::orders::{Listing, Order};

const LOOK_INTERVAL: Duration = Duration::from_millis(500);
/// How often `--lost` looks before it believes that a site is alive. A link counts as down after about ten seconds.
const LOOKS_MAX: usize = 30;

pub(crate) fn move_users(
    names: &[String],
    to: &Name,
    servers: &Servers,
) -> Result<Outcome, StartError> {
    hand_over(Class::Person, names, to, servers)
}

/// Where those of these accounts log in whose home is another site. Only an operator is told.
pub(crate) fn elsewhere<'a>(
    names: impl Iterator<Item = &'a UserId>,
    servers: &Servers,
) -> Vec<(UserId, String)> {
    let subjects: Vec<_> = names.map(|it| Class::Person.of(it)).collect();
    let pages = subjects.chunks(200).map(|it| survey(servers, it.iter().cloned().collect()));
    let pages =
        pages.map_while(|it| it.ok().and_then(|it| Some((it.status?.name, it.survey.homes))));
    let homes = pages.flat_map(|(own, homes)| homes.into_iter().filter(move |it| it.1 != own));
    homes.map(|(subject, home)| (subject.name.into(), format!("site:{home}"))).collect()
}

/// The accounts or rooms that were `typed`.
pub(crate) fn find_subjects(
    class: Class,
    typed: &[String],
    servers: &Servers,
) -> Result<BTreeSet<Subject>, StartError> {
    let mut subjects = BTreeSet::new();
    for typed in typed {
        let is_room = class == Class::Room;
        let mut name = if is_room { name::room(typed) } else { name::user(typed) }
            .map_err(|it| StartError::Usage(it.to_string()))?;
        if is_room {
            names::find_room(&mut name, typed, servers)
        } else {
            names::find_account(&mut name, typed, servers)
        }?;
        subjects.insert(class.of(&name));
    }
    Ok(subjects)
}

pub(crate) fn hand_over(
    class: Class,
    typed: &[String],
    to: &Name,
    servers: &Servers,
) -> Result<Outcome, StartError> {
    let subjects = find_subjects(class, typed, servers)?;
    let before = survey(servers, subjects.clone())?;
    if let Some(it) =
        subjects.iter().find(|it| before.status.is_some() && !before.survey.homes.contains_key(it))
    {
        return Err(StartError::Other(format!(
            "{} is not known at this site, so nothing has moved",
            words(it)
        )));
    }
    for subject in subjects.iter().cloned() {
        order(servers, &Order::Move { subject, to: to.clone() })?;
    }
    let homes = watch(servers, &subjects)?.survey.homes;
    homes.iter().for_each(|(it, home)| say!("The home of {} is {}.", words(it), visible(home)));
    if homes.values().any(|it| **it != **to) {
        return Err(StartError::Other(format!(
            "the move to {to} is incomplete: that site was removed, or another command has chosen another site"
        )));
    }
    Ok(Outcome::Done)
}

/// Shows the progress until none of the `subjects` moves.
fn watch(servers: &Servers, subjects: &BTreeSet<Subject>) -> Result<Listing, StartError> {
    let mut shown = String::new();
    loop {
        let listing = survey(servers, subjects.clone()).map_err(|it| {
            StartError::Other(format!(
                "{it}; the hand-over goes on without this command: see roundtable site list"
            ))
        })?;
        let Some(line) = progress(&listing).next().filter(|_| listing.survey.moving > 0) else {
            return Ok(listing);
        };
        let links =
            listing.status.iter().flat_map(|it| &it.links).filter(|it| it.state == LinkState::Down);
        let down: Vec<_> =
            links.map(|it| format!(" The site {} cannot be reached.", it.site)).collect();
        let text = format!(
            "{} left. {line}{}{}",
            listing.survey.moving,
            files(&listing).map_or_default(|it| format!(" {it}")),
            down.concat()
        );
        if std::mem::replace(&mut shown, text) != shown {
            note!("{}", visible_lines(&shown));
        }
        std::thread::sleep(LOOK_INTERVAL);
    }
}

/// A sentence for each of the first moves.
pub(super) fn progress(listing: &Listing) -> impl Iterator<Item = String> {
    listing.survey.moves.iter().rev().map(|(it, from, to, is_frozen)| match (it.class, is_frozen) {
        (Class::Site, _) => format!("The site {from} is being removed, and {to} takes over."),
        (_, false) => format!("Copying {} from {from} to {to}.", words(it)),
        (_, true) => format!("Handing {} over from {from} to {to}; its changes wait.", words(it)),
    })
}

/// A sentence about the files that have not reached this site.
pub(super) fn files(Listing { awaited_files: (owners, count), .. }: &Listing) -> Option<String> {
    Some(format!("Files on their way here: {count}, the first of {}.", words(owners.first()?)))
}

pub(super) fn remove(name: &Name, servers: &Servers) -> Result<(), StartError> {
    let plan = fetch_plan(&Intent::RemoveSite { name: name.clone(), lost: false }, servers)?;
    order(servers, &Order::Remove { name: name.clone(), lost: false, at_once: true })?;
    if let Some((place, cluster)) = plan.ended_backups {
        // So `explain --check` fails until the operator has chosen a place.
        let waiting = [("backup-to".into(), Some(SecretText(place)))].into();
        Chat::find(servers.clone(), None)?.inherit(&waiting, cluster)?;
    }
    if !watch(servers, &[Class::Site.of(name)].into())?.survey.homes.is_empty() {
        return Err(StartError::Other(format!("the removal of {name} was called off")));
    }
    say!("The site {name} is removed, and has nothing left to hand over. Stop its servers.");
    Ok(())
}

/// Removes the site `name`, unless it is still heard.
pub(super) fn give_up(name: &Name, servers: &Servers) -> Result<(), StartError> {
    let mut looks = 0..LOOKS_MAX;
    while let Err(error) =
        order(servers, &Order::Remove { name: name.clone(), lost: true, at_once: true })
    {
        if error.cause() != Some(Cause::SiteStillHeard) || looks.next().is_none() {
            return Err(error.into());
        }
        std::thread::sleep(LOOK_INTERVAL);
    }
    say!(
        "The site {name} is removed. This one takes over its accounts, and the rooms of which it has a copy."
    );
    say!("Its people need a new login here: roundtable user passwd NAME --invite");
    Ok(())
}
