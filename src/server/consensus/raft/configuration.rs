//! The members according to the log: each MEMBERS entry takes effect when it is appended (thesis 4.1).

use crate::domain::Index;
use crate::protocol::Message;
use crate::protocol::content::MembersContent;
use crate::protocol::content::raft::Configuration;

/// The configurations in the log, each with the index of its entry.
#[derive(Debug, Default)]
pub(super) struct Configurations {
    history: Vec<(Index, Configuration)>,
    none: Configuration,
}

impl Configurations {
    /// The latest one, committed or not; empty before the first.
    pub(super) fn latest(&self) -> &Configuration {
        self.latest_first().next().unwrap_or(&self.none)
    }

    /// All of them, from the latest one back.
    pub(super) fn latest_first(&self) -> impl Iterator<Item = &Configuration> {
        self.history.iter().rev().map(|(_, configuration)| configuration)
    }

    /// The index of the latest one; 0 before the first.
    pub(super) fn latest_seq(&self) -> Index {
        self.history.last().map_or(0, |(seq, _)| *seq)
    }

    /// The configuration in force at `seq`.
    pub(super) fn at(&self, seq: Index) -> &Configuration {
        let before = self.history.iter().rev().find(|(place, _)| *place <= seq);
        before.map_or(&self.none, |(_, configuration)| configuration)
    }

    /// Takes the configuration from an entry that is now the last one. An unreadable one changes nothing, on any
    /// server.
    pub(super) fn appended(&mut self, entry: &Message) {
        let Some(seq) = entry.seq else { return };
        self.cut_after(seq - 1);

        if let Some(configuration) = entry.configuration() {
            self.history.push((seq, configuration));
        } else if let Some(MembersContent::Valid { members }) = entry.members_note() {
            // The `sequencer` of data format 0 wrote this.
            self.history.push((seq, members.configuration()));
        }
    }

    /// Entries after `seq` were removed.
    pub(super) fn cut_after(&mut self, seq: Index) {
        self.history.retain(|(place, _)| *place <= seq);
    }

    /// Entries up to `seq` were discarded; `configuration` was in force at `seq`.
    pub(super) fn starts_at(&mut self, seq: Index, configuration: Configuration) {
        self.history.retain(|(place, _)| *place > seq);
        self.history.insert(0, (seq, configuration));
    }
}
