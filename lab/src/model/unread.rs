//! The stage `unread`: ann and bob read parts of what cem and dan write, while timestamps say little about the order.
//!
//! Messages come in bursts, and clocks go back by minutes, so many messages share a timestamp. The judge never compares times:
//! a message is unread if it comes after the last one that its reader has named. That holds for a room and for a thread, and the judge
//! knows no limit.

mod play;

use std::fmt;

use fastrand::Rng;
use serde::{Deserialize, Serialize};
use strum::VariantArray;

pub(super) use self::play::play;
use super::chat::Site;
use super::story::{Action, Mishap, Stage, Story};
use crate::sim::plan::stream;

/// How many steps a history has.
const STEPS: usize = 30;
/// The messages of a flood, and the replies of a long thread.
const MANY: usize = 210;

/// Each person, with the site at which the account begins if there are sites. The first two only read.
const PEOPLE: [(&str, Site); 4] = [("ann", 0), ("bob", 1), ("cem", 2), ("dan", 0)];

/// A room or a conversation.
struct Venue {
    id: &'static str,
    is_private: bool,
    readers: &'static [&'static str],
    writers: &'static [&'static str],
}

/// The last site stores neither `board` nor `bob+dan` until a reader moves there.
const VENUES: [Venue; 4] = [
    Venue { id: "news", is_private: false, readers: &["ann", "bob"], writers: &["dan", "cem"] },
    Venue { id: "board", is_private: true, readers: &["ann", "bob"], writers: &["dan"] },
    Venue { id: "ann+cem", is_private: true, readers: &["ann"], writers: &["cem"] },
    Venue { id: "bob+dan", is_private: true, readers: &["bob"], writers: &["dan"] },
];

/// A venue, by its position in [`VENUES`], and one of its readers or writers, counted round.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Seat(usize, usize);

impl Seat {
    fn venue(self) -> &'static Venue {
        &VENUES[self.0 % VENUES.len()]
    }

    fn reader(self) -> &'static str {
        self.venue().readers[self.1 % self.venue().readers.len()]
    }

    fn writer(self) -> &'static str {
        self.venue().writers[self.1 % self.venue().writers.len()]
    }
}

/// A step that is about a message names it by the number of later messages in its venue.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, strum::EnumDiscriminants)]
#[strum_discriminants(name(StepKind), derive(strum::VariantArray, strum::IntoStaticStr))]
pub(crate) enum Step {
    /// This many messages, without waiting between them. Every third message mentions the readers.
    Burst(Seat, usize),
    /// More messages than an inbox of 0.9 could hold. Each mentions the readers.
    Flood(Seat),
    /// A message with `@channel`.
    Announce(Seat),
    /// This many replies in the venue's one thread, whose root mentions the readers. Every third reply does, too.
    Discuss(Seat, usize),
    ReadThread(Seat, usize),
    ReadUpTo(Seat, usize),
    /// As a released client does, which sends only a timestamp.
    ReadByTime(Seat, usize),
    Withdraw(Seat, usize),
    Applaud(Seat, usize),
    /// The clocks are behind the true time by this many minutes: all of them, or only that of one leader.
    SetBack {
        minutes: u8,
        all: bool,
    },
    Disturb(Site, Mishap, u8),
    Isolate(Site),
    Rejoin,
    MoveReader(Seat, Site),
}

impl Step {
    fn needs_sites(self) -> bool {
        matches!(self, Self::Isolate(_) | Self::Rejoin | Self::MoveReader(..))
    }

    fn draw(rng: &mut Rng, favourite: usize) -> Self {
        let venue = if rng.bool() { favourite } else { rng.usize(..VENUES.len()) };
        let (seat, later, site) = (Seat(venue, rng.usize(..2)), rng.usize(..4), rng.usize(..3));
        let mishaps = [Mishap::Crash, Mishap::PowerCut, Mishap::Wipe, Mishap::Partition];
        match rng.u8(..30) {
            0..9 => Self::Burst(seat, rng.usize(1..=5)),
            9..15 => Self::ReadUpTo(seat, later),
            15..18 => Self::ReadByTime(seat, later),
            18 => Self::Withdraw(seat, later),
            19 => Self::Applaud(seat, later),
            20..23 => {
                let minutes = [0, 1, 2, 4, 10, 40][rng.usize(..6)];
                Self::SetBack { minutes, all: minutes > 4 || rng.bool() }
            }
            23 => Self::Disturb(site, mishaps[rng.usize(..mishaps.len())], rng.u8(..)),
            24 => Self::Isolate(site),
            25..27 => Self::Rejoin,
            _ => Self::MoveReader(seat, site),
        }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut about = |who: &str, verb: &str, seat: &Seat, later: &usize| {
            write!(f, "{who} {verb} the message before the last {later} in {}", seat.venue().id)
        };
        match self {
            Self::ReadUpTo(seat, later) => about(seat.reader(), "reads up to", seat, later),
            Self::ReadByTime(seat, later) => {
                about(seat.reader(), "reads up to the time of", seat, later)
            }
            Self::ReadThread(seat, later) => {
                about(seat.reader(), "reads the thread up to", seat, later)
            }
            Self::Flood(seat) => {
                write!(f, "{} posts {MANY} mentions in {}", seat.writer(), seat.venue().id)
            }
            Self::Announce(seat) => {
                write!(f, "{} posts @channel in {}", seat.writer(), seat.venue().id)
            }
            Self::Discuss(seat, count) => {
                write!(f, "{} replies {count} times in {}", seat.writer(), seat.venue().id)
            }
            Self::Withdraw(seat, later) => about("its writer", "deletes", seat, later),
            Self::Applaud(seat, later) => about(seat.writer(), "reacts to", seat, later),
            Self::Burst(seat, count) => {
                write!(f, "{} posts {count} at once in {}", seat.writer(), seat.venue().id)
            }
            Self::SetBack { minutes, all } => {
                let clocks = if *all { "all clocks are" } else { "a leader's clock is" };
                write!(f, "{clocks} {minutes} minutes behind")
            }
            Self::Disturb(site, mishap, _) => write!(f, "{mishap} at s{site}"),
            Self::Isolate(site) => write!(f, "s{site} is cut off"),
            Self::Rejoin => write!(f, "the cut ends"),
            Self::MoveReader(seat, site) => write!(f, "{} moves to s{site}", seat.reader()),
        }
    }
}

/// The kinds of step that `stage` has, by their names in the report.
pub(super) fn names(stage: Stage) -> Vec<&'static str> {
    let of_sites = [StepKind::Isolate, StepKind::Rejoin, StepKind::MoveReader];
    let kinds = StepKind::VARIANTS.iter();
    kinds.filter(|kind| stage.sites() > 1 || !of_sites.contains(kind)).map(Into::into).collect()
}

pub(super) fn draw(stage: Stage, seed: u64) -> Story {
    let mut rng = stream(seed, "unread", 0);
    let favourite = rng.usize(..VENUES.len());
    let steps = std::iter::repeat_with(|| Step::draw(&mut rng, favourite));
    let steps = steps.filter(|step| stage.sites() > 1 || !step.needs_sites());
    let mut steps: Vec<_> = steps.take(STEPS).collect();
    add_threads(&mut steps, &mut stream(seed, "threads", 0), favourite);
    Story { stage, seed, actions: steps.into_iter().map(Action::Reading).collect() }
}

/// Adds threads and `@channel`, and near the end of some histories very many messages. A seed keeps the rest of its history.
fn add_threads(steps: &mut Vec<Step>, rng: &mut Rng, favourite: usize) {
    let seat = |rng: &mut Rng| {
        Seat(if rng.bool() { favourite } else { rng.usize(..VENUES.len()) }, rng.usize(..2))
    };
    for _ in 0..STEPS / 3 {
        let step = match rng.u8(..5) {
            0 => Step::Announce(seat(rng)),
            1 | 2 => Step::Discuss(seat(rng), rng.usize(1..=5)),
            _ => Step::ReadThread(seat(rng), rng.usize(..3)),
        };
        steps.insert(rng.usize(..steps.len()), step);
    }
    let large = [Step::Flood(seat(rng)), Step::Discuss(seat(rng), MANY)];
    if let Some(step) = large.get(rng.usize(..6)) {
        steps.insert(steps.len() - rng.usize(..6), *step);
    }
}
