//! What the users of a cluster saw: the only input of the [`checker`](super::checker).
//!
//! Every message has a unique text, which identifies it.

use std::collections::BTreeMap;

use super::agenda::Micros;
use roundtable::client::ClientEvent;

/// An act of a session, or something that it received.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Act {
    /// The user entered `room`; with `all`, to read its whole history.
    Entered {
        /// The room.
        room: String,
        /// Whether the user asked for the whole history.
        all: bool,
    },
    /// The session sent JOIN_ROOM, which returns the room's history: a read.
    Asked {
        /// The room.
        room: String,
        /// How many messages it asked for; `None` if it resumes from its last position.
        history: Option<u32>,
    },
    /// The cluster accepted the session in `room`.
    Joined {
        /// The room.
        room: String,
        /// How many messages of the history follow.
        history: u32,
    },
    /// The answer to a HISTORY that was sent at `asked`: the messages of `room` up to `last`.
    ReadUpTo {
        /// The room.
        room: String,
        /// When the session sent the request.
        asked: Micros,
        /// The last message of the answer.
        last: String,
    },
    /// The user left `room`.
    Left {
        /// The room.
        room: String,
    },
    /// The user wrote `text` in `room`.
    Wrote {
        /// The room.
        room: String,
        /// The message.
        text: String,
    },
    /// `text` was acknowledged.
    Acked {
        /// The message.
        text: String,
    },
    /// `text` was refused permanently.
    Refused {
        /// The message.
        text: String,
        /// The error code.
        code: String,
    },
    /// A server sent `text` to the session, which may have it already.
    Got {
        /// The room.
        room: String,
        /// The message.
        text: String,
    },
    /// The session showed `text` to its user.
    Shown {
        /// The room.
        room: String,
        /// The message.
        text: String,
        /// The writer, according to the cluster.
        sender: String,
    },
    /// The session continues in `room` although the server lacks messages that it has received.
    Gap {
        /// The room.
        room: String,
    },
    /// The session learned that the messages of `room` up to an index were discarded.
    Starts {
        /// The room.
        room: String,
        /// The index.
        after: u64,
    },
    /// The cluster ended the session.
    Ended {
        /// The reason.
        reason: String,
    },
    /// The user ended the session, or the client crashed.
    Quit,
}

/// One session, from its first connection to its end.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SessionHistory {
    /// The session's name.
    pub session: String,
    /// The user's name.
    pub user: String,
    /// Its acts, in order, with their times.
    pub acts: Vec<(Micros, Act)>,
}

impl SessionHistory {
    /// Whether it lasted to the end of the run.
    pub fn stays(&self) -> bool {
        !self.acts.iter().any(|(_, act)| matches!(act, Act::Ended { .. } | Act::Quit))
    }
}

/// All sessions of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct History {
    /// The sessions of users.
    pub sessions: Vec<SessionHistory>,
    /// The final readers: one new session at each server that asked for the whole history.
    pub readers: Vec<SessionHistory>,
    /// The index of each message in the log, as reported by servers, in designs with one order.
    pub places: BTreeMap<String, u64>,
}

/// Separates the messages of HISTORY answers from delivered messages.
///
/// An answer does not name its request. If several requests are open, each answer counts for the first one. So the check never accuses a
/// correct server.
#[derive(Debug, Default)]
pub struct HistoryAnswer {
    /// How many HISTORY requests are open, and when the first of them was sent.
    waiting: usize,
    asked: Option<Micros>,
    /// How many messages of a page are still to come, and whether it is the last page.
    left: usize,
    is_last_page: bool,
}

impl HistoryAnswer {
    /// Records that a HISTORY was sent at `now`.
    pub fn asked(&mut self, now: Micros) {
        self.waiting += 1;
        self.asked.get_or_insert(now);
    }

    /// Whether `event` belongs to an answer. The last message also returns the act to record.
    pub fn take(&mut self, event: &ClientEvent) -> Option<Option<Act>> {
        match event {
            ClientEvent::Since { count, more, .. } => {
                (self.left, self.is_last_page) = (*count, !more);
                self.end_answer();
                Some(None)
            }
            ClientEvent::Delivered(shown) if self.left > 0 => {
                self.left -= 1;
                let (room, last) = (shown.room.clone(), shown.text.source().to_string());
                Some(self.end_answer().map(|asked| Act::ReadUpTo { room, asked, last }))
            }
            _ => None,
        }
    }

    /// Ends an answer, and returns the time of its request.
    fn end_answer(&mut self) -> Option<Micros> {
        if self.left > 0 || !self.is_last_page {
            return None;
        }
        self.waiting = self.waiting.saturating_sub(1);
        if self.waiting == 0 { self.asked.take() } else { self.asked }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use roundtable::client::Delivery;

    #[test]
    fn an_answer_that_comes_after_the_next_question_counts_from_the_first_one() {
        let mut answer = HistoryAnswer::default();
        let since = |count| ClientEvent::Since { room: "lobby".into(), count, more: false };
        let shown = ClientEvent::Delivered(Delivery {
            message_id: "m1".into(),
            room: "lobby".into(),
            sender: "alice".into(),
            text: "hi".into(),
            timestamp: None,
            position: None,
            history: true,
            own: false,
        });
        let read = |answer: &mut HistoryAnswer| {
            assert_eq!(answer.take(&since(1)), Some(None));
            match answer.take(&shown) {
                Some(Some(Act::ReadUpTo { asked, .. })) => asked,
                other => panic!("{other:?}"),
            }
        };
        answer.asked(10);
        answer.asked(20);
        assert_eq!(read(&mut answer), 10);
        answer.asked(30);
        assert_eq!(read(&mut answer), 10, "it answers what was asked at 20");
        assert_eq!(read(&mut answer), 10);
        answer.asked(40);
        assert_eq!(answer.take(&since(0)), Some(None));
        answer.asked(50);
        assert_eq!(read(&mut answer), 50);
        assert_eq!(answer.take(&shown), None);
    }
}
