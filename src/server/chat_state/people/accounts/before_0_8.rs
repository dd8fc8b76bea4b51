//! Records the tokens that may be older than version 0.8, as version 0.9 does. No request depends on it, but all servers must have the same state.

use super::Account;
use crate::domain::Index;
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::upgrade::RulesVersion::V0_8;
use crate::server::chat_state::upgrade::record_of;

impl ReplicatedStorage {
    /// The accounts that were made before this index are older than the rules of 0.8. A chat that began with these rules has none.
    fn start_of_0_8(&self) -> Index {
        if !self.now.has_rules(V0_8) {
            return Index::MAX;
        }
        let start = record_of(V0_8, "");
        let found = self.trail.records(Index::MAX, 1, |record| record.act == start.act);
        found.first().map_or(0, |record| record.index)
    }

    /// Records the present tokens of those accounts, just before the rules of version 0.9 begin.
    pub(in crate::server::chat_state) fn record_tokens_before_0_8(&mut self) {
        let start = self.start_of_0_8();
        let is_old = |account: &Account| account.since < start && account.admits_programs();
        self.people.accounts.change_where(is_old, |account| {
            account.tokens_before_0_8 = Some(account.tokens.keys().copied().collect());
        });
    }
}
