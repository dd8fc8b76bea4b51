//! `roundtable restore` makes a new data folder from a backup. `roundtable export` prints what a data folder has about one account.

use std::path::{Path, PathBuf};

use clap::Args;

use super::backup::say_last;
use super::output::{json_line, say, show};
use super::{Outcome, warn};
pub use crate::compat::options::ExportArgs;
use crate::config::key_file::given_key;
use crate::config::stores::BucketSettings;
use crate::domain::ids::Name;
use crate::domain::{ClusterId, Key, Kind, NodeId};
use crate::error::StartError;
use crate::input::options::number;
use crate::input::{name, trim};
use crate::objects::{FILES, Objects, name_of};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::export::Exporter;
use crate::server::replicated_log::offline::{OfflineLog, Wanted, check_chain};
use crate::storage::uploads::{FileId, Uploads, id_of};
use crate::storage::{Stored, verify};

mod generation;

use generation::{Fetched, download};

pub(crate) const RESTORE_EXAMPLES: &str = "\
The new folder starts a new cluster.
The servers of the old cluster cannot join it with their old folders.

Examples:
  roundtable restore /backup/n1 data/n1 --key-file cluster.key
  roundtable restore /backup/n1 data/n1 --key-file cluster.key --until '2026-12-22 14:30'";

/// The options of `roundtable restore`.
#[derive(Args, Clone, Debug)]
pub struct RestoreArgs {
    /// A backup, the place in --backup-to, or the data folder of a surviving server; it is not changed
    pub from: PathBuf,
    /// The new data folder
    pub to: PathBuf,
    /// Leave out what happened after this local time, such as '2026-12-22 14:30'
    #[arg(long = "until", value_name = "TIME", value_parser = local_ms)]
    pub until_ms: Option<u64>,
    /// Leave out these entries, because the servers crash when they apply them; their log names the index
    #[arg(long, value_name = "INDEX,…", value_delimiter = ',', value_parser = number::<u64>(0))]
    pub skip: Vec<u64>,
    /// File with the cluster key, if there is one. Or set `ROUNDTABLE_KEY`
    #[arg(long, value_name = "FILE")]
    pub key_file: Option<PathBuf>,
}

/// The options of `roundtable export`.
#[derive(Args, Clone, Debug)]
pub(crate) struct ExportOptions {
    /// Data folder of a server, which may be running, or a backup of it
    pub(crate) folder: PathBuf,
    /// The account
    #[arg(value_parser = name::user, required_unless_present_any = ["all", "rooms"])]
    pub(crate) name: Option<Name>,
    /// Write a zip archive of the whole chat, also of private rooms and conversations
    #[arg(long, conflicts_with_all = ["name", "rooms", "files_to"])]
    pub(crate) all: bool,
    /// Write a zip archive of this room; may be repeated
    #[arg(long = "room", value_name = "ROOM", conflicts_with_all = ["name", "files_to"])]
    pub(crate) rooms: Vec<String>,
    /// The new archive [default: roundtable-export.zip]
    #[arg(long, value_name = "FILE", conflicts_with = "name")]
    pub(crate) to: Option<PathBuf>,
    /// Add pages to the archive that a browser shows without a server
    #[arg(long, conflicts_with = "name")]
    pub(crate) html: bool,
    /// File with the cluster key, if there is one. Or set `ROUNDTABLE_KEY`
    #[arg(long, value_name = "FILE")]
    pub(crate) key_file: Option<PathBuf>,
    /// Also copy the account's files to this folder, under the names in `stored_as`
    #[arg(long, value_name = "FOLDER")]
    pub(crate) files_to: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) bucket: BucketSettings,
}

pub(super) fn run(args: &RestoreArgs, bucket: &BucketSettings) -> Result<Outcome, StartError> {
    if let Restored { node_id, cluster_id: Some(cluster_id), .. } = restore(args, bucket, None)? {
        say!(
            "stop all servers of the old cluster; start the others with empty data folders, and add them: roundtable member add"
        );
        say!("start {node_id} with this folder and --recover {cluster_id}");
    }
    Ok(Outcome::Done)
}

/// The settings with which a restored folder starts.
pub(super) struct Restored {
    node_id: NodeId,
    pub(super) cluster: String,
    pub(super) design: String,
    pub(super) cluster_id: Option<ClusterId>,
}

/// Makes the new data folder. It belongs to the server `id`, or else to the one that made the backup.
pub(super) fn restore(
    args: &RestoreArgs,
    bucket: &BucketSettings,
    id: Option<NodeId>,
) -> Result<Restored, StartError> {
    let key = given_key(args.key_file.as_deref())?;
    let (files_at, fetched) = (bucket.files()?, Fetched::new(args, bucket, key.as_ref())?);
    let from = fetched.as_ref().map_or(&*args.from, |it| it.folder.path());
    let wanted = Wanted { until_ms: args.until_ms, skip: args.skip.clone() };
    let (stored, log) = read(from, key.as_ref(), &wanted)?;
    // An entry that crashes the servers would crash this check, too.
    if args.skip.is_empty() {
        let failed = |problem| StartError::Data { path: args.from.clone(), problem, source: None };
        check_chain(&stored, None).map_err(failed)?;
    }
    let (node_id, last) = (id.unwrap_or_else(|| stored.node_id.clone()), log.last());
    let (cluster, design) = (stored.cluster.to_string(), stored.design.clone());
    let mut stored = Stored { node_id: node_id.clone(), ..log.replace_log_of(stored) };
    // The records of votes say whose log it is. No other server of the old cluster will count them.
    for vote in stored.records.iter_mut().filter(|it| it.kind() == Kind::RequestVote) {
        vote.sender_id = node_id.to_string();
    }
    let restored = stored.write(&args.to, key.as_ref())?;
    restore_files(args, key.as_ref(), last, fetched.as_ref(), files_at.as_deref())?;
    say!("{} is a new data folder of {node_id}", args.to.display());
    say_last(&restored);
    Ok(Restored { node_id, cluster, design, cluster_id: restored.cluster_id })
}

/// Copies the files that were uploaded up to the entry `last`. The server erases those that were deleted. A lost one is only a warning.
fn restore_files(
    args: &RestoreArgs,
    key: Option<&Key>,
    last: u64,
    fetched: Option<&Fetched>,
    bucket: Option<&dyn Objects>,
) -> Result<(), StartError> {
    let [source, files] = [&args.from, &args.to].map(|it| Uploads::in_folder(it));
    let incomplete = |error: &dyn std::fmt::Display| {
        let problem = format!("is incomplete, delete it: {error}");
        StartError::Data { path: args.to.clone(), problem, source: None }
    };
    // Another entry may crash this.
    let log = args.skip.is_empty().then(|| read(&args.to, key, &Wanted::default())).transpose()?;
    let needed = log.map(|(_, log)| log.into_state().files.needed_files());
    let mut sound = match fetched {
        Some(fetched) => {
            let wanted =
                |id: &FileId| needed.as_ref().map_or(id.0 <= last, |it| it.contains_key(id));
            fetched
                .copy_files(&files, bucket, wanted)
                .map_err(|it| incomplete(&it))?
                .into_iter()
                .collect()
        }
        None => source.copy_to(&files, |id| id.0 <= last).map_err(|it| incomplete(&it))?,
    };
    if let Some(bucket) = bucket {
        sound.extend(
            bucket.list(FILES).map_err(|it| incomplete(&it))?.keys().filter_map(|it| id_of(it)),
        );
    }
    let remedy = "all else is restored; copy it from another backup, or delete its message";
    if let Err(lost) =
        source.require(&needed.unwrap_or_default(), |id| Ok(sound.contains(&id)), remedy)
    {
        warn(&lost.to_string());
    }
    Ok(())
}

pub(super) fn run_export(args: &ExportOptions) -> Result<Outcome, StartError> {
    let key = given_key(args.key_file.as_deref())?;
    let (_, log) = read(&args.folder, key.as_ref(), &Wanted::default())?;
    let state = log.into_state();
    let Some(name) = &args.name else { return export_archive(args, &state) };
    let is_known =
        state.fault().is_none() && state.export(name, |line| show!("{}", json_line(&line)));
    must_be_whole(&state, &args.folder)?;
    if !is_known {
        return Err(StartError::Other(format!("there is no account {name}")));
    }
    if !state.people.knows_account(name) {
        warn(
            "no account with this name is known, so this export has the messages of all who have used the name",
        );
    }
    if let Some(to) = &args.files_to {
        let (source, own) = (Uploads::in_folder(&args.folder), Exporter(&state).files_of(name));
        // A relative path may have no parent to sync.
        let to = Uploads::at(std::path::absolute(to).unwrap_or_else(|_| to.clone()));
        let sound = source.copy_to(&to, |id| own.contains_key(id))?;
        let remedy = if source.is_cache() {
            "all else is exported; give this command the server's --files-at"
        } else {
            "all else is exported; export from another server, or from a backup"
        };
        let bucket = args.bucket.files()?;
        let fetch =
            |id| bucket.as_deref().map_or(Ok(false), |it| download(it, &name_of(id), id, &to));
        source.require(&own, |id| Ok(sound.contains(&id) || fetch(id)?), remedy)?;
    }
    Ok(Outcome::Done)
}

#[cfg(feature = "import")]
fn export_archive(args: &ExportOptions, state: &ReplicatedStorage) -> Result<Outcome, StartError> {
    let (source, bucket) = (Uploads::in_folder(&args.folder), args.bucket.files()?);
    super::archive::run(args, state, &|id| {
        if source.is_sound(id)? {
            return source.open(id).map(Some);
        }
        let Some(bucket) = bucket.as_deref() else { return Ok(None) };
        // The open file outlives its folder.
        let folder = tempfile::tempdir()?;
        let copies = Uploads::in_folder(folder.path());
        download(bucket, &name_of(id), id, &copies)?.then(|| copies.open(id)).transpose()
    })
}

#[cfg(not(feature = "import"))]
fn export_archive(_: &ExportOptions, _: &ReplicatedStorage) -> Result<Outcome, StartError> {
    Err(StartError::Usage("an archive needs a program with the cargo feature import".into()))
}

/// Fails if a part of `state` could not be read from its `folder`.
pub(super) fn must_be_whole(state: &ReplicatedStorage, folder: &Path) -> Result<(), StartError> {
    if let Some(fault) = state.fault() {
        let problem = format!(
            "{fault}, so this export is incomplete; its server may have replaced the block: try again, or export from a backup"
        );
        return Err(StartError::Data { path: folder.into(), problem, source: None });
    }
    Ok(())
}

/// Reads the data folder at `path`, and the `wanted` part of its log.
fn read(
    path: &Path,
    key: Option<&Key>,
    wanted: &Wanted,
) -> Result<(Stored, OfflineLog), StartError> {
    let (_, stored) = verify::<Stored>(path, key)?;
    let log = OfflineLog::read(&stored, wanted);
    let log =
        log.map_err(|problem| StartError::Data { path: path.into(), problem, source: None })?;
    Ok((stored, log))
}

/// Parses a local time to milliseconds since 1970.
pub(super) fn local_ms(text: &str) -> Result<u64, String> {
    let time = trim(text).parse::<jiff::civil::DateTime>().ok();
    let time = time.and_then(|time| time.to_zoned(jiff::tz::TimeZone::system()).ok());
    let ms = time.and_then(|time| time.timestamp().as_millisecond().try_into().ok());
    ms.ok_or_else(|| "give a time such as '2026-12-22 14:30'".into())
}
