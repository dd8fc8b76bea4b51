//! The methods of [`ServerNode`] that only the designs with a replicated log need.

use super::LogEngine;
use crate::domain::content::{AccountContent, MemberContent};
use crate::server::ServerNode;
use crate::server::core::Core;
use crate::server::engine::AnyEngine;
use crate::server::replicated_log::login::password::{HashJob, Hashed};
use crate::server::step::Step;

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
