//! Edits, reactions, replies and typing: the form of IRCv3 where the client has one, and else a line that people can read.
//!
//! ```text
//!              with message-tags                                 without
//!   reaction   @+draft/react=🎉;+draft/reply=12 :bob TAGMSG #a   * bob reacted 🎉 to alice: lunch?
//!   reply      @+draft/reply=12 :bob PRIVMSG #a :me too          the same, and the notice [replies to] alice: lunch?
//!   typing     @+typing=active :bob TAGMSG #a
//!   edit       @+draft/reply=12 :alice NOTICE #a :[edited] tea?  the same, and the notice [replaces] alice: lunch?
//! ```

use super::{Names, channel, tagged};
use crate::domain::Index;
use crate::gateway::irc::capabilities::Capabilities;
use crate::gateway::irc::reply::Reply;
use crate::protocol::content::{Cause, Update};
use crate::protocol::{Draft, Event, Message, Post, TextKind};

/// The most reactions to one message of a history that are told.
const HISTORY_REACTIONS_MAX: usize = 20;

impl Names {
    pub(super) fn update(
        &self,
        msg: &Message<Event>,
        update: &Update,
        capabilities: Capabilities,
    ) -> Option<Vec<Reply>> {
        let (index, room, has_tags) = (msg.seq?, &msg.room_id, capabilities.has("message-tags"));
        let from = |user: &str| Message::new(user, ()).in_room(room);
        let reacted = |user: &str, emoji: &str, adds| {
            let said = self.reaction((room, index), (emoji, adds), has_tags);
            Some(self.chat(&from(user), &said, capabilities, false))
        };
        let edited = match update.cause.as_ref()? {
            Cause::Edit => update.text.as_ref()?,
            Cause::Pin | Cause::Unpin => return None,
            Cause::React { by, emoji } => return reacted(by, emoji, true),
            Cause::Unreact { by, emoji } => return reacted(by, emoji, false),
        };
        let text = format!("[edited] {}", edited.text().replace('\u{1}', ""));
        let said = Draft::new(TextKind::Notice, &text).replying_to(index, false).post();
        let chat = Message { timestamp: update.edited_ms, ..from(&msg.sender_id) };
        let mut lines = self.chat(&chat, &said, capabilities, false);
        if let Some(edited_ms) = update.edited_ms {
            self.further.name((index, edited_ms), &mut lines, capabilities);
        }
        let replaced = (!has_tags).then(|| self.quotes.before_edit(room, index));
        lines.extend(
            replaced.map(|quote| self.remark(&chat, &format!("[replaces] {quote}"), capabilities)),
        );
        Some(lines)
    }

    /// The line that says what `msg` replies to, for a client without tags.
    pub(super) fn replied_to<C>(
        &self,
        msg: &Message<C>,
        said: &Post,
        capabilities: Capabilities,
    ) -> Option<Reply> {
        let is_needed = !capabilities.has("message-tags");
        let quote = self.quotes.of(&msg.room_id, said.reply_to().filter(|_| is_needed)?);
        Some(self.remark(msg, &format!("[replies to] {quote}"), capabilities))
    }

    /// A notice in the name of the sender of `msg`. The `text` must fit into a line.
    fn remark<C>(&self, msg: &Message<C>, text: &str, capabilities: Capabilities) -> Reply {
        let line = format!(":{} NOTICE {} :{text}", self.source(&msg.sender_id), channel(msg));
        tagged(line, msg, capabilities, false)
    }

    /// The post that adds `emoji` to the message at `index` of `room`, or removes it.
    fn reaction(
        &self,
        (room, index): (&str, Index),
        (emoji, adds): (&str, bool),
        as_tags: bool,
    ) -> Post {
        if as_tags {
            let name = if adds { "react" } else { "unreact" };
            return Draft::words("")
                .with_irc_tags(&format!("+draft/{name}={emoji}"))
                .replying_to(index, false)
                .post();
        }
        let (does, to) = if adds { ("reacted", "to") } else { ("took back", "from") };
        Draft::action(&format!("{does} {emoji} {to} {}", self.quotes.of(room, index))).post()
    }

    /// The lines about the reactions in `details`, the UPDATE of a message in a history.
    pub(in crate::gateway::irc) fn reactions(
        &self,
        details: &Message<Event>,
        capabilities: Capabilities,
    ) -> Vec<Reply> {
        let Event::Update(update) = &details.content else { return Vec::new() };
        let as_tags = capabilities.has("message-tags") && capabilities.has("draft/event-playback");
        let all = update
            .reactions
            .iter()
            .flat_map(|given| given.by.iter().map(|user| (user, &*given.emoji)));
        let lines = all.take(HISTORY_REACTIONS_MAX).flat_map(|(user, emoji)| {
            let chat = Message {
                timestamp: details.timestamp,
                ..Message::new(user, ()).in_room(&details.room_id)
            };
            let said = self.reaction(
                (&details.room_id, details.seq.unwrap_or_default()),
                (emoji, true),
                as_tags,
            );
            self.chat(&chat, &said, capabilities, false)
        });
        lines.collect()
    }

    /// The line with the link to `msg` in the chat page, if it has files. The page asks for a login, so they keep their rights.
    pub(super) fn link<C>(
        &self,
        msg: &Message<C>,
        said: &Post,
        capabilities: Capabilities,
    ) -> Option<Reply> {
        let index = msg.seq.filter(|_| !said.files().is_empty())?;
        let text = format!("[file] {}#{}/{index}", self.page, msg.room_id);
        Some(self.remark(msg, &text, capabilities))
    }
}
