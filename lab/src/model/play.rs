//! Plays a history on the servers and on the model, and compares each answer with the model's verdict.
//!
//! Any list of actions can be played: one that makes no sense in its place is left out. That lets a failure shrink.

mod events;
mod forks;
mod moves;
mod upgrade;

use serde_json::{Value, json};

use super::backlog::{Attempt, Backlog};
use super::chat::Name;
use super::chat::deed::{Deed, Verb};
use super::chat::rules::Verdict;
use super::chat::sight::{Way, picture_of};
use super::clients::Clients;
use super::driver::{Checked, Driver, Finding, Ms};
use super::judge::Judge;
use super::known::Known;
use super::requests::{address, api_request, new_section, request};
use super::session::{Answer, frame, text, token_of};
use super::situation::Situation;
use super::story::{Action, Stage, Story};

/// While sites are apart, a person waits this long for an answer, and then goes on.
const HASTE: Ms = 700;

/// How an action has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Ending {
    Allowed,
    Refused,
    /// It would have met an expected failure, so it was not played.
    Avoided,
    Unanswered,
}

#[derive(Debug)]
pub(super) struct Run {
    /// The actions that made sense, up to the finding.
    pub(super) lines: Vec<(Action, Ending)>,
    /// The actions that repeat this run exactly, without any to avoid.
    pub(super) tried: Vec<Action>,
    pub(super) finding: Option<Finding>,
}

struct Player {
    situation: Situation,
    clients: Clients,
    judge: Judge,
    backlog: Backlog,
    /// Whether nothing has happened since the servers last agreed with the model.
    is_settled: bool,
    /// The people who need a token at their new home. That takes over only when it reaches the other sites.
    moved: Vec<Name>,
    /// The hand-over that is under way. The model has it when it has ended.
    moving: Option<super::story::Event>,
    forks: Vec<forks::Fork>,
    tried: Vec<Action>,
    lines: Vec<(Action, Ending)>,
}

/// Plays `story`, without the actions that lead to the `avoided` failures.
pub(super) fn play(story: &Story, driver: Box<dyn Driver>, avoided: &[&Known]) -> Run {
    let mut player = Player {
        situation: Situation::new(story.stage),
        clients: Clients::new(driver),
        judge: Judge::default(),
        backlog: Backlog::default(),
        is_settled: false,
        moved: Vec::new(),
        moving: None,
        forks: Vec::new(),
        tried: Vec::new(),
        lines: Vec::new(),
    };
    let mut all = || {
        player.found()?;
        story.actions.iter().try_for_each(|action| player.act(action, avoided))?;
        player.finish()
    };
    Run { finding: all().err(), lines: player.lines, tried: player.tried }
}

impl Player {
    fn act(&mut self, action: &Action, avoided: &[&Known]) -> Checked {
        log::debug!("{action}");
        if !self.fits_move(action)? {
            return Ok(());
        }
        let makes_sense = match action {
            // Nothing answers a timer's message, so the model could not tell when it has crossed a cut.
            Action::Deed(_, Deed::FireTimer(..)) if !self.situation.is_whole() => false,
            // A site on trial drops what such a deed makes.
            Action::Deed(_, deed)
                if Verb::from(deed).needs_upgrade() && !self.situation.upgrade.is_finished() =>
            {
                false
            }
            Action::Deed(who, deed) => self.situation.chat.allows(who, deed) != Verdict::Undefined,
            Action::Event(event) => self.permits(event),
            Action::Theft(_) | Action::Clock(_) | Action::Reading(_) | Action::Keeping(_) => false,
        };
        if !makes_sense {
            return Ok(());
        }

        if avoided.iter().any(|it| (it.follows)(&self.situation, action)) {
            self.lines.push((action.clone(), Ending::Avoided));
            return Ok(());
        }
        self.tried.push(action.clone());
        match action {
            Action::Deed(who, deed) => self.attempt(who, deed)?,
            Action::Event(event) => self.happen(event)?,
            Action::Theft(_) | Action::Clock(_) | Action::Reading(_) | Action::Keeping(_) => {}
        }
        self.collect_answers()
    }

    fn attempt(&mut self, who: &str, deed: &Deed) -> Checked {
        if self.situation.is_whole() && !self.backlog.successions(&self.situation.chat).is_empty() {
            self.look()?;
        }
        let attempt = Attempt::new(&self.situation.chat, self.lines.len(), who, deed);
        let site = attempt.site;
        let target = |it: &Self| {
            deed.target()
                .map_or(Some(Value::Null), |number| it.clients.known.get(&(site, number)).cloned())
        };
        if target(self).is_none()
            || matches!(deed, Deed::Quote(..) | Deed::ForwardCopy(..))
            || self.situation.is_whole()
                && (!deed.is_talk() || !self.backlog.commutes_with(&attempt))
        {
            self.look()?;
        }
        let Some(target) = target(self).filter(|_| self.backlog.commutes_with(&attempt)) else {
            return Ok(());
        };
        let successions = self.backlog.successions(&self.situation.chat);
        if successions.iter().any(|(_, chat)| chat.allows(who, deed) != attempt.verdict) {
            return Ok(());
        }
        let Some(target) = self.with_reference(who, deed, target)? else { return Ok(()) };
        if !self.forks.iter().all(|it| it.permits(&self.situation.chat, who, deed)) {
            return Ok(());
        }
        self.forks.iter_mut().for_each(|it| it.play(who, deed, &mut self.judge));
        self.allow_move(self.backlog.with_all(&attempt));
        self.lines.push((Action::Deed(who.into(), deed.clone()), Ending::Unanswered));
        self.is_settled = false;
        self.submit(attempt, &target)?;
        if matches!(deed, Deed::SetTimedStatus(_, false)) {
            self.await_slowest_clock()?;
        }
        // Until a site has heard of a private room, an outsider who names it there asks for a new one.
        if matches!(deed, Deed::MakeRoom(_, true)) && self.situation.is_whole() {
            self.await_links()?;
        }
        if deed.is_talk() && !matches!(deed, Deed::FireTimer(..)) { Ok(()) } else { self.look() }
    }

    /// For a quotation, this replaces `target` by the answer with its reference, for a copy by its file, and for a preview by its picture.
    /// `None` if a site that is cut off has no reference.
    fn with_reference(&mut self, who: &str, deed: &Deed, target: Value) -> Checked<Option<Value>> {
        if matches!(deed, Deed::ForwardCopy(..)) {
            return self.download(who, &target);
        }
        if let Deed::AddPreview(number, true) = deed {
            let picture = self.upload(who, &picture_of(number))?;
            return Ok(picture.map(|picture| json!({"seq": target["seq"], "picture": picture})));
        }
        if let Deed::PostLink(_, number, true) = deed {
            return self.upload(who, &picture_of(number));
        }
        if !matches!(deed, Deed::Quote(..)) {
            return Ok(Some(target));
        }
        let question =
            frame("QUOTATION", text(&target["room_id"]), json!({"message": target["seq"]}));
        let answer = self.clients.insist(who, &question)?.frame["content"].take();
        Ok((answer["reference"].is_string() || self.situation.is_whole()).then_some(answer))
    }

    /// The content of the file of the CHAT `original`, which `who` downloads as the page does. `None` on a stage without files.
    fn download(&mut self, who: &str, original: &Value) -> Checked<Option<Value>> {
        let question =
            frame("THREAD", text(&original["room_id"]), json!({"index": original["seq"]}));
        let details = self.clients.insist(who, &question)?.details;
        let own = details.iter().find(|update| update["seq"] == original["seq"]);
        let file = own.and_then(|update| update["content"]["files"][0]["file"].as_u64());
        let Some((file, machines)) = file.zip(self.clients.driver.machines()) else {
            return Ok(None);
        };
        Ok(Some(machines.call(&token_of(who), &format!("files/{file}"), None)?.1.into()))
    }

    /// The number of a new upload with `picture`, or `Null` if `who` may not upload. `None` on a stage without files.
    fn upload(&mut self, who: &str, picture: &str) -> Checked<Option<Value>> {
        let upload = frame("UPLOAD", "", json!({"name": "picture", "size": picture.len()}));
        let reserved = self.clients.insist(who, &upload)?.frame["content"].take();
        let Some(machines) = self.clients.driver.machines() else { return Ok(None) };
        if let Some(path) = reserved["path"].as_str() {
            machines.call(&token_of(who), path, Some(picture))?;
        }
        Ok(Some(reserved["file"].clone()))
    }

    fn submit(&mut self, attempt: Attempt, target: &Value) -> Checked {
        let (chat, Attempt { who, deed, .. }) = (&self.situation.chat, &attempt);
        if let Some(((path, body), machines)) =
            api_request(chat, who, deed, target).zip(self.clients.driver.machines())
        {
            let (status, body) = machines.call(&token_of(who), &path, Some(&body))?;
            let content: Value = serde_json::from_str(&body).unwrap_or_default();
            let frame =
                json!({"type": if status < 300 { "ACK" } else { "ERROR" }, "content": content});
            return self.conclude(attempt, &Answer { frame, ..Answer::default() }, false);
        }
        let mut request = request(chat, who, deed, target);
        if let Deed::AddEmoji(name, true) = deed
            && let Some(file) = self.upload(who, &picture_of(name))?.filter(Value::is_u64)
        {
            request["content"]["file"] = file;
        }
        if let Deed::PutInSection(room, number) = deed {
            self.clients.insist(who, &new_section(room, *number))?;
        }
        let chat = &self.situation.chat;
        // Some programs ask what a title means, and the others take it for an id.
        if matches!(deed, Deed::PostByTitle(_, number) if number % 2 == 0)
            && self.situation.is_whole()
        {
            let question =
                frame("RESOLVE", "", json!({"of": "room", "names": [address(chat, deed)]}));
            let answer = self.clients.insist(who, &question)?.frame;
            if let Some(id) = answer["content"]["found"][0]["ids"].get(0) {
                request["room_id"] = id.clone();
            }
        }
        if !text(&request["room_id"]).is_empty() && self.situation.is_whole() {
            self.clients.screen(who).open(text(&request["room_id"]));
        }
        if self.situation.is_whole() {
            let answer = self.clients.insist(who, &request)?;
            return self.conclude(attempt, &answer, false);
        }
        let ticket = self.clients.send(who, request);
        self.judge.allow(&self.backlog.with_all(&attempt));
        self.judge.allow(&self.backlog.without_waiting(&attempt));
        for chat in self.backlog.before_distant_deletions(&attempt) {
            deed.whom().into_iter().for_each(|name| self.judge.allow_person(name, &chat));
        }
        self.judge.allow_people(&self.backlog.at_its_site(&attempt));
        if let Some(answer) = self.clients.poll(&ticket, HASTE)? {
            return self.conclude(attempt, &answer, true);
        }
        self.judge.late.extend(deed.new_message());
        self.backlog.waiting.push((attempt, ticket));
        Ok(())
    }

    /// Concludes the waiting deeds that are answered. In a whole chat all must be.
    fn collect_answers(&mut self) -> Checked {
        for (attempt, ticket) in std::mem::take(&mut self.backlog.waiting) {
            let is_whole = self.situation.is_whole();
            let answer = if is_whole {
                Some(self.clients.answer(&ticket)?)
            } else {
                self.clients.poll(&ticket, 0)?
            };
            match answer {
                Some(answer) => {
                    let may_fail =
                        !is_whole || answer.blames_a_site() || !attempt.deed.takes_a_right();
                    self.conclude(attempt, &answer, may_fail)?;
                }
                None => self.backlog.waiting.push((attempt, ticket)),
            }
        }
        Ok(())
    }

    /// A deed `may_fail` whatever its verdict, if it needs a site that cannot be reached.
    fn conclude(&mut self, attempt: Attempt, answer: &Answer, may_fail: bool) -> Checked {
        let Attempt { line, who, deed, verdict, .. } = &attempt;
        // The repeat of a change may be refused because the first request has made it. The next look shows whether that is so.
        let is_gone =
            (deed.takes_a_right() || matches!(deed, Deed::MakeRoom(..))) && !answer.blames_a_site();
        let is_done = answer.is_repeat && *verdict == Verdict::Allowed && (!may_fail || is_gone);
        let error = answer.error().filter(|_| !is_done);
        let (action, ending) = &mut self.lines[*line];
        *ending = if error.is_some() { Ending::Refused } else { Ending::Allowed };
        match (verdict, error) {
            (Verdict::Refused, None) => Err(Finding::new(
                format!("{} is not refused", action.name()),
                format!("{action}, without the right"),
            )),
            (Verdict::Allowed, Some(error)) if !may_fail => Err(Finding::new(
                format!("{} is refused", action.name()),
                format!("{action}, and gets {error}"),
            )),
            (_, Some(_)) => Ok(()),
            (_, None) => {
                self.situation.chat.apply(who, deed);
                self.judge.allow(&self.situation.chat);
                self.backlog.done.push(attempt);
                Ok(())
            }
        }
    }

    /// Has the judge look as strictly as the situation permits.
    fn look(&mut self) -> Checked {
        if !self.situation.is_whole() {
            return self.judge.glance(&mut self.clients, &self.situation.chat, false).map(drop);
        }
        if self.is_settled { Ok(()) } else { self.settle(false) }
    }

    /// Where two orders of changes give a room different moderators, the model takes the order that the servers have used.
    fn adopt_successions(&mut self) -> Checked {
        let successions = self.backlog.successions(&self.situation.chat);
        if successions.is_empty() {
            return Ok(());
        }
        self.await_links()?;
        let look = self.judge.glance(&mut self.clients, &self.situation.chat, false)?;
        for (id, chat) in successions {
            let (item, room) = ((Way::Roster, id.clone()), &chat.rooms[&id]);
            if look.views.values().any(|view| view.items.get(&item) == Some(&room.roster())) {
                self.situation.chat.rooms.insert(id, room.clone());
            }
        }
        Ok(())
    }

    /// Waits until all servers of a whole chat agree with the model.
    fn settle(&mut self, is_thorough: bool) -> Checked {
        self.collect_answers()?;
        self.finish_move()?;
        self.forks.clear();
        let (chat, has_sites) = (&self.situation.chat, self.situation.stage == Stage::Sites);
        for (name, person) in chat.people.iter().filter(|it| self.moved.contains(it.0)) {
            self.clients.give_token(name, person.home)?;
        }
        self.moved.clear();
        // Everybody tries to subscribe to every room, with or without the right.
        for session in self.clients.sessions.values_mut() {
            chat.rooms
                .keys()
                .filter(|it| !has_sites || self.backlog.agreed.rooms.contains_key(*it))
                .for_each(|it| session.screen.open(it));
        }
        self.judge.allow(chat);
        self.adopt_successions()?;
        let chat = &self.situation.chat;
        self.judge.await_agreement(
            &mut self.clients,
            chat,
            if has_sites { 30_000 } else { 5000 },
            is_thorough,
        )?;
        (self.backlog, self.is_settled) =
            (Backlog { agreed: chat.clone(), ..Backlog::default() }, true);
        Ok(())
    }
}
