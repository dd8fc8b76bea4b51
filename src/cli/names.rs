//! Asks the servers which room or person a name on the command line means.  

use std::time::Duration;

use super::args::ClientOptions;
use super::args::client::warn_if_converted;
use super::connect::Servers;
use super::warn;
use crate::client::status_query::ask;
use crate::client::{ChatClient, QueryError};
use crate::domain::ids::{LOBBY, Name};
use crate::domain::input::name::{room, user};
use crate::error::StartError;
use crate::protocol::content::resolve::{Prefer, Resolve, Resolved, Sought};
use crate::protocol::{FromEvent, Request};

/// How long a client waits to learn its first room.
const ANSWER_LIMIT: Duration = Duration::from_secs(30);

/// Replaces `name` by the user name of the account that is shown as `typed`. An exact user name stays, even without an account.
pub(super) fn find_account(
    name: &mut Name,
    typed: &str,
    servers: &Servers,
) -> Result<(), StartError> {
    if Name::is_valid(typed) || user(typed).as_ref() != Ok(name) {
        return Ok(());
    }
    let found = resolve(Resolve::one(Sought::Person, typed, Prefer::Title), servers)?;
    replace(name, typed, found.unwrap_or_default()).map(drop)
}

/// The account in `state` that is shown as `typed`, or else `name`. A removed account can be exported, so a user name stays in any case.
pub(super) fn account_in(
    state: &crate::server::chat_state::ReplicatedStorage,
    name: &Name,
    typed: &str,
) -> Result<Name, StartError> {
    use crate::domain::input::name::is_converted;
    use crate::protocol::content::resolve::only;
    if !is_converted(typed, name) || user(typed).as_ref() != Ok(name) {
        return Ok(name.clone());
    }
    let found = only(typed, state.people.named(typed, |_| true)).map_err(StartError::Other)?;
    Ok(found.and_then(|it| it.parse().ok()).unwrap_or_else(|| name.clone()))
}

/// Whether `@name` mentions a named group.
pub(super) fn is_group(name: &Name, servers: &Servers) -> Result<bool, StartError> {
    // The answer has groups and the bearers of display names, but never an account for its own user name.
    let found = resolve(Resolve::one(Sought::Mention, name, Prefer::Id), servers)?;
    Ok(found.unwrap_or_default().found.iter().any(|meaning| meaning.ids == [name.as_str()]))
}

/// A user name like `name` for a new account, if an account has or had `name`.
pub(super) fn free_name(name: &Name, servers: &Servers) -> Result<Option<Name>, StartError> {
    let found = resolve(Resolve::one(Sought::Person, name, Prefer::Id), servers)?;
    Ok(found.unwrap_or_default().found.pop().and_then(|meaning| meaning.free_name))
}

/// The answer to an operator's `question`. `None` if it is refused.
fn resolve(question: Request, servers: &Servers) -> Result<Option<Resolved>, StartError> {
    let question = question.with_id("resolve");
    match servers.ask(|address, tls| ask(address, &question, tls)) {
        // The server also refuses the command, which then says why.
        Err(QueryError::Refused(refusal)) if !refusal.retryable => Ok(None),
        found => Ok(Some(found?)),
    }
}

/// Replaces `name` by the id of the room that `typed` means to an operator.
pub(super) fn find_room(name: &mut Name, typed: &str, servers: &Servers) -> Result<(), StartError> {
    let found = resolve(Resolve::one(Sought::Room, typed, Prefer::Title), servers)?;
    replace(name, typed, found.unwrap_or_default()).map(drop)
}

/// The id of the room that `typed` means beyond doubt.
pub(super) fn only_room(typed: &str, servers: &Servers) -> Result<Name, StartError> {
    let question = Resolve::one(Sought::Room, typed, Prefer::Neither).with_id("resolve");
    let found: Resolved = servers.ask(|address, tls| ask(address, &question, tls))?;
    let id = found.only(typed).map_err(StartError::Other)?.and_then(|id| id.parse().ok());
    id.ok_or_else(|| StartError::Other(format!("found no room {typed:?}")))
}

/// Fails if two accounts have had the user `name`. The operator then has to say which one is meant.
pub(super) fn must_be_one_person(name: &Name, servers: &Servers) -> Result<(), StartError> {
    let found = resolve(Resolve::one(Sought::Person, name, Prefer::Id), servers)?;
    let has_namesake = found.unwrap_or_default().found.iter().any(|meaning| meaning.has_namesake);
    if has_namesake { Err(two_people(name)) } else { Ok(()) }
}

/// The error for a `name` that a present and a removed account share.
pub(super) fn two_people(name: &Name) -> StartError {
    StartError::Other(format!(
        "a removed account had the name {name} before the present one; say who is meant, with --owner present or --owner former"
    ))
}

/// Like [`find_room`], for a room that must exist.
pub(super) fn find_known_room(
    name: &mut Name,
    typed: &str,
    servers: &Servers,
) -> Result<(), StartError> {
    let found = resolve(Resolve::one(Sought::Room, typed, Prefer::Title), servers)?;
    if let Some(found) = found
        && !replace(name, typed, found)?
        && name.as_str() != LOBBY
    {
        return Err(StartError::Other(format!(
            "found no room {typed:?}; check the name, or make the room first"
        )));
    }
    Ok(())
}

/// Replaces a title in `--room` by the id of its room. Only a guest makes a room by naming it.
pub(super) fn find_first_room(
    client: &ChatClient,
    args: &mut ClientOptions,
    prefer: Prefer,
) -> Result<(), StartError> {
    let typed = &args.typed_room;
    if args.takes_any_room() || room(typed).as_ref() != Ok(&args.room) {
        return Ok(());
    }
    let reply = |question: Request| client.exchange(question.into(), ANSWER_LIMIT).ok().flatten();
    let question = (client.design() != "ring").then(|| Resolve::one(Sought::Room, typed, prefer));
    let found: Option<Resolved> =
        question.and_then(reply).and_then(|reply| Resolved::from_event(reply.ok()?.content));
    let given = args.room.clone();
    if found.is_none() && client.has_password() && client.design() != "ring" {
        return Err(StartError::Other(format!(
            "no server says which room {typed:?} is; try again"
        )));
    }
    // Without an answer a guest's name for the room stays, and the servers refuse one that is a title.
    if let Some(found) = found
        && !replace(&mut args.room, typed, found)?
        && args.room.as_str() != LOBBY
    {
        if client.has_password() {
            return Err(StartError::Other(format!(
                "you can see no room {typed:?}; check the name, or make the room first"
            )));
        }
        warn(&format!(
            "found no room {typed:?}; a new name makes a public room, which everybody can read"
        ));
    }
    if args.room == given {
        warn_if_converted(typed, &args.room);
    }
    Ok(())
}

/// Replaces `name` by what was `found` for `typed`. Returns whether that is anything.
fn replace(name: &mut Name, typed: &str, found: Resolved) -> Result<bool, StartError> {
    let id = found.only(typed).map_err(StartError::Other)?.and_then(|id| id.parse().ok());
    Ok(id.map(|id| *name = id).is_some())
}
