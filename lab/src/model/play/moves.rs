//! A hand-over goes on beside the next actions, so that deeds, crashes and cuts meet it at any point.

use serde_json::json;

use super::Player;
use crate::model::chat::Chat;
use crate::model::driver::Checked;
use crate::model::situation::Situation;
use crate::model::story::{Action, Event};

/// What `event` moves, and to which site.
fn parts(event: &Event) -> Option<(String, usize)> {
    Some(match event {
        Event::MovePerson(name, to) => (format!("person:{name}"), *to),
        Event::MoveRoom(id, to) => (format!("room:{id}"), *to),
        Event::RemoveSite(site, to) => (format!("site:s{site}"), *to),
        _ => return None,
    })
}

impl Player {
    /// Orders `event` if it is a hand-over, and returns whether it is.
    pub(super) fn begin_move(&mut self, event: &Event) -> Checked<bool> {
        let Some((subject, to)) = parts(event) else { return Ok(false) };
        let order = match event {
            Event::RemoveSite(site, _) if self.situation.is_whole() => {
                json!({"kind": "remove", "name": format!("s{site}"), "lost": false, "at_once": true})
            }
            _ => json!({"kind": "move", "subject": subject, "to": format!("s{to}")}),
        };
        self.clients.order(to, "SITE", order)?;
        self.moving = Some(event.clone());
        self.allow_move(self.backlog.agreed.clone());
        self.allow_move(self.situation.chat.clone());
        self.clients.pause(self.lines.len() as u64 * 371 % 2500).map(|()| true)
    }

    /// Whether the next home knows the subject of the hand-over `event`, and nobody who moves waits for an answer.
    pub(super) fn may_move(&self, event: &Event) -> bool {
        let (agreed, is_whole) = (&self.backlog.agreed, self.situation.is_whole());
        let is_ready = match event {
            Event::MoveRoom(id, _) => agreed.rooms.contains_key(id),
            Event::MovePerson(name, _) => {
                self.backlog.waiting.is_empty()
                    && (is_whole || crate::model::story::FOUNDERS.iter().any(|it| it.0 == name))
            }
            Event::RemoveSite(..) => self.backlog.waiting.is_empty(),
            _ => return true,
        };
        is_ready
            && self.forks.is_empty()
            && self.moved.is_empty()
            && (is_whole || self.situation.sites.len() == self.situation.stage.sites())
    }

    fn after_move(&self, chat: Chat) -> Option<Chat> {
        let event = self.moving.as_ref()?;
        let mut after = Situation { chat, ..self.situation.clone() };
        after.apply(event);
        Some(after.chat)
    }

    /// The next home may store what it needs for `chat`.
    pub(super) fn allow_move(&mut self, chat: Chat) {
        self.after_move(chat).inspect(|it| self.judge.allow(it));
    }

    /// Whether `action` can be played now. If it depends on the end of the hand-over, a whole chat waits for that.
    pub(super) fn fits_move(&mut self, action: &Action) -> Checked<bool> {
        let chat = &self.situation.chat;
        let Some(after) = self.after_move(chat.clone()) else { return Ok(true) };
        let fits = match action {
            Action::Deed(who, deed) => {
                chat.people.get(who) == after.people.get(who)
                    && chat.allows(who, deed) == after.allows(who, deed)
            }
            Action::Theft(_) | Action::Clock(_) | Action::Reading(_) | Action::Keeping(_) => false,
            Action::Event(Event::Cut(..)) => self.is_settled,
            Action::Event(it) => matches!(
                it,
                Event::Strike(..) | Event::Wait | Event::Day | Event::Heal | Event::Reconnect(_)
            ),
        };
        if !fits && self.situation.is_whole() {
            self.settle(false)?;
        }
        Ok(fits || self.situation.is_whole())
    }

    /// Waits until all sites know the new home. Those who have moved log in there as before.
    pub(super) fn finish_move(&mut self) -> Checked {
        let Some((event, (subject, to))) =
            self.moving.take().and_then(|it| Some((it.clone(), parts(&it)?)))
        else {
            return Ok(());
        };
        self.situation.apply(&event);
        for site in &self.situation.sites {
            self.clients.await_home(*site, &subject, to)?;
        }
        self.clients.driver.perform(&event)?;
        for (name, person) in &self.situation.chat.people {
            if self.clients.sessions[name].site() != person.home {
                self.clients.log_in(name, person.home);
            }
        }
        self.clients.known.clear();
        self.await_links()
    }
}
