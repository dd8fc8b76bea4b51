//! What the replicated state has for bots: their slash commands, and how far each has handled its events.

use super::People;
use crate::domain::sentence::sentence;
use crate::protocol::content::audit::{Act, Record};
use crate::protocol::content::bots::{BotCommand, BotCommands, Delivered, Delivery};
use crate::server::chat_state::upgrade::RulesVersion::V0_6;
use crate::server::chat_state::{Denial, Noted};

/// The most slash commands of all bots.
const COMMANDS_MAX: usize = 200;

impl People {
    pub(crate) fn commands(&self) -> &BotCommands {
        &self.team.commands
    }

    /// Gives the command `name` to a bot, or removes it. Returns the words for the audit trail.
    pub(super) fn set_command(
        &mut self,
        name: String,
        command: BotCommand,
    ) -> Result<Record, Denial> {
        if !self.now.has_rules(V0_6) {
            return Err(Denial::NotAllowed);
        }
        if command.bot.is_empty() {
            self.team.commands.remove(&name);
            return Ok(Act::RemovedCommand.with(&[("command", &format!("/{name}"))]));
        }
        if !self.account(&command.bot).ok_or(Denial::NoAccount)?.is_bot() {
            return Err(Denial::Forbidden(sentence!("only a bot of this site can have a command")));
        }
        if self.team.commands.len() >= COMMANDS_MAX && !self.team.commands.contains_key(&name) {
            return Err(Denial::Forbidden(sentence!(
                "bots have 200 commands already; remove one first"
            )));
        }
        let act = Act::GaveCommand.with(&[("command", &format!("/{name}"))]);
        self.team.commands.insert(name, command);
        Ok(act)
    }

    /// A later owner of the name `user` must not get the commands of a removed bot.
    pub(super) fn end_commands_if_removed(&mut self, user: &str) {
        if !self.has_account(user) {
            self.team.commands.retain(|_, command| command.bot != user);
        }
    }

    /// Applies a DELIVERED of `session`. The first one begins at its own index, so a new bot gets no old events.
    pub(crate) fn note_delivered(
        &mut self,
        user: &str,
        Delivered { index }: Delivered,
        session: &str,
    ) -> Noted {
        let now = self.now;
        if !now.has_rules(V0_6) {
            return Err(Denial::NotAllowed);
        }
        let first = || Delivery { session: session.into(), index: now.index }.into();
        let delivery = self
            .accounts
            .get_mut_for_messages(user)
            .ok_or(Denial::NoAccount)?
            .delivery
            .get_or_insert_with(first);
        match index {
            Some(index) => delivery.index = delivery.index.max(index.min(now.index)),
            None => delivery.session = session.into(),
        }
        Ok(true)
    }
}
