//! What a client says: PRIVMSG, NOTICE and TAGMSG.

use std::mem;

use super::Line;
use super::further_lines::index_of;
use super::registration::word;
use super::session::{Halt, Session};
use crate::domain::ids::{Name, conversation};
use crate::protocol::{Chat, Draft, Post, Request, TextKind};

impl Session<'_> {
    /// The room of a target: a channel, or another user. `None` if there cannot be such a target.
    pub(super) fn room_of(&self, target: &str) -> Option<String> {
        let name: Name = target.strip_prefix('#').unwrap_or(target).parse().ok()?;
        let is_channel = target.starts_with('#');
        let conversation = || conversation(&self.nick.to_ascii_lowercase(), &name);
        Some(if is_channel { name.to_string() } else { conversation().into() })
    }

    /// Collects a message to one target, which need not wait for others. False if `line` is something else.
    pub(super) fn say_quickly(&mut self, line: &Line) -> bool {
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
        let post = post_of(line, text);
        let chat = Chat { message_id: &id, sender_id: "", room_id: &room_id, text: post.source() };
        self.chats.push_chat(&chat);
        true
    }

    /// Passes the collected messages to the server.
    pub(super) fn pass_on_chats(&mut self) {
        if !self.chats.is_empty() {
            self.link.pass_on(&mem::take(&mut self.chats));
        }
    }

    /// TAGMSG; and PRIVMSG and NOTICE with a label, to a user, or to several targets.
    pub(super) fn say(&mut self, line: &Line) -> Result<(), Halt> {
        let is_notice = line.command != "PRIVMSG";
        let post = post_of(line, line.param(1));
        let is_empty = post.source().is_empty();
        if line.params.is_empty() || is_empty && line.command != "TAGMSG" {
            return match line.params.len() {
                _ if is_notice => Ok(()),
                0 => Err(self.refuse("411", ":No recipient given")),
                _ => Err(self.refuse("412", ":No text to send")),
            };
        }
        for target in line.param(0).split(',').filter(|target| !target.is_empty()) {
            let number = if target.starts_with('#') { "404" } else { "401" };
            let Some(room_id) = self.room_of(target) else {
                if !is_notice {
                    self.reply(number, format_args!("{} :There is no such target", word(target)));
                }
                continue;
            };
            if self.pass_tags(line, &room_id)? || is_empty {
                continue;
            }
            match self.ask(Request::Chat(post.clone()).in_room(room_id))? {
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
fn post_of(line: &Line, text: &str) -> Post {
    // Who is typing is no message.
    let is_told =
        |tag: &&str| tag.starts_with('+') && !tag.starts_with("+typing") && !tag.contains('\u{1}');
    let tags = line
        .tags
        .split(';')
        .filter(is_told)
        .map(naming_whole_message)
        .collect::<Vec<_>>()
        .join(";");
    let draft = match line.command.as_str() {
        "TAGMSG" => Draft::words(""),
        _ if text.is_empty() => return Post::default(),
        "NOTICE" => Draft::new(TextKind::Notice, text),
        // Clients may leave out the end of an action.
        _ if !text.ends_with('\u{1}')
            && let Some(text) = text.strip_prefix("\u{1}ACTION ") =>
        {
            Draft::action(text)
        }
        _ => Draft::words(text),
    };
    draft.with_irc_tags(&tags).post()
}

/// A reply to a further line of a message is a reply to that message.
fn naming_whole_message(tag: &str) -> &str {
    match tag.split_once('=') {
        Some(("+draft/reply" | "+reply", name)) if index_of(name).is_some() => {
            tag.split('-').next().unwrap_or(tag)
        }
        _ => tag,
    }
}
