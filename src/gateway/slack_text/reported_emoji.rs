//! The one name under which Slack reports an emoji, among all the names that it accepts.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use emojis::{Emoji, SkinTone};

use super::emoji::{OTHERS, TONES, emoji};

/// The most characters of an emoji.
const CHARS_MAX: usize = 10;
const JOINER: char = '\u{200d}';

/// The beginnings of those [`OTHERS`] that Slack accepts, but does not report.
const SECOND_NAMES: [&str; 9] = [
    "face_with_finger",
    "grinning_face_with",
    "hand_with_index",
    "reversed_hand",
    "shocked_face",
    "simple_smile",
    "sun_",
    "thumbsup",
    "tornado_",
];

/// The names that do not follow the rule of [`regular_name`].
const IRREGULAR: &str = "breast-feeding cn cop dancer de e-mail es facepunch fist fr fried_egg gb information_desk_person it jp kr \
    left-facing_fist medical_symbol men-with-bunny-ears-partying mrs_claus one-piece_swimsuit right-facing_fist ru spock-hand \
    star-struck two_men_holding_hands two_women_holding_hands us women-with-bunny-ears-partying x-ray yo-yo";

/// The name of each emoji without a skin tone.
static NAMES: LazyLock<BTreeMap<&str, String>> = LazyLock::new(|| {
    let regular = emojis::iter().map(|plain| (plain.as_str(), regular_name(plain)));
    let mut names: BTreeMap<_, _> = regular.collect();
    names.extend(IRREGULAR.split(' ').filter_map(|name| Some((emoji(name)?, name.into()))));
    names
});

/// Slack's own name if it has one, and else GitHub's. Flags and the joined emoji before version 5 have hyphens.
fn regular_name(plain: &Emoji) -> String {
    let names = OTHERS.iter().filter(|(_, other)| **other == plain).map(|(name, _)| name.as_str());
    let of_slack = names
        .filter(|name| !SECOND_NAMES.iter().any(|start| name.starts_with(start)))
        .min_by_key(|name| name.len());
    let name = of_slack
        .or(plain.shortcode())
        .map_or_else(|| plain.name().to_lowercase().replace(' ', "_"), String::from);
    let has_hyphens = name.starts_with("flag_")
        || plain.as_str().contains(JOINER) && plain.emoji_version().major() < 5;
    if has_hyphens { name.replace('_', "-") } else { name }
}

/// The name under which Slack reports the reaction `emoji`, such as `+1::skin-tone-3`.
pub(crate) fn slack_name(emoji: &str) -> String {
    let Some(toned) = emojis::get(emoji) else { return emoji.trim_matches(':').into() };
    let plain = toned.with_skin_tone(SkinTone::Default).unwrap_or(toned);
    let name = NAMES.get(plain.as_str()).cloned().unwrap_or_else(|| regular_name(plain));
    match TONES.iter().position(|(tone, _)| Some(*tone) == toned.skin_tone()) {
        Some(tone) => format!("{name}::skin-tone-{}", tone + 2),
        None => name,
    }
}

/// The longest emoji that `text` begins with, and its bytes.
fn first_emoji(text: &str) -> Option<(&'static Emoji, usize)> {
    let mut starts = text.chars().take(2);
    // Each emoji has a sign or a selector from these blocks among its first two characters.
    starts.find(|c| matches!(c, '\u{203c}'..='\u{3299}' | '\u{fe0f}' | '\u{1f000}'..))?;
    let ends = text.char_indices().take(CHARS_MAX).map(|(at, c)| at + c.len_utf8());
    ends.filter_map(|end| Some((emojis::get(&text[..end])?, end))).last()
}

/// `text` with `:taco:` for `🌮`. A plain sign such as `™` stays, and so does an emoji that no name means exactly.
pub(crate) fn with_names(text: &str) -> String {
    if text.is_ascii() {
        return text.into();
    }
    let (mut out, mut rest) = (String::with_capacity(text.len()), text);
    while let Some(first) = rest.chars().next() {
        let found = first_emoji(rest);
        let (typed, after) = rest.split_at(found.map_or(first.len_utf8(), |(_, bytes)| bytes));
        let pictured = found
            .map(|(found, _)| found.as_str())
            .filter(|whole| *whole == typed || typed.len() > 3);
        if let Some(name) = pictured.map(slack_name).filter(|name| emoji(name) == pictured) {
            out.extend([":", &name, ":"]);
            // Some keyboards add a needless selector.
            rest = after.trim_start_matches('\u{fe0f}');
        } else {
            out.push_str(typed);
            rest = after;
        }
    }
    out
}
