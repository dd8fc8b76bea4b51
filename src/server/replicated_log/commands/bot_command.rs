//! COMMAND: a person uses the slash command of a bot, and the bot replies. Nothing of this is in the log.
//!
//! ```text
//!   alice ── run /deploy ──▶ n1 ── invoked ──▶ n2: no stream here ──▶ n3 ── invoked ──▶ bot
//!   alice ◀── ACK, reply ─── n1 ◀── reply, to all servers ─────────── n3 ◀── reply ──── bot
//! ```
//!
//! The command visits the servers at which the bot is connected, until one has a connection that accepts COMMAND. So the bot gets it at
//! most once. The person's request is answered by the bot's first reply, or fails after [`ANSWER_WITHIN`].

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use super::{Handled, Handler, PLAIN, Request, Step, must_have_account};
use crate::domain::content::bots::{BotCommand, COMMAND_BYTES_MAX, CommandStep, Invocation};
use crate::domain::ids::conversation;
use crate::domain::mentions::exact;
use crate::domain::request_checks::{check_id, invalid, parse};
use crate::domain::{Kind, Message, NodeId, RequestError};
use crate::network::ConnId;
use crate::server::chat_state::{Denial, ReplicatedStorage};
use crate::server::core::Core;
use crate::server::core::limits::REQUEST_WORK;
use crate::server::replicated_log::notices::Listeners;

/// How long a person waits for the bot's first reply.
const ANSWER_WITHIN: Duration = Duration::from_secs(5);
/// The most commands of one connection that wait for it.
const WAITING_MAX: usize = 10;

pub(super) const HANDLER: Handler = Handler {
    request: |engine, core, request| {
        check_id(request.msg)?;
        must_have_account(&engine.storage, request)?;
        let asked: CommandStep = parse(request.msg)?;
        if matches!(asked, CommandStep::Run { .. }) {
            engine.must_be_in(core, request)?;
        }
        core.charge(request.conn, REQUEST_WORK, request.step);
        if let CommandStep::Run { text, .. } | CommandStep::Reply { text, .. } = &asked {
            core.charge_bytes(request.conn, text.len(), request.step);
            if text.len() > COMMAND_BYTES_MAX {
                let reason = format!("the text has more than {COMMAND_BYTES_MAX} bytes");
                return Err(invalid(request.msg, &reason).into());
            }
        }
        let (waiting, step) = (&mut engine.services.commands, request.step);
        let mut relay = Relay { waiting, listeners: &engine.listeners, core, step };
        match asked {
            CommandStep::Run { name, text } => relay.run(&engine.storage, request, &name, text),
            CommandStep::Reply { id, text } => relay.reply(&engine.storage, request, id, text),
            _ => Err(invalid(request.msg, "content.kind must be run or reply").into()),
        }
    },
    ..PLAIN
};

/// The commands of clients here that no bot has answered yet, by their ids.
#[derive(Debug, Default)]
pub(crate) struct WaitingCommands {
    by_id: BTreeMap<String, Waiter>,
    count: u64,
}

#[derive(Debug)]
struct Waiter {
    conn: ConnId,
    message_id: String,
    bot: String,
    deadline: Instant,
}

impl Waiter {
    /// Tells the person that the bot `does` this.
    fn refuse(self, server: &NodeId, does: &str, step: &Step) {
        let reason = format!("the bot {} {does}", self.bot);
        let error =
            RequestError::ChangeRefused { message_id: self.message_id, reason, later: false };
        step.cm.send_to_conn(self.conn, &error.to_message(server.as_str()).to_frame());
    }
}

impl WaitingCommands {
    /// Refuses the commands whose time is over.
    pub(crate) fn expire(&mut self, server: &NodeId, step: &Step) {
        for (_, waiter) in self.by_id.extract_if(.., |_, waiter| waiter.deadline <= step.now) {
            waiter.refuse(server, "has not answered in time, but may still run the command", step);
        }
    }
}

/// Passes the steps of commands on. The sender of each step is the bot.
pub(in crate::server::replicated_log) struct Relay<'a> {
    pub(crate) waiting: &'a mut WaitingCommands,
    pub(in crate::server::replicated_log) listeners: &'a Listeners,
    pub(crate) core: &'a Core,
    pub(crate) step: &'a Step<'a>,
}

impl Relay<'_> {
    fn run(
        &mut self,
        storage: &ReplicatedStorage,
        Request { conn, session, user, msg, step }: Request,
        name: &str,
        text: String,
    ) -> Handled {
        let (rights, message_id) = (storage.rights(), msg.message_id.clone());
        rights.check_writing(session, user, &msg.room_id).map_err(|denial| denial.of(msg))?;
        let command = storage.people.commands().get(name);
        let known = command.filter(|command| rights.may_know_user(user, &command.bot));
        let BotCommand { bot, .. } =
            known.ok_or_else(|| Denial::Forbidden("no bot has this command").of(msg))?;
        if self.waiting.by_id.values().filter(|waiter| waiter.conn == conn).count() >= WAITING_MAX {
            let reason = format!("{WAITING_MAX} commands wait for their bots already");
            return Err(RequestError::ChangeRefused { message_id, reason, later: false }.into());
        }
        // A bot learns nothing of a room that it may not read.
        let is_reader = rights.is_notified(bot, &msg.room_id);
        let room_id = &if is_reader { msg.room_id.clone() } else { conversation(user, bot) };
        self.waiting.count += 1;
        let unique = format!("{}.{}", self.core.config.incarnation, self.waiting.count);
        let id = Invocation { user, name, room_id }.id(&unique);
        let deadline = step.now + ANSWER_WITHIN;
        self.waiting
            .by_id
            .insert(id.clone(), Waiter { conn, message_id, bot: bot.clone(), deadline });
        let presence = &self.core.presence;
        let sessions = presence.sessions_of(bot).iter().filter_map(|session| presence.get(session));
        let connected = sessions.filter(|info| info.away_since.is_none());
        let mut servers: BTreeSet<NodeId> = connected.map(|info| info.node.clone()).collect();
        servers.remove(&self.core.server_id);
        let text = exact::without_marks(&text).unwrap_or(text);
        self.take(bot, CommandStep::Invoked { id, text, servers: Some(Vec::from_iter(servers)) });
        Ok(())
    }

    fn reply(
        &mut self,
        storage: &ReplicatedStorage,
        request: Request,
        id: String,
        text: String,
    ) -> Handled {
        let Request { user: bot, msg, .. } = request;
        let is_own = |used: &Invocation| {
            storage.people.commands().get(used.name).is_some_and(|command| command.bot == bot)
        };
        let used = Invocation::parse(&id).filter(is_own);
        let used = used.ok_or_else(|| Denial::Forbidden("this bot has no such command").of(msg))?;
        let is_there = storage.people.has_account(used.user)
            && storage.rights().may_know_user(bot, used.user)
            && self.core.presence.is_connected(used.user);
        if !is_there && !text.is_empty() {
            let reason = "the person is not connected, and a private reply is not stored".into();
            let message_id = msg.message_id.clone();
            return Err(RequestError::UnknownUser { message_id, reason }.into());
        }
        self.tell_all(bot, CommandStep::Reply { id, text });
        request.send(&self.core.ack(msg));
        Ok(())
    }

    fn tell_all(&mut self, bot: &str, content: CommandStep) {
        self.step.cm.broadcast_to_all(&Message::of(Kind::Command, bot).with_content(&content));
        self.take(bot, content);
    }

    /// Handles a step from this server or another one.
    pub(crate) fn take(&mut self, bot: &str, content: CommandStep) {
        let Self { core, listeners, step, .. } = *self;
        let conns_of = |user: &str| core.conns_of(core.presence.sessions_of(user));
        let message = |content: &CommandStep| Message::of(Kind::Command, bot).with_content(content);
        match content {
            CommandStep::Invoked { id, text, mut servers } => {
                let conns = conns_of(bot).into_iter();
                if let Some(conn) =
                    conns.filter(|conn| listeners.accepts(*conn, Kind::Command)).max()
                {
                    let notice = message(&CommandStep::Invoked { id, text, servers: None });
                    listeners.send([conn], &notice, step);
                } else if let Some(next) = servers.as_mut().and_then(Vec::pop) {
                    step.cm
                        .send_to_node(&next, &message(&CommandStep::Invoked { id, text, servers }));
                } else {
                    self.tell_all(bot, CommandStep::Unheard { id });
                }
            }
            CommandStep::Unheard { id } => {
                if let Some(waiter) = self.waiting.by_id.remove(&id) {
                    waiter.refuse(&core.server_id, "is not connected", step);
                }
            }
            CommandStep::Reply { ref id, ref text } => {
                if let Some(used) = Invocation::parse(id).filter(|_| !text.is_empty()) {
                    listeners.send(conns_of(used.user), &message(&content), step);
                }
                if let Some(Waiter { conn, message_id, .. }) = self.waiting.by_id.remove(id) {
                    let ack = Message::of(Kind::Ack, core.server_id.as_str()).with_id(message_id);
                    step.cm.send_to_conn(conn, &ack.to_frame());
                }
            }
            CommandStep::Run { .. } => {}
        }
    }
}
