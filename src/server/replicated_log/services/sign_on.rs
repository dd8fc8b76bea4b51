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
use serde_json::json;

use crate::domain::content::login::{SignOn, SignOnStatus};
use crate::domain::provider::{Identity, Verdict};
use crate::domain::request_checks::invalid;
use crate::domain::{Kind, Message, RequestError, Token, TokenId};
use crate::fairness::source_of;
use crate::network::ConnId;
use crate::server::chat_state::Denial;
use crate::server::chat_state::accounts::logins::{LoginEntry, SignedOn, Source};
use crate::server::core::{Blocked, Core, Handled, Request, not_ready};
use crate::server::replicated_log::commands::account::operator_session;
use crate::server::replicated_log::commands::own_login::device_name;
use crate::server::replicated_log::login::validity::token_time_ms;
use crate::server::replicated_log::pipeline::Answer;
use crate::server::replicated_log::{LogEngine, ReplicatedStorage, Step};

/// The most jobs at a time, in all and from one address. Browsers and JWTs count apart, because only browsers wait for a provider that hangs.
const JOBS_MAX: usize = 32;
const OF_SOURCE_MAX: usize = 8;
/// How long a request waits for the provider and the log together.
const WAIT_MAX: Duration = Duration::from_secs(30);

/// A request for a thread, with its number.
pub(crate) type Job = (u64, SignOn);

#[derive(Clone, Debug)]
enum Stage {
    Waiting,
    Judged(Verdict),
    Applied(Option<Denial>),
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
}

impl SignOns {
    pub(crate) fn status(&self, core: &Core) -> Option<SignOnStatus> {
        let status = SignOnStatus {
            passwords: core.limits.passwords,
            issuer: core.limits.provider.as_ref().map(|it| it.issuer.clone()),
            problem: self.problem.clone(),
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
    pub(crate) fn applied(&mut self, answer: &Answer, step: &Step) {
        let number = answer.entry.message_id.parse().unwrap_or_default();
        self.advance(answer.conn, number, Stage::Applied(answer.applied.refusal()), step);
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
    request: Request,
    asked: SignOn,
) -> Handled {
    let Request { conn, msg, step, .. } = request;
    let message_id = msg.message_id.clone();
    let refused = |reason| RequestError::NotAllowed { message_id: message_id.clone(), reason };
    let failed = |reason| RequestError::NotReady { message_id: message_id.clone(), reason };
    if engine.services.sign_on.jobs.is_none() {
        return Err(refused("this server has no identity provider (--oidc-issuer)".into()).into());
    }
    let key = (message_id.clone(), token_id(&asked));
    let known = engine.services.sign_on.by_conn.remove(&conn).filter(|it| it.request == key);
    let number = match known.map(|it| (it.number, it.stage)) {
        None => {
            // Another server may have made the token, and died before its answer.
            engine.must_be_current(&conn.to_string(), msg)?;
            if grant(&engine.storage, core, request, &asked).is_some() {
                return Ok(());
            }
            let busy = || not_ready(&message_id, "too many logins wait for the identity provider");
            engine.services.sign_on.start(core, conn, asked).ok_or_else(busy)?
        }
        Some((number, Stage::Waiting)) => number,
        Some((_, Stage::Judged(Verdict::Redirect { url, state }))) => {
            request.reply(core, &json!({ "kind": "begun", "url": url, "state": state }));
            return Ok(());
        }
        Some((_, Stage::Judged(Verdict::Refused(reason)))) => return Err(refused(reason).into()),
        Some((_, Stage::Judged(Verdict::Failed(reason)))) => {
            return Err(Blocked::RefuseBecause(failed(String::new()), reason));
        }
        Some((number, Stage::Judged(Verdict::Known(identity)))) => {
            let signed =
                LoginEntry::SignedOn(entry_of(&engine.storage, core, msg, asked, identity)?);
            let entry = Message::of(Kind::Login, "").with_id(number.to_string());
            engine.forward(conn, &operator_session(core, conn), entry.with_content(&signed), step);
            number
        }
        Some((_, Stage::Applied(Some(denial)))) => {
            return Err(denial.to_error(&message_id, msg).into());
        }
        Some((_, Stage::Applied(None))) => {
            let ended = || refused("the login has ended already".into()).into();
            return grant(&engine.storage, core, request, &asked).ok_or_else(ended);
        }
    };
    let attempt = Attempt { number, request: key, stage: Stage::Waiting };
    engine.services.sign_on.by_conn.insert(conn, attempt);
    Err(Blocked::WaitForAnswer(failed("the sign-on takes too long".into()), WAIT_MAX))
}

/// The id under which the servers know the token of `asked`.
fn token_id(asked: &SignOn) -> Option<TokenId> {
    let id = asked.token()?.id();
    Some(if matches!(asked, SignOn::Jwt { .. }) { id } else { id.lasting() })
}

/// Answers with the token of `asked`, if an account has it.
fn grant(storage: &ReplicatedStorage, core: &Core, request: Request, asked: &SignOn) -> Option<()> {
    let name =
        storage.people.signed_on_with(token_id(asked)?, token_time_ms(storage, request.step))?;
    let token = asked.token()?.reveal();
    request.reply(core, &json!({ "kind": "granted", "name": name, "token": token }));
    Some(())
}

fn entry_of(
    storage: &ReplicatedStorage,
    core: &Core,
    msg: &Message,
    asked: SignOn,
    identity: Identity,
) -> Result<SignedOn, RequestError> {
    let token = token_id(&asked).ok_or_else(|| invalid(msg, "it asks for no token"))?;
    let mut signed =
        SignedOn { identity, token, source: Source::Jwt, device: String::new(), link: None };
    if let SignOn::Finish { device, link, .. } = asked {
        (signed.source, signed.device) = (Source::Browser, device_name(&device));
        if let Some((name, proof)) = link {
            let proof = Token::parse(&proof).ok_or_else(|| invalid(msg, "link has no token"))?;
            signed.link = Some((name, proof.id()));
        }
    }
    let most = core.config.limits.accounts_max;
    if storage.count_accounts() >= most
        && signed.link.is_none()
        && storage.people.name_of_subject(&signed.identity.subject).is_none()
    {
        let reason = format!("there are {most} accounts (--accounts-max)");
        return Err(RequestError::LimitReached { message_id: msg.message_id.clone(), reason });
    }
    Ok(signed)
}
