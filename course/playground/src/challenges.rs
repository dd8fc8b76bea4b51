//! The challenges as the page gets them. A file has a head of `FIELD: TEXT` lines, and then a story.
//!
//! The first part of that story is the position in which the learner begins. The other parts are a solution.

use serde_json::{Value, json};

use crate::{Result, sources};

macro_rules! files {
    ($($name:literal),+) => { [$(($name, include_str!(concat!("../challenges/", $name, ".txt")))),+] };
}

const FILES: [(&str, &str); 8] = files!(
    "hold-back",
    "short-timeout",
    "no-majority",
    "unsaved-vote",
    "any-log",
    "no-consistency-check",
    "old-terms",
    "unconfirmed-read"
);

/// The lines that keep a rule solve a lab or a project, so a handout's page is written without `has_code`.
pub(crate) fn all(has_code: bool) -> Result<Vec<Value>> {
    let challenge = |(name, file): (&str, &str)| {
        let file = file.replace("\r\n", "\n");
        let [head, text, solution] = file.splitn(3, "\n\n").collect::<Vec<_>>()[..] else {
            return Err(
                format!("The challenge {name} needs a head, a start and a solution.").into()
            );
        };
        let fields = || head.lines().filter_map(|line| line.split_once(": "));
        let hints: Vec<_> =
            fields().filter(|(field, _)| *field == "hint").map(|(_, hint)| hint).collect();
        let mut challenge =
            json!({ "name": name, "text": text, "solution": solution, "hints": hints });
        for (field, value) in fields() {
            match field {
                // A teacher who plants a mistake in these lines still gets a page.
                "code" if has_code => match code(value) {
                    Ok(lines) => challenge[field] = lines,
                    Err(error) => eprintln!("The challenge {name} shows no code: {error}"),
                },
                "code" | "hint" => {}
                _ => challenge[field] = value.into(),
            }
        }
        Ok(challenge)
    };
    FILES.into_iter().map(challenge).collect()
}

/// `place` is a path in the repository, the numbers of lines before and after the marked one, and a part of that line.
fn code(place: &str) -> Result<Value> {
    let [file, before, after, anchor] = place.splitn(4, ' ').collect::<Vec<_>>()[..] else {
        return Err(format!("`{place}` is not FILE BEFORE AFTER TEXT.").into());
    };
    sources::quote(file, anchor, before.parse()?, after.parse()?)
}

#[cfg(test)]
mod tests {
    use playground::Playground;

    use super::*;

    /// The report on the last line that could be obeyed, and whether all could.
    fn play(challenge: &Value, mode: &str, parts: &[&str]) -> (Value, bool) {
        let (mut playground, name) = (Playground::default(), challenge["name"].as_str().unwrap());
        let mut report = playground.run(&format!("start {name} 1 {mode} rule")).unwrap();
        let mut is_whole = true;
        for line in parts.iter().flat_map(|part| challenge[part].as_str().unwrap().lines()) {
            match playground.run(line) {
                Ok(next) => report = next,
                Err(_) => is_whole = false,
            }
        }
        (report, is_whole)
    }

    #[test]
    fn each_solution_reaches_its_goal_and_does_no_harm_with_the_rule() {
        for challenge in all(true).unwrap() {
            let name = &challenge["name"];
            let (start, is_whole) = play(&challenge, "without", &["text"]);
            assert!(is_whole && start["violation"].is_null(), "{name}: {}", start["violation"]);
            let (end, is_whole) = play(&challenge, "without", &["text", "solution"]);
            assert!(is_whole && end["solved"] == true, "{name}: {}", end["violation"]);
            let (repeated, _) = play(&challenge, "with", &["text", "solution"]);
            assert_eq!(repeated["violation"], Value::Null, "{name}");
            assert!(challenge["code"]["lines"].is_array() && challenge["hints"][2].is_string());
        }
    }

    #[test]
    fn a_missed_chance_is_named_and_no_move_of_a_solution_is_late() {
        for mut challenge in all(false).unwrap() {
            let (name, solution) = (challenge["name"].clone(), challenge["solution"].clone());
            let mut is_late = |moves: &str| {
                challenge["solution"] = moves.into();
                play(&challenge, "without", &["text", "solution"]).0["late"] == true
            };
            let solution = solution.as_str().unwrap();
            assert!(
                solution.match_indices('\n').all(|(end, _)| !is_late(&solution[..end])),
                "{name}"
            );
            let misses: &[&str] = match name.as_str().unwrap() {
                "unsaved-vote" => &["wait 1000"],
                "no-consistency-check" => &["restart n1\nwait 1000"],
                // In the second, n1 is down and still has "Pizza", but can never lead again.
                "old-terms" => &["timeout n1\nwait 1000", "kill n1\nrestart n3\nwait 5000"],
                _ => continue,
            };
            assert!(misses.iter().all(|miss| is_late(miss)), "{name}");
        }
    }

    #[test]
    fn waiting_solves_no_challenge() {
        for mut challenge in all(false).unwrap() {
            challenge["solution"] = "wait 10000".into();
            let (end, _) = play(&challenge, "without", &["text", "solution"]);
            assert_eq!(end["solved"], false, "{}", challenge["name"]);
        }
    }
}
