//! Each line is a message to the algorithms of the textbook, which must not panic.

#![no_main]

use textbook::domain::{Message, Room};
use textbook::network::Transport;
use textbook::server::{CausalMulticastHandler, ElectionModule, RingPosition};

struct Nowhere;

impl Transport for Nowhere {
    fn send_to_node(&self, _: &str, msg: &Message) {
        self.broadcast_to_all(msg);
    }

    fn broadcast_to_all(&self, msg: &Message) {
        assert_eq!(&Message::deserialize(&msg.serialize()).unwrap(), msg);
    }

    fn disconnect(&self, _: &str) {}
}

libfuzzer_sys::fuzz_target!(|data: &str| {
    let members = ["n1", "n2", "n3"].map(String::from).into();
    let mut election = ElectionModule::new(RingPosition { members, ..RingPosition::alone("n2") });
    let (multicast, mut room) = (CausalMulticastHandler::new("n2"), Room::new("lobby"));
    room.add_client("alice");
    for msg in data.lines().flat_map(Message::deserialize) {
        let _ = election.handle_message(&msg, &Nowhere);
        let _ = room.check_new_message(&msg);
        CausalMulticastHandler::handle_sync(&msg, &room, &Nowhere);
        multicast.handle_chat_message(msg, &mut room, &Nowhere);
    }
});
