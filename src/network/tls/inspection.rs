//! Looks at the certificate that a server shows to a browser.

use std::io;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{
    ClientConfig, ClientConnection, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
};

use super::x509::Fields;
use super::{provider, public_roots};
use crate::domain::sight::Sight;
use crate::network::health_check::connect;

/// What a browser on this machine gets if `name` leads it to `address`.
pub(crate) fn inspect(address: &str, name: &str) -> io::Result<Sight> {
    sight_of(&chain_at(address, name, b"http/1.1")?, name).map_err(io::Error::other)
}

/// Judges a `chain` of at least one certificate.
pub(crate) fn sight_of(chain: &[CertificateDer], name: &str) -> Result<Sight, Error> {
    static ROOTS: LazyLock<Option<RootCertStore>> = LazyLock::new(|| public_roots().ok());
    let (first, issuers) = (&chain[0], &chain[1..]);
    let (parsed, fields) = (ParsedCertificate::try_from(first)?, Fields::of(first)?);
    let valid = fields.valid.clone();
    // Its own time is judged apart.
    let seconds = UnixTime::now().as_secs().max(valid.start / 1000).min(valid.end / 1000);
    let time = UnixTime::since_unix_epoch(Duration::from_secs(seconds));
    let algorithms = provider().signature_verification_algorithms.all;
    let leads_to = |roots| {
        verify_server_cert_signed_by_trust_anchor(&parsed, roots, issuers, time, algorithms).is_ok()
    };
    let issuer = fields.issuer_name().unwrap_or_else(|| "an unnamed issuer".into());
    Ok(Sight {
        has_name: has_name(first, name),
        names: fields.dns_names(),
        is_trusted: ROOTS.as_ref().is_some_and(leads_to),
        is_of_cluster: issuer == super::authority::NAME,
        issuer,
        valid,
    })
}

/// The chain that the server at `address` shows for `name` and `protocol`. It is not empty. Nothing is checked, and nothing is sent.
pub(super) fn chain_at(
    address: &str,
    name: &str,
    protocol: &[u8],
) -> io::Result<Vec<CertificateDer<'static>>> {
    let mut config = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(Onlooker))
        .with_no_client_auth();
    config.alpn_protocols = vec![protocol.into()];
    let name = ServerName::try_from(name.to_string()).map_err(io::Error::other)?;
    let mut session = ClientConnection::new(config.into(), name).map_err(io::Error::other)?;
    let mut socket = connect(address)?;
    session.complete_io(&mut socket)?;
    session.send_close_notify();
    let _ = session.write_tls(&mut socket);
    let chain = session.peer_certificates().filter(|it| !it.is_empty());
    chain.map(<[_]>::to_vec).ok_or_else(|| io::Error::other("it shows no certificate"))
}

pub(super) fn has_name(certificate: &CertificateDer, name: &str) -> bool {
    let both = ParsedCertificate::try_from(certificate).ok().zip(ServerName::try_from(name).ok());
    both.is_some_and(|(parsed, name)| verify_server_name(&parsed, &name).is_ok())
}

/// Accepts every server, so that a wrong certificate can be described.
#[derive(Debug)]
struct Onlooker;

impl ServerCertVerifier for Onlooker {
    fn verify_server_cert(
        &self,
        _: &CertificateDer,
        _: &[CertificateDer],
        _: &ServerName,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        provider().signature_verification_algorithms.supported_schemes()
    }
}
