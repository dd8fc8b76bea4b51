//! The side of an IRC connection to which the server sends: it converts messages, and gives answers to the [`Session`](super::session).

use std::borrow::Cow;
use std::collections::VecDeque;
use std::mem;

use parking_lot::Mutex;

use super::capabilities::Capabilities;
use super::render::Names;
use super::reply::Reply;

use crate::domain::UserId;
use crate::network::frames::Blocks;
use crate::network::translator::{Translated, Translator};
use crate::protocol::content::{Cause, Update};
use crate::protocol::{Code, Event, Message, Refusal};

/// How many lines wait for the end of a JOIN. Further lines overtake it.
const HELD_MAX: usize = 1000;

/// The answer to a request: the last message, and before it the notices of what the request has changed.
pub(super) type Answer = Result<(Message<Event>, Vec<Message<Event>>), Refusal>;

/// An IRC client, as the threads see it that send to it.
#[derive(Debug)]
pub(super) struct Client {
    names: Names,
    /// The beginning of each message id of this connection.
    prefix: String,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    capabilities: Capabilities,
    /// The client's user. `None` before registration: then the client is told nothing but answers.
    user: Option<UserId>,
    /// The id of the request whose answer the session waits for, and the notices that came for it.
    asked: Option<(String, Vec<Message<Event>>)>,
    /// Which UPDATEs belong to that request. They have the id of their message, not of the request.
    takes: Option<Updates>,
    answer: Option<Answer>,
    /// The CHATs whose answers the session does not wait for, oldest first.
    said: VecDeque<Said>,
    /// The last QUIT. The server tells of each room that the user has left.
    quit: Option<Vec<u8>>,
    /// The lines that wait for the end of a JOIN.
    held: Option<Vec<Vec<u8>>>,
}

/// The UPDATEs that are notices of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Updates {
    /// The details of the messages in its answer.
    Details,
    /// The user's reactions.
    OwnReactions,
}

impl State {
    /// Whether `update` belongs to the request that is waiting.
    fn awaits(&self, update: &Update) -> bool {
        let is_taken = match &update.cause {
            Some(Cause::React { by, .. } | Cause::Unreact { by, .. }) => {
                self.takes == Some(Updates::OwnReactions) && self.user.as_ref() == Some(by)
            }
            cause => self.takes == Some(Updates::Details) && cause.is_none(),
        };
        is_taken && self.asked.is_some()
    }

    /// Passes the `lines` about `notice` to `send`, unless they wait or are needless. Each ends with `\r\n`.
    fn tell(&mut self, notice: &Event, lines: &[u8], send: &mut dyn FnMut(&[u8])) {
        match notice {
            _ if self.user.is_none() => return,
            // The client cannot answer a HEARTBEAT while a request of it waits, and need not.
            Event::Heartbeat if self.asked.is_some() => return,
            Event::JoinRoom(_) => self.quit = None,
            Event::LeaveRoom(Some(leave)) if leave.quits && self.quit.as_deref() == Some(lines) => {
                return;
            }
            Event::LeaveRoom(Some(leave)) if leave.quits => self.quit = Some(lines.into()),
            _ => {}
        }
        let lines = lines.split(|byte| *byte == b'\n').filter(|line| !line.is_empty());
        match &mut self.held {
            Some(held) if held.len() < HELD_MAX => held.extend(lines.map(Vec::from)),
            _ => lines.for_each(send),
        }
    }
}

/// A CHAT without an answer to the client.
#[derive(Debug)]
struct Said {
    id: String,
    /// What the client is told if it is refused.
    refusal: String,
    lines: Vec<Reply>,
    is_done: bool,
}

impl Client {
    /// A client whose message ids begin with `prefix`.
    pub(super) fn new(names: Names, prefix: &str) -> Self {
        Self { names, prefix: prefix.into(), state: Mutex::default() }
    }

    /// Sets the capabilities for later messages.
    pub(super) fn set_capabilities(&self, capabilities: Capabilities) {
        self.state.lock().capabilities = capabilities;
    }

    /// Sets the client's user, whose nick is `nick`. From now on the client is told about others.
    pub(super) fn set_user(&self, nick: &str) {
        self.state.lock().user = Some(nick.to_ascii_lowercase().into());
    }

    /// Call before the request `id` is sent.
    pub(super) fn expect_answer(&self, id: &str) {
        let mut state = self.state.lock();
        (state.asked, state.answer) = (Some((id.into(), Vec::new())), None);
    }

    /// Call before a request is sent whose notices include `updates`.
    pub(super) fn expect_updates(&self, updates: Updates) {
        self.state.lock().takes = Some(updates);
    }

    /// The answer to the request, once it is there.
    pub(super) fn take_answer(&self) -> Option<Answer> {
        self.state.lock().answer.take()
    }

    /// Call before the CHAT `id` is sent without waiting. `refusal` is the beginning of the line for the client if it is refused; empty if
    /// it is not told.
    pub(super) fn expect_echo(&self, id: &str, refusal: String) {
        let said = Said { id: id.into(), refusal, lines: Vec::new(), is_done: false };
        self.state.lock().said.push_back(said);
    }

    /// Whether all CHATs are answered.
    pub(super) fn has_said_all(&self) -> bool {
        self.state.lock().said.is_empty()
    }

    /// Until [`release`](Self::release), lines about others wait.
    pub(super) fn hold(&self) {
        self.state.lock().held.get_or_insert_default();
    }

    /// Passes the lines that waited to `send`.
    pub(super) fn release(&self, send: &mut dyn FnMut(&[u8])) {
        let mut state = self.state.lock();
        state.held.take().iter().flatten().for_each(|line| send(line));
    }

    /// The lines about `notice`. Each ends with `\r\n`.
    fn lines(&self, notice: &Message<Event>, capabilities: Capabilities) -> Vec<u8> {
        self.names.quotes.note(notice);
        let mut bytes = Vec::new();
        for line in self.names.lines(notice, capabilities) {
            line.write_to(&mut bytes);
            bytes.push(b'\n');
        }
        bytes
    }

    /// Whether `msg` is an answer, or a notice of a request that waits. A part of a history is neither, whatever its id is.
    fn is_own(&self, state: &State, msg: &Message<Event>) -> bool {
        let Message { message_id, sender_id, content, .. } = msg;
        let is_pending = || {
            state.asked.as_ref().is_some_and(|(id, _)| id == message_id)
                || state.said.iter().any(|said| said.id == *message_id)
        };
        match content {
            Event::Update(update) => state.awaits(update),
            _ if !message_id.starts_with(&self.prefix) => false,
            // Others can copy an id, but only the server answers.
            _ => is_answer(content) || state.user.as_ref() == Some(sender_id) && is_pending(),
        }
    }

    /// Gives a message that [`is_own`](Self::is_own) to the request or the CHAT that waits for it.
    fn take_own(&self, state: &mut State, msg: Cow<Message<Event>>, send: &mut dyn FnMut(&[u8])) {
        let is_answer = is_answer(&msg.content);
        if let Some((id, notices)) = &mut state.asked
            && (*id == msg.message_id || matches!(msg.content, Event::Update(_)))
        {
            if !is_answer {
                return notices.push(msg.into_owned());
            }
            let notices = mem::take(notices);
            (state.asked, state.takes) = (None, None);
            state.answer = Some(match refusal_in(&msg.content) {
                Some(refusal) => Err(refusal),
                None => Ok((msg.into_owned(), notices)),
            });
            return;
        }
        let Some(said) = state.said.iter_mut().find(|said| said.id == msg.message_id) else {
            return;
        };
        if !is_answer {
            if state.capabilities.has("echo-message") {
                said.lines = self.names.echo(&msg, state.capabilities);
            }
            return;
        }
        said.is_done = true;
        if let Some(error) = refusal_in(&msg.content) {
            let refusal = format!("{} :{}", said.refusal, error.reason);
            let is_told = !said.refusal.is_empty();
            said.lines = is_told.then(|| Reply::new(refusal)).into_iter().collect();
        }
        while let Some(done) = state.said.pop_front_if(|said| said.is_done) {
            done.lines.iter().for_each(|line| send(&line.to_line()));
        }
    }
}

impl Translator for Client {
    fn translate(&self, event: Message<Event>, send: &mut dyn FnMut(&[u8])) -> bool {
        let mut state = self.state.lock();
        let is_own = self.is_own(&state, &event);
        if is_own {
            self.names.quotes.note(&event);
            self.take_own(&mut state, Cow::Owned(event), send);
        } else if state.user.is_some() {
            let lines = self.lines(&event, state.capabilities);
            state.tell(&event.content, &lines, send);
        }
        is_own
    }

    fn translate_all(&self, blocks: &mut Blocks, send: &mut dyn FnMut(Translated)) -> bool {
        let mut state = self.state.lock();
        // Clients can choose from millions of sets. Found once for all of them: whether only a few capabilities matter here.
        let others = blocks.converted(u32::MAX, |notice| {
            vec![0; usize::from(!matches!(notice.content, Event::Chat(_) | Event::Delete))]
        });
        let all = state.capabilities;
        let capabilities = if others.bytes.is_empty() { all.for_chats() } else { all };
        let lines =
            blocks.converted(capabilities.bits(), |notice| self.lines(notice, capabilities));

        let waits = state.asked.is_some() || !state.said.is_empty();
        let has_own = waits && blocks.notices().iter().any(|notice| self.is_own(&state, notice));
        if !has_own && state.user.is_some() && state.held.is_none() {
            send(Translated::All(&lines));
            return false;
        }
        let send = &mut |line: &[u8]| send(Translated::Line(line));
        for (notice, lines) in blocks.notices().iter().zip(lines.frames()) {
            if self.is_own(&state, notice) {
                self.take_own(&mut state, Cow::Borrowed(notice), send);
            } else {
                state.tell(&notice.content, lines, send);
            }
        }
        has_own
    }

    fn last_words(&self, error: &Refusal) -> Vec<u8> {
        Reply::new(format_args!("ERROR :{error}")).to_line()
    }

    fn session_ended(&self) -> bool {
        self.state.lock().user.is_some()
    }
}

/// Whether `event` ends the request whose id it has. The notices of what that has changed have this id, too.
fn is_answer(event: &Event) -> bool {
    use Event as E;
    !matches!(
        event,
        E::Chat(_)
            | E::Update(_)
            | E::Delete
            | E::Rename(_)
            | E::Topic(_)
            | E::Mode(_)
            | E::Kick(_)
            | E::Away(_)
            | E::Read(_)
    )
}

fn refusal_in(answer: &Event) -> Option<Refusal> {
    match answer {
        Event::Error(refusal) => Some(refusal.clone()),
        // IRC has no answer for a request that waits for another site, and the next line must not wait with it.
        Event::Waiting(waiting) => Some(Refusal::new(Code::Other(String::new()), waiting.reason())),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::network::Frames;
    use crate::network::translator::notice_in;

    #[test]
    fn messages_for_many_are_decoded_once_and_converted_once_for_each_set_of_capabilities() {
        let json =
            r#"{"type":"CHAT","sender_id":"bob","room_id":"a","content":"hi","timestamp":0}"#;
        let mut blocks = Blocks::of(Frames::of_one(json.as_bytes()));
        let notices = blocks.notices();
        let [plain, same, timed] = ["", "batch", "server-time"].map(|capabilities| {
            let (client, mut lines) = (Client::new(Names::new("n1", "test"), "irc"), None);
            client.set_user("alice");
            client.set_capabilities(Capabilities::default().after(capabilities).unwrap());
            client.translate_all(&mut blocks, &mut |translated| {
                if let Translated::All(block) = translated {
                    lines = Some(Arc::clone(block));
                }
            });
            lines.unwrap()
        });
        assert!(Arc::ptr_eq(&plain, &same) && plain.bytes != timed.bytes);
        assert!(Arc::ptr_eq(&notices, &blocks.notices()));
    }

    #[test]
    fn a_message_of_somebody_else_with_a_copied_id_is_shown() {
        let client = Client::new(Names::new("n1", "test"), "irc");
        client.set_user("Alice");
        client.expect_answer("irc-1");
        client.expect_echo("irc-2", String::new());
        let mut told = Vec::new();
        for (id, sender) in [(1, "eve"), (2, "eve"), (2, "alice")] {
            let json = format!(
                r#"{{"message_id":"irc-{id}","type":"CHAT","sender_id":"{sender}","room_id":"a","content":"{id}"}}"#
            );
            let is_own = client.translate(notice_in(json.as_bytes()).unwrap(), &mut |line| {
                told.push(String::from_utf8(line.to_vec()).unwrap());
            });
            assert_eq!(is_own, sender == "alice", "only these wake the session");
        }
        assert_eq!(told, [":eve!eve@test PRIVMSG #a :1\r", ":eve!eve@test PRIVMSG #a :2\r"]);
        assert!(!client.has_said_all(), "nobody else can answer");
    }

    #[test]
    fn messages_for_many_are_the_lines_of_each() {
        let json = [("irc-1", "alice", "a"), ("b-1", "bob", "a\\nb"), ("b-2", "bob", "")];
        let json = json.map(|(id, sender, text)| {
            format!(r#"{{"message_id":"{id}","type":"CHAT","sender_id":"{sender}","room_id":"a","content":"{text}"}}"#)
        });
        let mut frames = Frames::default();
        json.iter().for_each(|json| frames.push(|out| out.extend_from_slice(json.as_bytes())));
        let mut blocks = Blocks::of(frames);
        for (prefix, capabilities, holds) in
            [("irc", "", false), ("irc", "echo-message", false), ("c", "", false), ("c", "", true)]
        {
            let client = || {
                let client = Client::new(Names::new("n1", "test"), prefix);
                client.set_user("alice");
                client.set_capabilities(Capabilities::default().after(capabilities).unwrap());
                client.expect_echo("irc-1", String::new());
                if holds {
                    client.hold();
                }
                client
            };
            let (mut together, mut single) = (Vec::new(), Vec::new());
            let (many, one) = (client(), client());
            many.translate_all(&mut blocks, &mut |translated| match translated {
                Translated::Line(line) => together.extend([line, b"\n"].concat()),
                Translated::All(lines) => together.extend_from_slice(&lines.bytes),
            });
            for json in &json {
                one.translate(notice_in(json.as_bytes()).unwrap(), &mut |line| {
                    single.extend([line, b"\n"].concat());
                });
            }
            assert_eq!(String::from_utf8(together), String::from_utf8(single));
        }
    }
}
