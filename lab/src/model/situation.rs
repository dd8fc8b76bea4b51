//! The model of the chat, with what its operators have: sites, backups and a trial. It says which events can come next.

use std::collections::{BTreeMap, BTreeSet};

use super::chat::{Chat, Role, Site};
use super::settings::Settings;
use super::story::{Cut, Event, EventKind, Mishap, NEWCOMERS, Stage};
use super::upgrade::Upgrade;

#[derive(Clone, Debug)]
pub(crate) struct Situation {
    pub(crate) stage: Stage,
    pub(crate) chat: Chat,
    pub(crate) settings: Settings,
    pub(crate) upgrade: Upgrade,
    pub(crate) sites: BTreeSet<Site>,
    pub(crate) cut: Option<(Site, Cut)>,
    /// The chat at the last backup of each site.
    pub(crate) backups: BTreeMap<Site, Chat>,
    /// The site that waits for `site resume`.
    pub(crate) restored: Option<Site>,
    /// Whether the first site was restored during the present cut. It makes no account until it has reached another site.
    pub(crate) may_lack_names: bool,
    /// The real chat, while `chat` is a trial of its backup.
    pub(crate) original: Option<Chat>,
}

impl EventKind {
    pub(crate) fn happens_on(self, stage: Stage) -> bool {
        match self {
            Self::AddAccount
            | Self::Reconnect
            | Self::Strike
            | Self::Configure
            | Self::FinishUpgrade => true,
            Self::BackUp => matches!(stage, Stage::Sites | Stage::Torture),
            Self::Cut
            | Self::Wait
            | Self::Heal
            | Self::RollBack
            | Self::Restore
            | Self::Resume
            | Self::RemoveSite
            | Self::MovePerson
            | Self::MoveRoom
            | Self::Day
            | Self::LoseSite => stage == Stage::Sites,
            Self::StoreFails
            | Self::BeginTrial
            | Self::EndTrial
            | Self::TryRestore
            | Self::TakeOver
            | Self::Release
            | Self::Move => stage == Stage::Torture,
        }
    }
}

impl Situation {
    pub(crate) fn new(stage: Stage) -> Self {
        let (chat, sites) = (stage.founded(), (0..stage.sites()).collect());
        Self {
            stage,
            chat,
            settings: Settings::default(),
            upgrade: Upgrade::new(stage),
            sites,
            cut: None,
            backups: BTreeMap::new(),
            restored: None,
            may_lack_names: false,
            original: None,
        }
    }

    /// Whether all sites can reach each other.
    pub(crate) fn is_whole(&self) -> bool {
        self.cut.is_none() && self.restored.is_none()
    }

    /// Whether `event` can happen now, and the manual promises that it loses nothing.
    pub(crate) fn permits(&self, event: &Event) -> bool {
        let lives = |site: &Site| self.sites.contains(site);
        let are_two = |one: &Site, other: &Site| one != other && lives(one) && lives(other);
        let is_possible = match event {
            Event::Reconnect(name) => self.chat.people.contains_key(name),
            Event::EndTrial => self.original.is_some(),
            Event::Configure(site, ..) | Event::FinishUpgrade(site) => {
                lives(site) && self.restored != Some(*site)
            }
            _ if self.original.is_some() => false,
            Event::AddAccount(name, site) => {
                let is_used =
                    self.chat.people.contains_key(name) || self.chat.erased.contains(name);
                let can_ask = self.is_whole()
                    || *site == 0
                        && self.restored.is_none()
                        && !self.may_lack_names
                        && self.sites.len() == self.stage.sites();
                NEWCOMERS.contains(&&**name) && !is_used && lives(site) && can_ask
            }
            Event::Strike(site, mishap, _) => {
                let is_real = matches!(mishap, Mishap::Crash | Mishap::PowerCut | Mishap::Stop);
                lives(site) && (is_real || self.stage != Stage::Torture)
            }
            Event::Cut(site, Cut::FromAll) => self.cut.is_none() && lives(site),
            Event::Cut(site, Cut::From(far) | Cut::Towards(far)) => {
                self.cut.is_none() && are_two(site, far)
            }
            Event::Day | Event::Wait | Event::Heal => self.cut.is_some(),
            Event::BackUp(site) => {
                lives(site) && self.is_whole() && self.backups.get(site) != Some(&self.chat)
            }
            Event::Resume(site) => self.restored == Some(*site),
            _ if self.restored.is_some() => false,
            Event::RollBack(site) | Event::Restore(site) => {
                self.backups.get(site).is_some_and(|backup| {
                    backup.people.keys().eq(self.chat.people.keys())
                        && !self.has_more_alone(*site, backup)
                })
            }
            Event::RemoveSite(site, next) => are_two(site, next),
            Event::MovePerson(name, to) => {
                self.chat.people.get(name).is_some_and(|it| are_two(&it.home, to))
            }
            Event::MoveRoom(id, to) => {
                self.chat.rooms.get(id).is_some_and(|it| are_two(&it.home, to))
            }
            Event::LoseSite(site, next) => {
                are_two(site, next) && !self.has_more_alone(*site, &Chat::default())
            }
            Event::BeginTrial | Event::TryRestore | Event::TakeOver => !self.backups.is_empty(),
            Event::StoreFails(_) | Event::Move | Event::Release(_) => true,
        };
        is_possible
            && self.refuses(event).is_some()
            && self.settings.permits(self.stage, event)
            && EventKind::from(event).happens_on(self.stage)
    }

    /// Whether the servers must refuse `event`. `None` if they may do either.
    pub(crate) fn refuses(&self, event: &Event) -> Option<bool> {
        self.upgrade.refuses(event, self.is_whole())
    }

    /// Whether `site` has a room or a message that neither another site nor `backup` has.
    pub(crate) fn has_more_alone(&self, site: Site, backup: &Chat) -> bool {
        let content = |chat: &Chat, place: &str| {
            let mut messages = chat.messages.clone();
            messages.retain(|_, it| it.place == place);
            (chat.rooms.get(place).cloned(), messages)
        };
        let is_alone =
            |place: &str| self.sites.iter().all(|it| *it == site || !self.chat.stores(*it, place));
        self.sites.len() == 1
            || self
                .chat
                .places()
                .iter()
                .any(|it| is_alone(it) && content(&self.chat, it) != content(backup, it))
    }

    /// Lets an event happen that it [permits](Self::permits).
    pub(crate) fn apply(&mut self, event: &Event) {
        if self.refuses(event) == Some(true) {
            return;
        }
        match event {
            Event::AddAccount(name, site) => {
                self.chat.add_person(name, Role::Member, *site);
            }
            Event::Cut(site, cut) => self.cut = Some((*site, *cut)),
            Event::Heal => (self.cut, self.may_lack_names) = (None, false),
            Event::BackUp(site) => _ = self.backups.insert(*site, self.chat.clone()),
            Event::RollBack(site) | Event::Restore(site) => {
                self.chat.restore_site(*site, &self.backups[site]);
                self.restored = matches!(event, Event::Restore(_)).then_some(*site);
                // A restored site is another cluster.
                self.backups.retain(|of, _| of == site && self.restored.is_none());
            }
            Event::Resume(site) => {
                self.restored = None;
                self.may_lack_names |= *site == 0 && self.cut.is_some();
            }
            Event::MovePerson(name, to) => {
                self.chat.people.entry(name.clone()).and_modify(|it| it.home = *to);
                // That backup lacks the person's logins.
                self.backups.remove(to);
            }
            Event::MoveRoom(id, to) => {
                _ = self.chat.rooms.entry(id.clone()).and_modify(|it| it.home = *to);
            }
            Event::RemoveSite(site, next) | Event::LoseSite(site, next) => {
                matches!(event, Event::LoseSite(..)).then(|| self.chat.lose_site(*site, *next));
                self.chat.remove_site(*site, *next);
                self.sites.remove(site);
                self.backups.clear();
            }
            Event::BeginTrial => {
                self.original = Some(std::mem::replace(&mut self.chat, self.backups[&0].clone()));
            }
            Event::EndTrial => self.chat = self.original.take().unwrap_or_default(),
            Event::TakeOver => self.chat = self.backups.remove(&0).unwrap_or_default(),
            Event::Move => {
                self.chat.export_and_import();
                self.backups.clear();
            }
            Event::Reconnect(_)
            | Event::Strike(..)
            | Event::Day
            | Event::Wait
            | Event::StoreFails(_)
            | Event::Configure(..)
            | Event::FinishUpgrade(_)
            | Event::Release(_)
            | Event::TryRestore => {}
        }
        self.settings.apply(self.stage, event, self.is_whole());
        self.upgrade.apply(event, &self.sites, self.is_whole());
        self.chat.readers.is_on_trial = !self.upgrade.is_finished();
    }

    /// The next event on the way back to one whole chat, at the end of a history.
    pub(crate) fn next_repair(&self) -> Option<Event> {
        let trial = self.original.as_ref().map(|_| Event::EndTrial);
        trial.or(self.cut.map(|_| Event::Heal)).or(self.restored.map(Event::Resume))
    }
}
