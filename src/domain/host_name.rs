//! International domains, in the form that DNS, TLS and SMTP take: `müller.example` is `xn--mller-kva.example`.

use unicode_normalization::UnicodeNormalization as _;

use super::letters::is_letter;

/// The longest name that is converted, in bytes.
const BYTES_MAX: usize = 1024;

/// `name` with Punycode in place of each label beyond ASCII. `None` if such a label has more than letters, digits and hyphens.
pub(crate) fn ascii_host(name: &str) -> Option<String> {
    if name.is_ascii() {
        return Some(name.into());
    }
    let name: String = Some(name).filter(|_| name.len() <= BYTES_MAX)?.nfkc().collect();
    let ascii_label = |label: &str| {
        if label.is_ascii() {
            return Some(label.into());
        }
        let is_word = label.chars().all(|c| is_letter(c) || c.is_numeric() || c == '-');
        Some(format!("xn--{}", idna::punycode::encode_str(label).filter(|_| is_word)?))
    };
    let labels: Option<Vec<String>> =
        name.to_lowercase().split(['.', '。']).map(ascii_label).collect();
    Some(labels?.join("."))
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
