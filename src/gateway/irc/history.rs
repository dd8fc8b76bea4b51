//! Earlier messages: CHATHISTORY, MARKREAD and REDACT.

mod missed;

pub(super) use missed::Missed;

use std::borrow::Cow;

use super::Line;
use super::client::Updates;
use super::further_lines::index_of;
use super::registration::word;
use super::reply::{Reply, parse_time, time_text};
use super::session::{Halt, Session, content_of};

use crate::domain::ids::partner;
use crate::gateway::period::first_index_since;
use crate::protocol::content::{
    Deletion, HistoryPage, HistoryRequest, ReadPosition, RoomStatistics, Statistics, StatsRequest,
};
use crate::protocol::{Draft, Event, FromEvent, Message, Post, Request, TextKind};

/// With this many bytes of messages, the answer to a command gets no further page. It is in memory, and has to fit in the client's queue.
const HISTORY_BYTES_MAX: usize = 2 << 20;
/// The most messages in one answer.
pub(super) const MESSAGES_MAX: usize = 100;

/// A place in the history of a room, in a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Place {
    /// `*`: the end.
    Open,
    /// The message with this index in the log.
    Message(u64),
    /// In milliseconds since 1970.
    Time(u64),
}

impl Place {
    fn parse(text: &str) -> Option<Self> {
        match text.split_once('=') {
            None if text == "*" => Some(Self::Open),
            Some(("msgid", name)) => index_of(name).map(Self::Message),
            Some(("timestamp", time)) => parse_time(time).map(Self::Time),
            _ => None,
        }
    }
}

/// The messages between two places, without those at the places.
#[derive(Clone, Copy, Debug)]
struct Range {
    from: Place,
    to: Place,
    /// Whether the last messages are wanted, if there are too many.
    is_latest: bool,
    /// Whether the client has missed them, and did not ask for them.
    is_missed: bool,
}

/// Why there is no answer.
enum Fault {
    /// The reason why the target cannot be read.
    Target(String),
    Halt(Halt),
}

impl From<Halt> for Fault {
    fn from(halt: Halt) -> Self {
        Self::Halt(halt)
    }
}

/// The lines of one message. The limit of CHATHISTORY counts messages, not lines.
type Lines = Vec<Reply>;

/// Messages, the oldest first.
type Found = Result<Vec<Lines>, Fault>;

const NO_TARGET: &str = "There is no such target";

impl Session<'_> {
    /// Adds a failure of `command`, with its code and what it is about.
    pub(super) fn fail(&mut self, command: &str, code: &str, about: &str, text: &str) -> Halt {
        let (server, space) = (&self.names.server, if about.is_empty() { "" } else { " " });
        self.add(format!(":{server} FAIL {command} {code}{space}{about} :{text}"));
        Halt::Refused
    }

    fn fail_for(&mut self, command: &str, about: &str, fault: Fault) -> Halt {
        match fault {
            Fault::Target(reason) => self.fail(command, "INVALID_TARGET", about, &reason),
            Fault::Halt(halt) => halt,
        }
    }

    pub(super) fn chat_history(&mut self, line: &Line) -> Result<(), Halt> {
        let subcommand = line.param(0).to_ascii_uppercase();
        if subcommand == "TARGETS" {
            return self.history_targets(line);
        }
        let target = word(line.param(1));
        let places = line.params.iter().skip(2).filter(|text| text.parse::<u64>().is_err());
        let places: Option<Vec<Place>> = places.map(|text| Place::parse(text)).collect();
        let limit = line.params.last().and_then(|text| text.parse::<usize>().ok());
        let mut invalid = |text| self.fail("CHATHISTORY", "INVALID_PARAMS", &subcommand, text);
        let (Some(places), Some(limit)) = (places, limit) else {
            return Err(invalid("The parameters are invalid"));
        };
        let limit = limit.clamp(1, MESSAGES_MAX);
        let range = |from, to, is_latest| Range { from, to, is_latest, is_missed: false };
        let found = match (subcommand.as_str(), &places[..]) {
            ("LATEST", [from]) => self.messages(target, range(*from, Place::Open, true), limit),
            ("BEFORE", [to]) => self.messages(target, range(Place::Open, *to, true), limit),
            ("AFTER", [from]) => self.messages(target, range(*from, Place::Open, false), limit),
            ("BETWEEN", [from, to]) => self.messages_between(target, *from, *to, limit),
            ("AROUND", [place]) => self.messages_around(target, *place, limit),
            _ => return Err(invalid("There is no such subcommand")),
        };
        let about = format!("{subcommand} {target}");
        let messages = found.map_err(|fault| self.fail_for("CHATHISTORY", &about, fault))?;
        self.add_history(target, messages);
        Ok(())
    }

    /// Adds a batch with `messages` of `target`.
    fn add_history(&mut self, target: &str, messages: Vec<Lines>) {
        let lines = messages.into_iter().flatten();
        if !self.capabilities.has("batch") {
            return lines.for_each(|line| self.add_reply(line));
        }
        let batch = self.begin_batch(&format!("chathistory {target}"));
        lines.for_each(|line| self.add_reply(line.tagged("batch", &batch)));
        self.add(format_args!(":{} BATCH -{batch}", self.names.server));
    }

    /// The messages between two places, counted from `first`, which may be the later one.
    fn messages_between(
        &mut self,
        target: &str,
        first: Place,
        second: Place,
        limit: usize,
    ) -> Found {
        // A time and a message cannot be compared. But between them there are messages in one direction only.
        let forwards = Range { from: first, to: second, is_latest: false, is_missed: false };
        let found = self.messages(target, forwards, limit)?;
        if !found.is_empty() || [first, second].contains(&Place::Open) {
            return Ok(found);
        }
        self.messages(target, Range { from: second, to: first, is_latest: true, ..forwards }, limit)
    }

    /// The messages around `place`, with the one at the place.
    fn messages_around(&mut self, target: &str, place: Place, limit: usize) -> Found {
        let before = Range { from: Place::Open, to: place, is_latest: true, is_missed: false };
        let mut messages = match limit / 2 {
            0 => Vec::new(),
            half => self.messages(target, before, half)?,
        };
        let from = match place {
            Place::Message(index) => Place::Message(index.saturating_sub(1)),
            Place::Time(ms) => Place::Time(ms.saturating_sub(1)),
            Place::Open => Place::Open,
        };
        let after = Range { from, to: Place::Open, is_latest: false, is_missed: false };
        messages.extend(self.messages(target, after, limit - messages.len())?);
        Ok(messages)
    }

    /// At most `limit` messages of `target`, the oldest first.
    fn messages(&mut self, target: &str, range: Range, limit: usize) -> Found {
        let room_id = self.room_of(target).ok_or_else(|| Fault::Target(NO_TARGET.into()))?;
        let mut asked = HistoryRequest::default();
        match range.from {
            Place::Open => {}
            Place::Message(index) => asked.after = Some(index),
            Place::Time(ms) => asked.since = ms.saturating_add(1),
        }
        match range.to {
            Place::Open => {}
            Place::Message(index) => asked.before = Some(index),
            Place::Time(ms) => {
                asked.before = first_index_since(ms, |asked| {
                    self.history_page(&room_id, asked).map(|(page, _)| page.messages)
                })?;
            }
        }
        if range.is_latest {
            asked.last = u32::try_from(limit).ok();
        }
        let mut messages = Vec::new();
        loop {
            if self.history_bytes >= HISTORY_BYTES_MAX {
                self.reply(
                    "416",
                    format_args!("{} :The history is too long; its end is missing", word(target)),
                );
                break;
            }
            let (page, details) = self.history_page(&room_id, &asked)?;
            let lines = |msg: &Message| {
                if range.is_missed {
                    self.missed_lines(msg)
                } else {
                    let has_events = self.capabilities.has("draft/event-playback");
                    let told = if has_events {
                        Cow::Borrowed(msg.post())
                    } else {
                        without_events(msg.post())
                    };
                    let mut lines = self.names.stored_lines(msg, &told, self.capabilities);
                    if let Some(details) = details.iter().rfind(|it| it.seq == msg.seq) {
                        lines.extend(self.names.reactions(details, self.capabilities));
                    }
                    lines
                }
            };
            let mut rendered: Vec<Lines> = page.messages.iter().map(lines).collect();
            for (msg, lines) in page.messages.iter().zip(&mut rendered).take(limit) {
                if msg.post().is_quoting() && !lines.is_empty() {
                    lines.extend(self.quotation_lines(msg)?);
                }
            }
            self.history_bytes += rendered.iter().flatten().map(Reply::bytes).sum::<usize>();
            messages.extend(rendered);
            match page.next.filter(|_| messages.len() < limit) {
                Some(next) => (asked.after, asked.last) = (Some(next), None),
                None => break,
            }
        }
        messages.truncate(limit);
        Ok(messages)
    }

    /// A page of messages, and the UPDATEs with their details.
    fn history_page(
        &mut self,
        room_id: &str,
        asked: &HistoryRequest,
    ) -> Result<(HistoryPage, Vec<Message<Event>>), Fault> {
        self.client.expect_updates(Updates::Details);
        let answer = self.ask(Request::History(asked.clone()).in_room(room_id))?;
        let (answer, details) = answer.map_err(|error| Fault::Target(error.reason))?;
        Ok((HistoryPage::from_event(answer.content).unwrap_or_default(), details))
    }

    /// The client's rooms and conversations that `asked` means, at least up to the id `last`.
    fn statistics(
        &mut self,
        mut asked: StatsRequest,
        last: Option<&str>,
    ) -> Result<Vec<RoomStatistics>, Halt> {
        let mut rooms = Vec::new();
        loop {
            let answer = self.ask(Request::Stats(asked.clone()))?;
            let page: Statistics = content_of(answer).unwrap_or_default();
            rooms.extend(page.rooms);
            asked.after = page.next.filter(|next| last.is_none_or(|last| next.as_str() < last));
            if asked.after.is_none() {
                return Ok(rooms);
            }
        }
    }

    pub(super) fn room_or_fail(&mut self, command: &str, target: &str) -> Result<String, Halt> {
        self.room_of(target).ok_or_else(|| self.fail(command, "INVALID_TARGET", target, NO_TARGET))
    }

    /// The channel or the user of a room.
    fn target_of(&self, room_id: &str) -> String {
        let partner = partner(room_id, &self.nick.to_ascii_lowercase()).map(str::to_string);
        partner.unwrap_or_else(|| format!("#{room_id}"))
    }

    /// CHATHISTORY TARGETS: the rooms and conversations whose last message is between two times, counted from the first time.
    fn history_targets(&mut self, line: &Line) -> Result<(), Halt> {
        let (from, to) = (Place::parse(line.param(1)), Place::parse(line.param(2)));
        let (Some(Place::Time(from)), Some(Place::Time(to))) = (from, to) else {
            return Err(self.fail(
                "CHATHISTORY",
                "INVALID_PARAMS",
                "TARGETS",
                "Two times are needed",
            ));
        };
        let limit = line.param(3).parse().unwrap_or(MESSAGES_MAX).min(MESSAGES_MAX);
        let (is_latest, from, to) = (from > to, from.min(to), from.max(to));
        let rooms =
            self.statistics(StatsRequest { after: None, since: Some(from) }, None)?.into_iter();
        let last = rooms.filter_map(|room| Some((room.last_ms?, room.room_id)));
        let mut last: Vec<_> = last.filter(|(ms, _)| from < *ms && *ms < to).collect();
        last.sort();
        let skipped = if is_latest { last.len().saturating_sub(limit) } else { 0 };
        let batch = self.begin_batch("draft/chathistory-targets");
        for (ms, room_id) in last.iter().skip(skipped).take(limit) {
            let target = self.target_of(room_id);
            let line =
                format!(":{} CHATHISTORY TARGETS {target} {}", self.names.server, time_text(*ms));
            self.add_reply(Reply::new(line).tagged("batch", &batch));
        }
        self.add(format_args!(":{} BATCH -{batch}", self.names.server));
        Ok(())
    }

    /// MARKREAD: up to when the user has read a target.
    pub(super) fn mark_read(&mut self, line: &Line) -> Result<(), Halt> {
        let Some(target) = line.params.first().map(|target| word(target)) else {
            return Err(self.fail("MARKREAD", "NEED_MORE_PARAMS", "", "Name a target"));
        };
        let room_id = self.room_or_fail("MARKREAD", target)?;
        if let Some(place) = line.params.get(1) {
            let Some(Place::Time(until)) = Place::parse(place) else {
                return Err(self.fail("MARKREAD", "INVALID_PARAMS", target, "The time is invalid"));
            };
            match self.ask(Request::Read(ReadPosition { until, up_to: None }).in_room(&room_id))? {
                Ok((_, notices)) if !notices.is_empty() => {
                    // The server lists no conversations without messages.
                    self.last_read = Some((room_id, until));
                    self.add_notices(&notices);
                    return Ok(());
                }
                // The marker is later already.
                Ok(_) => {}
                Err(error) => {
                    return Err(self.fail("MARKREAD", "INTERNAL_ERROR", target, &error.reason));
                }
            }
        }
        let after = room_id.get(..room_id.len().saturating_sub(1)).map(String::from);
        let nearby = self.statistics(StatsRequest { after, since: None }, Some(&room_id))?;
        let known = nearby.into_iter().find(|room| room.room_id == room_id);
        let last = self.last_read.as_ref().filter(|(last, _)| *last == room_id);
        let until = known.and_then(|room| room.read_until).or(last.map(|(_, until)| *until));
        self.add_read_marker(target, until);
        Ok(())
    }

    pub(super) fn add_read_marker(&mut self, target: &str, until: Option<u64>) {
        let until = until.map_or("*".into(), |until| format!("timestamp={}", time_text(until)));
        self.add(format_args!(":{} MARKREAD {target} {until}", self.names.server));
    }

    /// REDACT: deletes a message. The server tells everyone, also this client.
    pub(super) fn redact(&mut self, line: &Line) -> Result<(), Halt> {
        let (target, name) = (word(line.param(0)), word(line.param(1)));
        let about = format!("{target} {name}");
        let index = index_of(name).unwrap_or_default();
        let asked = HistoryRequest {
            after: Some(index.saturating_sub(1)),
            before: index.checked_add(1),
            ..HistoryRequest::default()
        };
        let room_id = self.room_or_fail("REDACT", target)?;
        let page = self.history_page(&room_id, &asked);
        let found = page.map_err(|fault| self.fail_for("REDACT", target, fault))?.0.messages.pop();
        let Some(found) = found.filter(|msg| msg.seq == Some(index)) else {
            return Err(self.fail("REDACT", "UNKNOWN_MSGID", &about, "There is no such message"));
        };
        let deletion =
            Deletion { target: found.message_id, index: Some(index), ..Deletion::default() };
        if let Err(error) = self.ask(Request::Delete(deletion).in_room(&room_id))? {
            return Err(self.fail("REDACT", "REDACT_FORBIDDEN", &about, &error.reason));
        }
        Ok(())
    }
}

/// `said` as clients without `draft/event-playback` get it: they are told of a changed topic or a reaction as of an action.
fn without_events(said: &Post) -> Cow<'_, Post> {
    let is_event = said.kind() == TextKind::Topic || said.text().is_empty();
    let action = said.action().filter(|_| is_event);
    action.map_or(Cow::Borrowed(said), |action| Cow::Owned(Draft::action(&action).post()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_is_a_message_a_time_or_open() {
        assert_eq!(Place::parse("*"), Some(Place::Open));
        assert_eq!(Place::parse("msgid=7"), Some(Place::Message(7)));
        assert_eq!(Place::parse("timestamp=1970-01-01T00:00:01.000Z"), Some(Place::Time(1000)));
        for text in ["", "7", "msgid=a", "timestamp=yesterday", "time=1"] {
            assert_eq!(Place::parse(text), None, "{text}");
        }
    }
}
