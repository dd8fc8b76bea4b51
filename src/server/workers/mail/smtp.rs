//! Hands mails to the operator's SMTP server, several on one connection. It blocks.

use std::time::{Duration, UNIX_EPOCH};

use lettre::Message;
use lettre::message::Mailbox;
use lettre::message::header::{ContentTransferEncoding, ContentType, HeaderName, HeaderValue};
use lettre::transport::smtp::authentication::{Credentials, DEFAULT_MECHANISMS};
use lettre::transport::smtp::client::{SmtpConnection, TlsParameters};
use lettre::transport::smtp::extension::ClientId;
use lettre::transport::smtp::{Error, commands};
use parking_lot::Mutex;

use super::schedule::{Setback, SmtpFailure, SmtpStep};
use super::{Mailer, Request};
use crate::protocol::content::mail::{Encryption, Mail, MailSettings, SmtpServer};
use crate::server::workers::carrier::Client;

/// How long the server may be silent.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The same after the text of a mail (RFC 5321, 4.5.3.2.6). An earlier repeat could deliver the mail twice.
const TEXT_TIMEOUT: Duration = Duration::from_mins(10);
/// The most attempts on one connection. Exim holds further mails until its next queue run, and Postfix slows down after ten errors.
const ATTEMPTS_MAX: usize = 10;
/// The most characters of a reason.
const REASON_CHARS_MAX: usize = 200;

/// See the module.
pub(crate) struct Smtp {
    settings: MailSettings,
    /// The connection between two mails, and the number of its attempts. A request takes it out.
    idle: Mutex<(Option<SmtpConnection>, usize)>,
}

fn refusal(step: SmtpStep, code: Option<u16>, error: &dyn std::error::Error) -> SmtpFailure {
    let plain = |c: char| if c.is_ascii_graphic() { c } else { ' ' };
    SmtpFailure {
        step,
        code,
        reason: error.to_string().chars().take(REASON_CHARS_MAX).map(plain).collect(),
    }
}

fn close(mut conn: SmtpConnection) {
    // The answer to QUIT changes nothing.
    let _ = conn.set_timeout(Some(Duration::from_secs(1)));
    conn.abort();
}

impl Client<Mailer> for Smtp {
    fn new(settings: &MailSettings) -> Self {
        Self { settings: settings.clone(), idle: Mutex::default() }
    }

    fn send(&self, request: &Request) -> Result<(), SmtpFailure> {
        let (mut kept, earlier) = std::mem::take(&mut *self.idle.lock());
        let Request::Send(attempt) = request else {
            kept.into_iter().for_each(close);
            return Ok(());
        };
        let sent = self.hand_over(&mut kept, &attempt.mail);
        // The next attempt logs in anew, because the operator may have changed the server meanwhile.
        let is_broken = sent.as_ref().is_err_and(|failure| failure.setback() == Setback::Outage);
        if is_broken || earlier + 1 == ATTEMPTS_MAX {
            kept.into_iter().for_each(close);
        } else {
            *self.idle.lock() = (kept, earlier + 1);
        }
        sent
    }
}

impl Smtp {
    /// Uses the `kept` connection, unless the server has closed it.
    fn hand_over(&self, kept: &mut Option<SmtpConnection>, mail: &Mail) -> Result<(), SmtpFailure> {
        let at = |step| move |error: Error| refusal(step, error.status().map(u16::from), &error);
        let message = message_of(&self.settings, mail)
            .map_err(|error| refusal(SmtpStep::Compose, None, &*error))?;
        let reusable =
            kept.take().and_then(|mut conn| conn.command(commands::Rset).is_ok().then_some(conn));
        let conn = kept.insert(
            reusable.map_or_else(|| log_in(&self.settings), Ok).map_err(at(SmtpStep::Session))?,
        );
        let envelope = message.envelope();
        conn.command(commands::Mail::new(envelope.from().cloned(), Vec::new()))
            .map_err(at(SmtpStep::Session))?;
        conn.command(commands::Rcpt::new(envelope.to()[0].clone(), Vec::new()))
            .map_err(at(SmtpStep::Recipient))?;
        conn.command(commands::Data).map_err(at(SmtpStep::Text))?;
        let _ = conn.set_timeout(Some(TEXT_TIMEOUT));
        let sent = conn.message(&message.formatted());
        let _ = conn.set_timeout(Some(TIMEOUT));
        sent.map(drop).map_err(at(SmtpStep::Text))
    }
}

fn log_in(settings: &MailSettings) -> Result<SmtpConnection, Error> {
    let SmtpServer { encryption, host, port } = &settings.server;
    let own = ClientId::Domain(settings.from.domain().into());
    let tls = || TlsParameters::new(host.clone());
    let at_once = (*encryption == Encryption::Tls).then(tls).transpose()?;
    let mut conn =
        SmtpConnection::connect((&**host, *port), Some(TIMEOUT), &own, at_once.as_ref(), None)?;
    if *encryption == Encryption::StartTls {
        conn.starttls(&tls()?, &own)?;
    }
    if let Some((user, password)) = &settings.login {
        conn.auth(DEFAULT_MECHANISMS, &Credentials::new(user.clone(), password.0.clone()))?;
    }
    Ok(conn)
}

fn message_of(settings: &MailSettings, mail: &Mail) -> Result<Message, Box<dyn std::error::Error>> {
    let header =
        |name, text: &str| HeaderValue::new(HeaderName::new_from_ascii_str(name), text.into());
    // A reader would decode `=?…?=`, also to a line break.
    let literal = |text: &str| text.replace("=?", "= ?");
    let mut builder = Message::builder()
        .message_id(Some(format!("<{}@{}>", mail.id, settings.from.domain())))
        .date(UNIX_EPOCH + Duration::from_millis(mail.ms))
        .from(Mailbox::new(Some(literal(&mail.team)), settings.from.as_str().parse()?))
        .to(Mailbox::new(None, mail.to.as_str().parse()?))
        .subject(literal(&mail.subject))
        .raw_header(header("Auto-Submitted", "auto-generated"))
        .raw_header(header("Content-Language", &mail.language))
        .raw_header(header("MIME-Version", "1.0"))
        .header(ContentType::TEXT_PLAIN)
        .header(ContentTransferEncoding::QuotedPrintable);
    // RFC 8058 allows only https.
    if let Some(url) = mail.stop_url.as_ref().filter(|url| url.starts_with("https:")) {
        builder = builder
            .raw_header(header("List-Unsubscribe", &format!("<{url}>")))
            .raw_header(header("List-Unsubscribe-Post", "List-Unsubscribe=One-Click"));
    }
    Ok(builder.body(mail.body.clone())?)
}
