//! The `election` thread, and its queue.

use std::sync::Arc;

use super::{ELECTION_BYTES_MAX, Shell};
use crate::network::{ConnId, Inbound};
use crate::protocol::{Body, PeerMessage};
use crate::server::server_node::ServerNode;

impl Shell {
    /// Passes election messages of other servers to the election thread, or drops them if its queue is full. False for
    /// any other frame.
    pub(super) fn pass_to_election(
        &self,
        node: &ServerNode,
        conn: ConnId,
        frame: &Inbound,
    ) -> bool {
        match frame {
            Inbound::Message(msg) if PeerMessage::is_of_election(msg) && node.is_peer(conn) => {
                if msg.content.bytes() <= ELECTION_BYTES_MAX {
                    let _ = self.elections.0.try_send((conn, (*msg).clone()));
                }
                true
            }
            _ => false,
        }
    }

    /// The body of `election`.
    pub(super) fn run_elections(self: &Arc<Self>) {
        while let Some((conn, msg)) = self.threads.next(&self.elections.1) {
            self.step(|node, step| node.process_message(conn, &msg, step));
            self.start_dials();
        }
    }
}
