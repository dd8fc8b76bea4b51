//! What the process needs from the operating system: threads, limits, standard error, and text files.
//!
//! Must not know: sockets, rooms, servers. `allocator.rs` is a module of `main.rs`, because it restarts the program.

pub mod limits;
pub mod logging;
pub mod open_files;
pub(crate) mod text;
pub mod threads;
