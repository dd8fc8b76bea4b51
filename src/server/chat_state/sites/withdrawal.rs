//! Entries that revoke a right. A queued revocation applies even if the room or account has changed meanwhile.
//!
//! Such an entry waits in the outbox however long its home is away, and no other change overtakes it. If the sender's site finds it
//! allowed, it is *firm*: that site enforces it at once, and again over each record that arrives meanwhile. The home then enforces it even
//! if the sender has lost the right since. So two moderators who remove each other during a cut are both out.
//!
//! A join of a public room, and most invitations to one, bypass the room's queue. A firm removal of that member would undo them later. So
//! they are [refused](Sites::would_undo) while it waits, like any other change that needs the room's home during a cut.
//!
//! A message may reach a person on another way than the outbox. So the record of the sender's site also has the firm entries about
//! accounts, and no later message overtakes that record.

use super::directory::{Class, Subject, Value};
use super::outbox::session_of;
use super::standing::{Site, Standing};
use super::views::Publisher;
use super::{Sites, Stamp};
use crate::domain::UserId;
use crate::protocol::content::{AccessChange, AccountContent, ModeChange, Role, Rule};
use crate::protocol::{Change, Entry, Message, RecordType};
use crate::server::chat_state::files::RESERVED_MS;
use crate::server::chat_state::people::accounts::AccountEntry;
use crate::server::chat_state::rooms::membership::MemberChange;
use crate::server::chat_state::upgrade::RulesVersion::V0_5;
use crate::server::chat_state::{Denial, Effect, People, PeopleEditor, ReplicatedStorage, Rights};
use crate::server::planted::ChatFault;

/// The most entries in the record of a site. Further ones follow as these leave the outbox.
const PUBLISHED_MAX: usize = 200;

pub(super) enum Withdrawal {
    Member(UserId, MemberChange),
    Mode(ModeChange),
    Close {
        is_private: bool,
        is_archived: bool,
    },
    Access(AccessChange),
    /// With whether it is restricted.
    Role(Role, bool),
    /// A removal cannot be undone, so only the account's home makes it.
    Disable {
        removes: bool,
    },
}

/// Whether `rule` makes an exception for somebody, and does not restrict.
fn grants(rule: &Rule) -> bool {
    rule.user().is_some() || matches!(rule, Rule::BanException(_) | Rule::InviteException(_))
}

impl Withdrawal {
    #[expect(clippy::match_same_arms, reason = "the arms are grouped by topic")]
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(super) fn of(entry: &Entry) -> Option<Self> {
        use Change as C;
        let end = |user: &str| Self::Member(user.into(), MemberChange::End);
        match entry.change() {
            _ if ChatFault::DroppedRemoval.is_planted() => None,
            _ if super::routing::leaves(entry) => Some(end(&entry.sender_id)),
            C::Kick(kick) => Some(end(&kick.user)),
            C::Invite(invite) => invite.remove.then(|| end(&invite.user)),
            C::Mode(mode) => Self::of_mode(mode.change.clone()),
            C::Room(room) => {
                let [is_private, is_archived] =
                    [room.private, room.archived].map(|flag| flag == Some(true));
                (!room.is_new && (is_private || is_archived))
                    .then_some(Self::Close { is_private, is_archived })
            }
            C::Account(order) => Self::of_account(order.clone()),
            C::Chat | C::Delete(_) | C::Edit(_) | C::React(_) | C::Pin(_) | C::Forget(_) => None,
            C::Erase(_) | C::EraseReactions(_) | C::Import(_) | C::Register(..) => None,
            C::SessionProfile(_) | C::ClientLeave(_) | C::JoinRoom(_) | C::LeaveRoom(_) => None,
            C::Rename(_) | C::Create(_) | C::Follow(_) | C::Topic(_) | C::Away(_) => None,
            C::Read(_) | C::ReadThread(_) | C::Mark(_) | C::Timer(_) | C::Delivered(_) => None,
            C::OutdatedAccount | C::Login(_) | C::Person(_) | C::Profile(_) | C::Team(_) => None,
            C::Push(_) | C::Mail(_) | C::Upload(_) | C::CancelUpload(_) | C::FileSynced(_) => None,
            C::Audit(_) | C::Enrol(_) | C::Certificate(_) | C::Settings(_) | C::Site(_) => None,
            C::Noop(_) | C::Rules(_) | C::Nothing | C::Unreadable(_) => None,
        }
    }

    fn of_mode(change: ModeChange) -> Option<Self> {
        Some(match change {
            ModeChange::Member(user) => Self::Member(user.into(), MemberChange::Moderate(false)),
            ModeChange::Rule(rule) if !grants(&rule) => Self::Mode(ModeChange::Rule(rule)),
            ModeChange::NoRule(rule) if grants(&rule) => Self::Mode(ModeChange::NoRule(rule)),
            _ => return None,
        })
    }

    fn of_account(AccountEntry { change, restricted, .. }: AccountEntry) -> Option<Self> {
        use AccessChange::{Archived, Exclude, Private, ReadOnly};
        use AccountContent as A;
        Some(match change {
            A::Access { change: it @ (Private | ReadOnly | Archived | Exclude(_)), .. } => {
                Self::Access(it)
            }
            A::Role { role, .. } => Self::Role(role, restricted),
            A::Disable { disabled: true, .. } => Self::Disable { removes: false },
            A::Remove { .. } | A::Erase { .. } => Self::Disable { removes: true },
            _ => return None,
        })
    }

    /// False for a role that is higher than the one which the account `name` has.
    pub(super) fn lowers(&self, people: &People, name: &str) -> bool {
        let Self::Role(role, is_restricted) = *self else { return true };
        people
            .account(name)
            .is_some_and(|it| (role, !is_restricted) <= (it.role, !it.is_restricted))
    }

    /// Whether the sender of `entry` may do this to the room or account `name`, as far as this site knows.
    pub(super) fn is_allowed(&self, rights: Rights, entry: &Entry, name: &str) -> bool {
        let Some(id) = session_of(entry) else { return true };
        let (is_at_least, manages) = (
            |role| rights.people.must_be(role, id).is_ok(),
            rights.check_managing(id, name).is_ok(),
        );
        match self {
            _ if super::routing::leaves(entry) => rights.rooms.group_members(name).is_none(),
            Self::Member(user, MemberChange::End) => {
                manages
                    && is_at_least(Role::Member)
                    && rights.check_removing(id, user, name).is_ok()
            }
            Self::Member(..) | Self::Mode(_) => manages,
            Self::Close { .. } => rights.may_close(id, name),
            Self::Access(_) => manages && is_at_least(Role::Moderator),
            Self::Role(..) | Self::Disable { .. } => is_at_least(Role::Admin),
        }
    }

    /// Does it to the room or account `name`, without a check of rights.
    pub(super) fn enforce(&self, editor: &mut PeopleEditor, name: &str) -> Effect {
        let (seq, mut rooms) = (editor.now.index, editor.edit_rooms());
        match self {
            Self::Member(user, change) => rooms.change_member(user, name, *change),
            Self::Mode(change) => rooms.rooms.change_rules(name, |rules| match change {
                ModeChange::Rule(rule) => _ = rules.add(rule.clone(), seq),
                ModeChange::NoRule(rule) => rules.remove(rule),
                _ => {}
            }),
            Self::Close { is_private, is_archived } => {
                if *is_private {
                    rooms.keep_members(name);
                    _ = rooms.change_access(None, name, &AccessChange::Private);
                }
                is_archived.then(|| rooms.change_access(None, name, &AccessChange::Archived));
            }
            Self::Access(change) => _ = rooms.change_access(None, name, change),
            Self::Role(..) | Self::Disable { .. } => return self.limit_account(editor, name),
        }
        editor.marks.note_access_changed(name);
        if matches!(self, Self::Access(_)) { Effect::Managed } else { Effect::Noted }
    }

    fn limit_account(&self, editor: &mut PeopleEditor, name: &str) -> Effect {
        let Some(name) = name.parse().ok().filter(|_| self.lowers(editor.people, name)) else {
            return Effect::Managed;
        };
        let (change, restricted) = match *self {
            Self::Role(role, restricted) => (AccountContent::Role { name, role }, restricted),
            _ => (AccountContent::Disable { name, disabled: true }, false),
        };
        let order = AccountEntry { change, device: String::new(), webhook: None, restricted };
        let effect = editor.manage(&Message::of(RecordType::Account, ""), order);
        if matches!(self, Self::Disable { removes: true }) {
            Effect::Refused(Denial::NotAllowed)
        } else {
            effect
        }
    }
}

impl Sites {
    /// Whether `entry` makes somebody a member of a room, from which a firm entry in the outbox removes that person.
    pub(crate) fn would_undo(&self, entry: &Message, change: &Change) -> bool {
        let joiner: &str = match change {
            Change::Follow(follow) if !follow.remove => &entry.sender_id,
            Change::Invite(invite) if !invite.remove => &invite.user,
            _ => return false,
        };
        let room = Class::Room.of(&entry.room_id);
        let firm = self.outbox.firm.keys().filter_map(|number| self.outbox.get(&room, *number));
        firm.filter_map(Withdrawal::of).any(|withdrawal| {
            matches!(withdrawal, Withdrawal::Member(user, MemberChange::End) if user == joiner)
        })
    }
}

impl PeopleEditor<'_> {
    /// Enforces the firm entries in the outbox. Their homes record them.
    pub(super) fn enforce_waiting(&mut self) {
        let (outbox, trail) = (&self.sites.outbox, std::mem::take(self.trail));
        for (number, subject) in &outbox.firm {
            if let Some(withdrawal) = outbox.get(subject, *number).and_then(Withdrawal::of) {
                withdrawal.enforce(self, &subject.name);
            }
        }
        *self.trail = trail;
    }
}

impl Publisher<'_> {
    /// Lists the firm entries about accounts in the record of this site, unless another entry must precede them.
    pub(super) fn publish_withdrawals(&mut self) {
        let (outbox, directory) = (&self.sites.outbox, &self.sites.directory);
        let is_linked = matches!(self.sites.standing, Standing::Linked | Standing::CatchingUp);
        let Some(site) = directory.site(&directory.own).filter(|_| is_linked) else { return };
        let queues = outbox.queues.iter().filter(|it| it.0.class == Class::Person);
        let firm = queues
            .flat_map(|(_, it)| it.keys().map_while(|it| outbox.firm.get_key_value(it)))
            .take(PUBLISHED_MAX);
        if firm.clone().map(|it| *it.0).ne(site.withdrawals.iter().map(|it| it.number)) {
            let requests = firm.flat_map(|(number, it)| self.stamps().request_of(it, *number, 0));
            let site = Site { withdrawals: requests.collect(), ..site.clone() };
            self.publish(Class::Site.of(&directory.own), Value::Site(site));
        }
    }
}

impl ReplicatedStorage {
    /// `entry` has left the outbox. If it was firm, the records count again. Returns whether it was.
    pub(super) fn end_waiting(&mut self, subject: &Subject, number: Stamp, entry: &Entry) -> bool {
        if self.sites.has_rules(V0_5) {
            self.files.keep_uploads(&self.people, entry, self.now.ms + RESERVED_MS);
        }
        if self.sites.outbox.firm.remove(&number).is_none() {
            return false;
        }
        if subject.class == Class::Room {
            self.install_rules(&subject.name);
        }
        let account = match Withdrawal::of(entry) {
            Some(Withdrawal::Member(user, _)) => Class::Person.of(&user),
            _ => subject.clone(),
        };
        if let Some(Value::Person(person)) = self.sites.directory.value(&account).cloned()
            && self.sites.is_elsewhere(&account.name)
        {
            self.install_person(&account.name, &person);
        }

        true
    }
}
