//! Takes a [command or a click](super::bot_command) to its bot, and the replies to the person. Nothing of this is in the log.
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

use super::{Core, Handled, Incoming, LogEngine, Step};
use crate::domain::sentence::{Sentence, text};
use crate::domain::{NodeId, UserId};
use crate::network::ConnId;
use crate::protocol::content::bots::{CommandStep, Invocation, Trigger};
use crate::protocol::content::controls::Control;
use crate::protocol::{Event, Message, OptIn, PeerMessage, Refusal};
use crate::server::replicated_log::notices;
use crate::server::replicated_log::sites;

/// How long a person waits for the bot's first reply.
pub(crate) const ANSWER_WITHIN: Duration = Duration::from_secs(5);
/// The most commands of one connection that wait for it.
const WAITING_MAX: usize = 10;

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
    bot: UserId,
    deadline: Instant,
}

impl Waiter {
    /// Tells the person that the bot `does` this.
    fn refuse(&self, server: &NodeId, text: Sentence, step: &Step) {
        step.cm.send_event(
            self.conn,
            Refusal::no_change(text).to_message(server.as_str(), &self.message_id),
        );
    }
}

impl WaitingCommands {
    /// Refuses the commands whose time is over.
    pub(crate) fn expire(&mut self, server: &NodeId, step: &Step) {
        for (id, waiter) in self.by_id.extract_if(.., |_, waiter| waiter.deadline <= step.now) {
            let bot = &waiter.bot;
            let text = if let Some(Trigger::Click(_)) =
                Invocation::parse(&id).map(|used| used.trigger)
            {
                text!(
                    "the bot {bot} has not answered in time, but may still act on your choice",
                    bot
                )
            } else {
                text!("the bot {bot} has not answered in time, but may still run the command", bot)
            };
            waiter.refuse(server, text, step);
        }
    }
}

/// What a person asks of a bot.
pub(super) struct Order<'a> {
    pub(super) trigger: Trigger<'a>,
    pub(super) room_id: &'a str,
    pub(super) text: String,
    pub(super) control: Option<Box<Control>>,
    pub(super) menus: Vec<Control>,
}

/// Passes the steps of the commands of `bot` on, which is the sender of each step.
pub(in crate::server::replicated_log) struct Relay<'a, 's> {
    pub(crate) engine: &'a mut LogEngine,
    pub(crate) core: &'a mut Core,
    pub(crate) step: &'a Step<'s>,
    pub(crate) bot: &'a str,
}

impl Relay<'_, '_> {
    /// Sends `order` to the bot, and lets `request` wait for the first reply.
    pub(super) fn invoke(&mut self, request: Incoming, order: Order) -> Handled {
        let (Incoming { conn, user, msg, .. }, Order { trigger, room_id, text, control, menus }) =
            (request, order);
        let (waiting, message_id) = (&mut self.engine.services.commands, msg.message_id.clone());
        if waiting.by_id.values().filter(|waiter| waiter.conn == conn).count() >= WAITING_MAX {
            let text = text!("{count} commands wait for their bots already", count = WAITING_MAX);
            return Err(Refusal::no_change(text));
        }
        waiting.count += 1;
        let unique = &format!("{}.{}", self.core.config.incarnation, waiting.count);
        let id = Invocation { user, trigger, room_id, unique }.id();
        let deadline = self.step.now + ANSWER_WITHIN;
        waiting
            .by_id
            .insert(id.clone(), Waiter { conn, message_id, bot: self.bot.into(), deadline });
        self.begin(CommandStep::Invoked { id, text, control, menus, servers: None });
        Ok(())
    }

    /// Passes on a step that no other server of this site has had.
    pub(crate) fn begin(&mut self, mut content: CommandStep) {
        let is_for_other_site = self.far_receiver(&content).is_some();
        match &mut content {
            CommandStep::Invoked { .. } if is_for_other_site => {
                // Only one server gets it, so that a change of the leader cannot double it.
                if let Some(leader) =
                    self.engine.log.leader().filter(|leader| *leader != self.core.server_id)
                {
                    self.step.cm.send_to_node(&leader, &self.message(&content));
                    return;
                }
            }
            CommandStep::Invoked { servers, .. } => {
                let presence = &self.core.presence;
                let sessions = presence
                    .sessions_of(self.bot)
                    .iter()
                    .filter_map(|session| presence.get(session));
                let connected = sessions.filter(|info| info.away_since.is_none());
                let mut others: BTreeSet<NodeId> =
                    connected.map(|info| info.node.clone()).collect();
                others.remove(&self.core.server_id);
                *servers = Some(Vec::from_iter(others));
            }
            _ => {
                self.step.cm.broadcast_to_all(&self.message(&content));
            }
        }
        self.take(content);
    }

    /// The message with `content` for another server.
    fn message(&self, content: &CommandStep) -> Message<PeerMessage> {
        Message::new(self.bot, PeerMessage::Command(content.clone()))
    }

    /// The same for a client.
    fn notice(&self, content: CommandStep) -> Message<Event> {
        Message::new(self.bot, Event::Command(content))
    }

    /// The account at another site that `content` must reach. A slash command stays within its site.
    pub(crate) fn far_receiver(&self, content: &CommandStep) -> Option<UserId> {
        let (CommandStep::Invoked { id, .. }
        | CommandStep::Reply { id, .. }
        | CommandStep::Unheard { id }) = content
        else {
            return None;
        };
        let used =
            Invocation::parse(id).filter(|used| !matches!(used.trigger, Trigger::Command(_)))?;
        let receiver =
            if matches!(content, CommandStep::Invoked { .. }) { self.bot } else { used.user };
        self.engine.storage.sites.is_elsewhere(receiver).then(|| receiver.into())
    }

    /// Handles a step from this server or another one.
    pub(crate) fn take(&mut self, content: CommandStep) {
        if let Some(receiver) = self.far_receiver(&content) {
            return sites::send_click(self.engine, (self.bot, &receiver), content, self.step);
        }
        let (core, step) = (&*self.core, self.step);
        let conns_of = |user: &str| core.conns_of(core.presence.sessions_of(user));
        match content {
            CommandStep::Invoked { id, text, control, menus, mut servers } => {
                let conns = conns_of(self.bot).into_iter();
                if let Some(conn) =
                    conns.filter(|conn| notices::accepts(core, *conn, OptIn::Command)).max()
                {
                    let notice = self.notice(CommandStep::Invoked {
                        id,
                        text,
                        control,
                        menus,
                        servers: None,
                    });
                    notices::send(core, [conn], &notice, step);
                } else if let Some(next) = servers.as_mut().and_then(Vec::pop) {
                    step.cm.send_to_node(
                        &next,
                        &self.message(&CommandStep::Invoked { id, text, control, menus, servers }),
                    );
                } else {
                    self.begin(CommandStep::Unheard { id });
                }
            }
            CommandStep::Unheard { id } => {
                if let Some(waiter) = self.engine.services.commands.by_id.remove(&id) {
                    let text = text!("the bot {bot} is not connected", bot = waiter.bot);
                    waiter.refuse(&core.server_id, text, step);
                }
            }
            CommandStep::Reply { ref id, ref text, replaces } => {
                if let Some(used) = Invocation::parse(id).filter(|_| replaces || !text.is_empty()) {
                    notices::send(core, conns_of(used.user), &self.notice(content.clone()), step);
                }
                let waiting = &mut self.engine.services.commands.by_id;
                if waiting.get(id).is_some_and(|waiter| waiter.bot == self.bot)
                    && let Some(Waiter { conn, message_id, .. }) = waiting.remove(id)
                {
                    core.answer(conn, &message_id, Event::Ack, step);
                }
            }
            CommandStep::Run { .. } | CommandStep::Click(_) => {}
        }
    }
}
