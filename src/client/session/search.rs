//! The search of a session. Only the latest one counts, and it is repeated on each connection until it is answered.

use super::{ClientEvent, Effects, Purpose, Session};
use crate::protocol::content::{SearchPage, SearchRequest};
use crate::protocol::{Message, Refusal, Request};

/// The answer to a search.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Found {
    pub(crate) asked: SearchRequest,
    pub(crate) page: Result<SearchPage, Refusal>,
}

impl Session {
    /// Sends `asked`, now or on the next connection. The answer to an earlier search is ignored.
    pub(crate) fn search(&mut self, asked: SearchRequest) -> Effects {
        self.requests.retain(|_, (purpose, _)| *purpose != Purpose::Search);
        self.search = Some(asked);
        Effects::send(self.search_message())
    }

    /// The message for a search without an answer, if there is a connection.
    pub(super) fn search_message(&mut self) -> Option<Message<Request>> {
        let asked = self.search.clone().filter(|_| self.is_online())?;
        Some(self.request(Request::Search(asked), Purpose::Search))
    }

    pub(super) fn on_found(&mut self, page: Result<SearchPage, Refusal>) -> Option<ClientEvent> {
        Some(ClientEvent::Found(Found { asked: self.search.take()?, page }.into()))
    }
}
