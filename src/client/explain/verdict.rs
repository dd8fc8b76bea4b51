//! The verdict: whether users can write.

use std::collections::{BTreeMap, BTreeSet};

use super::servers::{SLOW_DISK_MS, is_removed};
use super::{Condition, NamedFinding, ServerAnswer, names};
use crate::domain::{ClusterId, NodeId};
use crate::protocol::content::sites::Standing;
use crate::protocol::content::{ClusterStatus, Liveness, OrderStatus, ServerStatus};

/// A server with an empty data folder cannot know that it once had a chat.
pub(crate) const RECOVER_FROM_BACKUPS: &str = "If a chat has run here, and no server has its data folder any more, restore its backups: roundtable recover (add the --dir of init or join, if there was one)";

/// No server answered.
pub(super) fn nobody_answers(answers: &[ServerAnswer]) -> NamedFinding {
    let failed = answers.iter().filter_map(|answer| {
        let reason = answer.status.as_ref().err()?;
        Some(format!("{}: {reason}", answer.address))
    });
    let failed: Vec<String> = failed.collect();
    let what = match failed.as_slice() {
        [] => "No server is known.".into(),
        failed => format!("No server answers ({}).", failed.join("; ")),
    };
    Condition::NoServerAnswers
        .trouble(what, "Start a server, or give the address of a running one: --connect HOST:PORT.")
}

/// The addresses belong to several clusters, or to servers of several designs.
pub(super) fn of_different_clusters(said: &[&ClusterStatus]) -> Option<NamedFinding> {
    let mut kinds: BTreeMap<(&str, &str), BTreeSet<&NodeId>> = BTreeMap::new();
    for status in said {
        let kind = (status.cluster.as_str(), status.design.as_str());
        kinds.entry(kind).or_default().insert(&status.node);
    }
    if kinds.len() < 2 {
        return of_same_name(said);
    }
    let parts = kinds.into_iter().map(|((cluster, design), nodes)| {
        format!("{}: cluster {cluster}, design {design}", names(nodes))
    });
    let parts: Vec<String> = parts.collect();
    Some(Condition::SeveralClusters.trouble(
        format!("These servers are not one cluster ({}).", parts.join("; ")),
        "Name the servers of one cluster only, or give them the same --cluster and --design.",
    ))
}

/// The servers belong to clusters with the same name that were founded separately. Only those of the design `ring` can merge.
fn of_same_name(said: &[&ClusterStatus]) -> Option<NamedFinding> {
    let mut clusters: BTreeMap<&ClusterId, BTreeSet<&NodeId>> = BTreeMap::new();
    for status in said.iter().filter(|status| status.order.is_some()) {
        if let Some(id) = &status.cluster_id {
            clusters.entry(id).or_default().insert(&status.node);
        }
    }
    let parts = clusters.into_iter().map(|(id, nodes)| format!("{}: id {id}", names(nodes)));
    let parts: Vec<String> = parts.collect();
    (parts.len() > 1).then(|| {
        Condition::SeveralClusters.trouble(
            format!("These servers are not one cluster, but have the same --cluster ({}).", parts.join("; ")),
            "To move a server to the other cluster, start it with an empty data folder, and add it: roundtable member add ID. The \
             messages of its own cluster stay behind.",
        )
    })
}

/// The servers that answered, and those that one of them hears.
fn here<'a>(said: &[&'a ClusterStatus]) -> BTreeSet<&'a NodeId> {
    let heard = said.iter().flat_map(|status| &status.servers);
    let heard = heard.filter(|server| server.state == Liveness::Alive).map(|server| &server.id);
    heard.chain(said.iter().map(|status| &status.node)).collect()
}

/// Designs `sequencer` and `raft`: there must be a leader, hence a majority.
pub(super) fn of_one_order(said: &[&ClusterStatus]) -> NamedFinding {
    let founded = said.iter().find(|status| !voters(status).is_empty());
    let Some(founded) = founded else {
        let waits_for = said.iter().find_map(|status| status.order.as_ref()?.waits_for.clone());
        let why = waits_for.unwrap_or_else(|| "the cluster is not founded".into());
        let remedy = format!("Start the missing servers. {RECOVER_FROM_BACKUPS}");
        return Condition::NotFounded.trouble(format!("Nobody can write yet: {why}."), remedy);
    };
    // The server with the latest term knows the current leader.
    let newest = said.iter().filter(|status| status.leader.is_some()).max_by_key(|s| s.term);
    let voters = voters(newest.unwrap_or(founded));
    let majority = voters.len() / 2 + 1;
    let wiped: BTreeSet<&NodeId> =
        said.iter().filter_map(|status| status.order.as_ref()).flat_map(|it| &it.wiped).collect();
    let with_log: Vec<&NodeId> = voters.iter().filter(|voter| !wiped.contains(voter)).collect();
    if newest.is_none() && with_log.len() < majority {
        return most_have_lost_their_logs(said, &with_log, voters.len());
    }
    let here = here(said);
    let (mut present, missing): (Vec<&NodeId>, Vec<_>) =
        voters.iter().partition(|id| here.contains(id));
    // Without a leader, a wiped voter cannot catch up, and so cannot vote.
    let empty: Vec<_> =
        present.extract_if(.., |id| newest.is_none() && wiped.contains(id)).collect();
    let voters_here = count_voters(&present, &empty, voters.len());
    let (Some(newest), true) = (newest, present.len() >= majority) else {
        return nobody_writes(said, &voters_here, majority, present.len(), &missing);
    };
    let is_stuck = |status: &&&ClusterStatus| {
        status.disk_fault.is_some() || status.disk_wait_ms >= SLOW_DISK_MS
    };
    let stuck = said.iter().filter(is_stuck).map(|status| &status.node);
    let stuck: Vec<&NodeId> = stuck.filter(|node| present.contains(node)).collect();
    if present.len() - stuck.len() < majority {
        let what = format!(
            "Nobody can write now: {voters_here}, but {} cannot store messages.",
            names(stuck)
        );
        return Condition::NoMajorityStores.trouble(what, "Repair the disks that are named below.");
    }
    let leads = format!("{} leads in term {}, {voters_here}", names(&newest.leader), newest.term);
    no_new_rooms(said)
        .unwrap_or_else(|| Condition::Writable.fine(format!("You can write: {leads}.")))
}

/// How many of `all` voters are `present`, and which ones are up with an `empty` disk.
fn count_voters(present: &[&NodeId], empty: &[&NodeId], all: usize) -> String {
    let (count, are) = (present.len(), if present.len() == 1 { "is" } else { "are" });
    let [present, wiped] = [present, empty].map(|ids| names(ids.iter().copied()));
    match empty {
        [] if (count, all) == (1, 1) => "the only voter is up".into(),
        [] if count == all => format!("all {all} voters are up"),
        [] => format!("{count} of {all} voters {are} up ({present})"),
        _ => format!(
            "{count} of {all} voters {are} up with the log ({present}; {wiped} cannot vote with an empty or outdated disk)"
        ),
    }
}

/// A server would refuse a new room. Every verdict that says "You can write" has checked this.
fn no_new_rooms(said: &[&ClusterStatus]) -> Option<NamedFinding> {
    let mut sites = said.iter().filter_map(|status| status.operation.sites.as_ref());
    if let Some(site) =
        sites.find(|it| matches!(it.standing, Standing::Restored | Standing::Removed))
    {
        return Some(Condition::SiteReadOnly.trouble(
            format!("Nobody can write at the site {}.", site.name),
            "The reason is below.",
        ));
    }
    let mut rooms = said.iter().filter_map(|status| status.limits.get("rooms"));
    if let Some(full) = rooms.find(|rooms| rooms.now >= rooms.most) {
        return Some(Condition::RoomLimit.trouble(
            format!("No room can be made: the cluster has reached its limit of {}.", full.most),
            "The rooms that exist still work. For more, raise --rooms-max on all servers.",
        ));
    }
    let refusing = said.iter().filter_map(|it| Some((&it.node, why_no_new_rooms(it, said)?)));
    let (refusing, reasons): (Vec<&NodeId>, Vec<String>) = refusing.unzip();
    if refusing.is_empty() {
        return None;
    }
    let others: Vec<&NodeId> =
        said.iter().map(|status| &status.node).filter(|id| !refusing.contains(id)).collect();
    let place = match others.as_slice() {
        [] => "No room can be made now".into(),
        _ => format!("New rooms work only on {}", names(others.iter().copied())),
    };
    let remedy = if said.iter().all(|status| others.contains(&&status.node) || is_removed(status)) {
        format!("Stop {}, or see below for how to undo the removal.", names(refusing))
    } else {
        "Servers find a leader within seconds, and clients move to a server that has one. If this persists, see below.".into()
    };
    Some(Condition::NoNewRooms.trouble(format!("{place}: {}.", reasons.join("; ")), remedy))
}

/// Why the server of `status` would refuse a new room: that takes a leader that it reaches, and that still leads.
fn why_no_new_rooms(status: &ClusterStatus, said: &[&ClusterStatus]) -> Option<String> {
    let node = &status.node;
    if is_removed(status) {
        return Some(format!("{node} was removed from the cluster, but still runs"));
    }
    let Some(leader) = &status.leader else { return Some(format!("{node} knows no leader")) };
    let is_live = |server: &ServerStatus| server.id == *leader && server.state != Liveness::Dead;
    if !status.servers.iter().any(is_live) {
        return Some(format!("{node} cannot reach its leader {leader}"));
    }
    if said.iter().any(|it| it.node == *leader && it.leader.as_ref() != Some(leader)) {
        return Some(format!("{node} follows {leader}, which does not lead"));
    }
    status.not_ready.as_ref().map(|reason| format!("{node} takes no clients, because {reason}"))
}

/// Too few voters still have the log to elect a leader.
fn most_have_lost_their_logs(
    said: &[&ClusterStatus],
    with_log: &[&NodeId],
    voters: usize,
) -> NamedFinding {
    let have = if with_log.len() == 1 { "has" } else { "have" };
    let what = format!(
        "Nobody can write: of {voters} voters only {} still {have} the log, which is no majority.",
        names(with_log.iter().copied())
    );
    let able: Vec<&ClusterStatus> =
        said.iter().filter(|status| with_log.contains(&&status.node)).copied().collect();
    let recover = how_to_recover(&able).map(|steps| {
        format!("If the others have older folders or backups, put these back. Otherwise {steps}")
    });
    Condition::NoMajority
        .trouble(what, recover.unwrap_or_else(|| format!("Start the servers that have the log, or put the data folders back. {RECOVER_FROM_BACKUPS}")))
}

/// Continues a sentence. `None` if no server has a log of the lost cluster.
fn how_to_recover(said: &[&ClusterStatus]) -> Option<String> {
    let best = best(said)?;
    let (node, cluster_id) = (&best.node, best.cluster_id?);
    // A rehearsal may lack what its original has backed up since. `recover` then stops, unless the operator has chosen a chat.
    let (choice, warning) = best.operation.ancestry.trial_of().map_or_else(Default::default, |original| {
        let warning = format!(
            "That command keeps this rehearsal, without the later changes of the chat {original}. To get that chat back instead, use --chat {original}. "
        );
        (format!(" --chat {cluster_id}"), warning)
    });
    Some(format!(
        "stop all servers but {node}, and run on its machine: roundtable recover{choice} (add the --dir of init or join, if there was one). \
         {warning}If you start {node} by hand, restart it with the same flags as: roundtable server --recover {cluster_id}"
    ))
}

/// The server with the best log. Raft, section 5.4.1: a leader without a majority can have many
/// entries that were never committed.
fn best<'a>(said: &[&'a ClusterStatus]) -> Option<&'a ClusterStatus> {
    let log_end = |order: &OrderStatus| (order.last_term, order.last);
    let with_log = said.iter().filter(|status| {
        status.order.as_ref().is_none_or(|order| !order.wiped.contains(&status.node))
    });
    with_log.max_by_key(|status| status.order.as_ref().map(log_end)).copied()
}

fn nobody_writes(
    said: &[&ClusterStatus],
    voters_here: &str,
    majority: usize,
    present: usize,
    missing: &[&NodeId],
) -> NamedFinding {
    if present >= majority {
        let term = said.iter().map(|status| status.term).max().unwrap_or_default();
        return Condition::NoLeader.trouble(
            format!(
                "Nobody can write now: no leader is known after term {term}, although {voters_here}."
            ),
            "An election takes less than a second. If this persists, the voters cannot reach each other: see below \
             and their logs.",
        );
    }
    let needed = majority - present;
    let mut remedy = match missing {
        [one] => format!("Restart {one} with its data folder, or repair the network to it."),
        _ => format!(
            "Restart at least {needed} of the missing servers ({}) with their data folders, or repair the network to them.",
            names(missing.iter().copied())
        ),
    };
    if let Some(steps) = how_to_recover(said) {
        remedy = format!("{remedy} If their disks are lost for good, {steps}");
    } else {
        remedy = format!("{remedy} {RECOVER_FROM_BACKUPS}");
    }
    let what = format!(
        "Nobody can write: there is no majority. {voters_here}, {majority} are needed; missing: {}.",
        names(missing.iter().copied())
    );
    Condition::NoMajority.trouble(capitalised(&what), remedy)
}

/// Design `ring`: every server accepts messages, but the cluster may be split.
pub(super) fn of_ring(said: &[&ClusterStatus]) -> NamedFinding {
    let mut parts: BTreeMap<&NodeId, BTreeSet<&NodeId>> = BTreeMap::new();
    for status in said {
        if let Some(leader) = &status.leader {
            parts.entry(leader).or_default().insert(&status.node);
        }
    }
    if let Some(refusal) = no_new_rooms(said).filter(|_| !parts.is_empty()) {
        return refusal;
    }
    let term = said.iter().map(|status| status.term).max().unwrap_or_default();
    let mut leaders = parts.iter();
    match (leaders.next(), leaders.next()) {
        (None, _) => Condition::NoLeader.note(
            "No room can be made now: no leader is known. The rooms that exist still work.".into(),
            "An election takes less than a second. If this persists, the servers cannot reach each other.",
        ),
        (Some((leader, _)), None) => {
            let servers = match here(said).len() {
                1 => "one server is".into(),
                here => format!("{here} servers are"),
            };
            Condition::Writable.fine(format!("You can write: {leader} leads in term {term}, {servers} up."))
        }
        _ => {
            let part = |(leader, nodes): (&&NodeId, &BTreeSet<&NodeId>)| {
                format!("{} with leader {leader}", names(nodes.iter().copied()))
            };
            let parts: Vec<String> = parts.iter().map(part).collect();
            Condition::ClusterSplit.trouble(
                format!(
                    "You can write, but the cluster is split into {} partitions: {}. Each partition continues \
                     separately.",
                    parts.len(),
                    parts.join("; ")
                ),
                "Repair the network between the partitions; they merge automatically, and no message is lost.",
            )
        }
    }
}

fn voters(status: &ClusterStatus) -> &[NodeId] {
    status.order.as_ref().map_or_default(|order| order.voters.as_slice())
}

/// Sentences after a full stop begin with a capital letter, unless a number does.
fn capitalised(text: &str) -> String {
    text.replace(". all ", ". All ")
}
