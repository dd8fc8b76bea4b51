//! Makes a new machine a voter, perhaps in place of a dead one, and says what the chat then survives.

use std::time::Instant;

use super::{LOOK, PATIENCE, must_be_current, not_yet, patiently};
use crate::cli::complain;
use crate::cli::connect::Servers;
use crate::cli::output::say;
use crate::client::explain::risks::TWO_VOTERS;
use crate::client::{Operator, QueryError, fetch_status};
use crate::domain::NodeId;
use crate::error::StartError;
use crate::protocol::content::{MemberContent, MemberList, MemberRole};

fn ask(servers: &Servers, request: &MemberContent) -> Result<MemberList, QueryError> {
    servers.ask(|address, tls| Operator::default().members(address, request, tls))
}

/// The members, as the leader sees them.
fn list(servers: &Servers) -> Result<MemberList, QueryError> {
    patiently(|| {
        let list = Some(ask(servers, &MemberContent::List)?).filter(|it| it.leader.is_some());
        list.ok_or_else(|| not_yet("no leader is elected; see roundtable explain".into()))
    })
}

/// Refuses to replace `old` unless it is a dead member. A command that `is_repeated` may have removed it already.
pub(super) fn may_replace(
    servers: &Servers,
    old: &NodeId,
    is_repeated: bool,
) -> Result<(), StartError> {
    let list = list(servers)?;
    let problem = match list.get(old) {
        Some(it) if it.connected => {
            format!(
                "it still runs; stop it, or join without this flag and then run: roundtable member remove {old}"
            )
        }
        None if !is_repeated => {
            let ids: Vec<_> = list.members.iter().map(|it| it.id.as_str()).collect();
            format!("there is no such member; the chat has {}", ids.join(", "))
        }
        _ => return Ok(()),
    };
    Err(StartError::Usage(format!("--replace {old}: {problem}")))
}

/// Removes the dead member `old`. This comes before its successor votes, so that a majority never depends on the new machine.
pub(super) fn remove(servers: &Servers, old: &NodeId) -> Result<(), StartError> {
    patiently(|| {
        let mut list = list(servers)?;
        if list.get(old).is_some() {
            list = ask(servers, &MemberContent::Remove { id: old.clone() })?;
        }
        let is_done = list.settled && list.get(old).is_none();
        is_done
            .then_some(())
            .ok_or_else(|| not_yet(format!("the removal of {old} is not committed")))
    })?;
    say!(
        "{old} is no member any more. If the chat's name leads to that machine, change its DNS record."
    );
    Ok(())
}

pub(super) fn become_voter(servers: &Servers, id: &NodeId) -> Result<(), StartError> {
    let mut told = Instant::now();
    loop {
        let (votes, behind) = patiently(|| {
            must_be_current(&servers.ask(|address, tls| fetch_status(address, "", tls))?)?;
            let list = ask(servers, &MemberContent::List)?;
            let Some(member) = list.get(id).filter(|it| it.connected && list.leader.is_some())
            else {
                return Err(not_yet(format!(
                    "{id} and the leader cannot reach each other; see roundtable explain, and repeat this command"
                )));
            };
            if member.role == MemberRole::Learner {
                ask(servers, &MemberContent::Add { id: id.clone(), address: None })
                    .map_err(|it| not_yet(it.to_string()))?;
            }
            Ok((list.settled && member.role == MemberRole::Voter, member.behind))
        })?;
        if votes {
            return Ok(());
        }
        if told.elapsed() > PATIENCE / 6 {
            let behind = behind.map_or_default(|it| format!("; it lacks {it} entries"));
            complain(&format_args!("waiting: {id} votes when it has caught up{behind}"));
            told = Instant::now();
        }
        std::thread::sleep(LOOK);
    }
}

/// Says what the cluster survives, and returns the number of voters.
pub(super) fn tell(servers: &Servers) -> Result<usize, StartError> {
    let mut voters = list(servers)?.members;
    voters.retain(|it| matches!(it.role, MemberRole::Voter | MemberRole::Wiped));
    let all = voters.len();
    let living = voters.iter().filter(|it| it.connected && it.role == MemberRole::Voter).count();
    let survived = match living.saturating_sub(all / 2 + 1) {
        0 => "no further failure".into(),
        count => format!("the failure of {count}"),
    };
    match all {
        0 | 1 => say!("\nOne server is a complete chat. Three survive a failure."),
        2 => say!("\n{TWO_VOTERS}"),
        _ if living == all => say!("\n{all} servers vote: the chat survives {survived}."),
        _ => say!("\nOnly {living} of {all} voters are up: the chat survives {survived}."),
    }
    for id in voters.iter().filter(|it| !it.connected).map(|it| &it.id) {
        say!(
            "{id} is down. Start it. If it is gone for good, replace it on a new machine: roundtable join TOKEN --replace {id}"
        );
    }
    Ok(all)
}
