//! What stands for the state of sites in a program that is built without them.

use std::slice::Iter;

use serde::{Deserialize, Deserializer, Serialize, de::Error};

use super::store::Read;
use super::{Decoded, Effect, Now, ReplicatedStorage};
use crate::domain::Index;
use crate::domain::content::home::Link;

pub(crate) const ABSENT: &str =
    "this cluster is a site, and this program was built without the feature sites";

#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Sites;

impl<'de> Deserialize<'de> for Sites {
    fn deserialize<D: Deserializer<'de>>(_: D) -> Result<Self, D::Error> {
        Err(D::Error::custom(ABSENT))
    }
}

impl Sites {
    pub(crate) fn is_empty(&self) -> bool {
        true
    }

    pub(super) fn first_group_number(&self, now: Now, _: &Decoded) -> Index {
        now.index
    }

    pub(super) fn stored_entries(&self) -> Iter<'_, Decoded> {
        [].iter()
    }

    pub(super) fn decides(&self, _room_id: &str) -> bool {
        true
    }

    pub(crate) fn is_elsewhere(&self, _user: &str) -> bool {
        false
    }

    pub(crate) fn is_waiting(&self, _: (&str, &str)) -> bool {
        false
    }

    pub(crate) fn would_undo(&self, _: &crate::domain::Message, _: &super::Change) -> bool {
        false
    }

    pub(crate) fn is_receiving(&self) -> bool {
        false
    }

    pub(super) fn fires_timers_of(&self, _user: &str) -> bool {
        true
    }

    pub(super) fn has_inbox_of(&self, _user: &str) -> bool {
        true
    }

    pub(super) fn admits(&self, _: super::Rights, _: &str, _: &str, _: &str) -> bool {
        false
    }

    pub(crate) fn what_export_lacks(&self, _: Option<&str>) -> Option<String> {
        None
    }

    pub(super) fn awaited_site(&self, _room_id: &str) -> Option<String> {
        None
    }

    pub(crate) fn stamp_at(&self, _room_id: &str, index: Index) -> Read<u64> {
        Ok(index)
    }

    pub(crate) fn in_present_copy(&self, _room_id: &str, position: Index) -> Read<Index> {
        Ok(position)
    }

    pub(crate) fn index_of(&self, _room_id: &str, stamp: u64) -> Read<Index> {
        Ok(stamp)
    }

    pub(crate) fn complete_link(&self, _: &str, _: Link, _: Index) -> Read<Option<Link>> {
        Ok(None)
    }
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct SiteEntry {}

impl SiteEntry {
    pub(crate) fn needs_rules_0_6(&self, _: &Sites) -> bool {
        false
    }

    pub(crate) fn said(&self) -> Option<&crate::domain::Message> {
        None
    }

    pub(crate) fn needs_rules_0_7(&self, _: &Sites) -> bool {
        false
    }

    pub(crate) fn needs_rules_0_8(&self, _: &Sites) -> bool {
        false
    }
}

impl ReplicatedStorage {
    pub(super) fn prepare_for_sites(&self, _: &SiteEntry) -> Read<()> {
        Ok(())
    }

    pub(super) fn publish_people(&mut self, _names: &[String]) {}

    pub(super) fn route(&mut self, entry: &Decoded, before_ms: u64) -> Effect {
        self.carry_out(entry, before_ms)
    }

    pub(crate) fn stamps(&self) -> &Sites {
        &self.sites
    }
}
