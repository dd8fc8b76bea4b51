//! Sends the mails that are [queued](crate::server::chat_state::mail) in the replicated state, one after the other.
//!
//! Promise: a mail is handed over at least once. A new leader repeats the mail that was under way, with the same `Message-ID`.
//! At most four attempts begin in a second. A [refusal] that is not about one mail pauses all mails.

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
use refusal::{SmtpFailure, SmtpStep, Verdict};
pub(super) use smtp::Smtp;

pub(crate) mod refusal;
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
/// A mail that was queued during a pause of all mails waits at most this long after the refusal. Otherwise one address that the server
/// refuses in unknown words would delay each forgotten password by minutes.
const NEW_MAIL_PAUSE: Duration = Duration::from_secs(15);
const PAUSES: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_mins(5));
/// The key of the mail server among the pauses.
const SERVER: &str = "";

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

/// The wait after a failure.
struct Pause {
    /// Another letter, such as one to a corrected address, need not wait.
    letter: Letter,
    backoff: Backoff,
    /// When it began, also as log time, and when it ends.
    began: (Instant, u64),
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
    /// When the last attempt began. `None` once the connection is closed.
    last_attempt: Option<Instant>,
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
    type Request = Request;
    type Answer = Result<(), SmtpFailure>;

    fn settings(engine: &LogEngine, core: &Core) -> Option<MailSettings> {
        engine.services.settings.mail(core).ok()?
    }

    fn new(settings: MailSettings) -> Self {
        let (pauses, sending, last_attempt, unchecked, last_checked, checked_at) =
            Default::default();
        Self { settings, pauses, sending, last_attempt, unchecked, last_checked, checked_at }
    }

    fn advance(&mut self, leader: &mut Leader<Self>) -> Read<()> {
        if self.check_next_account(leader)? {
            return Ok(());
        }
        let taken = self.sending.map(|began| leader.now - began).filter(|time| *time < ATTEMPT_MAX);
        let is_free = taken.is_none() && self.last_attempt.is_none_or(|at| leader.now >= at + PACE);
        let next = self.next_letter(leader).filter(|_| is_free);
        if self
            .last_attempt
            .take_if(|at| is_free && next.is_none() && leader.now >= *at + IDLE)
            .is_some()
        {
            leader.send(Request::Close);
        }
        let slow = taken.filter(|time| *time > SLOW);
        let slow = slow.map(|time| format!("one mail has taken {} s so far", time.as_secs()));
        leader.services.mail.fault =
            slow.or_else(|| Some(self.pauses.values().next()?.reason.clone()));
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
        let refusal = answer.map_or_else(|| Some(unanswered()), Result::err);
        let failure = refusal.map(|refusal| (refusal.verdict(), refusal.reason));
        if !matches!(failure, Some((Verdict::PauseAll, _))) {
            self.pauses.remove(SERVER);
        }
        self.end(&attempt.user, attempt.letter, failure, leader);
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
        let holds = |queue: &str| pauses.get(queue).filter(|pause| leader.now < pause.until);
        let ready = queued.into_iter().filter(|(queue, (user, letter))| {
            let is_new = |Pause { began: (at, ms), .. }: &Pause| {
                letter.ms > *ms && leader.now >= *at + NEW_MAIL_PAUSE
            };
            let is_quiet =
                letter.purpose == Purpose::Unread && state.people.is_quiet(user, leader.now_ms);
            holds(SERVER).is_none_or(is_new) && holds(queue).is_none() && !is_quiet
        });
        let next = ready.min_by_key(|(queue, (_, letter))| {
            (pauses.get(queue).map(|pause| pause.began), letter.purpose, letter.ms)
        });
        next.map(|(_, next)| next)
    }

    /// Takes `letter` one step further.
    fn attempt(&mut self, user: &str, letter: Letter, leader: &mut Leader<Self>) -> Read<()> {
        let (state, key) = (leader.state, leader.core.config.key.as_ref());
        let mailbox = state.account(user).and_then(|account| account.mail.as_ref());
        let mail = Overview(state).mail_for((user, &letter), &self.settings.chat_url, key);
        let failure = match leader.unless_unreadable(mail)? {
            _ if leader.now_ms >= letter.until_ms() => {
                Some((Verdict::GiveUp, "it has waited for too long".into()))
            }
            _ if !mailbox.is_some_and(|mailbox| mailbox.has_begun(&letter, key, leader.now_ms)) => {
                begin(user, letter.purpose, letter.ms, leader);
                return Ok(());
            }
            Some(Some(mail)) => {
                (self.sending, self.last_attempt) = (Some(leader.now), Some(leader.now));
                leader.send(Request::Send(
                    Attempt { user: user.into(), letter, began: leader.now, mail }.into(),
                ));
                return Ok(());
            }
            Some(None) => None,
            None => Some((Verdict::PauseMail, "a block of the history cannot be read".into())),
        };
        self.end(user, letter, failure, leader);
        Ok(())
    }

    /// Removes `letter` from the queue, or begins a pause.
    fn end(
        &mut self,
        user: &str,
        letter: Letter,
        failure: Option<(Verdict, String)>,
        leader: &mut Leader<Self>,
    ) {
        let Some((verdict, reason)) = failure else {
            return commit(user, Change::End(letter, None), leader);
        };
        if verdict == Verdict::GiveUp {
            log::warn!("a mail to {user} is given up: {reason}");
            return commit(user, Change::End(letter, Some(reason)), leader);
        }
        let queue = queue_of(user, &letter);
        if !self.pauses.contains_key(if verdict == Verdict::PauseAll { SERVER } else { &queue }) {
            log::warn!("a mail to {user} waits for {}: {reason}", self.settings.server);
        }
        // The mail gets a pause of its own in any case, so that the next attempt is for another one.
        let own = (queue.clone(), format!("the mail to {queue}: {reason}"));
        for (key, reason) in
            [own].into_iter().chain((verdict == Verdict::PauseAll).then(|| (SERVER.into(), reason)))
        {
            let mut backoff = self.pauses.get(&key).map_or(PAUSES, |pause| pause.backoff);
            let (began, until) = ((leader.now, leader.now_ms), leader.now + backoff.fail());
            self.pauses
                .insert(key, Pause { letter: letter.clone(), backoff, began, until, reason });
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
