//! JOIN_ROOM in the design `ring`. First the copy here catches up with another replica, and with what the client has
//! already seen.

use crate::domain::{NodeId, VectorClock};
use crate::protocol::content::{JoinRoom, Joined, Position};
use crate::protocol::peer::contents::Passage;
use crate::protocol::{Event, Refusal, Wait};
use crate::server::core::clients::HISTORY_DEFAULT;
use crate::server::core::neighbours::ServerInfo;
use crate::server::core::{Core, Handled, Incoming, not_ready};
use crate::server::ring::Ring;

/// Upper limit for the incarnations in a client's gap. Each message to that client carries all of them.
const GAP_MAX: usize = 64;
/// A client whose gaps in other rooms have this many entries in all is granted no further gap. They take some 100 KiB.
const GAPS_MAX: usize = 512;

impl Ring {
    /// Handles JOIN_ROOM. Once the room has a host and its history is here, the client becomes a member, and receives
    /// the ACK and the history that it asked for.
    pub(crate) fn join_causal_room(
        &mut self,
        core: &mut Core,
        request: Incoming,
        join: &JoinRoom,
    ) -> Handled {
        let Incoming { conn, session, msg, step, .. } = request;
        let room_id = &msg.room_id;
        self.room_must_be_here(core, request)?;
        if self.is_replaying(session, room_id) {
            return Err(core.must_read_room(session));
        }
        let after = match &join.after {
            None => None,
            // Entries with the count 0 say nothing, and would be merged again for each message.
            Some(Position::Clock(clock)) => Some(&clock.beyond(&VectorClock::new())),
            Some(Position::Sequence(_)) => {
                return Err(Refusal::invalid(
                    "content.after is a position from a cluster with another design",
                ));
            }
        };
        let gap = self.gap_to(core, request, after, join.accept_gap)?;

        self.wanted_rooms.remove(room_id);
        let newly = !core.is_member_here(session, room_id);
        let entered = core.presence.enter(session, room_id);
        self.reconcile_room(core, room_id, step);
        let limit = match after {
            Some(_) => usize::MAX,
            None => join.history.unwrap_or(HISTORY_DEFAULT) as usize,
        };
        if gap.is_some()
            && let Some(client) = core.clients.get_mut(session)
        {
            let seen = after.cloned().unwrap_or_default();
            client.gaps.entry(room_id.clone()).or_default().merge(&seen);
        }
        let past = self.start_replay(core, session, room_id, limit, after);
        let joined = Joined {
            read_up_to: None,
            history: u32::try_from(past).unwrap_or(u32::MAX),
            members: u32::try_from(core.presence.count_in(room_id)).unwrap_or(u32::MAX),
            gap: gap.map(Position::Clock),
            ..Joined::default()
        };
        let mut ack = request.answer(core, Event::Joined(joined.into())).in_room(room_id);
        ack.position = self.position_of(session, room_id).map(Position::Clock);
        request.send(ack);
        if newly {
            core.announce(Passage::JoinRoom, session, room_id, step);
        }
        if entered {
            core.tell_entered(request.user, session, room_id, step);
        }
        core.charge_told(conn, past, step);
        core.charge_notices(conn, room_id, step);
        Ok(())
    }

    /// Waits until `msg.room_id` has a live host and this copy has caught up with another replica.
    fn room_must_be_here(&mut self, core: &mut Core, request: Incoming) -> Handled {
        let Incoming { msg, step, .. } = request;
        let room_id = &msg.room_id;
        let host = self.metadata_store.host(room_id).cloned();
        let hosted = host.as_ref().is_some_and(|host| {
            *host == core.server_id || core.servers.get(host).is_some_and(ServerInfo::is_live)
        });
        if !hosted {
            self.request_room(core, room_id, step);
            if self.metadata_store.host(room_id).is_none() {
                return Err(not_ready("the room has no host yet"));
            }
        }
        if self.wanted_rooms.insert(room_id.clone(), step.now).is_none() {
            // An earlier request may date from before this copy was wanted, so ask again now.
            for node_id in core.servers.keys() {
                self.sync_requests.remove(&(node_id.clone(), room_id.clone()));
            }
            self.reconcile_room(core, room_id, step);
        }
        self.check_caught_up(core, room_id, step);
        let replication = self.causal_multicast_handler.replication(room_id);
        if replication.caught_up {
            return Ok(());
        }
        let others: Vec<NodeId> = replication.replicas.iter().cloned().collect();
        for node_id in others {
            self.ask_for_missing(core, &node_id, room_id, step);
        }
        Err(not_ready("this server does not have the room's messages yet"))
    }

    /// Waits until this server can show everything that the client has seen. With `accept_gap` it does not wait, and
    /// returns the missing part.
    fn gap_to(
        &mut self,
        core: &mut Core,
        request: Incoming,
        after: Option<&VectorClock>,
        accept_gap: bool,
    ) -> Handled<Option<VectorClock>> {
        let Incoming { session, msg, step, .. } = request;
        let Some(after) = after else { return Ok(None) };
        let live = core.live_others();
        let replication = self.causal_multicast_handler.replication(&msg.room_id);
        let missing = after.beyond(&replication.shown_clock);
        if missing.is_empty() {
            return Ok(None);
        }
        let gaps = core.clients.get(session).into_iter().flat_map(|client| &client.gaps);
        let others = gaps.filter(|(room_id, _)| **room_id != msg.room_id);
        if accept_gap && others.map(|(_, gap)| gap.timestamps.len()).sum::<usize>() < GAPS_MAX {
            // Include the gap that this client accepted before: the gaps of one connection add up.
            let mut all = missing.clone();
            let gap = core.clients.get(session).and_then(|client| client.gaps.get(&msg.room_id));
            gap.into_iter().for_each(|gap| all.merge(&gap.beyond(&replication.shown_clock)));
            let count = all.timestamps.len();
            if count > GAP_MAX {
                let reason = format!("content.after has {count} unknown servers");
                return Err(Refusal::invalid(reason));
            }
            return Ok(Some(missing));
        }
        for node_id in live {
            self.ask_for_missing(core, &node_id, &msg.room_id, step);
        }
        Err(Refusal::behind(missing).after(Wait::Change))
    }
}
