//! What the world needs of a node, and what a node gives back.

use std::any::Any;

use serde::Serialize;
use serde_json::{Value, json};

use super::Result;

/// How many of a log's last entries a state shows.
const ENTRIES_SHOWN: usize = 16;

/// A node of any program. Nodes are numbered from 0, and times are milliseconds.
pub(crate) trait Node {
    /// `reachable` are the running nodes to which this one has a link, itself included.
    fn tick(&mut self, now: u64, reachable: &[usize]) -> Effect;

    fn receive(&mut self, from: usize, body: Box<dyn Any>, now: u64) -> Effect;

    /// A client of this node writes.
    fn say(&mut self, _text: &str) -> Result<Effect> {
        Err("This program has no chat.".into())
    }

    /// The node to which this one sends a client that wants to write.
    fn redirect(&self) -> Option<usize> {
        None
    }

    /// A client of this node asks for the latest chat.
    fn read(&mut self) -> Result<Effect> {
        Err("This program has no linearizable reads.".into())
    }

    /// From now on it keeps this many messages, and takes snapshots.
    fn keep(&mut self, _count: usize) -> Result<()> {
        Err("This program has no snapshots.".into())
    }

    /// Its election timer expires early.
    fn time_out(&mut self, _now: u64) -> Result<Effect> {
        Err("This program has no election timer.".into())
    }

    /// Forgets all that the real program does not keep on disk.
    fn restart(&mut self, now: u64);

    /// A `State` of the replay page.
    fn state(&self) -> Value;

    /// The timer that the lecture view draws around the node.
    fn timer(&self) -> Option<Timer> {
        None
    }
}

#[derive(Serialize)]
pub(crate) struct Timer {
    pub(crate) due: u64,
    /// The duration that a full circle stands for.
    pub(crate) span: u64,
}

/// What a node has done in one step.
#[derive(Default)]
pub(crate) struct Effect {
    /// The function that handled it, as `FILE: NAME`.
    pub(crate) source: &'static str,
    pub(crate) sent: Vec<Packet>,
}

pub(crate) struct Packet {
    pub(crate) to: usize,
    pub(crate) text: String,
    /// One or two short lines, for the lecture view.
    pub(crate) label: String,
    /// A colour of the replay page.
    pub(crate) sort: &'static str,
    /// Whether it is only a regular repeat, such as a heartbeat.
    pub(crate) is_routine: bool,
    /// The message, in its program's own type.
    pub(crate) body: Box<dyn Any>,
}

pub(crate) fn name(id: usize) -> String {
    format!("n{}", id + 1)
}

pub(crate) fn id_of(name: &str) -> usize {
    name[1..].parse::<usize>().expect("it is the name of a node") - 1
}

pub(crate) fn open<M: 'static>(body: Box<dyn Any>) -> M {
    *body.downcast().expect("all nodes of a run have one type of message")
}

/// `state` with the end of a log, whose entries are each a term and a text.
pub(crate) fn with_log<'a>(
    mut state: Value,
    log: impl Iterator<Item = (Option<u64>, &'a str)>,
) -> Value {
    let log: Vec<_> = log.collect();
    let skipped = log.len().saturating_sub(ENTRIES_SHOWN);
    let shown = log[skipped..].iter().map(|(term, text)| json!({ "term": term, "text": text }));
    (state["log"], state["skipped"]) = (shown.collect(), skipped.into());
    state
}
