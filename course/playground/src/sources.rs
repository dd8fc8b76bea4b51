//! Cuts the methods out of the cores' files. `rustfmt` has formatted these, so the indentation shows where one ends.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use crate::Result;

/// The first line of a file in `textbook/src` that has `anchor`, with the lines around it.
///
/// A handout shows these lines too, so they must not be part of a lab's solution.
pub(crate) fn excerpt(file: &str, anchor: &str, before: usize, after: usize) -> Result<Value> {
    let quoted = quote(&format!("textbook/src/{file}"), anchor, before, after)?;
    if quoted["solves"] == true {
        return Err(format!("The lines around `{anchor}` solve a lab.").into());
    }
    Ok(quoted)
}

/// The same for any lines of a file, by its path in the repository. The field `solves` says whether they belong to a lab.
pub(crate) fn quote(file: &str, anchor: &str, before: usize, after: usize) -> Result<Value> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(file);
    let text = fs::read_to_string(path).map_err(|error| format!("{file}: {error}"))?;
    let lines: Vec<_> = text.lines().collect();
    let marked = lines.iter().position(|line| line.contains(anchor));
    let marked = marked.ok_or(format!("{file} has no line with `{anchor}`."))?;
    let (first, last) =
        (marked.saturating_sub(before), marked.saturating_add(after).min(lines.len() - 1));
    let count = |mark, lines: &[&str]| lines.iter().filter(|line| line.contains(mark)).count();
    let solves = count("// LAB ", &lines[..=last]) > count("// END LAB", &lines[..first]);
    let shown = &lines[first..=last];
    let indents = shown.iter().filter_map(|line| line.find(|letter| letter != ' '));
    let indent = indents.min().unwrap_or_default();
    let shown: Value = shown.iter().map(|line| line.get(indent..).unwrap_or_default()).collect();
    Ok(
        json!({ "file": file, "first": first + 1, "marked": marked + 1, "lines": shown, "solves": solves }),
    )
}

/// The code of each method, by `FILE: NAME`. The methods of its file that it calls follow it.
pub(crate) fn of(files: &[(&str, &str)]) -> BTreeMap<String, String> {
    let mut sources = BTreeMap::new();
    for (file, text) in files {
        let methods = methods(text);
        for (name, code) in &methods {
            let mut parts = vec![code.as_str()];
            for (other, called) in &methods {
                if other != name && code.contains(&format!("self.{other}(")) {
                    parts.push(called);
                }
            }
            sources.insert(format!("{file}: {name}"), parts.join("\n\n"));
        }
    }
    sources
}

fn methods(text: &str) -> Vec<(&str, String)> {
    let (mut methods, mut lines) = (Vec::new(), Vec::new());
    for line in text.lines().take_while(|line| *line != "#[cfg(test)]") {
        match line.strip_prefix("    ") {
            Some(line) if line.contains("// LAB ") || line.ends_with("// END LAB") => {}
            Some(line) => lines.push(line),
            None if line.is_empty() => lines.push(line),
            None => lines.clear(),
        }
        if line == "    }" {
            let name = lines.iter().find_map(|line| line.split_once("fn ")?.1.split('(').next());
            methods.extend(name.map(|name| (name, lines.join("\n").trim().into())));
            lines.clear();
        }
    }
    methods
}

#[cfg(test)]
mod tests {
    #[test]
    fn an_excerpt_has_its_lines_but_never_a_solution() {
        let excerpt =
            |anchor, after| super::excerpt("server/failure_detector.rs", anchor, 0, after);
        let signature = excerpt("pub fn check_timeouts", 0).unwrap();
        assert!(signature["lines"][0].as_str().unwrap().starts_with("pub fn check_timeouts"));
        for (anchor, after, reason) in [
            ("pub fn check_timeouts", 1, "solve a lab"),
            ("cm.disconnect(id)", 0, "solve a lab"),
            ("paxos", 0, "has no line"),
        ] {
            assert!(excerpt(anchor, after).unwrap_err().to_string().contains(reason), "{anchor}");
        }
    }

    #[test]
    fn a_method_comes_with_its_comment_and_with_what_it_calls() {
        let text = "impl X {\n    /// A.\n    fn a() {\n        self.b();\n        // END LAB\n    }\n\n    fn b() {\n    }\n}\n";
        let sources = super::of(&[("x.rs", text)]);
        assert_eq!(sources["x.rs: a"], "/// A.\nfn a() {\n    self.b();\n}\n\nfn b() {\n}");
        assert_eq!(sources["x.rs: b"], "fn b() {\n}");
    }
}
