//! The side of an IRC connection to which the server sends: it converts messages, and gives answers to the [`Session`](super::session).

use std::collections::VecDeque;
use std::mem;
use std::sync::Arc;

use parking_lot::Mutex;

use super::capabilities::Capabilities;
use super::render::Names;
use super::reply::Reply;
use crate::domain::content::sites::Waiting;
use crate::domain::content::{Cause, ErrorContent, Update};
use crate::domain::{Kind, Message};
use crate::error::RequestError;
use crate::network::frames::Blocks;
use crate::network::translator::{Translated, Translator};

/// How many messages are remembered as lines.
const RENDERED_MAX: usize = 16;
/// The most bytes of the remembered messages and their lines. The last message is remembered in any case.
const RENDERED_BYTES_MAX: usize = 4 << 20;
/// A longer message is decoded only once, for all sets of capabilities.
const LONG_BYTES: usize = 4096;
/// How many lines wait for the end of a JOIN. Further lines overtake it.
const HELD_MAX: usize = 1000;

/// The lines of the last messages. A message is converted once for all its receivers with the same capabilities.
#[derive(Debug, Default)]
pub(super) struct Rendered(Mutex<VecDeque<Converted>>);

#[derive(Debug)]
struct Converted {
    message: Box<[u8]>,
    /// The same message. `None` if it cannot be read.
    decoded: Arc<Option<Message>>,
    capabilities: Capabilities,
    lines: Arc<[Vec<u8>]>,
}

impl Converted {
    fn bytes(&self) -> usize {
        2 * self.message.len() + self.lines.iter().map(Vec::len).sum::<usize>()
    }
}

impl Rendered {
    fn lines(&self, message: &[u8], capabilities: Capabilities, names: &Names) -> Arc<[Vec<u8>]> {
        let mut all = self.0.lock();
        let is_same = |known: &&Converted| *known.message == *message;
        let has_lines = |known: &&Converted| known.capabilities == capabilities && is_same(known);
        if let Some(known) = all.iter().find(has_lines) {
            return Arc::clone(&known.lines);
        }
        // Decoding a long message takes longer than its lines do.
        let decoded = all.iter().find(is_same).map_or_else(
            || Arc::new(Message::decode(message).ok()),
            |known| Arc::clone(&known.decoded),
        );
        decoded.iter().for_each(|msg| names.quotes.note(msg));
        let lines = decoded.iter().flat_map(|msg| names.lines(msg, capabilities));
        let lines: Arc<[_]> = lines.map(|line| line.to_line()).collect();
        all.push_front(Converted {
            message: message.into(),
            decoded,
            capabilities,
            lines: Arc::clone(&lines),
        });
        let mut bytes = 0;
        let fits = |known: &&Converted| {
            bytes += known.bytes();
            bytes <= RENDERED_BYTES_MAX
        };
        let kept = all.iter().take_while(fits).count();
        all.truncate(kept.clamp(1, RENDERED_MAX));
        lines
    }
}

/// The answer to a request: the last message, and before it the notices of what the request has changed.
pub(super) type Answer = Result<(Message, Vec<Message>), ErrorContent>;

/// An IRC client, as the threads see it that send to it.
#[derive(Debug)]
pub(super) struct Client {
    names: Names,
    rendered: Arc<Rendered>,
    /// The beginning of each message with an id of this connection.
    own: String,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    capabilities: Capabilities,
    /// The client's user. `None` before registration: then the client is told nothing but answers.
    user: Option<String>,
    /// The id of the request whose answer the session waits for, and the notices that came for it.
    asked: Option<(String, Vec<Message>)>,
    /// Which UPDATEs belong to that request. They have the id of their message, not of the request.
    takes: Option<Updates>,
    answer: Option<Answer>,
    /// The CHATs whose answers the session does not wait for, oldest first.
    said: VecDeque<Said>,
    /// The last QUIT. The server tells of each room that the user has left.
    quit: Option<Arc<[Vec<u8>]>>,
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
    /// Keeps `update` if it belongs to the request that is waiting. Returns whether it does.
    fn take_update(&mut self, update: Message) -> bool {
        let is_own = match update.content.parse::<Update>().unwrap_or_default().cause {
            Some(Cause::React { by, .. } | Cause::Unreact { by, .. }) => {
                self.takes == Some(Updates::OwnReactions) && self.user == Some(by)
            }
            cause => self.takes == Some(Updates::Details) && cause.is_none(),
        };
        let notices = self.asked.as_mut().filter(|_| is_own);
        notices.map(|(_, notices)| notices.push(update)).is_some()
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
    pub(super) fn new(names: Names, rendered: Arc<Rendered>, prefix: &str) -> Self {
        let own = format!("{{\"message_id\":\"{prefix}");
        Self { names, rendered, own, state: Mutex::default() }
    }

    /// Sets the capabilities for later messages.
    pub(super) fn set_capabilities(&self, capabilities: Capabilities) {
        self.state.lock().capabilities = capabilities;
    }

    /// Sets the client's user, whose nick is `nick`. From now on the client is told about others.
    pub(super) fn set_user(&self, nick: &str) {
        self.state.lock().user = Some(nick.to_ascii_lowercase());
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

    /// Passes the lines for `message` to `send`, or to the session that waits for it. Returns whether it may wait for it.
    fn tell(&self, state: &mut State, message: &[u8], send: &mut dyn FnMut(&[u8])) -> bool {
        let is_update = has_type(message, b"UPDATE\"");
        let may_be_own = if is_update {
            state.takes.is_some()
        } else {
            message.starts_with(self.own.as_bytes())
        };
        if may_be_own && let Ok(msg) = Message::decode(message) {
            self.names.quotes.note(&msg);
            let is_own =
                if is_update { state.take_update(msg) } else { self.take_own(state, msg, send) };
            if is_own {
                return true;
            }
        }
        // The client cannot answer a HEARTBEAT while a request of it waits, and need not.
        let is_busy = state.asked.is_some() && message.starts_with(b"{\"type\":\"HEARTBEAT\"");
        if state.user.is_none() || is_busy {
            return false;
        }
        let lines = self.rendered.lines(message, state.capabilities, &self.names);
        if message.starts_with(b"{\"type\":\"JOIN_ROOM\"") {
            state.quit = None;
        } else if message.ends_with(b"\"quits\":true}}") {
            if state.quit.as_ref() == Some(&lines) {
                return false;
            }
            state.quit = Some(Arc::clone(&lines));
        }
        match &mut state.held {
            Some(held) if held.len() < HELD_MAX => held.extend(lines.iter().cloned()),
            _ => lines.iter().for_each(|line| send(line)),
        }
        false
    }

    /// Handles a message with an id of this connection. False if it is no answer: for example, it is a part of a history.
    fn take_own(&self, state: &mut State, msg: Message, send: &mut dyn FnMut(&[u8])) -> bool {
        let is_answer =
            !msg.rules().is_note && !matches!(msg.kind(), Kind::Chat | Kind::Rename | Kind::Delete);
        // Others can copy an id, but only the server answers.
        if !is_answer && state.user.as_ref() != Some(&msg.sender_id) {
            return false;
        }
        if let Some((id, notices)) = &mut state.asked
            && *id == msg.message_id
        {
            if !is_answer {
                notices.push(msg);
                return true;
            }
            let notices = mem::take(notices);
            (state.asked, state.takes) = (None, None);
            state.answer = Some(match error_of(&msg) {
                Some(error) => Err(error),
                None => Ok((msg, notices)),
            });
            return true;
        }
        let Some(said) = state.said.iter_mut().find(|said| said.id == msg.message_id) else {
            return is_answer;
        };
        if !is_answer {
            if state.capabilities.has("echo-message") {
                said.lines = self.names.echo(&msg, state.capabilities);
            }
            return true;
        }
        said.is_done = true;
        if let Some(error) = error_of(&msg) {
            let refusal = format!("{} :{}", said.refusal, error.reason);
            let is_told = !said.refusal.is_empty();
            said.lines = is_told.then(|| Reply::new(refusal)).into_iter().collect();
        }
        while state.said.front().is_some_and(|said| said.is_done) {
            let done = state.said.pop_front();
            done.iter().flat_map(|said| &said.lines).for_each(|line| send(&line.to_line()));
        }
        true
    }
}

impl Translator for Client {
    fn translate(&self, message: &[u8], send: &mut dyn FnMut(&[u8])) -> bool {
        self.tell(&mut self.state.lock(), message, send)
    }

    fn translate_all(&self, blocks: &mut Blocks, send: &mut dyn FnMut(Translated)) -> bool {
        let mut state = self.state.lock();
        let is_own = |message: &[u8]| message.starts_with(self.own.as_bytes());
        if state.user.is_none() || state.held.is_some() || state.takes.is_some() {
            let mut is_awaited = false;
            for message in blocks.bodies() {
                is_awaited |=
                    self.tell(&mut state, message, &mut |line| send(Translated::Line(line)));
            }
            return is_awaited;
        }
        // Clients can choose from millions of sets. Found once for all of them: whether only a few capabilities matter here.
        let others = blocks.converted(u32::MAX, |message| vec![0; usize::from(!is_said(message))]);
        let all = state.capabilities;
        let capabilities = if others.bytes.is_empty() { all.for_chats() } else { all };
        let lines = blocks.converted(capabilities.bits(), |message| {
            if message.len() > LONG_BYTES {
                // Each client may have other capabilities, and must not cause another decoding.
                let lines = self.rendered.lines(message, capabilities, &self.names);
                return lines
                    .iter()
                    .flat_map(|line| [line.as_slice(), b"\n"])
                    .collect::<Vec<_>>()
                    .concat();
            }
            let msg = Message::decode(message).ok();
            msg.iter().for_each(|msg| self.names.quotes.note(msg));
            let lines = msg.iter().flat_map(|msg| self.names.lines(msg, capabilities));
            lines.fold(Vec::new(), |mut bytes, line| {
                line.write_to(&mut bytes);
                bytes.push(b'\n');
                bytes
            })
        });
        let waits = state.asked.is_some() || !state.said.is_empty();
        if !waits || !blocks.bodies().any(is_own) {
            send(Translated::All(&lines));
            return false;
        }
        for (message, lines) in blocks.bodies().zip(lines.frames()) {
            if is_own(message) {
                self.tell(&mut state, message, &mut |line| send(Translated::Line(line)));
            } else if let Some(lines) = lines.strip_suffix(b"\n") {
                send(Translated::Line(lines));
            }
        }
        true
    }

    fn last_words(&self, error: &RequestError) -> Vec<u8> {
        Reply::new(format_args!("ERROR :{error}")).to_line()
    }

    fn session_ended(&self) -> bool {
        self.state.lock().user.is_some()
    }
}

/// Whether `message` is a CHAT or a DELETE.
fn is_said(message: &[u8]) -> bool {
    has_type(message, b"CHAT\"") || has_type(message, b"DELETE\"")
}

/// Whether the type of `message` begins with `name`.
fn has_type(message: &[u8], name: &[u8]) -> bool {
    const KEY: &[u8] = b"\"type\":\"";
    let at = message.windows(KEY.len()).position(|bytes| bytes == KEY);
    at.is_some_and(|at| message[at + KEY.len()..].starts_with(name))
}

fn error_of(msg: &Message) -> Option<ErrorContent> {
    // IRC has no answer for a request that waits for another site, and the next line must not wait with it.
    let is_error = matches!(msg.kind(), Kind::Error | Kind::Site);
    let unknown = || ErrorContent {
        code: String::new(),
        reason: msg.content.parse().map_or("the request failed".into(), |it: Waiting| it.reason()),
        retryable: false,
        retry_after_s: None,
    };
    is_error.then(|| msg.content.parse().unwrap_or_else(|_| unknown()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::network::Frames;

    #[test]
    fn remembered_lines_have_a_limit_in_bytes() {
        let (rendered, names) = (Rendered::default(), Names::new("n1", "test"));
        let json = |id, bytes| {
            let text = "a\\n".repeat(bytes / 3);
            format!(r#"{{"type":"CHAT","sender_id":"bob","room_id":"r{id}","content":"{text}"}}"#)
        };
        let convert = |json: &str, capabilities: &str| {
            let capabilities = Capabilities::default().after(capabilities).unwrap();
            rendered.lines(json.as_bytes(), capabilities, &names)
        };
        for id in 0..10 {
            convert(&json(id, 1 << 20), "");
            convert(&json(id, 1 << 20), "batch");
        }
        let bytes: usize = rendered.0.lock().iter().map(Converted::bytes).sum();
        assert!(bytes <= RENDERED_BYTES_MAX, "{bytes}");
        let short = json(1, 3);
        assert!(Arc::ptr_eq(&convert(&short, ""), &convert(&short, "")), "converted once");
        convert(&json(0, 3 * RENDERED_BYTES_MAX), "");
        assert_eq!(rendered.0.lock().len(), 1);
    }

    #[test]
    fn a_message_of_somebody_else_with_a_copied_id_is_shown() {
        let client = Client::new(Names::new("n1", "test"), Arc::default(), "irc");
        client.set_user("Alice");
        client.expect_answer("irc-1");
        client.expect_echo("irc-2", String::new());
        let mut told = Vec::new();
        for (id, sender) in [(1, "eve"), (2, "eve"), (2, "alice")] {
            let json = format!(
                r#"{{"message_id":"irc-{id}","type":"CHAT","sender_id":"{sender}","room_id":"a","content":"{id}"}}"#
            );
            let is_own = client.translate(json.as_bytes(), &mut |line| {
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
                let client = Client::new(Names::new("n1", "test"), Arc::default(), prefix);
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
                one.translate(json.as_bytes(), &mut |line| single.extend([line, b"\n"].concat()));
            }
            assert_eq!(String::from_utf8(together), String::from_utf8(single));
        }
    }
}
