//! `roundtable site resume`: links a restored site again.

use super::order;
use crate::cli::connect::Servers;
use crate::cli::explain::servers_of_chat;
use crate::cli::output::say;
use crate::domain::content::sites::Standing;
use crate::domain::{Address, Index};
use crate::error::StartError;
use crate::server::replicated_log::sites::orders::{Listing, Order};

/// A first site whose backup is older than its links.
pub(crate) struct FirstSite {
    pub(crate) name: String,
    /// What another site says.
    pub(crate) listing: Listing,
    /// The last entry of the backup.
    last: Index,
}

/// Asks the site at `to` which site the original of `own` was.
pub(crate) fn find_first_site(to: &[Address], own: &Servers) -> Result<FirstSite, StartError> {
    let refuse = |problem: &str| StartError::Other(format!("{problem}; nothing was changed"));
    let original =
        servers_of_chat(own, None)?.into_iter().find_map(|(status, _)| status.operation.original);
    let original = original.ok_or_else(|| {
        refuse("connect to the server on which the backup was restored, with version 0.6 or later")
    })?;
    let other =
        Servers { addresses: to.iter().map(Address::to_string).collect(), tls: own.tls.clone() };
    let listing = order(&other, &Order::List)?;
    let mut sites = listing.survey.sites.iter();
    let name =
        sites.find(|(_, (cluster, _))| *cluster == original.cluster).map(|(name, _)| name.clone());
    let name = name.ok_or_else(|| {
        refuse("the chat at --to has no site from which this backup is taken; name a server of the chat that made the backup, with version 0.6 or later")
    })?;
    Ok(FirstSite { name, listing, last: original.last })
}

pub(super) fn run(to: &[Address], own: &Servers) -> Result<(), StartError> {
    let wanted = match order(own, &Order::List)?.status {
        Some(status) if status.standing == Standing::Linked => {
            say!("This site is linked already.");
            return Ok(());
        }
        Some(_) => Order::Resume,
        None if to.is_empty() => {
            let problem = "this cluster is not a site; if its backup is older than the other sites, name one of their servers: --to HOST:PORT";
            return Err(StartError::Other(problem.into()));
        }
        None => {
            let FirstSite { name, listing: Listing { status, own, .. }, last } =
                find_first_site(to, own)?;
            Order::Rejoin { name, other: Box::new((status.unwrap_or_default().name, own)), last }
        }
    };
    order(own, &wanted)?;
    say!(
        "This site copies what its backup lacks from the others, and then takes changes. See: roundtable site list"
    );
    Ok(())
}
