//! What is fetched for a link: its page, and the picture that the page names. Each redirect is a new request, under the same rules.

use percent_encoding::percent_decode_str;
use url::Url;

use super::html;
use crate::domain::host_name::ascii_host;
use crate::protocol::content::link_preview::{LinkPreview, TITLE_BYTES_MAX, address_of};
use crate::protocol::content::media_of;

/// The most redirects of a page, and of its picture.
const REDIRECTS_MAX: usize = 5;
/// How many of the pictures that a page names are tried.
const CANDIDATES_MAX: usize = 3;
/// A part of an address that marks a login, in lower case and without `-` and `_`.
const LOGINS: [&str; 9] =
    ["auth", "authorize", "login", "logon", "oauth", "saml", "servicelogin", "signin", "sso"];
const MANUALS: [&str; 6] = ["wiki", "docs", "doc", "guides", "help", "blog"];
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
            Self::Page => {
                "text/html,application/xhtml+xml,image/webp,image/png,image/jpeg,image/gif"
            }
            Self::Picture => "image/webp,image/png,image/jpeg,image/gif",
        }
    }

    /// What a body with this `content_type` is read as. A link may lead to a picture.
    pub(super) fn for_type(self, content_type: &str) -> Self {
        if content_type.to_ascii_lowercase().starts_with("image/") { Self::Picture } else { self }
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
    get: impl FnMut(&Url, Wanted) -> Option<Answer>,
) -> Option<(LinkPreview, Vec<u8>)> {
    let mut visit =
        Visit { chat: chat_url.and_then(|url| Url::parse(url).ok()), get, redirects: 0 };
    let first = resolved(None, &address_of(link))?;
    // The last page that has sent the visitor on. It keeps its card if that leads to a download or an app.
    let (mut next, mut former) = (first.clone(), None);
    let (url, page) = loop {
        let Some((url, content_type, body)) = visit.follow(next, Wanted::Page) else {
            break former.filter(|_| visit.redirects <= REDIRECTS_MAX)?;
        };
        if Wanted::Page.for_type(&content_type) == Wanted::Picture {
            return is_usable_picture(&body).then_some((card_of_picture(link, &first)?, body));
        }
        let page = html::summary_of(&body, &content_type);
        let base = page.base.as_ref().and_then(|base| resolved(Some(&url), base));
        let base = base.unwrap_or_else(|| url.clone());
        match page.refresh.as_ref().and_then(|target| resolved(Some(&base), target)) {
            Some(target) if target != url => {
                (next, visit.redirects) = (target, visit.redirects + 1);
                former = Some((base, page)).filter(|(_, page)| !page.asks_for_password);
            }
            _ if visit.redirects > 0
                && (page.asks_for_password || is_login(&url) && !is_login(&first)) =>
            {
                return None;
            }
            _ => break (base, page),
        }
    };
    let html::Summary { title, description, mut pictures, .. } = page;
    let preview = LinkPreview { url: link.into(), title, description, picture: None };
    preview.check().ok()?;
    pictures.dedup();
    let picture = pictures.iter().take(CANDIDATES_MAX).find_map(|name| {
        visit.redirects = 0;
        let (.., bytes) = visit.follow(resolved(Some(&url), name)?, Wanted::Picture)?;
        is_usable_picture(&bytes).then_some(bytes)
    });
    Some((preview, picture.unwrap_or_default()))
}

/// The requests for one link.
struct Visit<Get> {
    chat: Option<Url>,
    get: Get,
    /// Those of the page, or of the present picture.
    redirects: usize,
}

impl<Get: FnMut(&Url, Wanted) -> Option<Answer>> Visit<Get> {
    /// The last address of `url`, with its `Content-Type` and its body.
    fn follow(&mut self, mut url: Url, wanted: Wanted) -> Option<(Url, String, Vec<u8>)> {
        while self.redirects <= REDIRECTS_MAX && is_allowed(&url, self.chat.as_ref()) {
            match (self.get)(&url, wanted)? {
                Answer::Redirect(location) => url = resolved(Some(&url), &location)?,
                Answer::Body { content_type, body } => return Some((url, content_type, body)),
            }
            self.redirects += 1;
        }
        None
    }
}

/// `reference` as an address without a fragment. Our `url` has no tables for international host names.
fn resolved(base: Option<&Url>, reference: &str) -> Option<Url> {
    let mut text = reference.trim().to_owned();
    let start = text.find("//").filter(|start| !text[..*start].contains(['/', '?', '#']));
    if let Some(start) = start.map(|start| start + 2) {
        let length = text[start..].find(['/', '?', '#', ':']).unwrap_or(text.len() - start);
        let host = ascii_host(&text[start..start + length])?;
        text.replace_range(start..start + length, &host);
    }
    let mut url = Url::options().base_url(base).parse(&text).ok()?;
    url.set_fragment(None);
    Some(url)
}

/// Whether the host or the path of `url` marks a login. Below the folder of a manual, such a word is only a topic.
fn is_login(url: &Url) -> bool {
    let path = url.path().split('/').take_while(|part| !MANUALS.contains(&&*part.to_lowercase()));
    let parts = url.host_str().into_iter().chain(path);
    let words = parts.filter_map(|part| part.split('.').next());
    words
        .map(|word| word.to_lowercase().replace(['-', '_'], ""))
        .any(|word| LOGINS.contains(&&*word))
}

/// The card of a `link` that leads to a picture. Its title is the name of the file in `url`.
fn card_of_picture(link: &str, url: &Url) -> Option<LinkPreview> {
    let name = url.path_segments()?.rfind(|part| !part.is_empty()).or(url.host_str())?;
    let title = html::line_of(&percent_decode_str(name).decode_utf8_lossy(), TITLE_BYTES_MAX);
    let preview = LinkPreview { url: link.into(), title, ..LinkPreview::default() };
    preview.check().ok().map(|()| preview)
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
    fn international_hosts_a_refresh_and_a_base_lead_to_the_first_usable_picture() {
        let page = "<title>B</title><base href=//bücher.example/p/><meta name=twitter:image:src content=c>\
            <meta property=og:image content=a><meta property=og:image content=b>";
        let refresh =
            "<title>Redirecting</title><meta http-equiv=Refresh content=\"0; URL='/next?a=1'\">";
        let answers = [refresh.as_bytes(), page.as_bytes(), b"<svg/>", &gif(1, 1), &gif(64, 64)];
        let (found, requests) = script("www.Müller.example", answers.map(body).into());
        let of_page =
            ["", "next?a=1"].map(|path| format!("https://www.xn--mller-kva.example/{path}"));
        let of_picture =
            ["a", "b", "c"].map(|name| format!("https://xn--bcher-kva.example/p/{name}"));
        assert_eq!(requests, [&of_page[..], &of_picture].concat());
        assert_eq!(
            found.map(|(card, picture)| (card.title, picture)),
            Some(("B".into(), gif(64, 64)))
        );
        let circle = (0..99).map(|number| {
            body(format!("<meta http-equiv=refresh content=0;url={number}>").as_bytes())
        });
        assert_eq!(script("https://a.example/", circle.collect()).1.len(), 1 + REDIRECTS_MAX);
    }

    #[test]
    fn a_redirect_to_a_login_gives_no_card() {
        let (plain, form) = ("<title>A</title>", "<title>A</title><input type=password>");
        let with_title = "<meta property=og:title content=A><input type=password>";
        for (link, location, page, has_card) in [
            ("doc", "/users/sign_in", plain, false),
            ("doc", "//login.b.example/", with_title, false),
            ("doc", "/welcome", form, false),
            ("doc", "/news", with_title, true),
            ("doc", "/how-to-login", plain, true),
            ("doc", "/wiki/OAuth", plain, true),
            ("doc", "/docs/guides/auth", plain, true),
            ("doc", "/wiki/login", form, false),
            ("docs/login", "/docs/login/", plain, true),
        ] {
            let answers = vec![Answer::Redirect(location.into()), body(page.as_bytes())];
            let found = script(&format!("https://a.example/{link}"), answers).0;
            assert_eq!(found.is_some(), has_card, "{location}");
        }
    }

    #[test]
    fn a_page_that_starts_a_download_or_an_app_keeps_its_card() {
        for target in ["a.zip", "app://open"] {
            let page =
                format!("<title>A</title><meta http-equiv=refresh content='0;url={target}'>");
            let found = script("https://a.example/get", vec![body(page.as_bytes())]).0;
            assert_eq!(found.unwrap().0.title, "A", "{target}");
        }
    }

    #[test]
    fn a_link_to_a_picture_has_the_name_of_its_file() {
        let card = |body| {
            let answer = Answer::Body { content_type: "image/gif".into(), body };
            let found = script("https://a.example/gr%C3%BC%C3%9Fe.gif?size=2", vec![answer]).0;
            found.map(|(card, picture)| (card.title, picture))
        };
        assert_eq!(
            [card(gif(64, 64)), card(gif(1, 1))],
            [Some(("grüße.gif".into(), gif(64, 64))), None]
        );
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
