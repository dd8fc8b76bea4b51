//! Notices and the answers to requests, read from their messages.

use serde::de::DeserializeOwned;

use super::event::{ClientEvent, Delivery};
use crate::domain::content::bots::{BotCommands, CommandStep};
use crate::domain::content::home::HomeAnswer;
use crate::domain::content::quotation::{Quotation, QuotationRequest};
use crate::domain::content::reach::Reach;
use crate::domain::content::{
    Create, ErrorContent, FilePath, Follow, HistoryPage, InboxPage, InboxRequest, People,
    PeopleRequest, RoomList, ThreadRequest, Update,
};
use crate::domain::{Index, Kind, Message};

/// What a server tells only the clients that accept it.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Notice {
    /// The details of this message: its edit, reactions, thread and files.
    Updated(Delivery, Box<Update>),
    Typing {
        room: String,
        name: String,
    },
    /// The private reply of a bot to a slash command.
    CommandReply {
        bot: String,
        text: String,
    },
    RoomsChanged,
    PeopleChanged,
    /// Of another type, or invalid.
    Other,
}

/// What a request has brought, or its refusal.
pub(crate) type Reply<T> = Result<T, ErrorContent>;

/// What was asked, and the reply.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Answer {
    People(PeopleRequest, Reply<People>),
    Rooms(Reply<RoomList>),
    Directory(Reply<RoomList>),
    /// A page of the members of this room.
    Roster(String, Reply<People>),
    Inbox(InboxRequest, Reply<InboxPage>),
    /// A page of a thread in this room.
    Thread(String, ThreadRequest, Reply<HistoryPage>),
    /// A page of the pins of this room, or without one of the saved messages.
    Marked(String, Reply<HistoryPage>),
    /// The account's list has changed for this room.
    Followed(String, Follow, Reply<()>),
    /// The members if it is a group, and the new room.
    Created(Option<Create>, Reply<String>),
    /// Where to upload or download a file.
    Path(Reply<FilePath>),
    /// Whom the mentions of a text notify.
    Reach(Reply<Reach>),
    /// What the message with this index quotes.
    Quotation(Option<Index>, Reply<Quotation>),
    /// The slash commands of bots.
    Commands(Reply<BotCommands>),
    /// The caller has waited for the reply, and has it.
    Awaited,
    /// A request of another type.
    Done(Kind, Reply<()>),
}

/// A request and its answer, as they were sent.
pub(crate) type Exchange = (Message, Reply<Message>);

impl ClientEvent {
    /// The event for the notice `msg` to the user `reader`.
    pub(crate) fn of_notice(msg: Message, reader: &str) -> Self {
        let notice = match msg.kind() {
            Kind::Update => msg.content.parse().map_or(Notice::Other, |update| {
                Notice::Updated(Delivery::of(&msg, reader, false), update)
            }),
            Kind::Typing => {
                Notice::Typing { room: msg.room_id.clone(), name: msg.sender_id.clone() }
            }
            Kind::Command
                if let Ok(CommandStep::Reply { text, .. }) = msg.content.parse()
                    && !text.is_empty() =>
            {
                Notice::CommandReply { bot: msg.sender_id.clone(), text }
            }
            Kind::Rooms => Notice::RoomsChanged,
            Kind::People => Notice::PeopleChanged,
            _ => Notice::Other,
        };
        Self::Notice(notice.into(), msg.into())
    }

    /// The event for what a server has `sent` in answer to `request`.
    pub(crate) fn of_answer(request: Message, sent: Reply<Message>) -> Self {
        let (room, reply) = (request.room_id.clone(), sent.as_ref().map_err(Clone::clone));
        let answer = match request.kind() {
            Kind::People => Answer::People(content(&request), reply.map(content)),
            Kind::Rooms => Answer::Rooms(reply.map(content)),
            Kind::Directory => Answer::Directory(reply.map(content)),
            Kind::Roster => Answer::Roster(room, reply.map(content)),
            Kind::Inbox => Answer::Inbox(content(&request), reply.map(content)),
            Kind::Thread => Answer::Thread(room, content(&request), reply.map(content)),
            Kind::Marked => Answer::Marked(room, reply.map(content)),
            Kind::Follow => Answer::Followed(room, content(&request), reply.map(drop)),
            Kind::Create => Answer::Created(
                room.is_empty().then(|| content(&request)),
                reply.map(|ack| ack.room_id.clone()),
            ),
            Kind::Resolve if !room.is_empty() => Answer::Reach(reply.map(content)),
            Kind::Quotation => Answer::Quotation(
                content::<QuotationRequest>(&request).quoted_by,
                reply.map(content),
            ),
            Kind::Home => Answer::Commands(reply.map(|msg| content::<HomeAnswer>(msg).commands)),
            Kind::Upload | Kind::Download => Answer::Path(reply.map(content)),
            kind => Answer::Done(kind, reply.map(drop)),
        };
        Self::Answer(answer.into(), (request, sent).into())
    }
}

/// The content of `msg`; the default if it is invalid.
fn content<T: DeserializeOwned + Default>(msg: &Message) -> T {
    msg.content.parse().unwrap_or_default()
}
