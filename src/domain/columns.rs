//! Compact columns of numbers for histories of millions of messages. A message costs a few bytes, and no allocation of its own.
//!
//! They are used by the `History` of a room in the design `ring`.

pub(crate) mod ascending;
pub(crate) mod keys;
