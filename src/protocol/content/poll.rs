//! A poll is a message with a tag, and its votes are reactions. `web/chat/messages/polls.js` defines its text.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::Reaction;

/// How many options each person may choose.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Poll {
    One,
    Several,
}

/// The emoji of the options, in their order.
const NUMBERS: [&str; 10] = ["1️⃣", "2️⃣", "3️⃣", "4️⃣", "5️⃣", "6️⃣", "7️⃣", "8️⃣", "9️⃣", "🔟"];

impl Poll {
    /// The `reactions` of the poll with this `text`, without the votes of people who have chosen more options than it allows.
    pub(crate) fn counted(self, text: &str, reactions: &[Reaction]) -> Vec<Reaction> {
        let is_vote = |reaction: &Reaction| {
            let emoji = reaction.emoji.as_str();
            NUMBERS.contains(&emoji) && text.lines().any(|line| line.starts_with(emoji))
        };
        let mut voters = BTreeSet::new();
        let votes = reactions.iter().filter(|reaction| is_vote(reaction)).flat_map(|vote| &vote.by);
        let void: BTreeSet<_> =
            votes.filter(|user| self == Self::One && !voters.insert(*user)).collect();
        let mut counted = reactions.to_vec();
        for vote in counted.iter_mut().filter(|reaction| is_vote(reaction)) {
            vote.by.retain(|user| !void.contains(user));
        }
        counted.retain(|reaction| !reaction.by.is_empty());
        counted
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn two_choices_count_only_where_several_are_allowed() {
        let text = "📊 Where?\n1️⃣ Hall\n2️⃣ Garden";
        let given =
            |emoji, by: &[&str]| from_value::<Reaction>(json!({"emoji": emoji, "by": by})).unwrap();
        let no_votes = [given("3️⃣", &["mika"]), given("🎉", &["mika", "tomo"])];
        let all =
            [&[given("1️⃣", &["mika", "tomo"]), given("2️⃣", &["tomo"])][..], &no_votes].concat();
        assert_eq!(Poll::Several.counted(text, &all), all);
        assert_eq!(
            Poll::One.counted(text, &all),
            [&[given("1️⃣", &["mika"])][..], &no_votes].concat()
        );
    }
}
