//! The released settings of a server. The program has [`ServerSettings`].

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::str::FromStr;

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};

use super::options::defaults;
use crate::config::addresses::{check_advertise, resolve_listen_irc};
use crate::config::options::{Keyword, number};
use crate::config::settings::{contact, guests, one_of};
use crate::config::{CLUSTER, DISCOVERY_PORT, ServerSettings, Tuning};
use crate::domain::input::quantity::size;
use crate::domain::input::{name, yes_or_no};
use crate::domain::{Address, ClusterId, ClusterName, Key, NodeId};
use crate::error::StartError;
use crate::server::Design;
use crate::server::election::ElectionKind;
use crate::server::settings::AckRule;

/// The settings of a server, from flags, the [environment](crate::cli::run), a file or the defaults. The last four fields follow from the
/// others; [`resolve`](Self::resolve) sets them.
#[derive(Args, Clone, Debug)]
pub struct Settings {
    /// Server id, unique in the cluster
    #[arg(long, required = false, required_unless_present = "config", value_parser = name::server::<NodeId>)]
    pub id: NodeId,
    /// Address to listen on, for servers and clients
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:7001")]
    pub listen: String,
    /// Another address to listen on, for IRC clients only
    #[arg(long, value_name = "HOST:PORT", value_parser = resolve_listen_irc)]
    pub listen_irc: Option<SocketAddr>,
    /// Address that others connect to, if not the one in --listen
    #[arg(long, value_name = "HOST:PORT", value_parser = check_advertise)]
    pub advertise: Option<Address>,
    /// Names of this server in the address bar of browsers, besides its addresses
    #[arg(long, value_name = "NAME,…", value_delimiter = ',')]
    pub web_host: Vec<String>,
    /// Design to run: ring, sequencer or raft
    #[arg(long, default_value_t, value_parser = Keyword(Design::from_str))]
    pub design: Design,
    /// Leader election: hs (Hirschberg-Sinclair) or bully; only for the design ring [default: hs]
    #[arg(long, value_name = "NAME", value_parser = one_of::<ElectionKind, 2>(["hs", "bully"]), hide_possible_values = true)]
    pub election: Option<ElectionKind>,
    /// Name of the cluster; servers with another name are rejected
    #[arg(long, value_name = "NAME", default_value = CLUSTER, value_parser = name::id::<ClusterName>)]
    pub cluster: ClusterName,
    /// Some other servers, if broadcast does not reach them
    #[arg(long, value_name = "HOST:PORT,…", value_delimiter = ',')]
    pub peers: Vec<String>,
    /// UDP port for discovery
    #[arg(long, value_name = "PORT", default_value_t = DISCOVERY_PORT, value_parser = number::<u16>(0))]
    pub discovery_port: u16,
    /// Disable UDP discovery; use only --peers
    #[arg(long, env = "ROUNDTABLE_NO_DISCOVERY", hide_env = true, value_parser = yes_or_no)]
    #[arg(conflicts_with = "discovery_port")]
    pub no_discovery: bool,
    /// File with the key that all servers share; or set `ROUNDTABLE_KEY` to the key itself
    #[arg(long, value_name = "FILE")]
    pub key_file: Option<PathBuf>,
    /// Let other machines connect without TLS; without a key, anyone there can act as a server
    #[arg(long, env = "ROUNDTABLE_INSECURE", hide_env = true, value_parser = yes_or_no)]
    pub insecure: bool,
    /// Certificate for browsers, with its chain (PEM); loaded again when the file changes
    #[arg(long, value_name = "FILE")]
    pub tls_cert: Option<PathBuf>,
    /// Private key of --tls-cert (PEM)
    #[arg(long, value_name = "FILE")]
    pub tls_key: Option<PathBuf>,
    /// Data folder [default: data/ID]
    #[arg(long, value_name = "DIR")]
    pub data: Option<PathBuf>,
    /// Start even if the log is damaged, or if the data folders were restored from older copies
    #[arg(long)]
    pub repair: bool,
    /// Whether users without a password may chat: yes or no
    #[arg(long, value_name = "WHETHER", default_value = "yes", value_parser = guests)]
    pub guests: String,
    /// Rooms that exist from the start
    #[arg(long, value_name = "ROOM,…", value_delimiter = ',')]
    pub rooms: Vec<String>,
    /// Number of servers that form a new cluster (designs sequencer and raft) [default: this one and those in --peers]
    #[arg(long, value_name = "N", value_parser = number::<usize>(1))]
    pub bootstrap_expect: Option<usize>,
    /// Start a new cluster from this server's data, once the other disks of the cluster ID are lost (designs sequencer and raft)
    #[arg(long, value_name = "ID", value_parser = Keyword(ClusterId::from_str))]
    pub recover: Option<ClusterId>,
    /// Disks that must store a message before it is acknowledged: majority or leader (designs sequencer and raft)
    #[arg(long, value_name = "RULE", default_value = "majority", value_parser = Keyword(AckRule::from_str))]
    pub ack: AckRule,
    /// JSON file with settings; flags and environment variables override it
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// NTP servers, tried in turn until one answers
    #[arg(long, value_name = "HOST:PORT,…", value_delimiter = ',')]
    pub ntp: Vec<String>,
    /// Write a trace of events to FILE, one JSON object per line, for `roundtable-lab trace`
    #[arg(long, value_name = "FILE")]
    pub trace: Option<PathBuf>,
    /// Numbers that few clusters need to change.
    #[command(flatten)]
    pub tuning: Tuning,
    /// For tests: the error that the server adds to its system clock, in milliseconds.
    #[arg(long, hide = true, value_name = "MS", default_value_t, allow_negative_numbers = true)]
    pub clock_error_ms: i64,
    /// For tests: a fault in the server's code, by its name in `server::planted`.
    #[cfg(feature = "planted-faults")]
    #[arg(long, hide = true, value_name = "FAULT")]
    pub plant: Option<String>,

    /// The address behind `listen`. Port 0 lets the system choose.
    #[arg(skip = SocketAddr::from((Ipv4Addr::LOCALHOST, 0)))]
    pub listen_at: SocketAddr,
    /// The address of this machine that is advertised if `advertise` is not given.
    #[arg(skip = IpAddr::from(Ipv4Addr::LOCALHOST))]
    pub advertise_ip: IpAddr,
    /// The secret key by which the servers of the cluster authenticate each other.
    #[arg(skip)]
    pub key: Option<Key>,
    /// Warnings to log at the start, about settings that do not stop the server but should be changed.
    #[arg(skip)]
    pub warnings: Vec<String>,
}

/// Defines the conversions in both directions, from one list of the fields.
macro_rules! conversions {
    ($($(#[$only:meta])? $field:ident)*) => {
        impl Settings {
            /// These settings, and the others from `rest`, or else with their defaults.
            pub(super) fn with(self, rest: Option<ServerSettings>) -> ServerSettings {
                let rest = rest.unwrap_or_else(|| defaults(&["--id", "any"]));
                ServerSettings { $($(#[$only])? $field: self.$field,)* ..rest }
            }

            fn of(all: ServerSettings) -> Self {
                Self { $($(#[$only])? $field: all.$field,)* }
            }
        }
    };
}

conversions! {
    id listen listen_irc advertise web_host design election cluster peers discovery_port
    no_discovery key_file insecure tls_cert tls_key data repair guests rooms bootstrap_expect
    recover ack config ntp trace tuning clock_error_ms #[cfg(feature = "planted-faults")] plant
    listen_at advertise_ip key warnings
}

impl Settings {
    /// Checks the settings together, and adds what follows from them: the key, the addresses and the warnings.
    pub fn resolve(self) -> Result<Self, StartError> {
        self.with(None).resolve().map(Self::of)
    }

    /// The data folder. It need not exist.
    pub fn data(&self) -> PathBuf {
        self.clone().with(None).data()
    }

    /// The advertised address, `host:port`, once the server listens on `port`.
    pub fn advertised(&self, port: u16) -> Address {
        self.clone().with(None).advertised(port)
    }

    /// The advertised address, if it was chosen from the addresses of this machine.
    pub fn chosen_address(&self, port: u16) -> Option<SocketAddr> {
        self.clone().with(None).chosen_address(port)
    }
}

#[expect(missing_docs, reason = "a doc comment would replace the description of the command")]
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
    /// E-mail or https address at which push services can reach the operator [default: the chat page's]
    #[arg(long, value_name = "ADDRESS", value_parser = contact)]
    pub push_contact: Option<String>,
}
