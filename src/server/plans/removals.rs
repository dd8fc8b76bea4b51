//! The plans of the commands that remove a server, an account, a room or the public certificates.

use crate::client::Operator;
use crate::client::servers::Servers;
use crate::client::status_query::ask;
use crate::domain::NodeId;
use crate::domain::ids::Name;
use crate::domain::input::quantity::size_text;
use crate::domain::plural::counted;
use crate::error::StartError;
use crate::protocol::Request;
use crate::protocol::content::plan::Plan;
use crate::protocol::content::resolve::{Prefer, Resolve, ResolveRequest, Resolved, Sought};
use crate::protocol::content::{MemberContent, MemberRole, MemberStatus};

/// How many further voters may fail among these `members`.
fn spare_voters(members: &[MemberStatus]) -> usize {
    let voters = members
        .iter()
        .filter(|member| matches!(member.role, MemberRole::Voter | MemberRole::Wiped));
    let living = voters.clone().filter(|voter| voter.connected && voter.role == MemberRole::Voter);
    living.count().saturating_sub(voters.count() / 2 + 1)
}

/// The plan is empty if no server answers, because the command itself waits for one.
pub(super) fn of_server(id: &NodeId, servers: &Servers) -> Plan {
    let list =
        servers.ask(|address, tls| Operator::default().members(address, &MemberContent::List, tls));
    let (mut plan, mut members) = (Plan::default(), list.map_or_default(|list| list.members));
    let before = spare_voters(&members);
    members.retain(|member| member.id != *id);
    let after = spare_voters(&members);
    if after < before {
        plan.note(format!(
            "Without {id}, the chat survives the failure of {}, instead of {before}.",
            counted(after as u64, "server")
        ));
    }
    plan
}

pub(super) fn of_account(name: &Name, servers: &Servers) -> Result<Plan, StartError> {
    let mut plan = Plan::default();
    let question = Resolve::one(Sought::Person, name, Prefer::Id).with_id("resolve");
    let mut answer = servers.ask(|address, tls| ask::<Resolved>(address, &question, tls))?;
    let meaning = answer.found.pop().filter(|meaning| meaning.ids.iter().all(|id| **id == **name));
    // Messages at other sites are not counted here.
    if let Some(meaning) =
        meaning.filter(|it| it.messages > 0 || it.was_removed || !it.ids.is_empty())
    {
        plan.lose(format!(
            "This deletes up to {} of one account for good, with its reactions and files.",
            counted(meaning.messages, "message")
        ));
    }
    Ok(plan)
}

pub(super) fn of_former(name: &Name, servers: &Servers) -> Result<Plan, StartError> {
    let question = Resolve::one(Sought::Person, name, Prefer::Id).with_id("resolve");
    let mut answer = servers.ask(|address, tls| ask::<Resolved>(address, &question, tls))?;
    let Some(meaning) = answer.found.pop().filter(|meaning| meaning.has_namesake) else {
        let veto = Some(format!("only one account has had the name {name}; leave out --owner"));
        return Ok(Plan { veto, ..Plan::default() });
    };
    let mut plan = Plan::default();
    plan.lose(format!(
        "This deletes up to {} of a removed account for good, with its reactions and files.",
        counted(meaning.messages, "message")
    ));
    plan.note(format!("The present account {name} stays, with its messages."));
    Ok(plan)
}

pub(super) fn of_room(room: &Name, servers: &Servers) -> Result<Plan, StartError> {
    let question = Request::Resolve(ResolveRequest::ContentsOf { contents_of: room.clone() })
        .with_id("resolve");
    let mut answer = servers.ask(|address, tls| ask::<Resolved>(address, &question, tls))?;
    let contents = answer.found.pop().and_then(|meaning| meaning.contents).unwrap_or_default();
    let mut plan = Plan::default();
    plan.lose(format!(
        "This deletes one room for good, with {}, {} of files, {}, {} and {}.",
        counted(contents.messages, "message"),
        size_text(contents.file_bytes),
        counted(contents.members, "member"),
        counted(contents.webhooks, "webhook"),
        counted(contents.scheduled, "scheduled message"),
    ));
    plan.note(format!("Its id is {room}. No room can have that id again."));
    Ok(plan)
}

pub(super) fn of_certificates(servers: &Servers) -> Result<Plan, StartError> {
    let (mut plan, status) = (Plan::default(), servers.status()?);
    let names = status.operation.acme.iter().flat_map(|acme| &acme.names);
    let count = names.filter(|name| name.until_ms.is_some()).count() as u64;
    if count > 0 {
        plan.lose(format!(
            "The servers stop using {}. Browsers may warn from then on.",
            counted(count, "public certificate")
        ));
    }
    Ok(plan)
}
