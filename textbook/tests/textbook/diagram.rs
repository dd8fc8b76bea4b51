//! Holds the sources against the class diagram, member by member.

use std::fs;
use std::path::{Path, PathBuf};

/// The members whose type differs from the diagram's. Each has the reason in its documentation.
const OTHER_TYPES: [(&str, &str); 5] = [
    ("host", "Option<String>"),
    ("leader_id", "Option<String>"),
    ("type", "NodeType"),
    ("Node", "String"),
    ("Node", "RingPosition"),
];

const PAGE: &str = include_str!("../../class-diagram.md");

fn diagram() -> String {
    let page = PAGE.replace('\r', "");
    page.split("```mermaid").nth(1).unwrap().split("```").next().unwrap().to_string()
}

/// Each class with the lines of its box.
fn classes() -> Vec<(String, Vec<String>)> {
    let class = |text: &str| {
        let (name, rest) = text.split_once(" {").unwrap();
        let lines = rest.split('}').next().unwrap().lines().map(str::trim);
        (name.to_string(), lines.filter(|line| !line.is_empty()).map(String::from).collect())
    };
    diagram().split(" class ").skip(1).map(class).collect()
}

/// `UDPHandler` is `udp_handler`, `resetTimer` is `reset_timer`, and `CLIENT_JOIN` is `client_join`.
fn snake_case(name: &str) -> String {
    let letters: Vec<char> = name.trim_start_matches('_').chars().collect();
    let is_lower = |i: usize| letters.get(i).is_some_and(char::is_ascii_lowercase);
    let begins_word = |i: usize| {
        i > 0 && !is_lower(i) && letters[i] != '_' && (is_lower(i - 1) || is_lower(i + 1))
    };
    let pieces = letters
        .iter()
        .enumerate()
        .map(|(i, c)| if begins_word(i) { format!("_{c}") } else { c.to_string() });
    pieces.collect::<String>().to_lowercase()
}

fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = folder.read_dir().unwrap().map(|entry| entry.unwrap().path());
    entries.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

/// Each file of the program with its lines, but without comments and tests.
fn program() -> Vec<(PathBuf, String)> {
    let files = files(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src")).into_iter();
    let code = |path: PathBuf| {
        let text = fs::read_to_string(&path).unwrap();
        let lines = text.lines().take_while(|line| *line != "#[cfg(test)]");
        (
            path,
            lines
                .filter(|line| !line.trim().starts_with("//"))
                .flat_map(|line| [line, "\n"])
                .collect(),
        )
    };
    files
        .filter(|path| path.extension().is_some_and(|e| e == "rs") && !path.ends_with("tests.rs"))
        .map(code)
        .collect()
}

/// The code of the file that is named after the class, and of the folder with that name.
fn source(class: &str) -> String {
    let name = snake_case(class);
    let is_its = |path: &Path| path.with_extension("").ends_with(&name);
    let files = program().into_iter().filter(|(path, _)| path.ancestors().take(2).any(is_its));
    let code: String = files.map(|(_, code)| code).collect();
    assert!(!code.is_empty(), "{class} has no file {name}.rs");
    code
}

/// The fields or the variants of a class, without attributes and commas.
fn definition(class: &str, keyword: &str) -> Vec<String> {
    let source = source(class);
    let (_, rest) = source.split_once(&format!("pub {keyword} {class} {{\n")).expect(class);
    let lines = rest.lines().take_while(|line| *line != "}").map(str::trim);
    lines.filter_map(|line| line.strip_suffix(',')).map(String::from).collect()
}

/// The Rust types that may stand for a type of the diagram.
fn rust_types(drawn: &str) -> Vec<String> {
    match drawn.trim_end_matches('~').split_once('~') {
        Some(("List", item)) => vec![format!("Vec<{item}>")],
        Some(("Map", pair)) => {
            let values = rust_types(pair.strip_prefix("String, ").unwrap());
            values.iter().map(|value| format!("BTreeMap<String, {value}>")).collect()
        }
        _ => match drawn {
            "int" => vec!["u16", "u32", "u64", "usize"],
            "Socket" => vec!["TcpStream", "UdpSocket"],
            "dict" => vec!["ServerInfo"],
            "Map" => vec!["BTreeMap<(NodeType, String), Instant>"],
            "TCPConnection" => vec!["Arc<TCPConnection>", "Option<Arc<TCPConnection>>"],
            same => vec![same],
        }
        .into_iter()
        .map(String::from)
        .collect(),
    }
}

fn check_field(class: &str, member: &str) {
    let (drawn, name) = member[1..].rsplit_once(' ').unwrap();
    let field = if name == "type" { "r#type".to_string() } else { snake_case(name) };
    let mut types = rust_types(drawn);
    types.extend(
        OTHER_TYPES.iter().filter(|(other, _)| *other == name).map(|(_, rust)| (*rust).to_string()),
    );
    let fields = definition(class, "struct");
    assert!(
        types.iter().any(|rust| fields.contains(&format!("pub {field}: {rust}"))),
        "{class} lacks {member}"
    );
    // To the compiler a field is used even if only serde reads it.
    assert!(
        program().iter().any(|(_, code)| code.contains(&format!(".{field}"))),
        "{class}.{field} is unused"
    );
}

fn check_method(class: &str, member: &str) {
    let name = member[1..].split('(').next().unwrap();
    let source = source(class);
    // A misspelling in the diagram is kept as an alias, by which the documentation finds the method.
    if source.contains(&format!("#[doc(alias = \"{name}\")]\n    pub fn ")) {
        return;
    }
    // A private method that another file of its class calls is `pub(super)`.
    let source = source.replace("pub(super) ", "");
    let start =
        format!("    {}fn {}", if member.starts_with('+') { "pub " } else { "" }, snake_case(name));
    let mut rests = source.lines().filter_map(|line| line.strip_prefix(&start));
    // The methods of a trait are as public as the trait.
    let (_, of_trait) =
        source.split_once(&format!("impl Transport for {class}")).unwrap_or_default();
    let is_there =
        rests.any(|rest| rest.starts_with(['(', '<'])) || of_trait.contains(&format!("fn {name}("));
    assert!(is_there, "{class} lacks {member}");
}

fn check_enumeration(class: &str, drawn: &[String]) {
    let variants = definition(class, "enum");
    let snake = |names: &[String]| names.iter().map(|name| snake_case(name)).collect::<Vec<_>>();
    assert_eq!(snake(&variants), snake(drawn), "the variants of {class}");
    for variant in variants.iter().map(|variant| format!("{class}::{variant}")) {
        assert!(program().iter().any(|(_, code)| code.contains(&variant)), "{variant} is unused");
    }
}

#[test]
fn each_class_has_a_file_with_all_its_members() {
    let classes = classes();
    assert_eq!(classes.len(), 14);
    for (class, members) in classes {
        if members[0] == "<<enumeration>>" {
            check_enumeration(&class, &members[1..]);
            continue;
        }
        for member in members {
            if member.contains('(') {
                check_method(&class, &member);
            } else {
                check_field(&class, &member);
            }
        }
    }
}

#[test]
fn the_page_shows_the_rust_of_each_member() {
    let without_layout = |code: &str| code.replace([' ', '\n', ','], "");
    for (class, members) in classes() {
        let (_, table) = PAGE.split_once(&format!("| **{class}** |")).expect(&class);
        let mut rows = table.lines().skip(1).take_while(|row| row.starts_with("| `"));
        for member in members.iter().filter(|member| *member != "<<enumeration>>") {
            let cells: Vec<_> = rows.next().expect(member).split('`').collect();
            let (drawn, rust) = (cells[1].trim_end_matches("()"), cells[3]);
            assert!(member.contains(drawn), "the table of {class} lacks {member}");
            let is_there = without_layout(&source(&class)).contains(&without_layout(rust));
            assert!(is_there, "{class} lacks {rust}");
        }
        assert_eq!(rows.next(), None, "the diagram's {class} has no such member");
    }
}

#[test]
fn each_relation_is_a_field_or_a_parameter() {
    let mut relations = 0;
    for line in diagram().lines() {
        match line.split_whitespace().collect::<Vec<_>>()[..] {
            [whole, "*--" | "o--", part] => {
                let has_part =
                    |field: &String| field.split([' ', '<', '>']).any(|word| word == part);
                assert!(definition(whole, "struct").iter().any(has_part), "{line}");
            }
            [user, "..>", used, ..] => {
                assert!(source(user).contains(&format!(": &mut {used}")), "{line}");
            }
            _ => continue,
        }
        relations += 1;
    }
    assert_eq!(relations, 17);
}

#[test]
fn the_textbook_needs_six_packages_and_no_particular_system() {
    let manifest = include_str!("../../Cargo.toml").split("[dependencies]").nth(1).unwrap();
    let lines = manifest.lines().take_while(|line| !line.starts_with('['));
    let packages: Vec<_> = lines.filter_map(|line| Some(line.split_once(" = ")?.0)).collect();
    assert_eq!(
        packages,
        ["crossbeam-channel", "env_logger", "log", "parking_lot", "serde", "serde_json"]
    );
    for (path, code) in program() {
        assert!(!code.contains("os::") && !code.contains("#[path"), "{}", path.display());
    }
}
