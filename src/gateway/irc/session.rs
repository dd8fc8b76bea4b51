//! Carries out the commands of one client.

use std::mem;
use std::time::{Duration, Instant};

use super::capabilities::Capabilities;
use super::client::{Answer, Client};
use super::history::Missed;
use super::registration::{Registration, word};
use super::render::Names;
use super::reply::Reply;
use super::{Line, Link, is_too_long};
use crate::domain::content::{ClientHeartbeat, ErrorContent, Leave};
use crate::domain::ids::{Name, conversation};
use crate::domain::{Chat, ChatText, Message, MessageType, TextKind};
use crate::network::Batch;

/// How long an answer may take. Then the client should try another server.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(6);
/// The same for a login: many people may log in at once.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(125);
/// With this many lines, the answer to a command gets no further part of a list. It is in memory, and has to fit in the client's queue.
const LIST_LINES_MAX: usize = 20_000;

/// The server charges a client for requests, and pauses it. The gateway answers some lines alone, so it sends one for this many.
const LINES_PER_REQUEST: u8 = 8;

/// The connection ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Ended;

/// The client of one connection, as the thread sees it that reads the connection.
pub(super) struct Session<'a> {
    pub(super) names: &'a Names,
    pub(super) link: &'a dyn Link,
    pub(super) client: &'a Client,
    /// The beginning of each message id.
    prefix: String,
    requests: u64,
    /// The lines that were no CHATs, since the server was last sent a HEARTBEAT for them.
    unpaid_lines: u8,
    /// The user's name, as the client writes it. `*` before registration.
    pub(super) nick: String,
    pub(super) capabilities: Capabilities,
    /// `None` once the client has registered.
    pub(super) registration: Option<Box<Registration>>,
    /// CHATs that are not passed on yet.
    chats: Batch,
    /// The answer to the current command.
    replies: Vec<Reply>,
    /// The size of the earlier messages in it, in bytes.
    pub(super) history_bytes: usize,
    /// Lines after the answer that do not belong to it.
    pub(super) others: Vec<Reply>,
    batches: u64,
    /// The users of whose coming and going the client is told.
    pub(super) monitored: Vec<String>,
    /// The room of the last marker that the client has set, and its time.
    pub(super) last_read: Option<(String, u64)>,
    /// What the user has missed while no client was connected.
    pub(super) missed: Option<Missed>,
    /// Why the session ends.
    reason: String,
}

impl<'a> Session<'a> {
    /// The session of `client`, whose message ids begin with `prefix`.
    pub(super) fn new(
        names: &'a Names,
        link: &'a dyn Link,
        client: &'a Client,
        prefix: String,
    ) -> Self {
        Self {
            names,
            link,
            client,
            prefix,
            requests: 0,
            unpaid_lines: 0,
            nick: "*".into(),
            capabilities: Capabilities::default(),
            registration: Some(Box::default()),
            chats: Batch::default(),
            replies: Vec::new(),
            history_bytes: 0,
            others: Vec::new(),
            batches: 0,
            monitored: Vec::new(),
            last_read: None,
            missed: None,
            reason: "Connection closed".into(),
        }
    }

    pub(super) fn is_registered(&self) -> bool {
        self.registration.is_none()
    }

    /// Carries out one line of the client.
    pub(super) fn take_line(&mut self, line: &[u8]) -> Result<(), Ended> {
        self.count_line()?;
        self.unpaid_lines += 1;
        if self.unpaid_lines >= LINES_PER_REQUEST {
            self.unpaid_lines = 0;
            self.pong();
        }
        let line = line.strip_suffix(b"\n").unwrap_or(line);
        let line = line.strip_suffix(b"\r").unwrap_or(line);
        if is_too_long(line) {
            self.reply("417", ":The line is too long");
            self.finish(None);
            return Ok(());
        }
        let Ok(text) = str::from_utf8(line) else {
            self.fail("*", "INVALID_UTF8", "", "Only UTF-8 is accepted");
            self.finish(None);
            return Ok(());
        };
        let line = Line::parse(text.trim_end_matches('\0'));
        let label = line.tag("label").filter(|_| self.capabilities.has("labeled-response"));
        if line.command.is_empty() {
            return Ok(());
        }
        let fits = !self.names.is_too_long_with_source(&self.nick, &line);
        if fits && label.is_none() && self.say_quickly(&line) {
            self.unpaid_lines = self.unpaid_lines.saturating_sub(1);
            return Ok(());
        }
        self.pass_on_chats();
        self.wait_for_echoes()?;
        if !fits {
            self.reply("417", ":The message is too long");
            self.finish(label);
            return Ok(());
        }
        let done = self.carry_out(&line);
        self.finish(label);
        done
    }

    fn carry_out(&mut self, line: &Line) -> Result<(), Ended> {
        let missing = |count| line.params.len() < count || line.param(0).is_empty();
        let params_min = match line.command.as_str() {
            "JOIN" | "PART" | "TOPIC" | "MODE" | "WHOIS" | "USERHOST" | "ISON" | "SETNAME" => 1,
            "KICK" => 2,
            "INVITE" if !line.params.is_empty() => 2,
            _ => 0,
        };
        if self.is_registered() && missing(params_min) && params_min > 0 {
            self.too_few(&line.command);
            return Ok(());
        }
        match line.command.as_str() {
            "PING" => self.ping(line),
            "PONG" => {
                self.pong();
                Ok(())
            }
            "QUIT" => self.quit(line),
            "CAP" => self.cap(line),
            "NICK" | "USER" | "PASS" | "AUTHENTICATE" | "WEBIRC" => self.register(line),
            command if !self.is_registered() => {
                self.reply("451", format_args!("{command} :Register first, with NICK and USER"));
                Ok(())
            }
            "PRIVMSG" | "NOTICE" | "TAGMSG" => self.say(line),
            "JOIN" => self.join(line),
            "PART" => self.part(line),
            "TOPIC" => self.topic(line),
            "NAMES" => self.names(line),
            "LIST" => self.list(line),
            "MODE" => self.mode(line),
            "KICK" => self.kick(line),
            "INVITE" => self.invite(line),
            "AWAY" => self.away(line),
            "WHO" => self.who(line),
            "WHOIS" => self.whois(line),
            "WHOWAS" => self.whowas(line),
            "USERHOST" => self.userhost(line),
            "ISON" => self.is_on(line),
            "LUSERS" => self.lusers(),
            "MONITOR" => self.monitor(line),
            "SETNAME" => self.set_name(line),
            "CHATHISTORY" => self.chat_history(line),
            "MARKREAD" => self.mark_read(line),
            "REDACT" => self.redact(line),
            _ if self.inform(line) => Ok(()),
            command => {
                self.reply("421", format_args!("{command} :Unknown command"));
                Ok(())
            }
        }
    }

    // ------------------------------------------------------------ answers

    /// Adds a line to the answer.
    pub(super) fn add(&mut self, line: impl std::fmt::Display) {
        self.replies.push(Reply::new(line));
    }

    /// Adds a line with tags to the answer.
    pub(super) fn add_reply(&mut self, reply: Reply) {
        self.replies.push(reply);
    }

    /// Adds a line with a number to the answer.
    pub(super) fn reply(&mut self, number: &str, text: impl std::fmt::Display) {
        let line = format!(":{} {number} {} {text}", self.names.server, self.nick);
        self.add(line);
    }

    /// Where a list goes on, if there is more and the answer has room for it. Otherwise the client is told that the end is missing.
    pub(super) fn next_part(&mut self, next: Option<String>) -> Option<String> {
        let is_full = self.replies.len() >= LIST_LINES_MAX;
        if is_full && next.is_some() {
            self.reply("416", "* :The list is too long; its end is missing");
        }
        next.filter(|_| !is_full)
    }

    pub(super) fn too_few(&mut self, command: &str) {
        self.reply("461", format_args!("{command} :Not enough parameters"));
    }

    /// Adds what `notices` of the client's own request are.
    pub(super) fn add_notices(&mut self, notices: &[Message]) {
        for msg in notices {
            self.replies.extend(self.names.lines(msg, self.capabilities));
        }
    }

    /// Sends the answer. With a label it is one line with the label, or a batch.
    pub(super) fn finish(&mut self, label: Option<&str>) {
        let mut replies = mem::take(&mut self.replies);
        self.history_bytes = 0;
        if let Some(label) = label {
            let names = self.names;
            let server = &names.server;
            replies = match replies.len() {
                0 => vec![Reply::new(format_args!(":{server} ACK")).tagged("label", label)],
                1 => replies.into_iter().map(|reply| reply.tagged("label", label)).collect(),
                _ => {
                    self.batches += 1;
                    let batch = self.batches;
                    let begin = format!(":{server} BATCH +{batch} labeled-response");
                    let begin = Reply::new(begin).tagged("label", label);
                    // A line that belongs to an inner batch stays there.
                    let inner = replies.into_iter().map(|reply| reply.tagged_once("batch", batch));
                    let end = Reply::new(format_args!(":{server} BATCH -{batch}"));
                    std::iter::once(begin).chain(inner).chain([end]).collect()
                }
            };
        }
        replies.append(&mut self.others);
        replies.iter().for_each(|reply| self.link.send(&reply.to_line()));
        self.client.release(&mut |line| self.link.send(line));
    }

    /// Begins a batch of the type `kind` in the answer. Returns its name, for the tag `batch`.
    pub(super) fn begin_batch(&mut self, kind: &str) -> String {
        self.batches += 1;
        let name = format!("b{}", self.batches);
        self.add(format_args!(":{} BATCH +{name} {kind}", self.names.server));
        name
    }

    // ------------------------------------------------------------ requests

    fn next_id(&mut self) -> String {
        self.requests += 1;
        format!("{}-{}", self.prefix, self.requests)
    }

    /// Sends `request` and waits for the answer.
    pub(super) fn ask(&mut self, request: Message) -> Result<Answer, Ended> {
        let is_login = request.message_type == MessageType::ClientJoin;
        let deadline = now() + if is_login { LOGIN_TIMEOUT } else { ANSWER_TIMEOUT };
        let id = self.next_id();
        self.client.expect_answer(&id);
        let mut batch = Batch::default();
        // The server relies on the checks that the requests of other clients pass when they are parsed.
        batch.push(Message::receive(&request.with_id(id).to_frame()));
        self.link.pass_on(&batch);
        loop {
            if let Some(answer) = self.client.take_answer() {
                return Ok(answer);
            }
            self.wait(deadline)?;
        }
    }

    /// Waits for the next message of the server.
    fn wait(&mut self, deadline: Instant) -> Result<(), Ended> {
        if !self.link.wait(deadline) {
            return Err(Ended);
        }
        if now() >= deadline {
            self.add("ERROR :This server has no connection to a majority of the servers; try another one");
            self.finish(None);
            return Err(Ended);
        }
        Ok(())
    }

    /// Adds the answer to a request that was refused: `number` and `about` are those of the usual refusal of this command.
    pub(super) fn refused(&mut self, error: &ErrorContent, number: &str, about: &str) {
        let number = match error.code.as_str() {
            "NOT_A_MEMBER" => "442",
            "ROOM_FULL" => "471",
            "INVITE_NEEDED" => "473",
            "BANNED" => "474",
            "ROOM_KEY_NEEDED" => "475",
            "NOT_ALLOWED" | "INVALID_NAME" | "UNKNOWN_USER" | "MISSING_FIELD" => number,
            "TOO_MANY_ROOMS" => "405",
            _ => "400",
        };
        self.reply(number, format_args!("{about} :{}", error.reason));
    }

    /// PING: waits until this server has sent everything that was committed when the line arrived.
    fn ping(&mut self, line: &Line) -> Result<(), Ended> {
        let Some(token) = line.params.first() else {
            self.reply("409", ":No origin specified");
            return Ok(());
        };
        if self.is_registered() {
            let current = ClientHeartbeat { latest: true };
            let request = Message::new(MessageType::Heartbeat, "").with_content(&current);
            if let Err(error) = self.ask(request)? {
                self.add(format_args!("ERROR :{}", error.reason));
                return Err(Ended);
            }
        }
        self.add(format_args!(":{0} PONG {0} :{token}", self.names.server));
        Ok(())
    }

    /// PONG: a sign of life.
    fn pong(&mut self) {
        if self.is_registered() {
            let mut batch = Batch::default();
            batch.push(Ok(Message::new(MessageType::Heartbeat, "")));
            self.link.pass_on(&batch);
        }
    }

    fn quit(&mut self, line: &Line) -> Result<(), Ended> {
        let reason = line.params.first().copied().unwrap_or("Client quit");
        self.reason = reason.into();
        self.add(format_args!("ERROR :Closing link: {reason}"));
        Err(Ended)
    }

    /// Ends the session at once, so that others do not wait for its return.
    pub(super) fn leave(&mut self) {
        if self.is_registered() {
            let mut batch = Batch::default();
            let leave = Leave { reason: mem::take(&mut self.reason), quits: false };
            batch.push(Ok(Message::new(MessageType::ClientLeave, "").with_content(&leave)));
            self.link.pass_on(&batch);
        }
    }

    // ------------------------------------------------------------ messages

    /// The room of a target: a channel, or another user. `None` if there cannot be such a target.
    pub(super) fn room_of(&self, target: &str) -> Option<String> {
        let name: Name = target.strip_prefix('#').unwrap_or(target).parse().ok()?;
        let is_channel = target.starts_with('#');
        let conversation = || conversation(&self.nick.to_ascii_lowercase(), &name);
        Some(if is_channel { name.to_string() } else { conversation() })
    }

    /// Collects a message to one target, which need not wait for others. False if `line` is something else.
    fn say_quickly(&mut self, line: &Line) -> bool {
        let is_message = matches!(line.command.as_str(), "PRIVMSG" | "NOTICE");
        let [target, text] = line.params[..] else { return false };
        // A private message may be answered with the absence of its receiver.
        if !target.starts_with('#')
            || !is_message
            || !self.is_registered()
            || target.contains(',')
            || text.is_empty()
        {
            return false;
        }
        let Some(room_id) = self.room_of(target) else { return false };
        let id = self.next_id();
        let refusal = match line.command.as_str() {
            "NOTICE" => String::new(),
            _ => format!(":{} 404 {} {target}", self.names.server, self.nick),
        };
        self.client.expect_echo(&id, refusal);
        let text = chat_text(line, text);
        let chat = Chat { message_id: &id, sender_id: "", room_id: &room_id, text: &text };
        self.chats.push_chat(&chat);
        true
    }

    /// Passes the collected messages to the server.
    pub(super) fn pass_on_chats(&mut self) {
        if !self.chats.is_empty() {
            self.link.pass_on(&mem::take(&mut self.chats));
        }
    }

    fn wait_for_echoes(&mut self) -> Result<(), Ended> {
        let deadline = now() + ANSWER_TIMEOUT;
        while !self.client.has_said_all() {
            self.wait(deadline)?;
        }
        Ok(())
    }

    /// PRIVMSG and NOTICE with a label, to a user, or to several targets.
    fn say(&mut self, line: &Line) -> Result<(), Ended> {
        let is_notice = line.command != "PRIVMSG";
        let text = chat_text(line, line.param(1));
        if line.params.is_empty() || text.is_empty() {
            if !is_notice {
                let (number, text) = match line.params.len() {
                    0 => ("411", ":No recipient given"),
                    _ => ("412", ":No text to send"),
                };
                self.reply(number, text);
            }
            return Ok(());
        }
        for target in line.param(0).split(',').filter(|target| !target.is_empty()) {
            let number = if target.starts_with('#') { "404" } else { "401" };
            let Some(room_id) = self.room_of(target) else {
                if !is_notice {
                    self.reply(number, format_args!("{} :There is no such target", word(target)));
                }
                continue;
            };
            let mut chat = Message::new(MessageType::Chat, "").in_room(room_id);
            chat.content = (&*text).into();
            match self.ask(chat)? {
                Ok((_, notices)) => {
                    if self.capabilities.has("echo-message") {
                        self.add_notices(&notices);
                    }
                    if target.eq_ignore_ascii_case(&self.nick) {
                        let lines =
                            notices.iter().flat_map(|msg| self.names.lines(msg, self.capabilities));
                        self.others.extend(lines);
                    }
                    if !is_notice
                        && !target.starts_with('#')
                        && let Some(away) = self.user(target)?.and_then(|user| user.away)
                    {
                        self.reply("301", format_args!("{target} :{away}"));
                    }
                }
                Err(_) if is_notice => {}
                Err(error) => self.reply(number, format_args!("{target} :{}", error.reason)),
            }
        }
        Ok(())
    }
}

/// The content of the CHAT for a PRIVMSG, a NOTICE or a TAGMSG. Empty if there is nothing to say.
fn chat_text(line: &Line, text: &str) -> String {
    // Who is typing is no message.
    let is_told =
        |tag: &&str| tag.starts_with('+') && !tag.starts_with("+typing") && !tag.contains('\u{1}');
    let tags = line.tags.split(';').filter(is_told).collect::<Vec<_>>().join(";");
    let kind = match line.command.as_str() {
        "TAGMSG" => return ChatText { tags: &tags, ..ChatText::default() }.to_string(),
        _ if text.is_empty() => return String::new(),
        "NOTICE" => TextKind::Notice,
        _ => TextKind::Words,
    };
    ChatText { tags: &tags, kind, text }.to_string()
}

#[expect(clippy::disallowed_methods, reason = "answers have a deadline")]
fn now() -> Instant {
    Instant::now()
}
