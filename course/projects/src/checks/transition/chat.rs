//! The rules for what a server shows and confirms. Its saved log and its commit index determine both.

use super::{ANSWER, Server, Transition};
use crate::checks::Event;
use crate::checks::Rule;
use crate::checks::history::chat_of;
use crate::checks::safety::reads::{LATEST, Read};
use crate::checks::safety::snapshots::{CLIENTS, KEEP};
use crate::checks::safety::{CONFIRM, Verdict};
use crate::message::{Body, Entry, Post};

pub(crate) const APPLY: Rule = Rule(2, 8, "the positions of the chat");
pub(crate) const READ: Rule = Rule(2, 10, "READ shows the chat");
pub(crate) const REPEAT: Rule = Rule(4, 1, "a repeat changes nothing");
pub(crate) const POSITION: Rule = Rule(4, 2, "a repeat gets the original's position");

impl Server {
    fn committed(&self) -> &[Entry] {
        &self.saved.log[..self.commit.min(self.saved.log.len())]
    }

    /// Whether `answer` confirms a message whose client has a later one in the chat, and so no longer waits.
    pub(crate) fn is_superseded(&self, client: &str, answer: &Body) -> bool {
        let mut posts = self.committed().iter().filter_map(|entry| entry.post.as_ref());
        matches!(answer, Body::Posted { seq, .. } if posts.any(|post| post.client == client && post.seq > *seq))
    }
}

impl Transition<'_> {
    /// `reads` are those that waited before the step.
    pub(crate) fn check_chat(&self, reads: &[(String, Read)]) -> Verdict {
        for (place, (to, body)) in self.sent.iter().enumerate() {
            let read = reads.iter().find(|(reader, _)| reader == to);
            let verdict = match (body, read) {
                (Body::Posted { seq, position }, _) => self.check_position(to, *seq, *position),
                (Body::Messages { .. } | Body::Forgotten { .. }, Some((_, read))) => {
                    self.check_page(LATEST, read.after, body)
                }
                _ => Ok(()),
            };
            verdict.map_err(|breach| breach.by(place))?;
        }
        if let Event::Message(message, _) = self.event
            && let Body::Read { after } = message.body
        {
            let Some((place, answer)) = self.answer(&message.from) else {
                return self.require(ANSWER, false, "does not answer READ.");
            };
            self.check_page(READ, after, answer).map_err(|breach| breach.by(place))?;
        }
        Ok(())
    }

    /// The rule that the server has broken if it has applied a repeat.
    fn repeat_rule(&self) -> Rule {
        if self.keep.is_some() { CLIENTS } else { REPEAT }
    }

    /// The number of committed messages that are repeats.
    fn repeats(&self, chat: &[Post]) -> usize {
        self.after.committed().iter().filter(|entry| entry.post.is_some()).count() - chat.len()
    }

    fn check_position(&self, client: &str, seq: u64, position: usize) -> Verdict {
        let (entries, is_it) =
            (self.after.committed(), |post: &Post| post.client == client && post.seq == seq);
        let chat = chat_of(entries);
        let Some(right) = chat.iter().position(is_it).map(|place| place + 1) else {
            return self.require(CONFIRM, false, "confirms a message that it has not committed.");
        };
        let copies = entries.iter().filter(|entry| entry.post.as_ref().is_some_and(is_it)).count();
        let rule = match self.repeats(&chat) {
            0 if self.keep.is_some_and(|keep| chat.len() > keep) => KEEP,
            0 => APPLY,
            _ if copies > 1 && position <= chat.len() && self.keep.is_none() => POSITION,
            _ => self.repeat_rule(),
        };
        let text =
            format!("confirms position {position}, not {right}. No-ops and repeats take none.");
        self.require(rule, position == right, &text)
    }

    fn check_page(&self, rule: Rule, after: usize, answer: &Body) -> Verdict {
        let chat = chat_of(self.after.committed());
        let up_to = chat.len().saturating_sub(self.keep.unwrap_or(usize::MAX));
        let rest = chat.get(after..).unwrap_or_default();
        let (is_right, has_more) = match answer {
            Body::Forgotten { up_to: own } => (after < up_to && *own == up_to, *own > up_to),
            Body::Messages { posts } => (
                after >= up_to && rest.starts_with(posts) && posts.is_empty() == rest.is_empty(),
                posts.len() > rest.len(),
            ),
            _ => (false, false),
        };
        // READ has shown that this server applies no repeats. So too much comes from ignoring `after`.
        let rule = if has_more && rule != LATEST && self.repeats(&chat) > 0 {
            self.repeat_rule()
        } else if up_to > 0 || matches!(answer, Body::Forgotten { .. }) {
            KEEP
        } else {
            rule
        };
        let text = if after < up_to {
            format!(
                "must answer FORGOTTEN up to {up_to}, because its chat ends at position {}.",
                chat.len()
            )
        } else {
            let texts: Vec<_> = rest.iter().map(|post| &post.text).collect();
            format!(
                "must show {texts:?}: its committed messages after position {after}, each once."
            )
        };
        self.require(rule, is_right, &text)
    }
}
