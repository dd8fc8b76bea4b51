//! The accounts that a bot may know, and its own one.

use serde_json::{Value, json};

use super::bot::Bot;
use super::call::Call;
use super::{Answer, ApiError, json};
use crate::domain::UserId;
use crate::protocol::Request;
use crate::protocol::content::membership::Listing;
use crate::protocol::content::resolve::Sought;
use crate::protocol::content::{People, PeopleRequest, Person};

impl Bot<'_, '_> {
    /// The account with this user name or display name.
    pub(super) fn person(&mut self, text: &str) -> Result<Person, ApiError> {
        let name = self.resolve(Sought::Person, text.strip_prefix('@').unwrap_or(text))?;
        let asked =
            PeopleRequest { names: Some(Vec::from_iter(name.map(UserId::from))), after: None };
        let mut found: People = self.fetch(Request::People(asked))?;
        found.people.pop().ok_or_else(|| ApiError::new("UNKNOWN_USER", "there is no such account"))
    }

    /// One page of accounts.
    pub(super) fn people(&mut self, asked: Listing) -> Result<People, ApiError> {
        self.fetch(Request::Roster(asked))
    }
}

fn view(person: &Person) -> Value {
    json!({
        "name": person.name,
        "display_name": person.display_name,
        "is_bot": person.bot,
        "role": person.role,
        "disabled": person.disabled,
        "status": person.status,
    })
}

/// Without a `name`: the token's own account.
pub(super) fn one(call: &mut Call, name: Option<&str>) -> Result<Answer, ApiError> {
    let mut bot = call.bot()?;
    let name = name.map_or_else(|| bot.name.clone(), String::from);
    Ok(json(200, &view(&bot.person(&name)?)).into())
}

pub(super) fn list(call: &mut Call) -> Result<Answer, ApiError> {
    let (query, after) = (call.text("q")?, call.text("after")?);
    let mut bot = call.bot()?;
    bot.catch_up()?;
    let asked = Listing { query: query.unwrap_or_default(), after: after.unwrap_or_default() };
    let People { people, next, .. } = bot.people(asked)?;
    Ok(json(200, &json!({ "people": people.iter().map(view).collect::<Vec<_>>(), "next": next }))
        .into())
}
