//! What a person can do in the chat.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Chat, Name, Number, Place, Role};

/// A `bool` says whether something is done or taken back.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, strum::EnumDiscriminants)]
#[strum_discriminants(name(Verb), derive(strum::VariantArray, strum::IntoStaticStr))]
pub(crate) enum Deed {
    Post(Place, Number),
    /// Names the room by its present title, and not by its id.
    PostByTitle(Place, Number),
    Mention(Place, Number, Name),
    Upload(Place, Number),
    /// The place, the new message, and the quoted one.
    Quote(Place, Number, Number),
    /// The same for a forwarded copy of a message with a file.
    ForwardCopy(Place, Number, Number),
    /// A message with a link and its preview, and whether the preview has a picture.
    PostLink(Place, Number, bool),
    /// A message with a link, sent before its preview was there.
    PostBareLink(Place, Number),
    /// Adds the preview to such a message. The `bool` is as for `PostLink`.
    AddPreview(Number, bool),
    EnablePreviews,
    PostPoll(Place, Number),
    /// The poll, and the option.
    Vote(Number, usize),
    ClosePoll(Number),
    /// The root, and the new message.
    Reply(Number, Number),
    /// The message, and its new version.
    Edit(Number, Number),
    Delete(Number),
    React(Number, bool),
    Pin(Number, bool),
    Save(Number, bool),
    MarkRead(Place),
    SetStatus(Number),
    /// Whether the end is far away. Otherwise the status ends at once.
    SetTimedStatus(Number, bool),
    /// The room, and the section.
    PutInSection(Place, Number),
    SetTimer(Place, Number),
    CancelTimer(Number),
    /// Lets the timer repeat each month.
    RepeatTimer(Number),
    /// The timer, and the message that it becomes.
    FireTimer(Number, Number),
    SetGroup(BTreeSet<Name>),
    MentionGroup(Place, Number),
    SetMeeting(Number),
    /// Whether the new room is private.
    MakeRoom(Place, bool),
    Join(Place),
    Leave(Place),
    Invite(Place, Name),
    Uninvite(Place, Name),
    Kick(Place, Name),
    Promote(Place, Name, bool),
    Rename(Place, String),
    Archive(Place, bool),
    MakePrivate(Place, bool),
    DeleteRoom(Place),
    SetRole(Name, Role),
    Disable(Name, bool),
    Erase(Name),
    /// With the number of the address.
    InviteByMail(Name, Number),
    RemoveAddress,
    SetLanguage(Number),
    SetQuietWeek(Number),
    RequireFactor(Name, bool),
    AddEmoji(Name, bool),
}

impl Verb {
    /// Whether the deed follows the model only after the upgrade to 0.10 is finished.
    pub(crate) fn needs_upgrade(self) -> bool {
        matches!(self, Self::Vote | Self::ClosePoll | Self::DeleteRoom)
    }
}

impl Deed {
    pub(crate) fn changes_account(&self) -> bool {
        matches!(self, Self::SetRole(..) | Self::Disable(..) | Self::Erase(_))
    }

    /// The earlier message that it is about.
    pub(crate) fn target(&self) -> Option<Number> {
        use Deed::{Delete, Edit, Pin, React, Reply, Save};
        match self {
            Reply(it, _) | Edit(it, _) | Delete(it) | React(it, _) | Pin(it, _) | Save(it, _) => {
                Some(*it)
            }
            Self::AddPreview(linked, _) => Some(*linked),
            Self::Vote(poll, _) | Self::ClosePoll(poll) => Some(*poll),
            Self::Quote(.., quoted) | Self::ForwardCopy(.., quoted) => Some(*quoted),
            _ => None,
        }
    }

    /// The message that it adds.
    pub(crate) fn new_message(&self) -> Option<Number> {
        use Deed::{Mention, Post, PostByTitle, Reply, Upload};
        match self {
            Post(_, it)
            | PostByTitle(_, it)
            | Mention(_, it, _)
            | Upload(_, it)
            | Reply(_, it)
            | Self::Quote(_, it, _)
            | Self::ForwardCopy(_, it, _)
            | Self::PostLink(_, it, _)
            | Self::PostBareLink(_, it)
            | Self::PostPoll(_, it)
            | Self::FireTimer(_, it)
            | Self::MentionGroup(_, it) => Some(*it),
            _ => None,
        }
    }

    /// The other person whom it is about.
    pub(crate) fn whom(&self) -> Option<&Name> {
        use Deed::{Disable, Erase, Invite, Kick, Mention, Promote, SetRole, Uninvite};
        match self {
            Mention(_, _, it)
            | Invite(_, it)
            | Uninvite(_, it)
            | Kick(_, it)
            | Promote(_, it, _)
            | SetRole(it, _)
            | Disable(it, _)
            | Self::InviteByMail(it, _)
            | Self::RequireFactor(it, _)
            | Erase(it) => Some(it),
            _ => None,
        }
    }

    /// The room or conversation in which it is done.
    pub(crate) fn place<'a>(&'a self, chat: &'a Chat) -> Option<&'a Place> {
        match self {
            Self::Post(it, _)
            | Self::PostByTitle(it, _)
            | Self::Mention(it, ..)
            | Self::Upload(it, _)
            | Self::Quote(it, ..)
            | Self::ForwardCopy(it, ..)
            | Self::PostLink(it, ..)
            | Self::PostBareLink(it, _)
            | Self::PostPoll(it, _)
            | Self::DeleteRoom(it)
            | Self::PutInSection(it, _)
            | Self::MarkRead(it)
            | Self::SetTimer(it, _)
            | Self::MentionGroup(it, _)
            | Self::Join(it)
            | Self::Leave(it)
            | Self::Invite(it, _)
            | Self::Uninvite(it, _)
            | Self::Kick(it, _)
            | Self::Promote(it, ..)
            | Self::Rename(it, _)
            | Self::Archive(it, _)
            | Self::MakePrivate(it, _) => Some(it),
            _ => Some(&chat.messages.get(&self.target()?)?.place),
        }
    }

    /// Whether it changes only messages, marks or a profile, and nobody's rights.
    pub(crate) fn is_talk(&self) -> bool {
        self.new_message().or(self.target()).is_some()
            || matches!(
                self,
                Self::MarkRead(_)
                    | Self::SetStatus(_)
                    | Self::SetLanguage(_)
                    | Self::SetTimedStatus(..)
                    | Self::PutInSection(..)
                    | Self::SetTimer(..)
                    | Self::CancelTimer(_)
                    | Self::RepeatTimer(_)
                    | Self::SetQuietWeek(_)
            )
    }

    /// Taking a right away is never dropped for another change.
    pub(crate) fn takes_a_right(&self) -> bool {
        use Deed::{Disable, Erase, Kick, MakePrivate, Promote, SetRole, Uninvite};
        matches!(self, Uninvite(..) | Kick(..) | Promote(.., false) | MakePrivate(_, true))
            || matches!(self, SetRole(_, Role::Restricted) | Disable(_, true) | Erase(_))
            || matches!(self, Self::DeleteRoom(_))
    }
}
