use super::*;
use crate::domain::Token;
use crate::server::workers::mail::schedule::{SmtpFailure, SmtpStep};
use crate::server::workers::mail::{Mailer, Request};

const FIRST_PAUSE_AFTER_5XX_S: u32 = 120;
/// Words of real refusals, about recipients, senders and limits.
const WORDS: &str = "5.1.1 No such user|mailbox unavailable|Try again later|5.4.1 Access denied|5.7.1 Relay access denied|\
    Sender address rejected|5.2.2 mailbox full|4.2.0 Greylisted|5.4.5 Daily user sending limit exceeded|5.6.0 Invalid content";

/// A mail server that fails at `step`, for a reason that is not about one mail. It also `refuses` some addresses with a reply.
struct Post {
    step: SmtpStep,
    refuses: Refuses,
    /// The recipient, the id and the text of each mail that it has taken.
    mails: Vec<[String; 3]>,
    closes: usize,
}

type Refuses = Box<dyn FnMut(&str) -> Option<String>>;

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
        if let Some(text) = (self.refuses)(to) {
            return Err(reply(self.step, &text));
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
        let mut play = Self::new(
            Post { step, refuses: Box::new(|_| None), mails: Vec::new(), closes: 0 },
            trouble,
        );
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
        let accounts = self.state().people.accounts().iter().map(|(_, account)| account);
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
            if trouble.1 == Outcome::Permanent && step != SmtpStep::Session {
                play.run_for(FIRST_PAUSE_AFTER_5XX_S);
            }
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
        let step = if outcome == Outcome::Lost { SmtpStep::Text } else { SmtpStep::Session };
        let mut play = Play::with_invitations(12, step, (0, outcome));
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
    for text in ["550 5.1.1 No such user", "450 4.2.0 Greylisted", "550 Not today"] {
        let mut play = Play::with_invitations(3, SmtpStep::Recipient, (0, Outcome::Success));
        play.service.refuses = Box::new(move |to| (to == "p0@team.test").then(|| text.into()));
        play.run_for(3);
        assert_eq!((play.service.mails.len(), play.refusal_of("p0")), (2, Some(text)));
        play.run_for(64);
        let notes = &play.engine().services.mail;
        assert_eq!(
            (&notes.fault, notes.delayed.concat()),
            (&None, format!("invitation mail to p0: {text}"))
        );
        play.invite("late");
        play.run_for(1);
        assert_eq!((play.service.mails.len(), play.count_queued()), (3, 1), "{text}");
    }
}

fn random_refusal(rng: &mut fastrand::Rng) -> String {
    let words: Vec<&str> = WORDS.split('|').collect();
    let [first, second] = [(); 2].map(|()| words[rng.usize(..words.len())]);
    format!("{} {first} {second}", rng.choice([450, 452, 550, 552, 554]).unwrap())
}

#[test]
fn dead_addresses_delay_a_good_one_only_by_the_pacing_whatever_the_words() {
    for (seed, step) in [(1, SmtpStep::Recipient), (2, SmtpStep::Text)] {
        let mut rng = fastrand::Rng::with_seed(seed);
        let mut play = Play::with_invitations(100, step, (0, Outcome::Success));
        play.service.refuses =
            Box::new(move |to| to.starts_with('p').then(|| random_refusal(&mut rng)));
        play.invite("zoe");
        (0..101).for_each(|_| play.tick());
        assert_eq!((play.service.mails.len(), play.count_queued(), play.peak_rate()), (1, 100, 4));
        assert!((0..100).all(|number| play.refusal_of(&format!("p{number}")).is_some()));
    }
}

#[test]
fn a_server_that_refuses_all_mails_for_a_while_loses_none_whatever_the_words() {
    for (seed, step) in [(1, SmtpStep::Recipient), (2, SmtpStep::Text)] {
        let (mut rng, mut attempts) = (fastrand::Rng::with_seed(seed), 0..);
        let mut play = Play::with_invitations(12, step, (0, Outcome::Success));
        play.service.refuses =
            Box::new(move |_| (attempts.next() >= Some(3)).then(|| random_refusal(&mut rng)));
        play.run_for(25);
        assert_eq!((play.count_queued(), play.engine().services.mail.fault.is_some()), (9, true));
        assert!(play.sent.len() <= 40, "{}", play.sent.len());
        play.service.refuses = Box::new(|_| None);
        play.run_for(FIRST_PAUSE_AFTER_5XX_S);
        play.run_until("the limit has ended", |play| play.count_queued() == 0);
        assert_eq!((play.service.mails.len(), play.refusal_of("p11")), (12, None));
    }
}

#[test]
fn one_mistyped_address_is_no_fault_and_its_mail_ends_after_a_week() {
    let mut play = Play::with_invitations(1, SmtpStep::Recipient, (0, Outcome::Permanent));
    play.run_for(1);
    assert_eq!((play.count_queued(), &play.engine().services.mail.fault), (1, &None));
    play.cluster.set_wall_ahead(7 * 86_400_000);
    play.run_until("its time is over", |play| play.count_queued() == 0);
    assert!(play.refusal_of("p0").unwrap().contains("too long, after 554"));
}
