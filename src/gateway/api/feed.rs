//! The session behind a stream of events. Server-sent events and Socket Mode both read through it.
//!
//! The connection's thread asks for a page of EVENTS, writes that to the bot, and waits until the server has news. So the server keeps
//! nothing for a bot that reads slowly. The thread waits for the socket and for news at once, because waking up in turns for each would be most
//! of the cost of a bot.

use std::io::{self, PipeReader, PipeWriter, Read, Write};
use std::sync::Arc;
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};

use super::ApiError;
use super::bot::{Bot, Client, content_of, new_id};
use crate::domain::RoomId;
use crate::protocol::content::Wishes;
use crate::protocol::content::bots::{CommandStep, EventPage, EventsRequest, OwnRooms};
use crate::protocol::content::controls::Control;
use crate::protocol::{Event, Message, OptIn, Request};

/// How long a read waits for the rest of a TLS record.
const READ_LIMIT: Duration = Duration::from_millis(1);
/// The most commands that wait for the thread. Further ones are dropped, and their senders are told that the bot has not answered.
const COMMANDS_MAX: usize = 100;

/// A slash command, or a click. See [`CommandStep::Invoked`].
#[derive(Debug)]
pub(super) struct Command {
    pub(super) id: String,
    pub(super) text: String,
    pub(super) control: Option<Box<Control>>,
    pub(super) menus: Vec<Control>,
}

/// What the server has sent without being asked.
#[derive(Debug, Default)]
pub(super) struct Pending {
    user: String,
    has_events: bool,
    commands: Vec<Command>,
    /// A joined room from which a moderator has removed the account.
    lost_room: Option<RoomId>,
    /// Whether the server is about to stop.
    must_end: bool,
    /// Present while the thread waits. So the pipe never has more than one byte, and a write cannot block.
    bell: Option<Arc<PipeWriter>>,
}

impl Pending {
    /// Wakes the connection's thread, if that waits.
    pub(super) fn ring(&mut self) {
        // The reader of the pipe outlives the wait, so this does not fail.
        let _ = self.bell.take().map(|bell| (&*bell).write(&[0]));
    }

    pub(super) fn ask_to_end(&mut self) {
        self.must_end = true;
        self.ring();
    }

    pub(super) fn note(&mut self, msg: &Message<Event>) {
        match &msg.content {
            Event::Chat(_)
            | Event::Update(_)
            | Event::Delete
            | Event::Topic(_)
            | Event::MoreEvents => self.has_events = true,
            Event::Command(step) if self.commands.len() < COMMANDS_MAX => {
                if let CommandStep::Invoked { id, text, control, menus, .. } = step.clone() {
                    self.commands.push(Command { id, text, control, menus });
                }
            }
            Event::Kick(kick) if *kick.user == self.user => {
                (self.lost_room, self.has_events) = (Some(msg.room_id.clone()), true);
            }
            _ => return,
        }
        self.ring();
    }
}

/// A session of its own, which ends with the feed.
pub(super) struct Feed<'a, 'b> {
    pub(super) client: &'b mut Client<'a>,
    /// A page is read at least this often, even without news. That also keeps the session alive.
    pub(super) read_every: Duration,
    read_at: Instant,
    /// The account's rooms, as the server has last listed them.
    rooms: OwnRooms,
    bell: (PipeReader, Arc<PipeWriter>),
}

impl<'a, 'b> Feed<'a, 'b> {
    pub(super) fn begin(bot: &'b mut Bot<'a, '_>, read_every: Duration) -> Result<Self, ApiError> {
        let (reader, writer) =
            io::pipe().map_err(|error| ApiError::new("NOT_READY", error.to_string()))?;
        bot.client.log_out();
        bot.stand_up();
        let accepts = vec![OptIn::Update, OptIn::Site, OptIn::Command];
        let login = bot.login(None, Wishes { accepts, ..Wishes::default() });
        bot.client.inbox.0.lock().news =
            Some(Pending { user: bot.name.clone(), ..Pending::default() });
        bot.client.log_in(&bot.name, login)?;
        // If this fails, the next read fails, too.
        let _ = bot.client.conn.set_read_timeout(Some(READ_LIMIT));
        Ok(Self {
            client: bot.client,
            read_every,
            read_at: Instant::now(),
            rooms: OwnRooms::default(),
            bell: (reader, writer.into()),
        })
    }

    /// Sends `request` with a new id, and returns its answer.
    pub(super) fn ask(
        &mut self,
        request: impl Into<Message<Request>>,
    ) -> Result<Message<Event>, ApiError> {
        self.client.exchange(request.into().with_id(new_id()))
    }

    fn with_news<T>(&self, change: impl FnOnce(&mut Pending) -> T) -> T {
        change(self.client.inbox.0.lock().news.get_or_insert_default())
    }

    /// The next page, if there is news or its time has come. It always has the rooms.
    pub(super) fn read(&mut self, asked: EventsRequest) -> Result<Option<EventPage>, ApiError> {
        let has_events = self.with_news(|news| std::mem::take(&mut news.has_events));
        if !has_events && Instant::now() < self.read_at {
            return Ok(None);
        }
        let asked = EventsRequest { knows_rooms: has_events, ..asked };
        let mut page: EventPage = content_of(self.ask(Request::Events(asked))?)?;
        self.rooms = page.rooms.get_or_insert_with(|| self.rooms.clone()).clone();
        self.read_at = Instant::now() + self.read_every;
        if page.has_more {
            self.read_again();
        }
        Ok(Some(page))
    }

    /// Makes the next [`read`](Self::read) ask the server.
    pub(super) fn read_again(&mut self) {
        self.with_news(|news| news.has_events = true);
    }

    pub(super) fn take_commands(&mut self) -> Vec<Command> {
        self.with_news(|news| std::mem::take(&mut news.commands))
    }

    /// Whether the server is about to stop.
    pub(super) fn must_end(&self) -> bool {
        self.with_news(|news| news.must_end)
    }

    pub(super) fn take_lost_room(&mut self) -> Option<RoomId> {
        self.with_news(|news| news.lost_room.take())
    }

    /// Whether the bot has sent bytes, or has closed the connection.
    pub(super) fn has_input(&self) -> bool {
        let conn = self.client.conn;
        let socket = &mut [PollFd::new(conn.socket(), PollFlags::IN)];
        let is_pending = conn.receive_raw(|bytes| Some((!bytes.is_empty(), 0)));
        !matches!(is_pending, Ok(Some(false))) || poll(socket, Some(&Timespec::default())) == Ok(1)
    }

    /// Waits for news, input or the next page, at most for `limit`. Pages count only if the caller `takes_events`. Fails if the session has ended.
    pub(super) fn wait(&mut self, limit: Duration, takes_events: bool) -> Result<(), ApiError> {
        let (conn, mut mail) = (self.client.conn, self.client.inbox.0.lock());
        let is_open = mail.is_open;
        let news = mail.news.get_or_insert_default();
        let is_idle = is_open && !(news.has_events && takes_events) && news.commands.is_empty();
        let is_idle = is_idle && !news.must_end;
        news.bell = is_idle.then(|| Arc::clone(&self.bell.1));
        drop(mail);
        if is_idle {
            let next_page = self.read_at.saturating_duration_since(Instant::now());
            let limit = Timespec::try_from(if takes_events { limit.min(next_page) } else { limit });
            let sources = &mut [
                PollFd::new(conn.socket(), PollFlags::IN),
                PollFd::new(&self.bell.0, PollFlags::IN),
            ];
            conn.end_turn();
            // The caller looks at everything again, whatever has ended the wait.
            let _ = poll(sources, Some(&limit.unwrap_or_default()));
            if self.with_news(|news| news.bell.take()).is_none() {
                let _ = self.bell.0.read(&mut [0]);
            }
        }
        if self.client.is_open() { Ok(()) } else { self.client.take_answer().map(drop) }
    }
}

impl Drop for Feed<'_, '_> {
    fn drop(&mut self) {
        self.client.log_out();
    }
}
