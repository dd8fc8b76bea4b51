//! The stage `retention`: three sites keep messages for days, and two rooms for longer. Sites are restored and change their retention, one
//! room moves and one is imported, and clocks [jump](crate::sim::time).
//!
//! The rule: no site loses a message of these rooms before the age that their home has given them, by the true time. So that the rule is
//! not met by deleting nothing, each history ends when a message of an ordinary room has gone from all sites.

mod play;

use std::fmt;

use fastrand::Rng;
use serde::{Deserialize, Serialize};
use strum::VariantArray;

pub(super) use self::play::play;
use super::chat::Site;
use super::story::{Action, Stage, Story};
use crate::sim::plan::stream;
use crate::sim::time::TimeStep;

/// The values that the operator of a site gives to `retain`. Each is shorter than the retention of the two rooms.
const RETAIN: [&str; 4] = ["1d", "3d", "1KiB", "1h"];

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, strum::EnumDiscriminants)]
#[strum_discriminants(name(StepKind), derive(strum::VariantArray, strum::IntoStaticStr))]
pub(crate) enum Step {
    /// The person at this site writes in the room that is kept for ever.
    Record(Site),
    /// By its position in [`RETAIN`].
    Retain(Site, usize),
    /// A site that is not the room's home gives it a day.
    ShortenAbroad(Site),
    /// Messages of a year ago enter a new room, which is kept for ten days.
    ImportRoom,
    Rehome(Site),
    Save(Site),
    /// All disks of the site are lost. It is restored from its last backup, and resumed.
    Recover(Site),
    Clocks(TimeStep),
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Record(site) => write!(f, "somebody at s{site} posts in legal"),
            Self::Retain(site, at) => {
                write!(f, "s{site} sets retain to {}", RETAIN[at % RETAIN.len()])
            }
            Self::ShortenAbroad(site) => write!(f, "s{site}, not its home, keeps legal for a day"),
            Self::ImportRoom => write!(f, "old messages are imported, and kept for ten days"),
            Self::Rehome(site) => write!(f, "legal moves to s{site}"),
            Self::Save(site) => write!(f, "s{site} is backed up"),
            Self::Recover(site) => write!(f, "s{site} is restored from its backup, and resumed"),
            Self::Clocks(step) => write!(f, "{step}"),
        }
    }
}

pub(super) fn names() -> Vec<&'static str> {
    StepKind::VARIANTS.iter().map(Into::into).collect()
}

fn draw_steps(rng: &mut Rng) -> Vec<Step> {
    let site = rng.usize(..Stage::Retention.sites());
    match rng.u8(..12) {
        0..3 => vec![Step::Record(site)],
        3..5 => vec![Step::Retain(site, rng.usize(..RETAIN.len()))],
        5 => vec![Step::ShortenAbroad(site)],
        6 => vec![Step::ImportRoom],
        7..9 => vec![Step::Rehome(site)],
        9 => vec![Step::Save(site)],
        10 => vec![Step::Recover(site)],
        _ => vec![Step::Save(site), Step::Record(rng.usize(..3)), Step::Recover(site)],
    }
}

pub(super) fn draw(seed: u64) -> Story {
    let mut rng = stream(seed, "retention", 0);
    let mut steps = vec![Step::Record(0)];
    for step in TimeStep::draw(&mut rng) {
        (0..rng.usize(..3)).for_each(|_| steps.extend(draw_steps(&mut rng)));
        steps.push(Step::Clocks(step));
    }
    let actions = steps.into_iter().map(Action::Keeping).collect();
    Story { stage: Stage::Retention, seed, actions }
}
