//! What the user has missed while no IRC client was connected, for clients that cannot ask for it with CHATHISTORY.
//!
//! ```text
//!   JOIN #lobby ──▶ :alice JOIN #lobby · names · :bob PRIVMSG #lobby :[2026-11-21 10:30 UTC] are you there?
//! ```

use std::collections::BTreeSet;

use super::{Fault, Lines, Place, Range, without_events};
use crate::gateway::irc::reply::time_text;
use crate::gateway::irc::session::{Halt, Session};
use crate::protocol::content::{Position, StatsRequest};
use crate::protocol::{Message, Post, TextKind};

/// The most missed messages of one target.
const MISSED_MAX: usize = 200;
/// The most targets whose missed messages are sent.
const TARGETS_MAX: usize = 1000;

/// What a user has missed.
#[derive(Clone, Debug)]
pub(in crate::gateway::irc) struct Missed {
    /// Since when, in milliseconds since 1970.
    since: u64,
    /// The rooms whose messages the client got already.
    sent: BTreeSet<String>,
}

impl Missed {
    /// Everything since `since`, in milliseconds since 1970.
    pub(in crate::gateway::irc) fn new(since: u64) -> Self {
        Self { since, sent: BTreeSet::new() }
    }
}

impl Session<'_> {
    /// Adds the missed messages of `target`. Those after `position` come by themselves.
    pub(in crate::gateway::irc) fn add_missed(
        &mut self,
        target: &str,
        position: Option<&Position>,
    ) -> Result<(), Halt> {
        let room_id = self.room_of(target).unwrap_or_default();
        let can_ask = self.capabilities.has("draft/chathistory");
        let Some(missed) = self.missed.as_mut().filter(|_| !can_ask) else { return Ok(()) };
        if missed.sent.len() >= TARGETS_MAX || !missed.sent.insert(room_id) {
            return Ok(());
        }
        let from = Place::Time(missed.since);
        let to = match position {
            Some(Position::Sequence(last)) => Place::Message(last.saturating_add(1)),
            _ => Place::Open,
        };
        let range = Range { from, to, is_latest: true, is_missed: true };
        let messages = match self.messages(target, range, MISSED_MAX) {
            Ok(messages) => messages,
            Err(Fault::Target(_)) => return Ok(()),
            Err(Fault::Halt(halt)) => return Err(halt),
        };
        if messages.len() == MISSED_MAX {
            let text = format!(":You have missed much in {target}: these are the last messages");
            self.reply("NOTICE", text);
        }
        if messages.iter().any(|lines| !lines.is_empty()) {
            self.add_history(target, messages);
        }
        Ok(())
    }

    /// Adds the private messages that the user has missed.
    pub(in crate::gateway::irc) fn add_missed_conversations(&mut self) -> Result<(), Halt> {
        let Some(since) = self.missed.as_ref().map(|missed| missed.since) else { return Ok(()) };
        for room in self.statistics(StatsRequest { after: None, since: Some(since) }, None)? {
            let target = self.target_of(&room.room_id);
            if !target.starts_with('#') && room.last_ms > Some(since) {
                self.add_missed(&target, None)?;
            }
        }
        Ok(())
    }

    /// The lines of a missed message. Without `server-time` their text has the time.
    pub(super) fn missed_lines(&self, msg: &Message) -> Lines {
        let is_own = msg.sender_id.eq_ignore_ascii_case(&self.nick);
        if is_own && !self.capabilities.has("echo-message") {
            // The client showed it when it sent it.
            return Lines::new();
        }
        let said = without_events(msg.post());
        if self.capabilities.has("server-time") {
            return self.names.stored_lines(msg, &said, self.capabilities);
        }
        self.names.stored_lines(
            msg,
            &with_time(&said, msg.timestamp.unwrap_or_default()),
            self.capabilities,
        )
    }
}

/// `said` with the time `ms` in front, in milliseconds since 1970.
fn with_time(said: &Post, ms: u64) -> Post {
    if said.kind() == TextKind::Invite {
        return said.clone();
    }
    let time = time_text(ms).replace('T', " ");
    let minutes = time.get(..16).unwrap_or_default();
    said.with_text(&format!("[{minutes} UTC] {}", said.text()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_gets_its_time_where_people_read_it() {
        let table = [
            ("good morning", "[1970-01-01 00:01 UTC] good morning"),
            ("\u{1}ACTION waves\u{1}", "\u{1}ACTION [1970-01-01 00:01 UTC] waves\u{1}"),
            ("\u{1}NOTICE hi\u{1}", "\u{1}NOTICE [1970-01-01 00:01 UTC] hi\u{1}"),
            ("\u{1}INVITE #lobby\u{1}", "\u{1}INVITE #lobby\u{1}"),
            ("\u{1}", "[1970-01-01 00:01 UTC] \u{1}"),
        ];
        for (text, expected) in table {
            assert_eq!(with_time(&text.into(), 60_000).source(), expected);
        }
    }
}
