//! The frames of one read, in order.
//!
//! ```text
//!   texts   a-1alicelobbyhello│a-2alicelobbyyou there?│          one piece of memory for all plain CHATs
//!   frames  [chat 0..18]       [chat 18..40]             [STATUS] [no JSON]
//! ```
//!
//! Under load one read brings dozens of CHATs. Allocating a message and its texts for each of them would be
//! slow, so plain CHATs share one string.

use super::tcp_connection::Party;
use crate::protocol::{Chat, Envelope, Malformed, Message, Refusal, Request, check_envelope};

/// The frames that a connection brought with one read.
#[derive(Debug, Default)]
pub struct Batch {
    /// The texts of the CHATs, one after the other.
    texts: String,
    frames: Vec<Frame>,
    /// Who sent them, if that is known.
    party: Option<Party>,
}

/// One frame of a batch.
#[derive(Debug)]
enum Frame {
    /// A CHAT: where its first text begins in `texts`, and where each text ends, in the order of the fields of [`Chat`].
    Chat {
        start: usize,
        ends: [usize; 4],
    },
    Message(Box<Envelope>),
    Request(Box<Message<Request>>),
    Fault(Malformed),
}

/// A frame that was received.
#[derive(Debug)]
pub enum Inbound<'a> {
    /// A CHAT with all its fields.
    Chat(Chat<'a>),
    /// Any other message.
    Message(&'a Envelope),
    /// What a gateway in this process asks for.
    Request(&'a Message<Request>),
    /// The error in an invalid frame.
    Fault(&'a Message<Refusal>),
}

impl Batch {
    /// An empty batch for frames of `party`.
    pub(super) fn new(party: Option<Party>) -> Self {
        Self { party, ..Self::default() }
    }

    /// How many frames it has.
    pub fn len(&self) -> usize {
        self.frames.len()
    }

    /// Whether it has none.
    pub fn is_empty(&self) -> bool {
        self.frames.is_empty()
    }

    /// Reserves room for `frames` more frames with `bytes` bytes in all.
    pub(crate) fn reserve(&mut self, frames: usize, bytes: usize) {
        self.frames.reserve(frames);
        self.texts.reserve(bytes);
    }

    /// The frame at `index`.
    pub fn get(&self, index: usize) -> Option<Inbound<'_>> {
        Some(match self.frames.get(index)? {
            Frame::Chat { start, ends } => Inbound::Chat(self.chat(*start, ends)),
            Frame::Message(msg) => Inbound::Message(msg),
            Frame::Request(msg) => Inbound::Request(msg),
            Frame::Fault(error) => Inbound::Fault(error),
        })
    }

    fn chat(&self, mut start: usize, ends: &[usize; 4]) -> Chat<'_> {
        let mut next = |end| &self.texts[std::mem::replace(&mut start, end)..end];
        let [message_id, sender_id, room_id, text] = ends.map(&mut next);
        Chat { message_id, sender_id, room_id, text }
    }

    /// The frames, in order.
    pub fn iter(&self) -> impl Iterator<Item = Inbound<'_>> {
        (0..self.len()).filter_map(|index| self.get(index))
    }

    /// The CHATs from `first` on, up to the first frame that is none.
    pub fn chats(&self, first: usize) -> impl Iterator<Item = Chat<'_>> + Clone {
        self.frames[first..].iter().map_while(|frame| match frame {
            Frame::Chat { start, ends } => Some(self.chat(*start, ends)),
            _ => None,
        })
    }

    /// Reads `frame`, one JSON object, and appends it.
    pub fn decode(&mut self, frame: &[u8]) {
        if self.party == Some(Party::Client)
            && let Err(fault) = check_envelope(frame)
        {
            return self.push(Err(fault));
        }
        // The CHATs of a server have stamps.
        let plain = if self.party == Some(Party::Server) { None } else { Chat::decode(frame) };
        if let Some(chat) = plain {
            return self.push_chat(&chat);
        }
        self.push(Envelope::receive(frame));
    }

    /// Appends a message, or the error in one.
    pub fn push(&mut self, item: Result<Envelope, Malformed>) {
        match item {
            Ok(msg) => self.frames.push(Frame::Message(msg.into())),
            Err(error) => self.frames.push(Frame::Fault(error)),
        }
    }

    /// Appends the request of a gateway.
    pub(crate) fn push_request(&mut self, request: Message<Request>) {
        match Chat::of(&request) {
            Some(chat) => self.push_chat(&chat),
            None => self.frames.push(Frame::Request(request.into())),
        }
    }

    /// Appends a CHAT.
    pub(crate) fn push_chat(&mut self, chat: &Chat) {
        let start = self.texts.len();
        let texts = [chat.message_id, chat.sender_id, chat.room_id, chat.text];
        // Reserve once: most often this is the only frame, and the string is still empty.
        self.texts.reserve(texts.iter().map(|text| text.len()).sum());
        let ends = texts.map(|text| {
            self.texts.push_str(text);
            self.texts.len()
        });
        self.frames.push(Frame::Chat { start, ends });
    }

    /// The error of the last frame, if it closes the connection.
    pub(crate) fn closing_fault(&self) -> Option<&Refusal> {
        match self.frames.last() {
            Some(Frame::Fault(error)) => {
                Some(&error.content).filter(|refusal| refusal.code.closes())
            }
            _ => None,
        }
    }
}

#[cfg(any(test, fuzzing))]
impl Inbound<'_> {
    /// A copy of the message, or the error.
    pub(crate) fn to_message(&self) -> Result<Envelope, Malformed> {
        match self {
            Self::Chat(chat) => Ok(chat.to_message().to_envelope()),
            Self::Message(msg) => Ok((*msg).clone()),
            Self::Request(msg) => Ok(msg.to_envelope()),
            Self::Fault(error) => Err((*error).clone().into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chat(id: &str, text: &str) -> Envelope {
        Envelope::typed("CHAT", "alice").with_id(id).in_room("lobby").with_content(text)
    }

    #[test]
    fn frames_come_out_as_they_went_in() {
        let msgs = [chat("a-1", "hello"), chat("a-2", ""), chat("a-3", "a\nb")];
        let mut batch = Batch::default();
        assert!(batch.is_empty());
        for msg in &msgs {
            batch.decode(&msg.to_frame());
        }
        batch.decode(b"{\"type\":\"SHOUT\"}");
        assert!(batch.closing_fault().is_none());
        batch.decode(b"[");
        let seen: Vec<_> = batch.iter().map(|frame| frame.to_message()).collect();
        assert_eq!(seen[..3], msgs.map(Ok));
        assert!(seen[3].is_err() && seen[4].is_err() && batch.len() == 5);
        assert_eq!(batch.closing_fault().map(|fault| fault.code.as_str()), Some("INVALID_JSON"));
        let texts = |first| batch.chats(first).map(|chat| chat.text).collect::<Vec<_>>();
        assert_eq!((texts(0), texts(1), texts(2)), (vec!["hello", ""], vec![""], vec![]));
        assert!(batch.get(5).is_none());
    }
}
