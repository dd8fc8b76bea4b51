//! Hands one mail to the operator's SMTP server. It blocks.
//!
//! The commands are sent one by one, because a 5xx is final only for a recipient or a text. For the login or the sender it is a wrong
//! setting, and the mails must wait until that is mended.

use std::time::{Duration, UNIX_EPOCH};

use lettre::Message;
use lettre::message::Mailbox;
use lettre::message::header::{ContentTransferEncoding, ContentType, HeaderName, HeaderValue};
use lettre::transport::smtp::authentication::{Credentials, DEFAULT_MECHANISMS};
use lettre::transport::smtp::client::{SmtpConnection, TlsParameters};
use lettre::transport::smtp::extension::ClientId;
use lettre::transport::smtp::{Error, commands};

use super::{Attempt, Mailer};
use crate::domain::content::mail::{Encryption, Mail, MailSettings, SmtpServer};
use crate::server::workers::carrier::Client;

/// How long the server may be silent. Some check a mail for spam before they answer.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The most characters of a reason.
const REASON_CHARS_MAX: usize = 200;

/// Why a mail was not taken.
#[derive(Debug)]
pub(crate) enum Failure {
    /// The server takes no mail now.
    Server(String),
    /// It may take this one later.
    Later(String),
    /// It will never take this one.
    Refused(String),
}

fn reason(error: &dyn std::error::Error) -> String {
    let plain = |c: char| if c.is_ascii_graphic() { c } else { ' ' };
    error.to_string().chars().take(REASON_CHARS_MAX).map(plain).collect()
}

pub(crate) struct Smtp(MailSettings);

impl Client<Mailer> for Smtp {
    fn new(settings: &MailSettings) -> Self {
        Self(settings.clone())
    }

    fn send(&self, Attempt { mail, .. }: &Attempt) -> Result<(), Failure> {
        let settings = &self.0;
        let message = message_of(settings, mail).map_err(|it| Failure::Refused(reason(&*it)))?;
        let mut conn = begin(settings, &message).map_err(|it| Failure::Server(reason(&it)))?;
        let sent = conn
            .command(commands::Rcpt::new(message.envelope().to()[0].clone(), Vec::new()))
            .and_then(|_| conn.command(commands::Data))
            .and_then(|_| conn.message(&message.formatted()));
        // The answer to QUIT changes nothing.
        let _ = conn.set_timeout(Some(Duration::from_secs(1)));
        conn.abort();
        sent.map(drop).map_err(|it| {
            if it.is_permanent() {
                Failure::Refused(reason(&it))
            } else {
                Failure::Later(reason(&it))
            }
        })
    }
}

/// Connects, logs in, and names the sender.
fn begin(settings: &MailSettings, message: &Message) -> Result<SmtpConnection, Error> {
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
    conn.command(commands::Mail::new(message.envelope().from().cloned(), Vec::new()))?;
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
        .raw_header(header("MIME-Version", "1.0"))
        .header(ContentType::TEXT_PLAIN)
        .header(ContentTransferEncoding::QuotedPrintable);
    if let Some(url) = &mail.stop_url {
        builder = builder
            .raw_header(header("List-Unsubscribe", &format!("<{url}>")))
            .raw_header(header("List-Unsubscribe-Post", "List-Unsubscribe=One-Click"));
    }
    Ok(builder.body(mail.body.clone())?)
}
