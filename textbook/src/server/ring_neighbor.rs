//! The ring: the live servers in the order of their ids, the last one followed by the first.
//!
//! The ring is only logical. Every server is connected to every other, but the election talks to
//! neighbours alone.

use super::Direction;

/// The server next to this one. In a ring of two, both neighbours are the same server. A server
/// that is alone is its own neighbour.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RingNeighbor {
    /// The neighbour's id.
    pub server_id: String,
}

impl RingNeighbor {
    /// The neighbour with this id.
    pub fn new(server_id: &str) -> RingNeighbor {
        RingNeighbor { server_id: server_id.to_string() }
    }
}

/// One server's view of the ring: all that an election needs to know about its node.
#[derive(Clone, Debug)]
pub struct RingPosition {
    /// The server's own id.
    pub server_id: String,
    /// The neighbour with the next lower id.
    pub left: RingNeighbor,
    /// The neighbour with the next higher id.
    pub right: RingNeighbor,
    /// The ids of all servers in the ring, in order.
    pub members: Vec<String>,
}

impl RingPosition {
    /// The position of a server that knows no other.
    pub fn alone(server_id: &str) -> RingPosition {
        RingPosition {
            server_id: server_id.to_string(),
            left: RingNeighbor::new(server_id),
            right: RingNeighbor::new(server_id),
            members: vec![server_id.to_string()],
        }
    }

    /// The id of the neighbour in `direction`. The result borrows from `self`; nothing is copied.
    pub fn neighbor(&self, direction: Direction) -> &str {
        match direction {
            Direction::Left => &self.left.server_id,
            Direction::Right => &self.right.server_id,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_alone_is_its_own_neighbour() {
        let position = RingPosition::alone("n1");
        assert_eq!(Direction::BOTH.map(|direction| position.neighbor(direction)), ["n1", "n1"]);
    }
}
