//! Checks that a server belongs to the cluster. The address does not matter: servers move, and their certificates prove enough.
//!
//! The authority signs each certificate itself, so neither check searches for a path through intermediate certificates. Nine of them that
//! name each other would keep that search busy for seconds.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::{
    CryptoProvider, WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature,
};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, RootCertStore,
    SignatureScheme,
};

use super::Fingerprint;

/// Accepts the certificates of one authority.
#[derive(Debug)]
pub(super) struct OfCluster {
    fingerprint: Fingerprint,
    algorithms: WebPkiSupportedAlgorithms,
}

impl OfCluster {
    pub(super) fn new(fingerprint: Fingerprint, provider: &CryptoProvider) -> Self {
        Self { fingerprint, algorithms: provider.signature_verification_algorithms }
    }
}

impl ServerCertVerifier for OfCluster {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let is_authority = |certificate: &&CertificateDer<'_>| {
            Fingerprint::of(certificate).is_ok_and(|found| found == self.fingerprint)
        };
        let authority = intermediates.iter().find(is_authority);
        let authority = authority.ok_or(CertificateError::ApplicationVerificationFailure)?;
        let mut roots = RootCertStore::empty();
        roots.add(authority.clone())?;
        let certificate = ParsedCertificate::try_from(end_entity)?;
        let algorithms = self.algorithms.all;
        verify_server_cert_signed_by_trust_anchor(&certificate, &roots, &[], now, algorithms)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, cert, dss, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, cert, dss, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// Passes only a client's own certificate to another verifier.
#[derive(Debug)]
pub(super) struct WithoutIntermediates(pub(super) Arc<dyn ClientCertVerifier>);

impl ClientCertVerifier for WithoutIntermediates {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.0.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.0.verify_client_cert(end_entity, &[], now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls12_signature(message, cert, dss)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls13_signature(message, cert, dss)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_verify_schemes()
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
    use rustls::server::WebPkiClientVerifier;

    use super::super::provider;
    use super::*;

    #[test]
    fn no_path_through_intermediate_certificates_is_searched() {
        let params = |name: &str, is_ca| {
            let mut params = CertificateParams::default();
            params.distinguished_name.push(rcgen::DnType::CommonName, name);
            params.is_ca = is_ca;
            params
        };
        let (ca, key) =
            (IsCa::Ca(BasicConstraints::Unconstrained), || KeyPair::generate().unwrap());
        let root = CertifiedIssuer::self_signed(params("root", ca), key()).unwrap();
        let middle = CertifiedIssuer::signed_by(params("middle", ca), key(), &root).unwrap();
        let client = params("client", IsCa::NoCa).signed_by(&key(), &middle).unwrap();
        let mut roots = RootCertStore::empty();
        roots.add(root.der().clone()).unwrap();
        let searching = WebPkiClientVerifier::builder_with_provider(roots.into(), provider());
        let searching = searching.build().unwrap();
        let accepts = |verifier: &dyn ClientCertVerifier| {
            verifier
                .verify_client_cert(client.der(), &[middle.der().clone()], UnixTime::now())
                .is_ok()
        };
        assert!(accepts(&*searching) && !accepts(&WithoutIntermediates(searching)));
    }
}
