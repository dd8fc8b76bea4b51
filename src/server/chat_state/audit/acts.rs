//! The acts for the changes of rooms and roles.

use crate::protocol::content::audit::{Act, Record};
use crate::protocol::content::membership::RoomChange;
use crate::protocol::content::{AccessChange, ModeChange, Role, Rule};
use crate::server::chat_state::Account;
use crate::server::chat_state::rooms::membership::MemberChange;

/// `None` for what gives and takes no right.
pub(crate) fn of_member(change: MemberChange, user: &str, room: &str) -> Option<Record> {
    let act = match change {
        MemberChange::Follow(_) | MemberChange::Unfollow => return None,
        MemberChange::Admit(_) => Act::InvitedToRoom,
        MemberChange::Exclude | MemberChange::End => Act::RemovedFromRoom,
        MemberChange::Moderate(true) => Act::MadeModerator,
        MemberChange::Moderate(false) => Act::MadeOrdinaryMember,
    };
    Some(Record::new(act, user, room))
}

pub(crate) fn of_access(change: &AccessChange, room: &str) -> Record {
    let (act, user) = match change {
        AccessChange::Public => (Act::MadePublic, ""),
        AccessChange::Private => (Act::MadePrivate, ""),
        AccessChange::Open => (Act::MadeWritable, ""),
        AccessChange::ReadOnly => (Act::MadeReadOnly, ""),
        AccessChange::Archived => (Act::ArchivedRoom, ""),
        AccessChange::Invite(user) => (Act::InvitedToRoom, &**user),
        AccessChange::Exclude(user) => (Act::RemovedFromRoom, &**user),
    };
    Record::new(act, user, room)
}

/// The acts that add an account with the role of `account`, and that give this role to an existing one.
pub(crate) fn of_role(account: &Account) -> (Act, Act) {
    match account.role {
        Role::Guest if account.is_restricted => {
            (Act::AddedAccountAsRestrictedGuest, Act::GaveRoleRestrictedGuest)
        }
        Role::Guest => (Act::AddedAccountAsGuest, Act::GaveRoleGuest),
        Role::Member => (Act::AddedAccountAsMember, Act::GaveRoleMember),
        Role::Moderator => (Act::AddedAccountAsModerator, Act::GaveRoleModerator),
        Role::Admin => (Act::AddedAccountAsAdmin, Act::GaveRoleAdmin),
    }
}

pub(crate) fn of_room(change: &RoomChange, room: &str) -> Option<Record> {
    let states = [
        (change.private, [Act::SetPublic, Act::SetPrivate]),
        (change.archived, [Act::SetNotArchived, Act::SetArchived]),
        (change.default, [Act::SetNoDefaultRoom, Act::SetDefaultRoom]),
    ];
    let set = states.iter().filter_map(|(is, acts)| Some(acts[usize::from((*is)?)]));
    set.map(|act| Record::new(act, "", room)).reduce(|mut all, next| {
        all.act += &next.act.replace("set {room} to be", ",");
        all.keys.extend(next.keys);
        all
    })
}

pub(crate) fn of_mode(change: &ModeChange, room: &str) -> Option<Record> {
    let (is_set, rule) = match change {
        ModeChange::Moderator(_) | ModeChange::Member(_) => return None,
        ModeChange::OpenTopic => {
            return Some(Record::new(Act::UnlockedTopic, "", room));
        }
        ModeChange::FixedTopic => return Some(Record::new(Act::LockedTopic, "", room)),
        ModeChange::Rule(rule) => (true, rule),
        ModeChange::NoRule(rule) => (false, rule),
    };
    let (set, removed, user) = match rule {
        Rule::InviteOnly => (Act::SetRuleInviteOnly, Act::RemovedRuleInviteOnly, ""),
        Rule::Moderated => (Act::SetRuleModerated, Act::RemovedRuleModerated, ""),
        Rule::Secret => (Act::SetRuleSecret, Act::RemovedRuleSecret, ""),
        Rule::Key(_) => (Act::SetKey, Act::RemovedKey, ""),
        Rule::Limit(_) => (Act::SetLimitUsers, Act::RemovedLimitUsers, ""),
        Rule::Ban(mask) => (Act::SetBan, Act::RemovedBan, &**mask),
        Rule::BanException(mask) => {
            (Act::SetExceptionFromBans, Act::RemovedExceptionFromBans, &**mask)
        }
        Rule::InviteException(mask) => {
            (Act::SetExceptionFromInviteOnly, Act::RemovedExceptionFromInviteOnly, &**mask)
        }
        Rule::Voice(user) => (Act::SetVoice, Act::RemovedVoice, &**user),
        Rule::Invited(user) => (Act::SetInvitation, Act::RemovedInvitation, &**user),
    };
    Some(Record::new(if is_set { set } else { removed }, user, room))
}
