//! Edits, reactions, threads, and the other [types for teams](TeamType), as the messages of `docs/team-messages.md`.

use crossbeam_channel::{Receiver, bounded};

use super::{ChatClient, EVENTS_MAX, SendError};
use crate::client::event::News;
use crate::domain::{Message, TeamType};

/// The most bytes that the id and the sender add to a request.
const ENVELOPE_BYTES_MAX: usize = 128;

impl ChatClient {
    /// Asks the servers for these `notices`. Call it before the start. From then on all events arrive here, in order with notices and
    /// answers, and none at [`events`](Self::events).
    ///
    /// ```no_run
    /// use roundtable::client::{ChatClient, ClientSettings, Event, News};
    /// use roundtable::domain::{Message, TeamType, content::React};
    /// # fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// let client = ChatClient::new(ClientSettings::new("fan"))?;
    /// let news = client.accept(&[TeamType::Update]);
    /// client.start("127.0.0.1", 7001)?;
    /// client.join_room("lobby");
    /// for news in news {
    ///     if let News::Event(Event::Delivered(said)) = news && let Some(index) = said.index() {
    ///         let react = React { index, emoji: ":tada:".into(), remove: false };
    ///         client.request(Message::team(TeamType::React, "").in_room(said.room).with_content(&react))?;
    ///     }
    /// }
    /// # Ok(()) }
    /// ```
    pub fn accept(&self, notices: &[TeamType]) -> &Receiver<News> {
        self.inner.state.lock().session.accept(notices);
        &self.inner.news.get_or_init(|| bounded(EVENTS_MAX)).1
    }

    /// The receiver that [`accept`](Self::accept) has returned, if it was called.
    pub(crate) fn news(&self) -> Option<&Receiver<News>> {
        self.inner.news.get().map(|(_, news)| news)
    }

    /// Sends `request`, which has a [`TeamType`] or is answered by ACK, and returns its id. It is repeated after a lost connection and
    /// applied once, like a message, but the outbox does not keep it. After [`accept`](Self::accept), its answer is [`News::Answer`].
    pub fn request(&self, request: Message) -> Result<String, SendError> {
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
            step
        });
        Ok(id)
    }

    /// The [requests](Self::request) without an answer, oldest first.
    pub(crate) fn unanswered(&self) -> Vec<Message> {
        self.inner.state.lock().session.unanswered().cloned().collect()
    }
}
