//! Checks the structure of the code: the direction of imports, the one appender, the one place that parses contents, and where old rules are known.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// The modules of `src/server/` by floor, the lowest first. Each imports only from lower floors and from its own group.
const FLOORS: [&[&str]; 6] = [
    &["step settings terms election packed planted design"],
    &["consensus", "chat_state"],
    &["engine core"],
    &["ring", "replicated_log"],
    &["server_node"],
    &["threads workers plans"],
];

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

/// The modules that each of the crate's modules imports.
fn imports() -> BTreeMap<String, BTreeSet<String>> {
    let src = root().join("src");
    let is_for_tests = |path: &Path| {
        let path = path.strip_prefix(&src).unwrap().display().to_string();
        ["test", "fuzzing", "simulation"].iter().any(|word| path.contains(word))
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
fn the_top_of_src_has_only_the_parts() {
    let parts = "cli client config domain error gateway import lib main network protocol search server storage system testing trace";
    let entries = root().join("src").read_dir().unwrap().map(|entry| entry.unwrap().path());
    let top: BTreeSet<_> =
        entries.map(|path| path.file_stem().unwrap().display().to_string()).collect();
    assert_eq!(
        top,
        parts.split(' ').map(String::from).collect(),
        "give a helper the home that uses it"
    );
}

/// The files below `src/server/` without tests: the path of each one's module, and its code without comments.
fn server_code() -> Vec<(Vec<String>, String)> {
    let src = root().join("src");
    let modules = files(&src.join("server")).into_iter().filter_map(|path| {
        let name = path.strip_prefix(&src).unwrap().with_extension("");
        let parts = name.to_str().unwrap().split('/').map(String::from);
        let module: Vec<String> = parts.filter(|part| part != "mod").collect();
        let text = fs::read_to_string(&path).unwrap();
        let lines = text.lines().take_while(|line| *line != "mod tests {");
        let code: Vec<&str> = lines.filter(|line| !line.trim_start().starts_with("//")).collect();
        let is_test = module.iter().any(|part| part == "tests" || part == "test_cluster");
        (!is_test).then(|| (module, code.join("\n")))
    });
    modules.collect()
}

/// Adds the paths at the beginning of `text` to `paths`, each after `before`. `a::{b, c::d}` is two paths. Returns the rest.
fn read_paths<'a>(text: &'a str, before: &[String], paths: &mut Vec<Vec<String>>) -> &'a str {
    let mut text = text.trim_start();
    if text.starts_with('{') {
        while !text.starts_with('}') {
            let rest = read_paths(&text[1..], before, paths);
            text = &rest[rest.find([',', '}']).unwrap()..];
        }
        return &text[1..];
    }
    let end = text.find(|c: char| !c.is_alphanumeric() && !"_*".contains(c));
    let (name, rest) = text.split_at(end.unwrap_or(text.len()));
    let mut path = before.to_vec();
    match name {
        "" => return rest,
        "crate" => path.clear(),
        "super" => drop(path.pop()),
        "self" => {}
        _ => path.push(name.into()),
    }
    match rest.strip_prefix("::") {
        Some(rest) if !rest.starts_with('<') => return read_paths(rest, &path, paths),
        _ => paths.push(path),
    }
    rest
}

/// The names of `crate::server` that `code` in `module` uses. The whole module counts as `*`.
fn server_names(module: &[String], code: &str) -> BTreeSet<String> {
    let (code, mut paths) = (code.replace("(in crate::server)", ""), Vec::new());
    for (at, _) in code.match_indices("crate::").chain(code.match_indices("super::")) {
        if !code[..at].ends_with("::") && !code[..at].ends_with("(in ") {
            read_paths(&code[at..], module, &mut paths);
        }
    }
    paths.retain(|path| path.first().is_some_and(|first| first == "server"));
    paths.iter().map(|path| path.get(1).map_or("*", String::as_str).into()).collect()
}

/// The floor of `module`, and its group there.
fn floor_of(module: &str) -> Option<(usize, &'static str)> {
    let mut groups = FLOORS
        .iter()
        .enumerate()
        .flat_map(|(floor, it)| it.iter().map(move |group| (floor, *group)));
    groups.find(|(_, group)| group.split(' ').any(|name| name == module))
}

#[test]
fn every_form_of_an_import_is_seen() {
    let module = ["server", "core", "peers"].map(String::from);
    let code = "use crate::{domain::Room, server::{ring::{A, B as C}, ServerNode,}}; use super::Core;
                pub(in crate::server) fn f() { super::super::threads::g::<u8>() } use crate::server::{self};";
    let names = ["*", "ServerNode", "core", "ring", "threads"];
    assert!(server_names(&module, code).iter().eq(names), "{:?}", server_names(&module, code));
}

#[test]
fn no_part_of_the_server_imports_from_a_higher_floor() {
    let (top, files): (Vec<_>, Vec<_>) =
        server_code().into_iter().partition(|(it, _)| it.len() == 1);
    let mut exports = Vec::new();
    for export in top[0].1.split("pub use ").skip(1) {
        read_paths(export, &top[0].0, &mut exports);
    }
    let mut faults = Vec::new();
    for (module, code) in &files {
        let own = floor_of(&module[1]).unwrap_or_else(|| panic!("{} has no floor", module[1]));
        for name in server_names(module, code) {
            let export = exports.iter().find(|path| name != "*" && path.last() == Some(&name));
            let home = match export {
                Some(path) if path[0] != "server" => continue,
                Some(path) => &path[1],
                None => &name,
            };
            // A name without a floor is an old path, which may lead anywhere.
            if !floor_of(home).is_some_and(|other| other.0 < own.0 || other == own) {
                faults.push(format!("{} imports {name}", module.join("::")));
            }
        }
    }
    assert!(files.len() > 50 && faults.is_empty(), "{faults:#?}");
}

#[test]
fn the_oldest_supported_rust_is_the_one_that_is_tested() {
    let version = env!("CARGO_PKG_RUST_VERSION");
    let has =
        |file: &str, text: &str| fs::read_to_string(root().join(file)).unwrap().contains(text);
    assert!(has("rust-toolchain.toml", &format!("channel = \"{version}.")), "{version}");
    for folder in ["lab", "fuzz", "textbook", "course"] {
        let line = format!("rust-version = \"{version}\"");
        assert!(has(&format!("{folder}/Cargo.toml"), &line), "{folder} lacks {line}");
    }
}

/// The files of the program without tests: each one's path below `src/`, and its code without comments and re-exports.
fn program_code() -> Vec<(String, String)> {
    let src = root().join("src");
    let all = files(&src).into_iter().map(|path| {
        let text = fs::read_to_string(&path).unwrap();
        let mut lines = text.lines().take_while(|line| *line != "mod tests {");
        let mut code = Vec::new();
        while let Some(line) = lines.next() {
            if line.trim_start().starts_with("pub use ") {
                [line].into_iter().chain(&mut lines).find(|line| line.ends_with(';'));
            } else if !line.trim_start().starts_with("//") {
                code.push(line);
            }
        }
        (path.strip_prefix(&src).unwrap().display().to_string(), code.join("\n"))
    });
    all.filter(|(path, _)| !path.contains("test") && !path.contains("fuzzing")).collect()
}

fn words(code: &str) -> impl Iterator<Item = &str> {
    code.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty())
}

#[test]
fn no_file_is_named_after_a_release() {
    for (path, _) in program_code() {
        let is_by_release = |part: &str| part.starts_with("team") || part.starts_with("more");
        assert!(!path.split('/').any(is_by_release), "name {path} after its topic");
    }
}

/// The code that reads and applies old logs.
const REPLAY: [&str; 3] =
    ["server/chat_state/", "protocol/entry/change.rs", "protocol/entry/rules.rs"];

/// How often the replay names a version of the rules before 0.9. No new feature needs that, so the number may only fall.
const OLD_CONDITIONS: usize = 228;

#[test]
fn only_the_replay_asks_about_old_rules() {
    let is_old = |word: &&str| matches!(word.as_bytes(), [b'V', b'0', b'_', b'2'..=b'8']);
    let (mut in_state, mut faults) = (0, Vec::new());
    for (path, code) in program_code() {
        let lines = code.lines().filter(|line| !line.trim_start().starts_with("use "));
        // Sites have a second switch, which they turn on when all of them have linked: see `sites/protocol.rs`.
        let is_second_switch = |line: &str| {
            path == "server/replicated_log/sites/protocol.rs"
                || line.contains("sites.has_rules(V0_5)")
        };
        for line in lines {
            let count = words(line).filter(is_old).count();
            let names_release = (2..=8).any(|minor| line.contains(&format!("Release(0, {minor})")));
            if REPLAY.iter().any(|folder| path.starts_with(folder)) {
                in_state += count;
            } else if count > 0 && !is_second_switch(line)
                || names_release && path != "protocol/content/extras.rs"
            {
                faults.push(format!("{path}: {}", line.trim()));
            }
        }
    }
    assert!(faults.is_empty(), "a server only serves under the rules of 0.9 or later: {faults:#?}");
    assert_eq!(in_state, OLD_CONDITIONS);
}

#[test]
fn the_pipeline_names_no_feature() {
    for (module, code) in server_code() {
        if module.iter().any(|part| part == "pipeline") {
            let feature = words(&code)
                .find(|it| ["RecordType", "Request", "services", "search", "files"].contains(it));
            assert_eq!(feature, None, "{module:?}");
        }
    }
}

#[test]
fn only_the_appender_proposes_entries() {
    let proposes = |code: &str| code.contains(".propose(") || code.contains("::propose");
    let callers = program_code()
        .into_iter()
        .filter(|(path, code)| !path.contains("/consensus/") && proposes(code));
    let paths: Vec<_> = callers.map(|(path, _)| path).collect();
    assert_eq!(paths, ["server/replicated_log/appender.rs"]);
}

/// The files outside `src/protocol/` whose code has one of `pieces`, whatever its white space is.
fn outside_protocol_with(pieces: &[&str]) -> Vec<String> {
    let has_piece = |code: &str| {
        let code: String = code.split_whitespace().collect();
        pieces.iter().any(|piece| code.contains(piece))
    };
    let files = program_code()
        .into_iter()
        .filter(|(path, code)| !path.starts_with("protocol/") && has_piece(code));
    files.map(|(path, _)| path).collect::<BTreeSet<_>>().into_iter().collect()
}

#[test]
fn only_the_protocol_parses_a_content() {
    // The first format had types that no longer exist. A trace shows the harmless fields of any frame, also of an invalid one.
    assert_eq!(outside_protocol_with(&["content.parse"]), ["storage/first_format/sequencer.rs"]);
    assert_eq!(
        outside_protocol_with(&["content.object()"]),
        ["network/framing/waste.rs", "trace/words.rs"]
    );
}

#[test]
fn only_the_protocol_knows_the_tags_of_a_post() {
    let files = outside_protocol_with(&["+roundtable/", "TAGS{", "\\u{1}TAGS"]);
    assert_eq!(files, [""; 0]);
}
