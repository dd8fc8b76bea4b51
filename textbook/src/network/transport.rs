//! The network as the algorithms see it.

use crate::domain::Message;

/// What the algorithms need from their parameter `cm`.
///
/// A trait is an interface. In a server, [`ConnectionManager`](super::ConnectionManager) implements
/// it with sockets. Tests implement it with a list, and so decide what arrives when.
///
/// No method blocks or fails. Messages to one node arrive in order, or the connection ends.
pub trait Transport {
    /// Sends to one server or client. If it is not connected, the message is lost.
    fn send_to_node(&self, node_id: &str, msg: &Message);

    /// Sends to all other servers.
    fn broadcast_to_all(&self, msg: &Message);

    /// Ends the connection to one server or client.
    fn disconnect(&self, node_id: &str);
}

#[cfg(test)]
pub(crate) mod tests {
    use std::cell::RefCell;

    use super::*;

    /// A network that only takes notes. `RefCell` lets it change through `&self`.
    #[derive(Default)]
    pub(crate) struct Outbox {
        /// Each message with its recipient, which is `all` for a broadcast.
        pub(crate) sent: RefCell<Vec<(String, Message)>>,
        pub(crate) disconnected: RefCell<Vec<String>>,
    }

    impl Outbox {
        /// Removes what was sent, and describes each message as `recipient: content`.
        pub(crate) fn take(&self) -> Vec<String> {
            self.sent.take().iter().map(|(to, msg)| format!("{to}: {}", msg.content)).collect()
        }
    }

    impl Transport for Outbox {
        fn send_to_node(&self, node_id: &str, msg: &Message) {
            self.sent.borrow_mut().push((node_id.to_string(), msg.clone()));
        }

        fn broadcast_to_all(&self, msg: &Message) {
            self.send_to_node("all", msg);
        }

        fn disconnect(&self, node_id: &str) {
            self.disconnected.borrow_mut().push(node_id.to_string());
        }
    }
}
