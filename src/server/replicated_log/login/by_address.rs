//! A login with a confirmed e-mail address in place of the user name.
//!
//! Promise: a refusal does not reveal whether an address is known. An unknown address costs the same hash as a wrong password, and the
//! pauses after wrong guesses count for the address, not for its account.

use crate::domain::UserId;
use crate::domain::email::Email;
use crate::protocol::{Message, Request};
use crate::server::chat_state::{Account, Tag};
use crate::server::core::{Handled, Incoming};
use crate::server::replicated_log::LogEngine;

/// Whether the CLIENT_JOIN `msg` names an address.
pub(crate) fn names_address(msg: &Message<Request>) -> bool {
    msg.sender_id.contains('@')
}

/// The user name of the one account that has a password and has confirmed `address`, or else is replacing it. Without such an account
/// it is the address itself, which no account can have as its name.
pub(crate) fn user_of(
    engine: &mut LogEngine,
    request: Incoming,
    address: &Email,
) -> Handled<UserId> {
    if !engine.logins.by_conn.contains_key(&request.conn) {
        engine.must_be_current(&request.conn.to_string(), request.msg)?;
    }
    let find = |fits: fn(&Account, &Email) -> bool| -> Vec<_> {
        let accounts = engine.storage.people.accounts().tagged(&Tag::address(address));
        accounts
            .filter(|(_, account)| account.password().is_some() && fits(account, address))
            .collect()
    };
    Ok(match (&find(Account::has_address)[..], &find(Account::is_leaving_address)[..]) {
        ([(name, _)], _) | ([], [(name, _)]) => (*name).clone(),
        _ => address.as_str().into(),
    })
}
