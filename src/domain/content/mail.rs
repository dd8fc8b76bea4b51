//! MAIL: what people, admins and operators ask about e-mail, and the settings with which it is sent.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::settings::Text;
use crate::domain::Message;
use crate::domain::host_name::{ascii_host, fits_context};
use crate::domain::ids::Name;

/// The longest address, and its longest part before the `@`, in bytes (RFC 5321).
const ADDRESS_BYTES_MAX: usize = 254;
const LOCAL_BYTES_MAX: usize = 64;
/// The path of the links that end the collected mails. A user name and a secret follow it.
pub(crate) const STOP_PATH: &str = "/mail/stop/";

/// An e-mail address in ASCII. It has nothing that needs quotes in a header or in a command of SMTP.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Email(String);

impl Email {
    /// Parses one address, also as a mail program or a page copies it: `Anna Berg <anna@example.org>`, or `mailto:anna@example.org`.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let text = bare_address(text)?;
        let (local, domain) = text.split_once('@').unwrap_or_default();
        let domain = ascii_host(domain).unwrap_or_default();
        let is_word = |word: &str, more: &str| {
            !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || more.contains(c))
        };
        let is_label = |it: &str| is_word(it, "-") && it.len() < 64 && it.trim_matches('-') == it;
        if local.len() + 1 + domain.len() > ADDRESS_BYTES_MAX
            || local.len() > LOCAL_BYTES_MAX
            || !local.split('.').all(|it| is_word(it, "#$&'*+-/=^_`{}~"))
            || !domain.split('.').all(is_label)
        {
            return Err(format!(
                "an e-mail address looks like anna@example.org, has only ASCII characters before its @, and at most {ADDRESS_BYTES_MAX} in all"
            ));
        }
        Ok(Self(format!("{local}@{}", domain.to_ascii_lowercase())))
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }

    pub(crate) fn domain(&self) -> &str {
        self.0.split_once('@').unwrap_or_default().1
    }
}

/// The address in `text`, without a name, a scheme, invisible characters or the separator of a list.
fn bare_address(text: &str) -> Result<String, String> {
    let is_invisible = |c| matches!(c, '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}');
    let kept = text.char_indices().filter(|(at, c)| !is_invisible(*c) || fits_context(text, *at));
    let text: String = kept.map(|(_, c)| c).collect();
    let text = text.trim().trim_end_matches([',', ';']).trim_end();
    let (name, address) =
        text.strip_suffix('>').and_then(|text| text.rsplit_once('<')).unwrap_or(("", text));
    let address = address.trim();
    let has_scheme =
        address.get(.."mailto:".len()).is_some_and(|start| start.eq_ignore_ascii_case("mailto:"));
    let address = if has_scheme { address["mailto:".len()..].trim_start() } else { address };
    // Some programs repeat the address as the name.
    if address.matches('@').count() > 1 || name.replace(address, "").contains('@') {
        return Err("give one e-mail address, and not several".into());
    }
    let without_subject =
        address.split_once('?').filter(|_| has_scheme).map(|(address, _)| address);
    Ok(without_subject.unwrap_or(address).into())
}

impl TryFrom<String> for Email {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        Self::parse(&text)
    }
}

/// A request. The last four need no login.
#[derive(Debug, Serialize, Deserialize)]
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
        secret: Text,
    },
    Stop {
        name: Name,
        secret: Text,
    },
}

/// The answer to each. Without a login it has only `offered`.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct MailAnswer {
    /// Whether this chat sends mail.
    pub(crate) offered: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) own: Option<OwnAddress>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) messages: Vec<Message>,
    /// Whether a mail to that account has yet to be handed to the mail server.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) queued: bool,
    /// Whether the own address is confirmed, but loses that with the next new password or linked sign-on.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) unproven: bool,
    /// For an admin: why the invitation was refused or given up.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) refusal: Option<String>,
}

/// An address as its owner sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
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
    pub(crate) login: Option<(String, Text)>,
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_one_plain_word() {
        assert_eq!(Email::parse(" A.o'b+c@Example.ORG\n").unwrap().0, "A.o'b+c@example.org");
        let wrong = "|a|@b|a@|a@b@c|a b@c|a@b\r\nBcc: c|<a@b|a@b,c|a..b@c|a@-b|é@b|a%b@c";
        let long = [format!("{}@b", "a".repeat(65)), format!("a@{}b", "b.".repeat(126))];
        for text in wrong.split('|').chain(long.iter().map(String::as_str)) {
            assert!(Email::parse(text).is_err(), "{text:?}");
        }
    }

    #[test]
    fn a_domain_keeps_the_signs_that_its_language_needs() {
        for (typed, domain) in [
            ("\u{645}\u{6cc}\u{200c}\u{631}\u{648}", "xn--wgb3bk04c632h"),
            ("col·legi", "xn--collegi-xma"),
            ("ア・イ", "xn--ccke4x"),
            ("a\u{200c}b", "ab"),
        ] {
            assert_eq!(Email::parse(&format!("a@{typed}")).unwrap().domain(), domain);
        }
        assert!(Email::parse("a@a·b").is_err() && Email::parse("a@a・b").is_err());
    }

    #[test]
    fn an_address_is_taken_as_it_is_pasted() {
        for pasted in [
            "Anna Berg <anna@example.org>",
            "\"Berg, Anna\" <anna@Example.org>;",
            "anna@example.org <anna@example.org>",
            "<anna@example.org>",
            "MAILTO:anna@example.org?subject=Hello",
            "\u{202a}anna@example.org\u{200b} ",
        ] {
            assert_eq!(Email::parse(pasted).unwrap().as_str(), "anna@example.org", "{pasted}");
        }
        assert_eq!(Email::parse("erin@müller.example").unwrap().domain(), "xn--mller-kva.example");
        for several in [
            "a@example.org, b@example.org",
            "A <a@example.org>; B <b@example.org>",
            "a@example.org B <b@example.org>",
        ] {
            assert!(Email::parse(several).unwrap_err().contains("several"), "{several}");
        }
    }
}
