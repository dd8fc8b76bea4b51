//! MAIL: what people, admins and operators ask about e-mail, and the settings with which it is sent.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::domain::SecretText;
use crate::domain::email::Email;
use crate::domain::ids::Name;
use crate::protocol::Message;

/// The path of the links that end the collected mails. A user name and a secret follow it.
pub(crate) const STOP_PATH: &str = "/mail/stop/";

/// A request. The last four need no login.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum MailRequest {
    /// Sets the own address, and asks for the mail that confirms it.
    Set {
        email: Email,
    },
    Remove,
    /// Turns the collected mails on or off.
    Collect {
        on: bool,
    },
    Test,
    /// Asks for the messages that the next collected mail would have.
    Preview,
    /// An admin or an operator invites the owner of an account that has no password.
    Invite {
        name: Name,
        email: Email,
    },
    /// An admin asks what has become of that invitation.
    Delivery {
        name: Name,
    },
    Show,
    Forgot {
        email: Email,
    },
    Confirm {
        name: Name,
        secret: SecretText,
    },
    Stop {
        name: Name,
        secret: SecretText,
    },
}

/// The answer to each. Without a login it has only `offered`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(default)]
pub(crate) struct MailAnswer {
    /// Whether this chat sends mail.
    pub(crate) offered: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) own: Option<OwnAddress>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) messages: Vec<Message>,
    /// Whether a mail to that account has yet to be handed to the mail server.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) queued: bool,
    /// Whether the own address is confirmed, but loses that with the next new password or linked sign-on.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) unproven: bool,
    /// For an admin: why the invitation was refused or given up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) refusal: Option<String>,
}

/// An address as its owner sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct OwnAddress {
    pub(crate) email: Email,
    pub(crate) confirmed: bool,
    pub(crate) collects: bool,
    /// Why the last mail to it was refused or given up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) refusal: Option<String>,
}

/// How mail fares, as the leader tells an operator.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct MailStatus {
    pub(crate) server: String,
    pub(crate) waiting: usize,
    /// Why they wait.
    pub(crate) fault: Option<String>,
    /// Some of the mails that a failure delays, each with the reason.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) delayed: Vec<String>,
    /// The number of accounts whose last mail was given up, and some of them with the reason.
    pub(crate) refused: usize,
    pub(crate) refusals: Vec<(String, String)>,
}

/// How a connection to the mail server is encrypted. The names are the schemes of `smtp-server`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display, strum::EnumString)]
pub(crate) enum Encryption {
    #[strum(serialize = "smtp")]
    StartTls,
    #[strum(serialize = "smtps")]
    Tls,
    #[strum(serialize = "plain")]
    Plain,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SmtpServer {
    pub(crate) encryption: Encryption,
    /// An IPv6 address has no brackets.
    pub(crate) host: String,
    pub(crate) port: u16,
}

impl fmt::Display for SmtpServer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { encryption, host, port } = self;
        let (open, close) = if host.contains(':') { ("[", "]") } else { ("", "") };
        write!(f, "{encryption}://{open}{host}{close}:{port}")
    }
}

/// The settings of a chat that sends mail.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MailSettings {
    pub(crate) server: SmtpServer,
    /// The user and the password.
    pub(crate) login: Option<(String, SecretText)>,
    pub(crate) from: Email,
    /// How long a message stays unread before it causes a mail.
    pub(crate) after: Duration,
    /// With a slash at its end.
    pub(crate) chat_url: String,
}

/// A mail in plain text, ready to be sent. It has no `Debug`, because its links are secrets.
pub(crate) struct Mail {
    /// The part of its `Message-ID` before the `@`.
    pub(crate) id: String,
    pub(crate) ms: u64,
    pub(crate) team: String,
    pub(crate) to: Email,
    /// The tag of the language of its subject and body.
    pub(crate) language: String,
    pub(crate) subject: String,
    pub(crate) body: String,
    pub(crate) stop_url: Option<String>,
}
