//! What the operator does with the last backup: trials, and a restore after the loss of all servers.

use std::{fs, io};

use roundtable::client::fetch_status;

use super::{Cluster, Operator, cached_files, pause, spawn};
use crate::model::driver::{CANNOT_RUN, Checked, Finding};
use crate::model::story::SERVERS;
use crate::testkit::process::Server;

/// Within this time a chat erases a deleted file from its bucket, in milliseconds.
const ERASED_MS: u64 = 5000;

impl Operator {
    fn chat_id(&self) -> Checked<String> {
        let status =
            fetch_status(&self.address(0).to_string(), "", None).map_err(io::Error::other)?;
        Ok(status.cluster_id.unwrap_or_default().to_string())
    }

    pub(in super::super) fn try_restore(&self) -> Checked<String> {
        self.run_with_files(&["backups", "try", &self.cluster.backups, "--chat", &self.chat_id()?])
    }

    /// Restores the last backup of `chat` as the first server of the cluster `new`, and starts all its servers. Returns the former cluster.
    fn restore(&mut self, chat: &str, new: Cluster) -> Checked<Cluster> {
        let old = std::mem::replace(&mut self.cluster, new);
        let data = self.cluster.servers[0].data.clone();
        let words = ["restore", &old.backups, &data.to_string_lossy()];
        // An operator names the chat only when asked, so a wrong guess would show.
        match self.run_with_files(&words) {
            Err(it) if it.detail.contains("--chat") => {
                self.run_with_files(&[&words[..], &["--chat", chat]].concat())
            }
            other => other,
        }?;
        let node: serde_json::Value =
            serde_json::from_slice(&fs::read(data.join("node.json"))?).map_err(io::Error::from)?;
        let id = node["node_id"].as_str().ok_or_else(|| Finding::new(CANNOT_RUN, &node))?;
        let mut others = self.cluster.servers.split_off(1);
        let free_id = std::mem::replace(&mut self.cluster.servers[0].id, id.into());
        others.iter_mut().filter(|it| it.id == id).for_each(|it| it.id.clone_from(&free_id));
        spawn(&mut self.cluster.servers[0], &["--recover", chat])?;
        self.wait("no leader", Self::has_leader)?;
        for mut server in others {
            spawn(&mut server, &[])?;
            self.operate(&["member", "add", &server.id])?;
            self.cluster.servers.push(server);
        }
        Ok(old)
    }

    /// One server beside the real chat. If it `shares_place`, it has all the real chat's flags.
    pub(in super::super) fn begin_trial(&mut self, shares_place: bool) -> Checked {
        let trial = self.prepare(1, shares_place.then(|| self.cluster.place.clone()))?;
        self.original = Some(self.restore(&self.chat_id()?, trial)?);
        // The real chat erases what it has deleted since the backup.
        pause(&self.stop, if shares_place { ERASED_MS } else { 0 })
    }

    pub(super) fn end_trial(&mut self) -> Checked {
        let original = self.original.take().expect("a trial has begun");
        let shares_place = original.place == self.cluster.place;
        pause(&self.stop, if shares_place { ERASED_MS } else { 0 })?;
        self.cluster = original;
        if shares_place { self.restart() } else { Ok(()) }
    }

    pub(super) fn take_over(&mut self) -> Checked {
        let (chat, new) =
            (self.chat_id()?, self.prepare(SERVERS, Some(self.cluster.place.clone()))?);
        self.cluster.servers.iter_mut().for_each(Server::kill);
        self.restore(&chat, new)?;
        self.operate(&["backups", "take-over", &chat, "--yes"])?;
        self.wait("files stay on the disks", |it| {
            it.cluster.servers.iter().flat_map(cached_files).next().is_none()
        })
    }
}
