//! A room's delivered messages. All are on disk, the latest are cached in memory, and an index covers the rest.
//!
//! ```text
//!   index        0    1    2    3   …                         n        the order of delivery
//!   JSON         –    –    –    –   …   –  ─[j][j][j][j][j]──┘         only the latest; others are read from disk
//!   to show                                          [s][s]──┘         the visible part and the time, until shown
//!   origin       n1   n2   n1   n1  …                                  2 bytes
//!   hash         of (session, message id): finds duplicates            8 bytes, and 6 to 11 in a table of indexes
//!   record       its number in the log                                 8 bytes
//!   by origin    n1 → 0 2 3 …   n2 → 1 …                               8 bytes
//! ```
//!
//! A message costs a few numbers for ever, and its text only while it is among the latest. The cache stores the log's JSON in large
//! allocations, because a [`Message`] needs seven small ones.
//! Members receive a part of that JSON. The count of a stamp is not stored: the nth message of an origin, in the order of delivery, has
//! count n.
//!
//! **Duplicates** are found by key among short cached messages, and by 64-bit hash among the others. In a room with ten million messages, a new
//! message is mistaken for a duplicate with a probability of about one in a million million. Comparing the keys of old messages would mean
//! a disk read for each message that a client sends again.
//!
//! Limits: the index is not stored on disk. Each start rebuilds it from the whole log, which is read anyway to verify its checksums. The
//! index grows with the history. After a start the cache is empty. The designs `sequencer` and `raft` keep all messages in memory, packed:
//! see [`replicated::messages`](crate::server::chat_state::messages).

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use texts::Texts;

use crate::domain::columns::ascending::Ascending;
use crate::domain::columns::keys::{self, Keys};
use crate::domain::ids::Incarnation;
use crate::domain::vector_clock::VectorClock;
use crate::protocol::Message;
use crate::protocol::stamped_chat::{MessageSummary, WrittenChat};

mod texts;

/// The longest JSON of a message whose key is compared with that of a possible duplicate, in bytes.
const COMPARED_BYTES_MAX: usize = 1024;

/// The most memory that the index needs for a message, in bytes.
pub(crate) const INDEX_BYTES: u64 = 48;

/// The hash of a message that has no key.
const NO_KEY: u64 = 0;

/// The delivered messages of a room; see the module. Indexes (`place` in the code) count from 0, in the order of delivery.
#[derive(Clone, Debug, Default)]
pub struct History {
    /// The incarnations that stamped messages here; the columns refer to them by their number.
    names: Vec<Incarnation>,
    numbers: BTreeMap<Incarnation, u16>,
    /// The origin of each message.
    origins: Vec<u16>,
    /// The indexes of each origin's messages.
    by_origin: Vec<Ascending>,
    /// Hash of the key of each message, [`NO_KEY`] when it has none.
    hashes: Vec<u64>,
    /// Finds a message by its key; repeats are not in it.
    keys: Keys,
    /// The log record of each message, as far as it is known.
    records: Ascending,
    /// Messages that have repeats, each with all its indexes: its own, then those of the repeats.
    repeated: BTreeMap<usize, Vec<usize>>,
    /// The original of each repeat.
    repeats: BTreeMap<usize, usize>,
    /// See [`orphans`](Self::orphans).
    orphans: usize,
    /// See [`checksum`](Self::checksum).
    checksum: u32,
    /// The latest messages, as JSON.
    tail: Texts,
    /// Details of the last of these, which have yet to be shown.
    fresh: VecDeque<Fresh>,
}

/// What is needed to show a message besides its JSON, so that the JSON need not be parsed.
#[derive(Clone, Copy, Debug)]
struct Fresh {
    count: u64,
    timestamp: Option<u64>,
    shown_bytes: usize,
}

impl History {
    /// How many messages were delivered, repeats included.
    pub fn len(&self) -> usize {
        self.origins.len()
    }

    /// Whether no message was delivered.
    pub fn is_empty(&self) -> bool {
        self.origins.is_empty()
    }

    /// How many messages are visible to members: those delivered, without repeats.
    pub(crate) fn shown_count(&self) -> usize {
        self.keys.len()
    }

    /// The message at `place`, if it is in memory.
    pub fn get(&self, place: usize) -> Option<Message> {
        // On a parse error the caller reads it from disk instead.
        Message::read(self.json_at(place)?).ok()
    }

    fn json_at(&self, place: usize) -> Option<&[u8]> {
        self.tail.get(place.checked_sub(self.first_in_memory())?)
    }

    fn fresh_at(&self, place: usize) -> Option<&Fresh> {
        let first = self.len() - self.fresh.len();
        self.fresh.get(place.checked_sub(first)?)
    }

    /// The part of the message at `place` that members see, and its timestamp; for [`push_delivered`](crate::protocol::stamped_chat::push_delivered).
    /// `None` once it was [`shown`](Self::shown).
    pub(crate) fn to_show(&self, place: usize) -> Option<(&[u8], Option<u64>)> {
        let fresh = self.fresh_at(place)?;
        Some((self.json_at(place)?.get(..fresh.shown_bytes)?, fresh.timestamp))
    }

    /// The index of the first message in memory; all later ones are in memory, too.
    pub(crate) fn first_in_memory(&self) -> usize {
        self.len() - self.tail.len()
    }

    /// The messages in memory, in the order of delivery.
    #[cfg(test)]
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = Message> {
        (self.first_in_memory()..self.len()).filter_map(|place| self.get(place))
    }

    /// Appends `chat` and returns its index; `None` if it is not the next message of its origin.
    pub fn push(&mut self, chat: &WrittenChat) -> Option<usize> {
        let number = self.number_of(chat.outline.origin)?;
        let hash = hash_of_key(chat.outline.key);
        let first = chat.outline.key.and_then(|key| self.place_of_hashed(hash, key));
        let place = self.append(number, chat.outline.count, hash, chat.outline.checksum)?;
        self.enter(place, first);
        self.tail.push(chat.json);
        let (count, timestamp, shown_bytes) =
            (chat.outline.count, chat.timestamp, chat.shown_bytes);
        self.fresh.push_back(Fresh { count, timestamp, shown_bytes });
        Some(place)
    }

    /// Appends `msg` at a start, from the log record `record`. It stays on disk until it is needed. False if it is skipped:
    /// it is not the next message of its origin, or is an [orphan](Self::orphans).
    pub fn recover(&mut self, msg: &Message, record: u64) -> bool {
        let (Some(summary), Some(stamp)) = (MessageSummary::of(msg), &msg.vector_clock) else {
            return false;
        };
        let mut seen =
            stamp.timestamps.iter().filter(|(origin, _)| origin.as_str() != summary.origin);
        if seen.any(|(origin, count)| self.count_of(origin) < *count) {
            self.orphans += 1;
            return false;
        }
        let hash = hash_of_key(summary.key);
        let place = self
            .number_of(summary.origin)
            .and_then(|number| self.append(number, summary.count, hash, summary.checksum));
        let Some(place) = place else { return false };
        // The message is not in memory, so its hash alone decides whether it is a repeat.
        self.enter(place, self.keys.find(hash, &self.hashes, |_| hash != NO_KEY));
        self.wrote(record);
        true
    }

    /// How many messages of the log were left out, because messages that they causally depend on are missing before them. No server could
    /// deliver them. If the clock counted them, no other server could ever reach it.
    pub(crate) fn orphans(&self) -> usize {
        self.orphans
    }

    /// The sum of the checksums of all contents. Servers that delivered the same messages, in any order, have the same sum.
    pub(crate) fn checksum(&self) -> u32 {
        self.checksum
    }

    /// Records that the message at `place` repeats the one at `first`, or else is the first with its key.
    fn enter(&mut self, place: usize, first: Option<usize>) {
        if let Some(first) = first {
            self.repeated.entry(first).or_insert_with(|| vec![first]).push(place);
            self.repeats.insert(place, first);
        } else if self.hashes[place] != NO_KEY {
            // `append` has checked that the index fits.
            self.keys.insert(place as u32, &self.hashes);
        }
    }

    /// Appends the `count`-th message of the origin with this number to the columns.
    fn append(&mut self, number: u16, count: u64, hash: u64, checksum: u32) -> Option<usize> {
        let place = self.len();
        let places = self.by_origin.get_mut(usize::from(number))?;
        // The log would be a terabyte long before an index overflows.
        if count != places.len() as u64 + 1 || u32::try_from(place).is_err() {
            return None;
        }
        places.push(place as u64);
        self.origins.push(number);
        self.hashes.push(hash);
        self.checksum = self.checksum.wrapping_add(checksum);
        Some(place)
    }

    /// How many messages of `origin` were delivered.
    pub(crate) fn count_of(&self, origin: &Incarnation) -> u64 {
        let number = self.numbers.get(origin);
        number.map_or(0, |number| self.by_origin[usize::from(*number)].len() as u64)
    }

    /// The number of `origin`, which is added if it is new. `None` if there are too many: a clock with that many entries would not fit into
    /// a frame anyway.
    fn number_of(&mut self, origin: &str) -> Option<u16> {
        let last = self.origins.last().copied();
        if let Some(last) = last.filter(|last| self.names[usize::from(*last)].as_str() == origin) {
            return Some(last);
        }
        if let Some(number) = self.numbers.get(origin) {
            return Some(*number);
        }
        let number = u16::try_from(self.names.len()).ok()?;
        let name: Incarnation = origin.parse().ok()?;
        self.names.push(name.clone());
        self.numbers.insert(name, number);
        self.by_origin.push(Ascending::default());
        Some(number)
    }

    /// Notes that the last appended message is the log record `record`.
    pub fn wrote(&mut self, record: u64) {
        if self.records.len() < self.len() {
            self.records.push(record);
        }
    }

    /// The log record of the message at `place`.
    pub(crate) fn record_of(&self, place: usize) -> Option<u64> {
        self.records.get(place)
    }

    /// The index of the message in the log record `record`.
    pub(crate) fn place_of_record(&self, record: u64) -> Option<usize> {
        let place = self.records.rank(record);
        (self.records.get(place) == Some(record)).then_some(place)
    }

    /// Drops the [details](Self::to_show) of the messages before `place`: they were shown.
    pub fn shown(&mut self, place: usize) {
        let wanted = self.len().saturating_sub(place);
        self.fresh.drain(..self.fresh.len().saturating_sub(wanted));
    }

    /// Drops the oldest messages before `end` from memory until the others have at most `bytes_max` bytes. They must be on disk.
    pub fn release(&mut self, end: usize, bytes_max: usize) {
        self.tail.release(end.saturating_sub(self.first_in_memory()), bytes_max);
        self.fresh.drain(..self.fresh.len().saturating_sub(self.tail.len()));
    }

    /// The stamp of the message at `place`, which must exist.
    pub(crate) fn stamp_at(&self, place: usize) -> (&Incarnation, u64) {
        let number = usize::from(self.origins[place]);
        let count = match self.fresh_at(place) {
            Some(fresh) => fresh.count,
            None => self.by_origin[number].rank(place as u64) as u64 + 1,
        };
        (&self.names[number], count)
    }

    /// The last stamp of each origin among the messages at `places`.
    pub(crate) fn last_stamps(&self, places: Range<usize>) -> Vec<(&Incarnation, u64)> {
        let mut numbers: Vec<u16> = Vec::new();
        let mut stamps = Vec::new();
        for place in places.rev() {
            let number = self.origins[place];
            if !numbers.contains(&number) {
                numbers.push(number);
                stamps.push(self.stamp_at(place));
            }
        }
        stamps
    }

    /// The index of the `count`-th message of `origin`.
    pub(crate) fn place_of_stamp(&self, origin: &Incarnation, count: u64) -> Option<usize> {
        let places = &self.by_origin[usize::from(*self.numbers.get(origin)?)];
        let place = places.get(usize::try_from(count.checked_sub(1)?).ok()?)?;
        usize::try_from(place).ok()
    }

    /// The index of the first message that `have` does not count; the length if it counts all.
    pub(crate) fn first_beyond(&self, have: &VectorClock) -> usize {
        let next = self
            .names
            .iter()
            .filter_map(|origin| self.place_of_stamp(origin, have.get(origin).saturating_add(1)));
        next.min().unwrap_or(self.len())
    }

    /// The clock that counts the messages before `place`.
    pub(crate) fn clock_before(&self, place: usize) -> VectorClock {
        let mut clock = VectorClock::new();
        for (origin, places) in self.names.iter().zip(&self.by_origin) {
            clock.raise(origin, places.rank(place as u64) as u64);
        }
        clock
    }

    /// The indexes of at most `limit` messages that a replica at `have` lacks, in the order of delivery.
    pub fn lacking(&self, have: &VectorClock, limit: usize) -> Vec<usize> {
        let mut places: Vec<usize> = Vec::new();
        for (origin, known) in self.names.iter().zip(&self.by_origin) {
            let seen = usize::try_from(have.get(origin)).unwrap_or(usize::MAX);
            // `limit` messages of each origin are enough, since at most `limit` are returned in all.
            places.extend(known.iter_from(seen).take(limit).map(|place| place as usize));
        }
        places.sort_unstable();
        places.truncate(limit);
        places
    }

    /// The index of the message with this key, not of its repeats.
    pub fn place_of(&self, session: &str, message_id: &str) -> Option<usize> {
        self.place_of_hashed(hash_of(session, message_id), (session, message_id))
    }

    fn place_of_hashed(&self, hash: u64, key: (&str, &str)) -> Option<usize> {
        self.keys.find(hash, &self.hashes, |place| {
            // The hash decides for a long message, as for one on disk. Otherwise each short repeat would cost its decoding.
            let is_long = self.json_at(place).is_some_and(|json| json.len() > COMPARED_BYTES_MAX);
            is_long || self.get(place).is_none_or(|msg| msg.duplicate_key() == Some(key))
        })
    }

    /// All indexes of the message at `place`: that of the original, then those of its repeats.
    pub(crate) fn places_of_same(&self, place: usize) -> impl Iterator<Item = usize> {
        let first = self.repeats.get(&place).copied().unwrap_or(place);
        let repeats = self.repeated.get(&first).map(|places| &places[1..]);
        std::iter::once(first).chain(repeats.into_iter().flatten().copied())
    }

    /// The index of the text to show at `place`: among a message and its repeats, the one with the least stamp. Servers can receive them in
    /// different orders, and a client may have sent different texts under one id. This choice is the same everywhere.
    pub(crate) fn place_of_text(&self, place: usize) -> usize {
        let same = self.repeated.get(&place).into_iter().flatten().copied();
        same.min_by_key(|place| self.stamp_at(*place)).unwrap_or(place)
    }

    /// Whether the message at `place` is a repeat: an earlier one has the same key and another stamp.
    pub fn is_repeat(&self, place: usize) -> bool {
        self.repeats.contains_key(&place)
    }

    /// The index from which on there are `limit` messages before `end`, without repeats; 0 if there are fewer.
    pub(crate) fn last_before(&self, end: usize, limit: usize) -> usize {
        let mut first = end.saturating_sub(limit);
        for (repeat, _) in self.repeats.range(..end).rev() {
            if *repeat < first || first == 0 {
                break;
            }
            first -= 1;
        }
        first
    }

    /// How many messages from `first` to before `end` to show to a member who has already seen everything that `after` counts.
    pub(crate) fn count_beyond(&self, first: usize, end: usize, after: &VectorClock) -> usize {
        let mut count = 0;
        for (origin, places) in self.names.iter().zip(&self.by_origin) {
            let seen = usize::try_from(after.get(origin)).unwrap_or(usize::MAX);
            let begin = places.rank(first as u64).max(seen);
            count += places.rank(end as u64).saturating_sub(begin);
        }
        let is_covered = |place: usize| {
            let (origin, count) = self.stamp_at(place);
            after.get(origin) >= count
        };
        // Their own stamps are beyond `after`, but they are not shown: repeats, and messages that the member has seen under another stamp.
        let repeats = self.repeats.range(first..end).filter(|(place, _)| !is_covered(**place));
        let repeated = self.repeated.range(first..end).filter(|(place, same)| {
            !is_covered(**place) && same.iter().any(|place| is_covered(*place))
        });
        count - repeats.count() - repeated.count()
    }
}

fn hash_of_key(key: Option<(&str, &str)>) -> u64 {
    key.map_or(NO_KEY, |(session, message_id)| hash_of(session, message_id))
}

fn hash_of(session: &str, message_id: &str) -> u64 {
    keys::hash_of(session, message_id).max(NO_KEY + 1)
}

#[cfg(test)]
mod tests;
