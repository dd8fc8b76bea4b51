//! Compact columns of numbers for histories of millions of messages. A message costs a few bytes, and no allocation of its own.
//!
//! They are used by [`History`](super::History) (design `ring`).

pub(crate) mod ascending;
pub(crate) mod keys;
