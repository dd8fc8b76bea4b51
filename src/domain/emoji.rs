//! The names of emoji. One of the team's own is stored as `:name:`, in a reaction and in a text, so it stays readable without its picture.

use unicode_normalization::UnicodeNormalization as _;

use super::letters::is_letter;

/// The name under which the team's logo is stored among its emoji, so that backups, archives and sites carry it. No emoji can have this name.
pub(crate) const LOGO: &str = "(logo)";
/// The path of the logo begins with this, and ends with its hash.
pub(crate) const LOGO_PATH: &str = "files/logo/";
/// The most emoji of a team.
pub(crate) const OWN_MAX: usize = 2000;
pub(crate) const PICTURE_BYTES_MAX: u64 = 512 * 1024;
pub(crate) const NAME_BYTES_MAX: usize = 100;
/// Why a reaction is refused.
pub(crate) const UNKNOWN: &str = "content.emoji is not one emoji, or a name such as :tada:";
/// How far before a name an address may begin, in bytes.
const ADDRESS_BYTES_MAX: usize = 500;
/// No address has this many names in a row.
const ROW_MAX: usize = 8;

fn is_in_name(c: char) -> bool {
    is_letter(c) || c.is_numeric() || "_+-'".contains(c)
}

/// The name that `typed` gives an emoji of the team, with or without its colons. It must not be that of an emoji of Unicode.
pub(crate) fn own_name(typed: &str) -> Option<String> {
    let name: String = typed.trim().trim_matches(':').to_lowercase().nfc().collect();
    let is_valid = name.len() <= NAME_BYTES_MAX
        && name.chars().all(is_in_name)
        && name.contains(char::is_alphanumeric);
    (is_valid && emoji_of(&format!(":{name}:")).is_none()).then_some(name)
}

/// What a reaction with `typed` stores: an emoji of Unicode, or a `:name:` that the team may have.
pub(crate) fn as_reaction(typed: &str) -> Option<String> {
    let own = || Some(format!(":{}:", own_name(typed.strip_prefix(':')?.strip_suffix(':')?)?));
    emoji_of(typed).map(String::from).or_else(own)
}

/// The name between the colons that `text` begins with.
pub(crate) fn name_at(text: &str) -> Option<&str> {
    let rest = text.strip_prefix(':')?;
    let (name, _) = rest[..rest.floor_char_boundary(NAME_BYTES_MAX + 1)].split_once(':')?;
    Some(name)
}

/// Whether a reader takes a `:name:` that follows `before` for an emoji. Within `12:30:45`, `fe80::a:1` or a link nobody does.
pub(crate) fn may_follow(before: &str) -> bool {
    let near = &before[before.ceil_char_boundary(before.len().saturating_sub(ADDRESS_BYTES_MAX))..];
    let word = near
        .rsplit(|c: char| c.is_whitespace() || ">)|".contains(c) || c >= '\u{2000}')
        .next()
        .unwrap_or_default();
    let without_last_name = |text: &&'_ str| -> Option<usize> {
        let (rest, name) = text.strip_suffix(':')?.rsplit_once(':')?;
        (!name.is_empty() && name.chars().all(is_in_name)).then_some(rest.len())
    };
    let mut row = std::iter::successors(Some(near), |it| Some(&near[..without_last_name(it)?]));
    let is_apart = row.clone().nth(ROW_MAX).is_some()
        || row.any(|it| !it.ends_with(|c: char| c.is_ascii_alphanumeric() || c == ':'));
    is_apart && !word.contains("://") && !word.starts_with("www.")
}

/// The emoji that `text` is or names, such as `:tada:`, in the one form that Unicode recommends.
pub(crate) fn emoji_of(text: &str) -> Option<&'static str> {
    let named = || emojis::get_by_shortcode(text.strip_prefix(':')?.strip_suffix(':')?);
    emojis::get(text).or_else(named).map(emojis::Emoji::as_str)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reaction_is_an_emoji_or_a_name() {
        for (typed, stored) in [
            (":tada:", "🎉"),
            (":Our-Logo:", ":our-logo:"),
            (":了解:", ":了解:"),
            (":नमस्ते:", ":नमस्ते:"),
            (":ใช่:", ":ใช่:"),
        ] {
            assert_eq!(as_reaction(typed).unwrap(), stored);
        }
        for typed in ["logo", ":", "::", ":-:", ":a b:", ":<b>:", &format!(":{}:", "a".repeat(101))]
        {
            assert_eq!(as_reaction(typed), None, "{typed}");
        }
        assert_eq!(own_name("tada"), None);
    }

    #[test]
    fn an_emoji_has_one_form() {
        let forms = [":tada:", "🎉", "\u{2764}", "\u{2764}\u{fe0f}", "👍🏽", "tada", "🎉🎉", "<b>"];
        let (tada, heart) = (Some("🎉"), Some("\u{2764}\u{fe0f}"));
        assert_eq!(forms.map(emoji_of), [tada, tada, heart, heart, Some("👍🏽"), None, None, None]);
    }
}
