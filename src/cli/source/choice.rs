//! Chooses one of the generations in a place. It never guesses between chats.

use crate::cli::args::offline::Choice;
use crate::cli::render::{columns, local};
use crate::cli::warn;
use crate::config::stores::Place;
use crate::domain::ClusterId;
use crate::error::StartError;
use crate::storage::objects::generations::chats::Chats;
use crate::storage::objects::generations::{Backups, Generation};

pub(in crate::cli) fn local_time(generation: &Generation) -> String {
    local(generation.ms()).strftime("%Y-%m-%d %H:%M:%S").to_string()
}

/// Names the usual slips in the path of a folder.
pub(in crate::cli) fn check_folder(place: &Place) -> Result<(), StartError> {
    let Place::Folder(path) = place else { return Ok(()) };
    let is_place = |it: &&std::path::Path| {
        path.starts_with(it.join("backups")) && it.join("backups.lock").exists()
    };
    let problem = match path.ancestors().find(is_place) {
        _ if path.try_exists().is_ok_and(|exists| !exists) => {
            "does not exist, so it is not the data folder of a server, nor a place of backups"
                .into()
        }
        _ if !["node.json", "backups"].iter().any(|name| path.join(name).exists())
            && path.join("data/node.json").exists() =>
        {
            format!("is not the data folder of a server; name {}", path.join("data").display())
        }
        Some(above) if !["node.json", "backups"].iter().any(|it| path.join(it).exists()) => {
            format!("is only a part of the backups; name {}", above.display())
        }
        _ => return Ok(()),
    };
    Err(StartError::Data { path: path.clone(), problem, source: None })
}

/// Fails if the place has no generation.
pub(in crate::cli) fn chats_in(backups: &Backups) -> Result<Chats, StartError> {
    let place = &backups.store;
    let problem = match backups.chats() {
        Ok(chats) if !chats.generations.is_empty() => return Ok(chats),
        Ok(_) => {
            format!("{place} has no complete backup; name the place exactly as in --backup-to")
        }
        Err(error) => format!("cannot read the backup in {place}: {error}"),
    };
    Err(StartError::Other(problem))
}

/// The generation that `choice` names, or else the first one after `until_ms`, or else the newest.
pub(super) fn choose(
    backups: &Backups,
    choice: &Choice,
    until_ms: Option<u64>,
) -> Result<Generation, StartError> {
    let chats = chats_in(backups)?;
    let refuse = |problem: &str| StartError::Other(format!("{} has {problem}", backups.store));
    let is_named = |it: &&Generation| {
        choice.chat.is_none_or(|id| id == it.cluster)
            && choice.generation.as_deref().is_none_or(|name| name.trim() == it.to_string())
    };
    let named: Vec<_> = chats.generations.values().flatten().filter(is_named).collect();
    if named.is_empty() {
        return Err(refuse("no such backup; see: roundtable backups list"));
    }
    let mut usable: Vec<_> = named.iter().copied().filter(|it| backups.has_key_of(it)).collect();
    let mut wrong_key = "this backup, but it needs the --key-file with which it was made";
    if choice.chat.is_none() && choice.generation.is_none() {
        wrong_key = "only backups that need another --key-file";
        let candidates = chats.candidates(backups);
        usable.retain(|it| candidates.contains(&it.cluster));
    }
    let newest = *usable.last().ok_or_else(|| refuse(wrong_key))?;
    let mut ids: Vec<_> = usable.iter().map(|it| it.cluster).collect();
    ids.dedup();
    if ids.len() > 1 {
        return Err(refuse(&several(&chats, &ids)));
    }
    if named.iter().any(|it| *it > newest && !backups.has_key_of(it)) {
        warn("there is a newer backup, which needs another key");
    }
    let later = until_ms.map(|ms| usable.into_iter().find(|it| it.ms() >= ms));
    if later == Some(None) {
        warn(&format!(
            "this backup is of {}, which is before --until, and lacks what happened in between; a server's data folder may still have those changes",
            local_time(newest)
        ));
    }
    Ok(later.flatten().unwrap_or(newest).clone())
}

fn several(chats: &Chats, ids: &[ClusterId]) -> String {
    let mut rows = vec![["CHAT", "BACKUPS", "OLDEST", "NEWEST"].map(String::from)];
    for id in ids {
        let all = &chats.generations[id];
        let [first, last] =
            [all.first(), all.last()].map(|it| it.map(local_time).unwrap_or_default());
        rows.push([id.to_string(), all.len().to_string(), first, last]);
    }
    format!(
        "the backups of several chats, such as the real one and a trial:\n{}choose one with --chat ID; to see what it has: roundtable backups try PLACE --chat ID",
        columns(&rows)
    )
}
