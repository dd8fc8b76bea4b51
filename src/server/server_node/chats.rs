//! The path of a client's CHAT to the engine. It is the same with and without a trace or a debug log.
//!
//! ```text
//!   handle_chats   may the sender write here? ──▶ admit_chats ──▶ Engine::publish ──▶ charge_chats
//! ```
//!
//! Under load one read contains dozens of CHATs for one room. The checks of the client and the room are done once for
//! all of them, and no [`Message`](crate::protocol::Message) is allocated for any.

use super::inbound::{has_capitals, log_message};
use crate::domain::ids::partners;
use crate::network::ConnId;
use crate::protocol::checks::check_name;
use crate::protocol::{Chat, Post, Refusal, TextKind};
use crate::server::ServerNode;
use crate::server::core::connections::Role;
use crate::server::core::{ChatRequest, Handled};
use crate::server::step::{Flow, Step};

impl ServerNode {
    /// Like [`process_message`](Self::process_message), for one or more `chats` in one room. Also returns how many were
    /// handled.
    pub(super) fn process_chats(
        &mut self,
        conn: ConnId,
        chats: &[Chat],
        step: &Step,
    ) -> (usize, Flow) {
        let Some(Role::Client(session)) = self.core.hear(conn, step) else {
            return (1, self.process_typed(conn, &chats[0].to_message(), step));
        };
        if let Some(trace) = step.trace {
            trace.received_chat(conn, &chats[0]);
        }
        let (count, flow) = self.handle_chats(ChatRequest { conn, session: &session, chats, step });
        for chat in &chats[..count] {
            log_message(&conn, "CHAT", chat.room_id, chat.message_id);
        }
        if let Some(trace) = step.trace {
            trace.received_with_it(conn, &chats[1..count]);
            trace.taken(conn, flow == Flow::Wait, &self.standing());
        }
        (count, flow)
    }

    /// Handles the CHATs, and returns how many. If the first one is refused, only that
    /// one counts, because the reason may not apply to the others.
    pub(super) fn handle_chats(&mut self, sent: ChatRequest) -> (usize, Flow) {
        let ChatRequest { conn, chats, step, .. } = sent;
        if has_capitals(chats[0].room_id) {
            let room_id = &chats[0].room_id.to_ascii_lowercase();
            let chats: Vec<Chat> = chats.iter().map(|chat| Chat { room_id, ..*chat }).collect();
            return self.handle_chats(ChatRequest { chats: &chats, ..sent });
        }
        let taken = self.publish(sent);
        let count = *taken.as_ref().unwrap_or(&1);
        (count, self.finish_request(conn, chats[0].message_id, taken.map(drop), step))
    }

    /// Passes the first CHAT to the engine, and as many others as possible now. Returns their number.
    fn publish(&mut self, sent: ChatRequest) -> Handled<usize> {
        let ChatRequest { conn, session, chats, step } = sent;
        self.core.may_go_on(conn, step)?;
        if !self.core.is_connection_of(conn, session) {
            self.core.close(conn, "the client left", step);
            return Ok(1);
        }
        let chats = self.check_membership(session, chats)?;
        check_chat(&chats[0], step)?;
        let chats = self.core.admit_chats(ChatRequest { chats, ..sent })?;
        let chats = &chats[..chats.iter().position(is_topic).unwrap_or(chats.len())];
        let count = self.engine.publish(&mut self.core, ChatRequest { chats, ..sent })?;
        self.core.charge_chats(ChatRequest { chats: &chats[..count], ..sent });
        Ok(count)
    }

    /// Returns the leading part of `chats` that `session` may send to their room now. Fails if the first one is refused.
    fn check_membership<'a>(
        &mut self,
        session: &str,
        chats: &'a [Chat<'a>],
    ) -> Handled<&'a [Chat<'a>]> {
        let Chat { message_id, room_id, .. } = chats[0];
        if self.engine.count_replays(session, Some(room_id)) > 0 {
            return Err(self.core.must_read_room(session));
        }
        // The engine checks private messages.
        if partners(room_id).is_some()
            || self.core.is_member_here(session, room_id)
            || self.engine.may_visit(&self.core, session, room_id)
        {
            return Ok(chats);
        }
        // The sender has left the room since its first attempt. An error would say that a delivered message was lost.
        if self.engine.has_accepted(session, message_id) {
            return Ok(&chats[..1]);
        }
        check_name("room name", room_id)?;
        Err(Refusal::not_a_member(room_id))
    }
}

/// Refuses `chat` if the server cannot store messages, or if only a server may send its text.
fn check_chat(chat: &Chat, step: &Step) -> Handled {
    if let Some(reason) = step.log.fault() {
        return Err(Refusal::storage_full(reason));
    }
    if is_topic(chat) {
        return Err(Refusal::invalid("only a TOPIC sets the topic"));
    }
    Ok(())
}

/// Whether `chat` has the form in which servers tell of a new topic.
fn is_topic(chat: &Chat) -> bool {
    Post::kind_of(chat.text) == TextKind::Topic
}

#[cfg(test)]
mod tests {
    use crossbeam_channel::{Sender, unbounded};

    use super::*;
    use crate::network::Batch;
    use crate::server::test_cluster::TestCluster;
    use crate::trace::entry::{Entry, What};
    use crate::trace::event::Run;
    use crate::trace::tracer::{Sink, Tracer};

    impl Sink for Sender<Entry> {
        fn put(&self, entries: Vec<Entry>) {
            for entry in entries {
                self.send(entry).unwrap();
            }
        }
    }

    #[test]
    fn traced_chats_are_handled_together_and_each_is_recorded_once() {
        let mut cluster = TestCluster::of(&["n1"]);
        let (id, conn) = cluster.member("n1", "alice", "lobby");
        let (sink, entries) = unbounded::<Entry>();
        let tracer = Tracer::new(&id, &"n1.1-0000".into(), Run::default(), 0, Box::new(sink));
        let mut batch = Batch::default();
        // No further text is taken in the step of one with many lines.
        for (message_id, text) in [("a", "one"), ("b", &"\n".repeat(100)), ("c", "three")] {
            batch.push_chat(&Chat { message_id, sender_id: "alice", room_id: "Lobby", text });
        }
        cluster.step(&id, |node, step| {
            let step = &Step { trace: Some(&tracer), ..*step };
            assert_eq!(node.process_next(conn, &batch, 0, step), (2, Flow::Done));
            assert_eq!(node.process_next(conn, &batch, 2, step), (1, Flow::Done));
            tracer.end(&node.standing());
        });
        let received = entries.try_iter().filter_map(|entry| match entry.what {
            What::Received { msg, .. } => Some(msg.message_id),
            _ => None,
        });
        assert_eq!(received.collect::<Vec<_>>(), ["a", "b", "c"]);
    }
}
