//! The finding about tokens and webhooks whose age, and so whose meaning, cannot be told.

use super::{Condition, NamedFinding};
use crate::domain::content::ClusterStatus;

/// The digits of a token's id that `roundtable user list` shows.
const ID_DIGITS: usize = 8;

/// It is only a note, because a chat that comes from version 0.5 has the right meaning already.
pub(super) fn unsettled(said: &[&ClusterStatus]) -> Option<NamedFinding> {
    let newest =
        said.iter().max_by_key(|status| status.storage.as_ref().map(|storage| storage.applied))?;
    let accounts = newest.operation.unsettled_tokens.iter().map(|found| {
        let tokens = found.tokens.iter().map(|id| format!("token {id:.ID_DIGITS$}"));
        let webhooks = found.webhooks.iter().map(|id| format!("webhook {id:.ID_DIGITS$}"));
        format!("{} ({})", found.account, tokens.chain(webhooks).collect::<Vec<_>>().join(", "))
    });
    let list = Some(accounts.collect::<Vec<_>>().join(", ")).filter(|list| !list.is_empty())?;
    Some(Condition::TokensUnsettled.note(
        format!(
            "The age of these tokens and webhooks cannot be told: {list}. They have the meaning of version 0.5: \
            a bot that follows events without parameters hears only its conversations, and a webhook ignores link_names."
        ),
        "If their programs were set up with version 0.6.0, run: roundtable user settle --as 0.6. \
        If they are older, use --as 0.5. Add the name of an account to settle only its tokens.",
    ))
}
