//! What the servers say to each other in an election.

use serde::{Deserialize, Serialize};

/// The way in which a message travels round the ring.
///
/// Each message names it. The sender's id would not tell, because in a ring of two the left
/// neighbour is also the right one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Direction {
    /// To lower ids.
    Left,
    /// To higher ids.
    Right,
}

impl Direction {
    /// Left and right.
    pub const BOTH: [Direction; 2] = [Direction::Left, Direction::Right];

    /// The way back.
    #[must_use]
    pub fn opposite(self) -> Direction {
        match self {
            Direction::Left => Direction::Right,
            Direction::Right => Direction::Left,
        }
    }
}

/// The content of an ELECTION message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ElectionMessage {
    /// "Is any id higher than mine?"
    Probe {
        /// The candidate.
        id: String,
        /// The candidate's phase, from 0 on. The probe travels 2^k hops.
        k: u32,
        /// The hops that the probe has made when it arrives: 1 at the candidate's neighbour.
        d: u32,
        /// Away from the candidate.
        direction: Direction,
    },
    /// "None within 2^k hops on this side."
    Reply {
        /// The candidate.
        id: String,
        /// The phase of the probe.
        k: u32,
        /// Back to the candidate.
        direction: Direction,
    },
    /// The result. It travels to the right, once round the ring.
    Leader {
        /// The winner.
        id: String,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_way_back_is_the_other_way() {
        assert_eq!(Direction::BOTH.map(Direction::opposite), [Direction::Right, Direction::Left]);
    }
}
