//! What the log of one server reveals of its threads, its two channels and its node.

use std::collections::{BTreeMap, VecDeque};

use serde::Serialize;

use super::server::Line;

/// The state after a line of the log. `page/threads.js` draws it.
#[derive(Default, Serialize)]
pub(super) struct Inside {
    /// The thread that wrote the line, and whether that line of the code runs under the lock.
    pub(super) thread: String,
    pub(super) locked: bool,
    /// The line in short, with the name of its peer.
    pub(super) text: String,
    /// The channels to the sender thread and to the election thread.
    outgoing: VecDeque<String>,
    events: VecDeque<String>,
    ring: String,
    leader: Option<String>,
    /// For each connection: when its failure detector's timer last started.
    heard: BTreeMap<String, u64>,
    pub(super) frozen: Vec<String>,
    /// The names of the peers by their addresses, and by the ids of their reader threads.
    #[serde(skip)]
    pub(super) peers: BTreeMap<String, String>,
}

impl Inside {
    pub(super) fn follow(&mut self, line: &Line, time: u64) {
        self.text.clone_from(&line.text);
        let words: Vec<_> = line.text.split([' ', '(', ')']).collect();
        match words[..] {
            ["connection", "from", address] => {
                self.peers.insert(address.into(), super::CLIENT.into());
            }
            [peer, "is", "connected"] => {
                self.peers.insert(line.thread_id.clone(), peer.into());
                self.heard.insert(peer.into(), time);
            }
            ["handles", "Heartbeat", "of", peer] => _ = self.heard.insert(peer.into(), time),
            [peer, "is", "gone"] => _ = self.heard.remove(peer),
            ["queues", kind, "for", _, address, ..] => {
                let peer = self.peers.get(address).map_or("a closed socket", String::as_str);
                self.text = format!("queues {kind} for {peer}");
                self.outgoing.push_back(format!("{kind} for {peer}"));
            }
            ["is", "done", "with", _] => {
                self.text = format!("writes {}", self.outgoing.pop_front().unwrap_or_default());
            }
            ["pushes", event, ..] => {
                self.text = format!("pushes {event}");
                self.events.push_back(event.into());
            }
            ["takes", ..] => {
                self.text = format!("takes {}", self.events.pop_front().unwrap_or_default());
            }
            ["the", "ring", "is", ref ring @ ..] => {
                (self.ring, self.leader) = (ring.join(" "), None);
            }
            [leader, "leads", ..] => self.leader = Some(leader.into()),
            _ => {}
        }
        // These two threads log without the lock. Errors aside, the others log only under the lock.
        self.locked = !["sender", "tcp-accept"].contains(&line.thread.as_str());
        self.thread = match self.peers.get(&line.thread_id) {
            Some(peer) => format!("{} {peer}", line.thread),
            None => line.thread.clone(),
        };
    }
}
