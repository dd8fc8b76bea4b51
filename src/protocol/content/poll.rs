//! A poll is a message with a tag, and its votes are reactions. `web/chat/messages/polls.js` defines its text.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::Reaction;
use crate::domain::UserId;

/// How many options each person may choose.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Poll {
    One,
    Several,
}

/// Each option needs an emoji with its number.
const OPTIONS_MAX: usize = 10;
/// The emoji of the options, in their order.
pub(crate) const NUMBERS: [&str; OPTIONS_MAX] =
    ["1️⃣", "2️⃣", "3️⃣", "4️⃣", "5️⃣", "6️⃣", "7️⃣", "8️⃣", "9️⃣", "🔟"];

/// The result of a poll.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Tally {
    /// For each option, in their order.
    pub(crate) votes: Vec<u64>,
    /// The number of people whose votes count.
    pub(crate) voters: u64,
    /// The people who have chosen several options where only one is allowed. Only older versions have stored such votes.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) uncounted: BTreeSet<UserId>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) closed: bool,
}

/// The emoji of the options of the poll with this `text`. They follow its question, each on a line.
pub(crate) fn options_in(text: &str) -> &'static [&'static str] {
    let lines = text.lines().skip(1).zip(NUMBERS);
    &NUMBERS[..lines.take_while(|(line, number)| line.starts_with(number)).count()]
}

impl Poll {
    /// Counts the `reactions` of the poll with this `text`.
    pub(crate) fn tally(self, text: &str, reactions: &[Reaction]) -> Tally {
        let choosers = |option: &'static &str| {
            reactions.iter().filter(move |given| given.emoji == *option).flat_map(|given| &given.by)
        };
        let (options, mut voters) = (options_in(text), foldhash::HashSet::default());
        let repeated = options.iter().flat_map(choosers).filter(|user| !voters.insert(*user));
        let uncounted: BTreeSet<_> = repeated.filter(|_| self == Self::One).cloned().collect();
        let count =
            |option| choosers(option).filter(|user| !uncounted.contains(*user)).count() as u64;
        Tally {
            votes: options.iter().map(count).collect(),
            voters: (voters.len() - uncounted.len()) as u64,
            uncounted,
            closed: false,
        }
    }
}

/// The `reactions` of a message, without the votes that its `tally` does not count.
pub(crate) fn counted(reactions: &[Reaction], tally: Option<&Tally>) -> Vec<Reaction> {
    let mut counted = reactions.to_vec();
    if let Some(Tally { votes, uncounted, .. }) = tally {
        let options = NUMBERS.iter().take(votes.len());
        for vote in
            counted.iter_mut().filter(|given| options.clone().any(|option| given.emoji == *option))
        {
            vote.by.retain(|user| !uncounted.contains(user));
        }
        counted.retain(|given| !given.by.is_empty());
    }
    counted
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
        let (several, one) = (Poll::Several.tally(text, &all), Poll::One.tally(text, &all));
        assert_eq!(counted(&all, Some(&several)), all);
        assert_eq!(counted(&all, Some(&one)), [&[given("1️⃣", &["mika"])][..], &no_votes].concat());
        assert_eq!((several.votes, several.voters), (vec![2, 1], 2));
        assert_eq!((one.votes, one.voters), (vec![1, 0], 1));
    }
}
