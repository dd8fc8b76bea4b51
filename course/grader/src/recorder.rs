//! A network that delivers nothing by itself, so that the grader decides what arrives when.

use std::cell::RefCell;

use textbook::domain::Message;
use textbook::network::Transport;

#[derive(Default)]
pub(crate) struct Recorder {
    /// Each message with its recipient.
    pub(crate) sent: RefCell<Vec<(String, Message)>>,
    pub(crate) disconnected: RefCell<Vec<String>>,
}

impl Transport for Recorder {
    fn send_to_node(&self, node_id: &str, msg: &Message) {
        self.sent.borrow_mut().push((node_id.to_string(), msg.clone()));
    }

    fn broadcast_to_all(&self, msg: &Message) {
        self.send_to_node("all servers", msg);
    }

    fn disconnect(&self, node_id: &str) {
        self.disconnected.borrow_mut().push(node_id.to_string());
    }
}
