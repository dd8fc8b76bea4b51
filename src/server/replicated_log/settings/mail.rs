//! The settings for mail. Only the chat has them, and no machine: a flag would also let a rehearsal send.

use std::net::IpAddr;
use std::time::Duration;

use crate::domain::SecretText;
use crate::domain::email::Email;
use crate::domain::input::address::TypedAddress;
use crate::domain::input::{has_unit_m, keyword, trim};
use crate::protocol::content::mail::{Encryption, MailSettings, SmtpServer};
use crate::protocol::content::settings::NONE;
use crate::server::settings::{Retain, parse_age};

const AFTER: Duration = Duration::from_mins(15);
/// The longest host, user and password, in bytes.
const BYTES_MAX: usize = 1024;

/// See the module.
#[derive(Clone, Debug, Default)]
pub(super) struct MailRules {
    server: Option<SmtpServer>,
    user: Option<String>,
    password: Option<SecretText>,
    from: Option<Email>,
    after: Option<Duration>,
}

fn smtp_server(text: &str) -> Result<SmtpServer, String> {
    const WRONG: &str = "is none of: HOST:PORT, smtps://HOST:PORT, plain://localhost:PORT";
    let (scheme, rest) = text.split_once("://").unwrap_or(("", text));
    let TypedAddress { host, port, .. } = TypedAddress::parse(rest).or(Err(WRONG))?;
    let host = host.trim_matches(['[', ']']).to_ascii_lowercase();
    if rest.contains("://") || port == Some(0) || host.contains('%') {
        return Err(WRONG.into());
    }
    let encryption = match (scheme, port) {
        ("", Some(465)) => Encryption::Tls,
        ("", _) => Encryption::StartTls,
        _ => keyword(scheme).parse().or(Err(WRONG))?,
    };
    let is_local = host == "localhost" || host.parse().is_ok_and(|it: IpAddr| it.is_loopback());
    let usual = match encryption {
        Encryption::StartTls => 587,
        Encryption::Tls => 465,
        Encryption::Plain if is_local => 25,
        Encryption::Plain => return Err("needs TLS, because it is on another machine".into()),
    };
    Ok(SmtpServer { encryption, host, port: port.unwrap_or(usual) })
}

impl MailRules {
    /// Like [`Rules::set`](super::Rules::set).
    pub(super) fn set(&mut self, name: &str, text: &str) -> Result<(), String> {
        let given = Some(text).filter(|it| *it != NONE);
        match name {
            "smtp-server" => self.server = given.map(smtp_server).transpose()?,
            "smtp-user" => self.user = given.map(String::from),
            "smtp-password-file" if text.contains('\n') => {
                return Err("has several lines; it must have the password alone".into());
            }
            "smtp-password-file" => self.password = given.map(|it| SecretText(it.into())),
            "mail-from" => self.from = given.map(Email::parse).transpose()?,
            // Nobody means months here.
            "mail-after" if has_unit_m(text) => {
                self.after = Some(parse_age(&format!("{}in", trim(text)))?);
            }
            "mail-after" => self.after = Some(parse_age(text)?),
            _ => {}
        }
        Ok(())
    }

    pub(super) fn texts(&self) -> [(&'static str, String); 5] {
        [
            ("smtp-server", self.server.as_ref().map(SmtpServer::to_string)),
            ("smtp-user", self.user.clone()),
            ("smtp-password-file", self.password.clone().map(|it| it.0)),
            ("mail-from", self.from.as_ref().map(|it| it.as_str().into())),
            ("mail-after", Some(Retain::Age(self.after.unwrap_or(AFTER)).to_string())),
        ]
        .map(|(name, text)| (name, text.unwrap_or_else(|| NONE.into())))
    }

    /// `None` if mail is turned off. The error says what does not fit, and has no secret.
    pub(super) fn complete(self, chat_url: Option<String>) -> Result<Option<MailSettings>, String> {
        if let Some((name, _)) = self.texts().iter().find(|it| it.1.len() > BYTES_MAX) {
            return Err(format!("{name} has more than {BYTES_MAX} bytes"));
        }
        let Some(server) = self.server else { return Ok(None) };
        if cfg!(not(feature = "mail")) {
            return Err("this server was built without the feature mail".into());
        }
        if self.user.is_some() != self.password.is_some() {
            return Err(
                "smtp-user and smtp-password-file need each other: set both, or neither".into()
            );
        }
        Ok(Some(MailSettings {
            server,
            login: self.user.zip(self.password),
            from: self.from.ok_or("smtp-server needs mail-from, the address of the sender")?,
            after: self.after.unwrap_or(AFTER),
            chat_url: chat_url.ok_or("smtp-server needs chat-url, for the links in mails")?,
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_server_on_this_machine_goes_without_tls() {
        for (typed, stored) in [
            ("Mail.example.org", "smtp://mail.example.org:587"),
            ("mail.example.org:465", "smtps://mail.example.org:465"),
            ("plain://[::1]", "plain://[::1]:25"),
        ] {
            assert_eq!(smtp_server(typed).unwrap().to_string(), stored);
            assert_eq!(smtp_server(typed), smtp_server(stored));
        }
        for wrong in ["", "plain://example.org", "https://a", "smtp://a:b@c", "a:0", "a b"] {
            assert!(smtp_server(wrong).is_err(), "{wrong}");
        }
    }
}
