//! What the mails say. They are plain text, and what people have written never begins a line.

use std::fmt::Write as _;

use super::unread::MESSAGES_MAX;
use super::{Letter, Purpose};
use crate::domain::content::mail::{Mail, STOP_PATH};
use crate::domain::ids::partner;
use crate::domain::visible::visible;
use crate::domain::{Key, Message};
use crate::server::chat_state::Overview;
use crate::server::chat_state::quotations::Quotations;
use crate::server::chat_state::store::Read;

fn one_line(text: &str) -> String {
    visible(&text.split_whitespace().collect::<Vec<_>>().join(" ")).to_string()
}

impl Overview<'_> {
    /// The mail for a `letter` to `user` that has begun, with links to the page at `url`. `None` if there is nothing to say.
    pub(crate) fn mail_for(
        self,
        (user, letter): (&str, &Letter),
        url: &str,
        key: Option<&Key>,
    ) -> Read<Option<Mail>> {
        let unread = match letter.purpose {
            Purpose::Unread => self.unread_for_mail(user, letter.ms)?,
            _ => Vec::new(),
        };
        let unread: Read<Vec<String>> =
            unread.iter().map(|msg| self.quote(user, msg, url)).collect();
        Ok(self.compose((user, letter), &unread?, url, key))
    }

    fn compose(
        self,
        (user, letter): (&str, &Letter),
        unread: &[String],
        url: &str,
        key: Option<&Key>,
    ) -> Option<Mail> {
        let mailbox = self.0.people.account(user)?.mail.as_ref()?;
        let team = Some(self.0.people.team_name()).filter(|it| !it.is_empty());
        let team = one_line(team.unwrap_or("Roundtable"));
        let secret = letter.token(key).map(|it| it.reveal()).unwrap_or_default();
        let mut stop_url = None;
        let (subject, body) = match letter.purpose {
            Purpose::Invitation => (
                format!("You are invited to {team}"),
                format!(
                    "You are invited to the chat of {team}. Your user name is {user}. Join here:\n\n\
                     {url}#invitation={user}:{secret}\n\nThe link works once, within 7 days.\n"
                ),
            ),
            Purpose::Reset => (
                format!("Choose a new password for {team}"),
                format!(
                    "Somebody has asked for a new password for your account {user} at {team}. Choose it here:\n\n\
                     {url}#invitation={user}:{secret}\n\n\
                     The link works once, within an hour. If you do nothing, your password stays as it is.\n"
                ),
            ),
            Purpose::Confirmation => (
                format!("Confirm your address for {team}"),
                format!(
                    "The account {user} at {team} wants mail at this address. If it is your account, confirm that here:\n\n\
                     {url}#mail=confirm:{user}:{secret}\n\nThe link works for 7 days. If it is not your account, do nothing.\n"
                ),
            ),
            Purpose::Test => (
                format!("Test mail from {team}"),
                format!("Mail for your account {user} arrives at this address.\n\n{url}\n"),
            ),
            Purpose::Notice => (
                format!("Your address at {team} was changed"),
                format!(
                    "The account {user} at {team} no longer has this e-mail address.\n\n\
                     If you did not change it, somebody knows your password. Ask an admin to reset the password at once.\n\n{url}\n"
                ),
            ),
            Purpose::Unread => {
                let count = match unread.len() {
                    0 => return None,
                    1 => "1 unread message".into(),
                    MESSAGES_MAX => format!("Your newest {MESSAGES_MAX} unread messages"),
                    count => format!("{count} unread messages"),
                };
                let (page, secret) = (url.trim_end_matches('/'), mailbox.stop_token()?.reveal());
                let stop = stop_url.insert(format!("{page}{STOP_PATH}{user}/{secret}"));
                let quotes = unread.concat();
                (
                    format!("{count} at {team}"),
                    format!("{quotes}This link ends these mails:\n{stop}\n"),
                )
            }
        };
        let (id, to) =
            (letter.salt.as_ref()?.derive("mail id"), mailbox.recipient_of(letter)?.clone());
        Some(Mail { id, ms: letter.ms, team, to, subject, body, stop_url })
    }

    fn quote(self, user: &str, msg: &Message, url: &str) -> Read<String> {
        let told = self.notification(msg, msg.seq.unwrap_or_default(), true);
        let title = if told.title.is_empty() { &told.room_id } else { &told.title };
        let place =
            if told.is_private { "private".into() } else { format!("#{}", one_line(title)) };
        let mut quote = if partner(&msg.room_id, &msg.sender_id) == Some(&msg.sender_id) {
            "Your reminder:\n".into()
        } else {
            format!("In {place}, {} wrote:\n", one_line(&told.by))
        };
        if let Some(quoted) = Quotations(self.0).summary_for(user, msg)? {
            _ = writeln!(quote, "> > {}", one_line(&quoted));
        }
        let text = if told.text.is_empty() { "(a file)" } else { &told.text };
        text.lines().for_each(|it| _ = writeln!(quote, "> {}", one_line(it)));
        _ = write!(quote, "{url}#{}/{}", told.room_id, told.index);
        // The account may move to a site with other indexes.
        if !self.0.sites.is_empty() {
            _ = write!(quote, "/s{}", self.0.stamps().stamp_at(&told.room_id, told.index)?);
        }
        Ok(quote + "\n\n")
    }
}
