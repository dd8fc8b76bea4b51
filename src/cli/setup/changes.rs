//! Settings that `init` and `join` bring to a chat that exists: the flags of a repeated command, and what a backup has.

use super::{Installation, MachineArgs, service};
use crate::cli::args::Format;
use crate::cli::connect::Servers;
use crate::cli::consequences::Consent;
use crate::cli::explain::try_former_address;
use crate::cli::output::say;
use crate::cli::settings::{Chat, Wanted, say_what_waits};
use crate::cli::warn;
use crate::client::explain::settings::{HOW_TO_BACK_UP, LOCAL_BACKUPS, NO_BACKUPS, waiting};
use crate::client::explain::{address, owners};
use crate::client::fetch_status;
use crate::config::stores::Place;
use crate::domain::ClusterId;
use crate::domain::SecretText;
use crate::error::StartError;
use crate::protocol::content::enrolment::{Setting, Shared};
use crate::protocol::content::settings::{
    NONE, PLACES, RETENTION, Row, Values, is_chat_wide_flag, is_secret,
};
use crate::protocol::content::sites::Standing;

fn chat_of(own: &Servers) -> Result<Chat, StartError> {
    Chat::find(Servers { addresses: own.addresses.clone(), tls: own.tls.clone() }, None)
}

/// Gives a machine that is set up the flags in `machine` and `typed` that are its own. If any is new, its server is stopped.
pub(super) fn apply_to_machine(
    install: &mut Installation,
    machine: &MachineArgs,
    mut typed: Shared,
) -> Result<(), StartError> {
    if install.is_new() {
        return Ok(());
    }
    typed.retain(|flag, setting| match setting {
        // The service may write to a folder only after a restart.
        Setting::Value(place) if flag == "backup-to" => {
            install.is_package
                && place != NONE
                && install.get(flag).as_ref() != Some(place)
                && matches!(Place::parse(place), Ok(Place::Folder(_)))
        }
        _ if is_chat_wide_flag(flag) => false,
        Setting::Value(value) => install.get(flag).as_ref() != Some(value),
        Setting::File(text) => {
            install
                .get(flag)
                .and_then(|it| std::fs::read_to_string(install.folder.join(it)).ok())
                .as_ref()
                != Some(text)
        }
    });
    machine.must_be_at_home(install)?;
    typed.extend(
        machine.new_certificate(install).map(|(flag, it)| (flag.into(), Setting::Value(it))),
    );
    if typed.is_empty() {
        return Ok(());
    }
    let flags: Vec<_> = typed.keys().map(|it| format!("--{it}")).collect();
    install.adopt(typed)?;
    install.check()?;
    service::stop(install)?;
    say!("The server starts with its new {}.", flags.join(", "));
    Ok(())
}

/// Sets for the whole chat what was `typed`, if the running server uses something else.
pub(super) fn apply_to_chat(
    install: &Installation,
    own: &Servers,
    typed: Shared,
) -> Result<(), StartError> {
    let texts = typed.into_iter().filter(|it| is_chat_wide_flag(&it.0));
    let wanted: Wanted = texts
        .map(|(flag, Setting::Value(it) | Setting::File(it))| (flag, Some(SecretText(it))))
        .collect();
    if wanted.is_empty() {
        return Ok(());
    }
    let chat = chat_of(own)?;
    let new = chat.new_to(&install.id()?, wanted)?;
    if new.is_empty() {
        return Ok(());
    }
    // `init` has no `--yes`.
    let consent = Consent { other_command: Some("roundtable settings"), ..Consent::default() };
    chat.change(new, consent, Format::Text).map_err(|error| StartError::Other(error.to_string()))
}

/// What a restored chat must not use unasked, with the id of its original.
pub(super) type Waiting = (Wanted, ClusterId);

/// Gives a new `install` the `values` of the machine that has made its backup, unless it has its own. Returns those that would write to a
/// place of the original, or delete messages.
pub(super) fn inherit(
    install: &mut Installation,
    mut values: Values,
) -> Result<Wanted, StartError> {
    values.retain(|flag, _| install.is_new() && install.get(flag).is_none());
    let waits = |flag: &String, _: &mut SecretText| {
        PLACES.contains(&&**flag) || RETENTION.contains(&&**flag)
    };
    let kept = rooms_kept_for_ever(&values);
    let waiting = values.extract_if(.., waits).map(|(flag, it)| (flag, Some(it))).collect();
    values.extend(kept);
    adopt(install, values).map(|()| waiting)
}

/// Gives a recovering `install` the `values` of the machine that has made its copy, unless it has its own. A recovery takes over, so
/// nothing waits. As after any restore, another machine's retention deletes nothing, and the files stay where they were restored.
pub(super) fn inherit_missing(
    install: &mut Installation,
    mut values: Values,
) -> Result<(), StartError> {
    values.retain(|flag, _| install.get(flag).is_none() && flag != "files-at");
    let kept = rooms_kept_for_ever(&values);
    values.retain(|flag, _| !RETENTION.contains(&&**flag));
    values.extend(kept);
    adopt(install, values)
}

/// The `retain-room` in another machine's `values`, with the age `forever`. So that flag deletes nothing here, and still spares its rooms
/// from the chat's `retain`.
fn rooms_kept_for_ever(values: &Values) -> Option<(String, SecretText)> {
    let (flag, SecretText(list)) = values.get_key_value("retain-room")?;
    let rooms = list.split(',').filter_map(|item| item.split_once('='));
    let items: Vec<String> = rooms.map(|(room_id, _)| format!("{room_id}=forever")).collect();
    Some((flag.clone(), SecretText(items.join(","))))
}

fn adopt(install: &mut Installation, values: Values) -> Result<(), StartError> {
    let shared = values.into_iter().map(|(flag, SecretText(it))| {
        let setting = if is_secret(&flag) { Setting::File(it) } else { Setting::Value(it) };
        (flag, setting)
    });
    install.adopt(shared.collect())
}

/// Lets the restored chat remember what is `waiting`.
pub(super) fn note_waiting(own: &Servers, (values, original): Waiting) -> Result<(), StartError> {
    if values.is_empty() { Ok(()) } else { chat_of(own)?.inherit(&values, original) }
}

/// Names the command by which a restored chat replaces its original, unless a disabled setting or a shared place has named it.
pub(super) fn offer_take_over(own: &Servers) -> Option<()> {
    let status = own.status().ok()?;
    let original = status.operation.ancestry.parent()?;
    let is_named = status.operation.settings.as_ref().and_then(waiting).is_some()
        || !owners::findings(&[&status]).is_empty();
    (!is_named).then(|| {
        say!(
            "\nUntil it takes over, this chat counts as a rehearsal. It is a copy of the chat {original}, whose servers still take messages if they return.\n\
             If that chat is gone for good, take over: roundtable backups take-over {original}"
        );
    })
}

/// Whether the running server has a value for one of these `names`.
pub(super) fn uses(own: &Servers, names: &[&str]) -> bool {
    let report = super::patiently(|| {
        let report = own.ask(|address, tls| fetch_status(address, "", tls))?.operation.settings;
        Some(report.unwrap_or_default())
            .filter(|it| !it.is_switching)
            .ok_or_else(|| super::not_yet("it is starting".into()))
    });
    let is_on = |it: &Row| it.value != NONE;
    report.is_ok_and(|it| it.rows.iter().any(|it| names.contains(&&*it.name) && is_on(it)))
}

/// Says what the operator has yet to set.
pub(super) fn remind(own: &Servers) {
    if !uses(own, &["backup-to"]) {
        say!("{NO_BACKUPS} {HOW_TO_BACK_UP}");
    }
    if let Ok(status) = own.ask(|address, tls| fetch_status(address, "", tls)) {
        if status
            .operation
            .settings
            .iter()
            .flat_map(|report| &report.rows)
            .any(Row::is_local_backup)
        {
            say!("{LOCAL_BACKUPS} {HOW_TO_BACK_UP}");
        }
        status.operation.settings.as_ref().inspect(|report| say_what_waits(report));
        if status.operation.sites.as_ref().is_some_and(|site| site.standing == Standing::Restored) {
            warn(
                "nobody can write at this site yet. If its former servers are gone for good, run: roundtable site resume",
            );
        }
        let unserved =
            address::wrong_port(&status).or_else(|| try_former_address(&status, own.tls.as_ref()));
        if let Some(finding) = unserved {
            warn(&format!("{} {}", finding.what, finding.remedy.unwrap_or_default()));
        }
    }
}
