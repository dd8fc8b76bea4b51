//! Chooses one of the generations in a place, by their [ranks](CopyRank). It never guesses between chats that have diverged.

use std::io::ErrorKind;
use std::path::Path;

use super::private_folder;
use crate::cli::args::offline::Choice;
use crate::cli::render::{columns, local};
use crate::cli::warn;
use crate::config::stores::Place;
use crate::domain::content::ancestry::copies::{CopyRank, latest};
use crate::domain::timestamp::JUMP_MS;
use crate::domain::{ClusterId, Key};
use crate::error::StartError;
use crate::server::replicated_log::offline::Replay;
use crate::storage::backup::read_without_blocks;
use crate::storage::objects::generations::chats::Chats;
use crate::storage::objects::generations::{Backups, Generation, order};

pub(in crate::cli) fn local_time(generation: &Generation) -> String {
    local(generation.ms()).strftime("%Y-%m-%d %H:%M:%S").to_string()
}

/// Names the usual slips in the path of a folder.
pub(in crate::cli) fn check_folder(place: &Place) -> Result<(), StartError> {
    let Place::Folder(path) = place else { return Ok(()) };
    let is_place =
        |it: &&Path| path.starts_with(it.join("backups")) && it.join("backups.lock").exists();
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

/// Generations of one chat with their ranks, the latest last.
type Ranked<'a> = Vec<(&'a Generation, CopyRank)>;

/// Sorts `generations`. For one whose manifest has no rank, `read_rank` is asked.
fn ranked<'a>(
    backups: &Backups,
    generations: impl IntoIterator<Item = &'a Generation>,
    read_rank: impl Fn(&Generation) -> Option<CopyRank>,
) -> Result<Ranked<'a>, StartError> {
    let with_rank = |generation| match backups.manifest(generation) {
        Ok(manifest) => Ok((generation, manifest.rank.or_else(|| read_rank(generation)))),
        Err(error)
            if matches!(
                error.kind(),
                ErrorKind::InvalidData | ErrorKind::Unsupported | ErrorKind::NotFound
            ) =>
        {
            Ok((generation, None))
        }
        Err(error) => Err(StartError::Other(format!(
            "cannot read the backup {generation} in {}: {error}",
            backups.store
        ))),
    };
    let ranks: Vec<_> = generations.into_iter().map(with_rank).collect::<Result<_, _>>()?;
    Ok(order::sorted(ranks, jiff::Timestamp::now().as_millisecond().unsigned_abs()))
}

/// The rank of the latest generation of `chat`, with the take-overs that the place records.
pub(in crate::cli) fn rank_of_chat(
    backups: &Backups,
    chats: &Chats,
    chat: ClusterId,
) -> Result<CopyRank, StartError> {
    let generations = chats.generations.get(&chat).into_iter().flatten();
    let last = ranked(backups, generations, |_| None)?.pop();
    let mut rank = last.map_or(CopyRank { cluster: chat, ..CopyRank::default() }, |(_, rank)| rank);
    chats.add_take_overs(&mut rank);
    Ok(rank)
}

/// Fetches a generation from before version 0.8 to the disk of `near`, because only its log says where it ends.
fn rank_in_log(
    backups: &Backups,
    generation: &Generation,
    (key, near): (Option<&Key>, Option<&Path>),
) -> Option<CopyRank> {
    let folder = private_folder(near).ok()?;
    backups.read(generation, folder.path()).ok()?;
    let rank = read_without_blocks::<Replay>(folder.path(), key).ok()?.rank()?;
    // The log time of those versions stands still in a quiet chat.
    Some(CopyRank { log_ms: None, ..rank })
}

/// The generation that `choice` names, or else the first one after `until_ms`, or else the latest. It may fetch some to the disk of `near`.
pub(super) fn choose(
    backups: &Backups,
    choice: &Choice,
    key: Option<&Key>,
    (until_ms, near): (Option<u64>, Option<&Path>),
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
    let mut ids: Vec<_> = usable.iter().map(|generation| generation.cluster).collect();
    ids.dedup();
    if ids.len() > 1 {
        let ranks = ids.iter().map(|id| rank_of_chat(backups, &chats, *id));
        let ranks: Vec<_> = ranks.collect::<Result<_, _>>()?;
        ids = latest(&Vec::from_iter(&ranks)).into_iter().map(|at| ids[at]).collect();
    }
    if ids.len() > 1 {
        return Err(refuse(&several(&chats, &ids)));
    }
    usable.retain(|generation| ids.contains(&generation.cluster));
    let has_choice = usable.len() > 1;
    let read_rank = |generation: &Generation| {
        has_choice.then(|| rank_in_log(backups, generation, (key, near)))?
    };
    let usable = ranked(backups, usable, read_rank)?;
    let newest = usable.last().ok_or_else(|| refuse(wrong_key))?.0;
    let is_locked = |other: &&Generation| *other > newest && !backups.has_key_of(other);
    if let Some(locked) = named.iter().copied().rfind(is_locked) {
        let owner = if locked.cluster == newest.cluster {
            String::new()
        } else {
            format!(
                "; it belongs to another chat, {}, which may have been founded after the loss",
                locked.cluster
            )
        };
        warn(&format!("there is a newer backup, which needs another key{owner}"));
    }
    // The log shows if the clock of a generation's machine was ahead.
    let reaches = |ms: u64, (generation, rank): &(&Generation, CopyRank)| {
        generation.ms() >= ms
            && rank.log_ms.is_none_or(|log_ms| log_ms.saturating_add(JUMP_MS) >= ms)
    };
    let later = until_ms.map(|ms| {
        usable.iter().find(|found| reaches(ms, found)).map(|(generation, _)| *generation)
    });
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
        "the backups of several chats, such as the real one and a trial, or two that have diverged:\n{}choose one with --chat ID; to see what it has: roundtable backups try PLACE --chat ID",
        columns(&rows)
    )
}
