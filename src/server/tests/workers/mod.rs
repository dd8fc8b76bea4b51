//! The leader's workers against scripted services, without sockets or real time. Each test of a whole protocol repeats its story with
//! every [`Outcome`] at every request.

mod certificates;
mod mail;
mod push;

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::domain::{Key, NodeId, ServerState};
use crate::protocol::Envelope;
use crate::server::chat_state::ReplicatedStorage;
use crate::server::replicated_log::LogEngine;
use crate::server::test_cluster::{End, TestCluster, config};
use crate::server::workers::leader::{Job, TICK, Worker};

const KEY: [u8; 32] = [1; 32];
/// How long a late answer takes.
const LATE: Duration = Duration::from_secs(12);

/// What becomes of a request. With the last three, the service carries the request out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    Success,
    Temporary,
    Permanent,
    Late,
    Lost,
    LeaderChange,
}

const TROUBLES: [Outcome; 5] =
    [Outcome::Temporary, Outcome::Permanent, Outcome::Late, Outcome::Lost, Outcome::LeaderChange];

trait Service<W: Worker> {
    /// Carries out `request`.
    fn serve(&mut self, request: &W::Request) -> W::Answer;

    /// The answer for a temporary or permanent refusal, or for a timeout.
    fn failure(&self, outcome: Outcome) -> W::Answer;
}

/// A cluster whose leader runs `W` against the service `S`.
struct Play<W: Worker, S> {
    cluster: TestCluster,
    service: S,
    /// The outcome of each request, by its number.
    script: Box<dyn Fn(usize) -> Outcome>,
    /// When each request was sent.
    sent: Vec<Instant>,
    job: Option<Job<W>>,
    late: Vec<(Instant, W::Request, W::Answer)>,
    /// Makes ids and salts unique.
    count: u128,
}

impl<W: Worker, S: Service<W>> Play<W, S> {
    /// The request with the number `at` meets `outcome`. Only a change of leader needs three servers.
    fn new(service: S, (at, outcome): (usize, Outcome)) -> Self {
        let ids = &["n1", "n2", "n3"][..if outcome == Outcome::LeaderChange { 3 } else { 1 }];
        let mut cluster = TestCluster::default();
        for id in ids {
            let mut config = config(id, ids, 1);
            (config.design, config.key) = ("sequencer".into(), Some(Key::new(KEY)));
            cluster.start(config);
        }
        cluster.advance(4000);
        let script = Box::new(move |number| if number == at { outcome } else { Outcome::Success });
        Self { cluster, service, script, sent: Vec::new(), job: None, late: Vec::new(), count: 0 }
    }

    fn leader(&self) -> Option<NodeId> {
        let mut nodes = self.cluster.nodes.iter();
        nodes
            .find(|(_, server)| server.node.state() == ServerState::Leader)
            .map(|(id, _)| id.clone())
    }

    /// The engine of `n1`, which leads only if it is alone.
    fn engine(&self) -> &LogEngine {
        self.cluster.node("n1").log_engine().unwrap()
    }

    fn state(&self) -> &ReplicatedStorage {
        &self.engine().storage
    }

    /// Sends a `request` that must succeed.
    fn ask(&mut self, client: &End, mut request: Value) {
        self.count += 1;
        request["message_id"] = json!(format!("r{}", self.count));
        self.cluster.say(client, Envelope::deserialize(&request.to_string()).unwrap());
        self.cluster.advance(100);
        let answers = json!(self.cluster.take(client));
        let answer = answers
            .as_array()
            .unwrap()
            .iter()
            .rfind(|answer| answer["message_id"] == request["message_id"]);
        assert!(answer.is_some_and(|answer| answer["type"] != "ERROR"), "{request}: {answers}");
    }

    fn operate(&mut self, kind: &str, content: Value) {
        let operator = self.cluster.connect("n1");
        self.cluster.trust(&operator);
        self.ask(&operator, json!({"type": kind, "content": content}));
    }

    /// Does what the worker's thread does during one tick.
    fn tick(&mut self) {
        self.cluster.advance(TICK.as_millis() as u64);
        while let Some(leader) = self.leader() {
            self.count += 1;
            let (now, random) = (self.cluster.now(), self.count.to_le_bytes());
            let pause = self.cluster.step(&leader, |node, step| {
                let (engine, core) = node.parts()?;
                if self.job.is_none() {
                    self.late.clear();
                    self.job = Job::begin(engine, core);
                }
                let job = self.job.as_mut()?;
                let arrived = self.late.extract_if(.., |(at, ..)| now >= *at);
                job.answers.extend(arrived.map(|(_, request, answer)| (request, Some(answer))));
                job.step(engine, core, random, step).unwrap()
            });
            self.cluster.run();
            let Some(pause) = pause else { return self.job = None };
            let requests = self.job.as_mut().unwrap().take_requests();
            if requests.is_empty() && pause == TICK {
                return;
            }
            requests.into_iter().for_each(|request| self.carry(request, &leader));
        }
    }

    fn carry(&mut self, request: W::Request, leader: &NodeId) {
        let outcome = (self.script)(self.sent.len());
        self.sent.push(self.cluster.now());
        let is_served = !matches!(outcome, Outcome::Temporary | Outcome::Permanent);
        let served = is_served.then(|| self.service.serve(&request));
        let answer = served
            .filter(|_| outcome != Outcome::Lost)
            .unwrap_or_else(|| self.service.failure(outcome));
        let delay = if outcome == Outcome::Late { LATE } else { Duration::ZERO };
        self.late.push((self.cluster.now() + delay, request, answer));
        if outcome == Outcome::LeaderChange {
            self.cluster.crash(leader.as_str());
            self.job = None;
        }
    }

    fn run_for(&mut self, seconds: u32) {
        (0..4 * seconds).for_each(|_| self.tick());
    }

    /// Fails unless `is_done` within a minute.
    #[track_caller]
    fn run_until(&mut self, what: &str, is_done: impl Fn(&Self) -> bool) {
        let end = self.cluster.now() + Duration::from_mins(1);
        while !is_done(self) {
            assert!(self.cluster.now() < end, "{what}");
            self.tick();
        }
    }

    /// The most requests that were sent within one second.
    fn peak_rate(&self) -> usize {
        let from = |start: &Instant| {
            self.sent
                .iter()
                .filter(|at| (*start..*start + Duration::from_secs(1)).contains(*at))
                .count()
        };
        self.sent.iter().map(from).max().unwrap_or_default()
    }
}
