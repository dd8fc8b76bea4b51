//! `roundtable site resume`: links a restored site again.

use super::order;
use crate::cli::connect::Servers;
use crate::cli::explain::servers_of_chat;
use crate::cli::output::say;
use crate::cli::warn;
use crate::domain::Address;
use crate::error::StartError;
use crate::protocol::content::sites::Standing;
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
    let wanted = match &listing.status {
        Some(status) if status.standing == Standing::Linked => {
            say!("This site is linked already.");
            return Ok(());
        }
        Some(_) => {
            // An address in `--to` knows better than the backup.
            if to.is_empty()
                && let Err(error) = seek_new_servers(&listing, own)
            {
                warn(&format!("this site dials only the addresses in its backup: {error}"));
            }
            Order::Resume
        }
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

/// Lets this site dial the site at `to`.
fn seek(to: &[Address], known: &Listing, own: &Servers) -> Result<(), StartError> {
    let typed: Vec<String> = to.iter().map(Address::to_string).collect();
    let (name, voters) = site_at(&typed, known, own)?;
    dial(&name, &[voters.as_slice(), &typed].concat(), own)?;
    say!("This site dials the site {name} at {}.", typed.join(", "));
    Ok(())
}

/// Only the leader of a site takes a link, and that leader may have joined its site after the backup.
fn seek_new_servers(known: &Listing, own: &Servers) -> Result<(), StartError> {
    let own_name = known.status.as_ref().map(|status| &status.name);
    let others = known.survey.sites.iter().filter(|(name, _)| Some(*name) != own_name);
    for (_, (_, recorded)) in others {
        if let Ok((name, voters)) = site_at(recorded, known, own)
            && voters.iter().any(|voter| !recorded.contains(voter))
        {
            dial(&name, &voters, own)?;
        }
    }
    Ok(())
}

/// Gives the `addresses` of the site `name` to each server of this site, because any of them may lead.
fn dial(name: &str, addresses: &[String], own: &Servers) -> Result<(), StartError> {
    let parsed = addresses.iter().filter_map(|address| address.parse().ok());
    let seek = Order::Seek { name: name.into(), addresses: parsed.collect() };
    for (_, address) in servers_of_chat(own, None)? {
        order(&Servers { addresses: vec![address], tls: own.tls.clone() }, &seek)?;
    }
    Ok(())
}
