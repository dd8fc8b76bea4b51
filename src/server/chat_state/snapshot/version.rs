//! The number of a snapshot's format. It follows from the [rules](crate::server::chat_state::upgrade) in force, so that the oldest
//! release that knows these rules can read the snapshot.

use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::upgrade::RulesVersion::{
    self, V0_2, V0_3, V0_4, V0_5, V0_6, V0_7, V0_8, V0_9, V0_10,
};

/// The version that is written. Earlier versions are read, too: the first one has accounts without roles and tokens, the
/// second one has no topics, moderators and notes of users, the third one does not say who is online.
pub(super) const VERSION: u32 = 13;
/// The version that is written between a `RULES_0_9` and a `RULES_0_10`. Version 0.9 of the program reads it.
const VERSION_OF_0_9: u32 = 12;
/// The version that is written between a `RULES_0_8` and a `RULES_0_9`. Version 0.8 of the program reads it.
const VERSION_OF_0_8: u32 = 11;
/// The version that is written between a `RULES_0_7` and a `RULES_0_8`. Version 0.7 of the program reads it.
const VERSION_OF_0_7: u32 = 10;
/// The version that is written between a `RULES_0_6` and a `RULES_0_7`. Version 0.6 of the program reads it.
const VERSION_OF_0_6: u32 = 9;
/// The version that is written between a MIGRATE and a `RULES_0_6`. Version 0.5 of the program reads it.
const VERSION_OF_0_5: u32 = 8;
/// The version that a [site](crate::server::chat_state::sites) writes before a MIGRATE. Version 0.4 of the program reads it.
const VERSION_WITH_LISTS: u32 = 7;
/// The same for a cluster that is no site.
const VERSION_WITHOUT_SITES: u32 = 6;
/// The version that is written before an [UPGRADE](crate::server::chat_state::upgrade). Version 0.3 of the program reads it.
const VERSION_BEFORE_UPGRADE: u32 = 5;
/// The version that is written before the history is [converted](crate::server::chat_state::messages) to blocks. Version 0.2 of the program reads it.
const VERSION_WITHOUT_BLOCKS: u32 = 4;

/// The version in which `state` is written.
pub(super) fn of(state: &ReplicatedStorage, has_blocks: bool) -> u32 {
    match state.now.rules {
        _ if !has_blocks => VERSION_WITHOUT_BLOCKS,
        V0_10 => VERSION,
        V0_9 => VERSION_OF_0_9,
        V0_8 => VERSION_OF_0_8,
        V0_7 => VERSION_OF_0_7,
        V0_6 => VERSION_OF_0_6,
        V0_5 => VERSION_OF_0_5,
        _ if !state.sites.is_empty() => VERSION_WITH_LISTS,
        V0_4 => VERSION_WITHOUT_SITES,
        V0_2 | V0_3 => VERSION_BEFORE_UPGRADE,
    }
}

/// The rules that are in force in a snapshot of `version`. Those of 0.3 follow from its blocks.
pub(super) fn rules_of(version: u32) -> RulesVersion {
    match version {
        VERSION => V0_10,
        VERSION_OF_0_9 => V0_9,
        VERSION_OF_0_8 => V0_8,
        VERSION_OF_0_7 => V0_7,
        VERSION_OF_0_6 => V0_6,
        VERSION_OF_0_5 => V0_5,
        VERSION_WITH_LISTS | VERSION_WITHOUT_SITES => V0_4,
        _ => V0_2,
    }
}
