//! Small questions about the state, whose answers go to clients or to other servers.

use super::store::{MessageStore, Read, Seek};
use super::{Account, ReplicatedStorage};
use crate::domain::content::{HistoryRequest, HistoryStart, StorageStatus};
use crate::domain::ids::Name;
use crate::domain::{Index, Kind, Message, TokenId};

impl ReplicatedStorage {
    /// Where the history of `rooms` begins, if entries after the index `read` were dropped.
    pub(crate) fn history_start<'a>(
        &self,
        rooms: impl IntoIterator<Item = &'a String>,
        read: Index,
    ) -> Option<HistoryStart> {
        let rooms = rooms.into_iter().filter_map(|room_id| self.history().summary(room_id));
        let after = rooms.map(|room| room.forgotten).max().filter(|after| *after > read)?;
        Some(HistoryStart { after, until: self.forgotten_ms() })
    }

    /// The last applied index and the hashes of this server's state.
    pub(crate) fn storage_status(&self) -> StorageStatus {
        let digest = format!("{:08x}", self.digest());
        StorageStatus { applied: self.applied(), digest, head: self.head() }
    }

    /// The account that `session` is logged in to, and the token that it used.
    pub(crate) fn own_login(&self, session: &str) -> Option<(Name, &Account, Option<TokenId>)> {
        let known = self.session(session)?;
        let login = known.login.filter(|_| self.is_logged_in(session, &known.user))?;
        Some((known.user.parse().ok()?, self.account(&known.user)?, login.token()))
    }

    /// Whether `msg` is a CHAT that was applied before.
    pub(crate) fn has_stored(&self, msg: &Message) -> bool {
        let is_known = |(session, message_id)| self.contains(session, message_id);
        msg.kind() == Kind::Chat && msg.duplicate_key().is_some_and(is_known)
    }

    /// The index after which the answer to `asked` begins.
    pub(crate) fn history_after(&self, room_id: &str, asked: &HistoryRequest) -> Read<Index> {
        let (history, before) = (self.history(), asked.before.unwrap_or(Index::MAX));
        let last = asked.last.map(|count| Seek::Last { count: count as usize, before });
        let first = last.map_or(Ok(None), |last| history.seek(room_id, last))?;
        let earlier = history.last_before(room_id, asked.since)?;
        Ok(asked.after.unwrap_or(0).max(first.map_or(0, |first| first.seq() - 1)).max(earlier))
    }
}
