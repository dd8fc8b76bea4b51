//! What a refusal of the mail server means. The step at which it comes says little: Postfix refuses the sender after RCPT, Gmail its quota
//! after DATA, and Microsoft 365 and Amazon SES the sender after the text.
//!
//! So a mail is given up only if the reply names its recipient or its text, by an enhanced status code (RFC 3463) or by a usual phrase.
//! Any other reply may be about a setting that an operator can correct.

/// The subject and the detail of the enhanced status codes that are about one mail. `6.` stands for all codes about the content.
const CODES_OF_MAIL: [&str; 10] =
    ["1.1", "1.2", "1.3", "1.6", "1.10", "2.1", "2.2", "2.3", "3.4", "6."];
/// What servers without such codes say instead.
const PHRASES_OF_MAIL: &str = "no such user,no such mailbox,no such recipient,user unknown,unknown user,unknown recipient,\
    invalid recipient,user not found,mailbox not found,mailbox unavailable,mailbox full,mailbox is full,does not exist,\
    unrouteable address,greylist,message content,message too large,message size";
/// With one of these, the same codes and phrases are about the sender.
const PHRASES_OF_SENDER: [&str; 4] = ["sender", "from address", "submission", "authenticat"];

/// The steps of handing over a mail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SmtpStep {
    Compose,
    /// Connecting, TLS, the login, and naming the sender. The server knows nothing of the mail yet.
    Session,
    Recipient,
    Text,
}

/// A step that has failed.
#[derive(Clone, Debug)]
pub(crate) struct SmtpFailure {
    pub(crate) step: SmtpStep,
    /// That of the reply. `None` if there was no reply, so that the server may have taken the mail.
    pub(crate) code: Option<u16>,
    pub(crate) reason: String,
}

/// What follows from a [`SmtpFailure`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    PauseAll,
    PauseMail,
    GiveUp,
}

impl SmtpFailure {
    pub(crate) fn verdict(&self) -> Verdict {
        match (self.step, self.code) {
            (SmtpStep::Compose, _) => Verdict::GiveUp,
            (SmtpStep::Session, _) | (_, None | Some(421)) => Verdict::PauseAll,
            _ if !is_about_mail(&self.reason) => Verdict::PauseAll,
            (_, Some(500..)) => Verdict::GiveUp,
            _ => Verdict::PauseMail,
        }
    }
}

pub(crate) fn is_about_mail(reply: &str) -> bool {
    // An address or a link can contain any phrase.
    let words: Vec<&str> =
        reply.split_whitespace().filter(|word| !word.contains(['@', '/'])).collect();
    let text = words.join(" ").to_lowercase();
    let code =
        words.iter().find_map(|word| word.strip_prefix("4.").or_else(|| word.strip_prefix("5.")));
    let is_code = |known: &&str| {
        code.is_some_and(|code| code == *known || known.ends_with('.') && code.starts_with(known))
    };
    (CODES_OF_MAIL.iter().any(is_code)
        || PHRASES_OF_MAIL.split(',').any(|phrase| text.contains(phrase)))
        && !PHRASES_OF_SENDER.iter().any(|phrase| text.contains(phrase))
}

#[cfg(test)]
mod tests {
    use super::Verdict::{GiveUp, PauseAll, PauseMail};
    use super::*;

    #[test]
    fn only_a_reply_about_the_recipient_or_the_text_ends_a_mail() {
        for (reply, expected) in [
            ("553 5.7.1 <chat@team.test>: Sender address rejected: not owned by user", PauseAll),
            (
                "550 5.1.0 <chat@team.test>: Sender address rejected: User unknown in local recipient table",
                PauseAll,
            ),
            ("554 5.7.1 <localhost[127.0.0.1]>: Client host rejected: Access denied", PauseAll),
            ("554 5.7.1 <anna@team.test>: Recipient address rejected: Access denied", PauseAll),
            ("554 5.7.1 <anna@team.test>: Relay access denied", PauseAll),
            ("530 5.7.0 Authentication required", PauseAll),
            ("550 5.4.5 Daily user sending limit exceeded.", PauseAll),
            (
                "554 5.2.252 SendAsDenied; it@team.test not allowed to send as chat@team.test",
                PauseAll,
            ),
            (
                "554 5.2.2 mailbox full; STOREDRV.Submission.Exception:QuotaExceededException",
                PauseAll,
            ),
            ("550 5.1.8 Access denied, bad outbound account", PauseAll),
            ("554 Message rejected: Email address is not verified.", PauseAll),
            ("454 Throttling failure: Daily message quota exceeded", PauseAll),
            ("421 4.2.1 The mailbox is busy, closing the channel", PauseAll),
            ("554 5.7.1 <greylist@team.test>: Relay access denied", PauseAll),
            ("450 4.2.0 <anna@team.test>: Recipient address rejected: Greylisted", PauseMail),
            ("452 4.2.2 The recipient's inbox is out of storage space", PauseMail),
            ("450 4.1.2 <anna@team.tset>: Recipient address rejected: Domain not found", PauseMail),
            (
                "550 5.1.1 <sender@team.test>: Recipient address rejected: User unknown in relay recipient table",
                GiveUp,
            ),
            ("550 5.1.10 RESOLVER.ADR.RecipientNotFound", GiveUp),
            ("550 Unrouteable address", GiveUp),
            ("552 5.3.4 Error: message file too big", GiveUp),
            ("554 5.6.0 Invalid content", GiveUp),
            ("550 5.7.1 message content rejected", GiveUp),
        ] {
            let verdict = |step| {
                SmtpFailure { step, code: reply[..3].parse().ok(), reason: reply.into() }.verdict()
            };
            let verdicts = [SmtpStep::Session, SmtpStep::Recipient, SmtpStep::Text].map(verdict);
            assert_eq!(verdicts, [PauseAll, expected, expected], "{reply}");
        }
    }
}
