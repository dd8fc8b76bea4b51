//! Emoji by the names that Slack and Mattermost give them. Most are GitHub's, which the crate `emojis` knows.
//!
//! `emoji_names.txt` has the others, with `_` for `-`. Both chats take their names from Cal Henderson's emoji-data (MIT licence).

use std::collections::BTreeMap;
use std::sync::LazyLock;

use emojis::{Emoji, Group, SkinTone};

use crate::domain::emoji::{NAME_BYTES_MAX, may_follow};

/// The tones `skin-tone-2` to `skin-tone-6` of Slack, and how a name of Mattermost ends with them.
pub(super) const TONES: [(SkinTone, &str); 5] = [
    (SkinTone::Light, "_light_skin_tone"),
    (SkinTone::MediumLight, "_medium_light_skin_tone"),
    (SkinTone::Medium, "_medium_skin_tone"),
    (SkinTone::MediumDark, "_medium_dark_skin_tone"),
    (SkinTone::Dark, "_dark_skin_tone"),
];

/// The names that GitHub lacks, or gives another emoji.
pub(super) static OTHERS: LazyLock<BTreeMap<String, &Emoji>> = LazyLock::new(|| {
    let listed = include_str!("emoji_names.txt").lines().filter_map(|line| {
        let (name, emoji) = line.split_once(' ')?;
        Some((name.into(), emojis::get(emoji)?))
    });
    let letter = |c: char| ('a'..='z').nth(u32::from(c).checked_sub(0x1f1e6)? as usize);
    let flags = Group::Flags.emojis().filter_map(|flag| {
        let country: String = flag.as_str().chars().map(letter).collect::<Option<_>>()?;
        Some((format!("flag_{country}"), flag))
    });
    listed.chain(flags).collect()
});

/// By the name in Unicode, with `_` between its words.
static BY_NAME: LazyLock<BTreeMap<String, &Emoji>> = LazyLock::new(|| {
    let name = |emoji: &Emoji| emoji.name().to_lowercase().replace([' ', '-'], "_");
    emojis::iter().map(|emoji| (name(emoji), emoji)).collect()
});

/// The emoji of a name without its colons, such as `tada` or `+1::skin-tone-3`. A team's own emoji have none.
pub(crate) fn emoji(name: &str) -> Option<&'static str> {
    let (name, tone) = if let Some((name, tone)) = name.split_once("::skin-tone-") {
        (name, tone.parse::<usize>().ok().and_then(|tone| TONES.get(tone.checked_sub(2)?)))
    } else {
        let endings = TONES.iter().filter(|(_, ending)| name.ends_with(ending));
        let tone = endings.max_by_key(|(_, ending)| ending.len());
        (&name[..name.len() - tone.map_or(0, |(_, ending)| ending.len())], tone)
    };
    let key = name.replace('-', "_");
    let of_github = || emojis::get_by_shortcode(name).or_else(|| emojis::get_by_shortcode(&key));
    let plain =
        OTHERS.get(&key).copied().or_else(of_github).or_else(|| BY_NAME.get(&key).copied())?;
    Some(tone.and_then(|(tone, _)| plain.with_skin_tone(*tone)).unwrap_or(plain).as_str())
}

/// The short names of `emoji`, those of GitHub first.
pub(crate) fn names_of(emoji: &'static Emoji) -> Vec<&'static str> {
    let others = OTHERS.iter().filter(|(_, it)| **it == emoji).map(|(name, _)| name.as_str());
    emoji.shortcodes().filter(|name| !OTHERS.contains_key(*name)).chain(others).collect()
}

/// The emoji that `text` begins with, as in `:+1::skin-tone-3:`, and its bytes. It follows `before`.
pub(crate) fn emoji_at(before: &str, text: &str) -> Option<(&'static str, usize)> {
    let is_in_name = |c: &u8| c.is_ascii_alphanumeric() || b"_+-".contains(c);
    let mut end = 1 + text.bytes().skip(1).take(NAME_BYTES_MAX).take_while(is_in_name).count();
    if let Some([b'2'..=b'6', b':', ..]) =
        text[end..].strip_prefix("::skin-tone-").map(str::as_bytes)
    {
        end += "::skin-tone-2".len();
    }
    let is_closed = end > 1 && text[end..].starts_with(':');
    Some((emoji(is_closed.then(|| &text[1..end])?)?, end + 1)).filter(|_| may_follow(before))
}
