//! Recovers a server from its data folder.
//!
//! ```text
//!   recover_snapshot ──▶ recover for each message of the log ──▶ recovered: may it start?
//! ```

use crate::error::StartError;
use crate::protocol::Message;
use crate::server::ServerNode;
use crate::server::replicated_log::offline::Replay;
use crate::server::terms::term_limit;
use crate::storage::snapshot::{self, Contents};
use crate::storage::{DataFolder, FileLog, LogOptions, OnDamage};

/// How a log is opened.
pub(crate) struct LogOpening {
    /// How the log is written and read.
    pub(crate) options: LogOptions,
    /// Whether the operator passed `--repair`.
    pub(crate) repair: bool,
    /// Whether other servers can replace lost data.
    pub(crate) can_repair: bool,
    /// Whether the design has one order of all messages.
    pub(crate) has_one_order: bool,
    /// Milliseconds since 1970.
    pub(crate) wall_ms: u64,
}

impl LogOpening {
    /// Opens the log of `folder`, and recovers the newest valid snapshot and the log after it into a node that `make`
    /// creates. If confirmed data is missing, the server starts with an empty log, and counts as wiped.
    pub(crate) fn open(
        &self,
        folder: &mut DataFolder,
        rng: &mut fastrand::Rng,
        make: impl Fn(&DataFolder) -> ServerNode,
    ) -> Result<(FileLog, ServerNode), StartError> {
        let (log, node) = self.open_whole(folder, rng, &make)?;
        let cluster_id = node.core.cluster_id();
        let recovers = cluster_id.is_some() && cluster_id == node.core.config.recover;
        let may_join = cluster_id.is_none() && folder.starts() > 1;
        if !self.has_one_order || !recovers && !may_join {
            return Ok((log, node));
        }
        // The server is about to get a cluster id. Files that it had in another cluster must never count under that id.
        drop((log, node));
        if recovers {
            folder.new_disk_id(false, rng)?;
        } else {
            folder.renew_log_id(rng)?;
        }
        self.open_whole(folder, rng, &make)
    }

    fn open_whole(
        &self,
        folder: &mut DataFolder,
        rng: &mut fastrand::Rng,
        make: &impl Fn(&DataFolder) -> ServerNode,
    ) -> Result<(FileLog, ServerNode), StartError> {
        let (log, mut node) = self.open_once(folder, rng, make)?;
        // The log may be fine and the clock wrong, so do not set the log aside.
        if let Some(problem) = node.impossible_term(self.wall_ms) {
            return Err(StartError::Data { path: folder.log_path(), problem, source: None });
        }
        let Err(lost) = node.recovered() else { return Ok((log, node)) };
        let can_repair = self.can_repair && !node.engine.decides_alone(&node.core);
        drop((log, node));
        let path = folder.log_path();
        if !can_repair {
            let problem = format!(
                "{lost}; if the cluster has other servers, name them with --peers; if not, no other server has it; \
                 restore this folder from a copy, or choose another --data to start empty"
            );
            return Err(StartError::Data { path, problem, source: None });
        }
        let aside = folder.set_log_aside(rng)?;
        log::warn!(
            "{lost}: this server counts as wiped and fetches everything from the others; its old log is set aside in \
             {}",
            aside.display()
        );
        let (log, mut node) = self.open_once(folder, rng, make)?;
        let lost = node.recovered();
        lost.map_err(|problem| StartError::Data { path, problem, source: None })?;
        Ok((log, node))
    }

    fn open_once(
        &self,
        folder: &mut DataFolder,
        rng: &mut fastrand::Rng,
        make: &impl Fn(&DataFolder) -> ServerNode,
    ) -> Result<(FileLog, ServerNode), StartError> {
        folder.check_and_convert::<Replay>(&self.options.seal)?;
        let snapshot = snapshot::load(&folder.log_path(), &folder.log_seal())?;
        let make = |folder: &DataFolder| {
            let mut node = make(folder);
            if let Some(found) = &snapshot {
                node.recover_snapshot(found.seq, &found.contents);
            }
            node
        };
        let options = &LogOptions { forgets: self.has_one_order, ..self.options.clone() };
        let on_damage = |node: &ServerNode| self.on_damage(node);
        let (log, mut node) =
            folder.open_log(options, on_damage, rng, make, ServerNode::recover)?;
        if self.repair {
            node.engine.trust_disks();
        }
        Ok((log, node))
    }

    /// Decides what to do with a damaged log. If a majority has all committed data, the log is fetched again. In the
    /// design `ring`, and for a server that is a majority by itself, the operator must permit the loss.
    fn on_damage(&self, node: &ServerNode) -> OnDamage {
        match (self.has_one_order, node.engine.decides_alone(&node.core)) {
            (true, false) => OnDamage::SetAside,
            _ if !self.repair => OnDamage::Refuse,
            (true, true) => OnDamage::GoOnWithout,
            (false, _) => OnDamage::SetAside,
        }
    }
}

impl ServerNode {
    /// Recovers one message of the log. Call in log order, before the server is started.
    pub fn recover(&mut self, msg: Message) {
        self.core.heartbeat_stats.synced += 1;
        self.engine.recover(&mut self.core, msg);
    }

    /// Recovers the newest snapshot, which was saved after the entry `index`. Call before recovering the log.
    pub fn recover_snapshot(&mut self, index: u64, saved: &Contents) {
        self.engine.recover_snapshot(&mut self.core, index, saved);
    }

    /// Completes the recovery. The error says which data is missing that this server had confirmed to others. The
    /// server must then not be started with this data, but only with an empty folder and a new disk id.
    pub fn recovered(&mut self) -> Result<(), String> {
        self.engine.recovered(&mut self.core)
    }

    /// Reports a term in the log that other servers would reject at `wall_ms`, in milliseconds since 1970.
    pub(in crate::server) fn impossible_term(&self, wall_ms: u64) -> Option<String> {
        let term = self.engine.highest_term();
        (term > term_limit(wall_ms)).then(|| {
            format!(
                "the log has the term {term}, which no election can have reached yet; set this machine's clock if it is \
                 behind; otherwise restore this folder from a copy, or choose another --data to fetch everything from the others"
            )
        })
    }
}
