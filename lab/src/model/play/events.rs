//! The operator's part of a history: its beginning, its events and its end.

use std::collections::BTreeMap;

use serde_json::json;

use super::{Ending, Player};
use crate::model::chat::deed::Deed;
use crate::model::chat::{Promise, Role, Site};
use crate::model::clients::ANSWER_LIMIT;
use crate::model::driver::{Checked, Finding, Ms};
use crate::model::requests::new_account;
use crate::model::session::{each, text};
use crate::model::story::{Action, Event, Mishap, SERVERS, Stage};

/// A link counts as down after about ten seconds.
const LONG_WAIT: Ms = 15_000;
/// A message from before a site was linked notifies nobody there. Clocks decide that, and simulated ones differ by this much.
const CLOCK_SKEW: Ms = 11_000;
/// Two wrong clocks differ by up to this much more. The servers tolerate five minutes, so they correct neither.
const WRONG_CLOCK_SKEW: Ms = 120_000;
/// Changes of presence are sent once a second.
const LAST_WAIT: Ms = 1500;

impl Player {
    /// Each server ends a status by its own clock. So if a status has ended, this waits until each clock has reached the present log time.
    /// A wrong clock may have left that time ahead, and a rollback may have set a whole site's clocks back.
    pub(super) fn await_slowest_clock(&mut self) -> Checked {
        let has_played =
            |is_wanted: fn(&Action) -> bool| self.lines.iter().any(|(action, _)| is_wanted(action));
        if !has_played(|action| matches!(action, Action::Deed(_, Deed::SetTimedStatus(_, false))))
            || self.clients.driver.machines().is_some()
        {
            return Ok(());
        }
        let mut skew = CLOCK_SKEW;
        if has_played(|action| {
            matches!(action, Action::Event(Event::Strike(_, Mishap::WrongClock, _)))
        }) {
            skew += WRONG_CLOCK_SKEW;
        }
        if has_played(|action| matches!(action, Action::Event(Event::RollBack(_)))) {
            skew += self.clients.driver.clock_lag();
        }
        self.clients.pause(skew)
    }

    /// Links the sites, and makes the first accounts.
    pub(super) fn found(&mut self) -> Checked {
        self.clients.await_recovery()?;
        (1..self.situation.sites.len()).try_for_each(|site| self.clients.link(site))?;
        self.clients.pause(if self.situation.stage == Stage::Sites { CLOCK_SKEW } else { 0 })?;
        for (name, person) in &self.situation.chat.people {
            self.clients.add_account(name, person.role, person.home)?;
        }
        self.settle(false)
    }

    pub(super) fn permits(&self, event: &Event) -> bool {
        let loses_disks =
            matches!(event, Event::RollBack(_) | Event::Restore(_) | Event::LoseSite(..));
        // What has happened during a cut may be on those disks alone.
        let is_copied = self.situation.is_whole()
            || self.backlog.done.is_empty()
                && self.backlog.waiting.is_empty()
                && self.moved.is_empty()
                && self.forks.is_empty();
        self.situation.permits(event) && self.may_move(event) && (is_copied || !loses_disks)
    }

    /// Waits until the chat is as calm as `event` needs it.
    fn prepare_for(&mut self, event: &Event) -> Checked {
        match event {
            Event::Reconnect(_)
            | Event::Wait
            | Event::Heal
            | Event::Resume(_)
            | Event::Day
            | Event::FinishUpgrade(_)
            | Event::Configure(..) => {}
            Event::Cut(..) | Event::StoreFails(_) | Event::AddAccount(..) => self.look()?,
            Event::Strike(..) => self.clients.await_recovery()?,
            _ => self.clients.await_recovery().and_then(|()| self.look())?,
        }
        Ok(())
    }

    pub(super) fn happen(&mut self, event: &Event) -> Checked {
        if self.situation.refuses(event) == Some(true) {
            return self.expect_refusal(event);
        }
        self.prepare_for(event)?;
        self.lines.push((Action::Event(event.clone()), Ending::Allowed));
        if self.begin_move(event)? {
            return Ok(());
        }
        let before = self.situation.clone();
        self.situation.apply(event);
        self.clients.driver.perform(event)?;
        match event {
            Event::Strike(..) | Event::Cut(..) | Event::StoreFails(_) => return Ok(()),
            Event::Wait => return self.clients.pause(LONG_WAIT),
            Event::BackUp(_) => return self.verify_backup(),
            Event::Reconnect(name) => {
                self.clients.hang_up(name);
                return Ok(());
            }
            Event::Configure(site, name, value) => {
                self.clients.order(*site, "SETTINGS", json!({"values": {name: value}}))?;
                return self.check_settings();
            }
            Event::FinishUpgrade(site) => {
                return self.clients.finish_upgrade(*site).and_then(|()| self.check_upgrade());
            }
            Event::Release(step) => return self.enter_other_cluster(&format!("after {step}")),
            Event::Day => return self.pass_day(),
            Event::Heal | Event::RemoveSite(..) | Event::MovePerson(..) | Event::MoveRoom(..) => {}
            Event::AddAccount(name, site) => self.add_account(name, *site)?,
            Event::RollBack(site) | Event::Restore(site) => {
                self.go_back(*site, &before.backups[site])?;
                self.await_slowest_clock()?;
            }
            Event::Resume(site) => {
                self.clients.order(*site, "SITE", json!({"kind": "resume"}))?;
                // The operator gives it the time to look for the others.
                self.clients.pause(if self.situation.is_whole() { 0 } else { LONG_WAIT })?;
            }
            Event::LoseSite(site, next) => {
                self.give_up_site(*site, *next)?;
                let moved = before.chat.people.iter().filter(|it| it.1.home == *site);
                self.moved.extend(moved.map(|it| it.0.clone()));
            }
            Event::Move => {
                self.clients.begin_anew(0, &self.situation.chat);
                self.situation
                    .chat
                    .people
                    .keys()
                    .try_for_each(|name| self.clients.give_token(name, 0))?;
                return self.enter_other_cluster("after the import");
            }
            Event::TryRestore => return self.try_restore(),
            Event::TakeOver => return self.enter_other_cluster("after the take-over"),
            Event::BeginTrial => return self.enter_other_cluster("in the rehearsal"),
            Event::EndTrial => return self.enter_other_cluster("after the rehearsal"),
        }
        if !before.is_whole() && self.situation.is_whole() {
            self.await_links()?;
        }
        self.is_settled = false;
        self.judge.allow(&self.situation.chat);
        self.look()?;
        self.check_settings()
    }

    fn add_account(&mut self, name: &str, site: Site) -> Checked {
        self.clients.add_account(name, Role::Member, site)?;
        self.backlog.agreed.add_person(name, Role::Member, site);
        self.judge.allow(&self.backlog.agreed);
        // The other people were allowed this state when the last deed began.
        self.judge.allow_person(name, &self.backlog.with_waiting());
        Ok(())
    }

    /// In a whole chat, waits until the servers of each site use the rules and the settings of the model.
    pub(super) fn check_settings(&mut self) -> Checked {
        self.check_upgrade()?;
        if self.situation.settings.is_unused() || !self.situation.is_whole() {
            return Ok(());
        }
        for site in self.situation.sites.clone() {
            let (end, mut agreed) = (self.clients.driver.now() + ANSWER_LIMIT, 0);
            while agreed < SERVERS {
                agreed += 1;
                let Some(difference) = self.wrong_setting(site)? else { continue };
                if self.clients.driver.now() > end {
                    return Err(Finding::new(
                        "a setting is wrong",
                        format!("s{site} has {difference}"),
                    ));
                }
                agreed = 0;
                self.clients.pause(500)?;
            }
        }
        // A site tells the others in its next beat what it has learned.
        self.clients.pause(if self.situation.stage == Stage::Sites { LAST_WAIT } else { 0 })
    }

    /// Asks the next servers of `site` what they were told, and what they follow.
    fn wrong_setting(&mut self, site: Site) -> Checked<Option<String>> {
        let wanted = self.situation.settings.at(site);
        let report = self.clients.order(site, "SETTINGS", json!({}))?;
        let own = each(&report["rows"]).filter(|it| it["source"] == "chat");
        let told: BTreeMap<String, String> =
            own.map(|it| (text(&it["name"]).into(), text(&it["value"]).into())).collect();
        let status = self.clients.order(site, "STATUS", json!({}))?;
        let followed = [
            ("accounts-max", "100000", status["limits"]["accounts"]["most"].to_string()),
            ("rooms-max", "5000", status["limits"]["rooms"]["most"].to_string()),
            ("passwords", "yes", status["sign_on"]["passwords"].as_str().unwrap_or("yes").into()),
        ];
        let follows = followed
            .iter()
            .all(|(name, usual, it)| it == wanted.get(*name).map_or(*usual, |it| it));
        Ok((told != wanted || !follows)
            .then(|| format!("{told:?} and follows {followed:?}, not {wanted:?}")))
    }

    fn go_back(&mut self, site: Site, backup: &crate::model::chat::Chat) -> Checked {
        self.judge.allow(backup);
        self.fork(site, backup);
        self.backlog.agreed.rooms.retain(|id, _| backup.rooms.contains_key(id));
        self.clients.begin_anew(site, &self.situation.chat);
        self.clients.await_recovery()
    }

    /// The driver lets an hour pass each time.
    fn pass_day(&mut self) -> Checked {
        (0..24).try_for_each(|_| {
            self.clients.pause(LAST_WAIT)?;
            self.clients.driver.perform(&Event::Day)
        })
    }

    fn give_up_site(&mut self, site: Site, next: Site) -> Checked {
        self.clients.order(
            next,
            "SITE",
            json!({"kind": "remove", "name": format!("s{site}"), "lost": true}),
        )?;
        self.backlog.agreed.lose_site(site, next);
        self.backlog.agreed.remove_site(site, next);
        self.clients.begin_anew(site, &self.situation.chat);
        Ok(())
    }

    /// A backup that was reported as complete must restore to the model's state of that time.
    fn verify_backup(&mut self) -> Checked {
        let Some(machines) = self.clients.driver.machines() else { return Ok(()) };
        machines.restore_apart()?;
        self.enter_other_cluster("in the restored backup")?;
        self.clients.driver.perform(&Event::EndTrial)?;
        self.clients.begin_anew(0, &self.situation.chat);
        self.settle(false)
    }

    fn try_restore(&mut self) -> Checked {
        let Some(machines) = self.clients.driver.machines() else { return Ok(()) };
        let (backup, report) = (&self.situation.backups[&0], machines.try_restore()?);
        let files = backup.messages.values().filter_map(|message| message.file).count();
        let lines = &backup.readers.all;
        let certain = lines.iter().filter(|(.., promise)| *promise == Promise::Must).count();
        let counts = [
            ("accounts: ", backup.people.len(), 0),
            ("messages: ", backup.messages.len() + certain, lines.len() - certain),
            ("the files of all messages are intact: ", files, 0),
        ];
        for (label, count, uncertain) in counts {
            let reported = report.lines().find_map(|it| it.strip_prefix(label)).unwrap_or("0");
            if !(count..=count + uncertain).any(|possible| reported == possible.to_string()) {
                return Err(Finding::new(
                    "a trial reports wrongly",
                    format!("not {label}{count}, but {report}"),
                ));
            }
        }
        Ok(())
    }

    fn enter_other_cluster(&mut self, which: &str) -> Checked {
        self.clients.begin_anew(0, &self.situation.chat);
        self.settle(true)
            .and_then(|()| self.check_settings())
            .map_err(|it| Finding::new(format!("{} {which}", it.kind), it.detail))
    }

    /// Waits for what is still on its way. The judge cannot see that if it changes nothing in the end, like a message and its deletion.
    pub(super) fn await_links(&mut self) -> Checked {
        if self.moving.is_some() {
            return self.finish_move();
        }
        self.clients.await_recovery()?;
        if self.situation.stage == Stage::Sites {
            self.situation
                .sites
                .clone()
                .into_iter()
                .try_for_each(|site| self.clients.await_site(site))?;
        }
        self.clients.pause(LAST_WAIT)
    }

    /// Makes the chat whole, and takes the last look.
    pub(super) fn finish(&mut self) -> Checked {
        while let Some(event) = self.situation.next_repair() {
            self.happen(&event)?;
        }
        self.await_links()?;
        self.settle(true)?;
        self.check_settings()?;
        self.offer_used_names()?;
        self.clients.driver.inspect(&self.situation.chat, &self.judge.stored)
    }

    /// No site gives a namesake the name of a present or an erased account. An archive has nothing of the erased ones.
    fn offer_used_names(&mut self) -> Checked {
        let chat = &self.situation.chat;
        let names = chat.erased.difference(&chat.former).chain(chat.people.keys().next_back());
        for name in names {
            for site in &self.situation.sites {
                let request = new_account(name, Role::Member, 1);
                if self.clients.ask_as_operator(*site, "ACCOUNT", request)?.error().is_none() {
                    return Err(Finding::new(
                        "a name is given twice",
                        format!("s{site} makes another {name}"),
                    ));
                }
            }
        }
        Ok(())
    }
}
