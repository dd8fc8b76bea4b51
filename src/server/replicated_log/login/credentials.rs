//! What a CLIENT_JOIN offers as its proof, and whether `--passwords` lets that count.

use super::password::Proof;
use super::validity::token_time_ms;
use crate::domain::secret::password_refusal;
use crate::domain::sentence::{Sentence, sentence, text};
use crate::domain::{Token, TokenId};
use crate::protocol::content::ClientJoin;
use crate::protocol::content::login::Passwords;
use crate::protocol::{Code, Refusal};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::core::{Core, Handled, Incoming};
use crate::server::step::Step;

/// The longest password, in bytes. Longer ones would only fill the queue.
const PASSWORD_BYTES_MAX: usize = 1024;

const PASSWORDS_OFF: &str = sentence!(
    "passwords are turned off; sign on in the chat page, and make a token there for other clients"
);

/// Whether the session of `request` has logged in before, in a way that this server honours.
pub(super) fn has_logged_in(storage: &ReplicatedStorage, core: &Core, request: Incoming) -> bool {
    storage.is_logged_in(request.session, request.user)
        && storage
            .people
            .own_login(request.session)
            .is_none_or(|(_, account, token)| account.is_honoured(token, core.settings.passwords))
}

/// The proof of a client that gave a valid token instead of a password. Invitations need a new password as well.
pub(super) fn proof_of_token(
    storage: &ReplicatedStorage,
    passwords: Passwords,
    request: Incoming,
    join: &ClientJoin,
) -> Handled<Option<Proof>> {
    let Incoming { user, step, .. } = request;

    match token_of(storage, user, join, step) {
        Some((id, false)) => {
            let token = Some(id);
            storage
                .account(user)
                .filter(|it| it.is_honoured(token, passwords))
                .ok_or_else(Refusal::wrong_password)?;
            Ok(Some(Proof { checked: storage.applied(), token, ..Proof::default() }))
        }
        None if join.password.as_deref().and_then(Token::parse).is_some() => Ok(None),
        _ if passwords == Passwords::No => {
            Err(Refusal::new(Code::PasswordsOff, Sentence::fixed(PASSWORDS_OFF)))
        }
        _ => Ok(None),
    }
}

/// The valid token that a client gave instead of a password, and whether it is an invitation.
pub(super) fn token_of(
    storage: &ReplicatedStorage,
    user: &str,
    join: &ClientJoin,
    step: &Step,
) -> Option<(TokenId, bool)> {
    let id = Token::parse(join.password.as_deref()?)?.id();
    let (account, now_ms) = (storage.account(user)?, token_time_ms(storage, step));
    [id, id.lasting()].into_iter().find_map(|id| Some((id, account.token(&id, now_ms)?)))
}

/// The password to hash, and the one that replaces it if it is right.
pub(super) fn passwords_of(
    join: &ClientJoin,
    is_invited: bool,
) -> Result<(&str, Option<&str>), Refusal> {
    let given = join.password.as_deref().unwrap_or_default();
    let chosen = join.new_password.as_deref().filter(|chosen| is_invited || *chosen != given);
    if let Some(fault) = chosen.and_then(password_refusal) {
        return Err(Refusal::invalid(fault));
    }
    let (password, new_password) = match chosen {
        None if is_invited => {
            return Err(Refusal::choose_password());
        }
        Some(chosen) if is_invited => (chosen, None),
        _ => (given, chosen),
    };
    if password.len().max(new_password.map_or(0, str::len)) > PASSWORD_BYTES_MAX {
        let text = text!("a password has at most {count} bytes", count = PASSWORD_BYTES_MAX);
        return Err(Refusal::invalid(text));
    }
    Ok((password, new_password))
}
