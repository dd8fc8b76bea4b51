//! Three clients write numbered lines, while servers are killed, restarted, paused and resumed.
//!
//! A seed chooses the faults and their times. The operating system still chooses how the threads
//! take turns, so a seed that has failed may need several runs to fail again.
//!
//! `SEEDS=200 cargo test failover` runs the seeds 1 to 200, and `SEEDS=17-17` runs one.

use std::ops::RangeInclusive;
use std::time::Duration;
use std::{env, thread};

use parking_lot::Mutex;

use crate::cluster::{Cluster, Process};

const IDS: [&str; 3] = ["n1", "n2", "n3"];
const WRITERS: [&str; 3] = ["alice", "bob", "carol"];
const FAULTS: usize = 6;
/// A run mostly waits, so many fit on one processor.
const RUNS_AT_ONCE: usize = 10;
/// Each writer may type once in this time.
const TICK: Duration = Duration::from_millis(100);

#[test]
fn each_client_shows_each_line_once_and_in_its_writers_order() {
    let (seeds, failed) = (Mutex::new(seeds()), Mutex::new(Vec::new()));
    let next_seed = || seeds.lock().next();
    thread::scope(|scope| {
        for _ in 0..RUNS_AT_ONCE {
            scope.spawn(|| {
                while let Some(seed) = next_seed() {
                    let run = thread::Builder::new().name(format!("seed {seed}"));
                    match run.spawn(move || Run::start(seed).play()).unwrap().join() {
                        Ok(summary) => println!("seed {seed}: {summary}"),
                        Err(_) => failed.lock().push(seed),
                    }
                }
            });
        }
    });
    assert_eq!(failed.into_inner(), [0_u64; 0], "these seeds have failed");
}

fn seeds() -> RangeInclusive<u64> {
    let text = env::var("SEEDS").unwrap_or("4".into());
    let (first, last) = text.split_once('-').unwrap_or(("1", &text));
    first.parse().unwrap()..=last.parse().unwrap()
}

#[derive(Clone, Copy)]
enum State {
    Running,
    Paused,
    Dead,
}

struct Run {
    random: u64,
    cluster: Cluster,
    states: [State; 3],
    /// Each writer's client, and the number of lines that it has typed.
    clients: Vec<(Process, usize)>,
    faults: Vec<String>,
}

impl Run {
    fn start(seed: u64) -> Run {
        let (cluster, states) = (Cluster::without_servers(), [State::Dead; 3]);
        let mut run = Run { random: seed, cluster, states, clients: vec![], faults: vec![] };
        (0..IDS.len()).for_each(|index| run.revive(index));
        run.cluster.agrees_on("n3 leads n1 n2 n3");
        for name in WRITERS {
            let at = IDS[run.below(IDS.len())];
            run.clients.push((run.cluster.client(name, Some(at)), 0));
        }
        run
    }

    fn play(mut self) -> String {
        for _ in 0..FAULTS {
            // The last of these times is longer than the timeouts of servers and clients.
            let ticks = [1, 8, 42][self.below(3)];
            self.write(ticks);
            self.change_a_server();
        }
        self.write(5);
        (0..IDS.len()).for_each(|index| self.revive(index));
        self.check()
    }

    fn write(&mut self, ticks: usize) {
        for _ in 0..ticks {
            thread::sleep(TICK);
            for writer in 0..WRITERS.len() {
                if self.below(2) == 0 {
                    let (client, count) = &mut self.clients[writer];
                    *count += 1;
                    client.say(count.to_string());
                }
            }
        }
    }

    /// Any number of servers may be down at once: the clients then hold the only copies.
    fn change_a_server(&mut self) {
        let index = self.below(IDS.len());
        let id = IDS[index];
        let fault = match (self.states[index], self.below(3)) {
            (State::Running | State::Paused, 0) => {
                self.cluster.kill(id);
                self.states[index] = State::Dead;
                "kill"
            }
            (State::Running, _) => {
                self.cluster.server(id).process.signal("STOP");
                self.states[index] = State::Paused;
                "pause"
            }
            (State::Paused | State::Dead, _) => {
                self.revive(index);
                "revive"
            }
        };
        self.faults.push(format!("{fault} {id}"));
    }

    fn revive(&mut self, index: usize) {
        match self.states[index] {
            State::Running => {}
            State::Paused => self.cluster.server(IDS[index]).process.signal("CONT"),
            State::Dead => {
                // The same TCP port each time, so that no old announcement leads into another run.
                let port = self.cluster.discovery_port + index as u16;
                self.cluster.launch(IDS[index], &format!("--port {port}"));
            }
        }
        self.states[index] = State::Running;
    }

    /// Checks the screens of the writers, and of a client that comes when all is over.
    fn check(mut self) -> String {
        let mut expected = Vec::new();
        for (name, (client, count)) in WRITERS.iter().zip(&mut self.clients) {
            client.say("the end");
            let texts = (1..=*count).map(|number| number.to_string()).chain(["the end".into()]);
            expected.push(texts.map(|text| format!("{name}: {text}")).collect::<Vec<_>>());
        }
        let faults = self.faults.join(", ");
        self.clients.push((self.cluster.client("dave", None), 0));
        for (client, _) in &mut self.clients {
            let screens = WRITERS.map(|name| client.chat_until(&format!("{name}: the end")));
            let screen = &screens[WRITERS.len() - 1];
            for (name, lines) in WRITERS.iter().zip(&expected) {
                let shown: Vec<_> = screen.iter().filter(|line| line.starts_with(name)).collect();
                assert_eq!(shown, lines.iter().collect::<Vec<_>>(), "after {faults}");
            }
            assert_eq!(screen.len(), expected.concat().len(), "after {faults}: {screen:?}");
        }
        format!("{} lines, after {faults}", expected.concat().len())
    }

    /// The next random number below `bound`, by `SplitMix64` (Steele, Lea and Flood, 2014).
    fn below(&mut self, bound: usize) -> usize {
        self.random = self.random.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut bits = self.random;
        bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((bits ^ (bits >> 31)) % bound as u64) as usize
    }
}
