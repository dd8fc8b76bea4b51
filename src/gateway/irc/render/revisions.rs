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
use crate::domain::content::{Cause, Update};
use crate::domain::{ChatText, Index, Kind, Message, TextKind};
use crate::gateway::irc::capabilities::Capabilities;
use crate::gateway::irc::reply::Reply;

/// The most reactions to one message of a history that are told.
const HISTORY_REACTIONS_MAX: usize = 20;

impl Names {
    pub(super) fn update(&self, msg: &Message, capabilities: Capabilities) -> Option<Vec<Reply>> {
        let (index, update) = (msg.seq?, msg.content.parse::<Update>().ok()?);
        let by = |user: String| Message::of(Kind::Chat, user).in_room(&msg.room_id);
        let has_tags = capabilities.has("message-tags");
        let (mut chat, mut replaced) = (by(msg.sender_id.clone()), None);
        match update.cause? {
            Cause::Edit => {
                let text = update.text?;
                let text =
                    &format!("[edited] {}", ChatText::parse(&text).text.replace('\u{1}', ""));
                let said = ChatText {
                    tags: &format!("+draft/reply={index}"),
                    kind: TextKind::Notice,
                    text,
                };
                replaced = (!has_tags).then(|| self.quotes.before_edit(&msg.room_id, index));
                (chat.content, chat.timestamp) =
                    (said.to_string().as_str().into(), update.edited_ms);
            }
            Cause::Pin | Cause::Unpin => return None,
            Cause::React { by: user, emoji } => {
                chat = self.reaction(by(user), index, (&emoji, true), has_tags);
            }
            Cause::Unreact { by: user, emoji } => {
                chat = self.reaction(by(user), index, (&emoji, false), has_tags);
            }
        }
        let mut lines = self.chat(&chat, capabilities, false);
        if let Some(edited_ms) = chat.timestamp {
            self.further.name((index, edited_ms), &mut lines, capabilities);
        }
        lines.extend(
            replaced.map(|quote| self.remark(&chat, &format!("[replaces] {quote}"), capabilities)),
        );
        Some(lines)
    }

    /// The line that says what `msg` replies to, for a client without tags.
    pub(super) fn replied_to(&self, msg: &Message, capabilities: Capabilities) -> Option<Reply> {
        let said = ChatText::parse(msg.content.text());
        let is_needed = !said.text.is_empty() && !capabilities.has("message-tags");
        let quote = self.quotes.of(&msg.room_id, said.reply_to().filter(|_| is_needed)?);
        Some(self.remark(msg, &format!("[replies to] {quote}"), capabilities))
    }

    /// A notice in the name of the sender of `msg`. The `text` must fit into a line.
    fn remark(&self, msg: &Message, text: &str, capabilities: Capabilities) -> Reply {
        let line = format!(":{} NOTICE {} :{text}", self.source(&msg.sender_id), channel(msg));
        tagged(line, msg, capabilities, false)
    }

    /// `chat` with a content that adds `emoji` to the message at `index`, or removes it.
    fn reaction(
        &self,
        chat: Message,
        index: Index,
        (emoji, adds): (&str, bool),
        as_tags: bool,
    ) -> Message {
        let content = if as_tags {
            let name = if adds { "react" } else { "unreact" };
            let tags = &format!("+draft/{name}={emoji};+draft/reply={index}");
            ChatText { tags, ..ChatText::default() }.to_string()
        } else {
            let (does, to) = if adds { ("reacted", "to") } else { ("took back", "from") };
            ChatText::action_of(&format!(
                "{does} {emoji} {to} {}",
                self.quotes.of(&chat.room_id, index)
            ))
        };
        Message { content: content.as_str().into(), ..chat }
    }

    /// The lines about the reactions in `details`, the UPDATE of a message in a history.
    pub(in crate::gateway::irc) fn reactions(
        &self,
        details: &Message,
        capabilities: Capabilities,
    ) -> Vec<Reply> {
        let Update { reactions, .. } = details.content.parse().unwrap_or_default();
        let as_tags = capabilities.has("message-tags") && capabilities.has("draft/event-playback");
        let all = reactions.iter().flat_map(|it| it.by.iter().map(|user| (user, &*it.emoji)));
        let lines = all.take(HISTORY_REACTIONS_MAX).flat_map(|(user, emoji)| {
            let chat = Message::of(Kind::Chat, user).in_room(&details.room_id);
            let chat = Message { timestamp: details.timestamp, ..chat };
            let chat = self.reaction(chat, details.seq.unwrap_or_default(), (emoji, true), as_tags);
            self.chat(&chat, capabilities, false)
        });
        lines.collect()
    }

    /// The line with the link to `msg` in the chat page, if it has files. The page asks for a login, so they keep their rights.
    pub(super) fn link(&self, msg: &Message, capabilities: Capabilities) -> Option<Reply> {
        let index = msg.seq.filter(|_| !ChatText::parse(msg.content.text()).files().is_empty())?;
        let text = format!("[file] {}#{}/{index}", self.page, msg.room_id);
        Some(self.remark(msg, &text, capabilities))
    }
}
