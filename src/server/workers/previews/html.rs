//! Reads the title, the description and the address of a picture from a page: those of Open Graph, of Twitter's cards, or of plain HTML.

use std::collections::BTreeMap;

use encoding_rs::{Encoding, UTF_8, WINDOWS_1252};
use html5gum::{DefaultEmitter, Token, Tokenizer};

use crate::domain::content::link_preview::{DESCRIPTION_BYTES_MAX, TITLE_BYTES_MAX};

/// The names of `<meta>` for each part, the best one first.
const TITLES: &[&str] = &["og:title", "twitter:title"];
const DESCRIPTIONS: &[&str] = &["og:description", "twitter:description", "description"];
const PICTURES: &[&str] = &["og:image", "og:image:url", "og:image:secure_url", "twitter:image"];

/// What a page says of itself. Its words are one line of plain text each, within the limits of a card.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Summary {
    pub(crate) title: String,
    pub(crate) description: String,
    /// It may be relative.
    pub(crate) picture: Option<String>,
}

/// The summary of `page`, which may be cut anywhere. A byte order mark, the header `content_type` or a `<meta>` names its encoding, in this order.
pub(crate) fn summary_of(page: &[u8], content_type: &str) -> Summary {
    let read = |encoding: &'static Encoding| Tags::of(&encoding.decode(page).0);
    let declared = charset_in(content_type);
    let is_utf_8 = !str::from_utf8(page).is_err_and(|error| error.error_len().is_some());
    let first = declared.unwrap_or(if is_utf_8 { UTF_8 } else { WINDOWS_1252 });
    let mut tags = read(first);
    if let Some(named) = tags.encoding.filter(|named| declared.is_none() && *named != first) {
        tags = read(named);
    }
    let best = |names: &[&'static str]| names.iter().find_map(|name| tags.meta.get(name));
    Summary {
        title: line_of(best(TITLES).unwrap_or(&tags.title), TITLE_BYTES_MAX),
        description: line_of(best(DESCRIPTIONS).map_or("", |text| text), DESCRIPTION_BYTES_MAX),
        picture: best(PICTURES).cloned(),
    }
}

/// The first of each tag that matters.
#[derive(Default)]
struct Tags {
    title: String,
    meta: BTreeMap<&'static str, String>,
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
                Token::StartTag(tag) => match &tag.name[..] {
                    b"meta" => tags.add_meta(|name| {
                        tag.attributes
                            .get(name.as_bytes())
                            .map(|value| String::from_utf8_lossy(value).into())
                    }),
                    b"title" => is_in_title = !is_in_drawing && tags.title.is_empty(),
                    b"svg" => is_in_drawing = !tag.self_closing,
                    _ => {}
                },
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
        for name in ["property", "name"].into_iter().filter_map(&attribute) {
            let mut known = [TITLES, DESCRIPTIONS, PICTURES].into_iter().flatten();
            if let Some(known) = known.find(|known| known.eq_ignore_ascii_case(&name))
                && !content.trim().is_empty()
            {
                self.meta.entry(known).or_insert_with(|| content.clone());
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
fn line_of(text: &str, bytes_max: usize) -> String {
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
            picture: Some("/a.png".into()),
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
        let table: [(&[u8], &str, &str); 9] = [
            (b"<title>\x93\xfa\x96\x7b", "text/html; Charset=\"Shift_JIS\"", "日本"),
            (b"<title>\x93\xfa\x96\x7b</title><meta charset=shift_jis>", "text/html", "日本"),
            (b"<meta http-equiv=Content-Type content='text/html; charset=sjis'><title>\x93\xfa\x96\x7b", "", "日本"),
            (b"<meta charset=utf-8><title>Gr\xfc\xdfe", "text/html;charset=ISO-8859-1", "Grüße"),
            (b"<title>Gr\xfc\xdfe</title>", "", "Grüße"),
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
