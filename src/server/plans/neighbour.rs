//! What a plan learns of a site by asking that site's servers.

use std::collections::{BTreeMap, BTreeSet};

use super::answering;
use crate::client::servers::Servers;
use crate::client::status_query::{QueryError, ask};
use crate::domain::{ClusterId, RoomId};
use crate::error::StartError;
use crate::protocol::content::settings::Report;
use crate::protocol::{FromEvent, Request};
use crate::server::chat_state::sites::directory::Subject;
use crate::server::chat_state::sites::survey::Stock;
use crate::server::replicated_log::sites::orders::{Listing, Order};

pub(crate) fn order(servers: &Servers, order: &Order) -> Result<Listing, QueryError> {
    ask_site(servers, order)
}

fn ask_site<T: FromEvent>(servers: &Servers, order: &Order) -> Result<T, QueryError> {
    let request = Request::Site(order.clone().into()).with_id("site");
    servers.ask(|address, tls| ask(address, &request, tls))
}

pub(crate) fn survey(
    servers: &Servers,
    subjects: BTreeSet<Subject>,
) -> Result<Listing, QueryError> {
    order(servers, &Order::Survey { subjects })
}

/// A site that answers.
pub(super) struct Neighbour {
    pub(super) name: String,
    pub(super) cluster: ClusterId,
    pub(super) settings: Report,
    /// How many of its voters may fail.
    pub(super) spare_voters: u64,
    servers: Servers,
}

impl Neighbour {
    /// The site `name`, which may be that of `own`. `listing` comes from `own`.
    pub(super) fn find(name: &str, listing: &Listing, own: &Servers) -> Result<Self, StartError> {
        let is_own = listing.status.as_ref().is_some_and(|status| status.name == name);
        let known = if is_own {
            Some((listing.own.cluster, own.addresses.clone()))
        } else {
            listing.survey.sites.get(name).cloned()
        };
        let (cluster, addresses) = known
            .ok_or_else(|| StartError::Other(format!("this site knows no address of {name}")))?;
        let (servers, statuses) = answering(Some(cluster), addresses, own);
        if statuses.is_empty() {
            return Err(StartError::Other(format!("no server of {name} answers")));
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
                StartError::Other(format!("{name} does not report its settings "))
            })?,
            spare_voters: voters.unwrap_or(1).saturating_sub(1) as u64 / 2,
            servers,
        })
    }

    /// What it stores of the rooms that would move with `subjects`. See [`Stock::rooms`].
    pub(super) fn stock(
        &self,
        subjects: &BTreeSet<Subject>,
    ) -> Result<BTreeMap<RoomId, (u64, bool)>, StartError> {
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
