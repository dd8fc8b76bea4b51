//! The queue of one connection: some of its bytes are shared with other connections.
//!
//! ```text
//!    pieces   [Shared block][Own 2 frames][Shared block][Own 1 frame]     sent in this order
//!                   │             │              │            │
//!                   ▼             └──────┬───────┼────────────┘
//!             one copy for all     own: [ACK][ACK][ACK]
//!             members of a room
//! ```
//!
//! A message to a hundred members is framed once, and each of their queues holds a reference. A frame for one
//! connection alone, such as an ACK, is copied into the queue's own buffer, which is kept only while it is small. So
//! a quiet connection holds no memory that a burst has needed.
//!
//! The queue knows where frames end, so that closing a connection never cuts a frame.

use std::collections::VecDeque;
use std::io::{self, ErrorKind, IoSlice};
use std::mem;
use std::net::TcpStream;
use std::sync::Arc;

use socket2::SockRef;

use super::frames::Block;
use super::framing::Framing;
use super::tls::TlsSession;

/// The most pieces in one system call. A busy member of a busy room has about ten waiting.
pub(super) const SLICES_MAX: usize = 32;

/// The flag that makes one `send` non-blocking. `set_nonblocking` would affect the reader of the socket too.
pub(super) const MSG_DONTWAIT: i32 = if cfg!(any(target_os = "linux", target_os = "android")) {
    0x40
} else if cfg!(target_vendor = "apple") {
    // With `MSG_NBIO` of XNU's `sys/socket.h`: without it, a `send` waits for room in a full buffer.
    0x80 | 0x2_0000
} else {
    0x80
};

/// An own buffer larger than this is freed as soon as it is empty, in bytes. An ACK or a HEARTBEAT fits.
const IDLE_BYTES_MAX: usize = 256;

/// A list with a capacity of more entries than this is freed as soon as it is empty.
const IDLE_ENTRIES_MAX: usize = 8;

/// Consecutive whole frames. Only the first frame of the queue may be partly sent.
#[derive(Debug)]
enum Piece {
    /// A block that other connections share.
    Shared(Arc<Block>),
    /// This many bytes, the next ones of the own buffer.
    Own(usize),
}

/// The frames that wait for one connection, in order.
#[derive(Debug, Default)]
pub(super) struct SendQueue {
    pieces: VecDeque<Piece>,
    /// How many bytes of the first piece are sent, if it is a shared one.
    shared_head: usize,
    /// The bytes of all own pieces are `own[own_head..]`; those before are sent.
    own: Vec<u8>,
    own_head: usize,
    /// Where each frame in `own` ends, for frames that end after `own_head`.
    own_ends: VecDeque<usize>,
    /// The size of all pieces, in bytes.
    bytes: usize,
    /// Whether a part of the first frame is sent.
    mid_frame: bool,
}

impl SendQueue {
    /// The number of bytes that wait.
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// The memory that the queue uses for this connection alone, in bytes.
    pub(super) fn own_bytes(&self) -> usize {
        self.own.len()
    }

    /// Appends a copy of `frame`.
    pub(super) fn push(&mut self, frame: &[u8], framing: Framing) {
        let start = self.own.len();
        framing.put(frame, &mut self.own);
        let count = self.own.len() - start;
        self.own_ends.push_back(self.own.len());
        self.bytes += count;
        match self.pieces.back_mut() {
            Some(Piece::Own(bytes)) => *bytes += count,
            _ => self.pieces.push_back(Piece::Own(count)),
        }
    }

    /// Appends all frames of `block` without copying them.
    pub(super) fn push_block(&mut self, block: &Arc<Block>) {
        self.bytes += block.bytes.len();
        self.pieces.push_back(Piece::Shared(Arc::clone(block)));
    }

    /// Appends `later`, of which nothing may be sent yet.
    pub(super) fn append(&mut self, mut later: Self) {
        let start = self.own.len();
        self.own.append(&mut later.own);
        self.own_ends.extend(later.own_ends.iter().map(|end| start + end));
        self.pieces.append(&mut later.pieces);
        self.bytes += later.bytes;
    }

    /// Sends what `socket` takes at once, through `tls` if there is one. True when everything is sent.
    pub(super) fn send(
        &mut self,
        socket: &TcpStream,
        tls: Option<&TlsSession>,
    ) -> io::Result<bool> {
        if let Some(tls) = tls {
            return self.send_encrypted(socket, tls);
        }
        while self.bytes > 0 {
            let mut slices = [IoSlice::new(&[]); SLICES_MAX];
            let count = self.slices(&mut slices);
            let socket = SockRef::from(socket);
            match socket.send_vectored_with_flags(&slices[..count], MSG_DONTWAIT) {
                Ok(0) => return Err(ErrorKind::WriteZero.into()),
                Ok(count) => self.advance(count),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    self.compact();
                    return Ok(false);
                }
                Err(error) => return Err(error),
            }
        }
        Ok(true)
    }

    /// Frames are encrypted only when `socket` has taken the records before them. So a slow reader's frames stay in the
    /// blocks that it shares with others, and most of them can still be dropped.
    fn send_encrypted(&mut self, socket: &TcpStream, tls: &TlsSession) -> io::Result<bool> {
        while tls.send_records(socket)? {
            if self.bytes == 0 {
                return Ok(true);
            }
            let mut slices = [IoSlice::new(&[]); SLICES_MAX];
            let count = self.slices(&mut slices);
            let encrypted = tls.encrypt(&slices[..count])?;
            self.advance(encrypted);
        }
        self.compact();
        Ok(false)
    }

    /// Puts the first pieces into `slices`, in order. Returns their number.
    pub(super) fn slices<'a>(&'a self, slices: &mut [IoSlice<'a>; SLICES_MAX]) -> usize {
        let mut shared_head = self.shared_head;
        let mut own_head = self.own_head;
        for (slice, piece) in slices.iter_mut().zip(&self.pieces) {
            let bytes = match piece {
                // Only the first piece can be partly sent.
                Piece::Shared(block) => &block.bytes[mem::take(&mut shared_head)..],
                Piece::Own(bytes) => {
                    let start = own_head;
                    own_head += bytes;
                    &self.own[start..own_head]
                }
            };
            *slice = IoSlice::new(bytes);
        }
        self.pieces.len().min(SLICES_MAX)
    }

    /// Removes the first `count` bytes, which are sent.
    pub(super) fn advance(&mut self, mut count: usize) {
        if count >= self.bytes {
            return self.clear();
        }
        self.bytes -= count;
        while count > 0 {
            let Some(piece) = self.pieces.front_mut() else { break };
            let (taken, is_empty) = match piece {
                Piece::Shared(block) => {
                    let taken = count.min(block.bytes.len() - self.shared_head);
                    self.shared_head += taken;
                    self.mid_frame = block.ends.binary_search(&self.shared_head).is_err();
                    (taken, self.shared_head == block.bytes.len())
                }
                Piece::Own(bytes) => {
                    let taken = count.min(*bytes);
                    *bytes -= taken;
                    let is_empty = *bytes == 0;
                    self.advance_own(taken);
                    (taken, is_empty)
                }
            };
            if is_empty {
                self.pieces.pop_front();
                self.shared_head = 0;
            }
            count -= taken;
        }
    }

    fn advance_own(&mut self, count: usize) {
        self.own_head += count;
        // If a frame ends exactly here, the next one has not begun.
        let mut last_end = None;
        while self.own_ends.front().is_some_and(|end| *end <= self.own_head) {
            last_end = self.own_ends.pop_front();
        }
        self.mid_frame = last_end != Some(self.own_head);
    }

    /// Moves whole frames of about `bytes_max` bytes into `chunk`, but at least one. Of a partly sent frame it moves the rest.
    pub(super) fn take_frames(&mut self, chunk: &mut Vec<u8>, bytes_max: usize) {
        while let Some((frames, rest)) = self.first_frames(bytes_max.saturating_sub(chunk.len())) {
            if !chunk.is_empty() && chunk.len() + frames > bytes_max {
                break;
            }
            chunk.extend_from_slice(&rest[..frames]);
            self.advance(frames);
        }
        self.compact();
    }

    /// The size of the whole frames at the beginning of the first piece that fit `bytes_max`, or of its first frame if
    /// none fits; and the piece.
    fn first_frames(&self, bytes_max: usize) -> Option<(usize, &[u8])> {
        match self.pieces.front()? {
            Piece::Shared(block) => {
                let head = self.shared_head;
                let first = block.ends.partition_point(|end| *end <= head);
                let fitting = block.ends.partition_point(|end| *end <= head + bytes_max);
                let end = block.ends.get(first.max(fitting.saturating_sub(1)))?;
                Some((end - head, &block.bytes[head..]))
            }
            Piece::Own(bytes) => {
                let limit = self.own_head + bytes_max.min(*bytes);
                let fitting = self.own_ends.partition_point(|end| *end <= limit);
                let end = self.own_ends.get(fitting.saturating_sub(1))?;
                Some((end - self.own_head, &self.own[self.own_head..]))
            }
        }
    }

    /// Removes sent bytes from the own buffer once they are half of it, so that each byte is moved at most once on
    /// average.
    pub(super) fn compact(&mut self) {
        if self.own_head > self.own.len() / 2 {
            let head = mem::take(&mut self.own_head);
            self.own.drain(..head);
            self.own_ends.iter_mut().for_each(|end| *end -= head);
            self.own.shrink_to(2 * self.own.len());
        }
    }

    /// Drops all frames except one that is partly sent.
    pub(super) fn cut(&mut self) {
        let rest = match self.first_frames(0) {
            Some((frame, rest)) if self.mid_frame => rest[..frame].to_vec(),
            _ => Vec::new(),
        };
        self.clear();
        if !rest.is_empty() {
            self.mid_frame = true;
            self.bytes = rest.len();
            self.pieces.push_back(Piece::Own(rest.len()));
            self.own_ends.push_back(rest.len());
            self.own = rest;
        }
    }

    /// Drops everything, and frees large buffers.
    pub(super) fn clear(&mut self) {
        self.pieces.clear();
        self.own.clear();
        self.own_ends.clear();
        (self.shared_head, self.own_head, self.bytes, self.mid_frame) = (0, 0, 0, false);
        if self.pieces.capacity() > IDLE_ENTRIES_MAX {
            self.pieces = VecDeque::new();
        }
        if self.own.capacity() > IDLE_BYTES_MAX {
            self.own = Vec::new();
        }
        if self.own_ends.capacity() > IDLE_ENTRIES_MAX {
            self.own_ends = VecDeque::new();
        }
    }

    /// The capacity in bytes and in entries.
    #[cfg(test)]
    pub(super) fn capacities(&self) -> (usize, usize) {
        (self.own.capacity(), self.pieces.capacity().max(self.own_ends.capacity()))
    }
}

#[cfg(test)]
mod tests;
