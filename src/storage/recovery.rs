//! Recovers a log after a crash, and handles damage.
//!
//! ```text
//!   {"crc":…}\n {"crc":…}\n {"crc":…}\n {"cr        a torn tail: cut off, it was never acknowledged
//!   {"crc":…}\n {"cXc":…}\n {"crc":…}\n             damage: refused, or repaired
//!   └ kept ───┘└ set aside, later segments too ┘
//! ```
//!
//! Only the last line of the last segment may lack its newline. A crash during a write leaves such a line, and it was
//! never reported as durable. Any other invalid line is damage. Other servers may rely on it because it was reported as
//! durable, so nothing is dropped silently. The start fails until an operator requests the repair, or the design has
//! requested it in advance because it can do without the lost records: see [`OnDamage`].
//!
//! A line with the right checksum and unknown contents is not damage: a later version wrote it. The start fails, and
//! nothing is changed.
//!
//! A disk that cannot be read is not damage: reading may succeed the next time, or on another machine. The start fails,
//! and nothing is set aside.
//!
//! The repair keeps the records before the damage. A log is written in the order of delivery, so each prefix of it is
//! causally closed. The records after the damage are not, so all of them are set aside. If a crash interrupts the
//! repair, the log still contains the damage, or ends where the damage was. It never has a gap that looks valid.
//!
//! A start removes no segments. A running server that has found the rest sufficient removes the unneeded ones later.
//!
//! Leaves out: a disk that after a power failure keeps the end of an unsynced write, but not its beginning. That looks
//! like damage and is treated as such, although these records were never acknowledged.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use super::places::Places;
use super::scan::{End, scan};
use super::seal::Seal;
use super::{LogOptions, files, segment};
use crate::domain::checked::NUMBER_MAX;
use crate::error::StartError;
use crate::protocol::Message;

/// The greatest number of a first segment. It leaves room for the numbers of all later ones.
const FIRST_MAX: u64 = NUMBER_MAX / 2;

/// How to handle a damaged log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnDamage {
    /// The start fails: [`StartError::DamagedLog`] names the file, the line and `--repair`. Nothing is changed.
    Refuse,
    /// Keep the records before the damage, and set the rest aside. The server must then count as wiped; see
    /// [`DataFolder::open_log`](super::DataFolder::open_log).
    SetAside,
    /// The same for a server that has all votes of its cluster. It keeps its disk id, since no other server could
    /// return the lost records.
    GoOnWithout,
}

/// What the recovery has found.
#[derive(Debug, Default)]
pub(super) struct Recovered {
    /// The number of records that were read.
    pub(super) records: u64,
    /// Their positions.
    pub(super) places: Places,
    /// The number of the segment to append to.
    pub(super) tail: u64,
    /// The valid part and the rest of that segment, in bytes, if its last line is unfinished.
    torn: Option<(u64, u64)>,
}

/// Damage in a log.
struct Damage {
    /// The number of the segment.
    number: u64,
    /// The length of the valid part before the damage, in bytes; `None` if the file is missing.
    good_bytes: Option<u64>,
    line: u64,
    reason: String,
}

/// Reads the log in `folder`, passes its records to `take` in order, and cuts off a torn tail. Damage is an error, or is
/// repaired if `on_damage` says so.
pub(super) fn recover(
    folder: &Path,
    on_damage: OnDamage,
    options: &LogOptions,
    take: &mut dyn FnMut(Message),
) -> Result<Recovered, StartError> {
    let (recovered, damage) = read(folder, options, take)?;
    if let Some((first, damage)) = damage {
        settle(folder, &damage, on_damage, first)?;
    } else if let Some((good_bytes, bytes)) = recovered.torn {
        let path = folder.join(segment::file_name(recovered.tail));
        cut(&path, good_bytes).map_err(|error| unusable(&path, "cut", error))?;
        log::warn!("{}: cut off {bytes} bytes of an unfinished last line", path.display());
    }
    Ok(recovered)
}

/// Like [`recover`], but changes nothing, so a server may use the log. Damage is an error.
pub(super) fn check(
    folder: &Path,
    options: &LogOptions,
    take: &mut dyn FnMut(Message),
) -> Result<(), StartError> {
    let (_, damage) = read(folder, options, take)?;
    let refuse = |(first, damage)| settle(folder, &damage, OnDamage::Refuse, first);
    damage.map_or(Ok(()), refuse)
}

/// Reads the log in `folder` up to its end or the first damage, which it returns with the number of the first segment.
fn read(
    folder: &Path,
    options: &LogOptions,
    take: &mut dyn FnMut(Message),
) -> Result<(Recovered, Option<(u64, Damage)>), StartError> {
    let found = Found::look(folder, options.forgets);
    let found = found.map_err(|error| unusable(folder, "list", error))?;
    if found.first > FIRST_MAX {
        let problem = "no server has written a file with such a number; set this data folder aside, and start with an empty one";
        let path = folder.join(segment::first_name(found.first));
        return Err(StartError::Data { path, problem: problem.into(), source: None });
    }
    let mut recovered = Recovered { tail: found.first, ..Recovered::default() };
    let damage = take_segments(folder, (&found, &options.seal), &mut recovered, take)?;
    Ok((recovered, damage.map(|damage| (found.first, damage))))
}

/// The first segment of the log in `folder`. Files of earlier segments are not part of the log, and nothing checks them.
pub(super) fn first(folder: &Path, forgets: bool) -> io::Result<u64> {
    Found::look(folder, forgets).map(|found| found.first)
}

/// The files of a log.
struct Found {
    /// The number of the first segment.
    first: u64,
    /// The highest segment that a `.first` file names; 0 without such a file. The log went at least that far.
    reached: u64,
    /// The numbers of the existing segments, from the first on.
    numbers: Vec<u64>,
    /// The least length of some segments, in bytes.
    lengths: BTreeMap<u64, u64>,
}

impl Found {
    fn look(folder: &Path, forgets: bool) -> io::Result<Self> {
        let mut begins = if forgets { segment::list_firsts(folder)? } else { Vec::new() };
        let reached = begins.last().copied().unwrap_or(0);
        begins.retain(|begin| *begin > 1);
        begins.insert(0, 1);
        let mut numbers = segment::list(folder)?;
        let first = first_segment(&numbers, &begins);
        numbers.retain(|number| *number >= first);
        let lengths = segment::list_lengths(folder)?.into_iter().collect();
        Ok(Self { first, reached, numbers, lengths })
    }

    /// Whether segment `number` is the last one of the log.
    fn is_last(&self, number: u64) -> bool {
        self.numbers.last() == Some(&number) && self.reached <= number
    }

    /// The least length of segment `number`, in bytes. A segment before another one has at least one record.
    fn least(&self, number: u64) -> u64 {
        let said = self.lengths.get(&number).copied().unwrap_or(0);
        said.max(u64::from(!self.is_last(number)))
    }
}

/// The first segment of the log. `begins` are the numbers in the `.first` files, in ascending order.
///
/// An earlier one counts if no later segment is missing: then nothing was removed yet, or the later file is a stray one.
fn first_segment(numbers: &[u64], begins: &[u64]) -> u64 {
    let place = |begin: &u64| numbers.binary_search(begin).ok().map(|at| (*begin, at as u64));
    let there: Vec<(u64, u64)> = begins.iter().filter_map(place).collect();
    let Some((last, last_at)) = there.last().copied() else {
        return begins.last().copied().unwrap_or(1);
    };
    let whole = there.iter().find(|(begin, at)| last - begin == last_at - at);
    whole.map_or(last, |(begin, _)| *begin)
}

/// Reads the segments, up to the end of the log or the first damage, which it returns.
fn take_segments(
    folder: &Path,
    (found, seal): (&Found, &Seal),
    recovered: &mut Recovered,
    take: &mut dyn FnMut(Message),
) -> Result<Option<Damage>, StartError> {
    let (first, numbers) = (found.first, &found.numbers);
    let lacks_end = numbers.last().copied().unwrap_or(0) < found.reached;
    let expected = numbers.iter().copied().chain(lacks_end.then_some(0));
    for (number, here) in (first..).zip(expected) {
        let path = folder.join(segment::file_name(number));
        if here != number {
            let reason = match here {
                0 => format!(
                    "the file is missing, but {} shows that the log continued",
                    segment::first_name(found.reached)
                ),
                _ => "the file is missing".into(),
            };
            return Ok(Some(Damage { number, good_bytes: None, line: 1, reason }));
        }
        recovered.tail = number;
        recovered.places.extend(number, recovered.records, 0);
        let taken = scan(&path, (number, seal), |message, bytes| {
            recovered.records += 1;
            recovered.places.extend(number, recovered.records, bytes);
            take(message);
        })
        .map_err(|error| unusable(&path, "read", error))?;
        let reason = match taken.end {
            End::Torn { .. } if !found.is_last(number) => {
                "it has no end, and a later segment follows".into()
            }
            End::Whole | End::Torn { .. } if taken.good_bytes < found.least(number) => format!(
                "its end is missing: it has {} bytes, and had {} or more",
                taken.good_bytes,
                found.least(number)
            ),
            End::Whole => continue,
            End::Torn { bytes } => {
                recovered.torn = Some((taken.good_bytes, bytes));
                continue;
            }
            End::Damaged { reason } => reason,
            End::Foreign { reason, needs } => {
                let line = taken.records + 1;
                return Err(StartError::LaterVersion { path, line, reason, needs });
            }
        };
        let line = taken.records + 1;
        return Ok(Some(Damage { number, good_bytes: Some(taken.good_bytes), line, reason }));
    }
    Ok(None)
}

/// Repairs the `damage` of a log that begins with segment `first`, or fails, as `on_damage` says.
fn settle(
    folder: &Path,
    damage: &Damage,
    on_damage: OnDamage,
    first: u64,
) -> Result<(), StartError> {
    let path = folder.join(segment::file_name(damage.number));
    let (line, reason) = (damage.line, damage.reason.clone());
    if on_damage == OnDamage::Refuse {
        return Err(StartError::DamagedLog { path, line, reason });
    }
    let aside = set_aside(folder, damage, first);
    let aside = aside.map_err(|error| unusable(&path, "set aside", error))?;
    log::warn!("repaired the log: {} line {line}: {reason}", path.display());
    for aside in aside {
        log::warn!("set aside {}", aside.display());
    }
    Ok(())
}

/// Sets aside the damaged segment and all later ones, and rewrites the valid part of the damaged one. The log begins with segment `first`.
///
/// The damaged file is replaced last, so that after a crash the next start still finds the damage. Each step is durable before the next
/// one, and a file gets its new name before it loses the old one.
fn set_aside(folder: &Path, damage: &Damage, first: u64) -> io::Result<Vec<PathBuf>> {
    // If the first segment is missing, also set aside earlier segments: otherwise they would be removed one day.
    let all = damage.number == first && damage.good_bytes.is_none();
    let numbers = segment::list(folder)?.into_iter();
    let later = numbers.filter(|number| all || *number > damage.number);
    let later: Vec<PathBuf> = later.map(|number| folder.join(segment::file_name(number))).collect();
    let mut aside = Vec::new();
    for path in &later {
        aside.push(segment::link_aside(path)?);
    }
    segment::sync_folder(folder)?;
    for path in &later {
        fs::remove_file(path)?;
    }
    let lengths = segment::list_lengths(folder)?.into_iter();
    for (number, bytes) in lengths.filter(|(number, _)| *number >= damage.number) {
        fs::remove_file(folder.join(segment::length_name(number, bytes)))?;
    }
    let begins = segment::list_firsts(folder)?.into_iter();
    for begin in begins.filter(|begin| *begin > first && *begin >= damage.number) {
        fs::remove_file(folder.join(segment::first_name(begin)))?;
    }
    segment::sync_folder(folder)?;
    if let Some(good_bytes) = damage.good_bytes {
        let path = folder.join(segment::file_name(damage.number));
        let anew = path.with_extension("repaired");
        let mut file = files::create_successor(&anew, &path)?;
        io::copy(&mut files::read(&path)?.take(good_bytes), &mut file)?;
        file.sync_all()?;
        aside.insert(0, segment::link_aside(&path)?);
        segment::sync_folder(folder)?;
        // Replaced in one step, so that the valid part always exists under this name.
        fs::rename(&anew, &path)?;
        segment::sync_folder(folder)?;
    }
    Ok(aside)
}

/// Truncates the file at `path` to `bytes` bytes, durably.
fn cut(path: &Path, bytes: u64) -> io::Result<()> {
    let file = files::change(path)?;
    file.set_len(bytes)?;
    file.sync_all()
}

/// Whether there is something at `path`. Unlike [`Path::exists`], it does not take an error of the system for a no.
pub(super) fn exists(path: &Path) -> Result<bool, StartError> {
    path.try_exists().map_err(|error| unusable(path, "look for", error))
}

/// The error for a log that cannot be used, because `tried` failed at `path`.
pub(super) fn unusable(path: &Path, tried: &str, source: io::Error) -> StartError {
    let problem = format!(
        "cannot {tried} it; check its owner, its permissions and the disk; if they are fine, set this data folder aside, and start with an empty one"
    );
    StartError::Data { path: path.into(), problem, source: Some(source) }
}

#[cfg(test)]
mod tests;
