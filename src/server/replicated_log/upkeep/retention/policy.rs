//! The one decision of what retention deletes. The leader's deletions, the counts that an operator confirms, and an import's report all
//! ask [`Policy::rule`].
//!
//! | the room | what deletes its messages |
//! |---|---|
//! | has its home at another site | only that site, which sends its deletions |
//! | has [brought its retention](crate::server::chat_state::retention) from another site | that retention |
//! | is kept longer by any member | its own age |
//! | any other | `retain`, and its own age if it has one |
//!
//! Promise: if two rules disagree, the longer one counts. If a rule cannot be applied, `retain` deletes nothing, and `explain` says why.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::domain::{Index, RoomId};
use crate::protocol::content::settings::Values;
use crate::server::chat_state::retention::{Retention, Retentions};
use crate::server::chat_state::store::{End, MessageStore, Read};
use crate::server::core::Core;
use crate::server::planted::ChatFault;
use crate::server::replicated_log::queries::names::exists;
use crate::server::replicated_log::settings::{Rules, keepers};
use crate::server::replicated_log::{LogEngine, sites};
use crate::server::settings::Retain;

/// The rules of all members, for one set of the chat's settings.
pub(crate) struct Policy<'a> {
    pub(super) engine: &'a LogEngine,
    pub(super) members: Vec<Rules>,
    pub(super) brought: &'a Retentions,
    /// Why `retain` deletes nothing, as a clause with its remedy.
    pub(crate) hold: Option<String>,
}

/// What deletes the messages of one room. With the default, nothing does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct RoomRule {
    pub(super) follows_retain: bool,
    pub(super) own_age: Option<Duration>,
}

impl<'a> Policy<'a> {
    /// The policy in force.
    pub(crate) fn current(engine: &'a LogEngine, core: &Core) -> Self {
        let values = &engine.services.settings.values;
        let mut policy = Self::planned(engine, core, values, &engine.storage.settings.retentions);
        let is_unknown = |room_id: &&str| {
            !exists(engine, core, room_id) && sites::other_home(engine, room_id).is_none()
        };
        let unknown = policy.members.iter().flat_map(Rules::spared_rooms).find(is_unknown);
        let is_unreadable = values
            .get("retain-room")
            .is_some_and(|list| Rules::default().set("retain-room", &list.0).is_err());
        policy.hold = match unknown {
            _ if is_unreadable => Some("the stored retain-room is not valid; set it again".into()),
            Some(room_id) => Some(format!(
                "retain-room protects {room_id}, and no room has that id; set retain-room {room_id}=default, \
                 and set it for the room that you mean"
            )),
            None => None,
        };
        policy
    }

    /// The policy if the chat had these `values`, and no rule held `retain` back. A hold may end without a command.
    pub(crate) fn planned(
        engine: &'a LogEngine,
        core: &Core,
        values: &Values,
        brought: &'a Retentions,
    ) -> Self {
        Self { engine, members: keepers(engine, core, values), brought, hold: None }
    }

    /// See the module.
    pub(super) fn rule(&self, room_id: &str) -> RoomRule {
        if sites::other_home(self.engine, room_id).is_some()
            && !ChatFault::MirrorRetains.is_planted()
        {
            return RoomRule::default();
        }
        if let Some(brought) = self.brought.get(room_id) {
            let own_age = brought.age_ms.map(Duration::from_millis);
            return RoomRule { follows_retain: false, own_age };
        }
        let is_named = self.named_rooms().any(|named| named == room_id);
        let is_spared = self.members.iter().any(|rules| rules.spares(room_id));
        let age_ms = is_named.then(|| self.by_settings(room_id).age_ms).flatten();
        RoomRule {
            follows_retain: self.hold.is_none() && !is_spared,
            own_age: age_ms.map(Duration::from_millis),
        }
    }

    fn named_rooms(&self) -> impl Iterator<Item = &str> {
        self.members.iter().flat_map(|rules| &rules.retain_rooms).map(|named| &*named.room_id)
    }

    /// The rule of each room that a setting names, or that has brought its retention.
    pub(super) fn exceptions(&self) -> BTreeMap<RoomId, RoomRule> {
        let rooms: BTreeSet<&str> =
            self.named_rooms().chain(self.brought.keys().map(RoomId::as_str)).collect();
        rooms.into_iter().map(|room_id| (room_id.into(), self.rule(room_id))).collect()
    }

    /// What this site's settings keep of `room_id`: the most that a member does.
    pub(crate) fn by_settings(&self, room_id: &str) -> Retention {
        let age_ms = |rules: &Rules| u64::try_from(rules.age_in(room_id)?.as_millis()).ok();
        let bytes = |rules: &Rules| match rules.retain {
            Retain::Bytes(bytes) if !rules.spares(room_id) => Some(bytes),
            _ => None,
        };
        let members = || self.members.iter();
        Retention {
            age_ms: members().try_fold(0, |most, rules| Some(age_ms(rules)?.max(most))),
            site_bytes: members().try_fold(0, |most, rules| Some(bytes(rules)?.max(most))),
        }
    }

    /// The age at which `retain` drops messages, in milliseconds.
    pub(super) fn age_of_chat(&self) -> Option<u64> {
        self.by_settings("").age_ms
    }

    /// The last index of `room_id` whose message has been at this site since before `ms`. An imported message has an earlier timestamp.
    pub(super) fn last_stored_before(&self, room_id: &str, ms: u64) -> Read<Index> {
        let storage = &self.engine.storage;
        let by_log = storage.messages.history().oldest(End::BeforeMs(ms)).up_to;
        if storage.imports.last_before(ms) > by_log && !ChatFault::ImportIsOld.is_planted() {
            return Ok(by_log);
        }
        storage.messages.history().last_before(room_id, ms)
    }
}
