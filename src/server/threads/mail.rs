//! The threads of e-mail: on the leader, `mail` finds what is [owed](crate::server::chat_state::mail), and starts a `mailer` for one
//! mail after the other. So it notices a slow mail server, new settings and the end of its term.
//!
//! Promise: a mail is handed over at least once. A new leader repeats the one that was under way, with the same `Message-ID`.

#![expect(clippy::disallowed_methods, reason = "the shell reads the clocks for the algorithms")]

use std::collections::BTreeMap;
use std::panic::catch_unwind;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crossbeam_channel::{RecvTimeoutError, bounded};

use super::Shell;
use crate::domain::content::mail::{Mail, MailSettings};
use crate::domain::{Index, Key, Kind, Message, Secret, Term};
use crate::network::smtp::{self, Failure};
use crate::server::ServerState;
use crate::server::chat_state::mail::{Change, Letter, MailEntry, Purpose};
use crate::server::chat_state::store::Read;
use crate::server::chat_state::{Overview, ReplicatedStorage};
use crate::server::core::Core;
use crate::server::replicated_log::LogEngine;
use crate::server::replicated_log::services::certificates::time_of;
use crate::server::step::Step;

/// How often the thread looks for mails, and whether its entry is applied.
const TICK: Duration = Duration::from_millis(250);
const POLL: Duration = Duration::from_millis(10);
/// For how many accounts it looks for unread messages in each tick.
const ACCOUNTS_AT_ONCE: usize = 16;
/// An attempt is reported when it takes longer than the first time, and is given up after the second one.
const SLOW: Duration = Duration::from_secs(5);
const ATTEMPT_MAX: Duration = Duration::from_mins(10);
/// The pause after a failure doubles from the first time to the second one.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_mins(5);

/// Starts `mail`, if the design has a replicated log.
pub(super) fn start(shell: &Arc<Shell>) -> std::io::Result<()> {
    if shell.node.lock().log_engine().is_none() {
        return Ok(());
    }
    let own = shell.clone();
    shell.threads.spawn("mail", move || {
        while own.threads.wait(TICK) {
            Leader::of(&own).and_then(Leader::run);
        }
    })
}

/// The term that this server leads, and the settings, if it has to send mail.
fn mandate(engine: &LogEngine, core: &Core) -> Option<(Term, MailSettings)> {
    let term = engine.log.term().filter(|_| engine.log.state() == ServerState::Leader)?;
    Some((term.clone(), engine.services.settings.mail(core).ok()??))
}

/// The name of the queue in which `letter` waits. A former address that takes no mail must not delay the mails to the new address.
fn queue_of(user: &str, letter: &Letter) -> String {
    match letter.purpose {
        Purpose::Notice => format!("the former address of {user}"),
        _ => user.into(),
    }
}

/// The wait after a failure.
struct Pause {
    /// Another one, such as to a corrected address, need not wait.
    letter: Letter,
    length: Duration,
    until: Instant,
    reason: String,
}

/// The thread `mail` during one [`mandate`]. Its methods return `None` when that is over, or the server stops.
struct Leader<'a> {
    shell: &'a Shell,
    mandate: (Term, MailSettings),
    key: Option<Key>,
    /// By [queue](queue_of). The empty name stands for the mail server.
    pauses: BTreeMap<String, Pause>,
    /// The account whose unread messages were looked for last.
    looked_at: String,
}

impl<'a> Leader<'a> {
    fn of(shell: &'a Shell) -> Option<Self> {
        let mut node = shell.node.lock();
        let (engine, core) = node.parts::<LogEngine>()?;
        engine.services.mail.fault = None;
        let (pauses, looked_at) = Default::default();
        Some(Self {
            shell,
            mandate: mandate(engine, core)?,
            key: core.config.key.clone(),
            pauses,
            looked_at,
        })
    }

    /// Runs `body` under the node's lock.
    fn step<R>(&self, body: impl FnOnce(&mut LogEngine, &Step) -> R) -> Option<R> {
        self.shell.step(|node, step| {
            let (engine, core) = node.parts::<LogEngine>()?;
            let goes_on =
                mandate(engine, core)? == self.mandate && !self.shell.threads.is_stopped();
            goes_on.then(|| body(engine, step))
        })
    }

    /// The same for a `body` that reads messages, and is given the time. Blocks are loaded outside the lock.
    fn read<R>(&self, body: impl Fn(&ReplicatedStorage, u64) -> Read<R>) -> Option<Read<R>> {
        let cache = self.step(|engine, _| engine.storage.messages.cache().clone())?;
        let once = || self.step(|engine, step| body(&engine.storage, time_of(engine, step)));
        cache.patiently(|| once().transpose()).transpose()
    }

    fn run(mut self) -> Option<()> {
        // Before that, this server may not know what was read or sent.
        self.await_applied(self.step(|engine, _| engine.log.last())?)?;
        loop {
            self.collect()?;
            match self.next_letter()? {
                Some((user, letter)) => self.attempt(&user, letter)?,
                None => self.shell.threads.wait(TICK).then_some(())?,
            }
        }
    }

    fn await_applied(&self, index: Index) -> Option<()> {
        while self.step(|engine, _| engine.storage.applied() < index)? {
            self.shell.threads.wait(POLL);
        }
        Some(())
    }

    fn commit(&self, user: &str, change: Change) -> Option<()> {
        let entry = Message::of(Kind::Mail, "").with_content(&MailEntry::Of(user.into(), change));
        loop {
            let appended = self.step(|engine, step| {
                let entry = Message { timestamp: Some(time_of(engine, step)), ..entry.clone() };
                step.log.takes_more().then(|| engine.log.propose(entry, step))?
            })?;
            match appended {
                Some(index) => return self.await_applied(index),
                None => self.shell.threads.wait(TICK).then_some(())?,
            }
        }
    }

    fn begin(&self, user: &str, purpose: Purpose, ms: u64) -> Option<()> {
        let mut bits = [0; 16];
        getrandom::fill(&mut bits)
            .inspect_err(|it| log::error!("cannot begin a mail: {it}"))
            .ok()?;
        let letter = Letter { purpose, ms, salt: Some(Secret::new(bits)) };
        let token = letter.token(self.key.as_ref()).map(|it| it.id());
        self.commit(user, Change::Begin(letter, token))
    }

    /// Begins the collected mails that are due among the next few accounts.
    fn collect(&mut self) -> Option<()> {
        let users: Vec<String> = self.step(|engine, _| {
            let accounts = engine.storage.people.accounts_after(&self.looked_at, usize::MAX);
            let wanting = accounts.filter(|(_, account)| {
                let mailbox = account.mail.as_ref().filter(|_| !account.is_disabled);
                mailbox.is_some_and(|it| it.collects() && !it.owed.contains_key(&Purpose::Unread))
            });
            wanting.take(ACCOUNTS_AT_ONCE).map(|it| it.0.clone()).collect()
        })?;
        self.looked_at = users.get(ACCOUNTS_AT_ONCE - 1).cloned().unwrap_or_default();
        for user in &users {
            let due = self.read(|state, now_ms| {
                let old_ms = now_ms.saturating_sub(self.mandate.1.after.as_millis() as u64);
                Ok(Overview(state).is_collected_mail_due(user, old_ms, now_ms)?.then_some(now_ms))
            })?;
            if let Ok(Some(now_ms)) = due {
                self.begin(user, Purpose::Unread, now_ms)?;
            }
        }
        Some(())
    }

    /// The most urgent mail that may be tried now. Also reports why others wait.
    #[expect(clippy::option_option, reason = "the outer one is that of all methods")]
    fn next_letter(&mut self) -> Option<Option<(String, Letter)>> {
        let mut pauses = std::mem::take(&mut self.pauses);
        let next = self.step(|engine, step| {
            let (state, now_ms) = (&engine.storage, time_of(engine, step));
            let accounts = state.people.accounts().iter().filter(|it| !it.1.is_disabled);
            let letters = accounts.flat_map(|(user, account)| {
                let letters = account.mail.iter().flat_map(|mailbox| mailbox.next_letters());
                letters.map(move |letter| (queue_of(user, letter), (user, letter)))
            });
            let owed: BTreeMap<_, _> =
                letters.filter(|(_, (user, _))| !state.sites.is_elsewhere(user)).collect();
            pauses.retain(|queue, pause| {
                queue.is_empty() && !owed.is_empty()
                    || owed.get(queue).is_some_and(|(_, letter)| **letter == pause.letter)
            });
            engine.services.mail.fault = pauses.values().next().map(|it| it.reason.clone());
            let waits = |queue: &str| pauses.get(queue).is_some_and(|it| step.now < it.until);
            let ready = owed.into_iter().filter(|(queue, (user, letter))| {
                !(waits("")
                    || waits(queue)
                    || letter.purpose == Purpose::Unread && state.people.is_quiet(user, now_ms))
            });
            let next = ready.min_by_key(|(queue, (_, letter))| {
                (pauses.contains_key(queue), letter.purpose, letter.ms)
            });
            next.map(|(_, (user, letter))| (user.clone(), letter.clone()))
        });
        self.pauses = pauses;
        next
    }

    /// Takes `letter` one step further.
    fn attempt(&mut self, user: &str, letter: Letter) -> Option<()> {
        let (key, url) = (self.key.as_ref(), &self.mandate.1.chat_url);
        let read = self.read(|state, now_ms| {
            let mailbox = state.account(user).and_then(|it| it.mail.as_ref());
            let mailbox = mailbox.filter(|mailbox| mailbox.recipient_of(&letter).is_some());
            let Some(mailbox) = mailbox else { return Ok(None) };
            let mail = Overview(state).mail_for((user, &letter), url, key)?;
            Ok(Some((now_ms >= letter.until_ms(), mailbox.has_begun(&letter, key, now_ms), mail)))
        })?;
        let queue = &*queue_of(user, &letter);
        let outcome = match read {
            Err(_) => Err(Failure::Later("a block of the history cannot be read".into())),
            Ok(None) => return Some(()),
            Ok(Some((true, ..))) => Err(Failure::Refused("it has waited for too long".into())),
            Ok(Some((_, false, _))) => return self.begin(user, letter.purpose, letter.ms),
            Ok(Some((.., None))) => Ok(()),
            Ok(Some((.., Some(mail)))) => self.send(mail)?,
        };
        let (whose, reason) = match outcome {
            Ok(()) => return self.commit(user, Change::End(letter, None)),
            Err(Failure::Refused(reason)) => {
                log::warn!("a mail to {user} is given up: {reason}");
                return self.commit(user, Change::End(letter, Some(reason)));
            }
            Err(Failure::Later(reason)) => (queue, reason),
            Err(Failure::Server(reason)) => ("", reason),
        };
        let former = self.pauses.get(whose);
        if former.is_none() {
            log::warn!("a mail to {user} waits for {}: {reason}", self.mandate.1.server);
        }
        let length = former.map_or(FIRST_PAUSE, |it| PAUSE_MAX.min(it.length * 2));
        let reason =
            if whose.is_empty() { reason } else { format!("the mail to {queue}: {reason}") };
        self.pauses
            .insert(whose.into(), Pause { letter, length, until: Instant::now() + length, reason });
        Some(())
    }

    /// Starts a `mailer`, and waits for it.
    fn send(&mut self, mail: Mail) -> Option<Result<(), Failure>> {
        let (settings, (done, ended), began) = (self.mandate.1.clone(), bounded(1), Instant::now());
        // If it cannot start, or panics at an answer, the channel closes. That must not stop one leader after the other.
        let _ = self.shell.threads.spawn_spare("mailer", move || {
            let _ = catch_unwind(|| smtp::send(&settings, mail)).map(|it| done.send(it));
        });
        let outcome = loop {
            match ended.recv_timeout(TICK) {
                Ok(outcome) => break outcome,
                Err(RecvTimeoutError::Timeout) if began.elapsed() < ATTEMPT_MAX => {}
                Err(_) => break Err(Failure::Later("the attempt has had no result".into())),
            }
            self.step(|engine, _| {
                if began.elapsed() > SLOW {
                    let seconds = began.elapsed().as_secs();
                    engine.services.mail.fault =
                        Some(format!("one mail has taken {seconds} s so far"));
                }
            })?;
        };
        if !matches!(outcome, Err(Failure::Server(_))) {
            self.pauses.remove("");
        }
        Some(outcome)
    }
}
