//! What is fetched for a link: its page, and the picture that the page names. Each redirect is a new request, under the same rules.

use url::Url;

use super::html;
use crate::domain::content::link_preview::{LinkPreview, address_of};
use crate::domain::content::media_of;

/// The most redirects of a page, and of its picture.
const REDIRECTS_MAX: usize = 5;
/// A small file can decode to a picture that fills the memory of the writer's browser.
const PIXELS_MAX: usize = 25_000_000;
/// A smaller picture is an icon, or counts visitors.
const SIDE_PIXELS_LEAST: usize = 32;

/// What a request is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Wanted {
    Page,
    Picture,
}

impl Wanted {
    /// How much of a body is read. The beginning of a longer page is used, and a longer picture is not.
    pub(super) fn bytes_max(self) -> usize {
        match self {
            Self::Page => 1 << 20,
            Self::Picture => 2 << 20,
        }
    }

    /// The header `Accept`.
    pub(super) fn media_types(self) -> &'static str {
        match self {
            Self::Page => "text/html,application/xhtml+xml",
            Self::Picture => "image/webp,image/png,image/jpeg,image/gif",
        }
    }

    /// Whether a body with this `content_type` is worth reading. A picture is judged by its bytes alone.
    pub(super) fn may_be(self, content_type: &str) -> bool {
        let media_type = content_type.split(';').next().unwrap_or_default().trim();
        self == Self::Picture
            || self.media_types().split(',').any(|known| known.eq_ignore_ascii_case(media_type))
    }
}

/// What a site has answered.
pub(super) enum Answer {
    /// With the header `Location`.
    Redirect(String),
    Body {
        content_type: String,
        body: Vec<u8>,
    },
}

/// The card of `link`, and its picture, which may be empty. `get` sends one request. Nothing is fetched from the chat at `chat_url`.
pub(super) fn card_of(
    link: &str,
    chat_url: Option<&str>,
    mut get: impl FnMut(&Url, Wanted) -> Option<Answer>,
) -> Option<(LinkPreview, Vec<u8>)> {
    let chat = chat_url.and_then(|url| Url::parse(url).ok());
    let mut follow = |mut url: Url, wanted| {
        for _ in 0..=REDIRECTS_MAX {
            url.set_fragment(None);
            match is_allowed(&url, chat.as_ref()).then(|| get(&url, wanted))?? {
                Answer::Redirect(location) => url = url.join(&location).ok()?,
                Answer::Body { content_type, body } => return Some((url, content_type, body)),
            }
        }
        None
    };
    let (url, content_type, body) = follow(Url::parse(&address_of(link)).ok()?, Wanted::Page)?;
    let html::Summary { title, description, picture } = html::summary_of(&body, &content_type);
    let preview = LinkPreview { url: link.into(), title, description, picture: None };
    preview.check().ok()?;
    let picture = picture.and_then(|name| follow(url.join(&name).ok()?, Wanted::Picture));
    let picture = picture.map(|(.., bytes)| bytes).filter(|bytes| is_usable_picture(bytes));
    Some((preview, picture.unwrap_or_default()))
}

/// Whether `url` is one of the web, has no credentials, and is not one of the `chat`.
fn is_allowed(url: &Url, chat: Option<&Url>) -> bool {
    matches!(url.scheme(), "http" | "https")
        && url.username().is_empty()
        && url.password().is_none()
        && chat.is_none_or(|chat| (chat.host(), chat.port()) != (url.host(), url.port()))
}

/// Whether `bytes` are a whole raster picture of a sensible size.
pub(crate) fn is_usable_picture(bytes: &[u8]) -> bool {
    bytes.len() < Wanted::Picture.bytes_max()
        && media_of(bytes).is_some()
        && imagesize::blob_size(bytes).is_ok_and(|size| {
            size.width.min(size.height) >= SIDE_PIXELS_LEAST
                && size.width.saturating_mul(size.height) <= PIXELS_MAX
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn gif(width: u16, height: u16) -> Vec<u8> {
        [&b"GIF89a"[..], &width.to_le_bytes(), &height.to_le_bytes(), &[0; 8]].concat()
    }

    fn body(body: &[u8]) -> Answer {
        Answer::Body { content_type: String::new(), body: body.into() }
    }

    /// The result for `link` if the site gives these `answers`, and the requests.
    fn script(link: &str, answers: Vec<Answer>) -> (Option<(LinkPreview, Vec<u8>)>, Vec<String>) {
        let (mut answers, mut requests) = (answers.into_iter(), Vec::new());
        let found = card_of(link, Some("https://chat.example/"), |url, _| {
            requests.push(url.to_string());
            answers.next()
        });
        (found, requests)
    }

    #[test]
    fn a_picture_is_relative_to_the_last_address_and_the_card_keeps_the_first() {
        let page = body(b"<title>A</title><meta property=og:image content=a.gif>");
        let answers = vec![Answer::Redirect("//b.example/ä/".into()), page, body(&gif(64, 64))];
        let (found, requests) = script("http://a.example/x#private", answers);
        assert_eq!(
            requests,
            ["http://a.example/x", "http://b.example/%C3%A4/", "http://b.example/%C3%A4/a.gif"]
        );
        let (preview, picture) = found.unwrap();
        assert_eq!((&*preview.url, picture), ("http://a.example/x#private", gif(64, 64)));
    }

    #[test]
    fn the_rules_hold_for_a_link_a_redirect_and_a_picture() {
        for url in
            ["ftp://a.example/", "https://ann:secret@a.example/", "http://CHAT.example/#lobby/3"]
        {
            assert_eq!(script(url, vec![]), (None, vec![]));
            let first = vec!["https://b.example/".to_string()];
            assert_eq!(
                script(&first[0], vec![Answer::Redirect(url.into())]),
                (None, first.clone())
            );
            let page = format!("<title>A</title><meta property=og:image content={url}>");
            let (found, requests) = script(&first[0], vec![body(page.as_bytes())]);
            assert_eq!((found.unwrap().1, requests), (vec![], first));
        }
    }

    #[test]
    fn redirects_end() {
        let circle = (0..100).map(|_| Answer::Redirect("/".into())).collect();
        let (found, requests) = script("https://a.example/", circle);
        assert_eq!((found, requests.len()), (None, 1 + REDIRECTS_MAX));
    }

    #[test]
    fn only_a_whole_raster_picture_of_a_sensible_size_is_used() {
        assert!(is_usable_picture(&gif(1200, 630)));
        let cut = [gif(64, 64), vec![0; 2 << 20]].concat();
        for bytes in
            [gif(1, 1), gif(30_000, 30_000), cut, b"<svg onload='a()'/>".into(), b"GIF89a".into()]
        {
            assert!(!is_usable_picture(&bytes));
        }
    }
}
