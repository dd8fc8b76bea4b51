//! TLS: who may read a connection, and how each side knows the other.
//!
//! ```text
//!   cluster.key ──▶ Authority ── issues ──▶ certificate of n1        each server makes its own when it starts
//!                       └── fingerprint ──▶ roundtable invite ──▶ client --tls 3f9a…
//! ```
//!
//! A client that has the fingerprint of the cluster's authority accepts every server of the cluster, at any address, and no other
//! program. Certificates of the authority do not expire: anyone with the key could issue new ones anyway, and a wrong clock must not stop
//! a cluster.
//!
//! Servers and operators have the key itself. They name the protocol `roundtable-peer` (ALPN, RFC 7301), and both sides show a certificate
//! of the authority. So nobody without the key can replicate, vote or change members, and a program between two servers can only forward or
//! cut off their traffic. Other clients are never asked for a certificate.
//!
//! Browsers get the certificate that the cluster has `ordered` for their name, or else a [`PublicCertificate`], or else one of the [`PrivateCertificates`].
//!
//! [`TlsSession`] is one connection. It does no blocking I/O: the reader of the connection waits for the socket, and only then takes the
//! session's lock.

use std::fmt;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr};
use std::str::FromStr;
use std::sync::Arc;

use rustls::client::WantsClientCert;
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::ServerName;
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{ClientHello, NoClientAuth, NoServerSessionStorage, WebPkiClientVerifier};
use rustls::{CertificateError, ClientConfig, ConfigBuilder, RootCertStore, ServerConfig, version};

use crate::domain::Key;

mod authority;
pub(crate) mod inspection;
#[cfg(feature = "acme")]
pub(crate) mod ordered;
mod private;
mod public;
mod scope;
mod session;
mod verifier;
mod x509;

pub use authority::Authority;
use authority::Certificate;
pub(crate) use authority::Fingerprint;
pub(crate) use private::{PrivateCertificates, shown_fingerprint};
pub(crate) use public::PublicCertificate;
pub(crate) use scope::Site;
pub(super) use session::TlsSession;
use verifier::{OfCluster, WithoutIntermediates};

/// The protocol of servers and operators. Both sides need a certificate.
const OF_PEERS: &[u8] = b"roundtable-peer";

/// The protocol of clients that know the fingerprint of the authority, and want its certificate.
const OF_CLIENTS: &[u8] = b"roundtable";

/// The first byte of a connection that begins with TLS: a handshake record.
pub(super) const FIRST_BYTE: u8 = 0x16;

/// What a client knows of the servers that it trusts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trust {
    /// They have certificates that browsers accept, too.
    Public,
    /// Their certificates are from the authority with this fingerprint.
    Cluster(Fingerprint),
}

impl Trust {
    /// Whether only servers of one cluster are trusted.
    pub(crate) fn is_of_cluster(&self) -> bool {
        matches!(self, Self::Cluster(_))
    }
}

impl FromStr for Trust {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text == "public" { Ok(Self::Public) } else { text.parse().map(Self::Cluster) }
    }
}

impl fmt::Display for Trust {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Public => f.write_str("public"),
            Self::Cluster(fingerprint) => fingerprint.fmt(f),
        }
    }
}

/// How a program dials with TLS.
#[derive(Clone, Debug)]
pub struct ClientTls {
    config: Arc<ClientConfig>,
    /// Whether the certificate must name the host that was dialled.
    checks_host: bool,
}

impl ClientTls {
    /// Accepts only the servers that `trust` describes.
    pub fn new(trust: Trust) -> io::Result<Self> {
        let mut config = trusting(trust)?.with_no_client_auth();
        if trust.is_of_cluster() {
            config.alpn_protocols = vec![OF_CLIENTS.into()];
        }
        Ok(Self { config: config.into(), checks_host: trust == Trust::Public })
    }

    /// For servers and operators: accepts the servers that have the same `key`, and proves to them that this side has it.
    pub fn with_key(key: &Key) -> io::Result<Self> {
        let authority = Authority::new(key)?;
        let (chain, private_key) = authority.issue("peer", &[])?;
        let config = trusting(Trust::Cluster(authority.fingerprint()))?;
        let mut config =
            config.with_client_auth_cert(chain, private_key).map_err(io::Error::other)?;
        config.alpn_protocols = vec![OF_PEERS.into()];
        Ok(Self { config: config.into(), checks_host: false })
    }

    /// The configuration, for the load generator, whose sockets do not block.
    #[doc(hidden)]
    pub fn config(&self) -> Arc<ClientConfig> {
        Arc::clone(&self.config)
    }

    /// Begins a connection to `host`, a name or an address.
    pub(super) fn dial(&self, host: &str) -> io::Result<TlsSession> {
        let name = if self.checks_host {
            ServerName::try_from(host.to_string()).map_err(io::Error::other)?
        } else {
            // An address is not sent. The name would only tell others which server this is.
            IpAddr::V4(Ipv4Addr::LOCALHOST).into()
        };
        TlsSession::dial(Arc::clone(&self.config), name)
    }
}

/// A configuration that accepts the servers that `trust` describes.
fn trusting(trust: Trust) -> io::Result<ConfigBuilder<ClientConfig, WantsClientCert>> {
    let config = ClientConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&version::TLS13])
        .map_err(io::Error::other)?;
    Ok(match trust {
        Trust::Public => config.with_root_certificates(public_roots()?),
        Trust::Cluster(fingerprint) => {
            let verifier = OfCluster::new(fingerprint, &provider());
            config.dangerous().with_custom_certificate_verifier(Arc::new(verifier))
        }
    })
}

/// How a server accepts TLS.
#[derive(Debug)]
pub struct ServerTls {
    /// For servers and operators, which must show a certificate of the cluster.
    peers: Arc<ServerConfig>,
    /// For all other clients.
    clients: Arc<ServerConfig>,
    /// For browsers, and other clients that do not ask for a certificate of the cluster.
    public: Option<Arc<PublicCertificate>>,
    /// For the same clients, if there is no public certificate.
    private: Option<Arc<PrivateCertificates>>,
    /// For the same clients, before both.
    #[cfg(feature = "acme")]
    ordered: ordered::OrderedCertificates,
    /// Whether clients on other machines may connect without TLS.
    accepts_plain: bool,
}

impl ServerTls {
    /// For the server `id`, which is reached under `hosts` (names and addresses). `accepts_plain` says that clients on other machines may
    /// connect without TLS, too.
    pub fn new(key: &Key, id: &str, hosts: &[String], accepts_plain: bool) -> io::Result<Self> {
        let authority = Authority::new(key)?;
        let certificate = authority.issue(id, hosts)?;
        let verifier = WebPkiClientVerifier::builder_with_provider(authority.roots()?, provider());
        let verifier = WithoutIntermediates(verifier.build().map_err(io::Error::other)?);
        let mut peers = accepting(Arc::new(verifier), &certificate)?;
        peers.alpn_protocols = vec![OF_PEERS.into()];
        let clients = accepting(Arc::new(NoClientAuth), &certificate)?;
        let (peers, clients) = (peers.into(), clients.into());
        Ok(Self {
            peers,
            clients,
            public: None,
            private: None,
            #[cfg(feature = "acme")]
            ordered: ordered::OrderedCertificates::default(),
            accepts_plain,
        })
    }

    /// Shows `certificate` to browsers, and to all other clients that do not know the cluster's authority.
    #[must_use]
    pub(crate) fn with_public(mut self, certificate: PublicCertificate) -> Self {
        self.public = Some(certificate.into());
        self
    }

    /// The certificate for browsers, if there is one.
    pub(crate) fn public(&self) -> Option<&Arc<PublicCertificate>> {
        self.public.as_ref()
    }

    /// Shows `certificates` to browsers, unless there is a public certificate.
    pub(crate) fn with_private(self, certificates: PrivateCertificates) -> Self {
        Self { private: Some(certificates.into()), ..self }
    }

    /// The private certificates, if browsers get them.
    pub(crate) fn private(&self) -> Option<&Arc<PrivateCertificates>> {
        self.private.as_ref().filter(|_| self.public.is_none())
    }

    #[cfg(feature = "acme")]
    pub(crate) fn ordered(&self) -> &ordered::OrderedCertificates {
        &self.ordered
    }

    /// Whether a client at `ip` has to use TLS.
    pub(super) fn is_required(&self, ip: IpAddr) -> bool {
        !self.accepts_plain && !ip.to_canonical().is_loopback()
    }

    /// The configuration for a client that began with `hello`.
    fn config(&self, hello: &ClientHello) -> Arc<ServerConfig> {
        let offers = |protocol| {
            hello.alpn().is_some_and(|mut protocols| protocols.any(|name| name == protocol))
        };
        let chosen = match &self.public {
            _ if offers(OF_PEERS) => Some(Arc::clone(&self.peers)),
            _ if offers(OF_CLIENTS) => None,
            #[cfg(feature = "acme")]
            _ if let Some(config) = self.ordered.config(hello) => Some(config),
            Some(certificate) => Some(certificate.config()),
            None => self.private().and_then(|private| private.config(hello.server_name())),
        };
        chosen.unwrap_or_else(|| Arc::clone(&self.clients))
    }
}

/// A configuration that shows `certificate`, and asks clients for one if the `verifier` wants it.
fn accepting(
    verifier: Arc<dyn ClientCertVerifier>,
    (chain, private_key): &Certificate,
) -> io::Result<ServerConfig> {
    let mut config = ServerConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&version::TLS13])
        .map_err(io::Error::other)?
        .with_client_cert_verifier(verifier)
        .with_single_cert(chain.clone(), private_key.clone_key())
        .map_err(io::Error::other)?;
    // Connections are long, so resuming a session would save nothing.
    config.send_tls13_tickets = 0;
    config.session_storage = Arc::new(NoServerSessionStorage {});
    Ok(config)
}

/// The algorithms of all connections. The key exchange X25519MLKEM768 comes first, so a later quantum computer cannot decrypt a recording.
pub(super) fn usual_provider() -> CryptoProvider {
    aws_lc_rs::default_provider()
}

/// The algorithms of the chat's own port.
fn provider() -> Arc<CryptoProvider> {
    let mut provider = usual_provider();
    // Anybody could make a server compute it, for over a millisecond. All programs with TLS 1.3 have another group.
    provider.kx_groups.retain(|group| group.name() != rustls::NamedGroup::secp384r1);
    provider.into()
}

/// The authorities that this machine trusts.
fn public_roots() -> io::Result<RootCertStore> {
    let found = rustls_native_certs::load_native_certs();
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(found.certs);
    if roots.is_empty() {
        let problem = "this machine has no list of certificate authorities; install the package ca-certificates";
        return Err(io::Error::other(problem));
    }
    Ok(roots)
}

/// A server answers, but does not have this cluster's key.
#[derive(Debug, thiserror::Error)]
#[error("its certificate is from another cluster: the key or the fingerprint differs")]
pub(crate) struct OtherCluster;

impl OtherCluster {
    pub(crate) fn is_cause_of(error: &io::Error) -> bool {
        error.get_ref().is_some_and(<dyn std::error::Error + Send + Sync>::is::<Self>)
    }
}

/// The error of a TLS connection, with the likely reason.
fn tls_error(error: rustls::Error) -> io::Error {
    let reason = match &error {
        rustls::Error::InvalidCertificate(CertificateError::ApplicationVerificationFailure) => {
            return io::Error::new(ErrorKind::InvalidData, OtherCluster);
        }
        rustls::Error::InvalidMessage(_) => {
            format!("it does not use TLS here; does it have a key? ({error})")
        }
        error => format!("TLS failed: {error}"),
    };
    io::Error::new(ErrorKind::InvalidData, reason)
}

#[cfg(test)]
mod tests;
