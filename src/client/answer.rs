//! Notices and the answers to requests, read from their messages.

use super::event::{ClientEvent, Delivery};
use crate::domain::{Index, RoomId, UserId};
use crate::protocol::content::bots::{BotCommands, CommandStep};
use crate::protocol::content::home::HomeAnswer;
use crate::protocol::content::quotation::Quotation;
use crate::protocol::content::reach::Reach;
use crate::protocol::content::resolve::ResolveRequest;
use crate::protocol::content::{
    Create, FilePath, Follow, HistoryPage, InboxPage, InboxRequest, People, PeopleRequest,
    RoomList, ThreadRequest, Update,
};
use crate::protocol::{Event, FromEvent, Message, Post, Refusal, Request};

/// What a server tells only the clients that accept it.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Notice {
    /// The details of this message: its edit, reactions, thread and files.
    Updated(Delivery, Box<Update>),
    Typing {
        room: RoomId,
        name: UserId,
    },
    /// The private reply of a bot to a slash command.
    CommandReply {
        bot: UserId,
        text: String,
    },
    RoomsChanged,
    PeopleChanged,
    /// Of another type.
    Other,
}

/// What a request has brought, or its refusal.
pub(crate) type Reply<T> = Result<T, Refusal>;

/// What was asked, and the reply.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Answer {
    People(PeopleRequest, Reply<People>),
    Rooms(Reply<RoomList>),
    Directory(Reply<RoomList>),
    /// A page of the members of this room.
    Roster(RoomId, Reply<People>),
    Inbox(InboxRequest, Reply<InboxPage>),
    /// A page of a thread in this room.
    Thread(RoomId, ThreadRequest, Reply<HistoryPage>),
    /// A page of the pins of this room, or without one of the saved messages.
    Marked(RoomId, Reply<HistoryPage>),
    /// The account's list has changed for this room.
    Followed(RoomId, Follow, Reply<()>),
    /// The members if it is a group, and the new room.
    Created(Option<Create>, Reply<RoomId>),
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
    /// A read marker was moved, or that was refused.
    Marker,
    /// A change that the user does not see otherwise.
    Changed(Reply<()>),
    /// A request of another type.
    Done(Reply<()>),
}

impl ClientEvent {
    /// The event for the notice `msg` to the user `reader`.
    pub(crate) fn of_notice(msg: Message<Event>, reader: &str) -> Self {
        let subject = Delivery::with_post(&msg, Post::default(), reader, false);
        let notice = match msg.content {
            Event::Update(update) => Notice::Updated(subject, update),
            Event::Typing(_) => Notice::Typing { room: msg.room_id, name: msg.sender_id },
            Event::Command(CommandStep::Reply { text, .. }) if !text.is_empty() => {
                Notice::CommandReply { bot: msg.sender_id, text }
            }
            Event::RoomsChanged => Notice::RoomsChanged,
            Event::PeopleChanged(_) => Notice::PeopleChanged,
            _ => Notice::Other,
        };
        Self::Notice(notice.into())
    }

    /// The event for the `reply` to `request`.
    pub(crate) fn of_answer(request: Message<Request>, reply: Reply<Message<Event>>) -> Self {
        use Request as R;
        let room = request.room_id;
        let answer = match request.content {
            R::People(asked) => Answer::People(asked, reply.map(content)),
            R::Rooms(_) => Answer::Rooms(reply.map(content)),
            R::Directory(_) => Answer::Directory(reply.map(content)),
            R::Roster(_) => Answer::Roster(room, reply.map(content)),
            R::Inbox(asked) => Answer::Inbox(asked, reply.map(content)),
            R::Thread(asked) => Answer::Thread(room, asked, reply.map(content)),
            R::Marked(_) => Answer::Marked(room, reply.map(content)),
            R::Follow(follow) => Answer::Followed(room, follow, reply.map(drop)),
            R::Create(create) => {
                Answer::Created(room.is_empty().then_some(create), reply.map(|ack| ack.room_id))
            }
            R::Resolve(ResolveRequest::Mentions(_)) => Answer::Reach(reply.map(content)),
            R::Quotation(asked) => Answer::Quotation(asked.quoted_by, reply.map(content)),
            R::Home(_) => Answer::Commands(reply.map(|msg| content::<HomeAnswer>(msg).commands)),
            R::Upload(_) | R::Download(_) => Answer::Path(reply.map(content)),
            R::Read(_) | R::ReadThread(_) => Answer::Marker,
            R::Invite(_) | R::Person(_) | R::Room(_) | R::Mark(_) | R::Profile(_) => {
                Answer::Changed(reply.map(drop))
            }
            _ => Answer::Done(reply.map(drop)),
        };
        Self::Answer(answer.into())
    }
}

/// The content of `msg`; the default if it has none.
fn content<T: FromEvent + Default>(msg: Message<Event>) -> T {
    T::from_event(msg.content).unwrap_or_default()
}
