//! Logins that last: a browser keeps a token in place of the password.
//!
//! ```text
//!   CLIENT_JOIN with the password ── ACCOUNT remember, id of a new token ──▶ an ordinary `token` entry: valid for 30 days
//!   CLIENT_JOIN with that token ──── ACCOUNT remember ─────────────────────▶ the same entry again: 30 days from now
//!                                    ACCOUNT forget ───────────────────────▶ a `revoke` entry: all tabs are logged out
//! ```
//!
//! The server checks the request, and appends the change as an operator would. The entry names the index of that check, so it
//! [changes nothing](LogEngine::is_outdated) if a reset or a revocation came in between.
//!
//! The id of such a token [has a mark](TokenId::lasting), by which a new password ends it.

use super::LogEngine;
use super::account::operator_session;
use crate::domain::TokenId;
use crate::domain::ids::Name;
use crate::domain::sentence::text;
use crate::protocol::checks::check_id;
use crate::protocol::content::{AccountContent, Devices, NewToken, OwnLogin, Position, Role};
pub(crate) use crate::protocol::entry::accounts::{LinkRequest, Own};
use crate::protocol::{Event, Message, Refusal};
use crate::server::chat_state::Denial;
use crate::server::chat_state::accounts::AccountEntry;
use crate::server::chat_state::accounts::ways_in::WayIn;
use crate::server::chat_state::{Account, ReplicatedStorage};
use crate::server::core::{Core, Handled, Incoming};
use crate::server::replicated_log::login::proof::{RECENT_MS, link_id, must_prove};

/// How long a login lasts without use.
pub(crate) const LASTS_MS: u64 = 30 * 24 * 60 * 60 * 1000;
/// A login is renewed at most this often, so that opening a tab costs no entry.
const RENEWED_MS: u64 = 12 * 60 * 60 * 1000;
/// An account with this many valid tokens gets no other lasting login. It is below the limit of all tokens, so that renewals succeed.
const LASTING_MAX: usize = 80;

/// The end of a longer name of a device is cut off, in bytes.
const DEVICE_BYTES_MAX: usize = 100;

/// Submits a `change` of the own tokens as an operator would.
fn submit(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    change: AccountContent,
    device: String,
) -> Handled {
    core.may_write(request.session, request.step)?;
    let content = AccountEntry { change, device, webhook: None, restricted: false };
    let mut entry = Message::entry("", &content);
    entry.position = Some(Position::Sequence(engine.storage.applied()));
    engine.submit_change(core, request, &operator_session(core, request.conn), entry)
}

/// Handles `asked`, the content of `request`.
pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: OwnLogin,
) -> Handled {
    let Incoming { session, msg, step, .. } = request;
    check_id(msg)?;
    let refused = || Denial::needs(Role::Guest).of(msg);
    let (name, account, used) = engine.storage.people.own_login(session).ok_or_else(refused)?;
    let device = match &asked {
        OwnLogin::Remember { device, .. } => device_name(device),
        _ => String::new(),
    };
    let change = match (asked, used) {
        (OwnLogin::Devices, _) => {
            let devices = account.devices(used, engine.storage.log_time_ms());
            request.reply(core, Event::Devices(Devices { devices }));
            return Ok(());
        }
        (OwnLogin::Own, _) => {
            request.reply(core, Event::Own(Own { name, role: account.role }));
            return Ok(());
        }
        (OwnLogin::Remember { token: Some(id), .. }, None) => {
            check_space(&engine.storage, account)?;
            lasting(name, id.lasting(), LASTS_MS)
        }
        (OwnLogin::Remember { .. }, Some(id)) if id.is_lasting() => {
            let fresh_until_ms = step.wall_ms.saturating_add(LASTS_MS - RENEWED_MS);
            // The token of a sign-on has a fixed end.
            if account.source_of(id).is_some() || account.token(&id, fresh_until_ms).is_some() {
                request.reply(core, Event::Account(AccountContent::Done));
                return Ok(());
            }
            // A renewal must not pass for a recent login.
            lasting(name, id, LASTS_MS - RECENT_MS)
        }
        (OwnLogin::Forget { token: Some(id) }, _)
        | (OwnLogin::Forget { token: None }, Some(id))
            if id.is_lasting() || engine.storage.people.must_be_person(session).is_ok() =>
        {
            AccountContent::Revoke { name, token: Some(id.to_string()) }
        }
        // The token of a bot must not make one that outlives it.
        _ => return Err(Denial::PROGRAM_TOKEN.of(msg)),
    };
    submit(engine, core, request, change, device)
}

pub(super) fn permit_link(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    LinkRequest::Link { token }: LinkRequest,
) -> Handled {
    let Incoming { session, user, msg, .. } = request;
    check_id(msg)?;
    let (name, account) =
        engine.storage.people.must_be_person(session).map_err(|denial| denial.of(msg))?;
    must_prove(engine, core, request, WayIn::SignOn, user)?;
    check_space(&engine.storage, account)?;
    let change = lasting(name, link_id(core, token), RECENT_MS);
    submit(engine, core, request, change, "Linking single sign-on".into())
}

/// `text` as the name of a device.
pub(crate) fn device_name(text: &str) -> String {
    text[..text.floor_char_boundary(DEVICE_BYTES_MAX)].into()
}

/// Refuses a new lasting login to `account` if there are too many.
fn check_space(storage: &ReplicatedStorage, account: &Account) -> Result<(), Refusal> {
    if account.count_tokens(storage.log_time_ms()) < LASTING_MAX {
        return Ok(());
    }
    let text =
        text!("this account has {count} tokens; an admin can revoke some", count = LASTING_MAX);
    Err(Refusal::no_change(text))
}

/// The change that makes the token `id` valid for `lasts_ms` from now.
fn lasting(name: Name, id: TokenId, lasts_ms: u64) -> AccountContent {
    AccountContent::Token { name, token: NewToken { id, lasts_ms: Some(lasts_ms) } }
}
