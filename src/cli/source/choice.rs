//! Chooses one of the generations in a place, by their [ranks](CopyRank). It never guesses between copies that have diverged.

use std::io::ErrorKind;
use std::path::Path;

use super::private_folder;
use crate::cli::args::offline::Choice;
use crate::cli::render::{columns, local};
use crate::cli::warn;
use crate::config::stores::Place;
use crate::domain::timestamp::JUMP_MS;
use crate::domain::{ClusterId, Key};
use crate::error::StartError;
use crate::protocol::content::ancestry::copies::{CopyRank, latest};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::replicated_log::offline::{OfflineLog, Wanted};
use crate::storage::objects::generations::chats::Chats;
use crate::storage::objects::generations::order::Ranking;
use crate::storage::objects::generations::{Backups, Generation};
use crate::storage::{Stored, verify};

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

/// Ranks `generations`. `read_rank` may improve on the rank in a manifest.
fn ranked<'a>(
    backups: &Backups,
    generations: &[&'a Generation],
    read_rank: impl Fn(&Generation, Option<CopyRank>) -> Option<CopyRank>,
) -> Result<Ranking<'a>, StartError> {
    let with_rank = |generation: &&'a Generation| match backups.manifest(generation) {
        Ok(manifest) => Ok((*generation, read_rank(generation, manifest.rank))),
        Err(error)
            if matches!(
                error.kind(),
                ErrorKind::InvalidData | ErrorKind::Unsupported | ErrorKind::NotFound
            ) =>
        {
            Ok((*generation, None))
        }
        Err(error) => Err(StartError::Other(format!(
            "cannot read the backup {generation} in {}: {error}",
            backups.store
        ))),
    };
    let ranks: Vec<_> = generations.iter().map(with_rank).collect::<Result<_, _>>()?;
    Ok(Ranking::new(ranks, jiff::Timestamp::now().as_millisecond().unsigned_abs()))
}

/// Fetches generations to a temporary folder on the disk of `near`, if their manifests say too little.
#[derive(Clone, Copy)]
pub(in crate::cli) struct LogReader<'a> {
    pub(in crate::cli) backups: &'a Backups,
    pub(in crate::cli) key: Option<&'a Key>,
    pub(in crate::cli) near: Option<&'a Path>,
}

impl LogReader<'_> {
    fn read<T>(self, generation: &Generation, take: impl FnOnce(OfflineLog) -> T) -> Option<T> {
        let folder = private_folder(self.near).ok()?;
        self.backups.read(generation, folder.path()).ok()?;
        let (_, stored) = verify::<Stored>(folder.path(), self.key).ok()?;
        OfflineLog::read(&stored, &Wanted::default()).ok().map(take)
    }

    /// Ranks `generations`. Before version 0.8, only the log says where a generation ends. Before 0.9, only the log has its terms.
    pub(in crate::cli) fn rank<'a>(
        self,
        generations: &[&'a Generation],
    ) -> Result<Ranking<'a>, StartError> {
        let in_log = |generation: &Generation, known: Option<CopyRank>| {
            let read = self.read(generation, |log| log.rank().cloned()).flatten();
            // The log time of versions before 0.8 stands still in a quiet chat.
            let log_ms = known.as_ref().and_then(|rank| rank.log_ms);
            read.map(|rank| CopyRank { log_ms, ..rank }).or(known)
        };
        let has_choice = generations.len() > 1;
        let ranking = ranked(self.backups, generations, |generation, known| {
            if known.is_none() && has_choice { in_log(generation, known) } else { known }
        })?;
        if ranking.latest().len() <= 1 {
            return Ok(ranking);
        }
        ranked(self.backups, generations, |generation, known| {
            let has_terms = known.as_ref().is_some_and(|rank| !rank.terms.is_empty());
            if has_terms { known } else { in_log(generation, known) }
        })
    }

    /// The state in the latest generation that can be read, if that is later than `own`, and of the same chat.
    pub(super) fn state_after(
        self,
        own: &Generation,
    ) -> Result<Option<ReplicatedStorage>, StartError> {
        let chats = chats_in(self.backups)?;
        let all = chats.generations.get(&own.cluster).into_iter().flatten();
        let ranking =
            self.rank(&Vec::from_iter(all.filter(|other| self.backups.has_key_of(other))))?;
        // The chat's later generations do not continue an abandoned one.
        if ranking.abandoned().contains_key(own) {
            return Ok(None);
        }
        let mut later = ranking.all.iter().rev().take_while(|(other, _)| *other != own);
        Ok(later.find_map(|(other, _)| self.read(other, OfflineLog::into_state)))
    }

    /// The first generation that was made after `until_ms`. The log of the latest one says which generations had a wrong clock.
    fn first_after<'a>(self, ranking: &Ranking<'a>, until_ms: u64) -> Option<&'a Generation> {
        let (abandoned, (latest, _)) = (ranking.abandoned(), ranking.all.last()?);
        let reaches = |(generation, rank): &&(&Generation, CopyRank)| {
            generation.ms() >= until_ms
                && rank.log_ms.is_none_or(|log_ms| log_ms.saturating_add(JUMP_MS) >= until_ms)
                && !abandoned.contains_key(generation)
        };
        let mut later = ranking.all.iter().filter(reaches).peekable();
        let has_choice = later.peek().is_some_and(|(first, _)| first != latest);
        let state = has_choice.then(|| self.read(latest, OfflineLog::into_state)).flatten();
        let is_dated_right = |rank: &CopyRank| {
            state.as_ref().is_none_or(|state| state.corrected_time_of(rank.end.1).is_none())
        };
        let found = later.find(|(generation, rank)| generation == latest || is_dated_right(rank));
        found.map(|(generation, _)| *generation)
    }
}

/// The rank of the latest generation of `chat`, with the take-overs that the place records.
pub(in crate::cli) fn rank_of_chat(
    backups: &Backups,
    chats: &Chats,
    chat: ClusterId,
) -> Result<CopyRank, StartError> {
    let generations: Vec<_> = chats.generations.get(&chat).into_iter().flatten().collect();
    let last = ranked(backups, &generations, |_, known| known)?.all.pop();
    let mut rank = last.map_or(CopyRank { cluster: chat, ..CopyRank::default() }, |(_, rank)| rank);
    chats.add_take_overs(&mut rank);
    Ok(rank)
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
        return Err(refuse(&several(backups, &chats, &ids)?));
    }
    usable.retain(|generation| ids.contains(&generation.cluster));
    let reader = LogReader { backups, key, near };
    let ranking = reader.rank(&usable)?;
    let newest = match ranking.latest() {
        [] => return Err(refuse(wrong_key)),
        [(newest, _)] => *newest,
        diverged => return Err(refuse(&diverged_generations(diverged))),
    };
    let is_locked = |other: &&Generation| *other > newest && !backups.has_key_of(other);
    if let Some(locked) = named.iter().copied().rfind(is_locked) {
        let (owner, other_chat) = if locked.cluster == newest.cluster {
            Default::default()
        } else {
            (
                format!(" of another chat, {}", locked.cluster),
                format!(", or --chat {}", newest.cluster),
            )
        };
        return Err(refuse(&format!(
            "a newer backup{owner}, which needs another key; give that --key-file. To take the backup of {} instead, add --generation {newest}{other_chat}",
            local_time(newest)
        )));
    }
    let later = until_ms.map(|ms| reader.first_after(&ranking, ms));
    if later == Some(None) {
        warn(&format!(
            "this backup is of {}, which is before --until, and lacks what happened in between; a server's data folder may still have those changes",
            local_time(newest)
        ));
    }
    Ok(later.flatten().unwrap_or(newest).clone())
}

fn diverged_generations(diverged: &[(&Generation, CopyRank)]) -> String {
    let mut rows = vec![["GENERATION", "LOCAL TIME", "ENTRIES"].map(String::from)];
    rows.extend(diverged.iter().map(|(generation, rank)| {
        [generation.to_string(), local_time(generation), rank.end.1.to_string()]
    }));
    format!(
        "backups of one chat that may have diverged, as after a rollback; each may have messages that the others lack:\n{}choose one with --generation NAME; to see what it has: roundtable backups try PLACE --generation NAME",
        columns(&rows)
    )
}

fn several(backups: &Backups, chats: &Chats, ids: &[ClusterId]) -> Result<String, StartError> {
    let mut rows = vec![["CHAT", "BACKUPS", "OLDEST", "NEWEST", ""].map(String::from)];
    for id in ids {
        let all = &chats.generations[id];
        let [first, last] = [all.first(), all.last()].map(|it| it.map_or_default(local_time));
        let original = rank_of_chat(backups, chats, *id)?.ancestry.trial_of();
        let mark = original.map_or_default(|original| format!("a rehearsal of {original}"));
        rows.push([id.to_string(), all.len().to_string(), first, last, mark]);
    }
    Ok(format!(
        "the backups of several chats, such as the real one and a rehearsal, or two that have diverged:\n{}choose one with --chat ID; to see what it has: roundtable backups try PLACE --chat ID",
        columns(&rows)
    ))
}
