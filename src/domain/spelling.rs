//! The spellings of a letter that count as the same when somebody looks for a word or a name. web/chat/text/text.js has the same rules.
//!
//! ```text
//!   Łukasz Müller   ─ folded ─▶   lukasz muller
//!   Lukasz Mueller  ─ folded ─▶   lukasz mueller   ─ respelled ─▶   lukasz muller
//! ```
//!
//! Unicode's tables grow, so no rule of the replicated state may use this. A change needs a new version of the search index.

use unicode_normalization::UnicodeNormalization as _;

/// Whether `c` is an accent, a point of Hebrew or Arabic, or a variation selector.
pub(crate) fn is_accent(c: char) -> bool {
    matches!(
        c,
        '\u{300}'..='\u{36f}'
            | '\u{591}'..='\u{5bd}'
            | '\u{5c1}'..='\u{5c2}'
            | '\u{64b}'..='\u{65f}'
            | '\u{fe00}'..='\u{fe0f}'
            | '\u{e0100}'..='\u{e01ef}'
    )
}

/// Appends `c` as a small letter. Unicode does not split a stroke or a ligature of these from its letter.
pub(crate) fn fold(c: char, word: &mut String) {
    for small in c.to_lowercase() {
        match small {
            'ß' => word.push_str("ss"),
            'æ' => word.push_str("ae"),
            'œ' => word.push_str("oe"),
            'þ' => word.push_str("th"),
            'ø' => word.push('o'),
            'ł' => word.push('l'),
            'đ' | 'ð' => word.push('d'),
            'ħ' => word.push('h'),
            'ı' => word.push('i'),
            'ς' => word.push('σ'),
            // The two series of Arabic digits.
            '\u{660}'..='\u{669}' | '\u{6f0}'..='\u{6f9}' => {
                word.extend(char::from_digit(u32::from(small) % 16, 10));
            }
            _ => word.push(small),
        }
    }
}

/// `text` without case and accents.
pub(crate) fn folded(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    let mut small = String::with_capacity(text.len());
    text.nfkd().filter(|c| !is_accent(*c)).for_each(|c| fold(c, &mut small));
    small
}

/// A [`folded`] text with one letter for `ae`, `oe`, `ue` and `aa`, which people type for `ä`, `ö`, `ø`, `ü` and `å`.
pub(crate) fn respelled(folded: &str) -> String {
    let pairs = std::iter::once(' ').chain(folded.chars()).zip(folded.chars());
    pairs
        .filter(|pair| !matches!(pair, ('a' | 'o' | 'u', 'e') | ('a', 'a')))
        .map(|(_, c)| c)
        .collect()
}

/// The folded texts by which people look for `name`: `muller` and `mueller`, for `Müller` as for `Mueller`.
pub(crate) fn spellings(name: &str) -> [String; 3] {
    let mut doubled = String::with_capacity(name.len());
    for c in name.to_lowercase().nfc() {
        doubled.push(c);
        match c {
            'ä' | 'ö' | 'ø' | 'ü' => doubled.push('e'),
            'å' => doubled.push('a'),
            _ => {}
        }
    }
    let plain = folded(name);
    [respelled(&plain), folded(&doubled), plain]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_usual_spellings_of_a_name_are_the_same() {
        let table = [
            ("Müller", "MUELLER"),
            ("Łukasz", "lukasz"),
            ("Søren Ågård", "Soeren Aagaard"),
            ("Þórður", "thordur"),
            ("Groß", "gross"),
            ("٤.٢.۷", "4.2.7"),
        ];
        for (name, typed) in table {
            assert!(spellings(name).contains(&folded(typed)), "{typed}");
            assert!(spellings(typed).contains(&folded(name)), "{name}");
        }
        assert_eq!(folded("Samuel Noël"), "samuel noel");
    }
}
