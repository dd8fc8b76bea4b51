//! Reads messages back from the log when they are no longer in memory.
//!
//! ```text
//!   a session is sent the history ┐                                    ┌──▶ its replay continues
//!   a replica lacks old messages ─┴─▶ request_records ─ log-reader ────┴──▶ they are sent to it
//!                                     this step ends                    a later step handles the answer
//! ```
//!
//! The node requests records from the log and continues with other work. The answer arrives in a later step. By then
//! the state may have changed, so each message is looked up by its index and dropped if it is no longer needed. There
//! is at most one read in progress per session and room, and per server and room.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::domain::ids::Name;
use crate::domain::{NodeId, RoomId};
use crate::protocol::Message;
use crate::protocol::old_names::renewed;
use crate::server::core::Core;
use crate::server::core::lifecycle::Stop;
use crate::server::core::room::History;
use crate::server::ring::Ring;
use crate::server::step::Step;
use crate::storage::LogIndex;

/// The most messages in one read for a session.
pub(crate) const READ_MESSAGES: usize = 512;
/// The most bytes of log lines in one read.
pub(crate) const READ_BYTES: usize = 512 * 1024;

/// Messages of one room that were read back, with their indexes in its history, in order.
pub(crate) type ReadMessages = VecDeque<(usize, Message)>;

/// The recipient of a read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Reader {
    /// A session that is being sent the history of a room.
    Session {
        /// The session.
        session: String,
        /// The room.
        room_id: RoomId,
    },
    /// A server whose copy of a room lacks messages.
    Server {
        /// The server.
        node_id: NodeId,
        /// The room.
        room_id: RoomId,
    },
}

/// Reads that are in progress, and their results.
#[derive(Debug, Default)]
pub(crate) struct LogReads {
    last_token: u64,
    /// Reads in progress, by token.
    asked: BTreeMap<u64, Reader>,
    /// Results that arrived since the last step.
    read: Vec<(u64, Vec<(LogIndex, Message)>)>,
    /// Names in the log that predate the current rules for names, and that the operator was already told about.
    renamed: BTreeSet<String>,
}

impl LogReads {
    /// Whether a read for `reader` is in progress.
    pub(crate) fn is_reading(&self, reader: &Reader) -> bool {
        self.asked.values().any(|asked| asked == reader)
    }

    /// Reads the messages at the indexes `places` of `history` for `reader`, which has no other read in progress.
    pub(crate) fn ask(
        &mut self,
        reader: Reader,
        history: &History,
        places: impl Iterator<Item = usize>,
        step: &Step,
    ) {
        // Messages that are not in memory were synced, so each has a log record.
        let records: Vec<LogIndex> = places.filter_map(|place| history.record_of(place)).collect();
        self.last_token += 1;
        self.asked.insert(self.last_token, reader);
        step.log.request_records(self.last_token, records, READ_BYTES);
    }

    /// Logs once that a user or room (`what`) named `old` is now called `name`.
    pub(crate) fn tell_renamed(&mut self, what: &str, old: &str, name: &str) {
        if self.renamed.insert(format!("{what} {old}")) {
            log::info!("the {what} {old:?} is called {name} from now on");
        }
    }

    /// Stores the result of a read until the next step.
    pub(crate) fn on_read(&mut self, token: u64, records: Vec<(LogIndex, Message)>) {
        self.read.push((token, records));
    }
}

impl Ring {
    /// Passes on the messages that were read.
    pub(crate) fn take_read_back(&mut self, core: &mut Core, step: &Step) {
        for (token, records) in std::mem::take(&mut self.log_reads.read) {
            let Some(reader) = self.log_reads.asked.remove(&token) else { continue };
            let (Reader::Session { room_id, .. } | Reader::Server { room_id, .. }) = &reader;
            if records.is_empty() {
                // This design never deletes messages. The next start reports the damage in the log.
                core.fail(Stop::Other, format!("messages of {room_id} are no longer in the log"));
                return;
            }
            let Some(room) = core.managed_rooms.get(room_id) else { continue };
            let placed = records.into_iter().filter_map(|(record, old)| {
                let place = room.message_history.place_of_record(record)?;
                if !Name::is_valid(&old.sender_id) {
                    let name = Name::of_old(&old.sender_id);
                    self.log_reads.tell_renamed("user", &old.sender_id, &name);
                }
                Some((place, renewed(old)))
            });
            let messages: ReadMessages = placed.collect();
            // An older copy of a file has valid checksums, too, but other messages.
            let is_other = |(place, msg): &(usize, Message)| {
                msg.room_id != *room_id
                    || msg.stamp() != Some(room.message_history.stamp_at(*place))
            };
            if messages.iter().any(is_other) {
                core.fail(Stop::Other, format!(
                    "the log has other messages in place of those of {room_id}: it was changed while this server ran; start again with an empty data folder"
                ));
                return;
            }
            match reader {
                Reader::Session { session, room_id } => {
                    if let Some(replay) = self.replays.get_mut(&(session, room_id)) {
                        replay.read = messages;
                    }
                }
                Reader::Server { node_id, room_id } => {
                    self.send_batch(core, &node_id, &room_id, &messages, step);
                }
            }
        }
    }
}
