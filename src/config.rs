//! The settings of a server: their sources and their limits.
//!
//! ```text
//!   flags ──▶ environment ──▶ settings file ──▶ defaults        the first one with a value wins
//!   --listen  ROUNDTABLE_LISTEN  {"listen": …}  127.0.0.1:7001
//! ```
//!
//! The command line is parsed first. Then [`flags_and_warnings`] turns the settings file into further flags. So each setting is described
//! and checked in one place: a machine's in [`ServerSettings`], and the [chat's](chat) in the table that `settings set` uses, too.

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use crate::domain::Address;
use crate::domain::NodeId;
use crate::domain::checked::MESSAGE_BYTES_LIMIT;
use crate::domain::input::address::SERVER_PORT;
use crate::domain::input::name;
use crate::error::StartError;
use crate::server::settings::{AckRule, Timing};

pub(crate) mod addresses;
pub(crate) mod chat;
mod file;
pub(crate) mod given;
pub mod key_file;
pub(crate) mod moved;
pub(crate) mod options;
pub(crate) mod outbound;
pub(crate) mod outside;
pub(crate) mod settings;
pub(crate) mod sign_on;
pub(crate) mod stores;

use addresses::{advertised_ip, clean_address, listed_web_hosts, resolve_listen};
pub use addresses::{check_address, listed};
pub(crate) use addresses::{is_loopback, listed_addresses};
pub(crate) use file::flags_and_warnings;
pub(crate) use file::{FILE_BYTES_MAX, fields_of};
pub(crate) use settings::ServerSettings;
pub(crate) use settings::Tuning;

use crate::domain::SecretText;

/// The default UDP port for discovery.
pub(crate) const DISCOVERY_PORT: u16 = 5007;
/// The default name of the cluster.
pub(crate) const CLUSTER: &str = crate::domain::checked::DEFAULT_CLUSTER;
/// The default limit for frames, in bytes.
pub const FRAME_BYTES_MAX: usize = crate::network::framing::FRAME_BYTES_MAX;
/// The port of a time server, if none is given.
const NTP_PORT: u16 = 123;

impl ServerSettings {
    /// Checks the settings together, and adds what follows from them: the key, the addresses and the warnings.
    pub(crate) fn resolve(mut self) -> Result<Self, StartError> {
        self.check()?;
        self.key = key_file::given_key(self.key_file.as_deref())?;
        if self.tls_cert.is_some() && self.key.is_none() {
            return usage("--tls-cert needs the key of the cluster, too: --key-file FILE".into());
        }
        if !self.chat.rules().takes_guests && !self.design.has_one_order() && self.key.is_none() {
            let problem = "has no accounts; with --guests no its users share a password that is made from the key: add --key-file FILE";
            return usage(format!("the design {} {problem}", self.design));
        }
        self.warnings.extend(self.check_key()?);
        self.warnings.extend(self.key_file.as_deref().and_then(key_file::exposure));
        Ok(self)
    }

    /// [`resolve`](Self::resolve) without the key.
    pub(crate) fn check(&mut self) -> Result<(), StartError> {
        if !self.design.has_one_order() {
            self.chat.0.entry("guests".into()).or_insert_with(|| SecretText("yes".into()));
        }
        if self.data.is_none() && !self.data().exists() {
            self.data = folder_of_old_id(Path::new("data"), &self.id);
        }
        self.listen = clean_address("--listen", &self.listen, None)?;
        self.listen_at = resolve_listen("--listen", &self.listen)?;
        self.advertise_ip = advertised_ip(self.listen_at.ip(), self.advertise.is_some())?;
        let advertised = self.advertise.as_ref().map(Address::to_string);
        let own = [Some(self.listen.clone()), Some(self.listen_at.to_string()), advertised];
        self.peers = listed_addresses("--peers", &self.peers, SERVER_PORT)?;
        self.peers.retain(|peer| !own.contains(&Some(peer.clone())));
        self.ntp = listed_addresses("--ntp", &self.ntp, NTP_PORT)?;
        let chat_url = self.chat.rules().chat_url;
        self.web_host
            .extend(chat_url.iter().filter_map(|it| it.split('/').nth(2)).map(String::from));
        self.web_host = listed_web_hosts(&self.web_host)?;
        self.check_rooms()?;
        if self.tls_cert.is_some() != self.tls_key.is_some() {
            return usage("--tls-cert and --tls-key belong together; give both".into());
        }
        self.check_design()?;
        self.tuning.check()
    }

    /// Replaces the rooms as they were typed with their names.
    fn check_rooms(&mut self) -> Result<(), StartError> {
        for text in listed(&std::mem::take(&mut self.rooms)) {
            let room =
                name::room(&text).or_else(|fault| usage(format!("--rooms {text:?} {fault}")))?;
            if name::is_converted(&text, &room) {
                self.warnings.push(format!("--rooms: {text:?} is called {room}"));
            }
            self.rooms.push(room.into());
        }
        Ok(())
    }

    /// Refuses settings that the design does not support.
    fn check_design(&self) -> Result<(), StartError> {
        let mut beyond = self.chat.beyond(self.design);
        if !self.design.has_one_order() {
            beyond.extend((self.ack != AckRule::default()).then(|| "--ack".into()));
            beyond.extend(self.local_backups.as_ref().map(|_| "--local-backups".into()));
            beyond.extend(self.recover.map(|_| "--recover".into()));
        }
        let problem = if !beyond.is_empty() {
            &format!(
                "keeps all messages, and has no accounts, files or automatic backups; remove {}, or use --design raft",
                beyond.join(" and ")
            )
        } else if self.design.elects_by_itself() && self.election.is_some() {
            "has its own leader election; remove --election and ROUNDTABLE_ELECTION"
        } else {
            return self.check_heartbeat_interval();
        };
        usage(format!("the design {} {problem}", self.design))
    }

    /// A late heartbeat must not cost the leader of a replicated log its leadership.
    fn check_heartbeat_interval(&self) -> Result<(), StartError> {
        let (design, interval) = (self.design, self.tuning.heartbeat_interval_ms);
        let timeout = Timing::default().leader_timeout(design).as_millis() as u64;
        if design.has_one_order() && interval > timeout / 3 {
            return usage(format!(
                "--heartbeat-interval-ms {interval} is too long: the design {design} replaces a leader that is silent for \
                 {timeout} ms; give at most {}",
                timeout / 3
            ));
        }
        Ok(())
    }

    /// The data folder. It need not exist.
    pub(crate) fn data(&self) -> PathBuf {
        self.data.clone().unwrap_or_else(|| Path::new("data").join(self.id.as_str()))
    }

    /// The advertised address, `host:port`, once the server listens on `port`.
    pub(crate) fn advertised(&self, port: u16) -> Address {
        let chosen = || SocketAddr::new(self.advertise_ip, port).into();
        self.advertise.clone().unwrap_or_else(chosen)
    }

    /// The advertised address, if it was chosen from the addresses of this machine.
    pub(crate) fn chosen_address(&self, port: u16) -> Option<SocketAddr> {
        let is_chosen = self.advertise.is_none() && self.listen_at.ip().is_unspecified();
        is_chosen.then_some(SocketAddr::new(self.advertise_ip, port))
    }
}

impl Tuning {
    /// Refuses numbers that do not fit each other.
    fn check(&self) -> Result<(), StartError> {
        if self.frame_bytes_max >= MESSAGE_BYTES_LIMIT {
            let (bytes, most) = (self.frame_bytes_max, MESSAGE_BYTES_LIMIT - 1);
            return usage(format!("--frame-bytes-max {bytes} is too large; give at most {most}"));
        }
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

/// Version 0.1 named the default data folder for the id as it was typed, before it was converted to `id`.
fn folder_of_old_id(parent: &Path, id: &NodeId) -> Option<PathBuf> {
    let is_its = |entry: &fs::DirEntry| {
        name::server::<NodeId>(&entry.file_name().to_string_lossy()).as_ref() == Ok(id)
    };
    fs::read_dir(parent).ok()?.flatten().find(is_its).map(|entry| entry.path())
}

#[cfg(test)]
mod tests;
