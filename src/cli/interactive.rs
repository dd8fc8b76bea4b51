//! The client at a terminal: a line editor whose prompt stays intact when messages arrive.
//!
//! ```text
//!   this thread:     LineEditor ──▶ obey ──▶ ChatClient
//!   printer thread:  events ──▶ Window ──▶ Screen, above the line that is being typed
//! ```

mod bots;
mod files;
mod later;
pub(crate) mod marks;
mod messages;
mod people;
mod requests;
mod rooms;

use std::io::stdin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crossbeam_channel::{never, select, tick};
use jiff::ZonedDateTime;
use parking_lot::{Condvar, Mutex};
use rustix::termios::{OptionalActions, tcgetattr, tcsetattr};
use signal_hook::consts::{SIGHUP, SIGTERM};
use signal_hook::low_level::emulate_default_handler;

use super::args::ClientOptions;
use super::command::{Since, access_change, change, help, numbered, user_and_rest};
use super::editor::{LineEditor, Screen};
use super::explain::why;
use super::output::{say, show};
use super::render::{Style, counted, local, plain};
use super::results::results;
use super::status::{rooms_table, statistics_table, status_table};
use super::typed_line::TypedLine;
use super::user;
use super::window::Window;
use super::{Outcome, complain, on_signal};
use crate::client::session::Found;
use crate::client::{ChatClient, ClientEvent, Delivery, Question};
use crate::domain::ids::{Name, conversation, partners};
use crate::domain::visible::visible_lines;
use crate::error::StartError;
use crate::protocol::content::{AccessChange, AccountContent, SearchRequest};
use crate::protocol::{Draft, Request};
use crate::server::chat_state::accounts::AccountEntry;
use crate::system::threads::Threads;

/// After this time without an acknowledgement, the user is informed.
const SLOW: Duration = Duration::from_secs(2);
/// The number of messages that `/history` shows by default.
const HISTORY: u32 = 20;
/// How long the client waits for acknowledgements before it exits.
const LEAVE_LIMIT: Duration = Duration::from_secs(2);
/// Makes the terminal stop marking pasted text.
const NO_PASTE_MARKS: &str = "\x1b[?2004l";

/// The state that both threads share.
struct TerminalClient {
    client: Arc<ChatClient>,
    style: Style,
    window: Arc<Mutex<Window>>,
    /// Signalled when the printer thread has changed the window.
    changed: Condvar,
    /// What the next line starts as.
    begun: Mutex<String>,
    /// The request for the next page of the last search.
    more: Mutex<Option<SearchRequest>>,
    over: AtomicBool,
}

/// Runs the client until the user leaves.
pub(crate) fn chat(client: Arc<ChatClient>, args: &ClientOptions) -> Result<Outcome, StartError> {
    let broken = |error| StartError::Other(format!("cannot use the terminal: {error}"));
    let terminal = Arc::new(TerminalClient::new(client, Style::of_output()));
    let mut editor = LineEditor::new(Arc::clone(&terminal.window)).map_err(broken)?;
    let threads = Threads::new("cli");
    let failed = |error| StartError::Other(format!("cannot start a thread: {error}"));
    leave_on_signal(&terminal.client, &threads)?;
    // Before the list of the account's rooms can arrive, which would count this one among the others.
    let mut window = terminal.window.lock();
    window.awaited.first_room = Some(args.room.to_string());
    if !(window.has_notices() && args.takes_any_room()) {
        window.open_first_room();
    }
    drop(window);
    let (printing, screen, stop) = (Arc::clone(&terminal), editor.screen(), threads.clone());
    threads.spawn("printer", move || printing.print_events(screen, &stop)).map_err(failed)?;
    say!("/help lists the commands; ctrl-d leaves.");
    // The display names should arrive before the history.
    terminal.run_errands();
    terminal.first_room().iter().for_each(|room| terminal.read(room, args.history));
    super::connect::join_restored_rooms(&terminal.client);
    while !terminal.over.load(Ordering::Relaxed) {
        let (prompt, room) = terminal.window.lock().prompt_and_room();
        let title = room.as_ref().map(|room| terminal.window.lock().title(room));
        let begun = std::mem::take(&mut *terminal.begun.lock());
        let line = editor.next(&prompt, begun).map_err(broken)?;
        let Some(line) = line else { break };
        if terminal.room() != room {
            // This line and the next ones were written for the room in the prompt. In another room, others would read them.
            terminal.window.lock().is_outside = true;
            title.iter().for_each(|title| {
                say!("* you are no longer in {title}; the arrow-up key brings a line back");
            });
        }
        match terminal.obey(&line) {
            Ok(true) => {}
            Ok(false) => break,
            Err(hint) => say!("* {}", visible_lines(&hint)),
        }
    }
    Ok(terminal.leave(&threads))
}

/// SIGTERM and SIGHUP end the client as usual. But first it leaves the cluster and restores the terminal.
fn leave_on_signal(client: &Arc<ChatClient>, threads: &Threads) -> Result<(), StartError> {
    let broken = |error| StartError::Other(format!("cannot use the terminal: {error}"));
    let modes = tcgetattr(stdin()).map_err(broken)?;
    let client = Arc::clone(client);
    on_signal(threads, &[SIGTERM, SIGHUP], move |signal| {
        // After a SIGHUP the terminal may be gone.
        let _ = tcsetattr(stdin(), OptionalActions::Now, &modes);
        show!("{NO_PASTE_MARKS}\n");
        client.stop();
        let _ = emulate_default_handler(signal);
    })
}

/// The chat's time, in the user's time zone. This machine's clock counts only if no server has given the time.
#[expect(clippy::disallowed_methods, reason = "the user means a time of the clock")]
fn now(client: &ChatClient) -> ZonedDateTime {
    let own = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let own_ms = u64::try_from(own.as_millis()).unwrap_or(u64::MAX);
    local(client.chat_time_ms(std::time::Instant::now()).unwrap_or(own_ms))
}

impl TerminalClient {
    fn new(client: Arc<ChatClient>, style: Style) -> Self {
        let mut window = Window::new(client.username(), style, now(&client).date());
        window.design = client.design();
        if client.has_notices() && window.design != "ring" {
            window.begin_notices();
        }
        Self {
            client,
            style,
            window: Arc::new(Mutex::new(window)),
            changed: Condvar::new(),
            begun: Mutex::default(),
            more: Mutex::new(None),
            over: AtomicBool::new(false),
        }
    }

    /// The current room.
    fn room(&self) -> Option<String> {
        self.window.lock().room().map(String::from)
    }

    /// The current room, or a hint for the user.
    fn here(&self) -> Result<String, String> {
        self.room().ok_or_else(|| "you are not in a room; use /join ROOM".into())
    }

    fn enter(&self, room: &str, history: Option<u32>) {
        let mut window = self.window.lock();
        let waiting = window.take_background(room).filter(|_| self.client.is_in_room(room));
        let (is_new, unread) = window.open(room);
        let topic =
            window.topic().filter(|topic| waiting.is_some() && !topic.is_empty()).map(plain);
        drop(window);
        show!("{unread}");
        topic.iter().for_each(|topic| say!("* the topic is: {topic}"));
        if let Some(waiting) = waiting {
            let count = history.unwrap_or(waiting.max(HISTORY));
            self.client.ask(Question::Last(room.into(), count));
        } else if is_new {
            self.read(room, history);
        }
    }

    /// Joins `room`, or asks for the last messages of that conversation.
    fn read(&self, room: &str, history: Option<u32>) {
        match partners(room) {
            Some(_) => {
                self.client.ask(Question::Last(room.into(), history.unwrap_or(HISTORY)));
            }
            None => self.client.join_room_with_history(room, history),
        }
    }

    fn send(&self, text: &str, room: &str) -> Result<(), String> {
        let id =
            self.client.send_message(text, room).map_err(|error| format!("not sent: {error}"))?;
        let mut window = self.window.lock();
        window.sent(id);
        window.check_mentions(text, room);
        Ok(())
    }

    /// Executes `line`. Returns whether to go on; `/quit` ends the client. The error is a hint for the user.
    fn obey(&self, line: &str) -> Result<bool, String> {
        let done = self.execute(line);
        self.run_errands();
        done
    }

    fn execute(&self, line: &str) -> Result<bool, String> {
        let here = || self.here();
        let typed = TypedLine::parse(line.trim_end_matches(['\r', '\n']));
        let (word, argument) = match &typed {
            TypedLine::Command(word, argument) => (word.as_str(), *argument),
            TypedLine::Text(text) if text.trim().is_empty() => return Ok(true),
            TypedLine::Text(text) => return self.send(text, &here()?).map(|()| true),
        };
        let argument = &*self.with_user_names(word, argument)?;
        let room = || if argument.is_empty() { here() } else { self.find_room(argument) };
        match (word, argument) {
            ("rooms", "") => {
                self.window.lock().show_directory();
                self.window.lock().show_rooms();
            }
            ("join", "") => return Err("no room given; use /join ROOM".into()),
            ("join", _) => {
                let room = room()?;
                self.enter(&room, None);
            }
            ("leave", _) => {
                let room = room()?;
                self.window.lock().leave(&room);
            }
            ("who", _) => room().map(|room| self.window.lock().show_members(&room))?,
            ("msg", _) => self.talk_to(argument)?,
            ("me", "") => return Err("no text given; use /me TEXT".into()),
            ("me", _) => self.send(Draft::action(argument).post().source(), &here()?)?,
            ("topic", "") => {
                here()?;
                let topic = self.window.lock().topic().map_or_default(String::from);
                let hint = "there is no topic here; set one with /topic TEXT";
                say!("* {}", if topic.is_empty() { hint.into() } else { plain(&topic) });
            }
            ("away" | "nick", _) => {
                self.client.ask(Question::Change(String::new(), change(word, argument)?));
            }
            ("topic" | "kick" | "op" | "deop", _) => {
                self.client.ask(Question::Change(here()?, change(word, argument)?));
            }
            ("history", _) => self.look_back(&here()?, argument)?,
            ("search", _) => self.search(argument)?,
            ("more", "") => {
                let more = self.more.lock().take();
                self.client.search(more.ok_or("there are no more results; use /search WORDS")?);
            }
            ("delete", _) => self.delete(here()?, argument)?,
            ("stats", "") => self.client.ask(Question::Statistics),
            ("access", _) => self.change_access(argument)?,
            ("user", _) => self.manage(argument)?,
            ("status", "") => self.client.ask(Question::Status),
            // This blocks while it asks servers. The other thread prints incoming messages meanwhile.
            ("why", "") => show!("{}", why(&self.client, self.style)),
            ("help" | "?", _) => say!("{}", help(&self.client.design())),
            ("quit" | "exit", "") => return Ok(false),
            _ => self.obey_request(word, argument).ok_or_else(|| format!(
                "/{word} is unknown, or takes no argument; /help lists the commands, and // sends text that starts with /"
            ))??,
        }
        Ok(true)
    }

    /// `/access`.
    fn change_access(&self, argument: &str) -> Result<(), String> {
        let change = access_change(argument)
            .ok_or_else(|| format!("{argument:?} is no change; /help lists them"))?;
        let room = self.here()?.parse::<Name>().map_err(|fault| fault.to_string())?;
        if change == AccessChange::Private {
            say!(
                "* this removes all members who were not let in by /access invite or while the room was private; /invite NAME brings one back, and /room private keeps all"
            );
        }
        self.client.ask(Question::Account(AccountContent::Access { room, change }));
        Ok(())
    }

    /// `/msg`: sends a private message, or opens the conversation if there is no text.
    fn talk_to(&self, argument: &str) -> Result<(), String> {
        let (user, text) = user_and_rest(argument)?;
        let room = conversation(&self.window.lock().username, &user);
        if text.is_empty() {
            self.enter(&room, None);
            return Ok(());
        }
        self.send(text, &room)
    }

    /// `/history`: shows the last messages of `room`, or those since a time.
    fn look_back(&self, room: &str, which: &str) -> Result<(), String> {
        if let Some(time) = which.strip_prefix("since") {
            let since = Since::parse(time.trim()).ok_or_else(|| {
                format!("{time:?} is not a time; use /history since 10:30, or since 15m")
            })?;
            self.client.ask(Question::Since(room.into(), since.at(&now(&self.client)), None));
            return Ok(());
        }
        let count = if which.is_empty() { Ok(HISTORY) } else { which.parse() };
        let count = count.map_err(|_| format!("{which:?} is not a number; use /history 20"))?;
        self.read(room, Some(count));
        Ok(())
    }

    /// `/search`: asks for the first page of results. Dates are those of the user's clock.
    fn search(&self, query: &str) -> Result<(), String> {
        if query.is_empty() {
            return Err("nothing to search for; use /search WORDS".into());
        }
        let now = now(&self.client);
        *self.more.lock() = None;
        let query = query.into();
        self.client.search(SearchRequest {
            query,
            utc_offset_min: Some(now.offset().seconds() / 60),
            time_zone: now.time_zone().iana_name().map(Into::into),
            typed: true,
            ..SearchRequest::default()
        });
        Ok(())
    }

    /// The lines to print for the answer to a search. Notes where `/more` goes on.
    fn lines_of_found(&self, found: &Found, window: &mut Window) -> String {
        let next = found.page.as_ref().ok().and_then(|page| page.next);
        *self.more.lock() = next.map(|_| SearchRequest { before: next, ..found.asked.clone() });
        let reader = window.username.clone();
        results(found, &reader, self.style, |chat| {
            window.ask_for_quotation(&Delivery::of(chat, &reader, true), None)
        })
    }

    /// `/delete`: deletes the last message of this user in `room`, the Nth last, or one by its number or id.
    fn delete(&self, room: String, which: &str) -> Result<(), String> {
        if let (number @ Some(_), "") = numbered(which) {
            let message = self.window.lock().chosen(number, true)?;
            self.client.ask(Question::Delete(message.room, message.message_id));
            return Ok(());
        }
        let count = if which.is_empty() { Ok(1) } else { which.parse() };
        let id = match count {
            Ok(count) => self.window.lock().own_message(&room, count),
            Err(_) => Some(which.into()),
        };
        let id = id.ok_or("you have no such message here; /delete 1 deletes your last one")?;
        self.client.ask(Question::Delete(room, id));
        Ok(())
    }

    /// Sends an admin's request about accounts. A new token is shown only here, once it is valid.
    fn manage(&self, words: &str) -> Result<(), String> {
        let order = user::typed(words)?;
        if let AccountContent::Add { name, .. } = &order.request
            && self.home().is_ok_and(|home| home.groups.contains_key(name.as_str()))
        {
            say!("* {}", user::naming::hides_group(name));
        }
        let secrets = order.lines_for(&self.client);
        if !secrets.is_empty() {
            let entry = AccountEntry { restricted: order.is_restricted, ..order.request.into() };
            self.answer_to::<AccountContent>(Request::Account(entry.into()))?;
            secrets.iter().for_each(|line| say!("* {line}"));
            say!("* done");
        } else if order.is_restricted {
            self.client.restrict(order.request);
        } else {
            self.client.ask(Question::Account(order.request));
        }
        Ok(())
    }

    /// The printer thread.
    fn print_events(&self, mut screen: Screen, threads: &Threads) {
        let ticker = tick(Duration::from_millis(500));
        // How many slow messages the user knows of.
        let mut told = 0;
        let mut panics = self.client.panics().clone();
        loop {
            select! {
                recv(self.client.events()) -> event => {
                    let Ok(event) = event else { return };
                    let mut text = self.lines_of(&event);
                    // Print all waiting events at once, so that the prompt is redrawn only once.
                    while let Ok(event) = self.client.events().try_recv() {
                        text.push_str(&self.lines_of(&event));
                    }
                    self.changed.notify_all();
                    if !text.is_empty() {
                        screen(text);
                    }
                }
                recv(ticker) -> _ => {
                    self.window.lock().tick();
                    let overdue = self.window.lock().overdue();
                    overdue.into_iter().for_each(&mut screen);
                    let waiting = self.client.unacknowledged();
                    let slow = waiting.iter().filter(|chat| chat.written.elapsed() > SLOW).count();
                    if slow > told {
                        let slow = counted(slow as u64, "message");
                        screen(format!("* {slow} not acknowledged yet; still trying\n"));
                    }
                    told = slow;
                }
                recv(panics) -> report => {
                    self.over.store(true, Ordering::Relaxed);
                    screen(format!("roundtable: {}; press enter\n", report.unwrap_or_default()));
                    panics = never();
                }
                recv(threads.stopped()) -> _ => return,
            }
            self.run_errands();
        }
    }

    /// The lines to print for `event`; empty if there are none.
    fn lines_of(&self, event: &ClientEvent) -> String {
        let mut window = self.window.lock();
        let text = match event {
            ClientEvent::Status(status) => status_table(status),
            ClientEvent::Found(found) => self.lines_of_found(found, &mut window),
            ClientEvent::Rooms(rooms) if !rooms.is_empty() => {
                window.lines_of(event) + &rooms_table(rooms)
            }
            ClientEvent::Statistics(statistics) => statistics_table(statistics),
            ClientEvent::Accounts(accounts) => user::table(accounts, &[]),
            ClientEvent::Refused { .. } => {
                // A room that cannot be joined must not stay the current one. Nobody joins a conversation.
                let room = window.room().filter(|room| partners(room).is_none());
                let room = room.filter(|room| !self.client.is_in_room(room)).map(String::from);
                if let Some(room) = room {
                    window.forget(&room);
                }
                window.lines_of(event)
            }
            ClientEvent::Ended { .. } => {
                self.over.store(true, Ordering::Relaxed);
                window.lines_of(event) + "* press enter to leave\n"
            }
            _ => window.lines_of(event),
        };
        window.printable(&text)
    }

    /// Waits briefly for acknowledgements, and lists the missing ones.
    fn leave(&self, threads: &Threads) -> Outcome {
        let paused = self.window.lock().end_pause();
        show!("{paused}");
        self.window.lock().send_markers();
        self.run_errands();
        let mut complete = self.client.wait_acknowledged(LEAVE_LIMIT);
        for request in self.client.unanswered() {
            use Request::{Create, Edit, Follow, Invite, Person, React, Room};
            if let Create(_) | Edit(_) | Follow(_) | Invite(_) | Person(_) | React(_) | Room(_) =
                request.content
            {
                complain(&format!(
                    "not acknowledged: a request of the type {}",
                    request.type_name()
                ));
                complete = false;
            }
        }
        for chat in self.client.unacknowledged() {
            let text: String = chat.text.source().chars().take(60).collect();
            complain(&format!("not acknowledged: {text:?}"));
        }
        threads.stop();
        self.client.stop();
        let well = complete && !self.over.load(Ordering::Relaxed);
        if well { Outcome::Done } else { Outcome::Failed }
    }
}

#[cfg(test)]
mod tests;
