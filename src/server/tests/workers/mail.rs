use super::*;
use crate::domain::Token;
use crate::server::workers::mail::refusal::{SmtpFailure, SmtpStep};
use crate::server::workers::mail::{Mailer, Request};

/// A mail server that fails at `step`, for a reason that is not about one mail. It also `refuses` one address with a reply.
struct Post {
    step: SmtpStep,
    refuses: Option<(&'static str, &'static str)>,
    /// The recipient, the id and the text of each mail that it has taken.
    mails: Vec<[String; 3]>,
    closes: usize,
}

fn reply(step: SmtpStep, reply: &str) -> SmtpFailure {
    SmtpFailure { step, code: reply[..3].parse().ok(), reason: reply.into() }
}

impl Service<Mailer> for Post {
    fn serve(&mut self, request: &Request) -> Result<(), SmtpFailure> {
        let Request::Send(attempt) = request else {
            self.closes += 1;
            return Ok(());
        };
        let to = attempt.mail.to.as_str();
        if let Some((_, text)) = self.refuses.filter(|(address, _)| *address == to) {
            return Err(reply(self.step, text));
        }
        self.mails.push([to, &attempt.mail.id, &attempt.mail.body].map(String::from));
        Ok(())
    }

    fn failure(&self, outcome: Outcome) -> Result<(), SmtpFailure> {
        let text = match outcome {
            Outcome::Temporary => "454 Throttling failure: Maximum sending rate exceeded",
            Outcome::Permanent => "554 5.7.1 Client host rejected: Access denied",
            _ => "network error: timed out",
        };
        Err(reply(self.step, text))
    }
}

impl Play<Mailer, Post> {
    fn with_invitations(count: usize, step: SmtpStep, trouble: (usize, Outcome)) -> Self {
        let mut play =
            Self::new(Post { step, refuses: None, mails: Vec::new(), closes: 0 }, trouble);
        let values = json!({"smtp-server": "mail.test", "mail-from": "chat@team.test", "chat-url": "https://chat.test/"});
        play.operate("SETTINGS", json!({"values": values}));
        (0..count).for_each(|number| play.invite(&format!("p{number}")));
        play
    }

    fn invite(&mut self, name: &str) {
        let login = json!({"invitation": {"id": Token::new(self.count.to_le_bytes()).id()}});
        self.operate(
            "ACCOUNT",
            json!({"kind": "add", "name": name, "role": "member", "login": login}),
        );
        self.operate(
            "MAIL",
            json!({"kind": "invite", "name": name, "email": format!("{name}@team.test")}),
        );
    }

    fn count_queued(&self) -> usize {
        let accounts = self.state().people.accounts().values();
        accounts.flat_map(|account| &account.mail).map(|mailbox| mailbox.count_letters()).sum()
    }

    fn refusal_of(&self, name: &str) -> Option<&str> {
        self.state().account(name)?.own_address()?.refusal.as_deref()
    }

    /// A repeated mail counts once if it has the same id and text.
    fn count_distinct_mails(&self) -> usize {
        self.service.mails.iter().collect::<std::collections::BTreeSet<_>>().len()
    }
}

#[test]
fn each_mail_arrives_after_any_outcome_at_any_step() {
    for step in [SmtpStep::Session, SmtpStep::Recipient, SmtpStep::Text] {
        for trouble in TROUBLES.into_iter().flat_map(|outcome| [(0, outcome), (1, outcome)]) {
            let mut play = Play::with_invitations(2, step, trouble);
            let story = format!("{step:?} {trouble:?}");
            play.run_until(&story, |play| play.count_queued() == 0);
            let is_repeated = matches!(trouble.1, Outcome::Lost | Outcome::LeaderChange);
            let counts = (play.count_distinct_mails(), play.service.mails.len());
            assert_eq!(counts, (2, 2 + usize::from(is_repeated)), "{story}");
            assert!(play.peak_rate() <= 4, "{story}");
        }
    }
}

#[test]
fn a_refusal_of_the_sender_pauses_all_mails_until_a_setting_changes() {
    for outcome in [Outcome::Temporary, Outcome::Permanent, Outcome::Lost] {
        let mut play = Play::with_invitations(12, SmtpStep::Text, (0, outcome));
        play.script = Box::new(move |_| outcome);
        play.run_for(40);
        assert_eq!(play.sent.len(), 6 + 1, "attempts after 0, 1, 3, 7, 15 and 31 s, and one close");
        assert_eq!((play.count_queued(), play.engine().services.mail.fault.is_some()), (12, true));
        (play.script, play.service.closes) = (Box::new(|_| Outcome::Success), 0);
        play.operate("SETTINGS", json!({"values": {"mail-from": "other@team.test"}}));
        play.run_for(4);
        assert_eq!(
            (play.count_distinct_mails(), play.count_queued(), play.peak_rate()),
            (12, 0, 4)
        );
        assert_eq!((&play.engine().services.mail.fault, play.service.closes), (&None, 0));
        play.run_for(12);
        assert_eq!(play.service.closes, 1, "an idle connection is closed");
    }
}

#[test]
fn one_refused_address_holds_up_no_other_mail_for_long() {
    for (text, is_given_up) in [
        ("550 5.1.1 No such user", true),
        ("450 4.2.0 Greylisted", false),
        ("550 Not today", false),
    ] {
        let mut play = Play::with_invitations(3, SmtpStep::Recipient, (0, Outcome::Success));
        play.service.refuses = Some(("p0@team.test", text));
        play.run_for(3);
        assert_eq!(
            (play.service.mails.len(), play.refusal_of("p0")),
            (2, is_given_up.then_some(text))
        );
        play.run_for(64);
        play.invite("late");
        play.run_for(16);
        assert_eq!(
            (play.service.mails.len(), play.count_queued()),
            (3, usize::from(!is_given_up)),
            "{text}"
        );
    }
}
