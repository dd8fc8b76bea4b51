//! Holds an upload to the length that was reserved for it.

use std::io::{self, ErrorKind, Read};

/// A source that must have a certain size. Its last read fails if more follows, so a part of a file is never stored as the whole.
pub(super) struct Exactly<R> {
    source: R,
    left: u64,
    /// What was wrong with the request.
    pub(super) fault: Option<String>,
}

impl<R: Read> Exactly<R> {
    pub(super) fn new(source: R, size: u64) -> io::Result<Self> {
        let mut exactly = Self { source, left: size, fault: None };
        exactly.next(&mut []).map(|_| exactly)
    }

    fn next(&mut self, space: &mut [u8]) -> io::Result<usize> {
        let count = self.source.by_ref().take(self.left).read(space)?;
        self.left -= count as u64;
        let differs = if self.left == 0 {
            self.source.read(&mut [0])? > 0
        } else {
            count == 0 && !space.is_empty()
        };
        if differs {
            let reason = "the file does not have the length that was reserved";
            Err(io::Error::new(ErrorKind::InvalidInput, reason))
        } else {
            Ok(count)
        }
    }
}

impl<R: Read> Read for Exactly<R> {
    fn read(&mut self, space: &mut [u8]) -> io::Result<usize> {
        self.next(space).inspect_err(|error| self.fault = Some(error.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_size_is_an_error() {
        let read =
            |size| io::copy(&mut Exactly::new(&b"abc"[..], size)?.take(size), &mut io::sink());
        assert_eq!([0, 2, 3, 4].map(|size| read(size).is_ok()), [false, false, true, false]);
    }
}
