//! Emoji by the names that Slack and Mattermost give them. Most are GitHub's, which the crate `emojis` knows.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use emojis::{Emoji, SkinTone};

/// No name is longer.
const NAME_BYTES_MAX: usize = 100;

/// The tones `skin-tone-2` to `skin-tone-6` of Slack, and how a name of Mattermost ends with them.
const TONES: [(SkinTone, &str); 5] = [
    (SkinTone::Light, "_light_skin_tone"),
    (SkinTone::MediumLight, "_medium_light_skin_tone"),
    (SkinTone::Medium, "_medium_skin_tone"),
    (SkinTone::MediumDark, "_medium_dark_skin_tone"),
    (SkinTone::Dark, "_dark_skin_tone"),
];

/// Common names that no rule finds.
const OTHERS: [(&str, &str); 14] = [
    ("simple_smile", "🙂"),
    ("white_frowning_face", "☹️"),
    ("hugging_face", "🤗"),
    ("the_horns", "🤘"),
    ("spock_hand", "🖖"),
    ("face_palm", "🤦"),
    ("party_popper", "🎉"),
    ("i_love_you_hand_sign", "🤟"),
    ("face_with_cowboy_hat", "🤠"),
    ("hand_with_index_and_middle_fingers_crossed", "🤞"),
    ("heavy_heart_exclamation_mark_ornament", "❣️"),
    ("thumbsup_all", "👍"),
    ("mostly_sunny", "🌤️"),
    ("rain_cloud", "🌧️"),
];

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
    let plain = emojis::get_by_shortcode(name).or_else(|| otherwise(&name.replace('-', "_")))?;
    Some(tone.and_then(|(tone, _)| plain.with_skin_tone(*tone)).unwrap_or(plain).as_str())
}

fn otherwise(name: &str) -> Option<&'static Emoji> {
    if let Some(country) = name.strip_prefix("flag_").filter(|country| country.len() == 2) {
        let letter = |c: char| char::from_u32(0x1f1e6 + c.to_digit(36)?.checked_sub(10)?);
        return emojis::get(&country.chars().map(letter).collect::<Option<String>>()?);
    }
    if let Some((_, emoji)) = OTHERS.iter().find(|(other, _)| *other == name) {
        return emojis::get(emoji);
    }
    let gendered = name.replacen("female_", "woman_", 1).replacen("male_", "man_", 1);
    let forms = [Some(&*gendered), name.strip_suffix("_face"), name.strip_prefix("large_")];
    let known = |name| emojis::get_by_shortcode(name).or_else(|| BY_NAME.get(name).copied());
    forms.into_iter().flatten().find_map(known)
}

/// The emoji that `text` begins with, as in `:+1::skin-tone-3:`, and its bytes.
pub(crate) fn emoji_at(text: &str) -> Option<(&'static str, usize)> {
    let is_in_name = |c: &u8| c.is_ascii_alphanumeric() || b"_+-".contains(c);
    let mut end = 1 + text.bytes().skip(1).take(NAME_BYTES_MAX).take_while(is_in_name).count();
    if let Some([b'2'..=b'6', b':', ..]) =
        text[end..].strip_prefix("::skin-tone-").map(str::as_bytes)
    {
        end += "::skin-tone-2".len();
    }
    let is_closed = end > 1 && text[end..].starts_with(':');
    Some((emoji(is_closed.then(|| &text[1..end])?)?, end + 1))
}
