//! Compares the codes of authenticator apps (TOTP, RFC 6238), once the password has proved right.
//!
//! A wrong code becomes an entry like a right one. The client learns which it was only from the
//! [replicated state](crate::server::chat_state::accounts::factor).

use std::time::Duration;

use qrcodegen::{QrCode, QrCodeEcc};

use super::too_many;
use crate::domain::ids::Name;
use crate::domain::sentence::{Sentence, sentence};
use crate::domain::{SecretText, Token, TokenId};
use crate::protocol::content::login::{
    FactorSecret, LoginAnswer, NewFactor, Passwords, SecondFactor,
};
use crate::protocol::{Code, Refusal, Request};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::accounts::factor::{Code as FactorCode, Factor, FactorProof};
use crate::server::core::{Handled, Incoming};

const RECOVERY_CODES_MAX: usize = 10;
/// A recovery code is too long to be guessed, so it needs neither a slow hash nor a pause.
const RECOVERY_CHARS_MIN: usize = 20;

const CODE_NEEDED: &str = sentence!(
    "this account has a second factor; log in to the chat page, and make a token there for this client"
);
const FACTOR_NEEDED: &str =
    sentence!("this account must have a second factor; the chat page sets one up");
const WRONG_CODE: &str = sentence!("the code is wrong, or was used before");

pub(super) fn wrong_code() -> Refusal {
    Refusal::new(Code::WrongCode, Sentence::fixed(WRONG_CODE))
}

/// What the entry for `request`, a CLIENT_JOIN with the right password, has to say about the second factor.
pub(super) fn check(
    storage: &ReplicatedStorage,
    passwords: Passwords,
    request: Incoming,
) -> Handled<Option<FactorProof>> {
    let Incoming { user, msg, step, .. } = request;
    let factor = if let Request::ClientJoin(asked) = &msg.content {
        Some(asked.factor.clone())
    } else {
        None
    };
    let SecondFactor { code, new_factor, drop_factor } = factor.unwrap_or_default();
    let account = storage.account(user);
    let present = account.and_then(|it| it.factor.as_deref());
    let is_needed =
        account.map_or(passwords == Passwords::WithCode, |it| it.needs_factor(passwords));
    if is_needed && new_factor.is_none() && (present.is_none() || drop_factor) {
        return Err(Refusal::new(Code::FactorNeeded, Sentence::fixed(FACTOR_NEEDED)));
    }
    let new = new_factor.map(|it| enrol(it, step.wall_ms)).transpose()?;
    let code = present.map(|it| compare(it, code, step.wall_ms)).transpose()?;
    let replaces = drop_factor || new.is_some();
    Ok((code.is_some() || new.is_some()).then_some(FactorProof { code, replaces, new }))
}

fn compare(factor: &Factor, typed: Option<SecretText>, now_ms: u64) -> Handled<FactorCode> {
    let typed =
        typed.ok_or_else(|| Refusal::new(Code::CodeNeeded, Sentence::fixed(CODE_NEEDED)))?;
    if let Some(id) = recovery_id(&typed).filter(|id| factor.recovery.contains(id)) {
        return Ok(FactorCode::Recovery(id));
    }
    if let Some(pause_ms @ 1..) = factor.paused_until_ms.checked_sub(now_ms) {
        let pause = Duration::from_millis(pause_ms);
        return Err(too_many("too many codes were wrong", pause));
    }
    Ok(step_of(&factor.secret, &typed, now_ms).map_or(FactorCode::Wrong, FactorCode::Step))
}

fn enrol(new: NewFactor, now_ms: u64) -> Handled<Box<Factor>> {
    let ids: Option<_> = new.recovery.iter().map(|it| recovery_id(it)).collect();
    let recovery = ids.filter(|_| new.recovery.len() <= RECOVERY_CODES_MAX).ok_or_else(|| {
        let rule = format!(
            "give at most {RECOVERY_CODES_MAX} recovery codes, each of at least {RECOVERY_CHARS_MIN} letters or digits"
        );
        Refusal::invalid(rule)
    })?;
    let step = step_of(&new.secret, &new.code, now_ms).ok_or_else(wrong_code)?;
    Ok(Factor::new(new.secret, recovery, step).into())
}

/// `typed` without the spaces and dashes that group it, and with the digits of any script in ASCII.
fn plain(typed: &str) -> String {
    deunicode::deunicode(typed).replace(|c: char| !c.is_ascii_alphanumeric(), "").to_lowercase()
}

fn recovery_id(typed: &str) -> Option<TokenId> {
    let code = plain(typed);
    (code.len() >= RECOVERY_CHARS_MIN).then(|| Token::derived("recovery", &code).id())
}

/// The step of 30 s whose code is `typed`: the present one, or one beside it.
fn step_of(secret: &FactorSecret, typed: &str, now_ms: u64) -> Option<u64> {
    let secret = totp_rs::Secret::new_stack(secret.0);
    let totp = totp_rs::Builder::new().with_secret(secret).with_skew(1).build().ok()?;
    totp.check(&plain(typed), now_ms / 1000)
}

/// What an app needs for the account `name` of `chat`: the key to type, the address to open, and the rows of its QR code.
pub(crate) fn for_app(chat: &str, name: &Name, secret: &FactorSecret) -> LoginAnswer {
    let key = totp_rs::Secret::new_stack(secret.0).to_base32();
    let encoded = |byte: u8| match byte {
        // A colon would end the name of the chat, even if it is encoded.
        b':' => "%20".into(),
        b'.' | b'-' | b'0'..=b'9' | b'A'..=b'Z' | b'a'..=b'z' => char::from(byte).to_string(),
        _ => format!("%{byte:02X}"),
    };
    let chat: String = chat.bytes().map(encoded).collect();
    let url = format!("otpauth://totp/{chat}:{name}?secret={key}&issuer={chat}");
    let qr = QrCode::encode_text(&url, QrCodeEcc::Low).expect("names are short");
    let row = |y| (0..qr.size()).map(|x| if qr.get_module(x, y) { '1' } else { '0' }).collect();
    let rows: Vec<String> = (0..qr.size()).map(row).collect();
    LoginAnswer::Qr { key: key.into(), url: url.into(), rows }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The second example of RFC 6238, with six digits.
    #[test]
    fn a_code_counts_in_its_step_and_beside_it_however_it_is_typed() {
        let (secret, step) = (FactorSecret(*b"12345678901234567890"), 1_111_111_109 / 30);
        for typed in ["081804", " 081 804\n", "０８１８０４"] {
            let found = [0, 1, 2, 3, 4].map(|n| step_of(&secret, typed, (step + n - 2) * 30_000));
            assert_eq!(found, [None, Some(step), Some(step), Some(step), None]);
        }
        for typed in ["", "81804", "0081804", "081805"] {
            assert_eq!(step_of(&secret, typed, step * 30_000), None);
        }
    }
}
