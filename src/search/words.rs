//! Splits a text into words without case and accents. The index, the query and the marks all use this one function.
//!
//! ```text
//!   Crème-BRÛLÉE in 東京 🎉    ─▶    creme  brulee  in  東  京  🎉
//! ```
//!
//! In scripts without spaces each character is a word, and so is a symbol. A query finds several of them as a phrase. So no dictionary is
//! needed.

use unicode_normalization::char::decompose_compatible;
use unicode_properties::{GeneralCategory as Category, UnicodeGeneralCategory};

use crate::domain::ChatText;
use crate::domain::formatting::Format;

/// Only the beginning of a longer word counts, in bytes.
const WORD_BYTES_MAX: usize = 100;

/// A word of a text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Word {
    /// Without case and accents. Its ASCII characters are small letters and digits.
    pub(super) folded: String,
    /// Where it begins and ends in the text, in code points.
    pub(super) span: (usize, usize),
}

/// What a character is to a word.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Class {
    Letter,
    /// It is a word of its own.
    Single,
    /// It belongs to the character before it, and makes that another one.
    Mark,
    /// An accent, or invisible.
    Ignored,
    Separator,
}

fn class_of(c: char) -> Class {
    match c {
        'a'..='z' | 'A'..='Z' | '0'..='9' => Class::Letter,
        '\0'..='\x7f' | '\u{200b}' => Class::Separator,
        // Accents, the points of Hebrew and Arabic, and variation selectors.
        '\u{300}'..='\u{36f}'
        | '\u{591}'..='\u{5bd}'
        | '\u{5c1}'..='\u{5c2}'
        | '\u{64b}'..='\u{65f}'
        | '\u{fe00}'..='\u{fe0f}'
        | '\u{e0100}'..='\u{e01ef}' => Class::Ignored,
        _ => match c.general_category() {
            Category::Format | Category::EnclosingMark => Class::Ignored,
            Category::NonspacingMark | Category::SpacingMark => Class::Mark,
            Category::OtherSymbol => Class::Single,
            _ if !c.is_alphanumeric() => Class::Separator,
            _ if has_no_spaces(c) => Class::Single,
            _ => Class::Letter,
        },
    }
}

/// Whether the letter `c` is Thai, Lao, Burmese, Khmer, Japanese or Chinese.
fn has_no_spaces(c: char) -> bool {
    matches!(
        u32::from(c),
        0xe00..=0xeff | 0x1000..=0x109f | 0x1780..=0x17ff | 0x3000..=0x9fff | 0xf900..=0xfaff | 0x2_0000..=0x3_ffff
    )
}

/// Appends `c` as a small letter. Unicode does not split a stroke or a ligature of these from its letter.
fn fold(c: char, word: &mut String) {
    for small in c.to_lowercase() {
        match small {
            'ß' => word.push_str("ss"),
            'æ' => word.push_str("ae"),
            'œ' => word.push_str("oe"),
            'ø' => word.push('o'),
            'ł' => word.push('l'),
            'đ' => word.push('d'),
            'ı' => word.push('i'),
            'ς' => word.push('σ'),
            _ => word.push(small),
        }
    }
}

/// The words of `content`, which may be that of a CHAT: its tags, its kind and the codes of its formatting are no words.
pub(super) fn words(content: &str) -> Vec<Word> {
    let mut text = ChatText::parse(content).text;
    let skipped = text.as_ptr().addr() - content.as_ptr().addr();
    let mut at = content[..skipped].chars().count();
    let (mut words, mut open) = (Vec::<Word>::new(), Class::Separator);
    while let Some(c) = text.chars().next() {
        if let Some(rest) = Format::default().take_code(text) {
            // A code is ASCII.
            (at, text) = (at + text.len() - rest.len(), rest);
            continue;
        }
        decompose_compatible(c, |part| {
            let class = class_of(part);
            if class == Class::Single || class == Class::Letter && open != Class::Letter {
                words.push(Word { folded: String::new(), span: (at, at) });
            }
            if !matches!(class, Class::Mark | Class::Ignored) {
                open = class;
            }
            let Some(word) = words.last_mut().filter(|_| open != Class::Separator) else { return };
            word.span.1 = at + 1;
            if class != Class::Ignored && word.folded.len() < WORD_BYTES_MAX {
                fold(part, &mut word.folded);
            }
        });
        (at, text) = (at + 1, &text[c.len_utf8()..]);
    }
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_have_no_case_and_no_accents() {
        let table = [
            ("Crème-BRÛLÉE, cre\u{300}me!", "creme brulee creme"),
            ("Straße İstanbul Łódź ΟΔΟΣ οδός", "strasse istanbul lodz οδοσ οδοσ"),
            ("ＲＵＳＴで東京へ", "rust て\u{3099} 東 京 へ"),
            ("ｶﾞ ガ カ", "カ\u{3099} カ\u{3099} カ"),
            ("ok👍🏽 ❤\u{fe0f}", "ok 👍 ❤"),
            ("hy\u{ad}phen a\u{200b}b \u{301}", "hyphen a b"),
            ("\u{1}TAGS +a=b\u{1}\u{1}ACTION \x0304wa\x02ves\u{1}", "waves"),
            ("\"*-'; --", ""),
        ];
        for (text, expected) in table {
            let found: Vec<String> = words(text).into_iter().map(|word| word.folded).collect();
            assert_eq!(found.join(" "), expected, "{text:?}");
        }
    }

    #[test]
    fn a_span_counts_the_code_points_of_the_whole_content() {
        let found = words("\u{1}ACTION 🎉 \x0304cafe\u{301}!\u{1}");
        assert!(found.iter().map(|word| word.span).eq([(8, 9), (13, 18)]), "{found:?}");
    }
}
