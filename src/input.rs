//! Input as people save and type it.
//!
//! [`text`] reads every text file and pipe.

pub(crate) mod text;
