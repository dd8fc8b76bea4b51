//! The comments that mark a lab's solution in the real sources.
//!
//! ```text
//! fn merge(…) {                          fn merge(…) {
//!     // LAB vector-clock: The hint.         // LAB vector-clock: The hint.
//!     the solution                   ──▶     todo!()
//!     // END LAB                             // END LAB
//! }                                      }
//! ```

use crate::Result;

/// `source` with `todo!()` in place of each region of `lab`. It is an error if there is none.
pub(crate) fn cut(source: &str, lab: &str) -> Result<String> {
    rewrite(source, lab, |_, indent| format!("{indent}todo!()\n"))
}

/// The code in each region of `lab`.
pub(crate) fn regions(source: &str, lab: &str) -> Result<Vec<String>> {
    let mut regions = Vec::new();
    rewrite(source, lab, |code, _| {
        regions.push(code);
        String::new()
    })?;
    Ok(regions)
}

/// Replaces each region of `lab` by what `change` makes of its code and its indentation.
pub(crate) fn rewrite(
    source: &str,
    lab: &str,
    mut change: impl FnMut(String, &str) -> String,
) -> Result<String> {
    let (mut result, mut open, mut regions) = (String::new(), None, 0);
    for (number, line) in (1..).zip(source.split_inclusive('\n')) {
        let comment = line.trim_start();
        if let Some(marker) = comment.strip_prefix("// LAB ") {
            let name = marker.split(':').next().unwrap_or_default();
            if open.replace((name, result.len() + line.len())).is_some() {
                return Err(format!("line {number}: LAB inside another LAB").into());
            }
        } else if comment.trim_end() == "// END LAB" {
            let (name, start) =
                open.take().ok_or_else(|| format!("line {number}: END LAB without LAB"))?;
            if name == lab {
                let code = result.split_off(start);
                result += &change(code, &line[..line.len() - comment.len()]);
                regions += 1;
            }
        }
        result += line;
    }
    match (open, regions) {
        (Some((name, _)), _) => Err(format!("LAB {name} has no END LAB").into()),
        (None, 0) => Err(format!("there is no marker `// LAB {lab}: …`").into()),
        (None, _) => Ok(result),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_regions_of_the_lab_are_cut() {
        let source = "a\n  // LAB x: Do.\n  b\n  // END LAB\n// LAB xy: Do.\nc\n// END LAB\n";
        assert_eq!(cut(source, "x").unwrap(), source.replace("  b\n", "  todo!()\n"));
    }

    #[test]
    fn markers_that_do_not_pair_up_are_an_error() {
        for source in ["", "// LAB x:\n", "// END LAB\n", "// LAB x:\n// LAB x:\n// END LAB\n"] {
            assert!(cut(source, "x").is_err(), "{source}");
        }
    }
}
