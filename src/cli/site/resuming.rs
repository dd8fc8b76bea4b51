//! `roundtable site resume`: links a restored site again.

use super::order;
use crate::cli::connect::Servers;
use crate::cli::output::say;
use crate::domain::Address;
use crate::domain::content::sites::Standing;
use crate::error::StartError;
use crate::server::plans::resuming::{FirstSite, find_first_site};
use crate::server::replicated_log::sites::orders::{Listing, Order};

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
