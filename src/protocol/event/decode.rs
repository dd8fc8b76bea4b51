//! Reads the content of an event. Some types have several contents, and the request says which one its answer has.

use super::Event;
use crate::protocol::content::import::Import;
use crate::protocol::content::resolve::ResolveRequest;
use crate::protocol::content::timer::TimerRequest;
use crate::protocol::content::{AccountContent, OwnLogin};
use crate::protocol::sites::orders::Order;
use crate::protocol::{Body, Envelope, Message, Raw, Refusal, Request};

impl Event {
    /// The event in `envelope`. `request` is the pending request with the same id, if there is one.
    pub fn decode(
        mut envelope: Envelope,
        request: Option<&Request>,
    ) -> Result<Message<Self>, Refusal> {
        let answer =
            request.and_then(|request| Self::answer(&envelope.content, request).transpose());
        let event = answer.unwrap_or_else(|| Self::notice(&mut envelope.content))?;
        Ok(envelope.map(|_| event))
    }

    /// The table of the answer that each request has. `None` if `raw` is something else, such as a plain ACK or an ERROR.
    fn answer(raw: &Raw, request: &Request) -> Result<Option<Self>, Refusal> {
        use Request as R;
        if raw.type_name() == "ACK" {
            return Ok(Some(match request {
                R::ClientJoin(_) => Self::Welcome(raw.read()?),
                R::JoinRoom(_) => Self::Joined(raw.read()?),
                R::Import(import) if raw.object().is_some() => Self::of_import(raw, import)?,
                _ => return Ok(None),
            }));
        }
        if raw.type_name() != request.type_name() {
            return Ok(None);
        }
        Ok(Some(match request {
            R::Resume(_) => Self::Resume(raw.read()?),
            R::History(_) => Self::History(raw.read()?),
            R::Marked(_) => Self::Marked(raw.read()?),
            R::Search(_) => Self::Search(raw.read()?),
            R::Inbox(_) => Self::Inbox(raw.read()?),
            R::Quotation(_) => Self::Quotation(raw.read()?),
            R::Events(_) => Self::Events(raw.read()?),
            R::Upload(_) => Self::Upload(raw.read()?),
            R::Download(_) => Self::Download(raw.read()?),
            R::LinkPreview(_) => Self::LinkPreview(raw.read()?),
            R::Rooms(_) => Self::Rooms(raw.read()?),
            R::Directory(_) => Self::Directory(raw.read()?),
            R::Roster(_) => Self::Roster(raw.read()?),
            R::People(_) => Self::People(raw.read()?),
            R::Home(_) => Self::Home(raw.read()?),
            R::Push(_) => Self::Push(raw.read()?),
            R::Mail(_) => Self::Mail(raw.read()?),
            R::Stats(_) => Self::Stats(raw.read()?),
            R::Status(_) => Self::Status(raw.read()?),
            R::Audit(_) => Self::Audit(raw.read()?),
            R::Member(_) => Self::Member(raw.read()?),
            R::Enrol(_) => Self::Enrol(raw.read()?),
            R::Certificate(_) => Self::Certificate(raw.read()?),
            R::Settings(_) => Self::Settings(raw.read()?),
            R::Plan(_) => Self::Plan(raw.read()?),
            R::Thread(_) | R::FollowedThreads { .. } => Self::Thread(raw.read()?),
            R::Resolve(ResolveRequest::Mentions(_)) => Self::Reach(raw.read()?),
            R::Resolve(ResolveRequest::Moment(_)) => Self::Located(raw.read()?),
            R::Resolve(_) => Self::Resolved(raw.read()?),
            R::Timer(TimerRequest::Times { .. }) => Self::NextTimes(raw.read()?),
            R::Timer(_) => Self::Timers(raw.read()?),
            R::Login(_) | R::SignOn(_) => Self::Login(raw.read()?),
            R::Account(asked) if matches!(asked.change, AccountContent::List { .. }) => {
                Self::Accounts(raw.read()?)
            }
            R::OwnLogin(OwnLogin::Devices) => Self::Devices(raw.read()?),
            R::OwnLogin(OwnLogin::Own) => Self::Own(raw.read()?),
            R::Account(_) | R::OwnLogin(_) | R::Link(_) => Self::Account(raw.read()?),
            R::Discovery => Self::Discovery(raw.read()?),
            R::FinishUpgrade => Self::FinishUpgrade,
            R::Import(_) => Self::Survey(raw.read()?),
            R::Site(order) if matches!(**order, Order::Stock { .. }) => Self::Stock(raw.read()?),
            R::Site(_) => Self::Sites(raw.read()?),
            R::Order(_) => Self::Ordered(raw.read()?),
            _ => return Ok(None),
        }))
    }

    fn of_import(raw: &Raw, import: &Import) -> Result<Self, Refusal> {
        Ok(match import {
            Import { list: Some(_), .. } => Self::StoredPosts(raw.read()?),
            _ if !import.revisions.is_empty() => Self::Appended(raw.read()?),
            Import { find: Some(_), .. } => Self::FoundPost(raw.read()?),
            _ => Self::ImportPath(raw.read()?),
        })
    }

    /// The events that need no request.
    fn notice(raw: &mut Raw) -> Result<Self, Refusal> {
        Ok(match raw.type_name() {
            "CHAT" => Self::Chat(raw.take_post()),
            "ACK" => Self::Ack,
            "HEARTBEAT" => Self::Heartbeat,
            "DELETE" => Self::Delete,
            // It refuses whatever its content is.
            "ERROR" => Self::Error(raw.read().unwrap_or_else(|_| {
                Refusal::new("UNKNOWN".into(), "the server refused without a reason")
            })),
            "UPDATE" => Self::Update(raw.read()?),
            "TYPING" => Self::Typing(raw.read()?),
            "COMMAND" => Self::Command(raw.read()?),
            "TOPIC" => Self::Topic(raw.read()?),
            "MODE" => Self::Mode(raw.read()?),
            "KICK" => Self::Kick(raw.read()?),
            "AWAY" => Self::Away(raw.read()?),
            "READ" => Self::Read(raw.read()?),
            "RENAME" => Self::Rename(raw.read()?),
            "USERS" => Self::Users(raw.read()?),
            "PRESENCE" => Self::Presence(raw.read()?),
            "JOIN_ROOM" => Self::JoinRoom(raw.read_if_present()?),
            "LEAVE_ROOM" => Self::LeaveRoom(raw.read_if_present()?),
            "SITE" => Self::Waiting(raw.read()?),
            "ROOMS" => Self::RoomsChanged,
            "PEOPLE" => Self::PeopleChanged(raw.parse().ok()),
            "HOME" => Self::HomeChanged,
            "EVENTS" => Self::MoreEvents,
            "STATUS" => Self::ServersChanged(raw.read()?),
            other => return Err(Refusal::invalid(format!("{other} answers no pending request"))),
        })
    }
}
