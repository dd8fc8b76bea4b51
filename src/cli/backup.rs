//! `roundtable backup` copies a data folder while its server runs, and says how to restore it. `roundtable verify` checks one.

use super::Outcome;
use super::args::{BackupArgs, VerifyArgs};
use super::output::say;
use super::render::local;
use crate::config::key_file::given_key;
use crate::error::StartError;
#[cfg(feature = "replicated-log")]
use crate::server::replicated_log::offline::{self, Replay, Restorable};
#[cfg(feature = "replicated-log")]
use crate::storage::uploads::Uploads;
use crate::storage::{Verified, back_up, verify};

/// Without the replicated log there is nothing to check besides the lines.
#[cfg(not(feature = "replicated-log"))]
type Replay = ();
#[cfg(not(feature = "replicated-log"))]
type Restorable = ();

pub(super) fn run(args: &BackupArgs) -> Result<Outcome, StartError> {
    let backup =
        back_up::<Restorable>(&args.from, &args.to, given_key(args.key_file.as_deref())?.as_ref())?;
    say!("{} has {} verified records", args.to.display(), backup.records);
    say_last(&backup);
    #[cfg(feature = "replicated-log")]
    if Uploads::in_folder(&args.from).is_cache() {
        super::warn(
            "files that are only in the bucket are not in this copy; --backup-to includes them",
        );
    }
    if backup.cluster_id.is_some() {
        say!("to restore the cluster from it: roundtable restore {} DATA", args.to.display());
    }
    Ok(Outcome::Done)
}

pub(super) fn run_verify(args: &VerifyArgs) -> Result<Outcome, StartError> {
    let key = given_key(args.key_file.as_deref())?;
    let (verified, _) = verify::<Replay>(&args.folder, key.as_ref())?;
    #[cfg(feature = "replicated-log")]
    if verified.cluster_id.is_some() || args.head.is_some() {
        check_state(args, key.as_ref())?;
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
#[cfg(feature = "replicated-log")]
fn check_state(args: &VerifyArgs, key: Option<&crate::domain::Key>) -> Result<(), StartError> {
    let failed = |problem| StartError::Data { path: args.folder.clone(), problem, source: None };
    let check = |stored| {
        let (head, state) = offline::checked_state(&stored, args.head).map_err(failed)?;
        Ok((head, state.files.needed_files()))
    };
    let (head, mut needed) = crate::storage::backup::with_stored(&args.folder, key, check)?;
    if let Some(head) = head {
        say!("the hash chain is intact up to its head {head}");
    }
    let files = Uploads::in_folder(&args.folder);
    let remedy = "a server fetches it from the others when somebody downloads it; for a backup, back up to this folder again";
    let all = needed.len();
    if files.is_cache() {
        needed.retain(|id, _| files.path_of(*id).exists());
    }
    files.require(&needed, |id| files.is_sound(id), remedy)?;
    let count = needed.values().flatten().count();
    if needed.len() < all {
        say!(
            "files that are intact here: {count}; left to the bucket, and not checked: {}",
            all - needed.len()
        );
    } else if count > 0 {
        say!("the files of all messages are intact: {count}");
    }
    Ok(())
}

pub(super) fn say_last(folder: &Verified) {
    if let Some(ms) = folder.last_ms {
        say!("the last message is from {}", local(ms).strftime("%Y-%m-%d %H:%M:%S"));
    }
}
