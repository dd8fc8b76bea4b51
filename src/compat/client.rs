//! The methods of a client and of its session that hand out the [released events](super::events).

use std::any::Any;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use crossbeam_channel::{Receiver, Sender, bounded, never, select};

use super::events::{Event, News};
use crate::client::chat_client::EVENTS_MAX;
use crate::client::session::{Effects, Next, Session};
use crate::client::shared::{Inner, Outlet};
use crate::client::{ChatClient, ClientEvent, ClientSettings, Question};
use crate::domain::{Message, TeamType};
use crate::error::StartError;

/// The queues from which a user of the library reads.
#[derive(Debug)]
struct Released {
    events: (Sender<Event>, Receiver<Event>),
    /// Replaces `events` once the user has asked for it.
    news: OnceLock<(Sender<News>, Receiver<News>)>,
}

impl Released {
    fn outlet() -> Box<dyn Outlet> {
        Box::new(Self { events: bounded(EVENTS_MAX), news: OnceLock::new() })
    }
}

impl Outlet for Released {
    fn tell(&self, client: &Inner, events: Vec<ClientEvent>) {
        for event in events {
            match (&event, self.news.get()) {
                // Only the terminal client searches.
                (ClientEvent::Found(_), _) => client.put(&client.events.0, [event]),
                (_, Some((news, _))) => client.put(news, News::of(event)),
                (_, None) => client.put(&self.events.0, Event::of(event)),
            }
        }
    }
}

impl ChatClient {
    /// A client that knows no server yet, with a new session.
    pub fn new(settings: ClientSettings) -> Result<Self, StartError> {
        Self::open(settings, None, Some(Released::outlet()))
    }

    /// A client that keeps its unacknowledged messages in the file `outbox`, and continues the session of that file. See
    /// [`outbox`](crate::client::outbox) and [`restored_rooms`](Self::restored_rooms).
    pub fn with_outbox(settings: ClientSettings, outbox: &Path) -> Result<Self, StartError> {
        Self::open(settings, Some(outbox), Some(Released::outlet()))
    }

    fn released(&self) -> &Released {
        let outlet = self.inner.outlet.as_deref().and_then(|it| (it as &dyn Any).downcast_ref());
        outlet.expect("each public constructor sets it")
    }

    /// The events, in order. Each event goes to one receiver only, so use a single one.
    pub fn events(&self) -> &Receiver<Event> {
        &self.released().events.1
    }

    /// Asks the servers for these `notices`. Call it before the start. From then on all events arrive here, in order with notices and
    /// answers, and none at [`events`](Self::events).
    ///
    /// ```no_run
    /// use roundtable::client::{ChatClient, ClientSettings, Event, News};
    /// use roundtable::domain::{Message, TeamType, content::React};
    /// # fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// let client = ChatClient::new(ClientSettings::new("fan"))?;
    /// let news = client.accept(&[TeamType::Update]);
    /// client.start("127.0.0.1", 7001)?;
    /// client.join_room("lobby");
    /// for news in news {
    ///     if let News::Event(Event::Delivered(said)) = news && let Some(index) = said.index() {
    ///         let react = React { index, emoji: ":tada:".into(), remove: false };
    ///         client.request(Message::team(TeamType::React, "").in_room(said.room).with_content(&react))?;
    ///     }
    /// }
    /// # Ok(()) }
    /// ```
    pub fn accept(&self, notices: &[TeamType]) -> &Receiver<News> {
        self.subscribe(&notices.iter().map(|it| it.kind()).collect::<Vec<_>>());
        &self.released().news.get_or_init(|| bounded(EVENTS_MAX)).1
    }

    /// Lets the command line use this client. Its queues may be full already, so a thread converts them back, in order, until it stops.
    pub(super) fn hand_over(&self) -> Result<(), StartError> {
        let (inner, reader) = (Arc::clone(&self.inner), self.username().to_string());
        let events = self.events().clone();
        let news = self.released().news.get().map_or_else(never, |(_, news)| news.clone());
        let convert = move || loop {
            let next = select! {
                recv(events) -> event => event.map(News::Event).ok(),
                recv(news) -> news => news.ok(),
                recv(inner.threads.stopped()) -> _ => None,
            };
            let Some(next) = next else { return };
            select! {
                send(inner.events.0, next.into_event(&reader)) -> _ => {}
                recv(inner.threads.stopped()) -> _ => return,
            }
        };
        let failed = |error| StartError::Other(format!("cannot start a thread: {error}"));
        self.inner.threads.spawn("converter", convert).map_err(failed)
    }
}

/// The result of an input.
#[derive(Debug, Default, PartialEq)]
pub struct Step {
    /// The messages to send on the current connection, in order.
    pub send: Vec<Message>,
    /// The events for the user, in order.
    pub events: Vec<Event>,
    /// What to do with the connection.
    pub next: Next,
}

impl From<Effects> for Step {
    fn from(effects: Effects) -> Self {
        Self { send: effects.send, events: released(effects.events), next: effects.next }
    }
}

fn released(events: Vec<ClientEvent>) -> Vec<Event> {
    events.into_iter().filter_map(Event::of).collect()
}

impl Session {
    /// Call when there is a connection to `address`. Returns the CLIENT_JOIN to send.
    pub fn connected(&mut self, address: &str, now: Instant) -> Step {
        self.on_connected(address, now).into()
    }

    /// Call when the connection is lost, with the `reason`. The next connection continues from here. If that takes
    /// long, [`tick`](Self::tick) reports the loss. Otherwise the event of the next connection does.
    pub fn lost(&mut self, reason: &str) -> Vec<Event> {
        released(self.on_lost(reason))
    }

    /// Call regularly. Detects a server that has fallen silent, and reports a connection that is lost for a while.
    pub fn tick(&mut self, now: Instant) -> Step {
        self.on_tick(now).into()
    }

    /// Joins `room` and requests the last `history` messages, or the server's default number for `None`. In a room that
    /// is joined already, requests its history again.
    pub fn join_room(&mut self, room: &str, history: Option<u32>) -> Step {
        self.enter_room(room, history).into()
    }

    /// Leaves `room`.
    pub fn leave_room(&mut self, room: &str) -> Step {
        self.exit_room(room).into()
    }

    /// Sends `text` to `room`, now or on the next connection. Returns the message's id.
    pub fn send_message(&mut self, text: &str, room: &str, now: Instant) -> (String, Step) {
        let (id, effects) = self.say(text, room, now);
        (id, effects.into())
    }

    /// Ends the session and informs the server. Otherwise the servers would reserve its name and memberships for a
    /// while, in case it returns.
    pub fn leave(&mut self) -> Step {
        self.quit().into()
    }

    /// Leaves this server for the next one.
    pub fn move_on(&mut self, reason: &str) -> Step {
        self.change_server(reason).into()
    }

    /// Handles one message of the server. Unknown messages are ignored: a server of a later version may send them.
    pub fn receive(&mut self, msg: &Message, now: Instant) -> Step {
        self.on_message(msg, now).into()
    }

    /// Sends `question`, now or on the next connection. During a reconnect, a change that could undo a later one is refused.
    pub fn ask(&mut self, question: Question) -> Step {
        self.put_question(question).into()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::client::test_server::{FakeCluster, FakeServer};
    use crate::domain::Kind;

    fn next<T>(queue: &Receiver<T>) -> T {
        queue.recv_timeout(Duration::from_secs(20)).unwrap()
    }

    #[test]
    fn news_have_the_messages_as_they_were_sent() {
        let cluster = FakeCluster::new();
        let server = FakeServer::start(&cluster);
        let client = ChatClient::new(ClientSettings::new("alice")).unwrap();
        let news = client.accept(&[TeamType::Typing]);
        client.start_any(std::slice::from_ref(&server.address)).unwrap();
        assert!(matches!(next(news), News::Event(Event::Connected { .. })));
        let typing = Message::team(TeamType::Typing, "bob").in_room("lobby");
        client.receive_message(&typing);
        assert_eq!(next(news), News::Notice(typing.into()));
        cluster.refuse_once(Kind::Edit, "NOT_FOUND", false);
        let id = client.request(Message::team(TeamType::Edit, "")).unwrap();
        let News::Answer { request, answer } = next(news) else { panic!("no answer") };
        assert_eq!((request.message_id, &*answer.unwrap_err().code), (id, "NOT_FOUND"));
        assert!(client.events().is_empty());
    }

    #[test]
    fn the_command_line_gets_all_events_of_a_started_client() {
        let server = FakeServer::start(&FakeCluster::new());
        let client = ChatClient::new(ClientSettings::new("alice")).unwrap();
        client.start_any(std::slice::from_ref(&server.address)).unwrap();
        client.hand_over().unwrap();
        client.join_room("lobby");
        assert!(matches!(next(client.reports()), ClientEvent::Connected { .. }));
        assert!(matches!(next(client.reports()), ClientEvent::Joined { .. }));
    }
}
