//! The notice PEOPLE for a client that has asked for `changed_people`: it names the accounts that have changed, and goes only to the
//! clients that know one of them.
//!
//! A client knows the names that it has asked about on this connection, and those in the answers to PEOPLE and ROSTER. An admin's
//! client, and one that knows very many names, is told about everybody.

use std::collections::{BTreeMap, BTreeSet};

use super::{Core, Incoming};
use crate::domain::UserId;
use crate::domain::ids::Name;
use crate::network::ConnId;
use crate::protocol::content::Role;
use crate::protocol::{ChangedPeople, Event};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::replicated_log::notices;
use crate::server::step::Step;

/// The most names that are remembered for one connection.
const KNOWN_MAX: usize = 1000;
/// The most names in a notice. Beyond that, it has none, and the client asks about all that it knows.
const NAMED_MAX: usize = 200;

/// Which client knows which names.
#[derive(Debug, Default)]
pub(crate) struct KnownPeople {
    /// The connections are sorted.
    by_name: BTreeMap<UserId, Vec<ConnId>>,
    /// The names are shared with `by_name`.
    by_conn: BTreeMap<ConnId, Vec<UserId>>,
    of_everybody: BTreeSet<ConnId>,
}

impl KnownPeople {
    /// The sender of `request` knows `names` from now on, as far as it may.
    pub(super) fn learn<'a>(
        &mut self,
        (storage, core): (&ReplicatedStorage, &Core),
        Incoming { conn, session, user, .. }: Incoming,
        names: impl Iterator<Item = &'a UserId>,
    ) {
        if !core.is_receiver(conn, |receiver| receiver.wants_changed_people) {
            return;
        }
        if storage.people.account_of(session).1 == Some(Role::Admin) {
            self.of_everybody.insert(conn);
        }
        let known = self.by_conn.entry(conn).or_default();
        for name in
            names.filter(|name| Name::is_valid(name) && storage.rights().may_know_user(user, name))
        {
            if known.len() == KNOWN_MAX {
                self.of_everybody.insert(conn);
                break;
            }
            let entry = self.by_name.entry(name.as_str().into());
            let name = entry.key().clone();
            let conns = entry.or_default();
            if let Err(at) = conns.binary_search(&conn) {
                conns.insert(at, conn);
                known.push(name);
            }
        }
    }

    /// `conn` has ended.
    pub(crate) fn forget(&mut self, conn: ConnId) {
        self.of_everybody.remove(&conn);
        for name in self.by_conn.remove(&conn).unwrap_or_default() {
            let Some(conns) = self.by_name.get_mut(&name) else { continue };
            if let Ok(at) = conns.binary_search(&conn) {
                conns.remove(at);
            }
            if conns.is_empty() {
                self.by_name.remove(&name);
            }
        }
    }

    /// Sends the notices for the last entry. A client that may not learn one of the names gets a notice without any.
    pub(crate) fn tell_changes(&self, storage: &ReplicatedStorage, core: &Core, step: &Step) {
        let mut news: BTreeMap<ConnId, BTreeMap<&UserId, bool>> = BTreeMap::new();
        let user_of = |conn: &ConnId| {
            core.conns.get(conn).and_then(|conn| conn.login.as_deref()).unwrap_or_default()
        };
        for name in storage.people.accounts().relisted() {
            for conn in &self.of_everybody {
                let may_list = storage.people.active_role(user_of(conn)) >= Some(Role::Member);
                news.entry(*conn).or_default().insert(name, may_list);
            }
            for conn in self.by_name.get(name.as_str()).into_iter().flatten() {
                let may_know = storage.rights().may_know_user(user_of(conn), name);
                news.entry(*conn).or_default().insert(name, may_know);
            }
        }
        for (conn, names) in news {
            let is_named = names.len() <= NAMED_MAX && names.values().all(|may_know| *may_know);
            let changed =
                is_named.then(|| ChangedPeople { changed: names.into_keys().cloned().collect() });
            let notice = core.event(Event::PeopleChanged(changed));
            notices::send(core, [conn], &notice, step);
        }
    }
}
