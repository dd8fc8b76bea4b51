//! Notices, and requests that are made as messages: edits, reactions, threads and others.

use std::time::Duration;

use super::{ChatClient, SendError};
use crate::client::answer::Reply;
use crate::client::shared::State;
use crate::protocol::content::AccountContent;
use crate::protocol::{Event, Message, OptIn, Request};

/// The most bytes that the id and the sender add to a request.
const ENVELOPE_BYTES_MAX: usize = 128;

impl ChatClient {
    /// Asks the servers for these `notices`. Call it before the start.
    pub(crate) fn subscribe(&self, notices: &[OptIn]) {
        self.inner.state.lock().session.accept(notices);
    }

    /// Whether [`subscribe`](Self::subscribe) was called.
    pub(crate) fn has_notices(&self) -> bool {
        self.inner.state.lock().session.has_notices()
    }

    /// Sends `request`, such as an EDIT, a THREAD or another type that ACK answers, and returns its id. It is repeated after a lost connection and
    /// applied once, like a message, but the outbox does not keep it. Its answer is [`ClientEvent::Answer`](crate::client::ClientEvent::Answer).
    pub fn request(&self, request: Message<Request>) -> Result<String, SendError> {
        self.submit(request, false)
    }

    /// Sends `request`, and waits for its reply. `None` after `limit`; an event brings a later one. For one caller at a time.
    pub(crate) fn exchange(
        &self,
        request: Message<Request>,
        limit: Duration,
    ) -> Result<Option<Reply<Message<Event>>>, SendError> {
        self.submit(request, true)?;
        let waits = |state: &mut State| {
            matches!(state.session.awaited(), Some((_, None))) && !self.inner.is_over(state)
        };
        let mut state = self.inner.state.lock();
        self.inner.settled.wait_while_for(&mut state, waits, limit);
        Ok(state.session.awaited().take().and_then(|(_, reply)| reply))
    }

    fn submit(&self, request: Message<Request>, is_awaited: bool) -> Result<String, SendError> {
        let bytes = request.serialize().len() + ENVELOPE_BYTES_MAX;
        let bytes_max = self.inner.settings.frame_bytes_max;
        if bytes > bytes_max {
            return Err(SendError::TooLong { bytes, bytes_max });
        }
        let state = self.inner.state.lock();
        if self.inner.is_over(&state) {
            return Err(SendError::Ended { reason: state.last_reason.clone() });
        }
        drop(state);
        let mut id = String::new();
        self.inner.step(|session| {
            let step;
            (id, step) = session.send_request(request);
            if is_awaited {
                *session.awaited() = Some((id.clone(), None));
            }
            step
        });
        Ok(id)
    }

    /// Adds a guest or changes a role to `guest`, as an admin, and restricts that guest.
    pub(crate) fn restrict(&self, change: AccountContent) {
        self.inner.step(|session| session.restrict(change));
    }

    /// The [requests](Self::request) without an answer, oldest first.
    pub(crate) fn unanswered(&self) -> Vec<Message<Request>> {
        self.inner.state.lock().session.unanswered().cloned().collect()
    }
}
