//! Every link leads somewhere on a hosting site, and every file of the two books can be reached from the README.

use std::collections::BTreeSet;
use std::path::PathBuf;

use crate::page::{BOOKS, Link, Page, assert_none, files, is_markdown, manual, read, root};

/// The anchor that hosting sites give to a heading.
fn anchor_of(heading: &str) -> String {
    let kept = heading.chars().filter(|c| c.is_alphanumeric() || " -_".contains(*c));
    kept.collect::<String>().to_lowercase().replace(' ', "-")
}

/// The name in a text such as `` `Room::host` `` or `` `settle()` ``.
fn item_of(text: &str) -> Option<&str> {
    let path = text.strip_prefix('`')?.strip_suffix('`')?.trim_end_matches("()");
    let name = path.rsplit("::").next()?;
    name.chars().all(is_in_name).then_some(name)
}

fn is_in_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

fn check(page: &Page, link: &Link) -> Result<(), &'static str> {
    if ["https://", "http://"].iter().any(|scheme| link.target.starts_with(scheme)) {
        return Ok(());
    }
    let (target, anchor) = link.target.split_once('#').unwrap_or((&link.target, ""));
    let path = page.follow(target);
    if link.target.is_empty() || path.starts_with("..") || !root().join(&path).exists() {
        return Err("no such file");
    }
    if !anchor.is_empty() {
        let headings =
            if is_markdown(&path) { Page::new(&path, &read(&path)).headings } else { Vec::new() };
        let is_there = headings.iter().any(|(_, heading)| anchor_of(heading) == anchor);
        return if is_there { Ok(()) } else { Err("no such heading") };
    }
    let is_rust = path.extension().is_some_and(|ending| ending == "rs");
    let Some(name) = item_of(&link.text).filter(|_| is_rust) else { return Ok(()) };
    let text = read(&path);
    // A comment may still name what has moved to another file.
    let code = text.lines().filter(|line| !line.trim_start().starts_with("//"));
    let mut words = code.chain(path.to_str()).flat_map(|line| line.split(|c| !is_in_name(c)));
    if words.any(|word| word == name) { Ok(()) } else { Err("the file has no such name") }
}

fn faults(page: &Page) -> Vec<String> {
    let fault = |link: &Link| {
        let fault = check(page, link).err()?;
        Some(format!("{}: [{}]({}): {fault}", page.path.display(), link.text, link.target))
    };
    page.links.iter().filter_map(fault).collect()
}

#[test]
fn no_link_is_dead() {
    assert_none(manual().iter().flat_map(faults));
}

#[test]
fn dead_links_of_each_kind_are_found() {
    let count = |text| faults(&Page::new("docs/internals/ring.md", text)).len();
    for alive in [
        "[a](../use/rooms.md) [b](raft.md#idea) [c](#idea) [d](../../src) [e](https://example.org)",
        "[`Room::host`](../../src/server/core/room.rs) [`room`](../../src/server/core/room.rs)",
        "`[a](in code)` [default: none]",
    ] {
        assert_eq!(count(alive), 0, "{alive}");
    }
    for dead in [
        "[a](rooms.md)",
        "![a](none.png)",
        "[a](raft.md#none)",
        "[a](#none)",
        "[a](../../../docs)",
        "[`Room`](crate::server::core::room::Room)",
        "[`Room`]",
        "| a |\n|---|\n| [b](none.md) |",
        "[a](../../src/server/core/room.rs#L12)",
        "[`Room::none`](../../src/server/core/room.rs)",
    ] {
        assert_eq!(count(dead), 1, "{dead}");
    }
}

#[test]
fn the_readme_leads_to_every_page_and_picture() {
    let mut reached = BTreeSet::new();
    let mut next = vec![PathBuf::from("README.md")];
    while let Some(path) = next.pop() {
        if reached.insert(path.clone()) && is_markdown(&path) && root().join(&path).exists() {
            let page = Page::new(&path, &read(&path));
            let targets = page.links.iter().map(|link| link.target.split('#').next().unwrap());
            next.extend(targets.map(|target| page.follow(target)));
        }
    }
    let lost = BOOKS.into_iter().flat_map(files).filter(|path| !reached.contains(path));
    assert_none(lost.map(|path| format!("no link leads to {}", path.display())));
}

#[test]
fn the_pages_that_the_code_names_exist() {
    let code = ["src", "web", "lab/src", "deploy", "make", "scripts"].into_iter().flat_map(files);
    for path in code.chain([PathBuf::from("Makefile")]) {
        let Ok(text) = std::fs::read_to_string(root().join(&path)) else { continue };
        let words = text.split(|c: char| !is_in_name(c) && !"/.-".contains(c));
        let words = words.map(|word| word.trim_end_matches('.'));
        let in_books = words.filter(|word| BOOKS.iter().any(|book| word.starts_with(book)));
        for page in in_books.filter(|word| is_markdown(word.as_ref())) {
            assert!(root().join(page).exists(), "{} names {page}", path.display());
        }
    }
}
