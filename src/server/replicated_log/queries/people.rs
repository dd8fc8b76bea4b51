//! PEOPLE and ROSTER: the accounts with their display names, and the members of a room. A guest cannot list all accounts.

use std::collections::BTreeSet;

use super::{Core, Engine, Handled, Incoming, LogEngine, Reader};
use crate::domain::UserId;
use crate::domain::fragments::Fragment;
use crate::domain::ids::partner;
use crate::protocol::content::membership::Listing;
use crate::protocol::content::{People, PeopleRequest, Person, Role};
use crate::protocol::{Event, Refusal};
use crate::server::chat_state::rooms::members::MemberNames;
use crate::server::chat_state::{Account, Denial, ReplicatedStorage};
use crate::server::core::status::first_page;
use crate::server::replicated_log::commands::must_have_account;

/// The most accounts in one answer to PEOPLE.
const PAGE_PEOPLE: usize = 200;
/// The same for ROSTER.
pub(crate) const PAGE_MEMBERS: usize = 50;
/// A search reads the members of a room up to this size, and asks the index of all accounts in a larger room.
const MEMBERS_READ_MAX: usize = 500;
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

    let fragment = Fragment::anywhere(&query);
    let page_with = |names: Vec<&UserId>| {
        page_of(engine, core, request, with_accounts(storage, names), PAGE_MEMBERS)
    };
    let page = if room_id.is_empty() && is_colleague(storage, request) {
        page_with(storage.people.accounts().called(&fragment, &after, PAGE_MEMBERS + 1, |_| true))
    } else if room_id.is_empty() && storage.people.is_restricted(user) {
        page_with(known_to_guest(storage, request, (&fragment, &after)))
    } else if !room_id.is_empty() && engine.may_know(core, Reader::Session(session), room_id) {
        let members = storage.rights().members(room_id);
        let mut page = page_with(first_members(storage, user, members, (&fragment, &after)));
        if after.is_empty() {
            let present =
                core.presence.sessions_in(room_id).take(SESSIONS_SEARCHED).map(|it| &it.1.user);
            let guests: BTreeSet<_> =
                present.filter(|it| !members.contains(it) && fragment.is_in(&[it])).collect();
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
    core.charge_told(conn, page.people.len(), step);
    request.send(request.answer(core, Event::Roster(page)).in_room(room_id));
    Ok(())
}

/// The names of the `members` for a page of `user`, and one more: those with the fragment that follow `after`.
fn first_members<'a>(
    storage: &'a ReplicatedStorage,
    user: &str,
    members: MemberNames<'a>,
    (fragment, after): (&Fragment, &str),
) -> Vec<&'a UserId> {
    let (accounts, most) = (storage.people.accounts(), PAGE_MEMBERS + 1);
    let is_known = |name: &str| storage.rights().may_know_user(user, name);
    if fragment.is_empty() || members.len() <= MEMBERS_READ_MAX {
        let later = members.after(after).filter(|name| accounts.is_called(name, fragment));
        return later.filter(|name| is_known(name)).take(most).collect();
    }
    accounts.called(fragment, after, most, |name| members.contains(name) && is_known(name))
}

/// The same for all whom a restricted guest knows: the guest, the members of its rooms, and its partners.
fn known_to_guest<'a>(
    storage: &'a ReplicatedStorage,
    Incoming { session, user, .. }: Incoming,
    (fragment, after): (&Fragment, &str),
) -> Vec<&'a UserId> {
    let (accounts, rights) = (storage.people.accounts(), storage.rights());
    let partners = rights.readable_conversations(session, 0).1.filter_map(|id| partner(id, user));
    let partners = partners.chain([user]).filter_map(|name| Some(accounts.get_key_value(name)?.0));
    let mut names: BTreeSet<_> = partners
        .filter(|name| name.as_str() > after && accounts.is_called(name, fragment))
        .collect();
    for room_id in storage.marks.followed_after(user, "") {
        names.extend(first_members(storage, user, rights.members(room_id), (fragment, after)));
    }
    names.into_iter().collect()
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
