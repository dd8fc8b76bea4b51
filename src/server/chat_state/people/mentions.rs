//! Which accounts a message mentions.

use super::People;
use crate::domain::UserId;
use crate::domain::mentions::{
    CHANNEL, HERE, Mention, each_mention, exact, has_sign, known_mentions, names_in, old,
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
            |name| self.can_be_mentioned(name),
            |rest| {
                let (name, users) = self.shown_at(rest)?;
                Some((name.len(), (users.len() == 1).then(|| users[0])))
            },
        )
    }

    /// `post` with user names in place of display names, if it has any of accounts that `are_known`.
    pub(crate) fn with_user_names(
        &self,
        post: &Post,
        are_known: impl Fn(&str) -> bool,
    ) -> Option<Post> {
        let text = Some(post.text()).filter(|text| has_sign(text))?;
        let fixed = exact::with_user_names(
            text,
            |name| self.can_be_mentioned(name),
            |rest| {
                let (name, users) = self.shown_at(rest)?;
                Some((
                    name.len(),
                    (users.len() == 1).then(|| users[0]).filter(|user| are_known(user)),
                ))
            },
        )?;
        // The colour codes of IRC can hide what a name stands in, such as a link.
        self.mention_the_same(&fixed, text).then(|| post.with_text(&fixed))
    }

    /// Whether two texts mention the same names.
    pub(crate) fn mention_the_same(&self, text: &str, other: &str) -> bool {
        self.mentions_by_any_name(text) == self.mentions_by_any_name(other)
    }

    /// Whether `name` is that of an account or a group.
    pub(crate) fn can_be_mentioned(&self, name: &str) -> bool {
        self.has_account(name) || self.group(name).is_some()
    }

    /// `post` without the marks of [exact] mentions, if it has such marks and they change nothing.
    pub(crate) fn without_needless_marks(&self, post: &Post) -> Option<Post> {
        let plain = Post::from(exact::without_marks(post.source())?);
        self.mention_the_same(plain.text(), post.text()).then_some(plain)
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
