//! Reads old records while the log is being written, for a follower that lags far behind.
//!
//! ```text
//!   node ── request_records(7, [13000, 13004]) ──▶ queue ──▶ log-reader ──▶ ReadRecords { 7, records } ──▶ node
//!                                                     places: segment 3 at 12300, skip 700 lines
//! ```
//!
//! The reader has its own thread and its own open files, so neither the node nor the writer waits for it. It reads only
//! the records in [`Places`](super::places), which are durable. If the writer removes a segment that the reader has
//! open, it stays readable. If the reader has not opened it yet, the answer lacks the records in it.
//!
//! The same thread serialises snapshots and passes them to the writer: no ACK waits for this thread.
//!
//! If a line was valid at the start and is damaged now, or the disk cannot be read, the node ends. The next start finds
//! the damage and handles it.

use std::fs::File;
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Seek, SeekFrom};
use std::path::Path;

use crossbeam_channel::{Receiver, select};

use super::places::Place;
use super::scan::LINE_BYTES_MAX;
use super::seal::Seal;
use super::{FileLog, LogEvent, LogIndex, MakeSnapshot, Storage, files, record, segment};
use crate::protocol::Message;

/// A request to the reader.
pub(super) enum Request {
    /// See [`Storage::request_records`].
    Records { token: u64, records: Vec<LogIndex>, bytes_max: usize },
    /// See [`Storage::make_snapshot`].
    Make(u64, MakeSnapshot),
}

impl FileLog {
    /// The body of the thread `log-reader`: handles the requests and reports to `on_event`, until `stop` is signalled
    /// (see [`Threads::stopped`](crate::system::threads::Threads::stopped)). An error is final, and the server must stop.
    pub(crate) fn run_reader(
        &self,
        stop: &Receiver<()>,
        mut on_event: impl FnMut(LogEvent),
    ) -> io::Result<()> {
        loop {
            select! {
                recv(stop) -> _ => return Ok(()),
                recv(self.requests.1) -> request => match request {
                    Ok(Request::Records { token, records, bytes_max }) => {
                        let records = self.pick(&records, bytes_max)?;
                        on_event(LogEvent::ReadRecords { token, records });
                    }
                    Ok(Request::Make(seq, make)) => {
                        self.save_snapshot(seq, make());
                        self.wake();
                    }
                    Err(_) => return Ok(()),
                },
            }
        }
    }

    /// Reads these `records`, which ascend, as far as they fit.
    fn pick(&self, records: &[LogIndex], bytes_max: usize) -> io::Result<Vec<(LogIndex, Message)>> {
        let mut found: Vec<(LogIndex, Message)> = Vec::new();
        let mut bytes_left = bytes_max;
        let mut picker: Option<Picker> = None;
        for index in records.iter().copied() {
            let Some(place) = self.find(index) else { continue };
            let path = self.folder.join(segment::file_name(place.segment));
            let fault = |error| segment::explain("read", &path, &error);
            if !picker.as_ref().is_some_and(|picker| picker.is_near(&place, index)) {
                match Picker::open(&path, &place) {
                    // Removed after it was found.
                    Err(error)
                        if error.kind() == ErrorKind::NotFound
                            && self.find(index) != Some(place) =>
                    {
                        continue;
                    }
                    opened => picker = Some(opened.map_err(fault)?),
                }
            }
            let Some(picker) = &mut picker else { continue };
            let (message, bytes) = picker.read(index, &self.options.seal).map_err(fault)?;
            if bytes > bytes_left && !found.is_empty() {
                break;
            }
            bytes_left = bytes_left.saturating_sub(bytes);
            found.push((index, message));
        }
        Ok(found)
    }

    fn find(&self, index: LogIndex) -> Option<Place> {
        self.places.lock().find(index)
    }
}

/// An open segment from which single records are read, in ascending order.
struct Picker {
    file: BufReader<File>,
    segment: u64,
    /// The index of the next line.
    next: LogIndex,
    /// The number of bytes before it.
    offset: u64,
    line: Vec<u8>,
}

impl Picker {
    /// Opens the segment at `path` at the given place.
    fn open(path: &Path, place: &Place) -> io::Result<Self> {
        let mut file = files::read(path)?;
        file.seek(SeekFrom::Start(place.offset))?;
        let file = BufReader::with_capacity(256 * 1024, file);
        let Place { index: next, segment, offset } = *place;
        Ok(Self { file, segment, next, offset, line: Vec::new() })
    }

    /// Whether reading on from here is the best way to the record `index`, which follows `place`.
    fn is_near(&self, place: &Place, index: LogIndex) -> bool {
        self.segment == place.segment && (place.index..=index).contains(&self.next)
    }

    /// Reads the record `index`, and returns the length of its line. The lines before it are checked, too: after a changed newline,
    /// another record would pass for this one.
    fn read(&mut self, index: LogIndex, seal: &Seal) -> io::Result<(Message, usize)> {
        let damaged =
            |reason| io::Error::new(ErrorKind::InvalidData, format!("a line is damaged: {reason}"));
        loop {
            self.line.clear();
            self.file.by_ref().take(LINE_BYTES_MAX as u64).read_until(b'\n', &mut self.line)?;
            let text = self.line.strip_suffix(b"\n").unwrap_or(&self.line);
            record::check(text, seal, (self.segment, self.offset)).map_err(damaged)?;
            self.offset += self.line.len() as u64;
            self.next += 1;
            if self.next > index {
                return Ok((record::message(text).map_err(damaged)?, self.line.len()));
            }
        }
    }
}

#[cfg(test)]
mod tests;
