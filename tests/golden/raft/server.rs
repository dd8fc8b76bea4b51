//! A server of a script, with its disk.

use super::*;

pub(super) struct Server {
    pub(super) node: Option<RaftNode>,
    pub(super) disk: Disk,
    /// Whether the disk syncs only on command.
    pub(super) is_slow: bool,
    pub(super) starts: u64,
    pub(super) applied: u64,
    pub(super) acked_early: u64,
    rules: (LeaderPolicy, AckRule),
}

impl Server {
    pub(super) fn new(id: &NodeId, rules: (LeaderPolicy, AckRule)) -> Self {
        let mut server = Self {
            node: None,
            disk: Disk::new(format!("{id}'s disk"), 1),
            is_slow: false,
            starts: 0,
            applied: 0,
            acked_early: 0,
            rules,
        };
        server.start(id);
        server
    }

    pub(super) fn start(&mut self, id: &NodeId) {
        self.starts += 1;
        let incarnation = Incarnation::new(id, self.starts, 0);
        // Each server has its own seed, which is the same in each run.
        let seed = id.as_str().bytes().map(u64::from).sum();
        let rng = fastrand::Rng::with_seed(seed);
        let mut node = RaftNode::new(id.clone(), incarnation, &*self.disk.id, rng, TIMING)
            .with_rules(self.rules.0, self.rules.1, ENTRIES_KEPT);
        self.disk.recover_raft(&mut node, 0).expect("disks lose nothing that they have synced");
        self.node = Some(node);
    }
}
