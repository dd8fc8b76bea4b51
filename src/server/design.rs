//! The names of the three designs, and the differences that matter to the code they share.

use std::str::FromStr;

use crate::error::StartError;

/// The design of a cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, strum::Display, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Design {
    /// Hirschberg and Sinclair's election, causal rooms, anti-entropy.
    #[default]
    Ring,
    /// The Bully election, a sequencer, one total order.
    Sequencer,
    /// Raft: votes, a replicated log, one total order.
    Raft,
}

impl Design {
    /// All designs.
    pub const ALL: [Self; 3] = [Self::Ring, Self::Sequencer, Self::Raft];

    /// Its name, as in `--design`.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Whether electing a leader is a part of its log, so that there is no other election to choose.
    pub fn elects_by_itself(self) -> bool {
        self.has_one_order()
    }

    /// Whether all servers agree on one total order. Only these designs have accounts.
    pub fn has_one_order(self) -> bool {
        self != Self::Ring
    }

    /// Whether servers check each other's ports ([`Failover`](crate::server::Failover)).
    pub(crate) fn checks_health(self) -> bool {
        self == Self::Raft
    }
}

impl FromStr for Design {
    type Err = StartError;

    fn from_str(text: &str) -> Result<Self, StartError> {
        Self::ALL.into_iter().find(|design| design.name() == text).ok_or_else(|| {
            let all = Self::ALL.map(Self::name).join(", ");
            let problem = format!("the design {text:?} does not exist; this version has: {all}");
            StartError::Usage(problem)
        })
    }
}

#[cfg(any(test, fuzzing))]
impl From<&str> for Design {
    fn from(name: &str) -> Self {
        name.parse().expect("a design")
    }
}
