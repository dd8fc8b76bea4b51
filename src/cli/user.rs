//! `roundtable user`: manages accounts. An admin can use the same commands in the chat, as `/user …`.
//!
//! Passwords and tokens stay here. The servers get only the hash of a password, and the id of a token. An account that is
//! created in the chat, or with `--invite`, has an invitation instead of a password: a token that works once.

pub(super) mod mail;
pub(super) mod naming;
mod webhook;

use std::collections::BTreeMap;
use std::path::Path;

use clap::{Args, CommandFactory as _, FromArgMatches as _, Parser};
use serde::Serialize;

use super::args::user::{Owner, RESTRICTED, is_restricted};
use super::args::{AccountCommand, AddOptions, Format, UserOptions};
use super::connect::{Servers, failure, operator};
use super::output::{json_line, note, show};
use super::page_link::page_at;
use super::render::{columns, local};
use super::{Outcome, names, page_link, text_of, warn};
use crate::client::status_query::{restricted, set_display_name};
use crate::client::{ChatClient, QueryError, fetch_status};
use crate::domain::ids::Name;
use crate::domain::input::name::{has_uncertain_reading, new_user};
use crate::domain::visible::{visible, visible_lines};
use crate::domain::{Token, UserId};
use crate::error::StartError;
use crate::protocol::content::webhook::Listed;
use crate::protocol::content::{
    AccountContent, AccountStatus, Naming, NewLogin, NewToken, TokenStatus,
};

/// How long an invitation is valid.
pub(super) const INVITATION_MS: u64 = 7 * 24 * 60 * 60 * 1000;
/// What is said before the link of an invitation.
pub(super) const SEND_LINK: &str = "Send this link. It works once, within 7 days:";
/// The shown digits of a token's id.
const ID_DIGITS: usize = 8;

/// A request to the servers, and the token that it makes valid.
pub(super) struct Order {
    /// The request.
    pub(super) request: AccountContent,
    /// The token, with a sentence about it.
    pub(super) token: Option<(Token, String)>,
    /// Whether the guest in the request is a restricted one.
    pub(super) is_restricted: bool,
}

impl Order {
    /// What an admin who uses `client` has to pass on.
    pub(super) fn lines_for(&self, client: &ChatClient) -> Vec<String> {
        let Some((token, about)) = &self.token else { return Vec::new() };
        let link = link_of(&self.request, token, || {
            let (known, tls) = (client.known_servers(), client.tls());
            let living = known.iter().find(|it| fetch_status(it, "", tls).is_ok());
            page_at(living.or(known.first()).map_or("", String::as_str), tls)
        });
        let link = link.map(|link| format!("{SEND_LINK} {}", visible_lines(&link)));
        link.into_iter().chain([format!("{about} {}", token.reveal())]).collect()
    }
}

/// The link for the invitation `code` that `request` makes valid, if it does.
fn link_of(
    request: &AccountContent,
    code: &Token,
    page: impl FnOnce() -> String,
) -> Option<String> {
    let (AccountContent::Add { name, .. } | AccountContent::Reset { name, .. }) = request else {
        return None;
    };
    Some(page_link::invitation(&page(), name, code))
}

/// Executes the command.
pub(crate) fn manage(args: UserOptions) -> Result<Outcome, StartError> {
    let (servers, mut what) = (Servers::find(&args.connect)?, args.what);
    find_names(&mut what, &args.typed, &servers)?;
    if args.mail.is_some() {
        make_invitation(&mut what)?;
        mail::check(&servers)?;
    }
    let naming = match &mut what {
        AccountCommand::List => return list(args.format, &servers),
        AccountCommand::Move { names, to } => {
            return super::site::moves::move_users(names, to, &servers);
        }
        AccountCommand::Add { name, options, .. } => choose_names(name, options.clone(), &servers)?,
        _ => None,
    };
    let warning = name_warning(&what, &servers)?;
    if let AccountCommand::Add { name, options: AddOptions { webhook: Some(room), .. }, .. } = what
    {
        webhook::add(&name, room, &servers, operator(&args.connect), args.page_url)?;
        name_account(naming, warning, &servers);
        return Ok(Outcome::Done);
    }
    let new_password = |name: &Name| new_verifier(name, args.new_password_file.as_deref());
    let mut asked = String::new();
    let secret = new_secret()?;
    let mut execute = |what| {
        let has_role = matches!(what, AccountCommand::Add { .. } | AccountCommand::Role { .. });
        let order = order(what, secret.clone(), new_password)?;
        let mut operator = operator(&args.connect);
        let answer = servers.ask(|address, tls| {
            address.clone_into(&mut asked);
            if has_role && args.is_restricted {
                return operator.change_account(address, restricted(order.request.clone()), tls);
            }
            operator.accounts(address, &order.request, tls)
        });
        answer.map(|_| order).map_err(|error| failure(&error, &operator, "user list"))
    };
    if let AccountCommand::Add { name, role, options, .. } = what.clone()
        && options.bot
    {
        // An account begins with a password or an invitation. The token has the same secret, and so replaces the invitation.
        execute(AccountCommand::Add { name: name.clone(), role, invite: true, options })?;
        what = AccountCommand::Token { name, lasts_ms: None };
    }
    let Order { request, token, .. } = execute(what)?;
    name_account(naming, warning, &servers);
    if let Some(email) = args.mail
        && let AccountContent::Add { name, .. } | AccountContent::Reset { name, .. } = &request
    {
        mail::invite(&servers, &mut operator(&args.connect), name, email)?;
        note!("The servers mail the invitation. If that fails, roundtable explain says why.");
    } else if let Some((token, about)) = &token {
        let page = || args.page_url.unwrap_or_else(|| page_at(&asked, servers.tls.as_ref()));
        if let Some(link) = link_of(&request, token, page) {
            note!("{SEND_LINK}\n\n  {}\n", visible_lines(&link));
        }
        // Scripts read the token alone from the standard output.
        note!("{about}");
        show!("{}\n", token.reveal());
    }
    Ok(Outcome::Done)
}

/// Makes `what` an invitation, as `--mail` implies.
fn make_invitation(what: &mut AccountCommand<AddOptions>) -> Result<(), StartError> {
    let (AccountCommand::Passwd { invite, .. }
    | AccountCommand::Add {
        invite, options: AddOptions { bot: false, webhook: None, .. }, ..
    }) = what
    else {
        return Err(StartError::Usage("--mail invites a person, with add or passwd".into()));
    };
    *invite = true;
    Ok(())
}

fn list(format: Format, servers: &Servers) -> Result<Outcome, StartError> {
    let Listed { accounts, webhooks, restricted, logins, .. } = accounts(servers)?;
    if format == Format::Json {
        show!("{}", json_of(&accounts, &restricted));
        return Ok(Outcome::Done);
    }
    let logins = logins
        .into_iter()
        .chain(super::site::moves::elsewhere(accounts.iter().map(|it| &it.name), servers))
        .collect();
    let tables = table_with(&accounts, &restricted, &logins) + &webhook::table(&webhooks);
    show!("{}", visible_lines(&tables));
    Ok(Outcome::Done)
}

/// Replaces a title or the display name `typed` in `what` by its id.
fn find_names(
    what: &mut AccountCommand<AddOptions>,
    typed: &str,
    servers: &Servers,
) -> Result<(), StartError> {
    match what {
        AccountCommand::Add {
            options: AddOptions { webhook: Some(room), typed_room, .. }, ..
        } => names::find_known_room(room, typed_room, servers),
        // A second `remove Bob` must not go on to another Bob.
        AccountCommand::Remove { .. } if new_user(typed).is_ok() => Ok(()),
        _ => what.account().map_or(Ok(()), |name| names::find_account(name, typed, servers)),
    }
}

/// Gives the account `name` a new invitation in place of its password, and returns the link. `page` is found out once, if it is not given.
pub(super) fn invite(
    name: &Name,
    servers: &Servers,
    operator: &mut crate::client::Operator,
    page: &mut Option<String>,
) -> Result<String, StartError> {
    let no_password = |_: &Name| Err(StartError::Other("use an invitation".into()));
    let what = AccountCommand::<()>::Passwd { name: name.clone(), invite: true };
    let Order { request, token, .. } = order(what, new_secret()?, no_password)?;
    let page = servers.ask(|address, tls| {
        operator.accounts(address, &request, tls)?;
        Ok(page.get_or_insert_with(|| page_at(address, tls)).clone())
    })?;
    Ok(token.and_then(|(code, _)| link_of(&request, &code, || page)).unwrap_or_default())
}

/// The warning for a new account that has the name of a group.
fn name_warning(
    what: &AccountCommand<AddOptions>,
    servers: &Servers,
) -> Result<Option<String>, StartError> {
    let AccountCommand::Add { name, .. } = what else { return Ok(None) };
    Ok(names::is_group(name, servers)?.then(|| naming::hides_group(name)))
}

/// Gives a new account its display name, if it gets one, and prints the `warning` about its user name.
fn name_account(naming: Option<Naming>, warning: Option<String>, servers: &Servers) {
    if let Some(warning) = warning {
        warn(&warning);
    }
    if let Some(naming) = naming
        && let Err(error) = servers.ask(|address, tls| set_display_name(address, &naming, tls))
    {
        warn(&format!("the account exists, but has no display name: {error}"));
    }
}

/// All accounts and webhooks.
fn accounts(servers: &Servers) -> Result<Listed, QueryError> {
    let (mut all, mut operator) = (Listed::default(), crate::client::Operator::default());
    loop {
        let page =
            servers.ask(|address, tls| operator.list_accounts(address, all.next.clone(), tls))?;
        all.accounts.extend(page.accounts);
        all.webhooks.extend(page.webhooks);
        all.restricted.extend(page.restricted);
        all.logins.extend(page.logins);
        all.next = page.next;
        if all.next.is_none() {
            return Ok(all);
        }
    }
}

/// Settles the user `name` of a new account. Returns the request for its display name, if it gets one.
fn choose_names(
    name: &mut Name,
    add: AddOptions,
    servers: &Servers,
) -> Result<Option<Naming>, StartError> {
    let is_full_name = !add.typed.is_empty() && new_user(&add.typed).is_err();
    let is_chosen = add.user_name.is_some();
    if let Some(chosen) = add.user_name {
        *name = chosen;
    }
    if (is_full_name || is_chosen)
        && let Some(other) = names::free_name(name, servers)?
    {
        return Err(StartError::Other(format!(
            "the user name {name} is taken; for another person, add --user-name {other}"
        )));
    }
    if is_full_name && !is_chosen {
        note!("The user name of {} is {name}; --user-name chooses another.", visible(&add.typed));
        // Released scripts add such names, so the command cannot stop to ask.
        if has_uncertain_reading(&add.typed) {
            note!("That is only one possible reading. Ask the person, and give --user-name.");
        }
    }
    let typed = || naming::display_name(&add.typed).ok().filter(|_| is_full_name || is_chosen);
    let display_name = add.display_name.or_else(typed).filter(|text| !text.is_empty());
    Ok(display_name.map(|display_name| Naming { user: Some(name.clone()), display_name }))
}

/// Parses what an admin typed after `/user`. The error is a text for the user.
pub(super) fn typed(words: &str) -> Result<Order, String> {
    #[derive(Parser)]
    #[command(name = "/user", no_binary_name = true, disable_help_flag = true)]
    struct Typed {
        #[command(subcommand)]
        what: AccountCommand<()>,
    }
    let given = Typed::command().try_get_matches_from(words.split_whitespace());
    let is_restricted = given.iter().filter_map(|it| it.subcommand()).any(|it| is_restricted(it.1));
    let parsed = given.and_then(|given| Typed::from_arg_matches(&given));
    let Typed { what } = parsed.map_err(|error| text_of(&error))?;
    let what = match what {
        // A password would be visible while it is typed.
        AccountCommand::Add { name, role, options, .. } => {
            AccountCommand::Add { name, role, invite: true, options }
        }
        AccountCommand::Passwd { name, .. } => AccountCommand::Passwd { name, invite: true },
        other => other,
    };
    let no_password = |_: &Name| Err(StartError::Other("use an invitation".into()));
    let order = new_secret().and_then(|secret| order(what, secret, no_password));
    Ok(Order { is_restricted, ..order.map_err(|error| error.to_string())? })
}

fn new_secret() -> Result<Token, StartError> {
    let mut bits = [0; 16];
    getrandom::fill(&mut bits)?;
    Ok(Token::new(bits))
}

/// The request for `what`. `secret` becomes its token or invitation. `verifier` asks for the new password of a user, and returns its hash.
fn order(
    what: AccountCommand<impl Args>,
    secret: Token,
    verifier: impl Fn(&Name) -> Result<String, StartError>,
) -> Result<Order, StartError> {
    let token = |lasts_ms| NewToken { id: secret.id(), lasts_ms };
    let login = |name: &Name, invite| {
        if invite {
            return Ok::<_, StartError>(NewLogin::Invitation(token(Some(INVITATION_MS))));
        }
        Ok(NewLogin::Verifier(verifier(name)?.into()))
    };
    let about = match &what {
        AccountCommand::Add { name, invite: true, .. }
        | AccountCommand::Passwd { name, invite: true } => Some(format!(
            "In the terminal client, {name} gives this invitation in place of a password:"
        )),
        AccountCommand::Token { name, .. } => {
            Some(format!("{name} uses this token for the HTTP API, or in place of a password:"))
        }
        _ => None,
    };
    let request = match what {
        AccountCommand::Move { .. } => {
            return Err(StartError::Usage("an operator does this: roundtable user move".into()));
        }
        AccountCommand::List => AccountContent::List { after: None },
        AccountCommand::Add { name, role, invite, .. } => {
            AccountContent::Add { login: login(&name, invite)?, name, role }
        }
        AccountCommand::Passwd { name, invite } => {
            AccountContent::Reset { login: login(&name, invite)?, name }
        }
        AccountCommand::Role { name, role } => AccountContent::Role { name, role },
        AccountCommand::Disable { name } => AccountContent::Disable { name, disabled: true },
        AccountCommand::Enable { name } => AccountContent::Disable { name, disabled: false },
        AccountCommand::Remove { name, messages: false, .. } => AccountContent::Remove { name },
        AccountCommand::Remove { name, owner: Some(Owner::Former), .. } => {
            AccountContent::EraseFormer { name }
        }
        AccountCommand::Remove { name, messages: true, .. } => AccountContent::Erase { name },
        AccountCommand::Token { name, lasts_ms } => {
            AccountContent::Token { name, token: token(lasts_ms) }
        }
        AccountCommand::Revoke { name, token } => AccountContent::Revoke { name, token },
    };
    Ok(Order { request, token: about.map(|about| (secret, about)), is_restricted: false })
}

/// Asks for the new password of `name`, and hashes it.
fn new_verifier(name: &Name, file: Option<&Path>) -> Result<String, StartError> {
    use crate::server::replicated_log::login::password::{HashMemory, Random, verifier_of};
    let password = super::password::chosen(name, file)?;
    let mut salt = Random::default();
    getrandom::fill(&mut salt)?;
    Ok(verifier_of(&password, &salt, &mut HashMemory::default()))
}

/// The accounts as a line of JSON. A restricted one keeps the role `guest`, which scripts know.
fn json_of(accounts: &[AccountStatus], restricted: &[UserId]) -> String {
    #[derive(Serialize)]
    struct Shown<'a> {
        #[serde(flatten)]
        account: &'a AccountStatus,
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        restricted: bool,
    }
    let shown = accounts
        .iter()
        .map(|account| Shown { account, restricted: restricted.contains(&account.name) });
    json_line(&shown.collect::<Vec<_>>())
}

/// The accounts as a table.
pub(super) fn table(accounts: &[AccountStatus], restricted: &[UserId]) -> String {
    table_with(accounts, restricted, &BTreeMap::new())
}

/// The same, with the `logins` that are not just a password.
fn table_with(
    accounts: &[AccountStatus],
    restricted: &[UserId],
    logins: &BTreeMap<UserId, String>,
) -> String {
    let mut rows = vec![["ACCOUNT", "ROLE", "LOGIN", "TOKENS"].map(String::from)];
    for account in accounts {
        let is_invited = account.tokens.iter().any(|token| token.invites);
        let login = match (account.disabled, account.has_password) {
            (true, _) => "disabled",
            _ if let Some(login) = logins.get(&account.name) => login,
            (false, true) => "password",
            (false, false) if is_invited => "invited",
            (false, false) => "-",
        };
        let tokens = account.tokens.iter().filter(|token| !token.invites);
        let tokens: Vec<String> = tokens.map(token_text).collect();
        let tokens = if tokens.is_empty() { "-".into() } else { tokens.join(", ") };
        let is_restricted = restricted.contains(&account.name);
        let role = if is_restricted { RESTRICTED.into() } else { account.role.to_string() };
        rows.push([account.name.to_string(), role, login.into(), tokens]);
    }
    columns(&rows)
}

/// `5d0c1a9e until 2026-12-30`.
fn token_text(token: &TokenStatus) -> String {
    let kind = if token.id.is_lasting() { " browser" } else { "" };
    let id = format!("{:.ID_DIGITS$}{kind}", token.id);
    match token.expires_ms {
        Some(ms) => format!("{id} until {}", local(ms).date()),
        None => id,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::content::Role;

    #[test]
    fn an_admin_types_what_an_operator_writes_in_the_shell() {
        let order = typed("add Bob --role moderator").unwrap();
        let (token, _) = order.token.unwrap();
        let login =
            NewLogin::Invitation(NewToken { id: token.id(), lasts_ms: Some(INVITATION_MS) });
        let (name, role) = ("bob".parse().unwrap(), Role::Moderator);
        assert_eq!(order.request, AccountContent::Add { name, role, login });
        let AccountContent::Token { token, .. } = typed("token bot --for 30d").unwrap().request
        else {
            panic!("a token was asked for")
        };
        assert_eq!(token.lasts_ms, Some(30 * 24 * 60 * 60 * 1000));
        for (wrong, told) in [
            ("", "add"),
            ("add", "<NAME>"),
            ("add bob --role king", "choose guest, member, moderator or admin"),
            ("token bob --for ever", "such as 30d or 12h"),
        ] {
            let error = typed(wrong).err().unwrap();
            assert!(error.contains(told), "{wrong}: {error}");
        }
    }

    #[test]
    fn accounts_are_a_table() {
        let token =
            |invites| TokenStatus { id: Token::new([1; 16]).id(), expires_ms: None, invites };
        let account = |name: &str, tokens| AccountStatus {
            name: name.into(),
            role: Role::Member,
            disabled: false,
            has_password: false,
            tokens,
        };
        let text =
            table(&[account("ann", vec![token(true)]), account("bot", vec![token(false)])], &[]);
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!(lines[1], "ann      member  invited  -");
        let id = Token::new([1; 16]).id().to_string();
        assert_eq!(lines[2], format!("bot      member  -        {}", &id[..8]));
    }
}
