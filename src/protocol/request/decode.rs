//! Reads the content of a request by its `type`.

use serde::Deserialize;

use super::Request;
use crate::domain::Index;
use crate::domain::email::Email;
use crate::domain::sentence::text;
use crate::protocol::content::login::SessionRequest;
use crate::protocol::content::{ClientHeartbeat, ThreadRequest};
use crate::protocol::peer::greeting;
use crate::protocol::{Code, Envelope, Message, Raw, Refusal};

impl Request {
    /// The request in `envelope`. Its connection `has_joined` if it has a session.
    pub fn decode(envelope: &Envelope, has_joined: bool) -> Result<Message<Self>, Refusal> {
        Self::check_phase(envelope.type_name(), has_joined)?;
        Ok(envelope.carrying(Self::content_of(envelope, has_joined)?))
    }

    #[expect(clippy::too_many_lines, reason = "one table, with a row for each type")]
    fn content_of(envelope: &Envelope, has_joined: bool) -> Result<Self, Refusal> {
        let raw = &envelope.content;
        Ok(match envelope.type_name() {
            "CHAT" if envelope.message_id.is_empty() => return Err(Refusal::missing("message_id")),
            "CHAT" => Self::Chat(raw.post()?),
            "CLIENT_JOIN" => {
                let (join, wishes, factor) =
                    (raw.read()?, raw.read().unwrap_or_default(), raw.read()?);
                Self::ClientJoin(SessionRequest { join, wishes, factor }.into())
            }
            // It is not charged, so it must end the connection whatever its content is.
            "CLIENT_LEAVE" => Self::ClientLeave(raw.read().unwrap_or_default()),
            "HEARTBEAT" => {
                Self::Heartbeat(ClientHeartbeat { screen: raw.parse().ok(), ..raw.read()? })
            }
            "JOIN_ROOM" => Self::JoinRoom(raw.read()?),
            "LEAVE_ROOM" => Self::LeaveRoom(raw.read()?),
            "RESUME" => Self::Resume(raw.read()?),
            "EDIT" => Self::Edit(raw.read()?),
            "DELETE" => Self::Delete(raw.read()?),
            "REACT" => Self::React(raw.read()?),
            "PIN" => Self::Pin(raw.read()?),
            "MARK" => Self::Mark(raw.read()?),
            "READ" => Self::Read(raw.read()?),
            "READ_THREAD" => Self::ReadThread(raw.read()?),
            "TYPING" => Self::Typing(raw.read()?),
            "TIMER" => Self::Timer(raw.read()?),
            "COMMAND" => Self::Command(raw.read()?),
            "DELIVERED" => Self::Delivered(raw.read()?),
            "UPLOAD" => Self::Upload(raw.read()?),
            "CANCEL_UPLOAD" => Self::CancelUpload(raw.read()?),
            "CREATE" => Self::Create(raw.read()?),
            "ROOM" => Self::Room(raw.read()?),
            "INVITE" => Self::Invite(raw.read()?),
            "FOLLOW" => Self::Follow(raw.read()?),
            "TOPIC" => Self::Topic(raw.read()?),
            "MODE" => Self::Mode(raw.read()?),
            "KICK" => Self::Kick(raw.read()?),
            "AWAY" => Self::Away(raw.read()?),
            "RENAME" => Self::Rename(raw.read()?),
            "PERSON" => Self::Person(raw.read()?),
            "PROFILE" => Self::Profile(raw.read()?),
            "TEAM" => Self::Team(raw.read()?),
            "PUSH" => Self::Push(raw.read()?),
            "INBOX" => Self::Inbox(raw.read()?),
            "MARKED" => Self::Marked(raw.read()?),
            "QUOTATION" => Self::Quotation(raw.read()?),
            "EVENTS" => Self::Events(raw.read()?),
            "DOWNLOAD" => Self::Download(raw.read()?),
            "LINK_PREVIEW" => Self::LinkPreview(raw.read()?),
            "ROOMS" => Self::Rooms(raw.read()?),
            "DIRECTORY" => Self::Directory(raw.read()?),
            "ROSTER" => Self::Roster(raw.read()?),
            "PEOPLE" => Self::People(raw.read()?),
            "USERS" => Self::Users(raw.read()?),
            "PRESENCE" => Self::Presence(raw.read()?),
            "HOME" => Self::Home(raw.read()?),
            "RESOLVE" => Self::Resolve(raw.read()?),
            "STATS" => Self::Stats(raw.read()?),
            "AUDIT" => Self::Audit(raw.read()?),
            "IMPORT" => Self::Import(raw.read()?),
            "MEMBER" => Self::Member(raw.read()?),
            "ENROL" => Self::Enrol(raw.read()?),
            "CERTIFICATE" => Self::Certificate(raw.read()?),
            "SETTINGS" => Self::Settings(raw.read()?),
            "HISTORY" | "SEARCH" if envelope.room_id.is_empty() => Self::Search(raw.read()?),
            "HISTORY" | "SEARCH" => Self::History(raw.read()?),
            "THREAD" => thread(raw)?,
            "MAIL" => Self::Mail(check_address(raw).and_then(|()| raw.read())?),
            "ACCOUNT" => match &*raw.tag()? {
                "own" | "remember" | "devices" | "forget" => Self::OwnLogin(raw.read()?),
                "link" => Self::Link(raw.read()?),
                _ => Self::Account(raw.read()?),
            },
            "LOGIN" => match &*raw.tag()? {
                "begin" | "finish" | "jwt" => Self::SignOn(raw.read()?),
                _ => Self::Login(raw.read()?),
            },
            "STATUS" if !has_joined && let Ok(order) = raw.parse() => Self::Order(order),
            "STATUS" if !has_joined && let Ok(plan) = raw.parse() => Self::Plan(plan),
            "STATUS" => Self::Status(raw.read()?),
            "DISCOVERY" => Self::Discovery,
            "FINISH_UPGRADE" => Self::FinishUpgrade,
            "SITE" if envelope.message_id.is_empty() => raw
                .read()
                .map_or_else(|refusal| Self::UnreadablePacket(refusal.reason), Self::Packet),
            "SITE" => Self::Site(raw.read()?),
            "HELLO" => Self::Hello(greeting(raw)?),
            "MEMBERS" => Self::Introduction(raw.read()?),
            // It ends the connection whatever its content is.
            "ERROR" => Self::Error(
                raw.read().unwrap_or_else(|fault| Refusal::new(Code::InvalidField, fault.reason)),
            ),
            other => return Err(Refusal::out_of_place(other, has_joined)),
        })
    }
}

fn thread(raw: &Raw) -> Result<Request, Refusal> {
    #[derive(Deserialize)]
    struct Fields {
        followed: Option<bool>,
        index: Option<Index>,
        after: Option<Index>,
        lead: Option<u32>,
    }
    match raw.read()? {
        Fields { followed: Some(followed @ true), .. } => Ok(Request::FollowedThreads { followed }),
        Fields { index: Some(index), after, lead, .. } => {
            Ok(Request::Thread(ThreadRequest { index, after, lead }))
        }
        Fields { index: None, .. } => {
            Err(Refusal::invalid("content of THREAD: missing field `index`"))
        }
    }
}

/// A person types the address, so its refusal needs a text for the chat page.
fn check_address(raw: &Raw) -> Result<(), Refusal> {
    #[derive(Deserialize)]
    struct Field {
        email: Option<String>,
    }
    let Some(Err(fault)) = raw.read::<Field>()?.email.as_deref().map(Email::parse) else {
        return Ok(());
    };
    let text = text!(
        "give one e-mail address, such as anna@example.org, with only ASCII characters before its @"
    );
    Err(Refusal::invalid(fault).saying(text))
}
