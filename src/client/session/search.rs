//! The search of a session. Only the latest one counts, and it is repeated on each connection until it is answered.

use super::{ClientEvent, Effects, Request, Session};
use crate::domain::content::{ErrorContent, SearchPage, SearchRequest};
use crate::domain::{Kind, Message};

/// The answer to a search.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Found {
    pub(crate) asked: SearchRequest,
    pub(crate) page: Result<SearchPage, ErrorContent>,
}

impl Session {
    /// Sends `asked`, now or on the next connection. The answer to an earlier search is ignored.
    pub(crate) fn search(&mut self, asked: SearchRequest) -> Effects {
        self.requests.retain(|_, request| *request != Request::Search);
        self.search = Some(asked);
        Effects::send(self.search_message())
    }

    /// The message for a search without an answer, if there is a connection.
    pub(super) fn search_message(&mut self) -> Option<Message> {
        let asked = self.search.clone().filter(|_| self.is_online())?;
        Some(self.request(Kind::Search, Request::Search).with_content(&asked))
    }

    pub(super) fn on_found(
        &mut self,
        page: Result<SearchPage, ErrorContent>,
    ) -> Option<ClientEvent> {
        Some(ClientEvent::Found(Found { asked: self.search.take()?, page }.into()))
    }
}
