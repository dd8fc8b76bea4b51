//! The rooms that have a copy here, and their members on this server.

use crate::domain::VectorClock;
use crate::network::ConnId;
use crate::protocol::content::Entrant;
use crate::protocol::{Event, Message};
use crate::server::core::Core;
use crate::server::core::room::Room;
use crate::server::step::Step;

impl Core {
    /// The copy of `room_id` here. Created if there is none.
    pub fn create_room(&mut self, room_id: &str) -> &mut Room {
        if !self.managed_rooms.contains_key(room_id) {
            self.managed_rooms.insert(room_id.into(), Room::new(room_id));
            self.room_ids.set(room_id, &[room_id]);
        }
        // Inserted above when it was missing.
        self.managed_rooms.get_mut(room_id).expect("just made")
    }

    /// Removes the copy of `room_id`.
    pub(crate) fn remove_room(&mut self, room_id: &str) {
        if self.managed_rooms.swap_remove(room_id).is_some() {
            self.room_ids.set(room_id, &[]);
        }
    }

    /// From now on the client of `session` gets the frames of `room_id`.
    pub(crate) fn subscribe(&mut self, session: &str, room_id: &str) {
        if self.clients.contains_key(session) {
            self.create_room(room_id).add_client(session);
        }
    }

    /// Ends that. Returns whether the client has been getting them.
    pub(crate) fn unsubscribe(&mut self, session: &str, room_id: &str) -> bool {
        self.managed_rooms.get_mut(room_id).is_some_and(|room| room.remove_client(session))
    }

    /// Ends all subscriptions of `room_id`, and returns their sessions.
    pub(crate) fn unsubscribe_all(&mut self, room_id: &str) -> Vec<String> {
        let room = self.managed_rooms.get_mut(room_id);
        room.map_or_default(|room| std::mem::take(&mut room.client_ids))
    }

    /// The members of `room` that are connected here, each with its gap if there is one.
    pub(crate) fn members_here(&self, room: &Room) -> Vec<(ConnId, Option<&VectorClock>)> {
        let clients = room.client_ids.iter().filter_map(|session| self.clients.get(session));
        clients.map(|client| (client.conn, client.gaps.get(&room.room_id))).collect()
    }

    /// Sends `notice`, which is about the user of the session `except`, to the other members of its room here. Nothing is
    /// sent while another session of the user is in the room.
    pub(crate) fn notify_members(&self, notice: &Message<Event>, except: &str, step: &Step) {
        let logged_in = self.presence.get(except).is_some_and(|info| info.logged_in);
        self.notify_about(notice, (except, logged_in), step);
    }

    /// The same for a session that may have ended, and has `logged_in` or not. Returns how many clients were told.
    pub(super) fn notify_about(
        &self,
        notice: &Message<Event>,
        (except, logged_in): (&str, bool),
        step: &Step,
    ) -> usize {
        let (room_id, user) = (&notice.room_id, &notice.sender_id);
        let Some(room) = self.managed_rooms.get(room_id) else { return 0 };
        if self.presence.has_other_session(user, room_id, except) {
            return 0;
        }
        let (told, members) = (&self.presence.watchers.of_everybody, room.client_ids.iter());
        // The shorter list is read, so that a room with everybody costs nothing while nobody wants its notices.
        let conns = if !logged_in || told.len() == self.clients.len() {
            self.conns_of(members.filter(|it| *it != except))
        } else if told.len() < members.len() {
            self.conns_of(told.iter().filter(|it| *it != except && room.has_client(it)))
        } else {
            self.conns_of(members.filter(|it| *it != except && told.contains(*it)))
        };
        step.cm.send_deferred(&conns, &notice.to_frame());
        conns.len()
    }

    /// Tells the other members of `room_id` here that `user` has entered it with `session`.
    pub(crate) fn tell_entered(&self, user: &str, session: &str, room_id: &str, step: &Step) {
        let entrant = self.presence.get(session).map(|info| Entrant {
            logged_in: info.logged_in,
            real_name: info.profile.as_ref().map_or_default(|it| it.real_name.clone()),
        });
        let entrant = entrant.filter(|entrant| *entrant != Entrant::default());
        let notice = Message::new(user, Event::JoinRoom(entrant)).in_room(room_id);
        self.notify_members(&notice, session, step);
    }

    /// The connection of `session`, if its client is connected here.
    pub(crate) fn conn_of(&self, session: &str) -> Option<ConnId> {
        self.clients.get(session).map(|client| client.conn)
    }

    /// The connections of those `sessions` that are connected here.
    pub(crate) fn conns_of<'a>(
        &self,
        sessions: impl IntoIterator<Item = &'a String>,
    ) -> Vec<ConnId> {
        sessions.into_iter().filter_map(|session| self.conn_of(session)).collect()
    }

    /// The connections of the members of `room_id` here.
    pub(crate) fn conns_in(&self, room_id: &str) -> Vec<ConnId> {
        self.managed_rooms.get(room_id).map_or_default(|room| self.conns_of(&room.client_ids))
    }

    /// Sends `frame` to all members of `room_id` here.
    pub(crate) fn show(&self, room_id: &str, notice: &Message<Event>, step: &Step) {
        let frame = notice.to_frame();
        for conn in self.conns_in(room_id) {
            step.cm.send_to_conn(conn, &frame);
        }
    }
}
