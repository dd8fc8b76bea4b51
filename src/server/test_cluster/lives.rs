//! Starts, crashes and restarts of the servers of a test cluster.

use super::*;
use crate::storage::snapshot::Contents;

impl TestCluster {
    pub(in crate::server) fn start(&mut self, config: NodeConfig) {
        self.starts += 1;
        self.start_with_log(config, Vec::new());
    }

    pub(in crate::server) fn start_with_log(&mut self, config: NodeConfig, records: Vec<Message>) {
        self.start_from(config, None, records);
    }

    pub(in crate::server) fn start_from(
        &mut self,
        config: NodeConfig,
        snapshot: Option<(u64, Contents)>,
        records: Vec<Message>,
    ) {
        let id = config.server_id.clone();
        let mut node = ServerNode::new(config, self.now());
        let mut log = MemoryLog::that_syncs();
        let store = self.stores.entry(id.clone()).or_insert_with(MemoryStore::slow);
        store.crash();
        log.store = Some(store.clone());
        if let Some((block_bytes, cache_bytes)) = self.history_bytes {
            node.tune_history(block_bytes, cache_bytes);
        }
        if let Some((seq, contents)) = snapshot {
            node.recover_snapshot(seq, &contents);
            log.save_snapshot(seq, contents);
            log.take_events();
        }
        for record in records {
            log.append(&record);
            node.recover(record);
        }
        node.recovered().expect("a whole log");
        let synced = log.records().len() as u64;
        let net = Outbox::new();
        let peers = BTreeMap::new();
        self.down.remove(&id);
        self.nodes.insert(id.clone(), TestNode { node, log, net, peers, syncs: true, synced });
        self.step(&id, |node, step| node.start_failure_detection(step));
    }

    /// Crashes the server. Records that were not synced are lost, and its connections are reset.
    pub(in crate::server) fn crash(&mut self, id: &str) -> Vec<Message> {
        let id = NodeId::from(id);
        let mut dead = self.nodes.remove(&id).expect("a running server");
        self.down.insert(id.clone());
        let mut records = dead.log.kept();
        let lost = usize::try_from(dead.log.appended() - dead.synced).unwrap();
        records.truncate(records.len() - lost);
        dead.peers.clear();
        let ends: Vec<(End, End)> = self
            .ends
            .iter()
            .filter(|((owner, _), _)| *owner == id)
            .map(|(mine, theirs)| (mine.clone(), theirs.clone()))
            .collect();
        for (mine, theirs) in ends {
            self.ends.remove(&mine);
            self.end_closed(&theirs);
        }
        self.queue.retain(|((owner, _), _)| *owner != id);
        self.run();
        records
    }

    /// Crashes `id`, and restarts it from its snapshot and its synced records.
    pub(in crate::server) fn restart(&mut self, id: &str) {
        let (mut config, snapshot) = (self.node(id).config.clone(), self.log_of(id).snapshot());
        let records = self.crash(id);
        self.starts += 1;
        config.incarnation = Incarnation::new(&config.server_id, self.starts + 1, 0);
        self.start_from(config, snapshot, records);
    }
}
