//! Requests about the cluster and its stored messages, and their answers.
//!
//! Most requests are repeated after a reconnect: deleting and reading twice do no harm. A change of rights or of a room is sent at once
//! or never. Later it could undo what happened since, at a time that a stranger on the path chooses.

use std::collections::BTreeMap;

use super::{Effects, Purpose, Session};
use crate::client::change::Change;
use crate::client::event::{ClientEvent, Delivery};
use crate::client::status_query::restricted;
use crate::domain::UserId;
use crate::protocol::content::webhook::Listed;
use crate::protocol::content::{
    AccountContent, ClusterStatus, Deletion, HistoryPage, HistoryRequest, HistoryStart, Position,
    Rename, RoomStatus, StatsRequest, StatusRequest,
};
use crate::protocol::{Code, Event, Message, Post, Request};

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
        code: Code::NotReady.to_string(),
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
        let request = Request::Account(restricted(change.clone()).into());
        Effects::send([self.request(request, Purpose::Ask(Question::Account(change)))])
    }

    /// Builds the message for `question`, with a new id.
    pub(super) fn query(&mut self, question: Question) -> Message<Request> {
        let all = StatusRequest::default();
        let (room, request) = match question.clone() {
            // No session means this one or, with a password, any session of the user.
            Question::Delete(room, target) => {
                (room, Request::Delete(Deletion { target, ..Deletion::default() }))
            }
            Question::Since(room, since, after) => (
                room,
                Request::History(HistoryRequest { since, after, ..HistoryRequest::default() }),
            ),
            Question::Last(room, count) => (
                room,
                Request::History(HistoryRequest { last: Some(count), ..HistoryRequest::default() }),
            ),
            Question::Statistics => (String::new(), Request::Stats(StatsRequest::default())),
            Question::Account(change) => (String::new(), Request::Account(Box::new(change.into()))),
            Question::Change(room, change) => (room, change.into_request()),
            Question::Members(room) => (room, Request::Status(all)),
            Question::Status | Question::Rooms => (String::new(), Request::Status(all)),
        };
        self.request(request, Purpose::Ask(question)).in_room(room)
    }

    /// Handles the deletion of a message in a room.
    pub(super) fn on_deleted(&mut self, msg: &Message<Event>) -> Effects {
        let Some(view) = self.view_of(&msg.room_id) else { return Effects::default() };
        view.deleted(msg);
        let (room, name) = (msg.room_id.to_string(), msg.sender_id.to_string());
        Effects::tell([ClientEvent::Deleted { room, message_id: msg.message_id.clone(), name }])
    }

    /// Handles the `change` that the sender of `msg` made, who may be this user.
    pub(super) fn on_change<C>(&mut self, msg: &Message<C>, change: Change) -> Effects {
        if let Some(view) = self.rooms.get_mut(&*msg.room_id) {
            view.moved_to(msg.position.as_ref());
        }
        let (room, name) = (msg.room_id.to_string(), msg.sender_id.to_string());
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
    pub(super) fn on_answer(&mut self, msg: Message<Event>) -> Effects {
        let question = match (self.take_purpose(&msg.message_id), &msg.content) {
            (Some(Purpose::Search), Event::Search(page)) => {
                return Effects::tell(self.on_found(Ok(page.clone())));
            }
            (Some(Purpose::Ask(question)), _) => question,
            _ => return Effects::default(),
        };
        let mut step = Effects::default();
        match (question, msg.content) {
            (Question::Rooms, Event::Status(status)) => {
                let ClusterStatus { rooms, next, .. } = *status;
                step.events.push(ClientEvent::Rooms(rooms));
                if next.is_some() {
                    let request = Request::Status(StatusRequest { after: next });
                    step.send.push(self.request(request, Purpose::Ask(Question::Rooms)));
                }
            }
            (Question::Members(room), Event::Status(status)) => {
                let found = status.rooms.into_iter().find(|entry| entry.room_id == room);
                let found = found.unwrap_or_default();
                let notes = notes_of(&found);
                let RoomStatus { members: names, more_members: more, .. } = found;
                step.events.push(ClientEvent::Members { room, names, notes, more });
            }
            (_, Event::Status(status)) => step.events.push(ClientEvent::Status(status)),
            (Question::Since(room, since, _), Event::History(page)) => {
                self.on_history(&page, room, Some(since), &mut step);
            }
            (Question::Last(room, _), Event::History(page)) => {
                self.on_history(&page, room, None, &mut step);
            }
            (_, Event::Stats(statistics)) => {
                step.events.push(ClientEvent::Statistics(statistics.into()));
            }
            (_, Event::Accounts(Listed { accounts, next, restricted: names, .. })) => {
                step.events.push(ClientEvent::Accounts(accounts));
                step.events.extend((!names.is_empty()).then_some(ClientEvent::Restricted(names)));
                if next.is_some() {
                    step.send
                        .push(self.query(Question::Account(AccountContent::List { after: next })));
                }
            }
            (_, Event::Account(_)) => step.events.push(ClientEvent::Managed),
            _ => {}
        }
        step
    }

    /// Handles a page of messages: those `since` a time, or the last ones.
    fn on_history(
        &mut self,
        page: &HistoryPage,
        room: String,
        since: Option<u64>,
        step: &mut Effects,
    ) {
        let (count, more) = (page.messages.len(), page.next.is_some());
        if let Some(HistoryStart { after, until }) = page.starts {
            let room = room.clone();
            step.events.push(ClientEvent::HistoryStarts { room, after, until, missed: false });
        }
        step.events.push(match since {
            Some(_) => ClientEvent::Since { room: room.clone(), count, more },
            None => ClientEvent::History { room: room.clone(), count: count as u32 },
        });
        let told = page
            .messages
            .iter()
            .map(|chat| ClientEvent::Delivered(self.delivery(chat, chat.post(), true)));
        step.events.extend(told);
        if let Some(next) = page.next {
            let since = since.unwrap_or_default();
            step.send.push(self.query(Question::Since(room, since, Some(next))));
        }
    }

    /// The CHAT `msg` with `post`, as an event for the user.
    pub(super) fn delivery<C>(&self, msg: &Message<C>, post: &Post, history: bool) -> Delivery {
        let own_id = msg.message_id.strip_prefix(&self.id);
        let own = own_id.is_some_and(|rest| rest.starts_with('-'));
        let index = msg.seq.filter(|_| self.has_notices()).map(Position::Sequence);
        Delivery {
            message_id: msg.message_id.clone(),
            room: msg.room_id.to_string(),
            sender: msg.sender_id.to_string(),
            text: post.clone(),
            timestamp: msg.timestamp,
            position: index.or_else(|| msg.position.clone()),
            history,
            own: own && msg.sender_id == self.username,
        }
    }
}

/// What is known of some members besides their names.
fn notes_of(room: &RoomStatus) -> BTreeMap<UserId, String> {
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
