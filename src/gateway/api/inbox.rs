//! Takes what the server sends to a connection of the API: the answer to its request, and the news for a feed.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use super::feed::Pending;
use crate::domain::content::Update;
use crate::domain::{Index, Kind, Message, RequestError};
use crate::network::frames::Blocks;
use crate::network::translator::{Translated, Translator};

/// The details of messages, by their indexes.
pub(super) type Details = BTreeMap<Index, Update>;

/// Shared by the connection's thread and the threads that send to it.
#[derive(Debug, Default)]
pub(super) struct Inbox(pub(super) Mutex<Mail>);

#[derive(Debug, Default)]
pub(super) struct Mail {
    /// The id of the request that waits. Empty if there is none.
    pub(super) awaited: String,
    /// Its answer, or the error that has ended the session.
    pub(super) answer: Option<Message>,
    /// What came before that answer.
    pub(super) details: Details,
    /// Whether the server knows the connection.
    pub(super) is_open: bool,
    /// Present while the connection is a [feed](super::feed).
    pub(super) news: Option<Pending>,
}

impl Translator for Inbox {
    fn translate(&self, message: &[u8], _: &mut dyn FnMut(&[u8])) -> bool {
        let mut mail = self.0.lock();
        if mail.awaited.is_empty() && mail.news.is_none() {
            return false;
        }
        let Ok(msg) = Message::decode(message) else { return false };
        mail.news.iter_mut().for_each(|news| news.note(&msg));
        let is_answer = match msg.kind() {
            _ if msg.kind() == Kind::Update => {
                if mail.news.is_none() {
                    mail.details.extend(msg.seq.zip(msg.content.parse().ok()));
                }
                false
            }
            Kind::Error if msg.message_id.is_empty() => true,
            // The copy of its own message has the id of the request.
            Kind::Chat => false,
            _ => !mail.awaited.is_empty() && msg.message_id == mail.awaited,
        };
        if is_answer {
            mail.answer.get_or_insert(msg);
        }
        is_answer
    }

    fn translate_all(&self, messages: &mut Blocks, send: &mut dyn FnMut(Translated)) -> bool {
        let mut is_awaited = false;
        for message in messages.bodies() {
            is_awaited |= self.translate(message, &mut |line| send(Translated::Line(line)));
        }
        is_awaited
    }

    /// Nothing: the last event may be cut, and a client must not take it for complete.
    fn last_words(&self, _: &RequestError) -> Vec<u8> {
        b":".into()
    }

    fn session_ended(&self) -> bool {
        let mut mail = self.0.lock();
        mail.is_open = false;
        mail.news.iter_mut().for_each(Pending::ring);
        false
    }
}
