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

use super::{Answer, Committed, Effect, Handler, LogEngine, PLAIN, must_have_rules, room};
use crate::domain::Secret;
use crate::domain::ids::LOBBY;
use crate::domain::ids::Name;
use crate::domain::sentence::text;
use crate::network::ConnId;
use crate::protocol::checks::check_id;
use crate::protocol::content::login::LoginAnswer;
use crate::protocol::content::webhook::{Listed, Webhook, WebhookStatus};
use crate::protocol::content::{AccessChange, AccountContent, NewLogin, OUTDATED, Position, Role};
use crate::protocol::{
    Cause, Change, Content, Entry, Event, Message, RecordType, Refusal, Request,
};
use crate::server::chat_state::accounts::AccountEntry;
use crate::server::chat_state::accounts::factor::FactorProof;
use crate::server::chat_state::accounts::ways_in::WayIn;
use crate::server::chat_state::upgrade::RulesVersion::V0_10;
use crate::server::chat_state::{Account, Denial, ReplicatedStorage};
use crate::server::core::limits::{REQUEST_WORK, TELL_WORK};
use crate::server::core::status::first_page;
use crate::server::core::{Core, Handled, Incoming};
use crate::server::replicated_log::login::password::is_verifier;
use crate::server::replicated_log::login::proof::must_prove;
use crate::server::replicated_log::queries::names;
use crate::server::replicated_log::{keep_while_used, notices};
use crate::server::settings::ClientLimits;
use crate::server::step::Step;

/// The most accounts in one answer.
const ACCOUNTS_TOLD: usize = 100;

pub(super) const HANDLER: Handler = Handler { append, tell, answer, ..PLAIN };

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    order: AccountEntry,
) -> Handled {
    let Incoming { conn, user, msg, step, .. } = request;
    let AccountEntry { change: asked, webhook, restricted, .. } = order;
    let session = &core.author_of(request)?;
    if request.session.is_empty() {
        core.keep_operator(conn, session, step);
    } else {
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
        return Err(Refusal::invalid(text!("only the role guest can be restricted")));
    }
    if let Some(webhook) = &webhook {
        check_webhook(&engine.storage, core, msg, &asked, webhook)?;
        names::must_be_no_title(engine, core, request, &webhook.room)?;
        if webhook.room.as_str() != LOBBY && !names::exists(engine, core, &webhook.room) {
            let text = text!("there is no room {room}; make it first", room = webhook.room);
            return Err(Refusal::invalid(text));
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
            return Err(Denial::TOKEN_OF_PERSON.of(msg));
        }
    }
    if let AccountContent::Access { room, .. } = &asked {
        names::must_be_no_title(engine, core, request, room)?;
    }
    check_deletion(engine, core, request, &asked)?;
    // Last, so that nobody types a password for a change that is refused anyway.
    if let Some((way, owner)) = way_opened_by(&asked) {
        must_prove(engine, core, request, way, owner)?;
    }
    // Others at the same address can use up the allowance. That must not stop an admin, or the closing of a room.
    if let AccountContent::Access { change: AccessChange::Invite(_), .. } = asked
        && !request.session.is_empty()
    {
        core.may_write(session, step)?;
    }
    let content = AccountEntry { change: asked, device: String::new(), webhook, restricted };
    let mut entry = Message::entry(user, &content);
    entry.position = msg.position.clone().filter(|it| matches!(it, Position::Sequence(_)));
    engine.submit_change(core, Incoming { session, ..request }, session, entry)
}

/// Refuses the deletion of a room, or the erasure of an earlier account, that the servers cannot carry out.
fn check_deletion(
    engine: &LogEngine,
    core: &Core,
    request: Incoming,
    asked: &AccountContent,
) -> Handled {
    match asked {
        AccountContent::DeleteRoom { room } => {
            must_have_rules(V0_10, "deleting a room", &engine.storage)?;
            engine.storage.check_deleting(room).map_err(|denial| denial.of(request.msg))?;
            if !names::exists(engine, core, room) {
                return Err(Refusal::invalid(text!("there is no room {room}", room)));
            }
        }
        AccountContent::EraseFormer { .. } => {
            must_have_rules(V0_10, "erasing an earlier owner of a name", &engine.storage)?;
            if !engine.storage.sites.is_empty() {
                return Err(Refusal::no_change(
                    "sites know an account only by its name, so they cannot erase only an earlier owner",
                ));
            }
        }
        _ => {}
    }
    Ok(())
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
        | A::EraseFormer { .. }
        | A::DeleteRoom { .. }
        | A::Revoke { .. }
        | A::Access { .. }
        | A::List { .. }
        | A::Listed { .. }
        | A::Done => None,
    }
}

fn append(engine: &LogEngine, entry: &mut Message, change: &mut Change) -> bool {
    if engine.is_outdated(entry) || takes_retired_name(engine, change) {
        // It changes nothing then, and tells its server so.
        (entry.content, *change) = (Content::empty(RecordType::Account), Change::OutdatedAccount);
    }
    true
}

/// Leader: whether `change` may make an account with a retired name. The client's server may not have applied the removal yet.
fn takes_retired_name(engine: &LogEngine, change: &Change) -> bool {
    use AccountContent as A;
    let Change::Account(
        AccountEntry { change: A::Add { name, .. }, .. }
        | AccountEntry { change: A::Token { name, .. }, webhook: Some(_), .. },
    ) = change
    else {
        return false;
    };
    let removes = |entry: &Entry| matches!(entry.change(), Change::Account(AccountEntry { change: A::Remove { name: removed } | A::Erase { name: removed }, .. }) if removed == name);
    let mut unapplied = engine.storage.applied() + 1..=engine.log.last();
    engine.storage.people.is_retired(name)
        || unapplied.any(|seq| engine.log.log().read(seq).is_some_and(|entry| removes(&entry)))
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
        room::tell_readers(engine, core, done);
        if let Change::Account(AccountEntry {
            change: AccountContent::DeleteRoom { room }, ..
        }) = done.entry.change()
        {
            keep_while_used(&engine.storage, core, room);
        }
    }
}

fn answer(engine: &mut LogEngine, core: &mut Core, answer: &Answer, step: &Step) {
    let Answer { conn, entry, applied } = answer;
    let is_awaited = entry.sender_id.is_empty() || answer.is_connected(core);
    if is_awaited
        && *applied == Effect::Refused(Denial::AccountExists)
        && let Change::Account(AccountEntry { change: AccountContent::Add { name, .. }, .. }) =
            entry.change()
    {
        let free = engine.storage.people.free_name(name);
        let text = text!("there is an account with this name already; {free} is free", free);
        core.refuse(*conn, &entry.message_id, &Refusal::no_change(text), step);
        return;
    }
    if !is_awaited || answer.refuse(core, &entry.message_id, step) {
        return;
    }
    if *applied == Effect::Nothing {
        let error = Refusal::not_ready(OUTDATED);
        core.refuse(*conn, &entry.message_id, &error.because(Cause::Outdated), step);
    } else {
        let is_login = entry.record_type() == RecordType::Login;
        let done = if is_login {
            Event::Login(LoginAnswer::Done)
        } else {
            Event::Account(AccountContent::Done)
        };
        core.answer(*conn, &entry.message_id, done, step);
    }
}

impl LogEngine {
    /// Queues `entry` for `request`, as a change of the session `author`.
    pub(crate) fn submit_change(
        &mut self,
        core: &mut Core,
        request: Incoming,
        author: &str,
        entry: Message,
    ) -> Handled {
        let Incoming { conn, session, msg, step, .. } = request;
        self.may_forward(author)?;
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
            let change = entry.change();
            matches!(
                change,
                Change::Account(_) | Change::Register(_, Some(FactorProof { replaces: true, .. }))
            ) || matches!(change, Change::Login(login) if super::login::is_of_admin(login))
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
    msg: &Message<Request>,
    change: &AccountContent,
) -> Result<(), Refusal> {
    check_id(msg)?;
    if let AccountContent::Add { login, .. } | AccountContent::Reset { login, .. } = change
        && matches!(login, NewLogin::Verifier(verifier) if !is_verifier(verifier))
    {
        return Err(Refusal::invalid("the verifier is not an Argon2id hash of the usual cost"));
    }
    if let AccountContent::Add { name, .. } = change {
        storage.people.must_not_be_retired(name)?;
    }
    let ClientLimits { accounts_max, rooms_max, .. } = core.config.limits;
    match change {
        AccountContent::Add { .. } if storage.count_accounts() >= accounts_max => {
            let text = text!("there are {count} accounts", count = accounts_max);
            Err(Refusal::limit_of(text, "--accounts-max"))
        }
        AccountContent::Access { room, .. }
            if !storage.has_space_for_access_list(room, rooms_max) =>
        {
            let text = text!("{count} rooms have an access list", count = rooms_max);
            Err(Refusal::limit_of(text, "--rooms-max"))
        }
        AccountContent::Revoke { token: Some(digits), .. } if digits.len() > 32 => {
            Err(Refusal::invalid("the id of a token has 32 digits"))
        }
        AccountContent::Add { name, .. } if storage.is_erasing(name) => Err(Refusal::invalid(
            text!("the messages of this name are still being deleted; try again soon"),
        )),
        AccountContent::Listed { .. } | AccountContent::Done => {
            Err(Refusal::invalid("this content is an answer; send a request"))
        }
        _ => Ok(()),
    }
}

/// Checks what the `change` that adds `webhook` also does: it may add an account, and it invites that to the room.
fn check_webhook(
    storage: &ReplicatedStorage,
    core: &Core,
    msg: &Message<Request>,
    change: &AccountContent,
    webhook: &Webhook,
) -> Handled {
    let AccountContent::Token { name, token } = change.clone() else {
        return Err(Refusal::invalid("a webhook can only be given with a new token"));
    };
    match storage.account(&name) {
        Some(account) if account.takes_webhooks() => {}
        Some(_) => {
            let text = text!(
                "the account {name} is already used for something else; choose another name",
                name
            );
            return Err(Refusal::invalid(text));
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
    check_change(storage, core, msg, &AccountContent::Access { room, change })
}

fn list_accounts(storage: &ReplicatedStorage, core: &mut Core, request: Incoming, after: &str) {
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
    request.reply(
        core,
        Event::Accounts(Listed {
            webhooks: webhooks.collect(),
            accounts,
            next,
            restricted,
            logins,
        }),
    );
}

impl Core {
    /// The session under which the change that `request` asks for is forwarded. Without a session, it must come from an operator.
    pub(crate) fn author_of(&self, request: Incoming) -> Result<String, Refusal> {
        match request.session {
            "" if request.is_of_operator(self) => Ok(operator_session(self, request.conn)),
            "" => Err(Refusal::key_needed()),
            session => Ok(session.into()),
        }
    }
}

/// The session under which the changes of an operator are forwarded. No client can have it.
pub(crate) fn operator_session(core: &Core, conn: ConnId) -> String {
    Secret::id_without(&format!("operator {} {}", core.config.incarnation, conn.0))
}
