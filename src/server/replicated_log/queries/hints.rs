//! PRESENCE: whether the people whom a client shows are online, and their cards.
//!
//! It is a hint. Once a second a server looks at the watched people, and sends each client one notice with all its changes. So a login
//! costs a notice only for those who show that person, and a short absence, such as a move to another server, costs none.
//! While a server has a queue of logins, it does not look, for a minute at most.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{Core, Handled, Incoming, LogEngine};
use crate::domain::UserId;
use crate::network::ConnId;
use crate::protocol::content::home::Card;
use crate::protocol::content::membership::{Hints, Watched};
use crate::protocol::{Event, Refusal};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::core::presence::GRACE;
use crate::server::planted::ChatFault;
use crate::server::replicated_log::commands::must_have_account;
use crate::server::step::Step;

/// The most people whom one connection watches.
const WATCHED_MAX: usize = 500;
/// The most people, and the most watchers, that a server looks at in one turn, because the node is locked meanwhile.
const LOOKED_MAX: usize = 1000;
/// How long a hidden page may take to notice that its server is lost, and to move.
const HIDDEN_MOVE: std::time::Duration = std::time::Duration::from_secs(40);

/// The text of a user's AWAY, which may be empty; `None` if the user is offline. And the card.
type Hint = (Option<String>, Option<Arc<Card>>);

/// Who watches whom.
#[derive(Debug, Default)]
pub(crate) struct Watching {
    /// For each watched user: the hint that its watchers have, and their connections, sorted.
    by_name: BTreeMap<UserId, (Hint, Vec<ConnId>)>,
    by_conn: BTreeMap<ConnId, Watcher>,
    /// The name and the watcher with which the next turn begins.
    next: (UserId, u64),
}

/// A connection that watches people.
#[derive(Debug, Default)]
struct Watcher {
    user: UserId,
    /// Shared with `by_name`.
    names: Vec<UserId>,
    /// Those of them that it may not know, and so takes for offline.
    hidden: BTreeSet<UserId>,
}

impl Watcher {
    /// Asks again whom it may know. Returns the names for which that has changed.
    fn check(&mut self, storage: &ReplicatedStorage) -> Vec<UserId> {
        let mut hidden = BTreeSet::new();
        if storage.people.is_restricted(&self.user) && !ChatFault::OpenPresence.is_planted() {
            hidden.extend(
                self.names
                    .iter()
                    .filter(|it| !storage.rights().may_see_online(&self.user, it))
                    .cloned(),
            );
        }
        std::mem::replace(&mut self.hidden, hidden)
            .symmetric_difference(&self.hidden)
            .cloned()
            .collect()
    }

    fn add(&self, hints: &mut Hints, name: &str, hint: &Hint) {
        add(hints, name, if self.hidden.contains(name) { Hint::default() } else { hint.clone() });
    }
}

impl Watching {
    /// `conn` watches nobody any more.
    pub(crate) fn forget(&mut self, conn: ConnId) {
        for name in self.by_conn.remove(&conn).unwrap_or_default().names {
            let Some((_, conns)) = self.by_name.get_mut(&name) else { continue };
            if let Ok(place) = conns.binary_search(&conn) {
                conns.remove(place);
            }
            if conns.is_empty() {
                self.by_name.remove(&name);
            }
        }
    }

    /// Adds `conn` to the watchers of `name`, and returns the shared copy of the name. A first watcher needs its `hint`.
    fn watch(&mut self, conn: ConnId, name: &str, hint: impl FnOnce() -> Hint) -> UserId {
        let entry = self.by_name.entry(name.into());
        let name = entry.key().clone();
        let (_, conns) = entry.or_insert_with(|| (hint(), Vec::new()));
        if let Err(place) = conns.binary_search(&conn) {
            conns.insert(place, conn);
        }
        name
    }

    /// Tells each connection what has changed since the last call.
    pub(crate) fn tell_changes(&mut self, storage: &ReplicatedStorage, core: &Core, step: &Step) {
        let mut news: BTreeMap<ConnId, BTreeSet<UserId>> = BTreeMap::new();
        let (next_name, next_watcher) = std::mem::take(&mut self.next);
        let mut watchers = self.by_conn.range(ConnId(next_watcher)..).map(|(conn, _)| *conn);
        news.extend(watchers.by_ref().take(LOOKED_MAX).map(|conn| (conn, BTreeSet::new())));
        let mut turn = self.by_name.range_mut(next_name..);
        for (name, (told, conns)) in turn.by_ref().take(LOOKED_MAX) {
            let hint = hint_of(storage, core, name, step);
            if hint != *told {
                conns
                    .iter()
                    .for_each(|conn| _ = news.entry(*conn).or_default().insert(name.clone()));
                *told = hint;
            }
        }
        let next_name = turn.next().map_or_default(|(name, _)| name.clone());
        self.next = (next_name, watchers.next().map_or(0, |conn| conn.0));
        for (conn, mut names) in news {
            let Some(watcher) = self.by_conn.get_mut(&conn) else { continue };
            // Nobody is told anything before its rights are checked.
            let changed_rights = watcher.check(storage);
            names.retain(|name| !watcher.hidden.contains(name));
            names.extend(changed_rights);
            if names.is_empty() {
                continue;
            }
            let mut hints = Hints::default();
            names.iter().for_each(|name| watcher.add(&mut hints, name, &self.by_name[name].0));
            let notice = core.event(Event::Presence(hints));
            step.cm.send_deferred(&[conn], &notice.to_frame());
        }
    }
}

pub(crate) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    Watched { names }: Watched,
) -> Handled {
    let Incoming { conn, user, step, .. } = request;
    let step = &engine.clocks.corrected(step);
    let (storage, watching) = (&engine.storage, &mut engine.listeners.watching);
    must_have_account(storage, request)?;

    if names.len() > WATCHED_MAX {
        return Err(Refusal::invalid(format!("ask for at most {WATCHED_MAX} names")));
    }
    core.charge_told(conn, names.len(), step);
    watching.forget(conn);
    // Made-up names would cost time each second.
    let exists = |name: &str| storage.account(name).is_some() || core.presence.is_online(name);
    let (names, offline): (Vec<_>, _) = names.into_iter().partition(|it| exists(it));
    let watch = |name: &UserId| watching.watch(conn, name, || hint_of(storage, core, name, step));
    let names = names.iter().map(watch).collect();
    let mut watcher = Watcher { user: user.into(), names, hidden: BTreeSet::new() };
    watcher.check(storage);
    let mut hints = Hints { offline, ..Hints::default() };
    for name in &watcher.names {
        watcher.add(&mut hints, name, &watching.by_name[name].0);
    }
    // A hint may be a second old, but nothing of an erased account is sent.
    hints.cards.retain(|name, _| storage.account(name).is_some());
    watching.by_conn.insert(conn, watcher);
    // The order must not tell which names exist.
    hints.offline.sort_unstable();
    request.reply(core, Event::Presence(hints));
    Ok(())
}

fn hint_of(storage: &ReplicatedStorage, core: &Core, user: &str, step: &Step) -> Hint {
    let now = core.agenda.time_for_absence(step.now);
    let mut sessions =
        core.presence.sessions_of(user).iter().filter_map(|it| core.presence.get(it));
    let grace = |has_lost_server| if has_lost_server { GRACE + HIDDEN_MOVE } else { GRACE };
    let is_online = sessions
        .any(|it| it.away_since.is_none_or(|since| now < since + grace(it.has_lost_server)))
        || core.presence.is_connected(user);
    let away =
        is_online.then(|| storage.user_notes(user).map_or_default(|notes| notes.away.clone()));
    (away, storage.account(user).and_then(|account| account.card_at(step.wall_ms)))
}

fn add(hints: &mut Hints, name: &str, (away, card): Hint) {
    hints.cards.extend(card.map(|card| (name.into(), card)));
    match away {
        Some(away) => _ = hints.online.insert(name.into(), away),
        None => hints.offline.push(name.into()),
    }
}

/// After a change of members or roles: a client that watches people with USERS stops watching those that it may no longer know.
pub(crate) fn end_forbidden_watches(storage: &ReplicatedStorage, core: &mut Core) {
    for guest in storage.people.restricted() {
        for session in core.presence.sessions_of(guest).to_vec() {
            let Some(names) = core.presence.watchers.watched_by(&session) else { continue };
            let allowed = names.iter().filter(|name| storage.rights().may_see_online(guest, name));
            core.presence.watchers.watch(&session, allowed.cloned().collect());
        }
    }
}
