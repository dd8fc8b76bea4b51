//! The path of a message through the replicated log, from the client to its acknowledgement.
//!
//! ```text
//!   client ─CHAT─▶ pass_on_chat ─▶ pass_on ──▶ leader: handle_forwarded ─▶ place ─▶ RaftNode::propose
//!   members ◀──── apply_entry ◀─── settle_log ◀─────────────────── RaftNode::take_committed
//!   client ◀─ACK─ answer
//! ```

use std::borrow::Cow;

use super::LogEngine;
use super::accounts::{answer_change, not_allowed};
use super::compaction::PendingAck;
use super::copies::Hashes;
use super::forwarding::Outgoing;
use super::history::deleted;
use crate::domain::checked::message_id_fault;
use crate::domain::content::{Deletion, OUTDATED, Position};
use crate::domain::ids::{Name, partners};
use crate::domain::message::rules::Forwarded;
use crate::domain::request_checks::{check_id, check_name, invalid, parse};
use crate::domain::stamped_chat::push_entry;
use crate::domain::timestamp::not_before;
use crate::domain::{Chat, Content, Entry, Index, Message, MessageType, NodeId};
use crate::error::RequestError;
use crate::network::{ConnId, Frames};
use crate::server::chat_state::{Applied, Refusal, dropped_by};
use crate::server::consensus::size_of_entry;
use crate::server::core::Core;
use crate::server::core::clients::{WAITING_BYTES_MAX, WAITING_MESSAGE_BYTES, not_ready};
use crate::server::core::connections::Blocked;
use crate::server::core::limits::{REQUEST_WORK, REWRITE_WORK};
use crate::server::planted;
use crate::server::step::Step;

/// A session never has more unacknowledged messages than message ids that are remembered.
const _: () = assert!(
    WAITING_BYTES_MAX / WAITING_MESSAGE_BYTES < crate::server::chat_state::SESSION_IDS_MAX / 2
);

/// What applied entries of one room have left to send.
#[derive(Debug, Default)]
struct Unsent {
    room_id: String,
    /// The members here. `None` before the first message.
    receivers: Option<Vec<ConnId>>,
    /// For them.
    frames: Frames,
    /// For the senders, after they have received their own messages.
    answers: Vec<PendingAck>,
}

/// The index of the entry that is being applied. If a fault of this program panics there, it does so on all servers and at each start.
struct Applying(Index);

impl Drop for Applying {
    fn drop(&mut self) {
        if std::thread::panicking() {
            log::error!(
                "entry {0} cannot be applied; to go on without it: roundtable restore --skip {0}",
                self.0
            );
        }
    }
}

impl LogEngine {
    /// Forwards a client's CHAT, which is already checked, to the leader. A message that was committed before is
    /// acknowledged at once.
    pub(super) fn pass_on_chat(
        &mut self,
        core: &mut Core,
        session: &str,
        chat: &Chat,
        step: &Step,
    ) -> Result<(), Blocked> {
        let Chat { message_id, room_id, .. } = *chat;
        let Some(client) = core.clients.get(session) else { return Ok(()) };
        let (conn, user) = (client.conn, client.user.clone());
        if self.storage.contains(session, message_id) {
            self.ack_chat(core, conn, session, message_id, room_id, step);
            core.charge(conn, REQUEST_WORK, step);
            return Ok(());
        }
        if !self.storage.may_speak(session, &user, room_id) {
            return Err(not_allowed(message_id.into()).into());
        }
        if partners(room_id).is_some() {
            self.check_private(core, session, &user, chat)?;
        }
        self.may_forward(session, message_id)?;
        let mut placed =
            Message::new(MessageType::Chat, &*user).with_id(message_id).in_room(room_id);
        placed.content = Content::Text(chat.text.into());
        self.forward(conn, session, placed, step);
        if planted::ack_before_commit() {
            self.ack_chat(core, conn, session, message_id, room_id, step);
        }
        Ok(())
    }

    /// Checks that there is a leader to forward to, and that `session` [may](Self::may_queue) forward more.
    pub(super) fn may_forward(&self, session: &str, message_id: &str) -> Result<(), Blocked> {
        if self.log.leader().is_none() {
            return Err(not_ready(message_id, "the request cannot be committed now"));
        }
        self.may_queue(session, message_id)
    }

    /// Checks that `session` has not too many messages that wait for the leader or for their acknowledgement.
    pub(super) fn may_queue(&self, session: &str, message_id: &str) -> Result<(), Blocked> {
        let (count, bytes) = self.forwards.waiting_of(session);
        let count = count + self.count_pending_acks(session);
        if bytes + count * WAITING_MESSAGE_BYTES >= WAITING_BYTES_MAX {
            return Err(not_ready(message_id, "too many messages wait for their acknowledgement"));
        }
        Ok(())
    }

    /// Forwards clients' messages to the leader, which may be this server.
    pub(super) fn pass_on(&mut self, core: &mut Core, step: &Step) {
        let me = core.server_id.clone();
        let term = self.log.term().cloned();
        let leader = self.log.leader();
        self.intake.lead(term.clone().filter(|_| leader.as_ref() == Some(&me)));
        self.forwards.set_leader(leader.zip(term));
        let Some((leader, messages)) = self.forwards.due() else { return };
        for mut msg in messages {
            if leader != me {
                self.set_arrival_time(&mut msg, &leader, step);
                step.cm.send_to_node(&leader, &msg);
            } else if self.intake.takes(&me, &msg) && !self.place(&me, Cow::Owned(msg), step) {
                self.forwards.restart();
                break;
            }
        }
    }

    /// Queues `entry`, which `session` requested, for the leader.
    pub(super) fn forward(&mut self, conn: ConnId, session: &str, mut entry: Message, step: &Step) {
        entry.session = Some(session.into());
        entry.arrival = self.arrival_of(&entry);
        self.forwards.push(session, Outgoing { conn, since: step.now, msg: entry });
    }

    /// Leader: handles a client's message that `from` has forwarded. Drops it if it [`is_late`](super::changes::is_late).
    pub(super) fn handle_forwarded(
        &mut self,
        core: &mut Core,
        from: &NodeId,
        msg: &Message,
        is_late: bool,
        step: &Step,
    ) {
        if self.intake.takes(from, msg) && !is_late && !self.place(from, Cow::Borrowed(msg), step) {
            let reason = "the leader cannot take more now".to_string();
            let error = RequestError::NotReady { message_id: msg.message_id.clone(), reason };
            step.cm.send_to_node(from, &error.to_message(core.server_id.as_str()));
        }
    }

    /// Leader: appends `msg`, which `from` has forwarded. Returns false if the log cannot take it now.
    fn place(&mut self, from: &NodeId, msg: Cow<Message>, step: &Step) -> bool {
        let Some((session, message_id)) = msg.duplicate_key() else { return true };
        let is_chat = msg.message_type == MessageType::Chat;
        if is_chat && self.storage.contains(session, message_id) || self.is_superseded(&msg) {
            return true;
        }
        if !step.log.takes_more() || !self.log.takes_proposals() {
            self.intake.refused(from);
            return false;
        }
        if !self.intake.place(&msg) {
            return true;
        }
        let mut entry = msg.into_owned();
        if entry.message_type == MessageType::Account && self.is_outdated(&entry) {
            // It changes nothing then, and tells its server so.
            entry.content = Content::Empty;
        }
        (entry.seq, entry.term, entry.position, entry.arrival) = (None, None, None, None);
        entry.timestamp = Some(not_before(self.storage.log_time_ms(), step.wall_ms));
        self.log.propose(entry, step).is_some()
    }

    /// Finishes a batch of steps: sends the log's messages, applies committed entries, and forwards what waits for the
    /// leader.
    pub(super) fn settle_log(&mut self, core: &mut Core, step: &Step) {
        self.write_presence(core, step);
        self.pass_on(core, step);
        self.log.settle(step);
        self.take_over_snapshot(core, step);
        self.ack_early(core, step);
        let committed = self.log.take_committed();
        if self.take_reads() || !committed.is_empty() {
            core.agenda.note_progress();
        }
        let mut unsent = Unsent::default();
        for entry in committed {
            let _applying = Applying(entry.seq.unwrap_or_default());
            self.bytes_since += size_of_entry(&entry) as u64;
            self.apply_entry(core, &entry, &mut unsent, step);
        }
        self.send_applied(core, &mut unsent, step);
        core.tell_departures(step);
        self.pump_replays(core, step);
        self.send_pending_acks(core, step);
        self.compact_when_due(core, step);
        self.note_cluster(core);
        self.follow_leader(core, step);
    }

    /// With `--ack leader`: acknowledges the messages of clients here that are on the leader's disk. They are shown when
    /// they are committed, as always. A message that no majority gets is lost.
    fn ack_early(&mut self, core: &mut Core, step: &Step) {
        let up_to = self.log.early_ack_index();
        for seq in self.acked_early.max(self.log.committed()) + 1..=up_to {
            self.acked_early = seq;
            let Some(entry) = self.log.log().read(seq) else { continue };
            let Some((session, message_id)) = entry.duplicate_key() else { continue };
            // Whether another entry is refused is known only when it is applied.
            let is_chat = entry.message_type == MessageType::Chat;
            if is_chat
                && self.storage.session(session).is_some()
                && let Some(outgoing) = self.forwards.done(session, message_id)
            {
                self.answer(core, outgoing.conn, &entry, Applied::Stored, step);
            }
        }
    }

    /// Applies a committed entry. Messages for members and their acknowledgements are left in `unsent`: with a hundred members, each
    /// write to all of them costs more than all the rest.
    fn apply_entry(&mut self, core: &mut Core, entry: &Entry, unsent: &mut Unsent, step: &Step) {
        let is_shown = entry.message_type.rules().in_history;
        if !is_shown || unsent.room_id != entry.room_id {
            self.send_applied(core, unsent, step);
            unsent.room_id.clone_from(&entry.room_id);
        }
        if let Some((room_id, forget)) = dropped_by(entry) {
            self.end_replays_that_lose(core, room_id, forget.up_to, step);
        }
        let applied = self.storage.apply(entry);
        self.compacted_ms = self.compacted_ms.or(entry.timestamp);
        self.copies.applied(self.storage.applied(), Hashes::of(&self.storage));
        if applied == Applied::Renamed {
            core.managed_rooms.retain(|room_id, _| Name::is_valid(room_id));
            self.create_rooms(core);
            return;
        }
        if applied == Applied::Managed {
            self.managed_at = self.storage.applied();
            self.end_invalid_sessions(core, step);
        } else if matches!(entry.message_type, MessageType::Kick | MessageType::Mode) {
            self.end_unseen_sessions(core, step);
        }
        let Some((session, message_id)) = entry.duplicate_key() else { return };
        self.intake.done(session, message_id);
        self.recent.note(entry, step.now);
        let outgoing = self.forwards.done(session, message_id);
        let applied = self.apply_presence(core, entry, applied, outgoing.is_some(), step);
        let is_said = matches!(applied, Applied::Stored | Applied::Deleted(_));
        let find = || self.receivers(core, &entry.room_id);
        let has_receivers = is_said && !unsent.receivers.get_or_insert_with(find).is_empty();
        match applied {
            Applied::Stored | Applied::Deleted(_) if !has_receivers => {}
            Applied::Stored => {
                let timestamp = Some(self.storage.log_time_ms());
                unsent.frames.push(|out| push_entry(entry, timestamp, out));
            }
            Applied::Deleted(place) => {
                let room = self.storage.room(&entry.room_id);
                if let Some(of) = room.and_then(|room| room.at(place)) {
                    let notice = deleted(&of, entry.seq);
                    unsent.frames.push(|out| out.extend_from_slice(&notice));
                }
            }
            Applied::Noted if entry.message_type == MessageType::Rename => {
                self.renamed(core, entry, step);
            }
            Applied::Noted => self.tell_note(core, entry, step),
            _ => {}
        }
        let answer = |Outgoing { conn, .. }| PendingAck { conn, entry: entry.clone(), applied };
        unsent.answers.extend(outgoing.map(answer));
        if !is_shown {
            self.send_applied(core, unsent, step);
        }
    }

    /// Sends what the applied entries have left, first to the members, then to the senders.
    fn send_applied(&mut self, core: &mut Core, unsent: &mut Unsent, step: &Step) {
        let Unsent { receivers, frames, answers, .. } = std::mem::take(unsent);
        if !frames.is_empty() {
            step.cm.send_to_conns(&receivers.unwrap_or_default(), frames);
        }
        for answer in answers {
            self.answer_when_sent(core, answer, step);
        }
    }

    /// An entry that was forwarded for `conn` was applied: answers its client, if it is still connected.
    pub(super) fn answer(
        &mut self,
        core: &mut Core,
        conn: ConnId,
        entry: &Entry,
        applied: Applied,
        step: &Step,
    ) {
        let Some((session, message_id)) = entry.duplicate_key() else { return };
        let is_registration = entry.message_type == MessageType::ClientJoin;
        if is_registration && self.login_applied(conn, message_id, applied) {
            step.cm.resume(conn);
            return;
        }
        if self.own_entry_applied(conn, entry, applied, step) {
            return;
        }
        let client = core.clients.get(session).map(|client| client.conn);
        let is_operator = entry.message_type == MessageType::Account && entry.sender_id.is_empty();
        if client != Some(conn) && !is_operator {
            return;
        }
        let conn = client.unwrap_or(conn);
        if let Applied::Refused(refusal) = applied {
            if refusal == Refusal::Expired {
                // The session cannot resume; its client begins a new one under the same name.
                core.session_left(session, step);
            }
            // The client did not send the registration itself, so there is no request to answer.
            let message_id = if is_registration { "" } else { message_id };
            let error = refused(refusal, message_id, entry);
            core.refuse(conn, &error, step);
        } else if entry.message_type == MessageType::Account && applied == Applied::Nothing {
            let (message_id, reason) = (message_id.into(), OUTDATED.into());
            core.refuse(conn, &RequestError::NotReady { message_id, reason }, step);
        } else if entry.message_type == MessageType::Account {
            answer_change(core, conn, message_id, step);
        } else if !is_registration {
            self.ack_chat(core, conn, session, message_id, &entry.room_id, step);
        }
    }

    /// Acknowledges a committed message. Its sender has already received it, if it is a member.
    fn ack_chat(
        &self,
        core: &Core,
        conn: ConnId,
        session: &str,
        message_id: &str,
        room_id: &str,
        step: &Step,
    ) {
        let mut ack = Message::new(MessageType::Ack, core.server_id.as_str())
            .with_id(message_id)
            .in_room(room_id);
        if core.is_member_here(session, room_id) {
            ack.position = Some(Position::Sequence(self.storage.applied()));
        }
        step.cm.send_to_conn(conn, &ack.to_frame());
    }

    /// Forwards a member's DELETE to the leader. Whether the message is its own is decided when the entry is applied.
    pub(super) fn delete(
        &mut self,
        core: &mut Core,
        session: &str,
        msg: &Message,
        step: &Step,
    ) -> Result<(), Blocked> {
        let (message_id, room_id) = (&msg.message_id, &msg.room_id);
        check_id(msg)?;
        if partners(room_id).is_none() {
            check_name(msg, "room name", room_id)?;
        }
        self.must_be_in(core, session, msg)?;
        let Some(client) = core.clients.get(session) else { return Ok(()) };
        let (conn, user) = (client.conn, client.user.clone());
        let deletion: Deletion = parse(msg)?;
        // Every server stores both ids, even if there is no such message.
        let ids = || std::iter::once(&deletion.target).chain(&deletion.session);
        if let Some(fault) = ids().find_map(|id| message_id_fault(id)) {
            return Err(invalid(msg, &format!("an id in content {fault}")).into());
        }
        core.may_write(session, message_id, step)?;
        self.may_forward(session, message_id)?;
        let ids_bytes = ids().map(String::len).sum();
        let mut placed = Message::new(MessageType::Delete, &*user)
            .with_id(message_id)
            .in_room(room_id)
            .with_content(&deletion);
        placed.session = Some(session.into());
        self.forwards.push(session, Outgoing { conn, since: step.now, msg: placed });
        core.charge(conn, REWRITE_WORK, step);
        core.note_written(session, 1, ids_bytes, step);
        Ok(())
    }
}

/// Whether a message between servers is a client's message that was forwarded to the leader.
pub(super) fn is_passed_on(msg: &Message) -> bool {
    let is_entry = msg.message_type.rules().forwarded != Forwarded::Never;
    // Questions about sessions between servers have no number.
    msg.session.is_some() && msg.seq.is_some() && is_entry
}

/// The error for a client whose `entry` was refused.
pub(super) fn refused(refusal: Refusal, message_id: &str, entry: &Message) -> RequestError {
    let (message_id, room_id) = (message_id.to_string(), entry.room_id.clone());
    let target = || entry.content.parse::<Deletion>().unwrap_or_default().target;
    match refusal {
        Refusal::Expired => RequestError::SessionExpired { message_id },
        Refusal::NotAuthenticated => {
            RequestError::PasswordNeeded { message_id, name: entry.sender_id.clone() }
        }
        Refusal::NotFound => RequestError::NotFound { message_id, target: target() },
        Refusal::NotYours => RequestError::NotYours { message_id, target: target() },
        Refusal::NotAllowed => not_allowed(message_id),
        Refusal::NoUser => {
            let reason = "there is no user with this name".into();
            RequestError::UnknownUser { message_id, reason }
        }
        Refusal::NoAccount => no_change(message_id, "there is no account with this name"),
        Refusal::AccountExists => {
            no_change(message_id, "there is an account with this name already")
        }
        Refusal::NoToken => no_change(message_id, "the account has no such token"),
        Refusal::TooManyTokens => {
            no_change(message_id, "the account has too many tokens; revoke some of them first")
        }
        Refusal::TooManyRules => {
            no_change(message_id, "the room has too many rules; remove some of them first")
        }
        Refusal::NameInUse => no_change(message_id, "another guest has this name"),
        Refusal::Moved => RequestError::SessionMoved { node: String::new() },
        Refusal::TooManySessions => no_change(message_id, "the account has too many sessions"),
        Refusal::Banned => RequestError::Banned { message_id, room_id },
        Refusal::InviteNeeded => RequestError::InviteNeeded { message_id, room_id },
        Refusal::KeyNeeded => RequestError::RoomKeyNeeded { message_id, room_id },
        Refusal::RoomFull => RequestError::RoomFull { message_id, room_id },
    }
}

fn no_change(message_id: String, reason: &str) -> RequestError {
    RequestError::ChangeRefused { message_id, reason: reason.into(), later: false }
}
