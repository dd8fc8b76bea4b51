//! The search of a session. Only the latest one counts, and it is repeated on each connection until it is answered.

use super::{Request, Session, Step};
use crate::domain::content::{ErrorContent, SearchPage, SearchRequest};
use crate::domain::{Kind, Message};

/// The answer to a search.
#[derive(Debug, PartialEq)]
pub(crate) struct Found {
    pub(crate) asked: SearchRequest,
    pub(crate) page: Result<SearchPage, ErrorContent>,
}

/// How far the latest search has come.
#[derive(Debug, Default)]
pub(super) enum Search {
    #[default]
    None,
    Asked(SearchRequest),
    Answered(Found),
}

impl Session {
    /// Sends `asked`, now or on the next connection. The answer to an earlier search is ignored.
    pub(crate) fn search(&mut self, asked: SearchRequest) -> Step {
        self.requests.retain(|_, request| *request != Request::Search);
        self.search = Search::Asked(asked);
        Step::send(self.search_message())
    }

    /// The answer, once. It is no [`Event`](crate::client::Event), because programs match on all variants of that.
    pub(crate) fn take_found(&mut self) -> Option<Found> {
        match std::mem::take(&mut self.search) {
            Search::Answered(found) => return Some(found),
            other => self.search = other,
        }
        None
    }

    /// The message for a search without an answer, if there is a connection.
    pub(super) fn search_message(&mut self) -> Option<Message> {
        let Search::Asked(asked) = &self.search else { return None };
        let asked = self.is_online().then(|| asked.clone())?;
        Some(self.request(Kind::Search, Request::Search).with_content(&asked))
    }

    pub(super) fn on_found(&mut self, page: Result<SearchPage, ErrorContent>) {
        if let Search::Asked(asked) = std::mem::take(&mut self.search) {
            self.search = Search::Answered(Found { asked, page });
        }
    }
}
