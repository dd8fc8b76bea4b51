//! `roundtable backups`: an operator's commands for the automatic backups.

#![expect(clippy::disallowed_methods, reason = "it waits for the servers")]

use std::path::PathBuf;
use std::time::{Duration, Instant};

use super::args::offline::SourceOptions;
use super::args::{ConnectArgs, Format};
use super::backup::say_last;
use super::connect::{Servers, named_cluster};
use super::consequences::Consent;
use super::explain::servers_of_chat;
use super::output::say;
use super::restore::{RestoreArgs, local_ms, log_in, restore_log};
use super::settings::Chat;
use super::source::choice::check_folder;
use super::source::{Source, private_folder};
use super::{Outcome, warn};
use crate::client::QueryError;
use crate::client::status_query::ask;
use crate::config::key_file::given_key;
use crate::config::options::choice;
use crate::config::stores::{BucketSettings, Place};
use crate::domain::ClusterId;
use crate::domain::visible::visible;
use crate::error::StartError;
use crate::protocol::content::ClusterStatus;
use crate::protocol::content::operation::{Order, Ordered, Progress, Skip, Task};
use crate::protocol::{Cause, Request};
use crate::server::plans::take_over::inheritance;
use crate::storage::objects::generations::Backups;

mod list;

const ASK_EVERY: Duration = Duration::from_millis(250);
/// For how long a server with an order may not answer. The work itself has no limit.
const SILENCE_MAX: Duration = Duration::from_secs(15);

/// What `roundtable backups` can do.
#[derive(Clone, Debug, clap::Subcommand)]
pub(crate) enum BackupsCommand {
    /// Show the backups in a place, and fail if one is damaged
    List {
        /// The folder or bucket in --backup-to [default: that of this machine's chat]
        #[arg(value_parser = Place::parse, env = "ROUNDTABLE_BACKUP_TO", hide_env_values = true)]
        place: Option<Place>,
        /// Output format: text or json
        #[arg(long, value_enum, value_parser = choice::<Format>(), default_value_t, hide_possible_values = true)]
        format: Format,
        /// File with the cluster key, if there is one. Or set `ROUNDTABLE_KEY`
        #[arg(long, value_name = "FILE")]
        key_file: Option<PathBuf>,
        #[command(flatten)]
        bucket: BucketSettings,
    },
    /// Let the servers make a backup, and wait until it is complete
    Now {
        /// Stop warning of earlier backups that have vanished or are damaged
        #[arg(long)]
        accept_loss: bool,
        #[command(flatten)]
        connect: ConnectArgs,
    },
    /// Restore a backup to a temporary folder, and report what came back. Changes nothing, and starts no server
    Try {
        /// The folder or bucket in --backup-to [default: that of this machine's chat]
        #[arg(env = "ROUNDTABLE_BACKUP_TO", hide_env_values = true)]
        place: Option<PathBuf>,
        /// Leave out what happened after this time, which is local unless it has an offset
        #[arg(long, value_name = "TIME", value_parser = local_ms)]
        until: Option<u64>,
        /// File with the cluster key, if there is one. Or set `ROUNDTABLE_KEY`
        #[arg(long, value_name = "FILE")]
        key_file: Option<PathBuf>,
        #[command(flatten)]
        source: SourceOptions,
    },
    /// After a restore: declare the original chat gone for good. This chat takes over its clients, bucket and certificates, and later deletes its backups
    TakeOver {
        /// The id of the chat that is gone, as `roundtable explain` names it; needed unless only a bucket without an owner is taken over
        chat: Option<ClusterId>,
        #[command(flatten)]
        consent: Consent,
        #[command(flatten)]
        connect: ConnectArgs,
    },
}

pub(super) fn run(command: BackupsCommand) -> Result<Outcome, StartError> {
    let no_place = || StartError::Usage("name the backup location".into());
    match command {
        BackupsCommand::List { place, format, key_file, bucket } => {
            let place = place.ok_or_else(no_place)?;
            check_folder(&place)?;
            let (store, key) = (bucket.open(&place)?, given_key(key_file.as_deref())?);
            list::print(&Backups::new(store, key.as_ref()), key.is_some(), format)
        }
        BackupsCommand::Now { accept_loss, connect } => {
            order_all(&connect, Task::BackUp { accepts_loss: accept_loss })
        }
        BackupsCommand::Try { place, until: until_ms, key_file, source } => {
            let from = place.ok_or_else(no_place)?;
            let folder = private_folder(None)
                .map_err(|it| StartError::Other(format!("cannot make a temporary folder: {it}")))?;
            let to = folder.path().into();
            try_restore(&RestoreArgs { from, to, until_ms, skip: Vec::new(), key_file }, &source)
        }
        BackupsCommand::TakeOver { chat, connect, .. } => {
            order_all(&connect, Task::TakeOver { from: chat })
        }
    }
    .map(|()| Outcome::Done)
}

/// Shared files are read one at a time, and not kept, so the disk needs no room for all of them.
fn try_restore(args: &RestoreArgs, options: &SourceOptions) -> Result<(), StartError> {
    let key = given_key(args.key_file.as_deref())?;
    let source = Source::open(&args.from, options, key.as_ref(), (args.until_ms, None))?;
    source.generation().inspect(|it| say!("trying {it}"));
    let restored = restore_log(args, &source, None, key.as_ref())?;
    let state = log_in(&args.to, key.as_ref())?.into_state();
    let messages: u64 = state.rooms().map(|room| state.count_after(room, 0)).sum();
    state.fault().map_or(Ok(()), |fault| Err(StartError::Other(fault)))?;
    say!("accounts: {}", state.count_accounts());
    say!("rooms and conversations with messages: {}", state.rooms().count());
    say!("messages: {messages}");
    say_last(&restored.verified);
    source.check_files(state.files.needed_files())?;
    say!("this backup can be restored; this command has changed nothing");
    Ok(())
}

/// Takes over what the chat `original` has owned, if there is anything.
pub(super) fn take_over_all(original: ClusterId, connect: &ConnectArgs) -> Result<(), StartError> {
    let intent = crate::protocol::content::plan::Intent::TakeOver { from: Some(original) };
    if super::consequences::fetch_plan(&intent, &Servers::find(connect)?)?.obstacle.is_some() {
        Ok(())
    } else {
        order_all(connect, Task::TakeOver { from: Some(original) })
    }
}

/// Gives `task` to each server of the cluster. It succeeds if one has done it, and none has failed.
fn order_all(connect: &ConnectArgs, task: Task) -> Result<(), StartError> {
    let mut servers = Servers::find(connect)?;
    let found;
    (found, servers.addresses) =
        servers_of_chat(&servers, named_cluster(connect))?.into_iter().unzip::<_, _, Vec<_>, _>();
    let is_take_over = matches!(task, Task::TakeOver { .. });
    let (mut is_done, mut failed, mut skipped) = (false, Vec::new(), Vec::new());
    if let Task::TakeOver { from: Some(from) } = task {
        {
            is_done = super::certificates::take_over(&servers, from)?;
        }
        is_done |= resume_settings(connect, (&servers, &found), from)?;
    }
    for (ClusterStatus { node, .. }, progress) in found.iter().zip(order(&servers, task)) {
        match progress {
            Progress::Done(text) => {
                say!("{node}: {}", visible(&text));
                is_done = true;
            }
            Progress::Failed(reason) => failed.push(format!("{node}: {reason}")),
            Progress::Skipped(Skip { reason, cause }) => {
                if cause == Cause::NoBackupPlace && (is_done || !is_take_over) {
                    warn(&format!(
                        "{node} makes no backups: the setting backup-to is off or missing; see roundtable settings"
                    ));
                }
                skipped.push(format!("{node}: {reason}"));
            }
            Progress::Working => {}
        }
    }
    Err(StartError::Other(match (&failed[..], &skipped[..]) {
        ([], _) if is_done => return Ok(()),
        ([], []) => "no server answers".into(),
        ([], _) if is_take_over => format!(
            "nothing was done: there is nothing to take over from that chat ({}); roundtable explain prints this command with the right id",
            skipped.join("; ")
        ),
        ([], _) => format!("nothing was done ({})", skipped.join("; ")),
        _ => failed.join("; "),
    }))
}

/// Sets the places that have waited since this chat was restored from `original`. Returns whether there were any.
fn resume_settings(
    connect: &ConnectArgs,
    (servers, said): (&Servers, &[ClusterStatus]),
    original: ClusterId,
) -> Result<bool, StartError> {
    let wanted = inheritance(original, servers, said)?.settings;
    if wanted.is_empty() {
        return Ok(false);
    }
    let chat = Chat::find(Servers::find(connect)?, named_cluster(connect))?;
    chat.set(wanted, None, Format::Text).map(|()| true)
}

/// Lets the cluster of `servers` begin a backup, and does not wait for it. Returns whether one has begun.
pub(super) fn begin_backup(servers: &Servers) -> bool {
    let order =
        Order { id: fastrand::Rng::new().u32(..), task: Task::BackUp { accepts_loss: false } };
    let question = Request::Order(order).with_id("order");
    let answers = super::explain::ask_everyone(servers.addresses.clone(), servers.tls.as_ref());
    let answered = answers.iter().filter(|answer| answer.status.is_ok());
    let begun = answered
        .filter_map(|answer| ask::<Ordered>(&answer.address, &question, servers.tls.as_ref()).ok());
    begun.map(Ordered::into_progress).filter(|progress| *progress == Progress::Working).count() > 0
}

/// Gives `task` to all `servers` at once, and returns how it has ended on each.
pub(super) fn order(servers: &Servers, task: Task) -> Vec<Progress> {
    let order = Order { id: fastrand::Rng::new().u32(..), task };
    let question = Request::Order(order).with_id("order");
    let mut all = vec![(Progress::Working, Instant::now()); servers.addresses.len()];
    loop {
        let each = all.iter_mut().zip(&servers.addresses);
        for ((progress, heard), address) in each.filter(|it| it.0.0 == Progress::Working) {
            *progress =
                match ask(address, &question, servers.tls.as_ref()).map(Ordered::into_progress) {
                    Ok(progress) => progress,
                    Err(QueryError::Refused(it)) if !it.retryable => Progress::Failed(it.reason),
                    Err(_) if heard.elapsed() < SILENCE_MAX => continue,
                    Err(error) => Progress::Failed(format!("it no longer answers: {error}")),
                };
            *heard = Instant::now();
        }
        if all.iter().all(|it| it.0 != Progress::Working) {
            return all.into_iter().map(|it| it.0).collect();
        }
        std::thread::sleep(ASK_EVERY);
    }
}
