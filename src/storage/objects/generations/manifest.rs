//! What a generation holds and lacks: one line of JSON, and from format 2 on a second line with its HMAC.
//!
//! It has only names, sizes and the rank of the copy, and is not encrypted. So a server can remove old generations after a change of the key.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Component, Path};

use serde::{Deserialize, Serialize};

use super::damaged;
use crate::domain::{Index, Key};
use crate::protocol::content::ancestry::copies::CopyRank;
use crate::storage::objects::name_of;
use crate::storage::uploads::FileId;

/// See the module.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Manifest {
    /// The sizes of the files of the data folder, by path.
    pub(super) data: BTreeMap<String, u64>,
    /// The objects of the shared files, with their sizes. Format 1 has no sizes.
    pub(crate) holds: BTreeMap<String, Option<u64>>,
    /// The numbers of the shared files that could not be read.
    pub(crate) lacks: BTreeSet<Index>,
    /// The `--backup-keep` of its server. `roundtable backup` has none.
    pub(crate) keep: Option<usize>,
    /// The oldest version that restores it, such as `0.6`. Versions before 0.7 did not record that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) version: Option<String>,
    /// Versions before 0.8 did not record that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) rank: Option<CopyRank>,
    /// In place of a rank, for the design `ring`: the number of records in the log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) records: Option<u64>,
}

#[derive(Deserialize)]
struct FirstFormat {
    data: BTreeMap<String, u64>,
    files: BTreeSet<FileId>,
}

fn label(name: &str) -> String {
    format!("backup manifest v2 {name}")
}

impl Manifest {
    /// The bytes of the object `name`.
    pub(super) fn encode(&self, name: &str, key: &Key) -> io::Result<Vec<u8>> {
        let mut line = serde_json::to_vec(self)?;
        line.extend(format!("\n{}", key.seal(&label(name), &line)).bytes());
        Ok(line)
    }

    /// Reads the `bytes` of the object `name`. Without a `key` its HMAC is not checked.
    pub(crate) fn decode(
        bytes: &[u8],
        (name, format): (&str, u32),
        key: Option<&Key>,
    ) -> io::Result<Self> {
        let decode = || {
            if format == 1 {
                let FirstFormat { data, files } = serde_json::from_slice(bytes).ok()?;
                let holds = files.into_iter().map(|id| (name_of(id), None)).collect();
                return Some(Self { data, holds, ..Self::default() });
            }
            let (line, seal) = str::from_utf8(bytes).ok()?.split_once('\n')?;
            let is_sound = key.is_none_or(|key| key.verify(&label(name), line.as_bytes(), seal));
            is_sound.then(|| serde_json::from_str(line).ok())?
        };
        let manifest: Self = decode().ok_or_else(|| damaged(name))?;
        let mut parts = manifest.data.keys().flat_map(|path| Path::new(path).components());
        if !parts.all(|it| matches!(it, Component::Normal(_))) {
            let problem = format!("{name} names a file outside the data folder");
            return Err(io::Error::new(io::ErrorKind::InvalidData, problem));
        }
        Ok(manifest)
    }
}
