//! The unchanged cores of the small programs, on a simulated network. `course/book/playground.md` is the manual.
//!
//! ```text
//!       page/*.js ─▶ exports ─┬─▶ Playground ─▶ World ─▶ Node (one for each program) ─▶ its core
//!                    main.rs ─┘   commands      network and time     │
//!                                                             ▼
//!                                                          Monitor ─▶ the grader's checks
//! ```
//!
//! The program also records the story of the threads, from real servers: see `threads/`.

mod address;
#[path = "../../projects/src/checks/mod.rs"]
#[allow(
    dead_code,
    unused_imports,
    reason = "only the grader of processes and the simulator use some parts"
)]
mod checks;
mod cores;
mod exports;
mod programs;
mod rules;
#[cfg(test)]
mod tests;
mod world;

// The small Raft's files find each other through `crate::`.
use cores::consensus;
use cores::raft::{message, message_storage};
use rules::Removed;
use serde_json::{Value, json};
use textbook::domain::names;
use world::commands::number;
use world::{Result, World};

/// One run. Its commands alone determine it.
#[derive(Default)]
#[non_exhaustive]
pub struct Playground {
    world: Option<World>,
    /// The rule that the run's challenge is about.
    challenge: Option<Removed>,
    /// The nodes' states do not keep this, because a restart forgets the commit index.
    is_pizza_committed: Option<bool>,
}

impl Playground {
    /// Obeys one line. Returns the new steps as the replay page takes them, and the state of the network.
    pub fn run(&mut self, line: &str) -> Result<Value> {
        let words: Vec<_> = line.split_whitespace().collect();
        let (world, challenge) = match words[..] {
            ["pack", ..] => {
                return Ok(
                    json!({ "packed": address::pack(line.trim_start()["pack".len()..].trim())? }),
                );
            }
            ["unpack", ..] => {
                return Ok(json!({ "lines": address::unpack(&words[1..].join(" "))? }));
            }
            ["start", program, seed] => (programs::start(program, number(seed)?)?, None),
            ["start", name, seed, mode @ ("without" | "with"), "rule"] => {
                let rule = Removed::of_challenge(name)?;
                (programs::start_challenge(rule, mode == "without", number(seed)?)?, Some(rule))
            }
            _ => return self.obey(line, &words),
        };
        (self.challenge, self.is_pizza_committed) = (challenge, None);
        Ok(self.world.insert(world).report())
    }

    fn obey(&mut self, line: &str, words: &[&str]) -> Result<Value> {
        let world = self.world.as_mut().ok_or("Begin with `start PROGRAM SEED`.")?;
        let forbidden = self.challenge.map_or(&[][..], Removed::forbidden);
        if words.first().is_some_and(|verb| forbidden.contains(verb)) {
            return Err(
                "In this challenge all servers run, and all links work. Click a heartbeat.".into(),
            );
        }
        if let ["say", _, ref text @ ..] = words[..]
            && !text.is_empty()
        {
            names::check_text(&text.join(" ")).map_err(|error| format!("Not sent: {error}."))?;
        }
        let mut report = world.obey(line)?;
        if let Some(rule) = self.challenge {
            report["forbidden"] = json!(forbidden);
            self.is_pizza_committed =
                self.is_pizza_committed.or(rules::is_pizza_committed(&world.states));
            let is_late = rule.is_too_late(&world.states, self.is_pizza_committed);
            report["late"] = (report["solved"] == false && is_late).into();
        }
        Ok(report)
    }
}
