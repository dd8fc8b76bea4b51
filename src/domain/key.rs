//! The cluster's key: a secret that all its servers and operators share.
//!
//! ```text
//!   roundtable-key-1-8f3a…d2 5c09e1b7         version, 32 random bytes, CRC-32 of them: a typo is noticed
//!        │
//!        ├─ label "discovery v1" ──▶ sub-key ──▶ HMAC-SHA-256 of a datagram
//!        ├─ label "authority v1 …" ▶ sub-key ──▶ the private key of the cluster's certificate authority
//!        └─ …                                    each use has a label, so that no proof fits another use
//! ```
//!
//! The secret leaves this module only as the text of a new key file. A sub-key is HKDF-Expand (RFC 5869) of the secret. The secret is
//! uniformly random, so HKDF-Extract is not needed.

use std::fmt;
use std::str::FromStr;

use hex::FromHex;
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;

/// The prefix of a key file. Another version would have another format.
pub(crate) const PREFIX: &str = "roundtable-key-1-";
/// The length of the secret, in bytes: that of the hash. A longer one would not be stronger.
pub(crate) const SECRET_BYTES: usize = 32;
const CHECKSUM_BYTES: usize = 4;

/// The secret of a cluster. It is never printed by `Debug`.
#[derive(Clone)]
pub struct Key([u8; SECRET_BYTES]);

impl Key {
    /// Creates a key from `secret`, which must be random.
    pub fn new(secret: [u8; SECRET_BYTES]) -> Self {
        Self(secret)
    }

    /// The text of a key file. Anyone who reads it can act as a server.
    pub fn reveal(&self) -> String {
        let checksum = crc32fast::hash(&self.0).to_be_bytes();
        format!("{PREFIX}{}{}", hex::encode(self.0), hex::encode(checksum))
    }

    /// Derives the sub-key for the use that `label` names. It reveals nothing about the secret or other sub-keys.
    pub(crate) fn derive(&self, label: &str) -> [u8; 32] {
        mac(&self.0, &[label.as_bytes(), &[1]]).finalize().into_bytes().into()
    }

    /// The password that all users of a cluster without accounts share. It has 128 bits, so nobody can guess it.
    pub fn shared_password(&self) -> String {
        hex::encode(&self.derive("password v1")[..16])
    }

    /// Whether `text` is the [shared password](Self::shared_password). The time taken does not depend on how much of it is right.
    pub(crate) fn is_shared_password(&self, text: &str) -> bool {
        self.verify(
            "equal",
            super::secret::normal_password(text).as_bytes(),
            &self.seal("equal", self.shared_password().as_bytes()),
        )
    }

    /// Returns 64 hexadecimal digits that prove that the sender of `bytes` knows the key. `label` names the use; a seal is not valid for
    /// another one.
    pub(crate) fn seal(&self, label: &str, bytes: &[u8]) -> String {
        hex::encode(mac(&self.derive(label), &[bytes]).finalize().into_bytes())
    }

    /// Whether `seal` was made with this key, `label` and `bytes`. Runs in constant time.
    pub fn verify(&self, label: &str, bytes: &[u8], seal: &str) -> bool {
        let Ok(seal) = <[u8; 32]>::from_hex(seal) else { return false };
        mac(&self.derive(label), &[bytes]).verify_slice(&seal).is_ok()
    }
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Key(secret)")
    }
}

impl PartialEq for Key {
    fn eq(&self, other: &Self) -> bool {
        // Compares seals, which takes constant time.
        self.verify("equal", &[], &other.seal("equal", &[]))
    }
}

impl Eq for Key {}

impl FromStr for Key {
    type Err = &'static str;

    /// Parses the output of [`reveal`](Self::reveal), with or without surrounding white space. The error never contains the text.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let digits = text.trim().strip_prefix(PREFIX).ok_or(
            "it does not begin with roundtable-key-1-; create a key with: roundtable key create FILE",
        )?;
        let bytes = <[u8; SECRET_BYTES + CHECKSUM_BYTES]>::from_hex(digits)
            .map_err(|_| "it is incomplete or has a wrong character; copy the whole line again")?;
        let mut secret = [0; SECRET_BYTES];
        secret.copy_from_slice(&bytes[..SECRET_BYTES]);
        if crc32fast::hash(&secret).to_be_bytes() != bytes[SECRET_BYTES..] {
            return Err("it has a typo: its check sum differs; copy the whole line again");
        }
        Ok(Self(secret))
    }
}

fn mac(key: &[u8; 32], parts: &[&[u8]]) -> Hmac<Sha256> {
    let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC takes keys of any length");
    for part in parts {
        mac.update(part);
    }
    mac
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(byte: u8) -> Key {
        Key::new([byte; SECRET_BYTES])
    }

    #[test]
    fn a_key_is_read_as_it_was_written_and_any_typo_is_noticed() {
        let text = Key::new(std::array::from_fn(|at| at as u8)).reveal();
        assert_eq!(format!(" {text}\n").parse::<Key>().unwrap().reveal(), text);
        for at in 0..text.len() {
            let mut typo = text.clone().into_bytes();
            typo[at] = if typo[at] == b'0' { b'1' } else { b'0' };
            let typo = String::from_utf8(typo).unwrap();
            assert!(typo.parse::<Key>().is_err(), "{typo}");
            assert!(text[..at].parse::<Key>().is_err(), "{}", &text[..at]);
        }
        for wrong in
            ["", "secret", &text.to_uppercase(), &format!("{text}00"), "roundtable-key-1-é"]
        {
            let refusal = wrong.parse::<Key>().unwrap_err();
            assert!(wrong.is_empty() || !refusal.contains(wrong));
        }
    }

    #[test]
    fn a_seal_fits_only_its_key_label_and_bytes() {
        let seal = key(1).seal("discovery", b"n1");
        assert!(key(1).verify("discovery", b"n1", &seal));
        assert!(!key(2).verify("discovery", b"n1", &seal));
        assert!(!key(1).verify("handshake", b"n1", &seal));
        assert!(!key(1).verify("discovery", b"n2", &seal));
        for wrong in ["", "00", &seal[1..], &format!("{seal}0")] {
            assert!(!key(1).verify("discovery", b"n1", wrong), "{wrong}");
        }
        assert!(key(1) == key(1) && key(1) != key(2));
    }

    /// The first block of HKDF-Expand, test case 1 of RFC 5869, as far as one block goes.
    #[test]
    fn sub_keys_are_those_of_hkdf() {
        let prk = "077709362c2e32df0ddc3f0dc47bba6390b6c73bb50f9c3122ec844ad7c2b3e5";
        let info = [0xf0, 0xf1, 0xf2, 0xf3, 0xf4, 0xf5, 0xf6, 0xf7, 0xf8, 0xf9];
        let okm = mac(&FromHex::from_hex(prk).unwrap(), &[&info, &[1]]).finalize().into_bytes();
        assert_eq!(
            hex::encode(okm),
            "3cb25f25faacd57a90434f64d0362f2a2d2d0a90cf1a5a4c5db02d56ecc4c5bf"
        );
        assert_ne!(key(1).derive("a"), key(1).derive("b"));
    }

    #[test]
    fn debug_shows_no_secret() {
        assert_eq!(format!("{:?}", Some(key(7))), "Some(Key(secret))");
    }
}
