//! Clients that use another protocol than the JSON messages of this crate.

use std::fmt;
use std::sync::Arc;

use super::frames::{Block, Blocks};
use crate::protocol::{Envelope, Event, Message, Refusal};

/// What a client is sent for a message.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Translated<'a> {
    /// A line that ends with `\r`.
    Line(&'a [u8]),
    /// The lines of many messages, which end with `\r\n`, in a block that other clients share.
    All(&'a Arc<Block>),
}

/// Converts the server's messages for one client. It is called under the node's lock, so it must not block.
pub(crate) trait Translator: fmt::Debug + Send + Sync {
    /// Passes each line that tells the client about `event` to `send`. A line ends with `\r`. Returns whether
    /// the thread that reads the connection may wait for this message.
    fn translate(&self, event: Message<Event>, send: &mut dyn FnMut(&[u8])) -> bool;

    /// [`translate`](Self::translate) for messages that many clients receive. They are converted once for all clients that are sent the
    /// same lines.
    fn translate_all(&self, messages: &mut Blocks, send: &mut dyn FnMut(Translated)) -> bool;

    /// The line that tells the client why this side closes the connection. It must not take a lock.
    fn last_words(&self, error: &Refusal) -> Vec<u8>;

    /// The server has ended the client's session, or has refused it. Returns whether the connection ends, too.
    fn session_ended(&self) -> bool;
}

/// The notice in `frame`, which was serialised once for many clients. Answers reach a translator as values.
pub(crate) fn notice_in(frame: &[u8]) -> Option<Message<Event>> {
    Event::decode(Envelope::decode(frame).ok()?, None).ok()
}
