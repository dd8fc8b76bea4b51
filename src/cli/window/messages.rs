//! How the window numbers messages, and shows their edits, reactions, threads and files.

use super::shown::Numbered;
use super::{UNREAD_MAX, Window};
use crate::cli::render::{formatted, plain, told};
use crate::client::Delivery;
use crate::domain::Index;
use crate::domain::input::quantity::size_text;
use crate::protocol::content::{
    Cause, HistoryPage, InboxRequest, ReadPosition, SharedFile, ThreadRequest, Update,
};
use crate::protocol::{Post, Request};

impl Window {
    /// Stores the details of a message. Returns the line about their change, if it is shown now.
    pub(super) fn on_update(&mut self, msg: &Delivery, update: &Update) -> Option<String> {
        let index = msg.index()?;
        self.shown.update(index, update);
        let cause = update.cause.as_ref()?;
        let mut unread = self.unread.get_mut(&msg.room).into_iter().flatten();
        let waiting = unread.find(|delivery| delivery.index() == Some(index));
        let is_waiting = waiting.is_some();
        if let (Some(waiting), Some(text)) = (waiting, &update.text) {
            waiting.text.clone_from(text);
        }
        if is_waiting && self.shown.find(|it| it.index == index).is_none() {
            // It is shown with its details when its room is opened.
            return None;
        }
        let number = self.number(msg, update.text.as_ref())?;
        let line = match cause {
            Cause::Edit => {
                let (does, says) = told(update.text.as_ref()?);
                let head = format!("* {} edited #{number}:", self.people.called(&msg.sender));
                let text = formatted(does.as_deref().unwrap_or(says), self.style, "");
                format!("{} {text}\n", self.style.paint("2", &head))
            }
            Cause::Pin => self.remark(&format!("pinned: {}", self.quote(index)?)),
            Cause::Unpin => self.remark(&format!("unpinned: {}", self.quote(index)?)),
            Cause::React { by, emoji } | Cause::Unreact { by, emoji } => {
                self.people.meet(by);
                let (by, message) = (self.people.called(by), self.quote(index)?);
                let result = update.poll.as_ref().and(self.shown.details(index));
                let result = result.map_or_default(|details| format!(" ({})", details.summary));
                self.remark(&match cause {
                    Cause::React { .. } => format!("{by} reacted {emoji} to {message}{result}"),
                    _ => format!("{by} took back {emoji} from {message}{result}"),
                })
            }
        };
        if self.room() == Some(&msg.room) || self.others_in(&msg.room).is_some() {
            return Some(line);
        }
        let changes = self.changes.entry(msg.room.clone()).or_default();
        changes.push_back(line);
        changes.drain(..changes.len().saturating_sub(UNREAD_MAX));
        None
    }

    /// The number of a message, which it gets now if it has none. `post` is that of its CHAT, if it is known.
    pub(super) fn number(&mut self, delivery: &Delivery, post: Option<&Post>) -> Option<u64> {
        let index = delivery.index().filter(|_| self.has_notices())?;
        let [room, message_id, sender] =
            [&delivery.room, &delivery.message_id, &delivery.sender].map(String::clone);
        let message = Numbered { index, room, message_id, sender, ..Numbered::default() };
        Some(self.shown.note(message, post, &self.username))
    }

    /// `#3 alice: lunch?`, if the message at `index` has a number.
    fn quote(&self, index: Index) -> Option<String> {
        let message = self.shown.find(|it| it.index == index)?;
        let name = self.people.called(&message.sender);
        Some(format!("#{} {name}{}", message.number, message.quoted()))
    }

    /// The files of the message at `index`.
    pub(in crate::cli) fn files_of(&self, index: Index) -> Vec<SharedFile> {
        self.shown.details(index).map_or_default(|it| it.files.clone())
    }

    /// The lines below the message with this `number`: what it answers, and its details.
    pub(super) fn lines_below(&self, delivery: &Delivery, number: u64) -> String {
        let Some(details) = delivery.index().and_then(|index| self.shown.details(index)) else {
            return String::new();
        };
        let answers = details.thread.map(|root| {
            let answered = delivery.text.reply_to().unwrap_or(root);
            let unknown = || format!("an earlier message; /thread #{number} shows it");
            format!("↳ to {}", self.quote(answered).unwrap_or_else(unknown))
        });
        let file = |it: &SharedFile| {
            let (name, size) = (plain(&it.upload.name), size_text(it.upload.size));
            format!("{name}, {size}; /download #{number} saves it")
        };
        let files: Vec<String> = details.files.iter().map(file).collect();
        let lines =
            answers.iter().chain(&files).chain([&details.summary]).filter(|line| !line.is_empty());
        lines
            .map(|line| self.style.paint("2", &format!("      {line}")) + "\n")
            .collect::<Vec<_>>()
            .concat()
    }

    /// Notes that the user has read `delivery`.
    pub(super) fn mark_read(&mut self, delivery: &Delivery) {
        let (Some(index), Some(ms)) = (delivery.index(), delivery.timestamp) else { return };
        let thread = self.shown.details(index).filter(|it| !it.is_in_room).and_then(|it| it.thread);
        let is_own = delivery.sender == self.username;
        if thread.is_none_or(|root| self.account.completes(&delivery.room, root, index, is_own)) {
            let shown = ReadPosition { until: ms, up_to: Some(index) };
            self.account.mark(&delivery.room, thread, shown);
        }
    }

    pub(super) fn on_thread(
        &mut self,
        room: &str,
        asked: ThreadRequest,
        page: HistoryPage,
    ) -> String {
        let mut text =
            if asked.after.is_none() { self.remark("the thread:") } else { String::new() };
        for chat in &page.messages {
            let delivery = Delivery::of(chat, &self.username, true);
            self.mark_read(&delivery);
            text += &self.line("", &delivery);
        }
        if page.next.is_none() {
            return text + &self.remark("end of the thread");
        }
        let asked = ThreadRequest { after: page.next, ..asked };
        self.ask(Request::Thread(asked).in_room(room));
        text
    }

    /// Handles a page of the pins of `room`, or without one of the saved messages.
    pub(super) fn on_marked(&mut self, room: &str, page: &HistoryPage) -> String {
        let mut text = String::new();
        for chat in &page.messages {
            let start = if room.is_empty() {
                format!("[{}] ", plain(&self.title(&chat.room_id)))
            } else {
                String::new()
            };
            text += &self.line(&start, &Delivery::of(chat, &self.username, true));
        }
        if page.next.is_none() {
            return text
                + &self.remark(if room.is_empty() {
                    "no more saved messages"
                } else {
                    "no more pins"
                });
        }
        self.ask(
            Request::Marked(InboxRequest { before: page.next, ..InboxRequest::default() })
                .in_room(room),
        );
        text
    }

    /// The message with this `number`. Without one, the last message in the open room: the user's `own`, or else that of another user.
    /// That is refused if a message of another room or conversation was shown later, because the user may mean either.
    pub(in crate::cli) fn chosen(
        &self,
        number: Option<u64>,
        own: bool,
    ) -> Result<Numbered, String> {
        let is_here = |it: &Numbered| self.room() == Some(&it.room);
        let found = match number {
            Some(number) => self.shown.find(|it| it.number == number),
            None => self.shown.find(|it| is_here(it) && own == (it.sender == self.username)),
        };
        let latest = self.shown.last_numbered(|it| it.sender != self.username);
        if let Some(latest) = latest.filter(|it| number.is_none() && !own && !is_here(it)) {
            let (number, sender) = (latest.number, plain(&latest.sender));
            return Err(format!(
                "the latest message, #{number} of {sender}, is not in this room; name a message by its number"
            ));
        }
        match (found, number) {
            (Some(found), _) if own && found.sender != self.username => {
                Err(format!("#{} is a message of {}", found.number, plain(&found.sender)))
            }
            (Some(found), _) => Ok(found.clone()),
            (None, Some(number)) => Err(format!("no message has the number #{number}")),
            (None, None) => {
                Err("there is no such message here; /history shows earlier ones".into())
            }
        }
    }
}
