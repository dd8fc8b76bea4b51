//! The copies of a chat that a machine can [recover](mod@super::recover) from, and how recent each is.

use std::cmp::Ordering;
use std::path::{Path, PathBuf};

use super::Installation;
use crate::cli::args::offline::{Choice, SourceOptions};
use crate::cli::output::say;
use crate::cli::render::{columns, local};
use crate::cli::source::Source;
use crate::cli::warn;
use crate::config::outside::backup_settings;
use crate::domain::content::settings::Values;
use crate::domain::{ClusterId, Index, Key};
use crate::error::StartError;
use crate::server::replicated_log::offline::{OfflineLog, Wanted};
use crate::storage::{Stored, verify};

/// A former data folder is named after the present one, with this and the time.
const KEPT: &str = "before-recovery-";

/// A data folder or a backup whose log is intact.
pub(super) struct ChatCopy {
    pub(super) path: PathBuf,
    pub(super) options: SourceOptions,
    pub(super) cluster: ClusterId,
    /// The term and the index of its last entry.
    pub(super) end: (u64, Index),
    /// The time of that entry, in milliseconds since 1970.
    last_ms: u64,
    /// What the operator calls it.
    name: String,
}

impl ChatCopy {
    /// Also returns the settings that the chat has in this copy.
    fn read(
        install: &Installation,
        key: &Key,
        path: &Path,
        options: SourceOptions,
    ) -> Result<(Self, Values), StartError> {
        let source = Source::open(path, &options, Some(key), (None, Some(&install.data())))?;
        let failed = |problem| StartError::Data { path: path.into(), problem, source: None };
        let (verified, stored) = verify::<Stored>(source.folder(), Some(key))?;
        let cluster = verified.cluster_id.ok_or_else(|| failed("has no chat".into()))?;
        let log = OfflineLog::read(&stored, &Wanted::default()).map_err(failed)?;
        let (end, state) = ((log.last_term(), log.last()), log.into_state());
        state.fault().map_or(Ok(()), |fault| Err(failed(fault)))?;
        let choices = state.settings.choices().iter();
        let settings =
            choices.filter_map(|(name, choice)| Some((name.clone(), choice.text.clone()?)));
        let what = if source.generation().is_some() { "newest backup in" } else { "folder" };
        let (name, last_ms) = (format!("{what} {}", path.display()), state.log_time_ms());
        Ok((Self { path: path.into(), options, cluster, end, last_ms, name }, settings.collect()))
    }

    pub(super) fn time(&self) -> String {
        local(self.last_ms).strftime("%Y-%m-%d %H:%M:%S").to_string()
    }

    /// Within one cluster, the log with the later end has every committed entry of the other (Raft, section 5.4.1).
    fn compare(&self, other: &Self) -> Ordering {
        if self.cluster == other.cluster {
            self.end.cmp(&other.end)
        } else {
            self.last_ms.cmp(&other.last_ms)
        }
    }
}

/// The path beside the data folder whose name ends with `suffix`.
pub(super) fn beside(install: &Installation, suffix: &str) -> PathBuf {
    let data: PathBuf = install.data().components().collect();
    data.with_added_extension(suffix)
}

/// An unused path for the present data folder. Later ones sort after earlier ones.
pub(super) fn name_for_kept(install: &Installation) -> PathBuf {
    beside(install, &format!("{KEPT}{}", jiff::Timestamp::now().strftime("%Y-%m-%dT%H-%M-%SZ")))
}

/// The folders that earlier recoveries have kept, the latest first.
fn kept_folders(install: &Installation) -> Vec<PathBuf> {
    let prefix = beside(install, KEPT);
    let entries = prefix.parent().and_then(|folder| folder.read_dir().ok()).into_iter().flatten();
    let mut paths: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
    paths.retain(|path| path.to_string_lossy().starts_with(&*prefix.to_string_lossy()));
    paths.sort_by(|first, second| second.cmp(first));
    paths
}

/// Lists the copies at this machine's folder, at the chat's backup location and at the paths in `more`. Returns the most recent one.
pub(super) fn newest(
    install: &Installation,
    key: &Key,
    more: &[PathBuf],
) -> Result<ChatCopy, StartError> {
    let read = |path: &Path, options| {
        let copy = ChatCopy::read(install, key, path, options);
        copy.inspect_err(|error| warn(&format!("this copy cannot be used: {error}"))).ok()
    };
    // An interrupted recovery may have moved the data folder away.
    let mut folders =
        install.has_data().then(|| install.data()).into_iter().chain(kept_folders(install));
    let (own, settings) = folders.find_map(|path| read(&path, SourceOptions::default())).unzip();
    let stores = backup_settings(|flag| install.get(flag), &settings.unwrap_or_default())
        .map_err(StartError::Other)?;
    let options = |chat| SourceOptions {
        choice: Choice { chat, ..Choice::default() },
        bucket: stores.bucket.clone(),
    };
    let place = stores.backup_to.as_ref().map(|place| PathBuf::from(place.to_string()));
    let backup =
        place.and_then(|place| read(&place, options(own.as_ref().map(|copy| copy.cluster))));
    let mut copies: Vec<ChatCopy> = own.into_iter().chain(backup.map(|(copy, _)| copy)).collect();
    for path in more {
        // The operator expects this one to count.
        copies.push(ChatCopy::read(install, key, path, options(None))?.0);
    }
    // Of equal copies, the first is chosen.
    let chosen = (0..copies.len()).min_by(|first, second| copies[*second].compare(&copies[*first]));
    let problem = "this machine finds no usable copy of the chat; name a backup location or a data folder with --from";
    let chosen = chosen.ok_or_else(|| StartError::Other(problem.into()))?;
    let mut rows = vec![["COPY", "LAST CHANGE", "ENTRIES", ""].map(String::from)];
    for (place, copy) in copies.iter().enumerate() {
        let mark = if place == chosen { "will be used" } else { "" };
        rows.push([copy.name.clone(), copy.time(), copy.end.1.to_string(), mark.into()]);
    }
    say!("\n{}", columns(&rows));
    Ok(copies.swap_remove(chosen))
}
