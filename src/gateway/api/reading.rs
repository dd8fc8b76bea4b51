//! Reads the messages of rooms, and searches.

use std::collections::VecDeque;
use std::sync::LazyLock;

use super::bot::Bot;
use super::call::{Call, number_of};
use super::view::{self, MessageView, PageView};
use super::{Answer, ApiError, json};
use crate::domain::Index;
use crate::protocol::content::{
    HistoryPage, HistoryRequest, SearchPage, SearchRequest, ThreadRequest, Update,
};
use crate::protocol::{Message, Request};

/// The messages of an answer, unless the request says how many.
const LIMIT_DEFAULT: u64 = 50;
const LIMIT_MAX: u64 = 1000;
/// An answer has fewer messages if their texts exceed this many bytes.
const TEXTS_BYTES_MAX: usize = 4 << 20;

impl Bot<'_, '_> {
    pub(super) fn page(
        &mut self,
        room: &str,
        asked: &HistoryRequest,
    ) -> Result<HistoryPage, ApiError> {
        self.fetch(Request::History(asked.clone()).in_room(room))
    }

    /// Up to `limit` messages between the indexes of `asked`, the oldest first, and whether there are more. Without `after` they are the
    /// last ones.
    pub(super) fn messages(
        &mut self,
        room: &str,
        mut asked: HistoryRequest,
        limit: usize,
    ) -> Result<(VecDeque<Message>, bool), ApiError> {
        let goes_back = asked.after.is_none();
        // One more message shows whether there is another page.
        let last = goes_back.then_some(limit as u32 + 1);
        asked.last = last;
        let mut earlier = None;
        let (mut found, mut bytes, mut has_more) = (VecDeque::new(), 0, false);
        loop {
            let page = self.page(room, &asked)?;
            bytes += page.messages.iter().map(|it| it.content.text().len()).sum::<usize>();
            found.extend(page.messages);
            while found.len() > limit || found.len() > 1 && bytes > TEXTS_BYTES_MAX {
                let dropped = if goes_back { found.pop_front() } else { found.pop_back() };
                bytes -= dropped.map_or(0, |it| it.content.text().len());
                has_more = true;
            }
            earlier = earlier.or(page.earlier);
            if page.next.is_some() && (goes_back || !has_more) {
                (asked.after, asked.last) = (page.next, None);
            } else if found.is_empty() && earlier.is_some() {
                (asked.after, asked.before, asked.last) = (None, earlier.take(), last);
            } else {
                return Ok((found, has_more || earlier.is_some()));
            }
        }
    }

    /// The message at `index`.
    pub(super) fn message(&mut self, room: &str, index: Index) -> Result<Message, ApiError> {
        let (after, before) = (Some(index.saturating_sub(1)), Some(index + 1));
        let mut page =
            self.page(room, &HistoryRequest { after, before, ..HistoryRequest::default() })?;
        let gone = || ApiError::new("NOT_FOUND", "the room has no such message, or it was deleted");
        page.messages.pop().ok_or_else(gone)
    }

    /// Refuses a room that the bot may not read. One that does not exist yet is fine.
    pub(super) fn must_know(&mut self, room: &str) -> Result<(), ApiError> {
        match self.page(
            room,
            &HistoryRequest { before: Some(0), last: Some(1), ..HistoryRequest::default() },
        ) {
            Err(error) if error.code() == "NOT_FOUND" => self.listed(room).map(drop),
            page => page.map(drop),
        }
    }

    fn view<'m>(&'m self, msg: &'m Message) -> MessageView<'m> {
        static NO_DETAILS: LazyLock<Update> = LazyLock::new(Update::default);
        view::message(
            msg,
            msg.seq.and_then(|index| self.details.get(&index)).unwrap_or(&NO_DETAILS),
        )
    }

    /// An answer with `messages`.
    pub(super) fn list<'m>(
        &'m self,
        messages: impl IntoIterator<Item = &'m Message>,
        next: Option<Index>,
    ) -> PageView<'m> {
        let messages = messages.into_iter().map(|msg| self.view(msg)).collect();
        PageView { incomplete: None, messages, next }
    }
}

pub(super) fn message(call: &mut Call, room: &str, id: &str) -> Result<Answer, ApiError> {
    let mut bot = call.bot()?;
    let room = bot.place(room)?;
    let msg = bot.message(&room, number_of("id", id)?)?;
    Ok(json(200, &bot.view(&msg)).into())
}

/// The first messages `after` an index, or else the last ones.
pub(super) fn history(call: &mut Call, room: &str) -> Result<Answer, ApiError> {
    let (after, before) = (call.number("after")?, call.number("before")?);
    let limit = call.number("limit")?.unwrap_or(LIMIT_DEFAULT);
    let mut bot = call.bot()?;
    if !(1..=LIMIT_MAX).contains(&limit) {
        return Err(ApiError::invalid(format!("limit must be from 1 to {LIMIT_MAX}")));
    }
    let (room, goes_back) = (bot.place(room)?, after.is_none());
    let (found, has_more) = bot.messages(
        &room,
        HistoryRequest { after, before, ..HistoryRequest::default() },
        limit as usize,
    )?;
    let edge = if goes_back { found.front() } else { found.back() };
    Ok(json(200, &bot.list(&found, edge.and_then(|it| it.seq).filter(|_| has_more))).into())
}

pub(super) fn thread(call: &mut Call, room: &str, id: &str) -> Result<Answer, ApiError> {
    let after = call.number("after")?;
    let mut bot = call.bot()?;
    let room = bot.place(room)?;
    let asked = ThreadRequest { index: number_of("id", id)?, after, lead: None };
    let page: HistoryPage = bot.fetch(Request::Thread(asked).in_room(room))?;
    Ok(json(200, &bot.list(&page.messages, page.next)).into())
}

pub(super) fn search(call: &mut Call) -> Result<Answer, ApiError> {
    let (query, before) = (call.text("q")?, call.number("before")?);
    let similar = call.flag("similar")?;
    let mut bot = call.bot()?;
    let exact = similar == Some(false);
    let query = query.ok_or_else(|| ApiError::invalid("the parameter q is missing"))?;
    let asked = SearchRequest { query, before, exact, ..SearchRequest::default() };
    let page: SearchPage = bot.fetch(Request::Search(asked))?;
    let mut answer = bot.list(&page.messages, page.next);
    for shown in &mut answer.messages {
        shown.similar = Some(shown.id.is_some_and(|id| page.similar.contains(&id)));
    }
    answer.incomplete = Some(page.incomplete);
    Ok(json(200, &answer).into())
}
