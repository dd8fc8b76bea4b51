//! The entries before which the rules of versions 0.4 to 0.8 begin. Released programs rely on this list, so it never changes.
//! No feature of a later version belongs here: [its rules](super) begin in one step.
//!
//! The rules of 0.4 give some entries another effect than they have in version 0.3: a [key](crate::domain::keyed_id) counts for each change, and a
//! [removed account](crate::server::chat_state::people::former) is remembered and erased more fully. Titles, default rooms and restricted guests begin here, too.
//! All servers must switch at the same index, and old logs must
//! replay as before. So the leader appends an UPGRADE before the first entry that needs it, once all members run 0.4.
//!
//! Version 0.3 knows neither this type nor the snapshots after it. It refuses them, and so cannot diverge.
//!
//! A MIGRATE does the same for version 0.5, and includes the UPGRADE. It turns the [old lists](crate::server::chat_state::rooms::old_lists) of each room into
//! records of its members.
//!
//! A `RULES_0_6` follows a MIGRATE. It brings the rules for the [ways into an account](crate::server::chat_state::accounts::ways_in), the reminder about
//! the people whom a scheduled message has missed, the orders and renewals of [certificates](crate::server::chat_state::certificates), the
//! [retention](crate::server::chat_state::retention) that moves with a room, the readings of sites, a KICK that crosses the closing of its room, the return of a first site from a backup that is older than its links,
//! the [commands and positions of bots](crate::server::chat_state::people::bots), and the ids that an import keeps.
//!
//! A `RULES_0_7` includes the `RULES_0_6`, and takes its place in a chat that already has tokens. It records these
//! [tokens from before 0.6](crate::server::chat_state::accounts::before_0_6). It also precedes the first [quotation](crate::server::chat_state::quotations),
//! and the first refused [mail](crate::server::chat_state::mail), replaced address or forgotten password. At a site, it precedes the first deletion, edit, change of a home or dropped room.
//! It also precedes an edit whose mention may be mailed, and the erasure of one among several reactions under a name.
//!
//! A `RULES_0_8` follows a MIGRATE, and includes the `RULES_0_7`. From there on, the removal of expired things waits after a
//! [jump of the clock](crate::server::chat_state::jumps), and read markers from the future are set back. It precedes the first of these:
//!
//! * an unconfirmed jump that lets a token, an invitation or an upload expire
//! * a message that has to [leave earlier ones unread](crate::server::chat_state::marks::writing)
//! * the entry that [settles the meaning of old tokens](crate::server::chat_state::accounts::before_0_6), and a TOPIC with a key
//! * a file that a repeated [import](crate::server::chat_state::imports) adds, and the return of a restored first site
//! * at a site, a room that becomes private, and a join, an invitation or a repeat while that member's removal is in the outbox
//! * a [language](crate::server::chat_state::people::languages) that a person or an admin chooses
//! * a section of a sidebar, a status with an end or from an import, and the team's logo

use super::RulesVersion::{self, V0_3, V0_4, V0_5, V0_6, V0_7, V0_8};
use super::UPGRADE_SINCE;
use crate::domain::content::home::TeamChange;
use crate::domain::content::import::ImportItem;
use crate::domain::content::quotation::Reference;
use crate::domain::content::{AccessChange, AccountContent, Role};
use crate::domain::keyed_id::KeyedId;
use crate::domain::{ChatText, Message};
use crate::server::chat_state::accounts::AccountEntry;
use crate::server::chat_state::accounts::logins::LoginEntry;
use crate::server::chat_state::messages::revisions::goes_to_room;
use crate::server::chat_state::{Change, Overview};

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
            C::EraseReactions(erase) => is_keyed || is_0_7 && erase.emoji.is_some(),
            C::Nothing | C::Unreadable(_) => {
                is_keyed || is_0_4 && entry.rules().since >= Some(UPGRADE_SINCE)
            }
            _ => is_keyed,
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
    pub(crate) fn makes_private(&self) -> bool {
        match self {
            Self::Room(room) => room.private == Some(true) && !room.is_new,
            Self::Account(order) => {
                matches!(order.change, AccountContent::Access { change: AccessChange::Private, .. })
            }
            _ => false,
        }
    }
}
