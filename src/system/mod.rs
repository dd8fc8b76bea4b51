//! What the process needs from the operating system: threads, limits, standard error, text files, and the files of translations.
//!
//! Must not know: sockets, rooms, servers. `allocator.rs` is a module of `main.rs`, because it restarts the program.

pub(crate) mod languages;
pub mod limits;
pub(crate) mod logging;
pub mod open_files;
pub(crate) mod text;
pub mod threads;
