//! Draws the events of an upgrade, and the histories that real servers play during a trial.

use fastrand::Rng;

use super::{ATTEMPTS, Generator, ROOMS, Sort};
use crate::model::chat::deed::{Deed, Verb};
use crate::model::chat::rules::Verdict;
use crate::model::settings::CHOICES;
use crate::model::situation::Situation;
use crate::model::story::{Action, Event, EventKind, Stage, Story};
use crate::model::upgrade::{HAS_TRIAL, ReleaseStep, TRIAL_DAYS};
use crate::sim::plan::stream;

/// The ages of a room, beside a `retain` of 3650 days. None of them ends within a history.
const ROOM_AGES: [&str; 4] = ["forever", "forever", "7300d", "1000d"];
/// A history of a trial has at least this many actions, and gives up on a missing deed after this many draws.
const TRIAL_ACTIONS: usize = 90;
const TRIAL_DRAWS: usize = 2000;

fn keep_room(site: usize, age: Option<&str>) -> Action {
    let value = age.map(|age| format!("{}={age}", ROOMS[0]));
    Action::Event(Event::Configure(site, "retain-room".into(), value))
}

/// Adds orders to finish the upgrade, and ages of a room. A seed keeps the rest of its history.
pub(super) fn add_finishes(actions: &mut Vec<Action>, stage: Stage, seed: u64, focus: &[String]) {
    let name = Sort::Event(EventKind::FinishUpgrade).name();
    if stage == Stage::Torture || !focus.is_empty() && !focus.iter().any(|other| other == name) {
        return;
    }
    let rng = &mut stream(seed, "upgrade", 0);
    let site = |rng: &mut Rng| if rng.bool() { 0 } else { rng.usize(..stage.sites()) };
    for _ in 0..rng.usize(..=2 * stage.sites()) {
        let (at, site) = (rng.usize(..actions.len()), site(rng));
        actions.insert(at, Action::Event(Event::FinishUpgrade(site)));
    }
    for _ in 0..rng.usize(..=4) {
        let (at, site) = (rng.usize(..actions.len()), site(rng));
        let age = rng.choice(ROOM_AGES).filter(|_| rng.u8(..8) > 0);
        actions.insert(at, keep_room(site, age));
        if rng.u8(..3) == 0 {
            let retain = Event::Configure(site, "retain".into(), Some("3650d".into()));
            actions.insert(at + rng.usize(..2), Action::Event(retain));
        }
    }
}

/// A history for a chat that the previous release has founded: six days on trial with each deed, the way back, and the finish.
pub(crate) fn draw_trial(seed: u64) -> Story {
    let release = |step| Action::Event(Event::Release(step));
    let mut rng = stream(seed, "days", 0);
    let deeds = each_deed(seed);
    let days = (TRIAL_DAYS - 1) as usize;
    let mut actions = vec![release(ReleaseStep::Upgrade), keep_room(0, Some("forever"))];
    for day in 0..days {
        actions.extend_from_slice(&deeds[day * deeds.len() / days..(day + 1) * deeds.len() / days]);
        let (name, values) = CHOICES[day % CHOICES.len()];
        let setting = Event::Configure(0, name.into(), rng.choice(values).map(String::from));
        actions.extend([setting, Event::BackUp(0)].map(Action::Event));
        actions.push(release(ReleaseStep::NextDay));
    }
    actions.extend([ReleaseStep::GoBack, ReleaseStep::Upgrade].map(release));
    actions.extend([Action::Event(Event::FinishUpgrade(0)), keep_room(0, Some("forever"))]);
    actions.extend(HAS_TRIAL.then(|| release(ReleaseStep::TryToGoBack)));
    Story { stage: Stage::Torture, seed, actions }
}

/// Actions among which the model allows each kind of deed at least once.
fn each_deed(seed: u64) -> Vec<Action> {
    let (rng, situation) = (stream(seed, "trial", 0), Situation::new(Stage::Torture));
    let mut generator = Generator { rng, situation, rooms: &ROOMS, last: None, site: 0 };
    let mut missing: Vec<_> =
        Sort::all(Stage::Torture).filter(|sort| matches!(sort, Sort::Deed(_))).collect();
    // The other deeds need people and rooms.
    let mut others = missing.clone();
    others.retain(|sort| {
        !matches!(sort, Sort::Deed(Verb::Erase | Verb::Disable | Verb::Archive | Verb::DeleteRoom))
    });
    others
        .extend([EventKind::AddAccount, EventKind::Reconnect, EventKind::Strike].map(Sort::Event));
    let mut actions = Vec::new();
    for _ in 0..TRIAL_DRAWS {
        let urn = match missing.is_empty() {
            true if actions.len() >= TRIAL_ACTIONS => break,
            false if generator.rng.bool() => &missing,
            _ => &others,
        };
        let sort = urn[generator.rng.usize(..urn.len())];
        if let Some(action) =
            (0..ATTEMPTS).find_map(|_| generator.action(sort, actions.len() + 1, true))
        {
            // A marker changes nothing in the model, so the generator takes a refused one for fair.
            let is_refused = matches!(&action, Action::Deed(who, deed @ Deed::MarkRead(_))
                if generator.situation.chat.allows(who, deed) != Verdict::Allowed);
            missing.retain(|other| *other != sort || is_refused);
            actions.push(action);
        }
    }
    for action in &mut actions {
        if let Action::Deed(_, Deed::PostLink(.., has_picture)) = action {
            *has_picture = generator.rng.bool();
        }
    }
    actions
}

#[cfg(test)]
mod tests {
    use strum::VariantArray;

    use super::*;

    #[test]
    fn the_history_of_a_trial_has_each_deed() {
        for seed in 1..=5 {
            let names: Vec<_> = draw_trial(seed).actions.iter().map(Action::name).collect();
            for verb in Verb::VARIANTS {
                assert!(names.contains(&verb.into()), "seed {seed} lacks {verb:?}");
            }
        }
    }
}
