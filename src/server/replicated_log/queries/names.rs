//! RESOLVE: what names mean to a client or an operator. A room or a person of which the client may not know is not found.

use std::collections::BTreeSet;

use super::{Core, Engine, Handled, Incoming, LogEngine, Reader};

use crate::domain::UserId;
use crate::domain::fragments::Fragment;
use crate::domain::ids::{Name, partners};
use crate::domain::input::name::ID_MARK;
use crate::domain::mentions::exact;
use crate::domain::sentence::text;
use crate::domain::shown_names::{ShownNames, key_of};
use crate::protocol::content::Role;
use crate::protocol::content::bots::MomentRequest;
use crate::protocol::content::reach::ReachRequest;
use crate::protocol::content::resolve::{
    Meaning, Prefer, Resolve, ResolveRequest, Resolved, Sought,
};
use crate::protocol::{Event, Refusal};
use crate::server::chat_state::upgrade::RulesVersion::V0_10;
use crate::server::chat_state::{Denial, ReplicatedStorage};
use crate::server::replicated_log::commands::must_have_rules;
use crate::server::replicated_log::is_used;

/// The most names of a request.
const NAMES_MAX: usize = 50;
/// The most rooms or accounts for one name.
const FOUND_MAX: usize = 20;
/// Looking at this many rooms or accounts is as much work as one item of an answer.
const LOOKS_PER_ITEM: usize = 32;

pub(crate) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: ResolveRequest,
) -> Handled {
    let Incoming { conn, session, msg, .. } = request;
    core.author_of(request)?;
    let Resolve { of, names, prefer } = match asked {
        ResolveRequest::Mentions(ReachRequest { mentions_in }) => {
            return super::reach::request(engine, core, request, &mentions_in);
        }
        ResolveRequest::Moment(MomentRequest { moment }) => {
            return super::events::locate(engine, core, request, moment);
        }
        ResolveRequest::MessagesOf { messages_of: user } => {
            return count_messages(engine, core, request, &user);
        }
        ResolveRequest::ContentsOf { contents_of: room_id } => {
            return count_contents(engine, core, request, &room_id);
        }
        ResolveRequest::Names(asked) => asked,
    };
    if names.len() > NAMES_MAX {
        return Err(Refusal::invalid(format!("ask for at most {NAMES_MAX} names")));
    }
    if session.is_empty() {
        // An operator's command changes what it finds.
        engine.must_be_current(&conn.to_string(), msg)?;
    }
    let mut found: Vec<_> =
        names.iter().map(|name| meaning(engine, core, request, (of, name), prefer)).collect();
    let people = &engine.storage.people;
    if let ([name], [only], Sought::Person) = (&names[..], &mut found[..], of)
        && (session.is_empty() || people.must_be(Role::Admin, session).is_ok())
    {
        only.was_removed = only.ids.is_empty() && people.is_retired(name);
        only.has_namesake = people.has_namesake(name);
        let taken = name.parse::<Name>().ok().filter(|name| people.knows_account(name));
        only.free_name = taken.map(|name| people.free_name(&name));
    }
    if let ([name], [only], Sought::Person, "") = (&names[..], &mut found[..], of, session) {
        let user = only.ids.first().unwrap_or(name);
        only.messages = engine.storage.messages.count_sent_by(user, |_| true);
    }
    core.charge_told(conn, names.len(), request.step);
    request.reply(core, Event::Resolved(Resolved { found }));
    Ok(())
}

/// Answers an admin with the number of messages of `user` in rooms. An admin learns nothing about conversations.
fn count_messages(engine: &LogEngine, core: &mut Core, request: Incoming, user: &str) -> Handled {
    let (storage, session) = (&engine.storage, request.session);
    storage.people.must_be(Role::Admin, session).map_err(|denial| denial.of(request.msg))?;
    let is_readable_room = |id: &str| partners(id).is_none() && storage.may_read(session, id);
    let messages = storage.messages.count_sent_by(user, is_readable_room);
    core.charge_told(request.conn, storage.messages.count_rooms() / LOOKS_PER_ITEM, request.step);
    request.reply(
        core,
        Event::Resolved(Resolved { found: vec![Meaning { messages, ..Meaning::default() }] }),
    );
    Ok(())
}

/// Answers an admin or an operator with what the deletion of `room_id` would remove, or with why it would be refused.
fn count_contents(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    room_id: &str,
) -> Handled {
    let Incoming { conn, session, msg, step, .. } = request;
    if !session.is_empty() {
        engine.storage.people.must_be(Role::Admin, session).map_err(|denial| denial.of(msg))?;
    }
    engine.must_be_current(&conn.to_string(), msg)?;
    let storage = &engine.storage;
    must_have_rules(V0_10, "deleting a room", storage)?;
    storage.check_deleting(room_id).map_err(|denial| denial.of(msg))?;
    let found =
        vec![Meaning { contents: Some(storage.contents_of(room_id)), ..Meaning::default() }];
    core.charge_told(conn, storage.count_accounts() / LOOKS_PER_ITEM, step);
    request.reply(core, Event::Resolved(Resolved { found }));
    Ok(())
}

/// What `name` means to the sender of `request`.
pub(crate) fn meaning(
    engine: &LogEngine,
    core: &Core,
    Incoming { session, user, .. }: Incoming,
    (of, name): (Sought, &str),
    prefer: Prefer,
) -> Meaning {
    let storage = &engine.storage;
    // Its id opens a secret room, as in JOIN_ROOM.
    let is_known = |id: &str| {
        Name::is_valid(id)
            && exists(engine, core, id)
            && (engine.may_know(core, reader(session), id)
                || id.eq_ignore_ascii_case(name.trim_start_matches(ID_MARK))
                    && storage.may_read(session, id))
    };
    let knows_user = |other: &str| storage.rights().may_know_user(user, other);
    let (mut ids, shown): (Vec<String>, _) = match of {
        Sought::Room => (
            storage.rooms.named(name, prefer, is_known).into_iter().map(String::from).collect(),
            "",
        ),
        Sought::Person => {
            (storage.people.named(name, knows_user).into_iter().map(String::from).collect(), "")
        }
        Sought::Mention if let Some(group) = group_at(engine, user, name) => {
            return Meaning { chars: group.len() as u64, ids: vec![group], ..Meaning::default() };
        }
        Sought::Mention => {
            let found = storage.people.known_at(name, knows_user);
            let (shown, users) = found.unwrap_or_default();
            (users.into_iter().map(String::from).collect(), shown)
        }
    };
    ids.truncate(FOUND_MAX);
    let is_other_title = |id: &String| {
        *id == key_of(name.trim().trim_start_matches('#')) && storage.rooms.is_title_of_other(id)
    };
    let word =
        name.split(|c: char| !exact::is_in_name(c)).next().unwrap_or_default().to_ascii_lowercase();
    let meant = ids.iter().map(String::as_str).chain([&*word, word.trim_end_matches(['-', '_'])]);
    let joined = meant
        .filter(|user| of == Sought::Mention && knows_user(user))
        .filter_map(|user| Some((user.into(), storage.account(user)?.since)));
    Meaning {
        joined: joined.collect(),
        is_other_title: (of, prefer) == (Sought::Room, Prefer::Neither)
            && ids.iter().any(is_other_title),
        chars: if ids.is_empty() { 0 } else { shown.chars().count() as u64 },
        ids,
        ..Meaning::default()
    }
}

/// The user names and display names of at least those people whom `user` may know, and whose display name has a word that begins like
/// one of `words`.
pub(crate) fn shown_people(
    storage: &ReplicatedStorage,
    user: &str,
    words: &[&str],
) -> Vec<(UserId, String)> {
    let (accounts, rights) = (storage.people.accounts(), storage.rights());
    let is_known = |other: &str| rights.may_know_user(user, other);
    let fragments = words.iter().map(|word| Fragment::beginning(word));
    let names = fragments.flat_map(|fragment| accounts.called(&fragment, "", usize::MAX, is_known));
    let shown = |name: &UserId| {
        let shown = &accounts.get(name)?.display_name;
        (!shown.is_empty()).then(|| (name.clone(), shown.clone()))
    };
    names.collect::<BTreeSet<_>>().into_iter().filter_map(shown).collect()
}

/// Whom `user` may mean by `word` in a search: the people with that first or last name, and a guest or removed account with that user name.
pub(crate) fn called(engine: &LogEngine, user: &str, word: &str) -> Vec<String> {
    let candidates = shown_people(&engine.storage, user, &[word]);
    let candidates = ShownNames::of(candidates.iter().map(|(user, name)| (user, name)));
    let known = candidates.with_word(word, |_| true).into_iter();
    known
        .take(FOUND_MAX)
        .map(String::from)
        .chain(Name::is_valid(word).then(|| word.into()))
        .collect()
}

/// The named group that `text` begins with, if `user` may know one of its members, and no longer display name fits.
fn group_at(engine: &LogEngine, user: &str, text: &str) -> Option<String> {
    let (people, rights) = (&engine.storage.people, engine.storage.rights());
    let name =
        text.split(|it: char| !it.is_alphanumeric() && !"-_".contains(it)).next()?.to_lowercase();
    let is_known = people.group(&name)?.iter().any(|it| rights.may_know_user(user, it));
    (is_known && people.known_at(text, |other| rights.may_know_user(user, other)).is_none())
        .then_some(name)
}

/// Refuses `request` if it would make `room_id`, and that is the title of another room. An outsider is refused as at that room's id.
pub(crate) fn must_be_no_title(
    engine: &LogEngine,
    core: &Core,
    Incoming { session, msg, .. }: Incoming,
    room_id: &str,
) -> Result<(), Refusal> {
    if exists(engine, core, room_id) {
        return Ok(());
    }
    match engine.storage.rooms.mistaken_for(room_id) {
        None => Ok(()),
        Some(id) if engine.may_know(core, reader(session), id) => {
            let text = text!(
                "this is or was the title of the room {room_id}; use that name here",
                room_id = id
            );
            Err(Refusal::not_allowed(text))
        }
        Some(_) => Err(Denial::NO_READER.of(msg)),
    }
}

/// Whether a room has the id `room_id`, if only with an access list.
pub(crate) fn exists(engine: &LogEngine, core: &Core, room_id: &str) -> bool {
    is_used(&engine.storage, core, room_id) || !engine.storage.rights().is_unused(room_id)
}

fn reader(session: &str) -> Reader<'_> {
    if session.is_empty() { Reader::Operator } else { Reader::Session(session) }
}
