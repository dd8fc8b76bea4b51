//! The settings of a server: their sources and their limits.
//!
//! ```text
//!   flags ──▶ environment ──▶ settings file ──▶ defaults        the first one with a value wins
//!   --listen  ROUNDTABLE_LISTEN  {"listen": …}  127.0.0.1:7001
//! ```
//!
//! The command line is parsed first. Then [`flags_of_file`] turns the settings file into further flags. So each setting is described
//! and checked in one place, [`Settings`].

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use clap::ArgMatches;
use clap::parser::ValueSource;
use serde_json::Value;

use crate::domain::Address;
use crate::domain::ids::Name;
use crate::error::StartError;
use crate::input::text::read_text;
use crate::server::settings::{Retain, Timing};

mod addresses;
pub mod key_file;
mod more_settings;
mod settings;

use addresses::{advertised_ip, listed_web_hosts, resolve_listen};
pub use addresses::{check_address, listed};
pub(crate) use addresses::{is_loopback, listed_addresses};
pub use more_settings::MoreSettings;
pub use settings::{Settings, Tuning};

/// The default UDP port for discovery.
pub const DISCOVERY_PORT: u16 = 5007;
/// The default name of the cluster.
pub const CLUSTER: &str = "roundtable";
/// The default limit for frames, in bytes.
pub const FRAME_BYTES_MAX: usize = 1024 * 1024;
/// The largest settings file, in bytes.
const FILE_BYTES_MAX: u64 = 1024 * 1024;

/// The settings in the JSON file at `path` as flags, without those that are `given` on the command line or in the environment. The file
/// has the names of the flags in `snake_case`.
pub fn flags_of_file(path: &Path, given: &ArgMatches) -> Result<Vec<OsString>, String> {
    let text = read_text(path, FILE_BYTES_MAX).map_err(|error| error.to_string())?;
    let settings: BTreeMap<String, Value> =
        serde_json::from_str(&text).map_err(|error| error.to_string())?;
    let is_given = |name: &str| {
        given.ids().any(|id| id == name)
            && given.value_source(name) != Some(ValueSource::DefaultValue)
    };
    let mut flags = Vec::new();
    for (name, value) in settings {
        let is_said = match name.as_str() {
            // Each start with `--repair` has to be a decision.
            "config" | "repair" => return Err(format!("`{name}` can only be a flag")),
            "discovery_port" | "no_discovery" => {
                is_given("discovery_port") || is_given("no_discovery")
            }
            "key_file" => is_given(&name) || key_file::in_environment().is_some(),
            _ => is_given(&name),
        };
        if is_said {
            continue;
        }
        let flag = format!("--{}", name.replace('_', "-"));
        let with = |value: &Value| match value.as_str() {
            Some(text) => format!("{flag}={text}").into(),
            None => format!("{flag}={value}").into(),
        };
        match &value {
            // Otherwise `"guests": false` would mean the default, which is yes.
            Value::Bool(false) if !is_switch(&name) => {
                return Err(format!(
                    "`{name}` is no setting that can be false; see {flag} in --help"
                ));
            }
            Value::Null | Value::Bool(false) => {}
            Value::Bool(true) => flags.push(flag.into()),
            Value::Array(items) => flags.extend(items.iter().map(with)),
            value => flags.push(with(value)),
        }
    }
    Ok(flags)
}

/// Whether the setting `name` is a flag without a value.
fn is_switch(name: &str) -> bool {
    let command = <Settings as clap::Args>::augment_args(clap::Command::new("server"));
    let command = <MoreSettings as clap::Args>::augment_args(command);
    command.get_arguments().any(|arg| arg.get_id() == name && !arg.get_action().takes_values())
}

impl Settings {
    /// Checks the settings together, and adds what follows from them: the key, the addresses and the warnings.
    pub fn resolve(mut self) -> Result<Self, StartError> {
        self.check()?;
        self.key = key_file::given_key(self.key_file.as_deref())?;
        if self.tls_cert.is_some() && self.key.is_none() {
            return usage("--tls-cert needs the key of the cluster, too: --key-file FILE".into());
        }
        if self.guests == "no" && !self.design.has_one_order() && self.key.is_none() {
            let problem = "has no accounts; with --guests no its users share a password that is made from the key: add --key-file FILE";
            return usage(format!("the design {} {problem}", self.design));
        }
        self.warnings.extend(self.check_key()?);
        self.warnings.extend(self.key_file.as_deref().and_then(key_file::exposure));
        Ok(self)
    }

    /// [`resolve`](Self::resolve) without the key.
    pub(crate) fn check(&mut self) -> Result<(), StartError> {
        self.listen_at = resolve_listen("--listen", &self.listen)?;
        self.advertise_ip = advertised_ip(self.listen_at.ip(), self.advertise.is_some())?;
        let advertised = self.advertise.as_ref().map(Address::to_string);
        let own = [Some(self.listen.clone()), Some(self.listen_at.to_string()), advertised];
        self.peers = listed_addresses("--peers", &self.peers)?;
        self.peers.retain(|peer| !own.contains(&Some(peer.clone())));
        self.ntp = listed_addresses("--ntp", &self.ntp)?;
        self.web_host = listed_web_hosts(&self.web_host)?;
        let rooms = listed(&self.rooms);
        self.rooms = rooms.iter().map(|room| parse_room(room)).collect::<Result<_, _>>()?;
        if self.tls_cert.is_some() != self.tls_key.is_some() {
            return usage("--tls-cert and --tls-key belong together; give both".into());
        }
        self.check_design()?;
        self.tuning.check()
    }

    /// Refuses settings that the design does not support.
    fn check_design(&self) -> Result<(), StartError> {
        let has_log = self.design.has_one_order();
        let problem = if !has_log && self.tuning.retain != Retain::Everything {
            "keeps all messages, because a server that returns may lack them; remove --retain, or use --design raft"
        } else if self.design.elects_by_itself() && self.election.is_some() {
            "has its own leader election; remove --election and ROUNDTABLE_ELECTION"
        } else {
            return self.check_heartbeats();
        };
        usage(format!("the design {} {problem}", self.design))
    }

    /// Refuses heartbeats that are too rare for the leader of a replicated log: a late one would cost it the leadership.
    fn check_heartbeats(&self) -> Result<(), StartError> {
        let timeout = Timing::default().leader_timeout(self.design).as_millis();
        let (interval, most) = (self.tuning.heartbeat_interval_ms, timeout / 3);
        if !self.design.has_one_order() || u128::from(interval) <= most {
            return Ok(());
        }
        usage(format!(
            "--heartbeat-interval-ms {interval} is too long: the design {} replaces a leader that is silent for {timeout} ms; \
             use {most} or less",
            self.design
        ))
    }

    /// The data folder. It need not exist.
    pub fn data(&self) -> PathBuf {
        self.data.clone().unwrap_or_else(|| Path::new("data").join(self.id.as_str()))
    }

    /// The advertised address, `host:port`, once the server listens on `port`.
    pub fn advertised(&self, port: u16) -> Address {
        let chosen = || SocketAddr::new(self.advertise_ip, port).into();
        self.advertise.clone().unwrap_or_else(chosen)
    }

    /// The advertised address, if it was chosen from the addresses of this machine.
    pub fn chosen_address(&self, port: u16) -> Option<SocketAddr> {
        let is_chosen = self.advertise.is_none() && self.listen_at.ip().is_unspecified();
        is_chosen.then_some(SocketAddr::new(self.advertise_ip, port))
    }
}

impl Tuning {
    /// Refuses numbers that do not fit each other.
    fn check(&self) -> Result<(), StartError> {
        // Each with the least that it may be, and what that is.
        let numbers = [
            (
                "server-timeout-ms",
                self.server_timeout_ms,
                3 * self.heartbeat_interval_ms,
                "three times --heartbeat-interval-ms; one late heartbeat would count as a failure",
            ),
            (
                "health-check-interval-ms",
                self.health_check_interval_ms,
                self.health_check_timeout_ms,
                "--health-check-timeout-ms; the next check would start before the last one ends",
            ),
            (
                "client-queue-bytes",
                self.client_queue_bytes as u64,
                self.frame_bytes_max as u64,
                "--frame-bytes-max; a long message would not fit",
            ),
            (
                "buffer-bytes-max",
                self.buffer_bytes_max as u64,
                self.client_queue_bytes as u64,
                "--client-queue-bytes, the limit for one client",
            ),
        ];
        match numbers.iter().find(|(_, value, least, _)| value < least) {
            Some((name, value, least, why)) => {
                usage(format!("--{name} {value} is less than {least}, {why}"))
            }
            None => Ok(()),
        }
    }
}

fn usage<T>(text: String) -> Result<T, StartError> {
    Err(StartError::Usage(text))
}

fn parse_room(room: &str) -> Result<String, StartError> {
    let name = room.parse::<Name>();
    name.map(String::from).or_else(|fault| usage(format!("--rooms {room:?} {fault}")))
}

#[cfg(test)]
mod tests;
