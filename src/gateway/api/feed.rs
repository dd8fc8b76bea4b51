//! The session behind a stream of events. Server-sent events and Socket Mode both read through it.
//!
//! The connection's thread asks for a page of EVENTS, writes that to the bot, and waits until the server has news. So the server keeps
//! nothing for a bot that reads slowly.

use std::time::{Duration, Instant};

use serde::de::DeserializeOwned;
use serde_json::json;

use super::ApiError;
use super::bot::{Bot, Client, content_of, new_id};
use crate::domain::content::Kick;
use crate::domain::content::bots::{CommandStep, EventPage, EventsRequest};
use crate::domain::{Kind, Message};

/// A page is read at least this often. That also keeps the session alive.
pub(super) const READ_EVERY: Duration = Duration::from_secs(5);
/// How often an idle thread looks at its socket.
pub(super) const LOOK_EVERY: Duration = Duration::from_millis(500);
/// How long that look waits for bytes.
const LOOK_FOR: Duration = Duration::from_millis(1);
/// The most commands that wait for the thread. Further ones are dropped, and their senders are told that the bot has not answered.
const COMMANDS_MAX: usize = 100;

/// What the server has sent without being asked.
#[derive(Debug, Default)]
pub(super) struct News {
    user: String,
    has_events: bool,
    /// The id and the text of each slash command.
    commands: Vec<(String, String)>,
    /// A joined room from which a moderator has removed the account.
    lost_room: Option<String>,
}

impl News {
    /// Returns whether the connection's thread should wake up for `msg`.
    pub(super) fn note(&mut self, msg: &Message) -> bool {
        match msg.kind() {
            Kind::Chat | Kind::Update | Kind::Delete | Kind::Topic => self.has_events = true,
            Kind::Events if msg.message_id.is_empty() => self.has_events = true,
            Kind::Command if self.commands.len() < COMMANDS_MAX => {
                if let Ok(CommandStep::Invoked { id, text, .. }) = msg.content.parse() {
                    self.commands.push((id, text));
                }
            }
            Kind::Kick if msg.content.parse().is_ok_and(|kick: Kick| *kick.user == self.user) => {
                self.lost_room = Some(msg.room_id.clone());
            }
            _ => return false,
        }
        true
    }
}

/// A session of its own, which ends with the feed.
pub(super) struct Feed<'a, 'b> {
    pub(super) client: &'b mut Client<'a>,
    /// When the next page is read, even without news.
    read_at: Instant,
}

impl<'a, 'b> Feed<'a, 'b> {
    pub(super) fn begin(bot: &'b mut Bot<'a, '_>) -> Result<Self, ApiError> {
        bot.client.log_out();
        bot.stand_up();
        let login = bot.login(json!({ "accepts": ["UPDATE", "SITE", "COMMAND"] }));
        bot.client.inbox.0.lock().news = Some(News { user: bot.name.clone(), ..News::default() });
        bot.client.log_in(&bot.name, &login)?;
        // If this fails, the next read fails, too.
        let _ = bot.client.conn.set_read_timeout(Some(LOOK_FOR));
        Ok(Self { client: bot.client, read_at: Instant::now() })
    }

    /// Sends `request` with a new id, and returns its answer.
    pub(super) fn ask(&mut self, request: Message) -> Result<Message, ApiError> {
        self.client.exchange(&request.with_id(new_id()))
    }

    fn ask_for<T: DeserializeOwned>(&mut self, request: Message) -> Result<T, ApiError> {
        content_of(&self.ask(request)?)
    }

    fn with_news<T>(&self, change: impl FnOnce(&mut News) -> T) -> T {
        change(self.client.inbox.0.lock().news.get_or_insert_default())
    }

    /// The next page, if there is news or [`READ_EVERY`] has passed.
    pub(super) fn read(&mut self, asked: &EventsRequest) -> Result<Option<EventPage>, ApiError> {
        let has_events = self.with_news(|news| std::mem::take(&mut news.has_events));
        if !has_events && Instant::now() < self.read_at {
            return Ok(None);
        }
        let page: EventPage = self.ask_for(Message::of(Kind::Events, "").with_content(asked))?;
        self.read_at = Instant::now() + READ_EVERY;
        if page.has_more {
            self.read_again();
        }
        Ok(Some(page))
    }

    /// Makes the next [`read`](Self::read) ask the server.
    pub(super) fn read_again(&mut self) {
        self.with_news(|news| news.has_events = true);
    }

    pub(super) fn take_commands(&mut self) -> Vec<(String, String)> {
        self.with_news(|news| std::mem::take(&mut news.commands))
    }

    pub(super) fn take_lost_room(&mut self) -> Option<String> {
        self.with_news(|news| news.lost_room.take())
    }

    /// Waits for news, at most for `limit`. Events count only if the caller `takes_events`. Fails if the session has ended.
    pub(super) fn wait(&mut self, limit: Duration, takes_events: bool) -> Result<(), ApiError> {
        if !self.with_news(|news| news.has_events && takes_events || !news.commands.is_empty()) {
            self.client.conn.wait_resumed_until(Instant::now() + limit);
        }
        if self.client.is_open() { Ok(()) } else { self.client.take_answer().map(drop) }
    }
}

impl Drop for Feed<'_, '_> {
    fn drop(&mut self) {
        self.client.log_out();
    }
}
