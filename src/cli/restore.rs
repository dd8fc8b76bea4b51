//! `roundtable restore` makes a new data folder from a backup. `roundtable export` prints what a data folder has about one account.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use clap::Args;

use super::args::offline::SourceOptions;
use super::backup::say_last;
use super::output::{json_line, note, say, show};
use super::render::{counted, local};
use super::source::Source;
use super::{Outcome, warn};
use crate::cli::args::user::Owner;
use crate::config::key_file::given_key;
use crate::config::options::number;
use crate::domain::ids::Name;
use crate::domain::input::{name, trim};
use crate::domain::{Address, Key, NodeId};
use crate::error::StartError;
use crate::protocol::RecordType;
use crate::protocol::content::MembersContent;
use crate::protocol::content::ancestry::Lineage;
use crate::protocol::content::machines::Machines;
use crate::protocol::content::operation::Original;
use crate::protocol::content::settings::Values;
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::export::Exporter;
use crate::server::replicated_log::Withdrawal;
use crate::server::replicated_log::offline::{OfflineLog, Wanted, check_chain};
use crate::server::replicated_log::settings::protections::added_protections;
use crate::server::replicated_log::settings::values_of;
use crate::storage::backup::design_of;
use crate::storage::uploads::Uploads;
use crate::storage::{Stored, Verified, copy_folder, original, verify};

mod files;

pub(crate) const RESTORE_EXAMPLES: &str = "\
The new folder starts a new cluster.
The servers of the old cluster cannot join it with their old folders.

Examples:
  roundtable restore /backup/n1 data/n1 --key-file cluster.key
  roundtable restore /backup/n1 data/n1 --key-file cluster.key --until '2026-12-22 14:30'";

/// The options of `roundtable restore`.
#[derive(Args, Clone, Debug)]
pub(crate) struct RestoreArgs {
    /// A backup, the place in --backup-to, or the data folder of a surviving server; it is not changed
    pub from: PathBuf,
    /// The new data folder
    pub to: PathBuf,
    /// Leave out what happened after this time: a local one such as '2026-12-22 14:30', or one with an offset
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
    /// Data folder of a server, which may be running, a backup of it, or the place in --backup-to; needed before NAME
    #[arg(default_value = super::args::offline::OWN_DATA)]
    pub(crate) folder: PathBuf,
    /// The account
    #[arg(value_parser = name::user, required_unless_present_any = ["all", "rooms"])]
    pub(crate) name: Option<Name>,
    /// That as it was typed: it may be a display name.
    #[arg(skip)]
    pub(crate) typed: String,
    /// If a removed account had the same name: which of the two is meant
    #[arg(long, value_enum, requires = "name")]
    pub(crate) owner: Option<Owner>,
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
    pub(crate) source: SourceOptions,
}

pub(super) fn run(args: &RestoreArgs, options: &SourceOptions) -> Result<Outcome, StartError> {
    let key = given_key(args.key_file.as_deref())?;
    let source = open(args, options, key.as_ref())?;
    if design_of(source.folder(), key.as_ref())? == "ring"
        && args.until_ms.is_none()
        && args.skip.is_empty()
    {
        let (verified, ()) = copy_folder(source.folder(), &args.to, key.as_ref())?;
        say!("{} is a copy of the data folder; start its server with it", args.to.display());
        say_last(&verified);
        return Ok(Outcome::Done);
    }
    let restored = restore_from(args, (&source, key.as_ref()), None, |_, _| Ok(()))?;
    restored.announce(&args.to);
    let Restored { node_id, verified, .. } = restored;
    if let Some(cluster_id) = verified.cluster_id {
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
    pub(super) verified: Verified,
    pub(super) cluster: String,
    pub(super) design: String,
    pub(super) of_machine: Values,
}

impl Restored {
    /// Says what `folder` now has.
    pub(super) fn announce(&self, folder: &Path) {
        say!("{} is a new data folder of {}", folder.display(), self.node_id);
        say_last(&self.verified);
    }
}

/// Makes the new data folder. It belongs to the `server` with this id and key, or else to the one that made the backup.
/// `accept` sees the restored state, and the settings of the backup's machine. If it fails, nothing is restored.
pub(super) fn restore(
    args: &RestoreArgs,
    options: &SourceOptions,
    server: Option<(NodeId, &Key)>,
    accept: impl FnOnce(&ReplicatedStorage, &Values) -> Result<(), StartError>,
) -> Result<Restored, StartError> {
    let key = given_key(args.key_file.as_deref())?;
    restore_from(args, (&open(args, options, key.as_ref())?, key.as_ref()), server, accept)
}

fn open(
    args: &RestoreArgs,
    options: &SourceOptions,
    key: Option<&Key>,
) -> Result<Source, StartError> {
    let source = Source::open(&args.from, options, key, (args.until_ms, Some(&args.to)))?;
    source.generation().inspect(|it| say!("restoring {it}"));
    Ok(source)
}

/// [`restore`] from an open `source`, which has this `key`.
fn restore_from(
    args: &RestoreArgs,
    (source, key): (&Source, Option<&Key>),
    server: Option<(NodeId, &Key)>,
    accept: impl FnOnce(&ReplicatedStorage, &Values) -> Result<(), StartError>,
) -> Result<Restored, StartError> {
    let (id, new_key) = server.map_or((None, key), |(id, key)| (Some(id), Some(key)));
    let undo = files::Undo::prepare(&args.to);
    let mut restored = restore_log(args, source, id, new_key)?;
    let copy_files = || {
        let log = log_in(&args.to, new_key)?;
        let (mut named, present) = (log.named_files(), source.files().listed()?);
        named.extend(present.into_iter().filter(|id| id.0 <= log.last()).map(|id| (id, None)));
        if args.until_ms.is_some() || source.is_chosen_by_name() {
            keep_withdrawals(args, source, new_key)?;
        }
        // Another entry may crash the state, too.
        let needed = if args.skip.is_empty() {
            let state = log.into_state();
            let of_chat = values_of(state.settings.choices().clone(), restored.verified.cluster_id);
            restored.of_machine.retain(|name, _| !of_chat.contains_key(name));
            accept(&state, &restored.of_machine)?;
            state.files.needed_files()
        } else {
            named.clone()
        };
        files::restore(source, &needed, &args.to)?;
        // The deleted ones, for a later `--until`. The server erases them in time, and the chat is whole without them.
        let (files, deleted) =
            (Uploads::in_folder(&args.to), named.keys().filter(|id| !needed.contains_key(id)));
        deleted.take_while(|_| files.is_roomy()).for_each(|id| _ = source.copy_file(*id, &files));
        Ok(())
    };
    copy_files().map_err(|error| undo.after(&error))?;
    Ok(restored)
}

/// Notes in the restored folder which logins and roles the chat has withdrawn since, and which settings it has made safer.
fn keep_withdrawals(
    args: &RestoreArgs,
    source: &Source,
    key: Option<&Key>,
) -> Result<(), StartError> {
    let latest = if args.skip.is_empty() {
        source.latest_state(&args.to)?
    } else {
        source.read(&Wanted { until_ms: None, skip: args.skip.clone() })?.1.into_state()
    };
    let restored = log_in(&args.to, key)?.into_state();
    let accounts = restored.people.withdrawn_by(&latest.people).into_iter();
    let mut entries: Vec<Withdrawal> =
        accounts.map(|entry| Withdrawal::Account(entry.into())).collect();
    if !entries.is_empty() {
        say!(
            "keeping {}: revoked tokens, new passwords, lower roles, and disabled accounts; an account that was removed returns disabled",
            counted(entries.len() as u64, "later withdrawal")
        );
    }
    let settings = added_protections(&restored, &latest);
    if !settings.is_empty() {
        let each = settings.iter().map(|(name, text)| format!("{name} {}", text.0));
        say!("keeping the later settings that protect more: {}", Vec::from_iter(each).join(", "));
        entries.push(Withdrawal::Settings(settings));
    }
    let opened =
        restored.rooms().filter(|id| latest.rooms.is_private(id) && !restored.rooms.is_private(id));
    for room_id in opened {
        warn(&format!(
            "the room {room_id} became private later, and is public again; make it private before people return"
        ));
    }
    if entries.is_empty() {
        return Ok(());
    }
    original::write_withdrawals(&args.to, &entries).map_err(|error| {
        StartError::Other(format!("cannot write to {}: {error}", args.to.display()))
    })
}

/// Writes all but the shared files, with `key`.
pub(super) fn restore_log(
    args: &RestoreArgs,
    source: &Source,
    id: Option<NodeId>,
    key: Option<&Key>,
) -> Result<Restored, StartError> {
    let (stored, log) =
        source.read(&Wanted { until_ms: args.until_ms, skip: args.skip.clone() })?;
    if let Some(time) = args.until_ms.map(|ms| local(ms).strftime("%Y-%m-%d %H:%M:%S").to_string())
    {
        // The first entry has only the members.
        if log.last() <= 1 {
            return Err(StartError::Other(format!(
                "the chat did not exist yet at {time}; check --until"
            )));
        }
        say!("leaving out what happened after {time}");
    }
    // An entry that crashes the servers would crash this check, too.
    if args.skip.is_empty() {
        let failed = |problem| StartError::Data { path: args.from.clone(), problem, source: None };
        check_chain(&stored, None).map_err(failed)?;
    }
    let node_id = id.unwrap_or_else(|| stored.node_id.clone());
    let (cluster, design) = (stored.cluster.to_string(), stored.design.clone());
    let (last, mut addresses) = (log.last(), addresses_in(&stored));
    addresses.extend(source.server_addresses());
    let mut of_machine = Machines::latest(&stored.records).flags;
    of_machine.extend(source.machine_settings());
    let seen = Some(source.seen_copies(log.rank().map_or(last, |rank| rank.end.1)));
    let lineage = lineage_with_take_overs(&stored, &log, source)?;
    let mut stored = Stored { node_id: node_id.clone(), ..log.replace_log_of(stored) };
    stored.records.extend(lineage.map(|lineage| lineage.to_record()));
    // The records of votes say whose log it is. No other server of the old cluster will count them.
    for vote in
        stored.records.iter_mut().filter(|record| record.record_type() == RecordType::RequestVote)
    {
        vote.sender_id = node_id.as_str().into();
    }
    let verified = stored.write(&args.to, key)?;
    if let Some(cluster) = verified.cluster_id {
        let restored_ms = jiff::Timestamp::now().as_millisecond().unsigned_abs();
        let written = original::write(
            &args.to,
            &Original { cluster, addresses, last, restored_ms, seen, disables_push: true },
        );
        written.map_err(|error| {
            StartError::Other(format!("cannot write to {}: {error}", args.to.display()))
        })?;
    }
    Ok(Restored { node_id, verified, cluster, design, of_machine })
}

/// The lineage in `stored`, if the place of `source` adds take-overs to it.
fn lineage_with_take_overs(
    stored: &Stored,
    log: &OfflineLog,
    source: &Source,
) -> Result<Option<Lineage>, StartError> {
    let replaced = source
        .replaced_chats()
        .map_err(|error| StartError::Other(format!("cannot list the backups: {error}")))?;
    let Some(rank) = log.rank().filter(|_| !replaced.is_empty()) else { return Ok(None) };
    let mut lineage = stored.records.iter().rev().find_map(Lineage::of_record).unwrap_or_default();
    lineage.belong_to(rank.cluster, (0, 0));
    for old in replaced {
        lineage.take_over(old);
    }
    Ok(Some(lineage))
}

/// The addresses of the members and of the founders. A log from before version 0.7 has only those of the founders.
pub(super) fn addresses_in(stored: &Stored) -> BTreeSet<String> {
    members_in(stored).iter().map(|(_, address)| address.to_string()).collect()
}

/// The founders and the current members in `stored`. A founder that has moved is listed with both addresses.
pub(super) fn members_in(stored: &Stored) -> Vec<(NodeId, Address)> {
    let mut addresses = Vec::from_iter(Machines::latest(&stored.records).addresses);
    for record in stored.records.iter().filter(|record| record.record_type() == RecordType::Members)
    {
        if let Some(MembersContent::Valid { members }) = record.members_note() {
            addresses.extend(members.voters.into_iter().map(|(id, voter)| (id, voter.address)));
        }
    }
    addresses
}

/// The log with which a server would start in the restored `folder`.
pub(super) fn log_in(folder: &Path, key: Option<&Key>) -> Result<OfflineLog, StartError> {
    let log = OfflineLog::read(&verify::<Stored>(folder, key)?.1, &Wanted::default());
    let failed = |problem| StartError::Data { path: folder.into(), problem, source: None };
    log.map_err(failed)
}

pub(super) fn run_export(args: &ExportOptions) -> Result<Outcome, StartError> {
    let key = given_key(args.key_file.as_deref())?;
    let source = Source::open(&args.folder, &args.source, key.as_ref(), (None, None))?;
    source.generation().inspect(|it| note!("exporting {it}"));
    let state = source.read(&Wanted::default())?.1.into_state();
    let Some(name) = &args.name else {
        state.sites.what_export_lacks(None).filter(|_| args.all).inspect(|it| warn(it));
        return export_archive(args, &source, &state);
    };
    let name = &super::names::account_in(&state, name, &args.typed)?;
    let exporter = match (args.owner, state.people.former_tenure(name)) {
        (None, Some(_)) => return Err(super::names::two_people(name)),
        (Some(Owner::Former), None) if state.account(name).is_some() => {
            return Err(StartError::Other(format!(
                "only one account has had the name {name}; leave out --owner"
            )));
        }
        (owner, former) => {
            Exporter { state: &state, former: former.filter(|_| owner == Some(Owner::Former)) }
        }
    };
    let is_known =
        state.fault().is_none() && exporter.export(name, |line| show!("{}", json_line(&line)));
    must_be_whole(&state, &args.folder)?;
    if !is_known {
        return Err(StartError::Other(format!("there is no account {name}")));
    }
    state.sites.what_export_lacks(Some(name)).inspect(|it| warn(it));
    if !state.people.knows_account(name) {
        warn(
            "no account with this name is known, so this export has the messages of all who have used the name",
        );
    }
    if let Some(to) = &args.files_to {
        // A relative path may have no parent to sync.
        let to = Uploads::at(std::path::absolute(to).unwrap_or_else(|_| to.clone()));
        let remedy = if source.leaves_files_to_bucket() {
            "everything else is exported; repeat this command with the server's --files-at"
        } else {
            "all else is exported; export from another server, or from a backup"
        };
        let (own, mut sound) = (exporter.files_of(name), BTreeSet::new());
        for id in own.keys() {
            sound.extend(source.copy_file(*id, &to)?.then_some(*id));
        }
        source.require(&own, |id| Ok(sound.contains(&id)), remedy)?;
    }
    Ok(Outcome::Done)
}

fn export_archive(
    args: &ExportOptions,
    source: &Source,
    state: &ReplicatedStorage,
) -> Result<Outcome, StartError> {
    super::archive::run(args, state, &|id| source.open_file(id))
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

/// Parses a time to milliseconds since 1970. Without an offset or a zone it is local.
pub(super) fn local_ms(text: &str) -> Result<u64, String> {
    let text = trim(text);
    let local = || {
        let time = text.parse::<jiff::civil::DateTime>().ok().filter(|_| !text.contains('['))?;
        time.to_zoned_datetime(jiff::tz::TimeZone::system()).ok()
    };
    if let Some(zone) = std::env::var_os("TZ").filter(|_| jiff::tz::TimeZone::try_system().is_err())
        && text.parse::<jiff::Timestamp>().is_err()
    {
        return Err(format!(
            "TZ={} names no time zone; correct it, or give an offset such as +01:00",
            zone.display()
        ));
    }
    let zoned = || text.parse::<jiff::ZonedDateTime>().ok().or_else(local).map(|it| it.timestamp());
    let time = text.parse::<jiff::Timestamp>().ok().or_else(zoned);
    let ms = time.and_then(|time| time.as_millisecond().try_into().ok());
    ms.ok_or_else(|| "give a time such as '2026-12-22 14:30' or 2026-12-22T14:30+01:00".into())
}

#[cfg(test)]
mod tests {
    use super::local_ms;

    #[test]
    fn an_offset_counts_and_an_unknown_zone_is_refused() {
        for text in ["1970-01-01T02:00:00+01:00", "1970-01-01 01:00Z", "1970-01-01 00:30-0030"] {
            assert_eq!(local_ms(text), Ok(3_600_000), "{text}");
        }
        assert!(local_ms("2026-12-22 14:30[Nowhere/Else]").is_err());
    }
}
