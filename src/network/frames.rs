//! Frames for many connections, in one allocation.
//!
//! ```text
//!   Frames  [len|{…}][len|{…}][len|{…}]   built length-prefixed ──▶ one Block for all connections that use this framing
//!                └──── {…}\n {…}\n {…}\n   built when the first connection needs lines ──▶ one Block for those
//! ```
//!
//! A busy step sends hundreds of messages to the same members. One allocation for each message would cost more than filling it.

use std::sync::Arc;

use super::budget::{Budget, Share};
use super::framing::{Framing, PREFIX_BYTES};
use super::translator::notice_in;
use crate::protocol::{Event, Message};

/// A list of JSON objects, each to be sent as a frame.
#[derive(Debug, Default)]
pub struct Frames {
    prefixed: Block,
}

/// Consecutive frames as they are sent. All connections that they wait for share the block.
#[derive(Debug, Default)]
pub struct Block {
    /// The bytes of all frames.
    pub bytes: Vec<u8>,
    /// Where each frame ends in `bytes`.
    pub ends: Vec<usize>,
    /// Its part of the clients' memory budget, until every connection has sent it.
    share: Option<Share>,
}

/// [`Frames`] in each framing that a connection needs.
#[derive(Debug)]
pub(crate) struct Blocks {
    prefixed: Arc<Block>,
    lines: Option<Arc<Block>>,
    web_socket: Option<Arc<Block>>,
    /// For clients of other protocols: the decoded frames, and their lines by variant.
    notices: Option<Arc<[Message<Event>]>>,
    converted: Vec<(u32, Arc<Block>)>,
    budget: Option<Arc<Budget>>,
}

impl Frames {
    /// An empty list with room for `count` frames of `bytes` bytes each.
    pub fn with_capacity(count: usize, bytes: usize) -> Self {
        let bytes = Vec::with_capacity(count * (PREFIX_BYTES + bytes));
        Self { prefixed: Block { bytes, ends: Vec::with_capacity(count), share: None } }
    }

    /// A list with only `frame`.
    pub(crate) fn of_one(frame: &[u8]) -> Self {
        let mut frames = Self::with_capacity(1, frame.len());
        frames.push(|out| out.extend_from_slice(frame));
        frames
    }

    /// Appends one frame: `write` appends its JSON object to the buffer.
    pub fn push(&mut self, write: impl FnOnce(&mut Vec<u8>)) {
        let Block { bytes, ends, .. } = &mut self.prefixed;
        let start = bytes.len();
        bytes.extend_from_slice(&[0; PREFIX_BYTES]);
        write(bytes);
        let length = Framing::prefix(bytes.len() - start - PREFIX_BYTES);
        bytes[start..start + PREFIX_BYTES].copy_from_slice(&length);
        ends.push(bytes.len());
    }

    /// A copy, for other receivers.
    pub(crate) fn copy(&self) -> Self {
        let Block { bytes, ends, .. } = &self.prefixed;
        Self { prefixed: Block { bytes: bytes.clone(), ends: ends.clone(), share: None } }
    }

    /// How many there are.
    pub fn len(&self) -> usize {
        self.prefixed.ends.len()
    }

    /// Whether there is none.
    pub fn is_empty(&self) -> bool {
        self.prefixed.ends.is_empty()
    }

    /// Their JSON objects.
    pub fn iter(&self) -> impl Iterator<Item = &[u8]> {
        self.prefixed.bodies()
    }
}

impl Block {
    /// From now on the block counts against `budget`.
    pub(super) fn count(&mut self, budget: &Arc<Budget>) {
        // A pong has two bytes, but its block has many more.
        self.share = Some(Share::new(budget, self.bytes.len().max(2 * size_of::<Self>())));
    }

    /// The block for several queues, counted in `budget` if there is one.
    fn shared(mut self, budget: Option<&Arc<Budget>>) -> Arc<Self> {
        if let Some(budget) = budget {
            self.count(budget);
        }
        self.into()
    }

    /// A block of one frame, which is whole in `bytes`.
    pub(super) fn of_one(bytes: Vec<u8>) -> Self {
        Self { ends: vec![bytes.len()], bytes, share: None }
    }

    /// The same frames in `framing`, if these are length-prefixed.
    fn reframed(&self, framing: Framing) -> Self {
        let mut block = Self {
            bytes: Vec::with_capacity(self.bytes.len()),
            ends: Vec::with_capacity(self.ends.len()),
            share: None,
        };
        for body in self.bodies() {
            framing.put(body, &mut block.bytes);
            block.ends.push(block.bytes.len());
        }
        block
    }

    /// The frames as they are sent.
    pub fn frames(&self) -> impl Iterator<Item = &[u8]> {
        let starts = std::iter::once(0).chain(self.ends.iter().copied());
        starts.zip(&self.ends).map(|(start, end)| &self.bytes[start..*end])
    }

    /// The body of each frame, if they are length-prefixed.
    fn bodies(&self) -> impl Iterator<Item = &[u8]> {
        self.frames().map(|frame| &frame[PREFIX_BYTES..])
    }
}

impl Blocks {
    /// The blocks of `frames`.
    pub(crate) fn of(frames: Frames) -> Self {
        Self {
            prefixed: frames.prefixed.into(),
            lines: None,
            web_socket: None,
            notices: None,
            converted: Vec::new(),
            budget: None,
        }
    }

    /// The blocks of `frames`, which count against `budget` while they are in memory.
    pub(crate) fn counted(mut frames: Frames, budget: &Arc<Budget>) -> Self {
        frames.prefixed.count(budget);
        Self { budget: Some(Arc::clone(budget)), ..Self::of(frames) }
    }

    /// The body of each frame.
    pub(crate) fn bodies(&self) -> impl Iterator<Item = &[u8]> {
        self.prefixed.bodies()
    }

    /// The notices in the frames. They are decoded once for all connections.
    pub(crate) fn notices(&mut self) -> Arc<[Message<Event>]> {
        let decode = || self.prefixed.bodies().filter_map(notice_in).collect();
        Arc::clone(self.notices.get_or_insert_with(decode))
    }

    /// The block of what `convert` makes of each of the [`notices`](Self::notices). It is the same for all connections of one `variant`.
    pub(crate) fn converted(
        &mut self,
        variant: u32,
        convert: impl Fn(&Message<Event>) -> Vec<u8>,
    ) -> Arc<Block> {
        if let Some((_, block)) = self.converted.iter().find(|(known, _)| *known == variant) {
            return Arc::clone(block);
        }
        let mut block = Block::default();
        for notice in self.notices().iter() {
            block.bytes.extend(convert(notice));
            block.ends.push(block.bytes.len());
        }
        let block = block.shared(self.budget.as_ref());
        self.converted.push((variant, Arc::clone(&block)));
        block
    }

    /// The block with all frames in `framing`.
    pub(crate) fn framed(&mut self, framing: Framing) -> &Arc<Block> {
        let reframed = match framing {
            Framing::LengthPrefixed => return &self.prefixed,
            Framing::Lines => &mut self.lines,
            Framing::WebSocket | Framing::BinaryWebSocket => &mut self.web_socket,
        };
        reframed.get_or_insert_with(|| self.prefixed.reframed(framing).shared(self.budget.as_ref()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_framings_hold_the_same_frames() {
        let bodies: [&[u8]; 3] = [b"{\"a\":1}", b"{}", b"{\"b\":\n2}"];
        let mut frames = Frames::with_capacity(1, 2);
        assert!(frames.is_empty());
        for body in bodies {
            frames.push(|out| out.extend_from_slice(body));
        }
        assert!(frames.len() == 3 && frames.iter().eq(bodies));
        let mut blocks = Blocks::of(frames);
        assert!(blocks.bodies().eq(bodies));
        for framing in [Framing::Lines, Framing::LengthPrefixed, Framing::WebSocket] {
            let (mut bytes, mut ends) = (Vec::new(), Vec::new());
            for body in bodies {
                framing.put(body, &mut bytes);
                ends.push(bytes.len());
            }
            let block = blocks.framed(framing);
            assert_eq!((&block.bytes, &block.ends), (&bytes, &ends));
            assert!(Arc::ptr_eq(&block.clone(), blocks.framed(framing)), "made once");
        }
    }
}
