//! Which accounts a message mentions.

use super::People;
use crate::domain::mentions::{CHANNEL, HERE, known_mentions, old};
use crate::domain::{ChatText, Message};

impl People {
    /// The accounts that the CHAT `msg` mentions, and [`CHANNEL`] and [`HERE`].
    pub(crate) fn mentioned_in(&self, msg: &Message) -> Vec<String> {
        self.mentions_by_rules(ChatText::parse(msg.content.text()).text, self.now.is_upgraded)
    }

    pub(crate) fn mentions_by_rules(&self, text: &str, is_upgraded: bool) -> Vec<String> {
        let is_known = |name: &str| [CHANNEL, HERE].contains(&name) || self.has_account(name);
        if is_upgraded {
            return known_mentions(text, is_known);
        }
        old::mentions(text).into_iter().filter(|name| is_known(name)).collect()
    }

    /// The accounts that the CHAT `msg` mentions by name.
    pub(crate) fn mentioned_accounts(&self, msg: &Message) -> Vec<String> {
        self.mentioned_in(msg).into_iter().filter(|name| self.has_account(name)).collect()
    }
}
