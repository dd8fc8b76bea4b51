//! The line that says what a message quotes.
//!
//! That line depends on the reader's rights, so the session must ask the server. Its thread waits for a line of the client. So a new
//! message is followed by a PING that names the message, and the client's PONG causes the question.

use super::further_lines::QUOTATION;
use super::reply::Reply;
use super::session::{Halt, Session, content_of};
use crate::protocol::content::quotation::{Quotation, QuotationRequest};
use crate::protocol::{Draft, Event, Message, Post, TextKind};

const PING_PREFIX: &str = "QUOTATION/";

/// The PING that follows `chat`, if what it has `said` quotes a message.
pub(super) fn ping_after(chat: &Message<Event>, said: &Post) -> Option<Reply> {
    let index = chat.seq.filter(|_| said.is_quoting())?;
    Some(Reply::new(format_args!("PING :{PING_PREFIX}{}/{index}/{}", chat.room_id, chat.sender_id)))
}

/// The CHAT that the `token` of such a PING names, without its content.
pub(super) fn chat_named_by(token: &str) -> Option<Message> {
    let (room_id, rest) = token.strip_prefix(PING_PREFIX)?.split_once('/')?;
    let (index, sender) = rest.split_once('/')?;
    Some(Message { seq: index.parse().ok(), ..Message::chat(sender, "").in_room(room_id) })
}

impl Session<'_> {
    /// The lines that say what `chat` quotes.
    pub(super) fn quotation_lines(&mut self, chat: &Message) -> Result<Vec<Reply>, Halt> {
        let index = chat.seq.unwrap_or_default();
        let answer = self.ask(QuotationRequest::quoted_by(&chat.room_id, index))?;
        let quotation = content_of::<Quotation>(answer);
        let Some(summary) = quotation.unwrap_or_default().summary() else { return Ok(Vec::new()) };
        let notice = Draft::new(TextKind::Notice, &format!("[quotes] {summary}"))
            .replying_to(index, false)
            .post();
        let mut lines = self.names.chat(chat, &notice, self.capabilities, false);
        self.names.further.name((index, QUOTATION), &mut lines, self.capabilities);
        Ok(lines)
    }
}
