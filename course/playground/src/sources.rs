//! Cuts the methods out of the cores' files. `rustfmt` has formatted these, so the indentation shows where one ends.

use std::collections::BTreeMap;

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
    fn a_method_comes_with_its_comment_and_with_what_it_calls() {
        let text = "impl X {\n    /// A.\n    fn a() {\n        self.b();\n        // END LAB\n    }\n\n    fn b() {\n    }\n}\n";
        let sources = super::of(&[("x.rs", text)]);
        assert_eq!(sources["x.rs: a"], "/// A.\nfn a() {\n    self.b();\n}\n\nfn b() {\n}");
        assert_eq!(sources["x.rs: b"], "fn b() {\n}");
    }
}
