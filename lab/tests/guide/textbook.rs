//! `textbook/` depends on nothing outside its folder.

use crate::page::{Page, assert_none, read};

#[test]
fn no_link_of_its_pages_leaves_the_folder() {
    for path in ["textbook/README.md", "textbook/class-diagram.md", "textbook/reading.md"] {
        let page = Page::new(path, &read(path));
        let targets = page.links.iter().map(|link| link.target.clone());
        assert_none(targets.filter(|target| !page.follow(target).starts_with("textbook")));
    }
}
