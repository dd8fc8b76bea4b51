//! `roundtable-lab demo`: shows an audience in half a minute how a leader dies while two users chat.
//!
//! ```text
//!   start three servers ─ talk ─ kill the leader ─ election ─ talk ─ start it again ─ caught up ─ verdict
//! ```
//!
//! Everything is real: three processes with disks, two clients with sockets, SIGKILL. In a second room, one client also sends fifty numbers
//! per second, so that the longest wait for an acknowledgement shows how long the cluster was unavailable. The servers write traces. The
//! demo takes the steps of the election from them, and a diagram, which it leaves in the current folder.
//!
//! Reading order: this module (the script), [`verdict`] (the figures), `talker`, `screen`, `diagram`.

#![expect(clippy::disallowed_methods, reason = "a play has a clock")]

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use crossbeam_channel::Receiver;

use crate::local_cluster::{ClusterSettings, LocalCluster, ServerProcess};
use roundtable::cli::render::Style;
use roundtable::error::StartError;
use roundtable::system::threads::Threads;

mod diagram;
mod screen;
pub(crate) mod talker;
pub mod verdict;

use screen::{Kind, Screen};
use talker::Talker;
use verdict::Verdict;

/// The room of the visible conversation.
const ROOM: &str = "lobby";
/// The room of the numbers.
const COUNTING_ROOM: &str = "counting";
/// The interval between two numbers.
const COUNT_EVERY: Duration = Duration::from_millis(20);
/// The interval between two lines of the conversation.
const LINE_EVERY: Duration = Duration::from_millis(700);
/// How long to wait for a new leader, a restart or an acknowledgement.
const LIMIT: Duration = Duration::from_secs(15);

const BEFORE: [&str; 4] = [
    "Are you there, bob?",
    "I am. My server leads the cluster.",
    "Then let us see what happens when it crashes.",
    "I hope that I will not notice.",
];
const AFTER: [&str; 4] = [
    "Still there?",
    "Yes. My client found another server by itself.",
    "No message is missing here.",
    "Nor here. Shall we restart the server?",
];
const BACK: [&str; 2] = ["It is back.", "With all messages that we sent while it was down."];

/// The settings of `roundtable-lab demo`.
#[derive(Clone, Debug)]
pub struct DemoSettings {
    /// `ring`, `sequencer` or `raft`.
    pub design: String,
    /// The colours of the output.
    pub style: Style,
}

/// Runs the demo and returns the figures. Returns `None` if `stop` was disconnected.
pub fn run(settings: &DemoSettings, stop: &Receiver<()>) -> Result<Option<Verdict>, StartError> {
    let mut play = Play::start(settings, stop.clone())?;
    let counting = play.count_aloud()?;
    let finished = play.acts()?;
    counting.stop();
    counting.join(LIMIT);
    if finished.is_none() {
        return Ok(None);
    }
    play.verdict().map(Some)
}

struct Play {
    screen: Screen,
    cluster: LocalCluster,
    leader: usize,
    alice: Arc<Talker>,
    bob: Talker,
    /// The indexes of the two servers that the clients use.
    seats: (usize, usize),
    /// The path of the diagram.
    picture: PathBuf,
}

impl Play {
    fn start(settings: &DemoSettings, stop: Receiver<()>) -> Result<Self, StartError> {
        let screen = Screen::new(settings.style);
        screen.heading(&format!(
            "Three servers, design {}. Two clients chat. The leader crashes.\n",
            settings.design
        ));
        let common = ClusterSettings {
            servers: 3,
            design: settings.design.clone(),
            flags: Vec::new(),
            has_key: false,
        };
        let cluster = LocalCluster::start(&common, stop, |place| {
            let mut flags = place.peers();
            flags.extend(["--trace".into(), place.trace_path().to_string_lossy().into_owned()]);
            flags
        })?;
        let servers: Vec<String> = cluster
            .servers()
            .iter()
            .map(|server| format!("{} on port {}", server.id(), server.address().port()))
            .collect();
        screen.tell(Kind::Cluster, &format!("{} are connected", servers.join(", ")));
        let nobody = || StartError::Other("the servers do not agree on a leader".into());
        let leader = cluster.agreed_leader().ok_or_else(nobody)?;
        let alice_at = (leader + 1) % 3;
        let at = |place: usize| cluster.servers()[place].address();
        let rooms = [ROOM, COUNTING_ROOM];
        let alice = Arc::new(Talker::start("alice", at(alice_at), &rooms)?);
        let bob = Talker::start("bob", at(leader), &rooms)?;
        let picture = PathBuf::from(format!("roundtable-demo-{}.html", settings.design));
        Ok(Self { screen, cluster, leader, alice, bob, seats: (alice_at, leader), picture })
    }

    fn id(&self, place: usize) -> String {
        self.cluster.servers()[place].id().into()
    }

    /// Returns `None` if stopped.
    fn acts(&mut self) -> Result<Option<()>, StartError> {
        let leads = self.term_of(self.leader);
        self.screen.tell(Kind::Leader, &format!("{} leads in term {leads}", self.id(self.leader)));
        let (alice, bob) = (self.id(self.seats.0), self.id(self.seats.1));
        self.screen
            .tell(Kind::Cluster, &format!("alice connects to {alice}, bob to the leader {bob}"));
        if !self.talk(&BEFORE) {
            return Ok(None);
        }
        let dead = self.leader;
        let Some(()) = self.kill_leader()? else { return Ok(None) };
        self.tell_moves();
        if !self.talk(&AFTER) {
            return Ok(None);
        }
        let Some(()) = self.bring_back(dead)? else { return Ok(None) };
        Ok(self.talk(&BACK).then_some(()))
    }

    /// Alice and bob send lines in turn. Returns false if stopped.
    fn talk(&self, lines: &[&str]) -> bool {
        for (place, text) in lines.iter().enumerate() {
            let (name, talker) = match place % 2 {
                0 => ("alice", &*self.alice),
                _ => ("bob", &self.bob),
            };
            self.screen.tell(Kind::Talk, &format!("{name}: {text}"));
            talker.say(text, ROOM);
            if !self.cluster.pause(LINE_EVERY) {
                return false;
            }
        }
        true
    }

    /// Alice sends numbers in the other room until she is stopped.
    fn count_aloud(&self) -> Result<Threads, StartError> {
        let threads = Threads::new("counting");
        let (alice, stopped) = (Arc::clone(&self.alice), threads.stopped().clone());
        let count = move || {
            for number in 1_u64.. {
                alice.say(&number.to_string(), COUNTING_ROOM);
                let stop = stopped.recv_timeout(COUNT_EVERY);
                if stop.is_err_and(|error| error.is_disconnected()) {
                    return;
                }
            }
        };
        let no_thread = |error| StartError::Other(format!("cannot start a thread: {error}"));
        threads.spawn("alice", count).map_err(no_thread)?;
        Ok(threads)
    }

    /// Returns `None` if stopped.
    fn kill_leader(&mut self) -> Result<Option<()>, StartError> {
        let dead = self.leader;
        let (killed, killed_us) = (Instant::now(), wall_us());
        self.cluster.server(dead).kill();
        let id = self.id(dead);
        self.screen.tell(Kind::Fault, &format!("{id}, the leader, is killed (SIGKILL)"));
        let elected = self
            .cluster
            .wait_until(LIMIT, |cluster| cluster.agreed_leader().filter(|leader| *leader != dead));
        let Some(elected) = elected else {
            return self.gave_up("no new leader was elected in time");
        };
        self.leader = elected;
        let took = killed.elapsed();
        // The servers write their traces in the background, a moment later.
        if !self.cluster.pause(Duration::from_millis(200)) {
            return Ok(None);
        }
        for (at_us, step) in diagram::steps(&self.traces(), killed_us, wall_us())? {
            let at = killed + Duration::from_micros(at_us.saturating_sub(killed_us));
            self.screen.tell_at(at, Kind::Election, &step);
        }
        let term = self.term_of(elected);
        let text = format!(
            "{} leads in term {term}, at most {} ms after the kill",
            self.id(elected),
            took.as_millis()
        );
        self.screen.tell_at(killed + took, Kind::Leader, &text);
        Ok(Some(()))
    }

    fn traces(&self) -> Vec<PathBuf> {
        let servers = self.cluster.servers().iter();
        servers.map(ServerProcess::trace_path).collect()
    }

    fn tell_moves(&mut self) {
        let bob = &self.bob;
        let moved = self.cluster.wait_until(LIMIT, |_| bob.memory().moves.last().cloned());
        let Some(address) = moved else { return };
        let there =
            self.cluster.servers().iter().find(|server| server.address().to_string() == address);
        let there = there.map_or(address.clone(), |server| server.id().into());
        self.screen.tell(Kind::Cluster, &format!("bob is now connected to {there}"));
    }

    /// Returns `None` if stopped.
    fn bring_back(&mut self, dead: usize) -> Result<Option<()>, StartError> {
        let id = self.id(dead);
        self.screen.tell(Kind::Cluster, &format!("{id} restarts with its data"));
        let started = self.cluster.server(dead).start();
        started.map_err(|error| StartError::Other(format!("cannot start {id}: {error}")))?;
        if self.cluster.wait_agreed().is_err() {
            return self.gave_up("the crashed server did not rejoin in time");
        }
        if let Some(leader) = self.cluster.agreed_leader().filter(|leader| *leader != self.leader) {
            self.leader = leader;
            let text = format!("{} leads in term {}", self.id(leader), self.term_of(leader));
            self.screen.tell(Kind::Leader, &text);
        }
        Ok(Some(()))
    }

    /// Returns an error unless the user stopped the demo. Keeps the servers' files.
    fn gave_up(&mut self, why: &str) -> Result<Option<()>, StartError> {
        if !self.cluster.pause(Duration::ZERO) {
            return Ok(None);
        }
        let folder = self.cluster.keep_folder().display();
        Err(StartError::Other(format!("{why}; see the logs in {folder}")))
    }

    fn term_of(&self, place: usize) -> u64 {
        self.cluster.servers()[place].status().map_or(0, |status| status.term)
    }

    /// Carol reads the whole history from the server that had been dead, and the messages are counted.
    fn verdict(mut self) -> Result<Verdict, StartError> {
        let acknowledged = self.alice.wait_acknowledged(LIMIT) && self.bob.wait_acknowledged(LIMIT);
        let back = self.seats.1;
        let address = self.cluster.servers()[back].address();
        let carol = Talker::start("carol", address, &[ROOM, COUNTING_ROOM])?;
        let (alice, bob) = (Arc::clone(&self.alice), &self.bob);
        let all = self.cluster.wait_until(LIMIT, |_| {
            let verdict = Verdict::of(&[&alice.memory(), &bob.memory()], &carol.memory());
            (verdict.lost == 0).then_some(())
        });
        let verdict = Verdict::of(&[&alice.memory(), &bob.memory()], &carol.memory());
        let id = self.id(back);
        if all.is_some() {
            let text =
                format!("carol joins at {id} and receives all {} messages", verdict.acknowledged);
            self.screen.tell(Kind::Cluster, &text);
        }
        self.screen.heading("Verdict");
        let screen = &self.screen;
        let Verdict { said, acknowledged: acked, lost, twice, silence } = &verdict;
        screen.result(
            "acknowledged",
            &format!("{acked} of {said} messages"),
            acknowledged && acked == said,
        );
        screen.result("lost", &lost.to_string(), *lost == 0);
        screen.result("duplicates", &twice.to_string(), *twice == 0);
        let text = format!("{} ms, the longest wait for an acknowledgement", silence.as_millis());
        screen.result("silence", &text, true);
        // The servers write the rest of their traces when they stop.
        for place in 0..self.cluster.servers().len() {
            self.cluster.server(place).stop();
        }
        diagram::draw(&self.traces(), COUNTING_ROOM, &self.picture)?;
        let text = format!("{}; open it in a browser", self.picture.display());
        self.screen.result("diagram", &text, true);
        Ok(verdict)
    }
}

/// The wall-clock time, in microseconds since 1970.
fn wall_us() -> u64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(now.as_micros()).unwrap_or(u64::MAX)
}
