//! The user's guide at `/guide`: the pages of `docs/use/` as one page, which works without the internet, and which a browser can search.

use std::borrow::Cow;

use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd, html};
use rust_embed::Embed;

use super::files::Contents;

#[derive(Embed)]
#[folder = "docs/use"]
struct Sources;

/// The names of the pages, in the order for reading.
const PAGES: [&str; 7] =
    ["chat", "writing", "rooms", "search", "notifications", "account", "clients"];

const TEMPLATE: &str = include_str!("../../../web/guide/index.html");
const STYLES: &str = include_str!("../../../web/guide/page.css");

/// The guide, its styles and its pictures, by the path of their URL.
pub(super) fn contents() -> Contents {
    let (mut titles, mut body) = (Vec::new(), String::new());
    for page in PAGES {
        let Some(file) = Sources::get(&format!("{page}.md")) else { continue };
        let markdown = String::from_utf8_lossy(&file.data);
        let title = markdown.lines().next().unwrap_or_default().trim_start_matches("# ");
        titles.push(format!("* [{title}](#{page})"));
        body += &render(page, &markdown);
    }
    let mut navigation = String::new();
    html::push_html(&mut navigation, Parser::new(&titles.join("\n")));
    let guide = TEMPLATE.replace("$NAVIGATION", &navigation).replace("$PAGES", &body);
    let mut all = Contents::new();
    all.insert("/guide".into(), Cow::Owned(guide.into_bytes()));
    all.insert("/guide/page.css".into(), Cow::Borrowed(STYLES.as_bytes()));
    let pictures = Sources::iter().filter(|name| matches!(name.rsplit_once('.'), Some((_, "png"))));
    all.extend(
        pictures.filter_map(|name| Some((format!("/guide/{name}"), Sources::get(&name)?.data))),
    );
    all
}

/// The HTML of one `page`. Of a link to another part of the manual, only the words stay.
fn render(page: &str, markdown: &str) -> String {
    let (mut events, mut is_link_kept) = (Vec::new(), true);
    for (mut event, range) in Parser::new_ext(markdown, Options::ENABLE_TABLES).into_offset_iter() {
        match &mut event {
            Event::Start(Tag::Heading { id, .. }) => {
                *id = Some(id_of(page, &markdown[range]).into());
            }
            Event::Start(Tag::Image { dest_url, .. }) => {
                *dest_url = format!("guide/{dest_url}").into();
            }
            Event::Start(Tag::Link { dest_url, .. }) => {
                let target = target_of(page, dest_url);
                is_link_kept = target.is_some();
                let Some(target) = target else { continue };
                *dest_url = target.into();
            }
            Event::End(TagEnd::Link) if !is_link_kept => continue,
            _ => {}
        }
        events.push(event);
    }
    let mut text = String::new();
    html::push_html(&mut text, events.into_iter());
    text
}

/// The id of the `heading`, a line of Markdown. A page's title has the page's name, and a lower heading also the anchor of hosting sites.
fn id_of(page: &str, heading: &str) -> String {
    if heading.starts_with("# ") {
        return page.into();
    }
    let words = heading.trim_start_matches('#').trim().to_lowercase();
    let kept = words.chars().filter(|letter| letter.is_alphanumeric() || " -_".contains(*letter));
    format!("{page}-{}", kept.collect::<String>().replace(' ', "-"))
}

/// Where a `link` of `page` leads in the guide. `None` if the guide lacks its target.
fn target_of(page: &str, link: &str) -> Option<String> {
    if link.starts_with("https://") {
        return Some(link.into());
    }
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let name = if file.is_empty() { page } else { file.strip_suffix(".md")? };
    let separator = if anchor.is_empty() { "" } else { "-" };
    PAGES.contains(&name).then(|| format!("#{name}{separator}{anchor}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_stay_within_the_guide() {
        let markdown =
            "# A\n\n## Who's `in`?\n\n[a](#whos-in) [b](search.md) [c](../settings.md) ![d](e.png)";
        let expected = "<h1 id=\"rooms\">A</h1>\n<h2 id=\"rooms-whos-in\">Who's <code>in</code>?</h2>\n\
            <p><a href=\"#rooms-whos-in\">a</a> <a href=\"#search\">b</a> c <img src=\"guide/e.png\" alt=\"d\" /></p>\n";
        assert_eq!(render("rooms", markdown), expected);
    }

    #[test]
    fn the_guide_has_each_page_and_the_target_of_each_link() {
        let all = contents();
        let guide = String::from_utf8_lossy(&all["/guide"]);
        let values = |start: &'static str| {
            guide.split(start).skip(1).map(|rest| rest.split('"').next().unwrap())
        };
        let ids: Vec<&str> = values(" id=\"").collect();
        for name in Sources::iter() {
            assert!(name.strip_suffix(".md").is_none_or(|page| ids.contains(&page)), "{name}");
        }
        for anchor in values(" href=\"#") {
            assert!(ids.contains(&anchor), "no heading has the id {anchor}");
        }
        for picture in values(" src=\"") {
            assert!(all.contains_key(&format!("/{picture}")), "{picture}");
        }
    }
}
