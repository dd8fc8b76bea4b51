//! The preview of a link: a card with the title, the description and a picture of a page. The servers store it beside the text.
//!
//! ```text
//!   the writer asks     LINK_PREVIEW {url}, scales the picture down, and uploads it as the file 33
//!   the writer sends    ␁TAGS +roundtable/preview={"url":"https://a.example/","title":"A","picture":33}␁See https://a.example/
//!   all readers get     See https://a.example/            and the card in an UPDATE
//!   or, after sending   EDIT {index, text, link_preview}  the same UPDATE; the message does not count as edited
//! ```
//!
//! The writer's client chooses the words of a card, as it chooses those of a Markdown link. So a reader is always shown the host of `url`.

use serde::{Deserialize, Serialize};

use crate::domain::Index;

/// The limits of a card, in bytes.
pub(crate) const URL_BYTES_MAX: usize = 2000;
pub(crate) const TITLE_BYTES_MAX: usize = 300;
pub(crate) const DESCRIPTION_BYTES_MAX: usize = 600;
/// The largest picture that is stored with a card, in bytes.
pub(crate) const STORED_PICTURE_BYTES_MAX: u64 = 256 << 10;
/// The page makes a link of an address that begins with this.
const WWW: &str = "www.";

/// See the module.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct LinkPreview {
    /// The link, exactly as the text has it. It may begin with `www.` in place of a scheme.
    pub(crate) url: String,
    pub(crate) title: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) description: String,
    /// The number of a file of the message. The message does not list it among its files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) picture: Option<Index>,
}

impl LinkPreview {
    /// The size of its texts.
    pub(crate) fn bytes(&self) -> usize {
        self.url.len() + self.title.len() + self.description.len()
    }

    /// Refuses a card that exceeds a limit, or whose link is not one of the web.
    pub(crate) fn check(&self) -> Result<(), String> {
        let Self { url, title, description, .. } = self;
        let is_line =
            |text: &str, bytes_max| text.len() <= bytes_max && !text.contains(char::is_control);
        let is_valid = ["https://", "http://", WWW].iter().any(|start| begins_with(url, start))
            && is_line(url, URL_BYTES_MAX)
            && !title.is_empty()
            && is_line(title, TITLE_BYTES_MAX)
            && is_line(description, DESCRIPTION_BYTES_MAX);
        is_valid.then_some(()).ok_or_else(|| {
            format!(
                "a link preview has an http or https url of at most {URL_BYTES_MAX} bytes, a title of 1 to {TITLE_BYTES_MAX}, \
                 a description of at most {DESCRIPTION_BYTES_MAX}, and no control character"
            )
        })
    }

    /// Whether `text` has the link, and not only a longer one that begins with it.
    pub(crate) fn is_linked_in(&self, text: &str) -> bool {
        let continues_link =
            |next: char| next.is_ascii_alphanumeric() || "/-#&=%+@(".contains(next);
        text.split(&self.url).skip(1).any(|rest| {
            !rest
                .trim_start_matches(['.', ',', ';', ':', '!', '?', '*', '_', '~', '\''])
                .starts_with(continues_link)
        })
    }

    /// The same card with another `picture`.
    pub(crate) fn with_picture(&self, picture: Option<Index>) -> Self {
        Self { picture, ..self.clone() }
    }
}

fn begins_with(link: &str, start: &str) -> bool {
    link.get(..start.len()).is_some_and(|found| found.eq_ignore_ascii_case(start))
}

/// The address that a click on `link` opens.
pub(crate) fn address_of(link: &str) -> String {
    if begins_with(link, WWW) { format!("https://{link}") } else { link.into() }
}

/// `LINK_PREVIEW` from a client.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct PreviewRequest {
    pub(crate) url: String,
    /// Asks for this piece of the picture that the server has just fetched for `url`. The first one is 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) piece: Option<usize>,
}

/// `LINK_PREVIEW`, the answer. It is empty if the link has no card, or the piece is gone.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(default)]
pub(crate) struct PreviewAnswer {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) preview: Option<LinkPreview>,
    /// The number of pieces of its picture.
    #[serde(default, skip_serializing_if = "super::is_zero")]
    pub(crate) pieces: u64,
    /// The piece that was asked for, in Base64.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) piece: Option<String>,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::Post;
    use crate::protocol::content::Release;

    fn card(url: &str) -> LinkPreview {
        LinkPreview { url: url.into(), title: "a; b".into(), ..LinkPreview::default() }
    }

    #[test]
    fn readers_get_the_text_as_it_would_be_without_a_card() {
        let preview = card("https://a.example/");
        for content in ["see", "\u{1}TAGS +reply=3\u{1}see", "\u{1}ACTION sees\u{1}"] {
            let sent = Post::from(content).with_link_preview(Some(&preview));
            assert_eq!(sent.for_readers(Release(0, 8)).source(), content);
            assert_eq!(sent.link_preview(), Some(Ok(&preview)));
        }
    }

    #[test]
    fn a_longer_link_is_another_link() {
        let preview = card("https://a.example/x");
        for text in ["_", "_.", "(_)", "[a](_)b", "**_**, ok", "_y _"] {
            assert!(preview.is_linked_in(&text.replace('_', &preview.url)), "{text}");
        }
        for text in ["", "x", "_y", "_/", "_.html", "_?a=1", "_#top"] {
            assert!(!preview.is_linked_in(&text.replace('_', &preview.url)), "{text}");
        }
    }

    #[test]
    fn only_a_short_card_of_the_web_is_valid() {
        let good = card("HTTPS://a.example/");
        assert_eq!(good.check(), Ok(()));
        let titled = |title: &str| LinkPreview { title: title.into(), ..good.clone() };
        for bad in
            [card("javascript:1"), card(""), titled(""), titled("a\nb"), titled(&"x".repeat(301))]
        {
            assert!(bad.check().is_err(), "{bad:?}");
        }
    }
}
