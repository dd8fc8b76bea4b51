//! Made-up messages of about 100 bytes. The room, the sender and the text of each follow from its number.
//!
//! Words and rooms are drawn by Zipf's law: the nth is drawn about 1/n times as often as the first.

use std::collections::BTreeSet;

use fastrand::Rng;

use crate::bench::watch::Halt;
use roundtable::protocol::Message;

/// The number of rooms, and of senders.
pub(super) const ROOMS: usize = 50;
/// The last room is quiet: it gets one of this many messages.
pub(super) const QUIET_EVERY: u32 = 10_000;
/// After this many messages each sender moves to another room. So a room has one member at a time, and filling it is fast.
pub(super) const SHIFT: u32 = 50_000;
/// The size of the vocabulary.
const WORDS: usize = 50_000;

/// The most frequent words of English, in order.
const COMMON: &str = "the to and a of i is in it you that for this on we be with have not but are can if was so at as do will \
    what just or from there my they all about when one would now then out up like get no should think time some more how here thanks";
/// Letters, about as often as in English.
const CONSONANTS: &[u8] = b"ttttnnnsssrrrhhllddccmmpfgwbvk";
const VOWELS: &[u8] = b"eeeeaaaoooiiiu";

/// The words, the most frequent first. Rare ones are longer.
#[derive(Debug)]
pub(super) struct Corpus(Vec<String>);

/// A number below `count`, by Zipf's law.
#[expect(clippy::cast_sign_loss, reason = "a power of a positive number")]
fn zipf(count: usize, rng: &mut Rng) -> usize {
    (((count + 1) as f64).powf(rng.f64()) as usize).clamp(1, count) - 1
}

/// The random numbers of the message `number`. The first decides its room.
fn rng_of(number: u32) -> Rng {
    Rng::with_seed(u64::from(number).wrapping_mul(0x9e37_79b9_7f4a_7c15))
}

/// The room of the message `number`.
pub(super) fn room_of(number: u32) -> usize {
    if number.is_multiple_of(QUIET_EVERY) {
        ROOMS - 1
    } else {
        zipf(ROOMS - 1, &mut rng_of(number))
    }
}

/// Who writes in `room` at the time of the message `number`.
pub(super) fn sender_in(room: usize, number: u32) -> usize {
    (room + (number / SHIFT) as usize) % ROOMS
}

/// The ranks of the words of the message `number`.
pub(super) fn ranks_of(number: u32) -> impl Iterator<Item = usize> {
    let mut rng = rng_of(number).fork();
    (0..rng.usize(3..32)).map(move |_| zipf(WORDS, &mut rng))
}

impl Corpus {
    /// Makes up the words.
    pub(super) fn new() -> Self {
        let mut words: Vec<String> = COMMON.split_whitespace().map(String::from).collect();
        let mut known: BTreeSet<String> = words.iter().cloned().collect();
        let mut rng = Rng::with_seed(1);
        while words.len() < WORDS {
            let length = words.len().ilog10() as usize + rng.usize(2..7);
            let letters = [CONSONANTS, VOWELS].into_iter().cycle().skip(rng.usize(..5) / 4);
            let letters =
                letters.take(length).map(|from| char::from(from[rng.usize(..from.len())]));
            let word: String = letters.collect();
            words.extend(known.insert(word.clone()).then_some(word));
        }
        Self(words)
    }

    /// The word with this `rank`.
    pub(super) fn word(&self, rank: usize) -> &str {
        &self.0[rank]
    }

    /// The text of the message `number`.
    pub(super) fn text(&self, number: u32) -> String {
        ranks_of(number).map(|rank| self.word(rank)).collect::<Vec<_>>().join(" ")
    }

    /// The number of `msg`, which is its id. Fails unless it is the message that was sent.
    pub(super) fn check(&self, msg: &Message) -> Result<u32, Halt> {
        let is_same = |number: &u32| {
            let room = room_of(*number);
            msg.room_id == format!("room{room}")
                && msg.sender_id == format!("user{}", sender_in(room, *number))
                && msg.content.text() == self.text(*number)
        };
        let number = u32::from_str_radix(&msg.message_id, 16).ok().filter(is_same);
        number.ok_or_else(|| Halt::failed(format!("nobody has sent {}", msg.serialize())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_have_about_100_bytes_and_a_changed_one_is_noticed() {
        let corpus = Corpus::new();
        let bytes: usize = (0..10_000).map(|number| corpus.text(number).len()).sum();
        assert!((97..=105).contains(&(bytes / 10_000)), "{bytes}");
        assert_eq!((0..10_000).map(room_of).collect::<BTreeSet<_>>().len(), ROOMS);
        let with = |text: String| Message::chat("user49", text).with_id("0").in_room("room49");
        assert_eq!(corpus.check(&with(corpus.text(0))).ok(), Some(0));
        assert!(corpus.check(&with(corpus.text(1))).is_err());
    }
}
