//! `usergroups.list` and `usergroups.users.list`: the team's named groups.

use serde_json::{Value, json};

use super::Method;
use super::failure::{Failure, Outcome};
use super::ids::{TEAM, id_of, name_in};
use crate::protocol::Request;
use crate::protocol::content::home::{HomeAnswer, HomeRequest};

fn home(method: &mut Method) -> Outcome<HomeAnswer> {
    method.bot.catch_up()?;
    let request = Request::Home(HomeRequest::default());
    Ok(method.bot.fetch(request)?)
}

pub(super) fn members(method: &mut Method) -> Outcome<Value> {
    let (name, home) = (name_in(&method.args.required("usergroup")?, 'S'), home(method)?);
    let members = name.and_then(|name| home.groups.get(&name));
    let members = members.ok_or_else(|| Failure::new("no_such_subteam", "no group has this id"))?;
    Ok(json!({ "users": members.iter().map(|member| method.ids.user(member)).collect::<Vec<_>>() }))
}

pub(super) fn list(method: &mut Method) -> Outcome<Value> {
    let home = home(method)?;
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
