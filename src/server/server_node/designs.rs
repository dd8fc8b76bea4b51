//! The only dispatch by design: which engine a server runs, and the methods that only one engine has.

use std::any::Any;
use std::time::Instant;

use crate::domain::UserId;
use crate::domain::email::Email;
use crate::protocol::content::{AccountContent, ClientJoin, MemberContent};
use crate::protocol::{Message, Request};
use crate::server::consensus::raft::LeaderPolicy;
use crate::server::core::{Core, Handled, Incoming};
use crate::server::engine::Engine;
use crate::server::replicated_log::login::by_address;
use crate::server::replicated_log::login::password::{HashJob, Hashed};
use crate::server::replicated_log::{LogEngine, Withdrawal};
use crate::server::settings::NodeConfig;
use crate::server::step::Step;
use crate::server::{CausalMulticastHandler, MetadataStore, ring::Ring};
use crate::server::{Design, ServerNode};

/// The engine of the design in `config`.
pub(super) fn engine_of(config: &NodeConfig, now: Instant) -> Box<dyn Engine> {
    match config.design {
        Design::Ring => Box::new(Ring::new(config, now)),
        Design::Sequencer => Box::new(LogEngine::new(LeaderPolicy::Bully, config)),
        Design::Raft => Box::new(LogEngine::new(LeaderPolicy::RandomTimeout, config)),
    }
}

impl ServerNode {
    /// The engine, if it is an `E`, with the core that its methods need.
    pub(in crate::server) fn parts<E: Engine>(&mut self) -> Option<(&mut E, &mut Core)> {
        Some(((&mut *self.engine as &mut dyn Any).downcast_mut()?, &mut self.core))
    }
}

impl ServerNode {
    /// The design `ring`, if this server runs it.
    pub(crate) fn ring_engine(&self) -> Option<&Ring> {
        (&*self.engine as &dyn Any).downcast_ref()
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

impl ServerNode {
    /// The replicated log, if the design of this server has one.
    pub fn log_engine(&self) -> Option<&LogEngine> {
        (&*self.engine as &dyn Any).downcast_ref()
    }

    /// Sets the size of the history's blocks, which counts if this server leads when the first one is due, and that of its cache, in bytes.
    /// With small ones, a simulation reaches the store after a few messages. HISTORY needs a cache for a whole page. Does nothing in the design `ring`.
    pub fn tune_history(&mut self, block_bytes: usize, cache_bytes: usize) {
        if let Some((engine, _)) = self.parts::<LogEngine>() {
            engine.tune_history(block_bytes, cache_bytes);
        }
    }

    /// Sets what a restore to an earlier time must withdraw again. Does nothing in the design `ring`.
    pub(crate) fn set_withdrawals(&mut self, entries: Vec<Withdrawal>) {
        if let Some((engine, _)) = self.parts::<LogEngine>() {
            engine.withdrawals.pending = entries;
        }
    }

    /// If the CLIENT_JOIN `request` has an e-mail address and a password: that message with the address in its plain form, and the user.
    pub(super) fn login_by_address(
        &mut self,
        request: Incoming,
        join: &ClientJoin,
    ) -> Handled<Option<(Message<Request>, UserId)>> {
        let is_meant = join.password.is_some() && by_address::names_address(request.msg);
        let address = is_meant.then(|| Email::parse(&request.msg.sender_id).ok()).flatten();
        let Some((address, (engine, _))) = address.zip(self.parts::<LogEngine>()) else {
            return Ok(None);
        };
        let user = by_address::user_of(engine, request, &address)?;
        Ok(Some((Message { sender_id: address.as_str().into(), ..request.msg.clone() }, user)))
    }

    /// The next password to check, on a worker thread, which then calls [`hashed`](Self::hashed).
    pub fn next_hash_job(&mut self) -> Option<HashJob> {
        self.parts::<LogEngine>()?.0.next_hash_job()
    }

    /// A password was checked.
    pub fn hashed(&mut self, hashed: Hashed, step: &Step) {
        if let Some((log, core)) = self.parts::<LogEngine>() {
            log.hashed(core, hashed, step);
        }
    }

    /// Handles an operator's request at this server. `None` if its design has no members.
    pub fn do_member_request(
        &mut self,
        asked: &MemberContent,
        step: &Step,
    ) -> Option<MemberContent> {
        let (log, core) = self.parts::<LogEngine>()?;
        Some(log.do_member_request(core, asked, step))
    }

    /// Appends an operator's change of accounts, if this server leads. Only for simulations, whose operators have no
    /// connection.
    pub fn change_accounts(&mut self, change: &AccountContent, step: &Step) {
        if let Some((log, _)) = self.parts::<LogEngine>() {
            let entry = Message::entry("", change);
            let step = &log.clocks.corrected(step);
            log.appender().append_own(Message { session: Some("operator".into()), ..entry }, step);
        }
    }
}
