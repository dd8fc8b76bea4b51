//! The options with which a command finds the servers.

use std::path::PathBuf;
use std::str::FromStr;

use clap::Args;

use crate::config::key_file::given_key;
use crate::config::options::{Keyword, number};
use crate::config::{self, is_loopback, listed_addresses};
use crate::domain::input::address::{SERVER_PORT, TypedAddress, each_of};
use crate::domain::input::name;
use crate::domain::{ClusterName, Key};
use crate::error::StartError;
use crate::network::tls::{ClientTls, Trust};

/// The cluster, and how to connect to its servers.
#[derive(Args, Clone, Debug, PartialEq)]
pub struct ConnectArgs {
    /// Servers to try in turn [default: the chat in --dir, or else one that UDP discovers, or else this machine's installation]
    #[arg(long, value_name = "HOST:PORT,…", value_delimiter = ',', global = true)]
    pub connect: Vec<String>,
    /// Name of the cluster to discover or to change
    #[arg(long, value_name = "NAME", default_value = config::CLUSTER, global = true)]
    #[arg(value_parser = name::id::<ClusterName>)]
    pub cluster: ClusterName,
    /// UDP port for discovery
    #[arg(long, value_name = "PORT", default_value_t = config::DISCOVERY_PORT, global = true)]
    #[arg(value_parser = number::<u16>(0))]
    pub discovery_port: u16,
    /// Use TLS, and accept only servers with this fingerprint (see `roundtable invite`). Pass `public` to trust public certificates
    #[arg(long, value_name = "FINGERPRINT", global = true, value_parser = Keyword(Trust::from_str))]
    pub tls: Option<Trust>,
    /// File with the cluster key, for operators: to see rooms, and to change members and accounts. Or set `ROUNDTABLE_KEY`
    #[arg(long, value_name = "FILE", global = true)]
    pub key_file: Option<PathBuf>,
}

impl ConnectArgs {
    /// The options of an operator who gives only `--connect` and `--key-file`.
    pub(crate) fn to(connect: Vec<String>, key_file: PathBuf) -> Self {
        let cluster = config::CLUSTER.parse().expect("the default name is valid");
        let discovery_port = config::DISCOVERY_PORT;
        Self { connect, cluster, discovery_port, tls: None, key_file: Some(key_file) }
    }

    /// The addresses given by `--connect`. If there are none, the client must discover a server.
    pub fn addresses(&self) -> Result<Vec<String>, StartError> {
        listed_addresses("--connect", &self.connect, SERVER_PORT)
    }

    /// The key from the file or the environment, if there is one.
    pub fn key(&self) -> Result<Option<Key>, StartError> {
        given_key(self.key_file.as_deref())
    }

    /// How to connect: with TLS if there is a key or a fingerprint, or if an address asks for it.
    pub fn tls(&self) -> Result<Option<ClientTls>, StartError> {
        let key = self.key()?;
        // A program without the feature `tls` refuses this, as it refuses `--tls public`.
        let public = self.names_https().then(|| Trust::from_str("public")).transpose();
        let public = public.map_err(|problem| StartError::Usage(format!("https: {problem}")))?;
        let trust = self.tls.or(public);
        let tls = key.as_ref().map(ClientTls::with_key).or_else(|| trust.map(ClientTls::new));
        tls.transpose().map_err(|error| StartError::Other(format!("cannot use TLS: {error}")))
    }

    /// Whether another machine is named with `https://`. On this machine a server needs no TLS, and has no public certificate.
    fn names_https(&self) -> bool {
        let mut addresses = each_of(&self.connect).flat_map(TypedAddress::parse);
        addresses.any(|it| it.is_encrypted && !is_loopback(&format!("{}:0", it.host)))
    }
}
