//! The commands: each file checks one type of request, and says who is told when its entry is applied.
//!
//! The [`pipeline`](super::pipeline) calls the functions of a [`Handler`], and [`handler_of`] finds it for a type. What an entry does to the
//! replicated state, and whether it is allowed, is decided in [`chat_state`](crate::server::chat_state), so that all servers agree.

use std::borrow::Cow;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::forwarding::Urgency;
use super::pipeline::{Answer, Committed};
use super::services::{certificates, files, link_previews, mail, push, search};
use super::upkeep::retention;
use super::{LogEngine, queries};
use crate::domain::content::Role;
use crate::domain::refusal_text::text;
use crate::domain::request_checks::{check_id, check_name, parse};
use crate::domain::stamped_chat::as_shown;
use crate::domain::{Cause, Kind, Message, RefusedRequest, RequestError};
use crate::server::chat_state::rooms::RoomRules;
use crate::server::chat_state::upgrade::RulesVersion::{self};
use crate::server::chat_state::{Change, Decoded, Denial, Effect, ReplicatedStorage};
use crate::server::core::limits::{ENTRY_WORK, NOTICE_WORK, REQUEST_WORK};
use crate::server::core::{Blocked, Core, Handled, Request};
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

/// What the engine does with one type of message, in the order of the pipeline.
pub(crate) struct Handler {
    /// At the client's server: checks the request, and answers it or submits an entry.
    pub(super) request: fn(&mut LogEngine, &mut Core, Request) -> Handled,
    /// When the entry is forwarded, if it is from a page that gets batches.
    pub(super) urgency: Urgency,
    /// At the leader: whether to append the entry. It may rewrite the entry together with its change.
    pub(super) append: fn(&LogEngine, &mut Cow<Message>, &mut Change) -> bool,
    /// Whether the entry of a known session is never refused, so that `--ack leader` can answer before it is applied.
    pub(super) is_certain: bool,
    /// At every server, before the entry changes the state.
    pub(super) prepare: fn(&mut LogEngine, &mut Core, &Decoded, &Step),
    /// At every server, after that: tells the clients here.
    pub(super) tell: fn(&mut LogEngine, &mut Core, &mut Committed),
    /// At the client's server: answers the request.
    pub(super) answer: fn(&mut LogEngine, &mut Core, &Answer, &Step),
}

/// No client may request it. Its entry is appended as it is, is told to nobody, and is acknowledged or refused.
pub(super) const PLAIN: Handler = Handler {
    request: |_, _, request| Err(request.out_of_place()),
    urgency: Urgency::AtOnce,
    append: |_, _, _| true,
    is_certain: false,
    prepare: |_, _, _, _| {},
    tell: |_, _, _| {},
    answer: LogEngine::acknowledge,
};

/// The handler of a message. There is no default, so a new type does not compile without one.
#[expect(clippy::match_same_arms, reason = "the rows are grouped by topic")]
#[expect(clippy::too_many_lines, reason = "one table, with a row for each type")]
#[deny(clippy::wildcard_enum_match_arm)]
pub(super) fn handler_of(msg: &Message) -> &'static Handler {
    use Kind as T;
    match msg.kind() {
        T::Chat => &chat::HANDLER,
        T::Delete => &delete::HANDLER,
        T::Edit => &edit::HANDLER,
        T::React => &react::HANDLER,
        T::Pin => &mark::PIN,
        T::Mark => &mark::HANDLER,
        T::Timer => &timer::HANDLER,
        T::Typing => &typing::HANDLER,
        T::Command => &bot_command::HANDLER,
        T::Delivered => &follow::DELIVERED,
        T::Events => &queries::events::HANDLER,
        T::Audit => &audit::HANDLER,
        T::Enrol => &enrol::HANDLER,
        T::Site => &super::sites::HANDLER,
        T::Certificate => &certificates::HANDLER,
        T::Settings => &super::settings::HANDLER,
        T::Import => &import::HANDLER,
        T::FinishUpgrade => &finish_upgrade::HANDLER,
        T::Rules0_9 => &finish_upgrade::RULES,

        T::Upload => &files::UPLOAD,
        T::CancelUpload => &files::CANCEL,
        T::Download => &files::DOWNLOAD,
        T::FileSynced => &files::SYNCED,

        T::Create => &create::HANDLER,
        T::Room => &room::HANDLER,
        T::Invite => &invite::HANDLER,
        T::Follow => &follow::HANDLER,
        T::Topic => &topic::HANDLER,
        T::Mode => &mode::HANDLER,
        T::Kick => &kick::HANDLER,
        T::Away => &away::HANDLER,
        T::Read => &read::HANDLER,
        T::ReadThread => &follow::READ_THREAD,

        T::Profile => &profile::HANDLER,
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
        T::Member => &Handler { request: member::request, ..PLAIN },

        T::History => &Handler { request: queries::history::request, ..PLAIN },
        T::Search => &Handler { request: search::request, ..PLAIN },
        T::Thread => &Handler { request: queries::thread::request, ..PLAIN },
        T::Rooms => &Handler { request: queries::account_rooms::rooms, ..PLAIN },
        T::Inbox => &Handler { request: queries::account_rooms::inbox, ..PLAIN },
        T::LinkPreview => &Handler { request: link_previews::request, ..PLAIN },
        T::Quotation => &Handler { request: queries::quotation::request, ..PLAIN },
        T::Marked => &Handler { request: queries::home::marked, ..PLAIN },
        T::Home => &Handler { request: queries::home::request, ..PLAIN },
        T::People => &Handler { request: queries::people::request, ..PLAIN },
        T::Directory => &Handler { request: queries::directory::request, ..PLAIN },
        T::Resolve => &Handler { request: queries::names::request, ..PLAIN },
        T::Roster => &Handler { request: queries::people::roster, ..PLAIN },
        T::Presence => &Handler { request: queries::hints::request, ..PLAIN },
        T::Resume => &Handler { request: queries::resume::request, ..PLAIN },
        T::Stats => &Handler { request: queries::stats::request, ..PLAIN },
        T::Users => &Handler { request: queries::users, ..PLAIN },
        T::Heartbeat => &Handler { request: queries::latest, ..PLAIN },

        T::Noop => &Handler { tell: rename::follow_converted_names, ..PLAIN },
        T::Forget | T::Erase => {
            &Handler { prepare: retention::prepare, tell: delete::tell_erased, ..PLAIN }
        }

        T::Status | T::Discovery | T::Hello | T::Ack | T::Error | T::Sync => &PLAIN,
        T::Join | T::Members | T::Election | T::ElectionOk | T::Coordinator => &PLAIN,
        T::MetadataUpdate | T::RequestVote | T::AppendEntries | T::InstallSnapshot => &PLAIN,
        T::TimeoutNow | T::ReadIndex | T::Update => &PLAIN,
        T::Upgrade | T::Migrate | T::Rules0_6 | T::Rules0_7 | T::Rules0_8 => &PLAIN,
    }
}

/// The handler that tells of an applied `entry`, and answers it.
pub(super) fn handler_after(entry: &Message, applied: Effect) -> &'static Handler {
    if matches!(applied, Effect::Deferred(_)) { &super::sites::DEFERRED } else { handler_of(entry) }
}

impl Request<'_> {
    /// The entry for this request, with `content` and without a room.
    pub(super) fn entry(&self, content: &impl Serialize) -> Message {
        let entry = Message::of(self.msg.kind(), self.user).with_id(&self.msg.message_id);
        Message { session: Some(self.session.into()), ..entry.with_content(content) }
    }

    /// Parses the content, whose `text` may have `bytes_max` bytes.
    fn parse<T: DeserializeOwned>(
        &self,
        text: fn(&T) -> &str,
        bytes_max: usize,
    ) -> Result<T, RefusedRequest> {
        let content: T = parse(self.msg)?;
        if text(&content).len() > bytes_max {
            let text = text!("the text has more than {count} bytes", count = bytes_max);
            return Err(text.invalid(&self.msg.message_id));
        }
        Ok(content)
    }

    /// Refuses the request unless it has an id, and comes from a member of its room.
    fn must_be_of_member(&self, core: &Core) -> Result<(), RequestError> {
        check_id(self.msg)?;
        check_name(self.msg, "room name", &self.msg.room_id)?;
        core.must_be_member(self.session, self.msg)
    }
}

impl LogEngine {
    /// Submits `entry`, of which `told` sessions will be told, and charges its sender.
    pub(super) fn submit_note(
        &mut self,
        core: &mut Core,
        request: Request,
        entry: Message,
        told: usize,
    ) -> Handled {
        let Request { conn, step, .. } = request;
        let bytes = entry.serialize().len();
        self.submit(core, request, entry, bytes)?;
        core.charge(conn, REQUEST_WORK + told as u64 * NOTICE_WORK, step);
        core.charge_user(conn, ENTRY_WORK, step);
        Ok(())
    }

    /// Submits a change of the request's room, which all its members are told of.
    fn change_room(
        &mut self,
        core: &mut Core,
        request: Request,
        change: &impl Serialize,
    ) -> Handled {
        let room_id = &request.msg.room_id;
        // After a change, each server compares the masks again.
        let rules = self.storage.rules(room_id).map_or(0, RoomRules::count);
        let told = core.presence.count_sessions_in(room_id) + rules;
        self.submit_note(core, request, request.entry(change).in_room(room_id), told)
    }
}

/// Refuses `msg` unless the rules of `version`  are in force. The noun phrase `feature` begins the refusal.
#[expect(dead_code, reason = "each feature of the next rules calls it")]
pub(super) fn must_have_rules(
    version: RulesVersion,
    feature: &str,
    storage: &ReplicatedStorage,
    msg: &Message,
) -> Result<(), RefusedRequest> {
    if storage.now.has_rules(version) {
        return Ok(());
    }
    let (message_id, version) = (msg.message_id.clone(), version.oldest_reader());
    let reason = format!(
        "{feature} is not available until the upgrade to {version} is finished: roundtable upgrade finish"
    );
    let text = text!("this is not available until the upgrade to {version} is finished", version);
    let error = RequestError::ChangeRefused { message_id, reason, later: false };
    Err(error.because(Cause::NeedsUpgrade).saying(text))
}

/// Refuses `request` unless its client has logged in to an account.
pub(super) fn must_have_account(
    storage: &ReplicatedStorage,
    request: Request,
) -> Result<(), RefusedRequest> {
    if storage.is_logged_in(request.session, request.user) {
        return Ok(());
    }
    Err(Denial::needs(Role::Guest).of(request.msg))
}

/// What users are told about an entry. `None` if it has changed nothing.
fn notice_of(storage: &ReplicatedStorage, done: &Committed) -> Option<Message> {
    let timestamp = Some(storage.log_time_ms());
    (done.applied == Effect::Noted).then(|| Message { timestamp, ..as_shown(done.entry) })
}
