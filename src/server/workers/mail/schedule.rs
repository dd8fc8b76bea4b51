//! When a mail is tried again after a failure, and when it is given up.
//!
//! One reply does not show whether an address is dead. Postfix refuses the sender after RCPT, and GMX reports its rate limit as
//! "550 mailbox unavailable". So the words of a reply decide nothing, and the schedule compares the outcomes of different mails.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::domain::UserId;
use crate::network::backoff::Backoff;
use crate::server::chat_state::mail::Letter;

/// A mail that was queued during an outage waits at most this long after the last attempt. Otherwise one address at which the server
/// hangs up would delay each forgotten password by minutes.
const NEW_MAIL_PAUSE: Duration = Duration::from_secs(15);
/// A refused mail waits at least this long for each other mail with the same [`Setback`], so that a long queue does not flood the server.
const PAUSE_PER_MAIL: Duration = Duration::from_secs(1);
/// A mail is given up after this number of [strikes](Streak::strikes), but not before this time.
const STRIKES_MAX: u32 = 3;
const PATIENCE: Duration = Duration::from_hours(1);

/// The steps of handing over a mail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SmtpStep {
    Compose,
    /// Connecting, TLS, the login, and naming the sender. The server knows nothing of the mail yet.
    Session,
    Recipient,
    Text,
}

/// A step that has failed.
#[derive(Clone, Debug)]
pub(crate) struct SmtpFailure {
    pub(crate) step: SmtpStep,
    /// That of the reply. `None` if there was no reply, so that the server may have taken the mail.
    pub(crate) code: Option<u16>,
    pub(crate) reason: String,
}

/// The class of a [`SmtpFailure`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Setback {
    /// The session has failed, which pauses all mails.
    Outage,
    Deferred,
    Rejected,
}

impl SmtpFailure {
    pub(super) fn setback(&self) -> Setback {
        match (self.step, self.code) {
            (SmtpStep::Compose, _) => Setback::Deferred,
            (SmtpStep::Session, _) | (_, None | Some(421)) => Setback::Outage,
            (_, Some(500..)) => Setback::Rejected,
            _ => Setback::Deferred,
        }
    }
}

impl Setback {
    fn pauses(self) -> Backoff {
        match self {
            Self::Outage => Backoff::new(Duration::from_secs(1), Duration::from_mins(5)),
            Self::Deferred => Backoff::new(Duration::from_secs(1), Duration::from_mins(30)),
            // fail2ban's default bans a client after five rejections in ten minutes.
            Self::Rejected => Backoff::new(Duration::from_mins(2), Duration::from_mins(30)),
        }
    }
}

/// The failures of one mail in a row that have the same [`Setback`].
struct Streak {
    since: Instant,
    backoff: Backoff,
    /// How often the server has accepted another mail between two of them.
    strikes: u32,
}

impl Streak {
    fn new(setback: Setback, since: Instant) -> Self {
        Self { since, backoff: setback.pauses(), strikes: 0 }
    }
}

/// A mail whose last attempt has failed.
pub(super) struct Delayed {
    letter: Letter,
    pub(super) failure: SmtpFailure,
    pub(super) failed_at: Instant,
    until: Instant,
    streak: Streak,
    /// [`Schedule::accepted`] at its first failure, and at its last one.
    accepted_at_first: u64,
    accepted_at_last: u64,
}

/// The pause of all mails.
struct Outage {
    backoff: Backoff,
    /// The time of the last failure, also as log time.
    failed_at: Instant,
    failed_ms: u64,
    until: Instant,
    reason: String,
}

/// The failures during one term of the leader. A `queue` names the mails to one address.
#[derive(Default)]
pub(super) struct Schedule {
    delayed: BTreeMap<String, Delayed>,
    outage: Option<Outage>,
    /// The number of mails that the server has accepted.
    accepted: u64,
}

impl Schedule {
    /// Forgets the mails that are no longer the first of their queue. Another letter, such as one to a corrected address, need not wait.
    pub(super) fn follow(&mut self, queued: &BTreeMap<String, (&UserId, &Letter)>) {
        self.delayed.retain(|queue, mail| {
            queued.get(queue).is_some_and(|(_, letter)| **letter == mail.letter)
        });
        self.outage.take_if(|_| queued.is_empty());
    }

    pub(super) fn delayed(&self, queue: &str) -> Option<&Delayed> {
        self.delayed.get(queue)
    }

    pub(super) fn is_due(&self, queue: &str, letter: &Letter, now: Instant) -> bool {
        let is_over = |outage: &Outage| {
            now >= outage.until
                || letter.ms > outage.failed_ms && now >= outage.failed_at + NEW_MAIL_PAUSE
        };
        self.outage.as_ref().is_none_or(is_over)
            && self.delayed(queue).is_none_or(|mail| now >= mail.until)
    }

    pub(super) fn accept(&mut self, queue: &str, now: Instant) {
        (self.accepted, self.outage) = (self.accepted + 1, None);
        // The server takes a mail that it had refused, as at a rate limit. So its other refusals prove nothing either.
        let Some(setback) = self.delayed.remove(queue).map(|mail| mail.failure.setback()) else {
            return;
        };
        for mail in self.delayed.values_mut().filter(|mail| mail.failure.setback() == setback) {
            mail.streak = Streak::new(setback, now);
        }
    }

    /// Begins the pause after a `failure`. Returns whether the mail should be given up.
    pub(super) fn fail(
        &mut self,
        (queue, letter): (String, Letter),
        failure: SmtpFailure,
        (now, now_ms): (Instant, u64),
    ) -> bool {
        let (setback, accepted) = (failure.setback(), self.accepted);
        let former = self.delayed.remove(&queue).filter(|mail| mail.failure.setback() == setback);
        let is_strike = former.as_ref().is_some_and(|mail| mail.accepted_at_last < accepted);
        let (mut streak, accepted_at_first) = former
            .map_or((Streak::new(setback, now), accepted), |mail| {
                (mail.streak, mail.accepted_at_first)
            });
        streak.strikes += u32::from(is_strike);
        let mut pause = streak.backoff.fail();
        if setback == Setback::Outage {
            let mut backoff = self.outage.take().map_or(setback.pauses(), |outage| outage.backoff);
            let (until, reason) = (now + backoff.fail(), failure.reason.clone());
            self.outage =
                Some(Outage { backoff, failed_at: now, failed_ms: now_ms, until, reason });
        } else {
            let alike = self.delayed.values().filter(|mail| mail.failure.setback() == setback);
            pause = pause.max(alike.map(|_| PAUSE_PER_MAIL).sum());
            self.outage = None;
        }
        let is_hopeless = setback == Setback::Rejected
            && streak.strikes >= STRIKES_MAX
            && now >= streak.since + PATIENCE;
        let mail = Delayed {
            letter,
            failure,
            failed_at: now,
            until: now + pause,
            streak,
            accepted_at_first,
            accepted_at_last: accepted,
        };
        self.delayed.insert(queue, mail);
        is_hopeless
    }

    /// Why no mail goes out. A refusal counts until the server accepts another mail, but one rejected recipient is probably a typing error.
    pub(super) fn fault(&self) -> Option<String> {
        if let Some(outage) = &self.outage {
            return Some(outage.reason.clone());
        }
        let mut recent =
            self.delayed.iter().filter(|(_, mail)| mail.accepted_at_first == self.accepted);
        let (queue, Delayed { failure, .. }) = recent.next()?;
        let is_typo = (failure.step, failure.setback()) == (SmtpStep::Recipient, Setback::Rejected)
            && recent.next().is_none();
        (!is_typo).then(|| format!("the mail to {queue}: {}", failure.reason))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::chat_state::mail::Purpose;

    /// Tries one mail in each second of three hours. The mails are queued at the seconds in `queued`, by which they are also named.
    /// `refusal` gets the mail and the second. Returns the mails that were given up, and those that are left.
    fn run(
        mut queued: Vec<u64>,
        mut refusal: impl FnMut(u64, u64) -> Option<u16>,
    ) -> [Vec<u64>; 2] {
        let start = crate::server::test_cluster::TestCluster::default().now();
        let (mut schedule, mut given_up) = (Schedule::default(), Vec::new());
        let letter = Letter { purpose: Purpose::Invitation, ms: 0, salt: None };
        for second in 0..3 * 3600 {
            let now = start + Duration::from_secs(second);
            let next = (queued.iter().take_while(|mail| **mail <= second))
                .map(|mail| (*mail, mail.to_string()))
                .filter(|(_, queue)| schedule.is_due(queue, &letter, now))
                .min_by_key(|(_, queue)| schedule.delayed(queue).map(|mail| mail.failed_at));
            let Some((mail, queue)) = next else { continue };
            let code = refusal(mail, second);
            let failure = SmtpFailure { step: SmtpStep::Recipient, code, reason: String::new() };
            if code.is_none() {
                schedule.accept(&queue, now);
            } else if schedule.fail((queue, letter.clone()), failure, (now, 0)) {
                given_up.push(mail);
            } else {
                continue;
            }
            queued.retain(|other| *other != mail);
        }
        [given_up, queued]
    }

    #[test]
    fn a_mail_is_given_up_only_if_it_is_rejected_for_long_while_others_are_accepted() {
        let mails = || (0..12).map(|number| number * 600).collect::<Vec<_>>();
        let first_gets =
            |code, until| move |mail, second| (mail == 0 && second < until).then_some(code);
        assert_eq!(run(mails(), first_gets(550, u64::MAX)), [vec![0], vec![]]);
        assert_eq!(run(mails(), first_gets(450, u64::MAX)), [vec![], vec![0]]);
        assert!(run(mails(), first_gets(550, 3500)).concat().is_empty());
        assert_eq!(run(mails(), |_, _| Some(550)), [vec![], mails()]);
    }

    #[test]
    fn a_mistyped_address_is_rejected_at_most_three_times_in_ten_minutes() {
        let mut attempts = Vec::new();
        run(vec![0], |_, second| {
            attempts.push(second);
            Some(550)
        });
        assert_eq!(attempts[..4], [0, 120, 360, 840]);
    }

    #[test]
    fn a_rate_limit_that_lasts_for_hours_loses_no_mail() {
        for (most, period) in [(1, 180), (3, 600), (15, 3600)] {
            let mut taken = Vec::new();
            let mails = (0..20).chain((1..10).map(|number| number * 500)).collect();
            let lost = run(mails, |_, second| {
                taken.retain(|at| second < at + period);
                let is_full = taken.len() == most;
                taken.extend((!is_full).then_some(second));
                is_full.then_some(550)
            });
            assert!(lost.concat().is_empty(), "{most} in {period} s: {lost:?}");
        }
    }
}
