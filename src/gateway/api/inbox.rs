//! Takes what the server sends to a connection of the API: the answer to its request, and the news for a feed.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use super::feed::Pending;
use crate::domain::Index;
use crate::network::frames::Blocks;
use crate::network::translator::{Translated, Translator};
use crate::protocol::content::Update;
use crate::protocol::{Event, Message, Refusal};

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
    pub(super) answer: Option<Message<Event>>,
    /// What came before that answer.
    pub(super) details: Details,
    /// Whether the server knows the connection.
    pub(super) is_open: bool,
    /// Present while the connection is a [feed](super::feed).
    pub(super) news: Option<Pending>,
}

impl Translator for Inbox {
    fn translate(&self, event: Message<Event>, _: &mut dyn FnMut(&[u8])) -> bool {
        let mut mail = self.0.lock();
        if mail.awaited.is_empty() && mail.news.is_none() {
            return false;
        }
        mail.news.iter_mut().for_each(|news| news.note(&event));
        let is_answer = match event.content {
            Event::Update(update) => {
                if mail.news.is_none() {
                    mail.details.extend(event.seq.zip(Some(*update)));
                }
                return false;
            }
            Event::Error(_) if event.message_id.is_empty() => true,
            // The copy of its own message has the id of the request.
            Event::Chat(_) => false,
            _ => !mail.awaited.is_empty() && event.message_id == mail.awaited,
        };
        if is_answer {
            mail.answer.get_or_insert(event);
        }
        is_answer
    }

    /// With a replicated log, no answer is among these messages. So only a feed needs them.
    fn translate_all(&self, messages: &mut Blocks, _: &mut dyn FnMut(Translated)) -> bool {
        if let Some(news) = &mut self.0.lock().news {
            messages.notices().iter().for_each(|notice| news.note(notice));
        }
        false
    }

    /// Nothing: the last event may be cut, and a client must not take it for complete.
    fn last_words(&self, _: &Refusal) -> Vec<u8> {
        b":".into()
    }

    fn session_ended(&self) -> bool {
        let mut mail = self.0.lock();
        mail.is_open = false;
        mail.news.iter_mut().for_each(Pending::ring);
        false
    }
}
