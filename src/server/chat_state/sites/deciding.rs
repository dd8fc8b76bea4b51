//! Applies an entry of this site's own clients where its [route](super::routing) leads, and publishes what it changes for other sites.

use super::Stamp;
use super::directory::{Class, Subject, Value};
use super::standing::Standing;
use super::views::Router;
use super::withdrawal::Withdrawal;
use crate::domain::ids::partners;
use crate::domain::sentence::sentence;
use crate::protocol::content::raft::Erase;
use crate::protocol::content::{AccountContent, Entrance, Invite, Role};
use crate::protocol::{Cause, Change, Entry, Message, RecordType};
use crate::server::chat_state::people::accounts::AccountEntry;
use crate::server::chat_state::upgrade::RulesVersion::{V0_5, V0_6, V0_8, V0_9};
use crate::server::chat_state::{Denial, Effect, ReplicatedStorage};

use super::routing::{ELSEWHERE, Route, is_talk, leaves};

const REMOVAL_WAITS: Denial = Denial::SiteBecause((
    Cause::SiteUnavailable,
    sentence!("the site that decides this cannot be reached now; try again later"),
));

impl ReplicatedStorage {
    /// Whether a removal in the outbox would undo `entry`, if that were carried out now.
    pub(super) fn overtakes_removal(&self, entry: &Entry) -> bool {
        let is_repeat = |(session, message_id)| self.people.contains(session, message_id);
        self.now.has_rules(V0_8)
            && self.sites.would_undo(entry, entry.change())
            && !entry.duplicate_key().is_some_and(is_repeat)
    }

    /// Applies an entry of this site's own clients or servers.
    pub(super) fn route_own(&mut self, entry: &Entry, before_ms: u64) -> Effect {
        if let Err(denial) = Router(self).check_moving(entry) {
            return Effect::Refused(denial);
        }
        let route = Router(self).route_of(entry);
        if !matches!(&route, Route::Home(subject) if subject.class == Class::Room)
            && self.overtakes_removal(entry)
        {
            return Effect::Refused(REMOVAL_WAITS);
        }
        let subject = match route {
            Route::Local => return self.decide_locally(entry, before_ms),
            Route::Refused(denial) => return Effect::Refused(denial),
            Route::OnlyHere(subject) if self.sites.directory.is_foreign(&subject) => {
                return Effect::Refused(ELSEWHERE);
            }
            Route::Home(subject) | Route::OnlyHere(subject) => subject,
        };
        if self.sites.directory.home(&subject).is_none() {
            // A room that is not made gets no home.
            if self.sites.has_rules(V0_5)
                && matches!(entry.record_type(), RecordType::Room | RecordType::Create)
                && !leaves(entry)
                && let Some(Err(denial)) =
                    entry.session.as_ref().map(|it| self.people.must_be(Role::Member, it))
            {
                return Effect::Refused(denial);
            }
            let own = self.sites.directory.own.clone();
            if self.sites.grants_itself(&subject, entry) {
                self.move_home(&subject, own);
            } else {
                self.grant(&subject, own);
            }
        }
        let is_urgent = self.sites.has_rules(V0_5)
            && self.sites.standing == Standing::CatchingUp
            && self.sites.is_in_charge(&subject)
            && Withdrawal::of(entry).is_some_and(|it| {
                it.lowers(&self.people, &subject.name)
                    && it.is_allowed(self.rights(), entry, &subject.name)
            });
        if (self.sites.publishes(&subject) || is_urgent)
            && !self.sites.outbox.queues.contains_key(&subject)
        {
            self.decide(&subject, entry, before_ms)
        } else {
            self.defer(subject, entry)
        }
    }

    /// Whether an invitation has reached its room's home, but needs the invited person's site by now, as after its sender's demotion.
    fn has_missed_its_route(&self, subject: &Subject, entry: &Entry) -> bool {
        let Change::Invite(Invite { user, remove: false }) = entry.change() else { return false };
        self.now.has_rules(V0_9)
            && subject.class == Class::Room
            && self.sites.is_elsewhere(user)
            && matches!(Router(self).route_of(entry), Route::Home(home) if home != *subject)
    }

    /// Carries out `entry` as the home of `subject`.
    pub(super) fn decide(&mut self, subject: &Subject, entry: &Entry, before_ms: u64) -> Effect {
        if self.has_missed_its_route(subject, entry) {
            return Effect::Refused(Denial::Overtaken);
        }
        let (accounts, is_new) = (
            self.people.accounts().len(),
            self.sites.directory.value(subject) == Some(&Value::Granted),
        );
        self.sites.is_deciding = self.sites.has_rules(V0_5);
        let effect = self.carry_out(entry, before_ms);
        if is_new || !is_talk(entry) {
            self.publisher().publish_subject(subject, (effect == Effect::Noted).then_some(entry));
        }
        self.sites.is_deciding = false;
        if self.people.accounts().len() < accounts {
            self.note_removed_account();
        } else if let Change::Account(AccountEntry { webhook: Some(webhook), .. }) = entry.change()
        {
            self.publisher().publish_room(&webhook.room, None);
        }
        effect
    }

    fn decide_locally(&mut self, entry: &Entry, before_ms: u64) -> Effect {
        let (room_id, change) = (&entry.room_id, entry.change());
        let founds_room =
            matches!(change, Change::JoinRoom(entrance) if entrance.unused_at.is_some());
        if founds_room && self.sites.directory.is_foreign(&Class::Room.of(room_id)) {
            let plain =
                Message::clone(entry).with_content(&Entrance { unused_at: None, key: None });
            return self.carry_out(&plain.into(), before_ms);
        }
        let hooked = if let Change::Account(order) = change
            && let AccountContent::Revoke { name, .. } = &order.change
        {
            self.people.rooms_of_webhooks(name)
        } else {
            Vec::new()
        };
        let last = if entry.record_type() == RecordType::Erase {
            self.stamps().last_stamp(room_id)
        } else {
            0
        };
        let effect = self.carry_out(entry, before_ms);
        hooked.iter().for_each(|room_id| self.publisher().publish_room(room_id, None));
        self.publish_local(entry, effect, last);
        effect
    }

    /// Updates the records that other sites have of what `entry` has changed here. Before an ERASE, its room ended with the stamp `last`.
    #[expect(clippy::match_same_arms, reason = "the arms are grouped by topic")]
    #[deny(clippy::wildcard_enum_match_arm)]
    fn publish_local(&mut self, entry: &Entry, effect: Effect, last: Stamp) {
        use Change as C;
        let (room_id, is_news) = (&entry.room_id, effect == Effect::Noted);
        match entry.change() {
            C::JoinRoom(Entrance { unused_at: Some(_), .. }) | C::Erase(Erase::Old(_)) => {
                self.publisher().publish_room(room_id, None);
            }
            C::Away(_) | C::Profile(_) | C::Register(..) | C::SessionProfile(_) => {
                self.publisher().publish_person(&entry.sender_id);
            }
            C::Login(_) | C::Account(_) | C::OutdatedAccount if self.sites.has_rules(V0_5) => {
                let name = Router(self).account_of(entry);
                self.publisher().publish_person(&name);
            }
            C::Rules(V0_5) if is_news => {
                self.sites.directory.forget_writers();
                self.publisher().publish_all();
            }
            C::Read(_) if is_news && self.now.has_rules(V0_6) && partners(room_id).is_none() => {
                let marker_ms = self.marks.read_until(&entry.sender_id, room_id).unwrap_or(0);
                let last = self.stamps().last_stamp(room_id);
                self.sites.readings.note(room_id, last, marker_ms);
            }
            C::Forget(_) | C::Erase(Erase::Finished(_)) => self.publisher().publish_all(),
            C::Erase(Erase::Message(_)) | C::EraseReactions(_) => {
                self.mirror().keep_row_local(room_id, last);
            }
            C::Unreadable(_) => self.publish_unreadable(entry, last),
            C::Chat | C::Delete(_) | C::Edit(_) | C::React(_) | C::Pin(_) | C::Import(_) => {}
            C::ClientLeave(_) | C::JoinRoom(_) | C::LeaveRoom(_) | C::Rename(_) => {}
            C::Create(_) | C::Room(_) | C::Invite(_) | C::Follow(_) | C::Topic(_) => {}
            C::Mode(_) | C::Kick(_) | C::Read(_) | C::ReadThread(_) | C::Mark(_) => {}
            C::Timer(_) | C::Delivered(_) | C::Account(_) | C::OutdatedAccount | C::Login(_) => {}
            C::Person(_) | C::Team(_) | C::Push(_) | C::Mail(_) | C::Upload(_) => {}
            C::CancelUpload(_) | C::FileSynced(_) | C::Audit(_) | C::Enrol(_) => {}
            C::Certificate(_) | C::Settings(_) | C::Site(_) | C::Noop(_) | C::Rules(_) => {}
            C::Nothing => {}
        }
    }

    /// The same for an unreadable entry. A record may be out of date for other reasons, so all versions must update it at the same entries.
    fn publish_unreadable(&mut self, entry: &Message, last: Stamp) {
        let kind = entry.record_type();
        if matches!(kind, RecordType::Away | RecordType::Profile | RecordType::ClientJoin)
            || matches!(kind, RecordType::Login | RecordType::Account) && self.sites.has_rules(V0_5)
        {
            self.publisher().publish_person(&entry.sender_id);
        } else if kind == RecordType::Forget {
            self.publisher().publish_all();
        } else if kind == RecordType::Erase {
            self.mirror().keep_row_local(&entry.room_id, last);
        }
    }
}
