//! What a command takes from this machine's installation: `--dir` names that, and it supplies the key and the backup location.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches};

use super::{Installation, local, places};
use crate::cli::args::Command;
use crate::cli::backups::BackupsCommand;
use crate::cli::output::note;
use crate::cli::source::Source;
use crate::config::key_file::given_key;
use crate::config::outside::store_settings;
use crate::config::stores::{BucketSettings, Place, StoreSettings};
use crate::error::StartError;
use crate::server::replicated_log::offline::{OfflineLog, Restorable, Wanted};
use crate::storage::backup::{needs_key, with_stored};
use crate::storage::objects::Objects;
use crate::storage::objects::generations::Backups;

/// The id of the flag `--dir` that this module adds.
const FLAG: &str = "chat_dir";
/// These commands have a `--dir` of their own, or concern no installation.
const WITHOUT_FLAG: [&str; 9] =
    ["init", "join", "run", "recover", "server", "key", "version", "completions", "manpages"];

/// Gives `--dir` to the commands of `program`.  
pub(in crate::cli) fn with_dir_flag(program: clap::Command) -> clap::Command {
    let help = "Use the chat that init or join has set up in this folder";
    let flag = Arg::new(FLAG)
        .long("dir")
        .value_name("DIR")
        .value_hint(clap::ValueHint::DirPath)
        .help(help);
    let flag = flag.value_parser(clap::value_parser!(OsString)).global(true);
    program.mut_subcommands(|command| {
        if WITHOUT_FLAG.contains(&command.get_name()) { command } else { command.arg(flag.clone()) }
    })
}

/// A `--dir` among the typed `words` wins over the variables that name a chat, which a shell may still have from another one.
pub(in crate::cli) fn without_overridden_variables(
    program: clap::Command,
    words: &[OsString],
) -> clap::Command {
    fn strip(command: clap::Command) -> clap::Command {
        let names_chat =
            |arg: &Arg| ["connect", "key_file", "place"].contains(&arg.get_id().as_str());
        command
            .mut_subcommands(strip)
            .mut_args(|arg| if names_chat(&arg) { arg.env(None) } else { arg })
    }
    let is_typed =
        words.iter().any(|word| word == "--dir" || word.to_string_lossy().starts_with("--dir="));
    program.mut_subcommands(|command| {
        if is_typed && !WITHOUT_FLAG.contains(&command.get_name()) {
            strip(command)
        } else {
            command
        }
    })
}

/// Notes the `--dir` in the matches of a subcommand.
pub(in crate::cli) fn note_dir_flag(given: &ArgMatches) {
    if let Ok(Some(folder)) = given.try_get_one::<OsString>(FLAG)
        && given.value_source(FLAG) == Some(ValueSource::CommandLine)
    {
        local::name_folder(folder.as_ref());
    }
}

/// Fills in what a command that reads a data folder or a backup location lacks.
pub(in crate::cli) fn completed(mut command: Command) -> Result<Command, StartError> {
    complete(&mut command).map(|()| command)
}

/// Replaces the default of `folder` by the installation's data folder. Returns the result.
fn or_own_data(folder: &mut PathBuf) -> Result<PathBuf, StartError> {
    if folder.as_os_str() == crate::cli::args::offline::OWN_DATA {
        let unnamed = |error| StartError::Usage(format!("name a folder, because {error}"));
        *folder = local::find().map_err(unnamed)?.data();
        note!("Reading {}.", folder.display());
    }
    Ok(folder.clone())
}

fn complete(command: &mut Command) -> Result<(), StartError> {
    let (from, key_file, bucket) = match command {
        Command::Backups(BackupsCommand::List { place, key_file, bucket, .. }) => {
            if place.is_none() {
                *place = Some(backup_location()?);
            }
            (place.iter().map(|place| PathBuf::from(place.to_string())).collect(), key_file, bucket)
        }
        Command::Backups(BackupsCommand::Try { place, key_file, source, .. }) => {
            if place.is_none() {
                *place = Some(backup_location()?.to_string().into());
            }
            (place.clone().unwrap_or_default(), key_file, &mut source.bucket)
        }
        Command::Backup(args) => (args.from.clone(), &mut args.key_file, &mut args.bucket),
        Command::Restore { args, source } => {
            (args.from.clone(), &mut args.key_file, &mut source.bucket)
        }
        Command::Export(args) => {
            (or_own_data(&mut args.folder)?, &mut args.key_file, &mut args.source.bucket)
        }
        Command::Verify { args, source } => {
            (or_own_data(&mut args.folder)?, &mut args.key_file, &mut source.bucket)
        }
        _ => return Ok(()),
    };
    let (Ok(place), Some(install)) =
        (Place::parse(&from.to_string_lossy()), installation_for(&from))
    else {
        return Ok(());
    };
    if matches!(place, Place::Bucket { .. }) && !bucket.has_endpoint() {
        let own = stores_of(&install)?;
        if own.backup_to.as_ref() == Some(&place) {
            bucket.reach_store_like(own.bucket);
        }
    }
    if given_key(key_file.as_deref())?.is_none() && needs_key_of(&install, (&from, &place), bucket)
    {
        note!("Using the key of the chat in {}.", install.folder.display());
        *key_file = Some(install.key_file());
    }
    Ok(())
}

/// The bucket whose cache the data folder `from` is: the `typed` one, or else that of its chat or machine. `copy` has read the folder.
pub(in crate::cli) fn bucket_of(
    from: &Path,
    typed: &BucketSettings,
    copy: &Restorable,
) -> Result<Arc<dyn Objects>, StartError> {
    if let Some(bucket) = typed.files()? {
        return Ok(bucket);
    }
    let is_own =
        |install: &Installation| install.data().canonicalize().ok() == from.canonicalize().ok();
    let install = installation_for(from).filter(is_own);
    let of_machine = |flag: &str| install.as_ref()?.get(flag);
    let stores = store_settings(of_machine, &places::values_in(&copy.choices));
    stores.map_err(StartError::Other)?.bucket.files()?.ok_or_else(|| {
        StartError::Usage(format!(
            "{} has only a cache of the chat's files; add the server's --files-at, --s3-endpoint and --s3-credentials",
            from.display()
        ))
    })
}

/// The installation that has the data folder `from`, or else the one that other commands would find.
fn installation_for(from: &Path) -> Option<Installation> {
    let enclosing =
        local::enclosing_chat(from).and_then(|folder| Installation::inspect(Some(&folder)).ok()?);
    enclosing.or_else(|| local::find().ok())
}

/// What was written without a key must stay readable without one.
fn needs_key_of(
    install: &Installation,
    (from, place): (&Path, &Place),
    bucket: &BucketSettings,
) -> bool {
    let Ok(Some(key)) = install.key() else { return false };
    if !Source::has_generations(from, place) {
        return needs_key(from);
    }
    let has_backups = |key| {
        let backups = Backups::new(bucket.open(place).ok()?, key);
        Some(!backups.chats().ok()?.candidates(&backups).is_empty())
    };
    has_backups(Some(&key)) == Some(true) && has_backups(None) == Some(false)
}

/// The chat's settings are in the data folder. Without that, those of the machine count.
fn stores_of(install: &Installation) -> Result<StoreSettings, StartError> {
    let read = |stored| {
        Ok(OfflineLog::read(&stored, &Wanted::default())
            .ok()
            .map(|log| places::settings_in(&log.into_state())))
    };
    let chat = with_stored(&install.data(), install.key()?.as_ref(), read);
    places::of_backups(install, &chat.ok().flatten().unwrap_or_default())
}

fn backup_location() -> Result<Place, StartError> {
    let unknown = |reason| StartError::Usage(format!("name the backup location, because {reason}"));
    let install = local::find().map_err(|error| unknown(error.to_string()))?;
    let none = || {
        unknown(format!(
            "the chat in {} has none; see roundtable settings",
            install.folder.display()
        ))
    };
    stores_of(&install)?.backup_to.ok_or_else(none)
}
