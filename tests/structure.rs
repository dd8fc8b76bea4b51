//! Checks the structure of the code: short files, no import cycles, and short reading lists.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// The longest file, in lines.
const FILE_LINES_MAX: usize = 500;
/// The greatest number of lines in the reading list of the design `ring`.
const RING_LINES_MAX: usize = 3_000;
/// The same for the designs with a replicated log, `sequencer` and `raft`.
const REPLICATED_LOG_LINES_MAX: usize = 5_000;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// All Rust files below `folder`.
fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = folder.read_dir().unwrap().map(|entry| entry.unwrap().path());
    let below = entries.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] });
    below.filter(|path| path.extension().is_some_and(|ending| ending == "rs")).collect()
}

/// The text of the file before its unit tests.
fn without_tests(path: &Path) -> String {
    let text = fs::read_to_string(path).unwrap();
    text.split("\n#[cfg(test)]\nmod tests").next().unwrap().to_string()
}

#[test]
fn no_file_is_too_long_to_be_read() {
    for folder in "src lab textbook course tests examples benches fuzz/fuzz_targets".split(' ') {
        for path in files(&root().join(folder)) {
            let text = fs::read_to_string(&path).unwrap();
            let lines = if text.starts_with("// @generated") { 0 } else { text.lines().count() };
            assert!(lines <= FILE_LINES_MAX, "{} has {lines} lines", path.display());
        }
    }
}

/// The modules that each of the crate's modules imports.
fn imports() -> BTreeMap<String, BTreeSet<String>> {
    let src = root().join("src");
    let is_for_tests = |path: &Path| {
        let path = path.strip_prefix(&src).unwrap().display().to_string();
        // `old_paths` only gives other names to what the others define.
        ["test", "fuzzing", "simulation", "old_paths"].iter().any(|word| path.contains(word))
    };
    let mut imports: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for path in files(&src).into_iter().filter(|path| !is_for_tests(path)) {
        let first = path.strip_prefix(&src).unwrap().iter().next().unwrap();
        let module = first.to_str().unwrap().trim_end_matches(".rs").to_string();
        let text = without_tests(&path);
        let code = text.lines().filter(|line| !line.trim_start().starts_with("//"));
        let names = code.flat_map(|line| line.split("crate::").skip(1)).map(|rest| {
            rest.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').next().unwrap().to_string()
        });
        let imported: BTreeSet<String> = names.filter(|name| *name != module).collect();
        imports.entry(module).or_default().extend(imported);
    }
    imports
}

#[test]
fn no_module_imports_one_that_imports_it() {
    let mut imports = imports();
    assert!(imports.len() > 10 && imports["server"].contains("domain"), "{imports:?}");
    // Repeatedly removes modules that import no remaining module. Whatever remains is a cycle.
    loop {
        let before = imports.len();
        let names: BTreeSet<String> = imports.keys().cloned().collect();
        imports.retain(|_, imported| imported.iter().any(|name| names.contains(name)));
        if imports.len() == before {
            break;
        }
    }
    assert!(imports.is_empty(), "these import each other: {imports:?}");
}

#[test]
fn each_design_can_be_read_in_an_evening() {
    check_reading_list("ring", RING_LINES_MAX);
    check_reading_list("raft", REPLICATED_LOG_LINES_MAX);
}

/// Checks that the files in the reading list of the design `name` have at most `lines_max` lines.
fn check_reading_list(name: &str, lines_max: usize) {
    let page = fs::read_to_string(root().join(format!("docs/learn/{name}.md"))).unwrap();
    let (_, list) = page.split_once("\n## Reading list\n").unwrap();
    let rows = list.split("\n## ").next().unwrap().lines().filter(|line| line.starts_with("| ["));
    let paths = rows.map(|row| row.split_once("](../../").unwrap().1.split_once(')').unwrap().0);
    let all: usize = paths.map(|path| without_tests(&root().join(path)).lines().count()).sum();
    assert!((1_000..=lines_max).contains(&all), "the list of {name} has {all} lines");
}

#[test]
fn the_oldest_supported_rust_is_the_one_that_is_tested() {
    let version = env!("CARGO_PKG_RUST_VERSION");
    let has =
        |file: &str, text: &str| fs::read_to_string(root().join(file)).unwrap().contains(text);
    assert!(has("rust-toolchain.toml", &format!("channel = \"{version}.")), "{version}");
    assert!(has("lab/Cargo.toml", &format!("rust-version = \"{version}\"")), "{version}");
}
