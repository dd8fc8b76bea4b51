//! Reads a certificate and its private key, as PEM or as DER. Each error names the file that is wrong.

use std::io;
use std::path::Path;

use encoding_rs::UTF_8;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::ParsedCertificate;
use rustls::sign::CertifiedKey;

use crate::domain::input::BOM;
use crate::network::tls::authority::Certificate;
use crate::network::tls::provider;
use crate::system::text::read_bytes;

/// The most bytes that are read of a file. Certificates are shorter, but a path that is wrong may name an endless device.
const FILE_BYTES_MAX: u64 = 1024 * 1024;

pub(super) fn read(path: &Path) -> io::Result<Vec<u8>> {
    read_bytes(path, FILE_BYTES_MAX)
        .map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())))
}

/// The chain and the private key in the `contents` of the files at `paths`.
pub(super) fn parse(paths: [&Path; 2], contents: &[Vec<u8>; 2]) -> io::Result<Certificate> {
    let [chain_path, key_path] = paths.map(Path::display);
    let chain = chain(&contents[0]).map_err(|it| io::Error::other(format!("{chain_path} {it}")))?;
    let in_key = |problem| io::Error::other(format!("{key_path} {problem}"));
    let private_key = private_key(&contents[1]).map_err(in_key)?;
    let signer = provider().key_provider.load_private_key(private_key.clone_key()).map_err(|_| {
        in_key("has a key that cannot be used; use ECDSA with P-256 or P-384, Ed25519, or RSA with 2048 to 4096 bits")
    })?;
    let has_key = |certificate: &CertificateDer<'static>| {
        CertifiedKey::new(vec![certificate.clone()], signer.clone()).keys_match().is_ok()
    };
    match chain.iter().position(has_key) {
        Some(0) => Ok((chain, private_key)),
        Some(_) => Err(io::Error::other(format!(
            "{chain_path} has its certificates in the wrong order: that of the server must be first, and its issuers after it"
        ))),
        None => Err(io::Error::other(format!(
            "{key_path} is not the private key of the certificate in {chain_path}"
        ))),
    }
}

fn chain(bytes: &[u8]) -> Result<Vec<CertificateDer<'static>>, &'static str> {
    let text = as_pem(bytes);
    let chain = match &text {
        Some(text) => CertificateDer::pem_slice_iter(text.as_bytes()).collect(),
        None => Ok(vec![bytes.to_vec().into()]),
    };
    let chain: Vec<CertificateDer> = chain.map_err(|_| DAMAGED)?;
    match (chain.first().map(|first| ParsedCertificate::try_from(first).is_ok()), text) {
        (Some(true), _) => Ok(chain),
        (Some(false), Some(_)) => {
            Err("has a certificate that is damaged, or older than X.509 version 3")
        }
        (None, Some(text)) if text.contains("PRIVATE KEY-----") => {
            Err("has a private key, but no certificate")
        }
        _ => Err(
            "has no certificate in PEM or DER; save PEM as UTF-8, or convert a .p12 or .pfx file with: openssl pkcs12 -nodes",
        ),
    }
}

fn private_key(bytes: &[u8]) -> Result<PrivateKeyDer<'static>, &'static str> {
    let Some(text) = as_pem(bytes) else {
        return PrivateKeyDer::try_from(bytes.to_vec()).map_err(|_| {
            "has no private key in PEM or DER, or an encrypted one; save PEM as UTF-8, or convert it with: openssl pkey"
        });
    };
    PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|_| {
        if text.contains("ENCRYPTED") {
            "has an encrypted private key; remove its pass phrase with: openssl pkey -in OLD -out NEW"
        } else if text.contains("PRIVATE KEY-----") {
            DAMAGED
        } else {
            "has no private key; is it the certificate?"
        }
    })
}

const DAMAGED: &str = "is damaged or cut short: a block from BEGIN to END cannot be read";

/// The text, if `bytes` are PEM. Comments around its blocks may have any encoding. Files that were joined have a BOM before later blocks.
fn as_pem(bytes: &[u8]) -> Option<String> {
    let text = UTF_8.decode(bytes).0.replace(BOM, "");
    text.contains("-----BEGIN ").then_some(text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::system::text::tests::{as_saved, as_utf16};

    fn pem(name: &str, bytes: &[u8]) -> String {
        let text = data_encoding::BASE64.encode(bytes);
        format!("-----BEGIN {name}-----\n{text}\n-----END {name}-----\n")
    }

    /// A certificate and its private key, as DER.
    fn issue() -> [Vec<u8>; 2] {
        let issued = rcgen::generate_simple_self_signed(["chat.test".to_string()]).unwrap();
        [issued.cert.der().to_vec(), issued.signing_key.serialize_der()]
    }

    fn parsed(chain: impl AsRef<[u8]>, key: impl AsRef<[u8]>) -> Result<Vec<u8>, String> {
        let contents = [chain.as_ref().to_vec(), key.as_ref().to_vec()];
        let parsed = parse(["CHAIN", "KEY"].map(Path::new), &contents);
        parsed.map(|(chain, _)| chain[0].to_vec()).map_err(|error| error.to_string())
    }

    #[test]
    fn files_are_read_however_they_were_saved() {
        let [certificate, key] = issue();
        let texts = [pem("CERTIFICATE", &certificate), pem("PRIVATE KEY", &key)];
        for (chain, key) in as_saved(&texts[0]).into_iter().zip(as_saved(&texts[1])) {
            assert_eq!(parsed(chain, key).unwrap(), certificate);
        }
        assert_eq!(parsed(&certificate, &key).unwrap(), certificate, "DER");
        let both = [b"Z\xfcrich\n", texts.concat().as_bytes()].concat();
        assert_eq!(parsed(&both, &both).unwrap(), certificate, "one file, with Latin-1");
        let joined = format!("{BOM}{}{BOM}{}", texts[0], texts[1]);
        assert_eq!(parsed(&joined, &joined).unwrap(), certificate, "joined");
        for unmarked in as_utf16(&joined.replace(BOM, "")) {
            assert!(parsed(&unmarked, &key).unwrap_err().contains("save PEM as UTF-8"));
            assert!(parsed(&certificate, &unmarked).unwrap_err().contains("save PEM as UTF-8"));
        }
    }

    #[test]
    fn an_error_names_the_file_and_the_cause() {
        let ([certificate, key], [other, other_key]) = (issue(), issue());
        let (chain, key) = (pem("CERTIFICATE", &certificate), pem("PRIVATE KEY", &key));
        let reversed = pem("CERTIFICATE", &other) + &chain;
        let old_style = pem("EC PRIVATE KEY", b"x").replacen('\n', "\nProc-Type: 4,ENCRYPTED\n", 1);
        for (chain, key, expected) in [
            (&*key, &*chain, "CHAIN has a private key, but no certificate"),
            ("", &key, "CHAIN has no certificate"),
            (&chain[..100], &key, "CHAIN is damaged"),
            (&pem("CERTIFICATE", b"x"), &key, "CHAIN has a certificate that is damaged"),
            (&reversed, &key, "CHAIN has its certificates in the wrong order"),
            (&chain, &chain, "KEY has no private key"),
            (&chain, "", "KEY has no private key"),
            (&chain, &key[..100], "KEY is damaged"),
            (&chain, &pem("ENCRYPTED PRIVATE KEY", b"x"), "KEY has an encrypted private key"),
            (&chain, &old_style, "KEY has an encrypted private key"),
            (&chain, &pem("PRIVATE KEY", b"x"), "KEY has a key that cannot be used"),
            (
                &chain,
                &pem("PRIVATE KEY", &other_key),
                "KEY is not the private key of the certificate in CHAIN",
            ),
        ] {
            let error = parsed(chain, key).unwrap_err();
            assert!(error.starts_with(expected), "{expected}: {error}");
        }
    }
}
