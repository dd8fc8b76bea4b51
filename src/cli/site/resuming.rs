//! `roundtable site resume`: links a restored site again.

use super::order;
use crate::cli::connect::Servers;
use crate::cli::explain::servers_of_chat;
use crate::cli::output::say;
use crate::cli::warn;
use crate::domain::Address;
use crate::domain::content::sites::Standing;
use crate::error::StartError;
use crate::server::plans::resuming::{FirstSite, find_first_site, site_at};
use crate::server::replicated_log::sites::orders::{Listing, Order};

pub(super) fn run(to: &[Address], own: &Servers) -> Result<(), StartError> {
    let listing = order(own, &Order::List)?;
    if listing.status.is_some()
        && !to.is_empty()
        && let Err(error) = seek(to, &listing, own)
    {
        warn(&format!("the address in --to is not used: {error}"));
    }
    let wanted = match listing.status {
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
            let to: Vec<_> = to.iter().map(Address::to_string).collect();
            let FirstSite { name, listing: Listing { status, own, .. }, last } =
                find_first_site(&to, own)?;
            Order::Rejoin { name, other: Box::new((status.unwrap_or_default().name, own)), last }
        }
    };
    order(own, &wanted)?;
    say!(
        "This site copies what its backup lacks from the others, and then takes changes. See: roundtable site list"
    );
    Ok(())
}

/// Gives the addresses `to` of another site to each server of this site, because any of them may lead.
fn seek(to: &[Address], known: &Listing, own: &Servers) -> Result<(), StartError> {
    let typed: Vec<String> = to.iter().map(Address::to_string).collect();
    let (name, voters) = site_at(&typed, known, own)?;
    // Only the leader of that site takes a link.
    let voters = voters.iter().filter_map(|address| address.parse().ok());
    let seek =
        Order::Seek { name: name.clone(), addresses: voters.chain(to.iter().cloned()).collect() };
    for (_, address) in servers_of_chat(own, None)? {
        order(&Servers { addresses: vec![address], tls: own.tls.clone() }, &seek)?;
    }
    say!("This site dials the site {name} at {}.", typed.join(", "));
    Ok(())
}
