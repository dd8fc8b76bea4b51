//! Adds polls, and the deletion of a room, to a finished history. A seed keeps the rest of its history.

use fastrand::Rng;

use super::follow;
use crate::model::chat::deed::Deed;
use crate::model::situation::Situation;
use crate::model::story::{Action, FOUNDERS, Stage};

/// Turns a third of the plain posts into polls. People vote soon afterwards, some of them twice, and the poll may be closed meanwhile.
pub(super) fn add_polls(actions: &mut Vec<Action>, rng: &mut Rng) {
    for position in (0..actions.len()).rev() {
        let Action::Deed(maker, Deed::Post(place, poll)) = actions[position].clone() else {
            continue;
        };
        if rng.u8(..3) > 0 {
            continue;
        }
        actions[position] = Action::Deed(maker.clone(), Deed::PostPoll(place, poll));
        let other = FOUNDERS[rng.usize(..FOUNDERS.len())].0;
        let mut deeds = vec![(&*maker, Deed::Vote(poll, 0))];
        deeds.extend([other, &maker].map(|voter| (voter, Deed::Vote(poll, rng.usize(..2)))));
        deeds.push((if rng.u8(..4) > 0 { &maker } else { other }, Deed::ClosePoll(poll)));
        let mut at = position;
        for (who, deed) in deeds {
            at = actions.len().min(at + rng.usize(1..=3));
            actions.insert(at, Action::Deed(who.into(), deed));
        }
        actions.insert(at + 1, Action::Deed(other.into(), Deed::Vote(poll, 1)));
    }
}

/// In half of the histories, a person tries to delete a room in the last third, and then the first admin does.
pub(super) fn add_deletion(actions: &mut Vec<Action>, stage: Stage, rng: &mut Rng) {
    let at = rng.usize(actions.len() * 2 / 3..actions.len());
    let mut situation = Situation::new(stage);
    actions[..at].iter().for_each(|action| follow(&mut situation, action));
    if let Some(room) = rng.choice(situation.chat.rooms.keys()).filter(|_| rng.bool()) {
        let people = [rng.usize(1..FOUNDERS.len()), 0].map(|number| FOUNDERS[number].0);
        actions.splice(
            at..at,
            people.map(|who| Action::Deed(who.into(), Deed::DeleteRoom(room.clone()))),
        );
    }
}
