//! The settings of a server that [`Settings`](super::Settings) has no field for. New settings go here.

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};

use crate::input::options::Keyword;
use crate::input::quantity::size;

// Each default must equal that of the field's type: `cli::dispatch` runs a server with `MoreSettings::default()`.
// A doc comment on the struct would replace the description of the command.
#[expect(missing_docs, reason = "the module describes it")]
#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = None::<&str>)]
#[non_exhaustive]
pub struct MoreSettings {
    /// Whether the first password for a free name creates its account: open or closed
    #[arg(
        long = "registration",
        id = "registration",
        value_name = "HOW",
        default_value = "closed"
    )]
    #[arg(action = clap::ArgAction::Set, hide_possible_values = true)]
    #[arg(value_parser = Keyword(PossibleValuesParser::new(["open", "closed"])).map(|how| how == "open"))]
    pub registration_open: bool,
    /// Addresses or networks of reverse proxies, whose X-Forwarded-For names the client
    #[arg(long, value_name = "ADDRESS,…", value_delimiter = ',')]
    pub trusted_proxy: Vec<String>,
    /// Domains or networks that the authority for browsers also covers, for servers that are added later
    #[arg(long, value_name = "DOMAIN,…", value_delimiter = ',')]
    pub authority_for: Vec<String>,
    /// Maximum size of a shared file [default: 100MiB]
    #[arg(long, value_name = "BYTES", value_parser = size)]
    pub file_bytes_max: Option<u64>,
    /// Maximum size of all files of an account; all guests share one quota [default: 5GiB]
    #[arg(long, value_name = "BYTES", value_parser = size)]
    pub file_quota: Option<u64>,
}
