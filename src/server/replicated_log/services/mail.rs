//! MAIL: checks the requests about e-mail. Some come without a login: a forgotten password, and the links in mails.

use std::collections::VecDeque;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use crate::domain::Token;
use crate::domain::sentence::text;
use crate::protocol::checks::check_id;
use crate::protocol::content::Role;
use crate::protocol::content::mail::{MailAnswer, MailRequest, MailStatus};
use crate::protocol::stamped_chat::as_shown;
use crate::protocol::{Event, Message, Refusal};
use crate::server::chat_state::accounts::ways_in::WayIn;
use crate::server::chat_state::mail::{Change, MailEntry, NO_LINK};
use crate::server::chat_state::{Account, Overview, People, Tag};
use crate::server::core::limits::REQUEST_WORK;
use crate::server::core::{Core, Handled, Incoming};
use crate::server::replicated_log::commands::account::operator_session;
use crate::server::replicated_log::commands::{Handler, PLAIN, must_have_account};
use crate::server::replicated_log::login::proof::must_prove;
use crate::server::replicated_log::pipeline::Answer;
use crate::server::replicated_log::queries::history::UNPACK_WORK;
use crate::server::replicated_log::{LogEngine, Step, sites};

/// The most requests for a forgotten password that a server takes within a period: from all, and from one IP address.
const FORGOT_MAX: usize = 200;
const FORGOT_OF_ONE_MAX: usize = 10;
const FORGOT_PERIOD: Duration = Duration::from_mins(10);
/// The most refusals in a status.
const REFUSALS_TOLD: usize = 5;
/// The most bytes of each text in a preview.
const PREVIEW_BYTES_MAX: usize = 400;
/// The most bytes of a text's tags that do not count towards that limit.
const PREVIEW_TAG_BYTES_MAX: usize = 1000;

pub(crate) const HANDLER: Handler = Handler { answer, ..PLAIN };

/// What this server knows about mail by itself.
#[derive(Debug, Default)]
pub(crate) struct MailNotes {
    /// From the thread `mail`: why mails wait.
    pub(crate) fault: Option<String>,
    /// From the same thread: [`MailStatus::delayed`].
    pub(crate) delayed: Vec<String>,
    /// The recent requests for a forgotten password. Each is an entry that a stranger has caused.
    forgot: VecDeque<(Instant, Option<IpAddr>)>,
}

impl MailNotes {
    fn takes_forgot(&mut self, from: Option<IpAddr>, now: Instant) -> bool {
        while self.forgot.pop_front_if(|it| now >= it.0 + FORGOT_PERIOD).is_some() {}
        let is_taken = self.forgot.len() < FORGOT_MAX
            && self.forgot.iter().filter(|it| it.1 == from).count() < FORGOT_OF_ONE_MAX;
        self.forgot.extend(is_taken.then_some((now, from)));
        is_taken
    }
}

pub(crate) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: MailRequest,
) -> Handled {
    use MailRequest as R;
    let Incoming { conn, user, msg, step, .. } = request;
    check_id(msg)?;

    core.charge(conn, REQUEST_WORK, step);
    let session = &match request.session {
        "" => operator_session(core, conn),
        session => session.into(),
    };
    let own =
        |it| must_have_account(&engine.storage, request).map(|()| MailEntry::Of(user.into(), it));

    match &asked {
        R::Set { .. } | R::Remove => must_prove(engine, core, request, WayIn::Address, user)?,
        R::Invite { name, .. } => must_prove(engine, core, request, WayIn::Link, name)?,
        _ => {}
    }
    let entry = match asked {
        R::Set { email } => own(Change::Set { email })?,
        R::Remove => own(Change::Remove)?,
        R::Collect { on } => own(Change::Collect(on))?,
        R::Test => own(Change::Test)?,
        R::Invite { name, email } => {
            let author = core.author_of(request)?;
            if request.session.is_empty() {
                core.keep_operator(request.conn, &author, request.step);
            }
            MailEntry::Of(name.into(), Change::Invite { email })
        }
        R::Delivery { name } => {
            let offered = shown(engine, core, "").offered;
            request.reply(
                core,
                Event::Mail(
                    MailAnswer { offered, ..delivery(&engine.storage.people, request, &name)? }
                        .into(),
                ),
            );
            return Ok(());
        }
        R::Preview => return preview(engine, core, request),
        R::Forgot { email } if shown(engine, core, "").offered => {
            engine.may_forward(session)?;
            let from = core.conns.get(&conn).map(|it| it.addr.ip());
            if !engine.services.mail.takes_forgot(from, step.now) {
                let text = text!("too many new passwords were asked for; try again in 10 minutes");
                return Err(Refusal::limit(text));
            }
            MailEntry::Forgot { email }
        }
        asked => {
            let Some(entry) = entry_of_link(engine, request, asked)? else {
                request.reply(core, Event::Mail(shown(engine, core, request.session).into()));
                return Ok(());
            };
            entry
        }
    };
    if !request.session.is_empty() {
        core.may_write(session, step)?;
    }
    let request = Incoming { session, ..request };
    engine.submit_change(core, request, session, request.entry(&entry))
}

/// The entry for the link in a mail. `None` if `asked` would change nothing, so that a link cannot fill the log.
fn entry_of_link(
    engine: &mut LogEngine,
    request: Incoming,
    asked: MailRequest,
) -> Handled<Option<MailEntry>> {
    let stops = matches!(asked, MailRequest::Stop { .. });
    let (MailRequest::Confirm { name, secret } | MailRequest::Stop { name, secret }) = asked else {
        return Ok(None);
    };
    engine.must_be_current(&request.conn.to_string(), request.msg)?;
    sites::must_be_at_home(engine, Incoming { user: &name, ..request })?;
    let mailbox = engine.storage.account(&name).and_then(|it| it.mail.as_ref());
    let change = match mailbox.zip(Token::parse(&secret.0).map(|it| it.id())) {
        Some((it, id)) if stops && it.stop_token().is_some_and(|it| it.id() == id) => {
            it.collects().then_some(Change::Collect(false))
        }
        Some((it, id)) if !stops && it.has_link(id, engine.storage.log_time_ms()) => {
            (!it.is_confirmed()).then_some(Change::Confirm(id))
        }
        _ => return Err(NO_LINK.of(request.msg)),
    };
    Ok(change.map(|it| MailEntry::Of(name.into(), it)))
}

fn preview(engine: &mut LogEngine, core: &mut Core, request: Incoming) -> Handled {
    must_have_account(&engine.storage, request)?;
    let unread = Overview(&engine.storage).unread_for_mail(request.user, u64::MAX);
    let unread = unread.map_err(|_| engine.blocks.wait(request))?;
    let short = |msg: &Message| {
        let text = msg.content.text();
        // The tag of a server's notice can be longer than its words.
        let tags = msg.post().tag_bytes().min(PREVIEW_TAG_BYTES_MAX);
        let content = text[..text.floor_char_boundary(tags + PREVIEW_BYTES_MAX)].into();
        Message { content, ..as_shown(msg) }
    };
    let messages = unread.iter().map(short).collect();
    request.reply(
        core,
        Event::Mail(MailAnswer { messages, ..shown(engine, core, request.session) }.into()),
    );
    core.charge(request.conn, unread.len() as u64 * UNPACK_WORK, request.step);
    Ok(())
}

fn delivery(people: &People, request: Incoming, name: &str) -> Handled<MailAnswer> {
    people.must_be(Role::Admin, request.session).map_err(|denial| denial.of(request.msg))?;
    // The refusal may quote the address, which only its owner sees once the invitation is used.
    let invited = people.account(name).filter(|account| !account.has_owner());
    let refusal = invited.and_then(|account| account.own_address()?.refusal.clone());
    Ok(MailAnswer { queued: has_queued_mail(invited), refusal, ..MailAnswer::default() })
}

fn has_queued_mail(account: Option<&Account>) -> bool {
    account
        .and_then(|account| account.mail.as_ref())
        .is_some_and(|mailbox| !mailbox.owed.is_empty())
}

fn shown(engine: &LogEngine, core: &Core, session: &str) -> MailAnswer {
    let people = &engine.storage.people;
    let account = people.account(people.account_of(session).0);
    MailAnswer {
        offered: matches!(engine.services.settings.mail(core), Ok(Some(_))),
        own: account.and_then(|account| account.own_address().cloned()),
        queued: has_queued_mail(account),
        unproven: account.is_some_and(Account::has_unproven_address),
        ..MailAnswer::default()
    }
}

fn answer(engine: &mut LogEngine, core: &mut Core, answer: &Answer, step: &Step) {
    let id = &answer.entry.message_id;
    let is_awaited = answer.entry.sender_id.is_empty() || answer.is_connected(core);
    if is_awaited && !answer.refuse(core, id, step) {
        let told = shown(engine, core, answer.session());
        core.answer(answer.conn, id, Event::Mail(told.into()), step);
    }
}

/// How mail fares, if it is turned on and this server leads.
pub(crate) fn status(engine: &LogEngine, core: &Core) -> Option<MailStatus> {
    let server = smtp_server(engine, core)?;
    let tagged = |tag| engine.storage.people.accounts().tagged(&tag);
    let settled = tagged(Tag::RefusedMail).filter(|(_, account)| !has_queued_mail(Some(account)));
    let refusals =
        settled.filter_map(|(name, it)| Some((name, it.own_address()?.refusal.as_ref()?)));
    let refusals: Vec<_> = refusals.collect();
    Some(MailStatus {
        server,
        waiting: tagged(Tag::QueuedMail)
            .filter_map(|it| it.1.mail.as_ref())
            .map(|mailbox| mailbox.count_letters())
            .sum(),
        fault: engine.services.mail.fault.clone(),
        delayed: engine.services.mail.delayed.clone(),
        refused: refusals.len(),
        refusals: refusals
            .iter()
            .take(REFUSALS_TOLD)
            .map(|it| (it.0.to_string(), it.1.clone()))
            .collect(),
    })
}

/// Whether sending fails, or `None` if this server sends no mail. Unlike [`status`], this reads no accounts.
pub(crate) fn fails(engine: &LogEngine, core: &Core) -> Option<bool> {
    smtp_server(engine, core).map(|_| engine.services.mail.fault.is_some())
}

/// The mail server that this server uses. Only the leader sends mail.
fn smtp_server(engine: &LogEngine, core: &Core) -> Option<String> {
    engine.log.leader().filter(|leader| *leader == core.server_id)?;
    Some(engine.services.settings.mail(core).ok()??.server.to_string())
}
