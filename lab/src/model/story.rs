//! A history as a value: the chat that it begins with, and what people, operators and faults then do.

use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::chat::deed::{Deed, Verb};
use super::chat::{Chat, Name, Role, Site};
use super::stranger::{Step, StepKind};
use super::upgrade::ReleaseStep;

/// The people who are there from the beginning. Their homes are the sites in turn.
pub(crate) const FOUNDERS: [(&str, Role); 5] = [
    ("ann", Role::Admin),
    ("bob", Role::Moderator),
    ("cem", Role::Member),
    ("dan", Role::Member),
    ("eve", Role::Restricted),
];
/// The people who may get an account later.
pub(crate) const NEWCOMERS: [&str; 2] = ["fay", "gus"];
/// The servers of each cluster.
pub(crate) const SERVERS: usize = 3;

/// What plays a history.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum, strum::Display,
)]
#[strum(serialize_all = "lowercase")]
pub(crate) enum Stage {
    /// One simulated cluster of raft
    Raft,
    /// One simulated cluster of sequencer
    Sequencer,
    /// Three simulated clusters, linked as sites
    Sites,
    /// Real processes, with their files and backups in a bucket; needs `weed`
    Torture,
    /// One simulated cluster of raft, in which a stranger has a session of an account
    Stranger,
    /// One simulated cluster whose clocks jump: raft for even seeds, sequencer for odd ones
    Clocks,
    /// One simulated cluster in which many messages share a timestamp: raft for even seeds, sequencer for odd ones
    Unread,
    /// The same with three sites
    #[strum(to_string = "unread-sites")]
    UnreadSites,
    /// Three simulated sites with rooms that are kept longer, through restores, an import and wrong clocks
    Retention,
}

impl Stage {
    pub(crate) fn sites(self) -> usize {
        if matches!(self, Self::Sites | Self::UnreadSites | Self::Retention) { 3 } else { 1 }
    }

    /// The chat before the first action.
    pub(crate) fn founded(self) -> Chat {
        let mut chat = Chat::default();
        for (at, (name, role)) in FOUNDERS.into_iter().enumerate() {
            chat.add_person(name, role, at % self.sites());
        }
        chat
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Story {
    pub(crate) stage: Stage,
    /// Decides the delays of a simulation.
    pub(crate) seed: u64,
    pub(crate) actions: Vec<Action>,
}

impl Story {
    /// With one action on each line.
    pub(crate) fn to_json(&self) -> String {
        let actions: Vec<String> =
            self.actions.iter().map(|it| format!("\n  {}", json!(it))).collect();
        format!(
            "{{\"stage\": {}, \"seed\": {}, \"actions\": [{}\n]}}\n",
            json!(self.stage),
            self.seed,
            actions.join(",")
        )
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum Action {
    Deed(Name, Deed),
    Event(Event),
    Theft(Step),
    Clock(super::clocks::Step),
    Reading(super::unread::Step),
    Keeping(super::retention::Step),
}

/// What an operator does, or what goes wrong.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, strum::EnumDiscriminants)]
#[strum_discriminants(name(EventKind), derive(strum::VariantArray, strum::IntoStaticStr))]
pub(crate) enum Event {
    AddAccount(Name, Site),
    Reconnect(Name),
    /// A fault within a cluster, which ends by itself. Its number chooses the server and the duration.
    Strike(Site, Mishap, u8),
    Cut(Site, Cut),
    /// Long enough for a link to count as down.
    Wait,
    Heal,
    BackUp(Site),
    /// All disks of the site return to their copies from its last backup.
    RollBack(Site),
    Restore(Site),
    Resume(Site),
    /// The site and its successor.
    RemoveSite(Site, Site),
    LoseSite(Site, Site),
    MovePerson(Name, Site),
    MoveRoom(String, Site),
    /// The clocks of all servers go on by a day, hour by hour, while a cut lasts.
    Day,
    /// Of the next three requests of this kind, the store refuses one, cuts one and stalls one.
    StoreFails(StoreRequest),
    /// The last backup is restored beside the chat, with its flags. The next deeds happen there.
    BeginTrial,
    EndTrial,
    /// `backups try` reports what the last backup has.
    TryRestore,
    /// All servers are lost. New ones are restored from the last backup, and take over the bucket.
    TakeOver,
    /// The team goes on in a new cluster, which has imported an export.
    Move,
    /// The operator of a site sets a setting to this value, or unsets it.
    Configure(Site, String, Option<String>),
    /// The operator of a site orders the end of the upgrade's trial.
    FinishUpgrade(Site),
    /// Only with `--upgrade-from`.
    Release(ReleaseStep),
}

#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::VariantArray, strum::Display,
)]
pub(crate) enum Mishap {
    #[strum(to_string = "a server crashes")]
    Crash,
    #[strum(to_string = "all servers crash")]
    PowerCut,
    #[strum(to_string = "a server stops and starts")]
    Stop,
    #[strum(to_string = "a server is paused")]
    Pause,
    #[strum(to_string = "a server loses its disk")]
    Wipe,
    #[strum(to_string = "a server gets an old copy of its disk")]
    OldCopy,
    #[strum(to_string = "a disk is full")]
    FullDisk,
    #[strum(to_string = "a clock is wrong")]
    WrongClock,
    #[strum(to_string = "the servers are partitioned")]
    Partition,
    #[strum(to_string = "a voter is removed and added again")]
    Replace,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Cut {
    FromAll,
    From(Site),
    /// Only what it sends to this site is held back.
    Towards(Site),
}

#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::VariantArray, strum::Display,
)]
#[strum(serialize_all = "lowercase")]
pub(crate) enum StoreRequest {
    Read,
    Write,
    Listing,
}

impl Action {
    /// Its row in the report.
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::Deed(_, deed) => Verb::from(deed).into(),
            Self::Event(event) => EventKind::from(event).into(),
            Self::Theft(step) => StepKind::from(step).into(),
            Self::Clock(step) => step.name(),
            Self::Reading(step) => super::unread::StepKind::from(step).into(),
            Self::Keeping(step) => super::retention::StepKind::from(step).into(),
        }
    }
}

impl fmt::Display for Deed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let un = |is_done: &bool| if *is_done { "" } else { "un" };
        let kind = |is_private: &bool| if *is_private { "private" } else { "public" };
        match self {
            Self::Post(place, new) => write!(f, "posts m{new} in {place}"),
            Self::PostByTitle(room, new) => write!(f, "posts m{new} to the title of {room}"),
            Self::Mention(room, new, whom) => write!(f, "posts m{new} with @{whom} in {room}"),
            Self::Upload(place, new) => write!(f, "posts m{new} with a file in {place}"),
            Self::Quote(place, new, old) => write!(f, "quotes m{old} with m{new} in {place}"),
            Self::ForwardCopy(place, new, old) => write!(f, "copies m{old} as m{new} to {place}"),
            Self::Reply(root, new) => write!(f, "replies to m{root} with m{new}"),
            Self::Edit(it, version) => write!(f, "edits m{it} to v{version}"),
            Self::Delete(it) => write!(f, "deletes m{it}"),
            Self::React(it, true) => write!(f, "reacts to m{it}"),
            Self::React(it, false) => write!(f, "takes the reaction to m{it} back"),
            Self::Pin(it, on) => write!(f, "{}pins m{it}", un(on)),
            Self::Save(it, on) => write!(f, "{}saves m{it}", un(on)),
            Self::MarkRead(place) => write!(f, "marks {place} as read"),
            Self::SetTimer(place, it) => write!(f, "sets the timer t{it} for {place}"),
            Self::RepeatTimer(number) => write!(f, "lets t{number} repeat"),
            Self::SetQuietWeek(version) => write!(f, "sets the quiet days v{version}"),
            Self::CancelTimer(it) => write!(f, "cancels t{it}"),
            Self::FireTimer(it, new) => write!(f, "makes t{it} due, as m{new}"),
            Self::SetGroup(members) => write!(f, "makes {members:?} the group"),
            Self::MentionGroup(room, new) => write!(f, "posts m{new} for the group in {room}"),
            Self::SetMeeting(version) => write!(f, "names the meeting service v{version}"),
            Self::SetLanguage(version) => write!(f, "chooses the language v{version}"),
            Self::SetStatus(version) => write!(f, "sets the status v{version}"),
            Self::SetTimedStatus(version, true) => write!(f, "sets v{version} as status for long"),
            Self::SetTimedStatus(version, false) => write!(f, "sets v{version} as status for 1 ms"),
            Self::PutInSection(room, section) => write!(f, "puts {room} in the section v{section}"),
            Self::PostLink(place, new, _) => write!(f, "posts m{new} with a link in {place}"),
            Self::PostBareLink(place, new) => {
                write!(f, "posts m{new} with a link, and no preview, in {place}")
            }
            Self::AddPreview(old, _) => write!(f, "adds the preview to m{old}"),
            Self::PostPoll(place, new) => write!(f, "starts the poll m{new} in {place}"),
            Self::Vote(poll, option) => write!(f, "votes for option {option} of m{poll}"),
            Self::ClosePoll(poll) => write!(f, "closes the poll m{poll}"),
            Self::DeleteRoom(room) => write!(f, "deletes the room {room}"),
            Self::EnablePreviews => write!(f, "turns on the previews of links"),
            Self::MakeRoom(room, private) => write!(f, "makes the {} room {room}", kind(private)),
            Self::Join(room) => write!(f, "joins {room}"),
            Self::Leave(room) => write!(f, "leaves {room}"),
            Self::Invite(room, whom) => write!(f, "invites {whom} to {room}"),
            Self::Uninvite(room, whom) => write!(f, "removes {whom} from {room}"),
            Self::Kick(room, whom) => write!(f, "kicks {whom} out of {room}"),
            Self::Promote(room, whom, true) => write!(f, "lets {whom} moderate {room}"),
            Self::Promote(room, whom, false) => write!(f, "demotes {whom} in {room}"),
            Self::Rename(room, title) => write!(f, "gives {room} the title {title}"),
            Self::Archive(room, on) => write!(f, "{}archives {room}", un(on)),
            Self::MakePrivate(room, private) => write!(f, "makes {room} {}", kind(private)),
            Self::SetRole(whom, role) => write!(f, "gives {whom} the role {role}"),
            Self::Disable(whom, true) => write!(f, "disables {whom}"),
            Self::Disable(whom, false) => write!(f, "enables {whom}"),
            Self::Erase(whom) => write!(f, "erases {whom}"),
            Self::InviteByMail(whom, it) => write!(f, "invites {whom} by mail to a{it}"),
            Self::RemoveAddress => write!(f, "removes the own address"),
            Self::RequireFactor(whom, true) => write!(f, "requires a second factor of {whom}"),
            Self::RequireFactor(whom, false) => write!(f, "requires no second factor of {whom}"),
            Self::AddEmoji(name, true) => write!(f, "adds the emoji {name}"),
            Self::AddEmoji(name, false) => write!(f, "removes the emoji {name}"),
        }
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let event = match self {
            Self::Deed(who, deed) => return write!(f, "{who} {deed}"),
            Self::Theft(step) => return write!(f, "{step}"),
            Self::Clock(step) => return write!(f, "{step}"),
            Self::Reading(step) => return write!(f, "{step}"),
            Self::Keeping(step) => return write!(f, "{step}"),
            Self::Event(event) => event,
        };
        match event {
            Event::AddAccount(name, site) => write!(f, "{name} gets an account at s{site}"),
            Event::Reconnect(name) => write!(f, "{name} connects again"),
            Event::Strike(site, mishap, _) => write!(f, "{mishap} at s{site}"),
            Event::Cut(site, Cut::FromAll) => write!(f, "s{site} is cut off"),
            Event::Cut(site, Cut::From(far)) => write!(f, "s{site} is cut from s{far}"),
            Event::Cut(site, Cut::Towards(far)) => write!(f, "s{far} hears nothing of s{site}"),
            Event::MovePerson(name, to) | Event::MoveRoom(name, to) => {
                write!(f, "{name} moves to s{to}")
            }
            Event::Day => write!(f, "a day passes"),
            Event::Wait => write!(f, "some time passes"),
            Event::Heal => write!(f, "the cut heals"),
            Event::BackUp(site) => write!(f, "s{site} is backed up"),
            Event::RollBack(site) => write!(f, "s{site} returns to that copy of its disks"),
            Event::Restore(site) => write!(f, "s{site} is restored from its backup"),
            Event::Resume(site) => write!(f, "s{site} is resumed"),
            Event::RemoveSite(site, next) => {
                write!(f, "s{site} is removed, and s{next} takes over")
            }
            Event::LoseSite(site, next) => write!(f, "s{site} is lost, and s{next} takes over"),
            Event::StoreFails(request) => write!(f, "the store will fail three {request}s"),
            Event::BeginTrial => write!(f, "the backup is tried beside the chat, and there:"),
            Event::EndTrial => write!(f, "the rehearsal ends"),
            Event::TryRestore => write!(f, "the backup is tried with one command"),
            Event::TakeOver => write!(f, "the chat is lost, and its restored backup takes over"),
            Event::Configure(site, name, Some(value)) => {
                write!(f, "{name} is set to {value} at s{site}")
            }
            Event::Configure(site, name, None) => write!(f, "{name} is unset at s{site}"),
            Event::FinishUpgrade(site) => write!(f, "the upgrade is finished at s{site}"),
            Event::Release(step) => write!(f, "{step}"),
            Event::Move => write!(f, "the chat is exported, and imported into a new cluster"),
        }
    }
}
