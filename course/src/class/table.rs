//! The grades as CSV: a row for each student, and three columns for each task.

use std::iter;

use super::{Student, Task};

pub(super) const FILE: &str = "grades.csv";

const MONTHS: &str =
    "january february march april may june july august september october november december";

/// Without the byte order mark, Excel reads UTF-8 as a local code page, and garbles accents.
pub(super) fn write(tasks: &[Task], students: &[Student]) -> String {
    let heads = tasks.iter().flat_map(|task| {
        ["", " stages passed", " problem"].map(|end| cell(&format!("{}{end}", task.name)))
    });
    let rows = students.iter().map(|student| {
        let cells = tasks.iter().flat_map(|task| match student.grades.get(task.name) {
            Some(grade) => {
                [cell(grade.outcome.words()), grade.stages_passed.to_string(), cell(&grade.problem)]
            }
            None => [cell("not yet graded"), String::new(), String::new()],
        });
        row(&student.shown_name(), cells)
    });
    ["\u{feff}".into(), row("student", heads)].into_iter().chain(rows).collect()
}

fn row(first: &str, others: impl Iterator<Item = String>) -> String {
    iter::once(cell(first)).chain(others).collect::<Vec<_>>().join(",") + "\r\n"
}

/// Quotation marks do not keep a spreadsheet from computing a cell. An apostrophe before it does.
fn cell(text: &str) -> String {
    let guard = if could_be_a_value(text) { "'" } else { "" };
    format!("\"{guard}{}\"", text.replace(char::is_control, " ").replace('"', "\"\""))
}

/// Whether a spreadsheet might take `text` for a formula, a number, a truth value or a date.
fn could_be_a_value(text: &str) -> bool {
    let text = text.to_lowercase();
    let (word, rest) = text.split_at(text.find(|c: char| !c.is_alphabetic()).unwrap_or(text.len()));
    let is_month = word.len() >= 3 && MONTHS.split(' ').any(|month| month.starts_with(word));
    let is_date = is_month && !rest.is_empty() && !rest.contains(char::is_alphabetic);
    word.is_empty() && !text.is_empty() || is_date || ["true", "false"].contains(&text.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_stays_text() {
        for name in ["Zoë O'Brien", "李雷", "s1234567", "May", "Jan de Vries", "a,b;c", ""] {
            assert_eq!(cell(name), format!("\"{name}\""));
        }
        for name in ["=1+1", "+1", "-a", "@a", " =a", "＝a", "007", "1e5", "TRUE", "Jan 2", "sept2"]
        {
            assert_eq!(cell(name), format!("\"'{name}\""));
        }
        assert_eq!(cell("a \"b\"\r\n=c"), "\"a \"\"b\"\"  =c\"");
    }
}
