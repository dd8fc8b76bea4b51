//! The code with which a browser follows its account to another site. It stands in a URL, so it is no lasting secret.
//!
//! ```text
//!   former site   LOGIN depart: name, token  ──▶  code, key           the page encrypts its drafts with the key
//!   new site      LOGIN arrive: code, id of a new token  ──▶  key     the new token replaces the old one, so the code works once
//! ```
//!
//! The sites share the cluster's key, which seals the code. An unused code that has expired still brings the drafts, once, but no login.

use super::proof::key_of;
use crate::domain::ids::Name;
use crate::domain::sentence::sentence;
use crate::domain::{Key, Token, TokenId};
use crate::protocol::content::login::LoginAnswer;
use crate::protocol::{Event, Message};
use crate::server::chat_state::Denial;
use crate::server::chat_state::accounts::logins::{LoginEntry, USED_CODE};
use crate::server::core::{Core, Handled, Incoming, not_ready};
use crate::server::replicated_log::LogEngine;
use crate::server::replicated_log::commands::account::operator_session;
use crate::server::replicated_log::pipeline::Answer;
use crate::server::step::Step;

/// How long a code logs in, in milliseconds.
const LASTS_MS: u64 = 2 * 60 * 1000;
const LABEL: &str = "move code v1";
const NO_CODE: Denial =
    Denial::Forbidden(sentence!("this login cannot move to another site; log in there"));

/// What a code says: `NAME.TOKEN-ID.UNTIL.SEAL`.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct MoveCode {
    name: Name,
    token: TokenId,
    until_ms: u64,
}

impl MoveCode {
    fn sealed(&self, key: &Key) -> String {
        let fields = format!("{}.{}.{}", self.name, self.token, self.until_ms);
        format!("{fields}.{}", key.seal(LABEL, fields.as_bytes()))
    }

    pub(crate) fn parse(text: &str, key: &Key) -> Option<Self> {
        let (fields, seal) = text.rsplit_once('.')?;
        let [name, token, until_ms] = fields.split('.').collect::<Vec<_>>()[..] else {
            return None;
        };
        key.verify(LABEL, fields.as_bytes(), seal).then_some(())?;
        Some(Self {
            name: name.parse().ok()?,
            token: serde_json::from_value(token.into()).ok()?,
            until_ms: until_ms.parse().ok()?,
        })
    }
}

/// The key for the drafts of the browser that had `token`, as 64 hexadecimal digits.
fn key_of_drafts(core: &Core, token: TokenId) -> String {
    key_of(core).seal("move drafts v1", token.to_string().as_bytes())
}

/// At the former site: answers a browser that proves its `token` with a code.
pub(crate) fn depart(
    engine: &LogEngine,
    core: &Core,
    request: Incoming,
    name: Name,
    token: &str,
) -> Handled {
    let (account, now_ms) = (engine.storage.account(&name), request.step.wall_ms);
    let token = Token::parse(token).map(|token| token.id().lasting());
    let token =
        token.filter(|id| account.is_some_and(|account| account.has_moved_with(*id, now_ms)));
    let token = token.ok_or_else(|| NO_CODE.of(request.msg))?;
    let code = MoveCode { name, token, until_ms: now_ms.saturating_add(LASTS_MS) };
    let (code, key) = (code.sealed(&key_of(core)), key_of_drafts(core, token));
    request.reply(core, Event::Login(LoginAnswer::Departed { code: code.into(), key: key.into() }));
    Ok(())
}

/// At the new site: submits the entry that replaces the token in `code` by `new`.
pub(crate) fn arrive(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    code: &str,
    new: TokenId,
) -> Handled {
    let Incoming { conn, msg, step, .. } = request;
    let MoveCode { name, token: old, until_ms } =
        MoveCode::parse(code, &key_of(core)).ok_or_else(|| NO_CODE.of(msg))?;
    engine.must_be_current(&conn.to_string(), msg)?;
    if engine.storage.sites.is_elsewhere(&name) {
        return Err(not_ready("the account has not arrived at this site"));
    }
    let account = engine.storage.account(&name);
    let is_valid = |id| account.is_some_and(|account| account.token(&id, step.wall_ms).is_some());
    let new = Some(new.lasting()).filter(|_| step.wall_ms < until_ms);
    if !is_valid(old) && !new.is_some_and(is_valid) {
        return Err(USED_CODE.of(msg));
    }
    let entry = Message::entry("", &LoginEntry::Exchange { name, old, new });
    let session = &operator_session(core, conn);
    engine.submit_change(core, Incoming { session, ..request }, session, entry)
}

/// Answers the request whose entry has ended the token `old`. `is_logged_in` says whether a new token has replaced it.
pub(crate) fn answer(
    core: &mut Core,
    answer: &Answer,
    old: TokenId,
    is_logged_in: bool,
    step: &Step,
) {
    let id = &answer.entry.message_id;
    if !answer.refuse(core, id, step) {
        let key = key_of_drafts(core, old);
        core.answer(
            answer.conn,
            id,
            Event::Login(LoginAnswer::Arrived { key: key.into(), logged_in: is_logged_in }),
            step,
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_key_makes_a_code() {
        let (key, token) = (Key::new([1; 32]), Token::new([2; 16]).id());
        let code = MoveCode { name: "ann".parse().unwrap(), token, until_ms: 7 };
        let text = code.sealed(&key);
        assert_eq!(MoveCode::parse(&text, &key), Some(code));
        assert_eq!(MoveCode::parse(&text, &Key::new([3; 32])), None);
        assert_eq!(MoveCode::parse(&text.replace("ann.", "bob."), &key), None);
        assert_eq!(MoveCode::parse(&text.replace(".7.", ".8."), &key), None);
    }
}
