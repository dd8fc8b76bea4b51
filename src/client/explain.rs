//! Explains why a user cannot write: it combines the answers of several servers.
//!
//! ```text
//!   STATUS of n1 ─┐
//!   STATUS of n2 ─┼─▶ explain ─▶  Nobody can write: no majority. …      the verdict first,
//!   n3: refused  ─┘               n3 does not answer: …                 then other problems,
//!                                   → Start it again, …                 each with its remedy
//! ```
//!
//! The status of one server shows its own view of the cluster. Several views together show more: that two halves of the
//! cluster do not hear each other, that a server lags, or that two copies differ.
//!
//! Promise: every sentence follows from the answers of servers, and names these servers. Leaves out: causes that no
//! server can know, such as an unplugged cable.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use crate::domain::NodeId;
use crate::protocol::content::ClusterStatus;

pub(crate) mod address;
pub(crate) mod certificates;
pub(crate) mod clocks;
mod condition;
mod copies;
mod keys;
pub(crate) mod owners;
pub(crate) mod recovered;
pub(crate) mod risks;
mod servers;
pub(crate) mod settings;
mod sign_on;
mod sites;
pub(crate) mod upgrade;
mod verdict;

use condition::Condition;
pub(crate) use condition::NamedFinding;
pub(crate) use verdict::RECOVER_FROM_BACKUPS;

/// The answer of one server, or why there is none.
#[derive(Clone, Debug)]
pub(crate) struct ServerAnswer {
    /// The address of the server, `host:port`.
    pub(crate) address: String,
    pub(crate) status: Result<ClusterStatus, NoStatus>,
}

/// Why a server has given no status.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{reason}")]
pub(crate) struct NoStatus {
    pub(crate) reason: String,
    /// Whether it runs, but with another key than the asker's.
    pub(crate) has_other_key: bool,
}

impl From<&str> for NoStatus {
    fn from(reason: &str) -> Self {
        Self { reason: reason.into(), has_other_key: false }
    }
}

impl ServerAnswer {
    pub(crate) fn has_other_key(&self) -> bool {
        self.status.as_ref().is_err_and(|error| error.has_other_key)
    }
}

/// The severity of a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Weight {
    /// Normal.
    Fine,
    /// Worth knowing; users can still write.
    Note,
    /// An operator must act.
    Trouble,
}

/// A finding about the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Finding {
    /// Its severity.
    pub weight: Weight,
    /// The finding as a sentence.
    pub what: String,
    /// What the operator can do about it; `None` if nothing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remedy: Option<String>,
}

/// Explains `answers`: first whether users can write, then other findings, the most severe first.
pub(crate) fn diagnose(answers: &[ServerAnswer]) -> Vec<NamedFinding> {
    let said: Vec<&ClusterStatus> =
        answers.iter().filter_map(|answer| answer.status.as_ref().ok()).collect();
    findings(answers, &said)
}

/// The one list of findings. `said` has the statuses of the servers that have answered.
fn findings(answers: &[ServerAnswer], said: &[&ClusterStatus]) -> Vec<NamedFinding> {
    let Some(first) = said.first() else {
        return vec![keys::instead_of_recovery(verdict::nobody_answers(answers), answers)];
    };
    // Other remedies would keep the wrong chat alive.
    if let Some(only) = recovered::verdict(said).or_else(|| verdict::of_different_clusters(said)) {
        return vec![only];
    }
    let one_order = first.order.is_some();
    let verdict = if one_order { verdict::of_one_order(said) } else { verdict::of_ring(said) };
    let verdict = keys::instead_of_recovery(verdict, answers);
    let mut rest = servers::findings(answers, said);
    rest.extend(keys::findings(answers, said));
    rest.extend(recovered::findings(said));
    rest.extend(sign_on::findings(said));
    rest.extend(said.iter().flat_map(|it| sign_on::refusals(it)));
    rest.extend(sites::findings(said));
    rest.extend(settings::findings(said));
    rest.extend(copies::findings(said));
    rest.extend(risks::findings(said));
    rest.extend(upgrade::finding(said));
    rest.extend(certificates::findings(said));
    rest.extend(owners::findings(said));
    rest.extend(said.iter().copied().find_map(owners::earlier_chat));
    rest.extend(address::wrong_port(first));
    rest.sort_by_key(|finding| std::cmp::Reverse(finding.weight));
    std::iter::once(verdict).chain(rest).collect()
}

/// The findings that follow from a server's own `status`, for its metrics: each one's name, and whether it needs action.
pub(crate) fn own_findings(status: &ClusterStatus) -> BTreeMap<String, bool> {
    let mut own = BTreeMap::new();
    for finding in findings(&[], &[status]) {
        // The other servers are silent only because nobody has asked them.
        if finding.weight != Weight::Fine && finding.condition != Condition::ServerSilent {
            *own.entry(finding.condition.name()).or_default() |= finding.needs_action();
        }
    }
    own
}

/// The addresses of all servers that the answers name and that were not asked yet.
pub(crate) fn still_to_ask(answers: &[ServerAnswer]) -> Vec<String> {
    let said = answers.iter().filter_map(|answer| answer.status.as_ref().ok());
    let asked: BTreeSet<&str> = answers.iter().map(|answer| answer.address.as_str()).collect();
    let answered: BTreeSet<&NodeId> = said.clone().map(|status| &status.node).collect();
    let named = said.flat_map(|status| &status.servers);
    let more = named.filter(|server| {
        !answered.contains(&server.id) && !asked.contains(server.address.as_str())
    });
    more.map(|server| server.address.to_string()).collect::<BTreeSet<_>>().into_iter().collect()
}

/// `n1`, `n1 and n2`, `n1, n2 and n3`; `nobody` for none.
fn names<'a>(ids: impl IntoIterator<Item = &'a NodeId>) -> String {
    let ids: Vec<&str> = ids.into_iter().map(NodeId::as_str).collect();
    match ids.split_last() {
        None => "nobody".into(),
        Some((last, [])) => (*last).into(),
        Some((last, rest)) => format!("{} and {last}", rest.join(", ")),
    }
}

#[cfg(test)]
mod tests;
