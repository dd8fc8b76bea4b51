//! A ticket lets an address act for a token, for one purpose and a short time. Any server can open it, and none stores it.
//!
//! ```text
//!   butler~1795236182~5f1c0a9e51d20b7c~socket~88a1c2…        account, expiry, nonce, purpose, and the encrypted token
//! ```
//!
//! The key is the token's id, which the servers have and a reader of the address has not. The token is combined with a hash of the key and
//! the other parts. So a changed part gives another token, whose id is not the key.

use hex::FromHex;

use crate::domain::secret::digest;
use crate::domain::{Token, TokenId};
use crate::gateway::api::bot::new_id;

/// The longest ticket, in bytes.
const BYTES_MAX: usize = 1024;

fn combined(bits: [u8; 16], key: TokenId, parts: &str) -> [u8; 16] {
    let pad = digest("slack ticket", format!("{key} {parts}").as_bytes());
    std::array::from_fn(|at| bits[at] ^ pad[at])
}

/// A ticket for `token` of the account `name`, which expires at a time in seconds since 1970.
pub(super) fn issue(name: &str, token: &Token, purpose: &str, expires_s: u64) -> String {
    let parts = format!("{name}~{expires_s}~{}~{purpose}", new_id());
    format!("{parts}~{}", hex::encode(combined(token.bits(), token.id(), &parts)))
}

/// The token and the purpose of `ticket`, if that is valid at `now_s`. `token_ids` lists the ids of an account's tokens.
pub(super) fn open(
    ticket: &str,
    now_s: u64,
    token_ids: impl FnOnce(&str) -> Vec<TokenId>,
) -> Option<(Token, &str)> {
    let (parts, sealed) = ticket.rsplit_once('~').filter(|_| ticket.len() <= BYTES_MAX)?;
    let [name, expires_s, _, purpose] = parts.split('~').collect::<Vec<_>>()[..] else {
        return None;
    };
    let sealed = FromHex::from_hex(sealed)
        .ok()
        .filter(|_| expires_s.parse().is_ok_and(|end: u64| now_s < end))?;
    token_ids(name).into_iter().find_map(|key| {
        let token = Token::new(combined(sealed, key, parts));
        (token.id() == key).then_some((token, purpose))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ticket_hides_its_token_and_cannot_be_changed() {
        let (token, other) = (Token::new([1; 16]), Token::new([2; 16]));
        let ticket = issue("butler", &token, "socket", 100);
        let opened = |ticket: &str, now_s| {
            open(ticket, now_s, |_| vec![other.id(), token.id()])
                .map(|(token, purpose)| (token.reveal(), purpose.to_string()))
        };
        assert_eq!(opened(&ticket, 99), Some((token.reveal(), "socket".into())));
        assert!(!ticket.contains("01010101") && opened(&ticket, 100).is_none());
        for (old, new) in [("~100~", "~200~"), ("socket", "alice.deploy.ops.1")] {
            assert_eq!(opened(&ticket.replace(old, new), 99), None);
        }
        assert!(open(&ticket, 99, |_| vec![other.id()]).is_none(), "the token is revoked");
    }
}
