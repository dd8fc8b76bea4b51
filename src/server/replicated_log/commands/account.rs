//! ACCOUNT: how admins and operators manage accounts through any server.
//!
//! ```text
//!   roundtable user add bob      n2                                leader
//!          │─ ACCOUNT add bob ──▶│─ ACCOUNT add bob, forwarded ───▶│ an entry of the log
//!          │◀─ ACCOUNT done ─────│◀─ committed ────────────────────│
//!                                └ every server applies it, and ends the sessions that may not stay
//! ```
//!
//! An operator proves the cluster's key. Where there is none, it must be on the same machine as the server, and no proxy. An admin is
//! a client whose account has that role. Whether an admin may make a change is decided when the entry is applied, so a
//! change that was committed before counts.

use std::borrow::Cow;

use super::own_login::{LinkRequest, permit_link};
use super::{Answer, Committed, Effect, Handler, LogEngine, PLAIN};
use crate::domain::content::{
    AccessChange, AccountContent, NewLogin, OUTDATED, OwnLogin, Position, Role,
};
use crate::domain::ids::LOBBY;
use crate::domain::ids::Name;
use crate::domain::refusal_text::text;
use crate::domain::request_checks::{check_id, invalid, parse, tag_of};
use crate::domain::webhook::{Listed, Webhook, WebhookStatus};
use crate::domain::{Cause, Content, Entry, Kind, Message, RefusedRequest, RequestError, Secret};
use crate::network::ConnId;
use crate::server::chat_state::accounts::AccountEntry;
use crate::server::chat_state::accounts::factor::FactorProof;
use crate::server::chat_state::accounts::ways_in::WayIn;
use crate::server::chat_state::{Account, Change, Denial, ReplicatedStorage};
use crate::server::core::limits::{REQUEST_WORK, TELL_WORK};
use crate::server::core::status::first_page;
use crate::server::core::{Core, Handled, Request};
use crate::server::replicated_log::login::password::is_verifier;
use crate::server::replicated_log::login::proof::must_prove;
use crate::server::replicated_log::notices;
use crate::server::replicated_log::queries::names;
use crate::server::settings::ClientLimits;
use crate::server::step::Step;

/// The most accounts in one answer.
const ACCOUNTS_TOLD: usize = 100;

pub(super) const HANDLER: Handler = Handler { request, append, tell, answer, ..PLAIN };

/// The content of an ACCOUNT request.
enum AccountRequest {
    OwnLogin(OwnLogin),
    Link(LinkRequest),
    Manage(AccountEntry),
}

impl AccountRequest {
    fn of(msg: &Message) -> Result<Self, RequestError> {
        match &*tag_of(msg)? {
            "own" | "remember" | "devices" | "forget" => parse(msg).map(Self::OwnLogin),
            "link" => parse(msg).map(Self::Link),
            _ => parse(msg).map(Self::Manage),
        }
    }
}

fn request(engine: &mut LogEngine, core: &mut Core, request: Request) -> Handled {
    let Request { conn, user, msg, step, .. } = request;
    let AccountEntry { change: asked, webhook, restricted, .. } = match AccountRequest::of(msg)? {
        AccountRequest::OwnLogin(asked) => return engine.handle_own_login(core, request, asked),
        AccountRequest::Link(asked) => return permit_link(engine, core, request, asked),
        AccountRequest::Manage(order) => order,
    };
    let session = &core.author_of(request)?;
    if !request.session.is_empty() {
        engine.storage.people.check_request(session, &asked).map_err(|it| it.of(msg))?;
    }
    if let AccountContent::List { after } = asked {
        // On a server that lags, the list would be old, and the admin's rights may have ended.
        engine.must_be_current(&conn.to_string(), msg)?;
        list_accounts(&engine.storage, core, request, after.as_deref().unwrap_or_default());
        return Ok(());
    }
    check_change(&engine.storage, core, msg, &asked)?;
    if restricted
        && !matches!(
            asked,
            AccountContent::Add { role: Role::Guest, .. }
                | AccountContent::Role { role: Role::Guest, .. }
        )
    {
        return Err(text!("only the role guest can be restricted").invalid(&msg.message_id).into());
    }
    if let Some(webhook) = &webhook {
        check_webhook(&engine.storage, core, msg, &asked, webhook)?;
        names::must_be_no_title(engine, core, request, &webhook.room)?;
        if webhook.room.as_str() != LOBBY && !names::exists(engine, core, &webhook.room) {
            let text = text!("there is no room {room}; make it first", room = webhook.room);
            return Err(text.invalid(&msg.message_id).into());
        }
    }
    if let AccountContent::Token { name, token } = &asked
        && !request.session.is_empty()
    {
        // The account may just have got its password at another server.
        engine.must_be_current(&conn.to_string(), msg)?;
        let is_imported = |it: &Account| engine.storage.imports.has_account(it.since);
        if engine
            .storage
            .account(name)
            .is_some_and(|it| !it.takes_token_from_admin(token.id, is_imported(it)))
        {
            return Err(Denial::TOKEN_OF_PERSON.of(msg).into());
        }
    }
    if let AccountContent::Access { room, .. } = &asked {
        names::must_be_no_title(engine, core, request, room)?;
    }
    // Last, so that nobody types a password for a change that is refused anyway.
    if let Some((way, owner)) = way_opened_by(&asked) {
        must_prove(engine, core, request, way, owner)?;
    }
    // Others at the same address can use up the allowance. That must not stop an admin, or the closing of a room.
    if let AccountContent::Access { change: AccessChange::Invite(_), .. } = asked
        && !request.session.is_empty()
    {
        core.may_write(session, &msg.message_id, step)?;
    }
    let content = AccountEntry { change: asked, device: String::new(), webhook, restricted };
    let mut entry = Message::of(Kind::Account, user).with_content(&content);
    entry.position = msg.position.clone().filter(|it| matches!(it, Position::Sequence(_)));
    engine.submit_change(core, Request { session, ..request }, session, entry)
}

/// The way in that `change` opens, and the account to which that leads. There is no default, so a new change needs a row.
fn way_opened_by(change: &AccountContent) -> Option<(WayIn, &Name)> {
    use AccountContent as A;
    match change {
        A::Add { name, .. } | A::Reset { name, .. } => Some((WayIn::Link, name)),
        A::Token { name, .. } => Some((WayIn::AdminToken, name)),
        A::Role { name, role } => (*role == Role::Admin).then_some((WayIn::Privilege, name)),
        A::Disable { name, disabled } => (!disabled).then_some((WayIn::Privilege, name)),
        A::Remove { .. }
        | A::Erase { .. }
        | A::Revoke { .. }
        | A::Access { .. }
        | A::List { .. }
        | A::Listed { .. }
        | A::Done => None,
    }
}

fn append(engine: &LogEngine, entry: &mut Cow<Message>, change: &mut Change) -> bool {
    if engine.is_outdated(entry) {
        // It changes nothing then, and tells its server so.
        (entry.to_mut().content, *change) = (Content::Empty, Change::OutdatedAccount);
    }
    true
}

fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    if done.applied == Effect::Managed {
        engine.managed_at = engine.storage.applied();
        // A browser's login adds a token, which ends no session and is no news. A webhook may be a new account.
        if !matches!(
            done.entry.change(),
            Change::Account(AccountEntry {
                change: AccountContent::Token { .. },
                webhook: None,
                ..
            })
        ) {
            engine.end_invalid_sessions(core, done.step);
            notices::ask_again_for_people(core, done.step);
        }
    }
}

fn answer(_: &mut LogEngine, core: &mut Core, answer: &Answer, step: &Step) {
    let Answer { conn, entry, applied } = answer;
    let is_awaited = entry.sender_id.is_empty() || answer.is_connected(core);
    if !is_awaited || answer.refuse(core, &entry.message_id, step) {
        return;
    }
    let message_id = entry.message_id.clone();
    if *applied == Effect::Nothing {
        let error = RequestError::NotReady { message_id, reason: OUTDATED.into() };
        core.refuse(*conn, error.because(Cause::Outdated), step);
    } else {
        let done = Message::of(entry.kind(), core.server_id.as_str()).with_id(message_id);
        step.cm.send_to_conn(*conn, &done.with_content(&AccountContent::Done).to_frame());
    }
}

impl LogEngine {
    /// Queues `entry` for `request`, as a change of the session `author`.
    pub(crate) fn submit_change(
        &mut self,
        core: &mut Core,
        request: Request,
        author: &str,
        entry: Message,
    ) -> Handled {
        let Request { conn, session, msg, step, .. } = request;
        self.may_forward(author, &msg.message_id)?;
        core.note_written(session, 1, 0, step);
        self.forward(conn, author, entry.with_id(&msg.message_id), step);
        // Each server then notifies each client that follows all people.
        let told = core.told_of_all_people.len() * (1 + core.servers.len());
        core.charge(conn, REQUEST_WORK + told as u64 * TELL_WORK, step);
        Ok(())
    }

    /// Leader: whether `entry` names a position in the log, and accounts were changed after it. A stranger who relays an operator's
    /// encrypted request can hold it back, and deliver it after the operator has repeated it and has changed the account again.
    pub(crate) fn is_outdated(&self, entry: &Message) -> bool {
        let Some(Position::Sequence(known)) = entry.position else { return false };
        let is_change = |entry: &Entry| {
            let change = Change::of(entry);
            matches!(
                &change,
                Change::Account(_) | Change::Register(_, Some(FactorProof { replaces: true, .. }))
            ) || matches!(&change, Change::Login(login) if super::login::is_of_admin(login))
        };
        let mut waiting = self.storage.applied().max(known) + 1..=self.log.last();
        self.managed_at > known
            || waiting.any(|seq| self.log.log().read(seq).is_none_or(|it| is_change(&it)))
    }
}

/// Refuses a change that no server should apply.
fn check_change(
    storage: &ReplicatedStorage,
    core: &Core,
    msg: &Message,
    change: &AccountContent,
) -> Result<(), RefusedRequest> {
    check_id(msg)?;
    if let AccountContent::Add { login, .. } | AccountContent::Reset { login, .. } = change
        && matches!(login, NewLogin::Verifier(verifier) if !is_verifier(verifier))
    {
        return Err(invalid(msg, "the verifier is not an Argon2id hash of the usual cost").into());
    }
    let ClientLimits { accounts_max, rooms_max, .. } = core.config.limits;
    match change {
        AccountContent::Add { .. } if storage.count_accounts() >= accounts_max => {
            let text = text!("there are {count} accounts", count = accounts_max);
            Err(RefusedRequest::limit(&msg.message_id, text, "--accounts-max"))
        }
        AccountContent::Access { room, .. }
            if !storage.has_space_for_access_list(room, rooms_max) =>
        {
            let text = text!("{count} rooms have an access list", count = rooms_max);
            Err(RefusedRequest::limit(&msg.message_id, text, "--rooms-max"))
        }
        AccountContent::Revoke { token: Some(digits), .. } if digits.len() > 32 => {
            Err(invalid(msg, "the id of a token has 32 digits").into())
        }
        AccountContent::Add { name, .. } if storage.is_erasing(name) => {
            Err(text!("the messages of this name are still being deleted; try again soon")
                .invalid(&msg.message_id))
        }
        AccountContent::Listed { .. } | AccountContent::Done => {
            Err(invalid(msg, "this content is an answer; send a request").into())
        }
        _ => Ok(()),
    }
}

/// Checks what the `change` that adds `webhook` also does: it may add an account, and it invites that to the room.
fn check_webhook(
    storage: &ReplicatedStorage,
    core: &Core,
    msg: &Message,
    change: &AccountContent,
    webhook: &Webhook,
) -> Handled {
    let AccountContent::Token { name, token } = change.clone() else {
        return Err(invalid(msg, "a webhook can only be given with a new token").into());
    };
    match storage.account(&name) {
        Some(account) if account.takes_webhooks() => {}
        Some(_) => {
            let text = text!(
                "the account {name} is already used for something else; choose another name",
                name
            );
            return Err(text.invalid(&msg.message_id).into());
        }
        None => {
            let (name, login) = (name.clone(), NewLogin::Invitation(token));
            check_change(
                storage,
                core,
                msg,
                &AccountContent::Add { name, role: Role::Member, login },
            )?;
        }
    }
    let (room, change) = (webhook.room.clone(), AccessChange::Invite(name));
    Ok(check_change(storage, core, msg, &AccountContent::Access { room, change })?)
}

fn list_accounts(storage: &ReplicatedStorage, core: &mut Core, request: Request, after: &str) {
    let found = storage.accounts_after(after, ACCOUNTS_TOLD + 1);
    let (accounts, has_more) = first_page(found.map(|(name, it)| it.status(name)), ACCOUNTS_TOLD);
    let last = accounts.last().filter(|_| has_more);
    let next = last.and_then(|account| account.name.parse::<Name>().ok());
    core.charge_told(request.conn, accounts.len(), request.step);
    let listed = storage.accounts_after(after, accounts.len());
    let webhooks = listed.flat_map(|(name, account)| {
        account.webhooks().map(|(id, it)| WebhookStatus {
            name: name.clone(),
            room: it.room.clone(),
            id,
        })
    });
    let restricted = accounts
        .iter()
        .map(|it| it.name.clone())
        .filter(|it| storage.people.is_restricted(it))
        .collect();
    let listed = storage.accounts_after(after, accounts.len());
    let logins =
        listed.filter_map(|(name, it)| Some((name.clone(), it.way_in()?.into()))).collect();
    request
        .reply(core, &Listed { webhooks: webhooks.collect(), accounts, next, restricted, logins });
}

impl Core {
    /// The session under which the change that `request` asks for is forwarded. Without a session, it must come from an operator.
    pub(crate) fn author_of(&self, request: Request) -> Result<String, RequestError> {
        match request.session {
            "" if request.is_of_operator(self) => Ok(operator_session(self, request.conn)),
            "" => Err(RequestError::KeyNeeded),
            session => Ok(session.into()),
        }
    }
}

/// The session under which the changes of an operator are forwarded. No client can have it.
pub(crate) fn operator_session(core: &Core, conn: ConnId) -> String {
    Secret::id_without(&format!("operator {} {}", core.config.incarnation, conn.0))
}
