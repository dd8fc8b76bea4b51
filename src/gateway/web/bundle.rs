//! Joins the modules of the chat page into one script, because a browser spends some 4 ms on each file, even from its cache.
//!
//! Each module becomes a function that returns its exports, and runs when it is first imported. That is enough for the forms that
//! the page keeps to: an import has one line and renames nothing, an export is a constant, function or class, and there is no cycle.
//! Folders have no folders in them. The result is a classic script, because a browser stores that compiled in a service worker's cache.

const BEGINNING: &str = "\"use strict\";\nconst $made = {};\nconst $use = (path) => ($made[path] ??= $makers[path]());\nconst $makers = {\n";

/// The script that runs `start.js` of `modules`, which are file names with their texts.
pub(super) fn bundle<'a>(modules: impl Iterator<Item = (&'a str, &'a str)>) -> String {
    let makers =
        modules.map(|(name, text)| format!("\"{name}\"() {{\n{}}},\n", body_of(name, text)));
    [BEGINNING, &makers.collect::<String>(), "};\n$use(\"start.js\");\n"].concat()
}

/// The body of the function for the module `name` with this `text`.
fn body_of(name: &str, text: &str) -> String {
    let folder = &name[..name.find('/').map_or(0, |slash| slash + 1)];
    let (mut lines, mut exports) = (Vec::new(), Vec::new());
    for line in text.lines() {
        let import = line.strip_prefix("import ").and_then(|rest| rest.split_once(" from "));
        if let Some((names, path)) = import {
            let (names, path) = (names.trim_start_matches("* as "), path.trim_end_matches(';'));
            lines.push(format!("const {names} = $use({path});"));
            continue;
        }
        let declaration = line.strip_prefix("export ");
        exports.extend(declaration.and_then(name_in));
        lines.push(declaration.unwrap_or(line).replace("await import(", "await $use("));
    }
    format!("{}\nreturn {{ {} }};\n", lines.join("\n"), exports.join(", "))
        .replace("$use(\"./", &format!("$use(\"{folder}"))
        .replace("$use(\"../", "$use(\"")
}

/// The name that `declaration` declares.
fn name_in(declaration: &str) -> Option<&str> {
    declaration.trim_start_matches("async ").split([' ', '(']).nth(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn imports_become_calls_and_exports_are_returned() {
        let module = r#"import { a, b } from "./x.js";
import * as y from "../other/y.js";
export const $ = 1;
export async function f(z) { await import("./z.js") }
export class C {}"#;
        let body = r#"const { a, b } = $use("own/x.js");
const y = $use("other/y.js");
const $ = 1;
async function f(z) { await $use("own/z.js") }
class C {}
return { $, f, C };
"#;
        assert_eq!(body_of("own/m.js", module), body);
    }
}
