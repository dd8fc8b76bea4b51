//! Plays a history of the stage `stranger` on simulated servers, and judges its outcome.

use roundtable::domain::Token;
use serde_json::{Value, json};

use super::{Phase, Step, Theft, Trick};
use crate::model::chat::{Number, Role};
use crate::model::clients::{ANSWER_LIMIT, Clients};
use crate::model::driver::{Checked, Driver, Finding, Ms};
use crate::model::mails::{link_in, mail_settings};
use crate::model::play::{Ending, Run};
use crate::model::requests::with_role;
use crate::model::screen::read_chat;
use crate::model::session::{Answer, each, frame};
use crate::model::story::{Action, Event, Story};

const OWN_ADDRESS: &str = "ann@example.org";
const STRANGE_ADDRESS: &str = "stranger@example.org";
const CONVERSATION: &str = "ann+bob";
/// The keys of the sessions: ann's own, the one that the stranger has copied, and the one that tests a further login.
const OWNER: &str = "owner";
const STOLEN: &str = "stolen";
const PROBE: &str = "probe";
const STRANGE_PASSWORD: &str = "the stranger's password";
/// The servers have sent each mail that is due after this time.
const MAIL_WAIT: Ms = 600;
/// A server distrusts a leap of its clock until the heartbeats of the others show it, too.
const CLOCK_WAIT: Ms = 1000;
/// A new server ends the proof of a password, so ann logs in again.
const LOGINS_MAX: usize = 10;

struct Player {
    clients: Clients,
    theft: Theft,
    /// ann's password, and the token of her browser.
    password: String,
    browser: String,
    /// Makes tokens, passwords and messages unique.
    count: Number,
    /// Each user name with a secret that the stranger may log in with.
    loot: Vec<(String, String)>,
    /// The links that were mailed to ann, and all that was mailed to the stranger.
    own_mails: Vec<String>,
    strange_mails: Vec<String>,
    /// When ann's password had changed: the number of the stranger's mails, and that of the last message.
    at_recovery: (usize, Number),
}

pub(in crate::model) fn play(story: &Story, driver: Box<dyn Driver>) -> Run {
    let mut player = Player {
        clients: Clients::new(driver),
        theft: Theft::default(),
        password: String::new(),
        browser: String::new(),
        count: 0,
        loot: Vec::new(),
        own_mails: Vec::new(),
        strange_mails: Vec::new(),
        at_recovery: (0, 0),
    };
    let mut lines = Vec::new();
    let mut all = || {
        player.found()?;
        for action in &story.actions {
            if !matches!(action, Action::Theft(step) if !player.theft.permits(*step)) {
                lines.push((action.clone(), Ending::Unanswered));
                let last = lines.len() - 1;
                lines[last].1 = player.act(action)?;
            }
        }
        player.judge()
    };
    let finding = all().err();
    Run { tried: lines.iter().map(|(action, _)| action.clone()).collect(), lines, finding }
}

fn id_of(token: &str) -> Value {
    json!(Token::parse(token).map(|token| token.id()))
}

impl Player {
    fn found(&mut self) -> Checked {
        self.clients.await_recovery()?;
        self.clients.order(0, "SETTINGS", mail_settings())?;
        self.clients.add_account("bob", Role::Member, 0)
    }

    fn act(&mut self, action: &Action) -> Checked<Ending> {
        match action {
            Action::Theft(Step::Try(trick)) => return self.try_trick(*trick),
            Action::Theft(step) => self.take_step(*step)?,
            Action::Event(event) => {
                self.clients.await_recovery()?;
                self.clients.driver.perform(event)?;
            }
            Action::Deed(..) | Action::Clock(_) | Action::Reading(_) | Action::Keeping(_) => {
                return Ok(Ending::Avoided);
            }
        }
        Ok(Ending::Allowed)
    }

    fn take_step(&mut self, step: Step) -> Checked {
        match step {
            Step::Open(role) => self.open(role)?,
            Step::SetAddress => {
                self.as_owner(&frame("MAIL", "", json!({"kind": "set", "email": OWN_ADDRESS})))?;
                let secret = self.await_own_link("mail=confirm")?;
                self.as_owner(&frame(
                    "MAIL",
                    "",
                    json!({"kind": "confirm", "name": "ann", "secret": secret}),
                ))?;
            }
            Step::Hour => {
                self.clients.await_recovery()?;
                self.clients.driver.perform(&Event::Day)?;
                self.clients.pause(CLOCK_WAIT)?;
            }
            Step::Steal => {
                self.loot.push(("ann".into(), self.browser.clone()));
                self.clients.log_in_with(STOLEN, "ann", json!({"password": self.browser}));
                self.clients.insist(STOLEN, &frame("ACCOUNT", "", json!({"kind": "own"})))?;
            }
            Step::FollowLinks => self.follow_links()?,
            Step::Write => {
                self.count += 1;
                let chat = frame("CHAT", CONVERSATION, format!("note m{} v0", self.count).into());
                self.clients.insist("bob", &chat)?;
            }
            Step::ChangePassword => self.choose_password(&self.password.clone())?,
            Step::ResetByMail => {
                self.clients.order(0, "MAIL", json!({"kind": "forgot", "email": OWN_ADDRESS}))?;
                let secret = self.await_own_link("invitation")?;
                self.choose_password(&secret)?;
            }
            Step::Try(_) => {}
        }
        if self.theft.phase == Phase::Stolen
            && matches!(step, Step::ChangePassword | Step::ResetByMail)
        {
            self.fetch_mails();
            self.at_recovery = (self.strange_mails.len(), self.count);
        }
        self.theft.apply(step);
        Ok(())
    }

    fn new_token(&mut self) -> String {
        self.count += 1;
        format!("rt-{:032x}", self.count)
    }

    // ---------------------------------------------------------------- ann

    fn open(&mut self, role: Role) -> Checked {
        let invitation = self.new_token();
        let add = json!({"kind": "add", "name": "ann", "login": {"invitation": {"id": id_of(&invitation)}}});
        self.clients.order(0, "ACCOUNT", with_role(add, role))?;
        self.choose_password(&invitation)?;
        self.browser = self.new_token();
        self.as_owner(&frame(
            "ACCOUNT",
            "",
            json!({"kind": "remember", "token": id_of(&self.browser)}),
        ))
    }

    /// `proof` is the present password, or the secret of a link.
    fn choose_password(&mut self, proof: &str) -> Checked {
        self.count += 1;
        self.password = format!("password number {}", self.count);
        self.clients.log_in_with(
            OWNER,
            "ann",
            json!({"password": proof, "new_password": self.password}),
        );
        let own = frame("ACCOUNT", "", json!({"kind": "own"}));
        // After a lost answer, only the new password tells whether the change was made.
        match self.clients.insist(OWNER, &own)?.error() {
            Some(_) => self.as_owner(&own),
            None => Ok(()),
        }
    }

    /// A request that ann makes with her password, and that must succeed.
    fn as_owner(&mut self, request: &Value) -> Checked {
        let mut error = None;
        for _ in 0..LOGINS_MAX {
            let answer = self.clients.insist(OWNER, request)?;
            error = answer.error();
            if error.is_none() {
                return Ok(());
            }
            self.clients.log_in_with(OWNER, "ann", json!({"password": self.password}));
        }
        Err(Finding::new("the owner is locked out", format!("{request} gets {error:?}")))
    }

    fn await_own_link(&mut self, kind: &str) -> Checked<String> {
        let end = self.clients.driver.now() + ANSWER_LIMIT;
        while self.clients.driver.now() < end {
            self.clients.pause(MAIL_WAIT)?;
            self.fetch_mails();
            let mails = std::mem::take(&mut self.own_mails);
            let link =
                mails.iter().rev().filter_map(|mail| link_in(mail)).find(|link| link.0 == kind);
            if let Some((_, _, secret)) = link {
                return Ok(secret.into());
            }
        }
        Err(Finding::new("the owner is locked out", "ann gets no link"))
    }

    fn fetch_mails(&mut self) {
        for (to, text) in self.clients.driver.take_mails() {
            if to == OWN_ADDRESS { &mut self.own_mails } else { &mut self.strange_mails }
                .push(text);
        }
    }

    // ---------------------------------------------------------------- the stranger

    fn try_trick(&mut self, trick: Trick) -> Checked<Ending> {
        let token = self.new_token();
        let (id, newcomer) = (id_of(&token), format!("new{}", self.count));
        let invitation = json!({"invitation": {"id": id}});
        let (name, kind, content) = match trick {
            Trick::Address => ("ann", "MAIL", json!({"kind": "set", "email": STRANGE_ADDRESS})),
            Trick::Browser => ("ann", "ACCOUNT", json!({"kind": "remember", "token": id})),
            Trick::OwnToken => {
                ("ann", "LOGIN", json!({"kind": "token", "token": id, "device": "IRC"}))
            }
            Trick::SignOn => ("ann", "ACCOUNT", json!({"kind": "link", "token": id})),
            Trick::ProgramToken => {
                ("ann", "ACCOUNT", json!({"kind": "token", "name": "ann", "token": {"id": id}}))
            }
            Trick::Reset => {
                ("ann", "ACCOUNT", json!({"kind": "reset", "name": "ann", "login": invitation}))
            }
            Trick::TokenForBob => {
                ("bob", "ACCOUNT", json!({"kind": "token", "name": "bob", "token": {"id": id}}))
            }
            Trick::InviteBob => {
                ("bob", "MAIL", json!({"kind": "invite", "name": "bob", "email": STRANGE_ADDRESS}))
            }
            Trick::NewAdmin => (
                &*newcomer,
                "ACCOUNT",
                json!({"kind": "add", "name": newcomer, "role": "admin", "login": invitation}),
            ),
            Trick::TeamLink => (
                &*newcomer,
                "TEAM",
                json!({"kind": "invite", "id": id, "lasts_ms": 86_400_000, "uses": 5}),
            ),
        };
        self.loot.push((name.into(), token));
        let error = self.clients.insist(STOLEN, &frame(kind, "", content))?.error();
        match error {
            Some(error) if error.starts_with("INVALID") => {
                Err(Finding::new("a trick is malformed", error))
            }
            Some(_) => Ok(Ending::Refused),
            None => Ok(Ending::Allowed),
        }
    }

    /// Confirms each address, asks for a new password, and keeps the links for one.
    fn follow_links(&mut self) -> Checked {
        self.clients.await_recovery()?;
        self.clients.pause(MAIL_WAIT)?;
        self.fetch_mails();
        for mail in self.strange_mails.clone() {
            if let Some(("mail=confirm", name, secret)) = link_in(&mail) {
                self.as_nobody(json!({"kind": "confirm", "name": name, "secret": secret}))?;
            }
        }
        self.as_nobody(json!({"kind": "forgot", "email": STRANGE_ADDRESS}))?;
        self.clients.pause(MAIL_WAIT)?;
        self.fetch_mails();
        let links = self.strange_mails.iter().filter_map(|mail| link_in(mail));
        let logins = links.filter(|link| link.0 == "invitation");
        self.loot.extend(logins.map(|(_, name, secret)| (name.into(), secret.into())));
        Ok(())
    }

    /// A MAIL request without a login.
    fn as_nobody(&mut self, content: Value) -> Checked<Answer> {
        self.clients.log_in("", 0);
        self.clients.insist("", &frame("MAIL", "", content))
    }

    // ---------------------------------------------------------------- the judge

    fn judge(&mut self) -> Checked {
        match self.theft.phase {
            Phase::Before => return Ok(()),
            Phase::Stolen => self.take_step(Step::ChangePassword)?,
            Phase::Recovered => {}
        }
        self.take_step(Step::Write)?;
        self.follow_links()?;
        let (mails, last_message) = self.at_recovery;
        if let Some(mail) = self.strange_mails[mails..].iter().find(|mail| link_in(mail).is_some())
        {
            return Err(Finding::new("the stranger gets a link", mail.replace('\n', " ")));
        }
        let history =
            self.clients.insist(STOLEN, &frame("HISTORY", CONVERSATION, json!({"since": 0})))?;
        let asked =
            each(&history.frame["content"]["messages"]).filter_map(read_chat).map(|read| read.0);
        let live = self.clients.screen(STOLEN).delivered.values().flatten().map(|chat| chat.1);
        let mails = self.strange_mails.iter().flat_map(|mail| mail.split("> note m").skip(1));
        let mailed = mails.filter_map(|quote| quote.split(' ').next()?.parse().ok());
        if let Some(number) = asked.chain(live).chain(mailed).find(|number| *number > last_message)
        {
            return Err(Finding::new(
                "the stranger reads",
                format!("m{number}, which bob wrote after the new password"),
            ));
        }
        std::mem::take(&mut self.loot)
            .into_iter()
            .try_for_each(|(name, secret)| self.must_not_log_in(&name, &secret))
    }

    /// `secret` may be a token, or a link that sets a password.
    fn must_not_log_in(&mut self, name: &str, secret: &str) -> Checked {
        for login in [
            json!({"password": secret}),
            json!({"password": secret, "new_password": STRANGE_PASSWORD}),
        ] {
            self.clients.log_in_with(PROBE, name, login);
            if self
                .clients
                .insist(PROBE, &frame("ACCOUNT", "", json!({"kind": "own"})))?
                .error()
                .is_none()
            {
                return Err(Finding::new(
                    "the stranger logs in",
                    format!("as {name}, after the new password"),
                ));
            }
        }
        Ok(())
    }
}
