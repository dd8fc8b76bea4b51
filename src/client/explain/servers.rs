//! Findings about servers: missing ones, lost connections between them, full and slow disks.

use std::collections::BTreeMap;

use super::{Condition, NamedFinding, ServerAnswer, names};
use crate::domain::NodeId;
use crate::domain::timestamp::ago;
use crate::protocol::Cause;
use crate::protocol::content::{ClusterStatus, Liveness, ServerStatus, TimeState};

/// A disk is slow if a record has waited this long for it, in milliseconds.
pub(super) const SLOW_DISK_MS: u64 = 1000;

/// A server that was heard within this time may be restarting, in milliseconds.
const RESTART_MS: u64 = 3000;

/// All findings about servers.
pub(super) fn findings(answers: &[ServerAnswer], said: &[&ClusterStatus]) -> Vec<NamedFinding> {
    let mut all = silent(answers, said);
    // An unmet voter's address is not known by its id.
    let unmet = unmet_voters(said);
    if unmet.len() > answers.iter().filter(|answer| answer.has_other_key()).count() {
        all.extend(unmet);
    }
    all.extend(unhealthy(said));
    all.extend(super::clocks::findings(said));
    for status in said {
        all.extend(deaf(status, said));
        all.extend(full_disk(status));
        all.extend(discarded_log(status));
        all.extend(slow_disk(status));
        all.extend(waits(status));
        all.extend(other_leader(status, said));
        all.extend(alone(status));
        all.extend(no_time(status));
        all.extend(failing_pushes(status));
    }
    all
}

pub(super) fn has_answered(said: &[&ClusterStatus], id: &NodeId) -> bool {
    said.iter().any(|status| status.node == *id)
}

/// Whether the server reports that it was removed from the cluster. Such a server follows no leader.
pub(super) fn is_removed(status: &ClusterStatus) -> bool {
    matches!(status.obstacle(), Some((Cause::Removed, _)))
}

/// Whether all servers know the members, and `id` is none of them.
fn is_no_member(said: &[&ClusterStatus], id: &NodeId) -> bool {
    said.iter().map(|status| status.order.as_ref()).all(|order| {
        order.is_some_and(|it| {
            !it.voters.is_empty() && !it.voters.contains(id) && !it.learners.contains(id)
        })
    })
}

/// The servers for which `wanted` holds, each with what others say about it.
fn views<'a>(
    said: &[&'a ClusterStatus],
    wanted: impl Fn(&ServerStatus) -> bool,
) -> BTreeMap<&'a NodeId, Vec<(&'a NodeId, &'a ServerStatus)>> {
    let mut views: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for status in said {
        for server in status.servers.iter().filter(|server| wanted(server)) {
            views.entry(&server.id).or_default().push((&status.node, server));
        }
    }
    views
}

/// Servers that did not answer: those that other servers name, and those at the given addresses.
fn silent(answers: &[ServerAnswer], said: &[&ClusterStatus]) -> Vec<NamedFinding> {
    let has_other_key = |address: &str| {
        answers.iter().any(|answer| answer.has_other_key() && answer.address == address)
    };
    let missing =
        views(said, |server| !has_answered(said, &server.id) && !has_other_key(&server.address));
    let mut all = Vec::new();
    for (id, views) in &missing {
        let address = &views[0].1.address;
        let heard = views.iter().filter_map(|(_, server)| server.last_heartbeat_ms).min();
        let may_be_restarting = heard.is_some_and(|ms| ms < RESTART_MS);
        let heard =
            heard.map_or("no heartbeat yet".into(), |ms| format!("last heartbeat {}", ago(ms)));
        let dead = views.iter().filter(|(_, server)| server.state == Liveness::Dead);
        let dead_for: Vec<&NodeId> = dead.map(|(by, _)| *by).collect();
        all.push(if is_no_member(said, id) {
            Condition::FormerMember.note(
                format!("{id} ({address}) is no member, but some servers still list it."),
                "Stop it if it runs. The chat does not depend on it.",
            )
        } else if dead_for.is_empty() {
            Condition::ServerSilent.note(
                format!(
                    "{id} ({address}) does not answer, but other servers can reach it: {heard}."
                ),
                "It may be suspended, or unreachable from this machine only.",
            )
        } else if may_be_restarting {
            Condition::ServerDead.trouble(
                format!("{id} ({address}) has just stopped: {heard}."),
                format!("If {id} is restarting, repeat this command in a few seconds. Otherwise restart {id} with its data folder."),
            )
        } else {
            Condition::ServerDead.trouble(
                format!("{id} ({address}) is dead according to {}: {heard}.", names(dead_for)),
                remedy_for_dead(said, id),
            )
        });
    }
    let is_named = |address: &str| missing.values().any(|views| *views[0].1.address == *address);
    for ServerAnswer { address, status } in
        answers.iter().filter(|answer| !is_named(&answer.address) && !answer.has_other_key())
    {
        if let Err(reason) = status {
            all.push(Condition::ServerSilent.note(
                format!("{address} does not answer: {reason}."),
                "Start the server there, or remove the address.",
            ));
        }
    }
    all
}

fn remedy_for_dead(said: &[&ClusterStatus], id: &NodeId) -> String {
    // Both need a majority.
    let is_led = said.iter().any(|status| status.order.is_some() && status.leader.is_some());
    let replace = (is_led && !super::verdict::of_one_order(said).lacks_majority()).then(|| format!(
        " If it is gone for good, get a token from roundtable invite --server, and run on a new machine: roundtable join TOKEN \
         --replace {id}. To go on without it: roundtable member remove {id}"
    ));
    format!("Restart {id} with its data folder.{}", replace.unwrap_or_default())
}

/// Voters that no server lists, because they were down before the others restarted. Without a leader, the verdict names them.
fn unmet_voters(said: &[&ClusterStatus]) -> Vec<NamedFinding> {
    let listed = views(said, |_| true);
    let led = said.iter().filter(|status| status.leader.is_some());
    let latest = led.filter_map(|status| status.order.as_ref()).max_by_key(|order| order.committed);
    let voters = latest.into_iter().flat_map(|order| &order.voters);
    let finding = |id: &NodeId| {
        Condition::ServerDead.trouble(
            format!("{id} is a voter, but has not connected since the other servers started."),
            remedy_for_dead(said, id),
        )
    };
    voters.filter(|id| !listed.contains_key(id) && !has_answered(said, id)).map(finding).collect()
}

/// A server that does not hear others, although these answered.
fn deaf(status: &ClusterStatus, said: &[&ClusterStatus]) -> Option<NamedFinding> {
    let unheard = status
        .servers
        .iter()
        .filter(|server| server.state == Liveness::Dead && has_answered(said, &server.id));
    let unheard: Vec<&NodeId> = unheard.map(|server| &server.id).collect();
    let answer = if unheard.len() == 1 { "answers" } else { "answer" };
    let (node, others) = (&status.node, names(unheard.iter().copied()));
    (!unheard.is_empty()).then(|| Condition::LinkDown.trouble(
        format!("{node} cannot reach {others}, which {answer} here: the network between them is down."),
        format!("Repair the network between {node} and {others}; they reconnect automatically."),
    ))
}

fn full_disk(status: &ClusterStatus) -> Option<NamedFinding> {
    let fault = status.disk_fault.as_ref()?;
    let node = &status.node;
    Some(Condition::DiskFull.trouble(
        format!("{node} cannot write its log ({fault}): it acknowledges no messages."),
        format!("Free space for the data folder of {node}; it resumes automatically."),
    ))
}

fn discarded_log(status: &ClusterStatus) -> Option<NamedFinding> {
    let (node, name) = (&status.node, status.operation.discarded.first()?);
    Some(Condition::LogDiscarded.trouble(
        format!("{node} has discarded a log that contradicted the chat's, as after a rollback. That log may have acknowledged messages that the chat lacks."),
        format!("On the machine of {node}, read them with the path of its data folder as DATA: roundtable export DATA/{name} --all --html. Then delete DATA/{name}."),
    ))
}

fn slow_disk(status: &ClusterStatus) -> Option<NamedFinding> {
    let ClusterStatus { node, disk_wait_ms, disk_fault, .. } = status;
    (*disk_wait_ms >= SLOW_DISK_MS && disk_fault.is_none()).then(|| {
        Condition::DiskSlow.trouble(
            format!("{node} has been waiting for its disk for {} s.", disk_wait_ms / 1000),
            format!("Check the disk of {node}, and what else uses it. If it hangs, stop {node}."),
        )
    })
}

/// What a server itself says it waits for.
fn waits(status: &ClusterStatus) -> Option<NamedFinding> {
    let order = status.order.as_ref()?;
    let (cause, waits_for) = status.obstacle()?;
    if order.voters.is_empty() || cause == Cause::NoMajority {
        return None; // The verdict reports it.
    }
    // In the first two cases, the server's sentence already says what to do.
    let remedy = match cause {
        Cause::LogsContradict => {
            "The messages of both are still there: nothing is deleted before you decide."
        }
        Cause::Removed => "The chat does not depend on this server.",
        _ => "It resumes when a leader is elected; the first line says what that needs.",
    };
    Some(Condition::ServerWaits.note(format!("{}: {waits_for}.", status.node), remedy))
}

/// Designs with one order: a server that follows an earlier leader, or none.
fn other_leader(status: &ClusterStatus, said: &[&ClusterStatus]) -> Option<NamedFinding> {
    if status.order.is_none() || is_removed(status) {
        return None;
    }
    let led = said.iter().filter(|status| status.order.is_some() && status.leader.is_some());
    let newest = led.max_by_key(|status| status.term)?;
    let (node, leader, term) = (&status.node, names(&newest.leader), newest.term);
    let what = match &status.leader {
        same if *same == newest.leader => return None,
        None => {
            format!("{node} knows no leader, but {leader} leads in term {term}: its clients wait.")
        }
        Some(old) => format!(
            "{node} still follows {old} (term {}), but {leader} leads in term {term}.",
            status.term
        ),
    };
    let remedy =
        format!("It follows {leader} within a second, unless the network between them is down.");
    Some(Condition::OtherLeader.note(what, &remedy))
}

/// Design `ring`: a server that is alone acknowledges messages that are on one disk only.
fn alone(status: &ClusterStatus) -> Option<NamedFinding> {
    let is_alone = status.order.is_none() && status.ring.len() == 1 && status.servers.len() > 1;
    let node = &status.node;
    is_alone.then(|| {
        Condition::ServerAlone.note(
            format!(
                "{node} is alone: new messages are on its disk only, and unavailable while it is down."
            ),
            "Start another server.",
        )
    })
}

fn unhealthy(said: &[&ClusterStatus]) -> Vec<NamedFinding> {
    let refused =
        views(said, |server| server.healthy == Some(false) && server.state == Liveness::Alive);
    let finding = |(id, by): (&NodeId, Vec<(&NodeId, _)>)| {
        Condition::PortClosed.note(
            format!(
                "{id} accepts no new connections from {}.",
                names(by.iter().map(|(by, _)| *by))
            ),
            "Check its --advertise and its firewall, and whether it has run out of file descriptors or connections.",
        )
    };
    refused.into_iter().map(finding).collect()
}

fn failing_pushes(status: &ClusterStatus) -> Option<NamedFinding> {
    let pushes = status.pushes.filter(|it| it.failing > 0)?;
    Some(Condition::PushFailing.note(
        format!("{} cannot push to {} of {} devices.", status.node, pushes.failing, pushes.devices),
        "Its log names the push service and the reason. Servers need HTTPS to the internet, and the package ca-certificates.",
    ))
}

fn no_time(status: &ClusterStatus) -> Option<NamedFinding> {
    let Some(TimeState::Unsynchronised { reason }) = &status.time else { return None };
    Some(Condition::TimeUnsynchronised.note(
        format!("{} uses only its own clock: {reason}.", status.node),
        "Check the time servers in --ntp. The order of messages does not depend on them.",
    ))
}
