//! The reader thread that each connection has, from its first message to its end.
//!
//! Only this thread adds its connection to the node, and only this thread removes it. Others can at
//! most close the socket. So the end of an old connection never removes a newer one.

use std::sync::Arc;
use std::time::{Duration, Instant};

use log::{debug, info, warn};

use super::{ServerNode, SharedNode};
use crate::domain::{Message, MessageType, NodeType};
use crate::error::{Error, Result};
use crate::network::{ConnectionManager, TCPConnection};

/// How long a new connection may be silent. The failure detector cannot watch it yet.
const HELLO_TIMEOUT: Duration = Duration::from_secs(10);

/// The `reader` thread of one connection.
///
/// * Waits for: the next message on its connection.
/// * Locks: the node, once to add the connection, once for each message, and once to clean up.
/// * Ends: with its connection. The other side may close that, and so may the `timeout-checker`,
///   the `sender` after a failed write, or a stop. If bad input ends it, the other side is told why.
pub(super) fn run(node: &SharedNode, conn: &Arc<TCPConnection>) {
    match serve(node, conn) {
        Err(error @ Error::Invalid(_)) => {
            warn!("closing a connection: {error}");
            let node = node.lock();
            // The queue becomes the last owner, so the socket closes just after this message has left.
            node.connection_manager.send(conn, &Message::error(&node.server_id, &error));
        }
        end => debug!("a connection has ended: {end:?}"),
    }
}

/// With a thread of its own, the life of a connection reads from top to bottom.
fn serve(node: &SharedNode, conn: &Arc<TCPConnection>) -> Result<()> {
    conn.socket.set_read_timeout(Some(HELLO_TIMEOUT))?;
    let hello = conn.receive()?;
    conn.socket.set_read_timeout(None)?;

    let id = &hello.sender_id;
    let node_type = admit(&mut node.lock(), &hello, conn)?;
    let mut slow_link = node.lock().slow_link.clone().filter(|link| link.from == *id);

    // Listening returns only when the connection has ended.
    let handle = |msg| handle_message(node, conn, msg, id, node_type);
    let end = ConnectionManager::listen_to_connection(conn, |msg| match &mut slow_link {
        None => handle(msg),
        Some(link) => link.pass(msg, Instant::now()).into_iter().for_each(handle),
    });

    forget(&mut node.lock(), id, node_type);
    end
}

/// Locks the node for one message of `id`.
fn handle_message(
    node: &SharedNode,
    conn: &Arc<TCPConnection>,
    msg: Message,
    id: &str,
    node_type: NodeType,
) {
    let mut node = node.lock();
    if let Err(error) = node.process_message(msg, id, node_type, Instant::now()) {
        warn!("refusing a message of {id}: {error}");
        // Only a client is told. Two servers could answer each other's errors for ever.
        if node_type == NodeType::Client {
            node.connection_manager.send(conn, &Message::error(&node.server_id, &error));
        }
    }
}

/// Takes the first message, which says who is at the other end.
fn admit(node: &mut ServerNode, hello: &Message, conn: &Arc<TCPConnection>) -> Result<NodeType> {
    let id = &hello.sender_id;
    let node_type = match hello.message_type {
        MessageType::ClientJoin => NodeType::Client,
        MessageType::Discovery => NodeType::Server,
        // This server has opened the connection, and the other server answers with a refusal.
        _ if hello.is_error() => return Err(Error::Invalid(hello.content.clone())),
        _ => {
            return Err(Error::Invalid(
                "the first message must be CLIENT_JOIN or DISCOVERY".into(),
            ));
        }
    };
    if id.is_empty() || *id == node.server_id {
        return Err(Error::Invalid("the sender needs an id of its own".into()));
    }
    node.connection_manager.add(id, node_type, conn)?;
    if node_type == NodeType::Server
        && let Err(error) = node.update_neighbour_id(hello)
    {
        node.connection_manager.remove(id);
        return Err(error);
    }
    node.failure_detector.start_monitoring(id, node_type, Instant::now());
    info!("{id} is connected");
    Ok(node_type)
}

/// Cleans up after the connection has ended, for whatever reason.
fn forget(node: &mut ServerNode, id: &str, node_type: NodeType) {
    info!("{id} is gone");
    node.connection_manager.remove(id);
    node.failure_detector.stop_monitoring(id, node_type);
    match node_type {
        NodeType::Server => node.remove_server(id),
        NodeType::Client => node.managed_rooms.values_mut().for_each(|room| room.remove_client(id)),
    }
}

#[cfg(test)]
mod tests {
    use parking_lot::Mutex;

    use super::*;
    use crate::network::connected_pair;
    use crate::server::server_node::tests::{hello_of, node};

    /// Serves a connection that brings `messages` and ends. Returns the node and its answers.
    fn answers_to(messages: &[Message]) -> (SharedNode, Vec<Message>) {
        let (node, (near, far)) = (Arc::new(Mutex::new(node("n2"))), connected_pair());
        messages.iter().for_each(|msg| far.send(msg).unwrap());
        far.socket.shutdown(std::net::Shutdown::Write).unwrap();
        run(&node, &Arc::new(near));
        (node, std::iter::from_fn(|| far.receive().ok()).collect())
    }

    #[test]
    fn a_client_gets_an_error_goes_on_and_leaves_no_trace() {
        let types = [MessageType::ClientJoin, MessageType::Election, MessageType::JoinRoom];
        let (node, answers) =
            answers_to(&types.map(|kind| Message::in_room(kind, "alice", "lobby")));
        assert_eq!(answers[0].content, "Election is not expected here");
        assert_eq!(answers[1].message_type, MessageType::JoinRoom);
        let node = node.lock();
        assert!(node.managed_rooms["lobby"].client_ids.is_empty());
        assert!(node.failure_detector.timers.is_empty());
    }

    #[test]
    fn a_server_gets_an_introduction_and_leaves_the_ring_with_its_connection() {
        let (node, answers) = answers_to(&[hello_of("n1")]);
        assert_eq!(answers[0].message_type, MessageType::Discovery);
        assert!(node.lock().servers.keys().eq(["n2"]));
    }

    #[test]
    fn a_bad_first_message_gets_an_error() {
        let bad = [
            (MessageType::Sync, "a"),
            (MessageType::Discovery, "n1"),
            (MessageType::ClientJoin, "n2"),
        ];
        for (kind, id) in bad {
            let (_, answers) = answers_to(&[Message::new(kind, id)]);
            assert!(answers[0].is_error(), "{kind:?}");
        }
    }
}
