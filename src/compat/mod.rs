//! The types, functions and paths of earlier releases that the program itself no longer uses.
//!
//! Programs build released structs from all their fields, and match on all variants of released enums. So these cannot grow. The program
//! works with types of its own, and this module converts where a released function is called. Other modules only re-export its items at
//! their released paths. `tests/releases/` uses all of them.

pub(crate) mod client;
pub(crate) mod commands;
#[cfg(feature = "replicated-log")]
pub(crate) mod effect;
pub(crate) mod events;
pub mod guide;
pub(crate) mod message;
pub(crate) mod options;
pub(crate) mod paths;
pub(crate) mod queries;
pub(crate) mod settings;
pub(crate) mod status;
