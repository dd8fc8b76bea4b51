//! What a command learns of a site by asking that site's servers.

use std::collections::{BTreeMap, BTreeSet};

use super::ask_site;
use crate::cli::connect::Servers;
use crate::cli::explain::ask_everyone;
use crate::domain::ClusterId;
use crate::domain::content::Release;
use crate::domain::content::settings::Report;
use crate::error::StartError;
use crate::server::chat_state::sites::directory::Subject;
use crate::server::chat_state::sites::survey::Stock;
use crate::server::chat_state::upgrade::RULES_0_6_SINCE;
use crate::server::replicated_log::sites::orders::{Listing, Order};

/// A site that answers.
pub(crate) struct Neighbour {
    pub(crate) name: String,
    pub(crate) cluster: ClusterId,
    pub(crate) settings: Report,
    /// How many of its voters may fail.
    pub(crate) spare_voters: u64,
    /// Whether all of its servers that answer run version 0.6 or later.
    pub(crate) is_current: bool,
    servers: Servers,
}

impl Neighbour {
    /// The site `name`, which may be that of `own`. `listing` comes from `own`.
    pub(crate) fn find(name: &str, listing: &Listing, own: &Servers) -> Result<Self, StartError> {
        let is_own = listing.status.as_ref().is_some_and(|status| status.name == name);
        let known = if is_own {
            Some((listing.own.cluster, own.addresses.clone()))
        } else {
            listing.survey.sites.get(name).cloned()
        };
        let (cluster, addresses) = known
            .ok_or_else(|| StartError::Other("this site needs version 0.6 for that".into()))?;
        let answers = ask_everyone(addresses, own.tls.as_ref()).into_iter();
        let answered = answers.filter_map(|answer| Some((answer.address, answer.status.ok()?)));
        let (addresses, statuses): (Vec<_>, Vec<_>) =
            answered.filter(|(_, status)| status.cluster_id == Some(cluster)).unzip();
        if statuses.is_empty() {
            return Err(StartError::Other(format!("no server of {name} answers this machine")));
        }
        // One server with a place is enough for backups.
        let reports = statuses.iter().filter_map(|status| status.operation.settings.as_ref());
        let settings =
            reports.max_by_key(|report| (report.version, report.value("backup-to").is_some()));
        let voters = statuses
            .iter()
            .filter_map(|status| status.order.as_ref())
            .map(|order| order.voters.len())
            .max();
        Ok(Self {
            name: name.into(),
            cluster,
            settings: settings.cloned().ok_or_else(|| {
                StartError::Other(format!(
                    "{name} does not report its settings (that needs version 0.5 or later)"
                ))
            })?,
            spare_voters: voters.unwrap_or(1).saturating_sub(1) as u64 / 2,
            is_current: statuses.iter().all(|status| {
                status.operation.version.as_deref().map(Release::of) >= Some(RULES_0_6_SINCE)
            }),
            servers: Servers { addresses, tls: own.tls.clone() },
        })
    }

    /// What it stores of the rooms that would move with `subjects`. See [`Stock::rooms`].
    pub(crate) fn stock(
        &self,
        subjects: &BTreeSet<Subject>,
    ) -> Result<BTreeMap<String, (u64, bool)>, StartError> {
        let mut all = Stock { next: Some(String::new()), ..Stock::default() };
        while let Some(after) = all.next {
            let page: Stock =
                ask_site(&self.servers, &Order::Stock { subjects: subjects.clone(), after })?;
            all.rooms.extend(page.rooms);
            all.next = page.next;
        }
        Ok(all.rooms)
    }
}
