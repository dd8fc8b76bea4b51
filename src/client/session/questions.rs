//! Requests about the cluster and its stored messages, and their answers.
//!
//! Most requests are repeated after a reconnect: deleting and reading twice do no harm. A change of rights or of a room is sent at once
//! or never. Later it could undo what happened since, at a time that a stranger on the path chooses.

use std::collections::BTreeMap;

use super::{Effects, Request, Session};
use crate::client::change::Change;
use crate::client::event::{ClientEvent, Delivery};
use crate::client::status_query::restricted;
use crate::domain::content::{
    AccountContent, ClusterStatus, Deletion, HistoryPage, HistoryRequest, HistoryStart, Position,
    Rename, RoomStatus, Statistics, StatusRequest,
};
use crate::domain::webhook::Listed;
use crate::domain::{Kind, Message};

/// A request. It is repeated after a reconnect, unless it could undo a later change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Question {
    /// The status of the cluster: [`ClientEvent::Status`].
    Status,
    /// The list of rooms: [`ClientEvent::Rooms`].
    Rooms,
    /// The members of this room on all servers: [`ClientEvent::Members`].
    Members(String),
    /// Deletes a message of this user: the room, and the id of the message. All members get
    /// [`ClientEvent::Deleted`], including this one.
    Delete(String, String),
    /// The messages of a room since a time: the room, the time in milliseconds since 1970, and the position after which
    /// the page begins. The answer is [`ClientEvent::Since`].
    Since(String, u64, Option<u64>),
    /// The last messages of a room or a conversation, at most this many: [`ClientEvent::History`].
    Last(String, u32),
    /// Statistics on stored messages: [`ClientEvent::Statistics`].
    Statistics,
    /// Lists or changes accounts, if this user may do so: [`ClientEvent::Accounts`] or [`ClientEvent::Managed`].
    Account(AccountContent),
    /// Makes a change in this room; the room is empty if the change has none. The answer is [`ClientEvent::Changed`]; there is
    /// none if the change changes nothing.
    Change(String, Change),
}

impl Question {
    /// Whether it could undo a later change, and is therefore not kept for the next connection.
    pub(super) fn is_sent_once(&self) -> bool {
        match self {
            Self::Account(content) => !matches!(content, AccountContent::List { .. }),
            Self::Change(_, change) => !matches!(change, Change::Read(_) | Change::Rename(_)),
            _ => false,
        }
    }
}

pub(super) const OFFLINE: &str = "there is no connection; try again later";

/// Tells the user that a change is not sent on the next connection.
pub(super) fn given_up(message_id: String, reason: &str) -> ClientEvent {
    ClientEvent::Refused {
        message_id,
        code: "NOT_READY".into(),
        reason: reason.into(),
        retryable: false,
    }
}

impl Session {
    /// Sends `question`, now or on the next connection. During a reconnect, a change that could undo a later one is refused.
    pub fn put_question(&mut self, question: Question) -> Effects {
        if question.is_sent_once() && self.online_once && !self.is_online() {
            return Effects::tell([given_up(String::new(), OFFLINE)]);
        }
        let ask = self.query(question);
        Effects::send(self.is_online().then_some(ask))
    }

    /// Makes `change` for a restricted guest.
    pub(crate) fn restrict(&mut self, change: AccountContent) -> Effects {
        if !self.is_online() {
            return Effects::tell([given_up(String::new(), OFFLINE)]);
        }
        let content = restricted(&change);
        Effects::send([self.query(Question::Account(change)).with_content(&content)])
    }

    /// Builds the message for `question`, with a new id.
    pub(super) fn query(&mut self, question: Question) -> Message {
        let request = Request::Ask(question.clone());
        match question {
            Question::Delete(room, target) => {
                // `None` means this session or, with a password, any session of the user.
                let deletion = Deletion { target, ..Deletion::default() };
                self.request(Kind::Delete, request).in_room(room).with_content(&deletion)
            }
            Question::Since(room, since, after) => {
                let asked = HistoryRequest { since, after, ..HistoryRequest::default() };
                self.request(Kind::History, request).in_room(room).with_content(&asked)
            }
            Question::Last(room, count) => {
                let asked = HistoryRequest { last: Some(count), ..HistoryRequest::default() };
                self.request(Kind::History, request).in_room(room).with_content(&asked)
            }
            Question::Statistics => self.request(Kind::Stats, request),
            Question::Account(content) => {
                self.request(Kind::Account, request).with_content(&content)
            }
            Question::Change(room, change) => {
                let (message_type, content) = change.to_parts();
                Message { content, ..self.request(message_type, request).in_room(room) }
            }
            Question::Members(room) => self.request(Kind::Status, request).in_room(room),
            Question::Status | Question::Rooms => self.request(Kind::Status, request),
        }
    }

    /// Handles the deletion of a message in a room.
    pub(super) fn on_deleted(&mut self, msg: &Message) -> Effects {
        let Some(view) = self.view_of(&msg.room_id) else { return Effects::default() };
        view.deleted(msg);
        let (room, name) = (msg.room_id.clone(), msg.sender_id.clone());
        Effects::tell([ClientEvent::Deleted { room, message_id: msg.message_id.clone(), name }])
    }

    /// Handles a change that this user or another one made.
    pub(super) fn on_change(&mut self, msg: &Message) -> Effects {
        let Some(change) = Change::of(msg) else { return Effects::default() };
        if let Some(view) = self.rooms.get_mut(&msg.room_id) {
            view.moved_to(msg.position.as_ref());
        }
        let (room, name) = (msg.room_id.clone(), msg.sender_id.clone());
        if let Change::Rename(Rename { name: new }) = &change
            && name == self.username
        {
            self.username = new.to_string();
        }
        let is_out = matches!(&change, Change::Kick(kick) if *kick.user == *self.username);
        let mut step = Effects::tell([ClientEvent::Changed { room: room.clone(), name, change }]);
        if is_out {
            self.rooms.remove(&room);
            step.events.push(ClientEvent::Left { room });
        }
        step
    }

    /// Handles the answer to a [`Question`].
    pub(super) fn on_answer(&mut self, msg: &Message) -> Effects {
        let mut step = Effects::default();
        let asked = self.requests.remove(&msg.message_id);
        if asked == Some(Request::Search) {
            step.events.extend(self.on_found(Ok(msg.content.parse().unwrap_or_default())));
        }
        let Some(Request::Ask(question)) = asked else { return step };
        match question {
            Question::Status => {
                let Ok(status) = msg.content.parse::<ClusterStatus>() else { return step };
                step.events.push(ClientEvent::Status(Box::new(status)));
            }
            Question::Rooms => {
                let Ok(ClusterStatus { rooms, next, .. }) = msg.content.parse() else {
                    return step;
                };
                step.events.push(ClientEvent::Rooms(rooms));
                if next.is_some() {
                    let asked = StatusRequest { after: next };
                    step.send.push(self.query(Question::Rooms).with_content(&asked));
                }
            }
            Question::Members(room) => {
                let Ok(ClusterStatus { rooms, .. }) = msg.content.parse() else { return step };
                let found = rooms.into_iter().find(|entry| entry.room_id == room);
                let found = found.unwrap_or_default();
                let notes = notes_of(&found);
                let RoomStatus { members: names, more_members: more, .. } = found;
                step.events.push(ClientEvent::Members { room, names, notes, more });
            }
            Question::Since(room, since, _) => self.on_history(msg, room, Some(since), &mut step),
            Question::Last(room, _) => self.on_history(msg, room, None, &mut step),
            Question::Statistics => {
                let statistics: Statistics = msg.content.parse().unwrap_or_default();
                step.events.push(ClientEvent::Statistics(Box::new(statistics)));
            }
            Question::Account(_) => match msg.content.parse() {
                Ok(AccountContent::Listed { accounts, next }) => {
                    step.events.push(ClientEvent::Accounts(accounts));
                    let Listed { restricted: names, .. } = msg.content.parse().unwrap_or_default();
                    step.events
                        .extend((!names.is_empty()).then_some(ClientEvent::Restricted(names)));
                    if let Some(after) = next {
                        let list = AccountContent::List { after: Some(after) };
                        step.send.push(self.query(Question::Account(list)));
                    }
                }
                _ => step.events.push(ClientEvent::Managed),
            },
            Question::Delete(..) | Question::Change(..) => {}
        }
        step
    }

    /// Handles a page of messages: those `since` a time, or the last ones.
    fn on_history(&mut self, msg: &Message, room: String, since: Option<u64>, step: &mut Effects) {
        let page: HistoryPage = msg.content.parse().unwrap_or_default();
        let (count, more) = (page.messages.len(), page.next.is_some());
        if let Some(HistoryStart { after, until }) = page.starts {
            let room = room.clone();
            step.events.push(ClientEvent::HistoryStarts { room, after, until, missed: false });
        }
        step.events.push(match since {
            Some(_) => ClientEvent::Since { room: room.clone(), count, more },
            None => ClientEvent::History { room: room.clone(), count: count as u32 },
        });
        let told =
            page.messages.iter().map(|chat| ClientEvent::Delivered(self.delivery(chat, true)));
        step.events.extend(told);
        if let Some(next) = page.next {
            let since = since.unwrap_or_default();
            step.send.push(self.query(Question::Since(room, since, Some(next))));
        }
    }

    /// The CHAT `msg` as an event for the user.
    pub(super) fn delivery(&self, msg: &Message, history: bool) -> Delivery {
        let own_id = msg.message_id.strip_prefix(&self.id);
        let own = own_id.is_some_and(|rest| rest.starts_with('-'));
        let index = msg.seq.filter(|_| self.has_notices()).map(Position::Sequence);
        Delivery {
            message_id: msg.message_id.clone(),
            room: msg.room_id.clone(),
            sender: msg.sender_id.clone(),
            text: msg.content.text().into(),
            timestamp: msg.timestamp,
            position: index.or_else(|| msg.position.clone()),
            history,
            own: own && msg.sender_id == self.username,
        }
    }
}

/// What is known of some members besides their names.
fn notes_of(room: &RoomStatus) -> BTreeMap<String, String> {
    let mut notes = BTreeMap::new();
    for name in &room.members {
        let moderates = room.moderators.contains(name).then(|| "moderator".to_string());
        let away = room.away.get(name).map(|text| match text.as_str() {
            "" => "away".to_string(),
            text => format!("away: {text}"),
        });
        let note: Vec<String> = moderates.into_iter().chain(away).collect();
        if !note.is_empty() {
            notes.insert(name.clone(), note.join(", "));
        }
    }
    notes
}
