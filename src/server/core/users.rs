//! USERS: who is connected, on all servers.

use std::collections::BTreeSet;

use crate::domain::ids::Name;
use crate::domain::{RoomId, UserId};
use crate::network::ConnId;
use crate::protocol::content::{Profile, UserStatus, Users, UsersRequest};
use crate::protocol::peer::contents::Passage;
use crate::protocol::{Event, Frame, Message};
use crate::server::core::limits::{NOTICE_WORK, REQUEST_WORK};
use crate::server::core::presence::SessionInfo;
use crate::server::core::status::first_page;
use crate::server::core::{Core, Incoming};
use crate::server::step::Step;

/// The most users in one answer. Others wait while it is made.
const USERS_TOLD: usize = 100;
/// The most rooms that are listed for a user.
const ROOMS_TOLD: usize = 20;

impl Core {
    /// Answers USERS of `session`, about the users that it `may_know`.
    /// `complete` removes the rooms that the session may not know from the status of each user,
    /// and adds what only the engine knows.
    pub(crate) fn answer_users(
        &mut self,
        request: Incoming,
        asked: UsersRequest,
        may_know: impl Fn(&str) -> bool,
        complete: impl Fn(&Self, &mut UserStatus),
    ) {
        let Incoming { conn, session, user, step, .. } = request;
        let UsersRequest { names, after, watch, former, profile } = asked;
        if let Some(profile) = profile.filter(|profile| profile.is_valid_for(user)) {
            self.change_profile(conn, session, profile, step);
        }
        let names = names.map(|names| {
            let names = names.into_iter().take(USERS_TOLD).map(|name| name.to_ascii_lowercase());
            names
                .filter(|name| Name::is_valid(name) && may_know(name))
                .map(UserId::from)
                .collect::<BTreeSet<_>>()
        });
        if let Some(names) = names.as_ref().filter(|_| watch) {
            self.presence.watchers.watch(session, names.clone());
        }
        let presence = &self.presence;
        let (found, has_more) = match &names {
            Some(names) => (names.iter().cloned().collect(), false),
            None => first_page(
                presence.users_after(&after.unwrap_or_default()).filter(|it| may_know(it)),
                USERS_TOLD,
            ),
        };
        let next = found.last().filter(|_| has_more).cloned();
        let users = if former {
            let former = found.iter().flat_map(|name| presence.watchers.former(name));
            former.take(USERS_TOLD).cloned().collect()
        } else {
            found
                .iter()
                .filter_map(|name| self.user_status(name, names.is_some(), &complete))
                .collect()
        };
        let count = presence.count_users() as u64;
        let users = Users { users, count, next: next.map(String::from), changed: false };
        let told = users.users.iter().map(|user| 1 + user.rooms.len()).sum();
        request.reply(self, Event::Users(users));
        self.charge_told(conn, told, step);
    }

    /// Changes how the user of `session` is shown. The client pays for the notices.
    fn change_profile(&mut self, conn: ConnId, session: &str, profile: Profile, step: &Step) {
        let known = self.presence.get(session).and_then(|info| info.profile.clone());
        if known.as_deref() == Some(&profile) {
            return;
        }
        let is_renamed = known.is_none_or(|known| known.real_name != profile.real_name);
        self.presence.set_profile(session, Some(profile.into()));
        self.announce(Passage::ClientJoin, session, "", step);
        let mut told = 0;
        if is_renamed {
            self.tell_profile(session, step);
            told = self.count_acquaintances(session);
        }
        self.charge(conn, REQUEST_WORK + told as u64 * NOTICE_WORK, step);
        self.charge_user(conn, self.entry_work(), step);
    }

    /// How many notices all servers send at most when something about the user of `session` changes: one for each session in
    /// each room of the user, and one for each session here that watches the user.
    pub(crate) fn count_acquaintances(&self, session: &str) -> usize {
        let user = self.presence.get(session).map_or("", |info| &info.user);
        let rooms = self.rooms_of(user);
        let members = rooms.into_iter().map(|room_id| self.presence.count_sessions_in(room_id));
        members.sum::<usize>() + self.presence.watchers.of(user).count()
    }

    /// The rooms that `user` is in with any session, each once: all sessions of an account are usually in the same rooms.
    fn rooms_of(&self, user: &str) -> BTreeSet<&str> {
        let sessions = self.presence.sessions_of(user).iter();
        let infos = sessions.filter_map(|session| self.presence.get(session));
        infos.flat_map(|info| &info.rooms).map(RoomId::as_str).collect()
    }

    /// The user `name`, and the first rooms of each session if they `are_wanted`. `None` if the user has no session.
    fn user_status(
        &self,
        name: &str,
        are_wanted: bool,
        complete: impl Fn(&Self, &mut UserStatus),
    ) -> Option<UserStatus> {
        let ids = self.presence.sessions_of(name);
        let sessions = || ids.iter().filter_map(|id| self.presence.get(id));
        let latest = sessions().min_by_key(|info| info.away_since.is_some())?;
        let told = if are_wanted { ROOMS_TOLD } else { 0 };
        let rooms: BTreeSet<&RoomId> =
            sessions().flat_map(|info| info.rooms.iter().take(told)).collect();
        let rooms = rooms.into_iter().take(told).cloned().collect();
        let mut user = UserStatus { rooms, ..latest.status() };
        complete(self, &mut user);
        Some(user)
    }

    /// Tells the sessions here that watch a user when the user has come or gone.
    pub(crate) fn tell_watchers(&mut self, step: &Step) {
        while let Some((name, sessions)) = self.presence.watchers.take_news() {
            let latest =
                self.presence.sessions_of(&name).iter().find_map(|id| self.presence.get(id));
            let users = latest.map(SessionInfo::status).into_iter().collect();
            let count = self.presence.count_users() as u64;
            let users = Users { users, count, ..Users::default() };
            let notice = Message::new(name, Event::Users(users));
            step.cm.send_deferred(&self.conns_of(&sessions), &notice.to_frame());
        }
    }

    /// The user of `session` has another real name: tells the clients here that may see the user.
    pub(crate) fn tell_profile(&self, session: &str, step: &Step) {
        let Some(user) = self.presence.get(session).map(SessionInfo::status) else { return };

        let users = Users { users: vec![user.clone()], changed: true, ..Users::default() };
        self.tell_acquaintances(
            &user.name,
            &Message::new(&*user.name, Event::Users(users)).to_frame(),
            true,
            step,
        );
    }

    /// Sends `frame` to the clients of `user` here, to those that share a room with `user`, and if `to_watchers` to those that
    /// watch `user`, once to each.
    pub(crate) fn tell_acquaintances(
        &self,
        user: &str,
        frame: &Frame,
        to_watchers: bool,
        step: &Step,
    ) {
        let watchers = self.presence.watchers.of(user).filter(|_| to_watchers);
        let mut conns: BTreeSet<ConnId> = self.conns_of(watchers).into_iter().collect();
        conns.extend(self.conns_of(self.presence.sessions_of(user)));
        for room in self.rooms_of(user).into_iter().filter_map(|id| self.managed_rooms.get(id)) {
            conns.extend(self.conns_of(&room.client_ids));
        }
        step.cm.send_deferred(&conns.into_iter().collect::<Vec<_>>(), frame);
    }
}
