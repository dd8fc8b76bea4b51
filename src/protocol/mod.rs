//! All that is sent and stored. Bytes become a typed value here, and the rest of the program takes that value.
//!
//! A [`Message`] is one JSON object: outer fields that all messages share, and a content. The type of the content says where it goes:
//!
//! | content | from | to |
//! |---|---|---|
//! | [`Request`] | a client or an operator | its server |
//! | [`Event`] | a server | a client: an answer, or a notice |
//! | [`PeerMessage`] | a server | another server |
//! | [`Content`] | a server | its journal and the history; an [`Entry`] of the log has such a message, and its [`Change`] |
//!
//! A CHAT has a [`Post`] in each of them, and an ERROR has a [`Refusal`]. [`content`] has the other contents.
//!
//! A frame is decoded in two steps: to an [`Envelope`] with the outer fields, then the content by its `type`. One step would need the tagged
//! enums of `serde`, which buffer the whole content, and cannot keep the JSON of an entry.
//!
//! In the source tree, `docs/integrate/protocol.md` has the framings and the rules, and `docs/reference/messages.md` an example of every message.
//!
//! Must not know: sockets, files, locks, threads, clocks.

pub mod chat;
pub(crate) mod checks;
pub mod content;
pub mod entry;
mod envelope;
mod event;
mod json_object;
mod message;
pub(crate) mod old_names;
pub mod peer;
mod post;
mod record;
mod refusal;
mod request;
pub(crate) mod sealed;
pub(crate) mod sites;
pub mod stamped_chat;
#[cfg(test)]
mod tests;

pub use chat::Chat;
pub use entry::Entry;
pub(crate) use entry::change::{Change, Recorded};
pub(crate) use envelope::check_envelope;
pub use envelope::{Envelope, Malformed, Raw};
pub use event::Event;
pub(crate) use event::{ChangedPeople, FromEvent, OptIn};
pub(crate) use message::ENVELOPE_BYTES;
pub use message::{Body, Frame, Message};
pub use peer::PeerMessage;
pub use post::Post;
pub(crate) use post::{Draft, TextKind};
pub use record::{Content, RecordType};
pub(crate) use record::{EFFORT_MAX, Forwarded};
pub(crate) use refusal::{Cause, Wait};
pub use refusal::{Code, Refusal};
pub use request::Request;
pub use stamped_chat::{StampedChat, WrittenChat};
