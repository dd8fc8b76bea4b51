//! The threads that hash passwords: one for every two cores, but at most [`HASHERS_MAX`]. Each hash reuses the memory of its
//! thread.
//!
//! A hash takes tens of milliseconds and 19 MiB. It never runs under the node's lock or on a thread with other work, so
//! when many users log in at once, they delay only each other. Jobs wait in the node, at most one per connection.

use std::sync::Arc;

use super::{HASHERS_MAX, Shell};
use crate::server::ServerNode;
use crate::server::replicated_log::login::password::{HashMemory, Random};

/// How many hashers a server has. A flood of logins keeps all of them busy, and must leave cores for the chat.
pub(super) fn count() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from).div_ceil(2).min(HASHERS_MAX)
}

impl Shell {
    /// The body of a `hasher`.
    pub(super) fn hash_passwords(self: &Arc<Self>) {
        let mut memory = HashMemory::default();
        while self.threads.next(&self.hashers.1).is_some() {
            while !self.threads.is_stopped() {
                let Some(job) = self.step(|node, _| node.next_hash_job()) else { break };
                let mut salt = Random::default();
                if let Err(error) = getrandom::fill(&mut salt) {
                    self.fail(format!("the system provides no random bytes: {error}"));
                    return;
                }
                let hashed = job.run(&salt, &mut memory);
                self.step(|node: &mut ServerNode, step| node.hashed(hashed, step));
            }
        }
    }
}
