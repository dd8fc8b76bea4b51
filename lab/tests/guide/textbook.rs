//! `textbook/` depends on nothing outside its folder, and still follows the workspace's rules.

use crate::page::{Page, assert_none, read};

#[test]
fn no_link_of_its_pages_leaves_the_folder() {
    for path in ["textbook/README.md", "textbook/class-diagram.md"] {
        let page = Page::new(path, &read(path));
        let targets = page.links.iter().map(|link| link.target.clone());
        assert_none(targets.filter(|target| !page.follow(target).starts_with("textbook")));
    }
}

/// The lines of a manifest's tables whose names begin with `prefix`, without that prefix and without comments.
fn tables(manifest: &str, prefix: &str) -> Vec<String> {
    let manifest = read(manifest);
    let lines =
        manifest.split("\n[").filter_map(|table| table.strip_prefix(prefix)).flat_map(str::lines);
    lines.filter(|line| !line.is_empty() && !line.starts_with('#')).map(String::from).collect()
}

#[test]
fn it_has_the_lints_of_the_workspace() {
    let lints = tables("Cargo.toml", "workspace.lints.");
    assert!(!lints.is_empty());
    assert_eq!(tables("textbook/Cargo.toml", "lints."), lints);
}
