//! Which accounts a message mentions.

use super::People;
use crate::domain::UserId;
use crate::domain::mentions::{
    CHANNEL, HERE, Mention, each_mention, exact, known_mentions, names_in, old,
};
use crate::protocol::{Message, Post};
use crate::server::chat_state::upgrade::RulesVersion::{self, V0_4, V0_5};

impl People {
    /// The accounts and groups that the CHAT `msg` mentions, and [`CHANNEL`] and [`HERE`].
    pub(crate) fn mentioned_in(&self, msg: &Message) -> Vec<UserId> {
        let text = msg.post().text();
        if self.now.has_rules(V0_5) {
            self.mentions_by_any_name(text)
        } else {
            self.mentions_by_rules(text, self.now.rules)
        }
    }

    fn mentions_by_any_name(&self, text: &str) -> Vec<UserId> {
        names_in(&self.each_mention(text))
    }

    /// What each `@` in `text` means from version 0.5 on. A display name that several accounts have mentions none of them.
    pub(crate) fn each_mention(&self, text: &str) -> Vec<Mention> {
        each_mention(
            text,
            |name| self.has_account(name) || self.group(name).is_some(),
            |rest| {
                let (name, users) = self.shown_at(rest)?;
                Some((name.len(), (users.len() == 1).then(|| users[0])))
            },
        )
    }

    /// `post` without the marks of [exact] mentions, if it has such marks and they change nothing.
    pub(crate) fn without_needless_marks(&self, post: &Post) -> Option<Post> {
        let names = |post: &Post| self.mentions_by_any_name(post.text());
        let plain = Post::from(exact::without_marks(post.source())?);
        (names(&plain) == names(post)).then_some(plain)
    }

    pub(crate) fn mentions_by_rules(&self, text: &str, rules: RulesVersion) -> Vec<UserId> {
        let is_known = |name: &str| [CHANNEL, HERE].contains(&name) || self.has_account(name);
        if rules >= V0_4 {
            return known_mentions(text, is_known);
        }
        old::mentions(text).into_iter().filter(|name| is_known(name)).map(UserId::from).collect()
    }

    /// The accounts that the CHAT `msg` mentions by name.
    pub(crate) fn mentioned_accounts(&self, msg: &Message) -> Vec<UserId> {
        self.mentioned_in(msg).into_iter().filter(|name| self.has_account(name)).collect()
    }
}
