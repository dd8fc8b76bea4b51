//! Asks the servers which room or person a name on the command line means. Servers before version 0.5 know only ids.

use std::time::Duration;

use super::args::ClientOptions;
use super::args::client::warn_if_converted;
use super::connect::Servers;
use crate::client::status_query::ask;
use crate::client::{AskError, ChatClient};
use crate::domain::content::resolve::{Prefer, Resolve, Resolved, Sought};
use crate::domain::ids::Name;
use crate::error::StartError;
use crate::input::name::{room, user};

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
    find(name, Sought::Person, typed, servers)
}

/// The account in `state` that is shown as `typed`, or else `name`. A removed account can be exported, so a user name stays in any case.
#[cfg(feature = "replicated-log")]
pub(super) fn account_in(
    state: &crate::server::chat_state::ReplicatedStorage,
    name: &Name,
    typed: &str,
) -> Result<Name, StartError> {
    use crate::domain::content::resolve::only;
    if !crate::input::name::is_converted(typed, name) || user(typed).as_ref() != Ok(name) {
        return Ok(name.clone());
    }
    let found = only(typed, state.people.named(typed)).map_err(StartError::Other)?;
    Ok(found.and_then(|it| it.parse().ok()).unwrap_or_else(|| name.clone()))
}

/// Replaces `name` by the id that `typed` means to an operator, if it means any.
pub(super) fn find(
    name: &mut Name,
    of: Sought,
    typed: &str,
    servers: &Servers,
) -> Result<(), StartError> {
    let question = Resolve::one(of, typed, Prefer::Title).with_id("resolve");
    match servers.ask(|address, tls| ask(address, &question, tls)) {
        // Unless the server is just too old, it also refuses the command, which then says why.
        Err(AskError::Refused(refusal)) if !refusal.retryable => Ok(()),
        found => replace(name, typed, found?).map(drop),
    }
}

/// Replaces a title in `--room` by the id of its room.
pub(super) fn find_first_room(
    client: &ChatClient,
    args: &mut ClientOptions,
    prefer: Prefer,
) -> Result<(), StartError> {
    let (typed, mut found) = (&args.typed_room, Resolved::default());
    if args.takes_any_room() || room(typed).as_ref() != Ok(&args.room) {
        return Ok(());
    }
    if client.design() != "ring" {
        // Without an answer it joins by the name, and the servers refuse one that is a title.
        let reply = client.exchange(Resolve::one(Sought::Room, typed, prefer), ANSWER_LIMIT);
        if let Ok(Some(Ok(answer))) = reply {
            found = answer.content.parse().unwrap_or_default();
        }
    }
    if !replace(&mut args.room, typed, found)? {
        warn_if_converted(typed, &args.room);
    }
    Ok(())
}

/// Returns whether what was `found` for `typed` is another `name`.
fn replace(name: &mut Name, typed: &str, found: Resolved) -> Result<bool, StartError> {
    let id = found.only(typed).map_err(StartError::Other)?.and_then(|id| id.parse().ok());
    Ok(id.is_some_and(|id| std::mem::replace(name, id) != *name))
}
