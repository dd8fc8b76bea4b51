//! Pages whose tables come from the code. `make references` writes them anew.

use crate::page::{read, root};

/// The rest of a page is generated.
const MARK: &str = "<!-- generated -->\n";

pub(crate) fn table_row<const N: usize>(cells: [&str; N]) -> String {
    format!("| {} |\n", cells.map(|cell| cell.replace('|', "\\|")).join(" | "))
}

/// Fails unless the page at `path` is `wanted`.
pub(crate) fn assert_current(path: &str, wanted: &str) {
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        std::fs::write(root().join(path), wanted).unwrap();
    }
    assert!(read(path) == wanted, "{path} is out of date; run make references");
}

/// Fails unless the page at `path` has `tables` behind its introduction.
pub(crate) fn assert_ends_with(path: &str, tables: &str) {
    assert_current(path, &[read(path).split_once(MARK).unwrap().0, MARK, tables].concat());
}
