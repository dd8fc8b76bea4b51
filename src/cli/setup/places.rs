//! Checks the places for files and backups: before anything is set up, and again through the running server.

use std::path::Path;

use clap::{Args as _, FromArgMatches as _};

use super::{InitArgs, Installation};
use crate::cli::backups::order;
use crate::cli::connect::Servers;
use crate::cli::output::{quoted, say};
use crate::cli::render::counted;
use crate::cli::{text_of, warn};
use crate::client::explain::owners;
use crate::client::fetch_status;
use crate::config::outside::store_settings;
use crate::config::stores::{BucketSettings, Place, StoreSettings};
use crate::domain::input::keyword;
use crate::domain::visible::visible_lines;
use crate::error::StartError;
use crate::protocol::content::enrolment::{Setting, Shared};
use crate::protocol::content::operation::{Progress, Skip, Task};
use crate::protocol::content::settings::{NONE, PLACES, Row, Values, WORDS_FOR_NONE};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::settings::Choices;
use crate::storage::objects::generations::Backups;
use crate::storage::objects::{Objects, has_files, owner, try_writing};

/// The package's service does not see these folders, or loses their contents when it stops.
const NOT_FOR_SERVICE: [&str; 6] = ["/home", "/root", "/run", "/dev", "/tmp", "/var/tmp"];

/// Why `typed` is probably not meant as a local folder.
fn doubt_about(typed: &str, has_store: bool) -> Option<&'static str> {
    let first = typed.split('/').next().unwrap_or_default();
    if first.starts_with(['~', '$']) {
        Some("the shell has not expanded this path; give the full path")
    } else if first.contains([':', '\\']) || typed.starts_with("//") {
        Some("it looks like another machine; mount its folder here, or give s3://BUCKET/PREFIX")
    } else if has_store && !["", ".", ".."].contains(&first) {
        Some("a bucket begins with s3://, and a folder with / or ./")
    } else {
        None
    }
}

fn fault_of(folder: &Path, install: &Installation) -> Option<&'static str> {
    if folder.starts_with(install.data()) {
        Some("it is in the data folder, and would be lost with it")
    } else if install.is_package && NOT_FOR_SERVICE.iter().any(|it| folder.starts_with(it)) {
        Some("the service cannot keep files there; take a folder such as /var/backups/roundtable")
    } else {
        None
    }
}

/// A mistake is cheapest before the settings are written. Returns those in `args`, with a folder as its full path.
pub(super) fn check(args: &InitArgs, install: &Installation) -> Result<Shared, StartError> {
    let (mut settings, mut typed) = (args.stores.clone(), args.given.read()?);
    for flag in ["backup-to", "chat-url", "s3-endpoint"] {
        if matches!(typed.get(flag), Some(Setting::Value(text)) if WORDS_FOR_NONE.contains(&&*keyword(text)))
        {
            settings.backup_to.take_if(|_| flag == "backup-to");
            typed.remove(flag);
            // A new chat has the other two off by default.
            typed.extend(
                (!install.is_new() || flag == "backup-to")
                    .then(|| (flag.into(), Setting::Value(NONE.into()))),
            );
        }
    }
    if let Some(Place::Folder(folder)) = &settings.backup_to
        && let Some(Setting::Value(text)) = typed.get("backup-to")
        && let Some(fault) = doubt_about(text, typed.contains_key("s3-endpoint"))
            .or_else(|| fault_of(folder, install))
    {
        return Err(StartError::Usage(format!("--backup-to {text}: {fault}")));
    }
    if let Some(Place::Folder(path)) = &settings.backup_to {
        typed.insert("backup-to".into(), Setting::Value(path.display().to_string()));
    }
    settings.bucket.outbound.read()?;
    // In a chat that exists, the servers try the places.
    if install.is_new() {
        try_out(&settings, install)?;
    }
    Ok(typed)
}

fn try_out(settings: &StoreSettings, install: &Installation) -> Result<(), StartError> {
    let stores = settings.open()?;
    let failed = |place: &dyn Objects, error| StartError::Other(format!("{place}: {error}"));
    if let Some(bucket) = stores.files.as_deref() {
        let check = || {
            let is_free = !has_files(bucket)? && owner::read(bucket)?.is_none();
            if is_free { try_writing(bucket) } else { Ok(()) }
        };
        check().map_err(|it| failed(bucket, it))?;
    }
    if let Some(place) = stores.backups.as_ref().map(|it| &*it.to) {
        place.list("probe/").map_err(|it| failed(place, it))?;
        // Root would make folders that the service cannot enter.
        if place.is_shared() || !install.is_package {
            try_writing(place).map_err(|it| failed(place, it))?;
        }
    }
    Ok(())
}

/// How a restore reaches the store. A machine that is set up knows that, and its files must go where its server will look for them.
pub(super) fn for_restore(
    args: &InitArgs,
    from: &Path,
    install: &Installation,
) -> Result<BucketSettings, StartError> {
    let typed = args.given.read()?;
    if let Some(Setting::Value(place)) = typed.get("files-at")
        && install.get("files-at").map(|it| Place::parse(&it)) != Some(Place::parse(place))
    {
        return Err(StartError::Usage(format!(
            "this machine does not keep its files at {place}; change that in {} first",
            install.settings_file().display()
        )));
    }
    if install.is_new() || typed.contains_key("s3-endpoint") || !from.starts_with("s3:") {
        return Ok(args.stores.bucket.clone());
    }
    let command = BucketSettings::augment_args(clap::Command::new("init").no_binary_name(true));
    let flags = command.get_arguments().filter_map(clap::Arg::get_long);
    let words: Vec<_> =
        flags.filter_map(|it| Some(format!("--{it}={}", install.get(it)?))).collect();
    let read =
        command.try_get_matches_from(words).and_then(|it| BucketSettings::from_arg_matches(&it));
    read.map_err(|it| StartError::Usage(text_of(&it)))
}

/// The chat's own settings in `state`, also those that wait for a take-over.
pub(super) fn settings_in(state: &ReplicatedStorage) -> Values {
    values_in(state.settings.choices())
}

pub(super) fn values_in(choices: &Choices) -> Values {
    let choices = choices.iter();
    choices.filter_map(|(name, choice)| Some((name.clone(), choice.text.clone()?))).collect()
}

/// The backup location of `install`, and how to reach its store. The settings of the `chat` override the machine's.
pub(super) fn of_backups(
    install: &Installation,
    chat: &Values,
) -> Result<StoreSettings, StartError> {
    let stores = store_settings(|flag| install.get(flag), chat).map_err(StartError::Other)?;
    let bucket = stores.bucket.clone().without_files();
    Ok(stores.with_bucket(bucket))
}

/// Warns if nobody has an account in the chat of `own` yet, and its backup location has the backups of another chat.
pub(super) fn warn_of_earlier_chat(install: &Installation, own: &Servers) -> Option<()> {
    let status = own.status().ok()?;
    let is_new = status.limits.get("accounts")?.now == 0 && status.operation.ancestry.is_empty();
    let stores = of_backups(install, &Values::new())
        .ok()
        .filter(|_| is_new && status.operation.sites.is_none())?;
    let place = stores.backup_to?;
    let mut chats = Backups::new(stores.bucket.open(&place).ok()?, None).chats().ok()?.generations;
    chats.remove(&status.cluster_id?);
    let count = chats
        .values()
        .map(|generations| generations.len() as u64)
        .reduce(|all, more| all + more)?;
    warn(&format!(
        "this chat is NEW and empty, but {place} has {} of an earlier chat. If this machine has lost its data, do not use the link below. Stop the server, move its folder away, and restore with the earlier chat's key: roundtable init --restore {} --key-file FILE",
        counted(count, "backup"),
        quoted(&place.to_string())
    ));
    Some(())
}

/// Waits until the server has written to its places, and says whose they are. A later start only warns: it must work while a store is down.
pub(super) fn confirm(install: &Installation, own: &Servers) -> Result<(), StartError> {
    if !super::changes::uses(own, &PLACES) {
        return Ok(());
    }
    match order(own, Task::TryWriting).remove(0) {
        Progress::Done(text) => say!("{}", visible_lines(&text)),
        Progress::Failed(fault) | Progress::Skipped(Skip { reason: fault, .. }) => {
            let problem = format!(
                "the server runs, but has not written to its place for backups or files: {fault}; it keeps trying; see roundtable settings"
            );
            // Nobody has asked for the machine's local folder.
            let report = own.status()?.operation.settings.unwrap_or_default();
            let is_chosen = |row: &Row| {
                PLACES.contains(&&*row.name) && row.value != NONE && !row.is_local_backup()
            };
            if install.is_new() && report.rows.iter().any(is_chosen) {
                return Err(StartError::Other(problem));
            }
            warn(&problem);
        }
        Progress::Working => {}
    }
    for finding in owners::findings(&[&own.ask(|address, tls| fetch_status(address, "", tls))?]) {
        say!("\n{}\n{}", finding.what, finding.remedy.unwrap_or_default());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::doubt_about;

    #[test]
    fn what_is_probably_no_local_folder_is_doubted() {
        for typed in
            ["nas:/chat", "me@nas:chat", "s3:/chat", "~/a", "$HOME/a", r"\\nas\a", "//nas/a"]
        {
            assert!(doubt_about(typed, false).is_some(), "{typed}");
        }
        for typed in ["/mnt/nas:1/~", "./nas:chat", "../chat"] {
            assert_eq!(doubt_about(typed, true), None, "{typed}");
        }
        assert_eq!([false, true].map(|it| doubt_about("chat/team", it).is_some()), [false, true]);
    }
}
