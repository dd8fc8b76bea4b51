//! PEOPLE and ROSTER: the accounts with their display names, and the members of a room. A guest cannot list all accounts.

use std::collections::BTreeSet;

use super::directory::matcher;
use super::{Core, Engine, Handled, Incoming, LogEngine, Reader};
use crate::domain::UserId;
use crate::protocol::content::membership::Listing;
use crate::protocol::content::{People, PeopleRequest, Person, Role};
use crate::protocol::{Event, Refusal};
use crate::server::chat_state::{Account, Denial, ReplicatedStorage};
use crate::server::core::status::first_page;
use crate::server::replicated_log::commands::must_have_account;

/// The most accounts in one answer to PEOPLE.
const PAGE_PEOPLE: usize = 200;
/// The same for ROSTER.
pub(crate) const PAGE_MEMBERS: usize = 50;
/// Among how many sessions of a room ROSTER looks for users who are no members.
const SESSIONS_SEARCHED: usize = 200;

pub(crate) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: PeopleRequest,
) -> Handled {
    let (storage, msg) = (&engine.storage, request.msg);

    let page = match &asked.names {
        Some(names) if names.len() > PAGE_PEOPLE => {
            return Err(Refusal::invalid(format!("ask for at most {PAGE_PEOPLE} names")));
        }
        Some(names) => page_of(engine, core, request, with_accounts(storage, names), PAGE_PEOPLE),
        None if is_colleague(storage, request) => {
            let all =
                storage.accounts_after(asked.after.as_deref().unwrap_or_default(), usize::MAX);
            page_of(engine, core, request, all, PAGE_PEOPLE)
        }
        None => return Err(Denial::needs(Role::Member).of(msg)),
    };
    let names = asked.names.iter().flatten().chain(page.people.iter().map(|person| &person.name));
    engine.listeners.known_people.learn((&engine.storage, core), request, names);
    core.charge_told(request.conn, page.people.len(), request.step);
    request.reply(core, Event::People(page));
    Ok(())
}

pub(crate) fn roster(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    Listing { query, after }: Listing,
) -> Handled {
    let Incoming { conn, session, user, msg, step } = request;
    let (storage, room_id) = (&engine.storage, &msg.room_id);
    must_have_account(storage, request)?;

    let (matches, mut looked_at) = (matcher(&query), 0);
    let is_wanted = |(name, account): &(&UserId, &Account)| {
        looked_at += 1;
        matches(&[name, &account.display_name])
    };
    let page = if room_id.is_empty()
        && (is_colleague(storage, request) || storage.people.is_restricted(user))
    {
        let all = storage.accounts_after(&after, usize::MAX);
        page_of(engine, core, request, all.filter(is_wanted), PAGE_MEMBERS)
    } else if !room_id.is_empty() && engine.may_know(core, Reader::Session(session), room_id) {
        let members = storage.rights().members(room_id);
        let later = with_accounts(storage, members.after(&after));
        let mut page = page_of(engine, core, request, later.filter(is_wanted), PAGE_MEMBERS);
        if after.is_empty() {
            let present =
                core.presence.sessions_in(room_id).take(SESSIONS_SEARCHED).map(|it| &it.1.user);
            let guests: BTreeSet<_> =
                present.filter(|it| !members.contains(it) && matches(&[it])).collect();
            page.guests = guests.into_iter().take(PAGE_MEMBERS).cloned().collect();
            page.moderators = storage.moderators(room_id).cloned().collect();
        }
        page
    } else {
        return Err(if room_id.is_empty() {
            Denial::needs(Role::Member)
        } else {
            Denial::NO_READER
        }
        .of(msg));
    };
    let names = page.people.iter().map(|person| &person.name);
    engine.listeners.known_people.learn((&engine.storage, core), request, names);
    core.charge_told(conn, looked_at, step);
    request.send(request.answer(core, Event::Roster(page)).in_room(room_id));
    Ok(())
}

/// Whether the sender has at least the role `member`.
fn is_colleague(storage: &ReplicatedStorage, Incoming { session, user, .. }: Incoming) -> bool {
    storage.is_logged_in(session, user)
        && storage.account(user).is_some_and(|own| own.role >= Role::Member)
}

fn with_accounts<'a>(
    storage: &'a ReplicatedStorage,
    names: impl IntoIterator<Item = &'a UserId>,
) -> impl Iterator<Item = (&'a UserId, &'a Account)> {
    names.into_iter().filter_map(|name| Some((name, storage.account(name)?)))
}

/// The first `most` of `accounts` that the sender of `request` may know, as it may see them.
fn page_of<'a>(
    engine: &LogEngine,
    core: &Core,
    request: Incoming,
    accounts: impl Iterator<Item = (&'a UserId, &'a Account)>,
    most: usize,
) -> People {
    let (storage, now_ms) = (&engine.storage, engine.clocks.corrected(request.step).wall_ms);
    let is_told = is_colleague(storage, request);
    let known =
        accounts.filter(|(name, _)| is_told || storage.rights().may_know_user(request.user, name));
    let people = known.map(|(name, account)| Person {
        name: name.clone(),
        display_name: account.display_name.clone(),
        status: account.card_at(now_ms).filter(|_| is_told).map_or_default(|it| it.status.clone()),
        role: is_told.then_some(account.role),
        restricted: account.is_restricted && (is_told || name == request.user),
        disabled: is_told && account.is_disabled,
        bot: storage.is_bot(account),
        since: storage.people.has_namesake(name).then_some(account.since),
        online: is_told && core.presence.is_connected(name),
    });
    let (people, has_more) = first_page(people, most);
    let next = people.last().filter(|_| has_more).map(|last| last.name.clone());
    People { people, next: next.map(String::from), ..People::default() }
}
