//! Splits a text into words without case and accents. The index, the query and the marks all use this one function.
//!
//! ```text
//!   Crème-BRÛLÉE in 東京 🎉    ─▶    creme  brulee  in  東  京  🎉
//! ```
//!
//! In scripts without spaces each character is a word, and so is a symbol. A query finds several of them as a phrase. So no dictionary is
//! needed. A word is also found from its [inner beginnings](Word::tails), such as `Timeout` in `SocketTimeout`.

use unicode_normalization::char::decompose_compatible;
use unicode_properties::{GeneralCategory as Category, UnicodeGeneralCategory};

use crate::domain::formatting::{Format, after_ansi};
use crate::domain::letters::is_letter;
use crate::domain::spelling::{fold, is_accent};
use crate::protocol::Post;

/// Only the beginning of a longer word counts, in bytes.
const WORD_BYTES_MAX: usize = 100;
/// The most inner beginnings of a word.
const TAILS_MAX: usize = 6;
/// What can stand between "and" and a word.
const HEBREW_HEADS: [&str; 12] = ["", "ה", "ב", "ל", "מ", "ש", "כ", "מה", "שה", "שב", "כש", "כשה"];
const ARABIC_HEADS: [&str; 7] = ["", "ال", "ب", "ل", "بال", "كال", "لل"];

/// A word of a text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Word {
    /// Without case and accents. Its ASCII characters are small letters and digits.
    pub(super) folded: String,
    /// In small letters, with its accents as characters of their own. Empty if that is `folded`.
    accented: String,
    /// Where it begins and ends in the text, in code points.
    pub(super) span: (usize, usize),
    /// Whether a full stop or a hyphen joins it to what is before it.
    pub(super) is_joined: bool,
    /// Whether only marks of a style are between it and the word before it, as in `**un**believable`.
    is_glued: bool,
    /// What follows it in `C++` or `C#`. Mostly empty.
    pub(super) signs: &'static str,
    /// A bit for each byte of `folded` at which a capital of ASCII was.
    capitals: u128,
}

impl Word {
    pub(super) fn moved_to(&self, span: (usize, usize)) -> Self {
        Self { span, ..self.clone() }
    }

    /// The word as a stemmer needs it: in small letters, but not folded.
    pub(super) fn written(&self) -> &str {
        if self.accented.is_empty() { &self.folded } else { &self.accented }
    }

    /// Appends `c`, which is of the `class` [`Class::Ignored`] if it is an accent.
    fn push(&mut self, c: char, class: Class) {
        let before = self.folded.len();
        if before >= WORD_BYTES_MAX
            || self.accented.len() >= 2 * WORD_BYTES_MAX && class == Class::Ignored
        {
            return;
        }
        if class != Class::Ignored {
            self.capitals |= u128::from(c.is_ascii_uppercase()) << before;
            fold(c, &mut self.folded);
        }
        let is_plain = c.is_ascii() || self.folded[before..].chars().eq(c.to_lowercase());
        if class == Class::Ignored && !is_stemmed(c) || is_plain && self.accented.is_empty() {
            return;
        }
        if self.accented.is_empty() {
            self.accented.push_str(&self.folded[..before]);
        }
        self.accented.extend(c.to_lowercase());
    }

    /// The word with its [signs](Self::signs), if it has any.
    pub(super) fn signed(&self) -> Option<String> {
        (!self.signs.is_empty()).then(|| format!("{}{}", self.folded, self.signs))
    }

    /// Whether it is one character of a script without spaces.
    pub(super) fn is_unspaced(&self) -> bool {
        self.folded.starts_with(has_no_spaces)
    }

    /// The rest of it from each place inside at which a reader sees a word begin.
    pub(super) fn tails(&self) -> impl Iterator<Item = &str> {
        let is_simple = self.capitals <= 1 && self.folded.bytes().all(|it| it.is_ascii_lowercase());
        let inner = if is_simple { "" } else { &self.folded }.char_indices().skip(1);
        inner
            .filter(|(at, c)| self.begins_at(*at, *c))
            .take(TAILS_MAX)
            .map(|(at, _)| &self.folded[at..])
    }

    /// Whether a word begins with the character `c`, at the byte `at`.
    fn begins_at(&self, at: usize, c: char) -> bool {
        let (head, tail) = self.folded.split_at(at);
        let is_capital = |at: usize| self.capitals >> at & 1 == 1;
        let is_small = |at| {
            self.folded.as_bytes().get(at).is_some_and(u8::is_ascii_lowercase) && !is_capital(at)
        };
        let syllables = |text: &str| text.matches(|c| matches!(c, '\u{1100}'..='\u{1112}')).count();
        match c {
            // v4 and python3, but no part of a hash.
            '0'..='9' => {
                tail.bytes().all(|it| it.is_ascii_digit())
                    && !head.contains(|c: char| c.is_ascii_digit())
            }
            // HTTPServer, userId and parseURL.
            'a'..='z' => {
                let follows_word = at > 1 && is_small(at - 1) && is_small(at - 2) && tail.len() > 1;
                is_capital(at) && (follows_word || is_small(at + 1) && is_small(at + 2))
            }
            // Hebrew and Arabic join the article, "and" and prepositions to their word.
            'א'..='ת' => {
                HEBREW_HEADS.contains(&head.strip_prefix('ו').unwrap_or(head))
                    && tail.chars().count() > 2
            }
            '\u{621}'..='\u{64a}' => {
                ARABIC_HEADS.contains(&head.strip_prefix(['و', 'ف']).unwrap_or(head))
                    && tail.chars().count() > 2
            }
            // The parts of a Korean compound mostly have two syllables or more.
            '\u{1100}'..='\u{1112}' => syllables(head) > 1 && syllables(tail) > 1,
            _ => false,
        }
    }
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
        _ if is_accent(c) => Class::Ignored,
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

/// Whether stemmers look at the accent `c`. They ignore the points of Hebrew and Arabic, apart from the hamza.
fn is_stemmed(c: char) -> bool {
    matches!(c, '\u{300}'..='\u{36f}' | '\u{653}'..='\u{655}' | '\u{93c}' | '\u{94d}')
}

/// Whether the letter `c` is Thai, Lao, Burmese, Khmer, Japanese or Chinese.
fn has_no_spaces(c: char) -> bool {
    matches!(
        u32::from(c),
        0xe00..=0xeff | 0x1000..=0x109f | 0x1780..=0x17ff | 0x3000..=0x9fff | 0xf900..=0xfaff | 0x2_0000..=0x3_ffff
    )
}

/// The words of `post`. Its tags, its kind and the codes of its formatting are no words.
pub(super) fn words_of(post: &Post) -> Vec<Word> {
    if post.is_bare_forward() {
        return Vec::new();
    }
    let mut text = post.text();
    let mut at = post.prefix().chars().count();
    let (mut words, mut open, mut last) = (Vec::<Word>::new(), Class::Separator, ' ');
    let mut after_word = text;
    while let Some(c) = text.chars().next() {
        if let Some(rest) = Format::default().take_code(text).or_else(|| after_ansi(text)) {
            // A code is ASCII.
            (at, text) = (at + text.len() - rest.len(), rest);
            continue;
        }
        let (c, bytes, points) = match percent_encoded(text) {
            Some(c) => (c, 3 * c.len_utf8(), 3 * c.len_utf8()),
            None => (c, c.len_utf8(), 1),
        };
        decompose_compatible(c, |part| {
            let class = class_of(part);
            if class == Class::Single || class == Class::Letter && open != Class::Letter {
                let is_joined = matches!(last, '.' | '-');
                let gap = &after_word[..after_word.len().saturating_sub(text.len())];
                let is_glued = class == Class::Letter && part.is_alphabetic() && is_style(gap);
                words.push(Word {
                    folded: String::new(),
                    accented: String::new(),
                    span: (at, at),
                    is_joined,
                    is_glued,
                    signs: "",
                    capitals: 0,
                });
            }
            if !matches!(class, Class::Mark | Class::Ignored) {
                open = class;
            }
            let Some(word) = words.last_mut().filter(|_| open != Class::Separator) else { return };
            (word.span.1, after_word) = (at + points, &text[bytes..]);
            word.signs = if part.is_ascii_alphabetic() { signs_at(after_word) } else { "" };
            word.push(part, class);
        });
        (at, text, last) = (at + points, &text[bytes..], c);
    }
    words
}

/// Whether `gap` has only marks of a style. `_` is one only beside the space without a width that the page puts inside a word.
fn is_style(gap: &str) -> bool {
    gap.chars().all(|c| matches!(c, '*' | '~' | '`' | '_' | '\u{200b}'))
        && (gap.contains(['*', '~', '`']) || gap.contains('_') && gap.contains('\u{200b}'))
}

/// The [signs](Word::signs) of the word before `rest`. In `page#top` there are none.
fn signs_at(rest: &str) -> &'static str {
    match rest.as_bytes() {
        [b'+', b'+', ..] => "++",
        [b'#', next, ..] if next.is_ascii_alphanumeric() => "",
        [b'#', ..] => "#",
        _ => "",
    }
}

/// `words` with each partly formatted word in one piece. Empty if there is no such word.
pub(super) fn glued(words: &[Word]) -> Vec<Word> {
    let mut whole = Vec::<Word>::new();
    if !words.iter().any(|word| word.is_glued) {
        return whole;
    }
    for word in words {
        let takes = |head: &&mut Word| {
            word.is_glued
                && !head.is_unspaced()
                && head.folded.ends_with(is_letter)
                && head.folded.len() + word.folded.len() <= WORD_BYTES_MAX
        };
        if let Some(head) = whole.last_mut().filter(takes) {
            if !head.accented.is_empty() || !word.accented.is_empty() {
                head.accented = [head.written(), word.written()].concat();
            }
            head.folded.push_str(&word.folded);
            head.span.1 = word.span.1;
        } else {
            whole.push(word.clone());
        }
    }
    if whole.len() < words.len() { whole } else { Vec::new() }
}

/// The character that `text` begins with in the form of addresses, such as `%20` or `%C3%A9`. They never encode a letter of ASCII.
fn percent_encoded(text: &str) -> Option<char> {
    let mut bytes = [0; 4];
    for at in 0..bytes.len() {
        let digits = text.get(3 * at..)?.strip_prefix('%')?.get(..2)?;
        hex::decode_to_slice(digits, &mut bytes[at..=at]).ok()?;
        if let Ok(found) = str::from_utf8(&bytes[..=at]) {
            return found.chars().next().filter(|c| !c.is_ascii_alphanumeric() && !c.is_control());
        }
    }
    None
}

/// The words of a text that is no message, such as a query.
pub(super) fn words(text: &str) -> Vec<Word> {
    words_of(&text.into())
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
    fn a_word_keeps_what_its_stemmer_needs() {
        let found = words("ANNULÉE Straße Отчёт tea");
        let written = ["annule\u{301}e", "straße", "отче\u{308}т", "tea"];
        assert!(found.iter().map(Word::written).eq(written), "{found:?}");
    }

    #[test]
    fn a_span_counts_the_code_points_of_the_whole_content() {
        let found = words("\u{1}ACTION 🎉 \x0304cafe\u{301}!\u{1}");
        assert!(found.iter().map(|word| word.span).eq([(8, 9), (13, 18)]), "{found:?}");
    }
}
