//! [`Event`]: all that a server sends to a client or an operator.

mod decode;

use std::fmt;

use serde::{Deserialize, Serialize};
use strum::{IntoStaticStr, VariantNames};

use super::content::audit::AuditPage;
use super::content::bots::{CommandStep, EventPage, Located};
use super::content::certificate::CertificateRequest;
use super::content::enrolment::Enrolment;
use super::content::home::HomeAnswer;
use super::content::import::{Appended, FoundPost, StoredPosts, Survey};
use super::content::link_preview::PreviewAnswer;
use super::content::login::LoginAnswer;
use super::content::mail::MailAnswer;
use super::content::membership::{Hints, Resumed};
use super::content::operation::Ordered;
use super::content::plan::PlanAnswer;
use super::content::quotation::Quotation;
use super::content::reach::Reach;
use super::content::resolve::Resolved;
use super::content::settings::SettingsAnswer;
use super::content::sites::Waiting;
use super::content::timer::{NextTimes, TimerList};
use super::content::webhook::Listed;
use super::content::{
    AccountContent, Away, ClusterStatus, Devices, DiscoveryContent, Entrant, FilePath, HistoryPage,
    InboxPage, Joined, Kick, Leave, MemberContent, Mode, People, Push, ReadPosition, Rename,
    RoomList, SearchPage, ServersChanged, Statistics, TopicChange, Typing, Update, Users, Welcome,
};
use super::entry::accounts::Own;
use super::sites::orders;
use super::{Body, Post, Refusal};
use crate::domain::UserId;

/// An answer, which repeats the id of its request, or a notice. Its `type` is the name of the variant, unless the variant names another one.
#[derive(Clone, Serialize, IntoStaticStr, VariantNames)]
#[serde(untagged)]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
#[expect(private_interfaces, reason = "other crates need only some variants")]
pub enum Event {
    /// The request was carried out.
    Ack,
    /// The request was refused, or the connection ends.
    Error(Refusal),
    /// The request waits for another site.
    #[strum(serialize = "SITE")]
    Waiting(Waiting),
    /// Answers CLIENT_JOIN.
    #[strum(serialize = "ACK")]
    Welcome(Box<Welcome>),
    /// Answers JOIN_ROOM.
    #[strum(serialize = "ACK")]
    Joined(Box<Joined>),
    /// The rooms that a session has resumed.
    Resume(Resumed),
    /// Asks for a sign of life.
    Heartbeat,

    /// A message of a room.
    Chat(Post),
    /// The details of a message.
    Update(Box<Update>),
    /// A message was deleted.
    Delete,
    /// A member is typing.
    Typing(Typing),
    /// To a bot: a person has used its command. To that person: the bot's reply.
    Command(CommandStep),
    /// A user has entered a room.
    JoinRoom(Option<Entrant>),
    /// A user has left a room.
    LeaveRoom(Option<Leave>),
    /// A member has set the topic.
    Topic(TopicChange),
    /// The rules of a room have changed.
    Mode(Mode),
    /// A moderator has removed a user.
    Kick(Kick),
    /// A user is away, or is back.
    Away(Away),
    /// The user has read a room, perhaps in another session.
    Read(ReadPosition),
    /// A guest has another name.
    Rename(Rename),
    /// The users who are connected: an answer, or a notice of a change.
    Users(Users),
    /// Which people are online: an answer, or a notice of changes.
    Presence(Hints),

    /// The answer to ROOMS has changed.
    #[strum(serialize = "ROOMS")]
    RoomsChanged,
    /// The answer to PEOPLE has changed, for these accounts or for any.
    #[strum(serialize = "PEOPLE")]
    PeopleChanged(Option<ChangedPeople>),
    /// The answer to HOME has changed.
    #[strum(serialize = "HOME")]
    HomeChanged,
    /// The answer to EVENTS has changed.
    #[strum(serialize = "EVENTS")]
    MoreEvents,
    /// A server has failed, returned, or was upgraded.
    #[strum(serialize = "STATUS")]
    ServersChanged(ServersChanged),

    /// A page of a room's history.
    History(HistoryPage),
    /// A page of a thread, or the roots of followed threads.
    Thread(HistoryPage),
    /// A page of pinned or saved messages.
    Marked(HistoryPage),
    /// A page of found messages.
    Search(SearchPage),
    /// A page of the inbox.
    Inbox(InboxPage),
    /// What a message quotes.
    Quotation(Quotation),
    /// What has happened in an account's rooms.
    Events(EventPage),
    /// Where to send a file.
    Upload(FilePath),
    /// Where to get a file.
    Download(FilePath),
    /// The card of a link, or a piece of its picture.
    LinkPreview(PreviewAnswer),
    /// A page of the account's rooms.
    Rooms(RoomList),
    /// A page of the rooms that the account may know.
    Directory(RoomList),
    /// A page of a room's members, or of found people.
    Roster(People),
    /// A page of accounts.
    People(People),
    /// What MARK, PROFILE and TEAM have set.
    Home(Box<HomeAnswer>),
    /// What some names mean.
    #[strum(serialize = "RESOLVE")]
    Resolved(Resolved),
    /// Whom the mentions of a text reach.
    #[strum(serialize = "RESOLVE")]
    Reach(Reach),
    /// The message of a moment.
    #[strum(serialize = "RESOLVE")]
    Located(Located),
    /// The account's reminders and later messages.
    #[strum(serialize = "TIMER")]
    Timers(TimerList),
    /// When a repetition would fire.
    #[strum(serialize = "TIMER")]
    NextTimes(NextTimes),
    /// The key for subscriptions.
    Push(Push),
    /// The account's address, and the state of its mails.
    Mail(Box<MailAnswer>),
    /// Answers LOGIN.
    Login(LoginAnswer),
    /// A change of an account is made.
    Account(AccountContent),
    /// A page of accounts, for an admin.
    #[strum(serialize = "ACCOUNT")]
    Accounts(Listed),
    /// The devices of the own account.
    #[strum(serialize = "ACCOUNT")]
    Devices(Devices),
    /// The name and the role of the own account.
    #[strum(serialize = "ACCOUNT")]
    Own(Own),
    /// Statistics of the stored data.
    Stats(Statistics),
    /// The state of the cluster.
    Status(Box<ClusterStatus>),
    /// The live servers.
    Discovery(DiscoveryContent),

    /// A page of the audit trail.
    Audit(AuditPage),
    /// The upgrade is finished.
    FinishUpgrade,
    /// What earlier imports have added.
    #[strum(serialize = "IMPORT")]
    Survey(Survey),
    /// The imported messages of a room.
    #[strum(serialize = "ACK")]
    StoredPosts(StoredPosts),
    /// One imported message.
    #[strum(serialize = "ACK")]
    FoundPost(FoundPost),
    /// The changes of imported messages are in the log.
    #[strum(serialize = "ACK")]
    Appended(Appended),
    /// Where to send an imported file.
    #[strum(serialize = "ACK")]
    ImportPath(FilePath),
    /// The members of the cluster.
    Member(MemberContent),
    /// A token is made, or a new server is admitted.
    Enrol(Enrolment),
    /// The request about certificates is in the log.
    Certificate(CertificateRequest),
    /// The settings, or the consequences of a change.
    Settings(Box<SettingsAnswer>),
    /// The sites.
    #[strum(serialize = "SITE")]
    Sites(Box<orders::Listing>),
    /// What a move between sites would take along.
    #[strum(serialize = "SITE")]
    Stock(orders::Stock),
    /// How far a job is.
    #[strum(serialize = "STATUS")]
    Ordered(Ordered),
    /// The consequences of a command.
    #[strum(serialize = "STATUS")]
    Plan(PlanAnswer),
}

impl Event {
    /// The messages of a page of a room's history, of a thread or of a list of marks.
    pub(crate) fn messages(&self) -> &[super::Message] {
        match self {
            Self::History(page) | Self::Thread(page) | Self::Marked(page) => &page.messages,
            _ => &[],
        }
    }

    /// About the length of its JSON, in bytes. The parts of a page are not serialised for this.
    pub(crate) fn approximate_bytes(&self) -> usize {
        let of_message =
            |said: &super::Message| super::ENVELOPE_BYTES / 2 + said.content.text().len();
        match (self, self.messages()) {
            (Self::Update(_), _) => 0,
            (_, []) => self.bytes(),
            (_, messages) => messages.iter().map(of_message).sum(),
        }
    }
}

impl Body for Event {
    fn type_name(&self) -> &'static str {
        self.into()
    }
}

/// Shows only the type, so that no log has a private text or a secret.
impl fmt::Debug for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.type_name())
    }
}

/// The accounts whose names, roles or pictures have changed.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct ChangedPeople {
    pub(crate) changed: Vec<UserId>,
}

/// A type of notice that a client gets only if its CLIENT_JOIN accepts it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub(crate) enum OptIn {
    Update,
    Typing,
    Command,
    Presence,
    Rooms,
    People,
    Home,
    Status,
    Site,
    /// A type of a later version, or one that every client gets.
    #[serde(other)]
    Other,
}

impl Event {
    /// What a client must have accepted to get this notice. `None` if every client gets it.
    pub(crate) fn opt_in(&self) -> Option<OptIn> {
        Some(match self {
            Self::Update(_) => OptIn::Update,
            Self::Typing(_) => OptIn::Typing,
            Self::Command(_) => OptIn::Command,
            Self::Presence(_) => OptIn::Presence,
            Self::RoomsChanged => OptIn::Rooms,
            Self::PeopleChanged(_) => OptIn::People,
            Self::HomeChanged => OptIn::Home,
            Self::ServersChanged(_) => OptIn::Status,
            Self::Waiting(_) => OptIn::Site,
            _ => return None,
        })
    }
}

/// The content of an answer.
pub(crate) trait FromEvent: Sized {
    /// `None` if `event` has another content.
    fn from_event(event: Event) -> Option<Self>;
}

/// An answer without a content.
impl FromEvent for () {
    fn from_event(event: Event) -> Option<Self> {
        matches!(event, Event::Ack | Event::FinishUpgrade).then_some(())
    }
}

/// The answer to the import of a file has no path if the reservation is gone.
impl FromEvent for Option<FilePath> {
    fn from_event(event: Event) -> Option<Self> {
        if matches!(event, Event::Ack) { Some(None) } else { FilePath::from_event(event).map(Some) }
    }
}

/// Lets each content be taken out of the variants that have it.
macro_rules! answers {
    ($($content:ty: $($variant:ident),+;)*) => {
        $(impl FromEvent for $content {
            #[allow(clippy::useless_conversion, reason = "only some contents are boxed")]
            fn from_event(event: Event) -> Option<Self> {
                match event {
                    $(Event::$variant(content))|+ => Some(*Box::<Self>::from(content)),
                    _ => None,
                }
            }
        })*
    };
}

answers! {
    Welcome: Welcome;
    Joined: Joined;
    Resumed: Resume;
    Users: Users;
    Hints: Presence;
    HistoryPage: History, Thread, Marked;
    SearchPage: Search;
    InboxPage: Inbox;
    Quotation: Quotation;
    EventPage: Events;
    FilePath: Upload, Download, ImportPath;
    PreviewAnswer: LinkPreview;
    RoomList: Rooms, Directory;
    People: Roster, People;
    HomeAnswer: Home;
    Resolved: Resolved;
    Reach: Reach;
    Located: Located;
    TimerList: Timers;
    NextTimes: NextTimes;
    Push: Push;
    MailAnswer: Mail;
    LoginAnswer: Login;
    AccountContent: Account;
    Listed: Accounts;
    Devices: Devices;
    Own: Own;
    Statistics: Stats;
    ClusterStatus: Status;
    DiscoveryContent: Discovery;
    AuditPage: Audit;
    Survey: Survey;
    StoredPosts: StoredPosts;
    FoundPost: FoundPost;
    Appended: Appended;
    MemberContent: Member;
    Enrolment: Enrol;
    CertificateRequest: Certificate;
    SettingsAnswer: Settings;
    orders::Listing: Sites;
    orders::Stock: Stock;
    Ordered: Ordered;
    PlanAnswer: Plan;
}
