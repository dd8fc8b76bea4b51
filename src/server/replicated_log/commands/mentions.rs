//! Fixes whom a new or edited text mentions, before the log stores it. See [`exact`].

use super::{Core, LogEngine};
use crate::domain::mentions::{exact, has_sign};
use crate::network::ConnId;
use crate::protocol::{Post, RecordType};
use crate::server::replicated_log::notices::is_visitor;

/// At the sender's server: `post` as `user` means it. A program knows user names, so its `@max power failed` means `max`, and not Max Power.
pub(crate) fn as_meant(
    engine: &LogEngine,
    core: &Core,
    (conn, user): (ConnId, &str),
    post: Post,
) -> Post {
    let storage = &engine.storage;
    let is_bot = || storage.account(user).is_some_and(|account| storage.is_bot(account));
    if !has_sign(post.text()) || !(is_visitor(core, conn) || is_bot()) {
        return post;
    }
    let is_known = |name: &str| {
        storage.people.group(name).is_some()
            || storage.people.has_account(name) && storage.rights().may_know_user(user, name)
    };
    let marked = exact::with_marks(post.text(), is_known);
    if storage.people.mention_the_same(&marked, post.text()) {
        post
    } else {
        post.with_text(&marked)
    }
}

/// Leader: the `post` of `sender` as the log stores it, if that differs. It has user names in place of display names, and only the marks that
/// it needs.
pub(super) fn with_fixed_mentions(engine: &LogEngine, sender: &str, post: &Post) -> Option<Post> {
    let people = &engine.storage.people;
    // The stored text must not tell a restricted guest of a stranger's account.
    let fixed =
        people.with_user_names(post, |user| engine.storage.rights().may_know_user(sender, user));
    let mut unapplied = engine.storage.applied() + 1..=engine.log.last();
    let sets_name = |index| {
        engine.log.log().read(index).is_none_or(|entry| entry.record_type() == RecordType::Person)
    };
    let plain = people.without_needless_marks(fixed.as_ref().unwrap_or(post));
    plain.filter(|_| !unapplied.any(sets_name)).or(fixed)
}
