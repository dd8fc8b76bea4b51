//! Applies the entries of the [types for teams](TeamType), each once.
//!
//! Version 0.2 lacks the state that they change, and derives none of it from a CHAT. So all that begins at one entry on every server: with
//! the first [conversion](super::messages), which the leader appends before the first entry that needs it.

use super::rooms::Noted;
use super::{Applied, Refusal, ReplicatedStorage};
use crate::domain::content::{Naming, Role};
use crate::domain::{Index, Message, TeamType};

impl ReplicatedStorage {
    /// Whether the state has details of messages, and the rooms of accounts.
    pub(crate) fn has_teams(&self) -> bool {
        self.messages.has_shared_blocks()
    }

    /// Applies `entry` at `seq`, which has this type. The `match` has no default, so a new type does not compile until it stands here.
    pub(super) fn dispatch_team(
        &mut self,
        team_type: TeamType,
        entry: &Message,
        seq: Index,
    ) -> Applied {
        use TeamType as T;
        // An operator has no name, and no session.
        let id = entry.session.as_deref().filter(|_| !entry.sender_id.is_empty());
        if let Some(applied) = id.and_then(|id| self.unless_new(entry, id)) {
            return applied;
        }
        let noted = match (team_type, id) {
            _ if !self.has_teams() => Err(Refusal::NotAllowed),
            (T::Upgrade, _) => Ok(!std::mem::replace(&mut self.is_upgraded, true)),
            (T::Person, _) => self.set_display_name(entry, id),
            (T::Push, _) => self.apply_push(entry, id),
            (T::Import, None) => return self.import(entry, seq),
            (T::FileSynced, None) => Ok(self.note_synced(entry)),
            (_, None) | (T::FileSynced | T::Import, _) => Err(Refusal::NotAllowed),
            (T::Edit, Some(id)) => self.edit(entry, seq, id),
            (T::React, Some(id)) => self.react(entry, seq, id),
            (T::ReadThread, _) => Ok(self.read_thread(entry)),
            (T::Follow, Some(id)) => self.follow(entry, seq, id),
            (T::Create, Some(id)) => self.create(entry, seq, id),
            (T::Invite, Some(id)) => self.invite(entry, id),
            (T::Upload, _) => self.reserve(entry, seq),
            (T::CancelUpload, _) => self.cancel_upload(entry),
            // Notices and questions, which are never appended.
            (
                T::Update | T::Typing | T::Thread | T::Rooms | T::Inbox | T::People | T::Download,
                _,
            ) => {
                return Applied::Nothing;
            }
        };
        if let Some(id) = id.filter(|_| noted.is_ok()) {
            self.remember(entry, id);
        }
        noted.map_or_else(Applied::Refused, |is_news| {
            if is_news { Applied::Noted } else { Applied::Duplicate }
        })
    }

    /// Applies a PERSON of the session `id`, or of an operator.
    fn set_display_name(&mut self, entry: &Message, id: Option<&str>) -> Noted {
        let Ok(Naming { user, display_name }) = entry.content.parse() else { return Ok(false) };
        let user = user.as_deref().unwrap_or(&entry.sender_id);
        let role = id.map_or(Some(Role::Admin), |id| self.account_of(id).1);
        if role != Some(Role::Admin) && (role.is_none() || user != entry.sender_id) {
            return Err(Refusal::NotAllowed);
        }
        let known = &mut self.accounts.get_mut(user).ok_or(Refusal::NoAccount)?.display_name;
        Ok(std::mem::replace(known, display_name) != *known)
    }
}
