//! Which [rules](super::upgrade) must be in force before an entry. The leader switches them on only then, so that a chat that uses
//! no new feature can go back to an earlier version.

use super::accounts::AccountEntry;
use super::accounts::logins::LoginEntry;
use super::messages::revisions::goes_to_room;
use super::upgrade::RulesVersion::{self, V0_3, V0_4, V0_5, V0_6, V0_7, V0_8};
use super::upgrade::UPGRADE_SINCE;
use super::{Change, Overview};
use crate::domain::content::home::TeamChange;
use crate::domain::content::import::ImportItem;
use crate::domain::content::quotation::Reference;
use crate::domain::content::{AccessChange, AccountContent, Role};
use crate::domain::keyed_id::KeyedId;
use crate::domain::{ChatText, Message};

impl Overview<'_> {
    /// Whether the entry that switches on the rules of `version` should precede `entry`, which has this `change`.
    pub(crate) fn needs_rules(
        self,
        version: RulesVersion,
        entry: &Message,
        change: &Change,
    ) -> bool {
        let uses = |version| self.uses_rules(version, entry, change);
        // A MIGRATE takes the place of an UPGRADE, and precedes the later rules.
        let follows = || {
            version == V0_5
                && (self.0.now.has_rules(V0_4) || [V0_4, V0_7, V0_8].into_iter().any(uses))
        };
        !self.0.now.has_rules(version) && (uses(version) || follows())
    }

    /// Whether a `RULES_0_7` should take the place of a `RULES_0_6`. Without it, version 0.6 can still read the data.
    pub(crate) fn prefers_rules_0_7(self) -> bool {
        self.0.people.has_programs()
    }

    /// Whether a `RULES_0_8` should precede a jump to `clock_ms`. A forgotten session alone is no reason, because its client logs in again.
    pub(crate) fn needs_rules_for_jump(self, clock_ms: u64) -> bool {
        let (people, now) = (&self.0.people, self.0.now);
        now.has_rules(V0_5)
            && !now.has_rules(V0_8)
            && (people.next_expiry_ms().is_some_and(|ms| ms <= clock_ms)
                || people.open_invitations(clock_ms).len() < people.open_invitations(now.ms).len()
                || self.0.files.first_expired(clock_ms).is_some())
    }

    /// Whether `change` uses something that `version` has brought.
    #[expect(clippy::match_same_arms, reason = "the arms are grouped by topic")]
    #[deny(clippy::wildcard_enum_match_arm)]
    fn uses_rules(self, version: RulesVersion, entry: &Message, change: &Change) -> bool {
        use Change as C;
        let [is_0_4, is_0_5, is_0_6, is_0_7, is_0_8] =
            [V0_4, V0_5, V0_6, V0_7, V0_8].map(|other| version == other);
        let (state, is_site) = (self.0, !self.0.sites.is_empty());
        let is_keyed = is_0_4 && KeyedId::parse(&entry.message_id).is_some();
        let is_waiting = || entry.duplicate_key().is_some_and(|key| state.sites.is_waiting(key));
        match change {
            _ if (is_0_6 || is_0_8) && is_site && change.makes_private() => true,
            _ if is_0_8 && state.sites.would_undo(entry, change) => true,
            C::Room(_) | C::Follow(_) if is_0_8 && is_waiting() => true,
            C::Chat => self.chat_uses(version, entry),
            C::Edit(_) | C::Delete(_) if is_0_7 && is_site => true,
            C::Edit(edit) => {
                is_keyed
                    || is_0_4 && state.marks.changes_mentions(&state.people, edit)
                    || is_0_8 && edit.remove_preview
                    || is_0_7
                        && (edit.panel.is_some() || state.people.may_mail_mention_in(&edit.text))
            }
            C::Import(item) => import_uses(version, item),
            C::Register(login, factor) => {
                is_keyed
                    || is_0_4 && factor.is_some()
                    || is_0_6 && state.now.has_rules(V0_5) && login.verifier.is_some()
            }
            C::Create(_) | C::Invite(_) | C::Follow(_) => is_keyed || is_0_5,
            C::Kick(_) => is_keyed || is_0_5 && state.count_accounts() > 0,
            C::Room(_) => is_0_4,
            C::Read(_) => is_keyed || is_0_6 && is_site,
            C::Timer(timer) => {
                is_0_4
                    || is_0_6
                    || is_0_7 && timer.is_quoting()
                    || is_0_8 && timer.link_preview().is_some()
            }
            C::Account(order) => account_uses(version, order),
            C::OutdatedAccount => false,
            C::Team(change) => {
                is_0_4
                    || is_0_6 && matches!(change, TeamChange::Command { .. })
                    || is_0_8 && change.needs_rules_0_8()
            }
            C::FileSynced(synced) => is_0_4 && synced.in_bucket,
            C::Site(site) => {
                is_0_4
                    || is_0_6 && site.needs_rules_0_6(&state.sites)
                    || is_0_7 && site.needs_rules_0_7(&state.sites)
                    || is_0_8 && site.needs_rules_0_8(&state.sites)
                    || is_0_8 && site.said().is_some_and(|chat| self.would_mark_unseen(chat))
            }
            C::Mail(mail) => is_0_4 || is_0_6 || is_0_7 && mail.uses_rules_0_7(&state.people),
            C::Login(LoginEntry::Settle { .. }) => is_0_4 || is_0_8,
            C::Topic(_) => (is_0_4 || is_0_8) && KeyedId::parse(&entry.message_id).is_some(),
            C::Certificate(_) | C::Login(_) | C::Delivered(_) => is_0_4 || is_0_6,
            C::Profile(change) => is_0_4 || is_0_8 && change.needs_rules_0_8(),
            C::Pin(_) | C::Mark(_) | C::Rules(_) => is_0_4,
            C::Audit(_) | C::Enrol(_) | C::Settings(_) => is_0_4,
            C::Delete(_) | C::React(_) | C::Forget(_) | C::Erase(_) => is_keyed,
            C::EraseReactions(erase) => is_keyed || is_0_7 && erase.emoji.is_some(),
            C::SessionProfile(_) | C::ClientLeave(_) => is_keyed,
            C::JoinRoom(_) | C::LeaveRoom(_) | C::Rename(_) | C::Mode(_) => is_keyed,
            C::Away(_) | C::ReadThread(_) | C::Person(_) | C::Push(_) | C::Upload(_) => is_keyed,
            C::CancelUpload(_) | C::Noop(_) => is_keyed,
            C::Nothing | C::Unreadable(_) => {
                is_keyed || is_0_4 && entry.rules().since >= Some(UPGRADE_SINCE)
            }
        }
    }

    fn chat_uses(self, version: RulesVersion, chat: &Message) -> bool {
        let (people, content) = (&self.0.people, chat.content.text());
        let has_new_mentions = || {
            let text = ChatText::parse(content).text;
            people.mentions_by_rules(text, V0_4) != people.mentions_by_rules(text, V0_3)
        };
        version == V0_4
            && (!people.accounts().is_empty() && has_new_mentions() || goes_to_room(chat))
            || version == V0_5 && people.mentions_by_display_name(chat)
            || version == V0_8
                && (self.would_mark_unseen(chat)
                    || ChatText::parse(content).tag_after(ChatText::PREVIEW).is_some())
            || version == V0_7
                && (Reference::sent_in(content).is_some()
                    || ChatText::parse(content).panel().is_some())
    }
}

fn import_uses(version: RulesVersion, item: &ImportItem) -> bool {
    let needs_upgrade = || match item {
        ImportItem::Person(person) => person.role == Role::Guest,
        ImportItem::Room(room) => room.default,
        item => item.needs_upgrade(),
    };
    version == V0_4 && needs_upgrade()
        || version == V0_5
        || version == V0_6 && item.slack_id().is_some()
        || version == V0_7 && item.needs_rules_0_7()
        || version == V0_8 && item.needs_rules_0_8()
}

fn account_uses(version: RulesVersion, order: &AccountEntry) -> bool {
    use AccountContent::{Erase, Remove, Token};
    // A new token or webhook must not count as one from before version 0.6.
    let makes_token = matches!(order.change, Token { .. });
    version == V0_4 && (order.restricted || matches!(order.change, Remove { .. } | Erase { .. }))
        || matches!(version, V0_5 | V0_6) && makes_token
}

impl Change {
    /// Whether this change makes an existing room private.
    pub(super) fn makes_private(&self) -> bool {
        match self {
            Self::Room(room) => room.private == Some(true) && !room.is_new,
            Self::Account(order) => {
                matches!(order.change, AccountContent::Access { change: AccessChange::Private, .. })
            }
            _ => false,
        }
    }
}
