//! TEAM: an admin names the team, or manages its language, logo, emoji, groups, meeting service, slash commands and invitations for many. Whether it is one is decided when the entry is applied.

use super::person::one_line;
use super::{
    Committed, Core, Effect, Handled, Handler, LogEngine, PLAIN, ReplicatedStorage,
    must_have_account,
};
use crate::domain::emoji::{LOGO, own_name};
use crate::domain::ids::Name;
use crate::domain::input::{address::meeting_url, keyword, language::check_tag};
use crate::domain::mentions::{CHANNEL, HERE};
use crate::domain::sentence::{Sentence, sentence, text};
use crate::domain::{Token, TokenId};
use crate::protocol::checks::{check_id, check_name};
use crate::protocol::content::ClientJoin;
use crate::protocol::content::bots::{BUILT_IN_COMMANDS, BotCommand};
use crate::protocol::content::home::{TEAM_BYTES_MAX, TeamChange};
use crate::protocol::content::login::Passwords;
use crate::protocol::{Change, Event, Refusal};
use crate::server::chat_state::accounts::ways_in::WayIn;
use crate::server::chat_state::people::groups::GROUP_MEMBERS_MAX;
use crate::server::core::{Incoming, not_ready};
use crate::server::replicated_log::login::by_address::names_address;
use crate::server::replicated_log::login::proof::must_prove;
use crate::server::replicated_log::login::validity::token_time_ms;
use crate::server::replicated_log::notices;
use crate::server::replicated_log::services::files;

const INVITATION_DAYS_MAX: u64 = 90;
const HINT_BYTES_MAX: usize = 200;
const USES_MAX: u32 = 10_000;
const EMOJI_NAME: &str = sentence!(
    "an emoji needs a name that no standard emoji has, of letters, digits, - and _, and of at most 100 bytes"
);
const NO_PASSWORDS: &str = sentence!(
    "an invitation link for many people needs passwords, and this chat has only single sign-on"
);

pub(super) const HANDLER: Handler = Handler { tell, ..PLAIN };

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    change: TeamChange,
) -> Handled {
    let msg = request.msg;
    check_id(msg)?;
    must_have_account(&engine.storage, request)?;
    let change = match change {
        TeamChange::Name { name } => {
            TeamChange::Name { name: one_line("a team's name", &name, TEAM_BYTES_MAX)? }
        }
        TeamChange::Invite { lasts_ms, uses, .. }
            if !(1..=INVITATION_DAYS_MAX * 86_400_000).contains(&lasts_ms)
                || !(1..=USES_MAX).contains(&uses) =>
        {
            let text = text!(
                "an invitation link must allow 1 to {uses} uses, and expire within {count} days",
                uses = USES_MAX,
                count = INVITATION_DAYS_MAX
            );
            return Err(Refusal::invalid(text));
        }
        TeamChange::Invite { .. } if core.settings.passwords == Passwords::No => {
            return Err(Refusal::invalid(Sentence::fixed(NO_PASSWORDS)));
        }
        TeamChange::Logo { file } => TeamChange::Emoji { name: LOGO.into(), file },
        TeamChange::Emoji { name, file } => TeamChange::Emoji {
            name: own_name(&name).ok_or_else(|| Refusal::invalid(Sentence::fixed(EMOJI_NAME)))?,
            file,
        },
        TeamChange::Command { name, command: BotCommand { bot, hint } } => {
            let hint = one_line("a hint", &hint, HINT_BYTES_MAX)?;
            let name =
                command_name(&name).map_err(|reason| Refusal::invalid(Sentence::fixed(reason)))?;
            TeamChange::Command { name, command: BotCommand { bot, hint } }
        }
        change => tidied(change)?,
    };
    if let TeamChange::Emoji { file, .. } = change
        && let Some(upload) =
            engine.storage.files.upload_of(&engine.storage.people, request.user, file)
        && !files::is_durable(engine, upload)
    {
        return Err(not_ready("a majority does not have the picture yet"));
    }
    if let TeamChange::Group { name, .. } = &change
        && engine.storage.people.group(name).is_none()
    {
        // Old mentions of the account would lead to the group.
        engine.storage.people.must_not_be_retired(&Name::of_old(name))?;
    }
    if let TeamChange::Invite { .. } = change {
        must_prove(engine, core, request, WayIn::Link, "")?;
    }
    engine.submit_note(core, request, request.entry(&change), core.presence.count_users())
}

/// The name of a slash command as it is stored, or what is wrong with it.
fn command_name(typed: &str) -> Result<String, &'static str> {
    let name = keyword(typed).trim_start_matches('/').to_string();
    if BUILT_IN_COMMANDS.split(' ').any(|built_in| built_in == name) {
        return Err(sentence!(
            "the page or the terminal has a command of this name; choose another one"
        ));
    }
    let is_valid = Name::is_valid(&name);
    is_valid
        .then_some(name)
        .ok_or(sentence!("a command has a name like a user name, such as deploy"))
}

/// A group, a meeting service or a language as it is stored, or what is wrong with it.
pub(super) fn tidied(change: TeamChange) -> Result<TeamChange, Refusal> {
    Ok(match change {
        TeamChange::Group { members, .. } if members.len() > GROUP_MEMBERS_MAX => {
            let text = text!("a group has at most {count} members", count = GROUP_MEMBERS_MAX);
            return Err(Refusal::invalid(text));
        }
        TeamChange::Group { name, members } => {
            let name = keyword(&name).trim_start_matches('@').to_string();
            if !Name::is_valid(&name) || [CHANNEL, HERE].contains(&&*name) {
                let text = text!(
                    "a group has a name like a user name, such as on-call, and not channel or here"
                );
                return Err(Refusal::invalid(text));
            }
            TeamChange::Group { name, members }
        }
        TeamChange::Meeting { url } => {
            let text = text!(
                "the meeting service needs an address such as https://meet.example.org/, to which the name of a meeting can be appended"
            );
            let refused =
                |fault| Refusal::invalid(format!("the meeting service {fault}")).saying(text);
            TeamChange::Meeting { url: meeting_url(&url).map_err(refused)? }
        }
        TeamChange::Language { language } => {
            check_tag(&language).map_err(Refusal::invalid)?;
            TeamChange::Language { language }
        }
        change => change,
    })
}

fn tell(_: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    if let Change::Team(change) = done.entry.change()
        && done.applied == Effect::Noted
        && (change.is_for_all()
            || matches!(
                change,
                TeamChange::Language { .. }
                    | TeamChange::LinkPreviews { .. }
                    | TeamChange::Command { .. }
            ))
    {
        notices::ask_all_again(core, Event::HomeChanged, done.step);
    }
}

/// The invitation for many that `join` has in place of a password. Fails if it can make no account with this name.
pub(crate) fn open_invitation(
    storage: &ReplicatedStorage,
    core: &Core,
    request: Incoming,
    join: &ClientJoin,
) -> Result<Option<TokenId>, Refusal> {
    let Incoming { user, msg, step, .. } = request;
    let token = join.password.as_deref().filter(|_| !names_address(msg)).and_then(Token::parse);
    let id = token.map(|token| token.id());
    if id.is_none_or(|id| {
        !storage.people.open_invitations(token_time_ms(storage, step)).contains_key(&id)
    }) {
        return Ok(None);
    }
    check_name("user name", user)?;
    let (text, advice) = if core.settings.passwords == Passwords::No {
        (Sentence::fixed(NO_PASSWORDS), "")
    } else if !storage.people.is_for_newcomers(user) || core.presence.is_online(user) {
        (storage.people.name_is_taken(&Name::of_old(user)), "")
    } else if storage.count_accounts() >= core.config.limits.accounts_max {
        (text!("another account would exceed the limit of this chat"), " (--accounts-max)")
    } else {
        return Ok(id);
    };
    let reason = format!("{text}{advice}");
    let error = Refusal::no_change(reason);
    Err(error.advising(&[advice]).saying(text))
}
