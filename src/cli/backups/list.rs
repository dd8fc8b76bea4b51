//! `roundtable backups list`: the generations in a place, as a table or as JSON.

use serde::Serialize;

use crate::cli::args::Format;
use crate::cli::output::{json_line, show};
use crate::cli::render::{columns, counted};
use crate::cli::source::choice::{chats_in, local_time};
use crate::domain::ClusterId;
use crate::domain::input::quantity::size_text;
use crate::domain::visible::visible_lines;
use crate::error::StartError;
use crate::storage::objects::generations::chats::Chats;
use crate::storage::objects::generations::survey::{Condition, ranking_of};
use crate::storage::objects::generations::{Backups, Generation};

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum State {
    Complete,
    LacksFiles,
    /// Version 0.4 did not record which files a generation lacks.
    MayLackFiles,
    Damaged,
}

/// One generation. Programs read these fields, so each keeps its name and its meaning.
#[derive(Serialize)]
struct Listed {
    chat: ClusterId,
    generation: String,
    time_ms: u64,
    #[serde(skip)]
    local_time: String,
    version: Option<String>,
    bytes: u64,
    files: usize,
    state: State,
    missing_files: usize,
    damage: Option<String>,
    needs_other_key: bool,
    taken_over_by: Option<ClusterId>,
    /// Whether the chat went on from an earlier state, as after a rollback.
    abandoned: bool,
    /// The chat from which this one was restored, if this one had not taken over by its latest generation.
    trial_of: Option<ClusterId>,
    /// These three are unknown before version 0.8.
    recoveries: Option<u64>,
    last_term: Option<u64>,
    last_index: Option<u64>,
}

impl Listed {
    fn new(
        generation: &Generation,
        condition: &Condition,
        backups: &Backups,
        chats: &Chats,
    ) -> Self {
        let (rank, missing_files) = (condition.rank.as_ref(), condition.lacks.len());
        Self {
            chat: generation.cluster,
            generation: generation.to_string(),
            time_ms: generation.ms(),
            local_time: local_time(generation),
            version: condition.version.clone(),
            bytes: condition.bytes,
            files: condition.files,
            state: match (&condition.damage, missing_files) {
                (Some(_), _) => State::Damaged,
                (None, 0) if generation.format == 1 => State::MayLackFiles,
                (None, 0) => State::Complete,
                (None, _) => State::LacksFiles,
            },
            missing_files,
            damage: condition.damage.clone(),
            needs_other_key: !backups.has_key_of(generation),
            taken_over_by: chats.successor(generation.cluster),
            abandoned: false,
            trial_of: None,
            recoveries: rank.map(|rank| rank.recoveries),
            last_term: rank.map(|rank| rank.end.0),
            last_index: rank.map(|rank| rank.end.1),
        }
    }

    fn row(&self, has_key: bool) -> [String; 7] {
        let mut state = vec![match self.state {
            State::Damaged => self.damage.clone().unwrap_or_default(),
            State::MayLackFiles => "of version 0.4: not encrypted, may lack files".into(),
            State::Complete => "complete".into(),
            State::LacksFiles => format!("lacks {} of the shared files", self.missing_files),
        }];
        let lacking_key = if has_key { "needs another --key-file" } else { "needs --key-file" };
        state.extend(self.needs_other_key.then(|| lacking_key.into()));
        state.extend(self.taken_over_by.map(|new| format!("taken over by {new}")));
        state.extend(self.abandoned.then(|| "abandoned".into()));
        state.extend(self.trial_of.map(|original| format!("a rehearsal of {original}")));
        [
            self.chat.to_string(),
            self.generation.clone(),
            self.local_time.clone(),
            self.version.clone().unwrap_or_else(|| "-".into()),
            size_text(self.bytes),
            self.files.to_string(),
            state.join("; "),
        ]
    }
}

/// Prints the generations of each chat, the latest last. Fails if one is damaged.
pub(super) fn print(backups: &Backups, has_key: bool, format: Format) -> Result<(), StartError> {
    let (chats, mut all) = (chats_in(backups)?, Vec::new());
    let failed = |error| StartError::Other(format!("cannot read {}: {error}", backups.store));
    for generations in chats.generations.values() {
        let survey = backups.survey(generations).map_err(failed)?;
        let ranking = ranking_of(&survey, jiff::Timestamp::now().as_millisecond().unsigned_abs());
        let (abandoned, latest) = (ranking.abandoned(), ranking.all.last());
        let trial_of = latest.and_then(|(_, rank)| {
            let mut rank = rank.clone();
            chats.add_take_overs(&mut rank);
            rank.ancestry.trial_of()
        });
        all.extend(ranking.all.iter().map(|(generation, _)| Listed {
            abandoned: abandoned.contains_key(generation),
            trial_of,
            ..Listed::new(generation, &survey[*generation], backups, &chats)
        }));
    }
    match format {
        Format::Json => all.iter().for_each(|listed| show!("{}", json_line(listed))),
        Format::Text => {
            let heading = ["CHAT", "GENERATION", "LOCAL TIME", "VERSION", "SIZE", "FILES", "STATE"];
            let mut rows = vec![heading.map(String::from)];
            rows.extend(all.iter().map(|listed| listed.row(has_key)));
            show!("{}", visible_lines(&columns(&rows)));
        }
    }
    match all.iter().filter(|listed| listed.state == State::Damaged).count() as u64 {
        0 => Ok(()),
        damaged => {
            Err(StartError::Other(format!("{} cannot be restored", counted(damaged, "backup"))))
        }
    }
}
