//! The simulated users of a lesson: one for each server, its *home*. They talk in turn.
//!
//! A client whose server fails moves to another one, and stays there. Here the user goes home as soon as that server accepts clients
//! again. So every server has a user, and both sides of a partition have something to say.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crossbeam_channel::{Receiver, RecvTimeoutError, Sender, bounded};

use super::control::Lesson;
use roundtable::client::{ChatClient, ClientSettings, fetch_status};
use roundtable::system::threads::Threads;

/// The room where people talk.
const ROOM: &str = "lobby";
/// How soon a user reacts to a [`Cue`], or answers a question.
const TICK: Duration = Duration::from_millis(130);
/// The ticks between two messages, so that each one can be followed by eye.
const TICKS_PER_TURN: u32 = 10;
/// How often a user that is not at home checks whether it can return.
const LOOK_EVERY: Duration = Duration::from_millis(500);

const NAMES: [&str; 5] = ["alice", "bob", "carol", "dave", "erin"];
const LINES: [&str; 8] =
    ["Hello!", "Hi!", "All well?", "Yes, here.", "Who leads?", "No idea.", "Coffee?", "Later."];

/// The state of the lesson, as far as it changes what the users say.
#[derive(Debug)]
pub(super) struct Cue {
    /// They say nothing, so that the state stands still.
    pub(super) is_quiet: bool,
    /// The user at one end asks, and a third user answers at once. At the other end the answer arrives first.
    pub(super) slow_link: Option<(usize, usize)>,
    /// The users of these servers write before their servers notice the cut. A leader then has an entry that it cannot commit.
    pub(super) isolated: Vec<usize>,
}

/// The users. Each has a thread, because connecting blocks. Dropping this ends the threads.
#[derive(Debug)]
pub(super) struct People {
    /// Gives each user its next line.
    prompts: Vec<Sender<&'static str>>,
}

impl People {
    /// Starts a user for each server of `lesson`.
    pub(super) fn start(lesson: &Arc<Lesson>, threads: &Threads) -> io::Result<Self> {
        let fronts = lesson.fronts();
        let start = |(home, name): (usize, &'static str)| {
            let (prompt, lines) = bounded(1);
            let (lesson, fronts) = (Arc::clone(lesson), fronts.clone());
            let person = Person { name, home, fronts, lesson, client: None };
            threads.spawn(name, move || person.live(&lines)).map(|()| prompt)
        };
        let prompts = NAMES.into_iter().take(fronts.len()).enumerate().map(start);
        Ok(Self { prompts: prompts.collect::<io::Result<_>>()? })
    }

    /// Lets them talk in turn until `stop` is disconnected.
    pub(super) fn talk(self, lesson: &Lesson, stop: &Receiver<()>) {
        let mut turns = (0..self.prompts.len()).cycle().zip(LINES.into_iter().cycle());
        let (mut ticks, mut answerer) = ((1..=TICKS_PER_TURN).cycle(), None);
        while stop.recv_timeout(TICK) != Err(RecvTimeoutError::Disconnected) {
            let cue = lesson.take_cue();
            if cue.is_quiet {
                continue;
            }
            cue.isolated.iter().for_each(|person| self.prompt(*person, "Anyone?"));
            if let Some(person) = answerer.take() {
                self.prompt(person, "At noon.");
            }
            if ticks.next() != Some(TICKS_PER_TURN) {
                continue;
            }
            let Some((person, line)) = turns.next() else { return };
            match cue.slow_link {
                Some((one, other)) if person == one => {
                    self.prompt(person, "Lunch?");
                    answerer = (0..self.prompts.len()).find(|third| ![one, other].contains(third));
                }
                _ => self.prompt(person, line),
            }
        }
    }

    fn prompt(&self, person: usize, line: &'static str) {
        // A user that is still connecting misses its turn.
        let _ = self.prompts[person].try_send(line);
    }
}

struct Person {
    name: &'static str,
    /// The index of its server in `fronts`.
    home: usize,
    fronts: Vec<SocketAddr>,
    lesson: Arc<Lesson>,
    client: Option<ChatClient>,
}

impl Person {
    /// Says `lines` until they are disconnected.
    fn live(mut self, lines: &Receiver<&str>) {
        loop {
            if self.client.as_ref().is_none_or(|client| self.should_go_home(client)) {
                // The old session leaves first, since it has the name.
                self.client = None;
                self.client = self.connect();
            }
            match lines.recv_timeout(LOOK_EVERY) {
                Ok(line) => self.say(line),
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return,
            }
        }
    }

    fn say(&mut self, line: &str) {
        let Some(client) = &self.client else { return };
        // Nobody reads them, and a client with a full queue stops.
        client.events().try_iter().for_each(drop);
        if client.send_message(line, ROOM).is_err() {
            self.client = None;
        }
    }

    /// Whether it is away, its server accepts clients, and leaving would lose no message.
    fn should_go_home(&self, client: &ChatClient) -> bool {
        let home = self.fronts[self.home];
        client.server_connection().is_none_or(|conn| conn.peer() != home)
            && client.unacknowledged().is_empty()
            && self.lesson.is_awake(self.home)
            && fetch_status(&home.to_string(), "", None).is_ok_and(|it| it.not_ready.is_none())
    }

    /// A new session, at home if possible. `None` if no server accepts it now.
    fn connect(&self) -> Option<ChatClient> {
        let mut addresses: Vec<String> = self.fronts.iter().map(ToString::to_string).collect();
        addresses.rotate_left(self.home);
        let client = ChatClient::new(ClientSettings::new(self.name)).ok()?;
        client.start_any(&addresses).ok()?;
        client.join_room_with_history(ROOM, Some(0));
        Some(client)
    }
}
