//! Reads the title, the description and the address of a picture from a page: those of Open Graph, of Twitter's cards, or of plain HTML.

use std::collections::BTreeMap;

use encoding_rs::{Encoding, UTF_8};
use html5gum::{DefaultEmitter, Token, Tokenizer};

use crate::protocol::content::link_preview::{DESCRIPTION_BYTES_MAX, TITLE_BYTES_MAX};

/// The names of `<meta>` for each part, the best one first.
const TITLES: &[&str] = &["og:title", "twitter:title"];
const DESCRIPTIONS: &[&str] = &["og:description", "twitter:description", "description"];
const PICTURES: &[&str] =
    &["og:image", "og:image:url", "og:image:secure_url", "twitter:image", "twitter:image:src"];
/// A page that loads another one after more seconds is meant to be read.
const REFRESH_SECONDS_MAX: f32 = 5.0;
/// Many sites escape the texts of their tags twice.
const ENTITIES: [(&str, &str); 7] = [
    ("&quot;", "\""),
    ("&#39;", "'"),
    ("&#039;", "'"),
    ("&#x27;", "'"),
    ("&apos;", "'"),
    ("&nbsp;", " "),
    ("&amp;", "&"),
];

/// What a page says of itself. Its words are one line of plain text each, within the limits of a card.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Summary {
    pub(crate) title: String,
    pub(crate) description: String,
    /// The best one first. Like `refresh`, they may be relative to `base`.
    pub(crate) pictures: Vec<String>,
    pub(crate) base: Option<String>,
    /// Where the page leads at once, unless it has a title for cards.
    pub(crate) refresh: Option<String>,
    /// Whether it has a field for a password, and no title for cards.
    pub(crate) asks_for_password: bool,
}

/// The summary of `page`, which may be cut anywhere. A byte order mark, the header `content_type`, a `<meta>` or XHTML's first line names its encoding, in this order.
pub(crate) fn summary_of(page: &[u8], content_type: &str) -> Summary {
    let read = |encoding: &'static Encoding| Tags::of(&encoding.decode(page).0);
    let declared = charset_in(content_type);
    let first = declared.unwrap_or(UTF_8);
    let mut tags = read(first);
    let named = tags.encoding.or_else(|| encoding_of_xml(page));
    if let Some(named) = named.filter(|named| declared.is_none() && *named != first) {
        tags = read(named);
    }
    let all =
        |names: &'static [&str]| names.iter().filter_map(|name| tags.meta.get(name)).flatten();
    let best = |names| {
        let unescape = |text: String, (entity, sign)| text.replace(entity, sign);
        all(names).next().map(|text| ENTITIES.into_iter().fold(text.clone(), unescape))
    };
    let title = best(TITLES);
    Summary {
        description: line_of(&best(DESCRIPTIONS).unwrap_or_default(), DESCRIPTION_BYTES_MAX),
        pictures: all(PICTURES).cloned().collect(),
        base: tags.base,
        refresh: tags.refresh.filter(|_| title.is_none()),
        asks_for_password: tags.has_password && title.is_none(),
        title: line_of(&title.unwrap_or(tags.title), TITLE_BYTES_MAX),
    }
}

/// The encoding in `<?xml version="1.0" encoding="Shift_JIS"?>`.
fn encoding_of_xml(page: &[u8]) -> Option<&'static Encoding> {
    let declaration = page.strip_prefix(b"<?xml")?.split(|byte| *byte == b'>').next()?;
    let label =
        str::from_utf8(declaration).ok()?.split_once("encoding")?.1.split(['"', '\'']).nth(1)?;
    Encoding::for_label(label.as_bytes()).map(Encoding::output_encoding)
}

/// The address in a value such as `0; URL='/next'`.
fn target_of_refresh(content: &str) -> Option<String> {
    let (seconds, rest) = content.split_once([';', ','])?;
    let named = rest.split_once('=').filter(|(name, _)| name.trim().eq_ignore_ascii_case("url"));
    let target = named.map_or(rest, |(_, target)| target).trim().trim_matches(['"', '\'']);
    let is_prompt = seconds.trim().parse().is_ok_and(|seconds: f32| seconds <= REFRESH_SECONDS_MAX);
    (is_prompt && !target.is_empty()).then(|| target.into())
}

/// The tags that matter.
#[derive(Default)]
struct Tags {
    title: String,
    meta: BTreeMap<&'static str, Vec<String>>,
    base: Option<String>,
    refresh: Option<String>,
    has_password: bool,
    encoding: Option<&'static Encoding>,
}

impl Tags {
    fn of(page: &str) -> Self {
        let mut emitter = DefaultEmitter::default();
        // Otherwise the text of a script would be read as tags.
        emitter.naively_switch_states(true);
        let (mut tags, mut is_in_title, mut is_in_drawing) = (Self::default(), false, false);
        for Ok(token) in Tokenizer::new_with_emitter(page, emitter) {
            match token {
                Token::StartTag(tag) => {
                    let attribute = |name: &str| -> Option<String> {
                        Some(String::from_utf8_lossy(tag.attributes.get(name.as_bytes())?).into())
                    };
                    match &tag.name[..] {
                        b"meta" => tags.add_meta(attribute),
                        b"base" if tags.base.is_none() => tags.base = attribute("href"),
                        b"input" => {
                            tags.has_password |= attribute("type")
                                .is_some_and(|kind| kind.eq_ignore_ascii_case("password"));
                        }
                        b"title" => is_in_title = !is_in_drawing && tags.title.is_empty(),
                        b"svg" => is_in_drawing = !tag.self_closing,
                        _ => {}
                    }
                }
                Token::String(text) if is_in_title => tags.title += &String::from_utf8_lossy(&text),
                Token::EndTag(tag) => {
                    is_in_title = false;
                    is_in_drawing &= &tag.name[..] != b"svg";
                }
                _ => {}
            }
        }
        tags
    }

    fn add_meta(&mut self, attribute: impl Fn(&str) -> Option<String>) {
        let content = attribute("content").unwrap_or_default();
        let named = match attribute("charset") {
            Some(label) => Encoding::for_label(label.as_bytes()),
            None => attribute("http-equiv").and_then(|_| charset_in(&content)),
        };
        // A page whose tags were read as ASCII is not in UTF-16, whatever it says.
        self.encoding = self.encoding.or(named.map(Encoding::output_encoding));
        if attribute("http-equiv").is_some_and(|name| name.eq_ignore_ascii_case("refresh")) {
            self.refresh = self.refresh.take().or_else(|| target_of_refresh(&content));
        }
        for name in ["property", "name"].into_iter().filter_map(&attribute) {
            let mut known = [TITLES, DESCRIPTIONS, PICTURES].into_iter().flatten();
            if let Some(known) = known.find(|known| known.eq_ignore_ascii_case(&name))
                && !content.trim().is_empty()
            {
                self.meta.entry(known).or_default().push(content.clone());
            }
        }
    }
}

/// The encoding in a value such as `text/html; charset="Shift_JIS"`.
fn charset_in(content_type: &str) -> Option<&'static Encoding> {
    let content_type = content_type.to_ascii_lowercase();
    let value = content_type.split_once("charset")?.1.trim_start().strip_prefix('=')?;
    Encoding::for_label(value.split(';').next()?.trim_matches([' ', '"', '\'']).as_bytes())
}

/// `text` as one line of at most `bytes_max`, without control characters and those that reorder text.
pub(super) fn line_of(text: &str, bytes_max: usize) -> String {
    let is_unwanted = |character: char| {
        character.is_control() && !character.is_whitespace()
            || matches!(character, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
    };
    let mut line = String::new();
    for word in text.replace(is_unwanted, "").split_whitespace() {
        line.extend([if line.is_empty() { "" } else { " " }, word]);
        if line.len() > bytes_max {
            line.truncate(line.floor_char_boundary(bytes_max - '…'.len_utf8()));
            return line + "…";
        }
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    fn title_of(page: &[u8], content_type: &str) -> String {
        summary_of(page, content_type).title
    }

    #[test]
    fn open_graph_comes_before_plain_html() {
        let page = br#"<title>Plain</title><meta name=description content=Plain><meta property="og:description" content="">
            <META PROPERTY="og:title" content="Tom &amp; Jerry"><meta property=og:title content=Second><meta name=twitter:image content=/a.png>"#;
        let expected = Summary {
            title: "Tom & Jerry".into(),
            description: "Plain".into(),
            pictures: vec!["/a.png".into()],
            ..Summary::default()
        };
        assert_eq!(summary_of(page, ""), expected);
    }

    #[test]
    fn a_title_is_one_short_line_of_text() {
        let table = [
            ("<title>\n a <b>&lt;c&gt;</b>\t\u{1}\u{202e}d </title>", "a <b><c></b> d"),
            (
                "<script>'<title>a</title>'</script><!-- <title>b</title> --><title>c</title><title>d</title>",
                "c",
            ),
            ("<svg><title>icon</title></svg>", ""),
            ("<title>cut", "cut"),
            ("<meta property=og:title content='A &amp;amp; &amp;quot;B&amp;quot;'>", "A & \"B\""),
        ];
        for (page, title) in table {
            assert_eq!(title_of(page.as_bytes(), ""), title);
        }
        assert_eq!(
            title_of(format!("<title>{}", "ä".repeat(999)).as_bytes(), ""),
            "ä".repeat(148) + "…"
        );
    }

    #[test]
    fn a_mark_the_header_or_a_tag_names_the_encoding() {
        let utf_16: Vec<u8> =
            "\u{feff}<title>日本".encode_utf16().flat_map(u16::to_le_bytes).collect();
        let table: [(&[u8], &str, &str); 10] = [
            (b"<?xml version='1.0' encoding='Shift_JIS'?><title>\x93\xfa\x96\x7b", "", "日本"),
            (b"<title>\x93\xfa\x96\x7b", "text/html; Charset=\"Shift_JIS\"", "日本"),
            (b"<title>\x93\xfa\x96\x7b</title><meta charset=shift_jis>", "text/html", "日本"),
            (b"<meta http-equiv=Content-Type content='text/html; charset=sjis'><title>\x93\xfa\x96\x7b", "", "日本"),
            (b"<meta charset=utf-8><title>Gr\xfc\xdfe", "text/html;charset=ISO-8859-1", "Grüße"),
            (b"<title>Gr\xfc\xdfe</title>", "", "Gr\u{fffd}\u{fffd}e"),
            (b"<title>Gr\xc3\xbc\xc3\x9fe</title>\xc3", "", "Grüße"),
            (b"\xef\xbb\xbf<title>Gr\xc3\xbc\xc3\x9fe", "text/html; charset=latin1", "Grüße"),
            (b"<meta charset=utf-16><title>Gr\xc3\xbc\xc3\x9fe", "", "Grüße"),
            (&utf_16, "", "日本"),
        ];
        for (page, content_type, title) in table {
            assert_eq!(title_of(page, content_type), title, "{page:?}");
        }
    }
}
