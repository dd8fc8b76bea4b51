//! LOGIN: how an account logs in. Requests that need the identity provider go on to [`mod@sign_on`].

use url::Url;

use super::own_login::device_name;
use super::{Answer, Committed, Effect, Handler, LogEngine, PLAIN, account, must_have_account};
use crate::domain::Token;
use crate::protocol::checks::check_id;
use crate::protocol::content::login::{LoginAnswer, LoginRequest, SignOn};
use crate::protocol::content::{Position, Role};
use crate::protocol::{Change, Event, Message, Refusal};
use crate::server::chat_state::accounts::logins::LoginEntry;
use crate::server::chat_state::accounts::ways_in::WayIn;
use crate::server::chat_state::{Denial, ReplicatedStorage};
use crate::server::core::limits::REQUEST_WORK;
use crate::server::core::{Core, Handled, Incoming};
use crate::server::replicated_log::login::proof::must_prove;
use crate::server::replicated_log::login::validity::token_time_ms;
use crate::server::replicated_log::login::{factor, move_code};
use crate::server::replicated_log::notices;
use crate::server::replicated_log::services::sign_on;
use crate::server::step::Step;

pub(super) const HANDLER: Handler = Handler { append, tell, answer, ..PLAIN };

pub(super) fn sign_on(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: SignOn,
) -> Handled {
    check_id(request.msg)?;
    core.charge(request.conn, REQUEST_WORK, request.step);
    sign_on::request(engine, core, request, asked)
}

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: LoginRequest,
) -> Handled {
    let Incoming { conn, user, msg, step, .. } = request;
    check_id(msg)?;
    core.charge(conn, REQUEST_WORK, step);
    let change = match asked {
        LoginRequest::Qr { name, secret } => {
            request.reply(
                core,
                Event::Login(factor::for_app(&name_of_chat(&engine.storage, core), &name, &secret)),
            );
            return Ok(());
        }
        LoginRequest::Show { name } => return show(&engine.storage, core, request, &name),
        LoginRequest::Invited { name, token } => {
            let shown = invited_as(&engine.storage, request, &name, &token)?;
            request.reply(core, Event::Login(LoginAnswer::Invited { display_name: shown.into() }));
            return Ok(());
        }
        LoginRequest::Depart { name, token } => {
            return move_code::depart(engine, core, request, name, &token);
        }
        LoginRequest::Arrive { code, token } => {
            return move_code::arrive(engine, core, request, &code, token);
        }
        LoginRequest::Token { token, device } => {
            must_have_account(&engine.storage, request)?;
            must_prove(engine, core, request, WayIn::OwnToken, user)?;
            core.may_write(request.session, step)?;
            LoginEntry::Token { token, device: device_name(&device) }
        }
        LoginRequest::Require { name, required } => LoginEntry::Require { name, required },
        LoginRequest::Reset { name } => LoginEntry::Reset { name },
    };
    let mut entry = Message::entry(user, &change);
    if is_of_admin(&change) {
        must_be_admin(&engine.storage, core, request)?;
        if let LoginEntry::Reset { name } | LoginEntry::Require { name, required: false } = &change
        {
            must_prove(engine, core, request, WayIn::Privilege, name)?;
        }
        entry.position = msg.position.clone().filter(|it| matches!(it, Position::Sequence(_)));
    }
    let session = &core.author_of(request)?;
    engine.submit_change(core, Incoming { session, ..request }, session, entry)
}

/// What tells this chat from others in an authenticator: the team's name, and its address or else the start of the cluster's id.
fn name_of_chat(storage: &ReplicatedStorage, core: &Core) -> String {
    let team = Some(storage.people.team_name()).filter(|it| !it.is_empty()).unwrap_or("Roundtable");
    if let Some(url) = core.settings.chat_url.as_deref().and_then(|url| Url::parse(url).ok()) {
        let place = &url[url::Position::BeforeHost..];
        return format!("{team:.32} ({:.64})", place.trim_end_matches('/'));
    }
    let id = core.cluster.fixed_id().map(|it| it.to_string());
    format!("{team:.32} ({:.8})", id.unwrap_or_default())
}

/// Whether only an admin or an operator may ask for `change`.
pub(super) fn is_of_admin(change: &LoginEntry) -> bool {
    matches!(
        change,
        LoginEntry::Require { .. } | LoginEntry::Reset { .. } | LoginEntry::Settle { .. }
    )
}

fn must_be_admin(storage: &ReplicatedStorage, core: &Core, request: Incoming) -> Handled {
    let own = storage.people.own_login(&core.author_of(request)?);
    if request.session.is_empty() || own.is_some_and(|(_, it, _)| it.role == Role::Admin) {
        return Ok(());
    }
    Err(Denial::needs(Role::Admin).of(request.msg))
}

fn show(storage: &ReplicatedStorage, core: &Core, request: Incoming, name: &str) -> Handled {
    let Incoming { session, msg, .. } = request;
    if !storage.is_logged_in(session, name) {
        must_be_admin(storage, core, request)?;
    }
    let unknown = || Denial::NoAccount.of(msg);
    let account = storage.account(name).ok_or_else(unknown)?;
    let shown = LoginAnswer::Shown {
        linked: account.linked.is_some(),
        has_password: account.verifier.is_some(),
        has_factor: account.factor.is_some(),
        needs_factor: account.needs_factor(core.settings.passwords),
        recovery_codes: account.factor.as_ref().map_or(0, |it| it.recovery.len()),
        passwords: core.settings.passwords,
        issuer: core.settings.provider.as_ref().map(|provider| provider.issuer.clone()),
    };
    request.reply(core, Event::Login(shown));
    Ok(())
}

/// The display name of the account with the invitation `token`. A wrong token and an unknown name get the same refusal.
fn invited_as<'a>(
    storage: &'a ReplicatedStorage,
    request: Incoming,
    name: &str,
    token: &str,
) -> Handled<&'a str> {
    let (token, now_ms) = (Token::parse(token), token_time_ms(storage, request.step));
    let account = storage
        .account(name)
        .filter(|account| token.and_then(|token| account.token(&token.id(), now_ms)) == Some(true))
        .ok_or_else(Refusal::wrong_password)?;
    Ok(&account.display_name)
}

fn append(engine: &LogEngine, entry: &mut Message, change: &mut Change) -> bool {
    if engine.is_outdated(entry) {
        *entry = Message::clone(entry).with_content(&LoginEntry::Outdated);
        *change = Change::Login(LoginEntry::Outdated);
    }
    true
}

fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    if done.applied == Effect::Managed {
        engine.managed_at = engine.storage.applied();
        engine.end_invalid_sessions(core, done.step);
        notices::ask_again_for_people(core, done.step);
    }
}

fn answer(engine: &mut LogEngine, core: &mut Core, answer: &Answer, step: &Step) {
    match answer.entry.change() {
        Change::Login(LoginEntry::SignedOn(signed)) => {
            engine.services.sign_on.applied(answer, signed.identity.name.clone(), step);
        }
        Change::Login(LoginEntry::Exchange { old, new, .. }) => {
            move_code::answer(core, answer, *old, new.is_some(), step);
        }
        _ => (account::HANDLER.answer)(engine, core, answer, step),
    }
}
