//! `roundtable site`: links clusters to one chat, lists them, and removes them.

pub(super) mod moves;
mod resuming;

use std::time::{Duration, Instant};

use clap::{Args, Subcommand};

use super::Outcome;
use super::args::{ConnectArgs, Format};
use super::connect::Servers;
use super::consequences::Consent;
use super::output::{json_line, say, show};
use super::status::sites_table;
use crate::client::QueryError;
use crate::domain::visible::visible;
use crate::server::chat_state::sites::directory::Class;

use crate::config::options::choice;
use crate::domain::Address;
use crate::domain::ids::Name;
use crate::domain::input::address::{SERVER_PORT, TypedAddress};
use crate::domain::input::name;
use crate::error::StartError;
use crate::protocol::content::sites::{SitesStatus, Standing};
use crate::server::plans::neighbour::order;
use crate::server::replicated_log::sites::orders::Order;

/// The name that the first site gets unless its operator chooses one.
pub(super) const FIRST_NAME: &str = "main";

/// The options of `roundtable site`.
#[derive(Args, Clone, Debug)]
pub(crate) struct SiteArgs {
    #[command(subcommand)]
    pub(super) action: Action,
    #[command(flatten)]
    pub(super) connect: ConnectArgs,
}

#[derive(Subcommand, Clone, Debug)]
pub(super) enum Action {
    /// Show the other sites, each with its link and its lag
    List {
        /// Output format: text or json
        #[arg(long, value_enum, value_parser = choice::<Format>(), default_value_t, hide_possible_values = true)]
        format: Format,
    },
    /// Make this empty cluster a site of another chat with the same key
    Link {
        /// Name of the new site
        #[arg(value_parser = name::new_user)]
        name: Name,
        /// Servers of the first site
        #[arg(long, value_name = "HOST:PORT,…", value_delimiter = ',', value_parser = address, required = true)]
        to: Vec<Address>,
        /// Name of the first site, if it has none yet
        #[arg(long, value_name = "NAME", default_value = FIRST_NAME, value_parser = name::new_user)]
        first_site: Name,
    },
    /// Set the addresses at which other sites reach this one
    Address {
        /// One for each server that votes [default: those that the servers advertise]
        #[arg(value_name = "HOST:PORT", value_delimiter = ',', value_parser = address)]
        addresses: Vec<Address>,
    },
    /// Remove another site for good; it hands its accounts, rooms and files over to this one
    Remove {
        /// Name of the site
        #[arg(value_parser = name::new_user)]
        name: Name,
        /// Give up a site that no other site can reach; data that only this site has is lost
        #[arg(long)]
        lost: bool,
        #[command(flatten)]
        consent: Consent,
    },
    /// Cancel the removal of a site; what it has already handed over does not move back
    Keep {
        /// Name of the site
        #[arg(value_parser = name::new_user)]
        name: Name,
    },
    /// After a restore: link this site again, in place of the site that made the backup
    Resume {
        /// Servers of another site, if the backup is older than the first link or than that site's addresses
        #[arg(long, value_name = "HOST:PORT,…", value_delimiter = ',', value_parser = address)]
        to: Vec<Address>,
        #[command(flatten)]
        consent: Consent,
    },
}

fn address(text: &str) -> Result<Address, String> {
    TypedAddress::parse(text)?.with_port(Some(SERVER_PORT))?.parse().map_err(|it| format!("{it}"))
}

pub(super) fn run(args: &SiteArgs) -> Result<Outcome, StartError> {
    let own = Servers::find(&args.connect)?;
    match args.action.clone() {
        Action::List { format } => {
            let listing = order(&own, &Order::List)?;
            match &listing.status {
                status if format == Format::Json => show!("{}", json_line(status)),
                Some(status) => {
                    show!("{}", sites_table(status));
                    moves::progress(&listing)
                        .chain(moves::files(&listing))
                        .for_each(|it| say!("{}", visible(&it)));
                }
                None => say!("This cluster is linked to no other site."),
            }
        }
        Action::Link { name, to, first_site } => {
            let first = Servers {
                addresses: to.iter().map(Address::to_string).collect(),
                tls: own.tls.clone(),
            };
            link((&own, &name), (&first, &first_site))?;
        }
        Action::Address { addresses } => {
            say!(
                "Other sites dial {}.",
                order(&own, &Order::Address { addresses })?.own.addresses.join(", ")
            );
        }
        Action::Remove { name, lost: false, .. } => moves::remove(&name, &own)?,
        Action::Remove { name, lost: true, .. } => moves::give_up(&name, &own)?,
        Action::Keep { name } => {
            order(&own, &Order::Move { subject: Class::Site.of(&name), to: name.clone() })?;
            say!("The site {name} stays. What it has handed over does not return by itself.");
        }
        Action::Resume { to, .. } => resuming::run(&to, &own)?,
    }
    Ok(Outcome::Done)
}

/// Makes the cluster `own` the site `name` of the chat of `first`.
pub(super) fn link(
    (own, name): (&Servers, &Name),
    (first, first_name): (&Servers, &Name),
) -> Result<(), QueryError> {
    let site = order(own, &Order::Introduce { name: name.clone() })?.own;
    await_comparison(first)?;
    let records =
        order(first, &Order::Admit { name: name.clone(), site, first: first_name.clone() })?
            .records;
    order(own, &Order::Join { name: name.clone(), records })?;
    say!(
        "This cluster is the site {name}. It copies the public rooms now; see: roundtable site list"
    );
    if super::backups::begin_backup(first) {
        say!("The first site makes a backup now, so that its newest one has the link.");
    }
    Ok(())
}

/// Waits for some time while the `first` site compares its rooms with their mirrors, as after `site resume`. It admits no site until then.
#[expect(clippy::disallowed_methods, reason = "the shell waits between two looks")]
fn await_comparison(first: &Servers) -> Result<(), QueryError> {
    const WAIT_MAX: Duration = Duration::from_secs(30);
    let deadline = Instant::now() + WAIT_MAX;
    let compares = |status: SitesStatus| status.standing == Standing::CatchingUp;
    while order(first, &Order::List)?.status.is_some_and(compares) && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(200));
    }
    Ok(())
}
