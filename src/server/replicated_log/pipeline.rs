//! The path of a command through the replicated log, from the client to its answer.
//!
//! ```text
//!   client ─▶ submit ─▶ forward ─▶ pass_on ──▶ leader: handle_forwarded ─▶ Appender ─▶ RaftNode::propose
//!   members ◀─ tell ◀── apply ◀─── settle_log ◀─────────────────────────── RaftNode::take_committed
//!   client ◀── answer
//! ```
//!
//! It is the same for all commands. The leader [decodes](Change) an entry before it appends it, and each server does when it is committed.
//! What differs is in their [handlers](super::commands::Handler).

use std::collections::VecDeque;

use self::changes::arrival_of;
use super::LogEngine;
use super::appender::{Appender, AppenderNotes};
use super::commands::presence::NOBODY;
use super::commands::{handler_after, handler_of};
use super::forwarding::{ForwardReceiver, Outgoing, Urgency};
use super::notices::{accepts, deliver};
use crate::domain::ids::partners;
use crate::domain::{Index, NodeId, RoomId};
use crate::network::{ConnId, Frames};
use crate::protocol::{Change, ENVELOPE_BYTES, Entry, Event, Message, OptIn, PeerMessage, Refusal};
use crate::server::chat_state::{Effect, SESSION_IDS_MAX};
use crate::server::core::clients::{WAITING_BYTES_MAX, WAITING_MESSAGE_BYTES};
use crate::server::core::receiver::Receiver;
use crate::server::core::{Core, Handled, Incoming, not_ready};
use crate::server::step::Step;

mod answers;
mod changes;

pub(crate) use answers::Answer;
pub(super) use changes::is_late;

/// A session never has more unacknowledged messages than message ids that are remembered.
const _: () = assert!(WAITING_BYTES_MAX / WAITING_MESSAGE_BYTES < SESSION_IDS_MAX / 2);

/// What the pipeline remembers, besides the [entries that it forwards](super::forwarding).
#[derive(Debug, Default)]
pub(super) struct Pipeline {
    /// Leader: takes the entries that servers forward.
    intake: ForwardReceiver,
    pub(super) appender: AppenderNotes,
    /// The changes that were applied lately.
    recent: changes::RecentChanges,
    /// Entries up to here were acknowledged before they were committed (`--ack leader`).
    acked_early: Index,
    /// The committed entries that are not applied yet, because the first one waits for a block of the history.
    unapplied: VecDeque<Entry>,
}

/// An entry that has just been applied.
pub(super) struct Committed<'a> {
    pub(super) entry: &'a Entry,
    /// Its effect.
    pub(super) applied: Effect,
    /// Whether a client here waits for it.
    pub(super) is_awaited: bool,
    pub(super) step: &'a Step<'a>,
    unsent: &'a mut Unsent,
}

impl Committed<'_> {
    /// For an entry that stands for another `entry`, with the effect `applied`.
    pub(super) fn as_if<'b>(&'b mut self, entry: &'b Entry, applied: Effect) -> Committed<'b> {
        Committed { entry, applied, is_awaited: false, step: self.step, unsent: self.unsent }
    }

    /// Sends `answer` after what the members are told.
    pub(super) fn answer_too(&mut self, answer: Answer) {
        self.unsent.answers.push(answer);
    }

    /// The frames that those in the entry's room are sent next. `None` if none of them is connected here.
    pub(super) fn frames_for_room(
        &mut self,
        engine: &LogEngine,
        core: &mut Core,
    ) -> Option<&mut Frames> {
        let Unsent { receivers, frames, .. } = &mut *self.unsent;
        let receivers = receivers.get_or_insert_with(|| {
            let room_id = &self.entry.room_id;
            let is_next = |it: &&Entry| it.room_id == *room_id && it.rules().in_history;
            let count = 1 + engine.pipeline.unapplied.iter().take_while(is_next).count();
            *frames = Frames::with_capacity(count, ENVELOPE_BYTES);
            if partners(room_id).is_none() {
                core.create_room(room_id);
            }
            engine.conns_in(core, room_id)
        });
        (!receivers.is_empty()).then_some(frames)
    }

    /// Sends `updates` to those in the entry's room that accept them, after the frames of earlier entries.
    pub(super) fn send_updates(
        &mut self,
        engine: &LogEngine,
        core: &mut Core,
        updates: impl IntoIterator<Item = Message<Event>>,
    ) {
        for update in updates {
            let Some(earlier) = self.frames_for_room(engine, core).map(std::mem::take) else {
                return;
            };
            let (storage, room_id, step) = (&engine.storage, &*self.entry.room_id, self.step);
            let mut receivers = self.unsent.receivers.clone().unwrap_or_default();
            if !earlier.is_empty() {
                let room = (room_id, receivers.clone());
                deliver(storage, core, room, (earlier, Receiver::batches_updates), step);
            }
            receivers.retain(|conn| accepts(core, *conn, OptIn::Update));
            let send = |receivers: Vec<ConnId>, update: &Message<Event>| {
                if !receivers.is_empty() {
                    let frames =
                        (Frames::of_one(&update.to_frame()), Receiver::batches_updates as _);
                    deliver(storage, core, (room_id, receivers), frames, step);
                }
            };
            if let Event::Update(whole) = &update.content
                && let Some(change) = whole.as_change()
            {
                let wants_change = |conn: &mut ConnId| {
                    core.is_receiver(*conn, |receiver| receiver.wants_short_updates)
                };
                let change = update.carrying(Event::Update(change.into()));
                send(receivers.extract_if(.., wants_change).collect(), &change);
            }
            send(receivers, &update);
        }
    }
}

/// What applied entries of one room have left to send: with a hundred members, each write to all of them costs more than all the rest.
#[derive(Debug, Default)]
struct Unsent {
    room_id: RoomId,
    /// The members here. `None` before the first message.
    receivers: Option<Vec<ConnId>>,
    /// For them.
    frames: Frames,
    /// For the senders, after they have received their own messages.
    answers: Vec<Answer>,
}

/// The index of the entry that is being applied. If a fault of this program panics there, it does so on all servers and at each start.
struct Applying(Index);

impl Drop for Applying {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let index = self.0;
            log::error!(
                "entry {index} cannot be applied; to go on without it: roundtable restore --skip {index}"
            );
        }
    }
}

impl LogEngine {
    pub(crate) fn appender(&mut self) -> Appender<'_> {
        let Self { storage, log, clocks, pipeline, .. } = self;
        Appender { storage, log, clocks, notes: &mut pipeline.appender }
    }

    /// Queues `entry` for the leader, if the sender of `request` may write now. It counts as `bytes` of the sender's allowance.
    pub(super) fn submit(
        &mut self,
        core: &mut Core,
        request: Incoming,
        entry: Message,
        bytes: usize,
    ) -> Handled {
        let Incoming { conn, session, step, .. } = request;
        core.may_write(session, step)?;
        self.may_forward(session)?;
        self.forward_request(core, conn, session, entry, step);
        core.note_written(session, 1, bytes, step);
        Ok(())
    }

    /// Checks that there is a leader to forward to, and that `session` [may](Self::may_queue) forward more.
    pub(super) fn may_forward(&self, session: &str) -> Handled {
        if self.log.leader().is_none() {
            return Err(not_ready("the request cannot be committed now"));
        }
        self.may_queue(session)
    }

    /// Checks that `session` has not too many messages that wait for the leader or for their acknowledgement.
    pub(super) fn may_queue(&self, session: &str) -> Handled {
        let (count, bytes) = self.forwards.waiting_of(session);
        let count = count + self.feeds.count_answers(session);
        if bytes + count * WAITING_MESSAGE_BYTES >= WAITING_BYTES_MAX {
            return Err(not_ready("too many messages wait for their acknowledgement"));
        }
        Ok(())
    }

    /// Queues `entry` of `session` for the leader. `conn` is answered when it is applied.
    pub(super) fn forward(&mut self, conn: ConnId, session: &str, entry: Message, step: &Step) {
        // Under rules that only replay, the leader refuses this server's own entries, and an operator's `FINISH_UPGRADE` would wait behind them.
        if conn != NOBODY || self.storage.now.is_served() {
            self.forwards.push(session, self.outgoing(conn, session, entry, step));
        }
    }

    /// The same for the request of a client, which may be a page whose entries can wait for others.
    pub(super) fn forward_request(
        &mut self,
        core: &Core,
        conn: ConnId,
        session: &str,
        entry: Message,
        step: &Step,
    ) {
        let gets_batches = core.is_receiver(conn, |receiver| receiver.pace().is_some());
        let urgency = if gets_batches { handler_of(&entry).urgency } else { Urgency::AtOnce };
        self.forwards.push_with(session, self.outgoing(conn, session, entry, step), urgency);
    }

    fn outgoing(&self, conn: ConnId, session: &str, mut entry: Message, step: &Step) -> Outgoing {
        entry.session.get_or_insert_with(|| session.into());
        entry.arrival = arrival_of(&self.storage, &entry);
        Outgoing { conn, since: step.now, msg: entry }
    }

    /// Sends the queued entries to the leader, which may be this server.
    pub(super) fn pass_on(&mut self, core: &Core, step: &Step) {
        let me = &core.server_id;
        let term = self.log.term().cloned();
        let leader = self.log.leader();
        self.pipeline.intake.lead(term.clone().filter(|_| leader.as_ref() == Some(me)));
        self.forwards.set_leader(leader.zip(term));
        self.forwards.release_group(step.now);
        let Some((leader, messages)) = self.forwards.due() else { return };
        for mut msg in messages {
            if leader != *me {
                self.set_arrival_time(&mut msg, &leader, step);
                step.cm.send_to_node(&leader, &msg.map(PeerMessage::Forwarded));
            } else if self.pipeline.intake.takes(me, &msg) && !self.append(me, msg, step) {
                self.forwards.restart();
                break;
            }
        }
    }

    /// Leader: handles an entry that `from` has forwarded. Drops it if it [`is_late`].
    pub(super) fn handle_forwarded(
        &mut self,
        core: &Core,
        from: &NodeId,
        entry: Message,
        is_late: bool,
        step: &Step,
    ) {
        let message_id = entry.message_id.clone();
        if self.pipeline.intake.takes(from, &entry)
            && !self.pipeline.intake.drops(from, &entry, is_late)
            && !self.append(from, entry, step)
        {
            let refusal = Refusal::not_ready("the leader cannot take more now");
            step.cm
                .send_to_node(from, &core.to_peer(PeerMessage::Error(refusal)).with_id(message_id));
        }
    }

    /// Leader: appends `msg`, which `from` has forwarded, unless it is a copy. Returns false if the log cannot take it now.
    fn append(&mut self, from: &NodeId, mut msg: Message, step: &Step) -> bool {
        let is_unknown = self.pipeline.recent.has_forgotten(&msg);
        if self.pipeline.intake.drops(from, &msg, is_unknown)
            || self.pipeline.is_superseded(&self.storage, &self.log, &msg)
        {
            return true;
        }
        let mut change = Change::of(&msg);
        if !(handler_of(&msg).append)(self, &mut msg, &mut change) {
            return true;
        }
        if !self.appender().prepare_for(&msg, step) {
            self.pipeline.intake.refused(from);
            return false;
        }
        if !self.pipeline.intake.place(&msg) {
            return true;
        }
        self.appender().revoke_given_tokens(&msg.sender_id, &change, step);
        let mut entry = msg;
        (entry.seq, entry.term, entry.position, entry.arrival) = (None, None, None, None);
        self.appender().stamp_and_append(entry, step).is_some()
    }

    /// Finishes a batch of steps: forwards what waits for the leader, sends the log's messages, and applies committed entries.
    pub(super) fn settle_log(&mut self, core: &mut Core, step: &Step) {
        let before_ms = self.storage.log_time_ms();
        self.write_presence(core, step);
        self.pass_on(core, step);
        self.keeper().hear_store(core, step);
        self.log.settle(step);
        self.take_over_snapshot(core, step);
        self.ack_early(core, step);
        let (before, mut unsent) = (self.storage.applied(), Unsent::default());
        self.pipeline.unapplied.retain(|entry| entry.seq > Some(before));
        if self.pipeline.unapplied.is_empty() {
            self.pipeline.unapplied = self.log.take_committed().into();
        }
        while let Some(entry) = self.next_prepared() {
            let _applying = Applying(entry.seq.unwrap_or_default());
            self.apply(core, &entry, &mut unsent, step);
        }
        if self.reads.take_answer(&mut self.log) || self.storage.applied() > before {
            core.agenda.note_progress();
        }
        self.send_applied(core, &mut unsent, step);
        self.listeners.tell_changed_accounts(&mut self.storage, before, core, step);
        self.announce_jump(core, before_ms, step);
        core.tell_departures(step);
        self.pump_feeds(core, step);
        self.keep_up(core, step);
        self.keeper().ask_store(core, step);
    }

    /// The next committed entry, unless it needs a block that is not in memory.
    fn next_prepared(&mut self) -> Option<Entry> {
        let missed =
            self.pipeline.unapplied.front().and_then(|next| self.storage.prepare(next).err());
        self.blocks.awaited = missed.map(|miss| miss.0);
        self.pipeline.unapplied.pop_front_if(|_| missed.is_none())
    }

    /// With `--ack leader`: acknowledges the messages of clients here that are on the leader's disk. They are shown when
    /// they are committed, as always. A message that no majority gets is lost.
    fn ack_early(&mut self, core: &mut Core, step: &Step) {
        let up_to = self.log.early_ack_index();
        for seq in self.pipeline.acked_early.max(self.log.committed()) + 1..=up_to {
            self.pipeline.acked_early = seq;
            let Some(entry) = self.log.log().read(seq) else { continue };
            let Some((session, message_id)) = entry.duplicate_key() else { continue };
            if handler_of(&entry).is_certain
                && self.storage.session(session).is_some()
                && let Some(Outgoing { conn, .. }) = self.forwards.done(session, message_id)
            {
                self.acknowledge(core, &Answer { conn, entry, applied: Effect::Stored }, step);
            }
        }
    }

    /// Applies a committed entry. Entries of a room's history leave their frames and answers in `unsent`.
    fn apply(&mut self, core: &mut Core, entry: &Entry, unsent: &mut Unsent, step: &Step) {
        let (handler, in_history) = (handler_of(entry), entry.rules().in_history);
        if !in_history || unsent.room_id != entry.room_id {
            self.send_applied(core, unsent, step);
            unsent.room_id.clone_from(&entry.room_id);
        }
        (handler.prepare)(self, core, entry, step);
        let present = |room_id: &str| {
            core.presence.sessions_in(room_id).map(|(_, info)| info.user.clone()).collect()
        };
        let applied = self.storage.apply_among(entry, present);
        self.note_applied(entry);
        let outgoing = entry.duplicate_key().and_then(|(session, message_id)| {
            self.pipeline.intake.done(session, message_id);
            self.pipeline.recent.note(entry, step.now);
            self.forwards.done(session, message_id)
        });
        let mut done = Committed { entry, applied, is_awaited: outgoing.is_some(), step, unsent };
        (handler_after(entry, applied).tell)(self, core, &mut done);
        let applied = done.applied;
        self.check_touched_sessions(core, step);
        self.listeners.known_people.tell_changes(&self.storage, core, step);
        unsent.answers.extend(outgoing.map(|it| Answer {
            conn: it.conn,
            entry: entry.clone(),
            applied,
        }));
        if !in_history {
            self.send_applied(core, unsent, step);
        }
    }

    /// Sends what the applied entries have left, first to the members, then to the senders.
    fn send_applied(&mut self, core: &mut Core, unsent: &mut Unsent, step: &Step) {
        let Unsent { room_id, receivers, frames, answers } = std::mem::take(unsent);
        if !frames.is_empty() {
            let room = (&*room_id, receivers.unwrap_or_default());
            deliver(&self.storage, core, room, (frames, Receiver::batches_messages), step);
        }
        answers.into_iter().for_each(|answer| self.answer(core, answer, step));
    }
}
