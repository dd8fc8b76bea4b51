//! Checks the proof that a change of a [way into an account](crate::server::chat_state::accounts::ways_in) needs.
//!
//! No request carries a password. A client proves it by logging in anew, so the pauses after wrong guesses and the second factor apply.
//! That proof belongs to the connection: a session that resumes with its secret has none.

use std::time::Duration;

use crate::domain::sentence::{Sentence, sentence};
use crate::domain::{Key, Token, TokenId};
use crate::protocol::{Code, Refusal};
use crate::server::chat_state::accounts::logins::Source;
use crate::server::chat_state::accounts::ways_in::{Proof, WayIn};
use crate::server::chat_state::{Account, Denial};
use crate::server::core::{Core, Handled, Incoming};
use crate::server::planted::ChatFault;
use crate::server::replicated_log::LogEngine;
use crate::server::replicated_log::commands::own_login::LASTS_MS;

/// How long a login counts as proof, in milliseconds.
pub(crate) const RECENT_MS: u64 = 10 * 60 * 1000;

const PASSWORD_NEEDED: &str =
    sentence!("this change needs your password; log in again, and repeat it within 10 minutes");
const SIGN_ON_NEEDED: &str =
    sentence!("this change needs a recent sign-on; sign on again, and repeat it within 10 minutes");

/// How a session has logged in.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Credential {
    Password {
        is_recent: bool,
    },
    Browser {
        is_recent: bool,
    },
    OwnToken,
    /// A token from an admin, or a JWT.
    Program,
}

/// Refuses `request` unless its sender has the proof for changing `way` of the account `owner`. An operator needs none.
pub(crate) fn must_prove(
    engine: &LogEngine,
    core: &Core,
    request: Incoming,
    way: WayIn,
    owner: &str,
) -> Handled {
    let Some((name, account, token)) = engine.storage.people.own_login(request.session) else {
        return Ok(());
    };
    let credential = credential_of(engine, core, request, account, token);
    let is_proven = match (way.proof(), credential) {
        (Proof::Session, _) | (Proof::RecentLogin, Credential::Program) => true,
        (Proof::RecentLogin, _) if *name != *owner => {
            credential != Credential::Browser { is_recent: false }
        }
        (_, Credential::Password { is_recent }) => is_recent,
        (_, Credential::Browser { is_recent }) => is_recent && account.linked.is_some(),
        // Nobody could give a better proof for the account of a bot.
        (_, Credential::Program) if !account.has_owner() => true,
        (_, Credential::Program | Credential::OwnToken) => {
            return Err(Denial::PROGRAM_TOKEN.of(request.msg));
        }
    };
    if is_proven || ChatFault::SessionIsProof.is_planted() {
        return Ok(());
    }
    let (code, words) = if account.linked.is_some() {
        (Code::SignOnNeeded, SIGN_ON_NEEDED)
    } else {
        (Code::ProofNeeded, PASSWORD_NEEDED)
    };
    Err(Refusal::new(code, Sentence::fixed(words)))
}

fn credential_of(
    engine: &LogEngine,
    core: &Core,
    Incoming { conn, step, .. }: Incoming,
    account: &Account,
    token: Option<TokenId>,
) -> Credential {
    let Some(token) = token else {
        let is_recent = engine.logins.password_proven_at.get(&conn).is_some_and(|proven_at| {
            step.now.saturating_duration_since(*proven_at) < Duration::from_millis(RECENT_MS)
        });
        return Credential::Password { is_recent };
    };
    let lasts_ms = match account.source_of(token) {
        Some(Source::Owner) => return Credential::OwnToken,
        Some(Source::Browser) => core.settings.provider.as_ref().map(|provider| provider.login_ms),
        None if token.is_lasting() => Some(LASTS_MS),
        Some(Source::Jwt) | None => return Credential::Program,
    };
    // A renewal lasts `RECENT_MS` less than a new login, so it never looks recent.
    let began_ms =
        account.expiry_of(token).zip(lasts_ms).and_then(|(end, lasts)| end.checked_sub(lasts));
    let now_ms = engine.storage.log_time_ms().max(step.wall_ms);
    let age_ms = began_ms.and_then(|began_ms| now_ms.checked_sub(began_ms));
    Credential::Browser { is_recent: age_ms.is_some_and(|age_ms| age_ms < RECENT_MS) }
}

/// The key for codes. In a cluster without a key, whoever reaches a server is an operator anyway.
pub(super) fn key_of(core: &Core) -> Key {
    core.config.key.clone().unwrap_or_else(|| Key::new([0; 32]))
}

/// The id under which the servers know a `token` that permits linking its account to the identity provider. No client can compute this
/// id, so the login of a browser cannot take the place of such a token.
pub(crate) fn link_id(core: &Core, token: TokenId) -> TokenId {
    let seal = key_of(core).seal("sign-on link v1", token.to_string().as_bytes());
    Token::derived("sign-on link", &seal).id().lasting()
}
