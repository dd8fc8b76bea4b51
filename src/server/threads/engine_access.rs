//! How the [workers](crate::server::workers) reach the node. The node's lock and [`Shell::step`] are private to `threads`, so a worker has
//! only these methods, and cannot hold the lock longer than one call.

use std::time::Instant;

use parking_lot::MutexGuard;

use super::Shell;
use crate::server::core::Core;
use crate::server::replicated_log::LogEngine;
use crate::server::server_node::ServerNode;
use crate::server::step::Step;

fn parts(node: &mut ServerNode) -> (&mut LogEngine, &mut Core) {
    node.parts().expect("workers start only with a replicated log")
}

impl Shell {
    /// Runs `body` under the node's lock. A waiting thread gets the lock next, because a worker may ask again at once.
    pub(in crate::server) fn with_engine<R>(
        &self,
        body: impl FnOnce(&mut LogEngine, &mut Core) -> R,
    ) -> R {
        let mut node = self.node.lock();
        let (engine, core) = parts(&mut node);
        let result = body(engine, core);
        MutexGuard::unlock_fair(node);
        result
    }

    /// Runs `find` under the node's lock after each step, until it finds something or the `deadline` passes. Each step wakes the caller,
    /// so this is for short waits.
    pub(in crate::server) fn wait_for_engine<R>(
        &self,
        deadline: Instant,
        find: impl Fn(&LogEngine) -> Option<R>,
    ) -> Option<R> {
        let mut node = self.node.lock();
        loop {
            let found = find(parts(&mut node).0);
            if found.is_some()
                || self.threads.is_stopped()
                || self.stepped.wait_until(&mut node, deadline).timed_out()
            {
                return found;
            }
        }
    }

    /// Runs `body` as one [step](Self::step), for a worker that sends a message or appends an entry.
    pub(in crate::server) fn step_engine<R>(
        &self,
        body: impl FnOnce(&mut LogEngine, &mut Core, &Step) -> R,
    ) -> R {
        self.step(|node, step| {
            let (engine, core) = parts(node);
            body(engine, core, step)
        })
    }
}
