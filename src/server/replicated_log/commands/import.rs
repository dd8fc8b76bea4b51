//! IMPORT: an operator adds people, rooms and messages of another chat.
//!
//! ```text
//!   importer ── IMPORT 7: 1,000 items ──▶ n2 ── entries 7.0, 7.1, … and last 7 ──▶ log
//!            ◀─ ERROR 7 for each that is refused, then ACK 7 ─┘
//! ```
//!
//! A message is named by the index of its entry, so each item is an entry. Any of them may be repeated at any server: the
//! [state](crate::server::chat_state::imports) knows what it has. Clients that are connected are not sent the messages.

use std::collections::BTreeSet;
use std::ops::Bound::Unbounded;

use super::{Answer, Committed, Core, Effect, Handled, Handler, LogEngine, PLAIN, Step, account};
use crate::domain::Index;
use crate::domain::emoji::{LOGO, own_name};
use crate::domain::ids::partners;
use crate::domain::input::language::check_tag;
use crate::domain::ticket::IMPORTER;
use crate::protocol::checks::check_id;
use crate::protocol::content::home::TEAM_BYTES_MAX;
use crate::protocol::content::import::{
    Appended, Fact, FoundPost, Import, ImportItem, PostRevision, Readers, Survey,
};
use crate::protocol::content::raft::Erase;
use crate::protocol::content::{Edit, Profile};
use crate::protocol::{Change, Event, Message, Refusal, Request};
use crate::server::chat_state::store::{MessageStore, WhichRooms};
use crate::server::chat_state::{Denial, Overview};
use crate::server::core::{Incoming, not_ready};
use crate::server::replicated_log::services::files;
use crate::server::replicated_log::upkeep::erasure::erase_entry;
use crate::server::replicated_log::upkeep::retention::Policy;

/// The most facts of a page.
const PAGE_FACTS: usize = 2000;
/// The longest source, in bytes.
const SOURCE_BYTES_MAX: usize = 32;

pub(super) const HANDLER: Handler = Handler { tell, answer, ..PLAIN };

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    import: Import,
) -> Handled {
    let Incoming { conn, msg, step, .. } = request;
    check_id(msg)?;
    if !request.session.is_empty() {
        let reason = "only an operator imports, with roundtable import";
        return Err(Refusal::not_allowed(reason));
    }
    let session = &core.author_of(request)?;
    core.keep_operator(conn, session, step);
    let Import { items, survey, access, after, find, list, revisions } = import;
    if let Some(listing) = list {
        engine.must_be_current(&conn.to_string(), msg)?;
        if engine.storage.applied() < listing.as_of {
            return Err(not_ready("the changes are not committed yet"));
        }
        let page = engine.storage.imports.list(&engine.storage.messages, &listing);
        request.reply(core, Event::StoredPosts(page.map_err(|_| engine.blocks.wait(request))?));
        return Ok(());
    }
    if !revisions.is_empty() {
        let last = revise(engine, core, revisions, step);
        let index = last.ok_or_else(|| not_ready("only the leader changes imported messages"))?;
        request.reply(core, Event::Appended(Appended { index }));
        return Ok(());
    }
    if let Some((source, key)) = find {
        engine.must_be_current(&conn.to_string(), msg)?;
        let (imports, messages) = (&engine.storage.imports, &engine.storage.messages);
        let found = imports.find_kept(messages, &source, key).and_then(|index| {
            let parts = imports.parts_of((messages, &engine.storage.files), &source, key)?;
            Ok(FoundPost { index, parts })
        });
        let found = found.map_err(|_| engine.blocks.wait(request))?;
        request.reply(core, Event::FoundPost(found));
        return Ok(());
    }
    if survey {
        engine.must_be_current(&conn.to_string(), msg)?;
        request.reply(core, Event::Survey(survey_page(engine, core, access, after)));
        return Ok(());
    }
    let Some(last) = items.len().checked_sub(1) else {
        request.send(core.ack(msg));
        return Ok(());
    };
    engine.may_forward(session)?;
    engine.check_items(core, msg, &items)?;
    for item in &items {
        if let ImportItem::Person(person) = item
            && !engine.storage.imports.has_person(&person.source)
        {
            engine.storage.people.must_not_be_retired(&person.name)?;
        }
    }
    for (at, item) in items.into_iter().enumerate() {
        let id = &msg.message_id;
        let id = if at == last { id.clone() } else { format!("{id}.{at}") };
        let one = Import { items: vec![item], ..Import::default() };
        let entry = Message::entry("", &one).with_id(id);
        engine.forward(conn, session, entry, step);
    }
    Ok(())
}

/// Appends an EDIT in the name of the sender, or an ERASE, for each of `revisions`. Returns the end of the log, unless this server does not
/// lead or cannot append now. The rules of the room may refuse an edit, so the importer reads the result.
fn revise(
    engine: &mut LogEngine,
    core: &Core,
    revisions: Vec<PostRevision>,
    step: &Step,
) -> Option<Index> {
    // An entry that needs a lost block would stop all later ones.
    (engine.count_missing_blocks() == 0).then_some(())?;
    let mut appender = engine.appender();
    let storage = appender.storage;
    for PostRevision { room, index, edit } in revisions {
        let Some(room_id) = storage.imports.room_name(&room) else { continue };
        let Some((by, text)) = edit else {
            appender.append_own(erase_entry(core, room_id, &Erase::Message(index)), step)?;
            continue;
        };
        if storage.account(&by).and_then(|it| it.leaders_login(storage.log_time_ms())).is_some() {
            let entry = Message::entry(&*by, &Edit { index, text }).in_room(room_id);
            appender.append_as(&by, vec![entry], step)?;
        }
    }
    Some(appender.log.last())
}

fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    if done.applied == Effect::Stored {
        let after = engine.storage.applied() - 1;
        let rooms = engine.storage.messages.history().rooms(WhichRooms::Changed { after });
        rooms.filter(|it| partners(it).is_none()).for_each(|it| _ = core.create_room(it));
    }
    (account::HANDLER.tell)(engine, core, done);
}

fn answer(engine: &mut LogEngine, core: &mut Core, answer: &Answer, step: &Step) {
    let Answer { conn, entry, applied } = answer;
    let (id, is_last) =
        entry.message_id.split_once('.').map_or((&*entry.message_id, true), |it| (it.0, false));
    if let Some(refusal) = applied.refusal() {
        let taken = |name: &str| {
            format!(
                "the name {name} was taken during the import; run the import again, which continues where it has stopped"
            )
        };
        let reason = match (refusal, entry.change()) {
            (Denial::NameInUse, Change::Import(ImportItem::Person(person))) => taken(&person.name),
            (Denial::NameInUse, Change::Import(ImportItem::Room(room))) => taken(&room.name),
            (Denial::NameInUse, _) => {
                "a name was taken during the import; run the import again".into()
            }
            (Denial::NoAccount, _) => "an account was removed during the import".into(),
            _ => refusal
                .own_words()
                .unwrap_or("a room, an earlier message or a file is missing")
                .into(),
        };

        let error = Refusal::no_change(reason);
        core.refuse(*conn, id, &error.because(refusal.cause()), step);
    } else if is_last {
        let reserved = matches!(entry.change(), Change::Import(ImportItem::File(..)))
            .then(|| engine.storage.files.reserved_by(entry));
        let path = reserved
            .flatten()
            .map(|it| files::upload_path(engine, core, IMPORTER, it.shared.file, ""));
        core.answer(*conn, &entry.message_id, path.map_or(Event::Ack, Event::ImportPath), step);
    }
}

impl LogEngine {
    /// Refuses `items` unless all are valid, and within the limits of this server.
    fn check_items(&self, core: &Core, msg: &Message<Request>, items: &[ImportItem]) -> Handled {
        if items.len() > Import::ITEMS_MAX
            || msg.message_id.contains('.')
            || !items.iter().all(is_valid)
        {
            return Err(Refusal::invalid("there are too many items, or one of them is invalid"));
        }
        // An entry that needs a lost block would stop all later ones.
        if self.count_missing_blocks() > 0 {
            return Err(not_ready("this server lacks old messages"));
        }
        let (limits, mut accounts, mut lists) = (&core.config.limits, 0, 0);
        for item in items {
            match item {
                ImportItem::Person(person) => {
                    accounts += usize::from(self.storage.account(&person.name).is_none());
                }
                ImportItem::Room(room) => {
                    let has_list =
                        room.archived || matches!(room.readers, Readers::Private | Readers::Group);
                    lists += usize::from(has_list && self.storage.rights().is_unused(&room.name));
                }
                ImportItem::File(_, upload) => {
                    self.services.files.check_upload(core, upload)?;
                }
                _ => {}
            }
        }
        let has_space = |most: usize| {
            self.storage.has_space_for_access_list("", most.saturating_sub(lists - 1))
        };
        let reason = if accounts > 0
            && self.storage.count_accounts() + accounts > limits.accounts_max
        {
            format!("there would be more than {} accounts (--accounts-max)", limits.accounts_max)
        } else if lists > 0 && !has_space(limits.rooms_max) {
            format!(
                "there would be more than {} private rooms and groups (--rooms-max)",
                limits.rooms_max
            )
        } else if self.storage.memory_bytes() >= limits.history_memory_max {
            "the stored messages need all their memory (--history-memory-max)".into()
        } else {
            return Ok(());
        };
        Err(Refusal::limit(reason))
    }
}

/// The page of facts `after` another one, with or without those about `access`.
fn survey_page(engine: &LogEngine, core: &Core, access: bool, after: Option<Fact>) -> Survey {
    let storage = &engine.storage;
    let entered = core.presence.rooms_in((Unbounded, Unbounded)).chain(&core.config.rooms);
    let empty = entered.filter(|name| storage.rights().is_unused(name));
    let facts = Overview(storage).import_facts().chain(empty.map(|it| Fact::Room(it.into(), true)));
    let facts = facts.chain(access.then(|| Overview(storage).access_facts()).into_iter().flatten());
    let later: BTreeSet<Fact> = facts.filter(|fact| Some(fact) > after.as_ref()).collect();
    let end = if later.is_empty() { Overview(storage).end_of_survey() } else { Survey::default() };
    Survey {
        ages: Policy::current(engine, core).ages(),
        facts: later.into_iter().take(PAGE_FACTS).collect(),
        file_bytes_max: engine.services.files.free_bytes.map(|_| core.settings.file_bytes_max),
        ..end
    }
}

fn is_valid(item: &ImportItem) -> bool {
    let is_source = |text: &str| {
        (1..=SOURCE_BYTES_MAX).contains(&text.len())
            && text.bytes().all(|it| it.is_ascii_hexdigit())
    };
    match item {
        ImportItem::Person(it) => {
            is_source(&it.source)
                && it.display_name.len() <= Profile::TEXT_BYTES_MAX
                && check_tag(&it.language).is_ok()
        }
        ImportItem::Room(it) => is_source(&it.source),
        ImportItem::File(..) | ImportItem::Outline(..) | ImportItem::Limit(..) => true,
        ImportItem::Team(name) => name.len() <= TEAM_BYTES_MAX,
        ImportItem::Personal(_, personal) => personal.is_valid(),
        ImportItem::Emoji(name, _) => name == LOGO || own_name(name).as_ref() == Some(name),
        ImportItem::Change(change) => {
            super::organisation::tidied(change.clone()).as_ref() == Ok(change)
        }
        ImportItem::Timer(_, it) => !it.text.contains('\u{1}'),
        // It would begin tags, or a topic.
        ImportItem::Post(it) => !it.text.contains('\u{1}'),
    }
}
