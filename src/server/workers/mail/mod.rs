//! Sends the mails that are [queued](crate::server::chat_state::mail) in the replicated state, one after the other.
//!
//! Promise: a mail is handed over at least once. A new leader repeats the mail that was under way, with the same `Message-ID`.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::leader::{Job, Leader, TICK, Worker};
use crate::backoff::Backoff;
use crate::domain::content::mail::{Mail, MailSettings};
use crate::domain::{Kind, Message, Secret};
use crate::server::chat_state::Overview;
use crate::server::chat_state::mail::{Change, Letter, MailEntry, Purpose};
use crate::server::chat_state::store::Read;
use crate::server::core::Core;
use crate::server::replicated_log::LogEngine;
use crate::server::{ServerNode, Step};
use smtp::Failure;
pub(super) use smtp::Smtp;

mod smtp;

/// For how many accounts the worker looks for unread messages in each tick.
const ACCOUNTS_PER_TICK: usize = 16;
/// An attempt is reported when it takes longer than the first time, and counts as failed after the second one.
const SLOW: Duration = Duration::from_secs(5);
const ATTEMPT_MAX: Duration = Duration::from_mins(10);
const PAUSES: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_mins(5));
/// The key of the mail server among the pauses.
const SERVER: &str = "";

/// One attempt to hand over the `mail` for a `letter` to `user`.
pub(crate) struct Attempt {
    user: String,
    letter: Letter,
    began: Instant,
    pub(crate) mail: Mail,
}

/// The wait after a failure.
struct Pause {
    /// Another letter, such as one to a corrected address, need not wait.
    letter: Letter,
    backoff: Backoff,
    until: Instant,
    reason: String,
}

/// See the module.
pub(crate) struct Mailer {
    settings: MailSettings,
    /// By [queue](queue_of).
    pauses: BTreeMap<String, Pause>,
    /// When the attempt that is under way began.
    sending: Option<Instant>,
    /// The accounts whose unread messages are looked for next, the last account of that batch, and when the batch was chosen.
    unchecked: Vec<String>,
    last_checked: String,
    checked_at: Option<Instant>,
}

/// The name of the queue in which `letter` waits. A former address that takes no mail must not delay the mails to the new address.
fn queue_of(user: &str, letter: &Letter) -> String {
    match letter.purpose {
        Purpose::Notice => format!("the former address of {user}"),
        _ => user.into(),
    }
}

fn commit(user: &str, change: Change, leader: &mut Leader<Mailer>) {
    leader.commit(Message::of(Kind::Mail, "").with_content(&MailEntry::Of(user.into(), change)));
}

/// Fixes the `Message-ID` and the link of a mail.
fn begin(user: &str, purpose: Purpose, ms: u64, leader: &mut Leader<Mailer>) {
    let letter = Letter { purpose, ms, salt: Some(Secret::new(leader.random)) };
    let token = letter.token(leader.core.config.key.as_ref()).map(|token| token.id());
    commit(user, Change::Begin(letter, token), leader);
}

impl Worker for Mailer {
    type Settings = MailSettings;
    type Request = Attempt;
    type Answer = Result<(), Failure>;

    fn settings(engine: &LogEngine, core: &Core) -> Option<MailSettings> {
        engine.services.settings.mail(core).ok()?
    }

    fn new(settings: MailSettings) -> Self {
        let (pauses, sending, unchecked, last_checked, checked_at) = Default::default();
        Self { settings, pauses, sending, unchecked, last_checked, checked_at }
    }

    fn advance(&mut self, leader: &mut Leader<Self>) -> Read<()> {
        if self.check_next_account(leader)? {
            return Ok(());
        }
        let taken = self.sending.map(|began| leader.now - began).filter(|time| *time < ATTEMPT_MAX);
        let next = self.next_letter(leader).filter(|_| taken.is_none());
        let slow = taken.filter(|time| *time > SLOW);
        let slow = slow.map(|time| format!("one mail has taken {} s so far", time.as_secs()));
        leader.services.mail.fault =
            slow.or_else(|| Some(self.pauses.values().next()?.reason.clone()));
        next.map_or(Ok(()), |(user, letter)| self.attempt(user, letter.clone(), leader))
    }

    fn answered(
        &mut self,
        attempt: Attempt,
        answer: Option<Self::Answer>,
        leader: &mut Leader<Self>,
    ) {
        self.sending.take_if(|began| *began == attempt.began);
        let outcome =
            answer.unwrap_or_else(|| Err(Failure::Later("the attempt has had no result".into())));
        if !matches!(outcome, Err(Failure::Server(_))) {
            self.pauses.remove(SERVER);
        }
        self.end(&attempt.user, attempt.letter, outcome, leader);
    }
}

impl Mailer {
    /// Begins a collected mail for the next account, if one is due. Returns false if no account is left in this tick.
    fn check_next_account(&mut self, leader: &mut Leader<Self>) -> Read<bool> {
        if self.unchecked.is_empty() && self.checked_at.is_none_or(|at| leader.now >= at + TICK) {
            let accounts = leader.state.people.accounts_after(&self.last_checked, usize::MAX);
            let wanting = accounts.filter(|(_, account)| {
                let mailbox = account.mail.as_ref().filter(|_| !account.is_disabled);
                mailbox.is_some_and(|mailbox| {
                    mailbox.collects() && !mailbox.owed.contains_key(&Purpose::Unread)
                })
            });
            self.unchecked =
                wanting.take(ACCOUNTS_PER_TICK).map(|(user, _)| user.clone()).collect();
            self.last_checked =
                self.unchecked.get(ACCOUNTS_PER_TICK - 1).cloned().unwrap_or_default();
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

    /// The most urgent mail that may be tried now. Forgets the pauses of mails that have left the queue.
    fn next_letter<'a>(&mut self, leader: &Leader<'a, Self>) -> Option<(&'a String, &'a Letter)> {
        let (state, pauses) = (leader.state, &mut self.pauses);
        let accounts = state.people.accounts().iter().filter(|(_, account)| !account.is_disabled);
        let letters = accounts.flat_map(|(user, account)| {
            let letters = account.mail.iter().flat_map(|mailbox| mailbox.next_letters());
            letters.map(move |letter| (queue_of(user, letter), (user, letter)))
        });
        let queued: BTreeMap<_, _> =
            letters.filter(|(_, (user, _))| !state.sites.is_elsewhere(user)).collect();
        pauses.retain(|queue, pause| {
            queue == SERVER && !queued.is_empty()
                || queued.get(queue).is_some_and(|(_, letter)| **letter == pause.letter)
        });
        let is_paused =
            |queue: &str| pauses.get(queue).is_some_and(|pause| leader.now < pause.until);
        let ready = queued.into_iter().filter(|(queue, (user, letter))| {
            let is_quiet =
                letter.purpose == Purpose::Unread && state.people.is_quiet(user, leader.now_ms);
            !(is_paused(SERVER) || is_paused(queue) || is_quiet)
        });
        let next = ready.min_by_key(|(queue, (_, letter))| {
            (pauses.contains_key(queue), letter.purpose, letter.ms)
        });
        next.map(|(_, next)| next)
    }

    /// Takes `letter` one step further.
    fn attempt(&mut self, user: &str, letter: Letter, leader: &mut Leader<Self>) -> Read<()> {
        let (state, key) = (leader.state, leader.core.config.key.as_ref());
        let mailbox = state.account(user).and_then(|account| account.mail.as_ref());
        let mail = Overview(state).mail_for((user, &letter), &self.settings.chat_url, key);
        let outcome = match leader.unless_unreadable(mail)? {
            _ if leader.now_ms >= letter.until_ms() => {
                Err(Failure::Refused("it has waited for too long".into()))
            }
            _ if !mailbox.is_some_and(|mailbox| mailbox.has_begun(&letter, key, leader.now_ms)) => {
                begin(user, letter.purpose, letter.ms, leader);
                return Ok(());
            }
            Some(Some(mail)) => {
                self.sending = Some(leader.now);
                leader.send(Attempt { user: user.into(), letter, began: leader.now, mail });
                return Ok(());
            }
            Some(None) => Ok(()),
            None => Err(Failure::Later("a block of the history cannot be read".into())),
        };
        self.end(user, letter, outcome, leader);
        Ok(())
    }

    /// Removes `letter` from the queue, or begins a pause.
    fn end(
        &mut self,
        user: &str,
        letter: Letter,
        outcome: Result<(), Failure>,
        leader: &mut Leader<Self>,
    ) {
        let queue = queue_of(user, &letter);
        let (paused, reason) = match outcome {
            Ok(()) => return commit(user, Change::End(letter, None), leader),
            Err(Failure::Refused(reason)) => {
                log::warn!("a mail to {user} is given up: {reason}");
                return commit(user, Change::End(letter, Some(reason)), leader);
            }
            Err(Failure::Later(reason)) => {
                (queue.clone(), format!("the mail to {queue}: {reason}"))
            }
            Err(Failure::Server(reason)) => (SERVER.into(), reason),
        };
        let mut backoff = self.pauses.get(&paused).map_or(PAUSES, |pause| pause.backoff);
        if !backoff.has_failed() {
            log::warn!("mail waits for {}: {reason}", self.settings.server);
        }
        let until = leader.now + backoff.fail();
        self.pauses.insert(paused, Pause { letter, backoff, until, reason });
    }
}

impl ServerNode {
    /// Takes one step of sending mail, if this server leads, and returns the address and the text of a mail that is ready. Only for
    /// simulations, which have no threads. Unread messages cause a mail at once.
    pub fn simulate_mail(&mut self, salt: [u8; 16], step: &Step) -> Option<(String, String)> {
        let (engine, core) = self.parts::<LogEngine>()?;
        let mut job = Job::<Mailer>::begin(engine, core)?;
        job.worker.settings.after = Duration::ZERO;
        while job.step(self, salt, step).ok()??.is_zero() {}
        let attempt = job.take_requests().pop()?;
        let sent = (attempt.mail.to.as_str().into(), attempt.mail.body.clone());
        job.answers.push((attempt, Some(Ok(()))));
        job.step(self, salt, step).ok().and(Some(sent))
    }
}
