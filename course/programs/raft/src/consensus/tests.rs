//! Servers without a network: a test decides who times out, and who hears whom.

use std::mem;

use super::*;

/// The servers are named by their index. Each message carries at most one entry.
pub(crate) fn cluster(size: usize) -> Vec<Raft> {
    let server = |id: usize| {
        let peers = (0..size).filter(|peer| *peer != id).map(|peer| peer.to_string()).collect();
        Raft::new(Settings { id: id.to_string(), peers, batch: 1, seed: 0 }, Durable::default())
    };
    (0..size).map(server).collect()
}

pub(crate) fn time_out(raft: &mut Raft) {
    raft.tick(raft.now + Duration::from_secs(2));
}

/// Delivers the messages of `from` to these servers, and their answers. All others are lost.
pub(super) fn round_trip(servers: &mut [Raft], from: usize, reached: &[usize]) {
    for (to, request) in mem::take(&mut servers[from].outbox) {
        let index = to.parse().unwrap();
        if reached.contains(&index) {
            servers[index].outbox.clear();
            servers[index].receive(&from.to_string(), request);
            let (_, answer) = servers[index].outbox.pop().unwrap();
            servers[from].receive(&to, answer);
        }
    }
}

/// Restarts a server, and lets it campaign until these voters have elected it.
pub(super) fn elect(servers: &mut [Raft], id: usize, voters: &[usize]) {
    servers[id].role = Role::Follower { leader: None };
    servers[id].outbox.clear();
    let is_elected = (0..3).any(|_| {
        time_out(&mut servers[id]);
        round_trip(servers, id, voters);
        servers[id].is_leader()
    });
    assert!(is_elected);
}

#[test]
fn a_replaced_leader_steps_down_at_the_first_answer() {
    let mut servers = cluster(3);
    elect(&mut servers, 0, &[1]);
    elect(&mut servers, 2, &[1]);
    assert!(servers[0].is_leader());
    round_trip(&mut servers, 0, &[1]);
    assert_eq!((servers[0].leader(), servers[1].durable.last_index()), (None, 0));
}
