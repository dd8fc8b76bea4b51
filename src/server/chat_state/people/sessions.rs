//! Replicated sessions: they make sure that each message is applied only once.
//!
//! ```text
//!   order:   … CLIENT_JOIN s (since 70) │ CHAT s-1 │ CHAT s-2 │ …  a day of log time …  │ CHAT s-2 again
//!                 s is known ───────────────────────────────────────────▶ forgotten      └─ refused: expired
//! ```
//!
//! The last [`SESSION_IDS_MAX`] message ids of a session are kept for [`SESSION_KEPT_MS`] of log time after its last
//! message. A message whose id was forgotten may have been applied, so it is refused with `SESSION_EXPIRED`, and never
//! applied twice:
//!
//! - **An old id.** Ids are `<session>-<n>` with increasing n, as this project's clients make them. The greatest n that
//!   was dropped from the list is kept, and a smaller n that is not in the list is refused. Clients keep their
//!   unacknowledged messages within 1,024 numbers. Other ids have no order: a client that uses such ids, and repeats a
//!   message after 1,024 others, has it applied twice.
//! - **An old session.** A message of an unknown session is refused. So a session needs a *registration* before its
//!   first message. The server that holds the connection puts it into its forwarding queue when it accepts the session,
//!   at the latest in front of that message. This costs no round trip. The registration contains *since*, the log time
//!   at which the session began. If *since* is longer ago than sessions are kept, an unknown session may have been
//!   forgotten, and its registration is refused. Otherwise the session is certainly new, and its registration is safe.
//!
//! Why not just a flag "this session was welcomed before"? Its first server may have died before it forwarded anything.
//! The session would then be refused although it is new. With *since* it is accepted.
//!
//! Why *since* is never too late: the client keeps the log time of the session's first welcome, and sends it with every
//! later connection. The first registration is appended after that welcome, and log time never decreases, so the
//! session is known until at least a day after *since*. If the client sends no time, the server uses its own log time
//! when it queues the registration, and keeps it for the connection, also when it forwards again. Sessions expire
//! between two entries, and a registration is compared with the log time before its own entry. So the entry that ends a
//! quiet week expires no new session.
//!
//! Why the registration always comes first: it is in the same queue as the messages, before them
//! (`forwarding`). It leaves the queue only when it is committed, and the leader takes a
//! server's queue in order. A new leader gets the queue from its first message; what is missing from it is committed,
//! and so in the new leader's log.
//!
//! A connected session does not expire, because its server registers it again every half day. A client whose session
//! did expire begins a new one by itself. It does not repeat messages whose outcome it does not know, and tells its
//! user so.
//!
//! **Names of guests.** A name without an account belongs to the guest session that took it last, with its registration
//! or a RENAME. What concerns a user, such as private messages, concerns a guest only from that entry on: earlier ones
//! were for somebody else. A server lets a guest use a name that is free. The entry contains the index up to which that
//! server had applied the log. If another guest has taken the name after this index, the entry does not take it.
//!
//! **Price.** A message costs a hash table look-up and a few comparisons, however many sessions there are. Message ids
//! are stored as runs of numbers (`seen`). The list *by age* is not updated for each message; instead, a session is
//! checked again when it seems too old:
//!
//! ```text
//!   by age   (70, s) (75, t) …       s was last used at 70 or later; the session itself says s.used_ms = 90
//!            a day later: 70 is too old, 90 is not   ⇒   (75, t) (90, s) …
//! ```
//!
//! A time in this list is never later than the session's last use. So exactly the sessions that are too old are found,
//! at the same entry on every server. For that, the time of the last use never decreases, even if the log time jumps back.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use seen::{Id, Seen};
use serde::{Deserialize, Serialize};

use super::accounts::Login;
use crate::domain::fast_map::FastMap;
use crate::domain::{Index, TokenId, UserId};
use crate::protocol::content::is_authenticated;

mod seen;

/// The most sessions of one account, on all servers together: each gets a copy of what is said. The same on all servers, so it is no setting.
pub(crate) const SESSIONS_MAX: usize = 50;
/// How many message ids of a session are remembered.
pub(crate) const SESSION_IDS_MAX: usize = 1024;
/// How long a session is remembered after its last message, in milliseconds of log time.
pub(crate) const SESSION_KEPT_MS: u64 = 24 * 60 * 60 * 1000;

/// The replicated state of a session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Session {
    /// Its id.
    id: Arc<str>,
    /// Its user.
    pub user: UserId,
    /// What it has logged in with, if its user has an account. The account decides whether this still counts.
    pub login: Option<Login>,
    /// The index of the entry with which this session took its name. 0 if the name is not its own, or has an account.
    pub(crate) since: Index,
    /// The ids of its last messages.
    seen: Seen,
    /// The log time of its last message or registration, in milliseconds.
    pub used_ms: u64,
}

impl Session {
    fn new(id: &Arc<str>) -> Self {
        let user = String::new();
        Self {
            id: id.clone(),
            user: user.into(),
            login: None,
            since: 0,
            seen: Seen::default(),
            used_ms: 0,
        }
    }

    /// Its id.
    pub(crate) fn id(&self) -> &str {
        &self.id
    }

    /// Whether the message with this id was applied, as far as that is remembered.
    pub fn contains(&self, message_id: &str) -> bool {
        self.seen.contains(Id::of(&self.id, message_id))
    }

    /// Whether the message with this id may have been applied and forgotten.
    pub(crate) fn has_forgotten(&self, message_id: &str) -> bool {
        self.seen.has_forgotten(&self.id, Id::of(&self.id, message_id))
    }

    /// The message with this id was applied, at the log time `now_ms`.
    pub(crate) fn remember(&mut self, message_id: &str, now_ms: u64) {
        self.seen.push(&self.id, Id::of(&self.id, message_id));
        self.used_ms = self.used_ms.max(now_ms);
    }

    /// Its form in a snapshot.
    pub(crate) fn to_saved(&self) -> SavedSession {
        SavedSession {
            user: self.user.clone(),
            authenticated: self.login.is_some(),
            checked: self.login.map_or(0, |login| login.checked),
            token: self.login.and_then(|login| login.token),
            since: self.since,
            ids: self.seen.to_texts(&self.id),
            forgotten: self.seen.forgotten,
            used_ms: self.used_ms,
        }
    }
}

/// The form of a session in a snapshot.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct SavedSession {
    user: UserId,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(alias = "token_hash", deserialize_with = "is_authenticated")]
    authenticated: bool,
    #[serde(default)]
    checked: Index,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    token: Option<TokenId>,
    #[serde(default)]
    since: Index,
    /// Oldest first.
    ids: Vec<String>,
    forgotten: u64,
    used_ms: u64,
}

/// All known sessions.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sessions {
    /// Shared with a snapshot while it is written: the first change after that copies the session.
    by_id: FastMap<Arc<str>, Arc<Session>>,
    /// Each session once, by the log time of its last use or an earlier one; see the module.
    by_age: BTreeSet<(u64, Arc<str>)>,
    /// The guest session that owns each name: the one whose `since` is not 0.
    guests: BTreeMap<UserId, Arc<str>>,
}

impl Sessions {
    /// The session `id`, if it is known.
    pub(crate) fn get(&self, id: &str) -> Option<&Session> {
        self.by_id.get(id).map(|session| &**session)
    }

    /// Like the method above, but mutable.
    pub(crate) fn get_mut(&mut self, id: &str) -> Option<&mut Session> {
        self.by_id.get_mut(id).map(Arc::make_mut)
    }

    /// How many are remembered.
    pub(crate) fn len(&self) -> usize {
        self.by_id.len()
    }

    /// All of them, in no order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Arc<Session>> {
        self.by_id.values()
    }

    /// Like the method above, but mutable.
    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = &mut Session> {
        self.by_id.values_mut().map(Arc::make_mut)
    }

    /// The guest session that has the name `user`.
    pub(crate) fn guest(&self, user: &str) -> Option<&Session> {
        self.guests.get(user).and_then(|id| self.get(id))
    }

    /// Registers the session `id` of `user`, or renews it, at the log time `now_ms`.
    pub(crate) fn register(&mut self, id: &str, user: &str, login: Option<Login>, now_ms: u64) {
        if !self.by_id.contains_key(id) {
            let id: Arc<str> = id.into();
            self.by_age.insert((now_ms, id.clone()));
            self.by_id.insert(id.clone(), Arc::new(Session::new(&id)));
        }
        if let Some(session) = self.get_mut(id) {
            session.user = user.into();
            session.login = login;
            session.used_ms = session.used_ms.max(now_ms);
        }
    }

    /// The guest session `id` owns its name from the entry `seq` on. The former owner has no name of its own.
    pub(super) fn take_name(&mut self, id: &str, seq: Index) {
        let Some(user) = self.get(id).map(|session| session.user.clone()) else { return };
        self.free_name(&user);
        if let Some(session) = self.by_id.get_mut(id).map(Arc::make_mut) {
            session.since = seq;
            self.guests.insert(user, session.id.clone());
        }
    }

    /// No guest owns the name `user` any more.
    pub(crate) fn free_name(&mut self, user: &str) {
        let owner = self.guests.remove(user).and_then(|id| self.by_id.get_mut(&id));
        if let Some(owner) = owner {
            Arc::make_mut(owner).since = 0;
        }
    }

    /// The guest session `id` takes another name with the entry `seq`.
    pub(crate) fn rename(&mut self, id: &str, user: &str, seq: Index) {
        let Some(session) = self.get_mut(id) else { return };
        let former = std::mem::replace(&mut session.user, user.into());
        if session.since > 0 {
            self.guests.remove(&former);
        }
        self.take_name(id, seq);
    }

    /// Determines the owner of each name after the names were converted: the guest that took its name last.
    pub(super) fn find_guests(&mut self) {
        self.guests.clear();
        let owners = self.by_id.values().filter(|session| session.since > 0);
        let owners: BTreeMap<Index, Arc<str>> =
            owners.map(|session| (session.since, session.id.clone())).collect();
        for (since, id) in owners {
            self.take_name(&id, since);
        }
    }

    /// Removes the sessions whose last use was too long before the log time `now_ms`. Returns the names of guests that
    /// are free now.
    pub(crate) fn forget(&mut self, now_ms: u64) -> Vec<UserId> {
        let mut free = Vec::new();
        let is_too_old = |used_ms: u64| used_ms.saturating_add(SESSION_KEPT_MS) < now_ms;
        while self.by_age.first().is_some_and(|(noted_ms, _)| is_too_old(*noted_ms)) {
            let Some((_, id)) = self.by_age.pop_first() else { break };
            match self.by_id.get(&id).map(|session| session.used_ms) {
                Some(used_ms) if !is_too_old(used_ms) => {
                    self.by_age.insert((used_ms, id));
                }
                _ => {
                    let user = self.by_id.remove(&id).map(|session| session.user.clone());
                    let is_holder = |user: &UserId| self.guests.get(user) == Some(&id);
                    free.extend(user.filter(is_holder));
                }
            }
        }
        for user in &free {
            self.guests.remove(user);
        }
        free
    }

    /// Loads a session from a snapshot.
    pub(crate) fn restore(&mut self, id: String, saved: SavedSession) {
        let id: Arc<str> = id.into();
        let mut session = Session::new(&id);
        let SavedSession { user, authenticated, checked, token, since, ids, forgotten, used_ms } =
            saved;
        session.login = authenticated.then_some(Login { checked, token });
        (session.user, session.since, session.used_ms) = (user, since, used_ms);
        for message_id in &ids {
            session.seen.push(&id, Id::of(&id, message_id));
        }
        session.seen.forgotten = forgotten;
        self.by_age.insert((used_ms, id.clone()));
        self.by_id.insert(id.clone(), Arc::new(session));
        if since > 0 {
            self.take_name(&id, since);
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn those_are_forgotten_whose_last_use_is_too_old_and_no_others(
            uses in proptest::collection::vec((0..6u8, 0..6u64, any::<bool>()), 1..200),
        ) {
            let (mut sessions, mut plain, mut now_ms) = (Sessions::default(), BTreeMap::new(), 0);
            for (name, step, registers) in uses {
                let ahead_ms = [0, 1, SESSION_KEPT_MS / 3, SESSION_KEPT_MS, SESSION_KEPT_MS + 1].get(step as usize);
                // The last step is a clock that jumps back.
                now_ms = ahead_ms.map_or(u64::saturating_sub(now_ms, 2 * SESSION_KEPT_MS), |ms| now_ms + ms);
                let id = format!("s{name}");
                let used_ms = plain.get(&id).map_or(now_ms, |before: &u64| now_ms.max(*before));
                if registers {
                    sessions.register(&id, "alice", None, now_ms);
                    plain.insert(id, used_ms);
                } else if let Some(session) = sessions.get_mut(&id) {
                    session.remember("x", now_ms);
                    plain.insert(id, used_ms);
                }
                sessions.forget(now_ms);
                plain.retain(|_, used_ms| *used_ms + SESSION_KEPT_MS >= now_ms);
                let mut left: Vec<_> = sessions.iter().map(|s| (s.id().to_string(), s.used_ms)).collect();
                left.sort();
                prop_assert_eq!(left, plain.clone().into_iter().collect::<Vec<_>>());
                prop_assert_eq!(sessions.by_age.len(), plain.len());
            }
        }
    }
}
