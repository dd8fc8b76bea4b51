//! The encryption of a notification for one browser (RFC 8291), as one record of `aes128gcm` (RFC 8188).
//!
//! All primitives are those of `aws-lc-rs`. The crates for Web Push bring a second elliptic curve and a second AES, some 40 packages.

use aws_lc_rs::aead::{AES_128_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use aws_lc_rs::agreement::{ECDH_P256, EphemeralPrivateKey, UnparsedPublicKey, agree_ephemeral};
use aws_lc_rs::hkdf::{HKDF_SHA256, Salt};
use aws_lc_rs::rand::{SystemRandom, generate};
use p256::ecdsa::VerifyingKey;

/// The size that the header names. It must exceed that of the record.
const RECORD_BYTES: u32 = 4096;
/// The byte that follows the text of the last record.
const LAST_RECORD: u8 = 2;

/// The body for the browser with this public key and `auth` secret. `None` if the key is not on the curve.
pub(super) fn encrypt(plain: &[u8], browser: &[u8], auth: &[u8; 16]) -> Option<Vec<u8>> {
    let browser = VerifyingKey::from_sec1_bytes(browser).ok()?.to_sec1_point(false);
    let random = SystemRandom::new();
    let private = EphemeralPrivateKey::generate(&ECDH_P256, &random).ok()?;
    let own = private.compute_public_key().ok()?;
    let salt: [u8; 16] = generate(&random).ok()?.expose();
    let peer = UnparsedPublicKey::new(&ECDH_P256, browser.as_bytes());
    agree_ephemeral(private, peer, (), |shared| {
        seal(plain, shared, [browser.as_bytes(), own.as_ref()], auth, &salt).ok_or(())
    })
    .ok()
}

/// Section 3.4 of RFC 8291, from the `shared` secret of the two public keys on.
fn seal(
    plain: &[u8],
    shared: &[u8],
    [browser, own]: [&[u8]; 2],
    auth: &[u8],
    salt: &[u8],
) -> Option<Vec<u8>> {
    let material = hkdf(auth, shared, &[b"WebPush: info\0", browser, own])?;
    let key = hkdf(salt, &material, &[b"Content-Encoding: aes128gcm\0"])?;
    let nonce = hkdf(salt, &material, &[b"Content-Encoding: nonce\0"])?;
    let key = LessSafeKey::new(UnboundKey::new(&AES_128_GCM, &key[..16]).ok()?);
    let nonce = Nonce::try_assume_unique_for_key(&nonce[..12]).ok()?;
    let mut record = [plain, &[LAST_RECORD]].concat();
    key.seal_in_place_append_tag(nonce, Aad::empty(), &mut record).ok()?;
    Some([salt, &RECORD_BYTES.to_be_bytes(), &[own.len() as u8], own, &record].concat())
}

fn hkdf(salt: &[u8], secret: &[u8], info: &[&[u8]]) -> Option<[u8; 32]> {
    let mut output = [0; 32];
    let key = Salt::new(HKDF_SHA256, salt).extract(secret);
    key.expand(info, HKDF_SHA256).ok()?.fill(&mut output).ok()?;
    Some(output)
}

#[cfg(test)]
mod tests {
    use data_encoding::BASE64URL_NOPAD;

    use super::*;

    #[test]
    fn the_example_of_rfc_8291_has_its_ciphertext() {
        let [shared, browser, own, auth, salt, ciphertext] = [
            "kyrL1jIIOHEzg3sM2ZWRHDRB62YACZhhSlknJ672kSs",
            "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4",
            "BP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A8",
            "BTBZMqHH6r4Tts7J_aSIgg",
            "DGv6ra1nlYgDCS1FRnbzlw",
            "8pfeW0KbunFT06SuDKoJH9Ql87S1QUrdirN6GcG7sFz1y1sqLgVi1VhjVkHsUoEsbI_0LpXMuGvnzQ",
        ]
        .map(|text| BASE64URL_NOPAD.decode(text.as_bytes()).unwrap());
        let plain = b"When I grow up, I want to be a watermelon";
        let body = seal(plain, &shared, [&browser, &own], &auth, &salt).unwrap();
        assert_eq!(body, [salt, vec![0, 0, 16, 0, 65], own, ciphertext].concat());
        assert_ne!(encrypt(plain, &browser, &[0; 16]), encrypt(plain, &browser, &[0; 16]));
        assert_eq!(encrypt(plain, &[4; 65], &[0; 16]), None);
    }
}
