//! The kit that the tests and the laboratory share.
//!
//! | part | what it is |
//! |---|---|
//! | [`disk`] | a disk that loses in a crash what it has not synced |
//! | [`links`] | cuts between machines, and the messages in flight |
//! | [`process`] | real servers as processes of this machine |
//!
//! Each program that needs the kit includes this folder as its module `testkit`. It is not in `src/`, so a user's build
//! does not contain it. It is no crate, because the unit tests of `roundtable` need a disk for their own copy of the trait
//! `Storage`, which another crate cannot name.

#![allow(dead_code, reason = "each program uses its own part")]

pub(crate) mod disk;
pub(crate) mod links;
pub(crate) mod process;
