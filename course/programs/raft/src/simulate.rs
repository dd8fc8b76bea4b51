//! Connects your Raft to the simulator of stages 5 to 7. This file needs no change.

use std::io::{self, Write};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::message::{Body, Entry, Message, Snapshot};

/// A server without its threads, sockets, clock and files. `now` is the time since its start.
pub(crate) trait Core {
    fn tick(&mut self, now: Duration) -> Output;
    /// Handles a message of a peer or a client.
    fn receive(&mut self, now: Duration, message: Message) -> Output;
}

/// What a server knows when it starts, or restarts.
#[derive(Debug, Deserialize)]
pub(crate) struct Start {
    pub(crate) id: String,
    /// The other servers.
    pub(crate) peers: Vec<String>,
    /// For the random timeouts.
    pub(crate) seed: u64,
    pub(crate) saved: Saved,
    /// The value of `--keep`, in stage 7.
    pub(crate) keep: Option<usize>,
}

/// What survives a restart.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Saved {
    pub(crate) term: u64,
    pub(crate) voted_for: Option<String>,
    /// `None` before stage 7.
    pub(crate) snapshot: Option<Snapshot>,
    /// The entries after the snapshot, or else from index 1.
    pub(crate) log: Vec<Entry>,
}

#[derive(Debug, Default, Serialize)]
pub(crate) struct Output {
    /// Each message with the id of its recipient, which is a peer or a client.
    pub(crate) send: Vec<(String, Body)>,
    /// The whole state, if it has changed. It is saved before anything is sent.
    pub(crate) save: Option<Saved>,
    /// The commit index.
    pub(crate) commit: usize,
}

#[derive(Deserialize)]
#[serde(tag = "event", rename_all = "lowercase")]
enum Input {
    Start(Start),
    Tick { now: u64 },
    Message { now: u64, message: Message },
}

/// Answers each line of the standard input, until it ends.
pub(crate) fn run(start_core: fn(Start) -> Box<dyn Core>) -> io::Result<()> {
    let mut core = None;
    for line in io::stdin().lines() {
        let output = match (serde_json::from_str(&line?)?, &mut core) {
            (Input::Start(start), core) => {
                let commit = start.saved.snapshot.as_ref().map_or(0, |saved| saved.last_index);
                *core = Some(start_core(start));
                Output { commit, ..Output::default() }
            }
            (Input::Tick { now }, Some(core)) => core.tick(Duration::from_millis(now)),
            (Input::Message { now, message }, Some(core)) => {
                core.receive(Duration::from_millis(now), message)
            }
            (_, None) => return Err(io::Error::other("the first event must be start")),
        };
        writeln!(io::stdout(), "{}", serde_json::to_string(&output)?)?;
        io::stdout().flush()?;
    }
    Ok(())
}
