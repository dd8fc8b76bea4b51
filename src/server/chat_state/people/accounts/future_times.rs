//! Sets back the times that a clock which was ahead has left in accounts. Each of them would block its account until that date.

use super::Account;
use super::factor::Factor;
use crate::server::chat_state::People;
use crate::server::chat_state::mail::Mailbox;

impl People {
    /// Times after `latest_ms` become `corrected_ms`. Looks at all accounts, so call it only after a jump of the clock.
    pub(crate) fn end_future_times(&mut self, corrected_ms: u64, latest_ms: u64) {
        let has_wrong_pause = |factor: &Factor| factor.has_pause_from_after(latest_ms);
        let has_wrong_mail = |mailbox: &Mailbox| mailbox.has_time_after(latest_ms);
        let is_ahead = |account: &Account| {
            account.factor.as_deref().is_some_and(has_wrong_pause)
                || account.mail.as_deref().is_some_and(has_wrong_mail)
        };
        self.accounts.change_where(is_ahead, |account| {
            if let Some(factor) = account.factor.as_mut().filter(|factor| has_wrong_pause(factor)) {
                factor.paused_until_ms = corrected_ms;
            }
            if let Some(mailbox) = &mut account.mail {
                mailbox.end_future_times(corrected_ms, latest_ms);
            }
        });
    }
}
