//! The words for each entry that the trail records.

use crate::domain::content::audit::Record;
use crate::domain::content::home::TeamChange;
use crate::domain::content::import::ImportItem;
use crate::domain::content::membership::RoomChange;
use crate::domain::content::{
    AccessChange, AccountContent, Invite, Kick, Mode, ModeChange, Naming, Role, Rule,
};
use crate::domain::{Kind, Message, TokenId};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::imports::item_of;
use crate::server::chat_state::people::accounts::AccountEntry;
use crate::server::chat_state::people::accounts::logins::LoginEntry;

pub(crate) const ERASURE: &str = "removed the account {user} with its messages";
const INVITATION: &str = "invited {user} to {room}";
const REMOVAL: &str = "removed {user} from {room}";

/// The record of `entry`, which has changed `state`.
pub(crate) fn of(state: &ReplicatedStorage, entry: &Message) -> Option<Record> {
    let (content, room) = (&entry.content, &entry.room_id);
    match entry.kind() {
        Kind::Account => of_account(content.parse().ok()?, entry.sender_id.is_empty()),
        Kind::Login => of_login(content.parse().ok()?),
        Kind::Mode => Some(of_mode(content.parse::<Mode>().ok()?.change, room)),
        Kind::Kick => Some(Record::new(REMOVAL, &content.parse::<Kick>().ok()?.user, room)),
        Kind::Room => of_room(&content.parse().ok()?, room),
        Kind::Invite => {
            let Invite { user, remove } = content.parse().ok()?;
            let is_right = !state.may_read("", room) || state.people.is_restricted(&user);
            is_right.then(|| Record::new(if remove { REMOVAL } else { INVITATION }, &user, room))
        }
        Kind::Person => {
            let user =
                content.parse::<Naming>().ok()?.user.filter(|it| **it != *entry.sender_id)?;
            Some(Record::new("changed the profile of {user}", &user, ""))
        }
        Kind::Team => {
            let act = match content.parse().ok()? {
                TeamChange::Name { .. } => "named the team".into(),
                TeamChange::Invite { uses, .. } => format!("made an invitation for up to {uses}"),
                TeamChange::Revoke { .. } => "revoked an invitation for many".into(),
            };
            Some(Record::new(act, "", ""))
        }
        Kind::Import => match item_of(entry)? {
            // A record for each account would push out all others.
            ImportItem::Person(it) if !it.exists && it.role > Role::Member => Some(Record::new(
                format!("imported the account {{user}} as {}", it.role),
                &it.name,
                "",
            )),
            _ => None,
        },
        _ => None,
    }
}

fn of_login(entry: LoginEntry) -> Option<Record> {
    let (act, name) = match entry {
        LoginEntry::Require { name, required: true } => {
            ("required a second factor of {user}", name)
        }
        LoginEntry::Require { name, .. } => ("made the second factor of {user} optional", name),
        LoginEntry::Reset { name } => ("reset the second factor of {user}", name),
        _ => return None,
    };
    Some(Record::new(act, &name, ""))
}

/// A server appends the logins and logouts of browsers as an operator would. They are left out.
fn of_account(entry: AccountEntry, is_of_operator: bool) -> Option<Record> {
    use AccountContent as A;
    let of = |act: &str, name: &str| Some(Record::new(act, name, ""));
    let restricted = if entry.restricted { "restricted " } else { "" };
    let is_lasting =
        |digits: &str| serde_json::from_value(digits.into()).is_ok_and(TokenId::is_lasting);
    match entry.change {
        A::Token { token, .. } if is_of_operator && token.id.is_lasting() => None,
        A::Revoke { token: Some(digits), .. } if is_of_operator && is_lasting(&digits) => None,
        A::Add { name, role, .. } => {
            of(&format!("added the account {{user}} as {restricted}{role}"), &name)
        }
        A::Role { name, role } => of(&format!("gave {{user}} the role {restricted}{role}"), &name),
        A::Reset { name, .. } => of("reset the password of {user}", &name),
        A::Disable { name, disabled: true } => of("disabled {user}", &name),
        A::Disable { name, .. } => of("enabled {user}", &name),
        A::Remove { name } => of("removed the account {user}", &name),
        A::Erase { name } => of(ERASURE, &name),
        A::Token { name, .. } => match entry.webhook {
            Some(webhook) => {
                Some(Record::new("made a webhook for {user} in {room}", &name, &webhook.room))
            }
            None => of("made a token for {user}", &name),
        },
        A::Revoke { name, token: Some(_) } => of("revoked a token of {user}", &name),
        A::Revoke { name, .. } => of("revoked all tokens of {user}", &name),
        A::Access { room, change } => {
            let (act, user) = match &change {
                AccessChange::Public => ("made {room} public", ""),
                AccessChange::Private => ("made {room} private", ""),
                AccessChange::Open => ("made {room} writable", ""),
                AccessChange::ReadOnly => ("made {room} read-only", ""),
                AccessChange::Archived => ("archived {room}", ""),
                AccessChange::Invite(user) => (INVITATION, &**user),
                AccessChange::Exclude(user) => (REMOVAL, &**user),
            };
            Some(Record::new(act, user, &room))
        }
        A::List { .. } | A::Listed { .. } | A::Done => None,
    }
}

fn of_room(change: &RoomChange, room: &str) -> Option<Record> {
    let states = [
        (change.private, ["public", "private"]),
        (change.archived, ["not archived", "archived"]),
        (change.default, ["no default room", "a default room"]),
    ];
    let set: Vec<_> =
        states.iter().filter_map(|(is, words)| Some(words[usize::from((*is)?)])).collect();
    (!change.leave && !change.is_new && !set.is_empty())
        .then(|| Record::new(format!("set {{room}} to be {}", set.join(", ")), "", room))
}

fn of_mode(change: ModeChange, room: &str) -> Record {
    let (verb, rule) = match change {
        ModeChange::Moderator(user) => {
            return Record::new("made {user} a moderator of {room}", &user, room);
        }
        ModeChange::Member(user) => {
            return Record::new("made {user} an ordinary member of {room}", &user, room);
        }
        ModeChange::OpenTopic => return Record::new("unlocked the topic of {room}", "", room),
        ModeChange::FixedTopic => return Record::new("locked the topic of {room}", "", room),
        ModeChange::Rule(rule) => ("set", rule),
        ModeChange::NoRule(rule) => ("removed", rule),
    };
    let (what, user) = match &rule {
        Rule::InviteOnly => ("the rule invite-only", ""),
        Rule::Moderated => ("the rule moderated", ""),
        Rule::Secret => ("the rule secret", ""),
        Rule::Key(_) => ("a key", ""),
        Rule::Limit(_) => ("a limit of users", ""),
        Rule::Ban(mask) => ("a ban of {user}", &**mask),
        Rule::BanException(mask) => ("an exception from bans for {user}", &**mask),
        Rule::InviteException(mask) => ("an exception from invite-only for {user}", &**mask),
        Rule::Voice(user) => ("a voice for {user}", &**user),
        Rule::Invited(user) => ("an invitation for {user}", &**user),
    };
    Record::new(format!("{verb} {what} in {{room}}"), user, room)
}
