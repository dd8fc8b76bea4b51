//! Leader election: the trait that every election implements, and the algorithms.
//!
//! | `--election` | module | sends messages to | messages among n servers |
//! |---|---|---|---|
//! | `hs` | [`hirschberg_sinclair`] | its neighbours on the ring | at most `8n(1 + ceil(log2 n)) + n` |
//! | `bully` | [`bully`] | all servers | `n - 1` to `n^2 - 1` |
//!
//! Both elect the highest id. Their messages are incompatible, so HELLO refuses servers with a different election.

use std::fmt::Debug;
use std::time::{Duration, Instant};

use crate::domain::{Address, Incarnation, NodeId, Term};
use crate::network::Transport;
use crate::protocol::{Message, PeerMessage};
use crate::server::ServerState;

pub mod hirschberg_sinclair;

pub mod bully;

pub use bully::BullyElection;
pub use hirschberg_sinclair::ElectionModule;

/// The highest valid round. A corrupted number must not use up all later rounds. JSON readers of other languages lose
/// precision above 2^53.
const COUNTER_MAX: u64 = 1 << 53;

/// Whether a message may name the round `counter`.
fn is_round(counter: u64) -> bool {
    (1..=COUNTER_MAX).contains(&counter)
}

/// The timeout doubles at most this many times.
const DOUBLINGS_MAX: u32 = 4;

/// An election algorithm as [`ServerNode`](crate::server::ServerNode) drives it.
///
/// It only finds a winner; the caller decides when to hold an election. It remembers the result of the last election:
/// the term, and with it the leader.
pub trait Election: Debug + Send {
    /// Handles a message of the election. Ignores malformed ones.
    fn handle_message(&mut self, msg: &Message<PeerMessage>, now: Instant, cm: &dyn Transport);

    /// Starts a campaign in a round higher than any known one.
    fn start_election(&mut self, now: Instant, cm: &dyn Transport);

    /// Sets the live servers, including this one, in the order of the ring: each server's right neighbour is the next
    /// one, and the last server's is the first. If the change affects an election in progress, it restarts in a higher
    /// round.
    fn members_changed(&mut self, members: &[NodeId], now: Instant, cm: &dyn Transport);

    /// Handles timeouts.
    fn tick(&mut self, now: Instant, cm: &dyn Transport);

    /// Adopts the result `term` of an election, as reported by another server, if it is higher than the known one.
    /// Returns whether it was.
    fn observe_term(&mut self, term: &Term) -> bool;

    /// Forgets a leader that is gone. There is none until the next result. The term stays.
    fn forget_leader(&mut self);

    /// Ends this server's campaign without a result, and follows the winner of the last known term again.
    fn withdraw(&mut self) {}

    /// The role of this server.
    fn state(&self) -> ServerState;

    /// Whether this server takes part in an election, as a candidate or by forwarding messages, that may still finish
    /// in time. Starting another one would only interrupt it.
    fn is_under_way(&self) -> bool {
        self.state() == ServerState::ElectionInProgress
    }

    /// Sets the address at which other servers reach this one.
    fn moved(&mut self, _address: &Address) {}

    /// The term of the last election that this server knows the result of.
    fn term(&self) -> Option<&Term>;

    /// The leader in [`term`](Self::term), unless it was forgotten.
    fn leader(&self) -> Option<NodeId>;
}

/// The election algorithm of a cluster: `--election`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, strum::Display, strum::EnumString)]
#[strum(serialize_all = "snake_case")]
pub enum ElectionKind {
    /// Hirschberg and Sinclair's, on the ring.
    #[default]
    #[strum(serialize = "hs")]
    HirschbergSinclair,
    /// The Bully algorithm.
    Bully,
}

impl ElectionKind {
    /// The election of the server `node` in this `incarnation`, which can be dialled at `address` (`host:port`).
    pub(crate) fn make(
        self,
        node: NodeId,
        incarnation: Incarnation,
        address: Address,
        timing: ElectionTiming,
    ) -> Box<dyn Election> {
        match self {
            Self::HirschbergSinclair => Box::new(ElectionModule::new(node, incarnation, timing)),
            Self::Bully => Box::new(BullyElection::new(node, incarnation, address, timing)),
        }
    }
}

/// The timeouts of an election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ElectionTiming {
    /// How long to wait for the next event: in Hirschberg and Sinclair's election the result of a round, in the Bully
    /// the answers. The Bully waits twice as long for a result. Each server adds up to half of the timeout, and it
    /// doubles with each failed round.
    pub election_timeout: Duration,
}

impl Default for ElectionTiming {
    fn default() -> Self {
        Self { election_timeout: Duration::from_millis(500) }
    }
}

impl ElectionTiming {
    /// How long `node` waits after `given_up` failed rounds in a row. The time differs between servers, so that they do
    /// not all give up at once.
    fn patience(self, node: &NodeId, given_up: u32) -> Duration {
        let timeout = self.election_timeout;
        // FNV-1a gives the same hash on every machine and in every run, which reproducible tests require.
        let hash = node.as_str().bytes().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3)
        });
        let stagger = timeout / 2 * ((hash >> 32) as u32 % 64) / 64;
        timeout * (1 << given_up.min(DOUBLINGS_MAX)) + stagger
    }
}
