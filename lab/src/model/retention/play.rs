//! Plays a history of the stage `retention`, and reads the rooms at each site after each step.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::{RETAIN, Step};
use crate::model::chat::{Number, Role, Site};
use crate::model::clients::{ANSWER_LIMIT, Clients};
use crate::model::driver::{Checked, Driver, Finding, Ms};
use crate::model::play::{Ending, Run};
use crate::model::screen::read_chat;
use crate::model::session::{each, frame};
use crate::model::story::{Action, Event, Story};
use crate::sim::time::{DAY_MS, TimeStep, TrueTime, WALL_START_MS};

/// The person at each site.
const PEOPLE: [&str; 3] = ["ann", "bob", "cem"];
/// It is kept for ever, and may move.
const LEGAL: &str = "legal";
/// It is imported at the first site, and kept for [`IMPORTED_DAYS`].
const IMPORTED: &str = "archive";
const IMPORTED_DAYS: u64 = 10;
/// It follows `retain`, and its home is the first site.
const ORDINARY: &str = "tea";
/// The servers have looked at their retention after this time.
const REACTION: Ms = 2500;
/// Longer than the clocks of two sites differ.
const SETTLING: Ms = 15_000;

struct Player {
    clients: Clients,
    /// The room of each message that is kept longer, and the true time at which it was posted or imported.
    written: BTreeMap<Number, (&'static str, u64)>,
    /// The home of [`LEGAL`].
    home: Site,
    /// The sites with a backup that has the present homes, and the present retention of both rooms.
    saved: BTreeSet<Site>,
}

pub(in crate::model) fn play(story: &Story, driver: Box<dyn Driver>) -> Run {
    let clients = Clients::new(driver);
    let mut player = Player { clients, written: BTreeMap::new(), home: 0, saved: BTreeSet::new() };
    let mut lines = Vec::new();
    let mut play_all = || -> Checked {
        player.found()?;
        for action in &story.actions {
            let Action::Keeping(step) = action else { continue };
            if player.permits(*step) {
                lines.push((action.clone(), Ending::Allowed));
                let ending = player.take_step(*step)?;
                lines.last_mut().into_iter().for_each(|line| line.1 = ending);
                player.clients.pause(REACTION)?;
                player.judge()?;
            }
        }
        player.finish()
    };
    let finding = play_all().err();
    Run { tried: lines.iter().map(|(action, _)| action.clone()).collect(), lines, finding }
}

impl Player {
    fn time(&self) -> TrueTime {
        self.clients.driver.true_time()
    }

    fn found(&mut self) -> Checked {
        self.clients.await_recovery()?;
        (1..PEOPLE.len()).try_for_each(|site| self.clients.link(site))?;
        self.clients.pause(SETTLING)?;
        for (site, name) in PEOPLE.into_iter().enumerate() {
            self.clients.add_account(name, Role::Member, site)?;
        }
        self.clients.pause(SETTLING)?;
        for room in [LEGAL, ORDINARY] {
            self.ask(0, "ROOM", "", json!({"title": room}))?;
            self.invite_all(room)?;
        }
        self.ask(0, "CHAT", ORDINARY, "note m0 v0".into())?;
        self.set(0, "retain-room", &format!("{LEGAL}=forever"))?;
        (0..PEOPLE.len()).try_for_each(|site| self.set(site, "retain", "3d"))
    }

    fn invite_all(&mut self, room: &str) -> Checked {
        for name in &PEOPLE[1..] {
            self.ask(0, "INVITE", room, json!({"user": name}))?;
        }
        self.clients.pause(SETTLING)
    }

    fn set(&mut self, site: Site, name: &str, value: &str) -> Checked {
        self.clients.order(site, "SETTINGS", json!({"values": {name: value}})).map(drop)
    }

    /// A request of the person at `site`, which must succeed. Returns the content of its answer.
    fn ask(&mut self, site: Site, kind: &str, place: &str, content: Value) -> Checked<Value> {
        let (who, request) = (PEOPLE[site], frame(kind, place, content));
        let send = |clients: &mut Clients| {
            if !place.is_empty() {
                clients.screen(who).open(place);
            }
            clients.insist(who, &request)
        };
        let mut answer = send(&mut self.clients)?;
        // A wrong clock may reach the log after the login. That ends a session like a day of silence.
        if answer.frame["content"]["code"] == "SESSION_EXPIRED" && self.time().has_wrong_clock() {
            self.clients.log_in(who, site);
            answer = send(&mut self.clients)?;
        }
        match answer.error() {
            Some(error) => Err(Finding::new("refused", format!("{kind} of {who} gets {error}"))),
            None => Ok(answer.frame["content"].take()),
        }
    }

    fn has_imported(&self) -> bool {
        self.written.values().any(|(room, _)| *room == IMPORTED)
    }

    /// A wrong clock may have stopped a server. An operator moves, saves and restores only whole sites.
    fn permits(&self, step: Step) -> bool {
        let is_whole = !self.time().has_wrong_clock();
        match step {
            Step::Record(_) | Step::Retain(..) => true,
            Step::ShortenAbroad(site) => site != self.home,
            Step::ImportRoom => !self.has_imported(),
            Step::Rehome(site) => is_whole && site != self.home,
            Step::Save(_) => is_whole,
            Step::Recover(site) => is_whole && self.saved.contains(&site),
            Step::Clocks(step) => self.time().permits(step),
        }
    }

    fn take_step(&mut self, step: Step) -> Checked<Ending> {
        let (number, now_ms) =
            (self.written.keys().max().map_or(1, |last| last + 1), self.time().now_ms);
        match step {
            Step::Record(site) => {
                self.ask(site, "CHAT", LEGAL, format!("note m{number} v0").into())?;
                self.written.insert(number, (LEGAL, now_ms));
            }
            Step::Retain(site, at) => return self.retain(site, RETAIN[at % RETAIN.len()]),
            Step::ShortenAbroad(site) => self.set(site, "retain-room", &format!("{LEGAL}=1d"))?,
            Step::ImportRoom => {
                self.import(number)?;
                self.written.insert(number, (IMPORTED, now_ms));
                self.saved.clear();
            }
            Step::Rehome(site) => self.move_room(site)?,
            Step::Save(site) => {
                self.clients.await_recovery()?;
                self.clients.driver.perform(&Event::BackUp(site))?;
                self.saved.insert(site);
            }
            Step::Recover(site) => self.recover(site)?,
            Step::Clocks(step) => self.change_time(step)?,
        }
        Ok(Ending::Allowed)
    }

    /// The operator accepts that ordinary rooms lose messages, but declines whatever else the servers ask.
    fn retain(&mut self, site: Site, value: &str) -> Checked<Ending> {
        let question = json!({"values": {"retain": value}, "check": true, "count_from": ""});
        if each(&self.clients.order(site, "SETTINGS", question)?["doubts"]).count() > 0 {
            return Ok(Ending::Refused);
        }
        self.set(site, "retain", value).map(|()| Ending::Allowed)
    }

    /// The retention is set first, as the manual says. So it names an unknown room for a while.
    fn import(&mut self, number: Number) -> Checked {
        self.set(0, "retain-room", &format!("{IMPORTED}={IMPORTED_DAYS}d"))?;
        let person = json!({"source": "a", "name": PEOPLE[0], "exists": true, "role": "member"});
        let room = json!({"source": "b", "name": IMPORTED, "readers": "public", "members": ["a"]});
        let (key, text) = ([WALL_START_MS - 365 * DAY_MS, 0, 0], format!("note m{number} v0"));
        let post = json!({"room": "b", "key": key, "by": PEOPLE[0], "text": text});
        for item in [json!({"person": person}), json!({"room": room}), json!({"post": post})] {
            self.clients.order(0, "IMPORT", json!({"items": [item]}))?;
        }
        self.invite_all(IMPORTED)
    }

    fn move_room(&mut self, to: Site) -> Checked {
        let subject = format!("room:{LEGAL}");
        let order = json!({"kind": "move", "subject": subject, "to": format!("s{to}")});
        self.clients.order(to, "SITE", order)?;
        (0..PEOPLE.len()).try_for_each(|site| self.clients.await_home(site, &subject, to))?;
        self.home = to;
        self.saved.clear();
        Ok(())
    }

    fn recover(&mut self, site: Site) -> Checked {
        self.clients.await_recovery()?;
        self.clients.hang_up(PEOPLE[site]);
        self.clients.sessions.remove(PEOPLE[site]);
        self.clients.driver.perform(&Event::Restore(site))?;
        self.saved.remove(&site);
        self.clients.await_recovery()?;
        self.clients.order(site, "SITE", json!({"kind": "resume"}))?;
        (0..PEOPLE.len()).try_for_each(|site| self.clients.await_site(site))?;
        self.clients.log_in(PEOPLE[site], site);
        Ok(())
    }

    fn change_time(&mut self, step: TimeStep) -> Checked {
        self.clients.change_time(step)?;
        self.clients.pause(REACTION)?;
        PEOPLE.into_iter().enumerate().for_each(|(site, name)| self.clients.log_in(name, site));
        Ok(())
    }

    fn read(&mut self, site: Site, room: &str) -> Checked<BTreeSet<Number>> {
        let page = self.ask(site, "HISTORY", room, json!({"since": 0}))?;
        Ok(each(&page["messages"]).filter_map(read_chat).map(|(number, _)| number).collect())
    }

    /// The first message that a site must have, and lacks.
    fn missing(&mut self) -> Checked<Option<Finding>> {
        let time = self.time();
        for site in 0..PEOPLE.len() {
            for room in [LEGAL, IMPORTED] {
                let is_owed = |(at, since_ms): (&str, u64)| {
                    at == room
                        && (room == LEGAL || time.must_last(since_ms, IMPORTED_DAYS * DAY_MS))
                };
                let mut owed = self.written.clone();
                owed.retain(|_, message| is_owed(*message));
                if owed.is_empty() {
                    continue;
                }
                let shown = self.read(site, room)?;
                if let Some(number) = owed.keys().find(|number| !shown.contains(number)) {
                    let detail = format!("s{site} lacks m{number} of {room}");
                    return Ok(Some(Finding::new("deleted early", detail)));
                }
            }
        }
        Ok(None)
    }

    /// Fails if `fault` lasts for [`ANSWER_LIMIT`]. A copy may still be on its way to another site.
    fn await_end_of(&mut self, fault: fn(&mut Self) -> Checked<Option<Finding>>) -> Checked {
        let end = self.clients.driver.now() + ANSWER_LIMIT;
        while let Some(finding) = fault(self)? {
            if self.clients.driver.now() > end {
                return Err(finding);
            }
            self.clients.pause(REACTION)?;
        }
        Ok(())
    }

    fn judge(&mut self) -> Checked {
        self.await_end_of(Self::missing)
    }

    /// Lets the ordinary message reach its retention, by an age, because too few messages may follow it for a size.
    fn finish(&mut self) -> Checked {
        if self.time().has_wrong_clock() {
            self.change_time(TimeStep::Correct { restarts: false })?;
        }
        if self.retain(0, RETAIN[0])? == Ending::Refused {
            return Ok(());
        }
        self.change_time(TimeStep::Synchronise(3))?;
        self.await_end_of(|player| {
            for site in 0..PEOPLE.len() {
                if player.time().must_delete(0) && !player.read(site, ORDINARY)?.is_empty() {
                    return Ok(Some(Finding::new("deleted late", format!("s{site} still has m0"))));
                }
            }
            Ok(None)
        })?;
        self.judge()
    }
}
