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
    let (mut result, mut open, mut regions) = (String::new(), None, 0);
    for (number, line) in (1..).zip(source.split_inclusive('\n')) {
        let comment = line.trim_start();
        if let Some(marker) = comment.strip_prefix("// LAB ") {
            let name = marker.split(':').next().unwrap_or_default();
            if open.replace(name).is_some() {
                return Err(format!("line {number}: LAB inside another LAB").into());
            }
            result += line;
            if name == lab {
                result.extend([&line[..line.len() - comment.len()], "todo!()\n"]);
                regions += 1;
            }
        } else if comment.trim_end() == "// END LAB" {
            open.take().ok_or_else(|| format!("line {number}: END LAB without LAB"))?;
            result += line;
        } else if open != Some(lab) {
            result += line;
        }
    }
    match (open, regions) {
        (Some(name), _) => Err(format!("LAB {name} has no END LAB").into()),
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
