//! The commands: each file checks one type of request, and says who is told when its entry is applied.
//!
//! [`handle`] passes a request to its file. The [`pipeline`](super::pipeline) calls the functions of a [`Handler`] for an entry. What an entry does to the
//! replicated state, and whether it is allowed, is decided in [`chat_state`](crate::server::chat_state), so that all servers agree.

use super::forwarding::Urgency;
use super::pipeline::{Answer, Committed};
use super::services::{certificates, files, link_previews, mail, push, search};
use super::upkeep::retention;
use super::{LogEngine, queries, settings, sites};
use crate::domain::sentence::text;
use crate::protocol::checks::{check_id, check_name};
use crate::protocol::content::Role;
use crate::protocol::stamped_chat::shown_as;
use crate::protocol::{
    Cause, Change, Entry, Event, Message, RecordType, Recorded, Refusal, Request,
};
use crate::server::chat_state::rooms::RoomRules;
use crate::server::chat_state::upgrade::RulesVersion::{self};
use crate::server::chat_state::{Denial, Effect, ReplicatedStorage};
use crate::server::core::limits::{NOTICE_WORK, REQUEST_WORK};
use crate::server::core::{Core, Handled, Incoming};
use crate::server::step::Step;

pub(super) mod account;
pub(super) mod audit;
mod away;
mod bot_command;
pub(super) mod bot_relay;
mod chat;
mod create;
pub(super) mod delete;
mod edit;
mod enrol;
mod finish_upgrade;
mod follow;
mod import;
mod invite;
pub(super) mod join;
pub(super) mod kick;
mod login;
mod mark;
pub(super) mod member;
pub(super) mod mentions;
mod mode;
pub(super) mod organisation;
pub(super) mod own_login;
mod person;
pub(super) mod presence;
mod profile;
mod react;
mod read;
pub(super) mod rename;
mod room;
mod timer;
mod topic;
mod typing;

/// The longest reason of a KICK, and the longest text of an AWAY, in bytes.
const REASON_BYTES_MAX: usize = 500;

/// What the engine does with one type of entry, in the order of the pipeline.
pub(crate) struct Handler {
    /// When the entry is forwarded, if it is from a page that gets batches.
    pub(super) urgency: Urgency,
    /// At the leader: whether to append the entry. It may rewrite the entry together with its change.
    pub(super) append: fn(&LogEngine, &mut Message, &mut Change) -> bool,
    /// Whether the entry of a known session is never refused, so that `--ack leader` can answer before it is applied.
    pub(super) is_certain: bool,
    /// At every server, before the entry changes the state.
    pub(super) prepare: fn(&mut LogEngine, &mut Core, &Entry, &Step),
    /// At every server, after that: tells the clients here.
    pub(super) tell: fn(&mut LogEngine, &mut Core, &mut Committed),
    /// At the client's server: answers the request.
    pub(super) answer: fn(&mut LogEngine, &mut Core, &Answer, &Step),
}

/// The entry is appended as it is, is told to nobody, and is acknowledged or refused.
pub(super) const PLAIN: Handler = Handler {
    urgency: Urgency::AtOnce,
    append: |_, _, _| true,
    is_certain: false,
    prepare: |_, _, _, _| {},
    tell: |_, _, _| {},
    answer: LogEngine::acknowledge,
};

/// At the client's server: checks `request`, and answers it or submits an entry. There is no default, so a new request does not compile without a row.
#[deny(clippy::wildcard_enum_match_arm)]
#[expect(clippy::too_many_lines, reason = "one table, with a row for each request")]
pub(super) fn handle(engine: &mut LogEngine, core: &mut Core, request: Incoming) -> Handled {
    use Request as R;
    match request.msg.content.clone() {
        R::Resume(asked) => queries::resume::request(engine, core, request, asked),
        R::Edit(edit) => edit::request(engine, core, request, edit),
        R::Delete(deletion) => delete::request(engine, core, request, deletion),
        R::React(react) => react::request(engine, core, request, react),
        R::Pin(pin) => mark::pin(engine, core, request, pin),
        R::Mark(mark) => mark::request(engine, core, request, mark),
        R::Read(read) => read::request(engine, core, request, read),
        R::ReadThread(read) => follow::read_thread(engine, core, request, read),
        R::Typing(typing) => typing::request(engine, core, request, typing),
        R::Timer(asked) => timer::request(engine, core, request, asked),
        R::Command(command) => bot_command::request(engine, core, request, command),
        R::Delivered(delivered) => follow::delivered(engine, core, request, delivered),
        R::Upload(upload) => files::upload(engine, core, request, upload),
        R::CancelUpload(number) => files::cancel(engine, core, request, number),
        R::Create(create) => create::request(engine, core, request, create),
        R::Room(change) => room::request(engine, core, request, change),
        R::Invite(invite) => invite::request(engine, core, request, invite),
        R::Follow(follow) => follow::request(engine, core, request, follow),
        R::Topic(topic) => topic::request(engine, core, request, topic),
        R::Mode(mode) => mode::request(engine, core, request, mode),
        R::Kick(kick) => kick::request(engine, core, request, kick),
        R::Away(away) => away::request(engine, core, request, away),
        R::Rename(rename) => rename::request(engine, core, request, rename),
        R::Person(naming) => person::request(engine, core, request, naming),
        R::Profile(change) => profile::request(engine, core, request, *change),
        R::Team(change) => organisation::request(engine, core, request, change),
        R::Push(asked) => push::request(engine, core, request, asked),
        R::Mail(asked) => mail::request(engine, core, request, asked),
        R::Account(order) => account::request(engine, core, request, *order),
        R::OwnLogin(asked) => own_login::request(engine, core, request, asked),
        R::Link(link) => own_login::permit_link(engine, core, request, link),
        R::Login(asked) => login::request(engine, core, request, asked),
        R::SignOn(asked) => login::sign_on(engine, core, request, *asked),
        R::History(asked) => queries::history::request(engine, core, request, asked),
        R::Thread(asked) => queries::thread::request(engine, core, request, asked),
        R::Search(asked) => search::request(engine, core, request, asked),
        R::Inbox(asked) => queries::account_rooms::inbox(engine, core, request, asked),
        R::Marked(asked) => queries::home::marked(engine, core, request, asked),
        R::Quotation(asked) => queries::quotation::request(engine, core, request, asked),
        R::Events(asked) => queries::events::request(engine, core, request, asked),
        R::Download(number) => files::download(engine, core, request, number),
        R::LinkPreview(asked) => link_previews::request(engine, core, request, asked),
        R::Rooms(asked) => queries::account_rooms::rooms(engine, core, request, asked),
        R::Directory(asked) => queries::directory::request(engine, core, request, asked),
        R::Roster(asked) => queries::people::roster(engine, core, request, asked),
        R::People(asked) => queries::people::request(engine, core, request, asked),
        R::Users(asked) => queries::users(engine, core, request, asked),
        R::Presence(asked) => queries::hints::request(engine, core, request, asked),
        R::Home(asked) => queries::home::request(engine, core, request, asked),
        R::Resolve(asked) => queries::names::request(engine, core, request, asked),
        R::Stats(asked) => queries::stats::request(engine, core, request, asked),
        R::Audit(asked) => audit::request(engine, core, request, asked),
        R::Import(import) => import::request(engine, core, request, *import),
        R::Member(asked) => member::request(engine, core, request, asked),
        R::Enrol(asked) => enrol::request(engine, core, request, asked),
        R::Certificate(asked) => certificates::request(engine, core, request, asked),
        R::Settings(asked) => settings::request(engine, core, request, asked),
        R::Site(order) => sites::order(engine, core, request, *order),
        R::FollowedThreads { .. } => queries::thread::followed(engine, core, request),
        R::Heartbeat(_) => queries::latest(engine, core, request),
        R::FinishUpgrade => finish_upgrade::request(engine, core, request),
        R::Packet(site) => sites::packet(engine, core, request, Ok(site.packet)),
        R::UnreadablePacket(reason) => sites::packet(engine, core, request, Err(reason)),
        // The node handles these in every design.
        R::ClientJoin(_)
        | R::ClientLeave(_)
        | R::JoinRoom(_)
        | R::LeaveRoom(_)
        | R::Chat(_)
        | R::Status(_)
        | R::Discovery
        | R::Order(_)
        | R::Plan(_)
        | R::Hello(_)
        | R::Introduction(_)
        | R::Error(_) => Err(request.out_of_place()),
    }
}

/// The handler of an entry. There is no default, so a new type does not compile without one.
#[deny(clippy::wildcard_enum_match_arm)]
pub(super) fn handler_of(entry: &Message) -> &'static Handler {
    use RecordType as T;
    match entry.record_type() {
        T::Chat => &chat::HANDLER,
        T::Delete => &delete::HANDLER,
        T::Edit | T::React | T::Pin => &edit::HANDLER,
        T::Mark | T::Profile => &profile::HANDLER,
        T::Audit => &audit::HANDLER,
        T::Enrol => &enrol::HANDLER,
        T::Site => &sites::HANDLER,
        T::Certificate => &certificates::HANDLER,
        T::Settings => &settings::HANDLER,
        T::Import => &import::HANDLER,
        T::Rules0_9 | T::Rules0_10 => &finish_upgrade::HANDLER,
        T::Upload => &files::UPLOAD,
        T::FileSynced => &files::SYNCED,
        T::Create => &create::HANDLER,
        T::Room => &room::HANDLER,
        T::Invite => &invite::HANDLER,
        T::Topic => &topic::HANDLER,
        T::Mode => &mode::HANDLER,
        T::Kick => &kick::HANDLER,
        T::Away => &away::HANDLER,
        T::Read => &read::HANDLER,
        T::Team => &organisation::HANDLER,
        T::Person => &person::HANDLER,
        T::Login => &login::HANDLER,
        T::Push => &push::HANDLER,
        T::Mail => &mail::HANDLER,
        T::Rename => &rename::HANDLER,
        T::Account => &account::HANDLER,
        T::JoinRoom => &join::HANDLER,
        T::ClientJoin => &Handler {
            answer: |engine, core, answer, step| engine.logins.answer_login(core, answer, step),
            ..presence::HANDLER
        },
        T::LeaveRoom | T::ClientLeave => &presence::HANDLER,
        T::Noop => &Handler { tell: rename::follow_converted_names, ..PLAIN },
        T::Forget | T::Erase => {
            &Handler { prepare: retention::prepare, tell: delete::tell_erased, ..PLAIN }
        }
        T::Timer
        | T::Delivered
        | T::CancelUpload
        | T::Follow
        | T::ReadThread
        | T::Upgrade
        | T::Migrate
        | T::Rules0_6
        | T::Rules0_7
        | T::Rules0_8
        | T::Members
        | T::RequestVote
        | T::InstallSnapshot => &PLAIN,
    }
}

/// The handler that tells of an applied `entry`, and answers it.
pub(super) fn handler_after(entry: &Message, applied: Effect) -> &'static Handler {
    if matches!(applied, Effect::Deferred(_)) { &sites::DEFERRED } else { handler_of(entry) }
}

impl Incoming<'_> {
    /// The entry for this request, with `content` and without a room.
    pub(super) fn entry(&self, content: &impl Recorded) -> Message {
        let entry = Message::entry(self.user, content).with_id(&self.msg.message_id);
        Message { session: Some(self.session.into()), ..entry }
    }

    /// Refuses the request unless it has an id, and comes from a member of its room.
    fn must_be_of_member(&self, core: &Core) -> Result<(), Refusal> {
        check_id(self.msg)?;
        check_name("room name", &self.msg.room_id)?;
        core.must_be_member(self.session, self.msg)
    }
}

impl LogEngine {
    /// Submits `entry`, of which `told` sessions will be told, and charges its sender.
    pub(super) fn submit_note(
        &mut self,
        core: &mut Core,
        request: Incoming,
        entry: Message,
        told: usize,
    ) -> Handled {
        let Incoming { conn, step, .. } = request;
        let bytes = entry.serialize().len();
        self.submit(core, request, entry, bytes)?;
        core.charge(conn, REQUEST_WORK + told as u64 * NOTICE_WORK, step);
        core.charge_user(conn, core.entry_work(), step);
        Ok(())
    }

    /// Submits a change of the request's room, which all its members are told of.
    fn change_room(
        &mut self,
        core: &mut Core,
        request: Incoming,
        change: &impl Recorded,
    ) -> Handled {
        let room_id = &request.msg.room_id;
        // After a change, each server compares the masks again.
        let rules = self.storage.rules(room_id).map_or(0, RoomRules::count);
        let told = core.presence.count_sessions_in(room_id) + rules;
        self.submit_note(core, request, request.entry(change).in_room(room_id), told)
    }
}

/// Refuses a request unless the rules of `version` are in force. The noun phrase `feature` begins the refusal.
pub(super) fn must_have_rules(
    version: RulesVersion,
    feature: &str,
    storage: &ReplicatedStorage,
) -> Result<(), Refusal> {
    if storage.now.has_rules(version) {
        return Ok(());
    }
    let version = version.oldest_reader();
    let reason = format!(
        "{feature} is not available until the upgrade to {version} is finished: roundtable upgrade finish"
    );
    let text = text!("this is not available until the upgrade to {version} is finished", version);
    let error = Refusal::no_change(reason);
    Err(error.because(Cause::NeedsUpgrade).saying(text))
}

/// Refuses `request` unless its client has logged in to an account.
pub(super) fn must_have_account(
    storage: &ReplicatedStorage,
    request: Incoming,
) -> Result<(), Refusal> {
    if storage.is_logged_in(request.session, request.user) {
        return Ok(());
    }
    Err(Denial::needs(Role::Guest).of(request.msg))
}

/// The notice with `content` about an entry. `None` if the entry has changed nothing.
fn notice_of(
    storage: &ReplicatedStorage,
    done: &Committed,
    content: Event,
) -> Option<Message<Event>> {
    let timestamp = Some(storage.log_time_ms());
    (done.applied == Effect::Noted).then(|| Message { timestamp, ..shown_as(done.entry, content) })
}

/// Refuses a `text` of more than `bytes_max` bytes.
fn check_length(text: &str, bytes_max: usize) -> Handled {
    if text.len() > bytes_max {
        return Err(Refusal::invalid(text!(
            "the text has more than {count} bytes",
            count = bytes_max
        )));
    }
    Ok(())
}
