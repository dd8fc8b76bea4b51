//! The connections of Socket Mode at one server. Before an orderly stop, each stores the position of its bot, and then ends.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

use crate::gateway::api::inbox::Inbox;

/// How long a stop waits for the positions. Without a majority, they cannot be stored.
const STORE_LIMIT: Duration = Duration::from_secs(2);

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct OpenSockets {
    /// No other lock is taken while this one is held.
    state: Mutex<State>,
    ended: Condvar,
}

#[derive(Debug, Default)]
struct State {
    inboxes: Vec<Arc<Inbox>>,
    is_stopping: bool,
}

/// Makes a stop wait for one socket, until it is dropped.
pub(super) struct OpenSocket<'a> {
    sockets: &'a OpenSockets,
    inbox: Arc<Inbox>,
}

impl OpenSockets {
    /// Adds the socket whose feed has `inbox`. `None` if the server is stopping.
    pub(super) fn add(&self, inbox: &Arc<Inbox>) -> Option<OpenSocket<'_>> {
        let mut state = self.state.lock();
        (!state.is_stopping).then(|| {
            state.inboxes.push(Arc::clone(inbox));
            OpenSocket { sockets: self, inbox: Arc::clone(inbox) }
        })
    }

    /// Asks each socket to end, and waits for that. Later sockets are refused.
    pub(crate) fn end_all(&self) {
        let inboxes = {
            let mut state = self.state.lock();
            state.is_stopping = true;
            state.inboxes.clone()
        };
        for inbox in inboxes {
            inbox.0.lock().news.get_or_insert_default().ask_to_end();
        }
        let is_open = |state: &mut State| !state.inboxes.is_empty();
        if self.ended.wait_while_for(&mut self.state.lock(), is_open, STORE_LIMIT).timed_out() {
            log::warn!("a bot's position was not stored in time, so it may get some events again");
        }
    }
}

impl Drop for OpenSocket<'_> {
    fn drop(&mut self) {
        self.sockets.state.lock().inboxes.retain(|inbox| !Arc::ptr_eq(inbox, &self.inbox));
        self.sockets.ended.notify_all();
    }
}
