//! The words for the changes of rooms and roles.

use crate::domain::content::audit::Record;
use crate::domain::content::membership::RoomChange;
use crate::domain::content::{AccessChange, ModeChange, Rule};
use crate::server::chat_state::Account;
use crate::server::chat_state::rooms::membership::MemberChange;

pub(crate) const SUCCESSION: &str = "left {room} without a moderator, so {user} became one";
const INVITATION: &str = "invited {user} to {room}";
const REMOVAL: &str = "removed {user} from {room}";

/// `None` for what gives and takes no right.
pub(crate) fn of_member(change: MemberChange, user: &str, room: &str) -> Option<Record> {
    let act = match change {
        MemberChange::Follow(_) | MemberChange::Unfollow => return None,
        MemberChange::Admit(_) => INVITATION,
        MemberChange::Exclude | MemberChange::End => REMOVAL,
        MemberChange::Moderate(true) => "made {user} a moderator of {room}",
        MemberChange::Moderate(false) => "made {user} an ordinary member of {room}",
    };
    Some(Record::new(act, user, room))
}

pub(crate) fn of_access(change: &AccessChange, room: &str) -> Record {
    let (act, user) = match change {
        AccessChange::Public => ("made {room} public", ""),
        AccessChange::Private => ("made {room} private", ""),
        AccessChange::Open => ("made {room} writable", ""),
        AccessChange::ReadOnly => ("made {room} read-only", ""),
        AccessChange::Archived => ("archived {room}", ""),
        AccessChange::Invite(user) => (INVITATION, &**user),
        AccessChange::Exclude(user) => (REMOVAL, &**user),
    };
    Record::new(act, user, room)
}

/// The role of `account`, as a record names it.
pub(crate) fn role_of(account: &Account) -> String {
    format!("{}{}", if account.is_restricted { "restricted " } else { "" }, account.role)
}

pub(crate) fn of_room(change: &RoomChange, room: &str) -> Option<Record> {
    let states = [
        (change.private, ["public", "private"]),
        (change.archived, ["not archived", "archived"]),
        (change.default, ["no default room", "a default room"]),
    ];
    let set: Vec<_> =
        states.iter().filter_map(|(is, words)| Some(words[usize::from((*is)?)])).collect();
    (!set.is_empty())
        .then(|| Record::new(format!("set {{room}} to be {}", set.join(", ")), "", room))
}

pub(crate) fn of_mode(change: &ModeChange, room: &str) -> Option<Record> {
    let (verb, rule) = match change {
        ModeChange::Moderator(_) | ModeChange::Member(_) => return None,
        ModeChange::OpenTopic => {
            return Some(Record::new("unlocked the topic of {room}", "", room));
        }
        ModeChange::FixedTopic => return Some(Record::new("locked the topic of {room}", "", room)),
        ModeChange::Rule(rule) => ("set", rule),
        ModeChange::NoRule(rule) => ("removed", rule),
    };
    let (what, user) = match rule {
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
    Some(Record::new(format!("{verb} {what} in {{room}}"), user, room))
}
