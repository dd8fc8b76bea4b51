//! `auth.test`, `team.info`, `bots.info` and `users.*`.

use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::failure::{Failure, Outcome};
use super::ids::{Ids, TEAM, id_of, name_in};
use super::{Method, item};
use crate::protocol::Request;
use crate::protocol::content::home::{HomeAnswer, HomeRequest};
use crate::protocol::content::membership::Listing;
use crate::protocol::content::{People, Person, Role};

/// The most ids in the argument `users`.
const USERS_MAX: usize = 100;

fn team_name(method: &mut Method) -> Outcome<String> {
    let request = Request::Home(HomeRequest::default());
    let home: HomeAnswer = method.bot.fetch(request)?;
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

#[derive(Serialize)]
#[expect(clippy::struct_excessive_bools, reason = "Slack's fields")]
struct UserView<'a> {
    deleted: bool,
    id: String,
    is_admin: bool,
    is_app_user: bool,
    is_bot: bool,
    is_owner: bool,
    is_primary_owner: bool,
    is_restricted: bool,
    is_ultra_restricted: bool,
    name: &'a str,
    profile: ProfileView<'a>,
    real_name: &'a str,
    team_id: &'static str,
    updated: u64,
}

#[derive(Serialize)]
struct ProfileView<'a> {
    avatar_hash: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    bot_id: Option<String>,
    display_name: &'a str,
    display_name_normalized: String,
    real_name: &'a str,
    real_name_normalized: String,
    status_emoji: &'static str,
    status_text: &'a str,
    team: &'static str,
}

fn view<'a>(ids: &Ids, person: &'a Person) -> UserView<'a> {
    let shown =
        if person.display_name.is_empty() { person.name.as_str() } else { &person.display_name };
    let normalized = deunicode::deunicode(shown);
    UserView {
        deleted: person.disabled,
        id: ids.user(&person.name),
        is_admin: person.role == Some(Role::Admin),
        is_app_user: false,
        is_bot: person.bot,
        is_owner: false,
        is_primary_owner: false,
        is_restricted: person.role == Some(Role::Guest),
        is_ultra_restricted: false,
        name: &person.name,
        profile: ProfileView {
            avatar_hash: "",
            bot_id: person.bot.then(|| id_of('B', &person.name)),
            display_name: shown,
            display_name_normalized: normalized.clone(),
            real_name: shown,
            real_name_normalized: normalized,
            status_emoji: "",
            status_text: &person.status,
            team: TEAM,
        },
        real_name: shown,
        team_id: TEAM,
        updated: 0,
    }
}

impl Method<'_, '_> {
    /// The accounts in the argument `field`.
    pub(super) fn people(&mut self, field: &str) -> Outcome<Vec<Person>> {
        let ids = self.args.words(field);
        if ids.len() > USERS_MAX {
            return Err(Failure::new("too_many_users", format!("name at most {USERS_MAX} users")));
        }
        ids.iter().map(|id| self.person(id)).collect()
    }

    /// The account with Slack's `id`.
    pub(super) fn person(&mut self, id: &str) -> Outcome<Person> {
        let unknown = || Failure::new("user_not_found", "no account has this id");
        let name = self.ids.user_of(id).ok_or_else(unknown)?;
        // A display name must not stand in for a user name that has no account.
        Some(self.bot.person(&name)?).filter(|person| person.name == name).ok_or_else(unknown)
    }
}

pub(super) fn bot(method: &mut Method) -> Outcome<Value> {
    let unknown = || Failure::new("bot_not_found", "no bot has this id");
    let name = name_in(&method.args.required("bot")?, 'B').ok_or_else(unknown)?;
    let found =
        method.bot.person(&name).map_err(Failure::naming("UNKNOWN_USER", "bot_not_found"))?;
    // `auth.test` gives each caller the id of a bot.
    if found.name != name || !found.bot && name != method.ids.own {
        return Err(unknown());
    }
    Ok(json!({ "bot": {
        "id": id_of('B', &name),
        "app_id": id_of('A', &name),
        "user_id": method.ids.user(&name),
        "name": name,
        "deleted": found.disabled,
        "updated": 0,
        "icons": {},
    } }))
}

pub(super) fn info(method: &mut Method) -> Outcome<Value> {
    if method.args.text("user").is_none() && method.args.text("users").is_some() {
        let people = method.people("users")?;
        let users: Vec<_> = people.iter().map(|person| view(&method.ids, person)).collect();
        return Ok(json!({ "users": users }));
    }
    let person = method.person(&method.args.required("user")?)?;
    Ok(json!({ "user": view(&method.ids, &person) }))
}

/// A page of the members of `room`, or of all accounts if that is empty, each as `shown`.
pub(super) fn page(
    method: &mut Method,
    room: &str,
    shown: impl Fn(&Ids, &Person) -> Box<RawValue>,
) -> Outcome<Value> {
    let (limit, mut people) = (method.args.limit(1000)?, Vec::new());
    let mut after = Some(method.args.text("cursor").unwrap_or_default());
    method.bot.catch_up()?;
    while let Some(name) = after.filter(|_| people.len() <= limit) {
        let asked = Listing { after: name, ..Listing::default() };
        let page: People = method.bot.fetch(Request::Roster(asked).in_room(room))?;
        people.extend(page.people);
        after = page.next;
    }
    let next = if people.len() > limit { &*people[limit - 1].name } else { "" };
    let members = people.iter().take(limit).map(|person| shown(&method.ids, person));
    method.lists.insert("members", members.collect());
    Ok(json!({ "response_metadata": { "next_cursor": next } }))
}

pub(super) fn list(method: &mut Method) -> Outcome<Value> {
    page(method, "", |ids, person| item(&view(ids, person)))
}
