//! Plays the playground's Raft stories on the student's cores, and writes them as the lecture view.
//!
//! It judges nothing. But the captions describe the small Raft, so it says where a run differs from them.

#[path = "../../../../playground/src/lecture.rs"]
mod lecture;
mod server;
#[path = "../../../../playground/src/world/mod.rs"]
#[allow(dead_code, reason = "only the playground's other programs use some parts")]
mod world;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::rc::Rc;

use serde_json::{Value, json};
use server::{Server, Shared};
use world::World;

use super::simulation::cores::Cores;
use crate::harness::Outcome;
use crate::replay::page;

const LEGEND: &str =
    "Your Raft. The story decides whose timer expires. Filled entries are committed.";

/// Prints a line for each story. Returns whether the program has played all of them to their end.
pub(crate) fn write(program: &[String], runs: &Path) -> Outcome<bool> {
    let (mut stories, mut is_whole) = (Vec::new(), true);
    for mut story in lecture::stories().into_iter().filter(|story| story["program"] == "raft") {
        let name = story["name"].as_str().unwrap_or_default().to_string();
        let folder = runs.join("watch").join(&name);
        let cores = fs::create_dir_all(&folder).and_then(|()| Cores::start(program, &folder));
        let cores = cores.map_err(|error| format!("cannot prepare a run: {error}"))?;
        let mut recording = Recording::new(cores);
        let mut parts = story["text"].as_str().unwrap_or_default().trim().split("\n\n");
        match parts.try_for_each(|part| recording.play(part)) {
            Err(error) => {
                println!("{name}: ends after {} steps. {error}", recording.parts.len());
                is_whole = false;
            }
            Ok(()) if recording.differing.is_empty() => println!("{name}: as the captions say"),
            Ok(()) => {
                println!("{name}: differs from the captions of steps {:?}", recording.differing);
            }
        }
        if recording.parts.is_empty() && stories.is_empty() {
            return Ok(false);
        }
        (story["text"], story["legend"]) = (recording.parts.join("\n\n").into(), LEGEND.into());
        story["recording"] = recording.reports.into();
        stories.extend((!recording.parts.is_empty()).then_some(story));
    }
    let (data, file) = (json!({ "programs": [], "stories": stories }), runs.join("watch.html"));
    let script = lecture::SCRIPTS.concat();
    let html = page::html(&data.to_string(), lecture::STYLE, lecture::MARKUP, &script);
    fs::write(&file, html).map_err(|error| format!("{}: {error}", file.display()))?;
    println!("Open {} in a browser.", file.display());
    Ok(is_whole)
}

struct Recording {
    shared: Rc<RefCell<Shared>>,
    world: World,
    /// The parts that were played, and a report for the start and for each of their lines.
    parts: Vec<String>,
    reports: Vec<Value>,
    /// The latest state of each server.
    states: BTreeMap<String, Value>,
    /// The numbers of the parts with a claim that does not hold.
    differing: Vec<usize>,
}

fn new_world(shared: &Rc<RefCell<Shared>>) -> World {
    let servers =
        (0..world::raft::NODES).map(|id| Box::new(Server::new(id, Rc::clone(shared))) as _);
    World::new(servers.collect(), fastrand::Rng::with_seed(1))
}

impl Recording {
    fn new(cores: Cores) -> Recording {
        let shared = Rc::new(RefCell::new(Shared { cores, failure: None }));
        let (world, (parts, reports, states, differing)) = (new_world(&shared), Default::default());
        let mut recording = Recording { shared, world, parts, reports, states, differing };
        let report = recording.world.report();
        recording.note(report);
        recording
    }

    fn note(&mut self, report: Value) {
        for step in report["steps"].as_array().into_iter().flatten() {
            self.states.extend(step["states"].as_object().cloned().unwrap_or_default());
        }
        self.reports.push(report);
    }

    fn play(&mut self, part: &str) -> Outcome {
        for line in part.lines() {
            let report = match line.split_once(' ') {
                // The seed of a story chooses the timeouts of the small Raft only.
                Some(("start", _)) => {
                    self.world = new_world(&self.shared);
                    self.world.report()
                }
                Some(("step", node)) => self.world.obey(&format!("timeout {node}"))?,
                _ => self.world.obey(line)?,
            };
            self.shared.borrow_mut().failure.take().map_or(Ok(()), Err)?;
            self.note(report);
        }
        let mut claims = part.lines().filter_map(|line| line.strip_prefix("= "));
        let mut part = part.to_string();
        if let Some(claim) = claims.find(|claim| contradicts(&self.states, claim)) {
            self.differing.push(self.parts.len() + 1);
            part = part.replacen("# ", &format!("# (Yours differs from “{claim}”.) "), 1);
        }
        self.parts.push(part);
        Ok(())
    }
}

/// Whether the states contradict a story's claim. They say nothing of timers, messages and counts.
fn contradicts(states: &BTreeMap<String, Value>, claim: &str) -> bool {
    let Some((part, text)) = claim.split_once(": ") else { return false };
    let Some(state) = states.get(part.trim_end_matches(" log")) else { return false };
    let number = |field: &str| state[field].as_u64().unwrap_or(0);
    let shown = if part.ends_with(" log") {
        let entries = (number("skipped") + 1..).zip(state["log"].as_array().into_iter().flatten());
        let entries = entries.map(|(index, entry)| {
            let prefix = if index <= number("commit") { "" } else { "un" };
            format!("{index} {} {prefix}committed", entry["text"].as_str().unwrap_or_default())
        });
        format!("{} snap committed {}", number("snapshot"), entries.collect::<Vec<_>>().join(" "))
    } else {
        format!("{} term {} {}", state["role"], number("term"), state["notes"])
    };
    let is_unknown = ["timer", "votes", "match index"].iter().any(|word| text.contains(word));
    let wanted = text.trim_start_matches("no ").trim_start_matches("★ ");
    !is_unknown && shown.contains(wanted) == text.starts_with("no ")
}
