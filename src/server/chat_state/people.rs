//! PERSON: how an account is shown to others.

use super::rooms::Noted;
use super::{Denial, ReplicatedStorage};
use crate::domain::Message;
use crate::domain::content::{Naming, Role};

impl ReplicatedStorage {
    /// Applies a PERSON of the session `id`, or of an operator.
    pub(super) fn set_display_name(&mut self, entry: &Message, id: Option<&str>) -> Noted {
        let Ok(Naming { user, display_name }) = entry.content.parse() else { return Ok(false) };
        let user = user.as_deref().unwrap_or(&entry.sender_id);
        let role = id.map_or(Some(Role::Admin), |id| self.account_of(id).1);
        if role != Some(Role::Admin) && (role.is_none() || user != entry.sender_id) {
            return Err(Denial::NotAllowed);
        }
        let known = &mut self.accounts.get_mut(user).ok_or(Denial::NoAccount)?.display_name;
        Ok(std::mem::replace(known, display_name) != *known)
    }
}
