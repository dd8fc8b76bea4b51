//! `roundtable-lab bench growth`: how the cost grows with the number of members, rooms, servers and stored messages, and with the size of a
//! text.
//!
//! ```text
//!   one thing grows:   1     10     100     1,000     5,000        everything else stays as it is
//!   a unit's cost:     ×?    ×?     ×?      ×?        ×?           against the row before
//! ```
//!
//! The tables show the cost per *unit*: per delivery, per byte, per message and server, per stored message. A constant cost means linear
//! growth. A falling cost means that fixed costs are shared by more units. A rising cost means that something grows faster than it should;
//! the tables mark such a step.
//!
//! # Axes
//!
//! | axis | what grows | load, the same for all rows | cost per unit |
//! |---|---|---|---|
//! | `members` | the members of a room | one member sends, with 64 messages in flight | CPU per delivery |
//! | `rooms` | rooms, with two members each | ten pairs, each with one message in flight, in each of their rooms in turn, so that messages are not batched in any row | CPU per delivery, memory per room |
//! | `servers` | servers | one room, 18 members spread over them, all send, with 8 messages in flight each | on each server: CPU per message; to each other server: frames and bytes per message |
//! | `size` | the bytes of a text | a room of ten, all send, with 8 messages in flight each | CPU per delivered byte |
//! | `history` | the messages on disk, all of one room | none, then two members send | per message on disk: the time to read it at a start, and memory; CPU per new message; how long a new member waits for the last 50 |
//!
//! Each row starts new servers with an empty log. A client in several rooms uses one connection for all of them ([`load`](super::load)), so
//! that only the number of rooms grows. CPU time and memory are those of all servers, from `/proc`, so the figures hardly depend on the
//! speed of the load generator. The traffic between servers is counted in a separate run, by the proxies of
//! [`torture`](crate::torture::proxies), since counting takes time, too.
//!
//! Not covered: several machines. All servers and clients share this one, so the *rate* of several servers means little. Their cost is
//! still valid.
//!
//! Reading order: this module (what is measured), [`talk`], [`servers`], [`history`], [`table`] (the output), [`plot`].

use std::fmt;
use std::time::Duration;

use clap::ValueEnum;
use crossbeam_channel::Receiver;
use serde::Serialize;

use super::Progress;
use super::load::Outcome;
use super::watch::{Halt, Watch};
use roundtable::error::StartError;
use roundtable::server::Design;

mod history;
pub mod plot;
mod servers;
pub mod table;
mod talk;

use table::{Column, Growth};

/// The length of a text where its size does not grow, in bytes.
const TEXT_BYTES: usize = 100;
/// The default for the greatest number of messages on disk.
pub const HISTORY_MAX: u64 = 1_000_000;

/// What grows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Axis {
    /// The members of a room
    Members,
    /// Rooms
    Rooms,
    /// Servers
    Servers,
    /// The bytes of a text
    Size,
    /// The messages on disk
    History,
}

impl Axis {
    /// All of them, in the order of measuring.
    pub const ALL: [Self; 5] =
        [Self::Members, Self::Rooms, Self::Servers, Self::Size, Self::History];

    /// The name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Members => "members",
            Self::Rooms => "rooms",
            Self::Servers => "servers",
            Self::Size => "size",
            Self::History => "history",
        }
    }

    /// The column headings: what grows, and what is measured.
    fn shape(self) -> (&'static str, &'static [Column]) {
        match self {
            Self::Members => ("MEMBERS", &talk::MEMBERS),
            Self::Rooms => ("ROOMS", &talk::ROOMS),
            Self::Servers => ("SERVERS", &servers::COLUMNS),
            Self::Size => ("BYTES", &talk::SIZES),
            Self::History => ("MESSAGES", &history::COLUMNS),
        }
    }

    /// The values of the growing quantity, one for each row.
    fn steps(self, settings: &GrowthSettings) -> Vec<u64> {
        let all: &[u64] = match self {
            Self::Members => &[1, 10, 100, 1000, 5000],
            Self::Rooms => &[1, 10, 100, 1000, 10_000],
            Self::Servers => &[1, 3, 5, 7, 9],
            Self::Size => &[16, 64, 256, 1024, 4096, 16_384, 65_536],
            Self::History => {
                let powers = (3..=18).map(|power| 10_u64.pow(power));
                let most = if settings.quick { 10_000 } else { settings.history_max };
                return powers.take_while(|step| *step <= most).collect();
            }
        };
        let quick = if self == Self::Servers { 2 } else { 3 };
        all[..if settings.quick { quick } else { all.len() }].to_vec()
    }
}

impl fmt::Display for Axis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// The settings of `roundtable-lab bench growth`.
#[derive(Clone, Debug)]
pub struct GrowthSettings {
    /// The servers' design.
    pub design: Design,
    /// What grows, in order.
    pub axes: Vec<Axis>,
    /// How long each row is measured, without start, warm-up and waiting.
    pub lasts: Duration,
    /// Whether to measure only the first rows of each axis.
    pub quick: bool,
    /// The greatest number of messages on disk.
    pub history_max: u64,
}

/// Results that concern all rows together.
#[derive(Clone, Copy, Debug, Default)]
struct Notes {
    lost: u64,
    twice: u64,
    unanswered: u64,
    others_cores: f64,
}

impl Notes {
    fn note(&mut self, outcome: &Outcome) {
        self.lost += outcome.lost;
        self.twice += outcome.twice;
        self.unanswered += outcome.unanswered;
        self.others_cores = self.others_cores.max(outcome.spent.others_cores.unwrap_or_default());
    }
}

/// Measures all axes, one after the other, and reports progress to `tell`. Returns `None` if `stop` was disconnected; then no process is
/// left running.
pub fn run(
    settings: &GrowthSettings,
    stop: &Receiver<()>,
    tell: &mut dyn FnMut(&Progress),
) -> Result<Option<Growth>, StartError> {
    let (mut notes, mut tables) = (Notes::default(), Vec::new());
    for axis in &settings.axes {
        let mut watch = Watch::new(axis.name(), stop, tell);
        let measured = match axis {
            Axis::Members => talk::members(settings, &mut notes, &mut watch),
            Axis::Rooms => talk::rooms(settings, &mut notes, &mut watch),
            Axis::Servers => servers::servers(settings, &mut notes, &mut watch),
            Axis::Size => talk::sizes(settings, &mut notes, &mut watch),
            Axis::History => history::history(settings, &mut notes, &mut watch),
        };
        match measured {
            Ok(table) => tables.push(table),
            Err(Halt::Stopped) => return Ok(None),
            Err(Halt::Failed(StartError::Other(reason))) => {
                return Err(StartError::Other(format!("{axis}: {reason}")));
            }
            Err(Halt::Failed(error)) => return Err(error),
        }
    }
    let Notes { lost, twice, unanswered, others_cores } = notes;
    let design = settings.design.to_string();
    Ok(Some(Growth { design, tables, lost, twice, unanswered, others_cores }))
}

/// The servers' CPU time per unit, in microseconds.
fn cpu_us(outcome: &Outcome, count: f64) -> Option<f64> {
    outcome.spent.servers_cpu.filter(|_| count > 0.0).map(|cpu| cpu * 1e6 / count)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_fewer_when_it_is_quick_and_history_ends_where_it_is_told() {
        let all = Axis::ALL.to_vec();
        let (design, lasts) = (Design::Ring, Duration::from_secs(1));
        let mut settings =
            GrowthSettings { design, axes: all, lasts, quick: false, history_max: 99_999 };
        assert_eq!(Axis::Servers.steps(&settings), [1, 3, 5, 7, 9]);
        assert_eq!(Axis::History.steps(&settings), [1000, 10_000]);
        settings.history_max = HISTORY_MAX;
        assert_eq!(Axis::History.steps(&settings).len(), 4);
        settings.quick = true;
        assert_eq!(Axis::Servers.steps(&settings), [1, 3]);
        assert_eq!(Axis::Rooms.steps(&settings), [1, 10, 100]);
        assert_eq!(Axis::History.steps(&settings), [1000, 10_000]);
    }
}
