//! `roundtable backup` backs up a data folder while its server runs. `roundtable verify` checks a data folder or a backup.

use super::Outcome;
use super::args::offline::SourceOptions;
use super::args::{BackupArgs, VerifyArgs};
use super::output::say;
use super::render::local;
use super::source::Source;
use crate::config::key_file::given_key;
use crate::error::StartError;
use crate::server::replicated_log::offline::{self, Replay};
use crate::storage::{Verified, verify};

mod write;

pub(super) fn run(args: &BackupArgs) -> Result<Outcome, StartError> {
    if let Some(word @ ("list" | "try" | "take-over")) = args.from.to_str()
        && !args.from.exists()
    {
        return Err(StartError::Usage(format!(
            "there is no folder {word}; did you mean: roundtable backups {word}"
        )));
    }
    write::write(args).map(|()| Outcome::Done)
}

pub(super) fn run_verify(
    args: &VerifyArgs,
    options: &SourceOptions,
) -> Result<Outcome, StartError> {
    let key = given_key(args.key_file.as_deref())?;
    let source = Source::open(&args.folder, options, key.as_ref(), (None, None))?;
    let folder = {
        source.generation().inspect(|it| say!("checking {it}"));
        source.folder()
    };
    let (verified, _) = verify::<Replay>(folder, key.as_ref())?;
    crate::storage::check_file_names(folder)?;
    if verified.cluster_id.is_some() || args.head.is_some() {
        check_state(args, &source, key.as_ref())?;
    }
    let records = verified.records;
    if key.is_some() {
        say!("a server with this key wrote all {records} records and snapshots");
    } else {
        say!("{records} records are not damaged; only a cluster key reveals changes on purpose");
    }
    if let Some(cluster_id) = verified.cluster_id {
        say!("they belong to the cluster with id {cluster_id}");
    }
    say_last(&verified);
    Ok(Outcome::Done)
}

/// Checks the hash chain of the folder, and prints its head. Then checks the files of its messages.
fn check_state(
    args: &VerifyArgs,
    source: &Source,
    key: Option<&crate::domain::Key>,
) -> Result<(), StartError> {
    let failed = |problem| StartError::Data { path: args.folder.clone(), problem, source: None };
    let check = |stored| {
        let (head, state) = offline::checked_state(&stored, args.head).map_err(failed)?;
        Ok((head, state.files.needed_files()))
    };
    let (head, needed) = crate::storage::backup::with_stored(source.folder(), key, check)?;
    if let Some(head) = head {
        say!("the hash chain is intact up to its head {head}");
    }
    source.check_files(needed)
}

pub(super) fn say_last(folder: &Verified) {
    if let Some(ms) = folder.last_ms {
        say!("the last message is from {}", local(ms).strftime("%Y-%m-%d %H:%M:%S"));
    }
}
