//! The network and the time around the nodes of one program. Each event becomes a step of the replay.
//!
//! The grader of the projects includes this folder, to play the stories on a student's Raft.

pub(crate) mod commands;
pub(crate) mod monitor;
pub(crate) mod node;
pub(crate) mod raft;

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::ops::RangeInclusive;

use fastrand::Rng;
use serde_json::{Value, json};

use monitor::{SharedMonitor, Violation};
use node::{Effect, Node, Packet, name};

/// The text of an error is for the user.
pub(crate) type Result<T> = std::result::Result<T, String>;

/// All times are milliseconds.
const TICK: u64 = 10;
const DELAY: RangeInclusive<u64> = 10..=40;
/// How long [`World::step`] waits for something to happen. It is longer than every timeout.
const QUIET: u64 = 4000;
/// A run takes no further command after this many steps, because the page keeps them all.
const STEPS_MAX: usize = 100_000;

/// A message on its way.
struct Flight {
    from: usize,
    packet: Packet,
    /// The index of the step in which it left.
    sent: usize,
    /// `None` while it is delayed.
    arrival: Option<u64>,
}

pub(crate) struct World {
    nodes: Vec<Box<dyn Node>>,
    down: BTreeSet<usize>,
    /// Both directions of each link that is cut.
    cut: BTreeSet<(usize, usize)>,
    /// By their numbers, which count up.
    flights: BTreeMap<u64, Flight>,
    last_flight: u64,
    now: u64,
    rng: Rng,
    /// The last state that a step has shown of each node.
    pub(crate) states: Vec<Value>,
    /// The same for its timer.
    timers: Vec<Value>,
    /// The steps since the last report.
    steps: Vec<Value>,
    step_count: usize,
    monitor: SharedMonitor,
    /// In a challenge: the property whose violation ends the run.
    pub(crate) goal: Option<&'static str>,
}

impl World {
    pub(crate) fn new(nodes: Vec<Box<dyn Node>>, rng: Rng, monitor: SharedMonitor) -> World {
        let states: Vec<_> = nodes.iter().map(|node| node.state()).collect();
        let all: Value = (0..).map(name).zip(states.clone()).collect();
        let timers: Vec<_> = nodes.iter().map(|node| json!(node.timer())).collect();
        let all_timers: Value = (0..).map(name).zip(timers.clone()).collect();
        let first =
            json!({ "time": 0, "text": "All nodes start", "states": all, "timers": all_timers });
        World {
            nodes,
            down: BTreeSet::new(),
            cut: BTreeSet::new(),
            flights: BTreeMap::new(),
            last_flight: 0,
            now: 0,
            rng,
            states,
            timers,
            steps: vec![first],
            step_count: 1,
            monitor,
            goal: None,
        }
    }

    pub(crate) fn report(&mut self) -> Value {
        let flights = self.flights.iter().map(|(id, flight)| {
            json!({ "id": id, "text": flight.label(), "held": flight.arrival.is_none() })
        });
        json!({
            "steps": mem::take(&mut self.steps),
            "time": self.now,
            "nodes": (0..self.nodes.len()).map(name).collect::<Value>(),
            "down": self.down.iter().copied().map(name).collect::<Value>(),
            "cut": self.cut_links(),
            "flights": flights.collect::<Value>(),
            "violation": self.violation(),
            "solved": self.is_solved(),
        })
    }

    /// The violation that was the goal, or else the first one, which is the cause of the others.
    pub(crate) fn violation(&self) -> Option<Violation> {
        let violations = &self.monitor.borrow().violations;
        let goal = violations.iter().find(|violation| Some(violation.property) == self.goal);
        goal.or(violations.first()).cloned()
    }

    fn is_solved(&self) -> bool {
        let violations = &self.monitor.borrow().violations;
        violations.iter().any(|violation| Some(violation.property) == self.goal)
    }

    fn cut_links(&self) -> Value {
        self.cut.iter().map(|&(a, b)| [a, b].map(name).join(" ")).collect()
    }

    pub(crate) fn check_open(&self) -> Result<()> {
        if self.is_solved() {
            return Err("The challenge is solved. Go back a step to try another move.".into());
        }
        if self.step_count >= STEPS_MAX {
            return Err(format!("A run ends after {STEPS_MAX} steps. Start a new one."));
        }
        Ok(())
    }

    pub(crate) fn index(&self, node: &str) -> Result<usize> {
        (0..self.nodes.len())
            .find(|id| name(*id) == node)
            .ok_or(format!("There is no node {node}."))
    }

    pub(crate) fn live(&self, node: &str) -> Result<usize> {
        let id = self.index(node)?;
        if self.down.contains(&id) { Err(format!("{node} is down.")) } else { Ok(id) }
    }

    /// The numbers of the messages between two nodes. `None` stands for any node.
    pub(crate) fn on_link(&self, from: Option<usize>, to: Option<usize>) -> Vec<u64> {
        let flights = self.flights.iter().filter(|(_, flight)| {
            from.is_none_or(|id| id == flight.from) && to.is_none_or(|id| id == flight.packet.to)
        });
        flights.map(|(id, _)| *id).collect()
    }

    pub(crate) fn say(&mut self, id: usize, text: &str) -> Result<()> {
        if text.is_empty() {
            return Err("Write a text first.".into());
        }
        let (target, own) = (self.nodes[id].redirect().unwrap_or(id), name(id));
        if self.down.contains(&target) {
            return Err(format!("{own} sends its client to {}, which is down.", name(target)));
        }
        let effect = self.nodes[target].say(text)?;
        let text = if target == id {
            format!("A client of {own} writes “{text}”")
        } else {
            format!(
                "{own} does not lead, and sends its client to {}. The client writes “{text}” there",
                name(target)
            )
        };
        self.apply(target, json!({ "text": text, "sort": "chat" }), effect);
        Ok(())
    }

    fn read(&mut self, id: usize) -> Result<()> {
        let effect = self.nodes[id].read()?;
        let text = format!("A client of {} asks for the latest chat", name(id));
        self.apply(id, json!({ "text": text, "sort": "chat" }), effect);
        Ok(())
    }

    /// The node's messages die with it, except for those that are delayed.
    pub(crate) fn kill(&mut self, id: usize) {
        self.down.insert(id);
        self.monitor.borrow_mut().set_leader(id, false);
        let lost =
            self.flights.extract_if(.., |_, flight| flight.from == id && flight.arrival.is_some());
        let ends: Value = lost.map(|(number, _)| number).collect();
        let step =
            json!({ "text": format!("{} is killed", name(id)), "sort": "error", "ends": ends });
        self.apply(id, step, Effect::default());
    }

    pub(crate) fn restart(&mut self, id: usize) {
        self.down.remove(&id);
        self.nodes[id].restart(self.now);
        self.apply(id, json!({ "text": format!("{} restarts", name(id)) }), Effect::default());
    }

    pub(crate) fn time_out(&mut self, id: usize) -> Result<()> {
        let effect = self.nodes[id].time_out(self.now)?;
        self.apply(
            id,
            json!({ "text": format!("{} times out", name(id)), "sort": "vote" }),
            effect,
        );
        Ok(())
    }

    pub(crate) fn set_link(&mut self, a: usize, b: usize, is_cut: bool) {
        let both = [(a, b), (b, a)];
        self.cut.retain(|link| !both.contains(link));
        if is_cut && a != b {
            self.cut.extend(both);
        }
        let verb = if is_cut { "cut" } else { "repaired" };
        let text = format!("The link {}–{} is {verb}", name(a), name(b));
        self.record(json!({ "text": text, "cut": self.cut_links() }));
    }

    /// Delays a message, or delivers or loses it at once.
    pub(crate) fn decide(&mut self, verb: &str, id: u64) -> Result<()> {
        let flight = self.flights.remove(&id).ok_or("That message is not on its way.")?;
        if verb == "hold" {
            self.record(
                json!({ "text": format!("The network delays {}", flight.label()), "holds": id }),
            );
            self.flights.insert(id, Flight { arrival: None, ..flight });
        } else {
            self.arrive(id, flight, verb == "lose");
        }
        Ok(())
    }

    /// Goes on until something happens that is no routine.
    pub(crate) fn step(&mut self) {
        let end = self.now + QUIET;
        while self.steps.iter().all(|step| step["routine"] == true) && self.advance(end) {}
    }

    pub(crate) fn wait(&mut self, millis: u64) {
        let end = self.now + millis;
        while self.advance(end) {}
    }

    /// Delivers a message that is due, or else lets a millisecond pass. Returns false at `end`, and at the goal.
    fn advance(&mut self, end: u64) -> bool {
        if self.is_solved() {
            return false;
        }
        let due = self.flights.extract_if(.., |_, flight| flight.arrival == Some(self.now)).next();
        if let Some((number, flight)) = due {
            self.arrive(number, flight, false);
        } else if self.now < end {
            self.now += 1;
            // The nodes take turns, so that one call makes at most one step.
            let id = (self.now % TICK) as usize;
            if id < self.nodes.len() && !self.down.contains(&id) {
                self.tick(id);
            }
        } else {
            return false;
        }
        true
    }

    fn reaches(&self, from: usize, to: usize) -> bool {
        !self.down.contains(&to) && !self.cut.contains(&(from, to))
    }

    fn tick(&mut self, id: usize) {
        let reachable: Vec<_> = (0..self.nodes.len()).filter(|to| self.reaches(id, *to)).collect();
        let effect = self.nodes[id].tick(self.now, &reachable);
        if !effect.sent.is_empty() || self.nodes[id].state() != self.states[id] {
            let text = format!("A timer of {} expires", name(id));
            self.apply(id, json!({ "text": text, "routine": true }), effect);
        }
    }

    fn arrive(&mut self, number: u64, Flight { from, packet, sent, .. }: Flight, is_lost: bool) {
        let Packet { to, text, sort, is_routine, body, .. } = packet;
        let mut step = json!({
            "from": name(from), "sent": sent, "text": text, "sort": sort, "routine": is_routine,
            "ends": [number],
        });
        let effect = if is_lost || !self.reaches(from, to) {
            step["lost"] = true.into();
            Effect::default()
        } else {
            self.nodes[to].receive(from, body, self.now)
        };
        self.apply(to, step, effect);
    }

    /// Records a step of the node `id`, and sends its messages. A step with consequences is no routine.
    fn apply(&mut self, id: usize, mut step: Value, Effect { source, sent }: Effect) {
        let mut state = self.nodes[id].state();
        if self.down.contains(&id) {
            state["role"] = "down".into();
        }
        if state != self.states[id] || sent.iter().any(|packet| !packet.is_routine) {
            step["routine"] = false.into();
        }
        if state != self.states[id] {
            step["states"][name(id)] = state.clone();
            self.states[id] = state;
        }
        let timer = json!(self.nodes[id].timer().filter(|_| !self.down.contains(&id)));
        if timer != self.timers[id] {
            step["timers"][name(id)] = timer.clone();
            self.timers[id] = timer;
        }
        (step["to"], step["source"]) = (name(id).into(), source.into());
        if !sent.is_empty() {
            step["sends"] = sent.into_iter().map(|packet| self.send(id, packet)).collect();
        }
        self.record(step);
    }

    /// Puts a message on its way, and returns what the lecture view draws of it.
    fn send(&mut self, from: usize, packet: Packet) -> Value {
        // Like TCP, a link keeps the order of its messages.
        let earlier = self.on_link(Some(from), Some(packet.to)).into_iter();
        let last = earlier.filter_map(|other| self.flights[&other].arrival).max();
        let arrival = last.max(Some(self.now + self.rng.u64(DELAY)));
        self.last_flight += 1;
        let drawn = json!({
            "id": self.last_flight, "from": name(from), "to": name(packet.to), "text": packet.text,
            "label": packet.label, "sort": packet.sort, "routine": packet.is_routine,
        });
        self.flights
            .insert(self.last_flight, Flight { from, packet, sent: self.step_count, arrival });
        drawn
    }

    fn record(&mut self, mut step: Value) {
        step["time"] = self.now.into();
        self.steps.push(step);
        self.step_count += 1;
    }
}

impl Flight {
    fn label(&self) -> String {
        format!("{} → {}: {}", name(self.from), name(self.packet.to), self.packet.text)
    }
}
