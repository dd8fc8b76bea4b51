//! PEOPLE: the accounts with their display names. Only members can list them.

use super::{Core, Handled, LogEngine, Request};
use crate::domain::content::{People, PeopleRequest, Person, Role};
use crate::domain::request_checks::{invalid, parse};
use crate::server::chat_state::Account;
use crate::server::chat_state::not_allowed;
use crate::server::core::status::first_page;

/// The most accounts in one answer.
const PAGE_PEOPLE: usize = 200;

pub(crate) fn request(engine: &mut LogEngine, core: &mut Core, request: Request) -> Handled {
    let Request { conn, session, user, msg, step } = request;
    let (storage, asked) = (&engine.storage, parse::<PeopleRequest>(msg)?);
    let own = storage.account(user).filter(|_| storage.is_logged_in(session, user));
    let is_member = own.is_some_and(|own| own.role >= Role::Member);
    let person = |(name, account): (&String, &Account)| Person {
        name: name.clone(),
        display_name: account.display_name.clone(),
        role: is_member.then_some(account.role),
        disabled: is_member && account.is_disabled,
        online: is_member && core.presence.is_connected(name),
    };
    let (people, has_more) = match &asked.names {
        Some(names) if names.len() > PAGE_PEOPLE => {
            return Err(invalid(msg, &format!("ask for at most {PAGE_PEOPLE} names")).into());
        }
        Some(names) => {
            let known = names.iter().filter_map(|name| Some((name, storage.account(name)?)));
            first_page(known.map(person), PAGE_PEOPLE)
        }
        None if is_member => {
            let after = asked.after.as_deref().unwrap_or_default();
            first_page(storage.accounts_after(after, PAGE_PEOPLE + 1).map(person), PAGE_PEOPLE)
        }
        None => return Err(not_allowed(msg.message_id.clone()).into()),
    };
    let next = people.last().filter(|_| has_more).map(|last| last.name.clone());
    core.charge_told(conn, people.len(), step);
    request.reply(core, &People { people, next });
    Ok(())
}
