//! The copies of a chat that a machine can [recover](mod@super::recover) from, and which of them is the latest.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::{Installation, places};
use crate::cli::args::offline::{Choice, SourceOptions};
use crate::cli::output::{quoted, say};
use crate::cli::render::{columns, local};
use crate::cli::source::Source;
use crate::cli::source::choice::{LogReader, chats_in, rank_of_chat};
use crate::cli::warn;
use crate::config::stores::{BucketSettings, Place};
use crate::domain::checked::NUMBER_MAX;
use crate::domain::{ClusterId, Key};
use crate::error::StartError;
use crate::protocol::content::ancestry::copies::{CopyRank, latest};
use crate::protocol::content::ancestry::{Ancestor, Lineage};
use crate::protocol::content::settings::Values;
use crate::server::replicated_log::offline::{OfflineLog, Wanted};
use crate::storage::objects::generations::Backups;
use crate::storage::objects::generations::chats::Chats;
use crate::storage::{Stored, original, verify};

/// A former data folder is named after the present one, with this and the time.
const KEPT: &str = "before-recovery-";
/// A restored folder has this suffix until it is the data folder.
pub(super) const UNFINISHED: &str = "unfinished";

/// A data folder or a backup whose log is intact.
pub(super) struct ChatCopy {
    pub(super) path: PathBuf,
    pub(super) options: SourceOptions,
    pub(super) rank: CopyRank,
    /// Whether its chat is known to have a successor.
    is_outdated: bool,
    /// Whether it belongs to a restored chat that has not taken over.
    is_trial: bool,
    /// The time of its last entry, in milliseconds since 1970.
    last_ms: u64,
    /// What the operator calls it.
    name: String,
    settings: Values,
}

impl ChatCopy {
    pub(super) fn time(&self) -> String {
        local(self.last_ms).strftime("%Y-%m-%d %H:%M:%S").to_string()
    }
}

/// The path beside the data folder whose name ends with `suffix`.
pub(super) fn beside(install: &Installation, suffix: &str) -> PathBuf {
    let data: PathBuf = install.data().components().collect();
    data.with_added_extension(suffix)
}

/// An unused path for the present data folder.
pub(super) fn name_for_kept(install: &Installation) -> PathBuf {
    let time = jiff::Timestamp::now().strftime("%Y-%m-%dT%H-%M-%SZ").to_string();
    let path = |number: usize| {
        let number = if number == 1 { String::new() } else { format!("-{number}") };
        beside(install, &format!("{KEPT}{time}{number}"))
    };
    (1..usize::MAX).map(path).find(|path| !path.exists()).unwrap_or_default()
}

/// The folders that earlier recoveries have kept.
fn kept_folders(install: &Installation) -> Vec<PathBuf> {
    let prefix = beside(install, KEPT);
    let entries = prefix.parent().and_then(|folder| folder.read_dir().ok()).into_iter().flatten();
    let mut paths: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
    paths.retain(|path| path.to_string_lossy().starts_with(&*prefix.to_string_lossy()));
    paths.sort();
    paths
}

/// Finds the copies that one machine can reach.
pub(super) struct Search<'a> {
    pub(super) install: &'a Installation,
    pub(super) key: &'a Key,
    /// The chat that the operator has chosen.
    pub(super) chat: Option<ClusterId>,
}

impl Search<'_> {
    /// Lists the copies in this machine's folders, at the chat's backup location and at the paths in `more`. Returns the latest one.
    pub(super) fn latest(&self, more: &[PathBuf]) -> Result<ChatCopy, StartError> {
        let install = self.install;
        let own = install
            .has_data()
            .then(|| usable(self.read(&install.data(), SourceOptions::default())));
        let own = own.flatten().filter(|copy| copy.rank.end.1 > 1);
        let own_rank = own.as_ref().map(|copy| copy.rank.clone());
        let mut copies = Vec::from_iter(own);
        if copies.iter().all(|copy| !self.is_chosen(copy)) {
            copies.extend(self.read_kept_folders());
        }
        let ranks: Vec<_> = copies.iter().map(|copy| &copy.rank).collect();
        let settings = latest(&ranks).first().map(|at| copies[*at].settings.clone());
        let stores = places::of_backups(install, &settings.unwrap_or_default())?;
        if let Some(place) = &stores.backup_to {
            copies.extend(
                usable(self.read_place(place, &stores.bucket, own_rank.as_ref()))
                    .into_iter()
                    .flatten(),
            );
        }
        // The operator expects these to count.
        for path in more {
            let place = Place::parse(&path.to_string_lossy()).map_err(StartError::Usage)?;
            if Source::has_generations(path, &place) {
                copies.extend(self.read_place(&place, &stores.bucket, None)?);
            } else {
                copies.push(self.read(path, SourceOptions::default())?);
            }
        }
        copies.retain(|copy| self.is_chosen(copy));
        self.choose(copies, more)
    }

    fn is_chosen(&self, copy: &ChatCopy) -> bool {
        self.chat.is_none_or(|id| id == copy.rank.cluster)
    }

    fn read(&self, path: &Path, options: SourceOptions) -> Result<ChatCopy, StartError> {
        let source =
            Source::open(path, &options, Some(self.key), (None, Some(&self.install.data())))?;
        let failed = |problem| StartError::Data { path: path.into(), problem, source: None };
        let (_, stored) = verify::<Stored>(source.folder(), Some(self.key))?;
        let log = OfflineLog::read(&stored, &Wanted::default()).map_err(failed)?;
        let mut rank = log.rank().cloned().ok_or_else(|| failed("has no chat".into()))?;
        let state = log.into_state();
        state.fault().map_or(Ok(()), |fault| Err(failed(fault)))?;
        let lineage = stored.records.iter().rev().find_map(Lineage::of_record);
        let is_folder = source.generation().is_none();
        let is_trial = rank.ancestry.trial_of().is_some();
        rank.date_ms = state.log_time_ms();
        if is_folder {
            place_after_parent(&mut rank, path);
        }
        Ok(ChatCopy {
            path: path.into(),
            options,
            is_outdated: lineage.is_some_and(|known| {
                known.is_of(Some(rank.cluster)) && known.successor().is_some()
            }),
            is_trial,
            rank,
            last_ms: state.log_time_ms(),
            name: format!(
                "{} {}",
                if is_folder { "folder" } else { "newest backup in" },
                path.display()
            ),
            settings: places::settings_in(&state),
        })
    }

    /// An earlier recovery has seen each of these folders, and has founded its successor, unless that recovery was interrupted.
    fn read_kept_folders(&self) -> Vec<ChatCopy> {
        let install = self.install;
        let is_interrupted =
            beside(install, UNFINISHED).exists() || install.get("recover").is_some();
        let read = |path: &PathBuf| self.read(path, SourceOptions::default()).ok();
        let mut copies: Vec<ChatCopy> = kept_folders(install).iter().filter_map(read).collect();
        copies.retain(|copy| copy.rank.end.1 > 1);
        for copy in &mut copies {
            copy.rank.is_given_up = true;
            copy.is_outdated |= !is_interrupted;
        }
        copies
    }

    /// The latest backup of each chat that counts. Beside a data folder with the rank `own`, those are its chat, its successors,
    /// and a replaced chat that has gone on.
    fn read_place(
        &self,
        place: &Place,
        bucket: &BucketSettings,
        own: Option<&CopyRank>,
    ) -> Result<Vec<ChatCopy>, StartError> {
        let backups = Backups::new(bucket.open(place)?, Some(self.key));
        let chats = chats_in(&backups)?;
        let candidates = chats.candidates(&backups);
        if candidates.is_empty() {
            return Err(StartError::Other(format!(
                "{place} has only backups that need another key"
            )));
        }
        let mut copies = Vec::new();
        for id in chats.generations.keys().copied() {
            let counts = match (self.chat, own) {
                (Some(chosen), _) => id == chosen,
                (None, Some(own)) if id == own.cluster => true,
                (None, Some(own)) => {
                    let rank = rank_of_chat(&backups, &chats, id)?;
                    let (turn, own_turn) =
                        (rank.ancestry.turn_against(own.cluster), own.ancestry.turn_against(id));
                    // A generation from before version 0.8 has no end, and shows no divergence.
                    let has_diverged =
                        own_turn > 0 && rank.end.1 > 0 && own.compare(&rank).is_none();
                    candidates.contains(&id) && (turn > own_turn || has_diverged)
                }
                (None, None) => candidates.contains(&id),
            };
            if counts {
                copies.extend(self.read_latest(place, bucket, (&backups, &chats), id)?);
            }
        }
        Ok(copies)
    }

    /// The latest backup of the chat `id`, or several if these have diverged.
    fn read_latest(
        &self,
        place: &Place,
        bucket: &BucketSettings,
        (backups, chats): (&Backups, &Chats),
        id: ClusterId,
    ) -> Result<Vec<ChatCopy>, StartError> {
        let mut generations = Vec::from_iter(&chats.generations[&id]);
        generations.retain(|generation| backups.has_key_of(generation));
        let reader = LogReader { backups, key: Some(self.key), near: Some(&self.install.data()) };
        let names: Vec<Option<String>> = match reader.rank(&generations)?.latest() {
            [] | [_] => vec![None],
            diverged => diverged.iter().map(|(name, _)| Some(name.to_string())).collect(),
        };
        let read = |generation: Option<String>| {
            let name = generation.as_ref().map(|name| format!("backup {name} in {place}"));
            let choice = Choice { chat: Some(id), generation, ..Choice::default() };
            let options = SourceOptions { choice, bucket: bucket.clone() };
            // Without its successor, an older chat would look like the latest.
            let mut copy = self.read(place.to_string().as_ref(), options).map_err(|error| {
                StartError::Other(format!("the backups of the chat {id}: {error}"))
            })?;
            chats.add_take_overs(&mut copy.rank);
            copy.is_outdated |= copy.rank.is_given_up;
            copy.is_trial = copy.rank.ancestry.trial_of().is_some();
            Ok(ChatCopy { name: name.unwrap_or(copy.name), ..copy })
        };
        names.into_iter().map(read).collect()
    }

    /// Prints `copies`, and returns the latest. Fails if they have diverged, or if the latest chat is not among them.
    /// Among diverged copies of one chat, the operator chooses by naming only one of them in `--from`.
    fn choose(&self, mut copies: Vec<ChatCopy>, named: &[PathBuf]) -> Result<ChatCopy, StartError> {
        // Of equal copies, `latest` takes the first.
        copies.sort_by_key(|copy| !named.contains(&copy.path));
        let mut found = latest_of(&copies);
        let chats: BTreeSet<ClusterId> = found.iter().map(|at| copies[*at].rank.cluster).collect();
        let mut of_operator = found.clone();
        of_operator.retain(|at| named.contains(&copies[*at].path));
        if found.len() > 1 && chats.len() == 1 && of_operator.len() == 1 {
            warn(
                "these copies have diverged, so the copy in --from is used; the others may have messages that it lacks",
            );
            found = of_operator;
        }
        let key_file = quoted(&self.install.key_file().to_string_lossy());
        let is_outdated =
            |id| copies.iter().any(|copy| copy.rank.cluster == id && copy.is_outdated);
        let chosen = match found[..] {
            [] => {
                let problem = "this machine finds no usable copy of the chat; name a backup location or a data folder with --from";
                return Err(StartError::Other(problem.into()));
            }
            [only] if self.chat.is_none() && is_outdated(copies[only].rank.cluster) => {
                Err(format!(
                    "another chat has taken over from this one, and this machine finds no copy of that chat. Run roundtable recover on one of its machines, or name its backups or its data folder with --from. To give up all that people have written there, add --chat {}",
                    copies[only].rank.cluster
                ))
            }
            [only] => Ok(only),
            _ if chats.len() == 1 => Err(format!(
                "these copies of one chat have diverged, as after a rollback: each may have messages that the other lacks. Choose one with --from PATH. To choose among the backups in one location, first copy one to a folder: roundtable restore PLACE FOLDER --generation NAME. To read a copy first: roundtable export PATH --all --html --key-file {key_file}"
            )),
            _ => Err(format!(
                "these chats have diverged: each may have messages that the other lacks. Choose the one that people have used last with --chat ID. To read a copy first: roundtable export PATH --all --html --key-file {key_file}, and for a backup location also --chat ID"
            )),
        };
        let mut rows =
            vec![["COPY", "CHAT", "RECOVERIES", "LAST CHANGE", "ENTRIES", ""].map(String::from)];
        for (at, copy) in copies.iter().enumerate() {
            let CopyRank { cluster, recoveries, end, .. } = &copy.rank;
            let is_replaced = |other: &ChatCopy| {
                other.rank.ancestry.turn_against(*cluster)
                    > copy.rank.ancestry.turn_against(other.rank.cluster)
                    && !other.is_trial
            };
            let marks = [
                (copy.is_trial, "a rehearsal"),
                (copy.is_outdated || copies.iter().any(is_replaced), "taken over"),
                (chosen == Ok(at), "will be used"),
            ];
            let marks: Vec<_> =
                marks.iter().filter(|(holds, _)| *holds).map(|(_, mark)| *mark).collect();
            rows.push([
                copy.name.clone(),
                cluster.to_string(),
                recoveries.to_string(),
                copy.time(),
                end.1.to_string(),
                marks.join("; "),
            ]);
        }
        say!("\n{}", columns(&rows));
        let chosen = chosen
            .map_err(|problem| StartError::Other(format!("nothing was changed: {problem}")))?;
        Ok(copies.swap_remove(chosen))
    }
}

/// The positions of the latest `copies`. A copy that was given up settles no divergence between the others, even if it contains one of them.
fn latest_of(copies: &[ChatCopy]) -> Vec<usize> {
    let latest_among = |positions: Vec<usize>| -> Vec<usize> {
        let ranks: Vec<_> = positions.iter().map(|at| &copies[*at].rank).collect();
        latest(&ranks).into_iter().map(|at| positions[at]).collect()
    };
    let is_wanted = |at: &usize| !copies[*at].rank.is_given_up;
    let found = latest_among((0..copies.len()).collect());
    let wanted = latest_among((0..copies.len()).filter(is_wanted).collect());
    if found.iter().all(is_wanted) && wanted.len() > found.len() { wanted } else { found }
}

fn usable<T>(read: Result<T, StartError>) -> Option<T> {
    read.inspect_err(|error| warn(&format!("this copy cannot be used: {error}"))).ok()
}

/// A data folder that an operator recovers from is no rehearsal. So it follows its parent, also without a recorded take-over.
fn place_after_parent(rank: &mut CopyRank, folder: &Path) {
    // Versions before 0.8 recorded only this, and not the term.
    if let Some(original) = original::read(folder)
        && original.cluster != rank.cluster
        && rank.ancestry.ancestors.is_empty()
    {
        let parent =
            Ancestor { cluster: original.cluster, shared: (NUMBER_MAX, original.last), seen: None };
        rank.ancestry = rank.ancestry.of_child(parent);
    }
    if let Some(parent) = rank.ancestry.parent() {
        rank.ancestry.take_over(parent, 0);
    }
}
