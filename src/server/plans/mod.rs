//! Computes what an operator's command would delete, displace or leave unprotected.
//!
//! A plan needs facts from the other servers, from other sites, and from the chat that was restored. It gets all of them with an
//! operator's requests, also those of its own server. So it holds no lock,   and the command can run
//! the same code for servers that make no plans.
//!
//! Promise: a plan changes nothing in the chat.

use crate::client::servers::{Servers, ask_everyone};
use crate::domain::ClusterId;
use crate::error::StartError;
use crate::protocol::content::ClusterStatus;
use crate::protocol::content::plan::{Intent, Plan};
use crate::server::chat_state::sites::directory::Class;

pub(crate) mod neighbour;
mod removals;
pub(crate) mod resuming;
pub(crate) mod sites;
pub(crate) mod take_over;

/// The plan of `intent` in the cluster of `servers`.
pub(crate) fn make(intent: &Intent, servers: &Servers) -> Result<Plan, StartError> {
    if let veto @ Some(_) = veto(intent, servers)? {
        return Ok(Plan { veto, ..Plan::default() });
    }
    match intent {
        Intent::RemoveServer { id } => Ok(removals::of_server(id, servers)),
        Intent::EraseAccount { name } => removals::of_account(name, servers),
        Intent::EraseFormer { name } => removals::of_former(name, servers),
        Intent::DeleteRoom { room } => removals::of_room(room, servers),
        Intent::StopCertificates => removals::of_certificates(servers),
        Intent::TakeOver { from } => take_over::plan(*from, servers),
        Intent::MoveRooms { names, to } => sites::of_move(Class::Room, names, to, servers),
        Intent::MoveAccounts { names, to } => sites::of_move(Class::Person, names, to, servers),
        Intent::RemoveSite { name, lost: false } => sites::of_removal(name, servers),
        Intent::RemoveSite { name, lost: true } => sites::of_lost_site(name, servers),
        Intent::ResumeSite { to } => resuming::plan(to, servers),
    }
}

/// The refusal of `intent`, if it would displace a cluster that still runs.
pub(crate) fn veto(intent: &Intent, servers: &Servers) -> Result<Option<String>, StartError> {
    let evidence: Option<String> = match intent {
        Intent::TakeOver { from } => take_over::sign_of_life(*from, servers)?,
        Intent::ResumeSite { to } => resuming::sign_of_life(to, servers)?,
        _ => None,
    };
    Ok(evidence.map(|evidence| {
        format!(
            "{evidence}; nothing was changed. If this cluster is to replace that one, stop that one first"
        )
    }))
}

/// The servers of `cluster` that answer, with their statuses. The search begins at `addresses`, with the key of `own`.
fn answering(
    cluster: Option<ClusterId>,
    addresses: Vec<String>,
    own: &Servers,
) -> (Servers, Vec<ClusterStatus>) {
    let answers = ask_everyone(addresses, own.tls.as_ref()).into_iter();
    let answered = answers.filter_map(|answer| Some((answer.address, answer.status.ok()?)));
    let (addresses, statuses) = answered.filter(|(_, status)| status.cluster_id == cluster).unzip();
    (Servers { addresses, tls: own.tls.clone() }, statuses)
}

/// The servers of the own cluster that answer, with their statuses.
fn own_cluster(servers: &Servers) -> Result<(Servers, Vec<ClusterStatus>), StartError> {
    Ok(answering(servers.status()?.cluster_id, servers.addresses.clone(), servers))
}

/// A sentence about `what`, if a server of `cluster` answers that could serve.
fn still_answers(
    what: &str,
    (cluster, addresses): (ClusterId, Vec<String>),
    own: &Servers,
) -> Option<String> {
    let (running, statuses) = answering(Some(cluster), addresses, own);
    let at = statuses.iter().position(ClusterStatus::can_serve_chat)?;
    Some(format!("{what} still runs, and answers at {}", running.addresses[at]))
}
