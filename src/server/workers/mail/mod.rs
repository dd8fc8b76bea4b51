//! Sends the mails that are [queued](crate::server::chat_state::mail) in the replicated state, one after the other.
//!
//! Promise: a mail is handed over at least once. A new leader repeats the mail that was under way, with the same `Message-ID`.
//! At most four attempts begin in a second. A mail that was never tried precedes the repeats, which follow the [schedule].

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::leader::{Job, Leader, TICK, Worker};
use crate::domain::{Secret, UserId};
use crate::protocol::Message;
use crate::protocol::content::mail::{Mail, MailSettings};
use crate::server::chat_state::jumps::SHORT_WAIT_MS;
use crate::server::chat_state::mail::{Change, Letter, MailEntry, Purpose};
use crate::server::chat_state::store::Read;
use crate::server::chat_state::{Overview, ReplicatedStorage, Tag};
use crate::server::core::Core;
use crate::server::replicated_log::LogEngine;
use crate::server::{ServerNode, Step};
use schedule::{Schedule, Setback, SmtpFailure, SmtpStep};
pub(super) use smtp::Smtp;

pub(crate) mod schedule;
mod smtp;

/// For how many accounts the worker looks for unread messages in each tick.
const ACCOUNTS_PER_TICK: usize = 16;
/// An attempt is reported when it takes longer than the first time, and counts as failed after the second one.
const SLOW: Duration = Duration::from_secs(5);
const ATTEMPT_MAX: Duration = Duration::from_mins(15);
/// The shortest time from one attempt to the next.
const PACE: Duration = Duration::from_millis(250);
/// The connection is closed after this time without an attempt.
const IDLE: Duration = Duration::from_secs(10);
/// The most mails that a status lists.
const LISTED_MAX: usize = 20;

pub(crate) enum Request {
    Send(Box<Attempt>),
    Close,
}

/// One attempt to hand over the `mail` for a `letter` to `user`.
pub(crate) struct Attempt {
    user: String,
    letter: Letter,
    began: Instant,
    pub(crate) mail: Mail,
}

/// See the module.
pub(crate) struct Mailer {
    settings: MailSettings,
    schedule: Schedule,
    /// When the attempt that is under way began.
    sending: Option<Instant>,
    /// When the last attempt began. `None` once the connection is closed.
    last_attempt: Option<Instant>,
    /// The accounts whose unread messages are looked for next, the last account of that batch, and when the batch was chosen.
    unchecked: Vec<UserId>,
    last_checked: UserId,
    checked_at: Option<Instant>,
}

/// The name of the queue in which `letter` waits. A former address that takes no mail must not delay the mails to the new address.
fn queue_of(user: &str, letter: &Letter) -> String {
    match letter.purpose {
        Purpose::Notice => format!("the former address of {user}"),
        _ => user.into(),
    }
}

/// The first letter of each [queue](queue_of), with its user.
type Queued<'a> = BTreeMap<String, (&'a UserId, &'a Letter)>;

fn queued(state: &ReplicatedStorage) -> Queued<'_> {
    let accounts = state.people.accounts().tagged(&Tag::QueuedMail);
    let letters = accounts.flat_map(|(user, account)| {
        let letters = account.mail.iter().flat_map(|mailbox| mailbox.next_letters());
        letters.map(move |letter| (queue_of(user, letter), (user, letter)))
    });
    letters.filter(|(_, (user, _))| !state.sites.is_elsewhere(user)).collect()
}

fn give_up(user: &str, letter: Letter, reason: String, leader: &mut Leader<Mailer>) {
    log::warn!("a mail to {user} is given up: {reason}");
    commit(user, Change::End(letter, Some(reason)), leader);
}

fn commit(user: &str, change: Change, leader: &mut Leader<Mailer>) {
    leader.commit(Message::entry("", &MailEntry::Of(user.into(), change)));
}

/// Fixes the `Message-ID` and the link of a mail.
fn begin(user: &str, purpose: Purpose, ms: u64, leader: &mut Leader<Mailer>) {
    let letter = Letter { purpose, ms, salt: Some(Secret::new(leader.random)) };
    let token = letter.token(leader.core.config.key.as_ref()).map(|token| token.id());
    commit(user, Change::Begin(letter, token), leader);
}

impl Worker for Mailer {
    type Settings = MailSettings;
    type Request = Request;
    type Answer = Result<(), SmtpFailure>;

    fn settings(engine: &LogEngine, core: &Core) -> Option<MailSettings> {
        engine.services.settings.mail(core).ok()?
    }

    fn new(settings: MailSettings) -> Self {
        let (schedule, sending, last_attempt, unchecked, last_checked, checked_at) =
            Default::default();
        Self { settings, schedule, sending, last_attempt, unchecked, last_checked, checked_at }
    }

    fn advance(&mut self, leader: &mut Leader<Self>) -> Read<()> {
        if self.check_next_account(leader)? {
            return Ok(());
        }
        let taken = self.sending.map(|began| leader.now - began).filter(|time| *time < ATTEMPT_MAX);
        let is_free = taken.is_none() && self.last_attempt.is_none_or(|at| leader.now >= at + PACE);
        let queued = queued(leader.state);
        self.schedule.follow(&queued);
        leader.services.mail.delayed = self.list_delayed(&queued);
        let next = self.next_letter(queued, leader).filter(|_| is_free);
        if self
            .last_attempt
            .take_if(|at| is_free && next.is_none() && leader.now >= *at + IDLE)
            .is_some()
        {
            leader.send(Request::Close);
        }
        let slow = taken.filter(|time| *time > SLOW);
        let slow = slow.map(|time| format!("one mail has taken {} s so far", time.as_secs()));
        leader.services.mail.fault = slow.or_else(|| self.schedule.fault());
        next.map_or(Ok(()), |(user, letter)| self.attempt(user, letter.clone(), leader))
    }

    fn answered(
        &mut self,
        request: Request,
        answer: Option<Self::Answer>,
        leader: &mut Leader<Self>,
    ) {
        let Request::Send(attempt) = request else { return };
        self.sending.take_if(|began| *began == attempt.began);
        let unanswered = || SmtpFailure {
            step: SmtpStep::Text,
            code: None,
            reason: "the attempt has had no result".into(),
        };
        let Attempt { user, letter, .. } = *attempt;
        match answer.map_or_else(|| Some(unanswered()), Result::err) {
            None => {
                self.schedule.accept(&queue_of(&user, &letter), leader.now);
                commit(&user, Change::End(letter, None), leader);
            }
            Some(SmtpFailure { step: SmtpStep::Compose, reason, .. }) => {
                give_up(&user, letter, reason, leader);
            }
            Some(failure) => self.fail(&user, letter, failure, leader),
        }
    }
}

impl Mailer {
    /// Begins a collected mail for the next account, if one is due. Returns false if no account is left in this tick.
    fn check_next_account(&mut self, leader: &mut Leader<Self>) -> Read<bool> {
        if self.unchecked.is_empty() && self.checked_at.is_none_or(|at| leader.now >= at + TICK) {
            let (accounts, after) = (leader.state.people.accounts(), &self.last_checked);
            let next = accounts.tagged_after(&Tag::CollectedMail, after, ACCOUNTS_PER_TICK);
            let last = next.clone().nth(ACCOUNTS_PER_TICK - 1);
            self.last_checked = last.map_or_default(|(user, _)| user.clone());
            let wanting = next.filter(|(_, account)| {
                account.mail.iter().all(|mailbox| !mailbox.owed.contains_key(&Purpose::Unread))
            });
            self.unchecked = wanting.map(|(user, _)| user.clone()).collect();
        }
        let Some(user) = self.unchecked.last() else { return Ok(false) };
        let old_ms = leader.now_ms.saturating_sub(self.settings.after.as_millis() as u64);
        let is_due = Overview(leader.state).is_collected_mail_due(user, old_ms, leader.now_ms);
        if leader.unless_unreadable(is_due)? == Some(true) {
            begin(user, Purpose::Unread, leader.now_ms, leader);
        }
        self.unchecked.pop();
        self.checked_at = Some(leader.now);
        leader.wake_after(Duration::ZERO);
        Ok(true)
    }

    /// The most urgent mails that a failure delays, each with the reason.
    fn list_delayed(&self, queued: &Queued) -> Vec<String> {
        let untried = self.schedule.fault().map(|_| "not tried yet");
        let delayed = queued.iter().filter_map(|(queue, (_, letter))| {
            let reason = self.schedule.delayed(queue).map(|mail| mail.failure.reason.as_str());
            Some((letter.purpose, queue, reason.or(untried)?))
        });
        let mut delayed: Vec<_> = delayed.collect();
        delayed.sort_unstable();
        let listed = delayed.iter().take(LISTED_MAX);
        listed
            .map(|(purpose, queue, reason)| format!("{purpose} mail to {queue}: {reason}"))
            .collect()
    }

    /// The most urgent mail that may be tried now, or whose time is over.
    fn next_letter<'a>(
        &self,
        queued: Queued<'a>,
        leader: &Leader<Self>,
    ) -> Option<(&'a UserId, &'a Letter)> {
        let ready = queued.into_iter().filter(|(queue, (user, letter))| {
            let is_quiet = letter.purpose == Purpose::Unread
                && leader.state.people.is_quiet(user, leader.now_ms);
            if leader.now_ms >= letter.until_ms() {
                // After a jump of the clock, its time may only seem to be over.
                return Overview(leader.state).safe_ms(leader.now_ms, SHORT_WAIT_MS)
                    >= letter.until_ms();
            }
            self.schedule.is_due(queue, letter, leader.now) && !is_quiet
        });
        let next = ready.min_by_key(|(queue, (_, letter))| {
            (self.schedule.delayed(queue).map(|mail| mail.failed_at), letter.purpose, letter.ms)
        });
        next.map(|(_, next)| next)
    }

    /// Takes `letter` one step further.
    fn attempt(&mut self, user: &str, letter: Letter, leader: &mut Leader<Self>) -> Read<()> {
        let (state, key) = (leader.state, leader.core.config.key.as_ref());
        let mailbox = state.account(user).and_then(|account| account.mail.as_ref());
        let mail = Overview(state).mail_for((user, &letter), &self.settings.chat_url, key);
        match leader.unless_unreadable(mail)? {
            _ if leader.now_ms >= letter.until_ms() => {
                let last = self.schedule.delayed(&queue_of(user, &letter));
                let last = last.map_or_default(|mail| format!(", after {}", mail.failure.reason));
                give_up(user, letter, format!("it has waited for too long{last}"), leader);
            }
            _ if !mailbox.is_some_and(|mailbox| mailbox.has_begun(&letter, key, leader.now_ms)) => {
                begin(user, letter.purpose, letter.ms, leader);
            }
            Some(Some(mail)) => {
                (self.sending, self.last_attempt) = (Some(leader.now), Some(leader.now));
                leader.send(Request::Send(
                    Attempt { user: user.into(), letter, began: leader.now, mail }.into(),
                ));
            }
            Some(None) => commit(user, Change::End(letter, None), leader),
            None => {
                let reason = "a block of the history cannot be read".into();
                self.fail(
                    user,
                    letter,
                    SmtpFailure { step: SmtpStep::Compose, code: None, reason },
                    leader,
                );
            }
        }
        Ok(())
    }

    /// Delays `letter`, or gives it up. A new refusal enters the log, so that each server can show it.
    fn fail(
        &mut self,
        user: &str,
        letter: Letter,
        failure: SmtpFailure,
        leader: &mut Leader<Self>,
    ) {
        let (queue, setback, reason) =
            (queue_of(user, &letter), failure.setback(), failure.reason.clone());
        let is_new =
            self.schedule.delayed(&queue).is_none_or(|mail| mail.failure.setback() != setback);
        if self.schedule.fail((queue, letter.clone()), failure, (leader.now, leader.now_ms)) {
            give_up(user, letter, reason, leader);
        } else if is_new {
            log::warn!("a mail to {user} waits for {}: {reason}", self.settings.server);
            if setback != Setback::Outage {
                commit(user, Change::Refused(letter, reason), leader);
            }
        }
    }
}

impl ServerNode {
    /// Takes one step of sending mail, if this server leads, and returns the address and the text of a mail that is ready. Only for
    /// simulations, which have no threads. Unread messages cause a mail at once.
    pub fn simulate_mail(&mut self, salt: [u8; 16], step: &Step) -> Option<(String, String)> {
        let (engine, core) = self.parts::<LogEngine>()?;
        let mut job = Job::<Mailer>::begin(engine, core)?;
        job.worker.settings.after = Duration::ZERO;
        while job.step(engine, core, salt, step).ok()??.is_zero() {}
        let Request::Send(attempt) = job.take_requests().pop()? else { return None };
        let sent = (attempt.mail.to.as_str().into(), attempt.mail.body.clone());
        job.answers.push((Request::Send(attempt), Some(Ok(()))));
        job.step(engine, core, salt, step).ok().and(Some(sent))
    }
}
