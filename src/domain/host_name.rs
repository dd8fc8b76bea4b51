//! International domains, in the form that DNS, TLS and SMTP take: `müller.example` is `xn--mller-kva.example`.

use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::canonical_combining_class;

use super::letters::is_letter;

/// The longest name that is converted, in bytes.
const BYTES_MAX: usize = 1024;

/// `name` with Punycode in place of each label beyond ASCII. `None` if such a label has more than letters, digits, hyphens and
/// signs that [fit their context](fits_context).
pub(crate) fn ascii_host(name: &str) -> Option<String> {
    if name.is_ascii() {
        return Some(name.into());
    }
    let name: String = Some(name).filter(|_| name.len() <= BYTES_MAX)?.nfkc().collect();
    let ascii_label = |label: &str| {
        if label.is_ascii() {
            return Some(label.into());
        }
        let is_word = label
            .char_indices()
            .all(|(at, c)| is_letter(c) || c.is_numeric() || c == '-' || fits_context(label, at));
        Some(format!("xn--{}", idna::punycode::encode_str(label).filter(|_| is_word)?))
    };
    let labels: Option<Vec<String>> =
        name.to_lowercase().split(['.', '。']).map(ascii_label).collect();
    Some(labels?.join("."))
}

/// Whether `text` has a sign at the byte `at` that IDNA 2008 allows beside certain letters (RFC 5892, appendix A).
pub(super) fn fits_context(text: &str, at: usize) -> bool {
    const VIRAMA: u8 = 9;
    let (before, mut rest) =
        (text[..at].chars().next_back().unwrap_or_default(), text[at..].chars());
    let [sign, after] = [(); 2].map(|()| rest.next().unwrap_or_default());
    let is_arabic = |c| matches!(c, '\u{620}'..='\u{6ff}') && is_letter(c);
    // Alef, dal, reh, waw and their variants never join the next letter.
    let is_unjoined = matches!(u32::from(before), 0x621..=0x625 | 0x627 | 0x629 | 0x62f..=0x632 | 0x648 | 0x688..=0x699 | 0x6c3..=0x6cb);
    match sign {
        '\u{200c}' | '\u{200d}' if canonical_combining_class(before) == VIRAMA => true,
        '\u{200c}' => is_arabic(before) && !is_unjoined && is_arabic(after),
        '·' => before == 'l' && after == 'l',
        '・' => text.contains(|c| matches!(c, 'ぁ'..='ヺ' | '\u{3400}'..='\u{9fff}')),
        '\u{5f3}' | '\u{5f4}' => matches!(before, '\u{5d0}'..='\u{5ea}'),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_domain_has_one_form_however_it_is_typed() {
        for typed in
            ["müller.example", "MÜLLER.example", "mu\u{308}ller。example", "xn--mller-kva.example"]
        {
            assert_eq!(ascii_host(typed).as_deref(), Some("xn--mller-kva.example"), "{typed}");
        }
        assert_eq!(ascii_host("mül\u{200b}ler.example"), None);
    }
}
