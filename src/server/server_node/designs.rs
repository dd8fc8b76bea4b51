//! The only dispatch by design: which engine a server runs, and the methods that only one engine has.

use std::ops::{Deref, DerefMut};
use std::time::Instant;

#[cfg(any(test, feature = "replicated-log"))]
use crate::server::core::Core;
use crate::server::engine::Engine;
use crate::server::settings::NodeConfig;
#[cfg(feature = "ring")]
use crate::server::{CausalMulticastHandler, MetadataStore, ring::Ring};
use crate::server::{Design, ServerNode};
#[cfg(feature = "replicated-log")]
use {
    crate::domain::content::{AccountContent, MemberContent},
    crate::server::consensus::raft::LeaderPolicy,
    crate::server::replicated_log::LogEngine,
    crate::server::replicated_log::login::password::{HashJob, Hashed},
    crate::server::step::Step,
};

/// The engine of a server.
#[derive(Debug)]
pub(in crate::server) enum AnyEngine {
    /// `ring`
    #[cfg(feature = "ring")]
    Ring(Box<Ring>),
    /// `sequencer` and `raft`
    #[cfg(feature = "replicated-log")]
    ReplicatedLog(Box<LogEngine>),
}

impl AnyEngine {
    /// The engine of the design in `config`.
    pub(in crate::server) fn new(config: &NodeConfig, now: Instant) -> Self {
        match config.design {
            #[cfg(feature = "ring")]
            Design::Ring => Self::Ring(Ring::new(config, now).into()),
            #[cfg(feature = "replicated-log")]
            Design::Sequencer => Self::with_log(LeaderPolicy::Bully, config),
            #[cfg(feature = "replicated-log")]
            Design::Raft => Self::with_log(LeaderPolicy::RandomTimeout, config),
            #[cfg(not(all(feature = "ring", feature = "replicated-log")))]
            design => panic!("{design} was refused: this program was built without it"),
        }
    }

    #[cfg(feature = "replicated-log")]
    fn with_log(policy: LeaderPolicy, config: &NodeConfig) -> Self {
        Self::ReplicatedLog(LogEngine::new(policy, config).into())
    }
}

impl Deref for AnyEngine {
    type Target = dyn Engine;

    fn deref(&self) -> &Self::Target {
        match self {
            #[cfg(feature = "ring")]
            Self::Ring(ring) => &**ring,
            #[cfg(feature = "replicated-log")]
            Self::ReplicatedLog(engine) => &**engine,
        }
    }
}

impl DerefMut for AnyEngine {
    fn deref_mut(&mut self) -> &mut Self::Target {
        match self {
            #[cfg(feature = "ring")]
            Self::Ring(ring) => &mut **ring,
            #[cfg(feature = "replicated-log")]
            Self::ReplicatedLog(engine) => &mut **engine,
        }
    }
}

#[cfg(feature = "ring")]
impl ServerNode {
    /// The design `ring`, if this server runs it.
    pub fn ring_engine(&self) -> Option<&Ring> {
        match &self.engine {
            AnyEngine::Ring(ring) => Some(ring),
            #[cfg(feature = "replicated-log")]
            AnyEngine::ReplicatedLog(_) => None,
        }
    }

    /// Both parts of a server that runs `ring`.
    #[cfg(test)]
    pub(in crate::server) fn ring_parts(&mut self) -> (&mut Ring, &mut Core) {
        match &mut self.engine {
            AnyEngine::Ring(ring) => (ring, &mut self.core),
            #[cfg(feature = "replicated-log")]
            AnyEngine::ReplicatedLog(_) => panic!("this is another design"),
        }
    }

    /// Which server hosts which room, in the design `ring`.
    pub fn metadata_store(&self) -> Option<&MetadataStore> {
        self.ring_engine().map(|ring| &ring.metadata_store)
    }

    /// Orders and replicates messages, in the design `ring`.
    pub fn causal_multicast_handler(&self) -> Option<&CausalMulticastHandler> {
        self.ring_engine().map(|ring| &ring.causal_multicast_handler)
    }
}

#[cfg(feature = "replicated-log")]
impl ServerNode {
    /// The replicated log, if the design of this server has one.
    pub fn log_engine(&self) -> Option<&LogEngine> {
        match &self.engine {
            AnyEngine::ReplicatedLog(log) => Some(log),
            #[cfg(feature = "ring")]
            AnyEngine::Ring(_) => None,
        }
    }

    /// Like [`log_engine`](Self::log_engine), but mutable, and with the core that its methods need.
    pub(in crate::server) fn log_engine_mut(&mut self) -> Option<(&mut LogEngine, &mut Core)> {
        match &mut self.engine {
            AnyEngine::ReplicatedLog(log) => Some((log, &mut self.core)),
            #[cfg(feature = "ring")]
            AnyEngine::Ring(_) => None,
        }
    }

    /// The next password to check, on a worker thread, which then calls [`hashed`](Self::hashed).
    pub fn next_hash_job(&mut self) -> Option<HashJob> {
        self.log_engine_mut()?.0.next_hash_job()
    }

    /// A password was checked.
    pub fn hashed(&mut self, hashed: Hashed, step: &Step) {
        if let Some((log, core)) = self.log_engine_mut() {
            log.hashed(core, hashed, step);
        }
    }

    /// Handles an operator's request at this server. `None` if its design has no members.
    pub fn do_member_request(
        &mut self,
        asked: &MemberContent,
        step: &Step,
    ) -> Option<MemberContent> {
        let (log, core) = self.log_engine_mut()?;
        Some(log.do_member_request(core, asked, step))
    }

    /// Appends an operator's change of accounts, if this server leads. Only for simulations, whose operators have no
    /// connection.
    pub fn change_accounts(&mut self, change: &AccountContent, step: &Step) {
        if let Some((log, _)) = self.log_engine_mut() {
            log.change_accounts(change, step);
        }
    }
}
