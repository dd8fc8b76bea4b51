//! The unchanged cores of the small programs, on a simulated network. `docs/learn/playground.md` is the manual.
//!
//! ```text
//!       page/*.js ─▶ exports ─┬─▶ Playground ─▶ World ─▶ Node (one for each program) ─▶ its core
//!                    main.rs ─┘   commands      network and time
//! ```
//!
//! The program also records the story of the threads, from real servers: see `threads/`.

mod cores;
mod exports;
mod programs;
#[cfg(test)]
mod tests;
mod world;

// The small Raft's files find each other through `crate::`.
use cores::consensus;
use cores::raft::{message, message_storage};
use serde_json::Value;
use textbook::domain::names;
use world::commands::number;
use world::{Result, World};

/// One run. Its commands alone determine it.
#[derive(Default)]
#[non_exhaustive]
pub struct Playground {
    world: Option<World>,
}

impl Playground {
    /// Obeys one line. Returns the new steps as the replay page takes them, and the state of the network.
    pub fn run(&mut self, line: &str) -> Result<Value> {
        let words: Vec<_> = line.split_whitespace().collect();
        if let ["start", program, seed] = words[..] {
            let mut rng = fastrand::Rng::with_seed(number(seed)?);
            let nodes = programs::nodes(program, &mut rng)?;
            return Ok(self.world.insert(World::new(nodes, rng)).report());
        }
        let world = self.world.as_mut().ok_or("Begin with `start PROGRAM SEED`.")?;
        if let ["say", _, ref text @ ..] = words[..]
            && !text.is_empty()
        {
            names::check_text(&text.join(" ")).map_err(|error| format!("Not sent: {error}."))?;
        }
        world.obey(line)
    }
}
