//! The display names of accounts, which IRC calls real names.

use super::reply::Reply;
use super::session::{Halt, Session, content_of};
use crate::domain::UserId;
use crate::protocol::Request;
use crate::protocol::content::{People, PeopleRequest, Person, UserStatus};

/// The most names in one PEOPLE.
const ASKED_MAX: usize = 200;
/// The most users of whose new display names a client is told.
const NAMED_MAX: usize = 1000;

impl Session<'_> {
    /// The accounts among `names`.
    fn people(&mut self, names: &[UserId]) -> Result<Vec<Person>, Halt> {
        let mut people = Vec::new();
        for names in names.chunks(ASKED_MAX) {
            let asked = PeopleRequest { names: Some(names.into()), after: None };
            let answer = self.ask(Request::People(asked))?;
            people.extend(content_of::<People>(answer).unwrap_or_default().people);
        }
        Ok(people)
    }

    /// `users`, with their display names as their real names.
    pub(super) fn named(&mut self, mut users: Vec<UserStatus>) -> Result<Vec<UserStatus>, Halt> {
        let accounts = users.iter().filter(|user| user.logged_in && self.has_log());
        let accounts: Vec<UserId> = accounts.map(|user| user.name.clone()).collect();
        for Person { name, display_name, .. } in self.people(&accounts)? {
            for user in users.iter_mut().filter(|it| it.name == name && !display_name.is_empty()) {
                user.profile.real_name.clone_from(&display_name);
            }
            if self.capabilities.has("setname") && self.display_names.len() < NAMED_MAX {
                self.display_names.insert(name, display_name);
            }
        }
        Ok(users)
    }

    /// Tells the client which of the display names that it knows have changed.
    pub(super) fn tell_display_names(&mut self) -> Result<(), Halt> {
        let known: Vec<UserId> = self.display_names.keys().cloned().collect();
        for Person { name, display_name, .. } in self.people(&known)? {
            if self.display_names.get(&name) != Some(&display_name) {
                let shown = if display_name.is_empty() { name.as_str() } else { &display_name };
                self.others
                    .push(Reply::new(format!(":{} SETNAME :{shown}", self.names.source(&name))));
                self.display_names.insert(name, display_name);
            }
        }
        Ok(())
    }
}
