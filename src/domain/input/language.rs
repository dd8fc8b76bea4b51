//! Language tags, as a person chooses one and as a browser lists them.

/// The longest tag, as RFC 5646 advises for storage (4.4.1).
const TAG_BYTES_MAX: usize = 35;
/// The most languages of a browser that count.
const ACCEPTED_MAX: usize = 20;

/// Checks the form of a tag such as `pt-BR`, and not whether the language exists. An empty tag stands for none.
pub(crate) fn check_tag(tag: &str) -> Result<(), String> {
    let is_subtag = |subtag: &str| {
        (1..=8).contains(&subtag.len()) && subtag.bytes().all(|byte| byte.is_ascii_alphanumeric())
    };
    let language = tag.split('-').next().unwrap_or_default();
    let is_tag = tag.len() <= TAG_BYTES_MAX
        && (2..=3).contains(&language.len())
        && language.bytes().all(|byte| byte.is_ascii_alphabetic())
        && tag.split('-').all(is_subtag);
    if is_tag || tag.is_empty() {
        return Ok(());
    }
    Err(format!("a language is a tag such as de or pt-BR, of at most {TAG_BYTES_MAX} bytes"))
}

/// The tags in the `items` of the header `Accept-Language`, the most wanted one first. The weight 0 refuses a language.
pub(crate) fn accepted<'a>(items: impl Iterator<Item = &'a str>) -> Vec<String> {
    let weighted = items.take(ACCEPTED_MAX).filter_map(|item| {
        let (tag, weight) = item.split_once(';').unwrap_or((item, "q=1"));
        let weight: f32 =
            weight.trim().strip_prefix(['q', 'Q'])?.strip_prefix('=')?.parse().ok()?;
        (weight > 0.0 && check_tag(tag.trim()).is_ok()).then_some((tag.trim(), weight))
    });
    let mut weighted: Vec<(&str, f32)> = weighted.collect();
    weighted.sort_by(|one, other| other.1.total_cmp(&one.1));
    weighted.into_iter().map(|(tag, _)| tag.into()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tag_has_the_form_of_bcp_47() {
        for tag in ["", "de", "pt-BR", "zh-Hans-CN", "es-419", "fil"] {
            assert_eq!(check_tag(tag), Ok(()), "{tag}");
        }
        let long = format!("de{}", "-abcdefgh".repeat(4));
        for tag in
            ["d", "German", "de_DE", "de-", "-de", "12", "de\r\nBcc: x", "../en", "dé", &long]
        {
            assert!(check_tag(tag).is_err(), "{tag}");
        }
    }

    #[test]
    fn a_browser_lists_its_languages_by_weight() {
        let header = "en;q=0.5,de-AT,fr;q=0,*;q=0.9,ja ; Q=0.8,es;q=NaN,it;q=x,de";
        assert_eq!(accepted(header.split(',')), ["de-AT", "de", "ja", "en"]);
    }
}
