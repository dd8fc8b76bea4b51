//! The designs with a replicated log as an [`Engine`]: handles each call of the core.

use std::collections::BTreeSet;
use std::time::Instant;

use super::commands::account::operator_session;
use super::commands::bot_relay::Relay;
use super::login::validity::has_outlived_token;
use super::pipeline::is_late;
use super::queries::describe_room;
use super::queries::directory::first_rooms;
use super::queries::history::UNPACK_WORK;
use super::queries::history::could_join;
use super::upkeep::old_rules::ON_TRIAL;
use super::{LogEngine, commands, is_used, keep_while_used, settings, sites};
use crate::domain::ids::{Name, partners};
use crate::domain::{NodeId, RoomId};
use crate::protocol::content::settings::Report;
use crate::protocol::content::{
    ClientJoin, ClusterStatus, DiskMark, Hello, JoinRoom, Limit, OrderStatus, Position, Release,
    Rule, Welcome,
};
use crate::protocol::{Cause, Code, Envelope, Message, PeerMessage, Refusal, Request};
use crate::server::chat_state::Overview;
use crate::server::chat_state::store::MessageStore;
use crate::server::core::lifecycle::Stop;
use crate::server::core::presence::SessionInfo;
use crate::server::core::replays::count_of;
use crate::server::core::{ChatRequest, Core, FromPeer, Handled, Incoming, not_ready};
use crate::server::engine::{CoreEvent, Engine, Leadership, Reader, Settled};
use crate::server::replicated_log::notices;
use crate::server::step::Step;
use crate::storage::LogEvent;
use crate::trace::view::DesignView;

/// At most this many uncommitted messages are counted for a status, the oldest first.
const OWED_COUNTED: usize = 1000;

impl Engine for LogEngine {
    fn leadership<'a>(&'a self, _core: &'a Core) -> Leadership<'a> {
        let log = &self.log;
        Leadership { leader: log.leader(), term: log.term(), state: log.state() }
    }

    fn waits_for(&self, core: &Core) -> Option<String> {
        let trial = || self.waits_for_end_of_trial(core).then(|| ON_TRIAL.into());
        self.log.waits_for().or_else(|| self.blocks.waits_for_block()).or_else(trial)
    }

    fn admit(&mut self, core: &mut Core, request: Incoming, join: &ClientJoin) -> Handled<bool> {
        let Incoming { session, msg, step, .. } = request;
        if has_outlived_token(&self.storage, session, step) {
            return Err(Refusal::session_expired());
        }
        if let refusal @ Err(_) = sites::must_be_at_home(self, request) {
            // A server that lags may not know yet that the account has moved here.
            self.must_be_current(&request.conn.to_string(), msg)?;
            refusal?;
        }
        self.check_login(core, Incoming { step: &self.clocks.corrected(step), ..request }, join)
    }

    fn welcome(&mut self, core: &Core, session: &str, join: &ClientJoin, welcome: &mut Welcome) {
        let mut position = self.storage.applied();
        if let Some(Position::Sequence(after)) = join.after {
            welcome.starts = self.feeds.replay_private(&self.storage, session, after);
            position = position.min(after);
        }
        welcome.log_time = Some(self.storage.log_time_ms());
        welcome.position = Some(Position::Sequence(position));
        if core.presence.get(session).is_some_and(SessionInfo::wants_missed) {
            welcome.missed_since = self.presence.missed_since(&self.storage, core, session);
        }
    }

    fn join_room(&mut self, core: &mut Core, request: Incoming, join: &JoinRoom) -> Handled {
        self.enter(core, request, join)
    }

    fn count_replays(&self, session: &str, room_id: Option<&str>) -> usize {
        let joining = room_id.map_or(0, |id| count_of(&self.own_entries, session, Some(id)));
        joining + self.feeds.count(session, room_id)
    }

    fn publish(&mut self, core: &mut Core, sent: ChatRequest) -> Handled<usize> {
        let ChatRequest { session, chats, step, .. } = sent;
        for (at, chat) in chats.iter().enumerate() {
            if let Err(hindrance) = self.submit_chat(core, session, chat, step) {
                return if at == 0 { Err(hindrance) } else { Ok(at) };
            }
        }
        Ok(chats.len())
    }

    fn request(&mut self, core: &mut Core, request: Incoming) -> Handled {
        let Incoming { session, msg, .. } = request;
        if !msg.content.is_question() && self.count_replays(session, None) > 0 {
            let reason = "the history of a room is still being sent";
            return Err(core.must_read_first(session, reason));
        }
        // Only an operator gets this far before the server is ready.
        if !self.storage.now.is_served()
            && !matches!(msg.content, Request::FinishUpgrade | Request::Member(_))
        {
            return Err(if self.waits_for_end_of_trial(core) {
                let refusal = Refusal::no_change(ON_TRIAL);
                refusal.because(Cause::NeedsUpgrade)
            } else {
                not_ready("the server is starting")
            });
        }

        let handled = commands::handle(self, core, request);
        if self.blocks.count_miss(request.conn, handled.is_err(), self.storage.messages.cache()) {
            core.charge(request.conn, UNPACK_WORK, request.step);
        }
        match handled {
            Err(refusal) if refusal.wait.is_none() && sites::answer_repeat(self, core, request) => {
                Ok(())
            }
            handled => handled,
        }
    }

    fn lack_for(&self, _: &Core, _: &str) -> Option<Refusal> {
        None
    }

    fn decode(&self, envelope: &Envelope) -> Result<Message<PeerMessage>, Refusal> {
        PeerMessage::of_log(envelope)
    }

    #[expect(clippy::too_many_lines, reason = "one table, with a row for each type")]
    fn peer_message(&mut self, core: &mut Core, peer: FromPeer) -> Result<bool, Refusal> {
        use PeerMessage as P;
        let FromPeer { from, msg, step } = peer;
        let is_late = is_late(msg, step.wall_ms);
        let step = &self.clocks.corrected(step);
        let peer = FromPeer { step, ..peer };

        let is_about_server = matches!(
            msg.content,
            P::Hello(_) | P::Heartbeat(_) | P::Error(_) | P::Discovery(_) | P::Settings(_)
        );
        match &msg.content {
            _ if !is_about_server && core.successor().is_some() => Ok(true),
            // Another server may know that this disk is an old copy, and gets a moment to say so before this server
            // votes. Candidates repeat their requests.
            P::RequestVote(_) | P::BullyVote(_) if !core.may_elect(step) => Ok(true),
            // Its server has given up, or will soon.
            P::Member(_) if is_late => Ok(true),
            P::Member(asked) => {
                self.handle_member(core, peer, asked);
                Ok(true)
            }
            P::Forwarded(entry) => {
                self.handle_forwarded(core, from, msg.carrying(entry.clone()), is_late, step);
                Ok(true)
            }
            P::Typing(typing) => {
                let notice = msg.carrying(*typing);
                self.show_typing(core, &notice, step);
                sites::pass_typing_on(self, core, &notice, step);
                Ok(true)
            }
            P::Site(site) => {
                sites::hear(self, core, &site.packet, step);
                Ok(true)
            }
            P::Command(command) => {
                Relay { engine: self, core, step, bot: &msg.sender_id }.take(command.clone());
                Ok(true)
            }
            P::Heartbeat(beat) => {
                self.clocks.note(from, beat, step.now);
                if beat.has_leader {
                    self.upkeep.cut_off.hear_of_leader(core, step);
                }
                if let Some(report) = beat.service {
                    self.upkeep.service.note(from, report, step.now);
                }

                if let Some(synced) = beat.synced {
                    self.log.membership.disks.note_synced(from, synced, beat.kept, step.now);
                }
                self.log.note_end(from, beat.kept, step.now);
                if let Some(storage) = beat.storage.clone() {
                    let voters = || self.log.voters();
                    let is_checked = |id: &NodeId| self.log.has_checked(id);
                    if let Some(reason) = self.copies.compare(from, storage, voters, is_checked) {
                        core.fail(Stop::Diverged, reason);
                    }
                }
                Ok(false)
            }
            P::Error(error) => {
                if error.retryable && error.code != Code::ServerStopping {
                    // The leader could not append a message from this server's clients: all waiting ones are forwarded
                    // again.
                    self.forwards.restart();
                }
                Ok(false)
            }
            P::Hello(greeting) => {
                self.log.check_recovered()?;
                // A disk with fewer records than it had confirmed lacks data that others rely on.
                let hello = &greeting.hello;
                let voters = self.log.voters();
                let (disks, mark) = (&mut self.log.membership.disks, mark_of(hello));
                // A HELLO that was held back on its way says nothing against the start that is connected.
                let admitted = match core.servers.get(&hello.id).and_then(|info| info.conn) {
                    Some(_) => disks.check(&hello.id, &mark),
                    None => disks.admit(&hello.id, &mark, &voters),
                };
                let old_copy = |reason| Refusal::old_copy(&hello.id, reason);
                admitted.map_err(old_copy).map(|()| false)
            }
            P::ClientLeave(presence) => {
                if presence.doubted {
                    core.doubt_client(&presence.session, step);
                }
                Ok(true)
            }
            P::Transfer(transfer) => {
                self.keeper().handle_transfer(core, from, transfer.clone(), step);
                Ok(true)
            }
            P::Settings(values) => {
                self.services.settings.hear(from, values.clone());
                Ok(true)
            }
            P::Discovery(_) => Ok(false),
            other => self.log.handle_message(from, other.clone(), step).map(|()| true),
        }
    }

    fn on_event(&mut self, core: &mut Core, event: CoreEvent, step: &Step) {
        match event {
            CoreEvent::ConnectionEnded(conn) => {
                self.forget_login(core, conn, step);
                self.passed_on.remove(&conn);
                self.services.forget(conn);
                self.lookups.remove(&conn);
                self.blocks.forget(conn, self.storage.messages.cache());
                self.listeners.forget(conn);
                core.told_of_all_people.remove(&conn);
                // Changes that its operator requested are not forwarded again.
                self.forwards.drop_session(&operator_session(core, conn));
            }
            CoreEvent::ClientGone(session) => {
                // The client repeats its unacknowledged messages, here or on another server.
                self.forwards.drop_session(&session);
            }
            CoreEvent::Left { session, room_id } => self.end_replays(&session, room_id.as_deref()),
            CoreEvent::RoomChanged(room_id) => keep_while_used(&self.storage, core, &room_id),
            CoreEvent::ClusterKnown(ids) => core.cluster.join(ids),
            CoreEvent::ServerReady(hello) => {
                let voting = self.log.voting_disk(&hello.id).cloned();
                self.log.membership.disks.note(&hello.id, mark_of(&hello), voting.as_deref(), step);
                self.log.link_up(&hello.id, &hello.disk_id, step);
                self.log.note_end(&hello.id, hello.log_end, step.now);
                core.presence.follow_server(&hello.id, Some(&hello.incarnation), step.now);
                settings::meet(self, core, &hello.id, step);
                // Messages forwarded over the previous connection may be lost.
                self.forwards.restart();
            }
            CoreEvent::ServerFailed(node_id) => {
                self.presence.note_lost(&self.storage, &self.log, &self.copies, &node_id);
                self.log.node_failed(&node_id, step);
            }
            CoreEvent::SiteReached(conn, site) => sites::dialled(self, core, (conn, &site), step),
            CoreEvent::ServerGone => self.check_log(core, step),
            CoreEvent::Moved(address) => self.log.membership.moved(&address, step.cm),
            CoreEvent::Resigning => {
                // The others must know all that this disk has confirmed.
                self.send_heartbeat(core, step);
                // With the notes it writes how far the log is committed.
                self.log.membership.disks.note_head(self.storage.head(), step.now);
                self.log.membership.disks.write(step);
                self.log.resign(step);
            }
            CoreEvent::ServerMet(_) | CoreEvent::DisksChanged | CoreEvent::RingChanged => {}
        }
    }

    fn on_log_event(&mut self, _core: &mut Core, event: LogEvent) {
        self.note_log_event(&event);
        match event {
            LogEvent::Synced(index) => self.log.on_synced(index),
            event => self.log.on_log_event(&event),
        }
    }

    fn heartbeat(&mut self, core: &mut Core, step: &Step) {
        self.send_heartbeat(core, step);
        self.log.membership.disks.note_head(self.storage.head(), step.now);
        self.log.membership.disks.write_when_due(step);
        self.log.heartbeat(step);
    }

    fn tick(&mut self, core: &mut Core, step: &Step) {
        self.forwards.hurry();
        self.check_log(core, step);
        self.services.commands.expire(&core.server_id, step);
        core.note_history_memory(self.storage.memory_bytes());
    }

    fn settle(&mut self, core: &mut Core, step: &Step) -> Settled {
        self.settle_log(core, &self.clocks.corrected(step));
        if let Some(reason) = self.log.lost() {
            core.fail(Stop::Diverged, reason.into());
        }
        Settled {
            has_more_to_do: self.feeds.is_due()
                || self.blocks.is_due()
                || self.blocks.awaited.is_none() && self.log.has_committed(),
            has_passwords: self.has_hash_job(),
            hands_over: self.log.hands_over(),
        }
    }

    fn count_rooms(&self, core: &Core) -> usize {
        core.managed_rooms.len()
    }

    fn has_room(&self, core: &Core, room_id: &str) -> bool {
        is_used(&self.storage, core, room_id)
    }

    fn is_listed(&self, session: &str, room_id: &str) -> bool {
        self.storage.marks.follows(self.storage.people.account_of(session).0, room_id)
    }

    fn may_know(&self, core: &Core, reader: Reader, room_id: &str) -> bool {
        let session = match reader {
            _ if partners(room_id).is_some() => return false,
            Reader::Operator => return !self.storage.rooms.is_deleted(room_id),
            Reader::Session(session) => session,
            Reader::Stranger => "",
        };
        let is_secret = self.storage.rules(room_id).is_some_and(|rules| rules.has(&Rule::Secret));
        self.storage.may_read(session, room_id)
            && (!is_secret || core.presence.is_in(session, room_id))
    }

    fn may_visit(&self, core: &Core, session: &str, room_id: &str) -> bool {
        let client = core.clients.get(session).filter(|it| notices::is_visitor(core, it.conn));
        client.is_some_and(|client| self.storage.is_logged_in(session, &client.user))
            && Name::is_valid(room_id)
            && is_used(&self.storage, core, room_id)
            && could_join(&self.storage, core, session, room_id)
    }

    fn has_accepted(&self, session: &str, message_id: &str) -> bool {
        self.storage.people.contains(session, message_id)
            || self.storage.sites.is_waiting((session, message_id))
    }

    fn room_names(
        &self,
        core: &Core,
        reader: Reader,
        after: &str,
        most: usize,
    ) -> BTreeSet<RoomId> {
        first_rooms(self, core, after, most, |name| self.may_know(core, reader, name))
    }

    fn view(&self, _core: &Core, now: Instant) -> DesignView {
        DesignView::Log { log: self.log.view(now) }
    }

    fn settings_report(&self, core: &Core) -> Option<Report> {
        settings::describe(self, core)
    }

    fn describe(&self, core: &Core, status: &mut ClusterStatus) {
        status.storage = Some(Overview(&self.storage).storage_status());
        let (cause, waits_for) = match core.successor() {
            Some(successor) => (Cause::Superseded, Some(successor.reason())),
            None => {
                (self.log.obstacle().map_or(Cause::Other, |(cause, _)| cause), self.waits_for(core))
            }
        };
        status.wait_cause = waits_for.is_some().then_some(cause);
        status.order = Some(OrderStatus { waits_for, ..self.log.status() });
        let reader = self.storage.now.rules.oldest_reader();
        status.operation.data_version = status.operation.version.is_some().then(|| reader.into());
        status.operation.upgrade = self.upgrade_status(core);
        status.operation.clock_jump = self.clock_jump(core);
        status.operation.team = self.storage.people.team_name().into();
        status.operation.team_language = self.storage.people.team_language().into();
        status.operation.logo = self.storage.files.logo_path();
        status.operation.unreadable_entries = self.storage.unreadable_entries;
        status.logins = Some(self.logins.status());
        status.sign_on = self.services.sign_on.status(core);
        let (now, most) = (self.storage.count_accounts(), core.config.limits.accounts_max);
        let accounts = Limit { now: now as u64, most: most as u64, refused: 0 };
        status.limits.insert("accounts".into(), accounts);
        super::services::certificates::describe(self, core, status);
        self.services.describe(&self.storage, status);
        status.missing_files = super::services::files::count_missing(self);
        if core.settings.outside.is_some() {
            status.operation.mail_fails = super::services::mail::fails(self, core);
        }
        status.operation.takes_guests = core.settings.guests_of_chat;
        status.operation.is_registration_open = core.settings.is_registration_open;
        status.operation.sites = sites::describe(self);
        let is_alone = status.rooms.len() == 1;
        for room in &mut status.rooms {
            room.replicas = core.ring();
            room.messages =
                self.storage.messages.summary(&room.room_id).map_or(0, |it| it.messages);
            describe_room(&self.storage, core, room, is_alone);
        }
        for msg in self.forwards.messages().take(OWED_COUNTED) {
            let room = status.rooms.iter_mut().find(|room| room.room_id == msg.room_id);
            if let Some(room) = room {
                *room.unacknowledged.get_or_insert_default() += 1;
            }
        }
    }
}

/// The state of a server's disk, according to its HELLO.
fn mark_of(hello: &Hello) -> DiskMark {
    DiskMark {
        disk_id: hello.disk_id.clone(),
        incarnation: hello.incarnation.clone(),
        synced: hello.synced.unwrap_or(0),
        kept: None,
        log_end: hello.log_end,
        release: Release::of(&hello.version),
        voting: None,
    }
}
