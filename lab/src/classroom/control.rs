//! The actions of the buttons, and the votes of the class.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::{Value, json};

use super::people::Cue;
use crate::local_cluster::{LocalCluster, ServerProcess};
use crate::torture::proxies::{Fronts, Healing};

/// The delay that a slow network adds to each piece of data.
const DELAY: Duration = Duration::from_millis(250);
/// The delay of a single slow link. It is shorter than the timeouts of the servers.
const LAG: Duration = Duration::from_millis(800);
/// How far the clock of a server is ahead, if it was started so, in milliseconds.
const AHEAD_MS: &str = "3600000";
/// The maximum number of voters.
const VOTERS_MAX: usize = 2000;
/// The maximum length of the random id with which a browser votes, in bytes.
const BALLOT_BYTES_MAX: usize = 40;

/// The cluster of a lesson.
#[derive(Debug)]
pub struct Lesson {
    design: String,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    cluster: LocalCluster,
    fronts: Fronts,
    asleep: BTreeSet<usize>,
    /// The servers whose clocks are ahead.
    ahead: BTreeSet<usize>,
    /// The cut links, lower index first.
    cuts: BTreeSet<(usize, usize)>,
    /// The slow links, lower index first.
    lags: BTreeSet<(usize, usize)>,
    is_slow: bool,
    /// Whether the users have stopped talking.
    is_quiet: bool,
    /// The servers that were isolated since the users last looked.
    isolated: Vec<usize>,
    /// The server that each browser votes for, by the browser's id.
    votes: BTreeMap<String, usize>,
}

impl Lesson {
    /// A lesson with a running cluster behind `fronts`.
    pub fn new(cluster: LocalCluster, fronts: Fronts, design: &str) -> Self {
        let state = State {
            cluster,
            fronts,
            asleep: BTreeSet::new(),
            ahead: BTreeSet::new(),
            cuts: BTreeSet::new(),
            lags: BTreeSet::new(),
            is_slow: false,
            is_quiet: false,
            isolated: Vec::new(),
            votes: BTreeMap::new(),
        };
        Self { design: design.into(), state: Mutex::new(state) }
    }

    /// The addresses of the servers.
    pub fn addresses(&self) -> Vec<SocketAddr> {
        self.state.lock().cluster.servers().iter().map(ServerProcess::address).collect()
    }

    /// The addresses that the servers advertise: those of their proxies.
    pub(super) fn fronts(&self) -> Vec<SocketAddr> {
        self.state.lock().fronts.addresses().to_vec()
    }

    /// Whether the server at `place` runs and is not paused.
    pub(super) fn is_awake(&self, place: usize) -> bool {
        let state = self.state.lock();
        state.cluster.servers()[place].is_running() && !state.asleep.contains(&place)
    }

    /// What the users should do now.
    pub(super) fn take_cue(&self) -> Cue {
        let mut state = self.state.lock();
        let isolated = std::mem::take(&mut state.isolated);
        Cue { is_quiet: state.is_quiet, slow_link: state.lags.first().copied(), isolated }
    }

    /// The list of servers, in the same format as `/cluster/servers` of a server.
    pub fn servers(&self) -> Value {
        let state = self.state.lock();
        let servers = state.cluster.servers().iter();
        let servers =
            servers.map(|server| json!({ "id": server.id(), "address": server.address() }));
        json!({
            "node": null,
            "cluster": "classroom",
            "design": self.design,
            "servers": servers.collect::<Vec<_>>(),
        })
    }

    /// The current faults, and the number of votes for each server.
    pub fn state(&self) -> Value {
        self.state.lock().to_json()
    }

    /// Executes the action of a button, such as `kill/n1`, `cut/n1/n2` or `slow`. `None` if there is no such button.
    pub fn press(&self, words: &[&str]) -> Option<io::Result<()>> {
        let mut state = self.state.lock();
        let place = |word: &str| state.cluster.servers().iter().position(|it| it.id() == word);
        let places: Vec<usize> =
            words[1..].iter().map(|word| place(word)).collect::<Option<_>>()?;
        Some(match (words[0], &places[..]) {
            ("kill", [place]) => state.kill(*place),
            ("start", [place]) => state.start(*place, false),
            ("ahead", [place]) => state.start(*place, true),
            ("pause", [place]) => {
                state.cluster.servers()[*place].put_to_sleep();
                state.asleep.insert(*place);
                Ok(())
            }
            ("wake", [place]) => {
                state.wake(*place);
                Ok(())
            }
            ("cut", [one, other]) if one != other => {
                state.cut(*one, *other);
                Ok(())
            }
            ("isolate", side @ [_, ..]) => {
                state.isolate(side);
                Ok(())
            }
            ("delay", [one, other]) if one != other => {
                state.toggle_lag((*one.min(other), *one.max(other)));
                Ok(())
            }
            ("quiet", []) => {
                state.is_quiet = !state.is_quiet;
                Ok(())
            }
            ("slow", []) => {
                state.is_slow = !state.is_slow;
                let delay = if state.is_slow { DELAY } else { Duration::ZERO };
                state.fronts.slow_down(delay);
                Ok(())
            }
            ("drop", []) => {
                state.fronts.break_lines(|| true);
                Ok(())
            }
            ("heal", []) => state.heal(),
            ("elect", []) => state.kill_elected(),
            _ => return None,
        })
    }

    /// Stores a vote for the server `id`. It replaces the earlier vote of the browser `ballot`. Returns false if the vote is not valid.
    pub fn vote(&self, id: &str, ballot: &str) -> bool {
        let mut state = self.state.lock();
        let Some(place) = state.cluster.servers().iter().position(|it| it.id() == id) else {
            return false;
        };
        let has_room = state.votes.len() < VOTERS_MAX || state.votes.contains_key(ballot);
        let counts = has_room && !ballot.is_empty() && ballot.len() <= BALLOT_BYTES_MAX;
        if counts {
            state.votes.insert(ballot.into(), place);
        }
        counts
    }

    /// Stops all servers.
    pub fn end(&self, limit: Duration) {
        self.state.lock().cluster.stop_all(limit);
    }
}

impl State {
    fn kill(&mut self, place: usize) -> io::Result<()> {
        self.cluster.server(place).kill();
        self.asleep.remove(&place);
        self.ahead.remove(&place);
        self.fronts.set_up(place, false)
    }

    fn start(&mut self, place: usize, is_ahead: bool) -> io::Result<()> {
        if self.cluster.servers()[place].is_running() {
            return Ok(());
        }
        self.fronts.set_up(place, true)?;
        if !is_ahead {
            return self.cluster.server(place).start();
        }
        self.ahead.insert(place);
        self.cluster.server(place).start_with(&["--clock-error-ms", AHEAD_MS], None)
    }

    fn wake(&mut self, place: usize) {
        self.cluster.servers()[place].wake();
        self.asleep.remove(&place);
    }

    fn cut(&mut self, one: usize, other: usize) {
        self.fronts.split(&[vec![one], vec![other]]);
        self.cuts.insert((one.min(other), one.max(other)));
    }

    /// Cuts every link between the servers of `side` and the others.
    fn isolate(&mut self, side: &[usize]) {
        self.isolated = side.to_vec();
        for other in (0..self.cluster.servers().len()).filter(|other| !side.contains(other)) {
            side.iter().for_each(|one| self.cut(*one, other));
        }
    }

    /// Makes `link` slow, or fast again.
    fn toggle_lag(&mut self, link: (usize, usize)) {
        let lag = if self.lags.remove(&link) {
            Duration::ZERO
        } else {
            self.lags.insert(link);
            LAG
        };
        self.fronts.slow_down_link(link.0, link.1, lag);
    }

    /// Repairs all faults.
    fn heal(&mut self) -> io::Result<()> {
        self.fronts.heal(Healing::Reset);
        self.fronts.slow_down(Duration::ZERO);
        self.cuts.clear();
        self.lags.clone().into_iter().for_each(|link| self.toggle_lag(link));
        self.is_slow = false;
        for place in 0..self.cluster.servers().len() {
            self.wake(place);
            if self.ahead.contains(&place) {
                self.kill(place)?;
            }
            self.start(place, false)?;
        }
        Ok(())
    }

    /// The number of votes for each server.
    fn tally(&self) -> Vec<usize> {
        let count = |place| self.votes.values().filter(|voted| **voted == place).count();
        (0..self.cluster.servers().len()).map(count).collect()
    }

    /// Kills the server with the most votes, and starts a new vote. If several have the most, kills the first of them.
    fn kill_elected(&mut self) -> io::Result<()> {
        let tally = self.tally();
        let most = tally.iter().copied().max().filter(|most| *most > 0);
        let elected = tally.iter().position(|votes| Some(*votes) == most);
        self.votes.clear();
        elected.map_or(Ok(()), |place| self.kill(place))
    }

    fn to_json(&self) -> Value {
        let tally = self.tally();
        let servers = self.cluster.servers().iter().enumerate().map(|(place, server)| {
            json!({
                "id": server.id(),
                "runs": server.is_running(),
                "sleeps": self.asleep.contains(&place),
                "ahead": self.ahead.contains(&place),
                "votes": tally[place],
            })
        });
        let id = |place: &usize| self.cluster.servers()[*place].id();
        let named = |links: &BTreeSet<(usize, usize)>| -> Vec<[&str; 2]> {
            links.iter().map(|(one, other)| [id(one), id(other)]).collect()
        };
        json!({
            "servers": servers.collect::<Vec<_>>(),
            "cuts": named(&self.cuts),
            "delayed": named(&self.lags),
            "slow": self.is_slow,
            "quiet": self.is_quiet,
        })
    }
}
