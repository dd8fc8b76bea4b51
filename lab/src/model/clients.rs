//! The sessions of all people and of the operator, at the servers of one driver.

use std::collections::BTreeMap;

use roundtable::domain::Token;
use serde_json::{Value, json};

use super::chat::{Chat, Name, Number, Role, Site};
use super::driver::{Checked, Driver, Finding, Ms};
use super::requests::new_account;
use super::screen::Screen;
use super::session::{Answer, Session, each, frame, token_of};
use crate::sim::time::TimeStep;

/// How long an answer may take, with the faults that come in between.
pub(super) const ANSWER_LIMIT: Ms = 90_000;

/// A person and the id of a request.
pub(super) type Ticket = (Name, String);

pub(super) struct Clients {
    pub(super) driver: Box<dyn Driver>,
    pub(super) sessions: BTreeMap<Name, Session>,
    /// The CHAT of each message, as anybody at a site has read it. So people can name messages that they may not read.
    pub(super) known: BTreeMap<(Site, Number), Value>,
    /// Makes the ids of sessions and requests unique.
    count: usize,
}

impl Clients {
    pub(super) fn new(driver: Box<dyn Driver>) -> Self {
        Self { driver, sessions: BTreeMap::new(), known: BTreeMap::new(), count: 0 }
    }

    /// Gives `name` a new session at `site`.
    pub(super) fn log_in(&mut self, name: &str, site: Site) {
        self.count += 1;
        self.hang_up(name);
        self.sessions.insert(name.into(), Session::new(name, site, self.count));
    }

    /// Begins the session `key`, in which `name` logs in with the `password` and the `new_password` in `login`.
    pub(super) fn log_in_with(&mut self, key: &str, name: &str, login: Value) {
        self.count += 1;
        self.hang_up(key);
        self.sessions.insert(key.into(), Session::new(name, 0, self.count));
        self.session(key).login = login;
    }

    pub(super) fn hang_up(&mut self, name: &str) {
        self.sessions.get_mut(name).into_iter().for_each(|it| it.hang_up(&mut *self.driver));
    }

    /// Ends the sessions at `site`, which has another log now. The people of `chat` who lack a session begin one.
    pub(super) fn begin_anew(&mut self, site: Site, chat: &Chat) {
        for (_, mut session) in self.sessions.extract_if(.., |_, it| it.site() == site) {
            session.hang_up(&mut *self.driver);
        }
        self.known.retain(|(at, _), _| *at != site);
        for (name, person) in &chat.people {
            if !self.sessions.contains_key(name) {
                self.log_in(name, person.home);
            }
        }
    }

    fn session(&mut self, name: &str) -> &mut Session {
        self.sessions.get_mut(name).expect("each account has a session")
    }

    pub(super) fn screen(&mut self, name: &str) -> &mut Screen {
        &mut self.session(name).screen
    }

    pub(super) fn send(&mut self, name: &str, request: Value) -> Ticket {
        self.count += 1;
        let id = format!("r{}", self.count);
        self.session(name).request(&id, request);
        (name.into(), id)
    }

    /// Lets the time pass until `is_done`, or for `limit`. Returns whether it is done.
    pub(super) fn wait(
        &mut self,
        limit: Ms,
        mut is_done: impl FnMut(&mut Self) -> bool,
    ) -> Checked<bool> {
        let end = self.driver.now() + limit;
        while !is_done(self) {
            if self.driver.now() >= end {
                return Ok(false);
            }
            self.driver.pass()?;
            self.sessions.values_mut().try_for_each(|it| it.tick(&mut *self.driver))?;
        }
        Ok(true)
    }

    pub(super) fn pause(&mut self, time: Ms) -> Checked {
        self.wait(time, |_| false).map(drop)
    }

    pub(super) fn await_recovery(&mut self) -> Checked {
        let has_recovered = self.wait(ANSWER_LIMIT, |it| it.driver.has_recovered())?;
        has_recovered.then_some(()).ok_or_else(|| {
            Finding::new("no recovery", "a cluster does not get all its voters back")
        })
    }

    /// The answer, if it comes within `limit`.
    pub(super) fn poll(&mut self, (name, id): &Ticket, limit: Ms) -> Checked<Option<Answer>> {
        self.wait(limit, |it| it.sessions[name].answers.contains_key(id))?;
        Ok(self.session(name).answers.remove(id))
    }

    pub(super) fn answer(&mut self, ticket: &Ticket) -> Checked<Answer> {
        let silence =
            || Finding::new("no answer", format!("the request {ticket:?} is never answered"));
        self.poll(ticket, ANSWER_LIMIT)?.ok_or_else(silence)
    }

    /// Repeats `request` while a link between sites is still coming up.
    pub(super) fn insist(&mut self, name: &str, request: &Value) -> Checked<Answer> {
        let (end, mut is_repeat) = (self.driver.now() + ANSWER_LIMIT, false);
        loop {
            let ticket = self.send(name, request.clone());
            let answer = self.answer(&ticket)?;
            is_repeat |= answer.is_repeat;
            if !answer.blames_a_site() || self.driver.now() > end {
                return Ok(Answer { is_repeat, ..answer });
            }
            self.pause(1000)?;
        }
    }

    pub(super) fn ask_as_operator(
        &mut self,
        site: Site,
        kind: &str,
        content: Value,
    ) -> Checked<Answer> {
        self.log_in("", site);
        let answer = self.insist("", &frame(kind, "", content))?;
        self.hang_up("");
        self.sessions.remove("");
        Ok(answer)
    }

    /// Whether the next server of `site` has finished the upgrade, and what its status says of its operation.
    pub(super) fn has_finished_upgrade(&mut self, site: Site) -> Checked<(bool, Value)> {
        let operation = self.order(site, "STATUS", json!({}))?["operation"].take();
        // The previous release knows nothing of this upgrade.
        let is_previous = self.driver.has_previous_release()
            && operation["oldest_version"] != env!("CARGO_PKG_VERSION");
        let is_finished = !is_previous && !operation["upgrade"].is_object();
        Ok((is_finished, operation))
    }

    /// Repeats the order while a server or a site has not yet reported its version.
    pub(super) fn finish_upgrade(&mut self, site: Site) -> Checked {
        let end = self.driver.now() + ANSWER_LIMIT;
        loop {
            let answer = self.ask_as_operator(site, "FINISH_UPGRADE", json!({}))?;
            let Some(error) = answer.error() else { return Ok(()) };
            if !answer.needs_upgrade() || self.driver.now() > end {
                return Err(Finding::new("FinishUpgrade is refused", error));
            }
            self.pause(1000)?;
        }
    }

    /// A request of the operator, which must succeed. Returns the content of its answer.
    pub(super) fn order(&mut self, site: Site, kind: &str, content: Value) -> Checked<Value> {
        let mut answer = self.ask_as_operator(site, kind, content.clone())?;
        match answer.error() {
            Some(error) if !answer.is_repeat => {
                Err(Finding::new("order refused", format!("{kind} {content} gets {error}")))
            }
            _ => Ok(answer.frame["content"].take()),
        }
    }

    /// The three requests of `roundtable site link`.
    pub(super) fn link(&mut self, site: Site) -> Checked {
        let name = format!("s{site}");
        let own = &self.order(site, "SITE", json!({"kind": "introduce", "name": name}))?["own"];
        let admitted = self.order(
            0,
            "SITE",
            json!({"kind": "admit", "name": name, "site": own, "first": "s0"}),
        )?;
        self.order(
            site,
            "SITE",
            json!({"kind": "join", "name": name, "records": admitted["records"]}),
        )
        .map(drop)
    }

    /// Waits until `site` knows that `subject`, such as `person:ann`, has moved `to` its new home.
    pub(super) fn await_home(&mut self, site: Site, subject: &str, to: Site) -> Checked {
        let end = self.driver.now() + ANSWER_LIMIT;
        while let listing =
            self.order(site, "SITE", json!({"kind": "survey", "subjects": [subject]}))?
            && listing["survey"]["homes"].get(subject).is_some_and(|home| *home != format!("s{to}"))
        {
            if self.driver.now() > end {
                return Err(Finding::new("a hand-over does not end", listing));
            }
            self.pause(500)?;
        }
        Ok(())
    }

    /// Waits until `site list` says that `site` is linked, and that nothing waits for another site.
    pub(super) fn await_site(&mut self, site: Site) -> Checked {
        let end = self.driver.now() + ANSWER_LIMIT;
        loop {
            let status = &self.order(site, "SITE", json!({"kind": "list"}))?["status"];
            let is_idle = each(&status["links"]).all(|it| {
                it["outbox"] == 0
                    && it["behind"] == 0
                    && it["state"] != "down"
                    && it["state"] != "connecting"
            });
            if status["standing"] == "linked" && is_idle {
                return Ok(());
            }
            if self.driver.now() > end {
                return Err(Finding::new("a site still waits", status));
            }
            self.pause(1000)?;
        }
    }

    /// Ends all sessions, takes `step`, and waits until its time has passed.
    pub(super) fn change_time(&mut self, step: TimeStep) -> Checked {
        for mut session in std::mem::take(&mut self.sessions).into_values() {
            session.hang_up(&mut *self.driver);
        }
        self.driver.change_time(step);
        let has_run =
            self.wait(4 * ANSWER_LIMIT, |clients| clients.driver.true_time().running_ms == 0)?;
        has_run.then_some(()).ok_or_else(|| Finding::new("no recovery", "no server leads"))
    }

    pub(super) fn add_account(&mut self, name: &str, role: Role, site: Site) -> Checked {
        self.order(site, "ACCOUNT", new_account(name, role, 0))?;
        self.give_token(name, site)
    }

    pub(super) fn give_token(&mut self, name: &str, site: Site) -> Checked {
        let id = Token::parse(&token_of(name)).map(|it| it.id());
        self.order(site, "ACCOUNT", json!({"kind": "token", "name": name, "token": {"id": id}}))?;
        self.log_in(name, site);
        Ok(())
    }
}
