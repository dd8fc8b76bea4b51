//! [`Request`]: all that a server is sent by a client, an operator, or a connection that has not said yet who it is.
//!
//! A new request is a variant here, and an arm in `decode.rs`. The compiler then names each table that lacks it.

mod decode;

use std::fmt;

use serde::Serialize;
use strum::{IntoStaticStr, VariantNames};

use super::content::ancestry::Introduced;
use super::content::audit::AuditRequest;
use super::content::bots::{CommandStep, Delivered, EventsRequest};
use super::content::certificate::CertificateRequest;
use super::content::controls::Revision;
use super::content::enrolment::Enrolment;
use super::content::home::{CardChange, HomeRequest, Mark, Pin, TeamChange};
use super::content::import::Import;
use super::content::link_preview::PreviewRequest;
use super::content::login::{LoginRequest, SessionRequest, SignOn};
use super::content::mail::MailRequest;
use super::content::membership::{Listing, Resume, RoomChange, Watched};
use super::content::operation::Order;
use super::content::plan::PlanRequest;
use super::content::quotation::QuotationRequest;
use super::content::resolve::ResolveRequest;
use super::content::settings::SettingsRequest;
use super::content::timer::TimerRequest;
use super::content::{
    Away, ClientHeartbeat, Create, Deletion, FileNumber, Follow, HistoryRequest, InboxRequest,
    Invite, JoinRoom, Kick, Leave, MemberContent, Mode, Naming, OwnLogin, PeopleRequest, Push,
    React, ReadPosition, ReadThread, Rename, SearchRequest, StatusRequest, ThreadRequest,
    TopicChange, Typing, Upload, UsersRequest,
};
use super::entry::accounts::{AccountEntry, LinkRequest};
use super::peer::contents::Greeting;
use super::sites::orders;
use super::sites::packets::SitePacket;
use super::{Body, Message, Post, Refusal};
use crate::domain::RoomId;
use crate::protocol::content::{RoomsRequest, StatsRequest};

/// A request. Its `type` is the name of the variant, unless the variant shares that of another one.
#[derive(Clone, Serialize, IntoStaticStr, VariantNames)]
#[serde(untagged)]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
#[expect(private_interfaces, reason = "other crates need only some variants")]
pub enum Request {
    /// Opens a session, or resumes it. `sender_id` is the user name.
    ClientJoin(Box<SessionRequest>),
    /// Ends the session.
    ClientLeave(#[serde(serialize_with = "unless_default")] Leave),
    /// A sign of life. With an id it is acknowledged.
    Heartbeat(#[serde(serialize_with = "unless_default")] ClientHeartbeat),
    /// Enters a room.
    JoinRoom(JoinRoom),
    /// Leaves a room.
    LeaveRoom(#[serde(serialize_with = "unless_default")] Leave),
    /// Asks for all rooms of a session from one position, after a failover.
    Resume(Resume),

    /// Posts a message.
    Chat(Post),
    /// Replaces the text of an own message.
    Edit(Revision),
    /// Deletes a message.
    Delete(Deletion),
    /// Adds a reaction to a message, or removes it.
    React(React),
    /// Pins a message in its room, or unpins it.
    Pin(Pin),
    /// Saves a message, marks it as unread, follows its thread, or makes a room a favourite.
    Mark(Mark),
    /// Moves the read marker of a room.
    Read(ReadPosition),
    /// Moves the read marker of a thread.
    ReadThread(ReadThread),
    /// Says that the user is typing. It is never in the log, and may be lost.
    Typing(Typing),
    /// Sets, changes, cancels or lists reminders and later messages.
    Timer(TimerRequest),
    /// Uses the slash command or the button of a bot, or replies to one person.
    Command(CommandStep),
    /// Stores how far a bot has handled its events.
    Delivered(Delivered),
    /// Reserves the space for a file.
    Upload(Upload),
    /// Frees that space.
    CancelUpload(FileNumber),

    /// Makes a private room or a group.
    Create(Create),
    /// Makes a room, changes it, or leaves it.
    Room(RoomChange),
    /// Invites an account to a room.
    Invite(Invite),
    /// Changes the account's list of rooms.
    Follow(Follow),
    /// Sets the topic of a room.
    Topic(TopicChange),
    /// Changes the rules of a room.
    Mode(Mode),
    /// Removes a user from a room.
    Kick(Kick),

    /// Says that the user is away, or is back.
    Away(Away),
    /// Gives a guest another name.
    Rename(Rename),
    /// Sets the display name of an account.
    Person(Naming),
    /// Sets the account's status, photo, sections, or quiet hours.
    Profile(Box<CardChange>),
    /// Names the team, or manages its groups, emoji, commands and invitation links.
    Team(TeamChange),
    /// Subscribes a device to notifications, or asks for the key that this needs.
    Push(Push),
    /// Changes an e-mail address, or asks about e-mail.
    Mail(MailRequest),
    /// Manages accounts and access lists.
    Account(Box<AccountEntry>),
    /// Asks about the devices of the own account, or changes them.
    #[strum(serialize = "ACCOUNT")]
    OwnLogin(OwnLogin),
    /// Permits one sign-on to be linked with the own account.
    #[strum(serialize = "ACCOUNT")]
    Link(LinkRequest),
    /// Asks how an account logs in, or changes that.
    Login(LoginRequest),
    /// Signs on through the identity provider.
    #[strum(serialize = "LOGIN")]
    SignOn(Box<SignOn>),

    /// Asks for a page of a room's history.
    History(HistoryRequest),
    /// Asks for a message and its replies.
    Thread(ThreadRequest),
    /// Asks for the threads of a room that the account follows.
    #[strum(serialize = "THREAD")]
    FollowedThreads {
        /// Always true.
        followed: bool,
    },
    /// Looks for messages by their words.
    Search(SearchRequest),
    /// Asks for the account's mentions, replies and invitations.
    Inbox(InboxRequest),
    /// Asks for the pins of a room, or for the saved messages.
    Marked(InboxRequest),
    /// Asks how to quote a message, or what a message quotes.
    Quotation(QuotationRequest),
    /// Asks what has happened in the account's rooms after an index.
    Events(EventsRequest),
    /// Asks for the path of a file.
    Download(FileNumber),
    /// Asks for the card of a link.
    LinkPreview(PreviewRequest),
    /// Asks for the account's list of rooms.
    Rooms(RoomsRequest),
    /// Asks for the rooms that the account may know.
    Directory(Listing),
    /// Asks for the members of a room, or looks for people.
    Roster(Listing),
    /// Asks for accounts.
    People(PeopleRequest),
    /// Asks who is connected.
    Users(UsersRequest),
    /// Asks which of some people are online, now and from now on.
    Presence(Watched),
    /// Asks for what MARK, PROFILE and TEAM have set.
    Home(HomeRequest),
    /// Asks what some names, a text's mentions or a time mean.
    Resolve(ResolveRequest),
    /// Asks for statistics of the stored data.
    Stats(#[serde(serialize_with = "unless_default")] StatsRequest),
    /// Asks for the state of the cluster.
    Status(#[serde(serialize_with = "unless_default")] StatusRequest),
    /// Asks for the live servers.
    Discovery,

    /// Asks who has changed what, or adds an operator's act.
    Audit(AuditRequest),
    /// Lets the rules of the servers' version begin. That ends the way back to the previous version.
    FinishUpgrade,
    /// Adds people, rooms and messages of another chat.
    Import(Box<Import>),
    /// Adds or removes a server, or lists the members.
    Member(MemberContent),
    /// Makes a token for a new server, or gets the cluster's key for that token.
    Enrol(Enrolment),
    /// Lets the cluster order certificates.
    Certificate(CertificateRequest),
    /// Reads or changes the chat's settings.
    Settings(SettingsRequest),
    /// Links sites, or asks about them.
    Site(Box<orders::Order>),
    /// Starts a job outside the log, such as a backup, or asks how far it is.
    #[strum(serialize = "STATUS")]
    Order(Order),
    /// Asks for the consequences of a command.
    #[strum(serialize = "STATUS")]
    Plan(PlanRequest),

    /// The first message of another server.
    Hello(Box<Greeting>),
    /// A server of another chat sends this before it refuses a HELLO.
    #[strum(serialize = "MEMBERS")]
    Introduction(Introduced),
    /// The other side of a dialled connection explains why it refuses it.
    Error(Refusal),
    /// From the leader of another site.
    #[strum(serialize = "SITE")]
    Packet(Box<SitePacket>),
    /// The same, if it cannot be read, with the reason. Its link must end.
    #[strum(serialize = "SITE")]
    UnreadablePacket(String),
}

/// Leaves out a content that says nothing.
fn unless_default<T: Serialize + Default + PartialEq, S: serde::Serializer>(
    content: &T,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    (*content != T::default()).then_some(content).serialize(serializer)
}

impl Body for Request {
    fn type_name(&self) -> &'static str {
        self.into()
    }
}

/// Shows only the type, so that no log has a private text or a secret.
impl fmt::Debug for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.type_name())
    }
}

/// Requests are equal if they are sent as the same bytes.
#[cfg(test)]
impl PartialEq for Request {
    fn eq(&self, other: &Self) -> bool {
        Message::from(self.clone()).serialize() == Message::from(other.clone()).serialize()
    }
}

/// When a connection may send a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    /// Only before CLIENT_JOIN. So operators send it, who have no session.
    BeforeJoin,
    InSession,
    Always,
}

impl Phase {
    /// The phase of the requests with this `type`. It is checked first, whatever their content is.
    fn of(type_name: &str) -> Self {
        match type_name {
            "CLIENT_JOIN" | "HELLO" | "MEMBERS" | "ERROR" | "MEMBER" | "ENROL" | "CERTIFICATE"
            | "SETTINGS" | "SITE" => Self::BeforeJoin,
            "STATUS" | "DISCOVERY" | "AUDIT" | "FINISH_UPGRADE" | "IMPORT" | "RESOLVE"
            | "ACCOUNT" | "LOGIN" | "MAIL" | "PERSON" => Self::Always,
            _ => Self::InSession,
        }
    }
}

impl Request {
    /// The advice for operators with which the name of a [feature](Self::feature_of) can end.
    pub(crate) const NEEDS_RAFT: &str = "; start all servers with --design raft";

    /// The message with this request, about `room_id`.
    pub fn in_room(self, room_id: impl Into<RoomId>) -> Message<Self> {
        Message::from(self).in_room(room_id)
    }

    /// The message with this request, and this id.
    pub fn with_id(self, message_id: impl Into<String>) -> Message<Self> {
        Message::from(self).with_id(message_id)
    }

    /// Refuses a request of the type `type_name`, unless its connection may send it now.
    pub(crate) fn check_phase(type_name: &str, has_joined: bool) -> Result<(), Refusal> {
        let other = if has_joined { Phase::BeforeJoin } else { Phase::InSession };
        if Phase::of(type_name) == other {
            Err(Refusal::out_of_place(type_name, has_joined))
        } else {
            Ok(())
        }
    }

    /// Whether it is answered also while its client is being sent a history. Any other request waits for that.
    pub(crate) fn is_question(&self) -> bool {
        use Request as R;
        matches!(
            self,
            R::History(_)
                | R::Thread(_)
                | R::FollowedThreads { .. }
                | R::Search(_)
                | R::Inbox(_)
                | R::Marked(_)
                | R::Quotation(_)
                | R::Events(_)
                | R::Download(_)
                | R::LinkPreview(_)
                | R::Rooms(_)
                | R::Directory(_)
                | R::Roster(_)
                | R::People(_)
                | R::Users(_)
                | R::Presence(_)
                | R::Home(_)
                | R::Resolve(_)
                | R::Stats(_)
                | R::Resume(_)
                | R::Typing(_)
                | R::Command(_)
                | R::Audit(_)
                | R::FinishUpgrade
        )
    }

    /// What a design without a replicated log lacks for the requests of the type `type_name`. `None` if every design has them.
    pub(crate) fn feature_of(type_name: &str) -> Option<&'static str> {
        Some(match type_name {
            "CLIENT_JOIN" | "CLIENT_LEAVE" | "JOIN_ROOM" | "LEAVE_ROOM" | "CHAT" | "HEARTBEAT" => {
                return None;
            }
            "USERS" | "STATUS" | "DISCOVERY" | "HELLO" | "MEMBERS" | "ERROR" => return None,
            "HISTORY" => "history since a time",
            "SEARCH" => "search",
            "STATS" => "statistics",
            "DELETE" => "deletion of messages",
            "TOPIC" | "MODE" | "KICK" | "AWAY" | "READ" => {
                "topics, moderators, absence and read markers"
            }
            "RENAME" => "renaming of guests",
            "ACCOUNT" => "accounts; start all servers with --design raft",
            "SETTINGS" => "settings of the chat; give each server its flags",
            "MEMBER" => "voters",
            _ => "features for teams; start all servers with --design raft",
        })
    }
}

/// A server takes the sender from the session, so only CLIENT_JOIN needs one.
impl From<Request> for Message<Request> {
    fn from(request: Request) -> Self {
        Self::new("", request)
    }
}
