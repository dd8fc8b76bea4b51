//! Plays the playground's Raft stories on the student's cores, and writes them as the lecture view.
//!
//! It gives no grade. It says where a run differs from the captions, and names the first rule that it breaks.

mod claims;
#[path = "../../../../playground/src/lecture.rs"]
mod lecture;
mod server;
#[path = "../../../../playground/src/world/mod.rs"]
#[allow(dead_code, reason = "only the playground's other programs use some parts")]
mod world;

use std::cell::RefCell;
use std::fs;
use std::path::Path;
use std::rc::Rc;

use claims::Picture;
use serde_json::{Value, json};
use server::{Server, Shared};
use world::World;
use world::monitor::{Monitor, Violation};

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
            Ok(()) if !recording.differing.is_empty() => {
                println!("{name}: differs from the captions of steps {:?}", recording.differing);
            }
            Ok(()) if recording.violation.is_some() => println!("{name}: breaks a rule"),
            Ok(()) => println!("{name}: as the captions say"),
            Err(error) => {
                println!("{name}: ends after {} steps. {error}", recording.parts.len());
                is_whole = false;
            }
        }
        recording.violation.iter().for_each(|sentence| println!("  {sentence}"));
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
    picture: Picture,
    /// The numbers of the parts with a claim that does not hold.
    differing: Vec<usize>,
    /// Names the first broken rule, and its part.
    violation: Option<String>,
}

fn new_world(shared: &Rc<RefCell<Shared>>) -> World {
    let monitor = Monitor::shared(world::raft::NODES);
    let server = |id| Box::new(Server::new(id, Rc::clone(shared), Rc::clone(&monitor))) as _;
    let servers = (0..world::raft::NODES).map(server).collect();
    World::new(servers, fastrand::Rng::with_seed(1), monitor)
}

impl Recording {
    fn new(cores: Cores) -> Recording {
        let shared = Rc::new(RefCell::new(Shared { cores, failure: None }));
        let (world, (parts, reports, picture, differing)) =
            (new_world(&shared), Default::default());
        let mut recording =
            Recording { shared, world, parts, reports, picture, differing, violation: None };
        let report = recording.world.report();
        recording.note(report);
        recording
    }

    fn note(&mut self, report: Value) {
        self.picture.follow(&report);
        self.reports.push(report);
    }

    fn play(&mut self, part: &str) -> Outcome {
        self.picture.begin_caption();
        for line in part.lines() {
            let report = match line.split(' ').collect::<Vec<_>>()[..] {
                // The seed of a story chooses the timeouts of the small Raft only.
                ["start", ..] => {
                    self.world = new_world(&self.shared);
                    Ok(self.world.report())
                }
                ["step", node] | ["wait", _, node] => self.world.obey(&format!("timeout {node}")),
                _ => self.world.obey(line),
            };
            self.shared.borrow_mut().failure.take().map_or(Ok(()), Err)?;
            self.note(report?);
        }
        self.parts.push(part.into());
        if let Some(Violation { property, rule, text }) = self.world.violation() {
            let step = self.parts.len();
            self.violation.get_or_insert(format!(
                "Step {step} breaks {rule} of PROTOCOL.md ({property}). {text}"
            ));
        }
        let mut claims = part.lines().filter_map(|line| line.strip_prefix("= "));
        if let Some(difference) = claims.find_map(|claim| self.picture.contradiction(claim))
            && let Some(report) = self.reports.last_mut()
        {
            self.differing.push(self.parts.len());
            report["difference"] = difference.into();
        }
        Ok(())
    }
}
