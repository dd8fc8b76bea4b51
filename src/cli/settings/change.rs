//! Changes settings: each server checks them, the operator confirms what cannot be undone, and then each server is asked for its values.

#![expect(clippy::disallowed_methods, reason = "it waits for the servers")]

use std::collections::BTreeMap;
use std::time::Instant;

use crate::cli::args::Format;
use crate::cli::backups::order;
use crate::cli::connect::Servers;
use crate::cli::consequences::{Consent, Plan};
use crate::cli::explain::servers_of_chat;
use crate::cli::render::counted;
use crate::cli::{Outcome, warn};
use crate::client::QueryError;
use crate::client::servers::{ASK_EVERY, PATIENCE, ask_everyone};
use crate::domain::SecretText;
use crate::domain::{ClusterId, ClusterName, Index, NodeId};
use crate::error::StartError;
use crate::protocol::content::ClusterStatus;
use crate::protocol::content::operation::Task;
use crate::protocol::content::settings::{Checked, Report, SettingsAnswer, SettingsRequest};

/// New values by name. `None` unsets one.
pub(crate) type Wanted = BTreeMap<String, Option<SecretText>>;

/// The servers of one chat that answer.
pub(crate) struct Chat {
    /// At least one, in the order of the addresses.
    nodes: Vec<NodeId>,
    servers: Servers,
    attempt: u64,
    has_leader: bool,
}

/// A server whose full disk keeps the chat from storing an entry, by these `statuses`.
fn blocking_disk(statuses: &[ClusterStatus]) -> Option<&NodeId> {
    let full: Vec<&NodeId> = statuses
        .iter()
        .filter(|status| status.disk_fault.is_some())
        .map(|status| &status.node)
        .collect();
    let mut leaders = statuses.iter().filter_map(|status| status.leader.as_ref());
    let can_store =
        2 * full.len() < statuses.len() && leaders.any(|leader| !full.contains(&leader));
    full.first().copied().filter(|_| !can_store)
}

fn unexpected() -> StartError {
    StartError::Other("a server has sent an unexpected answer".into())
}

impl Chat {
    /// Finds the others through `servers`. With a `name`, they must be of that cluster.
    pub(crate) fn find(servers: Servers, name: Option<ClusterName>) -> Result<Self, StartError> {
        let mut found = servers_of_chat(&servers, name)?;
        // A server that is cut off can check nothing, and gets the change when it is back.
        let has_leader = found.iter().any(|it| it.0.leader.is_some());
        if has_leader {
            for (it, _) in found.extract_if(.., |it| it.0.leader.is_none()) {
                warn(&format!("{} is left out: it knows no leader", it.node));
            }
        }
        let (nodes, addresses): (Vec<_>, _) = found.into_iter().map(|it| (it.0.node, it.1)).unzip();
        if nodes.is_empty() {
            return Err(StartError::Other("no server answers".into()));
        }
        Ok(Self {
            nodes,
            has_leader,
            servers: Servers { addresses, ..servers },
            attempt: fastrand::Rng::new().u32(..).into(),
        })
    }

    fn report(&self, at: usize) -> Result<Report, StartError> {
        match self.servers.ask_settings(Some(at), &SettingsRequest::default())? {
            SettingsAnswer::Report(report) => Ok(report),
            _ => Err(unexpected()),
        }
    }

    pub(crate) fn reports(&self) -> Result<Vec<(NodeId, Report)>, StartError> {
        self.nodes.iter().enumerate().map(|(at, id)| Ok((id.clone(), self.report(at)?))).collect()
    }

    fn request(&self, values: &Wanted) -> SettingsRequest {
        SettingsRequest { values: values.clone(), attempt: self.attempt, ..Default::default() }
    }

    fn check(
        &self,
        at: usize,
        values: &Wanted,
        count_from: Option<String>,
    ) -> Result<Checked, StartError> {
        let request = SettingsRequest { check: true, count_from, ..self.request(values) };
        let problem = match self.servers.ask_settings(Some(at), &request) {
            Ok(SettingsAnswer::Checked(checked)) => return Ok(checked),
            Ok(_) => return Err(unexpected()),
            Err(QueryError::Refused(it)) if !it.retryable => format!("refuses: {}", it.reason),
            Err(error) => {
                format!("cannot check it, which needs a majority: {error}; see roundtable explain")
            }
        };
        Err(StartError::Other(format!("nothing was changed; {} {problem}", self.nodes[at])))
    }

    /// Those of `values` that the server `id` does not use, or that replace a value which waits after a restore.
    pub(crate) fn new_to(&self, id: &NodeId, mut values: Wanted) -> Result<Wanted, StartError> {
        let at = self.nodes.iter().position(|it| it == id).unwrap_or_default();
        let mut changes = self.check(at, &values, None)?.changes;
        changes.extend(
            self.report(at)?.rows.into_iter().filter(|it| it.waits.is_some()).map(|it| it.name),
        );
        values.retain(|name, _| changes.contains(name));
        Ok(values)
    }

    /// The version with which `values` were checked, and what the operator should confirm.
    fn check_all(&self, values: &Wanted) -> Result<(Index, Plan), StartError> {
        let (mut version, mut plan, mut deletes) = (Index::MAX, Plan::default(), 0);
        for at in 0..self.nodes.len() {
            let (mut from, mut count, mut moved) = (Some(String::new()), 0, Instant::now());
            while from.is_some() {
                let checked = self.check(at, values, from.clone())?;
                if checked.count_from != from {
                    moved = Instant::now();
                } else if moved.elapsed() > PATIENCE {
                    let problem = "cannot read its history; see roundtable explain";
                    return Err(StartError::Other(format!(
                        "nothing was changed; {} {problem}",
                        self.nodes[at]
                    )));
                }
                (from, count) = (checked.count_from, count + checked.deletes);
                version = version.min(checked.version);
                checked.doubts.into_iter().for_each(|doubt| plan.lose(doubt));
                checked.notes.into_iter().for_each(|note| plan.note(note));
            }
            deletes = count.max(deletes);
        }
        if deletes > 0 {
            plan.lose(format!("This deletes {} for good.", counted(deletes, "message")));
        }
        Ok((version, plan))
    }

    /// Lets servers with a full disk use their reserve, because a change is an entry of the log.
    fn make_room(&self) -> Result<(), StartError> {
        let ask = || -> Vec<ClusterStatus> {
            let answers = ask_everyone(self.servers.addresses.clone(), self.servers.tls.as_ref());
            answers.into_iter().filter_map(|answer| answer.status.ok()).collect()
        };
        if blocking_disk(&ask()).is_none() {
            return Ok(());
        }
        order(&self.servers, Task::FreeReserve);
        let deadline = Instant::now() + PATIENCE;
        loop {
            let (statuses, is_late) = (ask(), Instant::now() >= deadline);
            match blocking_disk(&statuses) {
                Some(node) if is_late => {
                    return Err(StartError::Other(format!(
                        "nothing was changed: the disk of {node} is full, and its reserve is used up; free a few MiB there, and repeat the command"
                    )));
                }
                None if is_late || statuses.iter().any(|status| status.leader.is_some()) => {
                    return Ok(());
                }
                _ => std::thread::sleep(ASK_EVERY),
            }
        }
    }

    /// Checks `values`, and sets them if the operator accepts the consequences.
    pub(crate) fn change(
        &self,
        values: Wanted,
        consent: Consent,
        format: Format,
    ) -> Result<(), StartError> {
        // A check needs a leader.
        if !self.has_leader {
            self.make_room()?;
        }
        let (version, plan) = self.check_all(&values)?;
        let set = || {
            self.make_room()?;
            self.set(values, Some(version), format).map(|()| Outcome::Done)
        };
        plan.carry_out(consent, &self.servers, set).map(drop)
    }

    /// Sets `values`, unless the settings no longer have this `version`. Prints what the servers use then.
    pub(crate) fn set(
        &self,
        values: Wanted,
        version: Option<Index>,
        format: Format,
    ) -> Result<(), StartError> {
        let version = self.submit(&SettingsRequest { version, ..self.request(&values) })?;
        let each = self.nodes.iter().enumerate();
        let reports: Vec<_> =
            each.filter_map(|(at, id)| Some((id.clone(), self.await_use(at, version)?))).collect();
        if !reports.is_empty() {
            super::print(&reports, &values.into_keys().collect::<Vec<_>>(), format);
        }
        Ok(())
    }

    /// Keeps `values` of the cluster `original`, which this one replaces, until the operator wants them.
    pub(crate) fn inherit(&self, values: &Wanted, original: ClusterId) -> Result<(), StartError> {
        self.submit(&SettingsRequest { of: Some(original), ..self.request(values) }).map(drop)
    }

    /// Returns the new version.
    fn submit(&self, request: &SettingsRequest) -> Result<Index, StartError> {
        match self.servers.ask_settings(None, request) {
            Ok(SettingsAnswer::Report(report)) => Ok(report.version),
            Ok(_) => Err(unexpected()),
            Err(QueryError::Refused(it)) if !it.retryable => Err(StartError::Other(it.reason)),
            Err(error) => Err(StartError::Other(format!(
                "{error}; the change may have been made: see roundtable settings"
            ))),
        }
    }

    /// The report of the server number `at`, once that uses `version`.
    fn await_use(&self, at: usize, version: Index) -> Option<Report> {
        let (node, deadline) = (&self.nodes[at], Instant::now() + PATIENCE);
        while let Some(report) = self.report(at).ok().filter(|_| Instant::now() < deadline) {
            if report.version >= version && !report.is_switching {
                report.faults.iter().for_each(|it| warn(&format!("{node}: {it}")));
                return Some(report);
            }
            std::thread::sleep(ASK_EVERY);
        }
        warn(&format!("the change is made, but {node} does not use it yet"));
        None
    }
}
