//! Slack's ids and timestamps. They follow from names and times, so nothing is stored for them.
//!
//! The ts `1795236122.952001` is the second message of its room in that millisecond. [`slack_ids`](crate::gateway::api::slack_ids) has the form of ids.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use crate::domain::ids::{Named, partner};
use crate::gateway::api::Server;
use crate::gateway::api::slack_ids::{destination_of, names_of};
pub(super) use crate::gateway::api::slack_ids::{id_of, name_in};
use crate::gateway::slack_text::{Imported, SlackId};
use crate::protocol::content::bots::Moment;

pub(super) const TEAM: &str = "TROUNDTABLE";
/// The most ids that a socket remembers.
const KNOWN_MAX: usize = 2000;

/// A time stands still if a leader's clock is behind. So a room can have more than 1,000 messages in a millisecond, which get more digits.
pub(super) fn ts(Moment(ms, rank): Moment) -> String {
    let (seconds, ms) = (ms / 1000, ms % 1000);
    if rank < 1000 {
        format!("{seconds}.{ms:03}{rank:03}")
    } else {
        format!("{seconds}.{ms:03}999{rank:09}")
    }
}

/// The moment of a [`ts`]. As a limit of a history, it may have fewer digits.
pub(super) fn moment_of(ts: &str) -> Option<Moment> {
    let (seconds, fraction) = ts.split_once('.').unwrap_or((ts, ""));
    let are_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    if !(seconds.len() <= 11 && are_digits(seconds) && are_digits(fraction)) {
        return None;
    }
    let digits = format!("{fraction:0<6}");
    let is_long = digits.len() == 15 && &digits[3..6] == "999";
    let rank = if is_long { &digits[6..] } else { &digits[3..6] };
    let ms = seconds.parse::<u64>().ok()? * 1000 + digits[..3].parse::<u64>().ok()?;
    Some(Moment(ms, rank.parse().ok()?))
}

/// Translates ids for one bot.
pub(super) struct Ids<'a> {
    pub(super) server: &'a dyn Server,
    /// The bot's user name.
    pub(super) own: String,
    /// The address of the chat, without a slash at its end.
    pub(super) base: String,
    known: RefCell<BTreeMap<(char, String), String>>,
}

impl<'a> Ids<'a> {
    pub(super) fn new(server: &'a dyn Server, own: &str, base: String) -> Self {
        Self { server, own: own.into(), base, known: RefCell::default() }
    }

    fn imported_or_own(&self, named: Named, initial: char, name: &str) -> String {
        let mut known = self.known.borrow_mut();
        if known.len() >= KNOWN_MAX {
            known.clear();
        }
        let find = || self.server.id_at_slack(named, name).unwrap_or_else(|| id_of(initial, name));
        known.entry((initial, name.into())).or_insert_with(find).clone()
    }

    pub(super) fn user(&self, name: &str) -> String {
        self.imported_or_own(Named::User, 'U', name)
    }

    /// The id of a room, or of a conversation of the bot.
    pub(super) fn channel(&self, room: &str) -> String {
        match partner(room, &self.own) {
            Some(other) => id_of('D', other),
            None => self.imported_or_own(Named::Room, 'C', room),
        }
    }

    /// The id of the room that `#typed` means, if the bot may read that room.
    pub(super) fn channel_named(&self, typed: &str) -> Option<String> {
        Some(self.channel(&self.server.room_named(&self.own, typed)?))
    }

    /// The names for those of `ids` that mean something.
    pub(super) fn names(&self, ids: BTreeSet<SlackId>) -> Imported {
        names_of(self.server, ids)
    }

    pub(super) fn user_of(&self, id: &str) -> Option<String> {
        self.names([SlackId::User(id.into())].into()).into_values().next()
    }

    /// The room or the conversation that the id of a channel or of a user means.
    pub(super) fn room_of(&self, id: &str) -> Option<String> {
        destination_of(self.server, id, &self.own)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamps_sort_like_their_moments() {
        let ms = 1_795_236_122_052;
        let moments = [(ms, 0), (ms, 999), (ms, 1000), (ms, 20_000), (ms + 1, 0)]
            .map(|(ms, rank)| Moment(ms, rank));
        assert!(moments.map(ts).is_sorted_by(|earlier, later| earlier < later));
        assert_eq!(moments.map(|moment| moment_of(&ts(moment))), moments.map(Some));
        assert_eq!(ts(moments[1]), "1795236122.052999");
        let limits =
            ["1795236122", "1795236122.05", "1795236122.0520017", "-1", "1e9", ""].map(moment_of);
        let (whole, short, long) = (Moment(ms - 52, 0), Moment(ms - 2, 0), Moment(ms, 1));
        assert_eq!(limits, [Some(whole), Some(short), Some(long), None, None, None]);
    }
}
