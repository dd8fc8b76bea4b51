//! Reads and checks a segment of the log, line by line.

use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;

use super::seal::{LinePlace, Seal};
use super::{files, record};
use crate::domain::checked::MESSAGE_BYTES_LIMIT;
use crate::protocol::Message;

/// The limit on the length of a line, in bytes. Longer data without a newline was not written by a server, and may fill the disk.
pub(super) const LINE_BYTES_MAX: usize = 2 * MESSAGE_BYTES_LIMIT;
/// The size of the reads, in bytes.
const READ_BYTES: usize = 256 * 1024;

/// Where the reading of a segment ended.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum End {
    /// After a complete line, or in an empty segment.
    Whole,
    /// In the middle of the last line.
    Torn {
        /// The length of the unfinished line, in bytes.
        bytes: u64,
    },
    /// At a complete line with a wrong checksum.
    Damaged {
        /// What is wrong with the line.
        reason: String,
    },
    /// At a complete line with the right checksum that this version does not understand: another version of the program wrote it.
    Foreign {
        /// What is not understood.
        reason: String,
        /// The version that can read it, if the line names one.
        needs: Option<String>,
    },
}

/// The valid part of a segment, and why it ended.
#[derive(Debug)]
pub(super) struct Scan {
    /// The number of its records.
    pub(super) records: u64,
    /// The length of these records, in bytes.
    pub(super) good_bytes: u64,
    pub(super) end: End,
}

/// Reads segment `number`, which is at `path`, up to its end or the first invalid line. Passes each message to `take`, with the length of its line in bytes.
pub(super) fn scan(
    path: &Path,
    (number, seal): (u64, &Seal),
    mut take: impl FnMut(Message, u64),
) -> io::Result<Scan> {
    let mut file = BufReader::with_capacity(READ_BYTES, files::read(path)?);
    let mut scan = Scan { records: 0, good_bytes: 0, end: End::Whole };
    let mut line = Vec::new();
    while scan.end == End::Whole {
        line.clear();
        let bytes = file.by_ref().take(LINE_BYTES_MAX as u64).read_until(b'\n', &mut line)? as u64;
        if bytes == 0 {
            break;
        }
        match read(&line, seal, (number, scan.good_bytes)) {
            Ok(message) => {
                scan.records += 1;
                scan.good_bytes += bytes;
                take(message, bytes);
            }
            Err(end) => scan.end = end,
        }
    }
    Ok(scan)
}

/// The message in `line`, or why the reading ends there.
fn read(line: &[u8], seal: &Seal, place: LinePlace) -> Result<Message, End> {
    let Some(line) = line.strip_suffix(b"\n") else {
        return Err(if line.len() < LINE_BYTES_MAX {
            End::Torn { bytes: line.len() as u64 }
        } else {
            End::Damaged { reason: "it is longer than any record".into() }
        });
    };
    record::check(line, seal, place).map_err(|reason| End::Damaged { reason })?;
    record::message(line).map_err(|reason| End::Foreign { reason, needs: record::needs(line) })
}
