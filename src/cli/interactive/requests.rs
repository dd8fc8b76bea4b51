//! The commands that become requests to a cluster with a replicated log.

use super::TerminalClient;
use crate::cli::window::Errand;
use crate::protocol::{Message, Request};

impl TerminalClient {
    /// Executes the command `word`. `None` if it is none of these.
    pub(super) fn obey_request(&self, word: &str, argument: &str) -> Option<Result<(), String>> {
        let command: fn(&Self, &str, &str) -> Result<(), String> = match (word, argument) {
            ("edit", _) => |it, _, argument| it.edit(argument),
            ("react" | "unreact", _) => Self::react,
            ("reply" | "also", _) => Self::reply,
            ("pin" | "unpin" | "save" | "unsave" | "follow" | "unfollow" | "unread", _) => {
                Self::mark
            }
            ("favourite" | "unfavourite", "") => |it, word, _| it.favour(word == "unfavourite"),
            ("pins" | "saved", "") => |it, word, _| it.show_marked(word == "pins"),
            ("doing" | "quiet", _) => Self::change_card,
            ("remind" | "later", _) => Self::set_timer,
            ("timers", _) => |it, _, argument| it.timers(argument),
            ("groups", _) => |it, _, argument| it.groups(argument),
            ("commands", _) => |terminal, _, argument| terminal.bot_commands(argument),
            ("call", "") => |it, _, _| it.call(),
            ("thread", _) => |it, _, argument| it.thread(argument),
            ("mentions", "" | "more") => {
                |it, _, more| it.window.lock().show_inbox(!more.is_empty())
            }
            ("mute" | "unmute", "") => {
                |it, word, _| it.here().map(|room| it.window.lock().mute(&room, word == "mute"))
            }
            ("people", "") => |it, _, _| {
                it.window.lock().show_people();
                Ok(())
            },
            ("name", _) => |it, _, argument| it.name(argument),
            ("room", _) => |it, _, argument| it.change_room(argument),
            ("group" | "private", _) => Self::create,
            ("invite" | "uninvite", _) => Self::invite,
            ("upload", _) => |it, _, argument| it.upload(argument),
            ("download", _) => |it, _, argument| it.download(argument),
            _ => return self.run_command(word, argument),
        };
        if !self.window.lock().has_notices() {
            return Some(Err(format!("/{word} needs a cluster with the design raft or sequencer")));
        }
        Some(command(self, word, argument))
    }

    /// Does what the window needs from the client.
    pub(super) fn run_errands(&self) {
        let errands = self.window.lock().take_errands();
        for errand in errands {
            match errand {
                // These are short, and the end of the session has an event of its own.
                Errand::Ask(request) => drop(self.client.request(*request)),
                Errand::Question(question) => self.client.ask(question),
                Errand::Join(room, history) => {
                    self.client.join_room_with_history(&room, Some(history));
                }
                Errand::Leave(room) => self.client.leave_room(&room),
            }
        }
    }

    pub(super) fn request(&self, request: impl Into<Message<Request>>) -> Result<(), String> {
        self.client.request(request.into()).map(drop).map_err(|error| format!("not sent: {error}"))
    }
}
