//! The slash commands of bots: using one, and `/commands`.

use super::TerminalClient;
use super::later::first_word;
use crate::cli::output::say;
use crate::cli::render::plain;
use crate::domain::ids::Name;
use crate::protocol::Request;
use crate::protocol::content::bots::{BotCommand, CommandStep};
use crate::protocol::content::home::TeamChange;

impl TerminalClient {
    /// Sends `text` to the bot that has the command `name`. `None` if no bot has it.
    pub(super) fn run_command(&self, name: &str, text: &str) -> Option<Result<(), String>> {
        let may_exist = Name::is_valid(name) && self.window.lock().has_account_features();
        may_exist.then(|| self.home().ok())??.commands.get(name)?;
        let run = CommandStep::Run { name: name.into(), text: text.into() };
        Some(self.here().and_then(|room| self.request(Request::Command(run).in_room(room))))
    }

    pub(super) fn bot_commands(&self, argument: &str) -> Result<(), String> {
        let (verb, rest) = first_word(argument);
        let (name, rest) = first_word(rest);
        let (bot, hint) = first_word(rest);
        match (verb, bot.is_empty()) {
            ("", _) => {}
            ("remove", true)
                if !self.home()?.commands.contains_key(name.trim_start_matches('/')) =>
            {
                return Err(format!("no bot has the command {name:?}; /commands lists them"));
            }
            ("set", false) | ("remove", true) => {
                let bot = self.members_in(bot)?.pop_first().unwrap_or_default();
                let change = TeamChange::Command {
                    name: name.into(),
                    command: BotCommand { bot: bot.into(), hint: hint.into() },
                };
                self.reply_to(Request::Team(change))?;
            }
            _ => {
                return Err(
                    "use /commands, /commands set NAME BOT [HINT], or /commands remove NAME".into(),
                );
            }
        }
        let commands = self.home()?.commands;
        if commands.is_empty() {
            say!("* no bot has a command");
        }
        for (name, BotCommand { bot, hint }) in commands {
            say!("* {}", plain(format!("/{name} (@{bot}) {hint}").trim_end()));
        }
        Ok(())
    }
}
