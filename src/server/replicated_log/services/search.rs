//! SEARCH: the newest messages that match a query, among those that the user may read now.
//!
//! ```text
//!   request ─▶ queue ─▶ searcher: the index names a candidate ─▶ load: may the user read it? ─┐
//!      │ waits                                  ▲──────────────────────────────────────────────┘
//!      └──── is handled again ◀─ searched ◀─ a page        and checks each message once more
//! ```
//!
//! The connection is not read while its request waits, so it has one search at a time. Users take turns, and pay for the time.
//!
//! Promise: what the user may not read changes no answer. The index decides nothing. Each message comes from the store, and the step that sends it has checked that it is not deleted, and
//! that the user could get it by JOIN_ROOM and HISTORY, without knowing a key or the name of a secret room.

use std::collections::{BTreeMap, VecDeque};
use std::net::IpAddr;
use std::ops::Range;

use crossbeam_channel::Sender;

use crate::domain::{Index, UserId};
use crate::network::ConnId;
use crate::network::fairness::source_of;
use crate::protocol::content::resolve::{Prefer, Sought};
use crate::protocol::content::{FileListing, SearchPage, SearchRequest};
use crate::protocol::{Event, Message, Refusal, Wait};
use crate::search::{Query, Reading};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::people::cards::zone_named;
use crate::server::chat_state::store::{End, MessageStore, Read, WhichRooms};
use crate::server::core::connections::WAIT_MAX;
use crate::server::core::{Core, Handled, Incoming};
use crate::server::planted::ChatFault;
use crate::server::replicated_log::LogEngine;
use crate::server::replicated_log::notices::{places_of, send_messages};
use crate::server::replicated_log::queries::names;
use crate::server::step::Step;

/// The searches that are not answered yet.
#[derive(Debug, Default)]
pub(crate) struct Searches {
    /// Wakes the thread that searches. `None` if there is no such thread.
    wake: Option<Sender<()>>,
    /// Those that have not begun.
    queue: VecDeque<SearchJob>,
    /// For each connection that waits: its page, once that is made.
    pages: BTreeMap<ConnId, Option<SearchPage>>,
}

/// A search for the thread that has the index.
#[derive(Debug)]
pub(crate) struct SearchJob {
    conn: ConnId,
    /// Who takes a turn: an account, or all guests at an address.
    owner: (Option<UserId>, Option<IpAddr>),
    pub(crate) session: String,
    pub(crate) query: Query,
    /// The user, if a person has typed the query.
    typist: Option<UserId>,
    /// The user, if the search leaves out what that one reads only as an admin.
    member: Option<UserId>,
    /// The indexes that the dates leave. They are all applied.
    pub(crate) range: Range<Index>,
    /// Whether it goes by the time of writing, and not by index.
    pub(crate) is_by_time: bool,
    /// `next` of the previous page.
    pub(crate) before: Option<Index>,
    /// `None` asks for exact hits only. Otherwise it has the tag of the language of the person who has typed the query, or an empty text.
    pub(crate) similar_for: Option<String>,
    /// Present if it lists files.
    pub(crate) files: Option<FileListing>,
}

impl SearchJob {
    /// Makes the query find the mentions of people by their display names, as a person sees them. A program sees the stored text.
    /// `look` runs its argument under the node's lock.
    pub(crate) fn include_mentions(
        &mut self,
        look: impl Fn(&dyn Fn(&ReplicatedStorage) -> Vec<(UserId, String)>) -> Vec<(UserId, String)>,
    ) {
        if let Some(user) = &self.typist {
            self.query.include_mentions(|words| {
                look(&|storage| names::shown_people(storage, user, words))
            });
        }
    }

    /// The index after which it searches `room_id`. `Index::MAX` if the user may not read that room, or has asked to leave it out.
    pub(crate) fn searches_after(&self, engine: &LogEngine, core: &Core, room_id: &str) -> Index {
        let rights = engine.storage.rights();
        if self.member.as_ref().is_some_and(|user| rights.reads_as_admin(user, room_id)) {
            Index::MAX
        } else if ChatFault::OpenSearch.is_planted() {
            0
        } else {
            engine.readable_after(core, &self.session, room_id)
        }
    }

    /// Whether a room that it searches has an entry after the index `after`.
    pub(crate) fn has_room_changed(&self, engine: &LogEngine, core: &Core, after: Index) -> bool {
        let mut changed = engine.storage.messages.history().rooms(WhichRooms::Changed { after });
        changed.any(|room_id| self.searches_after(engine, core, room_id) < Index::MAX)
    }
}

impl Searches {
    /// From now on a thread takes the jobs when it is woken by `wake`.
    pub(crate) fn serve(&mut self, wake: Sender<()>) {
        self.wake = Some(wake);
    }

    /// The next job. The thread then calls [`searched`](Self::searched).
    pub(crate) fn next_job(&mut self) -> Option<SearchJob> {
        self.queue.pop_front()
    }

    /// `job` has found `page`, in `work` microseconds.
    pub(crate) fn searched(
        &mut self,
        core: &mut Core,
        job: &SearchJob,
        (page, work): (SearchPage, u64),
        step: &Step,
    ) {
        self.queue.make_contiguous().sort_by_key(|other| other.owner == job.owner);
        core.charge(job.conn, work, step);
        if let Some(waiting) = self.pages.get_mut(&job.conn) {
            *waiting = Some(page);
            step.cm.resume(job.conn);
        }
    }

    /// `conn` has ended.
    pub(crate) fn forget(&mut self, conn: ConnId) {
        if self.pages.remove(&conn).is_some() {
            self.queue.retain(|job| job.conn != conn);
        }
    }
}

/// Waits like HISTORY, so that earlier deletions and changes of rights count. Then it waits for its page.
pub(crate) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: SearchRequest,
) -> Handled {
    let Incoming { conn, session, step, .. } = request;
    let page = match engine.services.search.pages.get_mut(&conn) {
        Some(page) => page.take(),
        None => begin_search(engine, core, request, asked)?,
    };
    let Some(mut page) = page else {
        let reason = "too many searches are queued";
        return Err(Refusal::not_ready(reason).after(Wait::Answer(WAIT_MAX)));
    };
    let is_readable = |found: &Message| {
        let (room_id, seq) = (&found.room_id, found.seq.unwrap_or(0));
        // It may have been deleted or edited since.
        Ok((seq > engine.readable_after(core, session, room_id)
            || ChatFault::OpenSearch.is_planted())
            && engine
                .storage
                .messages
                .message(room_id, seq)?
                .is_some_and(|it| it.content == found.content))
    };
    // A vector first, so that all missing blocks are read at once.
    let readable: Vec<Read<bool>> = page.messages.iter().map(is_readable).collect();
    if readable.iter().any(Result::is_err) {
        engine.services.search.pages.insert(conn, Some(page));
        return Err(engine.blocks.wait(request));
    }
    let found = page.messages.into_iter().zip(page.marks).zip(readable);
    (page.messages, page.marks) =
        found.filter_map(|(found, is_readable)| (is_readable == Ok(true)).then_some(found)).unzip();
    page.similar.retain(|seq| page.messages.iter().any(|found| found.seq == Some(*seq)));
    let (answer, all) =
        (request.answer(core, Event::Search(page.clone())), places_of(&page.messages));
    let Ok(bytes) = send_messages(engine, core, request, answer, &all) else {
        engine.services.search.pages.insert(conn, Some(page));
        return Err(engine.blocks.wait(request));
    };
    engine.services.search.pages.remove(&conn);

    core.charge_told(conn, page.messages.len(), step);
    core.charge_bytes(conn, bytes, step);
    Ok(())
}

/// Queues the search of `request`. Returns its page instead if nothing can match.
fn begin_search(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: SearchRequest,
) -> Handled<Option<SearchPage>> {
    let Incoming { conn, session, user, msg, .. } = request;
    let Some(wake) = engine.services.search.wake.clone() else {
        return Err(core.unsupported("search index on this server"));
    };

    engine.must_be_current(session, msg)?;
    let filters = asked.query.matches([':', '#', '@', '：', '＃', '＠']).count();
    core.charge_told(conn, filters * if asked.typed { 4 } else { 1 }, request.step);
    let prefer = if asked.typed { Prefer::Title } else { Prefer::Id };
    let ids_of =
        |of, name: &str| match names::meaning(engine, core, request, (of, name), prefer).ids {
            ids if ids.is_empty() && of == Sought::Person && asked.typed => {
                names::called(engine, user, name)
            }
            ids => ids,
        };
    let zone = (asked.time_zone.as_deref().and_then(zone_named), asked.utc_offset_min.unwrap_or(0));
    let reading = if asked.typed { Reading::Typed } else { Reading::Exact };
    let mut query =
        Query::resolve(&asked.query, user, zone, reading, &ids_of).map_err(|fault| Refusal {
            text: fault.text().map(Box::new),
            ..Refusal::invalid(fault.to_string())
        })?;
    // The time of a search must not tell whether a closed room exists, or has a word.
    let names_rooms = !query.rooms.is_empty();
    query.rooms.retain(|room_id| engine.readable_after(core, session, room_id) < Index::MAX);
    if query.is_empty() && asked.files.is_none() || names_rooms && query.rooms.is_empty() {
        return Ok(Some(SearchPage::default()));
    }
    // The range may be a little too wide. The query checks the time of each message.
    let (messages, all) = (&engine.storage.messages, engine.storage.applied() + 1);
    let before = |ms| messages.oldest(End::LastStampedBefore(ms));
    let end = query
        .before_ms
        .map_or(all, |ms| before(ms).next.max(engine.storage.imports.last_before(ms) + 1).min(all));
    let is_by_time = !engine.storage.sites.is_empty();
    let range =
        query.since_ms.map_or(0, |ms| messages.oldest(End::FirstStampedSince(ms)).up_to + 1)..end;
    let owner = core.conns.get(&conn).map(|known| match &known.login {
        Some(user) => (Some(user.clone()), None),
        None => (None, Some(source_of(known.addr.ip()))),
    });
    let (owner, session) = (owner.unwrap_or_default(), session.into());
    let member = asked.as_member.unwrap_or(true).then(|| user.into());
    let (typist, before) = (asked.typed.then(|| user.into()), asked.before);
    let language = engine.storage.people.preferred_tag(user).filter(|_| asked.typed);
    let similar_for = (!asked.exact).then(|| language.unwrap_or_default().into());
    let job = SearchJob {
        conn,
        owner,
        session,
        query,
        typist,
        member,
        range,
        is_by_time,
        before,
        similar_for,
        files: asked.files,
    };
    engine.services.search.queue.push_back(job);
    engine.services.search.pages.insert(conn, None);
    // If the channel is full, the thread will look at the queue anyway.
    let _ = wake.try_send(());
    Ok(None)
}
