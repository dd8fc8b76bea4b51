//! A run as text: a column for each process, and a row for each step.

use std::collections::{BTreeMap, BTreeSet};

use super::{State, Step};

/// The most steps on the terminal, apart from notes.
const STEPS_SHOWN: usize = 30;
/// How many of them are kept for what happened while the grader waited in vain.
const LATER_STEPS: usize = 10;
const ENTRIES_SHOWN: usize = 8;
const COLUMN_WIDTH: usize = 7;

/// All notes, the steps around `cause` that bear on it, and the servers after that step.
pub(super) fn draw_cause(steps: &[Step], cause: usize) -> String {
    let matters = |index: &usize| {
        let step = &steps[*index];
        *index == cause || step.to.is_some() && !step.routine && !step.is_unrelated
    };
    let rows: Vec<_> = (0..steps.len()).filter(matters).collect();
    let end = rows.partition_point(|index| *index <= cause) + LATER_STEPS;
    let end = end.max(STEPS_SHOWN).min(rows.len());
    let rows = &rows[end.saturating_sub(STEPS_SHOWN)..end];
    let shown = (0..steps.len()).filter(|index| steps[*index].to.is_none() || rows.contains(index));
    let marked = steps
        .get(cause)
        .map(|step| Step { text: format!("{}   <== here", step.text), ..step.clone() });
    let shown =
        shown.map(|index| marked.as_ref().filter(|_| index == cause).unwrap_or(&steps[index]));
    let shown: Vec<_> = shown.collect();

    let mut parts = vec![draw(&shown)];
    if let hidden @ 1.. = steps.len() - shown.len() {
        parts.push(format!("({hidden} other messages are left out.)\n"));
    }
    let states: BTreeMap<_, _> =
        steps.iter().take(cause + 1).flat_map(|step| &step.states).collect();
    if let Some(step) = steps.get(cause) {
        parts.push(format!("\nThe servers at {:.2} seconds:\n", seconds(step)));
    }
    parts.extend(states.iter().map(|(id, state)| format!("  {id}: {}\n", describe(state))));
    parts.concat()
}

fn describe(state: &State) -> String {
    let log = state.log.as_ref().map(|log| {
        let cells = (state.skipped + 1..).zip(log).skip(log.len().saturating_sub(ENTRIES_SHOWN));
        let cells: Vec<_> =
            cells.map(|(index, it)| format!("{index}@{} {}", it.term, it.text)).collect();
        format!("log [{}]", cells.join(", "))
    });
    let facts = [
        Some(state.role.into()),
        state.term.map(|term| format!("term {term}")),
        state.commit.map(|commit| format!("commit {commit}")),
        log,
        state.fields.get("snapshot").map(|snapshot| format!("snapshot {snapshot}")),
        state.clock.as_ref().map(|clock| format!("clock {clock:?}").replace('"', "")),
        state.held.as_ref().map(|held| format!("holds back [{}]", held.join(", "))),
    ];
    facts.into_iter().flatten().collect::<Vec<_>>().join(", ").replace(char::is_control, " ")
}

fn seconds(step: &Step) -> f64 {
    step.time as f64 / 1000.0
}

pub(super) fn processes<'a>(steps: &[&'a Step]) -> Vec<&'a str> {
    let names = steps.iter().flat_map(|it| it.from.iter().chain(&it.to).chain(it.states.keys()));
    names.map(String::as_str).collect::<BTreeSet<_>>().into_iter().collect()
}

pub(super) fn draw(steps: &[&Step]) -> String {
    let names = processes(steps);
    let column = |name: &str| names.partition_point(|other| *other < name) * COLUMN_WIDTH;
    let heads: Vec<_> = names.iter().map(|name| format!("{name:<COLUMN_WIDTH$.6}")).collect();
    let mut rows = vec![format!("seconds  {}", heads.concat().trim_end())];
    for step in steps {
        let lifelines = format!("{:<COLUMN_WIDTH$}", '|').repeat(names.len());
        let mut row: Vec<char> = lifelines.trim_end().chars().collect();
        match (step.from.as_deref().map(column), step.to.as_deref().map(column)) {
            (Some(from), Some(to)) => {
                row[from.min(to)..from.max(to)].fill('-');
                row[from] = 'o';
                let head = if from < to { '>' } else { '<' };
                row[to] = if step.lost { 'x' } else { head };
            }
            (None, Some(at)) => row[at] = '*',
            (_, None) => row.fill('='),
        }
        rows.push(format!("{:>7.2}  {}  {}", seconds(step), String::from_iter(row), step.text));
    }
    rows.iter().map(|row| row.replace(char::is_control, " ") + "\n").collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn arrow(from: &str, to: &str, text: &str) -> Step {
        Step { from: Some(from.into()), to: Some(to.into()), text: text.into(), ..Step::default() }
    }

    #[test]
    fn the_diagram_shows_directions_losses_and_notes() {
        let note = Step { text: "cut".into(), ..Step::default() };
        let lost = Step { lost: true, ..arrow("n2", "n1", "B\x1b!") };
        let diagram = draw(&[&arrow("alice", "n2", "A"), &note, &lost]);
        let rows: Vec<_> = diagram.lines().map(|row| &row[9..]).collect();
        let expected = [
            "alice  n1     n2",
            "o------------->  A",
            "===============  cut",
            "|      x------o  B !",
        ];
        assert_eq!(rows, expected);
    }

    #[test]
    fn a_long_run_keeps_its_notes_and_what_bears_on_the_cause() {
        let mut steps: Vec<_> = (0..200).map(|n| arrow("n1", "n2", &format!("m{n}."))).collect();
        steps[0] = Step { text: "cut".into(), ..Step::default() };
        steps[50..100].iter_mut().for_each(|step| step.is_unrelated = true);
        let diagram = draw_cause(&steps, 100);
        assert!(
            ["cut", "m31.", "m100.", "m110.", "(169 other"].iter().all(|it| diagram.contains(it))
        );
        assert!(!["m30.", "m99.", "m111."].iter().any(|it| diagram.contains(it)));
    }
}
