//! The settings of a server.
//!
//! # Why not shorter timeouts?
//!
//! A timeout is a guess how long a healthy server may be silent. If it is too long, users wait when a machine dies. If it is too short, a
//! healthy leader is replaced, and everybody waits for that as well. `roundtable status` shows how late the server's own heartbeats were,
//! and how often the leader changed. On a busy machine, a healthy server can be late by most of a second.
//!
//! With the defaults, seven heartbeats in a row may be late or lost. Most leaders that die do not need the timeout: a killed process breaks
//! its connections and refuses new ones, which the others notice at once. The timeout matters when a machine loses its power or its network.
//! The designs with one order have [timeouts of their own](crate::server::consensus::raft::RaftTiming) for their leader.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::str::FromStr;

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use log::LevelFilter;

use super::addresses::{check_advertise, resolve_listen_irc};
use super::{CLUSTER, DISCOVERY_PORT, FRAME_BYTES_MAX};
use crate::config::options::{Keyword, bytes, millis, number};
use crate::domain::input::{name, yes_or_no};
use crate::domain::{Address, ClusterId, ClusterName, Key, NodeId};
use crate::network::budget::BUFFER_BYTES_MAX;
use crate::server::Design;
use crate::server::election::ElectionKind;
use crate::server::settings::{AckRule, COMPACT_AFTER, TAIL_BYTES};

/// The settings of a server, from flags, the environment, a file or the defaults. The last four fields follow from the
/// others; [`resolve`](Self::resolve) sets them.
#[derive(Args, Clone, Debug)]
pub(crate) struct ServerSettings {
    /// Server id, unique in the cluster
    #[arg(long, required = false, required_unless_present = "config", value_parser = name::server::<NodeId>)]
    pub(crate) id: NodeId,
    /// Address to listen on, for servers and clients
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:7001")]
    pub(crate) listen: String,
    /// Another address to listen on, for IRC clients only
    #[arg(long, value_name = "HOST:PORT", value_parser = resolve_listen_irc)]
    pub(crate) listen_irc: Option<SocketAddr>,
    /// Address that others connect to, if not the one in --listen
    #[arg(long, value_name = "HOST:PORT", value_parser = check_advertise)]
    pub(crate) advertise: Option<Address>,
    /// Names of this server in the address bar of browsers, besides its addresses
    #[arg(long, value_name = "NAME,…", value_delimiter = ',')]
    pub(crate) web_host: Vec<String>,
    /// Design to run: ring, sequencer or raft
    #[arg(long, default_value_t, value_parser = Keyword(Design::from_str))]
    pub(crate) design: Design,
    /// Leader election: hs (Hirschberg-Sinclair) or bully; only for the design ring [default: hs]
    #[arg(long, value_name = "NAME", value_parser = one_of::<ElectionKind, 2>(["hs", "bully"]), hide_possible_values = true)]
    pub(crate) election: Option<ElectionKind>,
    /// Name of the cluster; servers with another name are rejected
    #[arg(long, value_name = "NAME", default_value = CLUSTER, value_parser = name::id::<ClusterName>)]
    pub(crate) cluster: ClusterName,
    /// Some other servers, if broadcast does not reach them
    #[arg(long, value_name = "HOST:PORT,…", value_delimiter = ',')]
    pub(crate) peers: Vec<String>,
    /// UDP port for discovery
    #[arg(long, value_name = "PORT", default_value_t = DISCOVERY_PORT, value_parser = number::<u16>(0))]
    pub(crate) discovery_port: u16,
    /// Disable UDP discovery; use only --peers
    #[arg(long, env = "ROUNDTABLE_NO_DISCOVERY", hide_env = true, value_parser = yes_or_no)]
    #[arg(conflicts_with = "discovery_port")]
    pub(crate) no_discovery: bool,
    /// File with the key that all servers share; or set `ROUNDTABLE_KEY` to the key itself
    #[arg(long, value_name = "FILE")]
    pub(crate) key_file: Option<PathBuf>,
    /// Let other machines connect without TLS; without a key, anyone there can act as a server
    #[arg(long, env = "ROUNDTABLE_INSECURE", hide_env = true, value_parser = yes_or_no)]
    pub(crate) insecure: bool,
    /// Certificate for browsers, with its chain (PEM); loaded again when the file changes
    #[arg(long, value_name = "FILE")]
    pub(crate) tls_cert: Option<PathBuf>,
    /// Private key of --tls-cert (PEM)
    #[arg(long, value_name = "FILE")]
    pub(crate) tls_key: Option<PathBuf>,
    /// Data folder [default: data/ID]
    #[arg(long, value_name = "DIR")]
    pub(crate) data: Option<PathBuf>,
    /// Folder for automatic backups while backup-to is not set; init, join and run give each machine one
    #[arg(long, value_name = "DIR")]
    pub(crate) local_backups: Option<PathBuf>,
    /// Start even if the log is damaged, or if the data folders were restored from older copies
    #[arg(long)]
    pub(crate) repair: bool,
    /// Rooms that exist from the start
    #[arg(long, value_name = "ROOM,…", value_delimiter = ',')]
    pub(crate) rooms: Vec<String>,
    /// Number of servers that form a new cluster (designs sequencer and raft) [default: this one and those in --peers]
    #[arg(long, value_name = "N", value_parser = number::<usize>(1))]
    pub(crate) bootstrap_expect: Option<usize>,
    /// Start a new cluster from this server's data after the other disks are lost; ID is the id of the old cluster (designs sequencer and raft)
    #[arg(long, value_name = "ID", value_parser = Keyword(ClusterId::from_str))]
    pub(crate) recover: Option<ClusterId>,
    /// Disks that must store a message before it is acknowledged: majority or leader (designs sequencer and raft)
    #[arg(long, value_name = "RULE", default_value = "majority", value_parser = Keyword(AckRule::from_str))]
    pub(crate) ack: AckRule,
    /// JSON file with settings; flags and environment variables override it
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// NTP servers, tried in turn until one answers
    #[arg(long, value_name = "HOST:PORT,…", value_delimiter = ',')]
    pub(crate) ntp: Vec<String>,
    /// Write a trace of events to FILE, one JSON object per line, for `roundtable-lab trace`
    #[arg(long, value_name = "FILE")]
    pub(crate) trace: Option<PathBuf>,
    /// Addresses or networks of reverse proxies, whose X-Forwarded-For names the client
    #[arg(long, value_name = "ADDRESS,…", value_delimiter = ',')]
    pub(crate) trusted_proxy: Vec<String>,
    /// Domains or networks that the cluster's certificate authority also covers, for servers that are added later
    #[arg(long, value_name = "DOMAIN,…", value_delimiter = ',')]
    pub(crate) authority_for: Vec<String>,
    #[command(flatten)]
    pub(crate) chat: super::chat::ChatFlags,
    #[command(flatten)]
    pub(crate) outbound: super::outbound::OutboundSettings,
    /// The settings that were given, for a machine that joins.
    #[arg(skip)]
    pub(crate) given: super::given::Given,
    /// Numbers that few clusters need to change.
    #[command(flatten)]
    pub(crate) tuning: Tuning,
    /// For tests: the error that the server adds to its system clock, in milliseconds.
    #[arg(long, hide = true, value_name = "MS", default_value_t, allow_negative_numbers = true)]
    pub(crate) clock_error_ms: i64,
    /// For tests: a fault in the server's code, by its name in `server::planted`.
    #[cfg(feature = "planted-faults")]
    #[arg(long, hide = true, value_name = "FAULT")]
    pub(crate) plant: Option<String>,

    /// The address behind `listen`. Port 0 lets the system choose.
    #[arg(skip = SocketAddr::from((Ipv4Addr::LOCALHOST, 0)))]
    pub(crate) listen_at: SocketAddr,
    /// The address of this machine that is advertised if `advertise` is not given.
    #[arg(skip = IpAddr::from(Ipv4Addr::LOCALHOST))]
    pub(crate) advertise_ip: IpAddr,
    /// The secret key by which the servers of the cluster authenticate each other.
    #[arg(skip)]
    pub(crate) key: Option<Key>,
    /// Warnings to log at the start, about settings that do not stop the server but should be changed.
    #[arg(skip)]
    pub(crate) warnings: Vec<String>,
}

/// Settings that few clusters need to change.
#[derive(Args, Clone, Debug)]
#[command(next_help_heading = "Tuning")]
pub(crate) struct Tuning {
    /// Interval between heartbeats
    #[arg(long, value_name = "MS", default_value = "100", value_parser = millis(10))]
    pub heartbeat_interval_ms: u64,
    /// Silence after which a server counts as dead
    #[arg(long, value_name = "MS", default_value = "800", value_parser = millis(30))]
    pub server_timeout_ms: u64,
    /// Interval between health checks (design raft)
    #[arg(long, value_name = "MS", default_value = "1000", value_parser = millis(10))]
    pub health_check_interval_ms: u64,
    /// Timeout of a health check (design raft)
    #[arg(long, value_name = "MS", default_value = "500", value_parser = millis(10))]
    pub health_check_timeout_ms: u64,
    /// Maximum size of a frame
    #[arg(long, value_name = "BYTES", default_value_t = FRAME_BYTES_MAX, value_parser = bytes::<usize>(4096))]
    pub frame_bytes_max: usize,
    /// Maximum unread data of a client; above it, the client is disconnected
    #[arg(long, value_name = "BYTES", default_value = "8388608", value_parser = bytes::<usize>(4096))]
    pub client_queue_bytes: usize,
    /// Maximum number of clients; connections for servers and operators are reserved [default: set by the system's
    /// limits on files and threads]
    #[arg(long, value_name = "N", value_parser = number::<usize>(1))]
    pub connections_max: Option<usize>,
    /// Maximum number of clients per IPv4 address or IPv6 network; clients on this machine do not count [default: a quarter of all
    /// clients, at least 1000]
    #[arg(long, value_name = "N", value_parser = number::<usize>(1))]
    pub connections_per_address: Option<usize>,
    /// Maximum unread and partly received data of all clients; above it, the clients with the most are disconnected
    #[arg(long, value_name = "BYTES", default_value_t = BUFFER_BYTES_MAX, value_parser = bytes::<usize>(4096))]
    pub buffer_bytes_max: usize,
    /// Maximum memory for stored messages; above it, new ones are refused [default: half of the machine's or container's memory]
    #[arg(long, value_name = "BYTES", value_parser = bytes::<u64>(1 << 20))]
    pub history_memory_max: Option<u64>,
    /// Size at which a new log file begins
    #[arg(long, value_name = "BYTES", default_value = "67108864", value_parser = bytes::<u64>(4096))]
    pub segment_bytes: u64,
    /// Minimum number of entries between snapshots; it grows with the size of the last one (designs sequencer and raft)
    #[arg(long, value_name = "ENTRIES", default_value_t = COMPACT_AFTER, value_parser = number::<u64>(1))]
    pub compact_after: u64,
    /// Size of the latest log records kept in memory, for new members and lagging servers (design ring)
    #[arg(long, value_name = "BYTES", default_value_t = TAIL_BYTES, value_parser = bytes::<usize>(0))]
    pub log_tail_bytes: usize,
    /// Approximate maximum size of the trace; FILE.old has the older part [default: no limit]
    #[arg(long, value_name = "BYTES", value_parser = bytes::<u64>(0))]
    pub trace_bytes_max: Option<u64>,
    /// Log level: error, warn, info, debug, trace or off [default: `RUST_LOG`, or info]
    #[arg(long, value_name = "LEVEL", hide_possible_values = true)]
    #[arg(value_parser = one_of::<LevelFilter, 6>(["error", "warn", "info", "debug", "trace", "off"]))]
    pub log: Option<LevelFilter>,
}

/// Accepts one of `names`.
fn one_of<T, const N: usize>(names: [&'static str; N]) -> impl TypedValueParser<Value = T>
where
    T: FromStr<Err: std::error::Error + Send + Sync + 'static> + Clone + Send + Sync + 'static,
{
    Keyword(PossibleValuesParser::new(names).try_map(|name| name.parse::<T>()))
}

#[cfg(test)]
mod tests {
    use crate::domain::input::address::contact;

    #[test]
    fn a_contact_is_an_address_for_mail_or_https() {
        for text in [" ops@example.org", "mailto:ops@example.org", "mailto: ops@example.org"] {
            assert_eq!(contact(text).unwrap(), "mailto:ops@example.org");
        }
        assert_eq!(contact("https://example.org/@ops").unwrap(), "https://example.org/@ops");
        for text in ["", "ops", "ops@", "https://", "http://a@example.org", "<ops@example.org"] {
            assert!(contact(text).is_err(), "{text}");
        }
    }
}
