//! Counts what a Raft sends for one fixed workload. The report shows the counts, and does not grade them.

use std::fmt;

use serde::Serialize;

use super::cores::Cores;
use super::schedule::{HEARTBEAT, TIMEOUT, settle};
use super::world::{Kind, Setup, World};
use crate::checks::safety::Verdict;

/// What `textbook-raft` sends. `test_grader.py` measures it again.
const OURS: Counts = Counts { messages: 282, bytes: 36_077 };
const POSTS: usize = 20;
const HEARTBEATS: usize = 30;

#[derive(Clone, Copy, Serialize)]
struct Counts {
    messages: usize,
    /// Of the messages' JSON, without spaces.
    bytes: usize,
}

#[derive(Clone, Copy, Serialize)]
pub(crate) struct Traffic {
    yours: Counts,
    ours: Counts,
}

/// `None` if the cores break a rule in the workload. Only the seeds decide the grade.
pub(super) fn measure(cores: &mut Cores) -> Option<Traffic> {
    // This seed has three servers.
    let mut world = World::new(Setup { stage: super::STAGE.number, seed: 1 }, cores);
    workload(&mut world).ok()?;
    let sizes = world.packets.iter().flat_map(|packet| serde_json::to_vec(&*packet.message));
    let bytes = sizes.map(|json| json.len()).sum();
    Some(Traffic { yours: Counts { messages: world.packets.len(), bytes }, ours: OURS })
}

/// n3 misses the second half of the posts, and then catches up with a new leader.
fn workload(world: &mut World) -> Verdict {
    let (post, mut next) = (Kind::Post { client: 0 }, 0);
    world.start()?;
    for (server, kinds, unreachable) in [
        (0, vec![TIMEOUT, HEARTBEAT], None),
        (0, [post, HEARTBEAT].repeat(POSTS / 2), None),
        (0, [post, HEARTBEAT].repeat(POSTS / 2), Some(2)),
        (1, vec![TIMEOUT], None),
        (1, vec![HEARTBEAT; HEARTBEATS], None),
    ] {
        for kind in kinds {
            world.act(server, kind)?;
            settle(world, &mut next, unreachable)?;
        }
    }
    Ok(())
}

impl fmt::Display for Traffic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "Traffic between three servers for {POSTS} posts, a new leader and a follower that lags (not graded):"
        )?;
        for (name, Counts { messages, bytes }) in
            [("your Raft", self.yours), ("our Raft", self.ours)]
        {
            write!(f, "\n  {name:<10}{messages:>6} messages{bytes:>9} bytes")?;
        }
        Ok(())
    }
}
