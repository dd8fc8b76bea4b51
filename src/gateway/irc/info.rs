//! Commands about the server.

use jiff::Timestamp;

use super::Line;
use super::session::Session;

/// The commands and what they do.
const HELP: &[(&str, &str)] = &[
    ("AWAY", "AWAY <text>: tells others that you are away. Without a text: that you are back"),
    ("CHATHISTORY", "CHATHISTORY LATEST <target> * <count>: shows earlier messages"),
    ("CREATE", "CREATE <channel> <nicks>: makes a private channel. Without a channel: a group"),
    ("EDIT", "EDIT <target> * <text>: replaces your last message, or in place of * a msgid"),
    ("INVITE", "INVITE <nick> <channel>: invites a user"),
    ("JOIN", "JOIN <channel>: enters a channel, and creates it if it does not exist"),
    ("KICK", "KICK <channel> <nick> <reason>: removes a user from a channel that you moderate"),
    ("LIST", "LIST: shows all channels"),
    (
        "MODE",
        "MODE <channel> +o <nick>: makes a user a moderator. +t: only moderators set the topic",
    ),
    ("NAMES", "NAMES <channel>: shows the members of a channel"),
    ("NICK", "NICK <name>: takes another name. Accounts cannot do this"),
    ("NOTICE", "NOTICE <target> <text>: sends a message that programs do not answer"),
    ("PART", "PART <channel>: leaves a channel"),
    ("PRIVMSG", "PRIVMSG <target> <text>: sends a message to a channel or a user"),
    ("QUIT", "QUIT: disconnects"),
    ("TOPIC", "TOPIC <channel> <text>: shows or sets the topic of a channel"),
    ("WHO", "WHO <channel>: shows the members of a channel with their names"),
    ("WHOIS", "WHOIS <nick>: shows what is known of a user"),
];

impl Session<'_> {
    /// Answers commands that need nothing from the server. False if `line` is something else.
    pub(super) fn inform(&mut self, line: &Line) -> bool {
        let (server, network) = (self.names.server.clone(), self.names.network.clone());
        match line.command.as_str() {
            "MOTD" => self.motd(),
            "VERSION" => self.reply("351", format_args!("{} {server} :{network}", super::VERSION)),
            "TIME" => self.reply("391", format_args!("{server} :{}", Timestamp::now())),
            "INFO" => {
                self.reply("371", format_args!(":{} at {server}", super::VERSION));
                self.reply("374", ":End of /INFO list");
            }
            "LINKS" => self.reply("365", "* :End of /LINKS list"),
            "ADMIN" => self.reply("423", format_args!("{server} :No administrative information")),
            "OPER" if line.params.len() < 2 => self.too_few("OPER"),
            // Operators have accounts with the role `admin`.
            "OPER" => self.reply("491", ":Log in to an account with the role admin instead"),
            "HELP" | "HELPOP" => self.help(line.param(0)),
            _ => return false,
        }
        true
    }

    fn help(&mut self, subject: &str) {
        let wanted = subject.to_ascii_uppercase();
        let known = HELP.iter().filter(|(command, _)| wanted.is_empty() || *command == wanted);
        let mut texts: Vec<&str> = known.map(|(_, text)| *text).collect();
        let subject = if wanted.is_empty() { "*" } else { super::registration::word(&wanted) };
        let Some(last) = texts.pop() else {
            return self
                .reply("524", format_args!("{subject} :There is no help for this; try /HELP"));
        };
        self.reply("704", format_args!("{subject} :The commands of this server"));
        texts.iter().for_each(|text| self.reply("705", format_args!("{subject} :{text}")));
        self.reply("706", format_args!("{subject} :{last}"));
    }
}
