//! A queue of texts, stored in large allocations.
//!
//! ```text
//!   released  [ – – t t t t ]  [ t t t t t ]  [ t t         ]
//!                              └ a piece of about 64 KiB     └ the next one goes here
//! ```
//!
//! Separate allocations for the texts would live long, and another thread would free them: the slowest case for the allocator.

use std::collections::VecDeque;

/// A piece that has reached this length, in bytes, takes no further text.
const PIECE_BYTES: usize = 64 * 1024;

/// Texts that are appended at one end and released at the other.
#[derive(Clone, Debug, Default)]
pub(super) struct Texts {
    pieces: VecDeque<Piece>,
    /// How many texts were ever pushed, and how many of these were released.
    pushed: usize,
    released: usize,
    /// The length of those that are not released, in bytes.
    bytes: usize,
}

#[derive(Clone, Debug, Default)]
struct Piece {
    /// The number of its first text among all that were ever pushed.
    first: usize,
    bytes: Vec<u8>,
    /// The end of each text in `bytes`.
    ends: Vec<usize>,
}

impl Piece {
    fn get(&self, index: usize) -> Option<&[u8]> {
        let start =
            index.checked_sub(1).map_or(Some(0), |before| self.ends.get(before).copied())?;
        self.bytes.get(start..*self.ends.get(index)?)
    }
}

impl Texts {
    /// How many texts there are.
    pub(super) fn len(&self) -> usize {
        self.pushed - self.released
    }

    /// Appends `text`.
    pub(super) fn push(&mut self, text: &[u8]) {
        if self.pieces.back().is_none_or(|piece| piece.bytes.len() >= PIECE_BYTES) {
            // The first piece is small, for rooms with little traffic. Later ones get their full capacity at once.
            let is_first = self.pieces.is_empty();
            let capacity = if is_first { text.len() } else { PIECE_BYTES + text.len() };
            let bytes = Vec::with_capacity(capacity);
            self.pieces.push_back(Piece { first: self.pushed, bytes, ends: Vec::new() });
        }
        if let Some(piece) = self.pieces.back_mut() {
            piece.bytes.extend_from_slice(text);
            piece.ends.push(piece.bytes.len());
            self.pushed += 1;
            self.bytes += text.len();
        }
    }

    /// The text at `index`, counted from the first one that is not released.
    pub(super) fn get(&self, index: usize) -> Option<&[u8]> {
        let index = index + self.released;
        let after = match self.pieces.back() {
            // The fast path: most callers ask for the latest texts.
            Some(last) if last.first <= index => self.pieces.len(),
            _ => self.pieces.partition_point(|piece| piece.first <= index),
        };
        let piece = self.pieces.get(after.checked_sub(1)?)?;
        piece.get(index - piece.first)
    }

    /// Releases the first texts, but at most `count`, until the others have at most `bytes_max` bytes.
    pub(super) fn release(&mut self, count: usize, bytes_max: usize) {
        let end = self.released + count.min(self.len());
        while self.released < end
            && self.bytes > bytes_max
            && let Some(piece) = self.pieces.front()
        {
            self.bytes -= piece.get(self.released - piece.first).map_or(0, <[u8]>::len);
            self.released += 1;
            if piece.first + piece.ends.len() == self.released {
                self.pieces.pop_front();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn they_come_back_as_they_were_until_they_are_released() {
        let text =
            |number: usize| format!("{number:0width$}", width = number * 37 % 5000).into_bytes();
        let mut texts = Texts::default();
        for number in 0..200 {
            texts.push(&text(number));
        }
        assert!(texts.pieces.len() > 3);
        for released in [0, 1, 60, 0, 138, 9] {
            let first = 200 - texts.len() + released.min(texts.len());
            texts.release(released, 0);
            assert_eq!(texts.len(), 200 - first);
            for number in first..200 {
                assert_eq!(texts.get(number - first), Some(&*text(number)));
            }
            assert_eq!(texts.get(200 - first), None);
        }
        assert!(texts.pieces.is_empty());
        texts.push(b"again");
        texts.push(b"later");
        texts.release(2, 5);
        assert_eq!((texts.len(), texts.get(0)), (1, Some(&b"later"[..])));
    }
}
