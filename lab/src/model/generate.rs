//! Draws histories. There are few people and rooms, so that actions collide.
//!
//! Each seed has its own weights, and leaves some kinds of action out (swarm testing). So one seed is mostly about members, and another
//! about messages. The generator follows the model only to choose actions that make sense. It knows no scenario.

mod endings;
mod upgrade;

use fastrand::Rng;
use strum::VariantArray;

pub(crate) use self::upgrade::draw_trial;
use super::chat::deed::{Deed, Verb};
use super::chat::rules::Verdict;
use super::chat::{Name, Number, Role, Site, conversation};
use super::settings::CHOICES;
use super::situation::Situation;
use super::story::{
    Action, Cut, Event, EventKind, FOUNDERS, Mishap, NEWCOMERS, Stage, StoreRequest, Story,
};
use crate::sim::plan::stream;

const ACTIONS: usize = 60;
const ROOMS: [&str; 3] = ["plans", "board", "tea"];
const TITLES: [&str; 2] = ["payroll", "sales"];
/// How often to draw the parts of an action before another kind is tried.
const ATTEMPTS: usize = 20;

/// These affect no other action, and are judged on real processes. They are drawn last, so that a seed keeps the rest of its history.
const ASIDE: [Verb; 2] = [Verb::RequireFactor, Verb::AddEmoji];

/// These are woven into half of the histories, for the same reason. A verb that stands twice is drawn twice as often.
const WOVEN: [Verb; 10] = {
    use Verb::{CancelTimer, FireTimer, MentionGroup, SetGroup, SetMeeting, SetTimer};
    [
        SetTimer,
        SetTimer,
        SetTimer,
        FireTimer,
        FireTimer,
        CancelTimer,
        SetGroup,
        MentionGroup,
        MentionGroup,
        SetMeeting,
    ]
};

/// These are drawn after them, at each stage.
const MAIL: [Verb; 2] = [Verb::InviteByMail, Verb::RemoveAddress];

/// These are drawn last, so that a seed keeps the rest of its history.
const OWN: [Verb; 3] = [Verb::SetLanguage, Verb::SetTimedStatus, Verb::PutInSection];
/// These are woven into a finished history.
const PREVIEWS: [Verb; 4] =
    [Verb::PostLink, Verb::PostBareLink, Verb::AddPreview, Verb::EnablePreviews];
/// These are added to a finished history, after its upgrade may have ended.
const CALENDAR: [Verb; 2] = [Verb::RepeatTimer, Verb::SetQuietWeek];

/// These are added last of all.
const ENDINGS: [Verb; 4] = [Verb::PostPoll, Verb::Vote, Verb::ClosePoll, Verb::DeleteRoom];

/// A kind of action.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Sort {
    Deed(Verb),
    Event(EventKind),
}

impl Sort {
    /// All that `stage` can play.
    pub(crate) fn all(stage: Stage) -> impl Iterator<Item = Self> {
        let verbs = Verb::VARIANTS.iter().filter(move |it| {
            ![Verb::Upload, Verb::ForwardCopy].contains(it) && !ASIDE.contains(it)
                || stage == Stage::Torture
        });
        let events = EventKind::VARIANTS.iter().filter(move |kind| match kind {
            // Real servers have a trial only in the histories of `draw_trial`.
            EventKind::FinishUpgrade | EventKind::Release if stage == Stage::Torture => false,
            _ => kind.happens_on(stage),
        });
        verbs.copied().map(Self::Deed).chain(events.copied().map(Self::Event))
    }

    pub(crate) fn names() -> impl Iterator<Item = &'static str> {
        Verb::VARIANTS.iter().map(Into::into).chain(EventKind::VARIANTS.iter().map(Into::into))
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Deed(verb) => verb.into(),
            Self::Event(kind) => kind.into(),
        }
    }

    /// Its usual weight, and whether a seed may leave it out.
    fn weight(self) -> (usize, bool) {
        use EventKind as E;
        match self {
            Self::Deed(Verb::Post | Verb::Upload | Verb::Invite | Verb::MakeRoom) => (8, false),
            Self::Event(E::Cut | E::Resume) => (12, false),
            Self::Event(E::Heal | E::Wait | E::BackUp | E::EndTrial) => (4, false),
            Self::Deed(verb)
                if ASIDE.contains(&verb)
                    || WOVEN.contains(&verb)
                    || MAIL.contains(&verb)
                    || OWN.contains(&verb)
                    || matches!(verb, Verb::Quote | Verb::ForwardCopy)
                    || CALENDAR.contains(&verb)
                    || ENDINGS.contains(&verb)
                    || PREVIEWS.contains(&verb) =>
            {
                (0, false)
            }
            // These are seldom possible.
            Self::Deed(Verb::Uninvite | Verb::Delete)
            | Self::Event(E::BeginTrial | E::StoreFails) => (10, true),
            Self::Deed(Verb::Erase)
            | Self::Event(E::RemoveSite | E::LoseSite | E::Move | E::Day) => (1, true),
            Self::Deed(Verb::Archive | Verb::Disable | Verb::SetRole)
            | Self::Event(E::TakeOver) => (2, true),
            _ => (4, true),
        }
    }
}

struct Generator {
    rng: Rng,
    situation: Situation,
    rooms: &'static [&'static str],
    /// The person who has acted last, and often goes on.
    last: Option<Name>,
    /// The same for the site of an event.
    site: Site,
}

/// If `focus` names kinds of action, a history has these, and those that none goes without.
pub(crate) fn draw(stage: Stage, seed: u64, focus: &[String]) -> Story {
    match stage {
        Stage::Stranger => super::stranger::draw(seed),
        Stage::Clocks => super::clocks::draw(seed),
        Stage::Retention => super::retention::draw(seed),
        Stage::Unread | Stage::UnreadSites => super::unread::draw(stage, seed),
        _ => draw_deeds(stage, seed, focus),
    }
}

fn draw_deeds(stage: Stage, seed: u64, focus: &[String]) -> Story {
    let mut rng = stream(seed, "history", 0);
    let mut urn = Vec::new();
    let [configure, finish] = [EventKind::Configure, EventKind::FinishUpgrade].map(Sort::Event);
    for sort in Sort::all(stage).filter(|sort| ![configure, finish].contains(sort)) {
        let (weight, is_optional) = sort.weight();
        let factor = match focus {
            [] if is_optional => [0, 0, 0, 1, 1, 3][rng.usize(..6)],
            _ if focus.iter().any(|it| it == sort.name()) => rng.usize(1..=3),
            _ => usize::from(!is_optional),
        };
        urn.extend(std::iter::repeat_n(sort, weight * factor));
    }
    let events: Vec<Sort> = urn.iter().copied().filter(|it| matches!(it, Sort::Event(_))).collect();
    let rooms = &ROOMS[..rng.usize(1..=ROOMS.len())];
    let mut generator =
        Generator { rng, situation: Situation::new(stage), rooms, last: None, site: 0 };
    let mut actions: Vec<Action> = Vec::new();
    let mut sort = Sort::Deed(Verb::MakeRoom);
    while actions.len() < ACTIONS {
        let is_fair = generator.rng.u8(..6) > 0;
        actions
            .extend((0..ATTEMPTS).find_map(|_| generator.action(sort, actions.len() + 1, is_fair)));
        // People repeat themselves, and trouble seldom comes alone.
        let choice = match (generator.rng.u8(..6), actions.last()) {
            (0, Some(Action::Deed(..))) => continue,
            (0 | 1, Some(Action::Event(_))) if !events.is_empty() => &events,
            _ => &urn,
        };
        sort = choice[generator.rng.usize(..choice.len())];
    }
    let mut weaver = Generator {
        rng: stream(seed, "woven", 0),
        situation: Situation::new(stage),
        last: None,
        ..generator
    };
    if focus.is_empty() && weaver.rng.bool()
        || WOVEN.iter().any(|verb| focus.iter().any(|it| it == Sort::Deed(*verb).name()))
    {
        actions = weaver.weave(actions);
    }
    if focus.is_empty() || focus.iter().any(|it| it == configure.name()) {
        actions = with_settings(actions, stage, &mut stream(seed, "settings", 0));
    }
    for verb in ASIDE.into_iter().filter(|_| stage == Stage::Torture) {
        for is_fair in [true, false] {
            let at = generator.rng.usize(..actions.len());
            let action =
                (0..10 * ATTEMPTS).find_map(|_| generator.action(Sort::Deed(verb), 0, is_fair));
            actions.splice(at..at, action);
        }
    }
    generator.add_mail(&mut actions);
    let has = |verb| focus.is_empty() || focus.iter().any(|name| name == Sort::Deed(verb).name());
    if has(Verb::Quote) {
        add_quotations(&mut actions, stage, &mut stream(seed, "quotations", 0));
    }
    add_copies(&mut actions, stage, &mut stream(seed, "copies", 0));
    OWN.into_iter()
        .filter(|verb| has(*verb))
        .for_each(|verb| generator.add_own(verb, &mut actions));
    add_latest(&mut actions, stage, seed, focus);
    Story { stage, seed, actions }
}

/// Adds previews, upgrades, repeats, polls and a deleted room. Each has its own random numbers, so a seed keeps the rest of its history.
fn add_latest(actions: &mut Vec<Action>, stage: Stage, seed: u64, focus: &[String]) {
    let has = |verb| focus.is_empty() || focus.iter().any(|name| name == Sort::Deed(verb).name());
    if PREVIEWS.into_iter().any(has) {
        add_previews(actions, stage, &mut stream(seed, "previews", 0));
        delay_previews(actions, &mut stream(seed, "late previews", 0));
    }
    upgrade::add_finishes(actions, stage, seed, focus);
    if CALENDAR.into_iter().any(has) {
        add_calendar(actions, &mut stream(seed, "calendar", 0));
    }
    if ENDINGS.into_iter().any(has) {
        endings::add_polls(actions, &mut stream(seed, "polls", 0));
        endings::add_deletion(actions, stage, &mut stream(seed, "deleted room", 0));
    }
}

/// Gives half of the posts a link with a preview, which an admin turns on early. A seed keeps the rest of its history.
fn add_previews(actions: &mut Vec<Action>, stage: Stage, rng: &mut Rng) {
    for action in &mut *actions {
        if let Action::Deed(who, Deed::Post(place, new)) = action
            && rng.bool()
        {
            let has_picture = stage == Stage::Torture && rng.bool();
            *action = Action::Deed(who.clone(), Deed::PostLink(place.clone(), *new, has_picture));
        }
    }
    // The second person is an admin only if the history has made it one.
    for (who, among) in [(FOUNDERS[0].0, actions.len() / 4), (FOUNDERS[1].0, actions.len())] {
        actions.insert(rng.usize(..among), Action::Deed(who.into(), Deed::EnablePreviews));
    }
}

/// Lets half of the previews follow their messages, after up to three other actions. A seed keeps the rest of its history.
fn delay_previews(actions: &mut Vec<Action>, rng: &mut Rng) {
    for position in (0..actions.len()).rev() {
        if let Action::Deed(who, Deed::PostLink(place, new, has_picture)) =
            actions[position].clone()
            && rng.bool()
        {
            actions[position] = Action::Deed(who.clone(), Deed::PostBareLink(place, new));
            let later = actions.len().min(position + rng.usize(1..=4));
            actions.insert(later, Action::Deed(who, Deed::AddPreview(new, has_picture)));
        }
    }
}

/// Lets most timers repeat, also just before they fire, and gives quiet days to people who set a status. A seed keeps the rest of its history.
fn add_calendar(actions: &mut Vec<Action>, rng: &mut Rng) {
    for position in (0..actions.len()).rev() {
        let Action::Deed(who, deed) = actions[position].clone() else { continue };
        let (at, added) = match deed {
            Deed::SetTimer(_, number) => (position + 1, Deed::RepeatTimer(number)),
            Deed::FireTimer(number, _) => (position, Deed::RepeatTimer(number)),
            Deed::SetStatus(version) | Deed::SetLanguage(version) => {
                (position + 1, Deed::SetQuietWeek(version))
            }
            _ => continue,
        };
        if rng.bool() {
            actions.insert(at, Action::Deed(who, added));
        }
    }
}

/// Lets half of the uploads copy the file of an earlier message. A seed keeps the rest of its history.
fn add_copies(actions: &mut [Action], stage: Stage, rng: &mut Rng) {
    let mut situation = Situation::new(stage);
    for action in actions {
        if let Action::Deed(who, Deed::Upload(place, new)) = action
            && rng.bool()
        {
            let chat = &situation.chat;
            let copies =
                chat.messages.keys().map(|old| Deed::ForwardCopy(place.clone(), *new, *old));
            let defined = copies.filter(|copy| chat.allows(who, copy) != Verdict::Undefined);
            if let Some(copy) = rng.choice(defined.collect::<Vec<_>>()) {
                *action = Action::Deed(who.clone(), copy);
            }
        }
        follow(&mut situation, action);
    }
}

/// Lets half of the posts quote an earlier message, mostly of another place. A seed keeps the rest of its history.
fn add_quotations(actions: &mut [Action], stage: Stage, rng: &mut Rng) {
    let mut situation = Situation::new(stage);
    for action in actions {
        if let Action::Deed(who, Deed::Post(place, new)) = action
            && rng.bool()
        {
            let chat = &situation.chat;
            let readable = chat.messages.iter().filter(|(_, old)| chat.is_told(who, &old.place));
            let readable = readable.filter(|(_, old)| old.place != *place || rng.u8(..4) == 0);
            let candidates: Vec<_> = readable.collect();
            if let Some((old, _)) = rng.choice(candidates) {
                *action = Action::Deed(who.clone(), Deed::Quote(place.clone(), *new, *old));
            }
        }
        follow(&mut situation, action);
    }
}

/// Applies `action`, unless the model refuses it.
fn follow(situation: &mut Situation, action: &Action) {
    match action {
        Action::Event(event) => situation.apply(event),
        Action::Deed(who, deed)
            if matches!(situation.chat.allows(who, deed), Verdict::Allowed | Verdict::Either) =>
        {
            situation.chat.apply(who, deed);
        }
        Action::Deed(..)
        | Action::Theft(_)
        | Action::Clock(_)
        | Action::Reading(_)
        | Action::Keeping(_) => {}
    }
}

/// Adds changes of settings where they are most at risk: during a fault, and before a backup or a restore.
fn with_settings(actions: Vec<Action>, stage: Stage, rng: &mut Rng) -> Vec<Action> {
    use Event as E;
    let mut all = Vec::new();
    for action in actions {
        let at_risk = match (all.last(), &action) {
            (Some(Action::Event(E::Strike(site, ..) | E::Cut(site, _))), _)
            | (
                _,
                Action::Event(
                    E::BackUp(site) | E::RollBack(site) | E::Restore(site) | E::LoseSite(site, _),
                ),
            ) => Some(*site),
            (_, Action::Event(E::BeginTrial | E::EndTrial | E::TakeOver)) => Some(0),
            _ => None,
        };
        if rng.u8(..60) < if at_risk.is_some() { 25 } else { 1 } {
            let (name, values) = CHOICES[rng.usize(..CHOICES.len())];
            let value = rng.choice(values).filter(|_| rng.u8(..5) > 0).map(String::from);
            let site = at_risk.unwrap_or_else(|| rng.usize(..stage.sites()));
            all.push(Action::Event(E::Configure(site, name.into(), value)));
        }
        all.push(action);
    }
    all
}

/// The deeds of `story` with two moves in place of its faults: one after which people go on, and one at the end.
pub(crate) fn with_moves(mut story: Story) -> Story {
    story
        .actions
        .retain(|it| matches!(it, Action::Deed(..) | Action::Event(Event::AddAccount(..))));
    story.actions.insert(story.actions.len() * 2 / 3, Action::Event(Event::Move));
    story.actions.push(Action::Event(Event::Move));
    story
}

impl Generator {
    /// Adds the [`WOVEN`] deeds. Each takes the number of an action that has posted no message.
    fn weave(&mut self, actions: Vec<Action>) -> Vec<Action> {
        let mut all = Vec::new();
        for (number, action) in (1..).zip(actions) {
            follow(&mut self.situation, &action);
            let is_free = !matches!(&action, Action::Deed(_, it) if it.new_message().is_some());
            all.push(action);
            if is_free && self.rng.bool() {
                let (verb, is_fair) = (WOVEN[self.rng.usize(..WOVEN.len())], self.rng.u8(..6) > 0);
                all.extend(
                    (0..ATTEMPTS).find_map(|_| self.action(Sort::Deed(verb), number, is_fair)),
                );
            }
        }
        all
    }

    fn add_mail(&mut self, actions: &mut Vec<Action>) {
        let [invite, remove] = MAIL.map(Sort::Deed);
        let deeds = [(invite, true), (invite, true), (invite, false), (remove, true)];
        for (number, (sort, is_fair)) in deeds.into_iter().enumerate() {
            let at = self.rng.usize(..actions.len());
            actions.splice(at..at, (0..ATTEMPTS).find_map(|_| self.action(sort, number, is_fair)));
        }
    }

    fn add_own(&mut self, verb: Verb, actions: &mut Vec<Action>) {
        for number in 0..if verb == Verb::PutInSection { 6 } else { 2 } {
            let (at, sort) = (self.rng.usize(..actions.len()), Sort::Deed(verb));
            actions.splice(at..at, (0..ATTEMPTS).find_map(|_| self.action(sort, number, true)));
        }
    }

    /// If it `is_fair`, the action is allowed and changes something. Otherwise it may be anything.
    fn action(&mut self, sort: Sort, number: Number, is_fair: bool) -> Option<Action> {
        let verb = match sort {
            Sort::Deed(verb) => verb,
            Sort::Event(kind) => {
                let event = self.event(kind).filter(|it| self.situation.permits(it))?;
                self.situation.apply(&event);
                if let Event::AddAccount(name, _) = &event {
                    self.last = Some(name.clone());
                }
                return Some(Action::Event(event));
            }
        };
        let who = self.last.clone().filter(|_| self.rng.u8(..3) == 0).or_else(|| self.person())?;
        let deed = self.deed(verb, &who, number)?;
        let mut chat = self.situation.chat.clone();
        match chat.allows(&who, &deed) {
            Verdict::Undefined => return None,
            Verdict::Refused => {}
            Verdict::Allowed | Verdict::Either => chat.apply(&who, &deed),
        }
        if is_fair && chat == self.situation.chat && verb != Verb::MarkRead {
            return None;
        }
        (self.situation.chat, self.last) = (chat, Some(who.clone()));
        Some(Action::Deed(who, deed))
    }

    fn person(&mut self) -> Option<Name> {
        self.rng.choice(self.situation.chat.people.keys()).cloned()
    }

    fn deed(&mut self, verb: Verb, who: &str, new: Number) -> Option<Deed> {
        let (whom, rng) = (self.person()?, &mut self.rng);
        let (room, on) = (rng.choice(self.rooms)?.to_string(), rng.bool());
        let old = rng.choice(self.situation.chat.messages.keys()).copied();
        let place =
            if who != whom && rng.u8(..6) == 0 { conversation(who, &whom) } else { room.clone() };
        // The first admin stays one, so that the chat can always be managed.
        let account = Some(whom.clone()).filter(|it| it != FOUNDERS[0].0);
        let roles = [Role::Restricted, Role::Member, Role::Moderator, Role::Admin];
        Some(match verb {
            Verb::Post => Deed::Post(place, new),
            Verb::PostByTitle => Deed::PostByTitle(room, new),
            Verb::Mention => Deed::Mention(room, new, whom),
            Verb::Upload => Deed::Upload(place, new),
            Verb::Quote => Deed::Quote(place, new, old?),
            Verb::ForwardCopy => Deed::ForwardCopy(place, new, old?),
            Verb::Reply => Deed::Reply(old?, new),
            Verb::Edit => Deed::Edit(old?, new),
            Verb::Delete => Deed::Delete(old?),
            Verb::React => Deed::React(old?, on),
            Verb::Pin => Deed::Pin(old?, on),
            Verb::Save => Deed::Save(old?, on),
            Verb::MarkRead => Deed::MarkRead(room),
            Verb::SetQuietWeek => Deed::SetQuietWeek(new),
            Verb::RepeatTimer => Deed::RepeatTimer(*rng.choice(self.situation.chat.timers.keys())?),
            Verb::SetLanguage => Deed::SetLanguage(new),
            Verb::SetStatus => Deed::SetStatus(new),
            Verb::SetTimedStatus => Deed::SetTimedStatus(new, on),
            Verb::PutInSection => Deed::PutInSection(room, new % 2),
            Verb::PostLink => Deed::PostLink(place, new, false),
            Verb::PostBareLink => Deed::PostBareLink(place, new),
            Verb::AddPreview => Deed::AddPreview(old?, false),
            Verb::EnablePreviews => Deed::EnablePreviews,
            Verb::PostPoll => Deed::PostPoll(place, new),
            Verb::Vote => Deed::Vote(old?, usize::from(on)),
            Verb::ClosePoll => Deed::ClosePoll(old?),
            Verb::DeleteRoom => Deed::DeleteRoom(room),
            Verb::SetTimer => {
                Deed::SetTimer(if who == whom { conversation(who, who) } else { place }, new)
            }
            Verb::CancelTimer => Deed::CancelTimer(*rng.choice(self.situation.chat.timers.keys())?),
            Verb::FireTimer => {
                Deed::FireTimer(*rng.choice(self.situation.chat.timers.keys())?, new)
            }
            Verb::SetGroup => Deed::SetGroup(
                self.situation.chat.people.keys().filter(|_| rng.bool()).cloned().collect(),
            ),
            Verb::MentionGroup => Deed::MentionGroup(room, new),
            Verb::SetMeeting => Deed::SetMeeting(new),
            Verb::MakeRoom => Deed::MakeRoom(room, on),
            Verb::Join => Deed::Join(room),
            Verb::Leave => Deed::Leave(room),
            Verb::Invite => Deed::Invite(room, whom),
            Verb::Uninvite => Deed::Uninvite(room, whom),
            Verb::Kick => Deed::Kick(room, whom),
            Verb::Promote => Deed::Promote(room, whom, on),
            Verb::Rename => Deed::Rename(room, rng.choice(TITLES)?.into()),
            Verb::Archive => Deed::Archive(room, on),
            Verb::MakePrivate => Deed::MakePrivate(room, on),
            Verb::SetRole => Deed::SetRole(account?, rng.choice(roles)?),
            Verb::Disable => Deed::Disable(account?, on),
            Verb::Erase => Deed::Erase(account?),
            Verb::InviteByMail => Deed::InviteByMail(whom, new),
            Verb::RemoveAddress => Deed::RemoveAddress,
            Verb::RequireFactor => Deed::RequireFactor(whom, on),
            Verb::AddEmoji => Deed::AddEmoji(rng.choice(["our-logo", "ship-it"])?.into(), on),
        })
    }

    fn event(&mut self, kind: EventKind) -> Option<Event> {
        let (person, rng) = (self.person()?, &mut self.rng);
        let [site, other] = [(); 2].map(|()| rng.usize(..self.situation.stage.sites()));
        self.site = if rng.u8(..4) == 0 { site } else { self.site };
        let site = self.site;
        let cuts = [Cut::FromAll, Cut::FromAll, Cut::From(other), Cut::Towards(other)];
        Some(match kind {
            EventKind::AddAccount => Event::AddAccount(rng.choice(NEWCOMERS)?.into(), site),
            EventKind::Reconnect => {
                Event::Reconnect(self.last.clone().filter(|_| rng.bool()).unwrap_or(person))
            }
            EventKind::Strike => Event::Strike(site, *rng.choice(Mishap::VARIANTS)?, rng.u8(..)),
            EventKind::Cut => Event::Cut(site, rng.choice(cuts)?),
            EventKind::Wait => Event::Wait,
            EventKind::Day => Event::Day,
            EventKind::MovePerson => Event::MovePerson(person, other),
            EventKind::MoveRoom => Event::MoveRoom(rng.choice(self.rooms)?.to_string(), other),
            EventKind::Heal => Event::Heal,
            // An old backup has more to undo.
            EventKind::BackUp
                if self.situation.stage == Stage::Sites
                    && self.situation.backups.contains_key(&site) =>
            {
                return None;
            }
            EventKind::BackUp => Event::BackUp(site),
            EventKind::RollBack => Event::RollBack(site),
            EventKind::Restore => Event::Restore(site),
            EventKind::Resume => Event::Resume(site),
            EventKind::RemoveSite => Event::RemoveSite(site, other),
            EventKind::LoseSite => Event::LoseSite(site, other),
            EventKind::StoreFails => Event::StoreFails(*rng.choice(StoreRequest::VARIANTS)?),
            EventKind::BeginTrial => Event::BeginTrial,
            EventKind::EndTrial => Event::EndTrial,
            EventKind::TryRestore => Event::TryRestore,
            EventKind::TakeOver => Event::TakeOver,
            EventKind::Move => Event::Move,
            EventKind::Configure | EventKind::FinishUpgrade | EventKind::Release => return None,
        })
    }
}
