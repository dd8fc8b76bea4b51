//! Tests of [`RaftNode`]s without a server around them.

use super::*;
use crate::domain::Term;
use crate::storage::LogIndex;

mod commitment;
mod compaction;
mod simulation;
