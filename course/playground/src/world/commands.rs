//! The lines of a story that act on the world.

use serde_json::Value;

use super::{Result, World};

/// The longest wait of one command, in milliseconds.
const WAIT_MAX: u64 = 60_000;

impl World {
    /// Obeys one line, and returns the report on it.
    pub(crate) fn obey(&mut self, line: &str) -> Result<Value> {
        let words: Vec<_> = line.split_whitespace().collect();
        self.check_open()?;
        match words[..] {
            [] | ["#" | "?" | "=", ..] => {}
            ["say", node, ref text @ ..] => self.say(self.live(node)?, &text.join(" "))?,
            ["kill", node] => self.kill(self.live(node)?),
            ["restart", node] => self.restart(self.index(node)?),
            ["timeout", node] => self.time_out(self.live(node)?)?,
            [verb @ ("cut" | "mend"), a, b] => {
                self.set_link(self.index(a)?, self.index(b)?, verb == "cut");
            }
            [verb @ ("deliver" | "hold" | "lose"), id] => self.decide(verb, number(id)?)?,
            // Unlike a message's number, its place on its link can be found in another run too.
            [verb @ ("deliver" | "hold" | "lose"), from, to, place] if place.starts_with('#') => {
                let waiting = self.on_link(Some(self.index(from)?), Some(self.index(to)?));
                let place = number(&place[1..])?;
                let found = (1..).zip(waiting).find(|(own, _)| *own == place);
                self.decide(verb, found.ok_or("That message is not on its way.")?.1)?;
            }
            [verb @ ("deliver" | "hold" | "lose"), ref path @ ..] if !path.is_empty() => {
                let index = |node: &&str| (*node != "all").then(|| self.index(node)).transpose();
                let path: Vec<_> = path.iter().map(index).collect::<Result<_>>()?;
                for link in path.windows(2) {
                    for id in self.on_link(link[0], link[1]) {
                        self.decide(verb, id)?;
                    }
                }
            }
            ["read", node] => self.read(self.live(node)?)?,
            ["keep", count] => match number(count)? {
                count @ 1..=32 => {
                    self.nodes.iter_mut().try_for_each(|node| node.keep(count as usize))?;
                }
                _ => return Err("A chat keeps 1 to 32 messages.".into()),
            },
            // The node whose timer will expire matters only to a student's Raft.
            ["step"] | ["step", _] => self.step(),
            ["wait", millis] | ["wait", millis, _] => match number(millis)? {
                millis @ ..=WAIT_MAX => self.wait(millis),
                _ => return Err(format!("The longest wait is {WAIT_MAX} ms.")),
            },
            _ => return Err(format!("`{line}` is no command.")),
        }
        Ok(self.report())
    }
}

pub(crate) fn number(word: &str) -> Result<u64> {
    word.parse().map_err(|_| format!("`{word}` is no whole number from 0 to {}.", u64::MAX))
}
