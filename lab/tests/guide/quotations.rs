//! Code that a page quotes stands in its file.
//!
//! A block is a quotation if the text before it ends with a link to a file and a colon. Indentation does not count. A line that is
//! only `…` or `// …` stands for any number of lines. Every block of Rust must be a quotation.

use crate::page::{Block, Page, assert_none, manual, read};

/// The first line of the first part of `quotation` that `source` does not have in its place.
fn first_missing<'a>(quotation: &'a str, source: &str) -> Option<&'a str> {
    let quoted: Vec<&str> = quotation.lines().map(str::trim).collect();
    let source: Vec<&str> = source.lines().map(str::trim).collect();
    let mut rest = &source[..];
    for part in quoted.split(|line| ["…", "// …"].contains(line)).filter(|part| !part.is_empty())
    {
        let Some(at) = rest.windows(part.len()).position(|lines| lines == part) else {
            return Some(part[0]);
        };
        rest = &rest[at + part.len()..];
    }
    None
}

fn faults(page: &Page) -> Vec<String> {
    let fault = |block: &Block| match &block.source {
        Some(source) => first_missing(&block.code, &read(page.follow(source)))
            .map(|line| format!("{source} does not have the lines from {line:?} on")),
        None if block.language.starts_with("rust") => {
            Some(format!("no link and colon stand before the Rust block\n{}", block.code))
        }
        None => None,
    };
    let faults = page.blocks.iter().filter_map(fault);
    faults.map(|fault| format!("{}: {fault}", page.path.display())).collect()
}

#[test]
fn quoted_code_stands_in_its_file() {
    assert_none(manual().iter().flat_map(faults));
}

#[test]
fn a_quotation_may_leave_lines_out_but_not_change_them() {
    let source = "fn f() {\n    a();\n    b();\n    c();\n}\n";
    assert_eq!(first_missing("a();\nb();\n", source), None);
    assert_eq!(first_missing("fn f() {\n    // …\n    c();\n}\n…\n", source), None);
    assert_eq!(first_missing("a();\nc();\n", source), Some("a();"));
    assert_eq!(first_missing("c();\n…\na();\n", source), Some("a();"));
    assert_eq!(first_missing("b(1);\n", source), Some("b(1);"));
}

#[test]
fn a_block_of_rust_names_its_file() {
    let count = |text| faults(&Page::new("README.md", text)).len();
    assert_eq!(count("In [it](src/lib.rs):\n\n```rust\npub mod domain;\n```"), 0);
    assert_eq!(count("In [it](src/lib.rs):\n\n```text\npub mod none;\n```"), 1);
    assert_eq!(count("In [it](src/lib.rs), or not:\n\n```rust\npub mod domain;\n```"), 1);
}
