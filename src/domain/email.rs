//! E-mail addresses.

use serde::{Deserialize, Serialize};

use super::host_name::{ascii_host, fits_context};

/// The longest address, and its longest part before the `@`, in bytes (RFC 5321).
const ADDRESS_BYTES_MAX: usize = 254;
const LOCAL_BYTES_MAX: usize = 64;

/// An e-mail address in ASCII. It has nothing that needs quotes in a header or in a command of SMTP.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(type = "string"))]
#[serde(try_from = "String")]
pub(crate) struct Email(String);

impl Email {
    /// Parses one address, also as a mail program or a page copies it: `Anna Berg <anna@example.org>`, or `mailto:anna@example.org`.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let text = bare_address(text)?;
        let (local, domain) = text.split_once('@').unwrap_or_default();
        let domain = ascii_host(domain).unwrap_or_default();
        let is_word = |word: &str, more: &str| {
            !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || more.contains(c))
        };
        let is_label = |it: &str| is_word(it, "-") && it.len() < 64 && it.trim_matches('-') == it;
        if local.len() + 1 + domain.len() > ADDRESS_BYTES_MAX
            || local.len() > LOCAL_BYTES_MAX
            || !local.split('.').all(|it| is_word(it, "#$&'*+-/=^_`{}~"))
            || !domain.split('.').all(is_label)
        {
            return Err(format!(
                "an e-mail address looks like anna@example.org, has only ASCII characters before its @, and at most {ADDRESS_BYTES_MAX} in all"
            ));
        }
        Ok(Self(format!("{local}@{}", domain.to_ascii_lowercase())))
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }

    pub(crate) fn domain(&self) -> &str {
        self.0.split_once('@').unwrap_or_default().1
    }
}

/// The address in `text`, without a name, a scheme, invisible characters or the separator of a list.
fn bare_address(text: &str) -> Result<String, String> {
    let is_invisible = |c| matches!(c, '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}');
    let kept = text.char_indices().filter(|(at, c)| !is_invisible(*c) || fits_context(text, *at));
    let text: String = kept.map(|(_, c)| c).collect();
    let text = text.trim().trim_end_matches([',', ';']).trim_end();
    let (name, address) =
        text.strip_suffix('>').and_then(|text| text.rsplit_once('<')).unwrap_or(("", text));
    let address = address.trim();
    let has_scheme =
        address.get(.."mailto:".len()).is_some_and(|start| start.eq_ignore_ascii_case("mailto:"));
    let address = if has_scheme { address["mailto:".len()..].trim_start() } else { address };
    // Some programs repeat the address as the name.
    if address.matches('@').count() > 1 || name.replace(address, "").contains('@') {
        return Err("give one e-mail address, and not several".into());
    }
    let without_subject =
        address.split_once('?').filter(|_| has_scheme).map(|(address, _)| address);
    Ok(without_subject.unwrap_or(address).into())
}

impl TryFrom<String> for Email {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        Self::parse(&text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_one_plain_word() {
        assert_eq!(Email::parse(" A.o'b+c@Example.ORG\n").unwrap().0, "A.o'b+c@example.org");
        let wrong = "|a|@b|a@|a@b@c|a b@c|a@b\r\nBcc: c|<a@b|a@b,c|a..b@c|a@-b|é@b|a%b@c";
        let long = [format!("{}@b", "a".repeat(65)), format!("a@{}b", "b.".repeat(126))];
        for text in wrong.split('|').chain(long.iter().map(String::as_str)) {
            assert!(Email::parse(text).is_err(), "{text:?}");
        }
    }

    #[test]
    fn a_domain_keeps_the_signs_that_its_language_needs() {
        for (typed, domain) in [
            ("\u{645}\u{6cc}\u{200c}\u{631}\u{648}", "xn--wgb3bk04c632h"),
            ("col·legi", "xn--collegi-xma"),
            ("ア・イ", "xn--ccke4x"),
            ("a\u{200c}b", "ab"),
        ] {
            assert_eq!(Email::parse(&format!("a@{typed}")).unwrap().domain(), domain);
        }
        assert!(Email::parse("a@a·b").is_err() && Email::parse("a@a・b").is_err());
    }

    #[test]
    fn an_address_is_taken_as_it_is_pasted() {
        for pasted in [
            "Anna Berg <anna@example.org>",
            "\"Berg, Anna\" <anna@Example.org>;",
            "anna@example.org <anna@example.org>",
            "<anna@example.org>",
            "MAILTO:anna@example.org?subject=Hello",
            "\u{202a}anna@example.org\u{200b} ",
        ] {
            assert_eq!(Email::parse(pasted).unwrap().as_str(), "anna@example.org", "{pasted}");
        }
        assert_eq!(Email::parse("erin@müller.example").unwrap().domain(), "xn--mller-kva.example");
        for several in [
            "a@example.org, b@example.org",
            "A <a@example.org>; B <b@example.org>",
            "a@example.org B <b@example.org>",
        ] {
            assert!(Email::parse(several).unwrap_err().contains("several"), "{several}");
        }
    }
}
