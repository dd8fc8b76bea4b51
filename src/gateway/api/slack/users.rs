//! `auth.test`, `team.info` and `users.*`.

use serde_json::{Value, json};

use super::Method;
use super::failure::{Failure, Outcome};
use super::ids::{Ids, TEAM, id_of};
use crate::domain::content::home::{HomeAnswer, HomeRequest};
use crate::domain::content::membership::Listing;
use crate::domain::content::{Person, Role};
use crate::domain::{Kind, Message};
use crate::gateway::api::bot::content_of;

fn team_name(method: &mut Method) -> Outcome<String> {
    let request = Message::of(Kind::Home, "").with_content(&HomeRequest::default());
    let home: HomeAnswer = content_of(&method.bot.ask(request)?)?;
    Ok(if home.team.is_empty() { "Roundtable".into() } else { home.team })
}

pub(super) fn identity(method: &mut Method) -> Outcome<Value> {
    let (team, ids) = (team_name(method)?, &method.ids);
    Ok(json!({
        "url": format!("{}/", ids.base),
        "team": team,
        "team_id": TEAM,
        "user": ids.own,
        "user_id": ids.user(&ids.own),
        "bot_id": id_of('B', &ids.own),
        "is_enterprise_install": false,
    }))
}

pub(super) fn team(method: &mut Method) -> Outcome<Value> {
    let (name, url) = (team_name(method)?, format!("{}/", method.ids.base));
    Ok(
        json!({ "team": { "id": TEAM, "name": name, "url": url, "domain": "roundtable", "email_domain": "" } }),
    )
}

fn view(ids: &Ids, person: &Person) -> Value {
    let shown = if person.display_name.is_empty() { &person.name } else { &person.display_name };
    let mut profile = json!({ "real_name": shown, "display_name": shown, "status_text": person.status, "team": TEAM });
    if person.bot {
        profile["bot_id"] = id_of('B', &person.name).into();
    }
    json!({
        "id": ids.user(&person.name),
        "team_id": TEAM,
        "name": person.name,
        "real_name": shown,
        "deleted": person.disabled,
        "is_bot": person.bot,
        "is_admin": person.role == Some(Role::Admin),
        "is_restricted": person.role == Some(Role::Guest),
        "profile": profile,
    })
}

impl Method<'_, '_> {
    /// The account with Slack's `id`.
    pub(super) fn person(&mut self, id: &str) -> Outcome<Person> {
        let unknown = || Failure::new("user_not_found", "no account has this id");
        let name = self.ids.user_of(id).ok_or_else(unknown)?;
        // A display name must not stand in for a user name that has no account.
        Some(self.bot.person(&name)?).filter(|person| person.name == name).ok_or_else(unknown)
    }
}

pub(super) fn info(method: &mut Method) -> Outcome<Value> {
    let person = method.person(&method.args.required("user")?)?;
    Ok(json!({ "user": view(&method.ids, &person) }))
}

pub(super) fn list(method: &mut Method) -> Outcome<Value> {
    let (limit, mut people) = (method.args.limit(1000)?, Vec::new());
    let mut after = Some(method.args.text("cursor").unwrap_or_default());
    method.bot.catch_up()?;
    while let Some(name) = after.filter(|_| people.len() <= limit) {
        let page = method.bot.people(&Listing { after: name, ..Listing::default() })?;
        people.extend(page.people);
        after = page.next;
    }
    let next = if people.len() > limit { &*people[limit - 1].name } else { "" };
    let members: Vec<_> =
        people.iter().take(limit).map(|person| view(&method.ids, person)).collect();
    Ok(json!({ "members": members, "response_metadata": { "next_cursor": next } }))
}
