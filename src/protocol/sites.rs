//! What sites exchange, and what an operator asks about them.

pub(crate) mod changes;
pub(crate) mod directory;
pub(crate) mod orders;
pub(crate) mod packets;
