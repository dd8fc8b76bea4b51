//! `node.json`: whose data folder this is, and which disk.
//!
//! In a cluster with a key, `node.json` has an HMAC of all its fields, and the [checksums](super::seal) of the log depend on
//! `cluster` and `log_id`. So nobody without the key can exchange a part of a folder for that of another one: of another
//! cluster with the same key, of another server, or of a former log of this server.
//!
//! Not detected in the design `ring`: the whole folder that this server had in a former cluster with the same name and key. Give a
//! new cluster another name, or a new key.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Write};
use std::path::Path;

use serde::{Deserialize, Deserializer, Serialize};

use super::data_folder::not_writable;
use super::recovery::exists;
use super::seal::Seal;
use super::{files, segment};
use crate::domain::checked::from_json;
use crate::domain::{ClusterName, NodeId};
use crate::error::StartError;

/// The limit on the length of `node.json`, in bytes.
const NODE_BYTES_MAX: u64 = 1 << 20;

/// The number of hexadecimal digits in the id of a disk or a log.
const ID_DIGITS: usize = 16;

/// The format of the log. With 1 the design `sequencer` got the log that `raft` has.
pub(super) const FORMAT: u32 = 1;
/// The format of a folder that has such a log, and old messages in [`HISTORY`]. Until it has, version 0.2.0 can use the folder.
const FORMAT_WITH_HISTORY: u32 = 2;
/// Follows the number of starts in such a folder. Earlier versions ignore the format, but refuse a text in that field, and show it.
const TO_EARLIER_VERSIONS: &str = "; nothing is damaged: start version 0.3 or later";
/// The name of the folder with the store of old messages.
pub(super) const HISTORY: &str = "history";
/// The folder of the files that users share.
pub(super) const FILES: &str = "files";

/// `node.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Identity {
    pub(super) node_id: NodeId,
    pub(super) cluster: ClusterName,
    pub(super) design: String,
    pub(super) disk_id: String,
    /// Another one for each new log of this server.
    #[serde(default)]
    pub(super) log_id: String,
    /// See [`FORMAT`]. Absent in format 0. Version 0.2.0 wrote 0 into such a folder, and went on in it with format 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) format: Option<u32>,
    #[serde(deserialize_with = "read_starts")]
    pub(super) starts: u64,
    /// The folder is a backup that no server has used yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_backup: bool,
    /// The log is that of an earlier disk id, and needs other checksums before it is used.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) has_former_log: bool,
    /// While the log gets other checksums: the SHA-256 of each file that had the old ones. See [`key_change`](super::key_change).
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) to_seal: BTreeMap<String, String>,
    /// The HMAC of the other fields, if the cluster has a key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) sealed_by: Option<String>,
}

impl Identity {
    /// That of a new folder.
    pub(super) fn new(
        node_id: &NodeId,
        cluster: &ClusterName,
        design: &str,
        rng: &mut fastrand::Rng,
    ) -> Self {
        Self {
            node_id: node_id.clone(),
            cluster: cluster.clone(),
            design: design.into(),
            disk_id: draw_id(rng),
            log_id: draw_id(rng),
            format: Some(FORMAT),
            starts: 0,
            is_backup: false,
            has_former_log: false,
            to_seal: BTreeMap::new(),
            sealed_by: None,
        }
    }

    /// From now on it is another disk.
    pub(super) fn renew_disk(&mut self, rng: &mut fastrand::Rng) {
        self.disk_id = draw_id(rng);
    }

    /// From now on the lines of the log so far do not count, unless they get new checksums.
    pub(super) fn renew_log(&mut self, rng: &mut fastrand::Rng) {
        (self.log_id, self.has_former_log) = (draw_id(rng), false);
    }

    /// Whether the log has to be [converted](super::first_format). Version 0.2.0 could not go on with one of `sequencer`.
    pub(super) fn has_first_format(&self) -> bool {
        self.format.is_none_or(|format| format == 0 && self.design == "sequencer")
    }

    /// Whether it has an HMAC at all.
    pub(super) fn is_sealed(&self) -> bool {
        self.sealed_by.is_some()
    }

    /// Whether somebody with the key of `seal` wrote it; without a key, whether it has no HMAC.
    pub(super) fn is_of(&self, seal: &Seal) -> bool {
        self.sealed_by == self.signature(seal)
    }

    fn signature(&self, seal: &Seal) -> Option<String> {
        let fields = serde_json::to_vec(&Self { sealed_by: None, ..self.clone() });
        seal.sign(&fields.expect("a struct of texts and numbers serialises"))
    }

    /// Makes the checksums of the log, with the key of `seal`.
    pub(super) fn log_seal(&self, seal: &Seal) -> Seal {
        seal.of_log(self.cluster.as_str(), &self.log_id)
    }

    /// Reads `node.json`; `None` in a new folder.
    pub(super) fn read(folder: &Path) -> Result<Option<Self>, StartError> {
        let path = folder.join("node.json");
        let fault = |problem: &str, source| {
            Err(StartError::Data { path: path.clone(), problem: problem.into(), source })
        };
        let mut text = Vec::new();
        let read =
            files::read(&path).and_then(|file| file.take(NODE_BYTES_MAX).read_to_end(&mut text));
        match read {
            Ok(_) => {}
            // `node.json` is written before the log, so it was removed later. The owner of this log is unknown.
            Err(error) if error.kind() == ErrorKind::NotFound && exists(&folder.join("log"))? => {
                return fault(
                    "is missing beside a log; restore it from a copy, \
                     or choose another --data to start empty",
                    None,
                );
            }
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            Err(error) => {
                return fault("cannot be read; check its owner and permissions", Some(error));
            }
        }
        let is_disk_id =
            |id: &str| id.len() == ID_DIGITS && id.bytes().all(|byte| byte.is_ascii_hexdigit());
        let error = match from_json::<Self>(&text) {
            Ok(Self { format: Some(format), .. }) if format > FORMAT_WITH_HISTORY => {
                let problem = format!(
                    "has data format {format}, and this program reads up to {FORMAT_WITH_HISTORY}; start the later version that wrote it"
                );
                return fault(&problem, None);
            }
            Ok(identity)
                if is_disk_id(&identity.disk_id)
                    && (identity.log_id.is_empty() || is_disk_id(&identity.log_id)) =>
            {
                return Ok(Some(identity));
            }
            Ok(_) => io::Error::other("the disk_id is invalid"),
            Err(error) => error.into(),
        };
        fault(
            "no longer names the owner of this folder; restore it from a copy, \
             or choose another --data to start empty",
            Some(error),
        )
    }

    /// Replaces `node.json` durably: a crash leaves the old or the new one, never a mixture. On a full disk the file is overwritten
    /// in place. That is safe: it is shorter than a sector, which a disk writes as a whole, and needs no more space.
    pub(super) fn write(&self, folder: &Path, seal: &Seal) -> Result<(), StartError> {
        let mut identity = self.clone();
        if !self.has_first_format() && exists(&folder.join(HISTORY))? {
            identity.format = Some(FORMAT_WITH_HISTORY);
        }
        identity.sealed_by = identity.signature(seal);
        let (path, new) = (folder.join("node.json"), folder.join("node.json.new"));
        let write = |mut file: File| -> io::Result<()> {
            let mut text = serde_json::to_string_pretty(&identity)? + "\n";
            if identity.format == Some(FORMAT_WITH_HISTORY) {
                let noted = format!("\"starts\": \"{}{TO_EARLIER_VERSIONS}\"", self.starts);
                text = text.replacen(&format!("\"starts\": {}", self.starts), &noted, 1);
            }
            file.write_all(text.as_bytes())?;
            file.set_len(text.len() as u64)?;
            file.sync_all()
        };
        let replace = || {
            write(files::create_successor(&new, &path)?)?;
            fs::rename(&new, &path)?;
            segment::sync_folder(folder)
        };
        let written = replace().or_else(|error| {
            if !segment::is_full(&error) || !path.exists() {
                return Err(error);
            }
            fs::remove_file(&new).ok();
            write(files::change(&path)?)
        });
        written.map_err(|error| not_writable(folder, error))
    }
}

/// Reads a number, or a text that begins with one: see [`TO_EARLIER_VERSIONS`].
fn read_starts<'de, D: Deserializer<'de>>(from: D) -> Result<u64, D::Error> {
    let value = serde_json::Value::deserialize(from)?;
    let starts = value.as_u64().or_else(|| value.as_str()?.split(';').next()?.parse().ok());
    starts.ok_or_else(|| serde::de::Error::custom("the number of starts is invalid"))
}

fn draw_id(rng: &mut fastrand::Rng) -> String {
    format!("{:0ID_DIGITS$x}", rng.u64(..))
}
