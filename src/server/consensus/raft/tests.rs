//! Tests of [`RaftNode`]s without a server around them.

use super::*;

mod commitment;
mod compaction;
mod simulation;
