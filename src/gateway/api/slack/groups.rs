//! `usergroups.list`: the team's named groups.

use serde_json::{Value, json};

use super::Method;
use super::failure::Outcome;
use super::ids::{TEAM, id_of};
use crate::domain::content::home::{HomeAnswer, HomeRequest};
use crate::domain::{Kind, Message};
use crate::gateway::api::bot::content_of;

pub(super) fn list(method: &mut Method) -> Outcome<Value> {
    method.bot.catch_up()?;
    let request = Message::of(Kind::Home, "").with_content(&HomeRequest::default());
    let home: HomeAnswer = content_of(&method.bot.ask(request)?)?;
    let has_users = method.args.flag("include_users") == Some(true);
    let groups = home.groups.iter().map(|(name, members)| {
        let mut group = json!({
            "id": id_of('S', name),
            "team_id": TEAM,
            "is_usergroup": true,
            "is_external": false,
            "name": name,
            "handle": name,
            "description": "",
            "date_create": 0,
            "date_update": 0,
            "date_delete": 0,
            "prefs": { "channels": [], "groups": [] },
            "user_count": members.len(),
        });
        if has_users {
            group["users"] = members.iter().map(|member| method.ids.user(member)).collect();
        }
        group
    });
    Ok(json!({ "usergroups": groups.collect::<Vec<_>>() }))
}
