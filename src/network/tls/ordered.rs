//! The certificates that the cluster has ordered through ACME, and those with which it answers a challenge (RFC 8737).
//!
//! A handshake takes the configuration of its moment, so a renewal closes no connection.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::sync::Arc;

use parking_lot::Mutex;
use rcgen::{CertificateParams, CustomExtension, DistinguishedName};
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::{ClientHello, NoClientAuth};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use sha2::{Digest as _, Sha256};
use x509_cert::der::asn1::{ObjectIdentifier, OctetString};

pub(crate) use super::authority::DerivedKey;
use super::inspection::{chain_at, has_name};
use super::x509::Fields;
use super::{accepting, provider};
use crate::domain::Key;

/// The protocol that a certificate authority names when it validates.
const OF_VALIDATION: &[u8] = b"acme-tls/1";
/// The extension that has the hash of a key authorization.
const ACME_IDENTIFIER: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.3.6.1.5.5.7.1.31");

/// The configurations by name, and by whether they are for a validation. A leaf lock.
#[derive(Debug, Default)]
pub(crate) struct OrderedCertificates(Mutex<BTreeMap<(String, bool), Arc<ServerConfig>>>);

/// What a server shows under one name.
pub(crate) struct Shown<'a> {
    pub(crate) name: &'a str,
    /// The chain (PEM), and the salt of its private key.
    pub(crate) issued: Option<(&'a str, &'a str)>,
    /// A key authorization.
    pub(crate) challenge: Option<&'a str>,
}

impl OrderedCertificates {
    /// Replaces all of them.
    pub(crate) fn show<'a>(&self, key: &Key, names: impl Iterator<Item = Shown<'a>>) {
        let mut configs = BTreeMap::new();
        for Shown { name, issued, challenge } in names {
            let issued = issued.map(|it| (false, for_browsers(key, it)));
            let challenge = challenge.map(|it| (true, for_validation(name, it)));
            for (validates, config) in issued.into_iter().chain(challenge) {
                match config {
                    Ok(config) => _ = configs.insert((name.into(), validates), config.into()),
                    Err(error) => log::warn!("a certificate for {name} cannot be used: {error}"),
                }
            }
        }
        *self.0.lock() = configs;
    }

    pub(super) fn config(&self, hello: &ClientHello) -> Option<Arc<ServerConfig>> {
        let validates = hello.alpn().is_some_and(|it| it.eq([OF_VALIDATION]));
        self.0.lock().get(&(hello.server_name()?.to_ascii_lowercase(), validates)).cloned()
    }
}

/// The certificates in `pem`. There is at least one.
pub(crate) fn chain_in(pem: &str) -> io::Result<Vec<CertificateDer<'static>>> {
    let chain: Option<Vec<_>> =
        CertificateDer::pem_slice_iter(pem.as_bytes()).map(Result::ok).collect();
    chain
        .filter(|it| !it.is_empty())
        .ok_or_else(|| io::Error::other("it has no certificate in PEM"))
}

fn pair_of(key: &Key, salt: &str) -> io::Result<rcgen::KeyPair> {
    Ok(DerivedKey::new(key, &format!("acme certificate v1 {salt}"))?.pair)
}

fn private_key(pair: &rcgen::KeyPair) -> PrivateKeyDer<'static> {
    PrivateKeyDer::Pkcs8(pair.serialize_der().into())
}

fn for_browsers(key: &Key, (chain, salt): (&str, &str)) -> io::Result<ServerConfig> {
    accepting(Arc::new(NoClientAuth), &(chain_in(chain)?, private_key(&pair_of(key, salt)?)))
}

fn for_validation(name: &str, answer: &str) -> io::Result<ServerConfig> {
    let pair = rcgen::KeyPair::generate().map_err(io::Error::other)?;
    let mut params = CertificateParams::new([name.into()]).map_err(io::Error::other)?;
    params.custom_extensions = vec![CustomExtension::new_acme_identifier(&Sha256::digest(answer))];
    let chain = vec![params.self_signed(&pair).map_err(io::Error::other)?.der().clone()];
    // `accepting` would parse the certificate, and refuse its critical extension.
    let signer = provider().key_provider.load_private_key(private_key(&pair));
    let certified = CertifiedKey::new(chain, signer.map_err(io::Error::other)?);
    let mut config = ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)?
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(SingleCertAndKey::from(certified)));
    config.alpn_protocols = vec![OF_VALIDATION.into()];
    Ok(config)
}

/// Whether the server at `address` gives the key authorization `answer` for `name`.
pub(crate) fn answers_challenge(address: &str, name: &str, answer: &str) -> io::Result<bool> {
    chain_at(address, name, OF_VALIDATION).map(|chain| has_answer(&chain[0], answer))
}

fn has_answer(certificate: &CertificateDer, answer: &str) -> bool {
    let shown = Fields::of(certificate)
        .ok()
        .and_then(|fields| fields.extension::<OctetString>(ACME_IDENTIFIER));
    shown.is_some_and(|digest| *digest.as_bytes() == Sha256::digest(answer)[..])
}

/// The request (PKCS #10) for a certificate for `name`.
pub(crate) fn signing_request(key: &Key, name: &str, salt: &str) -> io::Result<Vec<u8>> {
    let mut params = CertificateParams::new([name.into()]).map_err(io::Error::other)?;
    params.distinguished_name = DistinguishedName::new();
    Ok(params.serialize_request(&pair_of(key, salt)?).map_err(io::Error::other)?.der().to_vec())
}

/// When the `issued` chain is valid. Fails unless it is for `name` and the requested key, so that it replaces no better one.
pub(crate) fn check_issued(key: &Key, name: &str, issued: (&str, &str)) -> io::Result<Range<u64>> {
    for_browsers(key, issued)?;
    let chain = chain_in(issued.0)?;
    if !has_name(&chain[0], name) {
        return Err(io::Error::other("it is for another name"));
    }
    Ok(Fields::of(&chain[0]).map_err(io::Error::other)?.valid)
}

/// The id of `certificate` in RFC 9773: the key identifier of its issuer, and its serial number.
pub(crate) fn renewal_id(certificate: &CertificateDer) -> Option<String> {
    let fields = Fields::of(certificate).ok()?;
    let parts = [&fields.issuer_key_id()?[..], fields.serial];
    Some(parts.map(|part| data_encoding::BASE64URL_NOPAD.encode(part)).join("."))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_id_for_renewal_information_is_that_of_the_example_in_rfc_9773() {
        let mut params = CertificateParams::new(["example.com".into()]).unwrap();
        let key_id = hex::decode("69885b6b87464041e1b37b847ba0ae2cde01c8d4").unwrap();
        params.key_identifier_method = rcgen::KeyIdMethod::PreSpecified(key_id);
        params.use_authority_key_identifier_extension = true;
        params.serial_number = Some(rcgen::SerialNumber::from_slice(&[0x87, 0x65, 0x43, 0x21]));
        let certificate = params.self_signed(&pair_of(&Key::new([1; 32]), "").unwrap()).unwrap();
        assert_eq!(renewal_id(certificate.der()).unwrap(), "aYhba4dGQEHhs3uEe6CuLN4ByNQ.AIdlQyE");
    }

    /// A self-signed certificate with these `extensions`. The encoded serial number precedes them.
    fn issue(serial: &[u8], extensions: Vec<CustomExtension>) -> CertificateDer<'static> {
        let mut params = CertificateParams::new(["a.test".into()]).unwrap();
        params.serial_number = Some(rcgen::SerialNumber::from_slice(serial));
        params.custom_extensions = extensions;
        params.self_signed(&rcgen::KeyPair::generate().unwrap()).unwrap().der().clone()
    }

    #[test]
    fn the_id_for_renewal_information_comes_only_from_the_authority_key_identifier() {
        let authority =
            |value: &[u8]| CustomExtension::from_oid_content(&[2, 5, 29, 35], value.into());
        let key_id = [0x30, 5, 0x80, 3, 1, 2, 3];
        // This serial number looks like the extension, with the key identifier 9.
        let imitation = [6, 3, 0x55, 0x1d, 0x23, 4, 5, 0x30, 3, 0x80, 1, 9];
        let id = renewal_id(&issue(&imitation, vec![authority(&key_id)]));
        assert_eq!(id.unwrap(), "AQID.BgNVHSMEBTADgAEJ");
        assert_eq!(renewal_id(&issue(&imitation, Vec::new())), None);
        // With the issuer's address after the key identifier, each length takes two bytes.
        let long =
            [&[0x30, 0x81, 137, 0x80, 3, 1, 2, 3, 0xa1, 0x81, 129, 0x86, 127][..], &[b'a'; 127]];
        assert_eq!(renewal_id(&issue(&[1], vec![authority(&long.concat())])).unwrap(), "AQID.AQ");
    }

    #[test]
    fn only_the_acme_extension_answers_a_challenge() {
        let digest = Sha256::digest("answer");
        let right = issue(&[1], vec![CustomExtension::new_acme_identifier(&digest)]);
        assert!(has_answer(&right, "answer") && !has_answer(&right, "another"));
        let other =
            CustomExtension::from_oid_content(&[1, 2, 3, 4], [&[4, 32], &digest[..]].concat());
        assert!(!has_answer(&issue(&digest, vec![other]), "answer"));
    }

    #[test]
    fn a_certificate_for_another_name_or_key_is_not_taken() {
        let (key, mut params) =
            (Key::new([1; 32]), CertificateParams::new(["a.test".into()]).unwrap());
        [params.not_before, params.not_after] =
            [2, 3].map(|day| rcgen::date_time_ymd(1970, 1, day));
        let issued = params.self_signed(&pair_of(&key, "salt").unwrap()).unwrap();
        let text = data_encoding::BASE64.encode(issued.der());
        let pem = format!("-----BEGIN CERTIFICATE-----\n{text}\n-----END CERTIFICATE-----\n");
        assert_eq!(check_issued(&key, "a.test", (&pem, "salt")).unwrap(), 86_400_000..172_800_000);
        for (name, pem, salt) in
            [("b.test", &*pem, "salt"), ("a.test", &pem, "x"), ("a.test", "", "salt")]
        {
            assert!(check_issued(&key, name, (pem, salt)).is_err());
        }
    }
}
