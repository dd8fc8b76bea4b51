//! Carries out the commands of one client.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::mem;
use std::time::{Duration, Instant};

use super::account::Account;
use super::capabilities::Capabilities;
use super::client::{Answer, Client};
use super::history::Missed;
use super::quotations::chat_named_by;
use super::registration::{Registration, word};
use super::render::{Names, PEOPLE_CHANGED, ROOMS_CHANGED};
use super::reply::{Reply, list};
use super::{LINE_BYTES_MAX, Line, Link, is_too_long};
use crate::domain::UserId;
use crate::domain::checked::check_numbers;
use crate::network::Batch;
use crate::protocol::content::{ClientHeartbeat, Leave};
use crate::protocol::{Code, Event, FromEvent, Message, Refusal, Request};

/// How long an answer may take. Then the client should try another server.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(6);
/// The same for a login: many people may log in at once.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(125);
/// With this many lines, the answer to a command gets no further part of a list. It is in memory, and has to fit in the client's queue.
const LIST_LINES_MAX: usize = 20_000;

/// The server charges a client for requests, and pauses it. The gateway answers some lines alone, so it sends one for this many.
const LINES_PER_REQUEST: u8 = 8;

/// Why a command is not carried out to its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub(super) enum Halt {
    /// The replies say why. The client's next line is read.
    Refused,
    /// The connection ends.
    Ended,
}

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
    /// The capabilities that the server offers, and those that the client has requested.
    pub(super) offered: Capabilities,
    pub(super) capabilities: Capabilities,
    /// `None` once the client has registered.
    pub(super) registration: Option<Box<Registration>>,
    /// CHATs that are not passed on yet.
    pub(super) chats: Batch,
    /// The answer to the current command.
    replies: Vec<Reply>,
    /// The size of the earlier messages in it, in bytes.
    pub(super) history_bytes: usize,
    /// Lines after the answer that do not belong to it.
    pub(super) others: Vec<Reply>,
    batches: u64,
    /// The users of whose coming and going the client is told.
    pub(super) monitored: Vec<UserId>,
    /// The room of the last marker that the client has set, and its time.
    pub(super) last_read: Option<(String, u64)>,
    /// What the user has missed while no client was connected.
    pub(super) missed: Option<Missed>,
    /// `None` for a guest, and in the design `ring`.
    pub(super) account: Option<Account>,
    /// The display names that a client with `setname` was told, by user.
    pub(super) display_names: BTreeMap<UserId, String>,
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
        offered: Capabilities,
    ) -> Self {
        Self {
            names,
            link,
            client,
            prefix,
            requests: 0,
            unpaid_lines: 0,
            nick: "*".into(),
            offered,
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
            account: None,
            display_names: BTreeMap::new(),
            reason: "Connection closed".into(),
        }
    }

    pub(super) fn is_registered(&self) -> bool {
        self.registration.is_none()
    }

    /// Carries out one line of the client.
    pub(super) fn take_line(&mut self, line: &[u8]) -> Result<(), Halt> {
        self.count_line()?;
        self.unpaid_lines += 1;
        if self.unpaid_lines >= LINES_PER_REQUEST {
            self.unpaid_lines = 0;
            self.pong();
        }
        let line = line.strip_suffix(b"\n").unwrap_or(line);
        let line = line.strip_suffix(b"\r").unwrap_or(line);
        let is_whole = !is_too_long(line);
        let text = String::from_utf8_lossy(&line[..line.len().min(LINE_BYTES_MAX)]);
        let is_utf8 = matches!(text, Cow::Borrowed(_));
        let line = Line::parse(text.trim_end_matches('\0'));
        let label = line.tag("label").filter(|_| self.capabilities.has("labeled-response"));
        if is_whole && line.command.is_empty() {
            return Ok(());
        }
        let fits = is_whole && !self.names.is_too_long_with_source(&self.nick, &line);
        if fits && is_utf8 && label.is_none() && self.say_quickly(&line) {
            self.unpaid_lines = self.unpaid_lines.saturating_sub(1);
            return Ok(());
        }
        self.pass_on_chats();
        self.wait_for_echoes()?;
        let done = if !fits {
            let reason = if is_whole { "The message is too long" } else { "The line is too long" };
            self.reply("417", format_args!(":{reason}"));
            self.end_registration(reason)
        } else if is_utf8 {
            self.carry_out(&line)
        } else {
            self.carry_out_garbled(&line)
        };
        self.finish(label);
        if done == Err(Halt::Ended) { done } else { self.catch_up() }
    }

    /// A line that is not UTF-8 is refused, so that the user can say it again. But clients send some lines only once, by themselves, and
    /// would wait in vain: those are carried out.
    fn carry_out_garbled(&mut self, line: &Line) -> Result<(), Halt> {
        let command = word(&line.command);
        if self.is_registered() && !matches!(command, "PART" | "PING" | "PONG" | "QUIT") {
            return Err(self.fail(command, "INVALID_UTF8", "", "Only UTF-8 is accepted"));
        }
        let text = "This line is not UTF-8, so some characters are lost; set your client to UTF-8";
        self.add(format_args!(":{} WARN {command} INVALID_UTF8 :{text}", self.names.server));
        self.carry_out(line)
    }

    fn carry_out(&mut self, line: &Line) -> Result<(), Halt> {
        let missing = |count| line.params.len() < count || line.param(0).is_empty();
        let params_min = match line.command.as_str() {
            "JOIN" | "PART" | "TOPIC" | "MODE" | "WHOIS" | "USERHOST" | "ISON" | "SETNAME"
            | "CREATE" => 1,
            "KICK" => 2,
            "EDIT" => 3,
            "INVITE" if !line.params.is_empty() => 2,
            _ => 0,
        };
        if self.is_registered() && missing(params_min) && params_min > 0 {
            self.too_few(&line.command);
            return Ok(());
        }
        match line.command.as_str() {
            "PING" => self.ping(line),
            "PONG" => self.take_pong(line),
            "QUIT" => self.quit(line),
            "CAP" => self.cap(line),
            "NICK" | "USER" | "PASS" | "AUTHENTICATE" | "WEBIRC" => self.register(line),
            command if !self.is_registered() => {
                Err(self.refuse("451", format!("{command} :Register first, with NICK and USER")))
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
            "EDIT" => self.edit(line),
            "CREATE" => self.create(line),
            _ if self.inform(line) => Ok(()),
            command => Err(self.refuse("421", format_args!("{command} :Unknown command"))),
        }
    }

    // ------------------------------------------------------------ answers

    /// Adds a line to the answer.
    pub(super) fn add(&mut self, line: impl Display) {
        self.replies.push(Reply::new(line));
    }

    /// Adds a line with tags to the answer.
    pub(super) fn add_reply(&mut self, reply: Reply) {
        self.replies.push(reply);
    }

    /// Adds a line with a number to the answer.
    pub(super) fn reply(&mut self, number: &str, text: impl Display) {
        let line = format!(":{} {number} {} {text}", self.names.server, self.nick);
        self.add(line);
    }

    /// Adds the [`reply`](Self::reply) that ends a command.
    pub(super) fn refuse(&mut self, number: &str, text: impl Display) -> Halt {
        self.reply(number, text);
        Halt::Refused
    }

    /// Adds the line that ends the connection.
    pub(super) fn end(&mut self, reason: impl Display) -> Halt {
        self.add(format_args!("ERROR :{reason}"));
        Halt::Ended
    }

    /// Adds as many lines with a number as `items` need. In each, they follow `start`.
    pub(super) fn reply_list(
        &mut self,
        number: &str,
        start: &str,
        items: &[impl AsRef<str>],
        separator: &str,
    ) {
        let start = format!(":{} {number} {} {start}", self.names.server, self.nick);
        self.replies.extend(list(&start, items, separator));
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
    pub(super) fn add_notices(&mut self, notices: &[Message<Event>]) {
        for msg in notices {
            self.replies.extend(self.names.echo(msg, self.capabilities));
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

    pub(super) fn next_id(&mut self) -> String {
        self.requests += 1;
        format!("{}-{}", self.prefix, self.requests)
    }

    /// Sends `request` and waits for the answer.
    pub(super) fn ask(&mut self, request: impl Into<Message<Request>>) -> Result<Answer, Halt> {
        let request = request.into();
        let is_login = matches!(request.content, Request::ClientJoin(_));
        let deadline = now() + if is_login { LOGIN_TIMEOUT } else { ANSWER_TIMEOUT };
        let id = self.next_id();
        self.client.expect_answer(&id);
        self.pass_on(request.with_id(id));
        loop {
            if let Some(answer) = self.client.take_answer() {
                return Ok(answer);
            }
            self.wait(deadline)?;
        }
    }

    /// Sends `request`, which has no answer. With an id, its refusal does not reach the client.
    pub(super) fn tell(&mut self, request: Message<Request>) {
        let id = self.next_id();
        self.pass_on(request.with_id(id));
    }

    fn pass_on(&self, request: Message<Request>) {
        let mut batch = Batch::default();
        match check_indexes(&request.content) {
            Ok(()) => batch.push_request(request),
            Err(refusal) => batch.push(Err(request.map(|_| refusal).into())),
        }
        self.link.pass_on(&batch);
    }

    fn wait_for_echoes(&mut self) -> Result<(), Halt> {
        let deadline = now() + ANSWER_TIMEOUT;
        while !self.client.has_said_all() {
            self.wait(deadline)?;
        }
        Ok(())
    }

    /// Waits for the next message of the server.
    fn wait(&mut self, deadline: Instant) -> Result<(), Halt> {
        if !self.link.wait(deadline) {
            return Err(Halt::Ended);
        }
        if now() >= deadline {
            self.add("ERROR :This server has no connection to a majority of the servers; try another one");
            self.finish(None);
            return Err(Halt::Ended);
        }
        Ok(())
    }

    /// Adds the answer to a request that was refused: `number` and `about` are those of the usual refusal of this command.
    pub(super) fn refused(&mut self, error: &Refusal, number: &str, about: &str) {
        let number = match error.code {
            Code::NotAMember => "442",
            Code::RoomFull => "471",
            Code::InviteNeeded => "473",
            Code::Banned => "474",
            Code::RoomKeyNeeded => "475",
            Code::NotAllowed | Code::InvalidName | Code::UnknownUser | Code::MissingField => number,
            Code::TooManyRooms => "405",
            _ => "400",
        };
        self.reply(number, format_args!("{about} :{}", error.reason));
    }

    /// PING: waits until this server has sent everything that was committed when the line arrived.
    fn ping(&mut self, line: &Line) -> Result<(), Halt> {
        let Some(token) = line.params.first() else {
            return Err(self.refuse("409", ":No origin specified"));
        };
        if self.is_registered() {
            let current = ClientHeartbeat { latest: true, screen: None };
            let answer = self.ask(Request::Heartbeat(current))?;
            answer.map_err(|error| self.end(error.reason))?;
        }
        self.add(format_args!(":{0} PONG {0} :{token}", self.names.server));
        Ok(())
    }

    /// PONG. The PING may have stood for a notice, whose type it names.
    fn take_pong(&mut self, line: &Line) -> Result<(), Halt> {
        self.pong();
        if let Some(account) = &mut self.account {
            account.is_stale |= line.params.contains(&ROOMS_CHANGED);
        }
        if line.params.contains(&PEOPLE_CHANGED) {
            self.tell_display_names()?;
        }
        let quoting = line.params.iter().copied().find_map(chat_named_by);
        if let Some(chat) = quoting.filter(|_| self.is_registered()) {
            let lines = self.quotation_lines(&chat)?;
            self.replies.extend(lines);
        }
        Ok(())
    }

    /// Sends a sign of life.
    fn pong(&mut self) {
        if self.is_registered() {
            self.pass_on(Request::Heartbeat(ClientHeartbeat::default()).into());
        }
    }

    fn quit(&mut self, line: &Line) -> Result<(), Halt> {
        let reason = line.params.first().copied().unwrap_or("Client quit");
        self.reason = reason.into();
        Err(self.end(format_args!("Closing link: {reason}")))
    }

    /// Ends the session at once, so that others do not wait for its return.
    pub(super) fn leave(&mut self) {
        if self.is_registered() {
            let leave = Leave { reason: mem::take(&mut self.reason), quits: false };
            self.pass_on(Request::ClientLeave(leave).into());
        }
    }
}

/// The content of an answer that is no refusal.
pub(super) fn content_of<T: FromEvent>(answer: Answer) -> Option<T> {
    T::from_event(answer.ok()?.0.content)
}

/// Refuses an index that the client has named and that no frame could have. The server relies on that limit.
fn check_indexes(request: &Request) -> Result<(), Refusal> {
    let indexes = match request {
        Request::History(asked) => [asked.after, asked.before],
        Request::Quotation(asked) => [asked.quoted_by, None],
        Request::Edit(edit) => [Some(edit.index), None],
        Request::React(react) => [Some(react.index), None],
        _ => return Ok(()),
    };
    let checked =
        indexes.iter().flatten().try_for_each(|index| check_numbers(index.to_string().as_bytes()));
    checked.map_err(|fault| Refusal::invalid(fault.to_string()))
}

#[expect(clippy::disallowed_methods, reason = "answers have a deadline")]
fn now() -> Instant {
    Instant::now()
}
