//! The [webhooks](crate::protocol::content::webhook) of accounts.
//!
//! The account of a webhook is a writer in the room for as long as the webhook exists. So it keeps posting if the room becomes
//! private or read-only.

use super::Account;
use crate::domain::TokenId;
use crate::domain::ids::Name;
use crate::protocol::content::audit::{Act, Record};
use crate::protocol::content::webhook::Webhook;
use crate::protocol::content::{NewToken, Role};
use crate::server::chat_state::people::People;
use crate::server::chat_state::rooms::members::Rank;
use crate::server::chat_state::rooms::membership::MemberChange;
use crate::server::chat_state::{Denial, PeopleEditor};

impl Account {
    /// Its webhooks, each with the id of its token.
    pub(crate) fn webhooks(&self) -> impl Iterator<Item = (TokenId, &Webhook)> {
        self.tokens.iter().filter_map(|(id, token)| Some((*id, token.webhook.as_ref()?)))
    }

    /// Whether it may get a webhook: nobody else logs in to it, who would be let into the room.
    pub(crate) fn takes_webhooks(&self) -> bool {
        let is_unused = !self.has_owner() && self.webhooks().count() == self.tokens.len();
        is_unused && !self.is_disabled && self.role == Role::Member
    }
}

impl People {
    /// The rooms into which webhooks of the account `name` post.
    pub(crate) fn rooms_of_webhooks(&self, name: &str) -> Vec<Name> {
        let webhooks = self.account(name).into_iter().flat_map(Account::webhooks);
        webhooks.map(|(_, webhook)| webhook.room.clone()).collect()
    }

    /// Ends the webhooks of the deleted room `room_id`, and takes it out of all sections. Looks at all accounts.
    pub(crate) fn forget_room(&mut self, room_id: &str) {
        let posts_there = |webhook: &Webhook| *webhook.room == *room_id;
        let names = self.accounts().names_where(|account| {
            account.webhooks().any(|(_, webhook)| posts_there(webhook))
                || account.sections().iter().any(|section| section.rooms.contains(room_id))
        });
        for name in names {
            let Ok(account) = self.account_mut(&name) else { continue };
            account.tokens.retain(|_, token| !token.webhook.as_ref().is_some_and(posts_there));
            let mut sections = account.sections().to_vec();
            sections.iter_mut().for_each(|section| _ = section.rooms.remove(room_id));
            account.set_sections(sections);
        }
    }
}

impl PeopleEditor<'_> {
    /// Adds `token` as that of `webhook` to the account `name`, which may be new.
    pub(super) fn add_webhook(
        &mut self,
        name: &str,
        token: NewToken,
        webhook: &Webhook,
    ) -> Result<(), Denial> {
        if self.rooms.is_deleted(&webhook.room) {
            return Err(Denial::DELETED_ROOM);
        }
        if self.rooms.group_members(&webhook.room).is_some() {
            return Err(Denial::FIXED_GROUP);
        }
        self.edit_rooms().check_id(&webhook.room)?;
        match self.people.account(name) {
            Some(account) if account.takes_webhooks() => {}
            Some(_) => return Err(Denial::AccountExists),
            None => self.add_account(name, Account::new(self.now.index, Role::Member), None),
        }
        let account = self.people.account_mut(name)?;
        account.add_token(token, String::new(), self.now)?;
        account.tokens.entry(token.id).and_modify(|known| known.webhook = Some(webhook.clone()));
        self.trail.note(Record::new(Act::MadeWebhook, name, &webhook.room));
        self.edit_rooms().change_unrecorded(name, &webhook.room, MemberChange::Admit(Rank::Writer));
        Ok(())
    }

    /// Takes `name` out of those `former` rooms into which none of its webhooks posts any more.
    pub(super) fn leave_rooms_of_webhooks(&mut self, name: &Name, former: &[Name]) {
        let rooms = self.people.rooms_of_webhooks(name);
        for room in former.iter().filter(|room| !rooms.contains(room)) {
            self.edit_rooms().exclude(name, room);
        }
    }
}
