//! The wire protocol: each [`Message`](crate::domain::Message) is one JSON object, and [`content`](crate::domain::content) has the types
//! of its content.
//!
//! In the source tree, `docs/integrate/protocol.md` has the framings and the rules, and `docs/reference/messages.md` an example of every message.

#[cfg(test)]
mod tests;
