//! What the mails say. They are plain text, and what people have written has a line to itself only after a `>`.

use std::fmt::Write as _;

use super::unread::MESSAGES_MAX;
use super::{Letter, Purpose};
use crate::domain::Key;
use crate::domain::ids::partner;
use crate::domain::visible::visible;
use crate::protocol::Message;
use crate::protocol::content::mail::{Mail, STOP_PATH};
use crate::server::chat_state::Overview;
use crate::server::chat_state::store::Read;
use crate::system::languages::{Language, Values};

fn one_line(text: &str) -> String {
    visible(&text.split_whitespace().collect::<Vec<_>>().join(" ")).to_string()
}

/// `line` with the direction of `language`. Plain text has none, so a mail program goes by the first letter of each line, or by this mark.
fn directed(language: &Language, line: String) -> String {
    if language.is_right_to_left() { format!("\u{200f}{line}") } else { line }
}

/// The subject of a mail, and its paragraphs before and after the link. `None` for a collected mail.
fn wording(
    purpose: Purpose,
    language: &Language,
    values: Values,
) -> Option<(String, Vec<String>, Option<String>)> {
    Some(match purpose {
        Purpose::Invitation => (
            language.translate("You are invited to {{team}}", values),
            vec![language.translate(
                "You are invited to the chat of {{team}}. Your user name is {{user}}. Join here:",
                values,
            )],
            Some(language.translate("The link works once, within 7 days.", values)),
        ),
        Purpose::Reset => (
            language.translate("Choose a new password for {{team}}", values),
            vec![language.translate(
                "Somebody has asked for a new password for your account {{user}} at {{team}}. Choose it here:",
                values,
            )],
            Some(language.translate(
                "The link works once, within an hour. If you do nothing, your password stays as it is.",
                values,
            )),
        ),
        Purpose::Confirmation => (
            language.translate("Confirm your address for {{team}}", values),
            vec![language.translate(
                "The account {{user}} at {{team}} wants mail at this address. If it is your account, confirm that here:",
                values,
            )],
            Some(language.translate(
                "The link works for 7 days. If it is not your account, do nothing.",
                values,
            )),
        ),
        Purpose::Test => (
            language.translate("Test mail from {{team}}", values),
            vec![language.translate("Mail for your account {{user}} arrives at this address.", values)],
            None,
        ),
        Purpose::Notice => (
            language.translate("Your address at {{team}} was changed", values),
            vec![
                language.translate(
                    "The account {{user}} at {{team}} no longer has this e-mail address.",
                    values,
                ),
                language.translate(
                    "If you did not change it, somebody knows your password. Ask an admin to reset the password at once.",
                    values,
                ),
            ],
            None,
        ),
        Purpose::Unread => return None,
    })
}

/// The subject of a collected mail with `count` messages. `None` if it has none.
fn subject_of_unread(count: usize, language: &Language, values: Values) -> Option<String> {
    match count {
        0 => None,
        MESSAGES_MAX => Some(language.translate_plural(
            [
                "Your newest {{count}} unread message at {{team}}",
                "Your newest {{count}} unread messages at {{team}}",
            ],
            count,
            values,
        )),
        _ => Some(language.translate_plural(
            ["{{count}} unread message at {{team}}", "{{count}} unread messages at {{team}}"],
            count,
            values,
        )),
    }
}

impl Overview<'_> {
    /// The mail for a `letter` to `user` that has begun, with links to the page at `url`. `None` if there is nothing to say.
    pub(crate) fn mail_for(
        self,
        (user, letter): (&str, &Letter),
        url: &str,
        key: Option<&Key>,
    ) -> Read<Option<Mail>> {
        let language = self.0.people.language_for(user);
        let unread = match letter.purpose {
            Purpose::Unread => self.unread_for_mail(user, letter.ms)?,
            _ => Vec::new(),
        };
        let unread: Read<Vec<String>> =
            unread.iter().map(|msg| self.quote(user, msg, url, &language)).collect();
        Ok(self.compose((user, letter), &unread?, url, key, &language))
    }

    fn compose(
        self,
        (user, letter): (&str, &Letter),
        unread: &[String],
        url: &str,
        key: Option<&Key>,
        language: &Language,
    ) -> Option<Mail> {
        let mailbox = self.0.people.account(user)?.mail.as_ref()?;
        let team = Some(self.0.people.team_name()).filter(|it| !it.is_empty());
        let team = one_line(team.unwrap_or("Roundtable"));
        let values = [("team", &*team), ("user", user)];
        let secret = letter.token(key).map_or_default(|it| it.reveal());
        let link = match letter.purpose {
            Purpose::Invitation | Purpose::Reset => format!("{url}#invitation={user}:{secret}"),
            Purpose::Confirmation => format!("{url}#mail=confirm:{user}:{secret}"),
            Purpose::Test | Purpose::Notice => url.into(),
            Purpose::Unread => {
                let (page, secret) = (url.trim_end_matches('/'), mailbox.stop_token()?.reveal());
                format!("{page}{STOP_PATH}{user}/{secret}")
            }
        };
        let stop_url = (letter.purpose == Purpose::Unread).then(|| link.clone());
        let line = |text| directed(language, text);
        let (subject, body) =
            if let Some((subject, before, after)) = wording(letter.purpose, language, &values) {
                let paragraphs = before.into_iter().map(line).chain([link]).chain(after.map(line));
                (subject, paragraphs.collect::<Vec<_>>().join("\n\n") + "\n")
            } else {
                let ending = line(language.translate("This link ends these mails:", &[]));
                let body = format!("{}{ending}\n{link}\n", unread.concat());
                (subject_of_unread(unread.len(), language, &values)?, body)
            };
        let (id, to) =
            (letter.salt.as_ref()?.derive("mail id"), mailbox.recipient_of(letter)?.clone());
        let (subject, language) = (line(subject), language.tag().into());
        Some(Mail { id, ms: letter.ms, team, to, language, subject, body, stop_url })
    }

    fn quote(self, user: &str, msg: &Message, url: &str, language: &Language) -> Read<String> {
        let (told, quoted) =
            self.notification_for(user, (msg, msg.seq.unwrap_or_default()), true, language)?;
        let title = if told.title.is_empty() { told.room_id.as_str() } else { &told.title };
        let (room, sender) = (format!("#{}", one_line(title)), one_line(&told.by));
        let values = [("room", &*room), ("sender", &*sender)];
        let heading = if partner(&msg.room_id, &msg.sender_id) == Some(&msg.sender_id) {
            language.translate("Your reminder:", &[])
        } else if told.is_private {
            language.translate("In private, {{sender}} wrote:", &values)
        } else {
            language.translate("In {{room}}, {{sender}} wrote:", &values)
        };
        let mut quote = directed(language, heading) + "\n";
        if let Some(quoted) = quoted {
            _ = writeln!(quote, "> > {}", one_line(&quoted));
        }
        let text =
            if told.text.is_empty() { &language.translate("(a file)", &[]) } else { &told.text };
        text.lines().for_each(|it| _ = writeln!(quote, "> {}", one_line(it)));
        _ = write!(quote, "{url}#{}/{}", told.room_id, told.index);
        // The account may move to a site with other indexes.
        if !self.0.sites.is_empty() {
            _ = write!(quote, "/s{}", self.0.stamps().stamp_at(&told.room_id, told.index)?);
        }
        Ok(quote + "\n\n")
    }
}
