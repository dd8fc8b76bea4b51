//! TEAM: the name, language, emoji, groups and meeting service of the team, and the invitations with which many people make their own accounts.
//!
//! A use is counted when the login is applied. So of two people who take the last one at two servers, one is refused.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::People;
use crate::domain::checked::NUMBER_MAX;
use crate::domain::emoji::LOGO;
use crate::domain::mentions::{CHANNEL, HERE};
use crate::domain::{Index, TokenId};
use crate::protocol::Message;
use crate::protocol::content::Role;
use crate::protocol::content::audit::{Act, Record};
use crate::protocol::content::bots::BotCommands;
use crate::protocol::content::home::{Groups, OpenInvitation, TeamChange};
use crate::server::chat_state::messages::posting::OPERATOR;
use crate::server::chat_state::upgrade::RulesVersion::V0_10;
use crate::server::chat_state::upgrade::RulesVersion::{V0_5, V0_8};
use crate::server::chat_state::{Denial, Noted, PeopleEditor};

/// The most invitations that are open at once.
pub(crate) const INVITATIONS_MAX: usize = 20;

/// What belongs to no account.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Team {
    name: String,
    invitations: BTreeMap<TokenId, OpenInvitation>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) groups: Groups,
    #[serde(skip_serializing_if = "String::is_empty")]
    meeting: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    language: String,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    link_previews: bool,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) commands: BotCommands,
}

impl People {
    pub(crate) fn name_team(&mut self, name: String) {
        self.team.name = name;
    }

    /// The address of the meeting service; empty if there is none.
    pub(crate) fn meeting(&self) -> &str {
        &self.team.meeting
    }

    pub(crate) fn set_meeting(&mut self, url: String) {
        self.team.meeting = url;
    }

    /// The tag of the team's language; empty if it has none.
    pub(crate) fn team_language(&self) -> &str {
        &self.team.language
    }

    pub(crate) fn set_team_language(&mut self, tag: String) {
        self.team.language = tag;
    }

    /// Whether an admin has turned previews of links on.
    pub(crate) fn has_link_previews(&self) -> bool {
        self.team.link_previews
    }

    /// Ends the invitations that `user` has made, unless it could make them now.
    pub(super) fn end_invitations_of(&mut self, user: &str) {
        if self.active_role(user) != Some(Role::Admin) {
            self.team.invitations.retain(|_, it| it.by.as_deref() != Some(user));
        }
    }

    /// Empty if the team has none.
    pub(crate) fn team_name(&self) -> &str {
        &self.team.name
    }

    /// The invitations that can be used at the log time `now_ms`.
    pub(crate) fn open_invitations(&self, now_ms: u64) -> BTreeMap<TokenId, OpenInvitation> {
        let mut open = self.team.invitations.clone();
        open.retain(|_, it| it.used < it.uses && now_ms < it.expires_ms);
        open
    }

    /// Whether a newcomer may choose `name`. With that of a removed account, it would seem to have written the old messages.
    pub(crate) fn is_for_newcomers(&self, name: &str) -> bool {
        let is_reserved = self.now.has_rules(V0_10) && [CHANNEL, HERE, OPERATOR].contains(&name);
        !is_reserved
            && !self.knows_account(name)
            && !self.is_erasing(name)
            && self.group(name).is_none()
    }

    /// Counts a use of the invitation `id` by `user`. Returns false if it is none that `user` can use.
    pub(super) fn use_open_invitation(&mut self, user: &str, id: &TokenId) -> bool {
        let is_usable =
            self.is_for_newcomers(user) && self.open_invitations(self.now.ms).contains_key(id);
        self.team.invitations.entry(*id).and_modify(|it| it.used += u32::from(is_usable));
        is_usable
    }
}

impl PeopleEditor<'_> {
    /// Makes the upload `file` of `user` the emoji `name`, or removes the emoji. Returns the act for the audit trail.
    fn change_emoji(&mut self, user: &str, name: &str, file: Index) -> Result<Record, Denial> {
        if file == 0 {
            self.files.set_emoji(name, 0);
        } else {
            self.files.add_emoji(self.people, user, name, file)?;
        }
        Ok(match file {
            _ if name == LOGO => Act::ChangedTeamLogo.into(),
            0 => Act::RemovedEmoji.with(&[("emoji", &format!(":{name}:"))]),
            _ => Act::AddedEmoji.with(&[("emoji", &format!(":{name}:"))]),
        })
    }

    /// Applies a TEAM of the session `id`.
    pub(crate) fn change_team(&mut self, entry: &Message, change: TeamChange, id: &str) -> Noted {
        if change.needs_migration() && !self.now.has_rules(V0_5)
            || change.needs_rules_0_8() && !self.now.has_rules(V0_8)
        {
            return Ok(false);
        }
        self.people.must_be(Role::Admin, id)?;
        self.people.team.invitations = self.people.open_invitations(self.now.removal_ms());
        let invitations = &mut self.people.team.invitations;
        let act = match change {
            TeamChange::Name { name } => {
                self.people.name_team(name);
                Act::NamedTeam.into()
            }
            TeamChange::Emoji { name, file } => self.change_emoji(&entry.sender_id, &name, file)?,
            TeamChange::Logo { file } => self.change_emoji(&entry.sender_id, LOGO, file)?,
            TeamChange::Group { name, members } => {
                let count = members.len();
                self.people.change_group(&name, members)?;
                if count == 0 {
                    Act::RemovedGroup.with(&[("group", &format!("@{name}"))])
                } else {
                    Act::SetMembersGroup.with(&[("group", &format!("@{name}")), ("number", &count)])
                }
            }
            TeamChange::Meeting { url } => {
                let act = if url.is_empty() {
                    Act::RemovedMeetingService.into()
                } else {
                    Act::NamedMeetingService.with(&[("url", &url)])
                };
                self.people.set_meeting(url);
                act
            }
            TeamChange::Language { language } => {
                self.people.set_team_language(language);
                Act::ChangedTeamLanguage.into()
            }
            TeamChange::LinkPreviews { enabled } => {
                self.people.team.link_previews = enabled;
                if enabled { Act::TurnedPreviewsLinksOn } else { Act::TurnedPreviewsLinksOff }
                    .into()
            }
            TeamChange::Command { name, command } => {
                let bot = command.bot.clone();
                let act = self.people.set_command(name, command)?;
                self.note(act, &bot);
                return Ok(true);
            }
            TeamChange::Revoke { id } => {
                invitations.remove(&id);
                Act::RevokedInvitationForMany.into()
            }
            TeamChange::Invite { .. } if invitations.len() >= INVITATIONS_MAX => {
                return Err(Denial::TooManyInvitations);
            }
            TeamChange::Invite { id, lasts_ms, uses } => {
                let expires_ms = self.now.ms.saturating_add(lasts_ms).min(NUMBER_MAX);
                let by = self.now.has_rules(V0_5).then(|| entry.sender_id.clone());
                invitations.entry(id).or_insert(OpenInvitation { expires_ms, uses, used: 0, by });
                Act::MadeInvitationForMany.with(&[("number", &uses)])
            }
        };
        self.note(act, "");
        Ok(true)
    }
}
