//! `conversations.history` and `conversations.replies`. A cursor is the index of a message.

use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::failure::{Failure, Outcome};
use super::ids::moment_of;
use super::{Method, item};
use crate::domain::Index;
use crate::domain::checked::NUMBER_MAX;
use crate::gateway::period::first_index_since;
use crate::protocol::content::bots::{Located, Moment, MomentRequest};
use crate::protocol::content::resolve::ResolveRequest;
use crate::protocol::content::{HistoryPage, HistoryRequest, ThreadRequest, Update};
use crate::protocol::{Message, Request};

/// How many pages of the server one request reads. Messages outside of its period can fill them.
const PAGES_MAX: usize = 20;
/// The texts of an answer end after this many bytes.
const TEXTS_BYTES_MAX: usize = 4 << 20;

/// The arguments `oldest`, `latest` and `inclusive`.
struct Period {
    oldest: Option<Moment>,
    latest: Option<Moment>,
    is_inclusive: bool,
}

impl Period {
    fn is_after(&self, moment: Moment) -> bool {
        self.oldest.is_some_and(|oldest| moment < oldest || moment == oldest && !self.is_inclusive)
    }

    fn contains(&self, moment: Moment) -> bool {
        !self.is_after(moment)
            && self
                .latest
                .is_none_or(|latest| moment < latest || moment == latest && self.is_inclusive)
    }
}

fn moment_in(details: &Update) -> Moment {
    details.context.as_ref().map_or_default(|context| context.moment)
}

impl Method<'_, '_> {
    /// The index of the message whose ts is in the argument `field`. `missing` is the error if `room` has none.
    pub(super) fn locate(
        &mut self,
        room: &str,
        field: &str,
        missing: &'static str,
    ) -> Outcome<Index> {
        let moment = moment_of(&self.args.required(field)?);
        let moment =
            moment.ok_or_else(|| Failure::new(missing, format!("{field} is no timestamp")))?;
        let request =
            Request::Resolve(ResolveRequest::Moment(MomentRequest { moment })).in_room(room);
        match self.bot.fetch(request) {
            Ok(Located { index }) => Ok(index),
            Err(error) if error.code() == "NOT_FOUND" => {
                self.bot.outline(room)?;
                Err(Failure::new(missing, "the channel has no message with this timestamp"))
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Takes the details that have come with `msg`.
    pub(super) fn details_of(&mut self, msg: &Message) -> Update {
        msg.seq.and_then(|index| self.bot.details.remove(&index)).unwrap_or_default()
    }

    fn period(&self) -> Outcome<Period> {
        let limit = |field, word| {
            let text = self.args.text(field).filter(|text| text != "0");
            text.map(|text| {
                moment_of(&text).ok_or_else(|| Failure::new(word, "use seconds since 1970"))
            })
            .transpose()
        };
        let (oldest, latest) =
            (limit("oldest", "invalid_ts_oldest")?, limit("latest", "invalid_ts_latest")?);
        Ok(Period { oldest, latest, is_inclusive: self.args.flag("inclusive") == Some(true) })
    }

    fn cursor(&self) -> Outcome<Option<Index>> {
        let parse = |text: String| text.parse().ok().filter(|index| *index < NUMBER_MAX);
        let cursor = self.args.text("cursor").map(parse);
        cursor
            .map(|index| index.ok_or_else(|| Failure::new("invalid_cursor", "use next_cursor")))
            .transpose()
    }

    fn page_of(&mut self, messages: Vec<Box<RawValue>>, next: Option<Index>) -> Value {
        self.lists.insert("messages", messages);
        let cursor = next.map_or_default(|index| index.to_string());
        json!({ "has_more": next.is_some(), "response_metadata": { "next_cursor": cursor } })
    }
}

/// The newest first, without replies.
pub(super) fn of_channel(method: &mut Method) -> Outcome<Value> {
    let (room, period, limit) =
        (method.room("channel")?, method.period()?, method.args.limit(100)?);
    let mut before = method.cursor()?;
    if let Some(Moment(ms, _)) = period.latest.filter(|_| before.is_none()) {
        before = first_index_since(ms + 1, |asked| {
            method.bot.page(&room, asked).map(|page| page.messages)
        })?;
    }
    // A message with a wrong timestamp may lie between two right ones, so no single timestamp ends the search.
    let first = match period.oldest {
        Some(Moment(since, _)) => {
            let page =
                method.bot.page(&room, &HistoryRequest { since, ..HistoryRequest::default() })?;
            page.messages.first().and_then(|msg| msg.seq).unwrap_or(Index::MAX)
        }
        None => 0,
    };
    let (mut messages, mut bytes) = (Vec::new(), 0);
    for _ in 0..PAGES_MAX {
        let asked = HistoryRequest { before, without_replies: true, ..HistoryRequest::default() };
        let (page, has_more) = method.bot.messages(&room, asked, limit.max(20))?;
        for msg in page.iter().rev() {
            let details = method.details_of(msg);
            if msg.seq < Some(first) {
                return Ok(method.page_of(messages, None));
            }
            if period.contains(moment_in(&details)) {
                if messages.len() >= limit || bytes >= TEXTS_BYTES_MAX {
                    return Ok(method.page_of(messages, before));
                }
                bytes += msg.content.text().len();
                messages.push(item(&method.ids.message_view(msg, &details)));
            }
            before = msg.seq;
        }
        if !has_more {
            return Ok(method.page_of(messages, None));
        }
    }
    Ok(method.page_of(messages, before))
}

/// The root, and then its replies.
pub(super) fn of_thread(method: &mut Method) -> Outcome<Value> {
    let (room, period, limit) =
        (method.room("channel")?, method.period()?, method.args.limit(1000)?);
    let mut asked = ThreadRequest {
        index: method.locate(&room, "ts", "thread_not_found")?,
        after: method.cursor()?,
        lead: None,
    };
    let (mut messages, mut bytes) = (Vec::new(), 0);
    loop {
        let page = method.bot.fetch(Request::Thread(asked).in_room(&room));
        let page: HistoryPage = page.map_err(Failure::naming("NOT_FOUND", "thread_not_found"))?;
        for msg in &page.messages {
            let details = method.details_of(msg);
            if details.thread.is_none() || period.contains(moment_in(&details)) {
                if messages.len() >= limit || bytes >= TEXTS_BYTES_MAX {
                    return Ok(method.page_of(messages, asked.after));
                }
                bytes += msg.content.text().len();
                messages.push(item(&method.ids.message_view(msg, &details)));
            }
            asked.after = msg.seq;
        }
        if page.next.is_none() {
            return Ok(method.page_of(messages, None));
        }
        asked.after = page.next;
    }
}
