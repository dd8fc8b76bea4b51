//! The input is a log file, a frame, a list of servers and a time packet for the small Raft, which must not panic.
//! Each line is also a message to a node, or else lets two seconds pass.

#![no_main]
#![allow(dead_code, reason = "the small Raft is no library, so its files are included")]

#[path = "../../course/programs/raft/src"]
mod raft {
    pub mod consensus;
    pub mod disk;
    pub mod message;
    pub mod message_storage;
    pub mod node;
    pub mod time_sync;
}

use std::time::Duration;

use raft::{consensus, disk, message, message_storage, node, time_sync};

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let _ = textbook_wire::receive::<message::Message>(data);
    let _ = textbook_wire::parse_cluster(&String::from_utf8_lossy(data));
    if let Some(packet) = data.as_chunks().0.first_chunk() {
        time_sync::Sample::from_answer(*packet, 0, 1);
    }
    let (durable, _) = disk::parse(data).unwrap_or_default();
    let peers = vec!["n2".into(), "n3".into()];
    let settings = consensus::Settings { id: "n1".into(), peers, batch: 2, seed: 0 };
    let mut node = node::Node::new(consensus::Raft::new(settings, durable));
    for (step, line) in (1..).zip(data.split(|byte| *byte == b'\n')) {
        match serde_json::from_slice::<message::Message>(line) {
            Ok(it) if it.body.term().is_some() => node.raft.receive(&it.from, it.body),
            Ok(request) => node.request(request, (), 0),
            Err(_) => node.raft.tick(Duration::from_secs(2 * step)),
        }
        node.take_output();
    }
});
