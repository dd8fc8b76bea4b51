//! Exchanges a proof of the identity provider for a token.
//!
//! ```text
//!   LOGIN finish, or jwt ──▶ a thread asks the provider ──▶ LOGIN entry: subject, id of the token ──▶ answer: name and token
//! ```
//!
//! Only the connection that asks waits for the provider. The log gets neither the code nor a JWT.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use crossbeam_channel::Sender;

use self::recent::{Choosing, Refusals};
use crate::domain::ids::Name;
use crate::domain::provider::{Identity, Rejection, Verdict};
use crate::domain::sentence::{Sentence, sentence, text};
use crate::domain::{Token, TokenId};
use crate::network::ConnId;
use crate::network::fairness::source_of;
use crate::protocol::content::login::{LoginAnswer, SignOn, SignOnStatus};
use crate::protocol::{Code, Event, Message, Refusal, Wait};
use crate::server::chat_state::Account;
use crate::server::chat_state::Denial;
use crate::server::chat_state::accounts::logins::{LoginEntry, REMOVED, SignedOn, Source};
use crate::server::core::{Core, Handled, Incoming, not_ready};
use crate::server::replicated_log::commands::account::operator_session;
use crate::server::replicated_log::commands::own_login::device_name;
use crate::server::replicated_log::login::proof::link_id;
use crate::server::replicated_log::login::validity::token_time_ms;
use crate::server::replicated_log::pipeline::Answer;
use crate::server::replicated_log::{LogEngine, ReplicatedStorage, Step};

mod recent;

/// The most jobs at a time, in all and from one address. Browsers and JWTs count apart, because only browsers wait for a provider that hangs.
const JOBS_MAX: usize = 32;
const OF_SOURCE_MAX: usize = 8;
/// How long a request waits for the provider and the log together.
const WAIT_MAX: Duration = Duration::from_secs(30);

// Reasons with which a person is asked for a name.
const NO_NAME: &str = sentence!("the provider has no user name for you (claim preferred_username)");
const WRONG_NAME: &str =
    sentence!("a name has 1 to 32 of the characters a-z 0-9 - _ and begins with a letter");

/// A request for a thread, with its number.
pub(crate) type Job = (u64, SignOn);

#[derive(Clone, Debug)]
enum Stage {
    Waiting,
    Judged(Verdict),
    /// With the name that the entry has.
    Applied(Option<Denial>, Name),
}

#[derive(Debug)]
struct Attempt {
    number: u64,
    /// The ids of the request and of the token that it asks for.
    request: (String, Option<TokenId>),
    stage: Stage,
}

/// The sign-ons at this server.
#[derive(Debug, Default)]
pub(crate) struct SignOns {
    /// `None` without a provider.
    pub(crate) jobs: Option<Sender<Job>>,
    /// Why the provider cannot be used.
    pub(crate) problem: Option<String>,
    by_conn: BTreeMap<ConnId, Attempt>,
    /// By number: the connection, which may have ended, its address, and whether it gave a JWT.
    running: BTreeMap<u64, (ConnId, IpAddr, bool)>,
    last: u64,
    refusals: Refusals,
    choosing: Choosing,
}

impl SignOns {
    pub(crate) fn status(&self, core: &Core) -> Option<SignOnStatus> {
        let status = SignOnStatus {
            passwords: core.settings.passwords,
            issuer: core.settings.provider.as_ref().map(|it| it.issuer.clone()),
            problem: self.problem.clone(),
            refusals: self.refusals.0.clone(),
        };
        (status != SignOnStatus::default()).then_some(status)
    }

    pub(super) fn forget(&mut self, conn: ConnId) {
        self.by_conn.remove(&conn);
    }

    /// The job with this `number` is done.
    pub(crate) fn judged(&mut self, core: &mut Core, number: u64, verdict: Verdict, step: &Step) {
        if let Some((conn, ..)) = self.running.remove(&number) {
            self.advance(conn, number, Stage::Judged(verdict), step);
        }
        // Others may wait for its place.
        core.agenda.note_progress();
    }

    /// The entry of a sign-on here was applied. Its id is the number of the attempt.
    pub(crate) fn applied(&mut self, answer: &Answer, name: Name, step: &Step) {
        let number = answer.entry.message_id.parse().unwrap_or_default();
        self.advance(answer.conn, number, Stage::Applied(answer.applied.refusal(), name), step);
    }

    fn advance(&mut self, conn: ConnId, number: u64, stage: Stage, step: &Step) {
        if let Some(attempt) = self.by_conn.get_mut(&conn).filter(|it| it.number == number) {
            attempt.stage = stage;
            step.cm.resume(conn);
        }
    }

    /// Hands `asked` to a thread, if there is room. Returns its number.
    fn start(&mut self, core: &Core, conn: ConnId, asked: SignOn) -> Option<u64> {
        let source = source_of(core.conns.get(&conn)?.addr.ip());
        let is_jwt = matches!(asked, SignOn::Jwt { .. });
        let alike = self.running.values().filter(|it| it.2 == is_jwt);
        if alike.clone().count() >= JOBS_MAX
            || alike.filter(|it| it.1 == source).count() >= OF_SOURCE_MAX
        {
            return None;
        }
        self.last += 1;
        self.jobs.as_ref()?.try_send((self.last, asked)).ok()?;
        self.running.insert(self.last, (conn, source, is_jwt));
        Some(self.last)
    }
}

/// Advances `asked`, the content of `request`, by one stage.
pub(crate) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: SignOn,
) -> Handled {
    let Incoming { conn, msg, step, .. } = request;
    let message_id = msg.message_id.clone();

    if engine.services.sign_on.jobs.is_none() {
        let (text, setting) = (text!("this server has no identity provider"), " (--oidc-issuer)");
        return Err(Refusal::not_allowed(format!("{text}{setting}"))
            .advising(&[setting])
            .saying(text));
    }
    let key = (message_id.clone(), token_id(&asked));
    let known = engine.services.sign_on.by_conn.remove(&conn).filter(|it| it.request == key);
    let SignOns { choosing, last, .. } = &mut engine.services.sign_on;
    let known = known.map(|it| (it.number, it.stage)).or_else(|| {
        let identity = choosing.find(key.1, step.now)?;
        *last += 1;
        Some((*last, Stage::Judged(Verdict::Known(identity))))
    });
    let refusals = &mut engine.services.sign_on.refusals;
    let number = match known {
        None => {
            // Another server may have made the token, and died before its answer.
            engine.must_be_current(&conn.to_string(), msg)?;
            if grant(&engine.storage, core, request, &asked).is_some() {
                return Ok(());
            }
            let busy = || not_ready("too many logins wait for the identity provider");
            engine.services.sign_on.start(core, conn, asked).ok_or_else(busy)?
        }
        Some((number, Stage::Waiting)) => number,
        Some((_, Stage::Judged(Verdict::Redirect { url, state }))) => {
            request.reply(core, Event::Login(LoginAnswer::Begun { url, state }));
            return Ok(());
        }
        Some((_, Stage::Judged(Verdict::Refused(why)))) => {
            refusals.note(&asked, why.clone(), step.wall_ms);
            let refusal = Refusal::not_allowed(why.reason).advising(why.advice);
            return Err(Refusal { text: why.text, ..refusal });
        }
        Some((_, Stage::Judged(Verdict::Failed(reason)))) => {
            refusals.note(&asked, (&reason).into(), step.wall_ms);
            return Err(Refusal::new(Code::NotReady, reason));
        }
        Some((number, Stage::Judged(Verdict::Known(identity)))) => {
            if let Some(user) = engine.storage.people.name_of_subject(&identity.subject) {
                crate::server::replicated_log::sites::must_be_at_home(
                    engine,
                    Incoming { user, ..request },
                )?;
            }
            let signed = LoginEntry::SignedOn(admit(engine, core, request, &asked, identity)?);
            let entry = Message::entry("", &signed).with_id(number.to_string());
            engine.forward(conn, &operator_session(core, conn), entry, step);
            number
        }
        Some((_, Stage::Applied(Some(denial), name))) => {
            let refusal = denial.of(msg);
            refusals.note(&asked, rejection(&refusal, &name), step.wall_ms);
            return Err(refusal);
        }
        Some((_, Stage::Applied(None, _))) => {
            let ended = || Refusal::not_allowed(text!("the login has ended already"));
            return grant(&engine.storage, core, request, &asked).ok_or_else(ended);
        }
    };
    let attempt = Attempt { number, request: key, stage: Stage::Waiting };
    engine.services.sign_on.by_conn.insert(conn, attempt);
    Err(Refusal::not_ready("the sign-on takes too long").after(Wait::Answer(WAIT_MAX)))
}

/// The id under which the servers know the token of `asked`.
fn token_id(asked: &SignOn) -> Option<TokenId> {
    let id = asked.token()?.id();
    Some(if matches!(asked, SignOn::Jwt { .. }) { id } else { id.lasting() })
}

/// Answers with the token of `asked`, if an account has it.
fn grant(
    storage: &ReplicatedStorage,
    core: &Core,
    request: Incoming,
    asked: &SignOn,
) -> Option<()> {
    let name =
        storage.people.signed_on_with(token_id(asked)?, token_time_ms(storage, request.step))?;
    let token = asked.token()?.reveal();
    request.reply(
        core,
        Event::Login(LoginAnswer::Granted { name: name.to_string(), token: token.into() }),
    );
    Some(())
}

fn rejection(refusal: &Refusal, who: &str) -> Rejection {
    Rejection { found: format!("Who: {who:?}."), ..refusal.to_string().into() }
}

/// The entry for a verified `identity`, unless it has to choose a name first.
fn admit(
    engine: &mut LogEngine,
    core: &Core,
    request: Incoming,
    asked: &SignOn,
    identity: Identity,
) -> Result<SignedOn, Refusal> {
    let (Incoming { msg, step, .. }, token) = (request, token_id(asked));
    let SignOns { choosing, refusals, .. } = &mut engine.services.sign_on;
    let who =
        if identity.is_nameless { &*identity.subject.id } else { &*identity.name }.to_string();
    let links = matches!(asked, SignOn::Finish { link: Some(_), .. });
    let signed = match name_for(&engine.storage, core, asked, &identity) {
        _ if !links && engine.storage.people.was_removed(&identity.subject) => Err(REMOVED.of(msg)),
        Ok(name) => entry_of(&engine.storage, core, asked.clone(), Identity { name, ..identity }),
        Err(needed) => {
            let reason = format!("{needed}; sign on in a browser first, and choose a name");
            let error = Refusal::not_allowed(reason);
            if matches!(asked, SignOn::Finish { .. }) {
                choosing.begin(token, identity, step.now);
                return Err(Refusal::new(Code::NameNeeded, needed));
            }
            Err(error)
        }
    };
    choosing.end(token);
    signed.inspect_err(|error| refusals.note(asked, rejection(error, &who), step.wall_ms))
}

/// The name of the account of `identity`. If a present account has the provider's name, it may be this person's, so there is no choice.
fn name_for(
    storage: &ReplicatedStorage,
    core: &Core,
    asked: &SignOn,
    identity: &Identity,
) -> Result<Name, Sentence> {
    let (people, given) = (&storage.people, &identity.name);
    if let Some(own) = people.name_of_subject(&identity.subject) {
        return Ok(Name::of_old(own));
    }
    let is_of_former = people.account(given).map_or(!people.is_for_newcomers(given), |it| {
        it.is_disabled
            && it.linked.as_ref().is_some_and(|it| it.subject.issuer == identity.subject.issuer)
    });
    let is_usable = !identity.is_nameless && !is_of_former;
    match asked {
        SignOn::Finish { link: Some((name, _)), .. } => Ok(name.clone()),
        _ if is_usable => Ok(given.clone()),
        SignOn::Finish { name: Some(typed), .. } | SignOn::Jwt { name: Some(typed), .. } => {
            let name: Name = typed
                .trim()
                .trim_start_matches('@')
                .parse()
                .map_err(|_| Sentence::fixed(WRONG_NAME))?;
            let is_free = people.is_for_newcomers(&name) && !core.presence.is_online(&name);
            if is_free { Ok(name) } else { Err(people.name_is_taken(&name)) }
        }
        _ if identity.is_nameless => Err(Sentence::fixed(NO_NAME)),
        _ => Err(text!(
            "a former account had your name, and {free} is free",
            free = people.free_name(given)
        )),
    }
}

fn entry_of(
    storage: &ReplicatedStorage,
    core: &Core,
    asked: SignOn,
    identity: Identity,
) -> Result<SignedOn, Refusal> {
    let token = token_id(&asked).ok_or_else(|| Refusal::invalid("it asks for no token"))?;
    let mut signed =
        SignedOn { identity, token, source: Source::Jwt, device: String::new(), link: None };
    if let SignOn::Finish { device, link, .. } = asked {
        (signed.source, signed.device) = (Source::Browser, device_name(&device));
        if let Some((name, proof)) = link {
            let proof =
                Token::parse(&proof).ok_or_else(|| Refusal::invalid("link has no token"))?;
            let now_ms = storage.log_time_ms();
            let invites = |account: &Account| account.token(&proof.id(), now_ms) == Some(true);
            let is_invitation = storage.account(&name).is_some_and(invites);
            let id = if is_invitation { proof.id() } else { link_id(core, proof.id()) };
            signed.link = Some((name, id));
        }
    }
    let most = core.config.limits.accounts_max;
    if storage.count_accounts() >= most
        && signed.link.is_none()
        && storage.people.name_of_subject(&signed.identity.subject).is_none()
    {
        let text = text!("there are {count} accounts", count = most);
        return Err(Refusal::limit_of(text, "--accounts-max"));
    }
    Ok(signed)
}
