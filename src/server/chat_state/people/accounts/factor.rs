//! The second factor of an account: which codes are used up, and how many were wrong.
//!
//! A server compares a code with its own clock, and writes only the result into the entry of the login. Whether it counts is decided here.
//! So a code works once, and guessing at three servers is no faster than at one.

use std::collections::BTreeSet;

use std::time::Duration;

use super::Login;
use crate::domain::{Index, TokenId};
use crate::network::backoff::Backoff;
use crate::protocol::content::Registration;
use crate::protocol::content::audit::Act;
use crate::protocol::content::login::FactorSecret;
pub(crate) use crate::protocol::entry::accounts::{Code, Factor, FactorProof, WithFactor};
use crate::server::chat_state::upgrade::RulesVersion::V0_4;
use crate::server::chat_state::{Denial, PeopleEditor};

/// This many wrong codes in a row begin a pause. Each further one doubles it.
const WRONG_MAX: u32 = 5;
const PAUSE_MAX: Duration = Duration::from_hours(1);
const PAUSES: Backoff = Backoff::new(Duration::from_secs(30), PAUSE_MAX);

impl Factor {
    /// One whose code of `step` is used.
    pub(crate) fn new(secret: FactorSecret, recovery: BTreeSet<TokenId>, step: u64) -> Self {
        Self { secret, recovery, step, wrong: 0, paused_until_ms: 0 }
    }

    /// Whether its pause must have begun after the log time `ms`.
    pub(super) fn has_pause_from_after(&self, ms: u64) -> bool {
        self.paused_until_ms.saturating_sub(PAUSE_MAX.as_millis() as u64) > ms
    }

    /// Uses `code` up at the log time `now_ms`.
    fn take(&mut self, code: Code, now_ms: u64) -> Result<(), Denial> {
        let is_open = now_ms >= self.paused_until_ms;
        match code {
            Code::Recovery(id) if self.recovery.remove(&id) => {}
            Code::Step(step) if is_open && step > self.step => self.step = step,
            Code::Wrong if is_open => {
                self.wrong = self.wrong.saturating_add(1);
                if let Some(doublings) = self.wrong.checked_sub(WRONG_MAX) {
                    let pause_ms = PAUSES.after(doublings).as_millis() as u64;
                    self.paused_until_ms = now_ms.saturating_add(pause_ms);
                }
                return Err(Denial::WrongCode);
            }
            _ => return Err(Denial::WrongCode),
        }
        (self.wrong, self.paused_until_ms) = (0, 0);
        Ok(())
    }
}

impl PeopleEditor<'_> {
    /// The login of `user` with `registration`. One with a password or an invitation needs the second factor, and may replace it.
    pub(crate) fn login_with_factor(
        &mut self,
        user: &str,
        (registration, factor): (Registration, Option<FactorProof>),
        seq: Index,
    ) -> Result<Option<Login>, Denial> {
        let Registration { authenticated, checked, token, .. } = registration;
        let now_ms = self.now.ms;
        let has_password = authenticated && (token.is_none() || registration.verifier.is_some());
        if !has_password || !self.now.has_rules(V0_4) {
            return self.login_of(user, registration, seq);
        }
        let FactorProof { code, replaces, new } = factor.unwrap_or_default();
        if let Some(account) = self.people.accounts.get_mut(user) {
            let will_have = if replaces { new.is_some() } else { account.factor.is_some() };
            let is_current = match token {
                Some(token) => account.token(&token, now_ms) == Some(true),
                None => account.accepts(&Login { checked, token }, now_ms),
            };
            if !is_current || account.needs_factor && !will_have {
                return Err(Denial::NotAuthenticated);
            }
            if let Some(factor) = &mut account.factor {
                factor.take(code.ok_or(Denial::NotAuthenticated)?, now_ms)?;
            }
        }
        let login = self.login_of(user, registration, seq)?;
        let Some(account) = self.people.accounts.get_mut(user).filter(|_| replaces) else {
            return Ok(login);
        };
        let act = if new.is_some() { Act::SetSecondFactor } else { Act::RemovedSecondFactor };
        account.factor = new;
        account.end_logins(seq);
        self.note(act, user);
        Ok(Some(Login { checked: seq, token: None }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::Token;

    #[test]
    fn a_code_counts_once_and_guesses_earn_a_growing_pause() {
        let spare = Token::new([1; 16]).id();
        let mut factor = Factor::new(FactorSecret([0; 20]), [spare].into(), 7);
        let taken = [7, 9, 9, 8].map(|step| factor.take(Code::Step(step), 0).is_ok());
        assert_eq!(taken, [false, true, false, false]);
        let (mut now_ms, mut pauses) = (0, Vec::new());
        for _ in 0..13 {
            assert!(factor.take(Code::Wrong, now_ms).is_err());
            pauses.push((factor.paused_until_ms - now_ms) / 1000);
            now_ms = factor.paused_until_ms;
        }
        assert_eq!(pauses, [0, 0, 0, 0, 30, 60, 120, 240, 480, 960, 1920, 3600, 3600]);
        let began_ms = now_ms - 3_600_000;
        assert_eq!(
            [began_ms - 1, began_ms].map(|ms| factor.has_pause_from_after(ms)),
            [true, false]
        );
        let codes = [Code::Step(10), Code::Recovery(spare), Code::Recovery(spare), Code::Step(10)];
        assert_eq!(codes.map(|it| factor.take(it, now_ms - 1).is_ok()), [false, true, false, true]);
    }
}
